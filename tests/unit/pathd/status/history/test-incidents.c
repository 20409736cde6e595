/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which incidents result from a sequence of problems that is sampled once per second. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "base/array.h"
#include "status/history/incident-record.h"
#include "status/history/incidents.h"
#include "status/problem-json.h"
#include "util/json-members.h"

#define PHASES_MAX 5

struct sample {
	const char *json;
	size_t sessions_down;
	bool only_dropped;
	uint32_t stalled_session;
};

#define PROBLEM(kind, object, members) \
	"{'kind':'" kind "','object':'" object "','maps':['data']," members "}"

static const struct sample session_1 = {
	.json = PROBLEM("session", "1", "'sessions':[1]"),
	.sessions_down = 1,
};
static const struct sample portal_a = {
	.json = PROBLEM("portal", "a", "'sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample portal_b = {
	.json = PROBLEM("portal", "b", "'sessions':[3,4]"),
	.sessions_down = 2,
};
static const struct sample target = {
	.json = PROBLEM("target", "t", "'sessions':[1,2,3,4]"),
	.sessions_down = 4,
};
static const struct sample no_carrier = {
	.json = PROBLEM("interface", "eth2", "'cause':'no-carrier','sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample no_address = {
	.json = PROBLEM("interface", "eth2", "'cause':'address-removed','sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample slow_interface = {
	.json = PROBLEM("interface", "eth2", "'cause':'path-marginal','sessions':[1,2]"),
};
static const struct sample disabled_interface = {
	.json = PROBLEM("interface", "eth2", "'cause':'path-disabled','sessions':[1,2]"),
};
static const struct sample removed_map = {
	.json = PROBLEM("map", "removed", "'code':19,'manual':true"), /* ENODEV */
};
static const struct sample no_route = {
	/* ENETUNREACH */
	.json = PROBLEM("portal", "route", "'cause':'no-network','code':101,'sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample no_response = {
	.json = PROBLEM("portal", "a", "'cause':'timed-out','sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample no_response_b = {
	.json = PROBLEM("portal", "b", "'cause':'timed-out','sessions':[3]"),
	.sessions_down = 1,
};
static const struct sample no_response_for_other_map = {
	.json = "{'kind':'portal','object':'b','maps':['other'],'cause':'timed-out','sessions':[3]}",
	.sessions_down = 1,
};
static const struct sample silent_target = {
	.json = PROBLEM("target", "t", "'cause':'timed-out','sessions':[1,2,3,4]"),
	.sessions_down = 4,
};
static const struct sample refusing_target = {
	.json = PROBLEM("target", "t", "'cause':'connection-refused','sessions':[1,2,3,4]"),
	.sessions_down = 4,
};
static const struct sample rejecting_target = {
	.json = PROBLEM("target", "t", "'cause':'login-not-found','sessions':[1,2,3,4]"),
	.sessions_down = 4,
};
static const struct sample refusing_portal = {
	.json = PROBLEM("portal", "a",
			"'cause':'connection-refused','io':'stalled','sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample silent_portal_b = {
	.json = PROBLEM("portal", "b", "'cause':'timed-out','io':'stalled','sessions':[3,4]"),
	.sessions_down = 2,
};
static const struct sample queued = {
	.json = PROBLEM("target", "t", "'io':'stalled','sessions':[1]"),
	.sessions_down = 1,
};
static const struct sample last_session = {
	.json = PROBLEM("session", "1", "'cause':'timed-out','sessions':[1]"),
	.sessions_down = 1,
};
static const struct sample failing_session = {
	.json = PROBLEM("session", "1", "'io':'fails','sessions':[1]"),
	.sessions_down = 1,
};
static const struct sample failing_portal = {
	.json = PROBLEM("portal", "a", "'cause':'timed-out','io':'fails','sessions':[1,2]"),
	.sessions_down = 2,
};
static const struct sample not_ready = {
	.json = PROBLEM("map", "data", "'cause':'path-not-ready'"),
};
static const struct sample no_luns = {
	.json = PROBLEM("session", "1", "'sessions':[1]"),
};
static const struct sample no_luns_b = {
	.json = PROBLEM("portal", "b", "'cause':'path-not-ready','sessions':[3]"),
};
static const struct sample stalled = {
	.json = PROBLEM("map", "slow", "'io':'stalled'"),
};
static const struct sample one_full = {
	.json = PROBLEM("map", "data", "'io':'fails'"),
};
static const struct sample two_full = {
	.json = PROBLEM("map", "", "'io':'fails'"),
};
static const struct sample stall = {
	.json = PROBLEM("map", "stall", "'event':'io-stalled','io':'stalled'"),
};
static const struct sample other_map_stalls = {
	.json = "{'kind':'map','object':'other','maps':['other'],'event':'io-stalled','io':'stalled'}",
	.stalled_session = 1,
};
static const struct sample disk_stalls = {
	.json = "{'kind':'disk','object':'sdg','disks':['sdg'],'event':'io-stalled','io':'stalled',"
		"'sessions':[2]}",
};
static const struct sample errors = {
	.json = PROBLEM("map", "errors", "'event':'io-failed','io':'fails'"),
};
static const struct sample failed = {
	.json = PROBLEM("map", "failed", "'cause':'path-failed','io':'continues','sessions':[1]"),
};
static const struct sample marginal = {
	.json = PROBLEM("map", "marginal", "'cause':'path-marginal','sessions':[1]"),
};

static const struct sample old_drop = {
	.json = PROBLEM("session", "1", "'cause':'timed-out','sessions':[1],'since_us':5"),
	.sessions_down = 1,
	.only_dropped = true,
};
static const struct sample old_refusal = {
	.json = PROBLEM("portal", "a",
			"'cause':'connection-refused','sessions':[1,2],'since_us':5"),
	.sessions_down = 2,
};

static const struct sample old_other_portal = {
	.json = PROBLEM("portal", "b", "'cause':'connection-refused','sessions':[3],'since_us':8"),
	.sessions_down = 1,
};
static const struct sample timeout_after_10_s = {
	.json = PROBLEM("portal", "a", "'cause':'timed-out','sessions':[1,2],'since_us':10000000"),
	.sessions_down = 2,
};
static const struct sample timeout_after_31_s = {
	.json = PROBLEM("portal", "a", "'cause':'timed-out','sessions':[1,2],'since_us':31000000"),
	.sessions_down = 2,
};
static const struct sample small_mtu = {
	.json = PROBLEM("portal", "mtu", "'event':'large-transfers-fail','sessions':[1,2]"),
};
static const struct sample small_mtu_of_session_2 = {
	.json = PROBLEM("session", "2", "'event':'large-transfers-fail','sessions':[2]"),
};
static const struct sample failed_disk = {
	.json = "{'kind':'disk','object':'sdg','disks':['sdg'],'cause':'path-failed','sessions':[2]}",
};
static const struct sample resets = {
	.json = PROBLEM("portal", "resets", "'cause':'connection-flapping','sessions':[1,2]"),
};
static const struct sample fence = {
	.json = PROBLEM("node", "fence", "'code':128,'io':'fails'"), /* EKEYREVOKED */
};

#define STORED_PORTAL_A                                         \
	"{'id':1,'occurrences':1,'kind':'portal','object':'a'," \
	"'cause':'target-unresponsive','seen_us':9,'volumes':[{'name':'data'}]}"
#define STORED_STALL                                             \
	"{'id':1,'occurrences':1,'kind':'map','object':'stall'," \
	"'event':'io-stalled','seen_us':9,'volumes':[{'name':'data'}]}"

struct phase {
	const struct sample *problem; /* NULL: none */
	unsigned int until_s;
};

struct row {
	const char *name;
	const char *stored; /* the Incident that the previous daemon has left open, or NULL */
	struct phase phases[PHASES_MAX];
	struct phase others[PHASES_MAX]; /* of a second, simultaneous problem */
	const char *incidents; /* "OBJECT START-END OCCURRENCES; " in the order of their closing */
};

static const struct row rows[] = {
	{ .name = "a lasting problem is one incident",
	  .phases = { { &portal_a, 100 } },
	  .incidents = "a 0-100 1; " },
	{ .name = "a brief loss of sessions is an incident",
	  .phases = { { &portal_a, 1 } },
	  .incidents = "a 0-1 1; " },
	{ .name = "a harmless problem of 14 s is no incident",
	  .phases = { { &not_ready, 14 } },
	  .incidents = "" },
	{ .name = "a harmless problem of 16 s is an incident",
	  .phases = { { &not_ready, 16 } },
	  .incidents = "data 0-16 1; " },
	{ .name = "a stall is an incident",
	  .phases = { { &stalled, 3 } },
	  .incidents = "slow 0-3 1; " },
	{ .name = "a map that fails I/O in a single sample is no incident",
	  .phases = { { &one_full, 1 } },
	  .incidents = "" },
	{ .name = "a broader diagnosis replaces the first",
	  .phases = { { &session_1, 5 }, { &portal_a, 50 } },
	  .incidents = "a 0-50 1; " },
	{ .name = "a cause replaces a lack of responses",
	  .phases = { { &no_response, 5 }, { &no_carrier, 20 } },
	  .incidents = "eth2 0-20 1; " },
	{ .name = "disabling an interface does not replace its fault",
	  .phases = { { &slow_interface, 100 }, { &disabled_interface, 200 } },
	  .incidents = "eth2 0-100 1; eth2 100-200 1; " },
	{ .name = "disabling an interface does not explain a stall",
	  .phases = { { &stall, 10 }, { &disabled_interface, 50 } },
	  .incidents = "stall 0-10 1; eth2 10-50 1; " },
	{ .name = "removing a map does not explain its stall",
	  .phases = { { &stall, 10 }, { &removed_map, 50 } },
	  .incidents = "stall 0-10 1; removed 10-50 1; " },
	{ .name = "the wait for a login after the repair does not replace the cause",
	  .phases = { { &no_carrier, 20 }, { &no_response, 22 } },
	  .incidents = "eth2 0-22 1; " },
	{ .name = "the last session to recover does not replace the diagnosis",
	  .phases = { { &portal_a, 10 }, { &session_1, 14 }, { &not_ready, 16 } },
	  .incidents = "a 0-16 1; " },
	{ .name = "a last session that fails I/O continues the incident",
	  .phases = { { &portal_a, 100 }, { &failing_session, 110 } },
	  .incidents = "a 0-110 1; " },
	{ .name = "a last session with the same cause continues the incident for 30 s",
	  .phases = { { &no_response, 100 }, { &last_session, 200 } },
	  .incidents = "a 0-130 1; 1 130-200 1; " },
	{ .name = "a session that does not recover is a new incident",
	  .phases = { { &portal_a, 10 }, { &session_1, 50 } },
	  .incidents = "a 0-10 1; 1 10-50 1; " },
	{ .name = "a recurrence within a minute continues the incident",
	  .phases = { { &portal_a, 5 }, { NULL, 64 }, { &session_1, 65 }, { &portal_a, 70 } },
	  .incidents = "a 0-70 2; " },
	{ .name = "a later recurrence is a new incident",
	  .phases = { { &portal_a, 5 }, { NULL, 66 }, { &portal_a, 70 } },
	  .incidents = "a 0-5 1; a 66-70 1; " },
	{ .name = "another portal of the same maps is a new incident",
	  .phases = { { &portal_a, 5 }, { &portal_b, 8 } },
	  .incidents = "a 0-5 1; b 5-8 1; " },
	{ .name = "a brief outage during a long incident is recorded",
	  .phases = { { &portal_a, 100 }, { &target, 103 }, { &portal_a, 200 } },
	  .incidents = "t 100-103 1; a 0-200 2; " },
	{ .name = "a problem that spreads to more maps stays one incident",
	  .phases = { { &one_full, 100 }, { &two_full, 200 } },
	  .incidents = " 0-200 1; " },
	{ .name = "the last login error does not replace a removed address after its repair",
	  .phases = { { &no_address, 20 }, { &no_route, 22 } },
	  .incidents = "eth2 0-22 1; " },
	{ .name = "a series of resets continues the incident of its earlier losses",
	  .phases = { { &old_drop, 3 }, { NULL, 35 }, { &resets, 150 } },
	  .incidents = "resets 0-150 2; " },
	{ .name = "the last of several maps to recover does not replace the diagnosis",
	  .phases = { { &two_full, 100 }, { &one_full, 110 } },
	  .incidents = " 0-110 1; " },
	{ .name = "a stall and the path failure that explains it are one incident",
	  .phases = { { &stall, 100 } },
	  .others = { { NULL, 6 }, { &failed, 90 } },
	  .incidents = "failed 0-100 1; " },
	{ .name = "a stall of another map on the session of a failed path is no further incident",
	  .phases = { { &failed, 30 } },
	  .others = { { NULL, 2 }, { &other_map_stalls, 20 } },
	  .incidents = "failed 0-30 1; " },
	{ .name = "the stalls of a map and of a plain disk that begin together are one incident",
	  .phases = { { &stall, 8 }, { &no_response, 50 } },
	  .others = { { &disk_stalls, 8 } },
	  .incidents = "a 0-50 1; " },
	{ .name = "the stall of a plain disk joins the current stall of a map",
	  .phases = { { &stall, 8 }, { &no_response, 50 } },
	  .others = { { NULL, 2 }, { &disk_stalls, 8 } },
	  .incidents = "a 0-50 1; " },
	{ .name = "the stall of a plain disk does not continue the past stall of a map",
	  .phases = { { &stall, 8 }, { NULL, 12 }, { &disk_stalls, 20 } },
	  .incidents = "stall 0-8 1; sdg 12-20 1; " },
	{ .name = "a path that is marginal after the repair continues the incident",
	  .phases = { { &failed, 50 }, { &marginal, 110 } },
	  .incidents = "failed 0-110 1; " },
	{ .name = "sessions that return in turn as marginal continue a steady incident",
	  .phases = { { &small_mtu, 100 }, { &small_mtu_of_session_2, 120 } },
	  .others = { { NULL, 100 }, { &marginal, 150 } },
	  .incidents = "mtu 0-150 1; " },
	{ .name = "a steady fault does not explain that other paths are marginal",
	  .phases = { { &portal_b, 200 } },
	  .others = { { NULL, 100 }, { &marginal, 150 } },
	  .incidents = "marginal 100-150 1; b 0-200 1; " },
	{ .name = "an effect that outlasts its cause by 150 s is a new incident",
	  .phases = { { &failed, 10 }, { &marginal, 200 } },
	  .incidents = "failed 0-160 1; marginal 160-200 1; " },
	{ .name = "a portal that has long been down does not explain a stall",
	  .phases = { { &portal_a, 200 } },
	  .others = { { NULL, 100 }, { &stall, 120 } },
	  .incidents = "stall 100-120 1; a 0-200 1; " },
	{ .name = "a fault that has not stopped I/O does not explain errors",
	  .phases = { { &failed, 200 } },
	  .others = { { NULL, 10 }, { &errors, 70 } },
	  .incidents = "errors 10-70 1; failed 0-200 1; " },
	{ .name = "sessions that time out one after another are one incident",
	  .phases = { { &no_response, 14 }, { &target, 50 } },
	  .others = { { NULL, 4 }, { &no_response_b, 14 } },
	  .incidents = "t 0-50 1; " },
	{ .name = "a portal whose trouble began first but that times out last is no further incident",
	  .phases = { { &no_luns_b, 7 }, { &no_response_b, 8 }, { &silent_target, 50 } },
	  .others = { { NULL, 2 }, { &no_response, 8 } },
	  .incidents = "t 2-50 1; " },
	{ .name = "sessions of different maps that time out in turn are one incident",
	  .phases = { { &no_response, 14 }, { &target, 50 } },
	  .others = { { &no_response_for_other_map, 14 } },
	  .incidents = "t 0-50 1; " },
	{ .name = "an unrelated portal that times out at the same time is recorded",
	  .phases = { { &no_response, 50 } },
	  .others = { { &no_response_for_other_map, 40 } },
	  .incidents = "b 0-40 1; a 0-50 1; " },
	{ .name = "a second portal that times out briefly is recorded",
	  .phases = { { &no_response, 50 } },
	  .others = { { NULL, 4 }, { &no_response_b, 14 } },
	  .incidents = "b 4-14 1; a 0-50 1; " },
	{ .name = "two last portals continue the incident",
	  .phases = { { &silent_target, 40 }, { &last_session, 60 } },
	  .others = { { NULL, 40 }, { &no_response_b, 62 } },
	  .incidents = "t 0-62 1; " },
	{ .name = "a broader diagnosis continues the incident that was reported",
	  .phases = { { &no_luns, 6 }, { &silent_target, 40 } },
	  .others = { { NULL, 1 }, { &no_response_b, 6 } },
	  .incidents = "t 1-40 1; " },
	{ .name = "errors between a repair and the logins belong to the outage",
	  .phases = { { &no_carrier, 140 }, { &failing_portal, 145 } },
	  .incidents = "eth2 0-145 1; " },
	{ .name = "an outage whose error changes is one incident",
	  .phases = { { &refusing_target, 40 }, { &silent_target, 140 }, { &refusing_target, 180 } },
	  .incidents = "t 0-180 1; " },
	{ .name = "a brief error at the end does not replace the cause, which can then recur",
	  .phases = { { &refusing_target, 10 },
		      { &rejecting_target, 12 },
		      { NULL, 40 },
		      { &refusing_target, 60 } },
	  .incidents = "t 0-60 2; " },
	{ .name = "a lasting new error replaces the cause, and can then recur",
	  .phases = { { &refusing_target, 60 },
		      { &rejecting_target, 80 },
		      { NULL, 100 },
		      { &rejecting_target, 120 } },
	  .incidents = "t 0-120 2; " },
	{ .name = "the portal that enters the next phase first continues the outage",
	  .phases = { { &silent_target, 100 },
		      { &refusing_portal, 120 },
		      { &refusing_target, 180 } },
	  .incidents = "t 0-180 1; " },
	{ .name = "portals that leave a long silent phase at different times continue the outage",
	  .phases = { { &refusing_target, 10 },
		      { &silent_target, 130 },
		      { &refusing_portal, 138 },
		      { &refusing_target, 180 } },
	  .others = { { NULL, 130 }, { &silent_portal_b, 138 } },
	  .incidents = "t 0-180 1; " },
	{ .name = "sessions without a failed login continue the previous daemon's incident",
	  .stored = STORED_PORTAL_A,
	  .phases = { { &old_drop, 10 }, { &old_refusal, 50 } },
	  .incidents = "a 0-50 1; " },
	{ .name = "another portal does not continue the previous daemon's incident",
	  .stored = STORED_PORTAL_A,
	  .phases = { { &old_other_portal, 20 } },
	  .others = { { NULL, 5 }, { &old_refusal, 50 } },
	  .incidents = "b 0-20 1; a 0-50 1; " },
	{ .name = "a timeout soon after a restart explains the previous daemon's stall",
	  .stored = STORED_STALL,
	  .phases = { { NULL, 3 }, { &timeout_after_10_s, 50 } },
	  .incidents = "a 0-50 1; " },
	{ .name = "a later timeout does not explain the previous daemon's stall",
	  .stored = STORED_STALL,
	  .phases = { { NULL, 3 }, { &timeout_after_31_s, 50 } },
	  .incidents = "stall 0-0 1; a 3-50 1; " },
	{ .name = "a stored incident with a removed cause does not hide a new fault",
	  .stored = "{'id':1,'occurrences':1,'kind':'portal','object':'loss','cause':'packet-loss',"
		    "'seen_us':9,'volumes':[{'name':'data'}]}",
	  .phases = { { &no_response, 40 } },
	  .incidents = "loss 0-0 1; a 0-40 1; " },
	{ .name = "a disk whose probe fails before its session does joins the outage of its portal",
	  .phases = { { &last_session, 9 }, { &no_response, 30 } },
	  .others = { { NULL, 5 }, { &failed_disk, 9 } },
	  .incidents = "a 0-30 1; " },
	{ .name = "the repair of one of two faults is no outage of the target",
	  .phases = { { &no_carrier, 100 }, { &silent_target, 101 } },
	  .others = { { &silent_portal_b, 100 }, { NULL, 101 }, { &silent_portal_b, 110 } },
	  .incidents = "eth2 0-100 1; b 0-110 2; " },
	{ .name = "errors after queueing belong to the outage",
	  .phases = { { &queued, 30 }, { &errors, 90 } },
	  .incidents = "t 0-90 1; " },
	{ .name = "a stall continues the incident of brief path failures",
	  .phases = { { &failed, 3 }, { NULL, 30 }, { &stall, 60 } },
	  .incidents = "failed 0-60 1; " },
	{ .name = "a later fault does not explain earlier errors",
	  .phases = { { &errors, 60 } },
	  .others = { { NULL, 10 }, { &failed, 100 } },
	  .incidents = "errors 0-60 1; failed 10-100 1; " },
	{ .name = "a cable that is pulled later does not explain a deleted disk",
	  .phases = { { &failed, 3 }, { NULL, 10 }, { &no_carrier, 50 } },
	  .incidents = "failed 0-3 1; eth2 10-50 1; " },
	{ .name = "a pulled cable does not take over a path that has long been failed",
	  .phases = { { &failed, 100 }, { &no_carrier, 150 } },
	  .incidents = "failed 0-100 1; eth2 100-150 1; " },
	{ .name = "a pulled cable explains a path that has just failed",
	  .phases = { { &failed, 5 }, { &no_carrier, 50 } },
	  .incidents = "eth2 0-50 1; " },
	{ .name = "a fence does not explain earlier resets",
	  .phases = { { &resets, 100 } },
	  .others = { { NULL, 20 }, { &fence, 200 } },
	  .incidents = "resets 0-100 1; fence 20-200 1; " },
	{ .name = "a fence does not explain a brief loss of a session",
	  .phases = { { &old_drop, 1 }, { NULL, 10 }, { &fence, 100 } },
	  .incidents = "1 0-1 1; fence 10-100 1; " },
	{ .name = "a fence explains the errors that precede it",
	  .phases = { { &errors, 3 }, { &fence, 100 } },
	  .incidents = "fence 0-100 1; " },
};

#define START_MS 1000000

static void observe(void *owner, struct incident *incident)
{
}

static void on_changed(void *owner, struct incident *incident, enum incident_change change)
{
	if (change == INCIDENT_CLOSED)
		fprintf(owner, "%s %u-%u %u; ", incident->diagnosis->object,
			(unsigned int)(incident->start_ms - START_MS) / 1000,
			(unsigned int)(incident->end_ms - START_MS) / 1000, incident->occurrences);
}

static void free_data(void *data)
{
}

static const struct sample *problem_at(const struct phase *phases, unsigned int second)
{
	for (size_t i = 0; i < PHASES_MAX; i++)
		if (second < phases[i].until_s)
			return phases[i].problem;
	return NULL;
}

static void read_volumes(struct json_object *json, const char *member, struct problem_volumes *out)
{
	struct json_object *names = json_object_object_get(json, member);

	for (size_t i = 0; i < get_length(json, member); i++)
		problem_volumes_add(out,
				    json_object_get_string(json_object_array_get_idx(names, i)));
}

static struct problem *problem_of(const struct sample *sample)
{
	struct json_object *json = json_tokener_parse(sample->json);
	struct json_object *ids = json_object_object_get(json, "sessions");
	struct problem *problem = problem_read(json);

	problem->since_us = get_number(json, "since_us");
	problem->manual = json_object_get_boolean(json_object_object_get(json, "manual"));
	problem->sessions.count = get_length(json, "sessions");
	for (size_t i = 0; i < problem->sessions.count; i++)
		problem->sessions.ids[0] |=
			1U << json_object_get_int(json_object_array_get_idx(ids, i));
	problem->sessions.down = sample->sessions_down;
	problem->sessions.without_error = sample->only_dropped ? problem->sessions.count : 0;
	problem->stalled_session = sample->stalled_session;
	read_volumes(json, "maps", &problem->maps);
	read_volumes(json, "disks", &problem->disks);
	json_object_put(json);
	return problem;
}

static void inherit(struct incidents *incidents, const char *text)
{
	struct json_object *json = json_tokener_parse(text);
	struct stored_incident stored;

	stored_incident_read(json, &stored);
	incidents_inherit(incidents, problem_read(json), &stored, START_MS);
	json_object_put(json);
}

static void check_row(void **state)
{
	static const struct incident_ops ops = { observe, on_changed, free_data };
	const struct row *row = *state;
	char text[200] = "";
	struct incidents incidents = { .ops = &ops, .owner = fmemopen(text, sizeof(text), "w") };

	list_init(&incidents.all);
	if (row->stored)
		inherit(&incidents, row->stored);
	for (unsigned int second = 0; second < 300; second++) {
		const struct sample *samples[] = { problem_at(row->phases, second),
						   problem_at(row->others, second) };
		struct list problems;

		list_init(&problems);
		for (size_t i = 0; i < ARRAY_SIZE(samples); i++)
			if (samples[i])
				list_append(&problems, &problem_of(samples[i])->node);
		incidents_update(&incidents, &problems, START_MS + second * 1000);
	}
	fclose(incidents.owner);
	assert_true(list_empty(&incidents.all));
	assert_string_equal(text, row->incidents);
}

/* Adds a problem for each object from @first to @end - 1. */
static void add_problems(struct list *problems, const char *json, int first, int end)
{
	for (int i = first; i < end; i++) {
		struct problem *problem = problem_of(&(struct sample){ .json = json });

		snprintf(problem->object, sizeof(problem->object), "%d", i);
		list_append(problems, &problem->node);
	}
}

static size_t count_present(const struct incidents *incidents, enum problem_kind kind,
			    enum problem_io io)
{
	const struct incident *incident;
	size_t count = 0;

	list_for_each(incident, &incidents->all, node)
		count += incident->now && incident->now->kind == kind && incident->now->io == io;
	return count;
}

static void ignore_change(void *owner, struct incident *incident, enum incident_change change)
{
}

static void thousands_of_problems_neither_end_incidents_nor_hide_other_faults(void **state)
{
	static const struct incident_ops ops = { observe, ignore_change, free_data };
	struct incidents incidents = { .ops = &ops };
	struct list problems;

	list_init(&incidents.all);
	list_init(&problems);
	add_problems(&problems, "{'kind':'map'}", 2000, 4000);
	incidents_update(&incidents, &problems, START_MS);
	assert_int_equal(list_count(&incidents.all), INCIDENTS_PER_KIND_MAX);

	add_problems(&problems, "{'kind':'map'}", 0, 4000);
	add_problems(&problems, "{'kind':'map','io':'fails'}", 4000, 5000);
	add_problems(&problems, "{'kind':'portal'}", 0, 1);
	incidents_update(&incidents, &problems, START_MS + 1000);
	assert_int_equal(count_present(&incidents, PROBLEM_MAP, PROBLEM_IO_UNKNOWN),
			 INCIDENTS_PER_KIND_MAX);
	assert_int_equal(count_present(&incidents, PROBLEM_MAP, PROBLEM_IO_FAILS),
			 INCIDENTS_PER_KIND_MAX);
	assert_int_equal(count_present(&incidents, PROBLEM_PORTAL, PROBLEM_IO_UNKNOWN), 1);
	assert_string_equal(list_first(&incidents.all, struct incident, node)->now->object, "2000");
	incidents_clear(&incidents);
}

static void outage_is_blamed_for_a_wait_that_outlasts_it(void **state)
{
	static const struct incident_ops ops = { observe, ignore_change, free_data };
	struct incidents incidents = { .ops = &ops };
	struct incident_effect wait = { INCIDENT_WAITS, 10000 };
	const struct incident *outage;
	struct list problems;

	list_init(&incidents.all);
	list_init(&problems);
	for (unsigned int second = 0; second <= 30; second++) {
		if (second <= 20)
			list_append(&problems, &problem_of(&queued)->node);
		incidents_update(&incidents, &problems, START_MS + second * 1000);
	}
	outage = list_first(&incidents.all, struct incident, node);
	assert_int_equal(incident_blame(&incidents, outage, wait), BLAME_STOPS_IO);
	wait.wait_ms--;
	assert_int_equal(incident_blame(&incidents, outage, wait), BLAME_NONE);
	incidents_clear(&incidents);
}

static void diagnosis_keeps_the_most_maps_while_they_recover_in_turn(void **state)
{
	static const struct incident_ops ops = { observe, ignore_change, free_data };
	static const struct sample samples[] = {
		{ .json = "{'kind':'map','object':'','maps':['a','b'],'io':'fails'}" },
		{ .json = "{'kind':'map','object':'','maps':['a','b','c'],'io':'fails'}" },
		{ .json = "{'kind':'map','object':'','maps':['b','c'],'io':'fails'}" },
	};
	struct incidents incidents = { .ops = &ops };
	struct list problems;

	list_init(&incidents.all);
	list_init(&problems);
	for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
		list_append(&problems, &problem_of(&samples[i])->node);
		incidents_update(&incidents, &problems, START_MS + i * 5000);
	}
	assert_int_equal(list_count(&incidents.all), 1);
	assert_int_equal(list_first(&incidents.all, struct incident, node)->diagnosis->maps.count,
			 3);
	incidents_clear(&incidents);
}

static void steps_of_enabling_an_interface_do_not_replace_the_diagnosis(void **state)
{
	static const struct incident_ops ops = { observe, ignore_change, free_data };
	static const struct sample down = {
		.json = PROBLEM("interface", "eth2", "'cause':'interface-down','sessions':[1,2]"),
		.sessions_down = 2,
	};
	static const struct sample without_route = {
		.json = PROBLEM("interface", "eth2",
				"'cause':'no-network','code':101,'sessions':[1,2]"),
		.sessions_down = 2,
	};
	const struct sample *const samples[] = { &down, &down, &no_carrier, &without_route };
	struct incidents incidents = { .ops = &ops };
	const struct incident *incident;
	struct list problems;

	list_init(&incidents.all);
	list_init(&problems);
	for (size_t i = 0; i < ARRAY_SIZE(samples); i++) {
		list_append(&problems, &problem_of(samples[i])->node);
		incidents_update(&incidents, &problems, START_MS + i * 2000);
	}
	assert_int_equal(list_count(&incidents.all), 1);
	incident = list_first(&incidents.all, struct incident, node);
	assert_int_equal(incident->diagnosis->cause->cause, CAUSE_INTERFACE_DOWN);
	incidents_clear(&incidents);
}

static void marginal_path_belongs_to_the_incident_of_its_failures(void **state)
{
	static const struct incident_ops ops = { observe, ignore_change, free_data };
	struct incidents incidents = { .ops = &ops };
	struct problem *between_failures = problem_of(&marginal);
	struct list problems;

	list_init(&incidents.all);
	list_init(&problems);
	for (uint64_t second = 0; second < 40; second++) {
		list_append(&problems, &problem_of(second < 20 ? &failed : &marginal)->node);
		incidents_update(&incidents, &problems, START_MS + second * 1000);
	}
	assert_int_equal(list_count(&incidents.all), 1);
	assert_non_null(incidents_find(&incidents, between_failures));
	incidents_update(&incidents, &problems, START_MS + 40000);
	assert_int_equal(list_count(&incidents.all), 1);
	assert_null(incidents_find(&incidents, between_failures));
	problem_put(between_failures);
	incidents_clear(&incidents);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5] = {
		[ARRAY_SIZE(rows) +
		 4] = cmocka_unit_test(steps_of_enabling_an_interface_do_not_replace_the_diagnosis),
		[ARRAY_SIZE(rows) + 3] =
			cmocka_unit_test(marginal_path_belongs_to_the_incident_of_its_failures),
		[ARRAY_SIZE(rows) + 2] =
			cmocka_unit_test(diagnosis_keeps_the_most_maps_while_they_recover_in_turn),
		[ARRAY_SIZE(rows) + 1] =
			cmocka_unit_test(outage_is_blamed_for_a_wait_that_outlasts_it),
		[ARRAY_SIZE(rows)] = cmocka_unit_test(
			thousands_of_problems_neither_end_incidents_nor_hide_other_faults),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i].name = rows[i].name;
		tests[i].test_func = check_row;
		tests[i].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("incidents", tests, NULL, NULL);
}
