/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finding the network interface that a session uses, and the interfaces that it depends on. */
#pragma once

#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

struct json_object;

/** is_hardware_session - whether a Session or Path object belongs to iscsid or an offload HBA. */
bool is_hardware_session(struct json_object *row);

/** session_interface - get the outgoing interface of a Session object; "" if it is unknown. */
void session_interface(struct json_object *session, char name[IF_NAMESIZE]);

/**
 * interface_depends_on - find those of the interfaces @lowers whose failure brings @name down.
 * @count: at most 64; NULL entries are skipped
 *
 * An interface depends on itself, and a VLAN or bridge on the interfaces below it. A bond goes down
 * only if all of its members do. Returns a bit for each index of @lowers, or 0 if @name stays up.
 */
uint64_t interface_depends_on(const char *name, const char *const *lowers, size_t count);
