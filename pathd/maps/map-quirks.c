/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports what a map's LUN cannot do. */
#include "maps.h"

static const char *describe_refusal(enum plane_feature feature)
{
	switch (feature) {
	case PLANE_FEATURE_UNMAP:
		return "UNMAP, which pathd no longer sends";
	case PLANE_FEATURE_WRITE_SAME:
		return "WRITE SAME, so pathd zeroes blocks with plain writes";
	case PLANE_FEATURE_WRITE_SAME_UNMAP:
		return "WRITE SAME with the UNMAP bit, which pathd no longer sets";
	case PLANE_FEATURE_FLUSH:
		return "SYNCHRONIZE CACHE and reports no write cache, so flushes succeed without it";
	case PLANE_FEATURE_CACHE_FLUSH:
		return "SYNCHRONIZE CACHE although it has a write cache, so flushes fail; see "
		       "write-cache in pathd.conf(5)";
	case PLANE_FEATURE_LARGE_TRANSFER:
		break;
	}
	return "a read or write, so pathd tries smaller commands";
}

void map_report_refusal(struct map *map, const struct plane_refusal *refusal)
{
	char sense[96];
	char size[40] = "";

	scsi_sense_format(&refusal->sense, sense, sizeof(sense));
	if (refusal->feature == PLANE_FEATURE_LARGE_TRANSFER)
		snprintf(size, sizeof(size), "%u bytes, ", refusal->bytes);
	map_event(map, EVENT_COMMAND_REJECTED,
		  refusal->feature == PLANE_FEATURE_CACHE_FLUSH ? MANAGER_EVENT_ERROR
								: MANAGER_EVENT_NOTICE,
		  "the LUN rejected %s (%ssense %s)", describe_refusal(refusal->feature), size,
		  sense);
}
