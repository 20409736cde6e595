/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Node records. As in open-iscsi, a node is a target at one portal through one iface. */
#pragma once

#include "adm.h"
#include "portal.h"
#include "lib/open-iscsi/record.h"

struct adm_session_item;
struct adm_sessions;

/** adm_node_portal - get the portal of a node record. Returns -EINVAL if it has no address. */
int adm_node_portal(const struct record *record, struct adm_portal *out);

/** adm_nodes_select - drop the entries of @nodes that do not match the options -T, -p and -I. */
enum adm_status adm_nodes_select(const struct adm *adm, struct record_list *nodes);

/** The values that identify a new node. */
struct adm_node_spec {
	const char *target;
	const struct adm_portal *portal;
	const char *interface;                     /* name of the iface record */
	const struct adm_portal *discovery_portal; /* NULL if the node was added manually */
};

/**
 * adm_node_fill - create a node record in memory, with the defaults from iscsid.conf.
 *
 * Returns 0 and sets *out, or -ENOENT (no such iface), -EINVAL, -ENOMEM, or the error from reading
 * iscsid.conf or the iface records.
 */
int adm_node_fill(const struct adm *adm, const struct adm_node_spec *spec, struct record **out,
		  struct fault *fault);

/**
 * adm_node_create - create a node record with the defaults from iscsid.conf, and save it. It
 * replaces an existing record.
 *
 * Returns 0 and sets *out, or -ENOENT (no such iface), -EINVAL, -ENOMEM, or the error from reading
 * or writing a file.
 */
int adm_node_create(const struct adm *adm, const struct adm_node_spec *spec, struct record **out,
		    struct fault *fault);

/** adm_node_is_persistent - whether a record for @spec, with any tag, has a persistent login. */
bool adm_node_is_persistent(const struct adm *adm, const struct adm_node_spec *spec);

/** adm_node_of_session - return the record in @nodes to which @item belongs, or NULL. */
const struct record *adm_node_of_session(const struct adm_session_item *item,
					 const struct record_list *nodes);

/** adm_nodes_are_used - whether any of @sessions belongs to one of @nodes. */
bool adm_nodes_are_used(const struct adm_sessions *sessions, const struct record_list *nodes);

/**
 * adm_nodes_delete - delete the records and their persistent logins. A node with a session fails.
 */
enum adm_status adm_nodes_delete(const struct adm *adm, const struct record_list *nodes);

/**
 * adm_nodes_delete_unused - delete the records and their persistent logins, except for nodes with a
 * session. Reports no errors.
 */
void adm_nodes_delete_unused(const struct adm *adm, const struct record_list *nodes);

/**
 * The target and portal that adm_tree_print() printed last, so that consecutive nodes share these
 * lines. Zero it before the first call.
 */
struct adm_tree {
	char target[256];
	char portal[ADM_ADDRESS_SIZE + 32];
};

void adm_tree_print(const struct adm *adm, struct adm_tree *tree, const char *target,
		    const struct adm_portal *portal, const char *interface);

/** adm_node_print_flat - print the line "ADDRESS:PORT,TAG TARGET". */
void adm_node_print_flat(const struct adm *adm, const char *target,
			 const struct adm_portal *portal);

/** adm_record_print - print all keys of a record. Secrets are masked unless -S was given. */
enum adm_status adm_record_print(const struct adm *adm, const struct record *record);

/**
 * adm_record_update - apply the -n and -v pairs to @record in memory.
 *
 * Stops at the first invalid pair. The caller must then not save the partly updated record.
 */
enum adm_status adm_record_update(const struct adm *adm, struct record *record);

/** adm_record_warn - print a warning for each changed setting that pathd cannot honour. */
void adm_record_warn(const struct adm *adm, const struct record *record);
