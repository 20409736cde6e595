/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "manager/manager.h"

#include "example.h"
#include "fake-manager.h"
#include "commands/required-maps.h"
#include "core/describe.h"
#include "commands/ipsec-commands.h"
#include "commands/ping.h"
#include "reservations/scsi.h"
#include "config/secrets.h"
#include "store/store.h"

#define TARGET "iqn.2026-01.org.example:vol0"

struct manager_subscription {
	struct manager *manager;
	void (*on_event)(void *owner, const struct manager_event *event);
	void *owner;
};

static void note(struct manager *manager, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

static void note(struct manager *manager, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(manager->requested, sizeof(manager->requested), format, arguments);
	va_end(arguments);
}

static int defer_reply(struct manager *manager, const struct manager_reply *reply,
		       struct fault *fault)
{
	if (manager->refuse.code != 0) {
		*fault = manager->refuse;
		return fault->code;
	}
	manager->reply = *reply;
	return 0;
}

static int immediate_result(struct manager *manager, struct fault *fault)
{
	if (manager->refuse.code != 0)
		*fault = manager->refuse;
	return manager->refuse.code;
}

void fake_part(struct manager *manager, const char *object, const char *detail,
	       const struct fault *fault)
{
	const struct manager_part part = { .object = object, .detail = detail, .fault = fault };

	if (manager->reply.part)
		manager->reply.part(manager->reply.owner, &part);
}

void fake_done(struct manager *manager, const struct fault *fault)
{
	const struct manager_reply reply = manager->reply;

	manager->reply = (struct manager_reply){ 0 };
	if (reply.done)
		reply.done(reply.owner, fault);
}

void manager_cancel_replies(struct manager *manager, const void *owner)
{
	manager->forgotten = owner;
	if (manager->reply.owner == owner)
		manager->reply = (struct manager_reply){ 0 };
}

void manager_preview_config(struct manager *manager, const struct config *config,
			    const struct manager_reply *reply)
{
	note(manager, "preview");
	defer_reply(manager, reply, NULL);
}

int manager_login_all(struct manager *manager, const char *source, const char *const *portals,
		      size_t portal_count, const struct manager_login_options *options,
		      const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "login all");
	return defer_reply(manager, reply, fault);
}

void manager_apply_config(struct manager *manager, const struct config *old,
			  const struct manager_reply *reply)
{
	note(manager, "fulfil");
	defer_reply(manager, reply, NULL);
}

static const char *or_none(const char *text)
{
	return text ? text : "-";
}

int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "portal_add %s auth=%d user=%s secret=%d volatile=%d", portal,
	     options && options->has_auth ? (int)options->auth : -1,
	     or_none(options ? options->user : NULL),
	     options && options->secret ? options->secret->length : 0,
	     options && options->transient);
	return defer_reply(manager, reply, fault);
}

int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "portal_remove %s", portal);
	return defer_reply(manager, reply, fault);
}

int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "portal_refresh %s", or_none(portal));
	return defer_reply(manager, reply, fault);
}

int manager_ipsec_add(struct manager *manager, const char *portal, const struct secret *key,
		      bool force, const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "ipsec_add %s key=%d force=%d", portal, key ? key->length : 0, force);
	return defer_reply(manager, reply, fault);
}

int manager_ipsec_remove(struct manager *manager, const char *portal, bool force,
			 const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "ipsec_remove %s force=%d", portal, force);
	return defer_reply(manager, reply, fault);
}

int manager_isns_add(struct manager *manager, const char *server, const char *file, bool transient,
		     const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "isns_add %s volatile=%d", server, transient);
	return defer_reply(manager, reply, fault);
}

int manager_isns_remove(struct manager *manager, const char *server,
			const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "isns_remove %s", server);
	return defer_reply(manager, reply, fault);
}

int manager_isns_refresh(struct manager *manager, const char *server,
			 const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "isns_refresh %s", or_none(server));
	return defer_reply(manager, reply, fault);
}

int manager_discover(struct manager *manager, const char *portal,
		     const struct manager_login_options *options, const struct manager_reply *reply,
		     struct fault *fault)
{
	note(manager, "discover %s auth=%d", portal, options ? (int)options->auth : 0);
	return defer_reply(manager, reply, fault);
}

int manager_ping(struct manager *manager, const char *portal, const char *from,
		 manager_ping_fn done, void *owner, struct fault *fault)
{
	note(manager, "ping %s from=%s", portal, or_none(from));
	done(owner, &(struct manager_ping_result){ portal, 250, "10.0.0.9:4000", "eth1", "", 0 },
	     NULL);
	return 0;
}

int manager_target_add(struct manager *manager, const char *target, const char *const *portals,
		       size_t portal_count, const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "target_add %s %zu %s", target, portal_count,
	     portal_count ? portals[0] : "-");
	return defer_reply(manager, reply, fault);
}

int manager_target_remove(struct manager *manager, const char *target,
			  const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "target_remove %s", target);
	return defer_reply(manager, reply, fault);
}

/* Return the value of a login option, or -1 if it is not set. */
static int value(const struct manager_login_options *options, enum login_option_number number)
{
	return (int)login_value(&options->values, number, UINT32_MAX);
}

int manager_login(struct manager *manager, const char *target, const char *const *portals,
		  size_t portal_count, const struct manager_login_options *options,
		  const struct manager_reply *reply, struct fault *fault)
{
	note(manager,
	     "login %s portals=%zu first=%s persistent=%d only=%d sessions=%u header=%d data=%d "
	     "auth=%d user=%s secret=%.*s target_user=%s target_secret=%.*s t2w=%d/%u from=%zu/%s%s",
	     target, portal_count, portal_count ? portals[0] : "-", options->persistent,
	     options->persistent_only, options->sessions, value(options, LOGIN_HEADER_DIGEST),
	     value(options, LOGIN_DATA_DIGEST), options->has_auth ? (int)options->auth : -1,
	     or_none(options->user), options->secret ? options->secret->length : 0,
	     options->secret ? (const char *)options->secret->bytes : "",
	     or_none(options->target_user),
	     options->target_secret ? options->target_secret->length : 0,
	     options->target_secret ? (const char *)options->target_secret->bytes : "",
	     login_has(&options->values, LOGIN_TIME2WAIT), options->values.values[LOGIN_TIME2WAIT],
	     options->from_count, options->from_count ? options->from[0] : "-",
	     options->allow_unknown_portals ? " unlisted" : "");
	return defer_reply(manager, reply, fault);
}

static void note_selector(struct manager *manager, const char *command,
			  const struct manager_session_selector *which, bool force)
{
	note(manager, "%s %s %s session=%d/%u all=%d force=%d", command, or_none(which->target),
	     or_none(which->portal), which->has_session, which->session_id, which->all, force);
}

int manager_logout(struct manager *manager, const struct manager_session_selector *which,
		   bool force, const struct manager_reply *reply, struct fault *fault)
{
	note_selector(manager, "logout", which, force);
	return defer_reply(manager, reply, fault);
}

int manager_rescan(struct manager *manager, const struct manager_session_selector *which,
		   const struct manager_reply *reply, struct fault *fault)
{
	note_selector(manager, "rescan", which, false);
	return defer_reply(manager, reply, fault);
}

int manager_session_drop(struct manager *manager, uint32_t session_id, struct fault *fault)
{
	note(manager, "session_drop %u", session_id);
	return immediate_result(manager, fault);
}

int manager_persistent_acknowledge(struct manager *manager, const char *target, const char *portal,
				   const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "persistent_acknowledge %s %s", target, or_none(portal));
	return defer_reply(manager, reply, fault);
}

int manager_persistent_remove(struct manager *manager, const char *target, const char *portal,
			      const char *from, const struct manager_reply *reply,
			      struct fault *fault)
{
	note(manager, "persistent_remove %s %s %s", target, or_none(portal), or_none(from));
	return defer_reply(manager, reply, fault);
}

int manager_path_fail(struct manager *manager, uint32_t path_id, bool force, struct fault *fault)
{
	note(manager, "path_fail %u force=%d", path_id, force);
	return immediate_result(manager, fault);
}

int manager_path_reinstate(struct manager *manager, uint32_t path_id, struct fault *fault)
{
	note(manager, "path_reinstate %u", path_id);
	return immediate_result(manager, fault);
}

int manager_paths_fail(struct manager *manager, const struct path_set *set, bool force,
		       struct fault *fault)
{
	note(manager, "paths_fail %d%d%d ids=%u,%u force=%d", set->sessions[0], set->sessions[1],
	     set->sessions[2], set->ids[0], set->ids[1], force);
	return immediate_result(manager, fault);
}

int manager_paths_reinstate(struct manager *manager, const struct path_set *set,
			    struct fault *fault)
{
	note(manager, "paths_reinstate %d%d%d ids=%u,%u", set->sessions[0], set->sessions[1],
	     set->sessions[2], set->ids[0], set->ids[1]);
	return immediate_result(manager, fault);
}

void manager_paths_await(struct manager *manager, const struct path_set *set,
			 const struct manager_reply *reply)
{
	defer_reply(manager, reply, NULL);
}

int manager_map_rename(struct manager *manager, const char *map, const char *name,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_rename %s %s", map, name);
	return defer_reply(manager, reply, fault);
}

int manager_map_alias(struct manager *manager, const char *map, const char *alias,
		      const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_alias %s %s", map, or_none(alias));
	return defer_reply(manager, reply, fault);
}

int manager_map_switch(struct manager *manager, const char *map, const uint32_t *path_id,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_switch %s path=%u", map, path_id ? *path_id : 0);
	return defer_reply(manager, reply, fault);
}

int manager_map_remove(struct manager *manager, const char *map, bool force,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_remove %s force=%d", map, force);
	return defer_reply(manager, reply, fault);
}

static const char *lun_text(const struct manager_lun *lun, char text[200])
{
	if (lun->map)
		return lun->map;
	snprintf(text, 200, "%s/%u", lun->target, lun->lun);
	return text;
}

int manager_lun_attach(struct manager *manager, const struct manager_lun *lun, uint32_t paths,
		       uint32_t within_ms, const struct manager_reply *reply, struct fault *fault)
{
	char text[200];

	note(manager, "unit_attach %s paths=%u within=%u", lun_text(lun, text), paths, within_ms);
	return defer_reply(manager, reply, fault);
}

int manager_lun_detach(struct manager *manager, const struct manager_lun *lun, bool force,
		       uint32_t within_ms, const struct manager_reply *reply, struct fault *fault)
{
	char text[200];

	note(manager, "unit_detach %s force=%d within=%u", lun_text(lun, text), force, within_ms);
	return defer_reply(manager, reply, fault);
}

const char *manager_lun_map(struct manager *manager, const struct manager_lun *lun,
			    struct fault *fault)
{
	return "data";
}

int manager_map_accept(struct manager *manager, const char *map, const char *wwid,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_accept %s %s", map, or_none(wwid));
	return defer_reply(manager, reply, fault);
}

int manager_map_acknowledge(struct manager *manager, const char *map, struct fault *fault)
{
	note(manager, "map_acknowledge %s", or_none(map));
	return 0;
}

int manager_map_purge(struct manager *manager, const char *map, bool force,
		      const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "map_forget %s force=%d", map, force);
	return defer_reply(manager, reply, fault);
}

struct json_object *manager_describe_absent_maps(struct manager *manager)
{
	return example_list(manager->idl, "ListAbsentMaps", "[{\"name\":\"mpath7\"}]");
}

int manager_bind(struct manager *manager, const char *map, bool bound,
		 const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "bind %s bound=%d", or_none(map), bound);
	return defer_reply(manager, reply, fault);
}

struct json_object *manager_describe_required_maps(struct manager *manager, const char *map,
						   struct fault *fault)
{
	return example_list(manager->idl, "ListRequiredMaps", "[{\"name\":\"data\"}]");
}

const char *manager_policy_note(struct manager *manager, const char *map, const char *policy)
{
	return NULL;
}

int manager_policy_set(struct manager *manager, const char *map, const char *policy,
		       const struct policy_path_setting *settings, size_t setting_count, bool merge,
		       const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "policy_set %s %s %zu path=%u role=%d preferred=%d weight=%u%s", map,
	     or_none(policy), setting_count, setting_count ? settings[0].path_id : 0,
	     setting_count ? (int)settings[0].role : 0,
	     setting_count ? settings[0].preferred : false, setting_count ? settings[0].weight : 0,
	     merge ? " merge" : "");
	return defer_reply(manager, reply, fault);
}

int manager_policy_reset(struct manager *manager, const char *map,
			 const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "policy_reset %s", map);
	return defer_reply(manager, reply, fault);
}

int manager_map_set(struct manager *manager, const char *map,
		    const struct manager_map_options *options, const struct manager_reply *reply,
		    struct fault *fault)
{
	note(manager, "map_set %s failback=%d no_path=%d timeout=%u%s", map,
	     options->failback ? (int)*options->failback : -1,
	     options->no_path ? (int)*options->no_path : -1, options->no_path_timeout_ms,
	     options->no_path_auto ? " auto" : "");
	return defer_reply(manager, reply, fault);
}

const char *manager_node_name(const struct manager *manager)
{
	return "iqn.2026-01.org.example:node";
}

enum manager_name_source manager_node_name_source(const struct manager *manager)
{
	return MANAGER_NAME_STORED;
}

const char *manager_node_name_in_use(const struct manager *manager)
{
	return NULL;
}

int manager_node_set_name(struct manager *manager, const char *name,
			  const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "node_set_name %s", name ?: "(generated)");
	return defer_reply(manager, reply, fault);
}

int manager_node_set_target_secret(struct manager *manager, const struct secret *secret,
				   const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "node_set_target_secret %d", secret ? secret->length : -1);
	return defer_reply(manager, reply, fault);
}

void manager_node_ids(const struct manager *manager, struct manager_node_ids *out)
{
	*out = manager->ids;
}

int manager_node_set_ids(struct manager *manager, const struct manager_ids_change *change,
			 const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "node_set_ids %012llx %u", (unsigned long long)change->cluster_id,
	     change->node_id);
	return defer_reply(manager, reply, fault);
}

int manager_set_cluster_disk(struct manager *manager, const char *map, bool joined,
			     const struct manager_reply *reply, struct fault *fault)
{
	note(manager, "cluster_disk %s joined=%d", map, joined);
	return defer_reply(manager, reply, fault);
}

void cluster_waive_reboot(struct manager *manager)
{
	note(manager, "waive_reboot");
}

/* A search needs two calls. */
int manager_find_map_user(struct manager *manager, const char *map, uint64_t *search,
			  struct fault *fault)
{
	if (manager_find_map(manager, map, &(uint32_t){ 0 }, fault) < 0)
		return fault->code;
	if (*search != 0)
		return fault_set(fault, -EBUSY, "mounted");
	*search = 7;
	return fault_set(fault, -EAGAIN, "not finished");
}

struct json_object *manager_describe_cluster(struct manager *manager)
{
	return json_tokener_parse("{\"cluster_id\":\"\",\"nodes_source\":\"none\",\"nodes\":[]}");
}

/* Completes immediately with RESERVATION CONFLICT, or fails with ->refuse if that is set. */
int manager_adopt_key(struct manager *manager, const char *map, uint64_t key, bool aptpl,
		      manager_scsi_fn done, void *owner, struct fault *fault)
{
	done(owner, &(struct manager_scsi_response){ 0 }, NULL);
	return 0;
}

int manager_scsi(struct manager *manager, const struct manager_scsi_command *command,
		 manager_scsi_fn done, void *owner, struct fault *fault)
{
	static const uint8_t data[] = { 0xca, 0xfe };
	const struct manager_scsi_response response = {
		.status = SCSI_RESERVATION_CONFLICT,
		.data = data,
		.data_length = sizeof(data),
	};

	note(manager, "scsi %s reset=%d cdb=%02x/%zu out=%zu in=%zu force=%d", command->map,
	     command->reset, command->cdb[0], command->cdb_length, command->data_out_length,
	     command->data_in_length, command->force);
	if (immediate_result(manager, fault) < 0)
		return fault->code;
	if (!manager->scsi_hangs)
		done(owner, &response, NULL);
	return 0;
}

struct json_object *manager_describe_reservations(struct manager *manager, const char *map)
{
	return example_list(manager->idl, "ListReservations", "[{\"map\":\"data\"}]");
}

struct json_object *manager_describe_ipsec(struct manager *manager)
{
	return example_list(manager->idl, "ListIpsec", "[{\"name\":\"10.0.0.1:3260\"}]");
}

struct json_object *manager_describe_isns_servers(struct manager *manager)
{
	return example_list(manager->idl, "ListIsnsServers", "[{\"name\":\"10.0.0.1:3205\"}]");
}

struct json_object *manager_describe_problems(struct manager *manager,
					      const struct manager_status *status, size_t *omitted,
					      const char **state)
{
	*state = status->maps_absent > 0 ? "failed" : "degraded";
	*omitted = 0;
	return json_tokener_parse(
		"[{\"what\":\"map data\",\"kind\":\"map\",\"object\":\"data\",\"reason\":\"so\","
		"\"sessions\":[],\"maps\":[],\"map_count\":0,\"disks\":[],\"disk_count\":0,"
		"\"manual\":false,\"code\":5}]");
}

struct json_object *manager_describe_portals(struct manager *manager)
{
	return example_list(manager->idl, "ListPortals", "[{\"name\":\"127.0.0.1:3260\"}]");
}

struct json_object *manager_describe_targets(struct manager *manager, const char *name)
{
	return example_list(manager->idl, "ListTargets",
			    name && strcmp(name, TARGET) != 0 ? "[]"
							      : "[{\"name\":\"" TARGET "\"}]");
}

struct json_object *manager_describe_persistents(struct manager *manager)
{
	return example_list(manager->idl, "ListPersistent", "[{\"target\":\"" TARGET "\"}]");
}

/* List two objects if @session is -1, otherwise the object of that session if it exists. */
static struct json_object *fake_list(const struct manager *manager, const char *method,
				     const char *name, int64_t session)
{
	char text[200] = "[]";

	if (session < 0)
		snprintf(text, sizeof(text), "[{\"%s\":0},{\"%s\":1}]", name, name);
	else if (session < (int64_t)manager->sessions)
		snprintf(text, sizeof(text), "[{\"%s\":%d}]", name, (int)session);
	return example_list(manager->idl, method, text);
}

struct json_object *manager_describe_sessions(struct manager *manager, const char *target,
					      int64_t session)
{
	return fake_list(manager, "ListSessions", "id", session);
}

struct json_object *manager_describe_login_failures(struct manager *manager)
{
	return json_object_new_array();
}

struct json_object *manager_describe_unconfirmed_writes(struct manager *manager)
{
	return json_object_new_array();
}

struct json_object *manager_describe_slow_failover(struct manager *manager)
{
	return json_object_new_array();
}

struct json_object *manager_describe_session_stats(struct manager *manager)
{
	return json_object_new_array();
}

struct json_object *manager_describe_paths(struct manager *manager, const char *map,
					   int64_t session)
{
	return fake_list(manager, "ListPaths", "session", session);
}

struct json_object *manager_format_paths(struct manager *manager, const char *map, int64_t session,
					 const char *const *members)
{
	return manager_describe_paths(manager, map, session);
}

struct json_object *manager_format_maps(struct manager *manager, const char *map,
					const char *const *members)
{
	return manager_describe_maps(manager, map);
}

struct json_object *manager_format_sessions(struct manager *manager, const char *target,
					    const char *const *members)
{
	return manager_describe_sessions(manager, target, -1);
}

const char *manager_plane_name(const struct manager *manager)
{
	struct manager_status status = { 0 };

	manager_status((struct manager *)manager, &status);
	return status.plane;
}

struct json_object *manager_describe_timed_paths(struct manager *manager, const char *map,
						 int64_t session, const char *const *members)
{
	return example_list(manager->idl, "ListPaths", "[{\"name\":\"timed\"}]");
}

struct json_object *manager_describe_path_stats(struct manager *manager, const char *map)
{
	return json_object_new_array();
}

struct json_object *manager_describe_maps(struct manager *manager, const char *map)
{
	return example_list(manager->idl, "ListMaps", "[{\"name\":\"data\"}]");
}

int manager_find_volume(struct manager *manager, const char *name, struct fault *fault)
{
	return manager_find_map(manager, name, &(uint32_t){ 0 }, fault);
}

struct json_object *manager_describe_volumes(struct manager *manager, const char *name)
{
	return example_list(manager->idl, "ListVolumes", "[{\"name\":\"data\"}]");
}

struct json_object *manager_describe_open_incidents(struct manager *manager)
{
	return example_list(manager->idl, "ListIncidents", "[{\"id\":1}]");
}

int manager_list_incidents(struct manager *manager, const char *volume, uint64_t since_us,
			   manager_incidents_fn done, void *owner, struct fault *fault)
{
	manager->history_reads++;
	if (!manager->history_hangs)
		done(owner, manager_describe_open_incidents(manager), NULL);
	return 0;
}

struct json_object *manager_describe_map_stats(struct manager *manager, const char *map)
{
	return example_list(manager->idl, "GetStats", "[{\"map\":\"data\"}]");
}

int manager_reset_stats(struct manager *manager, const char *map, struct fault *fault)
{
	note(manager, "reset_stats %s", map ? map : "all");
	return 0;
}

void manager_visit_paths(struct manager *manager, const char *map,
			 void (*visit)(void *owner, const struct manager_path_view *view),
			 void *owner)
{
	static const struct manager_path_view views[] = {
		{ 12, "0:1", "", "127.0.0.1:3260", 1, "data", MANAGER_PATH_FAILED, "iqn.a",
		  "eth0" },
		{ 13, "1:1", "", "127.0.0.2:3260", 1, "data", MANAGER_PATH_FAILED, "iqn.a",
		  "eth0" },
		{ 14, "2:1", "sdb", "127.0.0.3:3260", 1, "data", MANAGER_PATH_FAILED, "iqn.a",
		  "eth1" },
		/* via another interface */
		{ 15, "3:1", "", "127.0.0.3:3260", 1, "data", MANAGER_PATH_FAILED, "iqn.a",
		  "eth2" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(views); i++)
		visit(owner, &views[i]);
}

int manager_find_map(struct manager *manager, const char *map, uint32_t *map_id,
		     struct fault *fault)
{
	if (strcmp(map, "data") != 0)
		return fault_set(fault, -ENOENT, "there is no map %s", map);
	*map_id = 5;
	return 0;
}

void manager_status(struct manager *manager, struct manager_status *out)
{
	*out = (struct manager_status){ .conditions[EVENT_LUN_SKIPPED] = 1,
					.plane = manager->kernel_plane ? "kernel" : "engine",
					.plane_reason = "asked for",
					.find_multipaths = "no",
					.name_prefix = "mpath",
					.ignored_options = "adopt",
					.node_name = "iqn.2026-01.org.example:node",
					.started_us = 1700000000000000,
					.portals = manager->portals,
					.targets = 1,
					.sessions = manager->sessions,
					.maps_absent = manager->maps_absent,
					.maps = 1 };
}

struct manager_subscription *manager_subscribe(struct manager *manager, uint64_t after,
					       void (*on_event)(void *owner,
								const struct manager_event *event),
					       void *owner)
{
	struct manager_subscription *subscription = calloc(1, sizeof(*subscription));

	note(manager, "subscribe %s%llu", after == UINT64_MAX ? "new " : "",
	     after == UINT64_MAX ? 0ULL : (unsigned long long)after);
	*subscription = (struct manager_subscription){ manager, on_event, owner };
	for (size_t i = 0; i < ARRAY_SIZE(manager->subscriptions); i++) {
		if (manager->subscriptions[i])
			continue;
		manager->subscriptions[i] = subscription;
		return subscription;
	}
	abort(); /* the fake has no room */
}

void manager_unsubscribe(struct manager_subscription *subscription)
{
	struct manager *manager = subscription->manager;

	for (size_t i = 0; i < ARRAY_SIZE(manager->subscriptions); i++)
		if (manager->subscriptions[i] == subscription)
			manager->subscriptions[i] = NULL;
	free(subscription);
}

void fake_event(struct manager *manager, uint64_t sequence, const char *text)
{
	const struct manager_event event = { .sequence = sequence,
					     .time_us = 1700000000123456,
					     .level = MANAGER_EVENT_WARNING,
					     .noun = "session",
					     .object = "0",
					     .from = "up",
					     .to = "reconnecting",
					     .text = text };

	for (size_t i = 0; i < ARRAY_SIZE(manager->subscriptions); i++)
		if (manager->subscriptions[i])
			manager->subscriptions[i]->on_event(manager->subscriptions[i]->owner,
							    &event);
}

int cluster_check_not_fenced(const struct manager *manager, struct fault *fault)
{
	return 0;
}

const char *manager_find_missing_disk(const struct manager *manager, const char *name)
{
	return NULL;
}

void manager_visit_missing_disks(struct manager *manager,
				 void (*visit)(void *owner, const char *map), void *owner)
{
	visit(owner, "gone");
}
