/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the fence agent as Pacemaker calls it, against a fake daemon: the calls that it makes, its
 * exit status and, most importantly, the cases in which it must not report a node as off.
 */
#include <errno.h>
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

#include "cluster/fence/agent.h"
#include "unit/tools/fake-pathd.h"
#include "cluster/fence/options.h"

#define NODE_1                                                                             \
	{                                                                                  \
		"GetNode", "{\"parameters\":{\"key\":\"aabbccccbbaa0001\",\"node_id\":1}}" \
	}
#define KEY(node) "aabbccccbbaa000" node
#define STATE(call, reboot_reason, maps)                                                                                                \
	{                                                                                                                               \
		call, "{\"parameters\":{\"cluster\":{\"cluster_id\":\"aabbccccbbaa\",\"node_id\":1},\"reboot_reason\":\"" reboot_reason \
		      "\",\"reservations\":[" maps "]}}"                                                                                \
	}
#define NODE_STATE(reboot_reason, maps) STATE("ListReservations", reboot_reason, maps)
#define UNREGISTERED_ONCE STATE("!ListReservations", "", DISK("unregistered"))
#define DISK(state)                                                                           \
	"{\"map\":\"data\",\"wwid\":\"36001\",\"paths\":[{\"session\":1}],\"state\":\"" state \
	"\",\"was_joined\":true,\"settings\":{\"type\":7}}"
#define RESPONSE(cdb, status, data)                                                   \
	{                                                                             \
		cdb, "{\"parameters\":{\"status\":" status ",\"data\":\"" data "\"}}" \
	}
#define READ_KEYS "\"cdb\":\"5e00"
#define READ_RESERVATION "\"cdb\":\"5e01"
#define RESET "\"as_node\":true,\"session\":1"
#define PR_OUT "\"cdb\":\"5f"
/* @length: of the keys, as two hexadecimal digits. The first form applies to one read. */
#define KEYS_ONCE(length, keys) RESPONSE("!" READ_KEYS, "0", "00000001000000" length keys)
#define KEYS(length, keys) RESPONSE(READ_KEYS, "0", "00000001000000" length keys)
#define NOT_RESERVED RESPONSE(READ_RESERVATION, "0", "0000000100000000")
/* The parameter list of a preempt by node 1. */
#define PREEMPT(node) "\"data_out\":\"" KEY("1") KEY(node)

struct row {
	const char *name;
	const char *given; /* standard input */
	struct fake_reply replies[FAKE_REPLIES_MAX];
	enum fence_status status;
	const char *out;
	const char *errors; /* substring; "": none */
	const char *calls;  /* substring of the calls; NULL: no call is made */
};

static const struct row rows[] = {
	{ "off preempts the node's key",
	  "action=off\nplug=2\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")) },
	  FENCE_DONE,
	  "",
	  "",
	  PREEMPT("2") },
	{ "reboot acts like off",
	  "action=reboot\nport=node-b\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")) },
	  FENCE_DONE,
	  "",
	  "",
	  PREEMPT("2") },
	{ "extra Pacemaker parameters are ignored and nodename replaces plug",
	  "# comment\n\n crm_feature_set = 3.16.2\nstonith-timeout=60\nno value\nnodename=node-c\n"
	  " action = off \r\n",
	  { KEYS_ONCE("10", KEY("1") KEY("3")) },
	  FENCE_DONE,
	  "",
	  "",
	  PREEMPT("3") },
	{ "luns accepts spaces and repeated WWIDs, and power_timeout accepts 0",
	  "action=off\nplug=0x2\nluns= 36001 , 36001,\npower_timeout=0\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")) },
	  FENCE_DONE,
	  "",
	  "",
	  PREEMPT("2") },
	{ "luns is required",
	  "action=off\nplug=2\nluns=\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "set luns= to their WWIDs",
	  NULL },
	{ "luns rejects a path",
	  "action=monitor\nluns=/dev/mapper/data\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "/dev/mapper/data is a path",
	  NULL },
	{ "luns rejects the name of a map",
	  "action=off\nplug=2\nluns=data\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "use the WWID, here 36001",
	  "ListReservations" },
	{ "off fails if a LUN of luns has no map",
	  "action=off\nplug=2\nluns=36001,36002\npower_timeout=1\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "the shared LUN 36002 is missing",
	  "ListReservations" },
	{ "off resets the LUN if the node has no key",
	  "action=off\nplug=2\n",
	  { { 0 } },
	  FENCE_DONE,
	  "",
	  "",
	  RESET },
	{ "off fails if that reset fails",
	  "action=off\nplug=2\npower_timeout=1\n",
	  { RESPONSE(RESET, "2", "") },
	  FENCE_FAILED,
	  "",
	  "LOGICAL UNIT RESET has failed",
	  RESET },
	{ "off fails if an unlisted node has a key",
	  "action=off\nplug=2\n",
	  { KEYS("18", KEY("1") KEY("2") KEY("7")) },
	  FENCE_FAILED,
	  "",
	  "run `pathctl pr fence 7`",
	  READ_KEYS },
	{ "off fails after a lost race",
	  "action=off\nplug=2\n",
	  { KEYS_ONCE("10", KEY("1") KEY("2")), RESPONSE(PR_OUT, "24", ""), KEYS("08", KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "cannot fence 2: map data: this node has no key",
	  PREEMPT("2") },
	{ "off fails if the key remains",
	  "action=off\nplug=2\n",
	  { KEYS("10", KEY("1") KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "node 2 has a key again",
	  PREEMPT("2") },
	{ "off fails if the LUN has a foreign key",
	  "action=off\nplug=2\n",
	  { KEYS("10", KEY("1") "1122334455660001") },
	  FENCE_FAILED,
	  "",
	  "has the key 1122334455660001",
	  READ_KEYS },
	{ "off fails if a LUN of luns is no cluster disk",
	  "action=off\nplug=2\n",
	  { NODE_STATE("", DISK("off")) },
	  FENCE_FAILED,
	  "",
	  "run `pathctl pr join data`",
	  "ListReservations" },
	{ "off fails on a node that must reboot",
	  "action=off\nplug=2\n",
	  { NODE_STATE("fenced", DISK("fenced")) },
	  FENCE_FAILED,
	  "",
	  "this node must reboot",
	  "ListReservations" },
	{ "a node does not fence itself",
	  "action=off\nplug=node-a\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: cannot fence node-a: a node cannot fence itself\n",
	  "GetNode" },
	{ "off requires a node",
	  "action=off\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: no node specified: use plug=NODE\n",
	  NULL },
	{ "off fails for an unknown node name",
	  "action=off\nplug=node-x\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: unknown node node-x: no such name or ID in the nodes file (default: "
	  "/etc/pathd/nodes) or, without that file, in the node list of `pathctl node set` or of corosync\n",
	  "GetNode" },
	{ "off fails for an unknown node ID although no LUN has its key",
	  "action=off\nplug=9\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: unknown node 9: no such name or ID in the nodes file (default: "
	  "/etc/pathd/nodes) or, without that file, in the node list of `pathctl node set` or of corosync\n",
	  "GetNode" },
	{ "off fails if the daemon does not reply",
	  "action=off\nplug=2\npower_timeout=1\n",
	  { { "ListReservations", NULL } },
	  FENCE_FAILED,
	  "",
	  "did not reply",
	  "ListReservations" },
	{ "off fails if this node has no key",
	  "action=off\nplug=2\n",
	  { { "GetNode", "{\"parameters\":{\"key\":\"\"}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: this node has no reservation key; set its cluster ID and node ID with `pathctl node set`\n",
	  "GetNode" },
	{ "on registers this node",
	  "action=on\nplug=node-a\n",
	  { UNREGISTERED_ONCE, UNREGISTERED_ONCE, KEYS_ONCE("08", KEY("2")) },
	  FENCE_DONE,
	  "",
	  "",
	  "\"data_out\":\"0000000000000000" KEY("1") },
	{ "on fails for another node",
	  "action=on\nplug=2\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: cannot unfence 2 from this node: each node must register its own key\n",
	  "GetNode" },
	{ "on fails if the reservation fails",
	  "action=on\n",
	  { NOT_RESERVED },
	  FENCE_FAILED,
	  "",
	  "no reservation after RESERVE",
	  PR_OUT "0107" },
	{ "on fails before the reboot",
	  "action=on\n",
	  { NODE_STATE("fenced", DISK("fenced")) },
	  FENCE_FAILED,
	  "",
	  "this node must reboot",
	  "ListReservations" },
	{ "a node with a key is on",
	  "action=status\nplug=2\n",
	  { KEYS("10", KEY("1") KEY("2")) },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  READ_KEYS },
	{ "a node may have a key beyond a truncated list",
	  "action=status\nplug=2\n",
	  { KEYS("10", KEY("1")) },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  READ_KEYS },
	{ "a node without a key on a reserved LUN is off",
	  "action=status\nplug=2\n",
	  { NODE_STATE("fenced", DISK("fenced")), KEYS("08", KEY("3")) },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  READ_KEYS },
	{ "status fails if a LUN is not reserved",
	  "action=status\nplug=2\n",
	  { NOT_RESERVED },
	  FENCE_FAILED,
	  "",
	  "map data: the LUN is not reserved",
	  READ_KEYS },
	{ "status fails if a LUN cannot be read",
	  "action=status\nplug=2\npower_timeout=1\n",
	  { RESPONSE(READ_KEYS, "8", "") },
	  FENCE_FAILED,
	  "",
	  "map data: PERSISTENT RESERVE IN has failed",
	  READ_KEYS },
	{ "monitor fails if an unlisted node has a key",
	  "action=monitor\n",
	  { KEYS("10", KEY("1") KEY("7")) },
	  FENCE_FAILED,
	  "",
	  "node 7 has a key, but is not in the node list",
	  READ_KEYS },
	{ "monitor fails if this node has no key",
	  "action=monitor\n",
	  { KEYS("08", KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "map data: this node has no key",
	  READ_KEYS },
	{ "monitor uses the agent's node list",
	  "action=monitor\n",
	  { NOT_RESERVED, KEYS("10", KEY("1") KEY("2")) },
	  FENCE_FAILED,
	  "",
	  "any host can write until node 3 has joined",
	  READ_KEYS },
	{ "list prints the nodes",
	  "action=list\n",
	  { { 0 } },
	  FENCE_DONE,
	  "node-a,\nnode-b,\nnode-c,\n",
	  "",
	  NULL },
	{ "validate-all accepts a valid configuration",
	  "action=validate-all\nplug=node1\n",
	  { NODE_1 },
	  FENCE_DONE,
	  "",
	  "",
	  "GetNode" },
	{ "an unknown action",
	  "action=explode\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: unknown action 'explode'\n",
	  NULL },
	{ "an invalid power_timeout",
	  "action=off\npower_timeout=soon\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: power_timeout=soon: must be 0 to 86400 seconds\n",
	  NULL },
};

struct run {
	enum fence_status status;
	char *out;
	char *errors;
	char *calls;
};

/* The defaults apply to calls that @replies do not match. */
static struct fake_pathd *start_daemon(const struct fake_reply *replies)
{
	static const struct fake_reply defaults[] = {
		NODE_1,
		NODE_STATE("", DISK("joined")),
		KEYS("08", KEY("1")),
		RESPONSE(READ_RESERVATION, "0", "000000010000001000000000000000000000000000070000"),
		RESPONSE(PR_OUT, "0", ""),
		RESPONSE(RESET, "0", ""),
		{ 0 },
	};
	static struct fake_reply all[FAKE_REPLIES_MAX];
	size_t count = 0;

	while (replies[count].call)
		count++;
	assert_true(count + ARRAY_SIZE(defaults) <= ARRAY_SIZE(all));
	memcpy(all, replies, count * sizeof(*all));
	memcpy(all + count, defaults, sizeof(defaults));
	return fake_pathd_start(all);
}

static struct run run_agent(int argc, char **argv, const char *given, const char *names,
			    const struct fake_reply *replies)
{
	struct fake_pathd *daemon = start_daemon(replies);
	struct run run = { 0 };
	size_t length;
	FILE *out = open_memstream(&run.out, &length);
	FILE *errors = open_memstream(&run.errors, &length);
	char nodes[128];
	char *text = NULL;
	FILE *in;

	snprintf(nodes, sizeof(nodes), "%s/nodes", fake_pathd_dir(daemon));
	if (names) {
		FILE *file = fopen(nodes, "w");

		fputs(names, file);
		fclose(file);
	}
	assert_true(asprintf(&text, "nodes=%s\nluns=36001\n%s", nodes, given) > 0);
	in = fmemopen(text, strlen(text), "r");
	run.status = fence_main(argc, argv, in, out, errors);
	fclose(in);
	fclose(out);
	fclose(errors);
	free(text);
	unlink(nodes);
	run.calls = fake_pathd_stop(daemon);
	return run;
}

static void run_free(struct run *run)
{
	free(run->out);
	free(run->errors);
	free(run->calls);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, row->given,
				   "# the cluster\n1 node-a\n0x2 node-b\n\n3 node-c\n",
				   row->replies);

	if (!*row->errors || !strstr(run.errors, row->errors))
		assert_string_equal(run.errors, row->errors);
	assert_string_equal(run.out, row->out);
	assert_int_equal(run.status, row->status);
	if (row->calls)
		assert_non_null(strstr(run.calls, row->calls));
	else
		assert_string_equal(run.calls, "");
	run_free(&run);
}

/* With an ambiguous node list, the agent could fence the wrong node. */
static void ambiguous_node_list_prevents_fencing(void **state)
{
	static const struct {
		const char *names;
		const char *why;
	} files[] = {
		{ "1 node-a\n2 node-b\n2 node-c\n", "node-b and node-c have the same ID, 2" },
		{ "1 node-a\n2 node-c\n0x3 node-c\n", "node-c has two IDs, 2 and 0x3" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL },
					   "action=off\nplug=node-c\n", files[i].names,
					   (struct fake_reply[FAKE_REPLIES_MAX]){ NODE_1 });

		assert_int_equal(run.status, FENCE_FAILED);
		assert_non_null(strstr(run.errors, files[i].why));
		assert_null(strstr(run.calls, "ScsiCommand"));
		run_free(&run);
	}
}

/* Fake corosync-cmapctl. A node's index in the list is not its ID. */
static const char corosync[] = "#!/bin/sh\n"
			       "[ \"$1\" = nodelist. ] && cat <<E\n"
			       "nodelist.local_node_pos (u32) = 0\n"
			       "nodelist.node.0.name (str) = alpha\n"
			       "nodelist.node.0.nodeid (u32) = 12\n"
			       "nodelist.node.0.ring0_addr (str) = 10.0.0.1\n"
			       "nodelist.node.1.nodeid (u32) = 167772162\n"
			       "nodelist.node.1.ring0_addr (str) = 10.0.0.2\n"
			       "E\n";

static void node_names_are_resolved_through_corosync(void **state)
{
	static const struct {
		const char *given;
		enum fence_status status;
		const char *expected;
		const char *names; /* the agent's own list, or NULL */
	} cases[] = {
		{ "action=list\n", FENCE_DONE, "alpha,\n10.0.0.2,\n", NULL },
		{ "action=off\nplug=alpha\n", FENCE_DONE, PREEMPT("c"), NULL },
		{ "action=off\nplug=10.0.0.1\n", FENCE_DONE, PREEMPT("c"), NULL },
		{ "action=off\nplug=12\n", FENCE_DONE, PREEMPT("c"), NULL },
		/* 1 is a list index, not a node ID. */
		{ "action=off\nplug=1\n", FENCE_FAILED, "unknown node 1:", NULL },
		/*
		 * An ID derived from an address is too large, and truncating it could select
		 * another node.
		 */
		{ "action=off\nplug=10.0.0.2\n", FENCE_FAILED, "node 10.0.0.2: ", NULL },
		{ "action=off\nplug=alpha\n", FENCE_DONE, PREEMPT("c"), "1 own\n12 alpha\n" },
		{ "action=off\nplug=alpha\n", FENCE_FAILED, "has another ID in corosync",
		  "1 own\n3 alpha\n12 beta\n" },
		{ "action=on\nplug=alpha\n", FENCE_FAILED, "has another ID in corosync",
		  "1 alpha\n" },
		/* pcmk_host_map passes an ID. */
		{ "action=off\nplug=12\n", FENCE_DONE, PREEMPT("c"), "1 alpha\n12 beta\n" },
	};
	static const struct fake_reply replies[FAKE_REPLIES_MAX] = { KEYS_ONCE("10",
									       KEY("1") KEY("c")) };
	char dir[] = "/tmp/pathd-test-XXXXXX";
	char *path = strdup(getenv("PATH"));
	char program[64];
	char paths[4096];
	FILE *file;

	assert_non_null(mkdtemp(dir));
	snprintf(program, sizeof(program), "%s/corosync-cmapctl", dir);
	file = fopen(program, "w");
	fputs(corosync, file);
	fclose(file);
	chmod(program, 0755);
	snprintf(paths, sizeof(paths), "%s:%s", dir, path);
	setenv("PATH", paths, 1);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, cases[i].given,
					   cases[i].names, replies);

		assert_int_equal(run.status, cases[i].status);
		assert_true(strstr(run.out, cases[i].expected) ||
			    strstr(run.calls, cases[i].expected) ||
			    strstr(run.errors, cases[i].expected));
		run_free(&run);
	}
	setenv("PATH", path, 1);
	free(path);
	unlink(program);
	rmdir(dir);
}

static void validate_all_fails_without_node_list(void **state)
{
	static const struct fake_reply replies[FAKE_REPLIES_MAX] = { NODE_1 };
	struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, "action=validate-all\n",
				   "", replies);

	assert_int_equal(run.status, FENCE_FAILED);
	assert_non_null(strstr(run.errors, "no nodes to fence"));
	run_free(&run);
}

static void command_line_options_are_parsed(void **state)
{
	static const struct {
		char *words[6];
		int code;
		const char *action;
		const char *plug;
	} cases[] = {
		{ { "f", "-o", "status", "--plug=2" }, 0, "status", "2" },
		{ { "f", "-n7", "--power-timeout", "9s" }, 0, "off", "7" },
		{ { "f", "--help" }, 0, "help", "" },
		{ { "f", "--no-such" }, -EINVAL, "off", "" },
		{ { "f", "--plug" }, -EINVAL, "off", "" },
		{ { "f", "off" }, -EINVAL, "off", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fence_options options;
		struct fault fault = { 0 };
		char *words[6];
		int count = 0;

		memcpy(words, cases[i].words, sizeof(words));
		while (words[count])
			count++;
		assert_int_equal(fence_options_parse(count, words, &options, &fault),
				 cases[i].code);
		assert_string_equal(options.action, cases[i].action);
		assert_string_equal(options.plug, cases[i].plug);
	}
}

static void luns_holds_1024_wwids(void **state)
{
	static char list[34 * (FENCE_LUNS_MAX + 1) + 1];
	struct fence_options options;
	struct fault fault = { 0 };

	for (size_t i = 0; i <= FENCE_LUNS_MAX; i++)
		sprintf(list + 34 * i, "3%032zx,", i);
	assert_int_equal(fence_options_parse(3, (char *[]){ "f", "-d", list + 34, NULL }, &options,
					     &fault),
			 0);
	assert_int_equal(options.wwid_count, 1024);
	assert_int_equal(fence_options_parse(3, (char *[]){ "f", "-d", list, NULL }, &options,
					     &fault),
			 -EINVAL);
}

static void metadata_lists_actions_and_parameters(void **state)
{
	static const struct fake_reply none[1];
	struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, "action=metadata\n", "",
				   none);

	assert_int_equal(run.status, FENCE_DONE);
	assert_non_null(strstr(run.out, "<action name=\"on\" on_target=\"1\" automatic=\"1\"/>"));
	assert_non_null(strstr(run.out, "name=\"luns\" unique=\"0\" required=\"1\""));
	assert_non_null(strstr(run.out, "<getopt mixed=\"-t, --power-timeout=[SECONDS]\"/>"));
	assert_non_null(strstr(run.out, "<parameter name=\"port\" unique=\"0\" required=\"0\" "
					"deprecated=\"1\">"));
	run_free(&run);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 6] = {
		cmocka_unit_test(luns_holds_1024_wwids),
		cmocka_unit_test(ambiguous_node_list_prevents_fencing),
		cmocka_unit_test(node_names_are_resolved_through_corosync),
		cmocka_unit_test(validate_all_fails_without_node_list),
		cmocka_unit_test(command_line_options_are_parsed),
		cmocka_unit_test(metadata_lists_actions_and_parameters),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 6].name = rows[i].name;
		tests[i + 6].test_func = check_row;
		tests[i + 6].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("fence agent", tests, NULL, NULL);
}
