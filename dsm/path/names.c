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
		[DSM_PATH_REASON_NONE] = "healthy",
		[DSM_PATH_REASON_NEW] = "never connected",
		[DSM_PATH_REASON_NEXUS_LOST] = "connection lost",
		[DSM_PATH_REASON_CONNECTED] = "connected",
		[DSM_PATH_REASON_IDENTITY_CHECK] = "target reported that the LUN may have changed",
		[DSM_PATH_REASON_PROBE_FAILED] = "cannot read the LUN's WWID, size or ALUA state",
		[DSM_PATH_REASON_IO_FAILED] = "I/O failed",
		[DSM_PATH_REASON_STUCK] = "completed no I/O while another path worked",
		[DSM_PATH_REASON_CHECK_FAILED] = "path check failed",
		[DSM_PATH_REASON_TEST_FAILED] = "test read failed",
		[DSM_PATH_REASON_LUN_GONE] = "target no longer presents the LUN",
		[DSM_PATH_REASON_DISK_DELETED] = "another program has deleted the disk",
		[DSM_PATH_REASON_GROUP_STANDBY] = "target port group is standby",
		[DSM_PATH_REASON_GROUP_UNAVAILABLE] = "target port group is unavailable",
		[DSM_PATH_REASON_GROUP_TRANSITION] = "target port group is in transition",
		[DSM_PATH_REASON_NOT_OWNER] = "another controller owns the LUN",
		[DSM_PATH_REASON_FLAPPING] = "failed too often within a minute (marginal-failures)",
		[DSM_PATH_REASON_ERROR_RATE] = "too many I/O errors within a minute",
		[DSM_PATH_REASON_ADMIN] = "requested by the administrator",
		[DSM_PATH_REASON_IDENTITY_CHANGED] = "the LUN's WWID changed",
		[DSM_PATH_REASON_BLOCK_SIZE_CHANGED] = "the LUN's block size changed",
		[DSM_PATH_REASON_SESSION_REMOVED] = "session or LUN removed",
	};

	return texts[reason];
}
