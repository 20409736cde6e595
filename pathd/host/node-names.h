/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The names of a cluster's nodes, as text of the form "1=alpha,2=beta". No function blocks. */
#pragma once

#include <stdint.h>

struct dsm_node_list;
struct fault;

#define NODE_NAME_SIZE 256
#define NODE_NAMES_SIZE 8192 /* our limit; further nodes have no name */

/** node_names_add - append a node to @names, unless @name is invalid or does not fit. */
void node_names_add(char names[NODE_NAMES_SIZE], uint16_t node, const char *name);

/** node_names_find - write the name of @node to @name and return it; "" if the node has none. */
const char *node_names_find(const char *names, uint16_t node, char name[NODE_NAME_SIZE]);

/**
 * node_names_parse - set @out to the IDs in @names, which may be empty.
 *
 * Returns 0, or -EINVAL in @fault if an entry is invalid, or if an ID or a name occurs twice. The
 * list is then unknown.
 */
int node_names_parse(const char *names, struct dsm_node_list *out, struct fault *fault);
