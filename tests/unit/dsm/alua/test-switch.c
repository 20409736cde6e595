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
 * @lun: ALUA state per group: o optimized, n non-optimized, s standby, u unavailable, t
 *   transitioning
 * @responses: to the next commands, followed by g: g GOOD, l GOOD with a slow transition, i GOOD
 *   but ignored, a unit attention, r refused, x lost, y executed but response lost, z like y and
 *   all paths of the node fail
 */
struct change {
	uint32_t at_ms;
	const char *nodes[NODES];
	const char *lun;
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
	uint32_t failback_delay_ms;
};

#define PREF(group) .preferred = (group) + 1
#define AT(ms, ...)                        \
	{                                  \
		.at_ms = (ms), __VA_ARGS__ \
	}
#define START(reach, states) AT(0, { reach }, states)

static const struct row rows[] = {
	{ .name = "no switch while a path is active", { START("rr-", "oss") }, "", PREF(1) },
	{ .name = "no switch while a non-optimized path is usable",
	  { START("rr-", "ons"), AT(1000, { "-r-" }) },
	  "" },
	{ .name = "failover if only a standby path is left",
	  { START("rr-", "oss"), AT(1000, { "-r-" }) },
	  "3000:a>1" },
	{ .name = "no switch if the connection recovers in time",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(2999, { "rr-" }) },
	  "" },
	{ .name = "implicit ALUA doubles the failover delay",
	  { START("rr-", "oss"), AT(1000, { "-r-" }) },
	  "5000:a>1",
	  .implicit = true },
	{ .name = "no switch if the LUN fails over implicitly in time",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(4999, .lun = "sos") },
	  "",
	  .implicit = true },
	{ .name = "no automatic switch in manual mode",
	  { START("-r-", "oss") },
	  "",
	  .manual = true },
	{ .name = "preferred group is activated if no group is active",
	  { START("rr-", "sss") },
	  "2000:a>1",
	  PREF(1) },
	{ .name = "administrator's preferred group takes precedence over the target's",
	  { START("wr-", "sss") },
	  "2000:a>0",
	  PREF(1) },
	{ .name = "group of a marginal path is chosen last",
	  { START("mr-", "sss") },
	  "2000:a>1",
	  PREF(0) },
	{ .name = "unavailable group is never activated", { START("-r-", "ous") }, "" },
	{ .name = "no switch without a registered key, as when fenced",
	  { START("cc-", "sss") },
	  "" },
	{ .name = "failover waits for the probe of an active path",
	  { START("rr-", "oss"), AT(1000, { "cr-" }), AT(15999, { "rr-" }) },
	  "" },
	{ .name = "wait for the probe of an active path expires after 15 s",
	  { START("rr-", "oss"), AT(1000, { "cr-" }) },
	  "16000:a>1" },
	{ .name = "startup: no switch if the active path appears within 15 s",
	  { START("-r-", "oss"), AT(14999, { "rr-" }) },
	  "",
	  .awaited = true },
	{ .name = "startup: failover after 15 s if the active path does not appear",
	  { START("-r-", "oss") },
	  "15000:a>1",
	  .awaited = true },
	{ .name = "total outage: no switch if the active path recovers shortly after the standby path",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }), AT(91999, { "rr-" }) },
	  "" },
	{ .name = "total outage: no switch while the active path is being probed",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "cr-" }), AT(104999, { "rr-" }) },
	  "" },
	{ .name = "total outage: no switch while the LUN is transitioning",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }, "tss"),
	    AT(120000, { "rr-" }, "oss") },
	  "" },
	{ .name = "total outage: failover if only the standby path recovers",
	  { START("rr-", "oss"), AT(1000, { "---" }), AT(90000, { "-r-" }) },
	  "92000:a>1" },
	{ .name = "no switch if an unfenced node registers on the standby path first",
	  { START("cc-", "oss"), AT(90000, { "cr-" }), AT(91000, { "rr-" }) },
	  "" },
	{ .name = "revalidation of the standby path does not delay the failover",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(2000, { "-c-" }), AT(2500, { "-r-" }) },
	  "3000:a>1" },
	{ .name = "failover waits for the write drain",
	  { START("rr-", "oss"), AT(1000, { "-r-" }, .hold = true), AT(90000, .release = true) },
	  "90000:a>1" },
	{ .name = "no switch during a transition",
	  { START("rr-", "tst"), AT(59000, .lun = "oss") },
	  "" },
	{ .name = "failover if a transition never completes",
	  { START("-r-", "tss") },
	  "60000:a>1",
	  .until_ms = 61000 },

	{ .name = "GOOD followed by a slow transition is not repeated",
	  { AT(0, { "-rr" }, "oss", "l") },
	  "2000:a>1" },
	{ .name = "GOOD without a state change is retried",
	  { AT(0, { "-r-" }, "oss", "i") },
	  "2000:a>1 8000:a>1" },
	{ .name = "unit attention is retried immediately",
	  { AT(0, { "-rr" }, "oss", "aa") },
	  "2000:a>1 2000:a>1 2000:a>1" },
	{ .name = "endless unit attentions are treated as a rejection",
	  { AT(0, { "-r-" }, "oss", "aaaaaaaa") },
	  "2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 2000:a>1 4000:a>1" },
	{ .name = "next group is tried after a rejection",
	  { AT(0, { "-rr" }, "oss", "r") },
	  "2000:a>1 4000:a>2" },
	{ .name = "repeated rejections back off up to a limit",
	  { AT(0, { "-r-" }, "oss", "rrrrrr") },
	  "2000:a>1 4000:a>1 8000:a>1 16000:a>1 32000:a>1 64000:a>1 96000:a>1" },
	{ .name = "lost command is retried", { AT(0, { "-r-" }, "oss", "x") }, "2000:a>1 4000:a>1" },
	{ .name = "executed command with a lost response is not retried",
	  { AT(0, { "-rr" }, "oss", "y") },
	  "2000:a>1" },

	{ .name = "failback to the target's preferred group",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0",
	  PREF(0) },
	{ .name = "failback waits for failback-delay",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1 24000:a>0",
	  PREF(0),
	  .failback_delay_ms = 15000 },
	{ .name = "failback to the administrator's preferred group",
	  { START("wr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "wr-" }) },
	  "3000:a>1 19000:a>0" },
	{ .name = "failback after a failover whose response was lost with the connection",
	  { START("rr-", "oss"), AT(1000, { "-r-" }, .responses = "z"), AT(4000, { "-r-" }),
	    AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0",
	  PREF(0) },
	{ .name = "no failback if no group is preferred",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1" },
	{ .name = "no failback if failback is manual",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1",
	  PREF(0),
	  .no_failback = true },
	{ .name = "no failback to a marginal path",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "mr-" }) },
	  "3000:a>1",
	  PREF(0) },
	{ .name = "failback delay restarts if the path fails again",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }), AT(18999, { "-r-" }),
	    AT(20000, { "rr-" }) },
	  "3000:a>1 30000:a>0",
	  PREF(0) },
	{ .name = "no failback after a switch by another initiator",
	  { START("rr-", "oss"), AT(1000, .lun = "sos") },
	  "",
	  PREF(0) },
	{ .name = "no failback if another initiator switches after the failover",
	  { START("rrr", "oss"), AT(1000, { "-rr" }), AT(8000, .lun = "sso"), AT(9000, { "rrr" }) },
	  "3000:a>1",
	  PREF(0) },
	{ .name = "rejected failback is abandoned",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(9000, { "rr-" }, .responses = "rrrr") },
	  "3000:a>1 19000:a>0 21000:a>0 25000:a>0",
	  PREF(0) },

	{ .name = "one node has no path to the preferred group: the other follows",
	  { AT(0, { "rr-", "-r-" }, "oss") },
	  "2000:b>1",
	  PREF(0) },
	{ .name = "only one of two nodes regains the preferred group: one failback, which is undone",
	  { AT(0, { "rr-", "rr-" }, "oss"), AT(1000, { "-r-", "-r-" }), AT(9000, { "rr-" }) },
	  "3000:a>1 19000:a>0 21000:b>1",
	  PREF(0) },
	{ .name = "failback persists once both nodes reach the preferred group",
	  { AT(0, { "rr-", "rr-" }, "oss"), AT(1000, { "-r-", "-r-" }), AT(9000, { "rr-" }),
	    AT(50000, { NULL, "rr-" }) },
	  "3000:a>1 19000:a>0 21000:b>1 60000:b>0",
	  PREF(0) },
	{ .name = "no switch if two nodes prefer different groups",
	  { AT(0, { "wr-", "rw-" }, "oss") },
	  "" },
	{ .name = "no common group: the node that had the active group keeps it",
	  { AT(0, { "r--", "-r-" }, "oss") },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0",
	  "b" },
	{ .name = "three nodes without a common group: one yields",
	  { AT(0, { "rr-", "-rr", "r-r" }, "oss") },
	  NULL,
	  "b" },
	{ .name = "node that yielded switches once no group is active",
	  { AT(0, { "r--", "-r-" }, "oss"), AT(100000, { "---" }, "uss") },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0 100000:b>1" },
	{ .name = "restart of the yielding node causes only one more round of switches",
	  { AT(0, { "r--", "-r-" }, "oss"), AT(1000000, .restart = true) },
	  "2000:b>1 4000:a>0 8000:b>1 12000:a>0 20000:b>1 28000:a>0 "
	  "1002000:b>1 1004000:a>0 1008000:b>1 1012000:a>0 1020000:b>1 1028000:a>0",
	  "b" },
	{ .name = "old switches by another initiator do not make the node yield",
	  { START("r--", "sos"), AT(700000, .lun = "sos"), AT(1400000, .lun = "sos"),
	    AT(2100000, .lun = "sos") },
	  "2000:a>0 702000:a>0 1402000:a>0 2102000:a>0" },
	{ .name = "alternating path failures are not mistaken for a competing node",
	  { START("rr-", "oss"), AT(1000, { "-r-" }), AT(10000, { "r--" }), AT(20000, { "-r-" }),
	    AT(30000, { "r--" }), AT(40000, { "-r-" }) },
	  "3000:a>1 12000:a>0 22000:a>1 32000:a>0 42000:a>1" },

	{ .name = "LUN that fails in every active group: switches back off up to a limit",
	  { AT(0, { "rr-" }, "oss", .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 133000:a>0 261000:a>1 "
	  "517000:a>0 817000:a>1 1117000:a>0",
	  .until_ms = 1200000 },
	{ .name = "backoff is reset after a minute without failures",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(69500, .faulty = ""),
	    AT(128000, .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 131000:a>0 134000:a>1",
	  .until_ms = 135000 },
	{ .name = "backoff is not reset before a minute has passed",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(69500, .faulty = ""),
	    AT(127999, .faulty = "01") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 69000:a>1 133000:a>0",
	  .until_ms = 200000 },
	{ .name = "manual switch skips and resets the backoff",
	  { AT(0, { "rr-" }, "oss", .faulty = "01"), AT(40000, .order = "1") },
	  "3000:a>1 6000:a>0 9000:a>1 13000:a>0 21000:a>1 37000:a>0 40000:a>1 43000:a>0",
	  .results = "s",
	  .until_ms = 44000 },
	{ .name = "LUN fails only in the preferred group: failbacks back off, failovers do not",
	  { AT(0, { "rr-" }, "oss", .faulty = "0") },
	  "3000:a>1 13000:a>0 16000:a>1 26000:a>0 29000:a>1 49000:a>0 52000:a>1 92000:a>0 95000:a>1 "
	  "175000:a>0 178000:a>1",
	  PREF(0),
	  .until_ms = 300000 },

	{ .name = "manual switch is not undone by failback",
	  { START("rr-", "ons"), AT(500, .order = "1") },
	  "500:a>1",
	  .results = "s",
	  PREF(0) },
	{ .name = "manual switch works in manual mode",
	  { START("-r-", "oss"), AT(500, .order = "1") },
	  "500:a>1",
	  .results = "s",
	  .manual = true },
	{ .name = "manual switch to the active group is a no-op",
	  { START("rr-", "oss"), AT(500, .order = "0") },
	  "",
	  .results = "u" },
	{ .name = "rejected manual switch is not retried",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "r") },
	  "500:a>1",
	  .results = "f" },
	{ .name = "manual switch with a lost response succeeds once RTPG confirms it",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "z"), AT(15000, { "r--" }) },
	  "500:a>1",
	  .results = "s",
	  .manual = true },
	{ .name = "manual switch with a lost response fails if no path recovers",
	  { START("rr-", "oss"), AT(500, .order = "1", .responses = "z") },
	  "500:a>1",
	  .results = "f",
	  .until_ms = 15501 },
	{ .name = "manual switch without a usable path is abandoned",
	  { START("rc-", "oss"), AT(500, .order = "1") },
	  "",
	  .results = "g" },
	{ .name = "manual switch waits a limited time for the write drain",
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
	char lun[GROUPS];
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
	memcpy(node->known, world->lun, GROUPS);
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
		if (world->lun[i] != 'u')
			world->lun[i] = i == group ? own : others;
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
	return world->faulty && strchr(world->faulty, '0' + group) && world->lun[group] == 'o' &&
	       world->now_ms >= world->fail_at_ms;
}

static void step(struct world *world, struct node *node)
{
	const struct row *row = world->row;
	const struct dsm_switch_report report = {
		.active = memchr(node->known, 'o', GROUPS) || memchr(node->known, 'n', GROUPS),
		.transition = memchr(node->known, 't', GROUPS),
	};
	struct dsm_switch_path paths[GROUPS];
	const struct dsm_switch_view view = {
		.now_ms = world->now_ms,
		.paths = paths,
		.count = GROUPS,
		.report = node->looked ? &report : NULL,
		.delay_ms = 2000,
		.automatic = !row->manual,
		.failback = !row->no_failback,
		.failback_delay_ms = row->failback_delay_ms,
		.implicit = row->implicit,
		.scan_pending = row->awaited,
		.held = world->held,
	};
	uint32_t todo;

	for (uint16_t i = 0; i < GROUPS; i++)
		paths[i] = (struct dsm_switch_path){
			.id = i + 1U,
			.group_id = i,
			.state = state_of(node->known[i]),
			.readiness = node->reach[i] == '-' || is_failing(world, i)
					     ? DSM_SWITCH_UNUSABLE
				     : node->reach[i] == 'c' ? DSM_SWITCH_PENDING
							     : DSM_SWITCH_READY,
			.marginal = node->reach[i] == 'm',
			.admin_preferred = node->reach[i] == 'w',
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
	if (change->lun)
		memcpy(world->lun, change->lun, GROUPS);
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
