/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Extends the manager fixture with LUNs that support persistent reservations. Each published table is
 * compared with the registrations that existed at a READ KEYS: ->unconfirmed is set if a path was
 * enabled too early.
 */
#pragma once

#include "../../dsm/sim-lun.h"
#include "manager-fixture.h"
#include "pathd/reservation-key.h"

#define FIXTURE_CLUSTER 0xaabbccccbbaa

/** Return the key of a node in the test cluster. The fixture's manager is node 1. */
static inline uint64_t fixture_node_key(uint16_t node)
{
	return reservation_key(FIXTURE_CLUSTER, node);
}

struct fixture_reserve {
	struct fixture *fixture;
	void (*close_plane)(struct plane *plane); /* the original fixture->ops.close */
	struct sim_lun luns[FIXTURE_LUNS];
	struct fixture_nexus {
		uint32_t login;     /* login handle of the simulated LUN */
		uint32_t nexus;     /* nexus number that ->login belongs to */
		uint32_t confirmed; /* last nexus that was registered during a READ KEYS */
	} nexuses[FIXTURE_LUNS][FIXTURE_SESSIONS];
	char initiator[ISCSI_NAME_SIZE];
	bool one_logical_unit;    /* all LUNs share the reservations of LUN 0 */
	bool hold;                /* hold PERSISTENT RESERVE OUT until fixture_reserve_resume() */
	bool hangs[FIXTURE_LUNS]; /* hold all reservation commands for that LUN */
	unsigned int held;        /* number of such commands waiting */
	unsigned int passes;      /* number of commands to execute despite ->hold */
	unsigned int changes;     /* PERSISTENT RESERVE OUT commands executed */
	unsigned int preempted[2 * FIXTURE_LUNS]; /* LUNs, in the order of the PREEMPTs */
	size_t preempt_count;
	unsigned int tables;  /* tables published to the data plane */
	bool unconfirmed;     /* a table enabled a path before its key was confirmed */
	bool stored_late;     /* a key was registered before the intent was on disk */
	struct list commands; /* executed in the next event loop iteration */
	struct sd_event_source *turn;
};

/** Create a fixture whose maps use reservations, as node 1 of FIXTURE_CLUSTER. All LUNs get @quirks. */
struct fixture_reserve *fixture_reserve_new(uint32_t quirks);
struct fixture_reserve *fixture_reserve_new_kernel(void);
void fixture_reserve_free(struct fixture_reserve *reserve);

/** Stop holding commands and execute the held ones. */
void fixture_reserve_resume(struct fixture_reserve *reserve);
/** Execute only the first held command. The remaining and later commands stay held. */
void fixture_reserve_pass_one(struct fixture_reserve *reserve);

/** Log another node in to @lun and register @key. Returns its login handle. */
uint32_t fixture_peer(struct fixture_reserve *reserve, unsigned int lun, uint64_t key);
