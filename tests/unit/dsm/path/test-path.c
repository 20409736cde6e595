/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Path state machine: each step feeds an event and checks the state and actions, in virtual time.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/dsm-path.h"
#include "pathd/scsi-cdb.h"

/* The event of a step. Its parameter is step.number. */
enum feed {
	NEXUS_UP, /* number: nexus */
	NEXUS_DOWN,
	PROBE_DONE,   /* number: enum sample */
	PROBE_FAILED, /* number: errno */
	CHECK_GOOD,
	CHECK,       /* number: SENSE() */
	CHECK_OTHER, /* the check did not confirm the same LUN */
	TEST_FAILED, /* the transfer test of a check failed; number: SENSE() */
	CHECK_NOW,
	IO_RESULT, /* number: SENSE() */
	IO_FAILED, /* likewise, and the data plane has failed the path */
	IO_LOST,   /* a command lost with its connection */
	IO_TIMEOUT,
	IO_KERNEL_FAIL, /* the kernel failed the path without details */
	ALUA,           /* number: state */
	HINT,
	ADMIN_FAIL,
	ADMIN_REINSTATE,
	OTHERS, /* number: other usable paths from now on */
	TICK,
	TICK_AT_WAKE, /* number: expected milliseconds until ->wake_ms */
	REMOVE,
	STALE_PROBE, /* PROBE_DONE for an old nexus; number: that nexus */
};

enum sample {
	LUN,
	LUN_ALUA_STANDBY,
	LUN_ALUA,
	LUN_BIGGER,
	LUN_OTHER,
	LUN_4K,
	LUN_UNAVAILABLE,
	LUN_STANDBY_NO_SIZE, /* does not report its capacity */
};

#define SENSE(key, asc, ascq) ((key) << 16 | (asc) << 8 | (ascq))

struct step {
	uint64_t after_ms;
	enum feed feed;
	int number;
	uint32_t todo;
	enum dsm_path_state state;
	enum dsm_path_reason reason;
};

#define STEPS_MAX 24
struct row {
	const char *name;
	unsigned int others;
	struct step steps[STEPS_MAX];
};

#define DO(what) DSM_PATH_DO_##what
#define S(what) DSM_PATH_##what
#define Y(what) DSM_PATH_REASON_##what

/* A normal start: nexus 1 connects, is probed and is enabled. */
#define START                                                               \
	{ 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },  \
	{                                                                   \
		5, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) \
	}
/* One flap in ten seconds: the connection fails and recovers. */
#define FLAP(back_todo, back_state, back_reason)                                      \
	{ 5000, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) },      \
		{ 5000, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) }, \
	{                                                                             \
		0, PROBE_DONE, LUN, back_todo, back_state, back_reason                \
	}
#define FLAP_BACK FLAP(DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE))

static const struct row rows[] = {
	{ "path is probed again and becomes usable after a reconnect",
	  1,
	  { START,
	    { 10, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_DOWN, 0, 0, S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 1, STALE_PROBE, 1, 0, S(PROBING), Y(CONNECTED) },
	    { 1, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "login does not replace the reason of a failed path",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_FAILED, ETIMEDOUT, DO(LOG), S(FAILED), Y(PROBE_FAILED) },
	    { 10, NEXUS_DOWN, 0, DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(PROBE_FAILED) },
	    { 1, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    FLAP_BACK } },
	{ "new nexus without a preceding nexus loss disables the path first",
	  1,
	  { START,
	    { 10, NEXUS_UP, 2, DO(WITHDRAW) | DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) } } },
	{ "changed WWID removes the path permanently",
	  1,
	  { START,
	    { 10, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 1, PROBE_DONE, LUN_OTHER, DO(END) | DO(LOG), S(REMOVED), Y(IDENTITY_CHANGED) },
	    { 1, NEXUS_UP, 3, 0, S(REMOVED), Y(IDENTITY_CHANGED) },
	    { 1, ADMIN_REINSTATE, 0, 0, S(REMOVED), Y(IDENTITY_CHANGED) } } },
	{ "changed block size removes the path",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(6, 0x3f, 5), DO(WITHDRAW) | DO(PROBE) | DO(LOG), S(PROBING),
	      Y(IDENTITY_CHECK) },
	    { 1, PROBE_DONE, LUN_4K, DO(END) | DO(LOG), S(REMOVED), Y(BLOCK_SIZE_CHANGED) } } },
	{ "identity change notification disables the path until the WWID is verified",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(6, 0x3f, 5), DO(WITHDRAW) | DO(PROBE) | DO(LOG), S(PROBING),
	      Y(IDENTITY_CHECK) },
	    { 1, IO_RESULT, SENSE(6, 0x3f, 5), 0, S(PROBING), Y(IDENTITY_CHECK) },
	    { 1, PROBE_DONE, LUN, DO(PROBE), S(PROBING), Y(IDENTITY_CHECK) },
	    { 1, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "capacity change triggers a background probe and a resize",
	  1,
	  { START,
	    { 2000, IO_RESULT, SENSE(6, 0x2a, 9), DO(PROBE), S(USABLE), Y(NONE) },
	    { 1, PROBE_DONE, LUN_BIGGER, DO(RESIZE) | DO(UPDATE), S(USABLE), Y(NONE) } } },
	{ "background probes are limited to one per second",
	  1,
	  { START,
	    { 2000, IO_RESULT, SENSE(5, 0x21, 0), DO(PROBE), S(USABLE), Y(NONE) },
	    { 1, PROBE_DONE, LUN, 0, S(USABLE), Y(NONE) },
	    { 1, IO_RESULT, SENSE(5, 0x21, 0), 0, S(USABLE), Y(NONE) },
	    { 1, IO_RESULT, SENSE(5, 0x21, 0), 0, S(USABLE), Y(NONE) },
	    { 0, TICK_AT_WAKE, 997, DO(PROBE), S(USABLE), Y(NONE) } } },
	{ "LUN that grew during an outage triggers a resize",
	  1,
	  { START,
	    { 10, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 1, PROBE_DONE, LUN_BIGGER, DO(ADMIT) | DO(RESIZE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "REPORTED LUNS DATA HAS CHANGED triggers a scan; an unchanged LUN stays usable",
	  1,
	  { START,
	    { 2000, IO_RESULT, SENSE(6, 0x3f, 0x0e), DO(SCAN), S(USABLE), Y(NONE) },
	    { 0, CHECK_NOW, 0, DO(CHECK), S(USABLE), Y(NONE) },
	    { 1, CHECK_NOW, 0, 0, S(USABLE), Y(NONE) },
	    { 1, CHECK_GOOD, 0, 0, S(USABLE), Y(NONE) } } },
	{ "check that finds another WWID disables the path and triggers a probe",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 1, CHECK_OTHER, 0, DO(WITHDRAW) | DO(PROBE) | DO(LOG), S(PROBING), Y(IDENTITY_CHECK) },
	    { 1, PROBE_DONE, LUN_OTHER, DO(END) | DO(LOG), S(REMOVED), Y(IDENTITY_CHANGED) } } },
	{ "failed path is reinstated only if its WWID is unchanged",
	  1,
	  { START,
	    { 10, IO_KERNEL_FAIL, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 1, CHECK_NOW, 0, 0, S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 249, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 1, CHECK_OTHER, 0, DO(PROBE) | DO(LOG), S(PROBING), Y(IDENTITY_CHECK) },
	    { 1, PROBE_DONE, LUN_OTHER, DO(END) | DO(LOG), S(REMOVED), Y(IDENTITY_CHANGED) } } },
	{ "failed initial probe is retried with backoff and logged once",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_FAILED, EAGAIN, DO(LOG), S(FAILED), Y(PROBE_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(PROBE), S(PROBING), Y(PROBE_FAILED) },
	    { 5, PROBE_FAILED, EAGAIN, 0, S(FAILED), Y(PROBE_FAILED) },
	    { 0, TICK_AT_WAKE, 500, DO(PROBE), S(PROBING), Y(PROBE_FAILED) },
	    { 5, PROBE_FAILED, EAGAIN, 0, S(FAILED), Y(PROBE_FAILED) },
	    { 0, TICK_AT_WAKE, 1000, DO(PROBE), S(PROBING), Y(PROBE_FAILED) },
	    { 5, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "probe of a missing LUN fails the path",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_FAILED, ENODEV, DO(SCAN) | DO(LOG), S(FAILED), Y(LUN_GONE) },
	    { 0, TICK_AT_WAKE, 250, DO(PROBE), S(PROBING), Y(LUN_GONE) },
	    { 5, PROBE_FAILED, ENODEV, 0, S(FAILED), Y(LUN_GONE) } } },
	{ "5/25/00 during I/O disables the path until its WWID is verified",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(5, 0x25, 0), DO(WITHDRAW) | DO(SCAN) | DO(PROBE) | DO(LOG),
	      S(PROBING), Y(IDENTITY_CHECK) },
	    { 1, PROBE_FAILED, ENODEV, DO(SCAN) | DO(LOG), S(FAILED), Y(LUN_GONE) } } },
	{ "path failed by I/O is reinstated by a successful check",
	  1,
	  { START,
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 3, CHECK_GOOD, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "LUN owned by another controller: path is standby until a read succeeds",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(5, 0x94, 1), DO(UPDATE) | DO(LOG), S(STANDBY), Y(NOT_OWNER) },
	    { 1, IO_RESULT, SENSE(5, 0x94, 1), 0, S(STANDBY), Y(NOT_OWNER) },
	    { 0, TICK_AT_WAKE, 4989, DO(CHECK), S(STANDBY), Y(NOT_OWNER) },
	    { 2, CHECK, SENSE(5, 0x94, 1), 0, S(STANDBY), Y(NOT_OWNER) },
	    { 0, TICK_AT_WAKE, 4998, DO(CHECK), S(STANDBY), Y(NOT_OWNER) },
	    { 2, CHECK, SENSE(6, 0x29, 0), 0, S(STANDBY), Y(NOT_OWNER) },
	    { 0, TICK_AT_WAKE, 4998, DO(CHECK), S(STANDBY), Y(NOT_OWNER) },
	    { 2, CHECK_GOOD, 0, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "LUN ownership is checked sooner if no other path is usable",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(2, 4, 3), DO(UPDATE) | DO(LOG), S(STANDBY), Y(NOT_OWNER) },
	    { 100, OTHERS, 0, DO(CHECK), S(STANDBY), Y(NOT_OWNER) },
	    { 1, CHECK, SENSE(2, 4, 3), 0, S(STANDBY), Y(NOT_OWNER) },
	    { 1, OTHERS, 0, 0, S(STANDBY), Y(NOT_OWNER) },
	    { 0, TICK_AT_WAKE, 1999, DO(CHECK), S(STANDBY), Y(NOT_OWNER) },
	    { 2, CHECK_GOOD, 0, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "LUN ownership is checked after an outage before I/O resumes",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(5, 0x94, 1), DO(UPDATE) | DO(LOG), S(STANDBY), Y(NOT_OWNER) },
	    { 10, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 1, PROBE_DONE, LUN, DO(ADMIT) | DO(CHECK) | DO(LOG), S(STANDBY), Y(NOT_OWNER) },
	    { 1, CHECK_GOOD, 0, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "path failed by the kernel is reinstated by a successful check",
	  1,
	  { START,
	    { 10, IO_KERNEL_FAIL, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 3, CHECK_GOOD, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "failing checks of a failed path back off",
	  1,
	  { START,
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 3, CHECK, SENSE(2, 4, 0), DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 500, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 3, CHECK, SENSE(2, 4, 0), 0, S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 1000, DO(CHECK), S(VERIFYING), Y(IO_FAILED) } } },
	{ "neither an earlier check nor a new login replaces the transfer test",
	  1,
	  { START,
	    { 0, CHECK_NOW, 0, DO(CHECK), S(USABLE), Y(NONE) },
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 1, CHECK_GOOD, 0, 0, S(FAILED), Y(IO_FAILED) },
	    { 10, NEXUS_DOWN, 0, DO(LOG), S(DOWN), Y(NEXUS_LOST) },
	    { 10, NEXUS_UP, 2, DO(PROBE) | DO(LOG), S(PROBING), Y(IO_FAILED) },
	    { 1, PROBE_DONE, LUN, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 9000, TEST_FAILED, SENSE(2, 8, 0), DO(LOG), S(FAILED), Y(IO_FAILED) } } },
	{ "path that keeps failing under I/O returns later each time",
	  1,
	  { START,
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 1, CHECK_GOOD, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 500, DO(CHECK), S(VERIFYING), Y(IO_FAILED) } } },
	{ "last path is retried 3 s after its failure, even if the transfer test fails",
	  0,
	  { START,
	    { 10, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 2749, TEST_FAILED, SENSE(2, 8, 0), DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 500, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 0, TEST_FAILED, SENSE(2, 8, 0), DO(ADMIT) | DO(LOG), S(MARGINAL), Y(TEST_FAILED) },
	    { 10, OTHERS, 1, DO(WITHDRAW), S(MARGINAL), Y(TEST_FAILED) },
	    { 60000, TICK, 0, DO(CHECK), S(MARGINAL), Y(TEST_FAILED) },
	    { 1, CHECK_GOOD, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "lost command changes nothing until the nexus loss is reported",
	  1,
	  { START,
	    { 10, IO_LOST, 0, 0, S(USABLE), Y(NONE) },
	    { 0, NEXUS_DOWN, 0, DO(WITHDRAW) | DO(LOG), S(DOWN), Y(NEXUS_LOST) } } },
	{ "retryable error fails the path only if the data plane has failed it",
	  1,
	  { START,
	    { 10, IO_RESULT, SENSE(0xff, 0, 0), 0, S(USABLE), Y(NONE) },
	    { 10, IO_FAILED, SENSE(0xff, 0, 0), DO(WITHDRAW) | DO(LOG), S(FAILED),
	      Y(IO_FAILED) } } },
	{ "MEDIUM ERROR does not fail the path",
	  1,
	  { START, { 10, IO_RESULT, SENSE(3, 0x11, 0), 0, S(USABLE), Y(NONE) } } },
	{ "periodic check fails the path only on an error",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 2, CHECK_GOOD, 0, 0, S(USABLE), Y(NONE) },
	    { 0, TICK_AT_WAKE, 4998, DO(CHECK), S(USABLE), Y(NONE) },
	    { 2, CHECK, SENSE(4, 0x44, 0), DO(WITHDRAW) | DO(LOG), S(FAILED), Y(CHECK_FAILED) } } },
	{ "no second check is sent while one is outstanding",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 0, TICK_AT_WAKE, 5000, 0, S(USABLE), Y(NONE) } } },
	{ "unit attention on a check leaves the path usable",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 2, CHECK, SENSE(6, 0x29, 0), 0, S(USABLE), Y(NONE) } } },
	{ "BUSY on a check leaves the path usable",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 2, CHECK, SENSE(0xff, 0, 0), 0, S(USABLE), Y(NONE) } } },
	{ "manually failed path stays failed across reconnects",
	  1,
	  { START,
	    { 5, ADMIN_FAIL, 0, DO(WITHDRAW) | DO(LOG), S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, NEXUS_DOWN, 0, 0, S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, NEXUS_UP, 2, DO(PROBE), S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, PROBE_DONE, LUN, 0, S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, HINT, 0, 0, S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, ADMIN_REINSTATE, 0, DO(PROBE), S(PROBING), Y(ADMIN) },
	    { 5, PROBE_DONE, LUN, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "path reinstated while disconnected stays down",
	  1,
	  { START,
	    { 5, ADMIN_FAIL, 0, DO(WITHDRAW) | DO(LOG), S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, NEXUS_DOWN, 0, 0, S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, ADMIN_REINSTATE, 0, DO(LOG), S(DOWN), Y(NEXUS_LOST) } } },
	{ "path can be failed manually during its initial probe",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, ADMIN_FAIL, 0, DO(LOG), S(ADMIN_FAILED), Y(ADMIN) },
	    { 5, PROBE_DONE, LUN, 0, S(ADMIN_FAILED), Y(ADMIN) } } },
	{ "removed",
	  1,
	  { START,
	    { 5, REMOVE, 0, DO(WITHDRAW) | DO(END) | DO(LOG), S(REMOVED), Y(SESSION_REMOVED) },
	    { 5, TICK, 0, 0, S(REMOVED), Y(SESSION_REMOVED) } } },

	/* ALUA. */
	{ "standby path is enabled as a ghost path and becomes usable when active",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA_STANDBY, DO(ADMIT) | DO(LOG), S(STANDBY), Y(GROUP_STANDBY) },
	    { 5, ALUA, DSM_ALUA_STANDBY, 0, S(STANDBY), Y(GROUP_STANDBY) },
	    { 5, ALUA, DSM_ALUA_OPTIMIZED, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) },
	    { 5, ALUA, DSM_ALUA_NON_OPTIMIZED, DO(UPDATE), S(USABLE), Y(NONE) } } },
	{ "background probe that finds another ALUA state triggers RTPG",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    { 5000, HINT, 0, DO(PROBE), S(USABLE), Y(NONE) },
	    { 1, ALUA, DSM_ALUA_NON_OPTIMIZED, DO(UPDATE), S(USABLE), Y(NONE) },
	    { 1, PROBE_DONE, LUN_ALUA, DO(UPDATE) | DO(PG_REFRESH), S(USABLE), Y(NONE) } } },
	{ "standby sense with ALUA triggers RTPG",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    { 5, IO_RESULT, SENSE(2, 4, 0x0b), DO(PG_REFRESH), S(USABLE), Y(NONE) },
	    { 5, ALUA, DSM_ALUA_STANDBY, DO(UPDATE) | DO(LOG), S(STANDBY), Y(GROUP_STANDBY) } } },
	{ "standby sense without ALUA sets standby until a check succeeds",
	  1,
	  { START,
	    { 5, IO_RESULT, SENSE(2, 4, 0x0b), DO(UPDATE) | DO(LOG), S(STANDBY), Y(GROUP_STANDBY) },
	    { 0, TICK_AT_WAKE, 4995, DO(CHECK), S(STANDBY), Y(GROUP_STANDBY) },
	    { 2, CHECK_GOOD, 0, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "unavailable path is disabled and polled with RTPG until it recovers",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_UNAVAILABLE, DO(LOG), S(FAILED), Y(GROUP_UNAVAILABLE) },
	    { 0, TICK_AT_WAKE, 250, DO(PG_REFRESH), S(FAILED), Y(GROUP_UNAVAILABLE) },
	    { 5, ALUA, DSM_ALUA_TRANSITIONING, DO(LOG), S(FAILED), Y(GROUP_TRANSITION) },
	    { 0, TICK_AT_WAKE, 2000, DO(PG_REFRESH), S(FAILED), Y(GROUP_TRANSITION) },
	    { 5, ALUA, DSM_ALUA_OPTIMIZED, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "RTPG does not reinstate a path failed by I/O",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    { 5, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 5, ALUA, DSM_ALUA_NON_OPTIMIZED, 0, S(FAILED), Y(IO_FAILED) } } },
	{ "failed path whose check reports standby becomes a ghost path",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    { 5, IO_TIMEOUT, 0, DO(WITHDRAW) | DO(LOG), S(FAILED), Y(IO_FAILED) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(IO_FAILED) },
	    { 3, CHECK, SENSE(2, 4, 0x0b), DO(ADMIT) | DO(PG_REFRESH) | DO(LOG), S(STANDBY),
	      Y(GROUP_STANDBY) },
	    { 3, ALUA, DSM_ALUA_OPTIMIZED, DO(UPDATE) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "check of a standby path triggers one RTPG",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_ALUA_STANDBY, DO(ADMIT) | DO(LOG), S(STANDBY), Y(GROUP_STANDBY) },
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(STANDBY), Y(GROUP_STANDBY) },
	    { 3, CHECK, SENSE(2, 4, 0x0b), DO(PG_REFRESH), S(STANDBY), Y(GROUP_STANDBY) } } },
	{ "check detects a transition on a LUN without ALUA",
	  1,
	  { START,
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(USABLE), Y(NONE) },
	    { 0, CHECK, SENSE(2, 4, 0x0a), DO(WITHDRAW) | DO(LOG), S(FAILED), Y(GROUP_TRANSITION) },
	    { 0, TICK_AT_WAKE, 2000, DO(CHECK), S(VERIFYING), Y(GROUP_TRANSITION) },
	    { 1, CHECK, SENSE(0xff, 0, 0), 0, S(FAILED), Y(GROUP_TRANSITION) },
	    { 0, TICK_AT_WAKE, 250, DO(CHECK), S(VERIFYING), Y(GROUP_TRANSITION) },
	    { 1, CHECK_GOOD, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },
	{ "standby port that reported no capacity is probed before it handles I/O",
	  1,
	  { { 0, NEXUS_UP, 1, DO(PROBE) | DO(LOG), S(PROBING), Y(CONNECTED) },
	    { 5, PROBE_DONE, LUN_STANDBY_NO_SIZE, DO(ADMIT) | DO(LOG), S(STANDBY),
	      Y(GROUP_STANDBY) },
	    { 5, ALUA, DSM_ALUA_OPTIMIZED, DO(WITHDRAW) | DO(PROBE) | DO(LOG), S(PROBING),
	      Y(IDENTITY_CHECK) },
	    { 5, PROBE_DONE, LUN_ALUA, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) } } },

	/* Flapping. */
	{ "five failures in a minute make the path marginal for a minute",
	  1,
	  { START,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP(DO(LOG), S(MARGINAL), Y(FLAPPING)),
	    { 0, TICK_AT_WAKE, 5000, DO(CHECK), S(MARGINAL), Y(FLAPPING) },
	    { 1, CHECK_GOOD, 0, 0, S(MARGINAL), Y(FLAPPING) },
	    { 54999, TICK, 0, DO(ADMIT) | DO(LOG) | DO(CHECK), S(USABLE), Y(NONE) } } },
	{ "four recent failures and an old one do not make the path marginal",
	  1,
	  { START,
	    FLAP_BACK,
	    { 30000, TICK, 0, DO(CHECK), S(USABLE), Y(NONE) },
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP(DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE)) } },
	{ "marginal path is used if no other path is usable",
	  0,
	  { START,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP(DO(ADMIT) | DO(LOG), S(MARGINAL), Y(FLAPPING)),
	    { 10, OTHERS, 1, DO(WITHDRAW), S(MARGINAL), Y(FLAPPING) },
	    { 10, OTHERS, 0, DO(ADMIT), S(MARGINAL), Y(FLAPPING) } } },
	{ "manual reinstatement clears the marginal state",
	  1,
	  { START,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP_BACK,
	    FLAP(DO(LOG), S(MARGINAL), Y(FLAPPING)),
	    { 10, ADMIN_REINSTATE, 0, DO(ADMIT) | DO(LOG), S(USABLE), Y(NONE) },
	    FLAP_BACK } },
};

static struct dsm_lun sample_lun(enum sample sample)
{
	static const uint8_t page[] = { 0, 0x83, 0, 12, 1, 3, 0, 8, 0x50, 1, 2, 3, 4, 5, 6, 7 };
	static const uint8_t other[] = { 0, 0x83, 0, 12, 1, 3, 0, 8, 0x50, 1, 2, 3, 4, 5, 6, 8 };
	struct dsm_lun lun = {
		.geometry = { .capacity_blocks = 1000,
			      .block_bytes = 512,
			      .physical_block_bytes = 512 },
	};

	dsm_identity_decode(sample == LUN_OTHER ? other : page, sizeof(page), NULL, 0, "", "",
			    &lun.identity);
	lun.port.alua = sample == LUN_ALUA || sample == LUN_ALUA_STANDBY ||
			sample == LUN_UNAVAILABLE || sample == LUN_STANDBY_NO_SIZE;
	if (sample == LUN_ALUA_STANDBY || sample == LUN_STANDBY_NO_SIZE)
		lun.port.state = DSM_ALUA_STANDBY;
	if (sample == LUN_UNAVAILABLE)
		lun.port.state = DSM_ALUA_UNAVAILABLE;
	if (sample == LUN_BIGGER)
		lun.geometry.capacity_blocks = 2000;
	if (sample == LUN_4K)
		lun.geometry.block_bytes = 4096;
	if (sample == LUN_STANDBY_NO_SIZE)
		memset(&lun.geometry, 0, sizeof(lun.geometry));
	return lun;
}

static const struct dsm_rule *rule_of(enum feed feed, int number)
{
	struct dsm_outcome outcome = {
		.command = feed == CHECK ? DSM_COMMAND_PROBE : DSM_COMMAND_READ,
		.transport = feed == IO_LOST          ? DSM_TRANSPORT_LOST
			     : feed == IO_TIMEOUT     ? DSM_TRANSPORT_TIMEOUT
			     : feed == IO_KERNEL_FAIL ? DSM_TRANSPORT_PATH_FAILED
						      : DSM_TRANSPORT_DELIVERED,
		.status = number >> 16 == 0xff ? SCSI_BUSY : SCSI_CHECK_CONDITION,
		.sense = { .valid = true,
			   .key = (uint8_t)(number >> 16),
			   .asc = (uint8_t)(number >> 8),
			   .ascq = (uint8_t)number },
	};

	return dsm_classify(&outcome);
}

static const enum dsm_path_event_kind kinds[] = {
	[NEXUS_UP] = DSM_PATH_NEXUS_UP,
	[NEXUS_DOWN] = DSM_PATH_NEXUS_DOWN,
	[PROBE_DONE] = DSM_PATH_PROBE_DONE,
	[PROBE_FAILED] = DSM_PATH_PROBE_FAILED,
	[CHECK_GOOD] = DSM_PATH_CHECK_RESULT,
	[CHECK] = DSM_PATH_CHECK_RESULT,
	[CHECK_OTHER] = DSM_PATH_CHECK_RESULT,
	[TEST_FAILED] = DSM_PATH_CHECK_RESULT,
	[CHECK_NOW] = DSM_PATH_CHECK_NOW,
	[IO_RESULT] = DSM_PATH_IO_RESULT,
	[IO_FAILED] = DSM_PATH_IO_RESULT,
	[IO_LOST] = DSM_PATH_IO_RESULT,
	[IO_TIMEOUT] = DSM_PATH_IO_RESULT,
	[IO_KERNEL_FAIL] = DSM_PATH_IO_RESULT,
	[ALUA] = DSM_PATH_ALUA,
	[HINT] = DSM_PATH_IDENTITY_HINT,
	[ADMIN_FAIL] = DSM_PATH_ADMIN_FAIL,
	[ADMIN_REINSTATE] = DSM_PATH_ADMIN_REINSTATE,
	[OTHERS] = DSM_PATH_OTHER_PATHS_CHANGED,
	[TICK] = DSM_PATH_TICK,
	[TICK_AT_WAKE] = DSM_PATH_TICK,
	[REMOVE] = DSM_PATH_REMOVE,
	[STALE_PROBE] = DSM_PATH_PROBE_DONE,
};

struct fixture {
	struct dsm_path path;
	uint64_t now_ms;
	unsigned int others;
};

static uint32_t feed(struct fixture *fixture, const struct step *step)
{
	const bool has_rule = step->feed == CHECK || step->feed == TEST_FAILED ||
			      step->feed == IO_RESULT || step->feed == IO_FAILED ||
			      step->feed == IO_LOST || step->feed == IO_TIMEOUT ||
			      step->feed == IO_KERNEL_FAIL;
	const struct dsm_lun lun = sample_lun((enum sample)step->number);
	const struct dsm_port port = { .alua = true, .state = (enum dsm_alua_state)step->number };
	struct dsm_path_event event = {
		.kind = kinds[step->feed],
		.nexus = step->feed == NEXUS_UP      ? (uint32_t)step->number
			 : step->feed == STALE_PROBE ? (uint32_t)step->number
						     : fixture->path.nexus,
		.lun = &lun,
		.port = &port,
		.rule = has_rule ? rule_of(step->feed, step->number) : NULL,
		.error = step->number,
		.path_failed = step->feed == IO_FAILED,
		.test_failed = step->feed == TEST_FAILED,
		.other_lun = step->feed == CHECK_OTHER,
	};

	fixture->now_ms += step->after_ms;
	if (step->feed == OTHERS)
		fixture->others = (unsigned int)step->number;
	if (step->feed == TICK_AT_WAKE) {
		assert_true(fixture->path.has_wake);
		assert_int_equal(fixture->path.wake_ms - fixture->now_ms, step->number);
		fixture->now_ms = fixture->path.wake_ms;
	}
	event.now_ms = fixture->now_ms;
	event.other_usable = fixture->others;
	return dsm_path_handle(&fixture->path, &event);
}

static bool is_last(const struct step *step, size_t index)
{
	return index == STEPS_MAX ||
	       (index > 0 && !step->after_ms && step->feed == NEXUS_UP && step->number == 0);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fixture fixture = { .now_ms = 100000, .others = row->others };

	dsm_path_init(&fixture.path, &dsm_path_defaults);
	for (size_t i = 0; !is_last(&row->steps[i], i); i++) {
		const struct step *step = &row->steps[i];
		const bool served = dsm_path_in_service(&fixture.path);
		const uint32_t todo = feed(&fixture, step);

		if (todo != step->todo || fixture.path.state != step->state ||
		    fixture.path.reason != step->reason)
			fail_msg("step %zu: actions %#x (expected %#x), state %s: %s", i, todo,
				 step->todo, dsm_path_state_name(fixture.path.state),
				 dsm_path_reason_text(fixture.path.reason));
		/*
		 * ADMIT and WITHDRAW are returned exactly when the path enters or leaves service.
		 */
		assert_int_equal(!served && dsm_path_in_service(&fixture.path),
				 (todo & DO(ADMIT)) != 0);
		assert_int_equal(served && !dsm_path_in_service(&fixture.path),
				 (todo & DO(WITHDRAW)) != 0);
		if (dsm_path_in_service(&fixture.path))
			assert_true(fixture.path.verified && fixture.path.nexus_up);
	}
}

/* Frequent path errors make the path marginal, but rare ones do not. */
static void high_error_rate_makes_path_marginal(void **state)
{
	const struct step error = { 10, IO_RESULT, SENSE(0xb, 0x4b, 0), 0, 0, 0 };
	const struct step start[] = { START };
	struct fixture fixture = { .now_ms = 5, .others = 1 };
	struct fixture slow;

	dsm_path_init(&fixture.path, &dsm_path_defaults);
	for (size_t i = 0; i < ARRAY_SIZE(start); i++)
		feed(&fixture, &start[i]);
	slow = fixture;
	for (unsigned int i = 1; i < dsm_path_defaults.marginal_errors; i++)
		assert_int_equal(feed(&fixture, &error), 0);
	assert_int_equal(feed(&fixture, &error), DO(WITHDRAW) | DO(LOG));
	assert_int_equal(fixture.path.state, S(MARGINAL));
	assert_int_equal(fixture.path.reason, Y(ERROR_RATE));
	for (unsigned int i = 0; i < 200; i++) {
		slow.now_ms += 2000;
		feed(&slow, &error);
	}
	assert_int_equal(slow.path.state, S(USABLE));
}

/* If a standby port does not report the capacity, the path keeps the known value. */
static void standby_without_capacity_keeps_known_capacity(void **state)
{
	const struct step start[] = { START };
	const struct step hint = { 5000, HINT, 0, 0, 0, 0 };
	const struct step silent = { 5, PROBE_DONE, LUN_STANDBY_NO_SIZE, 0, 0, 0 };
	struct fixture fixture = { .now_ms = 5, .others = 1 };

	dsm_path_init(&fixture.path, &dsm_path_defaults);
	for (size_t i = 0; i < ARRAY_SIZE(start); i++)
		feed(&fixture, &start[i]);
	assert_int_equal(feed(&fixture, &hint), DO(PROBE));
	assert_int_equal(feed(&fixture, &silent), DO(UPDATE) | DO(PG_REFRESH) | DO(LOG));
	assert_int_equal(fixture.path.state, S(STANDBY));
	assert_int_equal(fixture.path.lun.geometry.capacity_blocks, 1000);
	assert_true(dsm_path_in_service(&fixture.path));
	assert_false(dsm_alua_state_active(fixture.path.lun.port.state));
}

/* The check of a working path may be delayed slightly, but that of a failed path may not. */
static void only_working_path_has_timer_slack(void **state)
{
	const struct step start[] = { START };
	const struct step tick = { 0, TICK_AT_WAKE, 5000, 0, 0, 0 };
	const struct step bad = { 2, CHECK, SENSE(4, 0x44, 0), 0, 0, 0 };
	struct fixture fixture = { .now_ms = 5, .others = 1 };

	dsm_path_init(&fixture.path, &dsm_path_defaults);
	for (size_t i = 0; i < ARRAY_SIZE(start); i++)
		feed(&fixture, &start[i]);
	assert_in_range(fixture.path.slack_ms, 100, 1000);
	assert_int_equal(feed(&fixture, &tick), DO(CHECK));
	assert_in_range(fixture.path.slack_ms, 100, 1000);
	feed(&fixture, &bad);
	assert_int_equal(fixture.path.state, S(FAILED));
	assert_int_equal(fixture.path.slack_ms, 0);
}

static void config_change_reschedules_checks(void **state)
{
	const struct step start[] = { START };
	const struct step query = { 0, CHECK_NOW, 0, 0, 0, 0 };
	const struct step bad = { 0, CHECK, SENSE(4, 0x44, 0), 0, 0, 0 };
	const struct step tick = { 0, TICK_AT_WAKE, 300, 0, 0, 0 };
	struct dsm_path_config config = dsm_path_defaults;
	struct fixture fixture = { .now_ms = 5, .others = 1 };

	config.verify = false;
	config.retry_first_ms = 4000;
	dsm_path_init(&fixture.path, &config);
	for (size_t i = 0; i < ARRAY_SIZE(start); i++)
		feed(&fixture, &start[i]);
	assert_false(fixture.path.has_wake);

	config.verify = true;
	dsm_path_retime(&fixture.path, fixture.now_ms);
	assert_int_equal(fixture.path.wake_ms, fixture.now_ms + 5000);
	dsm_path_retime(&fixture.path,
			fixture.now_ms + 1000); /* a reload must not postpone a check */
	assert_int_equal(fixture.path.wake_ms, fixture.now_ms + 5000);
	config.verify_period_ms = 700;
	dsm_path_retime(&fixture.path, fixture.now_ms);
	assert_int_equal(fixture.path.wake_ms, fixture.now_ms + 700);
	config.verify = false;
	dsm_path_retime(&fixture.path, fixture.now_ms);
	assert_false(fixture.path.has_wake);

	feed(&fixture, &query);
	feed(&fixture, &bad);
	assert_int_equal(fixture.path.wake_ms, fixture.now_ms + 4000);
	config.retry_max_ms = 300;
	dsm_path_retime(&fixture.path, fixture.now_ms);
	for (int i = 0; i < 3; i++) {
		assert_int_equal(feed(&fixture, &tick), DO(CHECK));
		feed(&fixture, &bad);
	}
}

static void last_path_repeats_its_failed_test_without_periodic_checks(void **state)
{
	const struct step steps[] = {
		START,
		{ 10, IO_TIMEOUT, 0, 0, 0, 0 },
		{ 0, TICK_AT_WAKE, 250, 0, 0, 0 },
		{ 3000, TEST_FAILED, SENSE(2, 8, 0), 0, 0, 0 },
	};
	const struct step tick = { 0, TICK_AT_WAKE, 5000, 0, 0, 0 };
	struct dsm_path_config config = dsm_path_defaults;
	struct fixture fixture = { .now_ms = 5 };

	config.verify = false;
	dsm_path_init(&fixture.path, &config);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++)
		feed(&fixture, &steps[i]);
	assert_int_equal(fixture.path.state, S(MARGINAL));
	assert_int_equal(feed(&fixture, &tick), DO(CHECK));
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 5] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	tests[ARRAY_SIZE(rows)] =
		(struct CMUnitTest)cmocka_unit_test(high_error_rate_makes_path_marginal);
	tests[ARRAY_SIZE(rows) + 1] =
		(struct CMUnitTest)cmocka_unit_test(standby_without_capacity_keeps_known_capacity);
	tests[ARRAY_SIZE(rows) + 2] =
		(struct CMUnitTest)cmocka_unit_test(only_working_path_has_timer_slack);
	tests[ARRAY_SIZE(rows) + 3] =
		(struct CMUnitTest)cmocka_unit_test(config_change_reschedules_checks);
	tests[ARRAY_SIZE(rows) + 4] = (struct CMUnitTest)cmocka_unit_test(
		last_path_repeats_its_failed_test_without_periodic_checks);
	return cmocka_run_group_tests_name("dsm path", tests, NULL, NULL);
}
