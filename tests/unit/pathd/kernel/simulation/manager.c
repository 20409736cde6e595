/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A minimal manager. It adopts the sessions, waits for the write drain of a failed one, logs in
 * again, probes the path, and publishes the map. Each step only takes a random time.
 */
#include "simulation.h"

#include <string.h>

enum session_step {
	STEP_UP,
	STEP_DRAINING,
	STEP_RECONNECTING,
	STEP_LOGGING_IN,
	STEP_PROBING,
	STEP_UNREACHABLE, /* the data plane keeps the connection */
};

/** What the running daemon knows about a link. */
struct session {
	enum session_step step;
	uint64_t step_end_ms; /* DRAINING, PROBING */
	uint32_t nexus;
	uint32_t probes; /* number of successful probes; the first one creates the path */
};

/** The state of one daemon. */
static struct manager {
	struct plane *plane; /* NULL: no daemon is running */
	uint64_t adoption_end_ms;
	uint32_t last_nexus;
	struct session sessions[LINKS_MAX];
	struct plane_path published_paths[LINKS_MAX];
	const struct policy_ops *published_policy; /* NULL: the map is not published yet */
} manager;

static bool uses_round_robin; /* the stored policy, which survives a restart */

bool manager_is_running(void)
{
	return manager.plane != NULL;
}

bool manager_has_path(const struct link *link)
{
	return manager.sessions[link->id].probes > 0;
}

bool manager_has_usable_path(const struct link *link)
{
	return manager_has_path(link) && manager.sessions[link->id].step == STEP_UP;
}

bool manager_is_draining(const struct link *link)
{
	return manager.sessions[link->id].step == STEP_DRAINING;
}

/* ---- the map ---- */

const struct policy_ops *manager_policy(void)
{
	return policy_find(uses_round_robin ? "round-robin" : "least-queue-depth");
}

void manager_change_policy(void)
{
	uses_round_robin = !uses_round_robin;
	trace("administrator: selects the policy %s", manager_policy()->name);
}

/* Fills in zeroed @paths, and returns their number. */
static size_t list_paths(struct plane_path *paths)
{
	struct plane_path *path = paths;

	for (uint32_t id = 0; id < host.link_count; id++) {
		if (!manager_has_path(&model.links[id]))
			continue;
		path->path_id = id + 1;
		path->session_id = id;
		path->lun = MAP_LUN;
		path->usable = manager_has_usable_path(&model.links[id]);
		path->slow_drain = host.has_slow_drain;
		path->nexus = path->usable ? manager.sessions[id].nexus : 0;
		path->reinstate_seq = manager.sessions[id].probes;
		path++;
	}
	return (size_t)(path - paths);
}

void manager_publish(void)
{
	struct plane_path paths[LINKS_MAX];
	struct plane_map_config config = {
		.map_id = 1,
		.name = "mpath0",
		.wwid = MAP_WWID,
		.spec.lun = { .block_size = 512, .capacity_blocks = MAP_SECTORS },
		.spec.policy = manager_policy(),
		.spec.no_path = host.no_path,
		.spec.no_path_timeout_ms = PLANE_NO_PATH_MS,
		.spec.protected = host.has_keys,
		.paths = paths,
	};
	struct fault fault;

	memset(paths, 0, sizeof(paths)); /* including the padding, for memcmp() */
	config.path_count = list_paths(paths);
	if (config.path_count == 0 || (config.spec.policy == manager.published_policy &&
				       memcmp(paths, manager.published_paths, sizeof(paths)) == 0))
		return;
	memcpy(manager.published_paths, paths, sizeof(paths));
	manager.published_policy = config.spec.policy;
	if (plane_kernel.map_publish(manager.plane, &config, &fault) < 0)
		fail("cannot publish the map: %s", fault.text);
}

/* ---- sessions ---- */

static void start_step(uint32_t id, enum session_step step, uint64_t duration_ms)
{
	static const char *const names[] = {
		[STEP_UP] = "up",
		[STEP_DRAINING] = "draining",
		[STEP_RECONNECTING] = "reconnecting",
		[STEP_LOGGING_IN] = "logging in",
		[STEP_PROBING] = "being probed",
		[STEP_UNREACHABLE] = "unreachable",
	};

	trace("manager: session %u is %s", id, names[step]);
	manager.sessions[id].step = step;
	manager.sessions[id].step_end_ms = now_ms() + duration_ms;
}

static void start_probe(uint32_t id)
{
	start_step(id, STEP_PROBING, pick(40, 400));
}

/* The longest drains outlast the first extension of the hold. */
static void start_drain(uint32_t id)
{
	if (plane_kernel.session_unacked_luns(manager.plane, id, NULL, 0) == 0)
		start_step(id, STEP_RECONNECTING, 0);
	else
		start_step(id, STEP_DRAINING, pick(host.has_slow_drain ? 5000 : 100, 20000));
}

static void end_drain(uint32_t id)
{
	start_step(id, STEP_RECONNECTING, 0);
	plane_kernel.session_drained(manager.plane, id, manager.sessions[id].nexus, NULL);
}

static struct plane_session_config new_nexus(uint32_t id)
{
	manager.sessions[id].nexus = ++manager.last_nexus;
	return (struct plane_session_config){
		.session_id = id,
		.nexus = manager.last_nexus,
		.timers = { .path_timeout_ms = 1000,
			    .nop_timeout_ms = NOP_TIMEOUT_MS,
			    .nop_interval_ms = 5000,
			    .command_timeout_ms = 30000 },
	};
}

static void finish_login(struct link *link)
{
	const struct plane_session_config config = new_nexus(link->id);
	struct fault fault;

	if (plane_kernel.session_attach(manager.plane, &config, NULL, -1, &fault) < 0)
		fail("cannot attach session %u: %s", link->id, fault.text);
	start_probe(link->id);
	fake_netlink_on_attached(link, config.nexus);
}

static void finish_probe(struct link *link)
{
	start_step(link->id, STEP_UP, 0);
	manager.sessions[link->id].probes++;
	link->is_verified = true;
	if (link->disks[MAP_LUN].device == 0)
		link_create_disk(link);
}

static void advance_session(struct link *link)
{
	const struct session *session = &manager.sessions[link->id];
	struct fault fault;

	if (now_ms() < session->step_end_ms)
		return;
	switch (session->step) {
	case STEP_DRAINING:
		requests_mark_drained(link);
		end_drain(link->id);
		break;
	case STEP_RECONNECTING:
		if (link->fault != FAULT_NONE)
			break;
		start_step(link->id, STEP_LOGGING_IN, pick(2 * TICK_MS, 200));
		plane_kernel.host->login_open(manager.plane, link->id, -1, NULL, NULL, &fault);
		break;
	case STEP_LOGGING_IN:
		if (link->fault == FAULT_NONE)
			finish_login(link);
		break;
	case STEP_PROBING:
		if (link_works(link))
			finish_probe(link);
		break;
	case STEP_UP:
	case STEP_UNREACHABLE:
		break;
	}
}

void manager_tick(void)
{
	if (!manager.plane)
		return;
	if (is_due(&manager.adoption_end_ms)) {
		trace("manager: the adoption ends");
		plane_kernel.host->adoption_end(manager.plane);
	}
	for (size_t i = 0; i < host.link_count; i++)
		advance_session(&model.links[i]);
}

/* ---- events of the data plane ---- */

/* The data plane numbers the keys from 1, in the order of the links. */
static void on_found(void *owner, const struct plane_found *found)
{
	const uint32_t id = found->key - 1;
	const struct plane_session_config config = new_nexus(id);
	struct fault fault;

	if (plane_kernel.host->nexus_adopt(manager.plane, &config, found->key, &fault) < 0)
		fail("cannot adopt session %u: %s", id, fault.text);
	if (!found->running) {
		start_drain(id);
		return;
	}
	start_probe(id);
	if (!host.uses_iscsid)
		fake_netlink_on_attached(&model.links[id], config.nexus);
}

static void on_down(void *owner, uint32_t id, uint32_t nexus, enum plane_down reason,
		    const struct fault *fault)
{
	start_drain(id);
}

static void on_unreachable(void *owner, uint32_t id, uint32_t nexus, const struct fault *fault)
{
	if (fault)
		start_step(id, STEP_UNREACHABLE, 0);
	else
		start_probe(id);
}

/* The target has confirmed nothing, so a lost write would break the rule for resends. */
static void on_lun_idle(void *owner, uint32_t id, uint32_t nexus, uint64_t lun)
{
	if (manager.sessions[id].step == STEP_DRAINING)
		end_drain(id);
}

static void on_path_failed(void *owner, uint32_t map_id, uint32_t path_id, uint32_t nexus,
			   const struct dsm_rule *rule, bool failed)
{
	if (manager.sessions[path_id - 1].step == STEP_UP)
		start_step(path_id - 1, STEP_PROBING, 1000);
}

static void on_load_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	if (fault->code < 0)
		trace("manager: a load has failed: %s", fault->text);
}

static void on_hold_failed(void *owner, uint32_t id, const struct fault *fault)
{
	fail("the hold of session %u has failed: %s", id, fault->text);
}

/* clang-format off */
static void on_disk_blocked(void *owner, uint32_t id, uint64_t lun) {}
static void on_no_path_changed(void *owner, uint32_t map_id, bool no_path) {}
static void on_expired(void *owner, uint32_t map_id) {}
static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report) {}
static void on_clients(void *owner, uint32_t map_id, uint32_t count) {}
static void on_outside_change(void *owner, uint32_t map_id, enum plane_outside_change change) {}
/* clang-format on */

static const struct plane_events events = {
	.nexus_found = on_found,
	.session_down = on_down,
	.session_unreachable = on_unreachable,
	.session_lun_idle = on_lun_idle,
	.session_hold_failed = on_hold_failed,
	.path_io_result = on_path_failed,
	.map_load_error = on_load_error,
	.disk_blocked = on_disk_blocked,
	.map_no_path_changed = on_no_path_changed,
	.map_expired = on_expired,
	.map_io_report = on_io_report,
	.map_clients = on_clients,
	.map_changed_externally = on_outside_change,
};

/* ---- start and stop ---- */

void manager_start(sd_event *event)
{
	const struct plane_config config = { .event = event, .events = &events };
	struct fault fault;

	trace("manager: pathd starts");
	if (plane_kernel.open(&config, &manager.plane, &fault) < 0)
		fail("cannot open the data plane: %s", fault.text);
	plane_kernel.host->map_expect(manager.plane, MAP_WWID, host.no_path, PLANE_NO_PATH_MS);
	plane_kernel.host->found(manager.plane, on_found, NULL);
	manager.adoption_end_ms = now_ms() + (model.table ? pick(1000, 10000) : 0);
}

void manager_stop(void)
{
	struct plane *plane = manager.plane;

	trace("manager: pathd stops");
	manager = (struct manager){ 0 };
	plane_kernel.close(plane);
}
