/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests pathctl's exact human-readable output: tables, trees, sizes and times. */
#include <json-c/json.h>
#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathctl/cli/context.h"
#include "pathctl/events.h"
#include "pathctl/interfaces.h"
#include "lib/json.h"
#include "pathctl/map.h"
#include "pathctl/path-table.h"
#include "pathctl/pr.h"
#include "pathctl/status.h"
#include "pathctl/cli/table.h"
#include "lib/text.h"
#include "pathctl/cli/tree.h"
#include "pathctl/what-if.h"

#define NOW_US 1700000100000000

/* Runs @print on the JSON @text and compares with @expected. */
static void check(void (*print)(const struct screen *screen, struct json_object *object),
		  const char *text, bool utf8, const char *expected)
{
	struct json_object *object = json_tokener_parse(text);
	struct screen screen = { .utf8 = utf8, .now_us = NOW_US };
	char *output = NULL;
	size_t length;

	assert_non_null(object);
	screen.out = open_memstream(&output, &length);
	print(&screen, object);
	fclose(screen.out);
	assert_string_equal(output, expected);
	free(output);
	json_object_put(object);
}

static void print_maps(const struct screen *screen, struct json_object *object)
{
	table_print(&map_table, screen, object);
}

static const char map_text[] =
	"{\"map\":{\"name\":\"data\",\"alias\":\"db\",\"wwid\":\"360014051234\","
	"\"vendor\":\"IET\",\"product\":\"VIRTUAL-DISK\",\"revision\":\"0001\",\"serial\":\"b1\","
	"\"socket\":\"/run/pathd/nbd/data.sock\",\"state\":\"degraded\",\"size_bytes\":1073741824,"
	"\"block_size_bytes\":512,\"policy\":\"round-robin\",\"policy_source\":\"map\","
	"\"failback\":\"immediate\",\"no_path\":\"timeout\",\"no_path_timeout_ms\":20000,"
	"\"paths\":3,\"paths_usable\":2,\"last_event\":\"2 of 3 paths usable\","
	"\"last_event_us\":1700000097000000,\"stats\":{\"clients\":1,\"inflight\":12,\"errors\":0}},"
	"\"paths\":["
	"{\"name\":\"0:1\",\"session\":0,\"portal\":\"10.0.0.1:3260\",\"state\":\"up\",\"group\":0,"
	"\"in_use\":true,\"stats\":{\"inflight\":12,\"errors\":0},\"last_event\":\"up\","
	"\"last_event_us\":1700000000000000},"
	"{\"name\":\"11:1\",\"session\":11,\"portal\":\"10.0.0.22:3260\",\"state\":\"ready\","
	"\"group\":1,\"alua\":true,\"access_name\":\"active/non-optimized\",\"weight\":7,"
	"\"role\":\"standby\",\"stats\":{\"errors\":0}},"
	"{\"name\":\"2:1\",\"session\":2,\"portal\":\"10.0.0.3:3260\",\"state\":\"failed\","
	"\"reason\":\"connection lost\",\"preferred\":true,\"stats\":{\"errors\":3}}]}";

static void map_is_printed_as_tree(void **state)
{
	check(map_print_tree, map_text, true,
	      "data  degraded, 2 of 3 paths usable\n"
	      "│  WWID      360014051234, alias db\n"
	      "│  product   IET VIRTUAL-DISK 0001, serial b1\n"
	      "│  size      1.0 GiB in blocks of 512 B, read-write\n"
	      "│  policy    round-robin (set for this map), failback immediate; without a path: "
	      "queue for 20s, then fail\n"
	      "│  socket    /run/pathd/nbd/data.sock\n"
	      "│  traffic   1 clients, 12 in flight, 0 waiting for a path, 0 errors, 0 retries\n"
	      "│  event     2 of 3 paths usable, 3s ago\n"
	      "├─ group 0  in use\n"
	      "│  └─ 0:1   up                        10.0.0.1:3260 session 0    in flight 12  "
	      "errors 0  -                                           up, 1min 40s ago\n"
	      "├─ group 1\n"
	      "│  └─ 11:1  ready                     10.0.0.22:3260 session 11  in flight 0   "
	      "errors 0  active/non-optimized standby-role weight 7  -\n"
	      "└─ ungrouped\n"
	      "   └─ 2:1   failed (connection lost)  10.0.0.3:3260 session 2    in flight 0   "
	      "errors 3  preferred                                   -\n");
}

static void held_path_shows_its_reasons(void **state)
{
	struct json_object *reply = json_tokener_parse(
		"{\"paths\":[{\"name\":\"0:1\",\"holds\":[\"inactive\",\"no_key\"]}]}");
	char *rows = path_rows(&(struct screen){ .out = stdout }, reply, 0);

	assert_non_null(strstr(rows, "held: inactive,no_key"));
	free(rows);
	json_object_put(reply);
}

static void map_without_path_shows_queueing_deadline(void **state)
{
	setenv("TZ", "UTC", 1);
	tzset();
	check(map_print_tree,
	      "{\"map\":{\"name\":\"data\",\"state\":\"queueing\",\"no_path\":\"timeout\","
	      "\"no_path_timeout_ms\":900000,\"held_until_us\":1700000900000000},\"paths\":[]}",
	      false,
	      "data  queueing, 0 of 0 paths usable\n"
	      "|  WWID      \n"
	      "|  size      0 B in blocks of 0 B, read-write\n"
	      "|  policy    failback ; without a path: queue for 15min, then fail\n"
	      "|  waiting   I/O is queued and fails in 13min 20s, at 2023-11-14 22:28:20\n"
	      "|  traffic   0 clients, 0 in flight, 0 waiting for a path, errors unknown, 0 retries\n");
}

static void a_tree_without_utf8_is_ascii(void **state)
{
	check(map_print_tree,
	      "{\"map\":{\"name\":\"d\xc3\xa4ta\",\"state\":\"ok\",\"no_path\":\"queue\"},"
	      "\"paths\":[{\"name\":\"0:1\",\"state\":\"up\",\"group\":0,\"in_use\":true}]}",
	      false,
	      "d?ta  ok, 0 of 0 paths usable\n"
	      "|  WWID      \n"
	      "|  size      0 B in blocks of 0 B, read-write\n"
	      "|  policy    failback ; without a path: queue indefinitely\n"
	      "|  traffic   0 clients, 0 in flight, 0 waiting for a path, errors unknown, 0 retries\n"
	      "`- group 0  in use\n"
	      "   `- 0:1  up  session 0  in flight 0  -  -  -\n");
}

static void kernel_map_shows_its_device(void **state)
{
	check(map_print_tree,
	      "{\"map\":{\"name\":\"data\",\"state\":\"ok\",\"no_path\":\"queue\",\"socket\":\"\","
	      "\"device\":\"dm-3\",\"node\":\"/dev/mapper/data\"},"
	      "\"paths\":[{\"name\":\"0:1\",\"device\":\"sdb\",\"state\":\"up\",\"group\":0,"
	      "\"portal\":\"\",\"target\":\"0x500\",\"in_use\":true}]}",
	      false,
	      "data  ok, 0 of 0 paths usable\n"
	      "|  WWID      \n"
	      "|  size      0 B in blocks of 0 B, read-write\n"
	      "|  policy    failback ; without a path: queue indefinitely\n"
	      "|  device    /dev/mapper/data (dm-3)\n"
	      "|  traffic   0 clients, 0 in flight, 0 waiting for a path, errors unknown, 0 retries\n"
	      "`- group 0  in use\n"
	      "   `- 0:1 sdb  up  0x500 session 0  in flight 0  -  -  -\n");
}

static const char reservations_text[] =
	"{\"reservations\":[{\"map\":\"data\",\"state\":\"joined\",\"reason\":\"\","
	"\"key\":\"aabbccccbbaa0001\",\"type\":\"write-exclusive-registrants\","
	"\"holder\":\"aabbccccbbaa0002\",\"generation\":7,\"keys\":["
	"{\"key\":\"aabbccccbbaa0001\",\"registrations\":2,\"owner_text\":\"this node\"},"
	"{\"key\":\"aabbccccbbaa0002\",\"registrations\":1,\"owner_text\":\"node 2\"}],\"paths\":["
	"{\"path\":\"0:1\",\"portal\":\"10.0.0.1:3260\",\"registration\":\"yes\",\"admitted\":true,"
	"\"reason\":\"\"},{\"path\":\"1:1\",\"portal\":\"10.0.0.2:3260\",\"registration\":\"refused\","
	"\"admitted\":false,\"reason\":\"it has another key\"}]},"
	"{\"map\":\"new\",\"state\":\"unknown\",\"reason\":\"no path\",\"key\":\"\",\"type\":\"\","
	"\"holder\":\"\",\"keys\":[],\"paths\":[]},"
	"{\"map\":\"all\",\"state\":\"joined\",\"key\":\"aabbccccbbaa0001\","
	"\"type\":\"write-exclusive-all-registrants\",\"holder\":\"\",\"generation\":1,\"keys\":["
	"{\"key\":\"aabbccccbbaa0001\",\"registrations\":2,\"owner_text\":\"this node\"}],\"paths\":[]},"
	"{\"map\":\"local\",\"state\":\"off\"}]}";

static void reservations_are_printed_as_trees(void **state)
{
	check(pr_print_trees, reservations_text, true,
	      "data  joined\n"
	      "│  node key  aabbccccbbaa0001\n"
	      "│  reserved  write-exclusive-registrants, held by aabbccccbbaa0002 (node 2)\n"
	      "├─ keys: 2, generation 7\n"
	      "│  ├─ aabbccccbbaa0001  this node  2 registrations\n"
	      "│  └─ aabbccccbbaa0002  node 2     1 registration\n"
	      "└─ paths: 2\n"
	      "   ├─ 0:1  10.0.0.1:3260  registered                    I/O\n"
	      "   └─ 1:1  10.0.0.2:3260  refused (it has another key)  no I/O\n"
	      "new  unknown (no path)\n"
	      "│  node key  none\n"
	      "│  reserved  unknown\n"
	      "├─ keys: unknown\n"
	      "└─ paths: 0\n"
	      "all  joined\n"
	      "│  node key  aabbccccbbaa0001\n"
	      "│  reserved  write-exclusive-all-registrants, held by all registered paths\n"
	      "├─ keys: 1, generation 1\n"
	      "│  └─ aabbccccbbaa0001  this node  2 registrations\n"
	      "└─ paths: 0\n"
	      "local  not a cluster disk\n");
}

static void keys_are_printed_as_table(void **state)
{
	check(pr_print_keys, reservations_text, true,
	      "MAP   KEY               CLUSTER  NODE       REGISTRATIONS  HOLDS\n"
	      "data  aabbccccbbaa0001  -        this node              2  -\n"
	      "data  aabbccccbbaa0002  -        node 2                 1  write-exclusive-registrants\n"
	      "new   not known         -        -                      -  -\n"
	      "all   aabbccccbbaa0001  -        this node              2  write-exclusive-all-registrants\n");
}

static void maps_are_printed_as_table(void **state)
{
	check(print_maps,
	      "{\"maps\":[{\"name\":\"data\",\"alias\":\"db\",\"state\":\"ok\","
	      "\"size_bytes\":1073741824,\"paths\":4,\"paths_usable\":4,\"policy\":\"failover\","
	      "\"vendor\":\"IET\",\"product\":\"DISK\",\"wwid\":\"36\",\"stats\":{\"clients\":2,"
	      "\"inflight\":100}},{\"name\":\"x\",\"state\":\"queueing\",\"size_bytes\":512,"
	      "\"paths\":10,\"policy\":\"least-queue-depth\",\"wwid\":\"37\"}]}",
	      true,
	      "MAP        DEVICE  STATE     SIZE     PATHS  POLICY             CLIENTS  IN FLIGHT  "
	      "MODEL     WWID\n"
	      "data (db)  -       ok        1.0 GiB  4/4    failover                 2        100  "
	      "IET DISK  36\n"
	      "x          -       queueing  512 B    0/10   least-queue-depth        -          -  "
	      "-         37\n");
	check(print_maps,
	      "{\"maps\":[{\"name\":\"data\",\"state\":\"ok\",\"size_bytes\":512,"
	      "\"device\":\"dm-3\"}]}",
	      true,
	      "MAP   DEVICE  STATE  SIZE   PATHS  POLICY  CLIENTS  IN FLIGHT  MODEL  WWID\n"
	      "data  dm-3    ok     512 B  0/0    -             -          -  -      -\n");
	check(print_maps, "{\"maps\":[]}", true,
	      "no maps; log in to a target with `pathctl login TARGET`\n");
}

static void status_lists_problems_with_hints(void **state)
{
	setenv("TZ", "UTC", 1);
	tzset();
	check(status_print,
	      "{\"version\":\"0.1.0\",\"plane\":\"engine\",\"plane_reason\":\"asked for\",\"node\":\"iqn.a\",\"pid\":7,"
	      "\"started_us\":1700000000000000,\"state\":\"degraded\",\"counts\":{\"portals\":1,"
	      "\"targets\":1,\"sessions\":4,\"sessions_up\":3,\"paths\":8,\"paths_usable\":6,"
	      "\"maps\":3,\"maps_ok\":1,\"maps_failing\":1,\"clients\":1},\"problems\":[{"
	      "\"what\":\"interface eth2\",\"reason\":\"no carrier\",\"hint\":\"look\","
	      "\"impact\":\"I/O continues\",\"since_us\":1700000000000000},"
	      "{\"what\":\"map a\",\"reason\":\"removed\",\"manual\":true},"
	      "{\"what\":\"map b\",\"reason\":\"full\"}]}",
	      true,
	      "interface eth2: no carrier (since 22:13:20)\n"
	      "  I/O continues\n"
	      "  hint: look\n"
	      "map b: full\n"
	      "\n"
	      "waiting for an administrator:\n"
	      "map a: removed\n"
	      "\n"
	      "pathd 0.1.0  degraded\n"
	      "daemon    engine data plane (asked for), pid 7, up 1min 40s\n"
	      "node      iqn.a\n"
	      "portals   1\n"
	      "targets   1, 0 persistent logins\n"
	      "sessions  4, 3 up\n"
	      "paths     8, 6 usable\n"
	      "maps      3, 1 ok, 1 degraded, 1 failing, 0 without a path\n"
	      "clients   1\n");
}

static void status_lists_sessions_with_slow_failover(void **state)
{
	check(status_print,
	      "{\"version\":\"0.1.0\",\"plane\":\"kernel\",\"node\":\"iqn.a\",\"pid\":7,"
	      "\"started_us\":1700000000000000,\"state\":\"ok\",\"counts\":{},\"slow_failover\":["
	      "{\"session\":1,\"disk\":\"sdb\",\"timeout_s\":120},{\"session\":2,\"disk\":\"sdc\"}]}",
	      true,
	      "pathd 0.1.0  ok\n"
	      "daemon    kernel data plane, pid 7, up 1min 40s\n"
	      "node      iqn.a\n"
	      "portals   0\n"
	      "targets   0, 0 persistent logins\n"
	      "sessions  0, 0 up\n"
	      "paths     0, 0 usable\n"
	      "maps      0, 0 ok, 0 degraded, 0 without a path\n"
	      "clients   0\n"
	      "slow failover\n"
	      "  session 1: sdb is in use without a map, so I/O in flight on the session's maps "
	      "waits up to 120 s before it fails over\n"
	      "  session 2: sdc is in use without a map, so I/O in flight on the session's maps "
	      "waits until the session recovers\n"
	      "    hint: use such a LUN through a map, or move it to a separate target\n");
}

static void status_of_fenced_node_starts_with_fence(void **state)
{
	setenv("TZ", "UTC", 1);
	tzset();
	check(status_print,
	      "{\"version\":\"0.1.0\",\"plane\":\"engine\",\"node\":\"iqn.a\",\"pid\":7,"
	      "\"started_us\":1700000000000000,\"state\":\"failed\",\"counts\":{},\"problems\":[{"
	      "\"what\":\"this node\",\"reason\":\"fenced by node 2\",\"hint\":\"look\",\"manual\":true,"
	      "\"since_us\":1700000000000000}]}",
	      true,
	      "waiting for an administrator:\n"
	      "this node: fenced by node 2 (since 22:13:20)\n"
	      "  hint: look\n"
	      "\n"
	      "pathd 0.1.0  failed\n"
	      "daemon    engine data plane, pid 7, up 1min 40s\n"
	      "node      iqn.a\n"
	      "portals   0\n"
	      "targets   0, 0 persistent logins\n"
	      "sessions  0, 0 up\n"
	      "paths     0, 0 usable\n"
	      "maps      0, 0 ok, 0 degraded, 0 without a path\n"
	      "clients   0\n");
}

/* Selects the paths of session 1 as the ones that would fail. */
static bool is_on_session_1(const void *owner, struct json_object *path)
{
	return number_of(path, "session") == 1;
}

static void print_what_if(const struct screen *screen, struct json_object *paths)
{
	struct json_object *reply = what_if_evaluate(paths, is_on_session_1, NULL);

	what_if_print(screen, reply);
	json_object_put(reply);
}

#define PATH(map, session, portal, more) \
	"{\"map\":\"" map "\",\"session\":" session ",\"portal\":\"" portal "\"," more "}"
#define USABLE "\"rank\":\"active\""
#define MARGINAL "\"rank\":\"last_resort\""

static void what_if_lists_affected_maps(void **state)
{
	check(print_what_if,
	      "{\"paths\":[" PATH("all", "1", "a", USABLE) "," PATH("all", "2", "b", "\"rank\":\"none\"") "," PATH("two", "1", "a", USABLE) "," PATH("two", "2", "b", MARGINAL) "," PATH(
		      "one-portal", "1", "a",
		      USABLE) "," PATH("one-portal", "2", "b",
				       USABLE) "," PATH("one-portal", "3", "b",
							USABLE) "," PATH("never", "1", "a",
									 USABLE) "," PATH("never",
											  "2", "a",
											  USABLE) "," PATH("three",
													   "1",
													   "a",
													   USABLE) "," PATH("three",
															    "2",
															    "b",
															    USABLE) "," PATH("three",
																	     "3",
																	     "c",
																	     "\"state\":\"standby\"") "," PATH("other",
																					       "2",
																					       "b",
																					       USABLE) "]}",
	      true,
	      "map all: would lose all paths\n"
	      "map two: would lose its redundancy, 1 of 2 paths left\n"
	      "map one-portal: would lose its redundancy, 2 of 3 paths left\n"
	      "map never: already has no redundancy, 1 of 2 paths left\n"
	      "1 more map would lose paths and stay redundant\n");
	check(print_what_if, "{\"paths\":[" PATH("other", "2", "b", USABLE) "]}", true,
	      "no map would lose a path\n");
}

static void check_interface(const char *session, const char *wanted)
{
	struct json_object *parsed = json_tokener_parse(session);
	char name[IF_NAMESIZE];

	session_interface(parsed, name);
	assert_string_equal(name, wanted);
	json_object_put(parsed);
}

static void reported_interface_overrides_local_address(void **state)
{
	check_interface("{\"local\":\"127.0.0.1:5\"}", "lo");
	check_interface("{\"local\":\"127.0.0.1:5\",\"interface\":\"eth7\"}", "eth7");
}

static void event_is_printed_on_one_line(void **state)
{
	setenv("TZ", "UTC", 1);
	tzset();
	check(event_print,
	      "{\"time_us\":1700000000123456,\"level\":\"warning\",\"noun\":\"path\","
	      "\"object\":\"0:1\",\"from\":\"up\",\"to\":\"down\",\"text\":\"lost\\u001b[2J\"}",
	      true, "2023-11-14 22:13:20.123  warning  path 0:1: up → down: lost?[2J\n");
	check(event_print,
	      "{\"time_us\":1700000000123456,\"level\":\"info\",\"noun\":\"map\","
	      "\"object\":\"m\",\"text\":\"alias changed\"}",
	      false, "2023-11-14 22:13:20.123  info     map m: alias changed\n");
}

static void print_path_states(const struct screen *screen, struct json_object *object)
{
	static const struct table table = {
		.list = "paths",
		.columns = { { "STATE", "state", cell_path_state, COLUMN_REQUIRED } },
	};

	table_print(&table, screen, object);
}

static void renamed_states_are_printed_with_new_names(void **state)
{
	setenv("TZ", "UTC", 1);
	tzset();
	check(event_print,
	      "{\"time_us\":1700000000123456,\"level\":\"info\",\"noun\":\"session\","
	      "\"object\":\"1\",\"from\":\"up\",\"to\":\"reconnecting\",\"text\":\"t\"}",
	      false, "2023-11-14 22:13:20.123  info     session 1: up -> reconnecting: t\n");
	check(event_print,
	      "{\"time_us\":1700000000123456,\"level\":\"info\",\"noun\":\"reservation\","
	      "\"object\":\"m\",\"from\":\"unregistered\",\"to\":\"joined\",\"text\":\"t\"}",
	      false,
	      "2023-11-14 22:13:20.123  info     reservation m: unregistered -> joined: t\n");
	check(pr_print_problems, "{\"reservations\":[{\"map\":\"m\",\"state\":\"unregistered\"}]}",
	      false, "m  unregistered\n");
	check(print_path_states, "{\"paths\":[{\"state\":\"awaiting-key\"}]}", false,
	      "STATE\nawaiting-key\n");
}

/* ---- text formatting ---- */

static void sizes_are_human_readable(void **state)
{
	static const struct {
		int64_t bytes;
		const char *text;
	} rows[] = {
		{ 0, "0 B" },
		{ 1023, "1023 B" },
		{ 1024, "1.0 KiB" },
		{ 1536, "1.5 KiB" },
		{ 1048576, "1.0 MiB" },
		{ 5368709120, "5.0 GiB" },
		{ INT64_MAX, "8.0 EiB" },
	};
	char text[32];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		format_bytes(rows[i].bytes, text, sizeof(text));
		assert_string_equal(text, rows[i].text);
	}
}

static void durations_are_human_readable(void **state)
{
	static const struct {
		int64_t us;
		const char *text;
	} rows[] = {
		{ -5, "0s" },
		{ 999999, "999ms" },
		{ 1000000, "1s" },
		{ 59999999, "59s" },
		{ 60000000, "1min 0s" },
		{ 3599000000, "59min 59s" },
		{ 3600000000, "1h 0min" },
		{ 86399000000, "23h 59min" },
		{ 86400000000, "1d 0h" },
	};
	char text[32];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		format_duration(rows[i].us, text, sizeof(text));
		assert_string_equal(text, rows[i].text);
	}
}

static void control_characters_and_invalid_utf8_are_replaced(void **state)
{
	static const struct {
		const char *text;
		bool utf8;
		const char *printed;
		size_t width;
	} rows[] = {
		{ "plain", true, "plain", 5 },
		{ "\x1b[31mred\x07", true, "?[31mred?", 9 },
		{ "caf\xc3\xa9", true, "caf\xc3\xa9", 4 },
		{ "caf\xc3\xa9", false, "caf?", 4 },
		{ "\xff\xfe", true, "??", 2 },
		{ "\xc3", true, "?", 1 },
		{ "\xc2\x9b"
		  "2J",
		  true, "??2J", 4 }, /* a C1 control: CSI */
		{ "\xe2\x94", true, "??", 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		char *output = NULL;
		size_t length;
		FILE *out = open_memstream(&output, &length);

		print_safe(out, rows[i].text, rows[i].utf8);
		fclose(out);
		assert_string_equal(output, rows[i].printed);
		assert_int_equal(text_width(rows[i].text), rows[i].width);
		free(output);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(map_is_printed_as_tree),
		cmocka_unit_test(held_path_shows_its_reasons),
		cmocka_unit_test(map_without_path_shows_queueing_deadline),
		cmocka_unit_test(a_tree_without_utf8_is_ascii),
		cmocka_unit_test(kernel_map_shows_its_device),
		cmocka_unit_test(reservations_are_printed_as_trees),
		cmocka_unit_test(keys_are_printed_as_table),
		cmocka_unit_test(maps_are_printed_as_table),
		cmocka_unit_test(status_lists_problems_with_hints),
		cmocka_unit_test(status_lists_sessions_with_slow_failover),
		cmocka_unit_test(status_of_fenced_node_starts_with_fence),
		cmocka_unit_test(what_if_lists_affected_maps),
		cmocka_unit_test(reported_interface_overrides_local_address),
		cmocka_unit_test(event_is_printed_on_one_line),
		cmocka_unit_test(renamed_states_are_printed_with_new_names),
		cmocka_unit_test(sizes_are_human_readable),
		cmocka_unit_test(durations_are_human_readable),
		cmocka_unit_test(control_characters_and_invalid_utf8_are_replaced),
	};

	setlocale(LC_ALL, "C.UTF-8");
	return cmocka_run_group_tests_name("pathctl render", tests, NULL, NULL);
}
