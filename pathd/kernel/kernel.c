/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The kernel data plane: opening, closing, deferred work and its plane_ops table. */
#include "kernel.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "log.h"
#include "manager/timer.h"
#include "state/turn.h"

void kernel_soon(struct plane *plane)
{
	sd_event_source_set_enabled(plane->soon, SD_EVENT_ONESHOT);
}

static int on_soon(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct plane *plane = owner;

	kernel_doubts_begin(plane);
	kernel_maps_publish_dirty(plane);
	kernel_commands_answer(plane);
	return 0;
}

static void free_plane(struct plane *plane)
{
	struct kernel_session *session;

	if (!plane)
		return;
	list_for_each(session, &plane->session_list, node)
		kernel_session_widen(plane, session);
	netlink_sessions_close(plane->kernel_sessions);
	disks_close(plane->disks);
	dm_maps_close(plane->kernel_maps);
	sd_event_source_disable_unref(plane->soon);
	sd_event_source_disable_unref(plane->leave);
	sd_event_source_disable_unref(plane->hold);
	sd_event_source_disable_unref(plane->plain_poll);
	sd_event_source_disable_unref(plane->crowd.timer);
	sd_event_source_disable_unref(plane->calm);
	kernel_leave_free(plane);
	while (!list_empty(&plane->maps))
		kernel_map_free(plane, list_first(&plane->maps, struct kernel_map, node));
	hash_clear(&plane->maps_by_id);
	hash_clear(&plane->paths_by_unit);
	while (!list_empty(&plane->session_list))
		kernel_session_free(plane, list_first(&plane->session_list, struct kernel_session,
						      node));
	free(plane->sessions);
	free(plane->found);
	free(plane);
}

static void free_planep(struct plane **plane)
{
	free_plane(*plane);
}

static int add_sources(struct plane *plane, sd_event *event, struct fault *fault)
{
	int result = loop_add_work(event, &plane->soon, on_soon, plane);

	if (result >= 0)
		result = sd_event_add_time(event, &plane->leave, CLOCK_MONOTONIC, 0, 0,
					   kernel_leave_on_timer, plane);
	if (result >= 0)
		result = sd_event_source_set_enabled(plane->leave, SD_EVENT_OFF);
	if (result >= 0)
		result = timer_new(event, kernel_crowd_on_timer, plane, &plane->crowd.timer, NULL);
	if (result >= 0)
		result = timer_new(event, kernel_doubt_on_timer, plane, &plane->calm, NULL);
	if (result >= 0)
		result = timer_new(event, kernel_hold_on_timer, plane, &plane->hold, NULL);
	if (result >= 0)
		result = timer_new(event, kernel_plain_disks_on_timer, plane, &plane->plain_poll, NULL);
	if (result < 0)
		return fault_set(fault, result, "cannot use the event loop: %s", strerror(-result));
	return 0;
}

/* Two daemons that manage the same map would undo each other's changes. */
static int look_for_others(struct plane *plane, const struct plane_config *config,
			   struct fault *fault)
{
	struct conflict conflict;
	const char *warning;

	conflict_look("", &conflict);
	plane->skip_foreign = conflict.iscsid == CONFLICT_RUNS;
	if (conflict_refuse(&conflict, config->beside_multipathd, fault) < 0)
		return fault->code;
	warning = conflict_warning(&conflict, config->beside_multipathd, config->all_transports);
	if (warning)
		log_line(LOG_LEVEL_WARNING, "%s", warning);
	return 0;
}

static int kernel_open(const struct plane_config *config, struct plane **out, struct fault *fault)
{
	cleanup(free_planep) struct plane *plane = calloc(1, sizeof(*plane));
	struct fault lack = { 0 };

	if (!plane)
		return fault_set(fault, -ENOMEM, "no memory for the kernel plane");
	plane->events = config->events;
	plane->owner = config->owner;
	plane->all_transports = config->all_transports;
	plane->last_refused = &plane->first_refused;
	list_init(&plane->session_list);
	list_init(&plane->maps);
	list_init(&plane->dirty_maps);
	hash_init(&plane->maps_by_id);
	hash_init(&plane->paths_by_unit);
	list_init(&plane->departures);
	list_init(&plane->crowd.sessions);
	plane->sessions = calloc(PLANE_SESSIONS_MAX, sizeof(struct kernel_session *));
	if (!plane->sessions)
		return fault_set(fault, -ENOMEM, "no memory for the kernel plane");
	if (look_for_others(plane, config, fault) < 0 ||
	    add_sources(plane, config->event, fault) < 0 ||
	    dm_maps_open(config->event, config->beside_multipathd ? "pathd-" : "mpath-",
			 &kernel_maps_events, plane, &plane->kernel_maps, fault) < 0 ||
	    disks_open(config->event, config->run_dir, config->all_transports, &kernel_disks_events,
		       plane, &plane->disks, fault) < 0 ||
	    netlink_sessions_open(config->event, &kernel_sessions_events, plane,
				  &plane->kernel_sessions, fault) < 0)
		return fault->code;
	if (disks_lack_reads(plane->disks, &lack))
		log_line(LOG_LEVEL_WARNING, "%s", lack.text);
	*out = take(plane);
	return 0;
}

const struct plane_ops plane_kernel = {
	.name = "kernel",
	.sends_from_memory = true,
	.knows_limits = true,
	.holds_lost_ms = KERNEL_HOLD_MAX_MS,
	.map_ready_ms = 10000,
	.open = kernel_open,
	.close = free_plane,
	.session_attach = kernel_session_attach,
	.session_retime = kernel_session_retime,
	.session_logout = kernel_session_logout,
	.session_drop = kernel_session_drop,
	.session_proven = kernel_session_proven,
	.session_barrier = kernel_session_barrier,
	.session_doubt = kernel_session_doubt,
	.session_lost = kernel_session_lost,
	.execute = kernel_execute,
	.map_publish = kernel_map_publish,
	.map_remove = kernel_map_remove,
	.session_stats = kernel_session_stats,
	.path_stats = kernel_path_stats,
	.map_stats = kernel_map_stats,
	.session_forget = kernel_session_forget,
	.found = kernel_found,
	.map_expect = kernel_map_expect,
	.unit_expect = kernel_unit_expect,
	.map_found = kernel_map_found,
	.map_found_table = kernel_map_found_table,
	.unit_map = kernel_unit_map,
	.unit_stalled = kernel_unit_stalled,
	.map_give_up = kernel_map_give_up,
	.map_look = kernel_map_look,
	.check_disks = kernel_check_disks,
	.nexus_adopt = kernel_nexus_adopt,
	.adoption_end = kernel_adoption_end,
	.login_open = kernel_login_open,
	.login_send = kernel_login_send,
	.login_close = kernel_login_close,
	.nexus_luns = kernel_nexus_luns,
	.unit_forget = kernel_unit_forget,
	.unit_forget_unused = kernel_unit_forget_unused,
	.unit_release = kernel_unit_release,
	.unit_gone = kernel_unit_gone,
	.session_device = kernel_session_device,
	.session_sid = kernel_session_sid,
	.unit_device = kernel_unit_device,
	.unit_identity = kernel_unit_identity,
	.map_device = kernel_map_device,
	.map_ready = kernel_map_ready,
};
