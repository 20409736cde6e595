/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SCSI commands of our own: a task drives a machine of the DSM over plane->execute. It may outlive what
 * it is for: then it is orphaned and ends by itself when its command is done.
 */
#pragma once

#include "maps.h"
#include "pathd/dsm-barrier.h"
#include "pathd/dsm-probe.h"
#include "manager/timer.h"

#define CHECK_TIMEOUT_MS 5000

struct task;

/** What a task drives. */
struct task_ops {
	size_t data_bytes; /* of its room; 0: it has none, or makes it itself */
	/** The command of task_execute() has ended. NULL: its commands are its own. */
	void (*step)(struct task *task, const struct plane_result *result);
	/** It has slept for long enough. NULL: it never sleeps. */
	void (*tick)(struct task *task);
};

#define VOLLEY_MAX 10 /* our limit: as many as the steps between two waits */

/** Commands of a bring-up that were sent at once, in the order in which they are asked for. */
struct volley {
	size_t count;
	size_t next;  /* the first whose answer was not used */
	size_t out;   /* not answered; also of those that nobody asks for any more */
	bool wanted;  /* another volley, when none is out */
	struct shot {
		struct plane_command command;
		struct dsm_outcome outcome; /* valid when done */
		uint32_t transferred;
		bool done;
	} shots[VOLLEY_MAX];
};

/** What a machine of the DSM and the data of its commands need; a check that reads needs these. */
struct task_room {
	union {
		struct dsm_scan scan;
		struct dsm_barrier barrier;
		struct {
			struct dsm_probe probe;
			struct volley volley;
		};
	};
	uint8_t data[]; /* as long as the kind of task needs */
};

struct task {
	struct list node; /* in manager->tasks */
	struct manager *manager;
	const struct task_ops *ops;
	bool orphan;
	bool busy; /* commands are out: the plane owns them */
	struct nexus *nexus; /* valid while not an orphan */
	struct path *path;   /* of a probe and a check */
	void *owner;         /* of all others: what they are for */
	uint32_t number; /* of the nexus when it was sent */
	uint64_t doubts; /* of a probe and a check: known of before the unit was asked who it is */
	uint64_t inquiries; /* likewise: begun before */
	sd_event_source *timer;  /* made when first needed */
	struct dsm_attempts attempts;
	unsigned int rounds;         /* of a check: how often a doubt came meanwhile */
	struct questions *questions; /* of a check */
	struct list in_line;         /* of a check: in a check_line of its nexus, or by itself */
	struct plane_command command;
	struct task_room *room;
	uint64_t *luns; /* of a scan: what it finds */
};

/** Zeroed, with so much data; NULL: no memory. */
struct task_room *task_room_new(size_t data_bytes);
/** At the end of manager->tasks; NULL: no memory. Freed by task_free() or task_orphan(). */
struct task *task_new(struct nexus *nexus, const struct task_ops *ops);
void task_free(struct task *task);

/** Send a command; its end comes to ->step. */
void task_execute(struct task *task, uint64_t lun, const uint8_t *cdb, uint8_t cdb_length,
		  uint32_t data_length, uint32_t timeout_ms);
/** The same for what ->command says already. */
void task_execute_command(struct task *task);
/** Make it ->command; the room has data for SCSI_PR_IN_MAX bytes. See reservation-command.c. */
void task_fill_reservation(struct task *task, uint64_t lun,
			   const struct dsm_reservation_command *from);
void task_read_outcome(const struct plane_result *result, struct dsm_outcome *outcome);

/** False: no memory for a timer. */
bool task_sleep_until(struct task *task, uint64_t at_ms);
