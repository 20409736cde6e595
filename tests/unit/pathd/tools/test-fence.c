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
#define MEMBERS(list) "{\"parameters\":{\"membership\":\"member\",\"nodes\":[" list "]}}"
#define NO_ARBITER                                                                                      \
	{                                                                                               \
		"ListMembers",                                                                          \
			"{\"error\":\"org.pathd.NotSupported\",\"parameters\":{\"reason\":\"add it\"}}" \
	}
#define JOINED_WITH(keys)                                                             \
	{                                                                             \
		"ListReservations", RESERVATIONS(RESERVATION("joined", "none", keys)) \
	}
#define UNLISTED_WARNING \
	"fence_pathd: warning: node 7 is registered but not in the node list, so it cannot be fenced\n"

struct row {
	const char *name;
	const char *given; /* standard input */
	struct fake_reply replies[FAKE_REPLIES_MAX];
	enum fence_status status;
	const char *out;
	const char *errors;
	const char *calls; /* substring of the calls; NULL: no call is made */
};

static const struct row rows[] = {
	{ "off preempts the node's key",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":2," },
	{ "reboot acts like off",
	  "action=reboot\nport=node-b\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":2," },
	{ "extra Pacemaker parameters are ignored and nodename replaces plug",
	  "# comment\n\n crm_feature_set = 3.16.2\nstonith-timeout=60\nno value\nnodename=node-c\n"
	  " action = off \r\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"fence\",\"node\":3," },
	{ "off fences LUNs in the given order and stops after a lost race",
	  "action=off\nplug=0x2\nluns=data,log\n",
	  { NODE_1, { "\"map\":\"data\"", FAILS("126", "node 2 was faster") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: node 2 was faster\n",
	  "{\"action\":\"fence\",\"map\":\"data\",\"node\":2," },
	{ "an incomplete fence reports the affected maps",
	  "action=off\nplug=2\n",
	  { NODE_1,
	    { "ChangeReservation",
	      "{\"parameters\":{\"results\":[" FAILURE("old", "126") "," FAILURE(
		      "data", "61") "," FAILURE("log", "61") "]}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: fencing is incomplete, 2 may still be able to write: data: no path; same error on log\n",
	  "fence" },
	{ "off fails if no map uses reservations",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", "{\"parameters\":{\"results\":[]}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: no map uses persistent reservations\n",
	  "fence" },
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
	  "GetNode" },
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
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: unknown node 9: no such name or ID in the nodes file (default: "
	  "/etc/pathd/nodes) or, without that file, in the node list of `pathctl node set` or of corosync\n",
	  "GetNode" },
	{ "off fails if the daemon closes the connection",
	  "action=off\nplug=2\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: pathd closed the connection\n",
	  "fence" },
	{ "off fails if this node has no key",
	  "action=off\nplug=2\n",
	  { { "GetNode", "{\"parameters\":{\"key\":\"\"}}" } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: this node has no reservation key; set its cluster ID and node ID with `pathctl node set`\n",
	  "GetNode" },
	{ "on registers this node, reserves and verifies",
	  "action=on\nplug=node-a\n",
	  { NODE_1, { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"verify\"}" },
	{ "on ignores a LUN of another cluster",
	  "action=on\n",
	  { NODE_1,
	    { "verify", FAILS("129", "of another cluster") },
	    { "ChangeReservation", DONE } },
	  FENCE_DONE,
	  "",
	  "",
	  "verify" },
	{ "on fails for another node",
	  "action=on\nplug=2\n",
	  { NODE_1 },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: cannot unfence 2 from this node: each node must register its own key\n",
	  "GetNode" },
	{ "on fails if the reservation fails",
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
	    { "ListReservations",
	      RESERVATIONS(UNREADABLE "," RESERVATION("joined", "none", KEY("1") "," KEY("2"))) } },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  "verify" },
	{ "a node without a key on a reserved LUN is off",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("128", "this node is fenced") },
	    { "ListReservations",
	      RESERVATIONS(RESERVATION("fenced", "write-exclusive-registrants", KEY("3"))) } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "status fails if a LUN is not reserved",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "ListReservations", RESERVATIONS(RESERVATION("joined", "none", KEY("1"))) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map data: not reserved, so a node without a key can write; run `pathctl pr reserve`\n",
	  "verify" },
	{ "status fails if a LUN cannot be read",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "ListReservations", RESERVATIONS(RESERVATION("joined", "write-exclusive-registrants",
							   KEY("1")) "," UNREADABLE) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map log: cannot read the reservation state\n",
	  "verify" },
	{ "status ignores an unreadable LUN that is optional for fencing",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "ListReservations",
	      RESERVATIONS(RESERVATION(
		      "joined", "write-exclusive-registrants",
		      KEY("1")) ",{\"map\":\"log\",\"state\":\"unknown\",\"missing\":true}") } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "status fails if the reservation has not been read yet",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "ListReservations", RESERVATIONS(RESERVATION("joined", "", KEY("1"))) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map data: cannot read the reservation state\n",
	  "verify" },
	{ "status fails if the verification fails",
	  "action=status\nplug=2\n",
	  { NODE_1, { "verify", FAILS("61", "no path") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: no path\n",
	  "verify" },
	{ "status ignores LUNs on which this node is not registered",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("129", "of another cluster") },
	    { "ListReservations",
	      RESERVATIONS(RESERVATION("foreign", "none", "") "," RESERVATION(
		      "unregistered", "none",
		      KEY("3")) "," RESERVATION("lost", "none",
						"") "," RESERVATION("joined",
								    "write-exclusive-registrants",
								    KEY("1"))) } },
	  FENCE_OFF,
	  "Status: OFF\n",
	  "",
	  "verify" },
	{ "a node that registered again on a LUN that lost its keys is on",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", FAILS("126", "keys were lost") },
	    { "ListReservations", RESERVATIONS(RESERVATION("lost", "none", KEY("2")) "," RESERVATION(
					  "joined", "write-exclusive-registrants", KEY("1"))) } },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  "verify" },
	{ "a node with a key on a LUN that this node has left is on",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", DONE },
	    { "ListReservations",
	      RESERVATIONS(RESERVATION("unregistered", "none", KEY("2")) "," RESERVATION(
		      "joined", "write-exclusive-registrants", KEY("1"))) } },
	  FENCE_DONE,
	  "Status: ON\n",
	  "",
	  "verify" },
	{ "monitor checks the fence and changes nothing",
	  "action=monitor\n",
	  { NODE_1,
	    { "check_fence", DONE },
	    { "ListReservations",
	      RESERVATIONS("{\"map\":\"x\",\"state\":\"off\"}," RESERVATION(
		      "foreign", "none", KEY("7")) "," RESERVATION("joined", "none", KEY("2"))) } },
	  FENCE_DONE,
	  "",
	  "",
	  "{\"action\":\"check_fence\",\"nodes\":[1,2,3]}" },
	{ "monitor fails if a fence would fail",
	  "action=monitor\n",
	  { NODE_1, { "check_fence", FAILS("128", "this node is fenced") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: data: this node is fenced\n",
	  "check_fence" },
	{ "monitor warns about an unlisted node",
	  "action=monitor\n",
	  { NODE_1, { "check_fence", DONE }, JOINED_WITH(KEY("7")) },
	  FENCE_DONE,
	  "",
	  UNLISTED_WARNING,
	  "check_fence" },
	{ "monitor fails without an arbiter",
	  "action=monitor\n",
	  { NODE_1, NO_ARBITER, { "ChangeReservation", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: add it\n",
	  "ListMembers" },
	{ "off fails without an arbiter, even for named LUNs",
	  "action=off\nplug=2\nluns=data\n",
	  { NODE_1, NO_ARBITER, { "ChangeReservation", DONE } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: add it\n",
	  "ListMembers" },
	{ "off passes its node list, and warns about an unlisted node",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", DONE }, JOINED_WITH(KEY("7")) },
	  FENCE_DONE,
	  "",
	  UNLISTED_WARNING,
	  "\"nodes\":[1,2,3]" },
	{ "off ignores the keys of node 0",
	  "action=off\nplug=2\n",
	  { NODE_1, { "ChangeReservation", DONE }, JOINED_WITH(KEY("0")) },
	  FENCE_DONE,
	  "",
	  "",
	  "\"fence\"" },
	{ "monitor fails if the only LUN belongs to another cluster",
	  "action=monitor\n",
	  { NODE_1, { "ListReservations", RESERVATIONS(RESERVATION("foreign", "none", "")) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: this node is not registered on any map that uses persistent reservations\n",
	  "ListReservations" },
	{ "monitor reports a key that does not match the node's IDs",
	  "action=monitor\n",
	  { NODE_1,
	    { "ListReservations",
	      RESERVATIONS("{\"map\":\"x\",\"state\":\"joined\",\"key\":\"1122334455660001\"}") } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: map x: the registered key does not match this node's cluster ID and node ID; run `pathctl pr rekey --all`\n",
	  "ListReservations" },
	{ "status reports an unreadable LUN even after an ignorable error",
	  "action=status\nplug=2\n",
	  { NODE_1,
	    { "verify", "{\"parameters\":{\"results\":[{\"ok\":false,\"fault\":{\"what\":\"data\","
			"\"reason\":\"not registered\",\"code\":126}},{\"ok\":false,\"fault\":{"
			"\"what\":\"log\",\"reason\":\"not readable\",\"code\":61}}]}}" },
	    { "ListReservations", RESERVATIONS(RESERVATION("joined", "WEAR", "")) } },
	  FENCE_FAILED,
	  "",
	  "fence_pathd: log: not readable\n",
	  "verify" },
	{ "list prints the nodes",
	  "action=list\n",
	  { { 0 } },
	  FENCE_DONE,
	  "node-a,\nnode-b,\nnode-c,\n",
	  "",
	  NULL },
	{ "validate-all accepts a valid configuration",
	  "action=validate-all\nplug=node1\n",
	  { NODE_1, { "ListReservations", RESERVATIONS(RESERVATION("unregistered", "none", "")) } },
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
	{ "an invalid power_timeout",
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

/* The defaults apply to calls that @replies do not match. */
static struct fake_pathd *start_daemon(const struct fake_reply *replies)
{
	static const struct fake_reply defaults[] = {
		{ "ListMembers", MEMBERS("") },
		{ "check_fence", DONE },
		JOINED_WITH(""),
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
				   row->replies);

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
		{ "action=off\nplug=alpha\n", FENCE_DONE, "\"node\":12," },
		{ "action=off\nplug=10.0.0.1\n", FENCE_DONE, "\"node\":12," },
		{ "action=off\nplug=12\n", FENCE_DONE, "\"node\":12," },
		/* 1 is a list index, not a node ID. */
		{ "action=off\nplug=1\n", FENCE_FAILED, "unknown node 1:" },
		/*
		 * An ID derived from an address is too large, and truncating it could select
		 * another node.
		 */
		{ "action=off\nplug=10.0.0.2\n", FENCE_FAILED, "node 10.0.0.2: " },
	};
	static const struct fake_reply replies[FAKE_REPLIES_MAX] = {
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
					   NULL, replies);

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
	static const struct fake_reply replies[FAKE_REPLIES_MAX] = {
		NODE_1, { "ListReservations", RESERVATIONS(RESERVATION("joined", "none", "")) }
	};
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
