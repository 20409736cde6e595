/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

/** How far a map can rely on a path, in ascending order. */
enum path_rank {
	RANK_NONE,
	RANK_STANDBY,     /* it works, but its port must become active first */
	RANK_LAST_RESORT, /* marginal or untested: it is enabled when no active path is left */
	RANK_ACTIVE,      /* it can handle I/O now, even if its path group is not in use */
};
