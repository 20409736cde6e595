/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps resent writes in order with the I/O that overlaps them.
 *
 * The old nexus may still execute an unacknowledged write, so the write is held until the write
 * drain is complete. Later I/O to the same blocks waits behind it, so that the LUN receives both in
 * submission order. The same applies to a write whose client has disconnected, because the next
 * client does not wait for that write before it writes to the same blocks.
 */
#include <errno.h>
#include <stdlib.h>

#include "engine.h"
#include "io.h"
#include "map.h"

/*
 * An unacknowledged write that was failed to its client, but that the target may still execute. All
 * writes to the map wait until its session is drained, so one record per session and LUN is enough.
 */
struct undrained_write {
	struct list node; /* in map->undrained */
	struct io_drain drain;
};

static bool awaits_drain(const struct engine_map *map, const struct io *io)
{
	return !list_empty(&map->undrained) && io_changes_data(io);
}

/* Returns false if out of memory. */
static bool record_undrained(struct engine_map *map, const struct io_drain *drain)
{
	struct undrained_write *write;

	list_for_each(write, &map->undrained, node) {
		if (write->drain.session_id != drain->session_id || write->drain.lun != drain->lun)
			continue;
		if (write->drain.nexus < drain->nexus)
			write->drain = *drain;
		return true;
	}
	write = malloc(sizeof(*write));
	if (!write)
		return false;
	write->drain = *drain;
	list_append(&map->undrained, &write->node);
	return true;
}

static void free_undrained(struct undrained_write *write)
{
	list_remove(&write->node);
	free(write);
}

void order_clear(struct engine_map *map)
{
	struct undrained_write *write, *next;

	list_for_each_safe(write, next, &map->undrained, node)
		free_undrained(write);
}

static bool overlaps(const struct io *a, const struct io *b)
{
	if (!io_changes_data(a) && !io_changes_data(b))
		return false;
	return a->spec.lba < b->spec.lba + b->spec.blocks + b->following_blocks &&
	       b->spec.lba < a->spec.lba + a->spec.blocks + a->following_blocks;
}

void order_add(struct io *io)
{
	struct list *pos = &io->map->ordered;

	if (io->ordered)
		return;
	/* Insert by sequence number. Search from the tail, where new I/Os belong. */
	while (pos->prev != &io->map->ordered &&
	       list_entry(pos->prev, struct io, order_node)->sequence > io->sequence)
		pos = pos->prev;
	list_append(pos, &io->order_node);
	io->ordered = true;
}

bool order_conflicts(const struct engine_map *map, const struct io *io)
{
	const struct io *other;

	list_for_each(other, &map->ordered, order_node) {
		if (overlaps(other, io))
			return true;
	}
	return awaits_drain(map, io);
}

bool order_allows(const struct io *io)
{
	const struct io *other;

	if (io->drain.pending || awaits_drain(io->map, io))
		return false;
	list_for_each(other, &io->map->ordered, order_node) {
		if (other == io)
			break;
		if (overlaps(other, io))
			return false;
	}
	return true;
}

void order_hold(struct worker *worker, struct io *io)
{
	io->state = IO_HELD;
	deadline_on_wait(worker, io);
	io->map->held++;
	if (io->map->no_path.expired)
		order_fail(worker, io->map, EIO);
}

/* Pause the map's I/O while an ORDERED read is outstanding for any of its unacknowledged writes. */
static void update_quiet(struct worker *worker, struct engine_map *map)
{
	const bool before = map->quiesced;
	const struct undrained_write *write;
	const struct io *io;

	map->quiesced = false;
	list_for_each(io, &map->ordered, order_node)
		map->quiesced |= io->drain.pending && io->drain.barrier;
	list_for_each(write, &map->undrained, node)
		map->quiesced |= write->drain.barrier;
	if (before && !map->quiesced)
		map_wake(worker, map);
}

void order_barrier(struct worker *worker, struct engine_map *map, uint32_t session_id, uint64_t lun,
		   bool out)
{
	struct undrained_write *write;
	struct io *io;

	list_for_each(write, &map->undrained, node) {
		if (write->drain.session_id == session_id && write->drain.lun == lun)
			write->drain.barrier = out;
	}
	list_for_each(io, &map->ordered, order_node) {
		if (io->drain.pending && io->drain.session_id == session_id && io->drain.lun == lun)
			io->drain.barrier = out;
	}
	update_quiet(worker, map);
}

static void pass_on_deadline(struct worker *worker, const struct io *earlier)
{
	struct io *io;

	list_for_each(io, &earlier->map->ordered, order_node)
		if (io->state == IO_HELD && io->sequence > earlier->sequence &&
		    overlaps(earlier, io))
			deadline_inherit(worker, io, earlier);
}

void order_remove(struct worker *worker, struct io *io)
{
	if (io->attempts.path_failures > 0 && io->map->held > 0)
		pass_on_deadline(worker, io);
	list_remove(&io->order_node);
	io->ordered = false;
	io->drain.pending = false;
	if (io->map->quiesced)
		update_quiet(worker, io->map);
	if (io->map->held > 0)
		order_run(worker, io->map);
}

void order_run(struct worker *worker, struct engine_map *map)
{
	struct io *io, *after;

	list_for_each_safe(io, after, &map->ordered, order_node) {
		if (io->state != IO_HELD || !order_allows(io))
			continue;
		map->held--;
		deadline_update(worker, io);
		io_requeue(worker, io);
	}
}

static bool is_drained(const struct io_drain *drain, uint32_t session_id, uint32_t nexus,
		       const uint64_t *lun)
{
	return drain->session_id == session_id && drain->nexus <= nexus &&
	       (!lun || drain->lun == *lun);
}

void order_drained(struct worker *worker, struct engine_map *map, uint32_t session_id,
		   uint32_t nexus, const uint64_t *lun)
{
	struct undrained_write *write, *next;
	struct io *io;

	list_for_each_safe(write, next, &map->undrained, node) {
		if (is_drained(&write->drain, session_id, nexus, lun))
			free_undrained(write);
	}
	list_for_each(io, &map->ordered, order_node) {
		if (io->drain.pending && is_drained(&io->drain, session_id, nexus, lun))
			io->drain.pending = false;
	}
	update_quiet(worker, map);
	order_run(worker, map);
}

static void fail_held(struct worker *worker, struct engine_map *map, int error, bool only_overdue)
{
	struct list failed;
	struct io *io, *after;

	list_init(&failed);
	list_for_each_safe(io, after, &map->ordered, order_node) {
		if (io->state != IO_HELD || (only_overdue && !deadline_has_passed(worker, io)))
			continue;
		/*
		 * If the record cannot be allocated, keep holding the write so that later writes
		 * wait behind it. That is unnecessary if the map rejects all I/O.
		 */
		if (io->drain.pending && !record_undrained(map, &io->drain) && !map->reject_errno)
			continue;
		map->held--;
		io->state = IO_IDLE;
		list_append(&failed, &io->node);
	}
	while (!list_empty(&failed)) {
		io = list_first(&failed, struct io, node);
		list_remove(&io->node);
		io_finish(worker, io, error);
	}
}

void order_fail(struct worker *worker, struct engine_map *map, int error)
{
	fail_held(worker, map, error, false);
}

void order_fail_overdue(struct worker *worker, struct engine_map *map)
{
	fail_held(worker, map, EIO, true);
}
