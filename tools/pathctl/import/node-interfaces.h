/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Determines the outgoing interfaces of open-iscsi's logins, and whether a section of pathd.conf
 * can express the same bindings.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct record;

/** A node record and its relation to the running sessions. */
struct node_binding {
	const struct record *record;
	uint32_t disk_timeout_s; /* the longest SCSI timeout of the host's iSCSI disks; 0: it has none */
	bool in_use;             /* it is the best match for a kernel session to its portal */
	bool iface_matches;      /* that session also uses the record's iface */
};

/**
 * node_binding_name - return the interface of @record in the syntax of `pathctl login --from`, or
 * "" if it has none.
 */
const char *node_binding_name(const struct record *record);

/**
 * node_binding_resolve - if @record specifies its NIC by MAC address, add the interface name to it.
 */
void node_binding_resolve(const char *root, struct record *record);

/**
 * node_binding_is_duplicate - return whether an entry of @bindings before @record has the same
 * target, portal and interface.
 */
bool node_binding_is_duplicate(const struct node_binding *bindings, size_t count,
			       const struct record *record);

/**
 * node_bindings_are_full_mesh - return whether @target has a login from each of several interfaces
 * to each of its portals.
 * @bindings: the records to be imported, for all targets
 *
 * A full mesh is the only arrangement that `from` can express. Discovery creates records for all
 * pairs, including those that no network connects, so the result is false if only some of them have
 * a session. A single interface is enough if a portal is link-local, because routing cannot select
 * the interface then.
 */
bool node_bindings_are_full_mesh(const struct node_binding *bindings, size_t count,
				 const char *target);
