/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test fixture that replaces the manager in tests of the engine data plane. It logs in to each
 * portal, attaches the sessions, publishes one map with a path on each session, and reconnects when
 * a session fails. It does not verify the identity of the LUN, because the tests control their
 * target.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "pathd/plane.h"

#define FIXTURE_PATHS_MAX 8
#define FIXTURE_MAP 7

/** Fixture settings. Fill them in before calling fixture_start(). */
struct fixture_options {
	const char *target_name;
	const char *portals[FIXTURE_PATHS_MAX]; /* ADDRESS:PORT */
	size_t portal_count;
	const char *run_dir;
	const char *policy; /* default round-robin */
	/* the fixture sets the IDs; most zero fields get defaults */
	struct plane_session_config session;
	enum plane_no_path no_path;
	uint32_t no_path_timeout_ms;
	bool stay_down;              /* do not reconnect a failed session */
	uint32_t reinstate_ms;       /* longest hold of unacknowledged writes; default 3000 */
	bool no_drain_on_login;      /* a reconnect does not release unacknowledged writes */
	const struct plane_nbd *nbd; /* NULL: the engine's defaults */
	bool verbose;                /* print each event to stdout */
	void (*on_event)(void *owner, const char *line);
	void *owner;
};

struct fixture_path {
	uint32_t nexus; /* number of the current nexus */
	uint32_t lost_nexus;
	bool up;
	bool unusable; /* publish the path as not usable */
	uint32_t admission;
	uint64_t revalidation_seq;
	sd_event_source *retry;
	sd_event_source
		*drain_timer; /* timer that releases unacknowledged writes after reinstate_ms */
	struct fixture *fixture;
};

struct fixture_seen {
	unsigned int downs;
	enum plane_down last_reason;
	unsigned int verdicts;
	uint64_t revalidation_seq; /* latest LUN revalidation generation that the engine reported */
	unsigned int starved;
	unsigned int fed;
	unsigned int expired;
	unsigned int clients;
	const char *full; /* why new clients are rejected; NULL while they are accepted */
};

struct fixture {
	struct fixture_options options;
	sd_event *event;
	struct plane *plane;
	struct fixture_path paths[FIXTURE_PATHS_MAX];
	struct plane_lun lun;
	bool protected; /* these three are copied to struct plane_map_spec */
	bool blocked;
	uint32_t checks;
	struct fixture_seen seen;
};

/**
 * fixture_start - start the engine, log in to all portals, read the capacity and publish the map.
 *
 * Returns false on failure. All errors except login failures are printed to stderr.
 */
bool fixture_start(struct fixture *fixture);
void fixture_stop(struct fixture *fixture);

/** fixture_publish - publish the map with one path for each session that is logged in. */
bool fixture_publish(struct fixture *fixture);

/** fixture_login - log in to portal @index and attach the session. Blocks during the login. */
bool fixture_login(struct fixture *fixture, size_t index);

/**
 * fixture_run - run the event loop until @condition(@owner) is true or @timeout_ms has passed.
 *
 * Returns false on timeout.
 */
bool fixture_run(struct fixture *fixture, bool (*condition)(void *owner), void *owner,
		 uint32_t timeout_ms);

/** fixture_execute - send one SCSI command and run the event loop until it completes (20 s at most). */
struct plane_result fixture_execute(struct fixture *fixture, struct plane_command *command);

/**
 * fixture_connect - connect to the map as an NBD client and select the default export with
 * NBD_OPT_EXPORT_NAME.
 * @size_bytes: receives the size of the export
 *
 * Returns the socket, or -1 on failure.
 */
int fixture_connect(const struct fixture *fixture, uint64_t *size_bytes);

uint64_t fixture_now_ms(void);
