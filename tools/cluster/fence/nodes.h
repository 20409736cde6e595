/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Maps the names of cluster nodes to the node IDs in their reservation keys. The list comes from a
 * file with lines "ID NAME" or, if that file does not exist, from corosync's node list. The two are
 * never merged, because the same ID could mean different nodes in them.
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

/**
 * nodes_read - append the nodes in @file, or those that corosync lists, to @out.
 *
 * Returns 0, even if there are no nodes, or a negative errno in @fault.
 */
int nodes_read(const char *file, struct nodes *out, struct fault *fault);
void nodes_free(struct nodes *nodes);

/**
 * nodes_find - get the ID for @text, a node's ID, name or address. Returns 0, -ENOENT or -EINVAL.
 */
int nodes_find(const struct nodes *nodes, const char *text, uint16_t *id, struct fault *fault);
