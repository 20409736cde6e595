/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/reservation-key.h"

#include "lib/json.h"
#include "nodes.h"

#define COROSYNC "corosync-cmapctl nodelist. 2>/dev/null"

static struct node *add(struct nodes *nodes, unsigned int position)
{
	struct node *list = reallocarray(nodes->list, nodes->count + 1, sizeof(*list));

	if (!list)
		return NULL;
	nodes->list = list;
	list += nodes->count++;
	*list = (struct node){ .position = position };
	return list;
}

static struct node *at_position(struct nodes *nodes, unsigned int position)
{
	for (size_t i = 0; i < nodes->count; i++)
		if (nodes->list[i].position == position)
			return &nodes->list[i];
	return add(nodes, position);
}

static int read_file(FILE *file, const char *path, struct nodes *out, struct fault *fault)
{
	cleanup(freep) char *line = NULL;
	size_t capacity = 0;
	unsigned int number = 0;

	while (getline(&line, &capacity, file) >= 0) {
		char id[16];
		char name[256];
		struct node *node;
		const int count = sscanf(line, "%15s %255s", id, name);

		number++;
		if (count < 1 || *id == '#')
			continue;
		if (count < 2)
			return fault_set(fault, -EINVAL,
					 "%s:%u: expected a line of the form ID NAME", path,
					 number);
		node = add(out, number);
		if (!node)
			return fault_set(fault, -ENOMEM, "out of memory");
		strcpy(node->id, id);
		strcpy(node->name, name);
	}
	return 0;
}

/* Parses lines such as "nodelist.node.0.nodeid (u32) = 1". */
static int read_corosync(FILE *stream, struct nodes *out, struct fault *fault)
{
	cleanup(freep) char *line = NULL;
	size_t capacity = 0;

	while (getline(&line, &capacity, stream) >= 0) {
		unsigned int position;
		char member[32];
		char value[256];
		struct node *node;

		if (sscanf(line, "nodelist.node.%u.%31s (%*[^)]) = %255s", &position, member,
			   value) != 3)
			continue;
		node = at_position(out, position);
		if (!node)
			return fault_set(fault, -ENOMEM, "out of memory");
		if (strcmp(member, "nodeid") == 0)
			snprintf(node->id, sizeof(node->id), "%.15s", value);
		else if (strcmp(member, "name") == 0)
			strcpy(node->name, value);
		else if (strcmp(member, "ring0_addr") == 0)
			strcpy(node->address, value);
	}
	return 0;
}

/*
 * Rejects a name with two IDs and an ID with two names. Otherwise the agent could fence the wrong
 * node and report success for the intended one.
 */
static int check_unique(const struct node *a, const struct node *b, const char *path,
			struct fault *fault)
{
	const bool same_name = strcmp(a->name, b->name) == 0;
	uint16_t first = 0;
	uint16_t second = 0;

	reservation_node_parse(a->id, &first, NULL);
	reservation_node_parse(b->id, &second, NULL);
	if (same_name && first != second)
		return fault_set(fault, -EINVAL, "%s: node %s has two IDs, %s and %s", path,
				 a->name, a->id, b->id);
	if (!same_name && first == second && first != 0)
		return fault_set(fault, -EINVAL, "%s: nodes %s and %s have the same ID, %s", path,
				 a->name, b->name, a->id);
	return 0;
}

static int read_whole_file(FILE *file, const char *path, struct nodes *out, struct fault *fault)
{
	if (read_file(file, path, out, fault) < 0)
		return fault->code;
	for (size_t i = 1; i < out->count; i++)
		for (size_t j = 0; j < i; j++)
			if (check_unique(&out->list[j], &out->list[i], path, fault) < 0)
				return fault->code;
	return 0;
}

int nodes_read_file(const char *path, struct nodes *out, struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");

	if (!file)
		return fault_set(fault, -errno, "%s: %s", path, strerror(errno));
	return read_whole_file(file, path, out, fault);
}

int nodes_read_stored(struct json_object *cluster, struct nodes *out, struct fault *fault)
{
	for (unsigned int i = 0; i < length_of(cluster, "nodes"); i++) {
		struct json_object *entry = element_of(cluster, "nodes", i);
		struct node *node;

		if (!flag_of(entry, "listed"))
			continue;
		node = add(out, i);
		if (!node)
			return fault_set(fault, -ENOMEM, "out of memory");
		snprintf(node->id, sizeof(node->id), "%s", text_of(entry, "node"));
		snprintf(node->name, sizeof(node->name), "%s", text_of(entry, "name"));
	}
	return 0;
}

int nodes_read_corosync(struct nodes *out, struct fault *fault)
{
	FILE *file = popen(COROSYNC, "re");
	int result;

	if (!file)
		return fault_set(fault, -errno, "cannot run corosync-cmapctl: %s", strerror(errno));
	result = read_corosync(file, out, fault);
	pclose(file);
	return result;
}

void nodes_free(struct nodes *nodes)
{
	free(nodes->list);
}

int nodes_find(const struct nodes *nodes, const char *text, uint16_t *id, struct fault *fault)
{
	uint16_t given = 0;
	uint16_t listed;

	for (size_t i = 0; i < nodes->count; i++) {
		const struct node *node = &nodes->list[i];

		if (strcmp(node->name, text) != 0 && strcmp(node->address, text) != 0)
			continue;
		if (reservation_node_parse(node->id, id, fault) < 0)
			return fault_prefix(fault, "node %s", text);
		return 0;
	}
	/* Accept only listed IDs. An unused ID has no key, so it would appear to be fenced. */
	reservation_node_parse(text, &given, NULL);
	for (size_t i = 0; given && i < nodes->count; i++)
		if (reservation_node_parse(nodes->list[i].id, &listed, NULL) == 0 &&
		    listed == given) {
			*id = given;
			return 0;
		}
	return fault_set(fault, -ENOENT,
			 "unknown node %s: no such name or ID in the nodes file (default: "
			 "/etc/pathd/nodes) or, without that file, in the node list of `pathctl "
			 "node set` or of corosync",
			 text);
}
