/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods that list the volumes, and attach and detach a single LUN. */
#include <errno.h>
#include <json-c/json.h>

#include "pathd/policy.h"
#include "pathd/scsi-cdb.h"

#include "commands/commands.h"
#include "core/describe.h"
#include "core/views.h"

#include "reply.h"
#include "map-reply.h"
#include "methods.h"

#define DEFAULT_WAIT_MS 30000

/*
 * Read which LUN the call refers to: either the map in the parameter @name, or `target` and `lun`.
 * Returns false if the parameters are invalid, after finishing the call.
 */
static bool read_lun(struct call *call, const char *name, struct manager_lun *out)
{
	int64_t lun = -1;

	*out = (struct manager_lun){ .map = call_text(call, name),
				     .target = call_text(call, "target") };
	if (!call_number(call, "lun", 0, SCSI_LUN_NUMBER_MAX, &lun))
		return false;
	if (out->map && (out->target || lun >= 0)) {
		call_invalid_parameter(call, name, "cannot be combined with target or lun", "");
		return false;
	}
	if (!out->map && !out->target) {
		call_invalid_parameter(call, "target", "is missing", "");
		return false;
	}
	if (out->target && lun < 0) {
		call_invalid_parameter(call, "lun", "is missing", "");
		return false;
	}
	out->lun = lun < 0 ? 0 : (uint32_t)lun;
	return true;
}

static bool read_wait_ms(struct call *call, uint32_t *timeout_ms)
{
	int64_t number = DEFAULT_WAIT_MS;

	if (!call_number(call, "wait_ms", 100, 600000, &number))
		return false;
	*timeout_ms = (uint32_t)number;
	return true;
}

static const char *name_of(const struct manager_lun *lun_spec)
{
	return lun_spec->map ? lun_spec->map : lun_spec->target;
}

static void reply_map(struct call *call)
{
	struct manager_lun lun_spec = { 0 };
	struct fault fault = { 0 };
	const char *map;

	if (!read_lun(call, "wwid", &lun_spec))
		return;
	/* Another client may have detached the LUN in the meantime. */
	map = manager_lun_map(call_manager(call), &lun_spec, &fault);
	if (map)
		call_reply_map(call, map);
	else
		call_fault(call, "lun", name_of(&lun_spec), &fault);
}

static void on_attach(struct call *call)
{
	struct manager_reply reply;
	struct manager_lun lun_spec;
	struct fault fault = { 0 };
	uint32_t timeout_ms;
	int64_t paths = 0;

	if (!read_lun(call, "wwid", &lun_spec) || !read_wait_ms(call, &timeout_ms) ||
	    !call_number(call, "paths", 1, POLICY_PATHS_MAX, &paths))
		return;
	reply = call_await_then(call, "lun", name_of(&lun_spec), reply_map);
	if (manager_lun_attach(call_manager(call), &lun_spec, (uint32_t)paths, timeout_ms, &reply,
			       &fault) < 0)
		call_fault(call, "lun", name_of(&lun_spec), &fault);
}

/*
 * Add a detail of the detach to the reply: that the LUN was already detached, what could not be
 * flushed, or (for a part without an object) the reservation key that remains registered.
 */
static void on_partial_result(void *owner, const struct manager_part *part)
{
	if (!part->fault)
		call_add_text(owner,
			      part->unchanged   ? "unchanged"
			      : part->object[0] ? "flush_error"
						: "key_warning",
			      part->detail);
}

static void on_detach(struct call *call)
{
	struct manager_reply reply;
	struct manager_lun lun_spec;
	struct fault fault = { 0 };
	uint32_t timeout_ms;

	if (!read_lun(call, "map", &lun_spec) || !read_wait_ms(call, &timeout_ms))
		return;
	reply = call_await(call, "lun", name_of(&lun_spec));
	reply.part = on_partial_result;
	if (manager_lun_detach(call_manager(call), &lun_spec, call_flag(call, "force"), timeout_ms,
			       &reply, &fault) < 0)
		call_fault(call, "lun", name_of(&lun_spec), &fault);
}

static void on_list(struct call *call)
{
	const char *name = call_text(call, "volume");
	struct fault fault = { 0 };

	if (name && manager_find_volume(call_manager(call), name, &fault) < 0)
		call_fault(call, "map", name, &fault);
	else
		call_reply_with(call, "volumes",
				manager_describe_volumes(call_manager(call), name));
}

const struct method methods_lun[] = {
	{ .name = "ListVolumes", .handle = on_list, .read = true },
	{ .name = "AttachLun", .handle = on_attach },
	{ .name = "DetachLun", .handle = on_detach },
	{ 0 },
};
