/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks of the network: paths that share one NIC, interfaces in the same subnet that receive each
 * other's packets, and MTU mismatches.
 */
#include <json-c/json.h>
#include <net/if.h>
#include <string.h>
#include <time.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "pathctl/cli/context.h"
#include "doctor.h"
#include "lib/call.h"
#include "lib/json.h"

#define DEPTH_MAX 4       /* a VLAN on a bridge on a VLAN of a bond */
#define ROUTE_GATEWAY 0x2 /* RTF_GATEWAY in linux/route.h */
#define PINGS_MAX 32      /* concurrent; a quarter of the connections that the daemon accepts */

/* ---- the NICs underneath an interface ---- */

/* Bridge ports of virtual machines are not backed by a NIC. */
static bool has_nic(const struct doctor *doctor, const char *name)
{
	return machine_has(doctor, "/sys/class/net/%s/device", name) ||
	       files_count(files_find("%s/sys/class/net/%s/lower_*", doctor->root, name)) > 0;
}

/*
 * Finds the single NIC that @interface depends on. A VLAN fails with its NIC, but a bond fails only
 * if all of its NICs do. Returns false if there are several.
 */
static bool find_nic(struct doctor *doctor, const char *interface, char nic[IF_NAMESIZE])
{
	char lower[IF_NAMESIZE];
	size_t count = 1;

	snprintf(nic, IF_NAMESIZE, "%s", interface);
	for (size_t depth = 0; depth < DEPTH_MAX && count == 1; depth++) {
		count = 0;
		files_each(link, files_find("%s/sys/class/net/%s/lower_*", doctor->root, nic)) {
			const char *name = basename(link) + strlen("lower_");

			if (has_nic(doctor, name) && count++ == 0)
				snprintf(lower, sizeof(lower), "%s", name);
		}
		if (count == 1)
			strcpy(nic, lower);
	}
	return count == 0;
}

/* ---- maps that depend on one NIC ---- */

/*
 * Scans the paths of one map, which are adjacent in the list, starting at @first. Returns their
 * number. Sets @nic to the NIC that all of them use, or to "" if there is no common one.
 */
static size_t find_common_nic(struct doctor *doctor, size_t first, char nic[IF_NAMESIZE])
{
	const char *map = text_of(element_of(doctor->paths, "paths", first), "map");
	const size_t all = length_of(doctor->paths, "paths");
	char other[IF_NAMESIZE];
	size_t count = 0;

	for (; first + count < all; count++) {
		struct json_object *path = element_of(doctor->paths, "paths", first + count);
		const char *interface = text_of(path, "interface");

		if (strcmp(text_of(path, "map"), map) != 0)
			break;
		if (!*interface || !find_nic(doctor, interface, other) ||
		    (count > 0 && strcmp(nic, other) != 0))
			other[0] = '\0';
		strcpy(nic, other);
	}
	return count;
}

static void check_nic_redundancy(struct doctor *doctor)
{
	const bool has_other_nics =
		files_count(files_find("%s/sys/class/net/*/device", doctor->root)) > 1;
	const size_t all = length_of(doctor->paths, "paths");
	char nic[IF_NAMESIZE] = "";
	char single[IF_NAMESIZE] = "";
	char maps[300] = "";
	size_t count;

	for (size_t i = 0; i < all; i += count) {
		const char *map = text_of(element_of(doctor->paths, "paths", i), "map");

		count = find_common_nic(doctor, i, nic);
		if (count < 2 || !*map || !*nic || strcmp(nic, "lo") == 0 ||
		    (*single && strcmp(single, nic) != 0))
			continue;
		strcpy(single, nic);
		list_add(maps, sizeof(maps), map);
	}
	if (*maps)
		add_finding(
			doctor, has_other_nics ? LEVEL_WARNING : LEVEL_NOTE, single,
			has_other_nics
				? "`pathctl login TARGET --from all` uses every interface that is in "
				  "the same subnet as a portal"
				: NULL,
			"this NIC%s is a single point of failure, because all paths of these maps "
			"use it: %s",
			has_other_nics ? "" : " (the host's only NIC)", maps);
}

/* ---- several interfaces in one subnet ---- */

struct link {
	char name[IF_NAMESIZE];
	unsigned int net;
	unsigned int mask;
};

static bool read_link(FILE *routes, struct link *link)
{
	unsigned int gateway, flags;
	char line[256];

	while (fgets(line, sizeof(line), routes))
		if (sscanf(line, "%15s %8x %8x %4x %*s %*s %*s %8x", link->name, &link->net,
			   &gateway, &flags, &link->mask) == 5 &&
		    !(flags & ROUTE_GATEWAY) && link->mask != 0)
			return true;
	return false;
}

/* Finds another interface that is in one of the subnets of @interface. */
static bool find_same_subnet(const struct doctor *doctor, const char *interface,
			     char other[IF_NAMESIZE])
{
	FILE *own = machine_open(doctor, "/proc/net/route");
	struct link link;
	struct link next;
	bool matched = false;

	while (own && !matched && read_link(own, &link)) {
		FILE *all = strcmp(link.name, interface) == 0
				    ? machine_open(doctor, "/proc/net/route")
				    : NULL;

		while (all && !matched && read_link(all, &next))
			matched = next.net == link.net && next.mask == link.mask &&
				  strcmp(next.name, interface) != 0;
		if (all)
			fclose(all);
	}
	if (own)
		fclose(own);
	if (matched)
		strcpy(other, next.name);
	return matched;
}

/* The kernel applies the larger of the "all" value and the per-interface value. */
static int64_t read_ipv4_sysctl(const struct doctor *doctor, const char *interface,
				const char *name)
{
	const int64_t all =
		file_number(file_line("%s/proc/sys/net/ipv4/conf/all/%s", doctor->root, name), 0);
	const int64_t own = file_number(file_line("%s/proc/sys/net/ipv4/conf/%s/%s", doctor->root,
						  interface, name),
					0);

	return all > own ? all : own;
}

static void check_interface(struct doctor *doctor, const char *interface)
{
	char other[IF_NAMESIZE];
	char remedy[160];

	if (!find_same_subnet(doctor, interface, other))
		return;
	if (read_ipv4_sysctl(doctor, other, "arp_ignore") == 0)
		add_finding(
			doctor, LEVEL_WARNING, interface,
			"run `sysctl -w net.ipv4.conf.all.arp_ignore=1`, and add the setting to "
			"/etc/sysctl.d",
			"%s is in the same subnet and also replies to ARP requests for this "
			"interface's address; packets that arrive there do not reach sessions bound "
			"to %s",
			other, interface);
	if (read_ipv4_sysctl(doctor, interface, "rp_filter") != 1)
		return;
	snprintf(remedy, sizeof(remedy),
		 "run `sysctl -w net/ipv4/conf/%s/rp_filter=2`, and add the setting to "
		 "/etc/sysctl.d",
		 interface);
	add_finding(doctor, LEVEL_WARNING, interface, remedy,
		    "%s is in the same subnet, and strict rp_filter drops incoming packets whose "
		    "replies would be routed through that interface",
		    other);
}

/* These settings only affect sessions that are bound to an interface. */
static void check_subnets(struct doctor *doctor)
{
	const size_t count = length_of(doctor->sessions, "sessions");
	char seen[400] = " ";

	for (size_t i = 0; i < count; i++) {
		struct json_object *session = element_of(doctor->sessions, "sessions", i);
		const char *interface = text_of(session, "interface");
		char word[IF_NAMESIZE + 2];

		if (!*text_of(session, "from"))
			continue;
		if (!*interface)
			interface = text_of(session, "from");
		snprintf(word, sizeof(word), " %.15s ", interface);
		if (strstr(seen, word) || strlen(seen) + sizeof(word) > sizeof(seen))
			continue;
		strcat(seen, word + 1);
		check_interface(doctor, interface);
	}
}

/* ---- MTU ---- */

/* Skips sessions without a connection, because a ping of a dead portal takes long. */
static bool has_remote_peer(struct json_object *session)
{
	return *text_of(session, "address") && strcmp(text_of(session, "interface"), "lo") != 0;
}

static bool is_first_on_route(const struct doctor *doctor, size_t index)
{
	struct json_object *session = element_of(doctor->sessions, "sessions", index);

	for (size_t i = 0; i < index; i++) {
		struct json_object *other = element_of(doctor->sessions, "sessions", i);

		if (strcmp(text_of(other, "address"), text_of(session, "address")) == 0 &&
		    strcmp(text_of(other, "from"), text_of(session, "from")) == 0)
			return false;
	}
	return true;
}

/* A PingPortal call. */
struct ping {
	struct json_object *session;
	struct pathd_call call;
};

static struct ping start_ping(const struct context *context, struct json_object *session)
{
	struct json_object *parameters = json_object_new_object();
	struct ping ping = { .session = session };

	json_add_text(parameters, "portal", text_of(session, "address"));
	if (*text_of(session, "from"))
		json_add_text(parameters, "from", text_of(session, "from"));
	pathd_call_start(&ping.call, context->socket_path, "PingPortal", parameters,
			 (int)context->timeout_s * 1000);
	return ping;
}

static int64_t now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void finish_pings(struct doctor *doctor, struct ping *pings, size_t count)
{
	const int64_t deadline_ms = now_ms() + (int64_t)doctor->context->timeout_s * 1000;

	for (struct ping *ping = pings; ping < pings + count; ping++) {
		const int64_t left_ms = deadline_ms - now_ms();

		pathd_call_finish(&ping->call, (int)MAX_OF(left_ms, 0));
		if (has(ping->call.reply, "lost_segment_bytes"))
			add_finding(
				doctor, LEVEL_PROBLEM, text_of(ping->session, "address"),
				"set the same MTU on this host, the target and every switch port "
				"between them",
				"MTU mismatch: TCP segments of %lld bytes from %s do not reach this portal",
				(long long)number_of(ping->call.reply, "lost_segment_bytes"),
				text_of(ping->session, "interface"));
		pathd_call_free(&ping->call);
	}
}

/* The pings run concurrently, because each one over a failing connection waits for a timeout. */
static void check_mtu(struct doctor *doctor)
{
	const size_t count = is_live_host(doctor) ? length_of(doctor->sessions, "sessions") : 0;
	struct ping pings[PINGS_MAX];
	size_t started = 0;

	for (size_t i = 0; i < count; i++) {
		struct json_object *session = element_of(doctor->sessions, "sessions", i);

		if (!has_remote_peer(session) || !is_first_on_route(doctor, i))
			continue;
		pings[started++] = start_ping(doctor->context, session);
		if (started == PINGS_MAX) {
			finish_pings(doctor, pings, started);
			started = 0;
		}
	}
	finish_pings(doctor, pings, started);
}

const struct check network_checks[] = {
	{ check_nic_redundancy },
	{ check_subnets },
	{ check_mtu },
	{ 0 },
};
