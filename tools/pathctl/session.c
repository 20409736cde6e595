/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "interfaces.h"
#include "lib/json.h"
#include "pathctl/cli/list.h"
#include "path-table.h"
#include "pathctl/cli/table.h"
#include "lib/text.h"
#include "pathctl/cli/tree.h"
#include "session-selector.h"

static void format_portal(struct cell *cell)
{
	const char *portal = text_of(cell->row, "portal");

	snprintf(cell->text, sizeof(cell->text), "%s",
		 *portal ? portal : text_of(cell->row, "transport"));
}

/* While the session is down, shows the interface that it is bound to and waiting for. */
static void format_interface(struct cell *cell)
{
	const char *interface = text_of(cell->row, "interface");

	snprintf(cell->text, sizeof(cell->text), "%s",
		 *interface ? interface : text_of(cell->row, "from"));
}

/*
 * For a session that is not up, shows the last error and the time until the next login. For an iSER
 * or offload session, shows its transport; the column DEVICE has the adapter.
 */
static void format_note(struct cell *cell)
{
	const int64_t retry_ms = number_of(cell->row, "retry_in_ms");
	const char *error = text_of(cell->row, "last_error");
	const bool persistent = flag_of(cell->row, "persistent");
	const bool iser = strcmp(text_of(cell->row, "adapter"), "iser") == 0;
	char delay[40];

	format_duration(retry_ms * 1000, delay, sizeof(delay));
	if (is_hardware_session(cell->row))
		snprintf(cell->text, sizeof(cell->text), "transport %s",
			 text_of(cell->row, "transport"));
	else if (strcmp(text_of(cell->row, "state"), "up") == 0)
		snprintf(cell->text, sizeof(cell->text), "%s%s%s", persistent ? "persistent" : "",
			 persistent && iser ? ", " : "", iser ? "iser" : "");
	else if (retry_ms > 0)
		snprintf(cell->text, sizeof(cell->text), "next login in %s%s%s", delay,
			 *error ? ": " : "", error);
	else
		snprintf(cell->text, sizeof(cell->text), "%s", error);
}

static const struct table session_table = {
	.list = "sessions",
	.type = "Session",
	.name = "id",
	.empty = "no sessions; log in with `pathctl login TARGET`",
	.failed = "reconnecting failed",
	.degraded = "connecting probing",
	.other_members = "state transport portal from adapter persistent retry_in_ms",
	.columns = {
		{ "SESSION", "id", cell_number, COLUMN_REQUIRED },
		{ "TARGET", "target", NULL, COLUMN_WRAPPED },
		{ "PORTAL", "portal", format_portal, COLUMN_REQUIRED },
		{ "STATE", "state", NULL, COLUMN_REQUIRED },
		{ "SINCE", "since_us", cell_ago, COLUMN_OPTIONAL },
		{ "PATHS", "paths", cell_number, COLUMN_OPTIONAL },
		{ "IN FLIGHT", "stats.inflight", cell_number, COLUMN_OPTIONAL },
		{ "LOGINS", "logins", cell_number, COLUMN_OPTIONAL },
		{ "DEVICE", "device", NULL, COLUMN_OPTIONAL },
		{ "INTERFACE", "interface", format_interface, COLUMN_OPTIONAL },
		{ "NOTE", "last_error", format_note, COLUMN_NOTE },
	},
};

static const char *yes(bool flag)
{
	return flag ? "yes" : "no";
}

static void print_negotiated(const struct screen *screen, struct json_object *agreed)
{
	char text[400];

	snprintf(text, sizeof(text), "header %s, data %s",
		 flag_of(agreed, "header_digest") ? "CRC32C" : "none",
		 flag_of(agreed, "data_digest") ? "CRC32C" : "none");
	tree_note(screen, "", "digests", text);
	snprintf(text, sizeof(text), "max burst %s, first burst %s, max segment %s in, %s out",
		 quantity_of(agreed, "max_burst_bytes", QUANTITY_BYTES).text,
		 quantity_of(agreed, "first_burst_bytes", QUANTITY_BYTES).text,
		 quantity_of(agreed, "max_recv_segment_bytes", QUANTITY_BYTES).text,
		 quantity_of(agreed, "max_xmit_segment_bytes", QUANTITY_BYTES).text);
	tree_note(screen, "", "data", text);
	snprintf(text, sizeof(text),
		 "initial R2T %s, immediate data %s, max outstanding R2Ts %lld, time2wait %s, "
		 "time2retain %s",
		 yes(flag_of(agreed, "initial_r2t")), yes(flag_of(agreed, "immediate_data")),
		 (long long)number_of(agreed, "max_outstanding_r2t"),
		 quantity_of(agreed, "time2wait_s", QUANTITY_S).text,
		 quantity_of(agreed, "time2retain_s", QUANTITY_S).text);
	tree_note(screen, "", "transfer", text);
}

static void print_traffic(const struct screen *screen, struct json_object *stats)
{
	char in[32];
	char out[32];
	char commands[40] = "";
	char text[200];

	/* The kernel data plane does not count commands. */
	if (number_of(stats, "commands") > 0)
		snprintf(commands, sizeof(commands), "%lld commands, ",
			 (long long)number_of(stats, "commands"));
	format_bytes(number_of(stats, "bytes_in"), in, sizeof(in));
	format_bytes(number_of(stats, "bytes_out"), out, sizeof(out));
	snprintf(text, sizeof(text),
		 "%s%s in, %s out, %lld in flight, %lld pings, %lld aborts, %lld digest errors",
		 commands, in, out, (long long)number_of(stats, "inflight"),
		 (long long)number_of(stats, "pings"), (long long)number_of(stats, "aborts"),
		 (long long)number_of(stats, "digest_errors"));
	tree_note(screen, "", "traffic", text);
}

static const char *auth_remark(struct json_object *session)
{
	const char *auth = text_of(session, "auth");

	if (flag_of(session, "uses_previous_credentials"))
		return ", previous credentials: no login with the new ones has succeeded yet";
	if (strcmp(auth, "unknown") == 0)
		return ": adopted session; the method is shown after the next login";
	return strcmp(auth, "none") == 0 && *text_of(session, "chap_user")
		       ? ": logged in without using the CHAP secret"
		       : "";
}

static void print_auth(const struct screen *screen, struct json_object *session)
{
	const char *user = text_of(session, "chap_user");
	char text[400];

	snprintf(text, sizeof(text), "%s%s%s (%s)%s", text_of(session, "auth"), *user ? " as " : "",
		 user, text_of(session, "auth_source"), auth_remark(session));
	tree_note(screen, "", "auth", text);
}

/* Lists only the options whose values do not come from the configuration files. */
static void print_options(const struct screen *screen, struct json_object *session)
{
	const size_t count = length_of(session, "options");
	char text[400] = "";

	for (size_t i = 0; i < count; i++) {
		struct json_object *option = element_of(session, "options", i);
		const char *source = text_of(option, "source");
		const size_t length = strlen(text);

		if (strcmp(source, "configuration") != 0)
			snprintf(text + length, sizeof(text) - length, "%s %s (%s), ",
				 text_of(option, "option"), text_of(option, "value"), source);
	}
	snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s as configured",
		 *text ? "others" : "all");
	tree_note(screen, "", "options", text);
}

/* Prints the details that only iSCSI sessions have. */
static void print_login(const struct screen *screen, struct json_object *session)
{
	char text[400];

	snprintf(text, sizeof(text), "%s (group %lld)%s%s%s", text_of(session, "portal"),
		 (long long)number_of(session, "tag"),
		 flag_of(session, "redirected") ? ", redirected to " : "",
		 flag_of(session, "redirected") ? text_of(session, "address") : "",
		 *text_of(session, "local") ? ", from " : "");
	snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%s",
		 text_of(session, "local"), flag_of(session, "ipsec") ? ", with IPsec" : "");
	tree_note(screen, "", "portal", text);
	snprintf(text, sizeof(text), "%s%s%s%s",
		 *text_of(session, "interface") ? text_of(session, "interface") : "none",
		 *text_of(session, "from") ? ", bound to " : "", text_of(session, "from"),
		 *text_of(session, "from") ? "" : ", selected by the routing table");
	tree_note(screen, "", "interface", text);
	snprintf(text, sizeof(text),
		 "ISID %s, TSIH %lld, nexus %lld (changes with each login), %lld logins, "
		 "%lld connection drops",
		 text_of(session, "isid"), (long long)number_of(session, "tsih"),
		 (long long)number_of(session, "nexus"), (long long)number_of(session, "logins"),
		 (long long)number_of(session, "drops"));
	tree_note(screen, "", "identity", text);
	tree_note(screen, "", "initiator", text_of(session, "initiator"));
	print_auth(screen, session);
	print_options(screen, session);
}

static void print_hardware_session(const struct screen *screen, struct json_object *session)
{
	static const char *const members[] = { "portal", "transport", "adapter", "interface",
					       "initiator" };

	for (size_t i = 0; i < ARRAY_SIZE(members); i++)
		if (*text_of(session, members[i]))
			tree_note(screen, "", members[i], text_of(session, members[i]));
}

static void print_one(const struct screen *screen, struct json_object *reply)
{
	struct json_object *session = member_of(reply, "session");
	cleanup(freep) char *rows = path_rows(screen, reply, TREE_INDENT);
	char ago[40];
	char text[400];

	format_ago(screen, number_of(session, "since_us"), ago, sizeof(ago));
	fprintf(screen->out, "session %lld  %s, changed %s%s\n",
		(long long)number_of(session, "id"), text_of(session, "state"), ago,
		flag_of(session, "persistent") ? ", persistent" : "");
	tree_note(screen, "", "target", text_of(session, "target"));
	if (is_hardware_session(session))
		print_hardware_session(screen, session);
	else if (*text_of(session, "portal"))
		print_login(screen, session);
	else
		tree_note(screen, "", "transport", text_of(session, "transport"));
	if (*text_of(session, "device"))
		tree_note(screen, "", "device", text_of(session, "device"));
	if (*text_of(session, "skipped_luns"))
		tree_note(screen, "", "skipped", text_of(session, "skipped_luns"));
	if (has(session, "agreed"))
		print_negotiated(screen, member_of(session, "agreed"));
	print_traffic(screen, member_of(session, "stats"));
	if (has(session, "retry_in_ms")) {
		snprintf(text, sizeof(text), "in %lld ms",
			 (long long)number_of(session, "retry_in_ms"));
		tree_note(screen, "", "retry", text);
	}
	if (*text_of(session, "last_error"))
		tree_note(screen, "", "error", text_of(session, "last_error"));
	tree_rows(screen, "", rows, length_of(reply, "paths"));
}

static enum status run_list(struct context *context, const struct arguments *arguments)
{
	struct table table = session_table;
	struct json_object *parameters = json_object_new_object();

	if (arguments->word_count > 0)
		table.empty = "no sessions to this target; `pathctl target list` lists the targets";
	json_add_text(parameters, "target", arguments_word(arguments, 0));
	return show_list(context, arguments, "ListSessions", parameters, &table);
}

static enum status with_session(struct context *context, const struct arguments *arguments,
				const char *method,
				void (*print)(const struct screen *screen,
					      struct json_object *reply))
{
	struct json_object *parameters = json_object_new_object();
	const enum status status = session_selector_add_id(context, arguments_word(arguments, 0),
							   parameters);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	return show(context, method, parameters, print);
}

static enum status run_show(struct context *context, const struct arguments *arguments)
{
	return with_session(context, arguments, "GetSession", print_one);
}

static enum status run_drop(struct context *context, const struct arguments *arguments)
{
	return with_session(context, arguments, "DropSession", NULL);
}

static const struct verb verbs[] = {
	{ "list", "[TARGET]", 0, 1, "List sessions", NULL, list_options, run_list },
	{ "show", "SESSION", 1, 1, "Show the parameters and paths of a session", NULL, NULL,
	  run_show },
	{ "drop", "SESSION", 1, 1, "Disconnect a session and reconnect it",
	  "Meanwhile its I/O uses the other paths.", NULL, run_drop },
	{ 0 },
};

const struct noun noun_session = { "session", "Manage iSCSI sessions", verbs };
