/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The manager's rig with units that have persistent reservations. Each published table is compared
 * with what the units were seen to have: ->unconfirmed tells of a path that came too early.
 */
#pragma once

#include "../dsm/sim-unit.h"
#include "manager-rig.h"
#include "pathd/reservation-key.h"

#define RIG_CLUSTER 0xaabbccccbbaa

/** Key of a node of our cluster; the rig's manager is node 1. */
static inline uint64_t rig_node_key(uint16_t node)
{
	return reservation_key(RIG_CLUSTER, node);
}

struct rig_reserve {
	struct rig *rig;
	struct sim_unit units[RIG_LUNS];
	struct rig_nexus {
		uint32_t login;     /* of the simulated unit */
		uint32_t nexus;     /* that has it */
		uint32_t confirmed; /* nexus on which our key was there when keys were read */
	} nexuses[RIG_LUNS][RIG_SESSIONS];
	char initiator[ISCSI_NAME_SIZE];
	bool one_logical_unit; /* all LUNs share the reservations of LUN 0 */
	bool hold;             /* PERSISTENT RESERVE OUT waits until rig_reserve_go_on() */
	unsigned int held;     /* of these commands are waiting */
	unsigned int passes;   /* so many go on nevertheless */
	unsigned int changes;  /* PERSISTENT RESERVE OUT that were executed */
	unsigned int preempted[2 * RIG_LUNS]; /* LUNs, in the order of the PREEMPTs */
	size_t preempt_count;
	unsigned int tables;   /* told to the plane */
	bool unconfirmed;      /* a table named a path whose key was not confirmed on its nexus */
	bool stored_late;      /* a key was registered before the intent was on disk */
	struct list commands;  /* executed one turn later */
	struct sd_event_source *turn;
};

/** A rig whose maps are protected: node 1 of RIG_CLUSTER. @quirks: of all units. */
struct rig_reserve *rig_reserve_new(uint32_t quirks);
void rig_reserve_free(struct rig_reserve *reserve);

/** What is held is executed now. */
void rig_reserve_go_on(struct rig_reserve *reserve);
/** Only the first; the others, and all that follow, are held. */
void rig_reserve_pass_one(struct rig_reserve *reserve);

/** Another node logs in to a unit and registers; returns its login. */
uint32_t rig_peer(struct rig_reserve *reserve, unsigned int lun, uint64_t key);
