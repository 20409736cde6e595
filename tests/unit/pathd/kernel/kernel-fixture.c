/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fake session, disk, map and manager layers around the kernel data plane. See kernel-fixture.h. */
#include "kernel-fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "pathd/conflict.h"
#include "pathd/dsm-verdict.h"

#include "kernel/dm/holder.h"

static struct fixture *the_fixture;

static struct fixture_session *session_of(uint32_t session_id)
{
	assert_in_range(session_id, 0, FIXTURE_HOSTS - 1);
	return &the_fixture->actual.sessions[session_id];
}

static struct fixture_session *host_of(const struct disk_port *port)
{
	return session_of(port->host - 100);
}

static struct fixture_lun *lun_of(const struct disk_port *port, uint64_t lun)
{
	assert_in_range(lun, 0, FIXTURE_LUNS - 1);
	return &host_of(port)->luns[lun];
}

static struct fixture_lun *lun_of_device(dev_t device)
{
	const struct disk *disk = &the_fixture->disks[device - 1].disk;

	return lun_of(&disk->port, disk->lun);
}

static struct fixture_map *map_of(uint32_t map_id)
{
	assert_in_range(map_id, 0, FIXTURE_MAPS - 1);
	return &the_fixture->actual.maps[map_id];
}

/* Otherwise dm-multipath would send new or released I/O to the session. */
static void assert_paths_failed(uint32_t session_id)
{
	for (size_t map = 0; map < FIXTURE_MAPS; map++)
		for (size_t i = 0; i < the_fixture->given[map].path_count; i++) {
			const struct dm_maps_path *path = &the_fixture->given_paths[map][i];

			if (the_fixture->disks[path->device - 1].disk.port.host == 100 + session_id)
				assert_false(path->usable);
		}
}

/* ---- sessions ---- */

int netlink_sessions_open(const struct plane_config *config,
			  const struct netlink_sessions_events *events, void *owner,
			  struct netlink_sessions **out, struct fault *fault)
{
	the_fixture->sessions_events = events;
	the_fixture->owner = owner;
	*out = (struct netlink_sessions *)the_fixture;
	return 0;
}

void netlink_sessions_close(struct netlink_sessions *sessions)
{
}

int netlink_sessions_attach(struct netlink_sessions *sessions,
			    const struct plane_session_config *config,
			    const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	if (the_fixture->refusal < 0)
		return fault_set(fault, the_fixture->refusal, "refused");
	session_of(config->session_id)->phase = PHASE_ATTACHED;
	return 0;
}

void netlink_sessions_retime(struct netlink_sessions *sessions, uint32_t session_id,
			     const struct plane_session_timers *timers)
{
	session_of(session_id)->command_timeout_ms = timers->command_timeout_ms;
}

void netlink_sessions_logout(struct netlink_sessions *sessions, uint32_t session_id,
			     uint32_t drain_ms, bool keep)
{
	assert_paths_failed(session_id);
	assert_int_equal(session_of(session_id)->phase, PHASE_ATTACHED);
	session_of(session_id)->phase = keep ? PHASE_LOGOUT : PHASE_FINAL_LOGOUT;
}

void netlink_sessions_drop(struct netlink_sessions *sessions, uint32_t session_id)
{
	session_of(session_id)->phase = PHASE_WAITING;
}

void netlink_sessions_check_window(struct netlink_sessions *sessions, uint32_t session_id,
				   uint32_t waited_ms)
{
	session_of(session_id)->overdue_ms = waited_ms;
}

void netlink_sessions_destroy(struct netlink_sessions *sessions, uint32_t session_id)
{
	assert_int_equal(session_of(session_id)->phase, PHASE_WAITING);
	session_of(session_id)->phase = PHASE_DESTROYING;
}

void netlink_sessions_found(struct netlink_sessions *sessions,
			    void (*visit)(void *owner, const struct plane_found *found),
			    void *owner)
{
	for (size_t i = 0; i < the_fixture->found_count; i++)
		visit(owner, &the_fixture->found[i]);
}

int netlink_sessions_adopt(struct netlink_sessions *sessions,
			   const struct plane_session_config *config, uint32_t key,
			   struct fault *fault)
{
	struct fixture_session *session = session_of(config->session_id);

	session->phase = the_fixture->found[key - 1].running ? PHASE_ATTACHED : PHASE_WAITING;
	session->adopted_key = key;
	session->recovery_timeout_s = the_fixture->recovery_timeout_s;
	the_fixture->has_host[config->session_id] = true;
	return 0;
}

int netlink_sessions_connect(struct netlink_sessions *sessions,
			     const struct plane_connection *connection, struct fault *fault)
{
	return -EOPNOTSUPP;
}

bool netlink_sessions_can_release(const struct netlink_sessions *sessions, uint32_t session_id)
{
	return !the_fixture->is_iser;
}

void netlink_sessions_start_hold(struct netlink_sessions *sessions, uint32_t session_id)
{
}

bool netlink_sessions_has_host(const struct netlink_sessions *sessions, uint32_t host)
{
	return false;
}

bool netlink_sessions_is_logging_in(const struct netlink_sessions *sessions, uint32_t session_id)
{
	return session_of(session_id)->login_open;
}

int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault)
{
	session_of(session_id)->login_open = true;
	return 0;
}

int netlink_sessions_login_send(struct netlink_sessions *sessions, uint32_t session_id,
				const uint8_t *pdu, size_t length)
{
	session_of(session_id)->login_pdus++;
	return 0;
}

void netlink_sessions_login_close(struct netlink_sessions *sessions, uint32_t session_id)
{
	session_of(session_id)->login_open = false;
}

bool netlink_sessions_stats(struct netlink_sessions *sessions, uint32_t session_id,
			    struct plane_session_stats *out)
{
	out->pings = 7;
	return true;
}

bool netlink_sessions_host(const struct netlink_sessions *sessions, uint32_t session_id,
			   uint32_t *host)
{
	*host = 100 + session_id;
	return session_id < FIXTURE_HOSTS && the_fixture->has_host[session_id];
}

bool netlink_sessions_sid(const struct netlink_sessions *sessions, uint32_t session_id,
			  uint32_t *sid)
{
	*sid = 40 + session_id;
	return session_id < FIXTURE_HOSTS && the_fixture->has_host[session_id];
}

void netlink_sessions_hold(struct netlink_sessions *sessions, uint32_t session_id, uint32_t hold_s)
{
	session_of(session_id)->recovery_timeout_s = hold_s;
}

uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *sessions,
					   uint32_t session_id)
{
	return session_of(session_id)->recovery_timeout_s;
}

uint32_t netlink_sessions_foreign_timeout(const struct netlink_sessions *sessions,
					  uint32_t session_id)
{
	return 0;
}

void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s)
{
	struct fixture_session *session = session_of(session_id);

	assert_paths_failed(session_id);
	/* The real function does nothing after a login or the destruction has begun. */
	assert_int_equal(session->phase, PHASE_WAITING);
	assert_false(session->login_open);
	session->hold_s = hold_s;
	session->retries_used++;
	if (hold_s == 0)
		session->reallocated = false;
}

/* ---- disks ---- */

int disks_open(struct sd_event *event, const char *run_dir, bool all_transports,
	       const struct disks_events *events, void *owner, struct disks **out,
	       struct fault *fault)
{
	the_fixture->disks_events = events;
	*out = (struct disks *)the_fixture;
	return 0;
}

bool disks_test_reads_limited(const struct disks *disks, struct fault *fault)
{
	return false;
}

void disks_close(struct disks *disks)
{
}

void disks_abandon_reads(struct disks *disks, const struct disk_port *port)
{
	/* Otherwise the manager would count the results against the paths. */
	assert_true(host_of(port)->unreachable);
	host_of(port)->reads_abandoned = true;
}

void disks_execute(struct disks *disks, const struct disk_port *port, struct plane_command *command)
{
	const struct fixture_session *session = host_of(port);

	/* A command can create a disk, which must get the timeouts. */
	if (session->phase != PHASE_NONE)
		assert_true(session->online && session->recover_s > 0);
	assert_in_range(the_fixture->sent_count, 0, ARRAY_SIZE(the_fixture->sent) - 1);
	the_fixture->sent[the_fixture->sent_count++] = command;
	lun_of(port, command->lun)->commands++;
}

static struct fixture_disk *disk_at(const struct disk_port *port, uint64_t lun)
{
	for (size_t i = 0; i < FIXTURE_DISKS; i++) {
		struct fixture_disk *disk = &the_fixture->disks[i];

		if (disk->there && disk->disk.port.host == port->host && disk->disk.lun == lun)
			return disk;
	}
	return NULL;
}

bool disks_find(const struct disks *disks, const struct disk_port *port, uint64_t lun,
		struct disk *out)
{
	const struct fixture_disk *disk = disk_at(port, lun);

	if (disk)
		*out = disk->disk;
	return disk;
}

bool disks_have(const struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	return disk_at(port, lun) != NULL;
}

bool disks_by_device(const struct disks *disks, dev_t device, struct disk *out)
{
	if (device > FIXTURE_DISKS) /* a disk of a transport that is not reported */
		return false;
	*out = the_fixture->disks[device - 1].disk;
	return the_fixture->disks[device - 1].there;
}

bool disks_identity(const struct disks *disks, const struct disk_port *port, uint64_t lun,
		    char out[DISK_IDENTITY_SIZE])
{
	snprintf(out, DISK_IDENTITY_SIZE, "serial of %u:%llu", port->host, (unsigned long long)lun);
	return true;
}

const struct disk *disks_next(const struct disks *disks, const struct disk_port *port,
			      const struct disk *previous)
{
	const struct fixture_disk *each =
		previous ? container_of(previous, struct fixture_disk, disk) + 1
			 : the_fixture->disks;

	for (; each < the_fixture->disks + FIXTURE_DISKS; each++)
		if (each->there && each->disk.port.host == port->host)
			return &each->disk;
	return NULL;
}

void disks_visit_targets(const struct disks *disks,
			 void (*visit)(void *owner, const struct disk_target *target), void *owner)
{
	if (the_fixture->has_target)
		visit(owner, &the_fixture->target);
}

size_t disks_of_lun(const struct disks *disks, dev_t device,
		    bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		    size_t max)
{
	if (the_fixture->other == 0 || !counts(owner, the_fixture->other))
		return 0;
	others[0] = the_fixture->other;
	return 1;
}

size_t disks_of_marker(const struct disks *disks, const char *mark,
		       bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		       size_t max)
{
	return disks_of_lun(disks, 0, counts, owner, others, max);
}

void disks_claim_identity(struct disks *disks, dev_t device, char mark[DISK_MARKER_SIZE])
{
	strcpy(mark, the_fixture->other != 0 ? "naa.6001" : "");
	if (mark[0])
		disks_claim_marker(disks, mark);
}

bool disks_find_marker(const char *identity, char mark[DISK_MARKER_SIZE])
{
	return snprintf(mark, DISK_MARKER_SIZE, "naa.%s", identity + 1) > 0 && identity[0] == '3';
}

bool disks_claim_marker(struct disks *disks, const char *mark)
{
	strcpy(the_fixture->actual.marker, mark);
	return true;
}

bool holder_find(dev_t device, struct disk_uses *uses, char *text, size_t size)
{
	return the_fixture->other_is_used;
}

void disks_release_identity(struct disks *disks, const char *mark)
{
	assert_string_equal(mark, the_fixture->actual.marker);
	the_fixture->actual.marker[0] = '\0';
}

void disks_retrigger_udev(struct disks *disks, dev_t device)
{
	struct fixture_state *state = &the_fixture->actual;

	state->udev_device = device;
	state->udev_saw_claim = state->marker[0] ||
				(device <= FIXTURE_DISKS && lun_of_device(device)->claimed);
}

void disks_rescan(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	lun_of(port, lun)->rescans++;
}

void disks_keep_flushes(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
}

void disks_realloc_requests(struct disks *disks, const struct disk_port *port)
{
	host_of(port)->reallocated = true;
}

void disks_restore_schedulers(struct disks *disks, const struct disk_port *port)
{
	host_of(port)->schedulers_restored = true;
}

void disks_set_online(struct disks *disks, const struct disk_port *port)
{
	host_of(port)->online = true;
}

void disks_timeouts(struct disks *disks, const struct disk_port *port, uint32_t command_s,
		    uint32_t recover_s)
{
	host_of(port)->command_s = command_s;
	host_of(port)->recover_s = recover_s;
}

void disks_port_timeouts(struct disks *disks, const struct disk_port *port,
			 const struct disk_port_timeouts *timeouts)
{
	the_fixture->port_timeouts = *timeouts;
}

bool disks_port_status(const struct disks *disks, const struct disk_port *port,
		       struct disk_port_status *out)
{
	*out = the_fixture->port_status;
	return the_fixture->has_remote_port;
}

void disks_depth(struct disks *disks, const struct disk_port *port, const uint64_t *lun,
		 uint32_t depth)
{
	assert_true(depth == 1 || depth == 32);
	for (uint64_t each = 0; each < FIXTURE_LUNS; each++)
		if (!lun || each == *lun)
			lun_of(port, each)->throttled = depth == 1;
}

void disks_delete(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	lun_of(port, lun)->deleted = true;
	lun_of(port, lun)->commands = 0;
}

bool disks_are_deleting(const struct disks *disks, const struct disk_port *port)
{
	return false;
}

void disks_delete_unused(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	disks_delete(disks, port, lun);
}

int disks_check_free(struct disks *disks, dev_t device, bool mapped, uint64_t since_ms,
		     const char **writer)
{
	if (!mapped)
		lun_of_device(device)->opened = true;
	return the_fixture->disks[device - 1].opens;
}

bool disks_is_plain(const struct disks *disks, dev_t device)
{
	return !the_fixture->disks[device - 1].in_use;
}

bool disks_has_passthrough(const struct disks *disks, dev_t device)
{
	return false;
}

bool disks_keeps_io(const struct disks *disks, dev_t device)
{
	return !the_fixture->disks[device - 1].offline;
}

bool disks_has_hidden_user(struct disks *disks, dev_t device, bool probe)
{
	return the_fixture->disks[device - 1].hidden_user;
}

void disks_ignore_writes(struct disks *disks, dev_t device)
{
	the_fixture->disks[device - 1].hidden_user = false;
}

void disks_exempt_lun(struct disks *disks, const struct disk_port *port, uint64_t lun,
		      bool excepted)
{
}

bool disks_is_new(const struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	return host_of(port)->claimed;
}

void disks_unbind_unused(dev_t device, uint64_t sequence)
{
}

bool disks_is_unbound(const struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	return false;
}

void disks_bind(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
}

void disks_check_host(struct disks *disks, uint32_t host)
{
}

void disks_claim(struct disks *disks, const struct disk_port *port, bool claimed)
{
	/* udev must see the claim when the first command creates a disk. */
	for (uint64_t lun = 0; claimed && lun < FIXTURE_LUNS; lun++)
		assert_int_equal(lun_of(port, lun)->commands, 0);
	host_of(port)->claimed = claimed;
}

void disks_claim_lun(struct disks *disks, const struct disk_port *port, uint64_t lun, bool claimed)
{
	lun_of(port, lun)->claimed = claimed;
}

/* ---- maps ---- */

int dm_maps_open(const struct plane_config *config, const char *prefix,
		 const struct dm_maps_events *events, void *owner, struct dm_maps **out,
		 struct fault *fault)
{
	the_fixture->maps_events = events;
	*out = the_fixture->maps = dm_maps_new(config, events, owner);
	return callbacks_open(*out, fault);
}

void dm_maps_close(struct dm_maps *maps)
{
	dm_maps_free(maps);
}

static void describe_table(uint32_t map_id)
{
	const size_t count = the_fixture->given[map_id].path_count;
	char *table = map_of(map_id)->table;

	strcpy(table, "none");
	for (size_t i = 0; i < count; i++) {
		const struct dm_maps_path *path = &the_fixture->given_paths[map_id][i];

		strcpy(table + i, path->usable ? "A" : path->disconnected ? "f" : "F");
	}
}

int dm_map_publish(struct dm_map *map, uint64_t size_sectors, struct fault *fault)
{
	struct dm_map *given = &the_fixture->given[map->map_id];

	if (the_fixture->refusal < 0)
		return fault_set(fault, the_fixture->refusal, "refused");
	map->size_sectors = size_sectors;
	dm_map_note_paths(map);
	dm_map_log_changes(map);
	*given = *map;
	given->path_count = 0;
	if (map->path_count > 0)
		the_fixture->blockage[map->map_id] = map->paths[0].blockage;
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed)
			the_fixture->given_paths[map->map_id][given->path_count++] =
				kernel_path_entry(&map->paths[i]);
	describe_table(map->map_id);
	the_fixture->publications++;
	return 0;
}

void dm_map_remove(struct dm_map *map, bool force)
{
	map_of(map->map_id)->removal = force ? REMOVAL_FORCED : REMOVAL_REQUESTED;
	map_of(map->map_id)->table[0] = '\0';
	map->removal.requested = true;
	the_fixture->given[map->map_id].path_count = 0;
}

void fixture_removed(struct fixture *fixture, uint32_t map_id)
{
	dm_map_retire(dm_map_by_id(fixture->maps, map_id));
	fixture_turn(fixture);
}

void fixture_remove_failed(struct fixture *fixture, uint32_t map_id, const struct fault *fault)
{
	dm_map_by_id(fixture->maps, map_id)->removal.requested = false;
	map_of(map_id)->removal = REMOVAL_NONE;
	fixture->maps_events->remove_failed(fixture->owner, map_id, fault);
}

bool netlink_sessions_is_idle(const struct netlink_sessions *sessions, uint32_t session_id)
{
	return false;
}

bool netlink_sessions_is_closed(const struct netlink_sessions *sessions, uint32_t session_id)
{
	return !the_fixture->lacks_sockets;
}

bool disks_have_backlog(const struct disks *disks)
{
	return false;
}

/* Fails the withdrawn paths in the table. */
void dm_map_update(struct dm_map *map)
{
	for (size_t i = 0; i < the_fixture->given[map->map_id].path_count; i++) {
		struct dm_maps_path *entry = &the_fixture->given_paths[map->map_id][i];
		struct kernel_path *path = dm_map_listed_path(map, entry->device);

		if (path && path->history.withdrawn) {
			path->history.withdrawn = false;
			entry->usable = false;
		}
	}
	describe_table(map->map_id);
}

void dm_maps_abandon(struct dm_maps *maps, const char *identity, bool force)
{
}

void dm_maps_device_removed(struct dm_maps *maps, dev_t device)
{
	lun_of_device(device)->removed = true;
}

bool dm_maps_use_device(const struct dm_maps *maps, dev_t device)
{
	for (size_t i = 0; i < FIXTURE_DISKS; i++)
		if (the_fixture->disks[i].disk.device == device)
			return the_fixture->disks[i].in_use;
	return false;
}

bool dm_maps_may_write(const char *root, dev_t device)
{
	return the_fixture->disks[device - 1].writes;
}

bool dm_path_seems_idle(const struct kernel_path *path)
{
	return the_fixture->disks[path->device - 1].seems_idle;
}

void dm_path_check_idle(const struct kernel_path *path, uint32_t nexus)
{
	/* An extension of the hold would hide that recovery_tmo has expired. */
	assert_int_equal(session_of(path->path.session_id)->hold_s, 0);
	the_fixture->disks[path->device - 1].idle_check = nexus;
}

bool dm_maps_stalled(const struct dm_maps *maps, dev_t device,
		     bool (*is_down)(void *owner, dev_t device), void *owner)
{
	return the_fixture->disks[device - 1].stalled;
}

bool dm_maps_device_has_other_user(struct dm_maps *maps, dev_t device)
{
	return the_fixture->disks[device - 1].has_other_user;
}

void dm_map_find_user(struct dm_map *map)
{
	map_of(map->map_id)->user_checks++;
}

int dm_maps_check_device(struct dm_maps *maps, dev_t device, uint64_t since_ms, struct fault *fault)
{
	if (dm_maps_device_has_other_user(maps, device))
		return fault_set(fault, -EBUSY, "mounted");
	return dm_maps_use_device(maps, device) ? 0 : -ENOENT;
}

bool dm_map_has_device(const struct dm_map *map, dev_t device)
{
	for (size_t i = 0; i < the_fixture->given[map->map_id].path_count; i++)
		if (the_fixture->given_paths[map->map_id][i].device == device)
			return !the_fixture->disks[device - 1].has_other_user;
	return false;
}

bool dm_maps_any_device(const struct dm_maps *maps, bool (*fits)(void *owner, dev_t device),
			void *owner)
{
	for (size_t map = 0; map < FIXTURE_MAPS; map++)
		for (size_t i = 0; i < the_fixture->given[map].path_count; i++) {
			const dev_t device = the_fixture->given_paths[map][i].device;

			if (!the_fixture->disks[device - 1].has_other_user && fits(owner, device))
				return true;
		}
	return false;
}

void dm_maps_set_adopting(struct dm_maps *maps, bool adopting)
{
	the_fixture->actual.found_maps_released = !adopting;
}

void dm_maps_expect(struct dm_maps *maps, const char *identity, enum plane_no_path no_path,
		    uint32_t no_path_timeout_ms)
{
	assert_string_equal(identity, "other");
	the_fixture->actual.found_map_timeout_ms = no_path_timeout_ms;
}

void dm_map_refresh_users(struct dm_map *map)
{
	map_of(map->map_id)->user_checks++;
	the_fixture->checked_others = map->other_count;
}

void dm_maps_find(struct dm_maps *maps, const char *uuid)
{
}

void dm_maps_read_counters(struct dm_maps *maps, uint32_t map_id)
{
}

bool dm_maps_stats(const struct dm_maps *maps, uint32_t map_id, struct plane_map_stats *out)
{
	return false;
}

bool dm_maps_path_stats(const struct dm_maps *maps, uint32_t map_id, uint32_t path_id,
			struct plane_path_stats *out)
{
	return false;
}

void dm_maps_device(const struct dm_maps *maps, uint32_t map_id, char name[32])
{
	snprintf(name, 32, the_fixture->refuses ? "" : "dm-%u", map_id);
}

bool dm_maps_has_node(const struct dm_maps *maps, uint32_t map_id)
{
	return !the_fixture->refuses;
}

bool dm_maps_ready(const struct dm_maps *maps, uint32_t map_id)
{
	return !the_fixture->refuses;
}

void dm_maps_visit_unpublished(const struct dm_maps *maps,
			       void (*visit)(void *owner, const char *name, const char *identity),
			       void *owner)
{
}

void dm_maps_visit_found(const struct dm_maps *maps,
			 void (*visit)(void *owner, const char *name, const char *identity),
			 void *owner)
{
	visit(owner, "mpatha", "somebody");
}

bool dm_maps_unadopted(const struct dm_maps *maps, const char *identity,
		       struct plane_found_map *out)
{
	return false;
}

const char *dm_maps_found_with(const struct dm_maps *maps, dev_t device)
{
	return the_fixture->no_found_maps ? NULL : "somebody";
}

/* ---- conflicting services ---- */

void conflict_detect(const char *root, struct conflict *out)
{
	memset(out, 0, sizeof(*out));
	out->iscsid = the_fixture->iscsid ? CONFLICT_RUNNING : CONFLICT_ABSENT;
}

int conflict_check_start(const struct conflict *conflict, bool coexist, struct fault *fault)
{
	return 0;
}

const char *conflict_warning(const struct conflict *conflict, bool coexist, bool all_transports)
{
	return NULL;
}

/* ---- the manager ---- */

static void on_session_down(void *owner, uint32_t session_id, uint32_t nexus,
			    enum plane_down reason, const struct fault *fault)
{
	struct fixture_session *session = session_of(session_id);

	assert_paths_failed(session_id);
	if (reason == PLANE_DOWN_LOGOUT)
		session->logouts++;
	else
		session->losses++;
	/* The manager decides now whether a write drain is necessary. */
	session->unacked_luns = plane_kernel.session_unacked_luns(the_fixture->plane, session_id,
								  NULL, 0);
}

static void on_session_luns_suspect(void *owner, uint32_t session_id, uint64_t revalidation_seq)
{
	the_fixture->lun_change_reports++;
	if (revalidation_seq != 0)
		session_of(session_id)->revalidation_seq = revalidation_seq;
}

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	the_fixture->rule = rule;
	map_of(map_id)->path_failures++;
	map_of(map_id)->failed_path_id = path_id;
	map_of(map_id)->failed_nexus = nexus;
}

static void on_map_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
	map_of(map_id)->no_path = starved;
}

static void on_map_expired(void *owner, uint32_t map_id)
{
	map_of(map_id)->expired = true;
}

static void on_map_changed_externally(void *owner, uint32_t map_id,
				      enum plane_outside_change change)
{
	map_of(map_id)->vanished = change == PLANE_OUTSIDE_REMOVED;
}

static void on_map_clients(void *owner, uint32_t map_id, uint32_t clients)
{
	map_of(map_id)->clients = clients;
}

static void on_map_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	map_of(map_id)->load_error = fault->code;
	map_of(map_id)->loads += fault->code == 0;
}

static void on_map_shared(void *owner, uint32_t map_id, const struct fault *fault)
{
	map_of(map_id)->shared_error = fault->code;
}

static void on_map_remove_failed(void *owner, uint32_t map_id, const struct fault *fault)
{
	map_of(map_id)->remove_error = fault->code;
}

static void on_map_gone(void *owner, uint32_t map_id)
{
	map_of(map_id)->removed = true;
}

static void on_session_hold_failed(void *owner, uint32_t session_id, const struct fault *fault)
{
	session_of(session_id)->hold_error = fault->code;
}

static void on_session_lun_idle(void *owner, uint32_t session_id, uint32_t nexus, uint64_t lun)
{
	session_of(session_id)->idle_lun = lun;
}

static void on_session_unreachable(void *owner, uint32_t session_id, uint32_t nexus,
				   const struct fault *fault)
{
	session_of(session_id)->unreachable = fault != NULL;
}

static void on_disk_blocked(void *owner, uint32_t session_id, uint64_t lun)
{
	the_fixture->blocked_reports++;
}

static void on_nexus_found(void *owner, const struct plane_found *found)
{
	the_fixture->nexuses[the_fixture->actual.found_nexuses++] = *found;
}

static void on_nexus_luns(void *owner, uint32_t session_id)
{
	session_of(session_id)->lun_changes++;
}

static void on_unit_attention(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			      uint8_t ascq)
{
	session_of(session_id)->luns[lun].attention = (uint32_t)asc << 8 | ascq;
	the_fixture->seq_at_attention = session_of(session_id)->revalidation_seq;
}

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
}

static const struct plane_events manager_events = {
	.session_down = on_session_down,
	.session_luns_suspect = on_session_luns_suspect,
	.path_io_result = on_path_io_result,
	.map_no_path_changed = on_map_no_path_changed,
	.map_expired = on_map_expired,
	.map_io_report = on_io_report,
	.map_clients = on_map_clients,
	.map_load_error = on_map_load_error,
	.map_shared = on_map_shared,
	.map_remove_failed = on_map_remove_failed,
	.map_removed = on_map_gone,
	.map_changed_externally = on_map_changed_externally,
	.session_hold_failed = on_session_hold_failed,
	.session_lun_idle = on_session_lun_idle,
	.session_unreachable = on_session_unreachable,
	.disk_blocked = on_disk_blocked,
	.nexus_found = on_nexus_found,
	.nexus_luns = on_nexus_luns,
	.unit_attention = on_unit_attention,
};

/* ---- the fixture ---- */

void fixture_start(struct fixture *fixture, bool all_transports)
{
	const struct plane_config config = {
		.run_dir = "/nowhere",
		.all_transports = all_transports,
		.events = &manager_events,
	};
	struct plane_config with_event = config;
	struct fault fault = { 0 };

	the_fixture = fixture;
	assert_int_equal(sd_event_new(&fixture->event), 0);
	with_event.event = fixture->event;
	assert_int_equal(plane_kernel.open(&with_event, &fixture->plane, &fault), 0);
}

void fixture_stop(struct fixture *fixture)
{
	plane_kernel.close(fixture->plane);
	sd_event_unref(fixture->event);
	the_fixture = NULL;
}

void fixture_turn(struct fixture *fixture)
{
	while (sd_event_run(fixture->event, 0) > 0)
		;
}

void fixture_run(struct fixture *fixture, uint32_t ms)
{
	uint64_t now = 0, end = 0;

	sd_event_now(fixture->event, CLOCK_MONOTONIC, &now);
	for (end = now + ms * 1000ULL; now < end;
	     sd_event_now(fixture->event, CLOCK_MONOTONIC, &now))
		sd_event_run(fixture->event, end - now);
}

static void attach(struct fixture *fixture, uint32_t id, uint32_t nexus, bool crowded)
{
	const struct plane_session_config config = {
		.session_id = id,
		.nexus = nexus,
		.target = id <= 2 ? 1 : id,
		.slots = 32,
		.lun_slots = 32,
		.lun_reset = true,
		.in_login_burst = crowded,
		.timers = { .command_timeout_ms = 30000, .abort_timeout_ms = 2500 },
	};
	const struct iscsi_negotiated negotiated = { 0 };
	struct fault fault = { 0 };

	assert_int_equal(plane_kernel.session_attach(fixture->plane, &config, &negotiated, -1,
						     &fault),
			 0);
}

void fixture_attach(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	attach(fixture, id, nexus, false);
}

void fixture_attach_in_burst(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	attach(fixture, id, nexus, true);
}

void fixture_attached(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	fixture->has_host[id] = true;
	fixture->sessions_events->attached(fixture->owner, id, nexus, 100 + id);
}

void fixture_up(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	fixture_attach(fixture, id, nexus);
	fixture_attached(fixture, id, nexus);
	fixture_turn(fixture);
	fixture_accept_state(fixture);
}

void fixture_down_for(struct fixture *fixture, uint32_t id, uint32_t nexus, enum plane_down reason)
{
	const struct fault fault = { .code = -ECONNRESET, .text = "reset" };

	session_of(id)->phase = PHASE_WAITING;
	session_of(id)->online = false;
	fixture->sessions_events->down(fixture->owner, id, nexus, reason, &fault);
}

void fixture_down(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	fixture_down_for(fixture, id, nexus, PLANE_DOWN_RESET);
}

void fixture_gone(struct fixture *fixture, uint32_t id)
{
	session_of(id)->phase = PHASE_NONE;
	session_of(id)->recovery_timeout_s = 0;
	fixture->has_host[id] = false;
	fixture->sessions_events->gone(fixture->owner, id);
}

void fixture_find(struct fixture *fixture)
{
	plane_kernel.host->found(fixture->plane, on_nexus_found, NULL);
	fixture_accept_state(fixture);
}

void fixture_disk(struct fixture *fixture, size_t index, uint32_t id, uint64_t lun,
		  uint64_t sectors)
{
	struct fixture_disk *disk = &fixture->disks[index];

	disk->there = true;
	disk->disk = (struct disk){
		.port.host = 100 + id,
		.lun = lun,
		.device = (dev_t)index + 1,
		.size_sectors = sectors,
	};
	snprintf(disk->disk.name, sizeof(disk->disk.name), "sd%c", (char)('a' + index));
	fixture->disks_events->changed(fixture->owner, &disk->disk);
	fixture_turn(fixture);
}

struct plane_map_config fixture_map(uint32_t map_id, struct plane_path *paths, size_t count,
				    uint64_t lun)
{
	for (size_t i = 0; i < count; i++)
		paths[i] = (struct plane_path){
			.path_id = map_id * 10 + (uint32_t)i + 1,
			.session_id = (uint32_t)i + 1,
			.usable = true,
			.nexus = (uint32_t)i + 1,
			.reinstate_seq = 1,
			.lun = lun,
		};
	return (struct plane_map_config){
		.map_id = map_id,
		.name = "map",
		.wwid = "wwid",
		.spec.lun = { .block_size = 4096, .capacity_blocks = 100 },
		.spec.no_path = PLANE_NO_PATH_QUEUE,
		.paths = paths,
		.path_count = count,
	};
}

/* ---- comparing states ---- */

/** The location of an assertion, and the object that is being compared. */
struct comparison {
	const char *file;
	int line;
	char object[32];
};

static void compare_number(const struct comparison *at, const char *field, long long actual,
			   long long expected)
{
	if (actual == expected)
		return;
	print_error("%s: %s is %lld instead of %lld\n", at->object, field, actual, expected);
	_fail(at->file, at->line);
}

#define COMPARE(field) \
	compare_number(at, #field, (long long)actual->field, (long long)expected->field)

static void compare_lun(const struct comparison *at, const struct fixture_lun *actual,
			const struct fixture_lun *expected)
{
	COMPARE(claimed);
	COMPARE(throttled);
	COMPARE(deleted);
	COMPARE(opened);
	COMPARE(removed);
	COMPARE(commands);
	COMPARE(rescans);
	COMPARE(attention);
}

static void compare_session(const struct comparison *at, const struct fixture_session *actual,
			    const struct fixture_session *expected)
{
	COMPARE(phase);
	COMPARE(adopted_key);
	COMPARE(login_open);
	COMPARE(login_pdus);
	COMPARE(command_timeout_ms);
	COMPARE(overdue_ms);
	COMPARE(recovery_timeout_s);
	COMPARE(hold_s);
	COMPARE(retries_used);
	COMPARE(claimed);
	COMPARE(online);
	COMPARE(reads_abandoned);
	COMPARE(unreachable);
	COMPARE(reallocated);
	COMPARE(schedulers_restored);
	COMPARE(command_s);
	COMPARE(recover_s);
	COMPARE(losses);
	COMPARE(logouts);
	COMPARE(unacked_luns);
	COMPARE(idle_lun);
	COMPARE(hold_error);
	COMPARE(lun_changes);
	COMPARE(revalidation_seq);
}

static void compare_map(const struct comparison *at, const struct fixture_map *actual,
			const struct fixture_map *expected)
{
	_assert_string_equal(actual->table, expected->table, at->file, at->line);
	COMPARE(removal);
	COMPARE(user_checks);
	COMPARE(path_failures);
	COMPARE(failed_path_id);
	COMPARE(failed_nexus);
	COMPARE(loads);
	COMPARE(load_error);
	COMPARE(remove_error);
	COMPARE(removed);
	COMPARE(no_path);
	COMPARE(expired);
	COMPARE(vanished);
	COMPARE(clients);
	COMPARE(shared_error);
}

void fixture_compare(const struct fixture *fixture, const char *file, int line)
{
	const struct fixture_state *actual = &fixture->actual, *expected = &fixture->expected;
	struct comparison *at = &(struct comparison){ file, line, "host" };

	_assert_string_equal(actual->marker, expected->marker, file, line);
	COMPARE(udev_device);
	COMPARE(udev_saw_claim);
	COMPARE(found_maps_released);
	COMPARE(found_map_timeout_ms);
	COMPARE(found_nexuses);
	for (size_t id = 0; id < FIXTURE_HOSTS; id++) {
		snprintf(at->object, sizeof(at->object), "session %zu", id);
		compare_session(at, &actual->sessions[id], &expected->sessions[id]);
		for (size_t lun = 0; lun < FIXTURE_LUNS; lun++) {
			snprintf(at->object, sizeof(at->object), "session %zu, LUN %zu", id, lun);
			compare_lun(at, &actual->sessions[id].luns[lun],
				    &expected->sessions[id].luns[lun]);
		}
	}
	for (size_t id = 0; id < FIXTURE_MAPS; id++) {
		snprintf(at->object, sizeof(at->object), "map %zu", id);
		compare_map(at, &actual->maps[id], &expected->maps[id]);
	}
}

void fixture_accept_state(struct fixture *fixture)
{
	fixture->expected = fixture->actual;
}
