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
 */
int operation_start(struct operation *out, const struct cluster_call *call, struct fault *fault);
void operation_free(struct operation *operation);
/** Fails if this node must reboot. */
int operation_check_not_fenced(struct operation *operation);
/** Fails if there is a node list that omits this node. The other nodes could not fence it. */
int operation_check_listed(struct operation *operation);
/** Runs @step on each selected LUN in order, until it fails. Fails if none is selected. */
int operation_run(struct operation *operation, lun_step step);
/**
 * Runs @step on each map that is no cluster disk and has responded to READ KEYS, until it fails.
 * Such a map may be another array's private LUN, so the reads take at most 5 s in total.
 */
int operation_run_on_other_maps(struct operation *operation, lun_step step);
/** Returns the time until the deadline, and at least 1 ms. Does not block. */
int operation_left_ms(const struct operation *operation);

/* ---- commands. Each waits for a LUN that has no usable path. ---- */

/** Updates ->map from the daemon. */
int lun_refresh(struct lun *lun);
/** Reads the reservation and then the keys. The daemon sees both, and so notices a lost key. */
int lun_read(struct lun *lun);
/** Reads and refreshes. Returns -ENOKEY if this node has no key that its paths can use. */
int lun_read_as_member(struct lun *lun);
/** Reads the keys through one path, without waiting long for it. Returns whether that has worked. */
bool lun_read_keys_on(struct lun *lun, uint32_t session);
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
/** Returns the ID of a listed node that has no key, or 0. */
uint16_t lun_find_absent_node(const struct lun *lun);
/** Fails if a host could write without a key of this cluster, unless the call has ->force. */
int lun_check_exclusive(struct lun *lun);
/** Returns the key of @node in this node's cluster. */
uint64_t operation_key_of(const struct operation *operation, uint16_t node);
/** Passes a sentence about the LUN to the call's ->report. */
void lun_report(const struct lun *lun, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
