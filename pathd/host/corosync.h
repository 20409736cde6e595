/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Derives the cluster ID and node ID of reservation keys from corosync's configuration map (cmap).
 * Source: corosync.conf(5), "nodeid" and "cluster_name"; cmap_keys(7).
 */
#pragma once

#include <stdint.h>

struct dsm_node_list;
struct fault;

/** Values read from corosync. The strings may be NULL. */
struct corosync_values {
	uint32_t node_id;         /* 0: unknown */
	const char *cluster_uuid; /* written by newer tools; survives a cluster rename */
	const char *cluster_name;
};

/**
 * corosync_ids - compute the cluster ID and node ID from corosync's values.
 *
 * The cluster ID is the first 6 bytes of the SHA-256 of the cluster UUID, or of the cluster name if
 * there is no UUID. The node ID is used unchanged. A node ID above 65535 is rejected, because
 * truncated IDs could collide.
 *
 * Returns 0, or -ERANGE or -ENODATA in @fault. Never blocks.
 */
int corosync_ids(const struct corosync_values *values, uint64_t *cluster_id, uint16_t *node_id,
		 struct fault *fault);

/**
 * corosync_read_ids - query the local corosync for both IDs. Blocks, so run it in the pool.
 *
 * Returns 0; -EAGAIN if corosync does not respond (retry later); -EOPNOTSUPP if pathd was built
 * without libcmap; -ERANGE if the node ID is out of range; or -ENODATA if a value is missing.
 */
int corosync_read_ids(uint64_t *cluster_id, uint16_t *node_id, struct fault *fault);

/**
 * corosync_read_nodes - add the IDs in corosync's node list to @out, if there are any. May block.
 * @names: receives their names; see node_names_add()
 */
void corosync_read_nodes(struct dsm_node_list *out, char *names);
