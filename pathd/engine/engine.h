/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Internal interface of the engine, the user-space data plane: its top-level object, its plane
 * operations, and the notifications from the I/O thread to the main loop.
 */
#pragma once

#include <stdint.h>
#include <systemd/sd-event.h>

#include "base/fault.h"
#include "base/list.h"
#include "pathd/plane.h"

#include "host/link-monitor.h"
#include "util/hash.h"

#include "counters.h"
#include "link.h"
#include "mailbox.h"
#include "worker.h"

struct dsm_rule;
struct engine_map;
struct engine_table;

/** The main loop's state for one session ID. */
struct session_entry {
	bool attached;
	unsigned int interface;           /* index of the outgoing interface; 0: unknown */
	struct link_unacked_luns unacked; /* unacknowledged writes of the last connection */
	struct session_counters counters; /* written by the I/O thread */
};

/** The engine's state. Everything except ->worker belongs to the main loop. */
struct plane {
	const struct plane_events *events;
	void *owner;
	struct mailbox inbox; /* messages from the I/O thread */
	sd_event_source *source;
	struct link_monitor link_monitor;
	char *socket_dir; /* RUN_DIR/nbd */
	struct plane_nbd nbd;
	bool has_socket_group;
	uint32_t socket_group; /* GID, if has_socket_group; otherwise the daemon's is used */
	struct list maps;      /* struct engine_map, linked by ->loop_node */
	struct hash maps_by_id;
	struct session_entry **sessions; /* indexed by session ID; allocated at the first attach */
	bool halted;                     /* the I/O thread has exited */
	struct worker worker;
};

/*
 * notice.c: notifications from the I/O thread to the main loop. A notification is dropped if it
 * cannot be allocated. While the main loop is not reading, clients and targets can cause only a
 * bounded number of messages.
 */
void engine_notify_no_path(struct worker *worker, uint32_t map_id, bool no_path);
void engine_notify_map_expired(struct worker *worker, uint32_t map_id);
/** Returns false if out of memory. */
bool engine_notify_io_report(struct worker *worker, uint32_t map_id,
			     const struct plane_io_report *report);
void engine_notify_map_clients(struct worker *worker, struct engine_map *map);
void engine_notify_io_result(struct worker *worker, uint32_t map_id, const struct plane_path *path,
			     const struct dsm_rule *rule, bool path_failed);
void engine_notify_refusal(struct worker *worker, uint32_t map_id,
			   const struct plane_refusal *refusal);
void engine_notify_luns_suspect(struct worker *worker, struct link *link);
void engine_notify_deviations(struct worker *worker, const struct link *link, uint32_t deviations);
void engine_notify_async(struct worker *worker, struct link *link, const struct plane_async *async);
void engine_notify_attention(struct worker *worker, struct link *link, uint64_t lun,
			     const struct scsi_sense *sense);
/** Report to the manager that a session's connection has closed. */
void engine_session_down(struct plane *plane, uint32_t session_id, uint32_t nexus,
			 const struct link_down_info *down_info);

/* sessions.c */
/** Drop the connections that use @interface. */
void engine_on_carrier_loss(struct link_monitor *monitor, unsigned int interface,
			    const struct fault *fault);
int engine_session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault);
void engine_session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers);
void engine_session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms);
void engine_session_release(struct plane *plane, uint32_t session_id);
void engine_session_drop(struct plane *plane, uint32_t session_id);
void engine_session_drained(struct plane *plane, uint32_t session_id, uint32_t nexus,
			    const uint64_t *lun);
void engine_session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out);
size_t engine_session_unacked_luns(struct plane *plane, uint32_t session_id, uint64_t *luns,
				   size_t max);
void engine_session_revalidate(struct plane *plane, uint32_t session_id);
bool engine_session_is_unresponsive(struct plane *plane, uint32_t session_id);
bool engine_session_stats(struct plane *plane, uint32_t session_id,
			  struct plane_session_stats *out);

/* command.c */
void engine_execute(struct plane *plane, struct plane_command *command);

/* map.c */
int engine_set_socket_group(struct plane *plane, uint32_t gid, struct fault *fault);
int engine_map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault);
void engine_map_remove(struct plane *plane, uint32_t map_id, bool force);
bool engine_path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out);
bool engine_map_stats(struct plane *plane, uint32_t map_id, bool reset_longest,
		      struct plane_map_stats *out);
/**
 * At shutdown, unlink the sockets of all maps. The maps themselves are in the inbox by then, and
 * are freed with it.
 */
void engine_maps_unlink(struct plane *plane);
