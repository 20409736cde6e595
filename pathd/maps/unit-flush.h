/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A unit that nobody writes to any more flushes its cache, over whichever path there is, until a deadline. */
#pragma once

#include "maps.h"

/** Zeroed by its owner, who sets the first five. */
struct unit_flush {
	struct manager *manager;
	uint32_t map_id;      /* 0, or a map that has ended: no path leads to the unit */
	bool has_cache;       /* as far as is known without the map; see unit_has_cache() */
	uint64_t deadline_ms; /* monotonic; a try that begins before it, and the first, has a second at least */
	/** @again: not done, and there is time: the owner calls unit_flush_try() later. It may free @flush. */
	void (*tried)(struct unit_flush *flush, bool again);
	struct task *task;    /* SYNCHRONIZE CACHE runs; or NULL */
	uint32_t path_id;     /* of the last try; 0: there was none */
	uint64_t answer_ms;   /* until then that is waited for */
	uint64_t question;    /* it was answered, and the path is asked by whom: see path->inquiries; or 0 */
	char unflushed[160];  /* why not, in words; "": nothing is left to flush */
};

/** May writes that it has answered be in its memory only? */
bool unit_has_cache(const struct map *map);
/**
 * unit_flush_try - begin a try, or look after the one that is out. ->tried() is called before this returns,
 * and again when the unit answers. Never blocks.
 */
void unit_flush_try(struct unit_flush *flush);
/** unit_flush_stop - ->tried() is not called any more; a command that is out ends by itself. */
void unit_flush_stop(struct unit_flush *flush);
