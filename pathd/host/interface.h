/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Selects and reports the outgoing network interface of a connection. The user specifies an
 * interface by name or by one of its addresses, and an address can move to another interface.
 *
 * These functions avoid listing the kernel's interfaces, which blocks while an interface is being
 * reconfigured. They also avoid if_nametoindex(3), which makes the kernel try to load a module if
 * the name is unknown. Only an alternative name that does not fit in IF_NAMESIZE can block; see
 * route_find_altname().
 */
#pragma once

#include <net/if.h>
#include <stddef.h>
#include <stdio.h>

#include "resolve.h"

struct fault;

/**
 * interface_check - check that @from is a valid interface name or a numeric address.
 *
 * Returns 0, or -EINVAL in @fault.
 */
int interface_check(const char *from, struct fault *fault);

/**
 * interface_find - resolve @from to the current name of its interface.
 * @name: IF_NAMESIZE bytes; unchanged on failure
 *
 * Returns 0, or in @fault: -ENODEV if the interface does not exist; -ENOTUNIQ if it is a member of
 * a bond or bridge, which holds the addresses; or the error of a socket call.
 */
int interface_find(const char *from, char name[IF_NAMESIZE], struct fault *fault);

/**
 * interface_find_mac - find the interface with the MAC address @mac in the sysfs below @root.
 * @name: IF_NAMESIZE bytes; unchanged on failure
 *
 * A physical NIC takes precedence, because VLANs and bonds share its address. Returns false if no
 * interface has the address.
 */
bool interface_find_mac(const char *root, const char *mac, char name[IF_NAMESIZE]);

/**
 * interface_bind - bind a new socket to interface @from, overriding the routing table.
 *
 * Returns 0, or in @fault -ENODEV if the interface does not exist, -ENOTUNIQ if it is a member of a
 * bond or bridge, or the error of a socket call. That can be -EPERM: before Linux 5.7,
 * SO_BINDTODEVICE requires CAP_NET_RAW.
 */
int interface_bind(int fd, const char *from, struct fault *fault);

/**
 * interface_inspect - check that interface @from can carry traffic.
 * @address: a numeric address that this host is expected to have; "": none
 *
 * Returns 0 if nothing is known to be wrong. Otherwise it returns an error with a cause, whose text
 * omits the interface's name.
 */
int interface_inspect(const char *from, const char *address, struct fault *fault);

/** interface_bound - return the index of the interface that a socket is bound to, or 0. */
int interface_bound(int fd);

/** interface_same - return whether @a and @b currently refer to the same interface. */
bool interface_same(const char *a, const char *b);

/**
 * interface_same_or_unset - return whether @a and @b currently refer to the same interface. "" (no
 * interface) matches only "".
 */
bool interface_same_or_unset(const char *a, const char *b);

/** interface_to - get the interface through which the kernel routes to @to; "" if no route. */
void interface_to(const union resolve_address *to, char name[IF_NAMESIZE]);

/** interface_index_to - return the index of the interface that routes to @to; 0 if no route. */
unsigned int interface_index_to(const union resolve_address *to);

/** interface_of - get the outgoing interface of a connected socket; "" if unknown. */
void interface_of(int fd, char name[IF_NAMESIZE]);

/** interface_index_of - return the index of a connected socket's outgoing interface, or 0. */
unsigned int interface_index_of(int fd);

/** interface_open_routes - open the routing table for interface_next(). Returns NULL on error. */
FILE *interface_open_routes(const union resolve_address *to);

/** interface_is_on_link - return whether @name reaches @to without a gateway; "": any interface. */
bool interface_is_on_link(const char *name, const union resolve_address *to);

/**
 * interface_next - find the next interface that reaches @to directly, without a gateway.
 * @routes: /proc/net/route, or /proc/net/ipv6_route for an IPv6 address; read from its current
 *   position
 *
 * Returns false if there are no more.
 */
bool interface_next(FILE *routes, const union resolve_address *to, char name[IF_NAMESIZE]);
