/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "gap.h"

#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "host/disk-users.h"
#include "maps/paths/paths.h"
#include "maps/records/records.h"
#include "util/json-members.h"
#include "util/run-state.h"
#include "views/plain-disks.h"

#define PORTALS_NAMED_MAX 4
#define REASON_SIZE 400

struct gap {
	struct manager *manager;
	struct json_object *record;
};

/* A session that this daemon has only just created was no path during the gap. */
static bool is_found_down(const struct nexus *nexus)
{
	return nexus->ever_connected && (nexus->number == 0 || nexus_port_has_failed(nexus));
}

static void append(char reason[REASON_SIZE], const char *separator, const char *text)
{
	const size_t length = strlen(reason);

	snprintf(reason + length, REASON_SIZE - length, "%s%s", separator, text);
}

/* Returns their number. */
static size_t append_sessions(char reason[REASON_SIZE], const struct manager *manager)
{
	char portals[REASON_SIZE] = "", summary[64];
	const struct nexus *nexus;
	size_t down = 0, named = 0;

	list_for_each(nexus, &manager->maps->nexuses, node) {
		const char *name = *nexus->portal ? nexus->portal : nexus_shown_target(nexus);

		if (!is_found_down(nexus))
			continue;
		down++;
		if (!strstr(portals, name) && named++ <= PORTALS_NAMED_MAX)
			append(portals, *portals ? ", " : "",
			       named <= PORTALS_NAMED_MAX ? name : "...");
	}
	snprintf(summary, sizeof(summary), "; it then found %zu %s down, at ", down,
		 down == 1 ? "session" : "sessions");
	if (down > 0)
		append(reason, summary, portals);
	return down;
}

/* The LUNs are not probed yet, so the sessions of the map's targets stand for its paths. */
static void add_map_if_affected(void *owner, const char *name, const char *wwid)
{
	const struct gap *gap = owner;
	const struct map_record *stored = map_record_find_any(gap->manager, wwid);
	const struct nexus *nexus;
	size_t paths = 0, down = 0;

	if (!stored)
		return;
	list_for_each(nexus, &gap->manager->maps->nexuses, node)
		if (nexus->ever_connected && nexus_should_provide_path(nexus, stored)) {
			paths++;
			down += is_found_down(nexus);
		}
	if (down == 0)
		return;
	record_add_volume(gap->record, stored->stored.name, stored->stored.wwid);
	record_note_paths(gap->record, paths, paths - down);
}

static void add_disk(void *owner, const struct path *path)
{
	const struct gap *gap = owner;
	char name[32];

	record_add_volume(gap->record, path_device(path, name), path->dsm.lun.identity.wwid);
	record_note_paths(gap->record, 1, 0);
}

static void add_volumes(struct gap *gap)
{
	struct manager *manager = gap->manager;
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	struct nexus *nexus;

	manager->setup.plane_ops->host->unpublished_maps(manager->plane, add_map_if_affected, gap);
	list_for_each(nexus, &manager->maps->nexuses, node)
		if (is_found_down(nexus))
			plain_disks_visit_unprobed(nexus, &uses, add_disk, gap);
}

static struct json_object *record_gap(struct manager *manager)
{
	const bool has_survived = plane_traits(manager)->outlives_daemon;
	struct gap gap = { manager, record_json_new() };
	char reason[REASON_SIZE] = "stopped unexpectedly, and ";
	const struct problem diagnosis = {
		.kind = PROBLEM_NODE,
		.code = EOWNERDEAD,
		.what = (char[]){ "pathd" },
		.reason = reason,
		.hint = (char[]){ "`journalctl -u pathd` shows why it stopped, and `dmesg` any I/O "
				  "errors of that time" },
	};

	append(reason, "",
	       has_survived ? "did not observe the volumes until its restart"
			    : "its exports were unavailable until its restart");
	if (has_survived && append_sessions(reason, manager) > 0)
		add_volumes(&gap);
	record_add_past(gap.record, &diagnosis, run_state_previous_us(manager->setup.run_state));
	return gap.record;
}

struct json_object *gap_on_start(struct manager *manager)
{
	if (run_state_get(manager->setup.run_state, run_key("running")))
		return record_gap(manager);
	run_state_set(manager->setup.run_state, run_key("running"), "");
	return NULL;
}

void gap_on_stop(struct manager *manager)
{
	run_state_set(manager->setup.run_state, run_key("running"), NULL);
}

bool incident_is_gap(struct json_object *json)
{
	return get_number(json, "code") == EOWNERDEAD;
}
