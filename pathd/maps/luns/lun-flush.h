/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Flushes the write cache of a LUN that has no more writers. Retries on any path until a deadline.
 */
#pragma once

#include "maps/maps.h"

/** The owner zeroes this, and sets ->manager, ->map_id, ->has_cache, ->deadline_ms and ->attempt_done. */
struct lun_flush {
	struct manager *manager;
	uint32_t map_id; /* 0, or the ID of a freed map: the LUN has no path */
	bool has_cache;  /* used if there is no map; see lun_has_write_cache() */
	/* Monotonic. The first attempt, and any that starts before this time, gets at least 1 s. */
	uint64_t deadline_ms;
	/**
	 * If @again is true, the flush is unfinished and has time left: the owner must call
	 * lun_flush_try() later. The callback may free @flush.
	 */
	void (*attempt_done)(struct lun_flush *flush, bool again);
	struct task *task;            /* the running SYNCHRONIZE CACHE, or NULL */
	uint32_t path_id;             /* path of the last attempt; 0: there was none */
	uint64_t attempt_deadline_ms; /* deadline of the last attempt */
	uint64_t wwid_check_seq;      /* path->wwid_check_seq to reach after the flush; or 0 */
	char error[160];              /* human-readable error; "": nothing is left to flush */
};

/** Returns whether acknowledged writes may exist only in the LUN's volatile cache. */
bool lun_has_write_cache(const struct map *map);
/**
 * lun_flush_try - start an attempt, or check on the running one.
 *
 * Calls ->attempt_done() before it returns, and again when the LUN responds. Never blocks.
 */
void lun_flush_try(struct lun_flush *flush);
/** lun_flush_stop - stop calling ->attempt_done(). An outstanding command is orphaned. */
void lun_flush_stop(struct lun_flush *flush);
