/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The kernel plane inside: which host a session has, which devices a map's paths are, and what
 * waits for what. Sessions, disks and maps do not know each other; what one tells, the files here
 * bring to the others. All of it belongs to the loop thread.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "base/list.h"
#include "pathd/plane.h"

#include "kernel-table.h"
#include "kernel/disks.h"
#include "kernel/maps.h"
#include "kernel/sessions.h"

struct dsm_rule;

#define KERNEL_BARRIERS_MAX 32 /* so many are out at the same time: see sessions/barrier.c */
#define KERNEL_HOLD_MAX_MS 230000 /* then lost I/O had all attempts of the kernel: see kernel-hold.c */
#define KERNEL_OTHERS_MAX 64 /* our limit: disks of a unit that are no paths of its map */

/** A barrier at a unit that lost writes. */
struct kernel_barrier {
	uint64_t lun;
	uint64_t late_ms; /* by then it has waited too long beside other I/O */
	bool narrows;     /* so the unit gets one command at a time over each path */
};

enum kernel_session_state {
	KERNEL_SESSION_DOWN,
	KERNEL_SESSION_COMING, /* handed over; commands wait until the kernel's queue runs */
	KERNEL_SESSION_UP,
};

/** A plain disk is in use without a map. Its I/O cannot fail over, so it must wait for a new login. */
struct kernel_plain_disks {
	char disk[32];          /* name of the first one on a session with maps; "": none */
	uint32_t timeout_s;     /* the long recovery timeout that the session was adopted with; 0: none */
	uint64_t wait_until_ms; /* in an outage: all I/O of the session waits until then; 0: it does not */
};

struct kernel_session {
	struct list node;     /* in plane->session_list */
	struct list in_crowd; /* in plane->crowd.sessions, or by itself */
	uint32_t session_id;
	enum plane_found_kind kind;
	enum kernel_session_state state;
	uint32_t nexus;  /* of the last attach */
	uint32_t target; /* those of one target share its doubts; 0: it shares none */
	uint64_t calm_ms; /* no other doubt of its target before */
	bool doubt_due;  /* but there is reason for one */
	bool crowded;   /* many others logged in beside it */
	bool has_port;
	bool claimed;
	bool logging_in; /* Login PDUs travel through the kernel */
	bool unwanted; /* ends with its logout */
	bool ending;   /* the kernel's session is on its way out */
	struct disk_port port; /* valid with has_port */
	bool lun_reset;        /* as configured */
	uint32_t command_s;    /* time limits of its disks: for a command, */
	uint32_t recover_s;    /* and for what the kernel does about one that went unanswered */
	bool mapped;           /* the kernel has a table with a disk of it */
	uint32_t hold_s;       /* as told last; valid with hold_told */
	bool hold_told;
	struct kernel_plain_disks plain;
	bool holds;            /* the kernel keeps I/O that was lost, until old writes are over */
	uint64_t held_until_ms; /* if it is not told to go on with that, */
	uint32_t hold_more_s;   /* and for how long */
	struct kernel_barrier barriers[KERNEL_BARRIERS_MAX]; /* that are out */
	size_t barrier_count;
	bool narrow;            /* its disks may get one command at a time, for the barriers of others */
	uint32_t depth;         /* else so many */
	size_t lost_count;     /* units that may have lost writes */
	uint64_t lost[PLANE_LOST_MAX]; /* the first of them */
	struct plane_command *first_waiting; /* until the queue runs */
	struct plane_command **last_waiting;
};

/** A map as published last, and what of it the kernel was given. */
struct kernel_map {
	struct list node;  /* in plane->maps */
	struct list dirty; /* in plane->dirty_maps; by itself when clean */
	struct hash_node by_id;
	uint32_t map_id;
	bool removing; /* until maps says how it ended */
	bool unmade;   /* and the kernel never had it: ends in the next turn */
	bool refused;  /* the manager was told why the kernel has no such map */
	bool marked;   /* udev's rules keep others away from all disks of the unit, */
	char mark[DISK_MARK_SIZE]; /* by its identity; "": by a mark for each disk; */
	dev_t other; /* one of these, while it has paths; 0: none */
	char *name;
	char *identity;
	struct plane_unit unit;
	const struct policy_ops *policy;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	bool protected; /* by a reservation: I/O on a path that is not let in fails */
	bool blocked; /* by a reservation: no path is used, and nothing is queued */
	bool shared;  /* others may use the unit by its disks */
	uint64_t size_sectors; /* of the table given last; 0: none yet */
	struct kernel_path *paths;
	size_t path_count;
};

/** Something of another owner that can be adopted: index + 1 is its key. */
struct kernel_found {
	enum plane_found_kind kind;
	uint32_t session_key;  /* ISCSI: of netlink_sessions_found() */
	bool running;          /* ISCSI */
	struct disk_port port; /* SCSI */
};

/** New sessions that wait for the last of many; see kernel-crowd.c. */
struct kernel_crowd {
	struct list sessions;
	uint64_t end_ms; /* they wait no longer than until then */
	sd_event_source *timer;
};

struct plane {
	const struct plane_events *events;
	void *owner;
	sd_event_source *soon;  /* refused commands, dirty maps */
	sd_event_source *leave; /* looks at departures */
	sd_event_source *hold; /* looks at what is held of lost sessions */
	sd_event_source *plain_poll; /* checks which disks are in use without a map */
	struct kernel_crowd crowd;
	struct netlink_sessions *kernel_sessions;
	struct disks *disks;
	struct dm_maps *kernel_maps;
	bool all_transports;
	bool skip_foreign; /* sessions of a running iscsid */
	uint64_t doubts;   /* how often a target gave reason for one */
	sd_event_source *calm; /* the next that is due */
	struct kernel_session **sessions; /* PLANE_SESSIONS_MAX of them */
	struct list session_list;
	struct list maps;
	struct list dirty_maps;
	struct hash maps_by_id;
	struct hash paths_by_unit;
	struct list departures;
	struct plane_command *first_refused;
	struct plane_command **last_refused;
	struct kernel_found *found;
	size_t found_count;
};

/* kernel.c */
/** Run what waits in the next turn of the loop. */
void kernel_soon(struct plane *plane);

/* kernel-sessions.c */
struct kernel_session *kernel_session_find(struct plane *plane, uint32_t session_id);
struct kernel_session *kernel_session_at(struct plane *plane, const struct disk_port *port);
/** Made if it is not there yet; NULL: no memory. */
struct kernel_session *kernel_session_get(struct plane *plane, uint32_t session_id);
void kernel_session_free(struct plane *plane, struct kernel_session *session);
void kernel_session_set_port(struct plane *plane, struct kernel_session *session,
			     const struct disk_port *port);
void kernel_session_drop_port(struct plane *plane, struct kernel_session *session);
/** How long the kernel waits for its disks; told when there is a port. */
void kernel_session_keep_limits(struct kernel_session *session,
				const struct plane_session_timers *timers, bool lun_reset);
/** Its queue runs: commands and I/O may go. */
void kernel_session_up(struct plane *plane, struct kernel_session *session);
/** Its paths fail in all maps at once, then the manager hears of it. */
void kernel_session_down(struct plane *plane, struct kernel_session *session,
			 enum plane_down reason, const struct fault *fault);
int kernel_session_attach(struct plane *plane, const struct plane_session_config *config,
			  const struct iscsi_negotiated *negotiated, int fd, struct fault *fault);
void kernel_session_retime(struct plane *plane, uint32_t session_id,
			   const struct plane_session_timers *timers);
void kernel_session_drop(struct plane *plane, uint32_t session_id);
bool kernel_session_stats(struct plane *plane, uint32_t session_id,
			  struct plane_session_stats *out);
void kernel_session_device(struct plane *plane, uint32_t session_id, char name[32]);
bool kernel_session_sid(struct plane *plane, uint32_t session_id, uint32_t *sid);
int kernel_login_open(struct plane *plane, uint32_t session_id, int fd,
		      const struct plane_login_events *events, void *owner, struct fault *fault);
int kernel_login_send(struct plane *plane, uint32_t session_id, const uint8_t *pdu, size_t length);
void kernel_login_close(struct plane *plane, uint32_t session_id);
extern const struct netlink_sessions_events kernel_sessions_events;

/* kernel-commands.c */
void kernel_execute(struct plane *plane, struct plane_command *command);
/** Send what waited for the session, or refuse it. */
void kernel_commands_release(struct plane *plane, struct kernel_session *session);
void kernel_commands_answer(struct plane *plane);

/* kernel-crowd.c */
/** The kernel has made the session, and its queue runs: it is up, now or with those that come. */
void kernel_crowd_come(struct plane *plane, struct kernel_session *session);
int kernel_crowd_on_timer(sd_event_source *source, uint64_t usec, void *owner);

/* kernel-doubt.c */
/** A unit attention that the kernel met: may LUNs lead to other units now? */
void kernel_doubt_hear(struct plane *plane, struct kernel_session *session, uint64_t lun,
		       uint8_t asc, uint8_t ascq);
void kernel_session_doubt(struct plane *plane, uint32_t session_id);
/** Those that are due. */
void kernel_doubts_begin(struct plane *plane);
int kernel_doubt_on_timer(sd_event_source *source, uint64_t usec, void *owner);

/* kernel-hold.c: the I/O of lost sessions */
/**
 * How long the kernel holds its I/O in an outage: as those who use its units want it.
 * @listed: a published map has units of it
 */
void kernel_session_follow_maps(struct plane *plane, struct kernel_session *session, bool listed);
/** Set recovery_tmo: short if only maps use the session, otherwise long. */
void kernel_hold_update_timeout(struct plane *plane, struct kernel_session *session);
/** Remember the recovery timeout of an adopted session. @running: it is logged in */
void kernel_hold_adopt(struct plane *plane, struct kernel_session *session, bool running);
/** A LUN is excluded from maps: make sure that the session has a recovery timeout. */
void kernel_hold_on_excluded(struct plane *plane, struct kernel_session *session);
/** The session is lost. @kernel_s: so long the kernel holds its I/O by itself; 0: nobody knows */
void kernel_hold_begin(struct plane *plane, struct kernel_session *session, uint32_t kernel_s);
/** What is held for maps goes to them now. */
void kernel_hold_end(struct plane *plane, struct kernel_session *session);
size_t kernel_session_lost(struct plane *plane, uint32_t session_id, uint64_t *luns, size_t max);
void kernel_session_proven(struct plane *plane, uint32_t session_id, uint32_t nexus,
			   const uint64_t *lun);
void kernel_session_barrier(struct plane *plane, uint32_t session_id, uint64_t lun, bool out);
/** Lost I/O goes on before anybody has said that it may. */
void kernel_hold_failed(struct plane *plane, const struct kernel_session *session,
			const struct fault *fault);
/** None is out any more. */
void kernel_barriers_end(struct plane *plane, struct kernel_session *session);
/** Its disks may get as many commands as they can take again. */
void kernel_session_widen(struct plane *plane, struct kernel_session *session);
int kernel_hold_on_timer(sd_event_source *source, uint64_t usec, void *owner);

/* kernel-leave.c: what ends only after the maps have let go of it */
void kernel_session_logout(struct plane *plane, uint32_t session_id, uint32_t drain_ms);
void kernel_session_forget(struct plane *plane, uint32_t session_id);
void kernel_unit_forget(struct plane *plane, uint32_t session_id, uint64_t lun);
void kernel_unit_forget_unused(struct plane *plane, uint32_t session_id, uint64_t lun);
bool kernel_unit_leaves(const struct plane *plane, uint32_t session_id, uint64_t lun);
bool kernel_unit_gone(struct plane *plane, uint32_t session_id, uint64_t lun);
/** A command to a unit that is on its way out waits: it is for what answers there next. */
bool kernel_leave_wait(struct plane *plane, struct plane_command *command);
/** What is held of a session may have been let go: it can end. */
void kernel_leave_soon(struct plane *plane);
int kernel_leave_on_timer(sd_event_source *source, uint64_t usec, void *owner);
/** The session is down: nothing of it waits any more. */
void kernel_leave_now(struct plane *plane, uint32_t session_id);
void kernel_leave_free(struct plane *plane);

/* kernel-adopt.c: what was there before */
void kernel_found(struct plane *plane, void (*visit)(void *owner, const struct plane_found *found),
		  void *owner);
int kernel_nexus_adopt(struct plane *plane, const struct plane_session_config *config, uint32_t key,
		       struct fault *fault);
void kernel_adoption_end(struct plane *plane);
void kernel_on_target(struct plane *plane, const struct disk_target *target);

/* kernel-disks.c */
extern const struct disks_events kernel_disks_events;
size_t kernel_nexus_luns(struct plane *plane, uint32_t session_id, uint64_t *luns, size_t max);
void kernel_unit_device(struct plane *plane, uint32_t session_id, uint64_t lun, char name[32]);
void kernel_unit_identity(struct plane *plane, uint32_t session_id, uint64_t lun, char text[264]);

/* kernel-map-events.c */
extern const struct dm_maps_events kernel_maps_events;
/** The session is lost: its devices take no I/O any more, in all maps, in one step. */
void kernel_maps_fail_session(struct plane *plane, uint32_t session_id);
/** The kernel failed the device or took it offline: what the manager must know. */
void kernel_maps_tell_failed(struct plane *plane, uint32_t session_id, uint64_t lun);

/* kernel-lookup.c */
/** NULL: none. */
struct kernel_map *kernel_map_by_id(struct plane *plane, uint32_t map_id);
/**
 * A path to this unit, in whatever map; @before: the one found last, or NULL. There may be two
 * while a unit moves from one map to another.
 */
struct kernel_path *kernel_path_of_unit(struct plane *plane, uint32_t session_id, uint64_t lun,
					const struct kernel_path *before);
/** Its paths can be found; not while ->paths changes. */
void kernel_map_list_paths(struct plane *plane, struct kernel_map *map);
void kernel_map_unlist_paths(struct plane *plane, struct kernel_map *map);
/** Its table is looked at again in the next turn of the loop. */
void kernel_map_touch(struct plane *plane, struct kernel_map *map);
/** Something about this session is new, */
void kernel_maps_touch_session(struct plane *plane, uint32_t session_id);
/** or about this unit's device. */
void kernel_maps_touch_unit(struct plane *plane, uint32_t session_id, uint64_t lun);
/** Has the kernel a table with a disk of this port? */
bool kernel_maps_use_port(struct plane *plane, const struct disk_port *port);

/* kernel-others.c: disks that show the unit of a map, and that others made */
size_t kernel_others_find(struct plane *plane, struct kernel_map *map,
			  dev_t others[KERNEL_OTHERS_MAX]);
/** Once the unit has a map nobody shall take it by another disk, be it there already or not. */
void kernel_others_claim(struct plane *plane, struct kernel_map *map);
void kernel_others_release(struct plane *plane, struct kernel_map *map);
/** A disk of a session that is not ours: nobody takes it if its unit has a map. */
void kernel_others_come(struct plane *plane, const struct disk *disk);
void kernel_unit_expect(struct plane *plane, const char *identity, bool expected);

/* kernel-plain-disks.c */
/** Update session->plain.disk now, and periodically while the session has maps. Reads /sys and /proc. */
void kernel_plain_disks_check(struct plane *plane, struct kernel_session *session);
/** Do not treat earlier writes to the session's disks as evidence of a current user. */
void kernel_plain_disks_ignore_writes(struct plane *plane, const struct kernel_session *session);
int kernel_plain_disks_on_timer(sd_event_source *source, uint64_t usec, void *owner);

/* kernel-users.c */
int kernel_check_disks(struct plane *plane, uint32_t session_id, const uint64_t *lun, uint64_t since_ms,
		       struct fault *fault);

/* kernel-maps.c */
struct kernel_path *kernel_map_path(const struct kernel_map *map, uint32_t path_id);
/** The kernel has its table: the claims of its disks follow, and the limits of its sessions. */
void kernel_map_loaded(struct plane *plane, struct kernel_map *map);
/** It does not take a table as it is: somebody uses a disk. */
void kernel_map_refused(struct plane *plane, const struct kernel_map *map);
/** It is over. Its sessions may have lost their last map. */
void kernel_map_forget(struct plane *plane, struct kernel_map *map);
int kernel_map_publish(struct plane *plane, const struct plane_map_config *config,
		       struct fault *fault);
void kernel_map_remove(struct plane *plane, uint32_t map_id, bool force);
void kernel_map_expect(struct plane *plane, const char *identity, enum plane_no_path no_path,
		       uint32_t no_path_timeout_ms);
void kernel_map_give_up(struct plane *plane, const char *identity);
bool kernel_map_found(struct plane *plane, const char *identity, char name[PLANE_NAME_MAX]);
bool kernel_map_found_table(struct plane *plane, const char *identity, uint64_t *size_bytes,
			    bool *read_only);
void kernel_unit_map(struct plane *plane, uint32_t session_id, uint64_t lun,
		     char identity[PLANE_NAME_MAX]);
bool kernel_unit_stalled(struct plane *plane, uint32_t session_id, uint64_t lun);
void kernel_unit_release(struct plane *plane, uint32_t session_id, uint64_t lun);
void kernel_map_look(struct plane *plane, uint32_t map_id);
bool kernel_path_stats(struct plane *plane, uint32_t map_id, uint32_t path_id,
		       struct plane_path_stats *out);
bool kernel_map_stats(struct plane *plane, uint32_t map_id, bool reset_longest,
		      struct plane_map_stats *out);
void kernel_map_device(struct plane *plane, uint32_t map_id, char name[32]);
bool kernel_map_ready(struct plane *plane, uint32_t map_id);
/** Bring the dirty ones to the kernel, as many as one turn of the loop has time for. */
void kernel_maps_publish_dirty(struct plane *plane);
void kernel_map_free(struct plane *plane, struct kernel_map *map);
