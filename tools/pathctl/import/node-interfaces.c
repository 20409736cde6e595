/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-interfaces.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "host/interface.h"
#include "lib/open-iscsi/record.h"

#define FROM_LINES_MAX 16 /* maximum of `from` lines per login: pathd.conf(5) */

const char *node_binding_name(const struct record *record)
{
	const char *name = record_get(record, "iface.net_ifacename");

	return name[0] ? name : record_get(record, "iface.ipaddress");
}

void node_binding_resolve(const char *root, struct record *record)
{
	char name[IF_NAMESIZE];

	if (!record_get(record, "iface.net_ifacename")[0] &&
	    interface_find_mac(root, record_get(record, "iface.hwaddress"), name))
		record_set(record, "iface.net_ifacename", name, NULL);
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
static bool is_valid_from(const char *interface)
{
	struct in6_addr address;

	return inet_pton(AF_INET6, interface, &address) == 1 ||
	       (interface[0] && interface[0] != '.' && strlen(interface) < IF_NAMESIZE &&
		!strpbrk(interface, "/:; \t") && strcmp(interface, "all") != 0 &&
		strcmp(interface, "default") != 0);
}

static bool same_value(const struct record *a, const struct record *b, const char *key)
{
	return strcmp(record_get(a, key), record_get(b, key)) == 0;
}

static bool same_portal(const struct record *a, const struct record *b)
{
	return same_value(a, b, "node.conn[0].address") && same_value(a, b, "node.conn[0].port");
}

static bool same_interface(const struct record *a, const struct record *b)
{
	return strcmp(node_binding_name(a), node_binding_name(b)) == 0;
}

static bool same_pair(const struct record *a, const struct record *b)
{
	return same_portal(a, b) && same_interface(a, b);
}

bool node_binding_is_duplicate(const struct node_binding *bindings, size_t count,
			       const struct record *record)
{
	for (size_t i = 0; i < count && bindings[i].record != record; i++)
		if (same_value(bindings[i].record, record, "node.name") &&
		    same_pair(bindings[i].record, record))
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

bool node_bindings_are_full_mesh(const struct node_binding *bindings, size_t count,
				 const char *target)
{
	cleanup(freep) const struct record **own = calloc(count + 1, sizeof(*own));
	size_t own_count = 0;
	size_t running = 0;
	size_t min_interfaces = 2;
	size_t interfaces;

	for (size_t i = 0; own && i < count; i++) {
		if (strcmp(record_get(bindings[i].record, "node.name"), target) != 0)
			continue;
		if (!is_valid_from(node_binding_name(bindings[i].record)))
			return false;
		own[own_count++] = bindings[i].record;
		running += bindings[i].iface_matches;
		if (is_link_local(bindings[i].record))
			min_interfaces = 1;
	}
	interfaces = count_different(own, own_count, same_interface);
	return (running == 0 || running == own_count || interfaces == 1) &&
	       interfaces >= min_interfaces && interfaces <= FROM_LINES_MAX &&
	       count_different(own, own_count, same_pair) ==
		       interfaces * count_different(own, own_count, same_portal);
}
