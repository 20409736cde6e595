/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Applies a target's LUN list: creates paths for new LUNs, and removes the paths of vanished LUNs.
 */
#include "skipped-luns.h"
#include "lun-form.h"
#include "util/log.h"

#define SEARCH_FIRST_MS 1000 /* our limits: about two minutes in total */
#define SEARCH_LAST_MS 64000

void path_found(struct nexus *nexus, uint64_t lun)
{
	struct dsm_path_event up = { .kind = DSM_PATH_NEXUS_UP, .nexus = nexus->number };
	struct fault fault = { 0 };
	struct path *path = path_new(nexus, lun, &fault);

	if (!path) {
		log_line(LOG_LEVEL_ERROR, "session %u: %s", nexus->id, fault.text);
		return;
	}
	path->on_target = true;
	path_event(path, &up);
}

/*
 * Rescans with exponential backoff after the LUN of a map has vanished. A restarted target may
 * accept logins before all its LUNs are configured, and does not announce them to an idle session.
 */
static void schedule_lun_search(struct nexus *nexus, bool lost, bool found)
{
	if (nexus->kind != NEXUS_ISCSI)
		return;
	if (found)
		nexus->search_ms = 0;
	if (lost)
		nexus->search_ms = SEARCH_FIRST_MS;
	if (nexus->search_ms == 0 || nexus->search_ms > SEARCH_LAST_MS)
		return;
	nexus_scan_later(nexus, nexus->search_ms);
	nexus->search_ms *= 2;
}

/* A target lists LUN 0 even if it has no logical units at all. SPC-4, "REPORT LUNS command". */
static bool is_present(const struct path *path)
{
	return path->lun != 0 || path->dsm.verified || path->dsm.reason != DSM_PATH_REASON_LUN_GONE;
}

void path_on_scan(struct nexus *nexus, const uint64_t *luns, size_t count)
{
	bool lost = false;
	bool found = false;
	struct path *path;
	struct path *after;

	list_for_each(path, &nexus->paths, node) {
		path->unmapped_by_target = path->on_target && nexus->scanned &&
					   nexus->kind == NEXUS_ISCSI;
		path->on_target = false;
	}
	lun_form_learn(nexus, luns, count);
	skipped_luns_begin(nexus);
	nexus->skipped_luns.unattached = 0;
	for (size_t i = 0; i < count; i++) {
		path = path_at(nexus, luns[i]);
		if (path) {
			path->on_target = is_present(path);
			path->unmapped_by_target &= !path->on_target;
			continue;
		}
		if (!lun_should_have_path(nexus, luns[i])) {
			nexus->skipped_luns.unattached++;
			continue;
		}
		if (skipped_luns_recheck(nexus, luns[i]))
			continue;
		found |= luns[i] != 0; /* LUN 0 is often just the controller */
		path_found(nexus, luns[i]);
	}
	list_for_each_safe(path, after, &nexus->paths, node) {
		struct dsm_path_event gone = { .kind = DSM_PATH_REMOVE };

		if (path->on_target)
			continue;
		lost |= path->map != NULL;
		path_event(path, &gone);
	}
	skipped_luns_end(nexus);
	luns_delete_unwanted(nexus);
	lun_records_set_missing(nexus, luns, count);
	schedule_lun_search(nexus, lost, found);
	nexus->scanned = true;
	nexus->scan_succeeded = true;
}
