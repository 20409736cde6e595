/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Path selection: derives the candidates from the published table, and picks one for each I/O. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "depth.h"
#include "io.h"
#include "link.h"
#include "map.h"

#define RUN_BYTES (32 * 1024)

static struct engine_path *find_path(struct engine_map *map, uint32_t path_id)
{
	struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		if (path->config.path_id == path_id)
			return path;
	}
	return NULL;
}

static void free_path(struct engine_path *path)
{
	list_remove(&path->node);
	path_counters_put(path->counters);
	free(path);
}

/*
 * Free unlisted paths only when there are too many. An unlisted path may return, and errors
 * reported on its LUN in the meantime still apply to this map.
 */
static void reap_paths(struct engine_map *map)
{
	struct engine_path *path, *after;
	size_t count = 0;

	list_for_each(path, &map->paths, node)
		count++;
	list_for_each_safe(path, after, &map->paths, node) {
		if (path->listed || path->holders > 0)
			continue;
		path->config.nexus = 0; /* so that ->failed is cleared when it returns */
		if (count > POLICY_PATHS_MAX) {
			free_path(path);
			count--;
		}
	}
}

void path_hold(struct io *io, struct engine_path *path)
{
	if (io->path == path)
		return;
	path_drop(io);
	io->path = path;
	path->holders++;
}

static bool is_reenabled(const struct table_path *entry, const struct engine_path *path)
{
	return path->config.nexus != entry->path.nexus ||
	       path->config.reinstate_seq != entry->path.reinstate_seq;
}

static void list_path(struct engine_map *map, const struct table_path *entry)
{
	struct engine_path *path = find_path(map, entry->path.path_id);

	if (!path) {
		path = calloc(1, sizeof(*path));
		if (!path)
			return; /* treat it as unusable; the next table retries */
		path->counters = path_counters_get(entry->counters);
		list_append(&map->paths, &path->node);
	}
	/* The main loop may have dropped the old counters while the path was unlisted. */
	if (path->counters != entry->counters && path->holders == 0) {
		path_counters_put(path->counters);
		path->counters = path_counters_get(entry->counters);
	}
	if (is_reenabled(entry, path)) {
		path->failed = false;
		path->had_conflict = false;
		path->estimate = (struct policy_estimate){ 0 };
		path->transfers_at_enable = path_transfers(path);
	}
	path->config = entry->path;
	path->listed = true;
}

/** Copy the newest table into the I/O thread's state. */
static void read_table(struct engine_map *map)
{
	const struct engine_table *table;
	struct engine_path *path;

	urcu_memb_read_lock();
	table = rcu_dereference(map->table);
	map_table_handover(table);
	list_for_each(path, &map->paths, node)
		path->listed = false;
	for (size_t i = 0; i < table->path_count; i++)
		list_path(map, &table->paths[i]);
	map->spec = table->spec;
	fallback_apply(map);
	map_table_handover(table);
	urcu_memb_read_unlock();
	reap_paths(map);
}

static bool usable(const struct worker *worker, const struct engine_path *path)
{
	const struct link *link = worker->links[path->config.session_id];

	return path->listed && !path->failed && path->config.weight != POLICY_WEIGHT_NEVER &&
	       link_accepts_io(link, path->config.nexus) &&
	       link_path_is_verified(link, &path->config);
}

static bool is_responsive(const struct worker *worker, const struct engine_path *path)
{
	return usable(worker, path) && !worker->links[path->config.session_id]->unresponsive;
}

static bool has_responsive_path(const struct worker *worker, const struct engine_map *map)
{
	const struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		if (!path->config.standby && is_responsive(worker, path))
			return true;
	}
	return false;
}

/* For the no-path timeout. A standby path or an untested path does not count. */
static bool has_working_path(const struct worker *worker, const struct engine_map *map)
{
	const struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		if (!path->config.standby && !path->config.untested && is_responsive(worker, path))
			return true;
	}
	return map->spec.has_reserve;
}

/* An unresponsive path gets new I/O only if no active path responds. */
static bool is_candidate(const struct worker *worker, const struct engine_map *map,
			 const struct engine_path *path)
{
	return is_responsive(worker, path) ||
	       (usable(worker, path) && !has_responsive_path(worker, map));
}

bool map_has_other_path(const struct worker *worker, const struct engine_map *map,
			uint32_t session_id)
{
	const struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		if (path->config.session_id != session_id && is_responsive(worker, path))
			return true;
	}
	return plane_spec_has_fallback(&map->spec);
}

bool maps_have_other_path(const struct worker *worker, uint32_t session_id)
{
	const struct engine_map *map;
	const struct engine_path *path;

	list_for_each(map, &worker->maps, node) {
		list_for_each(path, &map->paths, node) {
			if (path->config.session_id == session_id &&
			    map_has_other_path(worker, map, session_id))
				return true;
		}
	}
	return false;
}

static void save_positions(struct map_choice *choice)
{
	for (size_t i = 0; i < choice->count; i++)
		choice->paths[i]->next_lba = choice->candidates[i].next_lba;
}

static uint32_t lowest_group(struct worker *worker, const struct engine_map *map)
{
	uint32_t lowest = POLICY_GROUP_NONE;
	struct engine_path *path;

	list_for_each(path, &map->paths, node) {
		if (path->config.group < lowest && is_candidate(worker, map, path))
			lowest = path->config.group;
	}
	return lowest;
}

static void derive_candidates(struct worker *worker, struct engine_map *map)
{
	const uint32_t group = lowest_group(worker, map);
	struct map_choice *choice = &map->choice;
	struct engine_path *path;

	choice->count = 0;
	choice->run = (struct map_path_run){ 0 };
	memset(choice->memory, 0, sizeof(choice->memory));
	list_for_each(path, &map->paths, node) {
		if (path->listed && worker->links[path->config.session_id])
			link_note_lun(worker->links[path->config.session_id], path->config.lun);
		if (path->config.group != group || !is_candidate(worker, map, path))
			continue;
		worker->links[path->config.session_id]->in_use = true;
		choice->paths[choice->count] = path;
		choice->candidates[choice->count++] = (struct policy_candidate){
			.path_id = path->config.path_id,
			.weight = path->config.weight,
			.nexus = link_load(worker->links[path->config.session_id]),
			.estimate = &path->estimate,
			.next_lba = path->next_lba,
		};
	}
}

static void on_candidates(struct worker *worker, struct engine_map *map)
{
	if (map->choice.count == 0)
		map_on_no_path(worker, map);
	else
		map_on_usable_path(worker, map, has_working_path(worker, map));
}

/*
 * The reservation keys have been checked. Resume the I/O that waited for that, and report the next
 * conflict without rate limiting.
 */
static void on_keys_checked(struct worker *worker, struct engine_map *map)
{
	struct engine_path *path;

	list_for_each(path, &map->paths, node)
		path->reported_rule = NULL;
	io_resume_conflicted(worker, map);
}

static void apply_reservation(struct worker *worker, struct engine_map *map,
			      const struct plane_map_spec *before)
{
	const struct plane_map_spec *now = &map->spec;

	if (now->blocked)
		map_fail_all_io(worker, map, EBADE);
	else
		map->reject_errno = 0;
	if (now->checks != before->checks || now->protected != before->protected)
		on_keys_checked(worker, map);
}

void map_rebuild(struct worker *worker, struct engine_map *map)
{
	const struct plane_map_spec before = map->spec;

	save_positions(&map->choice);
	map->choice.count = 0; /* read_table() may free paths */
	read_table(map);
	apply_reservation(worker, map, &before);
	derive_candidates(worker, map);
	on_candidates(worker, map);
}

static void rebuild_choice(struct worker *worker, struct engine_map *map)
{
	save_positions(&map->choice);
	derive_candidates(worker, map);
	on_candidates(worker, map);
}

void map_fail_path(struct worker *worker, struct engine_map *map, struct engine_path *path)
{
	if (path->failed)
		return;
	path->failed = true;
	rebuild_choice(worker, map);
}

void maps_on_session(struct worker *worker, uint32_t session_id)
{
	struct engine_map *map;

	list_for_each(map, &worker->maps, node) {
		const struct engine_path *path;

		list_for_each(path, &map->paths, node) {
			if (path->listed && path->config.session_id == session_id) {
				rebuild_choice(worker, map);
				break;
			}
		}
	}
}

static bool has_unverified_path(const struct worker *worker, const struct map_choice *choice)
{
	for (size_t i = 0; i < choice->count; i++) {
		const struct plane_path *path = &choice->paths[i]->config;

		if (!link_path_is_verified(worker->links[path->session_id], path))
			return true;
	}
	return false;
}

void maps_on_revalidate(struct worker *worker)
{
	struct engine_map *map;

	list_for_each(map, &worker->maps, node) {
		if (has_unverified_path(worker, &map->choice))
			rebuild_choice(worker, map);
	}
}

/*
 * Return whether @io continues the current run on one path. Small I/Os from the same pass stay
 * together, so that one system call sends them and one receives their responses.
 */
static bool run_continues(struct map_path_run *run, const struct policy_io *io, uint64_t now_ns)
{
	if (run->pass_ns != now_ns || run->bytes_left < io->bytes)
		return false;
	run->bytes_left -= io->bytes;
	return true;
}

static size_t run_policy(struct engine_map *map, const struct policy_io *io, uint64_t now_ns)
{
	const struct plane_map_spec *spec = &map->spec;
	struct map_choice *choice = &map->choice;
	const bool with_runs = spec->policy->flags & POLICY_BATCHES;
	size_t index;

	if (with_runs && run_continues(&choice->run, io, now_ns))
		return choice->run.index;
	index = spec->policy->choose(choice->memory, choice->candidates, choice->count, io);
	assert(index < choice->count);
	if (with_runs)
		choice->run = (struct map_path_run){
			.index = index,
			.bytes_left = io->bytes < RUN_BYTES ? RUN_BYTES - io->bytes : 0,
			.pass_ns = now_ns,
		};
	return index;
}

__attribute__((noinline)) static size_t choose_index(struct engine_map *map, const struct io *io,
						     uint64_t now_ns)
{
	const struct map_choice *choice = &map->choice;
	const struct policy_io policy_io = {
		.lba = io->spec.lba,
		.bytes = io->spec.bytes,
		.is_read = io->spec.kind == IO_READ,
		.is_write = io->spec.kind == IO_WRITE,
		.now_ns = now_ns,
	};
	size_t index;

	if (io->same_path) {
		for (size_t i = 0; i < choice->count; i++) {
			if (choice->paths[i] == io->path)
				return i;
		}
	}
	index = run_policy(map, &policy_io, now_ns);
	if (io->other_path && choice->paths[index] == io->path)
		index = (index + 1) % choice->count;
	return index;
}

static bool has_free_slot(const struct map_choice *choice, size_t index, uint64_t now_ns)
{
	return path_has_free_slot(choice->paths[index],
				  link_of_load(choice->candidates[index].nexus), now_ns);
}

void map_watch_windows(struct worker *worker, const struct engine_map *map)
{
	for (size_t i = 0; i < map->choice.count; i++)
		link_watch_window(worker, link_of_load(map->choice.candidates[i].nexus));
}

/* With link-time optimization, this saves a call and a stack frame for each I/O. */
__attribute__((always_inline)) inline bool map_choose(struct engine_map *map, struct io *io,
						      uint64_t now_ns)
{
	struct map_choice *choice = &map->choice;
	size_t index = choice->count > 1 ? choose_index(map, io, now_ns) : 0;

	for (size_t tried = 1; !has_free_slot(choice, index, now_ns); tried++) {
		if (tried == choice->count)
			return false;
		index = (index + 1) % choice->count;
	}
	if (io->spec.kind == IO_READ || io->spec.kind == IO_WRITE)
		choice->candidates[index].next_lba = io->spec.lba + io->spec.blocks;
	path_hold(io, choice->paths[index]);
	return true;
}
