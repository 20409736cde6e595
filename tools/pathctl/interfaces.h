/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finding the network interface that a session uses, and the interfaces that it depends on. */
#pragma once

#include <net/if.h>
#include <stdbool.h>

struct json_object;

/** is_hardware_session - whether a Session or Path object belongs to iscsid or an offload HBA. */
bool is_hardware_session(struct json_object *row);

/** session_interface - get the outgoing interface of a Session object; "" if it is unknown. */
void session_interface(struct json_object *session, char name[IF_NAMESIZE]);

/**
 * interface_depends_on - whether interface @name goes down when interface @lower does.
 *
 * This is true for @lower itself and for a VLAN or bridge on top of it. A bond goes down only if
 * all of its members do.
 */
bool interface_depends_on(const char *name, const char *lower);
