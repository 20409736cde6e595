/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Makes the fixture's fake data plane behave like the kernel data plane. It keeps sessions and maps
 * when it is closed, transfers the Login PDUs of existing sessions, has non-iSCSI ports, and can
 * refuse to remove a map.
 */
#include "manager-fixture-internal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/bytes.h"

#define BHS_BYTES 48

static struct fixture *the_fixture;

static int on_turn(sd_event_source *source, void *owner);

/* ---- sessions that survive the daemon ---- */

static int kernel_open(const struct plane_config *config, struct plane **out, struct fault *fault)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;

	assert_int_equal(config->all_transports, config_claims_non_iscsi(the_fixture->config));
	assert_true(sd_event_add_defer(config->event, &kernel->turn, on_turn, the_fixture) >= 0);
	sd_event_source_set_enabled(kernel->turn, SD_EVENT_OFF);
	kernel->adoption_ends = 0;
	return fixture_plane.open(config, out, fault);
}

static void add_found_session(struct fixture_kernel *kernel, const struct fixture_session *session)
{
	struct fixture_found *left = &kernel->found[kernel->found_count++];

	assert_true(kernel->found_count <= FIXTURE_FOUND_MAX);
	left->found = (struct plane_found){
		.key = (uint32_t)kernel->found_count,
		.kind = PLANE_FOUND_ISCSI,
		.transport = "iscsi",
		.owned = true,
		.running = session->nexus != 0,
		.names = session->names,
		.negotiated = session->negotiated,
	};
	left->luns = session->luns;
	left->vanishes = kernel->one_vanishes;
	kernel->one_vanishes = false;
}

/* Append a port to ->found, which lists both iSCSI sessions and ports. */
static struct fixture_found *add_port(struct fixture_kernel *kernel,
				      const struct plane_found *found, unsigned int luns)
{
	struct fixture_found *port = &kernel->found[kernel->found_count++];

	assert_true(kernel->found_count <= FIXTURE_FOUND_MAX);
	*port = (struct fixture_found){ .found = *found, .luns = luns };
	return port;
}

static struct plane_found describe_port(uint32_t key, const char *name)
{
	struct plane_found found = {
		.key = key,
		.kind = PLANE_FOUND_SCSI,
		.transport = "scsi_debug",
	};

	snprintf(found.name, sizeof(found.name), "%s", name);
	return found;
}

void fixture_port(struct fixture *fixture, uint32_t key, const char *name, unsigned int luns)
{
	const struct plane_found found = describe_port(key, name);

	add_port(&fixture->kernel, &found, luns);
}

void fixture_hotplug_port(struct fixture *fixture, uint32_t key, const char *name,
			  unsigned int luns)
{
	const struct plane_found found = describe_port(key, name);

	fixture->events->nexus_found(fixture->manager,
				     &add_port(&fixture->kernel, &found, luns)->found);
}

static void kernel_close(struct plane *plane)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;
	struct fixture_map maps[ARRAY_SIZE(the_fixture->maps)];

	for (size_t i = 0; i < FIXTURE_SESSIONS; i++) {
		struct fixture_session *session = &the_fixture->sessions[i];

		assert_null(session->login_events);
		if (session->kept)
			add_found_session(kernel, session);
		if (session->is_port)
			add_port(kernel, &session->found, session->luns);
	}
	memcpy(maps, the_fixture->maps, sizeof(maps));
	kernel->turn = sd_event_source_disable_unref(kernel->turn);
	fixture_plane.close(plane);
	memcpy(the_fixture->maps, maps, sizeof(maps));
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		the_fixture->maps[i].id = 0;
		the_fixture->maps[i].publications = 0;
	}
}

static int kernel_attach(struct plane *plane, const struct plane_session_config *config,
			 const struct iscsi_negotiated *negotiated, int fd, struct fault *fault)
{
	struct fixture_session *session = &the_fixture->sessions[config->session_id];

	if (session->login_events) /* further PDUs belong to the session, not to the login */
		session->login_io = sd_event_source_disable_unref(session->login_io);
	session->kept = true;
	session->names = *config->names;
	session->negotiated = *negotiated;
	return fixture_plane.session_attach(plane, config, negotiated, fd, fault);
}

static void session_discard(struct plane *plane, uint32_t session_id)
{
	the_fixture->sessions[session_id].kept = false;
	if (the_fixture->sessions[session_id].is_port)
		the_fixture->sessions[session_id].nexus = 0;
	the_fixture->sessions[session_id].is_port = false;
	the_fixture->sessions[session_id].luns = 0;
	the_fixture->sessions[session_id].forgets++;
}

static void found(struct plane *plane, void (*visit)(void *owner, const struct plane_found *found),
		  void *owner)
{
	for (size_t i = 0; i < the_fixture->kernel.found_count; i++)
		visit(owner, &the_fixture->kernel.found[i].found);
}

static int nexus_adopt(struct plane *plane, const struct plane_session_config *config, uint32_t key,
		       struct fault *fault)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;
	struct fixture_session *session = &the_fixture->sessions[config->session_id];

	for (size_t i = 0; i < kernel->found_count; i++) {
		struct fixture_found *left = &kernel->found[i];

		if (left->found.key != key)
			continue;
		if (left->vanishes)
			return fault_set(fault, -ENOENT, "it has gone");
		left->session_id = config->session_id;
		session->kept = left->found.kind == PLANE_FOUND_ISCSI;
		if (session->kept) {
			session->names = *config->names;
			session->negotiated = left->found.negotiated;
			memcpy(session->isid, config->names->isid.bytes, sizeof(session->isid));
		}
		if (left->found.kind == PLANE_FOUND_SCSI || left->found.running)
			session->nexus = config->nexus;
		session->is_port = left->found.kind == PLANE_FOUND_SCSI;
		session->found = left->found;
		session->luns = left->luns;
		return 0;
	}
	return fault_set(fault, -ENOENT, "there is no such key");
}

static void adoption_end(struct plane *plane)
{
	the_fixture->kernel.adoption_ends++;
	/* Each entry has now been adopted by a session or abandoned. */
	the_fixture->kernel.found_count = 0;
}

/* ---- logins ---- */

static size_t pdu_bytes(const uint8_t *bhs)
{
	const uint32_t data = get_be24(bhs + 5);

	return BHS_BYTES + data + pad4(data);
}

static void login_stop(struct fixture_session *session)
{
	session->login_io = sd_event_source_disable_unref(session->login_io);
	session->login_events = NULL;
}

static int on_login_bytes(sd_event_source *source, int fd, uint32_t revents, void *owner)
{
	struct fixture_session *session = owner;
	const struct fault fault = { .code = -ECONNRESET,
				     .text = "the rig's connection ended during login" };
	size_t want = BHS_BYTES;
	ssize_t got;

	if (session->login_length >= BHS_BYTES)
		want = pdu_bytes(session->login_pdu);
	got = recv(fd, session->login_pdu + session->login_length, want - session->login_length,
		   MSG_DONTWAIT);
	if (got <= 0) {
		session->login_io = sd_event_source_disable_unref(session->login_io);
		session->login_events->failed(session->login_owner, &fault);
		return 0;
	}
	session->login_length += (size_t)got;
	if (session->login_length < BHS_BYTES ||
	    session->login_length < pdu_bytes(session->login_pdu))
		return 0;
	got = (ssize_t)session->login_length;
	session->login_length = 0;
	session->login_events->received(session->login_owner, session->login_pdu, (size_t)got);
	return 0;
}

static int login_open(struct plane *plane, uint32_t session_id, int fd,
		      const struct plane_login_events *events, void *owner, struct fault *fault)
{
	struct fixture_session *session = &the_fixture->sessions[session_id];

	if (!session->kept)
		return fault_set(fault, -ENOENT, "the rig does not know the session");
	assert_null(session->login_events);
	assert_int_equal(session->nexus, 0);
	session->kernel_logins++;
	session->login_events = events;
	session->login_owner = owner;
	session->login_length = 0;
	session->login_fd = fd;
	assert_true(sd_event_add_io(the_fixture->event, &session->login_io, fd, EPOLLIN,
				    on_login_bytes, session) >= 0);
	return 0;
}

static int login_send(struct plane *plane, uint32_t session_id, const uint8_t *pdu, size_t length)
{
	const struct fixture_session *session = &the_fixture->sessions[session_id];

	assert_non_null(session->login_events);
	assert_true(length >= BHS_BYTES && length == pdu_bytes(pdu));
	assert_int_equal(send(session->login_fd, pdu, length, MSG_NOSIGNAL), length);
	return 0;
}

static void login_close(struct plane *plane, uint32_t session_id)
{
	assert_non_null(the_fixture->sessions[session_id].login_events);
	login_stop(&the_fixture->sessions[session_id]);
}

/* ---- LUNs and maps ---- */

static size_t nexus_luns(struct plane *plane, uint32_t session_id, uint64_t *luns, size_t max)
{
	size_t count = 0;

	for (uint64_t lun = 0; lun < FIXTURE_PORT_LUNS; lun++) {
		if (!(the_fixture->sessions[session_id].luns & (1U << lun)))
			continue;
		if (count < max)
			luns[count] = lun << 48;
		count++;
	}
	return count;
}

static void lun_delete(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct fixture_map *map;

	the_fixture->kernel.lun_deletes++;
	the_fixture->sessions[session_id].luns &= ~(1U << (lun >> 48));
	for (map = the_fixture->maps; map < the_fixture->maps + ARRAY_SIZE(the_fixture->maps);
	     map++)
		for (size_t i = 0; map->present && i < map->path_count; i++)
			assert_false(map->paths[i].session_id == session_id &&
				     map->paths[i].lun == lun);
}

static bool lun_is_gone(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return !((the_fixture->sessions[session_id].luns | the_fixture->kernel.ending_luns) &
		 (1U << (lun >> 48)));
}

static void session_device(struct plane *plane, uint32_t session_id, char name[32])
{
	snprintf(name, 32, "host%u", session_id + 2);
}

static bool session_sid(struct plane *plane, uint32_t session_id, uint32_t *sid)
{
	*sid = session_id + 40;
	return true;
}

static bool session_outage_id(struct plane *plane, uint32_t session_id, uint64_t *id)
{
	*id = the_fixture->kernel.outage_id;
	return *id != 0;
}

static void lun_device_name(struct plane *plane, uint32_t session_id, uint64_t lun, char name[32])
{
	snprintf(name, 32, "sd%c%u", (char)('a' + session_id % 26), (unsigned int)(lun >> 48));
}

static bool lun_stats(struct plane *plane, uint32_t session_id, uint64_t lun,
		      struct plane_path_stats *out)
{
	*out = (struct plane_path_stats){ .writes = the_fixture->kernel.disk_writes,
					  .inflight = the_fixture->kernel.disk_inflight };
	return true;
}

static bool lun_is_offline(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return the_fixture->kernel.disks_offline;
}

static bool lun_awaits_port(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return the_fixture->sessions[session_id].port_failed;
}

static uint32_t session_plain_timeout(struct plane *plane, uint32_t session_id, uint64_t *until_ms)
{
	*until_ms = 0;
	return PLANE_RECOVERY_TIMEOUT_S;
}

static void lun_udev_serial(struct plane *plane, uint32_t session_id, uint64_t lun, char text[264])
{
	snprintf(text, 264, "%s", the_fixture->kernel.udev_identity);
}

static bool has_backlog(struct plane *plane)
{
	return the_fixture->kernel.has_backlog;
}

static void read_counters(struct plane *plane, uint32_t map_id)
{
}

static bool device_is_read_only(const char *name)
{
	return false;
}

static void map_device(struct plane *plane, uint32_t map_id, char name[32])
{
	name[0] = '\0';
	if (!the_fixture->kernel.has_no_maps)
		snprintf(name, 32, "dm-%u", map_id);
}

static bool map_ready(struct plane *plane, uint32_t map_id)
{
	const bool missing = the_fixture->kernel.has_no_nodes &&
			     the_fixture->kernel.has_node != map_id;

	the_fixture->kernel.nodes_missed += missing;
	return !missing;
}

static uint64_t map_size_bytes(struct plane *plane, uint32_t map_id)
{
	const struct fixture_map *map = fixture_map_by_id(the_fixture, map_id);

	return map->blocks * map->lun.block_size;
}

static uint64_t lun_size_bytes(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	return 1 << 20;
}

static void lun_rescan(struct plane *plane, uint32_t session_id, uint64_t lun)
{
}

static bool is_used(uint32_t map_id)
{
	return the_fixture->kernel.used_map == 0 || the_fixture->kernel.used_map == map_id;
}

static void map_user(struct plane *plane, uint32_t map_id, const char *identity,
		     struct plane_map_user *out)
{
	*out = (struct plane_map_user){
		.checked_ms = the_fixture->kernel.user_checks_hang ? 0 : UINT64_MAX,
		.active = is_used(map_id) && the_fixture->kernel.users > 0,
	};
}

static void map_refresh_clients(struct plane *plane, uint32_t map_id)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;

	kernel->looks++;
	if (kernel->user_checks_hang)
		return;
	kernel->looked_at[kernel->looked_count++] = map_id;
	sd_event_source_set_enabled(kernel->turn, SD_EVENT_ONESHOT);
}

/* Return true if a previous daemon created the map. */
static bool is_preexisting(const struct fixture_map *map)
{
	return map->present && map->id == 0;
}

static bool map_found(struct plane *plane, const char *identity, char name[PLANE_NAME_MAX])
{
	const struct fixture_map *map;

	snprintf(name, PLANE_NAME_MAX, "%s", the_fixture->kernel.found_name);
	for (map = the_fixture->maps; map < the_fixture->maps + ARRAY_SIZE(the_fixture->maps);
	     map++)
		if (is_preexisting(map) && strcmp(map->identity, identity) == 0)
			snprintf(name, PLANE_NAME_MAX, "%s", map->name);
	return name[0] != '\0';
}

static bool map_unadopted(struct plane *plane, const char *identity, struct plane_found_map *out)
{
	const struct fixture_map *map;

	for (map = the_fixture->maps; map < the_fixture->maps + ARRAY_SIZE(the_fixture->maps);
	     map++) {
		if (!is_preexisting(map) || strcmp(map->identity, identity) != 0)
			continue;
		*out = (struct plane_found_map){ .size_bytes = map->blocks * 512,
						 .block_bytes = 512,
						 .read_only = map->lun.read_only,
						 .has_path = true,
						 .queues = true };
		return true;
	}
	return false;
}

/* This relies on adopted sessions getting the ids that they had before the restart. */
static void lun_map_wwid(struct plane *plane, uint32_t session_id, uint64_t lun,
			 char identity[PLANE_NAME_MAX])
{
	const struct fixture_map *map;

	identity[0] = '\0';
	for (map = the_fixture->maps; map < the_fixture->maps + ARRAY_SIZE(the_fixture->maps);
	     map++)
		for (size_t i = 0; is_preexisting(map) && i < map->path_count + map->idle_count;
		     i++) {
			const struct plane_path *path =
				i < map->path_count ? &map->paths[i]
						    : &map->idle_paths[i - map->path_count];

			if (path->session_id == session_id && path->lun == lun)
				snprintf(identity, PLANE_NAME_MAX, "%s", map->identity);
		}
}

static bool lun_stalled(struct plane *plane, uint32_t session_id, uint64_t lun)
{
	const struct fixture_map *map = fixture_map(the_fixture, NULL);

	for (size_t i = 0; map && i < map->path_count; i++)
		if (the_fixture->sessions[map->paths[i].session_id].nexus != 0)
			return false;
	return map != NULL;
}

static void map_expect(struct plane *plane, const char *identity, enum plane_no_path no_path,
		       uint32_t no_path_timeout_ms)
{
	assert_int_equal(no_path == PLANE_NO_PATH_FAIL, the_fixture->kernel.expects_no_queueing);
	if (system_maps_have(&the_fixture->system_maps, identity))
		assert_int_equal(no_path, PLANE_NO_PATH_QUEUE);
	the_fixture->kernel.expected_maps++;
	the_fixture->kernel.expected_timeout_ms = no_path == PLANE_NO_PATH_TIMEOUT
							  ? no_path_timeout_ms
							  : 0;
}

static void kernel_map_remove(struct plane *plane, uint32_t map_id, bool force)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;

	kernel->removals[kernel->removal_count++] = map_id;
	if (!kernel->map_in_use || force || !is_used(map_id))
		fixture_plane.map_remove(plane, map_id, force);
	sd_event_source_set_enabled(kernel->turn, SD_EVENT_ONESHOT);
}

static int on_turn(sd_event_source *source, void *owner)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;
	const struct fault in_use = { .code = -EBUSY, .text = "something has it open" };

	if (kernel->removals_hang)
		return 0;
	for (size_t i = 0; i < kernel->removal_count; i++) {
		if (fixture_map_by_id(the_fixture, kernel->removals[i]))
			the_fixture->events->map_remove_failed(the_fixture->manager,
							       kernel->removals[i], &in_use);
		else
			the_fixture->events->map_removed(the_fixture->manager, kernel->removals[i]);
	}
	kernel->removal_count = 0;
	if (kernel->looked_count > 0 && kernel->looks == kernel->users_close_after)
		kernel->users = 0;
	for (size_t i = 0; i < kernel->looked_count; i++)
		the_fixture->events->map_clients(the_fixture->manager, kernel->looked_at[i],
						 is_used(kernel->looked_at[i]) ? kernel->users : 0);
	kernel->looked_count = 0;
	return 0;
}

static void lun_expect(struct plane *plane, const char *identity, bool expected)
{
	snprintf(the_fixture->kernel.expected_wwid, sizeof(the_fixture->kernel.expected_wwid), "%s",
		 expected ? identity : "");
}

static int check_disks(struct plane *plane, uint32_t session_id, const uint64_t *lun,
		       uint64_t since_ms, struct fault *fault)
{
	struct fixture_kernel *kernel = &the_fixture->kernel;

	if (kernel->disks_unknown > 0) {
		kernel->disks_unknown--;
		return fault_set(fault, -EAGAIN, "it is not known yet");
	}
	if (session_id != kernel->held_session || (lun && *lun != (uint64_t)kernel->held_lun << 48))
		return 0;
	if (kernel->held_for > 0 && --kernel->held_for == 0)
		kernel->held_session = 0;
	return fault_set(fault, -EBUSY, "sdb is mounted at /mnt");
}

static void map_abandon(struct plane *plane, const char *identity, bool force)
{
}

static void unpublished_maps(struct plane *plane,
			     void (*visit)(void *owner, const char *name, const char *identity),
			     void *owner)
{
}

static void lun_release(struct plane *plane, uint32_t session_id, uint64_t lun, bool needs_flushes)
{
	the_fixture->kernel.lun_releases++;
}

void fixture_make_kernel_plane(struct fixture *fixture)
{
	the_fixture = fixture;
	fixture->ops = fixture_plane;
	fixture->ops.traits = (struct plane_traits){
		.has_block_devices = true,
		.outlives_daemon = true,
		.refuses_removal = true,
		.releases_luns_together = true,
		.has_own_retries = true,
		.sets_up_luns = true,
		.has_path_selectors = true,
		.samples_counters = true,
		.has_iser = true,
	};
	fixture->ops.host = &fixture->host;
	fixture->no_unacked_writes = true;
	fixture->ops.open = kernel_open;
	fixture->ops.close = kernel_close;
	fixture->ops.session_attach = kernel_attach;
	fixture->host.session_discard = session_discard;
	fixture->host.found = found;
	fixture->host.nexus_adopt = nexus_adopt;
	fixture->host.adoption_end = adoption_end;
	fixture->host.login_open = login_open;
	fixture->host.login_send = login_send;
	fixture->host.login_close = login_close;
	fixture->host.nexus_luns = nexus_luns;
	fixture->host.lun_delete = lun_delete;
	fixture->host.lun_delete_unused = lun_delete;
	fixture->host.lun_is_gone = lun_is_gone;
	fixture->host.session_device = session_device;
	fixture->host.session_sid = session_sid;
	fixture->host.session_outage_id = session_outage_id;
	fixture->host.lun_device_name = lun_device_name;
	fixture->host.lun_stats = lun_stats;
	fixture->host.lun_is_offline = lun_is_offline;
	fixture->host.lun_awaits_port = lun_awaits_port;
	fixture->host.session_plain_timeout = session_plain_timeout;
	fixture->host.lun_udev_serial = lun_udev_serial;
	fixture->host.map_device = map_device;
	fixture->host.device_is_read_only = device_is_read_only;
	fixture->host.has_backlog = has_backlog;
	fixture->host.read_counters = read_counters;
	fixture->host.map_ready = map_ready;
	fixture->host.map_is_current = map_ready;
	fixture->host.map_has_node = map_ready;
	fixture->host.map_size_bytes = map_size_bytes;
	fixture->host.lun_size_bytes = lun_size_bytes;
	fixture->host.lun_rescan = lun_rescan;
	fixture->host.map_ready_ms = 4000;
	fixture->ops.map_remove = kernel_map_remove;
	fixture->host.map_refresh_clients = map_refresh_clients;
	fixture->host.map_user = map_user;
	fixture->host.check_disks = check_disks;
	fixture->host.map_abandon = map_abandon;
	fixture->host.unpublished_maps = unpublished_maps;
	fixture->host.lun_release = lun_release;
	fixture->host.map_expect = map_expect;
	fixture->host.lun_expect = lun_expect;
	fixture->host.map_found = map_found;
	fixture->host.map_unadopted = map_unadopted;
	fixture->host.lun_map_wwid = lun_map_wwid;
	fixture->host.lun_stalled = lun_stalled;
}
