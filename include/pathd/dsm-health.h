/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Decides whether a path has failed although it has reported no error to the map's I/O. Examples are
 * a gateway that responds with BUSY, which the kernel retries for minutes, and a LUN that hangs
 * while its session responds to pings.
 *
 * A path that completes I/O never fails here; dsm-slow.h compares the latency of such paths. A test
 * read fails a path only if a later one succeeds on another path, so a LUN that is slow or
 * unreadable on all paths loses none.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/** How far a map can rely on a path, in ascending order. */
enum path_rank {
	RANK_NONE,
	RANK_STANDBY,     /* it works, but its port must become active first */
	RANK_LAST_RESORT, /* marginal or untested: it is enabled when no active path is left */
	RANK_ACTIVE,      /* it can handle I/O now, even if its path group is not in use */
};

/** A period in which a path has completed no I/O. */
struct dsm_health_wait {
	uint64_t since_ms;    /* 0: none */
	uint64_t transferred; /* the path's counter at that time */
};

/** The history of one path. Zero it before use. All fields are private. */
struct dsm_health {
	uint64_t sent_ms;                /* of the last test read for a stall */
	uint64_t good_ms;                /* when the latest successful test read was sent */
	struct dsm_health_wait stalled;  /* its map is stalled, and no test read has succeeded */
	struct dsm_health_wait rejected; /* the reads of its checks are rejected */
	struct dsm_health_wait late;     /* its check has no response */
	uint64_t overtaken_ms; /* when another path first completed a read that began in ->stalled */
	unsigned int repeats;  /* of the current check, without I/O on this path */
};

enum dsm_health_verdict {
	DSM_HEALTH_NONE,
	DSM_HEALTH_READ,   /* send a test read, and report DSM_HEALTH_READ_DONE if it succeeds */
	DSM_HEALTH_REPEAT, /* repeat the check */
	DSM_HEALTH_HUNG,   /* fail the path: its check has timed out */
	DSM_HEALTH_STUCK,  /* fail the path: it completes nothing, while another path works */
};

/** One path of the map. */
struct dsm_health_path {
	struct dsm_health *health;
	enum path_rank rank;             /* RANK_NONE if it must get no test read */
	bool in_use;                     /* it is in the active path group */
	bool reading;                    /* the read of DSM_HEALTH_READ is outstanding */
	uint64_t transferred;            /* total bytes of its completed reads and writes */
	enum dsm_health_verdict verdict; /* the result */
};

enum dsm_health_event_kind {
	DSM_HEALTH_STALL, /* requests wait for the target; repeat it while they do */
	DSM_HEALTH_READ_DONE,
	DSM_HEALTH_READ_REJECTED, /* the read of a check of ->path has got a path error */
	DSM_HEALTH_CHECK_LATE,    /* the check of ->path is overdue */
	DSM_HEALTH_CHECK_TIMEOUT, /* ->path, ->other_lun_responded */
};

struct dsm_health_event {
	enum dsm_health_event_kind kind;
	uint64_t now_ms;
	const struct dsm_health *path; /* NULL for the events of the whole map */
	bool other_lun_responded;      /* on the same nexus, since the check was last sent */
};

/** Sets ->verdict for each of the @count paths of one map. */
void dsm_health_decide(struct dsm_health_path *paths, size_t count,
		       const struct dsm_health_event *event);

/* These only clear a suspicion, so a healthy map needs no counters and no decision. */
void dsm_health_on_good_read(struct dsm_health *health, uint64_t sent_ms);
void dsm_health_end_stall(struct dsm_health *health);
void dsm_health_end_check(struct dsm_health *health);
