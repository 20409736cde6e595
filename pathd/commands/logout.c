/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The logout command. Unless it is forced, it does not log out a session that provides the last
 * path of a map in use, or one with a disk that is used directly, bypassing the map. A logout of
 * all sessions skips such sessions.
 *
 * With the kernel data plane, any process can open a map briefly (udev does after every change), so
 * the open count is polled for a while before the logout is refused. A map can also be opened just
 * after the check. It is therefore removed first, which the kernel refuses if it is open, and its
 * sessions are logged out afterwards. This way no read fails or waits for a path that will not
 * return.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/near.h"
#include "pathd/cause.h"
#include "internal.h"
#include "required-disks.h"
#include "maps/identity/identity.h"
#include "maps/in-use.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/memory.h"
#include "util/run-state.h"

#define DISK_CHECK_TIMEOUT_MS 10000 /* our limit for determining whether a disk is in use */

/* A session that a logout of all sessions skips because one of its disks is in use. */
struct skipped {
	uint32_t session_id;
	struct fault why;
};

/* A logout that waits for maps and disks to be closed. */
struct logout_op {
	/* in manager->operations->logouts; the deadline is that of the disk check */
	struct command_wait wait;
	/* its strings are ->target and ->portal, which are owned */
	struct manager_session_selector which;
	char *target;
	char *portal;
	struct skipped *skipped;
	size_t skipped_count;
	struct fault refusal; /* why a map could not be removed; code 0: no such error */
};

/*
 * pathd cannot log out a session of iscsid or an HBA. It checks the session's users, and then fails
 * it with CAUSE_ADAPTER_LOGIN, so that the client runs iscsiadm.
 */
static bool is_left_to_client(const struct nexus *nexus,
			      const struct manager_session_selector *which)
{
	return !which->all && nexus_hardware_session(nexus) && nexus_selected(nexus, which);
}

static bool will_log_out(const struct nexus *nexus, const struct manager_session_selector *which)
{
	if (nexus->kind != NEXUS_ISCSI)
		return is_left_to_client(nexus, which);
	return !container_of(nexus, const struct session, nexus)->logout_exempt &&
	       nexus_selected(nexus, which);
}

/*
 * Returns 0 if @which selects an iSCSI session, -EOPNOTSUPP if it explicitly selects only ports of
 * other transports, and otherwise -ENOENT.
 */
static int check_logout(struct manager *manager, const struct manager_session_selector *which,
			struct fault *fault)
{
	const struct nexus *port = NULL;
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (will_log_out(nexus, which))
			return 0;
		if (nexus_selected(nexus, which))
			port = nexus;
	}
	return port && !which->all ? nexus_error_unmanaged(port, fault)
				   : nexus_error_not_found(fault);
}

/*
 * Returns true if the path works, but its disk is busy and therefore missing from the kernel's
 * table.
 */
static bool is_missing_from_table(const struct path *path)
{
	const struct manager *manager = path->nexus->manager;

	return condition_is_active(&path->map->origin, CONDITION_USED_OUTSIDE_MAP) &&
	       manager->setup.plane_ops->host->check_disks(manager->plane, path->nexus->id,
							   &path->lun, 1, NULL) == -EBUSY;
}

/*
 * Returns true if the logout removes the map's last usable path. If no path is usable, queued I/O
 * waits for any of them to recover, so the last remaining path counts.
 */
static bool loses_last_path(const struct map *map, const struct manager_session_selector *which)
{
	const struct path *path;
	bool loses_usable = false;
	bool keeps_any = false;
	bool loses_any = false;

	list_for_each(path, &map->paths, in_map) {
		const bool usable = path_allows(path, PATH_HOLDS_SERVICE);

		if (will_log_out(path->nexus, which)) {
			loses_usable |= usable;
			loses_any |= path->nexus->wanted;
		} else if (usable && !is_missing_from_table(path)) {
			return false;
		} else {
			keeps_any |= path->nexus->wanted;
		}
	}
	return loses_usable || (loses_any && !keeps_any);
}

static bool loses_any_path(const struct map *map, const struct manager_session_selector *which)
{
	const struct path *path;

	list_for_each(path, &map->paths, in_map)
		if (will_log_out(path->nexus, which))
			return true;
	return false;
}

/* Returns true if the logout would affect the users of @map. */
static bool affects_users(const struct map *map, const struct manager_session_selector *which)
{
	return which->keep_used_paths ? loses_any_path(map, which) : loses_last_path(map, which);
}

/*
 * A session whose LUNs have not been scanned since the daemon started may provide a path to a map
 * from before the start, which may have users waiting for it.
 */
static int check_unscanned_sessions(const struct manager *manager,
				    const struct manager_session_selector *which,
				    struct fault *fault)
{
	const struct session *session;

	list_for_each(session, &manager->sessions->all, node) {
		const char *volume;

		if (session->nexus.presence.state == NEXUS_KNOWN ||
		    !will_log_out(&session->nexus, which))
			continue;
		volume = target_awaited_volume(session->target, login_has_succeeded(session));
		if (volume)
			return fault_set_cause(fault, CAUSE_LOGIN_IN_USE, -EBUSY,
					       "%s may be needed, and may depend on this session, "
					       "whose LUNs have not been scanned yet",
					       volume);
	}
	return 0;
}

/* Returns -EBUSY if the logout would affect a required volume or a cluster disk, even an idle one. */
static int check_required(const struct manager *manager,
			  const struct manager_session_selector *which, struct fault *fault)
{
	const struct nexus *nexus;
	const struct path *path;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!will_log_out(nexus, which))
			continue;
		list_for_each(path, &nexus->paths, node) {
			const struct map *map = path->map;
			const char *wwid = path->dsm.lun.identity.wwid;

			if (map && map_record_is_essential(map->record) &&
			    affects_users(map, which))
				return fault_set_cause(fault, CAUSE_LOGIN_IN_USE, -EBUSY,
						       "map %s is %s, and needs this session",
						       map->record->stored.name,
						       map_record_is_required(map->record)
							       ? "required"
							       : "a cluster disk");
			if (!map && required_disks_have(manager, wwid))
				return fault_set_cause(
					fault, CAUSE_LOGIN_IN_USE, -EBUSY,
					"the disk %s is required, and needs this session", wwid);
		}
	}
	return 0;
}

static int fail_in_use(const struct map *map, bool any_path, struct fault *fault)
{
	if (any_path)
		return map_error_in_use(map, CAUSE_LOGIN_IN_USE, "has a path through this session",
					fault);
	return map_error_in_use(map, CAUSE_LAST_SESSION, "would lose its last path", fault);
}

/* Returns -EBUSY if a map in use would lose its last path, or with ->keep_used_paths any path. */
static int check_users(struct manager *manager, const struct manager_session_selector *which,
		       struct fault *fault)
{
	struct map *map;

	list_for_each(map, &manager->maps->all, node)
		if (map_may_be_in_use(map) && affects_users(map, which))
			return fail_in_use(map, which->keep_used_paths, fault);
	return 0;
}

static void clear_needed(struct manager *manager)
{
	struct session *session;

	list_for_each(session, &manager->sessions->all, node)
		session->logout_exempt = false;
}

/*
 * For a logout of all sessions, marks the sessions that maps in use still need. The caller must
 * call clear_needed() in the same event loop iteration.
 * @ended: unused maps have already been removed, so every published map is in use
 * @command: receives the sessions that are skipped; may be NULL
 */
static void find_needed(struct manager *manager, const struct manager_session_selector *which,
			bool ended, struct command *command)
{
	const struct map *map;
	struct path *path;
	struct fault fault;

	if (!which->all || which->ignore_users)
		return;
	list_for_each(map, &manager->maps->all, node) {
		if (!(ended ? map->published != NULL : map_may_be_in_use(map)) ||
		    !loses_last_path(map, which))
			continue;
		fail_in_use(map, false, &fault);
		list_for_each(path, &map->paths, in_map) {
			struct nexus *nexus = path->nexus;

			if (!will_log_out(nexus, which))
				continue;
			nexus_session(nexus)->logout_exempt = true;
			command_part_session(command, nexus->portal, NULL, nexus->id, &fault);
		}
	}
}

static void report_left_to_client(struct manager *manager,
				  const struct manager_session_selector *which,
				  struct command *command)
{
	const struct nexus *nexus;
	struct fault fault;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		if (!is_left_to_client(nexus, which))
			continue;
		nexus_error_unmanaged(nexus, &fault);
		command_part_session(command, nexus->portal,
				     which->dry_run ? "can be logged out" : NULL, nexus->id,
				     which->dry_run ? NULL : &fault);
	}
}

static void warn_of_cluster_disks(const struct manager *manager,
				  const struct manager_session_selector *which,
				  struct command *command)
{
	struct manager_part warning = {
		.detail =
			"this is a cluster disk, so this node cannot fence until it logs in again",
		.warning = true,
	};
	const struct map *map;

	list_for_each(map, &manager->maps->all, node) {
		warning.object = map->record->stored.name;
		if (map->record->cluster_role != STORE_DISK_PLAIN && loses_last_path(map, which))
			command_report(command, &warning);
	}
}

/* With @force, sessions do not wait for their write drain. */
static void log_out(struct manager *manager, const struct manager_session_selector *which,
		    bool force, struct command *command)
{
	struct session *session;
	struct session *after;
	struct path *path;

	list_for_each_safe(session, after, &manager->sessions->all, node) {
		if (!will_log_out(&session->nexus, which))
			continue;
		if (which->dry_run) {
			command_part_session(command, session->identity.name, "can be logged out",
					     session->nexus.id, NULL);
			continue;
		}
		list_for_each(path, &session->nexus.paths, node)
			if (path->map)
				path->map->members.awaits_login = which->ignore_users &&
								  map_may_be_in_use(path->map);
		if (session->logout_command)
			command_part_session(command, session->identity.name,
					     "logout already in progress", session->nexus.id, NULL);
		else
			session->logout_command = command_hold(command);
		if (force)
			session_remove(session);
		else
			session_remove_after_drain(session);
	}
	report_left_to_client(manager, which, command);
	clear_needed(manager);
	command_release(command);
}

/* ---- data planes that must be polled for users ---- */

/* Completes and frees @logout. @fault: why it is refused, or NULL */
static void finish(struct logout_op *logout, const struct fault *fault)
{
	struct map *map;

	/* Maps that were already removed are created again if they still have a path. */
	list_for_each(map, &logout->wait.manager->maps->all, node)
		if (map->removal.owner == logout)
			map_removal_end(map);
	command_wait_end(&logout->wait, fault);
	free(logout->target);
	free(logout->portal);
	free(logout->skipped);
	free(logout);
}

void logouts_free(struct manager *manager)
{
	while (!list_empty(&manager->operations->logouts))
		finish(list_first(&manager->operations->logouts, struct logout_op, wait.node),
		       NULL);
}

/*
 * Requests the open count of each affected map. Returns false if there is no such map.
 * @again: only for maps that had users, because a large number of maps would never all reply within
 *   one interval
 */
static bool poll_open_counts(struct manager *manager, const struct manager_session_selector *which,
			     bool again)
{
	struct map *map;
	char device[32];
	bool any = false;

	/* A map that has no kernel device cannot be open. */
	list_for_each(map, &manager->maps->all, node)
		if ((!again || map_may_be_in_use(map)) && *map_device(map, device) &&
		    affects_users(map, which)) {
			map_refresh_users(map);
			any = true;
		}
	return any;
}

static void check_session(const struct nexus *nexus, const struct manager_session_selector *which,
			  struct disk_users *users)
{
	if (nexus->wanted && !which->ignore_users && will_log_out(nexus, which))
		disk_users_check(users, nexus, NULL);
}

/* Returns -EAGAIN while any result is pending, otherwise -EBUSY or 0. @fault names a known user. */
static int report_disks(const struct disk_users *users,
			const struct manager_session_selector *which, struct fault *fault)
{
	if (users->why.code == 0)
		return 0;
	fault_set_cause(fault, which->keep_used_paths ? CAUSE_LOGIN_IN_USE : CAUSE_DISK_IN_USE,
			-EBUSY, "cannot log out session %u: %s", users->session_id,
			users->why.text);
	return users->unknown ? -EAGAIN : -EBUSY;
}

static int check_disks(struct manager *manager, const struct manager_session_selector *which,
		       uint64_t since_ms, struct fault *fault)
{
	struct disk_users users = { .since_ms = since_ms };
	const struct nexus *nexus;

	list_for_each(nexus, &manager->maps->nexuses, node)
		check_session(nexus, which, &users);
	return report_disks(&users, which, fault);
}

/*
 * Records the sessions whose disks are in use. This must precede the removal of the maps, after
 * which nothing is known about their disks.
 */
static void skip_busy_sessions(struct logout_op *logout)
{
	const struct nexus *nexus;

	list_for_each(nexus, &logout->wait.manager->maps->nexuses, node) {
		struct disk_users users = { .since_ms = logout->wait.begun_ms };
		struct skipped skipped = { .session_id = nexus->id };
		struct skipped *grown;

		check_session(nexus, &logout->which, &users);
		if (report_disks(&users, &logout->which, &skipped.why) == 0)
			continue;
		grown = memory_resize(logout->skipped, logout->skipped_count + 1, sizeof(*grown));
		logout->skipped = grown;
		grown[logout->skipped_count++] = skipped;
	}
}

/*
 * Marks the skipped sessions as needed. Call it before find_needed(), because a map with a path
 * through one of them does not lose its last path.
 */
static void mark_skipped_needed(const struct logout_op *logout, struct command *command)
{
	for (size_t i = 0; i < logout->skipped_count; i++) {
		struct nexus *nexus = nexus_by_id(logout->wait.manager,
						  logout->skipped[i].session_id);

		if (!nexus || !nexus_session(nexus))
			continue;
		nexus_session(nexus)->logout_exempt = true;
		command_part_session(command, nexus->portal, NULL, nexus->id,
				     &logout->skipped[i].why);
	}
}

/* Only the kernel can refuse to remove a map. The engine's maps are removed with their paths. */
static bool removes_maps_first(const struct logout_op *logout)
{
	const struct nexus *nexus;

	/* Such a session would create its maps again before the client logs it out. */
	list_for_each(nexus, &logout->wait.manager->maps->nexuses, node)
		if (is_left_to_client(nexus, &logout->which))
			return false;
	return plane_traits(logout->wait.manager)->refuses_removal && !logout->which.dry_run;
}

static void continue_logout(struct logout_op *logout)
{
	const struct map *map;

	list_for_each(map, &logout->wait.manager->maps->all, node)
		if (map->removal.owner == logout && map->life == MAP_REMOVING)
			return;
	if (logout->refusal.code < 0 && !logout->which.all && !logout->which.ignore_users) {
		finish(logout, &logout->refusal);
		return;
	}
	mark_skipped_needed(logout, logout->wait.command);
	find_needed(logout->wait.manager, &logout->which, removes_maps_first(logout),
		    logout->wait.command);
	log_out(logout->wait.manager, &logout->which, false, take(logout->wait.command));
	finish(logout, NULL);
}

static void on_map_removed(void *owner, const struct fault *refusal)
{
	struct logout_op *logout = owner;

	if (refusal)
		logout->refusal = *refusal;
	continue_logout(logout);
}

/*
 * Starts removing the maps that would lose their last path. Returns false if there is none to wait
 * for.
 */
static bool remove_maps(struct logout_op *logout)
{
	struct map *map;
	bool any = false;

	mark_skipped_needed(logout, NULL);
	find_needed(logout->wait.manager, &logout->which, false, NULL);
	list_for_each(map, &logout->wait.manager->maps->all, node)
		if (map->published && map->life != MAP_REMOVING &&
		    loses_last_path(map, &logout->which)) {
			map_remove(map, MAP_REMOVAL_LOGOUT, on_map_removed, logout);
			any = true;
		}
	clear_needed(logout->wait.manager);
	return any;
}

static bool awaits_open_count(const struct logout_op *logout)
{
	struct map *map;

	list_for_each(map, &logout->wait.manager->maps->all, node)
		if (map->users.refreshing && map->users.count == 0 &&
		    affects_users(map, &logout->which))
			return true;
	return false;
}

/* Returns true if it has scheduled another poll. */
static bool wait_again(struct logout_op *logout, int code)
{
	if (!command_wait_for_users(&logout->wait, code))
		return false;
	poll_open_counts(logout->wait.manager, &logout->which, true);
	return true;
}

static void on_poll(struct command_wait *wait)
{
	struct logout_op *logout = container_of(wait, struct logout_op, wait);
	const struct manager_session_selector *which = &logout->which;
	struct fault fault = { 0 };
	int code = check_users(wait->manager, which, &fault);

	/* Another logout may have removed the other paths meanwhile. */
	if (code == 0 && which->keep_required)
		code = check_required(wait->manager, which, &fault);
	if (code < 0 && wait_again(logout, awaits_open_count(logout) ? -EAGAIN : code))
		return;

	/* A logout of all sessions continues without those of the maps that are in use. */
	if (code == 0 || which->all) {
		code = check_disks(wait->manager, which, wait->begun_ms, &fault);
		if (wait_again(logout, code))
			return;
	}
	if (code < 0 && !which->ignore_users && !which->all) {
		finish(logout, &fault);
		return;
	}
	if (code < 0 && !which->ignore_users)
		skip_busy_sessions(logout);
	if (!removes_maps_first(logout) || !remove_maps(logout))
		continue_logout(logout);
}

/* The engine's count of users can still include an NBD client that has just disconnected. */
static bool must_wait_for_users(struct manager *manager,
				const struct manager_session_selector *which)
{
	if (!plane_traits(manager)->has_block_devices)
		return !which->ignore_users && check_users(manager, which, NULL) < 0;
	return poll_open_counts(manager, which, false) ||
	       check_disks(manager, which, manager_now_ms(manager), NULL) < 0;
}

static void wait_for_users(struct manager *manager, const struct manager_session_selector *which,
			   struct command *command)
{
	struct logout_op *logout = memory_new(sizeof(*logout));

	command_wait_begin(&logout->wait, manager, &manager->operations->logouts,
			   which->ignore_users ? COMMAND_BRIEF_USE_MS : DISK_CHECK_TIMEOUT_MS,
			   on_poll);
	logout->target = which->target ? text_copy(which->target) : NULL;
	logout->portal = which->portal ? text_copy(which->portal) : NULL;
	logout->which = *which;
	logout->which.target = logout->target;
	logout->which.portal = logout->portal;
	logout->wait.command = command;
	command_wait_again(&logout->wait);
}

static const char *selector_name(const struct manager_session_selector *which)
{
	return which->target ?: which->portal ?: which->all ? "all" : "session";
}

static const char *closest_target_name(const struct manager *manager, const char *name)
{
	unsigned int least = NEAR_DISTANCE_MAX + 1;
	const struct target *target;
	const char *best = NULL;

	list_for_each(target, &manager->discovery->targets, node) {
		const unsigned int distance = near_edit_distance(name, target->name);

		if (distance < least) {
			least = distance;
			best = target->name;
		}
	}
	return best;
}

/* Replies to a logout that selects no session. An unknown target name may be a typo. */
static int reply_no_session(struct manager *manager, const struct manager_session_selector *which,
			    const struct manager_reply *reply, struct fault *fault)
{
	char folded[ISCSI_NAME_SIZE], why[ISCSI_NAME_SIZE + 64] = "not logged in";
	struct iscsi_address address;

	if (which->has_session && !nexus_id_is_known(manager, which->session_id))
		return fault_set_cause(fault, CAUSE_SESSION_NOT_FOUND, -ENOENT,
				       "session %u not found", which->session_id);
	if ((which->target && iscsi_name_normalize(which->target, folded, fault) < 0) ||
	    (which->portal && iscsi_address_parse(which->portal, &address, fault) < 0))
		return fault->code;
	if (which->target && !target_find(manager, folded)) {
		const char *near = closest_target_name(manager, folded);

		snprintf(why, sizeof(why), "not logged in; the target is unknown%s%s",
			 near ? "; did you mean " : "", near ?: "");
	}
	command_reply_unchanged(manager, reply, selector_name(which), why);
	return 0;
}

int manager_logout(struct manager *manager, const struct manager_session_selector *which,
		   bool force, const struct manager_reply *reply, struct fault *fault)
{
	struct command *command;
	struct fault own = { 0 };
	int code;

	if (!fault)
		fault = &own;
	if (which->all && !which->dry_run && run_state_host_is_stopping(manager->setup.run_state))
		no_path_end_for_shutdown(manager);
	code = check_logout(manager, which, fault);
	if (code == -ENOENT)
		return reply_no_session(manager, which, reply, fault);
	if (code == 0 && which->keep_used_paths)
		code = check_unscanned_sessions(manager, which, fault);
	if (code == 0 && which->keep_required)
		code = check_required(manager, which, fault);
	if (code < 0)
		return code;
	command = command_new(manager, reply);
	warn_of_cluster_disks(manager, which, command);
	if (!force && must_wait_for_users(manager, which)) {
		wait_for_users(manager, which, command);
		return 0;
	}
	if (!force)
		find_needed(manager, which, false, command);
	log_out(manager, which, force, command);
	return 0;
}
