/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/hex.h"

#include "pathd/reservation-key.h"

#include "reservations/scsi.h"
#include "util/memory.h"

#include "reply.h"
#include "methods.h"

#define HEX "two hexadecimal digits for each byte"

static void put_bytes(struct json_object *reply, const char *name, const uint8_t *bytes,
		      size_t count)
{
	cleanup(freep) char *text = memory_new(2 * count + 1);

	hex_format(bytes, count, text);
	put_text(reply, name, text);
}

static void reply_error(struct call *call, const struct fault *fault)
{
	const char *map = call_text(call, "map");
	struct json_object *parameters = call_parameters(call);
	char lun_name[32];

	snprintf(lun_name, sizeof(lun_name), "%d:%d",
		 json_object_get_int(json_object_object_get(parameters, "session")),
		 json_object_get_int(json_object_object_get(parameters, "lun")));
	call_fault(call, map ? "map" : "lun", map ? map : lun_name, fault);
}

static void on_done(void *owner, const struct manager_scsi_response *response,
		    const struct fault *fault)
{
	struct json_object *parameters;

	if (fault) {
		reply_error(owner, fault);
		return;
	}
	parameters = json_object_new_object();
	put_number(parameters, "status", response->status);
	put_bytes(parameters, "sense", response->sense, response->sense_length);
	put_bytes(parameters, "data", response->data, response->data_length);
	call_reply(owner, parameters);
}

/* Read a hex parameter. Returns false if it is invalid, after finishing the call. */
static bool read_bytes(struct call *call, const char *name, uint8_t *bytes, size_t room,
		       size_t *count)
{
	const char *text = call_text(call, name);
	const ssize_t length = text ? hex_parse(text, bytes, room) : 0;

	if (length < 0) {
		call_invalid_parameter(call, name, "is too long or not hexadecimal", HEX);
		return false;
	}
	*count = (size_t)length;
	return true;
}

/*
 * Read which LUN to address: a map, or a session and a LUN. Returns false if the parameters are
 * invalid, after finishing the call.
 */
static bool read_lun(struct call *call, struct manager_scsi_command *command)
{
	int64_t session = -1, lun = -1;

	if (!call_number(call, "session", 0, PLANE_SESSIONS_MAX - 1, &session) ||
	    !call_number(call, "lun", 0, SCSI_LUN_NUMBER_MAX, &lun))
		return false;
	if (command->map ? lun >= 0 : session < 0 || lun < 0) {
		call_invalid_parameter(call, "map",
				       command->map
					       ? "cannot be combined with lun"
					       : "is required unless both session and lun are set",
				       "");
		return false;
	}
	command->one_session = command->map && session >= 0;
	command->session_id = session < 0 ? 0 : (uint32_t)session;
	command->lun = command->map ? 0 : (uint32_t)lun;
	return true;
}

static void on_command(struct call *call)
{
	struct manager_scsi_command command = {
		.map = call_text(call, "map"),
		.reset = !call_text(call, "cdb"),
		.force = call_flag(call, "force"),
		.as_node = call_flag(call, "as_node"),
	};
	uint8_t data[MANAGER_SCSI_DATA_MAX];
	struct fault fault = { 0 };
	int64_t data_in_length = 0;

	if (!read_lun(call, &command) ||
	    !read_bytes(call, "cdb", command.cdb, sizeof(command.cdb), &command.cdb_length) ||
	    !read_bytes(call, "data_out", data, sizeof(data), &command.data_out_length) ||
	    !call_number(call, "data_in_bytes", 0, MANAGER_SCSI_DATA_MAX, &data_in_length))
		return;
	if (command.data_out_length > 0 && data_in_length > 0) {
		call_invalid_parameter(call, "data_in_bytes", "cannot be combined with data_out",
				       "");
		return;
	}
	command.data_out = data;
	command.data_in_length = (size_t)data_in_length;
	if (manager_scsi(call_manager(call), &command, on_done, call, &fault) < 0)
		reply_error(call, &fault);
}

static void on_adopted(void *owner, const struct manager_scsi_response *response,
		       const struct fault *fault)
{
	if (fault)
		reply_error(owner, fault);
	else
		call_reply(owner, json_object_new_object());
}

static void on_adopt_key(struct call *call)
{
	const char *text = call_text(call, "key");
	struct fault fault = { 0 };
	uint64_t key = 0;
	bool aptpl = false;

	if (text && reservation_key_parse_aptpl(text, &key, &aptpl, &fault) < 0)
		call_invalid_parameter(call, "key", "is not a reservation key",
				       "1 to 16 hexadecimal digits, and optionally :aptpl");
	else if (manager_adopt_key(call_manager(call), call_text(call, "map"), key, aptpl,
				   on_adopted, call, &fault) < 0)
		reply_error(call, &fault);
}

const struct method methods_scsi[] = {
	{ .name = "AdoptKey", .handle = on_adopt_key },
	{ .name = "ScsiCommand", .handle = on_command, .root = true, .urgent = true },
	{ 0 },
};
