/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Descriptions of paths for the API. These functions never block. */
#include <json-c/json.h>

#include "base/array.h"
#include "pathd/scsi-cdb.h"
#include "core/describe.h"
#include "maps/health/health.h"
#include "maps/paths/paths.h"
#include "sessions/sessions.h"
#include "util/json-members.h"

#include "adapters.h"
#include "maps.h"
#include "plain-disks.h"

static const char *map_of(const struct path *path)
{
	return path->map ? path->map->record->stored.name : "";
}

static uint32_t lun_of(const struct path *path)
{
	uint32_t number = 0;

	scsi_lun_number(path->lun, &number);
	return number;
}

/* ---- path selection attributes ---- */

static const char *access_name(enum policy_access access)
{
	switch (access) {
	case POLICY_ACCESS_OPTIMIZED:
		return "optimized";
	case POLICY_ACCESS_NON_OPTIMIZED:
		return "non_optimized";
	case POLICY_ACCESS_STANDBY:
		return "standby";
	case POLICY_ACCESS_UNAVAILABLE:
		break;
	}
	return "unavailable";
}

static const char *role_name(enum policy_role role)
{
	switch (role) {
	case POLICY_ROLE_UNSET:
		break;
	case POLICY_ROLE_PRIMARY:
		return "primary";
	case POLICY_ROLE_STANDBY:
		return "standby";
	}
	return "unset";
}

static void put_selection(struct json_object *out, const struct path *path)
{
	const struct dsm_port *port = &path->dsm.lun.port;

	if (path->group != POLICY_GROUP_NONE)
		put_number(out, "group", path->group);
	put_flag(out, "alua", port->alua);
	put_text(out, "access", access_name(path_access(path)));
	put_text(out, "access_name",
		 dsm_alua_state_name(path->dsm.not_owner ? DSM_ALUA_STANDBY : port->state));
	if (port->has_group)
		put_number(out, "target_port_group", port->group_id);
	if (port->has_relative)
		put_number(out, "relative_port", port->relative_id);
	put_flag(out, "target_preferred", port->preferred);
	put_text(out, "role", role_name(path->setting.role));
	put_flag(out, "preferred", path->setting.preferred);
	put_number(out, "weight", path->setting.weight);
}

/* ---- lists ---- */

static struct plane_path_stats read_stats(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;
	struct plane_path_stats stats = { 0 };

	if (path->map && path->map->published)
		manager->setup.plane_ops->path_stats(manager->plane, path->map->id, path->id,
						     &stats);
	else if (!path->map && manager->setup.plane_ops->host)
		manager->setup.plane_ops->host->lun_stats(manager->plane, path->nexus->id,
							  path->lun, &stats);
	return stats;
}

static struct json_object *put_stats(struct json_object *out, const struct path *path)
{
	const struct plane_path_stats stats = read_stats(path);
	char name[32];

	path_name(path, name);
	put_text(out, "path", name);
	put_text(out, "map", map_of(path));
	put_text(out, "portal", path->nexus->portal);
	put_number(out, "inflight", stats.inflight);
	put_number(out, "inflight_bytes", stats.inflight_bytes);
	put_number(out, "reads", stats.reads);
	put_number(out, "writes", stats.writes);
	put_number(out, "others", stats.other_commands);
	put_number(out, "bytes_read", stats.bytes_read);
	put_number(out, "bytes_written", stats.bytes_written);
	put_number(out, "waited_us", stats.waited_us);
	if (path->map || !plane_traits(path->nexus->manager)->samples_counters) {
		put_number(out, "errors", stats.errors);
		put_number(out, "retries", stats.retries);
	} else if (path_is_plain_disk(path) && io_errors_are_counted(path->nexus->manager)) {
		put_number(out, "errors", path->logged_errors);
	}
	return out;
}

static struct json_object *describe_holds(const struct path *path)
{
	static const struct {
		enum path_hold hold;
		const char *name;
	} rows[] = {
		{ PATH_HOLD_NO_MAP, "no_map" },
		{ PATH_HOLD_LOGOUT, "logout" },
		{ PATH_HOLD_NO_SESSION, "no_session" },
		{ PATH_HOLD_UNVERIFIED, "unverified" },
		{ PATH_HOLD_OUT_OF_SERVICE, "out_of_service" },
		{ PATH_HOLD_INACTIVE, "inactive" },
		{ PATH_HOLD_NOT_OWNER, "not_owner" },
		{ PATH_HOLD_NO_SIZE, "no_size" },
		{ PATH_HOLD_MISMATCH, "mismatch" },
		{ PATH_HOLD_NO_KEY, "no_key" },
		{ PATH_HOLD_REVALIDATION, "revalidation" },
		{ PATH_HOLD_WRITE_DRAIN, "write_drain" },
		{ PATH_HOLD_UNTESTED, "untested" },
		{ PATH_HOLD_UNRESPONSIVE, "unresponsive" },
	};
	struct json_object *out = json_object_new_array();
	unsigned int holds = path_holds(path) | (path_awaits_port(path) ? PATH_HOLD_NO_SESSION : 0);

	/* Without a connection, the other reasons are out of date or merely follow from that. */
	if (holds & PATH_HOLD_NO_SESSION)
		holds &= PATH_HOLD_NO_MAP | PATH_HOLD_LOGOUT | PATH_HOLD_NO_SESSION;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (holds & rows[i].hold)
			json_object_array_add(out, json_object_new_string(rows[i].name));
	return out;
}

static const char *const rank_names[] = {
	[RANK_NONE] = "none",
	[RANK_STANDBY] = "standby",
	[RANK_LAST_RESORT] = "last_resort",
	[RANK_ACTIVE] = "active",
};

static const char *reason_of(const struct path *path)
{
	if (path->dsm.reason != DSM_PATH_REASON_NONE)
		return dsm_path_reason_text(path->dsm.reason);
	return path_is_slow(path) ? "slow" : "";
}

/* Adds why the session is not logged in, so that a client need not list all sessions. */
static void put_session_error(struct json_object *out, const struct path *path)
{
	const struct session *session = nexus_session(path->nexus);

	if (session && path->nexus->number == 0 && session->retry.fault.code < 0)
		put_text(out, "session_error", session->retry.fault.text);
}

static void put_usable(struct json_object *out, const struct path *path)
{
	bool is_usable = path_allows(path, PATH_HOLD_NO_MAP | PATH_HOLDS_SERVICE);

	if (path_is_plain_disk(path)) {
		const enum manager_map_state state = plain_disk_state(path);

		put_enum(out, "disk_state",
			 manager_map_state_name(volume_shown_state(state, &path->origin)));
		is_usable = state == MANAGER_MAP_OK;
	}
	put_flag(out, "usable", is_usable && !path_awaits_port(path));
}

static struct json_object *put_path(struct json_object *out, const struct path *path)
{
	char name[32];

	path_name(path, name);
	put_number(out, "id", path->id);
	put_text(out, "name", name);
	put_number(out, "session", path->nexus->id);
	put_number(out, "lun", lun_of(path));
	put_text(out, "target", nexus_shown_target(path->nexus));
	put_text(out, "portal", path->nexus->portal);
	put_text(out, "transport", nexus_shown_transport(path->nexus));
	if (object_wants(out, "adapter")) {
		nexus_adapter(path->nexus, name);
		put_text(out, "adapter", name);
	}
	put_text(out, "interface", path->nexus->interface);
	put_text(out, "map", map_of(path));
	put_text(out, "wwid", path->dsm.has_lun ? path->dsm.lun.identity.wwid : "");
	put_text(out, "device", path_device(path, (char[32]){ 0 }));
	put_text(out, "state", manager_path_state_name(path_state(path)));
	put_text(out, "reason", reason_of(path));
	put_session_error(out, path);
	put_usable(out, path);
	put_flag(out, "in_use", path->in_use);
	put_text(out, "rank", rank_names[path_rank(path)]);
	if (object_wants(out, "holds"))
		put(out, "holds", describe_holds(path));
	put_selection(out, path);
	put_number(out, "failures", path->failures);
	put_number(out, "since_us", path->since_us);
	put_text(out, "last_event", path->origin.last_event);
	if (path->origin.last_event_us > 0)
		put_number(out, "last_event_us", path->origin.last_event_us);
	if (object_wants(out, "stats"))
		put(out, "stats", put_stats(object_new_like(out, "stats"), path));
	return out;
}

static struct json_object *describe_latency(const struct latency *latency)
{
	struct json_object *out = json_object_new_object();
	struct json_object *counts = json_object_new_array();

	for (size_t i = 0; i < LATENCY_BUCKETS; i++)
		json_object_array_add(counts, json_object_new_int64((int64_t)latency->counts[i]));
	put_number(out, "first_bound_ns", LATENCY_FIRST_BOUND_NS);
	put(out, "counts", counts);
	put_number(out, "sum_us", latency->sum_ns / 1000);
	return out;
}

static struct json_object *put_timed_path(struct json_object *out, const struct path *path)
{
	const struct plane_path_stats stats = read_stats(path);

	put_path(out, path);
	if (stats.has_latency)
		put(out, "io_latency", describe_latency(&stats.latency));
	put(out, "check_latency", describe_latency(&path->latency.check));
	return out;
}

/*
 * Visits the paths by ascending group, and those without a group last. Each group is in list order.
 */
static void visit_map_paths(const struct map *map,
			    void (*visit)(void *owner, const struct path *path), void *owner)
{
	const struct path *path;
	uint32_t group = 0;
	bool more = true;

	while (more) {
		uint32_t next = POLICY_GROUP_NONE;

		more = false;
		list_for_each(path, &map->paths, in_map) {
			if (path->group == group)
				visit(owner, path);
			if (path->group > group) {
				more = true;
				next = MIN_OF(next, path->group);
			}
		}
		group = next;
	}
}

/* Visits the paths of maps, then those without a map. @map: a map or plain disk; NULL for all */
static void visit_paths(struct manager *manager, const char *map,
			void (*visit)(void *owner, const struct path *path), void *owner)
{
	const struct map *only = map ? map_find(manager, map) : NULL;
	const struct nexus *nexus;
	const struct path *path;
	const struct map *each;

	if (map) {
		if (only)
			visit_map_paths(only, visit, owner);
		else if ((path = plain_disk_find(manager, map)))
			visit(owner, path);
		return;
	}
	list_for_each(each, &manager->maps->all, node)
		visit_map_paths(each, visit, owner);
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (!path->map)
				visit(owner, path);
}

struct listing {
	struct json_object *(*put)(struct json_object *out, const struct path *path);
	int64_t session;            /* -1: all */
	const char *const *members; /* of write-only objects; NULL: ordinary objects */
	struct json_object *paths;
};

static void add(void *owner, const struct path *path)
{
	const struct listing *listing = owner;

	if (listing->session < 0 || listing->session == path->nexus->id)
		json_object_array_add(listing->paths,
				      listing->put(object_new_with(listing->members), path));
}

static struct json_object *list(struct manager *manager, const char *map, struct listing listing)
{
	listing.paths = json_object_new_array();
	if (members_include(listing.members, "stats"))
		maps_read_counters(manager, map);
	visit_paths(manager, map, add, &listing);
	return listing.paths;
}

struct json_object *manager_describe_paths(struct manager *manager, const char *map,
					   int64_t session)
{
	return list(manager, map, (struct listing){ .put = put_path, .session = session });
}

struct json_object *manager_format_paths(struct manager *manager, const char *map, int64_t session,
					 const char *const *members)
{
	return list(manager, map,
		    (struct listing){ .put = put_path, .session = session, .members = members });
}

struct json_object *manager_describe_timed_paths(struct manager *manager, const char *map,
						 int64_t session, const char *const *members)
{
	return list(manager, map,
		    (struct listing){
			    .put = put_timed_path, .session = session, .members = members });
}

struct json_object *manager_describe_path_stats(struct manager *manager, const char *map)
{
	return list(manager, map, (struct listing){ .put = put_stats, .session = -1 });
}

/* ---- views for internal callers ---- */

struct visitor {
	void (*visit)(void *owner, const struct manager_path_view *view);
	void *owner;
};

static void show(void *owner, const struct path *path)
{
	const struct visitor *visitor = owner;
	char name[32], device[32];
	const struct manager_path_view view = {
		.device = path_device(path, device),
		.id = path->id,
		.name = name,
		.lun_number = lun_of(path),
		.portal = path->nexus->portal,
		.map = map_of(path),
		.state = path_state(path),
		.target = path->nexus->target,
		.interface = path->nexus->interface,
	};

	path_name(path, name);
	visitor->visit(visitor->owner, &view);
}

void manager_visit_paths(struct manager *manager, const char *map,
			 void (*visit)(void *owner, const struct manager_path_view *view),
			 void *owner)
{
	visit_paths(manager, map, show, &(struct visitor){ visit, owner });
}
