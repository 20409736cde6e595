/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "interface.h"

#include <arpa/inet.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "pathd/cause.h"
#include "pathd/plane.h"
#include "util/shortage.h"
#include "util/text-file.h"
#include "route.h"

#define ROUTE_UP 0x1 /* RTF_UP and RTF_GATEWAY from linux/route.h, which conflicts with net/if.h */
#define ROUTE_GATEWAY 0x2
#define ROUTE_LOCAL 0x80000000 /* RTF_LOCAL: route to an address of this host */

static bool is_name(const char *from)
{
	const size_t length = strlen(from);

	return length > 0 && length < PLANE_INTERFACE_SIZE && !strpbrk(from, "/: \t\n") &&
	       strcmp(from, ".") != 0 && strcmp(from, "..") != 0;
}

int interface_check(const char *from, struct fault *fault)
{
	union resolve_address address;

	if (is_name(from) || resolve_numeric(from, 0, &address) == 0)
		return 0;
	return fault_set(fault, -EINVAL,
			 "'%s' is neither an interface name (1 to %d bytes) nor an IP address",
			 from, PLANE_INTERFACE_SIZE - 1);
}

/* Reject a member of a bond or bridge. It can send, but replies arrive on the master device. */
static int reject_member(const char *name, struct fault *fault)
{
	static const char *const member_dirs[] = { "bonding_slave", "brport" };
	char whole[256] = "";
	char path[64];

	for (size_t i = 0; i < 2; i++) {
		snprintf(path, sizeof(path), "/sys/class/net/%s/%s", name, member_dirs[i]);
		if (access(path, F_OK) < 0)
			continue;
		snprintf(path, sizeof(path), "/sys/class/net/%s/master", name);
		if (readlink(path, whole, sizeof(whole) - 1) < 0)
			return 0;
		return fault_set_cause(fault, CAUSE_INTERFACE_IS_MEMBER, -ENOTUNIQ,
				       "interface %s is a member of the bond or bridge %s", name,
				       strrchr(whole, '/') ? strrchr(whole, '/') + 1 : whole);
	}
	return 0;
}

/* Find the interface that has @address. */
static int find_owner(const char *from, const union resolve_address *address,
		      char name[IF_NAMESIZE], struct fault *fault)
{
	const struct route_host host = route_host_of(address);
	cleanup(closep) int fd = route_open();
	const int interface = fd < 0 ? 0 : route_owner(fd, &host);

	if (interface == 0 || !if_indextoname((unsigned int)interface, name))
		return fault_set_cause(fault, CAUSE_INTERFACE_NOT_FOUND, -ENODEV,
				       "no interface has the address %s", from);
	return 0;
}

/* A name that does not fit in IF_NAMESIZE can only be an alternative interface name. */
static int find_named(const char *from, char name[IF_NAMESIZE], struct fault *fault)
{
	cleanup(closep) int fd = -1;

	if (strlen(from) < IF_NAMESIZE) {
		strcpy(name, from);
		return 0;
	}
	fd = route_open();
	if (fd < 0 || !if_indextoname((unsigned int)route_find_altname(fd, from), name))
		return fault_set_cause(fault, CAUSE_INTERFACE_NOT_FOUND, -ENODEV,
				       "interface %s does not exist", from);
	return 0;
}

static int read_bound(int fd, char name[IF_NAMESIZE])
{
	socklen_t length = IF_NAMESIZE;

	name[0] = '\0';
	return getsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, &length);
}

int interface_bind(int fd, const char *from, struct fault *fault)
{
	union resolve_address address;
	char name[IF_NAMESIZE];

	if ((resolve_numeric(from, 0, &address) < 0 ? find_named(from, name, fault)
						    : find_owner(from, &address, name, fault)) < 0)
		return fault->code;
	if (setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, (socklen_t)strlen(name)) < 0) {
		if (errno == ENODEV)
			return fault_set_cause(fault, CAUSE_INTERFACE_NOT_FOUND, -ENODEV,
					       "interface %s does not exist", name);
		if (errno == EPERM)
			return fault_set(
				fault, -EPERM,
				"cannot bind to interface %s: requires Linux 5.7 or CAP_NET_RAW",
				name);
		return fault_set(fault, -errno, "cannot bind to interface %s: %s", name,
				 strerror(errno));
	}
	/* Read the primary name back, because @from may have been an alternative name. */
	return read_bound(fd, name) < 0 ? 0 : reject_member(name, fault);
}

int interface_bound(int fd)
{
	int interface = 0;
	socklen_t length = sizeof(interface);

	return getsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &interface, &length) < 0 ? 0
										     : interface;
}

int interface_find(const char *from, char name[IF_NAMESIZE], struct fault *fault)
{
	cleanup(closep) int fd = SHORTAGE_RETRY(-1, socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));

	if (fd < 0)
		return fault_set(fault, -errno, "cannot create a socket: %s", strerror(errno));
	if (interface_bind(fd, from, fault) < 0)
		return fault->code;
	return read_bound(fd, name) < 0
		       ? fault_set(fault, -errno, "cannot determine the interface of %s: %s", from,
				   strerror(errno))
		       : 0;
}

bool interface_find_mac(const char *root, const char *mac, char name[IF_NAMESIZE])
{
	cleanup(globfree) glob_t nics = { 0 };
	char path[PATH_MAX], address[64];
	bool found = false;

	snprintf(path, sizeof(path), "%s/sys/class/net/*", root);
	if (!*mac || glob(path, 0, NULL, &nics) != 0)
		return false;
	for (size_t i = 0; i < nics.gl_pathc; i++) {
		snprintf(path, sizeof(path), "%s/address", nics.gl_pathv[i]);
		text_file_line(AT_FDCWD, path, address, sizeof(address));
		if (strcasecmp(address, mac) != 0)
			continue;
		snprintf(path, sizeof(path), "%s/device", nics.gl_pathv[i]);
		if (!found || access(path, F_OK) == 0)
			snprintf(name, IF_NAMESIZE, "%s", basename(nics.gl_pathv[i]));
		if (access(path, F_OK) == 0)
			return true;
		found = true;
	}
	return found;
}

/* Unlike SIOCGIFADDR, SIOCGIFFLAGS does not wait for the RTNL lock. */
int interface_inspect(const char *from, const char *address, struct fault *fault)
{
	cleanup(closep) int fd = SHORTAGE_RETRY(-1, socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	struct ifreq request = { 0 };
	union resolve_address local;
	struct fault error = { 0 };

	if (interface_find(from, request.ifr_name, &error) == -ENODEV)
		return fault_set_cause(fault, CAUSE_INTERFACE_NOT_FOUND, -ENODEV, "not found");
	if (error.code < 0 || ioctl(fd, SIOCGIFFLAGS, &request) < 0)
		return 0;
	if (!(request.ifr_flags & IFF_UP))
		return fault_set_cause(fault, CAUSE_INTERFACE_DOWN, -ENETDOWN,
				       "administratively down");
	if (!(request.ifr_flags & IFF_RUNNING))
		return fault_set_cause(fault, CAUSE_NO_CARRIER, -ENETDOWN, "no carrier");
	if (resolve_numeric(address, 0, &local) == 0 &&
	    find_owner(address, &local, request.ifr_name, NULL) < 0)
		return fault_set_cause(fault, CAUSE_ADDRESS_REMOVED, -EADDRNOTAVAIL,
				       "no longer has the address %s", address);
	return 0;
}

bool interface_same(const char *a, const char *b)
{
	struct fault fault;
	char first[IF_NAMESIZE];
	char second[IF_NAMESIZE];

	return strcmp(a, b) == 0 ||
	       (interface_find(a, first, &fault) == 0 && interface_find(b, second, &fault) == 0 &&
		strcmp(first, second) == 0);
}

bool interface_same_or_unset(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || (*a && *b && interface_same(a, b));
}

unsigned int interface_index_to(const union resolve_address *to)
{
	const struct route_host host = route_host_of(to);
	cleanup(closep) int fd = route_open();
	struct route route;

	return fd >= 0 && route_find(fd, &host, 0, &route) ? (unsigned int)route.interface : 0;
}

void interface_to(const union resolve_address *to, char name[IF_NAMESIZE])
{
	if (!if_indextoname(interface_index_to(to), name))
		name[0] = '\0';
}

static bool read_peer(int fd, union resolve_address *peer)
{
	socklen_t length = sizeof(*peer);

	return getpeername(fd, &peer->any, &length) == 0 &&
	       (peer->any.sa_family == AF_INET || peer->any.sa_family == AF_INET6);
}

void interface_of(int fd, char name[IF_NAMESIZE])
{
	union resolve_address peer = { 0 };

	if (read_bound(fd, name) == 0 && name[0])
		return;
	if (read_peer(fd, &peer))
		interface_to(&peer, name);
}

unsigned int interface_index_of(int fd)
{
	const int bound = interface_bound(fd);
	union resolve_address peer = { 0 };

	if (bound > 0)
		return (unsigned int)bound;
	return read_peer(fd, &peer) ? interface_index_to(&peer) : 0;
}

/* ---- on-link routes ---- */

static bool prefix_matches(const uint8_t *net, unsigned int bits, const uint8_t *address)
{
	const unsigned int whole = bits / 8;

	return memcmp(net, address, whole) == 0 &&
	       (bits % 8 == 0 || (net[whole] ^ address[whole]) >> (8 - bits % 8) == 0);
}

/*
 * Fields of /proc/net/route: interface, network, gateway, flags, three ignored fields, mask.
 * Addresses are printed as native-endian 32-bit integers.
 */
static bool on_link4(const char *line, const struct sockaddr_in *to, char name[IF_NAMESIZE])
{
	unsigned int net, gateway, flags, mask;

	return sscanf(line, "%15s %8x %8x %4x %*s %*s %*s %8x", name, &net, &gateway, &flags,
		      &mask) == 5 &&
	       (flags & (ROUTE_UP | ROUTE_GATEWAY)) == ROUTE_UP && mask != 0 &&
	       (to->sin_addr.s_addr & mask) == net;
}

/*
 * Fields of /proc/net/ipv6_route: network, prefix length, source, prefix length, gateway, metric,
 * two counters, flags, interface.
 */
static bool on_link6(const char *line, const struct sockaddr_in6 *to, char name[IF_NAMESIZE])
{
	unsigned int bits, flags;
	struct in6_addr net;
	char digits[33];

	if (sscanf(line, "%32s %2x %*s %*s %*s %*s %*s %*s %8x %15s", digits, &bits, &flags,
		   name) != 4 ||
	    strlen(digits) != 32 || bits == 0 || bits > 128 ||
	    (flags & (ROUTE_UP | ROUTE_GATEWAY | ROUTE_LOCAL)) != ROUTE_UP ||
	    strcmp(name, "lo") == 0)
		return false;
	for (size_t i = 0; i < sizeof(net.s6_addr); i++)
		if (sscanf(digits + 2 * i, "%2hhx", &net.s6_addr[i]) != 1)
			return false;
	return prefix_matches(net.s6_addr, bits, to->sin6_addr.s6_addr);
}

bool interface_next(FILE *routes, const union resolve_address *to, char name[IF_NAMESIZE])
{
	char line[256];

	while (fgets(line, sizeof(line), routes))
		if (to->any.sa_family == AF_INET6 ? on_link6(line, &to->in6, name)
						  : on_link4(line, &to->in, name))
			return true;
	return false;
}

FILE *interface_open_routes(const union resolve_address *to)
{
	return fopen(to->any.sa_family == AF_INET6 ? "/proc/net/ipv6_route" : "/proc/net/route",
		     "re");
}

bool interface_is_on_link(const char *name, const union resolve_address *to)
{
	cleanup(fclosep) FILE *routes = interface_open_routes(to);
	char found[IF_NAMESIZE];

	while (routes && interface_next(routes, to, found))
		if (!*name || strcmp(found, name) == 0)
			return true;
	return false;
}
