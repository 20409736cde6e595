/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Explicit ALUA switching by several nodes on a LUN with three port groups, in virtual time. A test
 * case lists timed changes and the expected SET TARGET PORT GROUPS commands. "2000:a>1" means that
 * node a requests group 1 after 2000 ms.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-switch.h"
#include "pathd/scsi-cdb.h"

#define GROUPS 3
#define NODES 3
#define DAY_MS (24 * 3600 * 1000)
#define FAIL_AFTER_MS 1000
#define EPOCH_MS 1000000 /* a real clock does not start at 0 */

/*
 * A change that takes effect at ->at_ms. NULL strings leave the previous value.
 * @nodes: path state per group: r ready, m ready but marginal, w ready and preferred by the
 *   administrator, c pending, - unusable
 * @unit: ALUA state per group: o optimized, n non-optimized, s standby, u unavailable, t
 *   transitioning
 * @responses: to the next commands, followed by g: g GOOD, l GOOD with a slow transition, i GOOD
 *   but ignored, a unit attention, r refused, x lost, y executed but response lost, z like y and
 *   all paths of the node fail
 */
struct change {
	uint32_t at_ms;
	const char *nodes[NODES];
	const char *unit;
	const char *responses;
	const char *order; /* manual request on node a: the group's digit */
	/* digits of groups whose paths fail after being active for FAIL_AFTER_MS */
	const char *faulty;
	bool hold, release;
	bool restart; /* restart node b */
};

struct row {
	const char *name;
	struct change changes[6];
	const char *commands;
	const char *yields; /* the nodes that have yielded at the end */
	/* manual request results: s switched, f failed, u unneeded, g abandoned */
	const char *results;
	int preferred;     /* group with the PREF bit, plus 1; 0: none */
	uint32_t until_ms; /* duration; 0: one day */
	bool implicit, manual, no_failback, awaited;
};

#define PREF(group) .preferred = (group) + 1
#define AT(ms, ...)                        \
	{                                  \
		.at_ms = (ms), __VA_ARGS__ \
	}
#define START(reach, states) AT(0, { reach }, states)

static const struct row rows[] = {
	{ .name = "an active path: nothing", { START("rr-", "oss") }, "", PREF(1) },
	{ .name = "a non-optimized path will do", { START("rr-", "ons"), AT(1000, { "-r-" }) }, "" },
	{ .name = "only a standby path is left",
	  { START("rr-", "oss"), AT(1000, { "-r-" }) },
	  "3000:a>1" },
	{ .name = "a connection that is back in time",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(2999, { "rr-" }) },
	  "" },
	{ .name = "a unit that can move by itself has twice the time",
	  { START("rr-", "oss"), AT(1000, { "-r-" }) },
	  "5000:a>1",
	  .implicit = true },
	{ .name = "and uses it without a word",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(4999, .unit = "sos") },
	  "",
	  .implicit = true },
	{ .name = "not by itself where that is off", { START("-r-", "oss") }, "", .manual = true },
	{ .name = "no group is active", { START("rr-", "sss") }, "2000:a>1", PREF(1) },
	{ .name = "the administrator's group before the target's",
	  { START("wr-", "sss") },
	  "2000:a>0",
	  PREF(1) },
	{ .name = "a marginal path last", { START("mr-", "sss") }, "2000:a>1", PREF(0) },
	{ .name = "never a group that is unavailable", { START("-r-", "ous") }, "" },
	{ .name = "not without a key, as when fenced", { START("cc-", "sss") }, "" },
	{ .name = "an active path that is being probed is waited for",
	  { START("rr-", "oss"), AT(1000, { "cr-" }), AT(15999, { "rr-" }) },
	  "" },
	{ .name = "but not for ever", { START("rr-", "oss"), AT(1000, { "cr-" }) }, "16000:a>1" },
	{ .name = "at a start the standby path comes first",
	  { START("-r-", "oss"), AT(14999, { "rr-" }) },
	  "",
	  .awaited = true },
	{ .name = "and the other never", { START("-r-", "oss") }, "15000:a>1", .awaited = true },
	{ .name = "after an outage of all paths the standby one is back first",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }), AT(91999, { "rr-" }) },
	  "" },
	{ .name = "and the other is being probed",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "cr-" }), AT(104999, { "rr-" }) },
	  "" },
	{ .name = "and the unit is in transition",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }, "tss"),
	    AT(120000, { "rr-" }, "oss") },
	  "" },
	{ .name = "and stays the only one",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }) },
	  "92000:a>1" },
	{ .name = "a node that is let in again has its key on the standby path first",
	  { START("cc-", "oss"), AT(90000, { "cr-" }), AT(91000, { "rr-" }) },
	  "" },
	{ .name = "a standby path that is asked again who it is puts nothing off",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(2000, { "-c-" }), AT(2500, { "-r-" }) },
	  "3000:a>1" },
	{ .name = "not before lost writes are over",
	  { START("rr-", "oss"), AT(1000, { "-r-" }, .hold = true), AT(90000, .release = true) },
	  "90000:a>1" },
	{ .name = "a transition is waited out",
	  { START("rr-", "tst"), AT(59000, .unit = "oss") },
	  "" },
	{ .name = "one that never ends is not",
	  { START("-r-", "tss") },
	  "60000:a>1",
	  .until_ms = 61000 },

	{ .name = "good before it is done", { AT(0, { "-rr" }, "oss", "l") }, "2000:a>1" },
	{ .name = "good, and never done", { AT(0, { "-r-" }, "oss", "i") }, "2000:a>1 8000:a>1" },
	{ .name = "a unit attention: again at once",
	  { AT(0, { "-rr" }, "oss", "aa") },
	  "2000:a>1 2000:a>1 2000:a>1" },
	{ .name = "unit attentions without end are a refusal",
	  { AT(0, { "-r-" }, "oss", "aaaaaaaa") },
	  "2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 4000:a>1" },
	{ .name = "refused: the next group", { AT(0, { "-rr" }, "oss", "r") }, "2000:a>1 4000:a>2" },
	{ .name = "refused again and again: pauses grow to a limit",
	  { AT(0, { "-r-" }, "oss", "rrrrrr") },
	  "2000:a>1 4000:a>1 8000:a>1 16000:a>1 32000:a>1 64000:a>1 96000:a>1" },
	{ .name = "lost: again", { AT(0, { "-r-" }, "oss", "x") }, "2000:a>1 4000:a>1" },
	{ .name = "lost, but carried out: not again", { AT(0, { "-rr" }, "oss", "y") }, "2000:a>1" },

	{ .name = "failback to the target's group",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0",
	  PREF(0) },
	{ .name = "failback to the administrator's",
	  { START("wr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "wr-" }) },
	  "3000:a>1 19000:a>0" },
	{ .name = "failback of a failover that was lost with its connection",
	  { START("rr-", "oss"), AT(1000, { "-r-" }, .responses = "z"), AT(4000, { "-r-" }),
	    AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0",
	  PREF(0) },
	{ .name = "none where no group is preferred",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1" },
	{ .name = "none where it is manual",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1",
	  PREF(0),
	  .no_failback = true },
	{ .name = "none to a marginal path",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "mr-" }) },
	  "3000:a>1",
	  PREF(0) },
	{ .name = "a path that goes again begins anew",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }), AT(18999, { "-r-" }),
	    AT(20000, { "rr-" }) },
	  "3000:a>1 30000:a>0",
	  PREF(0) },
	{ .name = "none of what somebody else has moved",
	  { START("rr-", "oss"), AT(1000, .unit = "sos") },
	  "",
	  PREF(0) },
	{ .name = "nor of what he has moved on",
	  { START("rrr", "oss"), AT(1000, { "-rr" }), AT(8000, .unit = "sso"),
	    AT(9000, { "rrr" }) },
	  "3000:a>1",
	  PREF(0) },
	{ .name = "a failback that is refused is given up",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }, .responses = "rrrr") },
	  "3000:a>1 19000:a>0 21000:a>0 25000:a>0",
	  PREF(0) },

	{ .name = "one node has no path to the preferred group: the other follows",
	  { AT(0, { "rr-", "-r-" }, "oss") },
	  "2000:b>1",
	  PREF(0) },
	{ .name = "both lose it, and one gets it back: one failback, which is undone",
	  { AT(0, { "rr-", "rr-" }, "oss"), AT(1000, { "-r-", "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0 21000:b>1",
	  PREF(0) },
	{ .name = "when the second has it back, the unit goes home",
	  { AT(0, { "rr-", "rr-" }, "oss"), AT(1000, { "-r-", "-r-" }), AT(9000, { "rr-" }),
	    AT(50000, { NULL, "rr-" }) },
	  "3000:a>1 19000:a>0 21000:b>1 60000:b>0",
	  PREF(0) },
	{ .name = "administrators of two nodes do not agree",
	  { AT(0, { "wr-", "rw-" }, "oss") },
	  "" },
	{ .name = "no group in common: who had the unit keeps it",
	  { AT(0, { "r--", "-r-" }, "oss") },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0",
	  "b" },
	{ .name = "three nodes, and no group that all have",
	  { AT(0, { "rr-", "-rr", "r-r" }, "oss") },
	  NULL,
	  "b" },
	{ .name = "who yields takes a unit that nobody has",
	  { AT(0, { "r--", "-r-" }, "oss"), AT(100000, { "---" }, "uss") },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0 100000:b>1" },
	{ .name = "a restart begins one more round, no more",
	  { AT(0, { "r--", "-r-" }, "oss"), AT(1000000, .restart = true) },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0 "
	  "1002000:b>1 1004000:a>0 1008000:b>1 1012000:a>0 1020000:b>1 1028000:a>0",
	  "b" },
	{ .name = "what was taken long ago does not count",
	  { START("r--", "sos"), AT(700000, .unit = "sos"), AT(1400000, .unit = "sos"),
	    AT(2100000, .unit = "sos") },
	  "2000:a>0 702000:a>0 1402000:a>0 2102000:a>0" },
	{ .name = "paths that fail in turns are no rival",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(10000, { "r--" }), AT(20000, { "-r-" }),
	    AT(30000, { "r--" }), AT(40000, { "-r-" }) },
	  "3000:a>1 12000:a>0 22000:a>1 32000:a>0 42000:a>1" },

	{ .name = "a unit that fails wherever it is active: pauses grow to a limit",
	  { AT(0, { "rr-" }, "oss", .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 133000:a>0 261000:a>1 "
	  "517000:a>0 817000:a>1 1117000:a>0",
	  .until_ms = 1200000 },
	{ .name = "when it has worked for a minute, that is forgotten",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(69500, .faulty = ""),
	    AT(128000, .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 131000:a>0 134000:a>1",
	  .until_ms = 135000 },
	{ .name = "not sooner",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(69500, .faulty = ""),
	    AT(127999, .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 133000:a>0",
	  .until_ms = 200000 },
	{ .name = "an order does not wait for such a pause, and ends it",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(40000, .order = "1") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 40000:a>1 43000:a>0",
	  .results = "s",
	  .until_ms = 44000 },
	{ .name = "it fails in the preferred group only: failbacks get rare, and are undone as fast as ever",
	  { AT(0, { "rr-" }, "oss", .faulty = "0") },
	  "3000:a>1 13000:a>0 16000:a>1 26000:a>0 29000:a>1 49000:a>0 52000:a>1 92000:a>0 95000:a>1 "
	  "175000:a>0 178000:a>1",
	  PREF(0),
	  .until_ms = 300000 },

	{ .name = "an order, which no failback undoes",
	  { START("rr-", "ons"), AT(500, .order = "1") },
	  "500:a>1",
	  .results = "s",
	  PREF(0) },
	{ .name = "an order where nothing is automatic",
	  { START("-r-", "oss"), AT(500, .order = "1") },
	  "500:a>1",
	  .results = "s",
	  .manual = true },
	{ .name = "an order for what is so",
	  { START("rr-", "oss"), AT(500, .order = "0") },
	  "",
	  .results = "u" },
	{ .name = "an order is tried once",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "r") },
	  "500:a>1",
	  .results = "f" },
	{ .name = "an order that is lost with its connection is done when the unit says so",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "z"), AT(15000, { "r--" }) },
	  "500:a>1",
	  .results = "s",
	  .manual = true },
	{ .name = "and fails when nobody can be asked",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "z") },
	  "500:a>1",
	  .results = "f",
	  .until_ms = 15501 },
	{ .name = "an order without a path",
	  { START("rc-", "oss"), AT(500, .order = "1") },
	  "",
	  .results = "g" },
	{ .name = "an order waits for lost writes, but not for ever",
	  { START("rr-", "oss"), AT(500, .order = "1", .hold = true) },
	  "",
	  .results = "g" },
};

struct node {
	struct dsm_switch machine;
	const char *reach;  /* NULL: the node does not exist */
	char known[GROUPS]; /* ALUA states that the node has last read */
	bool touched, looked;
};

struct world {
	const struct row *row;
	uint64_t now_ms;
	struct node nodes[NODES];
	char unit[GROUPS];
	const char *responses;
	bool held;
	const char *faulty;
	uint64_t fail_at_ms; /* when the faulty group's paths fail */
	uint64_t late_ms;    /* end of the current transition; 0: none */
	uint16_t late_group;
	uint64_t last_ms; /* time of the last command */
	char commands[400];
	char results[8];
};

static enum dsm_alua_state state_of(char letter)
{
	return letter == 'o'   ? DSM_ALUA_OPTIMIZED
	       : letter == 'n' ? DSM_ALUA_NON_OPTIMIZED
	       : letter == 's' ? DSM_ALUA_STANDBY
	       : letter == 'u' ? DSM_ALUA_UNAVAILABLE
			       : DSM_ALUA_TRANSITIONING;
}

static void read_alua_states(const struct world *world, struct node *node)
{
	memcpy(node->known, world->unit, GROUPS);
	node->touched = true;
}

/* Nodes with I/O on an active group are notified of a change. Other nodes must poll. */
static void notify_active_nodes(struct world *world)
{
	for (struct node *node = world->nodes; node < world->nodes + NODES; node++)
		for (size_t i = 0; node->reach && i < GROUPS; i++)
			if (strchr("rmw", node->reach[i]) && strchr("on", node->known[i]))
				read_alua_states(world, node);
}

static void move(struct world *world, uint16_t group, char own, char others)
{
	for (size_t i = 0; i < GROUPS; i++)
		if (world->unit[i] != 'u')
			world->unit[i] = i == group ? own : others;
	world->fail_at_ms = world->now_ms + FAIL_AFTER_MS;
	notify_active_nodes(world);
}

static void execute_stpg(struct world *world, struct node *node)
{
	const uint16_t group = node->machine.attempt.group_id;
	const char response = world->responses && *world->responses ? *world->responses++ : 'g';
	const size_t used = strlen(world->commands);

	assert_int_equal(node->machine.attempt.path_id, group + 1);
	assert_true(used + 24 < sizeof(world->commands));
	snprintf(world->commands + used, 24, "%s%u:%c>%u", used ? " " : "",
		 (uint32_t)(world->now_ms - EPOCH_MS), 'a' + (int)(node - world->nodes), group);
	world->last_ms = world->now_ms;
	if (response == 'z')
		node->reach = "---";
	if (strchr("gyz", response))
		move(world, group, 'o', 's');
	if (response == 'l') {
		move(world, group, 't', 't');
		world->late_ms = world->now_ms + 50000;
		world->late_group = group;
	}
	dsm_switch_completed(&node->machine,
			     strchr("gli", response) ? DSM_SWITCH_RESULT_GOOD
			     : response == 'a'       ? DSM_SWITCH_RESULT_ATTENTION
			     : response == 'r'       ? DSM_SWITCH_RESULT_REFUSED
						     : DSM_SWITCH_RESULT_UNKNOWN,
			     world->now_ms);
	node->touched = true;
}

static void record_result(struct world *world, const struct node *node, uint32_t todo)
{
	char *end = world->results + strlen(world->results);

	if (todo & (DSM_SWITCH_DO_UNNEEDED | DSM_SWITCH_DO_ABANDON))
		*end = todo & DSM_SWITCH_DO_UNNEEDED ? 'u' : 'g';
	if ((todo & (DSM_SWITCH_DO_SWITCHED | DSM_SWITCH_DO_FAILED)) &&
	    node->machine.attempt.reason == DSM_SWITCH_MANUAL)
		*end = todo & DSM_SWITCH_DO_SWITCHED ? 's' : 'f';
}

static bool is_failing(const struct world *world, uint16_t group)
{
	return world->faulty && strchr(world->faulty, '0' + group) && world->unit[group] == 'o' &&
	       world->now_ms >= world->fail_at_ms;
}

static void step(struct world *world, struct node *node)
{
	const struct row *row = world->row;
	const struct dsm_switch_report look = {
		.active = memchr(node->known, 'o', GROUPS) || memchr(node->known, 'n', GROUPS),
		.transition = memchr(node->known, 't', GROUPS),
	};
	struct dsm_switch_path paths[GROUPS];
	const struct dsm_switch_view view = {
		.now_ms = world->now_ms,
		.paths = paths,
		.count = GROUPS,
		.look = node->looked ? &look : NULL,
		.delay_ms = 2000,
		.automatic = !row->manual,
		.failback = !row->no_failback,
		.implicit = row->implicit,
		.awaited = row->awaited,
		.held = world->held,
	};
	uint32_t todo;

	for (uint16_t i = 0; i < GROUPS; i++)
		paths[i] = (struct dsm_switch_path){
			.id = i + 1U,
			.group_id = i,
			.state = state_of(node->known[i]),
			.reach = node->reach[i] == '-' || is_failing(world, i) ? DSM_SWITCH_UNUSABLE
				 : node->reach[i] == 'c'                       ? DSM_SWITCH_PENDING
									       : DSM_SWITCH_READY,
			.marginal = node->reach[i] == 'm',
			.wanted = node->reach[i] == 'w',
			.preferred = row->preferred == i + 1,
		};
	node->touched = node->looked = false;
	todo = dsm_switch_step(&node->machine, &view);
	record_result(world, node, todo);
	if ((todo & DSM_SWITCH_DO_REPORT) && strcmp(node->reach, "---") != 0) {
		read_alua_states(world, node);
		node->looked = true;
	}
	if (todo & DSM_SWITCH_DO_SEND)
		execute_stpg(world, node);
}

static void apply(struct world *world, const struct change *change)
{
	if (change->unit)
		memcpy(world->unit, change->unit, GROUPS);
	if (change->restart)
		memset(&world->nodes[1].machine, 0, sizeof(struct dsm_switch));
	for (size_t i = 0; i < NODES; i++) {
		if (!change->nodes[i])
			continue;
		world->nodes[i].reach = change->nodes[i];
		read_alua_states(world, &world->nodes[i]);
	}
	world->nodes[1].touched |= change->restart;
	notify_active_nodes(world);
	if (change->faulty) {
		world->faulty = change->faulty;
		world->fail_at_ms = world->now_ms + FAIL_AFTER_MS;
	}
	if (change->responses)
		world->responses = change->responses;
	world->held = change->hold || (world->held && !change->release);
	if (change->order) {
		dsm_switch_request(&world->nodes[0].machine, (uint16_t)(*change->order - '0'),
				   world->now_ms);
		world->nodes[0].touched = true;
	}
}

static bool is_due(const struct world *world, const struct node *node)
{
	return node->reach && (node->touched ||
			       (node->machine.has_wake && node->machine.wake_ms <= world->now_ms));
}

/* Step the nodes until all are idle, and return the earliest wake time. */
static uint64_t run_nodes(struct world *world)
{
	uint64_t next_ms = UINT64_MAX;
	unsigned int steps = 0;

	for (size_t i = 0; i < NODES;) {
		if (!is_due(world, &world->nodes[i])) {
			i++;
			continue;
		}
		assert_true(++steps < 100);
		step(world, &world->nodes[i]);
		i = 0;
	}
	for (size_t i = 0; i < NODES; i++)
		if (world->nodes[i].machine.has_wake)
			next_ms = MIN_OF(next_ms, world->nodes[i].machine.wake_ms);
	return next_ms;
}

static void simulate(struct world *world)
{
	const struct row *row = world->row;
	const uint64_t end_ms = EPOCH_MS + (row->until_ms ? row->until_ms : DAY_MS);
	size_t done = 0;

	for (world->now_ms = EPOCH_MS; world->now_ms < end_ms;) {
		const bool more = done < ARRAY_SIZE(row->changes) &&
				  (done == 0 || row->changes[done].at_ms > 0);
		const uint64_t change_ms = more ? EPOCH_MS + row->changes[done].at_ms : UINT64_MAX;
		uint64_t next_ms;

		if (change_ms == world->now_ms) {
			apply(world, &row->changes[done++]);
			continue;
		}
		if (world->late_ms == world->now_ms) {
			world->late_ms = 0;
			move(world, world->late_group, 'o', 's');
		}
		if (world->faulty && world->fail_at_ms == world->now_ms)
			world->nodes[0].touched = true;
		next_ms = run_nodes(world);
		if (world->faulty && world->fail_at_ms > world->now_ms)
			next_ms = MIN_OF(next_ms, world->fail_at_ms);
		next_ms = MIN_OF(next_ms, change_ms);
		world->now_ms = world->late_ms ? MIN_OF(next_ms, world->late_ms) : next_ms;
	}
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct world world = { .row = row };
	char yields[NODES + 1] = "";

	simulate(&world);
	if (row->commands)
		assert_string_equal(world.commands, row->commands);
	else /* any commands are acceptable, but they must stop */
		assert_true(world.last_ms - EPOCH_MS < 120000);
	for (size_t i = 0; i < NODES; i++)
		if (world.nodes[i].machine.yields)
			yields[strlen(yields)] = (char)('a' + i);
	assert_string_equal(yields, row->yields ? row->yields : "");
	assert_string_equal(world.results, row->results ? row->results : "");
}

static void set_target_port_groups_is_encoded(void **state)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	uint8_t data[SCSI_STPG_BYTES];

	memset(data, 0xff, sizeof(data));
	assert_int_equal(scsi_cdb_set_target_port_groups(cdb, data, 0x1234), 12);
	assert_memory_equal(cdb, "\xa4\x0a\0\0\0\0\0\0\0\x08\0\0", 12);
	assert_memory_equal(data, "\0\0\0\0\0\0\x12\x34", 8);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = { cmocka_unit_test(
		set_target_port_groups_is_encoded) };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 1].name = rows[i].name;
		tests[i + 1].test_func = check_row;
		tests[i + 1].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("dsm switch", tests, NULL, NULL);
}
