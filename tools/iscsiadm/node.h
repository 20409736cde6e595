/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Nodes: a target at one portal through one interface, each with a record. */
#pragma once

#include "adm.h"
#include "portal.h"
#include "record.h"

struct adm_sessions;

/** adm_node_portal - where a record leads. */
int adm_node_portal(const struct record *record, struct adm_portal *out);

/** adm_nodes_select - only those stay that the options name by -T, -p and -I. */
enum adm_status adm_nodes_select(const struct adm *adm, struct record_list *nodes);

/** What a new node is made of. */
struct adm_node_place {
	const char *target;
	const struct adm_portal *portal;
	const char *interface;          /* name of its record */
	const struct adm_portal *found; /* the portal that told of it; NULL: somebody named it */
};

/**
 * adm_node_fill - a record with the values of iscsid.conf, not written.
 *
 * Returns 0 and *out, or -ENOENT (no such interface), -EINVAL or -ENOMEM.
 */
int adm_node_fill(const struct adm *adm, const struct adm_node_place *place, struct record **out,
		  struct fault *fault);

/** adm_node_make - the same, written in the place of one that is there. */
int adm_node_make(const struct adm *adm, const struct adm_node_place *place, struct record **out,
		  struct fault *fault);

/** adm_node_is_kept - has @place a record, with any tag, whose login pathd makes at each start? */
bool adm_node_is_kept(const struct adm *adm, const struct adm_node_place *place);

/** adm_nodes_are_used - is one of @sessions that of one of @nodes? */
bool adm_nodes_are_used(const struct adm_sessions *sessions, const struct record_list *nodes);

/** adm_nodes_delete - their records, and what pathd keeps for the next start. */
enum adm_status adm_nodes_delete(const struct adm *adm, const struct record_list *nodes);

/** adm_nodes_forget - the same without a word, and those that have a session stay. */
void adm_nodes_forget(const struct adm *adm, const struct record_list *nodes);

/** A target's and a portal's line is printed once for neighbours. Zeroed before the first. */
struct adm_tree {
	char target[256];
	char portal[ADM_ADDRESS_SIZE + 32];
};

void adm_tree_print(const struct adm *adm, struct adm_tree *tree, const char *target,
		    const struct adm_portal *portal, const char *interface);

/** adm_node_print_flat - ADDRESS:PORT,TAG TARGET */
void adm_node_print_flat(const struct adm *adm, const char *target,
			 const struct adm_portal *portal);

/** adm_record_print - all keys; secrets only with -S. */
enum adm_status adm_record_print(const struct adm *adm, const struct record *record);

/** adm_record_update - what -n and -v say, all or nothing, in memory. */
enum adm_status adm_record_update(const struct adm *adm, struct record *record);
