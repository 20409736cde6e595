/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Names of states and reasons. */
#include "pathd/dsm-path.h"

const char *dsm_path_state_name(enum dsm_path_state state)
{
	static const char *const names[] = {
		[DSM_PATH_DOWN] = "down",           [DSM_PATH_PROBING] = "probing",
		[DSM_PATH_VERIFYING] = "verifying", [DSM_PATH_USABLE] = "usable",
		[DSM_PATH_STANDBY] = "standby",     [DSM_PATH_MARGINAL] = "marginal",
		[DSM_PATH_FAILED] = "failed",       [DSM_PATH_ADMIN_FAILED] = "admin-failed",
		[DSM_PATH_REMOVED] = "removed",
	};

	return names[state];
}

const char *dsm_path_reason_text(enum dsm_path_reason reason)
{
	static const char *const texts[] = {
		[DSM_PATH_REASON_NONE] = "in order",
		[DSM_PATH_REASON_NEW] = "never connected",
		[DSM_PATH_REASON_NEXUS_LOST] = "connection lost",
		[DSM_PATH_REASON_CONNECTED] = "connected",
		[DSM_PATH_REASON_IDENTITY_CHECK] = "target hinted that the unit changed",
		[DSM_PATH_REASON_PROBE_FAILED] = "bring-up failed",
		[DSM_PATH_REASON_IO_FAILED] = "I/O failed",
		[DSM_PATH_REASON_CHECK_FAILED] = "check failed",
		[DSM_PATH_REASON_LUN_GONE] = "target does not map the LUN any more",
		[DSM_PATH_REASON_GROUP_STANDBY] = "target port group is standby",
		[DSM_PATH_REASON_GROUP_UNAVAILABLE] = "target port group is unavailable",
		[DSM_PATH_REASON_GROUP_TRANSITION] = "target port group is in transition",
		[DSM_PATH_REASON_NOT_OWNER] = "another controller owns the unit",
		[DSM_PATH_REASON_FLAPPING] = "held back: it failed too often (marginal-failures)",
		[DSM_PATH_REASON_ERROR_RATE] = "held back: too many errors (marginal-failures)",
		[DSM_PATH_REASON_ADMIN] = "by the administrator",
		[DSM_PATH_REASON_IDENTITY_CHANGED] = "another unit answers at this LUN",
		[DSM_PATH_REASON_BLOCK_SIZE_CHANGED] = "the unit's block size changed",
		[DSM_PATH_REASON_SESSION_REMOVED] = "session or LUN removed",
	};

	return texts[reason];
}
