/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What the sequences of cluster.h share: the list of LUNs, and the commands on one LUN. Unless
 * stated otherwise, a function blocks, and returns 0 or a negative errno in the operation's ->fault.
 */
#pragma once

#include "cluster-daemon.h"
#include "cluster.h"

struct operation;

/** A LUN, with its reservation and keys as they were last read. */
struct lun {
	struct operation *operation;
	struct cluster_map map;
	bool is_selected; /* the operation applies to it */
	bool is_omitted;  /* a cluster disk that the cluster manager's list lacks */
	bool is_aborted;  /* this fence has aborted all commands of its victim */
	struct scsi_pr_reservation reservation;
	struct scsi_pr_keys keys;
	uint8_t key_data[SCSI_PR_IN_MAX];
};

/** One call of a function in cluster.h. */
struct operation {
	const struct cluster_call *call;
	struct fault *fault;
	int64_t deadline_ms;
	uint64_t own_key;
	uint64_t victim_key; /* 0: the operation removes no key of another host */
	bool must_reboot;
	bool has_lock;
	int lock;
	uint16_t host_id; /* as in struct cluster_node */
	struct dsm_node_list nodes;
	struct lun *luns; /* all maps and missing cluster disks, in the order of their ->lun_id */
	size_t lun_count;
};

#define for_each_lun(lun, operation)              \
	for (struct lun *lun = (operation)->luns; \
	     lun < (operation)->luns + (operation)->lun_count; lun++)

typedef int (*lun_step)(struct lun *lun);

/* ---- all LUNs ---- */

/**
 * operation_start - list the LUNs, and select the maps that @call names, or else all cluster disks.
 * @out: zeroed; release it with operation_free(), also after an error
 *
 * Without named maps, it waits for missing cluster disks. Those that stay missing are selected too.
 * It also waits for the call's ->shared, selects them, and fails if one has no map.
 */
int operation_start(struct operation *out, const struct cluster_call *call, struct fault *fault);
/** Like operation_start(), but first waits until no other call changes this node's key. */
[[nodiscard]] int operation_start_alone(struct operation *out, const struct cluster_call *call,
					struct fault *fault);
void operation_free(struct operation *operation);
/** Fails if this node must reboot. */
int operation_check_not_fenced(struct operation *operation);
/** Fails if the node list omits this node, or has it under another ID. A fence would miss it. */
int operation_check_listed(struct operation *operation);
/** Runs @step on each selected LUN in order, until it fails. Fails if none is selected. */
int operation_run(struct operation *operation, lun_step step);
/**
 * Runs @step on each map that is neither selected nor a cluster disk, and has responded to READ KEYS.
 * Such a map may be another array's private LUN, so the reads take at most 5 s in total.
 */
int operation_run_on_other_maps(struct operation *operation, lun_step step);
/** Returns the time until the deadline, and at least 1 ms. Does not block. */
int operation_left_ms(const struct operation *operation);
/** Sleeps before another attempt. Returns false if the attempts since @since_ms must end. */
bool operation_wait_to_retry(const struct operation *operation, int64_t since_ms);

/* ---- commands. Each waits for a LUN that has no usable path. ---- */

/** Updates ->map from the daemon. */
int lun_refresh(struct lun *lun);
/** Reads the reservation and then the keys. The daemon sees both, and so notices a lost key. */
int lun_read(struct lun *lun);
/** Reads and refreshes. Returns -ENOKEY if this node has no key that its paths can use. */
int lun_read_as_member(struct lun *lun);
/** Reads the keys through one path, for at most 2 s and @limit_ms. Returns whether that has worked. */
bool lun_read_keys_on(struct lun *lun, uint32_t session, int limit_ms);
/** Fails if another key is registered under this host's initiator name, unless the call has ->force. */
[[nodiscard]] int lun_check_name_is_unique(struct lun *lun);
/** Registers @key on all paths, whatever they have now, or unregisters them if it is 0. */
int lun_register(struct lun *lun, uint64_t key);
/** Reserves the LUN, unless the last read has shown a reservation. */
int lun_reserve(struct lun *lun);
/** Sends PREEMPT, PREEMPT AND ABORT or CLEAR. -EBADE means that this node's key or @key is missing. */
int lun_remove_key(struct lun *lun, enum scsi_pr_out action, uint64_t key);
/** Sends LOGICAL UNIT RESET. */
int lun_reset(struct lun *lun);
/** Sends SYNCHRONIZE CACHE. */
int lun_flush(struct lun *lun);

/* ---- what the last read has shown. These do not block. ---- */

/** Returns whether @key was listed, or the list was truncated and so may contain any key. */
bool lun_may_have_key(const struct lun *lun, uint64_t key);
/** Returns whether @key was listed. */
bool lun_lists_key(const struct lun *lun, uint64_t key);
bool lun_is_reserved(const struct lun *lun);
/** Returns the ID of another node of this cluster that has a key, or 0. */
uint16_t lun_find_peer(const struct lun *lun);
/** Returns the ID of a listed node that has no key, and is not fenced on another LUN; or 0. */
uint16_t lun_find_absent_node(const struct lun *lun);
/** Fails if a host could write without a key of this cluster, unless the call has ->force. */
int lun_check_exclusive(struct lun *lun);
/** Sets the error for a LUN with ->is_omitted. */
int lun_fail_omitted(struct lun *lun);
/** Returns the key of @node in this node's cluster. */
uint64_t operation_key_of(const struct operation *operation, uint16_t node);
/** Passes a sentence about the LUN to the call's ->report. */
void lun_report(const struct lun *lun, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
