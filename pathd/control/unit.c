/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Varlink methods that attach and detach a single LUN. */
#include <errno.h>
#include <json-c/json.h>

#include "pathd/policy.h"
#include "pathd/scsi-cdb.h"

#include "manager/manager.h"

#include "answer.h"
#include "map-answer.h"
#include "methods.h"

#define WITHIN_MS 30000

/*
 * Read which LUN the call refers to: either the map in the parameter @name, or `target` and `lun`.
 * Returns false if the parameters are invalid, after finishing the call.
 */
static bool read_unit(struct call *call, const char *name, struct manager_unit *out)
{
	int64_t lun = -1;

	*out = (struct manager_unit){ .map = call_text(call, name), .target = call_text(call, "target") };
	if (!call_number(call, "lun", 0, SCSI_LUN_NUMBER_MAX, &lun))
		return false;
	if (out->map && (out->target || lun >= 0)) {
		call_refuse(call, name, "excludes target and lun", "");
		return false;
	}
	if (!out->map && !out->target) {
		call_refuse(call, "target", "is missing", "");
		return false;
	}
	if (out->target && lun < 0) {
		call_refuse(call, "lun", "is missing", "");
		return false;
	}
	out->lun = lun < 0 ? 0 : (uint32_t)lun;
	return true;
}

static bool read_within(struct call *call, uint32_t *within_ms)
{
	int64_t number = WITHIN_MS;

	if (!call_number(call, "within_ms", 100, 600000, &number))
		return false;
	*within_ms = (uint32_t)number;
	return true;
}

static const char *name_of(const struct manager_unit *unit)
{
	return unit->map ? unit->map : unit->target;
}

static void answer_map(struct call *call)
{
	struct manager_unit unit = { 0 };
	struct fault fault = { 0 };
	const char *map;

	if (!read_unit(call, "identity", &unit))
		return;
	/* Another client may have detached the LUN in the meantime. */
	map = manager_unit_map(call_manager(call), &unit, &fault);
	if (map)
		call_reply_map(call, map);
	else
		call_fault(call, "unit", name_of(&unit), &fault);
}

static void on_attach(struct call *call)
{
	struct manager_reply reply;
	struct manager_unit unit;
	struct fault fault = { 0 };
	uint32_t within_ms;
	int64_t paths = 0;

	if (!read_unit(call, "identity", &unit) || !read_within(call, &within_ms) ||
	    !call_number(call, "paths", 1, POLICY_PATHS_MAX, &paths))
		return;
	reply = call_await_then(call, "unit", name_of(&unit), answer_map);
	if (manager_unit_attach(call_manager(call), &unit, (uint32_t)paths, within_ms, &reply,
				&fault) < 0)
		call_fault(call, "unit", name_of(&unit), &fault);
}

/*
 * Add a detail of the detach to the reply: that the LUN was already detached, what could not be
 * flushed, or (for a part without an object) the reservation key that remains registered.
 */
static void on_part(void *owner, const struct manager_part *part)
{
	if (!part->fault)
		call_add_text(owner,
			      part->unneeded	 ? "unchanged"
			      : part->object[0] ? "unflushed"
						: "key_left",
			      part->detail);
}

static void on_detach(struct call *call)
{
	struct manager_reply reply;
	struct manager_unit unit;
	struct fault fault = { 0 };
	uint32_t within_ms;

	if (!read_unit(call, "map", &unit) || !read_within(call, &within_ms))
		return;
	reply = call_await(call, "unit", name_of(&unit));
	reply.part = on_part;
	if (manager_unit_detach(call_manager(call), &unit, call_flag(call, "force"), within_ms,
				&reply, &fault) < 0)
		call_fault(call, "unit", name_of(&unit), &fault);
}

const struct method methods_unit[] = {
	{ .name = "AttachUnit", .handle = on_attach },
	{ .name = "DetachUnit", .handle = on_detach },
	{ 0 },
};
