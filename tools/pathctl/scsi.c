/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * `pathctl scsi`: sends a SCSI command to the LUN of a map or to a LUN of a session, as an
 * application on top of pathd would.
 */
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"

#include "pathctl/cli/context.h"
#include "lib/json.h"
#include "lib/text.h"
#include "scsi2.h"
#include "session-selector.h"

#define DATA_MAX 16384
#define ATTENTIONS_MAX 8 /* our own limit on the unit attentions pending for a new session */

static void print_product(FILE *out, const uint8_t *data)
{
	char text[32];

	snprintf(text, sizeof(text), "%.8s %.16s %.4s", data + 8, data + 16, data + 32);
	print_safe(out, text, false);
	fputc('\n', out);
}

static void print_inquiry(FILE *out, const uint8_t *data, size_t length)
{
	/* Peripheral qualifier 3 means that there is no LUN. SPC-4, "Standard INQUIRY data". */
	if (length > 0 && data[0] >> 5 == 3)
		fputs("LUN not present\n", out);
	else if (length >= 36)
		print_product(out, data);
}

static void print_capacity(FILE *out, const uint8_t *data, size_t length)
{
	if (length >= 12)
		fprintf(out, "%llu blocks of %u bytes\n", (unsigned long long)get_be64(data) + 1,
			get_be32(data + 8));
}

/* SPC-4, "REPORT LUNS parameter data format". */
static void print_luns(FILE *out, const uint8_t *data, size_t length)
{
	const size_t total = length >= 8 ? get_be32(data) / 8 : 0;
	const size_t count = length >= 8 ? MIN_OF(total, length / 8 - 1) : 0;

	for (size_t i = 0; i < count; i++) {
		const uint64_t lun = scsi_lun_decode(data + 8 + 8 * i);
		uint32_t number;

		if (scsi_lun_number(lun, &number) == 0)
			fprintf(out, "%u\n", number);
		else
			fprintf(out, "0x%016llx\n", (unsigned long long)lun);
	}
	if (total > count)
		fprintf(out, "and %zu more\n", total - count);
}

static void print_bytes(FILE *out, const uint8_t *data, size_t length)
{
	for (size_t i = 0; i < length; i++)
		fprintf(out, "%02x%c", data[i], i % 16 == 15 || i == length - 1 ? '\n' : ' ');
}

static const struct request {
	const char *name;
	const char *cdb; /* NULL for LOGICAL UNIT RESET */
	int64_t data_in_length;
	void (*print)(FILE *out, const uint8_t *data, size_t length);
} requests[] = {
	{ "ready", "000000000000", 0, print_bytes },
	{ "inquiry", "120000002400", 36, print_inquiry },
	{ "capacity", "9e100000000000000000000000200000", 32, print_capacity },
	{ "luns", "a00000000000000040000000", DATA_MAX, print_luns },
	{ "reserve", "160000000000", 0, print_bytes },
	{ "release", "170000000000", 0, print_bytes },
	{ "reset", NULL, 0, print_bytes },
	{ "cdb", "", 0, print_bytes }, /* the user supplies the CDB */
};

static const struct request *find_request(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(requests); i++)
		if (strcmp(requests[i].name, name) == 0)
			return &requests[i];
	return NULL;
}

static struct scsi_sense sense_of(struct json_object *reply)
{
	struct scsi_sense sense;
	uint8_t bytes[256];
	const ssize_t length = hex_parse(text_of(reply, "sense"), bytes, sizeof(bytes));

	scsi_sense_decode(bytes, length < 0 ? 0 : (size_t)length, &sense);
	return sense;
}

/* Converts the SCSI status to an exit status, and prints it unless it is GOOD. */
static enum status check_scsi_status(struct context *context, struct json_object *reply)
{
	const int64_t status = number_of(reply, "status");
	const struct scsi_sense sense = sense_of(reply);
	char text[128];

	switch (status) {
	case SCSI_GOOD:
		return STATUS_DONE;
	case SCSI_RESERVATION_CONFLICT:
		report_error(context, NULL, "reservation conflict");
		return STATUS_CONFLICT;
	case SCSI_CHECK_CONDITION:
		scsi_sense_format(&sense, text, sizeof(text));
		return report_error(context, NULL, "check condition: %s", text);
	case SCSI_BUSY:
		return report_error(context, "retry the command", "the LUN is busy");
	default:
		return report_error(context, NULL, "SCSI status %02llxh",
				    (unsigned long long)status);
	}
}

static enum status print_response(struct context *context, const struct request *request,
				  struct json_object *reply)
{
	uint8_t data[DATA_MAX];
	const ssize_t length = hex_parse(text_of(reply, "data"), data, sizeof(data));

	if (context->json)
		report_json(context, reply);
	else if (length > 0)
		request->print(context->screen.out, data, (size_t)length);
	return check_scsi_status(context, reply);
}

/* Parses MAP or SESSION:LUN. No map name or WWID has the form SESSION:LUN. */
static enum status add_lun_argument(struct context *context, const char *text,
				    struct json_object *parameters)
{
	const size_t digits = strspn(text, "0123456789");
	char session[16];
	long long lun;

	if (digits == 0 || digits >= sizeof(session) || text[digits] != ':') {
		json_add_text(parameters, "map", text);
		return STATUS_DONE;
	}
	snprintf(session, sizeof(session), "%.*s", (int)digits, text);
	if (number_parse(context, "LUN", text + digits + 1, 0, SCSI_LUN_NUMBER_MAX, &lun) !=
	    STATUS_DONE)
		return STATUS_USAGE;
	json_add_number(parameters, "lun", lun);
	return session_selector_add_id(context, session, parameters);
}

/*
 * For a map, the daemon has already consumed the unit attentions. A LUN without a path may still
 * have some pending, so retry the command.
 */
static enum status send_command(struct context *context, struct json_object *parameters,
				struct json_object **reply)
{
	for (int i = 0;; i++) {
		const enum status status = call_method(context, "ScsiCommand",
						       json_object_get(parameters), reply);

		if (status != STATUS_DONE || has(parameters, "map") || i == ATTENTIONS_MAX ||
		    sense_of(*reply).key != SCSI_KEY_UNIT_ATTENTION)
			return status;
		json_object_put(*reply);
		*reply = NULL;
	}
}

/* Leaves @reply NULL unless the command is one of SCSI-2 that pathctl translates for the map. */
static enum status translate(struct context *context, struct json_object *parameters,
			     struct json_object **reply)
{
	static const char invalid_field_in_cdb[] = "700005000000000a00000000240000000000";
	static const uint8_t statuses[] = { [SCSI2_GOOD] = SCSI_GOOD,
					    [SCSI2_CONFLICT] = SCSI_RESERVATION_CONFLICT,
					    [SCSI2_INVALID_FIELD] = SCSI_CHECK_CONDITION };
	const char *map = text_of(parameters, "map");
	const struct cluster_call call = { .socket = context->socket_path,
					   .timeout_ms = (int)context->timeout_s * 1000,
					   .wait_ms = CLUSTER_WAIT_MS,
					   .maps = &map,
					   .map_count = 1 };
	uint8_t cdb[SCSI_CDB_SIZE] = { 0 };
	struct fault fault = { 0 };
	int result;

	if (!*map || hex_parse(text_of(parameters, "cdb"), cdb, sizeof(cdb)) < 0)
		return STATUS_DONE;
	result = scsi2_execute(&call, has(parameters, "cdb") ? cdb : NULL, &fault);
	if (result < 0)
		return report_connection_error(context, &fault);
	if (result == SCSI2_NOT_TRANSLATED)
		return STATUS_DONE;
	*reply = json_object_new_object();
	json_add_number(*reply, "status", statuses[result]);
	json_add_text(*reply, "sense", result == SCSI2_INVALID_FIELD ? invalid_field_in_cdb : "");
	json_add_text(*reply, "data", "");
	return STATUS_DONE;
}

static enum status run(struct context *context, const struct arguments *arguments)
{
	const struct request *request = find_request(arguments_word(arguments, 1));
	const char *block = arguments_word(arguments, 2);
	struct json_object *parameters;
	struct json_object *reply = NULL;
	enum status status;

	if (!request)
		return usage_error(
			context,
			"allowed: ready, inquiry, capacity, luns, reserve, release, reset, "
			"cdb HEX",
			"unknown SCSI command '%s'", arguments_word(arguments, 1));
	if ((block != NULL) != (strcmp(request->name, "cdb") == 0))
		return usage_error(context, NULL,
				   "cdb requires a HEX argument, and the other commands do not "
				   "accept one");
	parameters = json_object_new_object();
	status = add_lun_argument(context, arguments_word(arguments, 0), parameters);
	json_add_text(parameters, "cdb", block ? block : request->cdb);
	json_add_number(parameters, "data_in_bytes", block ? DATA_MAX : request->data_in_length);
	json_add_flag(parameters, "force", arguments_flag(arguments, "force"));
	if (status == STATUS_DONE)
		status = translate(context, parameters, &reply);
	if (status == STATUS_DONE && !reply)
		status = send_command(context, parameters, &reply);
	json_object_put(parameters);
	if (status == STATUS_DONE)
		status = print_response(context, request, reply);
	json_object_put(reply);
	return status;
}

static const struct option_spec options[] = {
	{ "force", NULL, "allow commands that are not known to be read-only", false },
	{ 0 },
};

static const struct verb verbs[] = {
	{ "", "MAP|SESSION:LUN COMMAND [HEX]", 2, 3, "Send a SCSI command to a LUN",
	  "COMMAND is ready, inquiry, capacity, luns, reserve, release, reset, or cdb "
	  "followed by a command descriptor block in HEX. With `reservation = scsi2` in "
	  "pathd.conf(5), reserve, release and reset apply to all paths of this node. A "
	  "reservation conflict gives exit status 8.\n\n"
	  "SESSION:LUN accepts only ready, inquiry, capacity and luns. It does not need or "
	  "create a map, so you can inspect a target after `pathctl login --scan manual`.",
	  options, run },
	{ 0 },
};

const struct noun noun_scsi = { "scsi", "Send SCSI commands", verbs };
