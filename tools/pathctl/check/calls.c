/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Calls to the daemon and SCSI commands, within the time limit of the check. */
#include <json-c/json.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/hex.h"
#include "config/config.h"

#include "check.h"
#include "lib/call.h"
#include "lib/json.h"
#include "pathctl/cli/context.h"

#define ATTENTIONS_MAX 8 /* our limit on the unit attentions pending for one nexus */
#define POLL_US 10000
#define VPD_BYTES 1024

uint64_t check_now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

bool check_is_interrupted(void)
{
	sigset_t pending;

	sigemptyset(&pending);
	return sigpending(&pending) == 0 && !sigisemptyset(&pending);
}

void check_limit_time(struct target_check *check, uint32_t total_ms, uint32_t call_ms)
{
	check->limit = (struct check_limit){ check_now_ms() + total_ms, call_ms, true };
}

void check_limit_cleanup(struct target_check *check, uint32_t total_ms, uint32_t call_ms)
{
	check_limit_time(check, total_ms, call_ms);
	check->limit.ends_at_signal = false;
}

/* Returns the time for the next call, or 0 if the limit has expired. */
static int next_timeout_ms(const struct check_limit *limit)
{
	const uint64_t now_ms = check_now_ms();

	if (now_ms >= limit->deadline_ms || (limit->ends_at_signal && check_is_interrupted()))
		return 0;
	return (int)MIN_OF(limit->deadline_ms - now_ms, (uint64_t)limit->call_timeout_ms);
}

bool check_pause(const struct target_check *check)
{
	usleep(POLL_US);
	return next_timeout_ms(&check->limit) > 0;
}

bool check_fail(struct target_check *check, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(check->error, sizeof(check->error), format, arguments);
	va_end(arguments);
	return false;
}

struct json_object *check_call_at(struct target_check *check, const char *socket,
				  const char *method, struct json_object *parameters)
{
	const int timeout_ms = next_timeout_ms(&check->limit);
	struct json_object *reply = NULL;
	struct fault fault = { 0 };

	if (timeout_ms == 0) {
		json_object_put(parameters);
		check_fail(check, "the time limit of the check has expired");
	} else if (pathd_call(socket ?: check->context->socket_path, method, parameters, timeout_ms,
			      &reply, &fault) < 0) {
		check_fail(check, "%s", fault.text);
	}
	check->call_error = fault.code;
	return reply;
}

struct json_object *check_call(struct target_check *check, const char *method,
			       struct json_object *parameters)
{
	return check_call_at(check, NULL, method, parameters);
}

struct json_object *check_call_map(struct target_check *check, const char *method)
{
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", text_of(check_best_path(check), "map"));
	return check_call(check, method, parameters);
}

/* @list: names that are separated by commas and spaces */
static bool lists_name(const char *list, const char *name)
{
	while (*list) {
		const size_t length = strcspn(list, ", ");

		if (length == strlen(name) && strncmp(list, name, length) == 0)
			return true;
		list += length;
		list += strspn(list, ", ");
	}
	return false;
}

unsigned int check_configured_quirks(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = check_call_map(check, "GetMap");
	char name[CONFIG_VALUES_SIZE];
	unsigned int quirks = 0;

	for (unsigned int bit = 1; bit != 0; bit <<= 1) {
		config_format_quirks(NULL, bit, name);
		if (lists_name(text_of(member_of(reply, "map"), "quirks"), name))
			quirks |= bit;
	}
	return quirks;
}

bool check_has_quirk(struct target_check *check, enum dsm_quirk quirk)
{
	return dsm_has_quirk(dsm_lun_quirks(&check->lun)->flags | check_configured_quirks(check),
			     quirk);
}

struct json_object *check_session(const struct target_check *check, size_t index)
{
	return json_object_array_get_idx(check->sessions, index);
}

struct json_object *check_path(const struct target_check *check, size_t index)
{
	return check->paths ? json_object_array_get_idx(check->paths, index) : NULL;
}

struct json_object *session_parameters(struct json_object *path)
{
	struct json_object *parameters = json_object_new_object();

	json_add_number(parameters, "session", number_of(path, "session"));
	return parameters;
}

bool have_same(struct json_object *a, struct json_object *b, const char *member)
{
	return strcmp(text_of(a, member), text_of(b, member)) == 0;
}

bool path_is_active(struct json_object *path)
{
	return *text_of(path, "map") && strcmp(text_of(path, "state"), "up") == 0;
}

bool path_is_untested(struct json_object *path)
{
	for (size_t i = 0; i < length_of(path, "holds"); i++)
		if (strcmp(json_object_get_string(element_of(path, "holds", i)), "untested") == 0)
			return true;
	return false;
}

bool path_works(struct json_object *path)
{
	return path_is_active(path) ? !path_is_untested(path)
				    : strcmp(text_of(path, "state"), "standby") == 0;
}

struct json_object *check_best_path(const struct target_check *check)
{
	struct json_object *path;

	for (size_t i = 0; (path = check_path(check, i)); i++)
		if (path_is_active(path))
			return path;
	for (size_t i = 0; (path = check_path(check, i)); i++)
		if (strcmp(text_of(path, "state"), "down") != 0)
			return path;
	return check_path(check, 0);
}

static void add_hex(struct json_object *object, const char *name, const uint8_t *bytes,
		    size_t count)
{
	char text[2 * CHECK_DATA_BYTES + 1] = "";

	hex_format(bytes, count, text);
	json_add_text(object, name, count ? text : NULL);
}

static struct json_object *parameters_of(struct json_object *path,
					 const struct check_command *command)
{
	struct json_object *parameters = session_parameters(path);

	if (*text_of(path, "map"))
		json_add_text(parameters, "map", text_of(path, "map"));
	else
		json_add_number(parameters, "lun", number_of(path, "lun"));
	add_hex(parameters, "cdb", command->cdb, command->cdb_bytes);
	add_hex(parameters, "data_out", command->data, command->out_bytes);
	json_add_number(parameters, "data_in_bytes", (int64_t)command->in_bytes);
	json_add_flag(parameters, "force", command->out_bytes > 0);
	return parameters;
}

static void send_once(struct target_check *check, struct json_object *path,
		      struct check_command *command)
{
	cleanup(json_putp) struct json_object *reply =
		check_call_at(check, command->socket, "ScsiCommand", parameters_of(path, command));
	uint8_t sense[256];
	ssize_t length;

	command->status = reply ? (int)number_of(reply, "status") : -1;
	length = hex_parse(text_of(reply, "sense"), sense, sizeof(sense));
	scsi_sense_decode(sense, length < 0 ? 0 : (size_t)length, &command->sense);
	length = hex_parse(text_of(reply, "data"), command->data, command->in_bytes);
	command->length = length < 0 ? 0 : (size_t)length;
}

static void describe_failure(struct target_check *check, const struct check_command *command)
{
	if (command->status == SCSI_CHECK_CONDITION)
		scsi_sense_format(&command->sense, check->error, sizeof(check->error));
	else if (command->status == SCSI_RESERVATION_CONFLICT)
		check_fail(check, "reservation conflict");
	else if (command->status > 0)
		check_fail(check, "SCSI status %02xh", command->status);
}

/* The report must contain neither the LUN's data nor the keys and names of other hosts. */
static bool may_publish_data(const uint8_t *cdb)
{
	return cdb[0] == SCSI_INQUIRY || cdb[0] == SCSI_SERVICE_ACTION_IN_16 ||
	       cdb[0] == SCSI_READ_CAPACITY_10 || cdb[0] == SCSI_MAINTENANCE_IN ||
	       (cdb[0] == SCSI_PERSISTENT_RESERVE_IN && cdb[1] == SCSI_PR_REPORT_CAPABILITIES);
}

static void record(struct target_check *check, struct json_object *path,
		   const struct check_command *command)
{
	struct json_object *item;

	if (command->status == SCSI_GOOD &&
	    (command->cdb[0] == SCSI_READ_16 || command->cdb[0] == SCSI_WRITE_16))
		return;
	item = json_object_new_object();
	json_add_text(item, "path", text_of(path, "name"));
	add_hex(item, "cdb", command->cdb, command->cdb_bytes);
	if (command->status != SCSI_GOOD)
		json_add_text(item, "error", check->error);
	else if (may_publish_data(command->cdb))
		add_hex(item, "data", command->data, command->length);
	if (!has(check->entry, "commands"))
		json_object_object_add(check->entry, "commands", json_object_new_array());
	json_object_array_add(member_of(check->entry, "commands"), item);
}

bool check_send(struct target_check *check, struct json_object *path, struct check_command *command)
{
	int attentions = 0;

	do
		send_once(check, path, command);
	while (command->status == SCSI_CHECK_CONDITION &&
	       command->sense.key == SCSI_KEY_UNIT_ATTENTION && attentions++ < ATTENTIONS_MAX);
	describe_failure(check, command);
	record(check, path, command);
	return command->status == SCSI_GOOD;
}

bool command_is_unsupported(const struct check_command *command)
{
	return command->status == SCSI_CHECK_CONDITION &&
	       command->sense.key == SCSI_KEY_ILLEGAL_REQUEST;
}

bool check_read_vpd(struct target_check *check, struct json_object *path, uint8_t page,
		    struct check_command *command)
{
	*command = (struct check_command){ .in_bytes = VPD_BYTES };
	command->cdb_bytes = scsi_cdb_inquiry_vpd(command->cdb, page, VPD_BYTES);
	return check_send(check, path, command);
}

bool check_read(struct target_check *check, struct json_object *path, uint64_t lba,
		struct check_command *command)
{
	const struct dsm_geometry *geometry = &check->lun.geometry;
	const uint32_t blocks = (uint32_t)MIN_OF((uint64_t)CHECK_DATA_BYTES / geometry->block_bytes,
						 geometry->capacity_blocks - lba);

	*command = (struct check_command){ .in_bytes = (size_t)blocks * geometry->block_bytes };
	command->cdb_bytes = scsi_cdb_read_16(command->cdb, lba, blocks, false);
	if (!check_send(check, path, command))
		return false;
	if (blocks > 0 && command->length == command->in_bytes)
		return true;
	return check_fail(check, "a test read has returned only %zu bytes", command->length);
}

bool check_pr_in(struct target_check *check, enum scsi_pr_in action, struct check_command *command)
{
	*command = (struct check_command){ .in_bytes = SCSI_PR_IN_MAX };
	command->cdb_bytes = scsi_cdb_pr_in(command->cdb, action, SCSI_PR_IN_MAX);
	return check_send(check, check_best_path(check), command);
}
