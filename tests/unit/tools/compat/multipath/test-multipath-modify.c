/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the multipath and multipathd commands that change state or on whose result callers act: the
 * daemon calls, the exit status, and the strings that callers search for.
 */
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
#include "multipath-fixture.h"
#include "compat/multipath/program.h"

#define OK "{\"parameters\":{}}"
#define NOT_FOUND "fail\ndevice not found\n"
#define BUSY                                                                                     \
	"{\"error\":\"org.pathd.Busy\",\"parameters\":{\"what\":\"data\",\"reason\":\"map data " \
	"is open\",\"hint\":\"\"}}"
#define GONE                                                                                        \
	"{\"error\":\"org.pathd.NotFound\",\"parameters\":{\"what\":\"data\",\"reason\":\"data is " \
	"not known\",\"hint\":\"\"}}"

struct row {
	const char *name;
	const char *line;
	const char *output; /* stdout and stderr combined, or multipathd's reply */
	const char *call;   /* call expected besides the listings; NULL: none */
	const char *reply;  /* pathd's reply to that call; NULL: OK */
	int status;         /* exit status; for multipathd, checked only without ->output */
};

static const struct row rows[] = {
	/* multipathd commands */
	{ "a list is repeated in full if the daemon cannot select members",
	  "multipathd show maps raw format %n", .output = "data\n" OTHER_WWID "\n",
	  .call = "\"members\"",
	  .reply =
		  "{\"error\":\"org.varlink.service.InvalidParameter\",\"parameters\":{\"parameter\":\"members\"}}" },
	{ "add path succeeds for a known path", "multipathd add path /dev/sdb", .output = "ok\n" },
	{ "add path attaches the LUN of a new disk", "multipathd add path sdf", .output = "ok\n",
	  .call = "AttachLun\",\"parameters\":{\"target\":\"iqn.2026-01.org.example:vol0\","
		  "\"lun\":300," },
	{ "add path reports an unmanaged disk as blacklisted", "multipathd add path sda",
	  .output = "blacklisted\n" },
	{ "add path fails for a missing disk", "multipathd add path sdz", .output = NOT_FOUND },
	{ "del path fails for a missing disk", "multipathd del path sdz", .output = NOT_FOUND },
	{ "add map fails if a rescan does not find the map", "multipathd add map nothing",
	  .output = NOT_FOUND, .call = "Rescan" },
	{ "switchgroup accepts the active group", "multipathd switchgroup map data group 1",
	  .output = "ok\n" },
	{ "switchgroup fails for another group", "multipathd switch map data group 2",
	  .status = 1 },
	{ "switchgroup fails for a missing group", "multipathd switch map data group 3",
	  .status = 1 },
	{ "del maps fails if a map is in use", "multipathd del maps", .call = "RemoveMap",
	  .reply = BUSY, .status = 1 },
	{ "fail path fails the path", "multipathd fail path sdb", .output = "ok\n",
	  .call = "FailPath\",\"parameters\":{\"path\":\"1:1\"}" },
	{ "fail path is refused for the last path", "multipathd fail path sdb", .call = "FailPath",
	  .reply = BUSY, .output = "fail\nmap or partition in use\n" },
	{ "reinstate path reinstates the path", "multipathd reinstate path sdb", .output = "ok\n",
	  .call = "ReinstatePath\",\"parameters\":{\"path\":\"1:1\"}" },
	{ "del path is a no-op", "multipathd del path sdb", .output = "ok\n" },
	{ "remove map removes the map (XenServer)", "multipathd remove map " WWID, .output = "ok\n",
	  .call = "RemoveMap\",\"parameters\":{\"map\":\"data\"}" },
	{ "del map fails for a map in use", "multipathd del map data", .call = "RemoveMap",
	  .reply = BUSY, .output = "fail\nmap or partition in use\n" },
	{ "del map fails for an unknown map", "multipathd del map nothing",
	  .output = "fail\ndevice not found\n" },
	{ "resize map checks only the map's paths", "multipathd resize map /dev/dm-3",
	  .output = "ok\n",
	  .call = "Rescan\",\"parameters\":{\"target\":\"data\",\"map_only\":true}" },
	{ "reconfigure does nothing if no file has changed", "multipathd reconfigure",
	  .output = "ok\n" },
	{ "disablequeueing map disables queueing", "multipathd disablequeueing map data",
	  .output = "ok\n",
	  .call = "SetMap\",\"parameters\":{\"map\":\"data\",\"queueing\":false}" },
	{ "restorequeueing map restores queueing", "multipathd restorequeueing map data",
	  .output = "ok\n", .call = "\"queueing\":true" },

	{ "disablequeueing maps applies to all maps", "multipathd disablequeueing maps",
	  .output = "ok\n",
	  .call = "SetMap\",\"parameters\":{\"map\":\"" OTHER_WWID "\",\"queueing\":false}" },
	{ "forcequeueing daemon is accepted", "multipathd forcequeueing daemon", .output = "ok\n" },

	/* the multipath program */
	{ "-l -v1 prints only names", "multipath -l -v1", .output = "data\n" OTHER_WWID "\n" },
	{ "-l prints one map without checker states", "multipath -l " OTHER_WWID,
	  .output = OTHER_WWID " undef EXAMPLE,DISK\nsize=1.5G features='0' hwhandler='0' wp=ro\n"
			       "`-+- policy='service-time 0' prio=0 status=enabled\n"
			       "  `- #:#:#:# - #:# failed undef running\n" },
	{ "-ll prints one map with checker states", "multipath -ll " OTHER_WWID,
	  .output = OTHER_WWID " undef EXAMPLE,DISK\nsize=1.5G features='0' hwhandler='0' wp=ro\n"
			       "`-+- policy='service-time 0' prio=0 status=enabled\n"
			       "  `- #:#:#:# - #:# failed faulty running\n" },
	{ "-l -v1 prints the map of a disk (os-brick)", "multipath -l -v1 /dev/sdc",
	  .output = "data\n" },
	{ "-ll prints nothing for an unknown map", "multipath -ll nothing", .output = "" },
	{ "-C succeeds with a usable path (Trident)", "multipath -C dm-3", .output = "" },
	{ "-C fails without a usable path", "multipath -C " OTHER_WWID,
	  .output = OTHER_WWID ": no usable paths found\n", .status = 1 },
	{ "-c accepts a path", "multipath -c /dev/sdb",
	  .output = "DM_MULTIPATH_DEVICE_PATH=\"1\"\n" },
	{ "-c accepts a path whose map is being created", "multipath -c /dev/sde",
	  .output = "DM_MULTIPATH_DEVICE_PATH=\"1\"\n" },
	{ "-c rejects an unmanaged disk", "multipath -c /dev/sda",
	  .output = "DM_MULTIPATH_DEVICE_PATH=\"0\"\n", .status = 1 },
	{ "-f removes a map", "multipath -f /dev/dm-3", .output = "", .call = "RemoveMap" },
	{ "-f reports a map in use (LXD)", "multipath -f data", .call = "RemoveMap", .reply = BUSY,
	  .output = "data: map in use\n", .status = 1 },
	{ "-f reports an unknown map (Trident)", "multipath -f /dev/dm-7",
	  .output = "'/dev/dm-7' is not a valid argument\n", .status = 1 },
	{ "-f requires a name", "multipath -f -v0", .output = NULL, .status = 1 },
	{ "-f reports a concurrently removed map as unknown", "multipath -f data",
	  .call = "RemoveMap", .reply = GONE, .output = "'data' is not a valid argument\n",
	  .status = 1 },
	{ "creating an existing map is a no-op", "multipath data", .output = "" },
	{ "-r rescans the map's sessions (Trident)", "multipath -r data", .output = "",
	  .call = "Rescan\",\"parameters\":{\"target\":\"data\",\"ignore_devices\":true}" },
	{ "-r accepts a disk of the map", "multipath -r /dev/sdb", .output = "",
	  .call = "Rescan\",\"parameters\":{\"target\":\"data\",\"ignore_devices\":true}" },
	{ "multipath without arguments rescans all targets", "multipath", .output = "",
	  .call = "Rescan\",\"parameters\":{\"everything\":true,\"ignore_devices\":true}" },
	{ "-d does not rescan", "multipath -d -v1", .output = "data\n" OTHER_WWID "\n" },
	{ "-a adds a WWID (os-brick)", "multipath -a 3600a", .output = "wwid '3600a' added\n" },
	{ "-a accepts a duplicate WWID", "multipath -a 3600a", .output = "wwid '3600a' added\n" },
	{ "-a adds the WWID of a disk", "multipath -a /dev/sdb",
	  .output = "wwid '" WWID "' added\n" },
	{ "-a fails for a missing disk", "multipath -a /dev/sdz", .status = 1 },
	{ "-ll fails for a missing device node", "multipath -ll /dev/sdz", .status = 1 },
	{ "-p is rejected", "multipath -p multibus", .status = 1 },
	{ "-p is ignored if no map is created", "multipath -p multibus -l -v1 data",
	  .output = "data\n" },
	{ "-r does not override -l", "multipath -l -v1 -r data", .output = "data\n" },
	{ "-D, -M and a second argument are ignored", "multipath -D -M1 -l -v1 data other",
	  .output = "data\n" },
	{ "-w removes a WWID (gobrick)", "multipath -w 3600a", .output = "wwid '3600a' removed\n" },
	{ "-w accepts a missing WWID", "multipath -w 3600a",
	  .output = "wwid '3600a' not in wwids file\n" },
	{ "-W resets the WWID list", "multipath -W", .output = "successfully reset wwids\n" },
	{ "-u does not claim a disk for udev rules", "multipath -u sdb",
	  .output = "DM_MULTIPATH_DEVICE_PATH=\"0\"\n", .status = 1 },
};

static int run_program(const char *line, FILE *out)
{
	char *copy = strdup(line);
	char *words[8] = { 0 };
	char *rest = NULL;
	int count = 0;
	int status;

	for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		words[count++] = word;
	status = multipath_main(count, words, out, out);
	free(copy);
	return status;
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fake_reply replies[9] = { { row->call ? row->call : "nothing",
					   row->reply ? row->reply : OK } };
	const char *daemon_line = strstr(row->line, "multipathd ");
	struct fake_pathd *daemon;
	char *output = NULL;
	size_t length;
	char *calls;
	int status = 0;

	replies[1] = (struct fake_reply){ "Rescan", OK };
	replies[2] = (struct fake_reply){ "SetMap", OK };
	multipath_fixture_add(replies, 3);
	daemon = fake_pathd_start(replies);
	if (daemon_line) {
		output = command_reply(daemon_line + strlen("multipathd "), true, pathd_socket());
		status = !row->output && strncmp(output, "fail\n", 5) == 0;
	} else {
		FILE *out = open_memstream(&output, &length);

		status = run_program(row->line, out);
		fclose(out);
	}
	calls = fake_pathd_stop(daemon);
	if (row->output)
		assert_string_equal(output, row->output);
	assert_int_equal(status, row->status);
	if (row->call)
		assert_non_null(strstr(calls, row->call));
	else
		for (const char *call = calls; (call = strstr(call, "org.pathd."));)
			assert_memory_equal(call += strlen("org.pathd."), "List", 4);
	free(calls);
	free(output);
}

static char *calls_of(const char *line)
{
	struct fake_reply replies[6] = { 0 };
	struct fake_pathd *daemon;

	multipath_fixture_add(replies, 0);
	daemon = fake_pathd_start(replies);
	free(command_reply(line, true, pathd_socket()));
	return fake_pathd_stop(daemon);
}

static void a_command_requests_only_what_it_needs(void **state)
{
	char *calls = calls_of("show daemon");

	assert_string_equal(calls, "{\"method\":\"org.pathd.GetVersion\"}\n");
	free(calls);

	calls = calls_of("show maps");
	assert_null(strstr(calls, "ListPaths"));
	free(calls);

	calls = calls_of("show map data json");
	for (char *rest = calls, *call; (call = strsep(&rest, "\n")) && *call;)
		assert_true(strstr(call, "\"map\":\"data\"") || strstr(call, "\"target\":"));
	free(calls);
}

/* A pattern is also a valid command, in which "*" is the argument. */
static void only_show_is_allowed_without_root(void **state)
{
	const struct command *const tables[] = { command_show_table, command_modify_table,
						 command_key_table };

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
		for (const struct command *row = tables[i]; row->pattern; row++) {
			char *reply = command_reply(row->pattern, false, "/nowhere/pathd.sock");

			assert_int_equal(strcmp(reply,
						"fail\npermission deny: need to be root\n") == 0,
					 tables[i] != command_show_table);
			free(reply);
		}
}

static void add_path_reinstates_manually_failed_path(void **state)
{
	static const char up[] = "\"state\":\"up\"";
	struct fake_reply replies[6] = { { "ReinstatePath", OK } };
	struct fake_pathd *daemon;
	char text[2048];
	char *calls, *reply;
	const char *at;

	multipath_fixture_add(replies, 1);
	at = strstr(replies[2].reply, up);
	snprintf(text, sizeof(text), "%.*s\"state\":\"admin-failed\"%s",
		 (int)(at - replies[2].reply), replies[2].reply, at + strlen(up));
	replies[2].reply = text;
	daemon = fake_pathd_start(replies);
	reply = command_reply("add path sdb", true, pathd_socket());
	calls = fake_pathd_stop(daemon);
	assert_string_equal(reply, "ok\n");
	assert_non_null(strstr(calls, "ReinstatePath\",\"parameters\":{\"path\":\"1:1\"}"));
	free(calls);
	free(reply);
}

static char dir[] = "/tmp/pathd-multipath-XXXXXX";

static void assert_reply(const char *line, const char *start)
{
	struct fake_reply replies[5] = { 0 };
	struct fake_pathd *daemon;
	char *reply;

	multipath_fixture_add(replies, 0);
	daemon = fake_pathd_start(replies);
	reply = command_reply(line, true, pathd_socket());
	free(fake_pathd_stop(daemon));
	assert_int_equal(strncmp(reply, start, strlen(start)), 0);
	free(reply);
}

static void reset_stats_clears_the_path_faults(void **state)
{
	assert_reply("show maps raw format %0", "2\n1\n");
	assert_reply("reset map data stats", "ok\n");
	assert_reply("show maps raw format %0", "0\n1\n");
}

/*
 * Creates a fake sysfs with one disk. Its LUN is 300 in flat space addressing, 16684 to the kernel.
 */
static int make_sysfs(void **state)
{
	if (!mkdtemp(dir) || chdir(dir) < 0 || mkdir("class", 0700) < 0 ||
	    mkdir("class/block", 0700) < 0 || mkdir("class/block/sdf", 0700) < 0 ||
	    mkdir("class/block/sda", 0700) < 0 ||
	    symlink("../../../7:0:0:16684", "class/block/sdf/device") < 0)
		return -1;
	return setenv("MULTIPATH_FOLDER", dir, 1) + setenv("PATHD_SYSFS", dir, 1);
}

static int remove_sysfs(void **state)
{
	static const char *const parts[] = { "wwids",
					     ".pathd.lock",
					     "class/block/sdf/device",
					     "class/block/sdf",
					     "class/block/sda",
					     "class/block",
					     "class" };

	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (remove(parts[i]) < 0)
			return -1;
	return chdir("/") < 0 ? -1 : rmdir(dir);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 4] = {
		cmocka_unit_test(reset_stats_clears_the_path_faults),
		cmocka_unit_test(only_show_is_allowed_without_root),
		cmocka_unit_test(a_command_requests_only_what_it_needs),
		cmocka_unit_test(add_path_reinstates_manually_failed_path),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 4].name = rows[i].name;
		tests[i + 4].test_func = check_row;
		tests[i + 4].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("multipath", tests, make_sysfs, remove_sysfs);
}
