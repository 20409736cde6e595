/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * rtnetlink queries for the interface and next hop through which the kernel reaches an address. A
 * route lookup does not block, even while another process reconfigures interfaces.
 */
#pragma once

#include <linux/rtnetlink.h>

#include "resolve.h"

/** An IPv4 or IPv6 address without its port. */
struct route_host {
	unsigned char family;
	unsigned char length;
	unsigned char bytes[16];
};

/** An rtnetlink request. route_transact() overwrites it with the reply. */
struct route_message {
	struct nlmsghdr header;
	union {
		struct rtmsg route;
		struct ndmsg neighbour;
		struct ifinfomsg link;
		struct nlmsgerr error;
		char bytes[1024];
	} body;
};

struct route {
	int interface;
	struct route_host hop; /* the destination itself if it is on-link */
};

struct route_host route_host_of(const union resolve_address *address);

/**
 * route_open - open an rtnetlink socket for the calls below. Returns -1 and sets errno on error.
 */
int route_open(void);

void route_add_host(struct route_message *message, unsigned short type,
		    const struct route_host *host);

/** route_transact - send @message and overwrite it with the single reply. Returns 0 or -errno. */
int route_transact(int fd, struct route_message *message);

/**
 * route_find - look up the route to @to. Returns false if there is none.
 * @interface: consider only routes through this interface; 0: any
 */
bool route_find(int fd, const struct route_host *to, int interface, struct route *out);

/**
 * route_find_altname - return the index of the interface with alternative name @name, or 0.
 *
 * Alternative names may be longer than IF_NAMESIZE. Only RTM_GETLINK can resolve them, and it
 * blocks while another process reconfigures interfaces.
 */
int route_find_altname(int fd, const char *name);

/** route_owner - return the index of the local interface that has @address, or 0. */
int route_owner(int fd, const struct route_host *address);
