/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests multipathd's show commands as real callers issue them. A test checks the complete reply if
 * the caller compares it, and otherwise the pattern that the caller searches for.
 */
#include <json-c/json.h>
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"

#include "lib/client.h"
#include "compat/multipath/commands.h"
#include "compat/multipath/kernel-maps.h"
#include "compat/multipath/topology.h"
#include "compat/multipath/view.h"
#include "lib/json.h"
#include "multipath-fixture.h"
#include "compat/multipath/words.h"

struct row {
	const char *name;
	const char *line;
	const char *reply;   /* the complete reply, or NULL to use the pattern */
	const char *pattern; /* regular expression that the reply must match */
	bool user;           /* the caller is not root */
};

static const struct row rows[] = {
	{ "show daemon prints the PID and state (Trident)", "show daemon",
	  .pattern = "^pid [0-9]+ running\n$" },
	{ "show status reports that the daemon is not busy (vdsm)", "show status",
	  .reply = "path checker states:\ndown                1\nup                  3\npending   "
		   "          1\n"
		   "\npaths: 5\nbusy: False\n" },
	{ "maps have three columns, all padded", "show maps",
	  .reply = "name                              sysfs uuid                             \n"
		   "data                              dm-3  " WWID "\n" OTHER_WWID
		   " undef " OTHER_WWID "\n" },
	{ "list multipaths has the device in column two (gobrick)", "list multipaths",
	  .pattern = "\ndata +dm-3 +" WWID "\n" },
	{ "os-brick lists disks", "show paths raw format \"%d\"",
	  .reply = "sdb\nsdc\nsdd\n-\nsde\n" },
	{ "gobrick lists disks with their maps", "show paths raw format \"%d %w %m\"",
	  .reply = "sdb " WWID " data\nsdc " WWID " data\nsdd " WWID " data\n- " OTHER_WWID
		   " " OTHER_WWID "\nsde  [orphan]\n" },
	{ "a format with shell assignments (curtin)",
	  "show paths raw format \"device='%d' multipath='%m'\"",
	  .pattern = "^device='sdb' multipath='data'\n" },
	{ "a format with spaces inside the quotes (IBM)", "show maps raw format \" %w,%d \"",
	  .reply = " " WWID ",dm-3 \n " OTHER_WWID ",undef \n" },
	{ "a heading is padded, too", "show paths format \"%d %t %i|\"",
	  .reply = "dev dm_st  hcil   |\nsdb active 7:0:0:1|\nsdc active #:#:#:#|\nsdd active "
		   "#:#:#:#|\n"
		   "-   failed #:#:#:#|\nsde undef  #:#:#:#|\n" },
	{ "HPE reads nine columns", "show paths format \"%w %d %t %i %o %T %z %s %m\"",
	  .pattern = "\n" WWID
		     " sdb active 7:0:0:1 running ready +abc +EXAMPLE,DISK,1.0 data +\n" },
	{ "an unknown wildcard is omitted", "show maps raw format %n%y-",
	  .reply = "data-\n" OTHER_WWID "-\n" },
	{ "map wildcards", "show maps raw format \"%F %Q %N %r %t %S %f,%h %0 %x %s %v %p %e\"",
	  .reply = "immediate on 3 rw active 10G 1 queue_if_no_path,0 2 0 EXAMPLE,DISK "
		   "EXAMPLE DISK 1.0\n"
		   "manual off 0 ro active 1.5G 0,0 1 0 EXAMPLE,DISK EXAMPLE DISK 1.0\n" },
	{ "path wildcards", "show paths raw format \"%L %a %n %r %R %P %p %0 %M %D %c %S\"",
	  .pattern = "^0x0001000000000000 192.0.2.1 iqn.2026-01.org.example:vol0 .undef. .undef. "
		     "scsi:iscsi 50 0 normal 8:16 tur 10G\n" },
	{ "IPv6 addresses", "show paths raw format %a", .pattern = "\n.2001:db8::1.\n" },
	{ "one map by its device", "show map /dev/dm-3 raw format %n", .reply = "data\n" },
	{ "one map has no heading", "show map data format %n", .reply = "data\n" },
	{ "topology of one map", "show map " WWID " topology",
	  .reply = "data (" WWID ") dm-3 EXAMPLE,DISK\n"
		   "size=10G features='1 queue_if_no_path' hwhandler='0' wp=rw\n"
		   "|-+- policy='round-robin 0' prio=50 status=active\n"
		   "| |- 7:0:0:1 sdb 8:16 active ready running\n"
		   "| `- #:#:#:# sdc #:# active ready running\n"
		   "`-+- policy='round-robin 0' prio=10 status=enabled\n"
		   "  `- #:#:#:# sdd #:# active ready running\n" },
	{ "topology of all maps", "show topology",
	  .pattern = "\n" OTHER_WWID
		     " undef EXAMPLE,DISK\nsize=1.5G features='0' hwhandler='0' wp=ro\n"
		     "`-[+]- policy='service-time 0' prio=0 status=enabled\n"
		     "  `- #:#:#:# - #:# failed faulty running\n$" },
	{ "exporters read JSON", "show maps json",
	  .pattern = "^.\n   \"major_version\": 0,\n.*\n      \"path_faults\" : 2,\n.*\n         "
		     "\"group\" : 1,\n         \"paths\": ..\n            \"dev\" : \"sdb\",\n" },
	{ "a path's state", "show path sdb", .reply = "running\n" },
	{ "show config includes find_multipaths (Trident)", "show config",
	  .pattern = "\n\tfind_multipaths \"no\"\n" },
	{ "show config local reports user_friendly_names no", "show config local",
	  .pattern = "\n\tuser_friendly_names \"no\"\n.*\t\twwid \"" WWID
		     "\"\n\t\talias \"data\"\n" },
	{ "show wildcards lists the wildcards", "show wildcards",
	  .pattern = "^multipath format wildcards:\n%n  name\n" },
	{ "an unknown map fails", "show map nothing topology",
	  .reply = "fail\ndevice not found\n" },
	{ "an unknown command fails and lists the commands", "show me",
	  .pattern = "^fail\n.*show daemon\n" },
	{ "help mentions switchgroup (XCP-ng)", "help", .pattern = "^pathd.*switchgroup" },
	{ "keywords can be abbreviated", "li multipaths ra form %n", .pattern = "^data\n" },
	{ "an ambiguous abbreviation fails", "sh maps", .pattern = "^fail\n" },
	{ "an argument is not expanded", "show maps raw format to", .reply = "to\nto\n" },
	{ "show config has the settings of each map", "show conf",
	  .pattern =
		  "path_selector \"service-time 0\"\n\t\tfailback \"manual\"\n\t\tno_path_retry 12\n" },
	{ "getprkey fails for an unknown map", "getprkey map nothing",
	  .reply = "fail\ndevice not found\n" },
	{ "an empty line", "", .pattern = "^fail\n" },
	{ "an unprivileged user can run show commands", "show maps raw format %n",
	  .reply = "data\n" OTHER_WWID "\n", .user = true },
};

static struct fake_reply replies[5];

static void assert_matches(const char *text, const char *pattern)
{
	regex_t regex;

	assert_int_equal(regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB), 0);
	if (regexec(&regex, text, 0, NULL, 0) != 0)
		fail_msg("\"%s\" does not match:\n"
			 "%s",
			 pattern, text);
	regfree(&regex);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fake_pathd *daemon = fake_pathd_start(replies);
	char *reply = command_reply(row->line, !row->user, pathd_socket());

	free(fake_pathd_stop(daemon));
	assert_non_null(reply);
	if (row->reply)
		assert_string_equal(reply, row->reply);
	else
		assert_matches(reply, row->pattern);
	free(reply);
}

static void json_output_is_valid_and_complete(void **state)
{
	struct fake_pathd *daemon = fake_pathd_start(replies);
	char *all = command_reply("show maps json", true, pathd_socket());
	char *one = command_reply("show map data json", true, pathd_socket());
	struct json_object *maps = json_tokener_parse(all);
	struct json_object *map = json_tokener_parse(one);
	struct json_object *groups = member_of(element_of(maps, "maps", 0), "path_groups");

	free(fake_pathd_stop(daemon));
	assert_int_equal(length_of(maps, "maps"), 2);
	assert_int_equal(json_object_array_length(groups), 2);
	assert_int_equal(length_of(json_object_array_get_idx(groups, 0), "paths"), 2);
	assert_string_equal(text_of(member_of(map, "map"), "uuid"), WWID);
	json_object_put(maps);
	json_object_put(map);
	free(all);
	free(one);
}

static void command_fails_without_daemon(void **state)
{
	char *reply = command_reply("show maps", true, "/nowhere/pathd.sock");

	assert_matches(reply, "^fail\n");
	free(reply);
}

static void map_is_described_from_its_table_and_status(void **state)
{
	char table[] = "3 queue_if_no_path pg_init_retries 50 1 alua 2 1 "
		       "service-time 0 1 2 8:16 1 1 service-time 0 2 2 8:32 1 1 8:48 1 1 ";
	char status[] = "2 0 0 0 2 1 A 0 1 2 8:16 A 0 0 1 E 0 2 2 8:32 F 3 0 1 8:48 A 0 0 1 ";
	struct multipath_view view;
	struct fault fault = { 0 };
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	multipath_view_init(&view);
	assert_int_equal(kernel_map_add(&view, "dm-3", table, status), 0);
	json_add_text(element_of(view.replies[MULTIPATH_MAPS], "maps", 0), "name", "data");
	for (size_t i = 0; i < length_of(view.replies[MULTIPATH_PATHS], "paths"); i++)
		json_add_text(element_of(view.replies[MULTIPATH_PATHS], "paths", i), "map", "data");
	assert_int_equal(multipath_view_link(&view, &fault), 0);
	assert_int_equal(number_of(view.maps[0].map, "paths_usable"), 2);
	topology_print(out, &view.maps[0], false);
	fclose(out);
	assert_matches(text,
		       "features='3 queue_if_no_path pg_init_retries 50' hwhandler='1 alua' wp=rw\n"
		       ".-.- policy='service-time 0' prio=0 status=active\n"
		       "[^\n]* active undef running\n"
		       ".-.- policy='service-time 0' prio=0 status=enabled\n"
		       "[^\n]* failed undef running\n"
		       "[^\n]* active undef running\n$");
	assert_true(kernel_map_add(&view, "dm-4", "0 0 1", "2 0") < 0);
	multipath_view_free(&view);
	free(text);
}

/* pathd cannot adopt such a map, but multipathd can create one. */
static void map_with_more_paths_than_pathd_supports_is_described(void **state)
{
	char table[1024] = "0 0 1 1 round-robin 0 100 1", status[2048] = "2 0 0 0 1 1 E 0 100 0";
	struct multipath_view view;

	for (int i = 0; i < 100; i++) {
		sprintf(table + strlen(table), " 8:%d 1", i);
		sprintf(status + strlen(status), " 8:%d A 0", i);
	}
	multipath_view_init(&view);
	assert_int_equal(kernel_map_add(&view, "dm-3", table, status), 0);
	assert_int_equal(length_of(view.replies[MULTIPATH_PATHS], "paths"), 100);
	multipath_view_free(&view);
}

static void arguments_are_joined_with_quoting(void **state)
{
	static const struct {
		char *arguments[6];
		const char *line;
	} lines[] = {
		{ { "show", "maps" }, "show maps" },
		{ { "show", "paths", "raw", "format", "%d %w" },
		  "show paths raw format \"%d %w\"" },
		{ { "format", "\"", "%w,%d", "\"" }, "format \" %w,%d \"" },
		{ { "resize map data" }, "\"resize map data\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
		int count = 0;
		char *line;

		while (lines[i].arguments[count])
			count++;
		line = words_join(count, lines[i].arguments);
		assert_string_equal(line, lines[i].line);
		free(line);
	}
}

static void line_is_split_with_quoting(void **state)
{
	struct words words;

	assert_int_equal(words_split("  show\t\"a  b\" c\"d e\"f \"open end", &words), 0);
	assert_int_equal(words.count, 4);
	assert_string_equal(words.word[0], "show");
	assert_string_equal(words.word[1], "a  b");
	assert_string_equal(words.word[2], "cd ef");
	assert_string_equal(words.word[3], "open end");
	words_free(&words);
	assert_true(words_split("1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7", &words) < 0);
}

/* Only one disk exists in the fake sysfs; the others appear to have been removed. */
static char dir[] = "/tmp/pathd-multipath-XXXXXX";

static int make_sysfs(void **state)
{
	static const char *const parts[] = { "class", "class/block", "class/block/sdb", "7:0:0:1" };
	char path[128];
	FILE *file;

	if (!mkdtemp(dir) || chdir(dir) < 0)
		return -1;
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (mkdir(parts[i], 0700) < 0)
			return -1;
	snprintf(path, sizeof(path), "%s/7:0:0:1", dir);
	file = fopen("class/block/sdb/dev", "w");
	if (!file || fputs("8:16\n", file) < 0 || fclose(file) != 0 ||
	    symlink(path, "class/block/sdb/device") < 0)
		return -1;
	multipath_fixture_add(replies, 0);
	return setenv("PATHD_SYSFS", dir, 1);
}

static int remove_sysfs(void **state)
{
	static const char *const parts[] = {
		"class/block/sdb/device", "class/block/sdb/dev", "7:0:0:1",
		"class/block/sdb",        "class/block",         "class"
	};

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (remove(parts[i]) < 0)
			return -1;
	return chdir("/") < 0 ? -1 : rmdir(dir);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5] = {
		cmocka_unit_test(map_is_described_from_its_table_and_status),
		cmocka_unit_test(map_with_more_paths_than_pathd_supports_is_described),
		cmocka_unit_test(json_output_is_valid_and_complete),
		cmocka_unit_test(command_fails_without_daemon),
		cmocka_unit_test(arguments_are_joined_with_quoting),
		cmocka_unit_test(line_is_split_with_quoting),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 5].name = rows[i].name;
		tests[i + 5].test_func = check_row;
		tests[i + 5].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("multipath", tests, make_sysfs, remove_sysfs);
}
