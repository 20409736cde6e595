/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Check the simulated LUN against the tables of SPC-4 and the observed behaviour of tgt and LIO. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "sim-lun.h"

/* Node A has two paths, B and C have one each. */
enum nexus { A1, A2, B1, C1, NEXUSES };
static const struct sim_port ports[NEXUSES] = {
	[A1] = { "iqn.a", 0x800000000001, 1 },
	[A2] = { "iqn.a", 0x800000000001, 2 },
	[B1] = { "iqn.b", 0x800000000001, 1 },
	[C1] = { "iqn.c", 0x800000000001, 1 },
};

enum keys { KA = 0xa, KA2 = 0xa2, KB = 0xb, KC = 0xc };

/* Expected result of a step. Other values are sense key, ASC and ASCQ. */
#define GOOD 0
#define CONFLICT SIM_CONFLICT
#define NO_RESPONSE SIM_NO_RESPONSE

enum operation {
	END,
	REGISTER, /* nexus, 0, key, new key */
	IGNORE,   /* REGISTER AND IGNORE EXISTING KEY */
	RESERVE,  /* nexus, type, key */
	RELEASE,
	CLEAR,
	PREEMPT, /* nexus, type, key, key to preempt */
	PREEMPT_ABORT,
	READ,
	WRITE,
	COMMIT, /* GOOD if an accepted write reaches the medium */
	READY,  /* TEST UNIT READY */
	RELOGIN,
	RESET, /* LOGICAL UNIT RESET */
	POWER, /* power cycle; all nexuses log in again */
};

struct step {
	enum operation operation;
	enum nexus nexus;
	uint8_t type;
	uint64_t key, service_key;
	uint32_t expected;
};

struct row {
	const char *name;
	uint32_t quirks;
	struct step steps[10];
	/* Expected final state: */
	uint32_t generation;
	uint8_t type;
	uint64_t holder;  /* holder's key; 0: none, or all registrants */
	uint64_t keys[4]; /* in the order of registration */
};

static const struct row rows[] = {
	/* "Register behaviors for a REGISTER service action" */
	{ "REGISTER with a key from an unregistered nexus returns RESERVATION CONFLICT",
	  0,
	  { { REGISTER, A1, 0, KA, KA, CONFLICT } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "REGISTER of key 0 from an unregistered nexus is a no-op",
	  0,
	  { { REGISTER, A1, 0, 0, 0, GOOD } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "REGISTER registers an unregistered nexus",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "REGISTER AND IGNORE of key 0 from an unregistered nexus is a no-op",
	  0,
	  { { IGNORE, A1, 0, 9, 0, GOOD } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "REGISTER AND IGNORE registers an unregistered nexus",
	  0,
	  { { IGNORE, A1, 0, 9, KA, GOOD } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "REGISTER from a registered nexus requires its current key",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A1, 0, 0, KA, CONFLICT },
	    { REGISTER, A1, 0, KB, 0, CONFLICT } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "REGISTER of key 0 unregisters",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { REGISTER, A1, 0, KA, 0, GOOD } },
	  2,
	  0,
	  0,
	  { 0 } },
	{ "REGISTER changes the key, also of the reservation holder",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { REGISTER, A1, 0, KA, KA2, GOOD } },
	  2,
	  5,
	  KA2,
	  { KA2 } },
	{ "REGISTER AND IGNORE changes the key",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { IGNORE, A1, 0, 0, KB, GOOD } },
	  2,
	  0,
	  0,
	  { KB } },
	{ "REGISTER AND IGNORE of key 0 unregisters",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { IGNORE, A1, 0, 0, 0, GOOD } },
	  2,
	  0,
	  0,
	  { 0 } },
	{ "each nexus has a separate registration",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, KA, KA, CONFLICT },
	    { REGISTER, A2, 0, 0, KA, GOOD } },
	  2,
	  0,
	  0,
	  { KA, KA } },

	/* "Unregistering", for the reservation holder */
	{ "exclusive reservation is released without a unit attention when its holder unregisters",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 1, KA, 0, GOOD },
	    { REGISTER, A1, 0, KA, 0, GOOD },
	    { READY, B1, 0, 0, 0, GOOD } },
	  3,
	  0,
	  0,
	  { KB } },
	{ "registrants get a unit attention when the holder unregisters",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { REGISTER, A1, 0, KA, 0, GOOD },
	    { READY, B1, 0, 0, 0, 0x62a04 },
	    { READY, B1, 0, 0, 0, GOOD } },
	  3,
	  0,
	  0,
	  { KB } },
	{ "all registrants reservation persists while one registrant remains",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { REGISTER, A1, 0, KA, 0, GOOD },
	    { READY, B1, 0, 0, 0, GOOD } },
	  3,
	  7,
	  0,
	  { KB } },
	{ "all registrants reservation is released when the last registrant unregisters",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { REGISTER, A1, 0, KA, 0, GOOD } },
	  2,
	  0,
	  0,
	  { 0 } },

	/* "Reserving" */
	{ "RESERVE from an unregistered nexus returns RESERVATION CONFLICT",
	  0,
	  { { RESERVE, A1, 5, KA, 0, CONFLICT } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "RESERVE with a wrong key returns RESERVATION CONFLICT",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { RESERVE, A1, 5, KB, 0, CONFLICT } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "RESERVE with an obsolete type returns ILLEGAL REQUEST",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { RESERVE, A1, 2, KA, 0, 0x52400 } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "holder can repeat RESERVE only with the same type",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RESERVE, A1, 6, KA, 0, CONFLICT } },
	  1,
	  5,
	  KA,
	  { KA } },
	{ "another nexus with the holder's key is not the holder",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RESERVE, A2, 5, KA, 0, CONFLICT } },
	  2,
	  5,
	  KA,
	  { KA, KA } },
	{ "any registrant can repeat an all registrants RESERVE",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { RESERVE, B1, 7, KB, 0, GOOD },
	    { RESERVE, B1, 8, KB, 0, CONFLICT } },
	  2,
	  7,
	  0,
	  { KA, KB } },

	/* "Releasing" */
	{ "RELEASE by the holder raises a unit attention for registrants",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELEASE, A1, 5, KA, 0, GOOD },
	    { READY, A1, 0, 0, 0, GOOD },
	    { READY, B1, 0, 0, 0, 0x62a04 } },
	  2,
	  0,
	  0,
	  { KA, KB } },
	{ "RELEASE by a non-holder is a no-op",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELEASE, A2, 5, KA, 0, GOOD } },
	  2,
	  5,
	  KA,
	  { KA, KA } },
	{ "any registrant can release an all registrants reservation",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { RELEASE, B1, 7, KB, 0, GOOD } },
	  2,
	  0,
	  0,
	  { KA, KB } },
	{ "RELEASE with a wrong type fails",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELEASE, A1, 6, KA, 0, 0x52604 } },
	  1,
	  5,
	  KA,
	  { KA } },
	{ "RELEASE from an unregistered nexus fails",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELEASE, B1, 5, KA, 0, CONFLICT } },
	  1,
	  5,
	  KA,
	  { KA } },

	/* "Clearing" */
	{ "CLEAR removes all registrations and raises unit attentions",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { CLEAR, B1, 0, KB, 0, GOOD },
	    { READY, B1, 0, 0, 0, GOOD },
	    { READY, A1, 0, 0, 0, 0x62a03 },
	    { READY, A1, 0, 0, 0, GOOD } },
	  3,
	  0,
	  0,
	  { 0 } },
	{ "CLEAR from an unregistered nexus returns RESERVATION CONFLICT",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { CLEAR, B1, 0, KA, 0, CONFLICT } },
	  1,
	  0,
	  0,
	  { KA } },

	/* "Preempting" */
	{ "PREEMPT from an unregistered nexus returns RESERVATION CONFLICT",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD }, { PREEMPT, B1, 5, KB, KA, CONFLICT } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "PREEMPT removes every registration of the key and raises unit attentions",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { PREEMPT, B1, 5, KB, KA, GOOD },
	    { READY, A1, 0, 0, 0, 0x62a05 },
	    { READY, A2, 0, 0, 0, 0x62a05 },
	    { READY, B1, 0, 0, 0, GOOD } },
	  4,
	  0,
	  0,
	  { KB } },
	{ "repeated PREEMPT finds no registration to remove",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { PREEMPT, B1, 5, KB, KA, GOOD },
	    { PREEMPT, B1, 5, KB, KA, CONFLICT } },
	  3,
	  0,
	  0,
	  { KB } },
	{ "PREEMPT of the holder moves the reservation to the sender",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { PREEMPT, B1, 5, KB, KA, GOOD } },
	  3,
	  5,
	  KB,
	  { KB } },
	{ "PREEMPT that changes the type raises a unit attention for other registrants",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { REGISTER, C1, 0, 0, KC, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { PREEMPT, B1, 6, KB, KA, GOOD },
	    { READY, C1, 0, 0, 0, 0x62a04 } },
	  4,
	  6,
	  KB,
	  { KB, KC } },
	{ "PREEMPT of a non-holder leaves the reservation unchanged",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, B1, 5, KB, 0, GOOD },
	    { PREEMPT, B1, 6, KB, KA, GOOD } },
	  3,
	  5,
	  KB,
	  { KB } },
	{ "holder that preempts its own key unregisters its other nexuses",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { PREEMPT, A2, 5, KA, KA, GOOD },
	    { READY, A1, 0, 0, 0, 0x62a05 } },
	  3,
	  5,
	  KA,
	  { KA } },
	{ "non-holder that preempts its own key is unregistered",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { PREEMPT, A2, 5, KA, KA, GOOD } },
	  3,
	  0,
	  0,
	  { 0 } },
	{ "PREEMPT of key 0 removes all other registrants of an all registrants reservation",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { REGISTER, C1, 0, 0, KC, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { PREEMPT, B1, 5, KB, 0, GOOD } },
	  4,
	  5,
	  KB,
	  { KB } },
	{ "PREEMPT of key 0 fails with other reservation types",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { PREEMPT, A1, 5, KA, 0, 0x52600 } },
	  1,
	  5,
	  KA,
	  { KA } },
	{ "all registrants reservation survives the PREEMPT of a registrant",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { PREEMPT, B1, 7, KB, KA, GOOD },
	    { READY, A1, 0, 0, 0, 0x62a05 },
	    { WRITE, A1, 0, 0, 0, CONFLICT } },
	  3,
	  7,
	  0,
	  { KB } },
	{ "PREEMPT does not abort accepted writes",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, B1, 7, KB, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { PREEMPT, B1, 7, KB, KA, GOOD },
	    { COMMIT, A1, 0, 0, 0, GOOD } },
	  3,
	  7,
	  0,
	  { KB } },
	{ "PREEMPT AND ABORT aborts accepted writes",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { RESERVE, B1, 7, KB, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { PREEMPT_ABORT, B1, 7, KB, KA, GOOD },
	    { COMMIT, A1, 0, 0, 0, NO_RESPONSE } },
	  3,
	  7,
	  0,
	  { KB } },

	/* Sessions, resets, power */
	{ "keys and reservation survive a logout",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 1, KA, 0, GOOD },
	    { RELOGIN, A1, 0, 0, 0, GOOD },
	    { READY, A1, 0, 0, 0, 0x62907 },
	    { WRITE, A1, 0, 0, 0, GOOD } },
	  1,
	  1,
	  KA,
	  { KA } },
	{ "session reinstatement aborts the writes of the old session",
	  0,
	  { { WRITE, A1, 0, 0, 0, GOOD },
	    { RELOGIN, A1, 0, 0, 0, GOOD },
	    { COMMIT, A1, 0, 0, 0, NO_RESPONSE } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "reset aborts writes but keeps keys and reservation",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { RESET, B1, 0, 0, 0, GOOD },
	    { COMMIT, A1, 0, 0, 0, NO_RESPONSE },
	    { READY, A1, 0, 0, 0, 0x62903 },
	    { READY, B1, 0, 0, 0, 0x62903 } },
	  1,
	  5,
	  KA,
	  { KA } },
	{ "power loss clears keys and reservation",
	  0,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { POWER, A1, 0, 0, 0, GOOD },
	    { READY, A1, 0, 0, 0, 0x62901 } },
	  0,
	  0,
	  0,
	  { 0 } },

	/* Real targets */
	{ "tgt: a new login is unregistered and the stale key remains",
	  SIM_TGT,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELOGIN, A1, 0, 0, 0, GOOD },
	    { READY, A1, 0, 0, 0, 0x62907 },
	    { WRITE, A1, 0, 0, 0, CONFLICT },
	    { REGISTER, A1, 0, 0, KA, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD } },
	  2,
	  5,
	  KA,
	  { KA, KA } },
	{ "tgt: PREEMPT removes stale keys of previous logins",
	  SIM_TGT,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELOGIN, A1, 0, 0, 0, GOOD },
	    { READY, A1, 0, 0, 0, 0x62907 },
	    { REGISTER, A1, 0, 0, KA, GOOD },
	    { PREEMPT, A1, 5, KA, KA, GOOD } },
	  3,
	  5,
	  KA,
	  { KA } },
	{ "tgt: PREEMPT is reported like CLEAR, and PREEMPT AND ABORT is unsupported",
	  SIM_TGT,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { PREEMPT_ABORT, B1, 5, KB, KA, 0x52400 },
	    { PREEMPT, B1, 5, KB, KA, GOOD },
	    { READY, A1, 0, 0, 0, 0x62a03 } },
	  3,
	  0,
	  0,
	  { KB } },
	{ "tgt: a nexus that preempts its own key stays registered",
	  SIM_TGT,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { PREEMPT, A2, 5, KA, KA, GOOD } },
	  3,
	  0,
	  0,
	  { KA } },
	{ "LIO: a new login of the same port is still registered",
	  SIM_LIO,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELOGIN, A1, 0, 0, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { REGISTER, A1, 0, KA, KA, GOOD } },
	  2,
	  5,
	  KA,
	  { KA } },
	{ "LIO: only one of two preempted nexuses gets a unit attention",
	  SIM_LIO,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { REGISTER, B1, 0, 0, KB, GOOD },
	    { PREEMPT, B1, 5, KB, KA, GOOD },
	    { READY, A2, 0, 0, 0, 0x62a05 },
	    { READY, A1, 0, 0, 0, GOOD } },
	  4,
	  0,
	  0,
	  { KB } },
	{ "LIO: an unregistered nexus gets NOT READY",
	  SIM_LIO,
	  { { RESERVE, A1, 5, KA, 0, 0x20800 },
	    { CLEAR, A1, 0, KA, 0, 0x20800 },
	    { PREEMPT, A1, 5, KA, KB, CONFLICT } },
	  0,
	  0,
	  0,
	  { 0 } },
	{ "LIO: a wrong type is a conflict; unregistering does not increment PRgeneration",
	  SIM_LIO,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { RESERVE, A1, 5, KA, 0, GOOD },
	    { RELEASE, A1, 6, KA, 0, CONFLICT },
	    { REGISTER, A1, 0, KA, 0, GOOD } },
	  1,
	  0,
	  0,
	  { 0 } },
	{ "LIO without its metadata directory: REGISTER returns NOT READY but takes effect",
	  SIM_LIO | SIM_NO_METADATA,
	  { { REGISTER, A1, 0, 0, KA, 0x20800 }, { REGISTER, A1, 0, 0, KA, CONFLICT } },
	  1,
	  0,
	  0,
	  { KA } },
	{ "some arrays register the initiator on all ports",
	  SIM_INITIATOR_REGISTERS,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, CONFLICT },
	    { RESERVE, A2, 5, KA, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { WRITE, B1, 0, 0, 0, CONFLICT } },
	  1,
	  5,
	  KA,
	  { KA } },
	{ "LIO with two sessions to one portal group allows only one to write",
	  SIM_LIO | SIM_ONE_WRITES,
	  { { REGISTER, A1, 0, 0, KA, GOOD },
	    { REGISTER, A2, 0, 0, KA, GOOD },
	    { RESERVE, A1, 7, KA, 0, GOOD },
	    { WRITE, A1, 0, 0, 0, GOOD },
	    { WRITE, A2, 0, 0, 0, CONFLICT } },
	  2,
	  7,
	  0,
	  { KA, KA } },
	{ "LUN without reservation support returns ILLEGAL REQUEST",
	  SIM_NO_RESERVATIONS,
	  { { REGISTER, A1, 0, 0, KA, 0x52000 } },
	  0,
	  0,
	  0,
	  { 0 } },
};

static uint32_t execute(struct sim_lun *lun, uint32_t login, const uint8_t *cdb)
{
	return sim_lun_try(lun, login, &(struct sim_command){ .cdb = cdb });
}

static void log_in(struct sim_lun *lun, uint32_t logins[NEXUSES], bool drain)
{
	const uint8_t ready[SCSI_CDB_SIZE] = { SCSI_TEST_UNIT_READY };

	for (size_t i = 0; i < NEXUSES; i++) {
		logins[i] = sim_lun_login(lun, &ports[i]);
		while (drain && execute(lun, logins[i], ready) != GOOD)
			;
	}
}

static uint32_t do_reserve_out(struct sim_lun *lun, uint32_t login, const struct step *step)
{
	static const enum scsi_pr_out actions[] = {
		[REGISTER] = SCSI_PR_REGISTER,
		[IGNORE] = SCSI_PR_REGISTER_AND_IGNORE,
		[RESERVE] = SCSI_PR_RESERVE,
		[RELEASE] = SCSI_PR_RELEASE,
		[CLEAR] = SCSI_PR_CLEAR,
		[PREEMPT] = SCSI_PR_PREEMPT,
		[PREEMPT_ABORT] = SCSI_PR_PREEMPT_AND_ABORT,
	};

	return sim_lun_pr_out(lun, login, actions[step->operation], (enum scsi_pr_type)step->type,
			      step->key, step->service_key);
}

static uint32_t do_step(struct sim_lun *lun, uint32_t logins[NEXUSES], const struct step *step)
{
	const uint32_t login = logins[step->nexus];
	uint8_t cdb[SCSI_CDB_SIZE];

	switch (step->operation) {
	case READ:
		scsi_cdb_read_16(cdb, 0, 1, false);
		return execute(lun, login, cdb);
	case WRITE:
		scsi_cdb_write_16(cdb, 0, 1, false);
		return execute(lun, login, cdb);
	case READY:
		scsi_cdb_test_unit_ready(cdb);
		return execute(lun, login, cdb);
	case COMMIT:
		return sim_lun_commit_write(lun, login) ? GOOD : NO_RESPONSE;
	case RESET:
		return sim_lun_reset(lun, login) ? GOOD : NO_RESPONSE;
	case RELOGIN:
		logins[step->nexus] = sim_lun_login(lun, &ports[step->nexus]);
		return GOOD;
	case POWER:
		sim_lun_power_cycle(lun);
		log_in(lun, logins, false);
		return GOOD;
	default:
		return do_reserve_out(lun, login, step);
	}
}

static void check_reservation(struct sim_lun *lun, const struct row *row)
{
	uint64_t holder = 0;

	assert_int_equal(lun->type, row->type);
	for (size_t i = 0; i < lun->registration_count; i++) {
		if (lun->registrations[i].holder)
			holder = lun->registrations[i].key;
	}
	assert_int_equal(holder, row->holder);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	uint32_t logins[NEXUSES];
	struct sim_lun lun;
	size_t count = 0;

	sim_lun_init(&lun, row->quirks);
	log_in(&lun, logins, true);
	for (const struct step *step = row->steps; step->operation != END; step++)
		assert_int_equal(do_step(&lun, logins, step), step->expected);
	assert_int_equal(lun.generation, row->generation);
	for (; count < ARRAY_SIZE(row->keys) && row->keys[count] != 0; count++)
		assert_int_equal(lun.registrations[count].key, row->keys[count]);
	assert_int_equal(lun.registration_count, count);
	check_reservation(&lun, row);
}

/* "SPC commands that are allowed in the presence of various reservations", and SBC-3's. */
static void access_depends_on_reservation_type(void **state)
{
	static const struct {
		uint8_t type;
		uint32_t read, write; /* for unregistered initiators */
		uint32_t registered_read, registered_write;
	} access[] = {
		{ 1, GOOD, CONFLICT, GOOD, CONFLICT },
		{ 3, CONFLICT, CONFLICT, CONFLICT, CONFLICT },
		{ 5, GOOD, CONFLICT, GOOD, GOOD },
		{ 6, CONFLICT, CONFLICT, GOOD, GOOD },
		{ 7, GOOD, CONFLICT, GOOD, GOOD },
		{ 8, CONFLICT, CONFLICT, GOOD, GOOD },
	};

	for (size_t i = 0; i < ARRAY_SIZE(access); i++) {
		const struct step steps[] = {
			{ REGISTER, A1, 0, 0, KA, GOOD },
			{ REGISTER, B1, 0, 0, KB, GOOD },
			{ RESERVE, A1, access[i].type, KA, 0, GOOD },
			{ READ, A1, 0, 0, 0, GOOD },
			{ WRITE, A1, 0, 0, 0, GOOD },
			{ READ, B1, 0, 0, 0, access[i].registered_read },
			{ WRITE, B1, 0, 0, 0, access[i].registered_write },
			{ READ, C1, 0, 0, 0, access[i].read },
			{ WRITE, C1, 0, 0, 0, access[i].write },
			{ READY, C1, 0, 0, 0, GOOD },
		};
		uint32_t logins[NEXUSES];
		struct sim_lun lun;

		sim_lun_init(&lun, 0);
		log_in(&lun, logins, true);
		for (size_t k = 0; k < ARRAY_SIZE(steps); k++)
			assert_int_equal(do_step(&lun, logins, &steps[k]), steps[k].expected);
	}
}

static size_t read_in(struct sim_lun *lun, uint32_t login, enum scsi_pr_in action, uint8_t *data,
		      uint16_t size)
{
	uint8_t cdb[SCSI_CDB_SIZE];
	const struct sim_command command = { .cdb = cdb, .data_in = data };
	struct sim_response response;

	scsi_cdb_pr_in(cdb, action, size);
	assert_true(sim_lun_execute(lun, login, &command, &response));
	assert_int_equal(response.status, SCSI_GOOD);
	return response.data_length;
}

/* The decoders for real LUNs must be able to parse the simulated responses. */
static void pr_in_responses_are_decodable(void **state)
{
	const struct step steps[] = {
		{ REGISTER, A1, 0, 0, KA, GOOD },
		{ REGISTER, A2, 0, 0, KA, GOOD },
		{ RESERVE, A2, 5, KA, 0, GOOD },
	};
	struct scsi_pr_reservation reservation;
	struct scsi_pr_capabilities capabilities;
	struct scsi_pr_registration registration;
	struct scsi_pr_keys keys;
	uint32_t logins[NEXUSES];
	struct sim_lun lun;
	uint8_t data[512];
	size_t offset = 0;
	size_t length;

	sim_lun_init(&lun, 0);
	log_in(&lun, logins, true);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		assert_int_equal(do_step(&lun, logins, &steps[i]), GOOD);

	length = read_in(&lun, logins[B1], SCSI_PR_READ_KEYS, data, sizeof(data));
	assert_int_equal(scsi_pr_keys_decode(data, length, &keys), 0);
	assert_int_equal(keys.count, 2);
	assert_int_equal(keys.generation, 2);
	assert_int_equal(scsi_pr_key_at(data, 1), KA);
	lun.node_count = 2000;
	length = read_in(&lun, logins[B1], SCSI_PR_READ_KEYS, data, sizeof(data));
	assert_int_equal(scsi_pr_keys_decode(data, length, &keys), 0);
	assert_int_equal(keys.total, 2002);
	assert_int_equal(keys.count, (sizeof(data) - 8) / 8);

	length = read_in(&lun, logins[B1], SCSI_PR_READ_RESERVATION, data, sizeof(data));
	assert_int_equal(scsi_pr_reservation_decode(data, length, &reservation), 0);
	assert_int_equal(reservation.type, 5);
	assert_int_equal(reservation.key, KA);
	length = read_in(&lun, logins[B1], SCSI_PR_REPORT_CAPABILITIES, data, sizeof(data));
	assert_int_equal(scsi_pr_capabilities_decode(data, length, &capabilities), 0);
	assert_int_equal(capabilities.types, 0x1ea);

	length = read_in(&lun, logins[B1], SCSI_PR_READ_FULL_STATUS, data, sizeof(data));
	assert_int_equal(scsi_pr_status_next(data, length, &offset, &registration), 1);
	assert_string_equal(registration.initiator, "iqn.a");
	assert_int_equal(registration.relative_port, 1);
	assert_int_equal(registration.isid[5], 1);
	assert_false(registration.holder);
	assert_int_equal(scsi_pr_status_next(data, length, &offset, &registration), 1);
	assert_true(registration.holder);
	assert_int_equal(scsi_pr_status_next(data, length, &offset, &registration), 0);
}

/* A SCSI-2 reservation blocks persistent reservation commands, even for its holder. */
static void scsi2_reservation_blocks_pr_commands(void **state)
{
	const struct step steps[] = {
		{ REGISTER, A1, 0, 0, KA, CONFLICT }, { REGISTER, B1, 0, 0, KB, CONFLICT },
		{ WRITE, A1, 0, 0, 0, GOOD },         { READ, B1, 0, 0, 0, CONFLICT },
		{ RESET, B1, 0, 0, 0, GOOD },         { READY, B1, 0, 0, 0, 0x62903 },
		{ REGISTER, B1, 0, 0, KB, GOOD },
	};
	const uint8_t reserve[SCSI_CDB_SIZE] = { 0x16 };
	uint32_t logins[NEXUSES];
	struct sim_lun lun;

	sim_lun_init(&lun, 0);
	log_in(&lun, logins, true);
	assert_int_equal(execute(&lun, logins[A1], reserve), GOOD);
	assert_int_equal(execute(&lun, logins[B1], reserve), CONFLICT);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		assert_int_equal(do_step(&lun, logins, &steps[i]), steps[i].expected);
	assert_int_equal(execute(&lun, logins[A1], reserve), 0x62903);
	assert_int_equal(execute(&lun, logins[A1], reserve), CONFLICT);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = {
		cmocka_unit_test(access_depends_on_reservation_type),
		cmocka_unit_test(pr_in_responses_are_decodable),
		cmocka_unit_test(scsi2_reservation_blocks_pr_commands),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 3].name = rows[i].name;
		tests[i + 3].test_func = check_row;
		tests[i + 3].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("simulated LUN", tests, NULL, NULL);
}
