/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Extends the manager fixture with LUNs that support persistent reservations. Each published table is
 * compared with the registrations: ->unconfirmed is set if a path was enabled too early.
 */
#pragma once

#include "unit/dsm/pr/sim-lun.h"
#include "unit/pathd/manager/manager-fixture.h"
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
		uint32_t confirmed; /* last nexus that had a key after one of its commands */
	} nexuses[FIXTURE_LUNS][FIXTURE_SESSIONS];
	char initiator[ISCSI_NAME_SIZE];
	bool hold;            /* hold PERSISTENT RESERVE OUT until fixture_reserve_resume() */
	bool unmapped;        /* fail reservation commands with LOGICAL UNIT NOT SUPPORTED */
	uint32_t substitutes; /* bit N: session N reaches an empty, write-protected LUN, as on LIO */
	unsigned int held;    /* number of such commands waiting */
	unsigned int changes; /* PERSISTENT RESERVE OUT commands executed */
	bool unconfirmed;     /* a table enabled a path before its key was confirmed */
	bool was_blocked;     /* a table failed all I/O */
	bool stored_late;     /* a key was registered before its record was on disk */
	struct list commands; /* executed in the next event loop iteration */
	struct sd_event_source *turn;
};

/** Extend @fixture, and make its manager node 1 of FIXTURE_CLUSTER. The result owns @fixture. */
struct fixture_reserve *fixture_reserve_new(struct fixture *fixture);
void fixture_reserve_free(struct fixture_reserve *reserve);

/** Stop holding commands and execute the held ones. */
void fixture_reserve_resume(struct fixture_reserve *reserve);

/** Log another node in to @lun and register @key. Returns its login handle. */
uint32_t fixture_peer(struct fixture_reserve *reserve, unsigned int lun, uint64_t key);
