/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-names.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/dsm-reservation.h"
#include "pathd/reservation-key.h"

/* Commands accept a name or an ID, so a name must not look like an ID. */
static bool is_valid(const char *name)
{
	uint16_t node;

	for (const unsigned char *at = (const unsigned char *)name; *at; at++)
		if (*at <= ' ' || *at > '~' || *at == ',' || *at == '=')
			return false;
	return *name && strlen(name) < NODE_NAME_SIZE &&
	       reservation_node_parse(name, &node, NULL) < 0;
}

/* Reads an entry and advances *@at. Returns its ID, or 0 at the end and for an invalid entry. */
static uint16_t read_entry(const char **at, char name[NODE_NAME_SIZE])
{
	const size_t length = strcspn(*at, ",");
	uint16_t node;
	char id[16];
	int used;

	if (sscanf(*at, "%15[^=,]=%255[^,]%n", id, name, &used) != 2 || (size_t)used != length ||
	    !is_valid(name) || reservation_node_parse(id, &node, NULL) < 0)
		return 0;
	*at += length + ((*at)[length] == ',');
	return node;
}

void node_names_add(char names[NODE_NAMES_SIZE], uint16_t node, const char *name)
{
	const size_t length = strlen(names);

	if (is_valid(name) && length + strlen(name) + sizeof(",65535=") <= NODE_NAMES_SIZE)
		sprintf(names + length, "%s%u=%s", length > 0 ? "," : "", node, name);
}

const char *node_names_find(const char *names, uint16_t node, char name[NODE_NAME_SIZE])
{
	for (uint16_t each; (each = read_entry(&names, name)) != 0;)
		if (each == node)
			return name;
	*name = '\0';
	return name;
}

static bool has_id_or_name(const char *names, uint16_t node, const char *name)
{
	char other[NODE_NAME_SIZE];

	for (uint16_t each; (each = read_entry(&names, other)) != 0;)
		if (each == node || strcmp(other, name) == 0)
			return true;
	return false;
}

int node_names_parse(const char *names, struct dsm_node_list *out, struct fault *fault)
{
	struct dsm_node_list list = { 0 };
	char name[NODE_NAME_SIZE];

	*out = (struct dsm_node_list){ .unknown = true };
	for (uint16_t node; (node = read_entry(&names, name)) != 0;) {
		if (has_id_or_name(names, node, name))
			return fault_set(fault, -EINVAL,
					 "the node list has the ID %u or the name %.100s twice",
					 node, name);
		dsm_node_list_add(&list, node);
	}
	if (*names)
		return fault_set(fault, -EINVAL,
				 "invalid node list at '%.100s': each entry needs an ID from 1 to "
				 "65535 and a name that is no number, as in 1=alpha,2=beta",
				 names);
	if (list.unknown)
		return fault_set(fault, -EINVAL, "the node list has more than %zu nodes",
				 list.count);
	*out = list;
	return 0;
}
