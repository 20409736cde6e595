/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pathd/dsm-health.h"

#include "base/array.h"

#define READ_GAP_MS 1000  /* between the test reads of a path */
#define OVERTAKEN_MS 2000 /* our limit: how long other paths may overtake a test read */
#define REPEATS_MAX 2     /* our limit: the kernel can need two timeouts to abort a command */

/* What the paths of a map show together. */
struct peers {
	uint64_t good_ms; /* when the latest successful test read was sent */
	bool overdue;     /* a test read in the active path group is late */
};

void dsm_health_on_good_read(struct dsm_health *health, uint64_t sent_ms)
{
	health->good_ms = MAX_OF(health->good_ms, sent_ms);
	health->rejected.since_ms = 0;
	dsm_health_end_stall(health);
}

void dsm_health_end_stall(struct dsm_health *health)
{
	health->stalled.since_ms = 0;
	health->overtaken_ms = 0;
}

void dsm_health_end_check(struct dsm_health *health)
{
	health->repeats = 0;
}

static struct peers summarize(const struct dsm_health_path *paths, size_t count, uint64_t now_ms)
{
	struct peers peers = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct dsm_health *health = paths[i].health;

		if (paths[i].rank < RANK_LAST_RESORT)
			continue;
		if (health->rejected.since_ms == 0)
			peers.good_ms = MAX_OF(peers.good_ms, health->good_ms);
		peers.overdue |= paths[i].in_use && health->stalled.since_ms != 0 &&
				 now_ms >= health->stalled.since_ms + READ_GAP_MS;
	}
	return peers;
}

/* Restarts @wait and returns true if the path has completed I/O. */
static bool note_progress(struct dsm_health_wait *wait, const struct dsm_health_path *path,
			  uint64_t now_ms)
{
	if (wait->transferred == path->transferred)
		return false;
	*wait = (struct dsm_health_wait){ now_ms, path->transferred };
	return true;
}

/* The other path groups get reads only if needed, because a read can move the LUN to them. */
static enum dsm_health_verdict on_stall(const struct dsm_health_path *path,
					const struct peers *peers, uint64_t now_ms)
{
	struct dsm_health *health = path->health;
	const bool due = !path->reading && now_ms >= health->sent_ms + READ_GAP_MS;

	if (path->rank < RANK_LAST_RESORT || !(path->in_use || peers->overdue)) {
		dsm_health_end_stall(health);
		return DSM_HEALTH_NONE;
	}
	if ((due || path->reading) && health->stalled.since_ms == 0)
		health->stalled = (struct dsm_health_wait){ now_ms, path->transferred };
	if (!due)
		return DSM_HEALTH_NONE;
	health->sent_ms = now_ms;
	return DSM_HEALTH_READ;
}

static enum dsm_health_verdict on_read_done(const struct dsm_health_path *path,
					    const struct peers *peers, uint64_t now_ms)
{
	struct dsm_health *health = path->health;

	if (!path->in_use || path->rank != RANK_ACTIVE || health->stalled.since_ms == 0 ||
	    peers->good_ms <= health->stalled.since_ms)
		return DSM_HEALTH_NONE;
	if (note_progress(&health->stalled, path, now_ms)) {
		health->overtaken_ms = 0;
	} else if (health->overtaken_ms == 0) {
		health->overtaken_ms = now_ms;
	} else if (peers->good_ms >= health->overtaken_ms + OVERTAKEN_MS) {
		dsm_health_end_stall(health);
		return DSM_HEALTH_STUCK;
	}
	return DSM_HEALTH_NONE;
}

/* LIO reports a lost backend and an unreadable block alike. Only the former affects a single path. */
static enum dsm_health_verdict on_read_rejected(const struct dsm_health_path *path,
						const struct peers *peers, uint64_t now_ms)
{
	struct dsm_health_wait *wait = &path->health->rejected;

	if (wait->since_ms == 0)
		*wait = (struct dsm_health_wait){ now_ms, path->transferred };
	else if (!note_progress(wait, path, now_ms) && path->rank == RANK_ACTIVE &&
		 peers->good_ms > wait->since_ms)
		return DSM_HEALTH_STUCK;
	return DSM_HEALTH_NONE;
}

/* An overloaded target lets newer commands overtake a check. But a single LUN can also hang. */
static enum dsm_health_verdict on_check_timeout(const struct dsm_health_path *path,
						const struct dsm_health_event *event)
{
	struct dsm_health *health = path->health;

	if (note_progress(&health->late, path, event->now_ms))
		health->repeats = 0;
	else if (!event->other_lun_responded || ++health->repeats > REPEATS_MAX)
		return DSM_HEALTH_HUNG;
	return DSM_HEALTH_REPEAT;
}

static enum dsm_health_verdict decide(const struct dsm_health_path *path, const struct peers *peers,
				      const struct dsm_health_event *event)
{
	if (event->path && event->path != path->health)
		return DSM_HEALTH_NONE;
	switch (event->kind) {
	case DSM_HEALTH_STALL:
		return on_stall(path, peers, event->now_ms);
	case DSM_HEALTH_READ_DONE:
		return on_read_done(path, peers, event->now_ms);
	case DSM_HEALTH_READ_REJECTED:
		return on_read_rejected(path, peers, event->now_ms);
	case DSM_HEALTH_CHECK_TIMEOUT:
		return on_check_timeout(path, event);
	case DSM_HEALTH_CHECK_LATE:
		note_progress(&path->health->late, path, event->now_ms);
		break;
	}
	return DSM_HEALTH_NONE;
}

void dsm_health_decide(struct dsm_health_path *paths, size_t count,
		       const struct dsm_health_event *event)
{
	const struct peers peers = summarize(paths, count, event->now_ms);

	for (size_t i = 0; i < count; i++)
		paths[i].verdict = decide(&paths[i], &peers, event);
}
