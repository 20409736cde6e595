/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Maps the names of cluster nodes to the node IDs in their reservation keys. The list comes from a
 * file with lines "ID NAME" or, if that file does not exist, from the daemon's stored list or else
 * from corosync. They are never merged, because the same ID could mean different nodes in them.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/fault.h"

struct node {
	unsigned int position; /* index in corosync's list, or line number; unrelated to the ID */
	char name[256];        /* "" if it has none */
	char address[256];     /* corosync's ring0_addr, or "" */
	char id[16];           /* not validated; may be out of range */
};

struct nodes {
	struct node *list;
	size_t count;
};

struct json_object;

/*
 * These append the nodes of one source to @out. They return 0, even if there are no nodes, or a
 * negative errno in @fault. @cluster is a Cluster object of the API.
 */
int nodes_read_file(const char *path, struct nodes *out, struct fault *fault);
int nodes_read_stored(struct json_object *cluster, struct nodes *out, struct fault *fault);
int nodes_read_corosync(struct nodes *out, struct fault *fault);
void nodes_free(struct nodes *nodes);

/**
 * nodes_find - get the ID for @text, a node's ID, name or address. Returns 0, -ENOENT or -EINVAL.
 */
int nodes_find(const struct nodes *nodes, const char *text, uint16_t *id, struct fault *fault);
