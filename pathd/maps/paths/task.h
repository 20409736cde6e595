/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SCSI commands that pathd itself sends. A task runs a DSM state machine on plane_ops.execute. If
 * its owner is freed first, the task is orphaned, and frees itself when its commands complete.
 */
#pragma once

#include "maps/maps.h"
#include "pathd/dsm-barrier.h"
#include "pathd/dsm-probe.h"
#include "pathd/scsi-vpd.h"
#include "util/timer.h"

struct task;

/** A result with one of these events is passed to its path before task_ops.step is called. */
#define TASK_FORWARDED_EVENTS (DSM_EVENT_ATTENTION | DSM_EVENT_HEALTH)

/** The callbacks of one kind of task. */
struct task_ops {
	const char *purpose; /* for the debug log */
	size_t data_bytes;   /* size of ->buffer->data; 0: none, or the task allocates it itself */
	uint32_t own_events; /* a result with one of these DSM_EVENT_* is not passed to the path */
	/**
	 * Called when the command of task_execute() completes. NULL if the task has its own
	 * callbacks.
	 */
	void (*step)(struct task *task, const struct plane_result *result);
	/** Called when the timer of task_sleep_until() expires. NULL if the task never sleeps. */
	void (*tick)(struct task *task);
};

#define PROBE_BATCH_MAX 10 /* our limit: the number of probe steps between two waits */

/**
 * Probe commands that were sent together, in the order in which the state machine will request
 * them.
 */
struct probe_batch {
	size_t count;
	size_t next;        /* the first command whose result has not been consumed */
	size_t outstanding; /* outstanding commands, including those that are no longer needed */
	bool wanted;        /* send another batch when no command is outstanding */
	struct batch_entry {
		struct plane_command command;
		struct dsm_outcome outcome; /* valid when done */
		uint32_t transferred;
		bool done;
	} batch_entries[PROBE_BATCH_MAX];
};

#define GROUPS_BYTES 2048  /* the allocation length of REPORT TARGET PORT GROUPS */
#define PORT_GROUPS_MAX 64 /* our limit */

/** The target port groups that the paths of a map have reported so far in one refresh. */
struct port_groups {
	size_t count;
	struct scsi_port_group groups[PORT_GROUPS_MAX];
};

/** A task's DSM state machine and data buffer. A path check needs it only if it sends a READ. */
struct task_buffer {
	union {
		struct dsm_scan scan;
		struct dsm_barrier barrier;
		struct port_groups reported;
		struct {
			struct dsm_probe probe;
			struct probe_batch probe_batch;
		};
	};
	uint8_t data[]; /* the size depends on the kind of task */
};

struct task {
	struct list node; /* in manager->maps->tasks */
	struct manager *manager;
	const struct task_ops *ops;
	bool orphan;
	bool again; /* for a scan or a port group report: it was requested again while it ran */
	bool busy;  /* commands are outstanding, and the data plane owns them */
	struct nexus *nexus; /* valid while not an orphan */
	struct path *path;   /* for a probe or a check */
	void *owner;         /* for all other tasks: the object that uses the result */
	uint32_t number;     /* nexus->number when the task was created */
	uint64_t revalidation_seq; /* for a probe or a check: nexus->revalidation_seq before the WWID was read */
	uint64_t wwid_check_seq; /* manager->maps->wwid_check_seq before the WWID was read */
	sd_event_source *timer;  /* created on first use */
	struct dsm_attempts attempts;
	/*
	 * for a check: repetitions due to further LUN changes; for a report: paths already tried;
	 * for a poll of the attributes: its step
	 */
	unsigned int rounds;
	struct check_commands *check_commands; /* for a check: its commands */
	struct list in_check_queue; /* for a check: in a check_queue of its nexus, or unlinked */
	struct plane_command command;
	uint64_t sent_us; /* for a test read */
	struct task_buffer *buffer;
	uint64_t *luns; /* for a scan: the LUNs that it finds */
};

/** Allocates a zeroed buffer with @data_bytes of data. */
struct task_buffer *task_buffer_new(size_t data_bytes);
/**
 * Creates a task and appends it to manager->maps->tasks. Release the task with task_free() or
 * task_orphan().
 */
struct task *task_new(struct nexus *nexus, const struct task_ops *ops);
void task_free(struct task *task);
/** Returns the path of task->command, or NULL. Its session may have been freed or reconnected. */
struct path *task_find_path(const struct task *task);

/** Sends a command. task_ops.step receives the result. */
void task_execute(struct task *task, uint64_t lun, const uint8_t *cdb, uint8_t cdb_length,
		  uint32_t data_length, uint32_t timeout_ms);
/** Returns the timeout for the commands of checks, scans and other periodic tasks. */
uint32_t task_timeout_ms(const struct task *task);
/** Sends the command that is already in task->command. task_ops.step receives the result. */
void task_execute_command(struct task *task);
/** Copies @from to task->command. The task's buffer must have SCSI_PR_IN_MAX bytes of data. */
void task_fill_reservation(struct task *task, uint64_t lun,
			   const struct dsm_reservation_command *from);
void task_read_outcome(const struct plane_result *result, struct dsm_outcome *outcome);

#define TRANSFER_BYTES 16384u       /* more than a jumbo frame */
#define TRANSFER_BUFFER_BYTES 65536 /* the largest block */

enum test_read {
	TEST_READ_BLOCK,    /* one block */
	TEST_READ_LARGE,    /* DSM_SLOW_LARGE_BYTES, or the largest transfer of the path's map */
	TEST_READ_LOGIN,    /* TRANSFER_BYTES, preceded by as much data in NOP-Outs if possible */
	TEST_READ_RECOVERY, /* the login test, but through the kernel's block device */
};

/**
 * Reads from block 0 of @path, whose size must be known. The task's buffer must have room for one
 * block, or TRANSFER_BUFFER_BYTES for the larger reads. task_ops.step must call path_test_read_finish().
 */
void path_test_read(struct task *task, const struct path *path, enum test_read kind);

/** Classifies the result as @command, and records it in the path. A short transfer is corrupt. */
const struct dsm_rule *path_test_read_finish(const struct task *task,
					     const struct plane_result *result,
					     enum dsm_command_class command);

/** Schedules task_ops.tick for @at_ms. An orphaned task gets no tick. */
void task_sleep_until(struct task *task, uint64_t at_ms);
