/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Fake session, disk, map and manager layers around the kernel data plane. See kernel-fixture.h. */
#include "kernel-fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cmocka.h>

#include "pathd/conflict.h"
#include "pathd/dsm-verdict.h"

#include "kernel/dm/holder.h"

static struct fixture *the_fixture;

void fixture_note(struct fixture *fixture, const char *format, ...)
{
	const size_t length = strlen(fixture->log);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(fixture->log + length, sizeof(fixture->log) - length, format, arguments);
	va_end(arguments);
}

#define note(...) fixture_note(the_fixture, __VA_ARGS__)

/* ---- sessions ---- */

int netlink_sessions_open(struct sd_event *event, const struct netlink_sessions_events *events,
			  void *owner, struct netlink_sessions **out, struct fault *fault)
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
	note("attach %u; ", config->session_id);
	if (the_fixture->refusal < 0)
		return fault_set(fault, the_fixture->refusal, "refused");
	return 0;
}

void netlink_sessions_retime(struct netlink_sessions *sessions, uint32_t session_id,
			     const struct plane_session_timers *timers)
{
	note("retime %u; ", session_id);
}

void netlink_sessions_logout(struct netlink_sessions *sessions, uint32_t session_id,
			     uint32_t drain_ms, bool keep)
{
	note("logout %u %s; ", session_id, keep ? "kept" : "for good");
}

void netlink_sessions_drop(struct netlink_sessions *sessions, uint32_t session_id)
{
	note("drop %u; ", session_id);
}

void netlink_sessions_check_window(struct netlink_sessions *sessions, uint32_t session_id,
				   uint32_t waited_ms)
{
	note("window %u %u; ", session_id, waited_ms);
}

void netlink_sessions_destroy(struct netlink_sessions *sessions, uint32_t session_id)
{
	note("destroy %u; ", session_id);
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
	note("adopt %u of %u; ", config->session_id, key);
	the_fixture->has_host[config->session_id] = true;
	return 0;
}

int netlink_sessions_login_open(struct netlink_sessions *sessions, uint32_t session_id, int fd,
				const struct plane_login_events *events, void *owner,
				struct fault *fault)
{
	note("login open %u; ", session_id);
	return 0;
}

int netlink_sessions_login_send(struct netlink_sessions *sessions, uint32_t session_id,
				const uint8_t *pdu, size_t length)
{
	note("login send %u; ", session_id);
	return 0;
}

void netlink_sessions_login_close(struct netlink_sessions *sessions, uint32_t session_id)
{
	note("login close %u; ", session_id);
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
	note("hold %u for %u s; ", session_id, hold_s);
}

uint32_t netlink_sessions_recovery_timeout(const struct netlink_sessions *sessions,
					   uint32_t session_id)
{
	return the_fixture->recovery_timeout_s;
}

void netlink_sessions_hold_now(struct netlink_sessions *sessions, uint32_t session_id,
			       uint32_t hold_s)
{
	note("hold what %u lost for %u s; ", session_id, hold_s);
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

void disks_execute(struct disks *disks, const struct disk_port *port, struct plane_command *command)
{
	note("execute %u:%llu; ", port->host, (unsigned long long)command->lun);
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

size_t disks_luns(const struct disks *disks, const struct disk_port *port, uint64_t *luns,
		  size_t max)
{
	size_t count = 0;

	for (size_t i = 0; i < FIXTURE_DISKS; i++) {
		if (!the_fixture->disks[i].there ||
		    the_fixture->disks[i].disk.port.host != port->host)
			continue;
		if (count < max)
			luns[count] = the_fixture->disks[i].disk.lun;
		count++;
	}
	return count;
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
		fixture_note(the_fixture, "mark %s; ", mark);
}

bool disks_find_marker(const char *identity, char mark[DISK_MARKER_SIZE])
{
	return snprintf(mark, DISK_MARKER_SIZE, "naa.%s", identity + 1) > 0 && identity[0] == '3';
}

bool disks_claim_marker(struct disks *disks, const char *mark)
{
	fixture_note(the_fixture, "mark %s; ", mark);
	return true;
}

bool holder_find(dev_t device, char *text, size_t size)
{
	return the_fixture->other_is_used;
}

void disks_release_identity(struct disks *disks, const char *mark)
{
	fixture_note(the_fixture, "unmark %s; ", mark);
}

void disks_retrigger_udev(struct disks *disks, dev_t device)
{
	fixture_note(the_fixture, "show %u; ", minor(device));
}

void disks_rescan(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	note("rescan %u:%llu; ", port->host, (unsigned long long)lun);
}

void disks_realloc_requests(struct disks *disks, const struct disk_port *port)
{
	note("renew %u; ", port->host);
}

void disks_restore_schedulers(struct disks *disks, const struct disk_port *port)
{
	note("end loans %u; ", port->host);
}

void disks_set_online(struct disks *disks, const struct disk_port *port)
{
	note("revive %u; ", port->host);
}

void disks_timeouts(struct disks *disks, const struct disk_port *port, uint32_t command_s,
		    uint32_t recover_s)
{
	note("limits %u: %u and %u s; ", port->host, command_s, recover_s);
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
	if (lun)
		note("depth %u:%llu: %u; ", port->host, (unsigned long long)*lun, depth);
	else
		note("depth %u: %u; ", port->host, depth);
}

void disks_delete(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	note("forget %u:%llu; ", port->host, (unsigned long long)lun);
}

void disks_delete_unused(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	note("forget unused %u:%llu; ", port->host, (unsigned long long)lun);
}

int disks_check_free(struct disks *disks, dev_t device, bool mapped, uint64_t since_ms,
		     const char **writer)
{
	if (!mapped)
		note("open %u; ", (unsigned int)device);
	return the_fixture->disks[device - 1].opens;
}

bool disks_is_plain(const struct disks *disks, dev_t device)
{
	return !the_fixture->disks[device - 1].in_use;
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

void disks_claim(struct disks *disks, const struct disk_port *port, bool claimed)
{
	note("%s %u; ", claimed ? "claim" : "unclaim", port->host);
}

void disks_claim_lun(struct disks *disks, const struct disk_port *port, uint64_t lun, bool claimed)
{
	note("%s %u:%llu; ", claimed ? "claim" : "unclaim", port->host, (unsigned long long)lun);
}

/* ---- maps ---- */

int dm_maps_open(struct sd_event *event, const char *prefix, const struct dm_maps_events *events,
		 void *owner, struct dm_maps **out, struct fault *fault)
{
	the_fixture->maps_events = events;
	*out = the_fixture->maps = dm_maps_new(event, events, owner);
	return callbacks_open(*out, fault);
}

void dm_maps_close(struct dm_maps *maps)
{
	dm_maps_free(maps);
}

int dm_map_publish(struct dm_map *map, uint64_t size_sectors, struct fault *fault)
{
	struct dm_map *given = &the_fixture->given[map->map_id];

	if (the_fixture->refusal < 0)
		return fault_set(fault, the_fixture->refusal, "refused");
	map->size_sectors = size_sectors;
	dm_map_note_paths(map);
	*given = *map;
	given->path_count = 0;
	for (size_t i = 0; i < map->path_count; i++)
		if (map->paths[i].listed)
			the_fixture->given_paths[map->map_id][given->path_count++] =
				kernel_path_entry(&map->paths[i]);
	note("table %u: %s; ", map->map_id, fixture_table(the_fixture, map->map_id));
	return 0;
}

void dm_map_remove(struct dm_map *map, bool force)
{
	note("%s %u; ", force ? "force out" : "remove", map->map_id);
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
	fixture->maps_events->remove_failed(fixture->owner, map_id, fault);
}

void dm_maps_sample_soon(struct dm_maps *maps)
{
}

/* Logs the newly withdrawn paths. Failures with nothing between them share one log entry. */
void dm_map_update(struct dm_map *map)
{
	for (size_t i = 0; i < map->path_count; i++) {
		char *last = strrchr(the_fixture->log, 'f');
		int length = 0;

		if (!map->paths[i].history.withdrawn)
			continue;
		map->paths[i].history.withdrawn = false;
		if (last)
			sscanf(last, "fail %*[0-9 ]; %n", &length);
		if (length > 0 && last[length] == '\0')
			last[length - 2] = '\0';
		else
			note("fail");
		note(" %u; ", (unsigned int)map->paths[i].device);
	}
}

void dm_maps_abandon(struct dm_maps *maps, const char *identity)
{
}

void dm_maps_device_removed(struct dm_maps *maps, dev_t device)
{
	note("device %u is gone; ", (unsigned int)device);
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

bool dm_maps_stalled(const struct dm_maps *maps, dev_t device,
		     bool (*is_down)(void *owner, dev_t device), void *owner)
{
	return the_fixture->disks[device - 1].stalled;
}

bool dm_maps_device_held(const struct dm_maps *maps, dev_t device)
{
	return the_fixture->disks[device - 1].held;
}

void dm_map_find_user(struct dm_map *map)
{
	note("find user of %u; ", map->map_id);
}

int dm_maps_check_device(struct dm_maps *maps, dev_t device, uint64_t since_ms, struct fault *fault)
{
	if (dm_maps_device_held(maps, device))
		return fault_set(fault, -EBUSY, "mounted");
	return dm_maps_use_device(maps, device) ? 0 : -ENOENT;
}

bool dm_map_has_device(const struct dm_map *map, dev_t device)
{
	for (size_t i = 0; i < the_fixture->given[map->map_id].path_count; i++)
		if (the_fixture->given_paths[map->map_id][i].device == device)
			return !dm_maps_device_held(map->maps, device);
	return false;
}

bool dm_maps_any_device(const struct dm_maps *maps, bool (*fits)(void *owner, dev_t device),
			void *owner)
{
	for (size_t map = 0; map < FIXTURE_MAPS; map++)
		for (size_t i = 0; i < the_fixture->given[map].path_count; i++) {
			const dev_t device = the_fixture->given_paths[map][i].device;

			if (!dm_maps_device_held(maps, device) && fits(owner, device))
				return true;
		}
	return false;
}

void dm_maps_hold(struct dm_maps *maps, bool held)
{
	note(held ? "hold maps; " : "release maps; ");
}

void dm_maps_expect(struct dm_maps *maps, const char *identity, enum plane_no_path no_path,
		    uint32_t no_path_timeout_ms)
{
	note("expect %s %u ms; ", identity, no_path_timeout_ms);
}

void dm_map_refresh_users(struct dm_map *map)
{
	note("look at %u and %zu others; ", map->map_id, map->other_count);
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

bool dm_maps_ready(const struct dm_maps *maps, uint32_t map_id)
{
	return !the_fixture->refuses;
}

void dm_maps_visit_found(const struct dm_maps *maps,
			 void (*visit)(void *owner, const char *name, const char *identity),
			 void *owner)
{
	visit(owner, "mpatha", "somebody");
}

bool dm_maps_found_table(const struct dm_maps *maps, const char *identity, uint64_t *size_sectors,
			 bool *read_only)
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
	note("down %u %s; ", session_id, reason == PLANE_DOWN_LOGOUT ? "logout" : "lost");
}

static void on_session_luns_suspect(void *owner, uint32_t session_id, uint64_t revalidation_seq)
{
	note("doubt %llu of %u; ", (unsigned long long)revalidation_seq, session_id);
}

static void on_session_async(void *owner, uint32_t session_id, uint32_t nexus,
			     const struct plane_async *async)
{
	note("async %u; ", session_id);
}

static void on_path_io_result(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			      const struct dsm_rule *rule, bool path_failed)
{
	the_fixture->rule = rule;
	note("verdict %u/%u on %u; ", map_id, path_id, nexus);
}

static void on_map_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
	note("%s %u; ", starved ? "starved" : "fed", map_id);
}

static void on_map_expired(void *owner, uint32_t map_id)
{
	note("expired %u; ", map_id);
}

static void on_map_vanished(void *owner, uint32_t map_id)
{
	note("vanished %u; ", map_id);
}

static void on_map_clients(void *owner, uint32_t map_id, uint32_t clients)
{
	note("%u users of %u; ", clients, map_id);
}

static void on_map_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	note(fault->code == 0 ? "made %u; " : "trouble %u; ", map_id);
}

static void on_map_shared(void *owner, uint32_t map_id, const struct fault *fault)
{
	note("%u is shared: %s; ", map_id, fault->text);
}

static void on_map_remove_failed(void *owner, uint32_t map_id, const struct fault *fault)
{
	note("kept %u; ", map_id);
}

static void on_map_gone(void *owner, uint32_t map_id)
{
	note("gone %u; ", map_id);
}

static void on_session_hold_failed(void *owner, uint32_t session_id, const struct fault *fault)
{
	note("unheld %u: %s; ", session_id, fault->text);
}

static void on_nexus_found(void *owner, const struct plane_found *found)
{
	note("found %s; ", found->name);
	the_fixture->keys[the_fixture->key_count++] = found->key;
}

static void on_nexus_luns(void *owner, uint32_t session_id)
{
	note("luns of %u; ", session_id);
}

static void on_unit_attention(void *owner, uint32_t session_id, uint64_t lun, uint8_t asc,
			      uint8_t ascq)
{
	note("attention %u:%llu %02x/%02x; ", session_id, (unsigned long long)lun, asc, ascq);
}

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
}

static const struct plane_events manager_events = {
	.session_down = on_session_down,
	.session_async = on_session_async,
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
	.map_removed_externally = on_map_vanished,
	.session_hold_failed = on_session_hold_failed,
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
	fixture->log[0] = '\0';
}

void fixture_down(struct fixture *fixture, uint32_t id, uint32_t nexus)
{
	const struct fault fault = { .code = -ECONNRESET, .text = "reset" };

	fixture->sessions_events->down(fixture->owner, id, nexus, PLANE_DOWN_RESET, &fault);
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
		.identity = "wwid",
		.spec.lun = { .block_size = 4096, .capacity_blocks = 100 },
		.spec.no_path = PLANE_NO_PATH_QUEUE,
		.paths = paths,
		.path_count = count,
	};
}

const char *fixture_table(const struct fixture *fixture, uint32_t map_id)
{
	static char text[2 * POLICY_PATHS_MAX + 1];
	const struct dm_map *given = &fixture->given[map_id];

	snprintf(text, sizeof(text), "none");
	for (size_t i = 0; i < given->path_count; i++)
		snprintf(text + i, sizeof(text) - i, "%c",
			 fixture->given_paths[map_id][i].usable         ? 'A'
			 : fixture->given_paths[map_id][i].disconnected ? 'f'
									: 'F');
	return text;
}
