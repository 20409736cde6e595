/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-ways.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "machine.h"
#include "record.h"

#define WAYS_MAX 16 /* maximum of `from` lines per login: pathd.conf(5) */

const char *node_way_name(const struct record *record)
{
	const char *name = record_get(record, "iface.net_ifacename");

	return name[0] ? name : record_get(record, "iface.ipaddress");
}

void node_way_find(const char *root, struct record *record)
{
	const char *wanted = record_get(record, "iface.hwaddress");
	glob_t cards;

	if (!wanted[0] || record_get(record, "iface.net_ifacename")[0])
		return;
	/* Match only physical NICs, because VLANs and bonds share their MAC addresses. */
	cards = machine_find("%s/sys/class/net/*/device", root);
	for (size_t i = 0; i < cards.gl_pathc; i++) {
		cleanup(freep) char *address = NULL;
		char *card = cards.gl_pathv[i];

		*strrchr(card, '/') = '\0';
		address = machine_line("%s/address", card);
		if (strcasecmp(address, wanted) == 0) {
			record_set(record, "iface.net_ifacename", strrchr(card, '/') + 1, NULL);
			break;
		}
	}
	globfree(&cards);
}

static bool is_link_local(const struct record *record)
{
	struct in6_addr address;

	return inet_pton(AF_INET6, record_get(record, "node.conn[0].address"), &address) == 1 &&
	       IN6_IS_ADDR_LINKLOCAL(&address);
}

/*
 * Returns whether @interface is valid for `from`. `all` has a special meaning in pathd, and
 * `default` means no interface in open-iscsi.
 */
static bool can_be_said(const char *way)
{
	struct in6_addr address;

	return inet_pton(AF_INET6, way, &address) == 1 ||
	       (way[0] && way[0] != '.' && strlen(way) < IF_NAMESIZE && !strpbrk(way, "/:; \t") &&
		strcmp(way, "all") != 0 && strcmp(way, "default") != 0);
}

static bool say_the_same(const struct record *a, const struct record *b, const char *key)
{
	return strcmp(record_get(a, key), record_get(b, key)) == 0;
}

static bool same_portal(const struct record *a, const struct record *b)
{
	return say_the_same(a, b, "node.conn[0].address") && say_the_same(a, b, "node.conn[0].port");
}

static bool same_way(const struct record *a, const struct record *b)
{
	return strcmp(node_way_name(a), node_way_name(b)) == 0;
}

static bool same_pair(const struct record *a, const struct record *b)
{
	return same_portal(a, b) && same_way(a, b);
}

bool node_way_is_twin(const struct node_way *ways, size_t count, const struct record *record)
{
	for (size_t i = 0; i < count && ways[i].record != record; i++)
		if (say_the_same(ways[i].record, record, "node.name") &&
		    same_pair(ways[i].record, record))
			return true;
	return false;
}

static size_t count_different(const struct record *const *records, size_t count,
			      bool (*same)(const struct record *a, const struct record *b))
{
	size_t different = 0;

	for (size_t i = 0; i < count; i++) {
		size_t first = 0;

		while (!same(records[first], records[i]))
			first++;
		different += first == i;
	}
	return different;
}

bool node_ways_cross(const struct node_way *ways, size_t count, const char *target)
{
	cleanup(freep) const struct record **own = calloc(count + 1, sizeof(*own));
	size_t own_count = 0;
	size_t running = 0;
	size_t least = 2;
	size_t interfaces;

	for (size_t i = 0; own && i < count; i++) {
		if (strcmp(record_get(ways[i].record, "node.name"), target) != 0)
			continue;
		if (!can_be_said(node_way_name(ways[i].record)))
			return false;
		own[own_count++] = ways[i].record;
		running += ways[i].runs;
		if (is_link_local(ways[i].record))
			least = 1;
	}
	interfaces = count_different(own, own_count, same_way);
	return (running == 0 || running == own_count || interfaces == 1) && interfaces >= least &&
	       interfaces <= WAYS_MAX &&
	       count_different(own, own_count, same_pair) ==
		       interfaces * count_different(own, own_count, same_portal);
}
