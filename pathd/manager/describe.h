/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What people and programs see of the manager's objects: JSON arrays, new ones, of the types in
 * org.pathd.varlink. Whoever owns an object describes it, so a new field is a line there and one in
 * the interface. By what control decides stands in views.h. Loop thread only, without waiting.
 */
#pragma once

#include <stdint.h>

struct json_object;
struct manager;

/** Of type Portal. */
struct json_object *manager_describe_portals(struct manager *manager);

/** Of type IsnsServer. */
struct json_object *manager_describe_isns_servers(struct manager *manager);

/** Of type Target. @name: only this one, in small letters or capital ones; NULL: all */
struct json_object *manager_describe_targets(struct manager *manager, const char *name);

/** Of type Persistent: the stored logins. Secrets are never shown. */
struct json_object *manager_describe_persistents(struct manager *manager);

/** Of type Session. @target: only those to it, in small letters or capital ones; @session: only this one; -1: all */
struct json_object *manager_describe_sessions(struct manager *manager, const char *target,
					      int64_t session);
/** Of type LoginFailures: causes that there were since the daemon started. */
struct json_object *manager_describe_login_failures(struct manager *manager);
/** Of type Connection, as above. */
struct json_object *manager_describe_connections(struct manager *manager, int64_t session);
/** Of type SlowFailover: sessions that have maps and also a disk that is in use without one. */
struct json_object *manager_describe_slow_failover(struct manager *manager);
/** Of type SessionStats. */
struct json_object *manager_describe_session_stats(struct manager *manager);

/** Of type Path, by map and group. @map: name, alias or WWID; NULL: all; @session: as above */
struct json_object *manager_describe_paths(struct manager *manager, const char *map,
					   int64_t session);
/** The same with their latencies, which doubles the work. */
struct json_object *manager_describe_timed_paths(struct manager *manager, const char *map,
						 int64_t session);
/** Of type PathStats. */
struct json_object *manager_describe_path_stats(struct manager *manager, const char *map);

/** Of type Map. @map: as above */
struct json_object *manager_describe_maps(struct manager *manager, const char *map);
/** Of type MapStats. */
struct json_object *manager_describe_map_stats(struct manager *manager, const char *map);

/** Of type GoneMap: maps of before whose units are not there. */
struct json_object *manager_describe_gone_maps(struct manager *manager);

/** Of type Reservation, as last read. @map: as above */
struct json_object *manager_describe_reservations(struct manager *manager, const char *map);
/** Of type Fence. @map: also one that is not there now; NULL: there never was such a map */
struct json_object *manager_describe_fences(struct manager *manager, const char *map);
