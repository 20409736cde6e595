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
#include "fake-pathd.h"
#include "cluster/fence/options.h"

#define NODE_1                                                                             \
	{                                                                                  \
		"GetNode", "{\"parameters\":{\"key\":\"aabbccccbbaa0001\",\"node_id\":1}}" \
	}
#define DONE "{\"parameters\":{\"results\":[{\"what\":\"data\",\"ok\":true}]}}"
#define FAILS(code, reason)                                                                 \
	"{\"parameters\":{\"results\":[{\"what\":\"log\",\"ok\":true},"                     \
	"{\"what\":\"data\",\"ok\":false,\"fault\":{\"what\":\"data\",\"reason\":\"" reason \
	"\",\"code\":" code "}}]}}"
#define FAILURE(map, code) \
	"{\"ok\":false,\"fault\":{\"what\":\"" map "\",\"reason\":\"no path\",\"code\":" code "}}"
#define RESERVATIONS(list) "{\"parameters\":{\"reservations\":[" list "]}}"
#define RESERVATION(state, type, keys)                                                     \
	"{\"map\":\"data\",\"state\":\"" state "\",\"reason\":\"\",\"type\":\"" type "\"," \
	"\"generation\":7,\"keys\":[" keys "]}"
#define UNREADABLE "{\"map\":\"log\",\"state\":\"unknown\",\"type\":\"none\",\"keys\":[]}"
#define KEY(node) "{\"key\":\"aabbccccbbaa000" node "\",\"owner\":\"peer\",\"node\":" node "}"

struct row {
	const char *name;
	const char *given; /* standard input */
	struct fake_reply answers[FAKE_REPLIES_MAX];
	enum fence_status status;
	const char *out;
	const char *errors;
	const char *calls; /* substring of the calls; NULL: no call is made */
};

static const struct row rows[] = {
	{ "off takes the node's key away",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":2}" },
	{ "reboot is off",
	  "action=reboot\nport=node-b\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":2}" },
	{ "what Pacemaker adds is ignored, and its nodename stands in for the plug",
	  "# comment\n\n crm_feature_set = 3.16.2\nstonith-timeout=60\nno value\nnodename=node-c\n"
	  " action = off \r\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":3}" },
	{ "units are fenced in the order given, and a lost one ends it",
	  "action=off\nplug=0x2\nluns=data,log\n",
	  { NODE_1,
	    { "List", RESERVATIONS("{\"state\":\"fenced\",\"paths\":[{\"reason\":\"\"}]}") },
	    { "\"map\":\"data\"", FAILS("126", "node 2 was faster") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: node 2 was faster\n",
	  "{\"action\":\"fence\",\"map\":\"data\",\"node\":2}" },
	{ "one that cannot be reached comes last, and one that fails stops no other",
	  "action=off\nplug=2\nluns=dead,data,log\n",
	  { NODE_1,
	    { "{\"map\":\"dead\"}", RESERVATIONS("{\"paths\":[{\"reason\":\"down\"}]}") },
	    { "List", RESERVATIONS("{\"state\":\"joined\",\"paths\":[{\"reason\":\"\"}]}") },
	    { "\"map\":\"data\"", FAILS("61", "not readable") },
	    { "Change", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: incomplete, 2 may still write: data: not readable\n",
	  "{\"action\":\"fence\",\"map\":\"log\",\"node\":2}}\n{\"method\":\"org.pathd.ChangeReservation\","
	  "\"parameters\":{\"action\":\"fence\",\"map\":\"dead\"" },
	{ "a fence that is incomplete says where",
	  "action=off\nplug=2\n",
	  { NODE_1,
	    { "ChangeReservation",
	      "{\"parameters\":{\"results\":[" FAILURE("old", "126") "," FAILURE(
		      "data", "61") "," FAILURE("log", "61") "]}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: incomplete, 2 may still write: data: no path; the same with log\n",
	  "fence" },
	{ "no protected unit proves nothing",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", "{\"parameters\":{\"results\":[]}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: no map is protected by reservations\n",
	  "fence" },
	{ "a node does not fence itself",
	  "action=off\nplug=node-a\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: node-a is this node: it cannot fence itself\n",
	  "GetNode" },
	{ "off needs a node",
	  "action=off\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: no node is given: plug=NODE\n",
	  "GetNode" },
	{ "a node that nobody knows",
	  "action=off\nplug=node-x\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: node-x is neither a name nor an id in /etc/pathd/nodes or corosync's list\n",
	  "GetNode" },
	{ "an id that nobody has is not fenced, although no unit has its key",
	  "action=off\nplug=9\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: 9 is neither a name nor an id in /etc/pathd/nodes or corosync's list\n",
	  "GetNode" },
	{ "a daemon that hangs up",
	  "action=off\nplug=2\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: pathd closed the connection\n",
	  "fence" },
	{ "this node has no key yet",
	  "action=off\nplug=2\n",
	  { { "GetNode", "{\"parameters\":{\"key\":\"\"}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: this node has no key: `pathctl node` sets its ids\n",
	  "GetNode" },
	{ "on registers this node, reserves and verifies",
	  "action=on\nplug=node-a\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"verify\"}" },
	{ "on asks again when the node learned only by it that it is fenced",
	  "action=on\n",
	  { NODE_1, { "unfence", FAILS("128", "this node is fenced") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: this node is fenced\n",
	  "unfence\"}}\n{\"method\":\"org.pathd.ChangeReservation\",\"parameters\":"
	  "{\"action\":\"unfence\"}}\n" },
	{ "on does not mind another cluster's unit in sight",
	  "action=on\n",
	  { NODE_1,
	    { "verify", FAILS("129", "of another cluster") },
	    { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "verify" },
	{ "on is for this node only",
	  "action=on\nplug=2\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: 2 is not this node: a node registers its key itself\n",
	  "GetNode" },
	{ "on fails where the reservation does",
	  "action=on\n",
	  { NODE_1, { "\"reserve\"", FAILS("52", "another type") }, { "ChangeReservation", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: another type\n",
	  "reserve" },
	{ "a node with a key is on",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "List",
	      RESERVATIONS(UNREADABLE "," RESERVATION("joined", "none", KEY("1") "," KEY("2"))) } },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  "verify" },
	{ "a node without a key on a reserved unit is off",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("128", "this node is fenced") },
	    { "List",
	      RESERVATIONS(RESERVATION("fenced", "write-exclusive-registrants", KEY("3"))) } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "without a reservation nobody is off",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "List", RESERVATIONS(RESERVATION("joined", "none", KEY("1"))) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map data: not reserved, so a node without a key can write\n",
	  "verify" },
	{ "a unit that cannot be read leaves it unknown",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "List", RESERVATIONS(RESERVATION("joined", "write-exclusive-registrants",
					       KEY("1")) "," UNREADABLE) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map log: it cannot be read now\n",
	  "verify" },
	{ "unless it may be missing",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "List",
	      RESERVATIONS(RESERVATION(
		      "joined", "write-exclusive-registrants",
		      KEY("1")) ",{\"map\":\"log\",\"state\":\"unknown\",\"missing\":true}") } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "a reservation that was not read yet is not one",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "List", RESERVATIONS(RESERVATION("joined", "", KEY("1"))) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map data: it cannot be read now\n",
	  "verify" },
	{ "reading that failed leaves it unknown",
	  "action=status\nplug=2\n",
	  { NODE_1, { "verify", FAILS("61", "no path") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: no path\n",
	  "verify" },
	{ "units that this node is not in say nothing about another one",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("129", "of another cluster") },
	    { "List",
	      RESERVATIONS(RESERVATION("foreign", "none", "") "," RESERVATION(
		      "left", "none",
		      KEY("2")) "," RESERVATION("lost", "none",
						"") "," RESERVATION("joined",
								    "write-exclusive-registrants",
								    KEY("1"))) } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "who came back alone to a unit that lost its keys is on",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("126", "keys were lost") },
	    { "List", RESERVATIONS(RESERVATION("lost", "none", KEY("2")) "," RESERVATION(
			      "joined", "write-exclusive-registrants", KEY("1"))) } },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  "verify" },
	{ "monitor is content with another cluster's unit in sight",
	  "action=monitor\n",
	  { NODE_1,
	    { "List", RESERVATIONS(RESERVATION("foreign", "none", "") "," RESERVATION(
			      "lost", "none", "") "," RESERVATION("joined", "none", "")) } },
	  FENCE_DONE,
	  "",
	  "",
	  "ListReservations" },
	{ "but not with no other",
	  "action=monitor\n",
	  { NODE_1, { "List", RESERVATIONS(RESERVATION("foreign", "none", "")) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: this node is in on no map that is protected by reservations\n",
	  "ListReservations" },
	{ "monitor changes nothing",
	  "action=monitor\n",
	  { NODE_1,
	    { "List", RESERVATIONS("{\"map\":\"x\",\"state\":\"off\"}," RESERVATION(
			      "joined", "none", "")) } },
	  FENCE_DONE,
	  "",
	  "",
	  "ListReservations" },
	{ "monitor tells of a fenced node",
	  "action=monitor\n",
	  { NODE_1, { "List", RESERVATIONS(RESERVATION("fenced", "none", "")) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map data: fenced\n",
	  "ListReservations" },
	{ "monitor tells of a key that nobody would fence",
	  "action=monitor\n",
	  { NODE_1,
	    { "List",
	      RESERVATIONS("{\"map\":\"x\",\"state\":\"joined\",\"key\":\"1122334455660001\"}") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map x: its key is not of this node's ids: `pathctl pr rekey`\n",
	  "ListReservations" },
	{ "status does not trust a unit that was not read, whatever the first one said",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", "{\"parameters\":{\"results\":[{\"ok\":false,\"fault\":{\"what\":\"data\","
			"\"reason\":\"not registered\",\"code\":126}},{\"ok\":false,\"fault\":{"
			"\"what\":\"log\",\"reason\":\"not readable\",\"code\":61}}]}}" },
	    { "List", RESERVATIONS(RESERVATION("joined", "WEAR", "")) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: log: not readable\n",
	  "verify" },
	{ "list names the nodes",
	  "action=list\n",
	  { { 0 } },
	  FENCE_DONE,
	  "node-a,\nnode-b,\nnode-c,\n",
	  "",
	  NULL },
	{ "validate-all finds all well",
	  "action=validate-all\nplug=node1\n",
	  { NODE_1, { "List", RESERVATIONS(RESERVATION("left", "none", "")) } },
	  FENCE_DONE,
	  "",
	  "",
	  "ListReservations" },
	{ "an unknown action",
	  "action=explode\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: unknown action 'explode'\n",
	  NULL },
	{ "a deadline that is none",
	  "action=off\npower_timeout=soon\n",
	  { { 0 } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: power_timeout=soon: must be 1 to 86400 seconds\n",
	  NULL },
};

struct run {
	enum fence_status status;
	char *out;
	char *errors;
	char *calls;
};

static struct run run_agent(int argc, char **argv, const char *given, const char *names,
			    const struct fake_reply *answers)
{
	struct fake_pathd *daemon = fake_pathd_start(answers);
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
	assert_true(asprintf(&text, "nodes=%s\n%s", nodes, given) > 0);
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
				   row->answers);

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
		{ "1 node-a\n2 node-b\n2 node-c\n", "node-b and node-c have the same id, 2" },
		{ "1 node-a\n2 node-c\n0x3 node-c\n", "node-c has two ids, 2 and 0x3" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL },
					   "action=off\nplug=node-c\n", files[i].names,
					   (struct fake_reply[FAKE_REPLIES_MAX]){
						   NODE_1, { "ChangeReservation", DONE } });

		assert_int_equal(run.status, FENCE_FAILED);
		assert_non_null(strstr(run.errors, files[i].why));
		assert_null(strstr(run.calls, "ChangeReservation"));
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
	} cases[] = {
		{ "action=list\n", FENCE_DONE, "alpha,\n10.0.0.2,\n" },
		{ "action=off\nplug=alpha\n", FENCE_DONE, "\"node\":12}" },
		{ "action=off\nplug=10.0.0.1\n", FENCE_DONE, "\"node\":12}" },
		{ "action=off\nplug=12\n", FENCE_DONE, "\"node\":12}" },
		/* 1 is a list index, not a node ID. */
		{ "action=off\nplug=1\n", FENCE_FAILED, "1 is neither a name nor an id" },
		/*
		 * An ID derived from an address is too large, and truncating it could select
		 * another node.
		 */
		{ "action=off\nplug=10.0.0.2\n", FENCE_FAILED, "node 10.0.0.2: " },
	};
	static const struct fake_reply answers[FAKE_REPLIES_MAX] = {
		NODE_1, { "ChangeReservation", DONE }
	};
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
					   NULL, answers);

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
	static const struct fake_reply answers[FAKE_REPLIES_MAX] = {
		NODE_1, { "List", RESERVATIONS(RESERVATION("joined", "none", "")) }
	};
	struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, "action=validate-all\n",
				   "", answers);

	assert_int_equal(run.status, FENCE_FAILED);
	assert_non_null(strstr(run.errors, "nor corosync lists nodes"));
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

static void metadata_lists_actions_and_parameters(void **state)
{
	static const struct fake_reply none[1];
	struct run run = run_agent(1, (char *[]){ "fence_pathd", NULL }, "action=metadata\n", "",
				   none);

	assert_int_equal(run.status, FENCE_DONE);
	assert_non_null(strstr(run.out, "<action name=\"on\" on_target=\"1\" automatic=\"1\"/>"));
	assert_non_null(strstr(run.out, "<getopt mixed=\"-t, --power-timeout=[SECONDS]\"/>"));
	assert_non_null(strstr(run.out, "<parameter name=\"port\" unique=\"0\" required=\"0\" "
					"deprecated=\"1\">"));
	run_free(&run);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5] = {
		cmocka_unit_test(ambiguous_node_list_prevents_fencing),
		cmocka_unit_test(node_names_are_resolved_through_corosync),
		cmocka_unit_test(validate_all_fails_without_node_list),
		cmocka_unit_test(command_line_options_are_parsed),
		cmocka_unit_test(metadata_lists_actions_and_parameters),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 5].name = rows[i].name;
		tests[i + 5].test_func = check_row;
		tests[i + 5].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("fence agent", tests, NULL, NULL);
}
