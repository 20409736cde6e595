/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for the control methods: their replies and the manager calls that they make. */
#include <errno.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/cause.h"

#include "control/call.h"
#include "control/control.h"
#include "control/server.h"
#include "config/config.h"

#include "control-fixture.h"
#include "control/interface.h"
#include "control/varlink-idl.h"

/* ---- the method table matches the interface description ---- */

static void method_table_matches_interface(void **state)
{
	struct fixture *fixture = *state;
	const struct idl_method *description;
	const struct method *method;

	for (size_t i = 0; (description = idl_method_at(fixture->idl, i)); i++) {
		method = method_find(description->name);
		if (!method)
			fail_msg("%s is in the interface description but not in the method table",
				 description->name);
		if (method->read != description->marked_read)
			fail_msg("%s is read-only in only one of the interface description and the "
				 "method table",
				 description->name);
	}
	for (size_t i = 0; (method = method_at(i)); i++)
		if (!idl_method_find(fixture->idl, method->name))
			fail_msg("%s is missing from the interface description", method->name);
}

/* ---- queries ---- */

struct query {
	const char *method;
	const char *parameters;
	const char *path; /* JSON pointer into the reply */
	const char *text;
};

static const struct query queries[] = {
	{ "GetStatus", NULL, "/parameters/state", "degraded" },
	{ "GetStatus", NULL, "/parameters/problems/0/what", "map data" },
	{ "GetStatus", NULL, "/parameters/conditions/0/event", "lun-skipped" },
	{ "GetStatus", NULL, "/parameters/conditions/0/count", "1" },
	{ "GetStatus", NULL, "/parameters/counts/control_clients", "1" },
	{ "GetStatus", NULL, "/parameters/plane_reason", "asked for" },
	{ "GetStatus", NULL, "/parameters/ignored_options", "adopt" },
	{ "GetVersion", NULL, "/parameters/interface", "org.pathd" },
	{ "ListPortals", NULL, "/parameters/portals/0/name", "127.0.0.1:3260" },
	{ "ListTargets", NULL, "/parameters/targets/0/name", "iqn.2026-01.org.example:vol0" },
	{ "ListTargets", "{\"target\":\"iqn.x\"}", "/error", "org.pathd.NotFound" },
	{ "ListSessions", NULL, "/parameters/sessions/1/id", "1" },
	{ "GetSession", "{\"session\":1}", "/parameters/session/id", "1" },
	{ "GetSession", "{\"session\":1}", "/parameters/paths/0/session", "1" },
	{ "GetSession", "{\"session\":9}", "/error", "org.pathd.NotFound" },
	{ "GetSession", "{\"session\":8192}", "/parameters/allowed", "0 to 8191" },
	{ "ListPersistent", NULL, "/parameters/records/0/target", "iqn.2026-01.org.example:vol0" },
	{ "ListIncidents", NULL, "/parameters/incidents/0/id", "1" },
	{ "ListOpenIncidents", NULL, "/parameters/incidents/0/id", "1" },
	{ "ListVolumes", NULL, "/parameters/volumes/0/name", "data" },
	{ "ListVolumes", "{\"volume\":\"nobody\"}", "/error", "org.pathd.NotFound" },
	{ "ListMaps", NULL, "/parameters/maps/0/name", "data" },
	{ "GetMap", "{\"map\":\"data\"}", "/parameters/map/name", "data" },
	{ "GetMap", "{\"map\":\"data\"}", "/parameters/paths/1/session", "1" },
	{ "GetMap", "{\"map\":\"nobody\"}", "/parameters/reason", "there is no map nobody" },
	{ "ListPaths", "{\"session\":1}", "/parameters/paths/0/session", "1" },
	{ "ListPaths", "{\"latency\":true}", "/parameters/paths/0/name", "timed" },
	{ "ListPaths", "{\"map\":\"nobody\"}", "/error", "org.pathd.NotFound" },
	{ "ListAbsentMaps", NULL, "/parameters/maps/0/name", "mpath7" },
	{ "ListRequiredMaps", NULL, "/parameters/maps/0/name", "data" },
	{ "ListPolicies", NULL, "/parameters/policies/0/number", "1" },
	{ "GetNode", NULL, "/parameters/source", "stored" },
	{ "GetNode", NULL, "/parameters/cluster_id", "aabbccccbbaa" },
	{ "GetNode", NULL, "/parameters/node_id", "1" },
	{ "GetNode", NULL, "/parameters/key", "aabbccccbbaa0001" },
	{ "GetNode", NULL, "/parameters/ids_source", "stored" },
	{ "ListReservations", "{\"map\":\"data\"}", "/parameters/reservations/0/map", "data" },
	{ "ListReservations", NULL, "/parameters/deleted/0", "gone" },
	{ "FindMapUser", "{\"map\":\"data\"}", "/parameters/search", "7" },
	{ "FindMapUser", "{\"map\":\"data\",\"search\":7}", "/parameters/user", "mounted" },
	{ "FindMapUser", "{\"map\":\"nobody\"}", "/error", "org.pathd.NotFound" },
	{ "ListReservations", "{\"map\":\"nobody\"}", "/error", "org.pathd.NotFound" },
	{ "GetStats", "{\"map\":\"data\"}", "/parameters/maps/0/map", "data" },
	{ "GetStats", "{\"map\":\"nobody\"}", "/error", "org.pathd.NotFound" },
	{ "Reload", NULL, "/error", "org.pathd.NotSupported" },
	{ "Subscribe", NULL, "/error", "org.varlink.service.ExpectedMore" },
	{ "GetMap", NULL, "/error", "org.varlink.service.InvalidParameter" },
	{ "GetMap", NULL, "/parameters/parameter", "map" },
};

static void queries_return_expected_values(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	for (size_t i = 0; i < ARRAY_SIZE(queries); i++) {
		const struct query *row = &queries[i];
		struct json_object *reply = fixture_request(fixture, fd, row->method,
							    row->parameters);

		if (strcmp(reply_text(reply, row->path), row->text) != 0)
			fail_msg("%s %s: %s is \"%s\", expected \"%s\"", row->method,
				 row->parameters ? row->parameters : "", row->path,
				 reply_text(reply, row->path), row->text);
		json_object_put(reply);
	}
	close(fd);
}

/* ---- commands ---- */

enum end { NOW, LATER };

struct command {
	const char *method;
	const char *parameters;
	const char *requested; /* expected manager call; NULL: rejected before any call */
	enum end end;
	const char *path; /* if rejected: JSON pointer to the expected text */
	const char *text;
};

#define T "\"target\":\"iqn.a\""

static const struct command commands[] = {
	{ "AddPortal", "{\"portal\":\"10.0.0.1\",\"volatile\":true}",
	  "portal_add 10.0.0.1 auth=-1 user=- secret=0 volatile=1", LATER, NULL, NULL },
	{ "AddPortal",
	  "{\"portal\":\"10.0.0.1\",\"options\":{\"auth\":\"chap\",\"user\":\"u\","
	  "\"secret\":\"twelve bytes\"}}",
	  "portal_add 10.0.0.1 auth=1 user=u secret=12 volatile=0", LATER, NULL, NULL },
	{ "RemovePortal", "{\"portal\":\"10.0.0.1\"}", "portal_remove 10.0.0.1", LATER, NULL,
	  NULL },
	{ "RefreshPortals", NULL, "portal_refresh -", LATER, NULL, NULL },
	{ "PingPortal", "{\"portal\":\"10.0.0.1\",\"from\":\"eth1\"}", "ping 10.0.0.1 from=eth1",
	  NOW, NULL, NULL },
	{ "AddIpsec", "{\"portal\":\"a\",\"key\":\"0123456789abcdef\"}",
	  "ipsec_add a key=16 force=0", LATER, NULL, NULL },
	{ "RemoveIpsec", "{\"portal\":\"a\",\"force\":true}", "ipsec_remove a force=1", LATER, NULL,
	  NULL },
	{ "AddIsnsServer", "{\"server\":\"a\",\"volatile\":true}", "isns_add a volatile=1", LATER,
	  NULL, NULL },
	{ "RemoveIsnsServer", "{\"server\":\"a\"}", "isns_remove a", LATER, NULL, NULL },
	{ "RefreshIsnsServers", NULL, "isns_refresh -", LATER, NULL, NULL },
	{ "Discover",
	  "{\"portal\":\"10.0.0.1\",\"options\":{\"auth\":\"chap\",\"secret\":\"twelve bytes\"}}",
	  "discover 10.0.0.1 auth=1", LATER, NULL, NULL },
	{ "AddTarget", "{" T ",\"portals\":[\"10.0.0.1,2\",\"10.0.0.2\"]}",
	  "target_add iqn.a 2 10.0.0.1,2", LATER, NULL, NULL },
	{ "RemoveTarget", "{" T "}", "target_remove iqn.a", LATER, NULL, NULL },
	{ "Login", "{" T "}",
	  "login iqn.a portals=0 first=- persistent=0 only=0 sessions=0 header=-1 data=-1 auth=-1 "
	  "user=- secret= target_user=- target_secret= t2w=0/0 from=0/-",
	  LATER, NULL, NULL },
	{ "Login",
	  "{" T
	  ",\"portals\":[\"p\"],\"persistent_only\":true,\"options\":{\"auth\":\"mutual_chap\","
	  "\"user\":\"u\",\"secret\":\"initiator-sec\",\"target_user\":\"t\","
	  "\"target_secret\":\"target-secret\",\"header_digest\":\"crc32c\","
	  "\"data_digest\":\"prefer_none\",\"time2wait_s\":0,\"sessions\":2},\"from\":[\"eth0\",\"all\"]}",
	  "login iqn.a portals=1 first=p persistent=1 only=1 sessions=2 header=3 data=1 auth=2 "
	  "user=u secret=initiator-sec target_user=t target_secret=target-secret t2w=1/0 from=2/eth0",
	  LATER, NULL, NULL },
	{ "Login", "{" T ",\"portals\":[\"p\"],\"no_discovery\":true}",
	  "login iqn.a portals=1 first=p persistent=0 only=0 sessions=0 header=-1 data=-1 auth=-1 "
	  "user=- secret= target_user=- target_secret= t2w=0/0 from=0/- unlisted",
	  LATER, NULL, NULL },
	{ "Login", "{" T ",\"options\":{\"auth\":\"chap\"}}", NULL, NOW, "/parameters/parameter",
	  "options.secret" },
	{ "Login", "{" T ",\"options\":{\"user\":\"u\"}}", NULL, NOW, "/parameters/parameter",
	  "options.auth" },
	{ "Login", "{" T ",\"options\":{\"auth\":\"chap\",\"secret\":\"too short\"}}", NULL, NOW,
	  "/parameters/parameter", "options.secret" },
	{ "Login",
	  "{" T ",\"options\":{\"auth\":\"chap\",\"secret\":\"twelve bytes\","
	  "\"target_secret\":\"twelve bytes\"}}",
	  NULL, NOW, "/parameters/parameter", "options.auth" },
	{ "Login", "{" T ",\"options\":{\"path_timeout_ms\":99}}", NULL, NOW, "/parameters/allowed",
	  "100 to 600000" },
	{ "Login", "{" T ",\"options\":{\"time2wait_s\":3601}}", NULL, NOW, "/parameters/allowed",
	  "0 to 3600" },
	{ "Login", "{" T ",\"options\":{\"sessions\":0}}", NULL, NOW, "/parameters/allowed",
	  "1 to 1024" },
	{ "Login", "{" T ",\"options\":{\"header_digest\":\"md5\"}}", NULL, NOW,
	  "/parameters/allowed", "none, crc32c, prefer_none, prefer_crc32c" },
	{ "Logout", "{" T ",\"force\":true}", "logout iqn.a - session=0/0 all=0 force=1", LATER,
	  NULL, NULL },
	{ "Logout", "{\"session\":3}", "logout - - session=1/3 all=0 force=0", LATER, NULL, NULL },
	{ "Logout", "{\"everything\":true}", "logout - - session=0/0 all=1 force=0", LATER, NULL,
	  NULL },
	{ "Logout", "{}", NULL, NOW, "/parameters/parameter", "target" },
	{ "Rescan", "{\"portal\":\"p\"}", "rescan - p session=0/0 all=0 force=0", LATER, NULL,
	  NULL },
	{ "DropSession", "{\"session\":1}", "session_drop 1", NOW, NULL, NULL },
	{ "AcknowledgePersistent", "{" T ",\"portal\":\"p\"}", "persistent_acknowledge iqn.a p",
	  LATER, NULL, NULL },
	{ "RemovePersistent", "{" T "}", "persistent_remove iqn.a - -", LATER, NULL, NULL },
	{ "RemovePersistent", "{" T ",\"portal\":\"p\",\"from\":\"eth0\"}",
	  "persistent_remove iqn.a p eth0", LATER, NULL, NULL },
	{ "FailPath", "{\"path\":\"1:1\"}", "path_fail 13 force=0", NOW, NULL, NULL },
	{ "FailPath", "{\"path\":\"12\",\"force\":true}", "path_fail 12 force=1", NOW, NULL, NULL },
	{ "FailPath", "{\"path\":\"127.0.0.2/1\"}", "path_fail 13 force=0", NOW, NULL, NULL },
	{ "FailPath", "{\"path\":\"127.0.0.2/2\"}", NULL, NOW, "/parameters/reason",
	  "path 127.0.0.2/2 not found" },
	{ "FailPath", "{\"path\":\"127.0.0.3/1\"}", NULL, NOW, "/parameters/reason",
	  "127.0.0.3/1 matches several paths: 2:1 of map data, 3:1 of map data" },
	{ "FailPath", "{\"path\":\"9:9\"}", NULL, NOW, "/parameters/reason", "path 9:9 not found" },
	{ "FailPath", "{\"sessions\":[0,2]}", "paths_fail 101 ids=0,0 force=0", NOW, NULL, NULL },
	{ "FailPath", "{\"sessions\":[2],\"paths\":[\"0:1\",\"1:1\"]}",
	  "paths_fail 001 ids=12,13 force=0", NOW, NULL, NULL },
	{ "FailPath", "{\"paths\":[\"0:1\",\"9:9\"]}", NULL, NOW, "/parameters/reason",
	  "path 9:9 not found" },
	{ "FailPath", "{\"path\":\"0:1\",\"paths\":[\"1:1\"]}", NULL, NOW, "/parameters/parameter",
	  "path" },
	{ "FailPath", "{\"sessions\":[-1]}", NULL, NOW, "/parameters/parameter", "sessions" },
	{ "FailPath", "{}", NULL, NOW, "/parameters/parameter", "path" },
	{ "ReinstatePath", "{\"sessions\":[1]}", "paths_reinstate 010 ids=0,0", NOW, NULL, NULL },
	{ "ReinstatePath", "{\"paths\":[\"0:1\",\"1:1\"]}", "paths_reinstate 000 ids=12,13", NOW,
	  NULL, NULL },
	{ "ReinstatePath", "{\"path\":\"0:1\"}", "path_reinstate 12", NOW, NULL, NULL },
	{ "RenameMap", "{\"map\":\"data\",\"name\":\"db\"}", "map_rename data db", LATER, NULL,
	  NULL },
	{ "AcceptMap", "{\"map\":\"data\",\"wwid\":\"36\"}", "map_accept data 36", LATER, NULL,
	  NULL },
	{ "SwitchMap", "{\"map\":\"data\"}", "map_switch data path=0", LATER, NULL, NULL },
	{ "SetMapAlias", "{\"map\":\"data\"}", "map_alias data -", LATER, NULL, NULL },
	{ "AttachLun", "{\"target\":\"iqn.a\",\"lun\":7,\"paths\":2,\"wait_ms\":5000}",
	  "unit_attach iqn.a/7 paths=2 within=5000", LATER, NULL, NULL },
	{ "AttachLun", "{\"wwid\":\"3600\"}", "unit_attach 3600 paths=0 within=30000", LATER, NULL,
	  NULL },
	{ "DetachLun", "{\"map\":\"data\",\"force\":true}", "unit_detach data force=1 within=30000",
	  LATER, NULL, NULL },
	{ "DetachLun", "{\"target\":\"iqn.a\",\"lun\":0}",
	  "unit_detach iqn.a/0 force=0 within=30000", LATER, NULL, NULL },
	{ "RemoveMap", "{\"map\":\"data\",\"force\":true}", "map_remove data force=1", LATER, NULL,
	  NULL },
	{ "AddRequiredMaps", "{\"map\":\"data\"}", "bind data bound=1", LATER, NULL, NULL },
	{ "RemoveRequiredMaps", "{\"everything\":true}", "bind - bound=0", LATER, NULL, NULL },
	{ "RemoveRequiredMaps", NULL, NULL, NOW, "/parameters/reason", "is missing" },
	{ "AddRequiredMaps", "{\"map\":\"data\",\"everything\":true}", NULL, NOW,
	  "/parameters/reason", "cannot be combined with \"everything\"" },
	{ "PurgeMap", "{\"map\":\"mpath7\"}", "map_forget mpath7 force=0", LATER, NULL, NULL },
	{ "PurgeMap", "{\"map\":\"mpath7\",\"force\":true}", "map_forget mpath7 force=1", LATER,
	  NULL, NULL },
	{ "SetMap", "{\"map\":\"data\",\"failback\":\"manual\"}",
	  "map_set data failback=1 no_path=-1 timeout=0", LATER, NULL, NULL },
	{ "SetMap", "{\"map\":\"data\",\"no_path\":\"timeout\",\"no_path_timeout_ms\":86400000}",
	  "map_set data failback=-1 no_path=1 timeout=86400000", LATER, NULL, NULL },
	{ "SetMap", "{\"map\":\"data\",\"no_path\":\"timeout\",\"no_path_timeout_ms\":86400001}",
	  NULL, NOW, "/parameters/allowed", "1 to 86400000" },
	{ "SetMap", "{\"map\":\"data\",\"no_path\":\"queue\",\"no_path_timeout_ms\":5}", NULL, NOW,
	  "/parameters/parameter", "no_path_timeout_ms" },
	{ "SetMap", "{\"map\":\"data\",\"no_path\":\"auto\"}",
	  "map_set data failback=-1 no_path=-1 timeout=0 auto", LATER, NULL, NULL },
	{ "SetMap", "{\"map\":\"data\",\"no_path\":\"auto\",\"queueing\":false}", NULL, NOW,
	  "/parameters/parameter", "queueing" },
	{ "SetMap", "{\"map\":\"data\"}", NULL, NOW, "/parameters/parameter", "failback" },
	{ "SetPolicy", "{\"map\":\"data\",\"policy\":\"round-robin\"}",
	  "policy_set data round-robin 0 path=0 role=0 preferred=0 weight=0", LATER, NULL, NULL },
	{ "SetPolicy",
	  "{\"map\":\"data\",\"policy\":\"5\",\"paths\":[{\"path\":\"1:1\",\"role\":\"standby\","
	  "\"preferred\":true,\"weight\":4294967295}]}",
	  "policy_set data 5 1 path=13 role=2 preferred=1 weight=4294967295", LATER, NULL, NULL },
	{ "SetPolicy",
	  "{\"map\":\"data\",\"policy\":\"5\",\"paths\":[{\"path\":\"1:1\","
	  "\"weight\":4294967296}]}",
	  NULL, NOW, "/parameters/parameter", "paths[0].weight" },
	{ "SetPolicy", "{\"map\":\"data\",\"policy\":\"5\",\"paths\":[{\"path\":\"7:7\"}]}", NULL,
	  NOW, "/parameters/reason", "path 7:7 of map data not found" },
	{ "SetPolicy", "{\"map\":\"data\",\"policy\":\"fastest\"}", NULL, NOW,
	  "/parameters/parameter", "policy" },
	{ "SetPolicy", "{\"map\":\"nobody\",\"policy\":\"5\"}", NULL, NOW, "/error",
	  "org.pathd.NotFound" },
	/* an interface with two portals, a portal with two paths, and an interface that shares its portal */
	{ "SetPolicy",
	  "{\"map\":\"data\",\"policy\":\"5\",\"paths\":[{\"path\":\"eth0\"}],\"merge\":true}",
	  "policy_set data 5 2 path=12 role=0 preferred=0 weight=0 merge", LATER, NULL, NULL },
	{ "SetPolicy", "{\"map\":\"data\",\"policy\":\"5\",\"paths\":[{\"path\":\"127.0.0.3\"}]}",
	  "policy_set data 5 1 path=14 role=0 preferred=0 weight=0", LATER, NULL, NULL },
	{ "SetPolicy", "{\"map\":\"data\",\"paths\":[{\"path\":\"eth2\"}]}", NULL, NOW,
	  "/parameters/cause", "bad-policy" },
	{ "SetPolicy", "{\"map\":\"data\"}", NULL, NOW, "/parameters/parameter", "policy" },
	{ "SetPolicy", "{\"map\":\"data\",\"failback\":\"manual\"}",
	  "map_set data failback=1 no_path=-1 timeout=0", LATER, NULL, NULL },
	{ "ResetPolicy", "{\"map\":\"data\"}", "policy_reset data", LATER, NULL, NULL },
	{ "ResetNodeName", NULL, "node_set_name (generated)", LATER, NULL, NULL },
	{ "SetNodeName", "{\"name\":\"iqn.b\"}", "node_set_name iqn.b", LATER, NULL, NULL },
	{ "SetTargetSecret", "{\"secret\":\"0x000102030405060708090a0b\"}",
	  "node_set_target_secret 12", LATER, NULL, NULL },
	{ "SetTargetSecret", "{}", "node_set_target_secret -1", LATER, NULL, NULL },
	{ "SetNodeIds", "{\"cluster_id\":\"AA:BB:CC:CC:BB:AB\"}", "node_set_ids aabbccccbbab 0",
	  LATER, NULL, NULL },
	{ "SetNodeIds", "{\"node_id\":65535}", "node_set_ids 000000000000 65535", LATER, NULL,
	  NULL },
	{ "SetNodeIds", "{\"node_id\":65536}", NULL, NOW, "/parameters/allowed", "1 to 65535" },
	{ "SetNodeIds", "{\"node_id\":0}", NULL, NOW, "/parameters/parameter", "node_id" },
	{ "SetNodeIds", "{\"cluster_id\":\"aabb\",\"node_id\":1}", NULL, NOW, "/parameters/allowed",
	  "12 hexadecimal digits, not all 0" },
	{ "SetNodeIds", NULL, NULL, NOW, "/parameters/parameter", "cluster_id" },
	{ "SetClusterDisk", "{\"map\":\"data\",\"joined\":true}", "cluster_disk data joined=1",
	  LATER, NULL, NULL },
	{ "SetClusterDisk", "{\"map\":\"data\"}", "cluster_disk data joined=0", LATER, NULL, NULL },
	{ "WaiveReboot", NULL, "waive_reboot", NOW, NULL, NULL },
	{ "ScsiCommand", "{\"map\":\"data\",\"cdb\":\"160000000000\"}",
	  "scsi data reset=0 cdb=16/6 out=0 in=0 force=0", NOW, NULL, NULL },
	{ "ScsiCommand", "{\"map\":\"data\"}", "scsi data reset=1 cdb=00/0 out=0 in=0 force=0", NOW,
	  NULL, NULL },
	{ "ScsiCommand",
	  "{\"map\":\"data\",\"cdb\":\"2a000000000000000100\",\"data_out\":\"00ff\",\"force\":true}",
	  "scsi data reset=0 cdb=2a/10 out=2 in=0 force=1", NOW, NULL, NULL },
	{ "ScsiCommand", "{\"map\":\"data\",\"cdb\":\"0\"}", NULL, NOW, "/parameters/parameter",
	  "cdb" },
	{ "ScsiCommand", "{\"map\":\"data\",\"data_in_bytes\":16385}", NULL, NOW,
	  "/parameters/allowed", "0 to 16384" },
	{ "ScsiCommand", "{\"map\":\"data\",\"data_out\":\"00\",\"data_in_bytes\":1}", NULL, NOW,
	  "/parameters/reason", "cannot be combined with data_out" },
	{ "SetMap", "{\"map\":\"data\",\"failback\":\"never\"}", NULL, NOW, "/parameters/allowed",
	  "immediate, manual" },
	{ "ResetStats", NULL, "reset_stats all", NOW, NULL, NULL },
	{ "ResetStats", "{\"map\":\"data\"}", "reset_stats data", NOW, NULL, NULL },
};

static void check_command(struct fixture *fixture, int fd, const struct command *row)
{
	struct json_object *reply;

	fixture->manager.requested[0] = '\0';
	fixture_call(fixture, fd, row->method, row->parameters);
	if (strcmp(fixture->manager.requested, row->requested ? row->requested : "") != 0)
		fail_msg("%s %s: the manager received \"%s\", expected \"%s\"", row->method,
			 row->parameters ? row->parameters : "", fixture->manager.requested,
			 row->requested ? row->requested : "");
	if (row->end == LATER) {
		assert_null(fixture_read(fixture, fd));
		fake_done(&fixture->manager, NULL);
	}
	reply = fixture_read(fixture, fd);
	if (!reply)
		fail_msg("no reply to %s", row->method);
	fixture_check_reply(fixture, row->method, reply);
	if (row->requested)
		assert_string_equal(reply_text(reply, "/error"), "");
	else if (strcmp(reply_text(reply, row->path), row->text) != 0)
		fail_msg("%s %s: %s is \"%s\", expected \"%s\"", row->method, row->parameters,
			 row->path, reply_text(reply, row->path), row->text);
	json_object_put(reply);
}

static void commands_reach_the_manager(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		check_command(fixture, fd, &commands[i]);
	close(fd);
}

static void scsi_reply_has_status_data_and_sense(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_call(fixture, fd, "ScsiCommand", "{\"map\":\"data\"}");
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/parameters/status"), "24");
	assert_string_equal(reply_text(reply, "/parameters/data"), "cafe");
	assert_string_equal(reply_text(reply, "/parameters/sense"), "");
	json_object_put(reply);
	close(fd);
}

static void failback_is_set_only_after_policy_succeeds(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_call(fixture, fd, "SetPolicy",
		     "{\"map\":\"data\",\"policy\":\"failover\",\"failback\":\"manual\"}");
	assert_non_null(strstr(fixture->manager.requested, "policy_set data failover"));
	fake_done(&fixture->manager, NULL);
	assert_string_equal(fixture->manager.requested,
			    "map_set data failback=1 no_path=-1 timeout=0");
	assert_null(fixture_read(fixture, fd));
	fake_done(&fixture->manager, NULL);
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/error"), "");
	json_object_put(reply);

	fixture->manager.requested[0] = '\0';
	fixture_call(fixture, fd, "SetPolicy",
		     "{\"map\":\"data\",\"policy\":\"failover\",\"failback\":\"manual\"}");
	fake_done(&fixture->manager, &(struct fault){ .code = -EINVAL, .text = "two primaries" });
	assert_non_null(strstr(fixture->manager.requested, "policy_set"));
	reply = fixture_read(fixture, fd);
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.InvalidValue");
	json_object_put(reply);
	close(fd);
}

static void missing_map_sets_status_to_failed(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture->manager.maps_absent = 1;
	reply = fixture_request(fixture, fd, "GetStatus", NULL);
	assert_string_equal(reply_text(reply, "/parameters/state"), "failed");
	assert_string_equal(reply_text(reply, "/parameters/counts/maps_absent"), "1");
	json_object_put(reply);
	close(fd);
}

static void kernel_plane_rejects_map_alias(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture->manager.kernel_plane = true;
	reply = fixture_request(fixture, fd, "SetMapAlias", "{\"map\":\"data\",\"alias\":\"db\"}");
	assert_string_equal(reply_text(reply, "/error"), "org.pathd.NotSupported");
	assert_non_null(strstr(reply_text(reply, "/parameters/reason"), "map rename"));
	assert_string_equal(fixture->manager.requested, "");
	json_object_put(reply);
	/* An alias that was set under the engine plane can still be removed. */
	fixture_call(fixture, fd, "SetMapAlias", "{\"map\":\"data\"}");
	assert_string_equal(fixture->manager.requested, "map_alias data -");
	fake_done(&fixture->manager, NULL);
	json_object_put(fixture_read(fixture, fd));
	close(fd);
}

/* ---- outcomes ---- */

struct outcome {
	int code;
	const char *error;
};

static const struct outcome outcomes[] = {
	{ -ENOENT, "org.pathd.NotFound" },
	{ -EEXIST, "org.pathd.Exists" },
	{ -EBUSY, "org.pathd.Busy" },
	{ -EALREADY, "org.pathd.Busy" },
	{ -EINVAL, "org.pathd.InvalidValue" },
	{ -EPERM, "org.pathd.PermissionDenied" },
	{ -EACCES, "org.pathd.AuthenticationFailed" },
	{ -ETIMEDOUT, "org.pathd.TimedOut" },
	{ -EOPNOTSUPP, "org.pathd.NotSupported" },
	{ -ENOSPC, "org.pathd.LimitReached" },
	{ -EIO, "org.pathd.Failed" },
	{ -EKEYREVOKED, "org.pathd.Failed" },
};

static void errno_maps_to_varlink_error_with_hint(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);

	for (size_t i = 0; i < ARRAY_SIZE(outcomes); i++) {
		struct json_object *reply;

		fixture->manager.refuse = (struct fault){ .code = outcomes[i].code,
							  .text = "it did not work" };
		reply = fixture_request(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
		assert_string_equal(reply_text(reply, "/error"), outcomes[i].error);
		assert_string_equal(reply_text(reply, "/parameters/what"), "iqn.a");
		assert_string_equal(reply_text(reply, "/parameters/reason"), "it did not work");
		assert_true(strlen(reply_text(reply, "/parameters/hint")) > 0);
		/* Most targets that reject a login do not know the host's initiator name. */
		if (outcomes[i].code == -EACCES)
			assert_non_null(strstr(reply_text(reply, "/parameters/hint"), "node show"));
		json_object_put(reply);
		/* An asynchronous failure maps to the same error as an immediate one. */
		fixture->manager.refuse.code = 0;
		fixture_call(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
		fake_done(&fixture->manager,
			  &(struct fault){ .code = outcomes[i].code, .text = "no" });
		reply = fixture_read(fixture, fd);
		assert_string_equal(reply_text(reply, "/error"), outcomes[i].error);
		json_object_put(reply);
	}
	close(fd);
}

/* An error reason may quote text that a target sent. */
static void control_characters_in_reason_are_replaced(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture->manager.refuse = (struct fault){
		.code = -EIO, .text = "it says \x1b[2J\xe2\x80\xae\xc2\x9b\xff \xc3\xa9"
	};
	reply = fixture_request(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
	assert_string_equal(reply_text(reply, "/parameters/reason"), "it says ?[2J?????? \xc3\xa9");
	json_object_put(reply);
	close(fd);
}

static void partial_failure_returns_all_results(void **state)
{
	struct fixture *fixture = *state;
	const struct fault refused = { .code = -ECONNREFUSED, .text = "cannot connect" };
	const struct manager_part there = {
		.object = "127.0.0.3:3260",
		.has_session = true,
		.session_id = 7,
		.unchanged = true,
		.deferred = true,
		.map = "data",
	};
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture_call(fixture, fd, "Login", "{\"target\":\"iqn.a\"}");
	fake_part(&fixture->manager, "127.0.0.1:3260", "session 0", NULL);
	fake_part(&fixture->manager, "127.0.0.2:3260", NULL, &refused);
	fixture->manager.reply.part(fixture->manager.reply.owner, &there);
	fake_done(&fixture->manager, &refused);
	reply = fixture_read(fixture, fd);
	fixture_check_reply(fixture, "Login", reply);
	assert_string_equal(reply_text(reply, "/parameters/results/2/session"), "7");
	assert_string_equal(reply_text(reply, "/parameters/results/2/unchanged"), "true");
	assert_string_equal(reply_text(reply, "/parameters/results/2/deferred"), "true");
	assert_string_equal(reply_text(reply, "/parameters/results/2/map"), "data");
	assert_string_equal(reply_text(reply, "/parameters/results/0/ok"), "true");
	assert_string_equal(reply_text(reply, "/parameters/results/0/detail"), "session 0");
	assert_string_equal(reply_text(reply, "/parameters/results/1/ok"), "false");
	assert_string_equal(reply_text(reply, "/parameters/results/1/fault/code"), "111");
	assert_string_equal(reply_text(reply, "/parameters/fault/reason"), "cannot connect");
	json_object_put(reply);
	close(fd);
}

static void each_cause_has_an_error_and_a_hint(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++) {
		struct json_object *reply;

		fixture->manager.refuse = (struct fault){
			.code = row->code ? -row->code : -EIO,
			.text = "no",
			.cause = (int)row->cause,
		};
		reply = fixture_request(fixture, fd, "RemoveTarget", "{\"target\":\"iqn.a\"}");
		fixture_check_reply(fixture, "RemoveTarget", reply);
		assert_string_equal(reply_text(reply, "/parameters/cause"), row->name);
		assert_string_equal(reply_text(reply, "/parameters/hint"), row->hint);
		json_object_put(reply);
	}
	close(fd);
}

/* The exit status of `pathctl pr` follows from the code. */
static void refusal_of_a_fenced_node_has_its_errno(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fault_set(&fixture->manager.refuse, -EKEYREVOKED, "this node is fenced");
	reply = fixture_request(fixture, fd, "SetClusterDisk", "{\"map\":\"data\"}");
	assert_string_equal(reply_text(reply, "/parameters/code"), "128");
	assert_non_null(strstr(reply_text(reply, "/parameters/hint"), "unfence"));
	json_object_put(reply);
	close(fd);
}

static void node_has_no_key_without_a_cluster_id(void **state)
{
	struct fixture *fixture = *state;
	const int fd = fixture_connect(fixture);
	struct json_object *reply;

	fixture->manager.ids = (struct manager_node_ids){ .node_id = 1 };
	reply = fixture_request(fixture, fd, "GetNode", NULL);
	assert_string_equal(reply_text(reply, "/parameters/cluster_id"), "");
	assert_string_equal(reply_text(reply, "/parameters/key"), "");
	json_object_put(reply);
	close(fd);
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, fixture_setup, fixture_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_SERVER(method_table_matches_interface),
		WITH_SERVER(queries_return_expected_values),
		WITH_SERVER(commands_reach_the_manager),
		WITH_SERVER(scsi_reply_has_status_data_and_sense),
		WITH_SERVER(failback_is_set_only_after_policy_succeeds),
		WITH_SERVER(missing_map_sets_status_to_failed),
		WITH_SERVER(kernel_plane_rejects_map_alias),
		WITH_SERVER(errno_maps_to_varlink_error_with_hint),
		WITH_SERVER(control_characters_in_reason_are_replaced),
		WITH_SERVER(partial_failure_returns_all_results),
		WITH_SERVER(each_cause_has_an_error_and_a_hint),
		WITH_SERVER(refusal_of_a_fenced_node_has_its_errno),
		WITH_SERVER(node_has_no_key_without_a_cluster_id),
	};

	return cmocka_run_group_tests_name("control methods", tests, NULL, NULL);
}
