/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * All that the sequences of cluster.h need from the daemon and from the clock. The model of a cluster
 * links its own version of these functions. Each blocks for at most @timeout_ms, and returns 0 or a
 * negative errno in @fault.
 * Source: org.pathd.varlink, "persistent reservations".
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

#include "pathd/dsm-caller-key.h"
#include "pathd/dsm-cluster-disk.h"

#include "client.h"

/** The daemon's state of a map, or of a cluster disk without a map. See Reservation in the API. */
struct cluster_map {
	char name[MAP_NAME_SIZE];
	char wwid[MAP_NAME_SIZE];
	char lun_id[MAP_NAME_SIZE]; /* as the LUN reports it, and so the same on all nodes */
	char initiator[SCSI_PR_INITIATOR_SIZE]; /* this host's name on an iSCSI path, or "" */
	enum dsm_disk_state state;
	bool is_missing;    /* a cluster disk without a map; only ->name is valid */
	bool was_joined;    /* a first join has succeeded, and no leave has followed */
	enum cluster_mode { /* the option `reservation` */
			    CLUSTER_MODE_AUTO,
			    CLUSTER_MODE_YES,
			    CLUSTER_MODE_NO,
			    CLUSTER_MODE_SCSI2, /* it has the keys of the cluster's nodes for another purpose */
	} mode;
	uint64_t key;           /* the key that the daemon keeps on the paths; 0: none */
	enum scsi_pr_type type; /* the reservation type to use; NONE: the best one that the LUN has */
	enum { CLUSTER_APTPL_OFF, CLUSTER_APTPL_ON, CLUSTER_APTPL_KEEP } aptpl;
	bool checks_at_execution; /* DSM_QUIRK_CHECKS_AT_EXECUTION */
	bool preempt_can_hang;    /* DSM_QUIRK_PREEMPT_CAN_HANG */
	bool confuses_keys;       /* DSM_QUIRK_INHERITS_KEYS or DSM_QUIRK_SHIFTS_KEYS */
	size_t session_count;
	uint32_t sessions[DSM_CALLER_PATHS_MAX]; /* of the paths that can send a command */
};

struct cluster_node {
	uint64_t key; /* 0: the IDs are not set */
	bool must_reboot;
	struct dsm_node_list nodes;
	struct cluster_map *maps; /* the caller frees it */
	size_t map_count;
	uint16_t host_id; /* under which the node list has this host's name; 0: none */
};

/** cluster_daemon_list - get this node's state, with all maps or, if @map is not NULL, with that one. */
int cluster_daemon_list(const char *socket, const char *map, int timeout_ms,
			struct cluster_node *out, struct fault *fault);

struct cluster_command {
	uint8_t cdb[SCSI_CDB_SIZE];
	size_t cdb_length;                     /* 0: LOGICAL UNIT RESET */
	uint8_t parameters[SCSI_PR_OUT_BYTES]; /* for PERSISTENT RESERVE OUT */
	const uint32_t *session;               /* NULL: all paths act as one */
	uint8_t *data; /* SCSI_PR_IN_MAX bytes for PERSISTENT RESERVE IN; otherwise NULL */
};

/**
 * cluster_daemon_execute - send @command to the LUN of @map. Returns the length of its ->data, or:
 *   -EBADE     RESERVATION CONFLICT     -EOPNOTSUPP   ILLEGAL REQUEST
 *   -EAGAIN    UNIT ATTENTION, BUSY or TASK SET FULL
 *   -EKEYREVOKED  not sent, because this node must reboot
 *   -ENOTCONN  no usable path           -ETIMEDOUT, -ENODATA or -EIO  any other failure
 */
int cluster_daemon_execute(const char *socket, const char *map,
			   const struct cluster_command *command, int timeout_ms,
			   struct fault *fault);

/** cluster_daemon_set_joined - store whether @map, which may be missing, is a cluster disk. */
int cluster_daemon_set_joined(const char *socket, const char *map, bool joined, int timeout_ms,
			      struct fault *fault);

/** cluster_daemon_check_unused - return -ETXTBSY and name the user if @map or one of its disks has one. */
int cluster_daemon_check_unused(const char *socket, const char *map, int timeout_ms,
				struct fault *fault);

/** cluster_daemon_can_open - return whether the device of @map exists, and has a usable path. */
bool cluster_daemon_can_open(const char *socket, const char *map, int timeout_ms);

/** cluster_daemon_waive_reboot - let this node register although it has lost a key during this boot. */
int cluster_daemon_waive_reboot(const char *socket, int timeout_ms, struct fault *fault);

/**
 * cluster_daemon_lock - take this node's lock for changes of its own key. Does not block.
 *
 * Returns a handle for cluster_daemon_unlock(), or a negative errno in @fault: -EBUSY if another
 * process has the lock. The lock survives a restart of the daemon, and ends with the process.
 */
[[nodiscard]] int cluster_daemon_lock(const char *socket, struct fault *fault);
void cluster_daemon_unlock(int lock);

/** Returns the monotonic time. */
int64_t cluster_now_ms(void);
void cluster_sleep(int duration_ms);
