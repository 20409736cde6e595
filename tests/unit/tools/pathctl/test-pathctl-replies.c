/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests that pathctl's decisions do not depend on the wording of the daemon's replies. */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "unit/tools/fake-pathd.h"
#include "lib/json.h"
#include "lib/varlink-client.h"
#include "pathctl/check/check.h"
#include "pathctl/cli/context.h"
#include "pathctl/import/edited.h"
#include "pathctl/cli/command.h"
#include "pathctl/import/plan.h"

static void edit_reports_the_failed_changes_of_maps_only(void **state)
{
	cleanup(plan_free) struct plan plan = { 0 };
	cleanup(json_putp) struct json_object *reply = json_tokener_parse(
		"{'changes': [{'what': 'volume a', 'map': 'a', 'fault': {'reason': 'in use'}},"
		"{'what': 'volume b', 'map': 'b'},"
		"{'what': 'map of the portals', 'fault': {'reason': 'unreachable'}}]}");

	import_report_reload(&plan, reply);
	assert_int_equal(plan.line_count, 1);
	assert_string_equal(plan.lines[0].what, "volume a");
	assert_string_equal(plan.lines[0].how, "in use");
}

/* Returns whether the target check finds the quirk no-ordered in a map with these @quirks. */
static bool finds_no_ordered(const char *quirks)
{
	char reply[200];
	const struct fake_reply replies[] = { { "GetMap", reply }, { 0 } };
	struct context context = { 0 };
	struct target_check check = { .context = &context };
	struct fake_pathd *daemon;
	bool found;

	snprintf(reply, sizeof(reply), "{\"parameters\":{\"map\":{\"quirks\":\"%s\"}}}", quirks);
	daemon = fake_pathd_start(replies);
	context.socket_path = getenv("PATHD_SOCKET");
	check_limit_time(&check, 60000, 60000);
	found = check_has_quirk(&check, DSM_QUIRK_NO_ORDERED);
	client_close(context.client);
	free(fake_pathd_stop(daemon));
	assert_string_equal(check.error, "");
	return found;
}

static void quirk_is_found_only_by_its_whole_name(void **state)
{
	assert_true(finds_no_ordered("no-ordered"));
	assert_true(finds_no_ordered("lio, no-ordered, key-per-login"));
	assert_true(finds_no_ordered("no-ordered-reads, no-ordered"));
	assert_false(finds_no_ordered("lio, no-ordered-reads"));
	assert_false(finds_no_ordered("has-no-ordered"));
	assert_false(finds_no_ordered(""));
}

/* ---- commands that need several calls ---- */

#define OWN_KEY "aabbccccbbaa0001"
#define NODE_STATE(more, maps)                                                                                                                        \
	{                                                                                                                                             \
		"ListReservations",                                                                                                                   \
			"{\"parameters\":{\"cluster\":{\"cluster_id\":\"aabbccccbbaa\",\"node_id\":1,\"nodes\":[{\"node\":1,\"listed\":true}]}," more \
			"\"reservations\":[" maps "]}}"                                                                                               \
	}
#define DISK(state) "{\"map\":\"a\",\"state\":\"" state "\",\"was_joined\":true,\"generation\":1}"
#define JOINED NODE_STATE("", DISK("joined"))
#define KEYS(data)                                                                              \
	{                                                                                       \
		"\"5e00", "{\"parameters\":{\"status\":0,\"data\":\"00000001000000" data "\"}}" \
	}
#define BOTH_KEYS_ONCE                                                                         \
	{                                                                                      \
		"!\"5e00", "{\"parameters\":{\"status\":0,\"data\":\"0000000100000010" OWN_KEY \
			   "aabbccccbbaa0002\"}}"                                              \
	}
#define RESERVED                                                                                                        \
	{                                                                                                               \
		"\"5e01",                                                                                               \
			"{\"parameters\":{\"status\":0,\"data\":\"000000010000001000000000000000000000000000070000\"}}" \
	}
#define SCSI2_DISK \
	NODE_STATE("", "{\"map\":\"a\",\"state\":\"off\",\"settings\":{\"mode\":\"scsi2\"}}")
#define STATUS_OF(call, status)                                  \
	{                                                        \
		call, "{\"parameters\":{\"status\":" status "}}" \
	}
#define DONE                                       \
	{                                          \
		"org.pathd", "{\"parameters\":{}}" \
	}
#define REFUSED_LOGIN                                                                                    \
	{                                                                                                \
		"Login",                                                                                 \
			"{\"parameters\":{\"results\":[{\"what\":\"p\",\"fault\":{\"reason\":\"r\"}}]}}" \
	}
#define RETRIED(others)                                                                                \
	{                                                                                              \
		"ListSessions",                                                                        \
			"{\"parameters\":{\"sessions\":[{\"portal\":\"p\",\"persistent\":true}" others \
			"]}}"                                                                          \
	}

static const struct exit_row {
	const char *words[6];
	struct fake_reply replies[FAKE_REPLIES_MAX];
	enum status status;
	const char *text; /* substring of the output and the errors */
} exit_rows[] = {
	{ { "pr", "status", "a" },
	  { NODE_STATE("", DISK("off")) },
	  STATUS_UNSUPPORTED,
	  "not a cluster disk" },
	{ { "pr", "status", "a" }, { NODE_STATE("", "") }, STATUS_UNKNOWN, "no maps" },
	{ { "pr", "status" },
	  { NODE_STATE("\"deleted\":[\"b\"],", "") },
	  STATUS_FAILED,
	  "b is missing" },
	{ { "pr", "keys", "a" },
	  { NODE_STATE("", DISK("unregistered")), KEYS("00"), RESERVED },
	  STATUS_LOST,
	  "no keys" },
	{ { "pr", "join", "a" },
	  { JOINED, KEYS("08" OWN_KEY), RESERVED },
	  STATUS_DONE,
	  "a: joined and reserved" },
	{ { "pr", "join", "--all" }, { JOINED, KEYS("00"), RESERVED }, STATUS_LOST, "pr unfence" },
	{ { "pr", "join", "--all" },
	  { JOINED, KEYS("10" OWN_KEY "1122334455660001"), RESERVED },
	  STATUS_FOREIGN,
	  "1122334455660001" },
	{ { "pr", "join", "a" },
	  { { "ListReservations", "{\"parameters\":{}}" } },
	  STATUS_UNSUPPORTED,
	  "pathctl node set" },
	{ { "pr", "unfence" },
	  { NODE_STATE("\"reboot_reason\":\"r\",", DISK("fenced")) },
	  STATUS_FENCED,
	  "must reboot" },
	{ { "pr", "unfence", "--all", "--json" },
	  { JOINED, KEYS("08" OWN_KEY), RESERVED },
	  STATUS_DONE,
	  "\"results\"" },
	{ { "pr", "fence", "2", "--all" },
	  { JOINED, BOTH_KEYS_ONCE, KEYS("08" OWN_KEY), RESERVED, STATUS_OF("\"5f05", "0") },
	  STATUS_DONE,
	  "a: node 2 is fenced" },
	{ { "pr", "fence", "22" },
	  { JOINED, KEYS("08" OWN_KEY), RESERVED },
	  STATUS_FAILED,
	  "node 22 is not in the node list" },
	{ { "pr", "fence", "2", "--json" },
	  { JOINED, KEYS("00"), RESERVED },
	  STATUS_LOST,
	  "\"not-registered\"" },
	{ { "pr", "fence", "2" },
	  { NODE_STATE("", DISK("off")) },
	  STATUS_FAILED,
	  "no cluster disk" },
	{ { "pr", "fence", "2" }, { { 0 } }, STATUS_UNKNOWN, "closed the connection" },
	{ { "pr", "fence", "2" }, { JOINED }, STATUS_UNKNOWN, "closed the connection" },
	{ { "pr", "preempt", "1122334455660001", "a" }, { JOINED }, STATUS_FOREIGN, "--force" },
	{ { "pr", "clear", "a" }, { JOINED }, STATUS_FAILED, "--force" },
	{ { "scsi", "a", "reserve" },
	  { NODE_STATE("", DISK("off")), STATUS_OF("160000000000", "0") },
	  STATUS_DONE,
	  "" },
	{ { "scsi", "a", "reset" },
	  { NODE_STATE("", DISK("off")), STATUS_OF("\"a\",\"data_in_bytes\":0}", "0") },
	  STATUS_DONE,
	  "" },
	{ { "scsi", "a", "reserve" }, { JOINED }, STATUS_FAILED, "it is a cluster disk" },
	{ { "scsi", "a", "reserve" },
	  { SCSI2_DISK, KEYS("08aabbccccbbaa0002"), RESERVED },
	  STATUS_CONFLICT,
	  "reservation conflict" },
	{ { "scsi", "a", "release" }, { SCSI2_DISK, STATUS_OF("\"5f06", "0") }, STATUS_DONE, "" },
	{ { "scsi", "a", "cdb", "161000000000" }, { SCSI2_DISK }, STATUS_FAILED, "invalid field" },
	{ { "history", "--since", "yesterday" }, { DONE }, STATUS_USAGE, "such as 12h or 1d" },
	{ { "what-if", "eth9" }, { DONE }, STATUS_FAILED, "`pathctl path list`" },
	{ { "login", "iqn.a", "--persistent" },
	  { REFUSED_LOGIN, RETRIED("") },
	  STATUS_FAILED,
	  "`pathctl logout iqn.a --persistent`" },
	{ { "login", "iqn.a", "--persistent" },
	  { REFUSED_LOGIN, RETRIED(",{\"logins\":1}") },
	  STATUS_FAILED,
	  "`pathctl logout iqn.a --portal p --persistent`" },
};

static void commands_exit_with_their_documented_status(void **state)
{
	for (const struct exit_row *row = exit_rows; row < exit_rows + ARRAY_SIZE(exit_rows);
	     row++) {
		struct fake_pathd *daemon = fake_pathd_start(row->replies);
		const char *words[8] = { "pathctl" };
		char *text = NULL;
		size_t length;
		FILE *out = open_memstream(&text, &length);
		int count = 1, status;

		for (const char *const *word = row->words; *word; word++)
			words[count++] = *word;
		status = pathctl_main(count, words, out, out);
		fclose(out);
		free(fake_pathd_stop(daemon));
		if (status != (int)row->status || !strstr(text, row->text))
			fail_msg("row %td: status %d: %s", row - exit_rows, status, text);
		free(text);
	}
}

#define LOGIN                                                                                         \
	{                                                                                             \
		"Login",                                                                              \
			"{\"parameters\":{\"results\":[{\"what\":\"p\",\"ok\":true,\"session\":2}]}}" \
	}
#define SESSIONS(first, second)                                                                  \
	{                                                                                        \
		"ListSessions", "{\"parameters\":{\"sessions\":[{\"id\":1,\"persistent\":" first \
				"},{\"id\":2,\"persistent\":" second "}]}}"                      \
	}

static const struct note_row {
	const char *words[6];
	struct fake_reply replies[3];
	const char *out;
	const char *errors;
} note_rows[] = {
	{ { "login", "iqn.a" },
	  { LOGIN, SESSIONS("true", "false") },
	  "p\n",
	  "note: this login ends at the next reboot; to keep it, add --persistent\n" },
	{ { "login", "iqn.a" }, { LOGIN, SESSIONS("false", "true") }, "p\n", "" },
	{ { "login", "iqn.a" }, { LOGIN }, "p\n", "" },
	{ { "map", "rename", "a", "b" }, { DONE }, "", "a: renamed to b\n" },
	{ { "map", "purge", "a" }, { DONE }, "", "a: stored name and settings deleted\n" },
	{ { "lun", "detach", "a" }, { DONE }, "", "a: detached\n" },
	{ { "lun", "detach", "iqn.a", "3" }, { DONE }, "", "iqn.a LUN 3: detached\n" },
	{ { "lun", "detach", "a", "--map-only" }, { DONE }, "", "a: map removed\n" },
	{ { "lun", "detach", "a", "--json" }, { DONE }, "{\n}\n", "" },
};

static void notes_go_to_standard_error(void **state)
{
	for (const struct note_row *row = note_rows; row < note_rows + ARRAY_SIZE(note_rows);
	     row++) {
		struct fake_pathd *daemon = fake_pathd_start(row->replies);
		const char *words[8] = { "pathctl" };
		cleanup(freep) char *out_text = NULL;
		cleanup(freep) char *error_text = NULL;
		size_t out_length, error_length;
		FILE *out = open_memstream(&out_text, &out_length);
		FILE *errors = open_memstream(&error_text, &error_length);
		int count = 1;

		for (const char *const *word = row->words; *word; word++)
			words[count++] = *word;
		assert_int_equal(pathctl_main(count, words, out, errors), STATUS_DONE);
		fclose(out);
		fclose(errors);
		free(fake_pathd_stop(daemon));
		assert_string_equal(out_text, row->out);
		assert_string_equal(error_text, row->errors);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(edit_reports_the_failed_changes_of_maps_only),
		cmocka_unit_test(quirk_is_found_only_by_its_whole_name),
		cmocka_unit_test(commands_exit_with_their_documented_status),
		cmocka_unit_test(notes_go_to_standard_error),
	};

	return cmocka_run_group_tests_name("pathctl replies", tests, NULL, NULL);
}
