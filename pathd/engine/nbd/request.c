/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Splits an NBD request into a sequence of I/Os that each fit one SCSI command, and builds the
 * reply.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "pathd/scsi-vpd.h"

#include "engine/map.h"
#include "server.h"

#define IO_BYTES_MAX (4u << 20)    /* our limit for one SCSI command */
#define ZERO_BLOCKS_MAX (1u << 22) /* our limit for one WRITE SAME or UNMAP, which can be slow */
#define FREE_REQUESTS_MAX 8192     /* our limit: requests cached for reuse */

bool request_carries_data(const struct nbd_request *wire)
{
	return wire->command == NBD_COMMAND_READ || wire->command == NBD_COMMAND_WRITE;
}

struct request *request_new(struct worker *worker, struct nbd_client *client,
			    const struct nbd_request *wire)
{
	struct request *request = worker->memory.requests;

	if (request) {
		worker->memory.requests = (struct request *)request->node.next;
		worker->memory.free_requests--;
	} else {
		request = calloc(1, sizeof(*request));
		if (!request)
			return NULL;
	}
	request->client = client;
	request->wire = *wire;
	request->buffer = NULL;
	request->done_bytes = 0;
	request->flushing = false;
	request->cached = false;
	request->io.path = NULL;
	request->io.owner = client;
	request->io.ordered = false;
	request->io.following_blocks = 0;
	request->io.drain.pending = false;
	list_append(&client->running, &request->node);
	client->requests++;
	return request;
}

bool request_get_buffer(struct worker *worker, struct request *request)
{
	if (!request_carries_data(&request->wire))
		return true;
	request->buffer = buffer_get(&worker->memory.buffers, request->wire.length);
	if (!request->buffer)
		return false;
	request->client->buffer_bytes += buffer_size(request->wire.length);
	return true;
}

static void drop_buffer(struct worker *worker, struct request *request)
{
	if (!request->buffer)
		return;
	buffer_put(&worker->memory.buffers, request->buffer, request->wire.length);
	request->client->buffer_bytes -= buffer_size(request->wire.length);
	request->buffer = NULL;
}

void request_free(struct worker *worker, struct request *request)
{
	struct nbd_client *client = request->client;

	drop_buffer(worker, request);
	list_remove(&request->node);
	client->requests--;
	if (worker->memory.free_requests == FREE_REQUESTS_MAX) {
		free(request);
		return;
	}
	request->node.next = (struct list *)worker->memory.requests;
	worker->memory.requests = request;
	worker->memory.free_requests++;
}

static void queue_reply(struct worker *worker, struct request *request)
{
	struct nbd_client *client = request->client;

	list_remove(&request->node);
	list_append(&client->output.replies, &request->node);
	if (list_empty(&client->output.dirty_node))
		list_append(&worker->dirty_clients, &client->output.dirty_node);
}

void request_finish(struct worker *worker, struct request *request, enum nbd_error error)
{
	struct nbd_client *client = request->client;
	const struct nbd_request *wire = &request->wire;

	if (client->state == CLIENT_CLOSED) {
		request_free(worker, request);
		client_reap(worker, client);
		return;
	}
	request->data_bytes = wire->command == NBD_COMMAND_READ && !error ? wire->length : 0;
	if (request->data_bytes == 0)
		drop_buffer(worker, request);
	if (!client->handshake.structured || wire->command != NBD_COMMAND_READ)
		request->header_bytes = (uint32_t)nbd_simple_reply_encode(request->header,
									  wire->cookie, error);
	else if (error)
		request->header_bytes = (uint32_t)nbd_error_chunk_encode(request->header,
									 wire->cookie, error);
	else
		request->header_bytes = (uint32_t)nbd_read_chunk_encode(request->header,
									wire->cookie, wire->offset,
									wire->length);
	queue_reply(worker, request);
}

static uint32_t transfer_limit(const struct plane_lun *lun)
{
	uint64_t bytes = IO_BYTES_MAX;

	if (lun->max_transfer_blocks)
		bytes = MIN_OF(bytes, (uint64_t)lun->max_transfer_blocks * lun->block_size);
	return (uint32_t)bytes;
}

static bool may_unmap(const struct plane_lun *lun)
{
	return lun->unmap_max_blocks && !(lun->unused_commands & PLANE_FEATURE_UNMAP);
}

static bool may_write_same_unmap(const struct plane_lun *lun)
{
	return lun->write_same_unmap && !(lun->unused_commands & PLANE_FEATURE_WRITE_SAME_UNMAP);
}

static enum io_kind allocating_zero_kind(const struct plane_lun *lun)
{
	return lun->write_same && !(lun->unused_commands & PLANE_FEATURE_WRITE_SAME) ? IO_WRITE_SAME
										     : IO_WRITE;
}

static enum io_kind zero_kind(const struct request *request)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;

	if (may_write_same_unmap(lun) && !(request->wire.flags & NBD_COMMAND_NO_HOLE))
		return IO_WRITE_SAME_UNMAP;
	return allocating_zero_kind(lun);
}

/** Return the maximum number of blocks for one command of @kind. */
static uint32_t range_limit(const struct plane_lun *lun, enum io_kind kind)
{
	uint64_t blocks = ZERO_BLOCKS_MAX;

	if (kind == IO_UNMAP)
		blocks = MIN_OF(blocks, lun->unmap_max_blocks);
	else if (lun->write_same_max_blocks)
		blocks = MIN_OF(blocks, lun->write_same_max_blocks);
	return (uint32_t)blocks;
}

static bool fua_of(const struct request *request)
{
	return (request->wire.flags & NBD_COMMAND_FUA) && request->client->map->spec.lun.fua;
}

/** Prepare the next I/O of a trim or write-zeroes request, for at most @left bytes. */
static void plan_range(struct worker *worker, struct request *request, enum io_kind kind,
		       uint64_t left)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;
	struct io_spec *spec = &request->io.spec;

	spec->kind = kind;
	spec->fua = kind == IO_WRITE && fua_of(request);
	spec->data = worker->memory.zeroes;
	if (kind == IO_WRITE) {
		const uint64_t limit = MIN_OF(transfer_limit(lun), WORKER_ZEROES_BYTES);

		spec->bytes = (uint32_t)MIN_OF(left, limit);
		spec->blocks = spec->bytes / lun->block_size;
		return;
	}
	spec->blocks = (uint32_t)MIN_OF(left / lun->block_size, (uint64_t)range_limit(lun, kind));
	spec->bytes = kind == IO_UNMAP ? (uint32_t)sizeof(request->io.parameters) : lun->block_size;
}

/* Like the other rare cases, this is not inlined, so that reads and writes do not pay for it. */
__attribute__((noinline)) static void plan_trim(struct worker *worker, struct request *request)
{
	plan_range(worker, request,
		   may_unmap(&request->client->map->spec.lun) ? IO_UNMAP : IO_WRITE_SAME_UNMAP,
		   request->wire.length - request->done_bytes);
}

/*
 * Some LUNs execute WRITE SAME with the UNMAP bit as a discard, which skips partial granules. Set
 * the bit only for whole granules.
 */
__attribute__((noinline)) static void plan_zeroes(struct worker *worker, struct request *request)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;
	const uint64_t granule = MAX_OF(lun->unmap_granularity_blocks, 1U);
	const uint64_t to_boundary =
		(lun->unmap_alignment_block % granule + granule - request->io.spec.lba % granule) %
		granule;
	uint64_t blocks = (request->wire.length - request->done_bytes) / lun->block_size;
	enum io_kind kind = zero_kind(request);

	if (kind == IO_WRITE_SAME_UNMAP) {
		const uint64_t most = MIN_OF(blocks, (uint64_t)range_limit(lun, kind));

		if (to_boundary == 0 && most >= granule) {
			blocks = most - most % granule;
		} else {
			kind = allocating_zero_kind(lun);
			if (to_boundary > 0 && blocks >= to_boundary + granule)
				blocks = to_boundary;
		}
	}
	plan_range(worker, request, kind, blocks * lun->block_size);
}

static void plan_transfer(struct request *request, enum io_kind kind)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;
	const uint32_t left = request->wire.length - (uint32_t)request->done_bytes;
	struct io_spec *spec = &request->io.spec;

	spec->kind = kind;
	spec->fua = kind == IO_WRITE && fua_of(request);
	spec->data = request->buffer + request->done_bytes;
	spec->bytes = MIN_OF(left, transfer_limit(lun));
	spec->blocks = spec->bytes / lun->block_size;
}

static void plan_flush(struct request *request)
{
	request->io.spec = (struct io_spec){ .kind = IO_FLUSH };
	request->flushing = true;
}

static void plan(struct worker *worker, struct request *request)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;

	request->io.spec.lba = (request->wire.offset + request->done_bytes) / lun->block_size;
	switch (request->wire.command) {
	case NBD_COMMAND_READ:
		plan_transfer(request, IO_READ);
		break;
	case NBD_COMMAND_WRITE:
		plan_transfer(request, IO_WRITE);
		break;
	case NBD_COMMAND_TRIM:
		plan_trim(worker, request);
		break;
	case NBD_COMMAND_WRITE_ZEROES:
		plan_zeroes(worker, request);
		break;
	case NBD_COMMAND_FLUSH:
		plan_flush(request);
		break;
	}
}

/** Return the number of request bytes that the completed I/O covered. */
static uint64_t covered(const struct request *request)
{
	return (uint64_t)request->io.spec.blocks * request->client->map->spec.lun.block_size;
}

/** Return whether a cache flush is needed to emulate FUA. */
static bool needs_fua_flush(const struct request *request)
{
	return (request->wire.flags & NBD_COMMAND_FUA) && !request->flushing &&
	       request->wire.command != NBD_COMMAND_READ && request->cached &&
	       fallback_needs_flush(request->client->map);
}

void request_add_ordered(struct request *request)
{
	const uint64_t left = request->wire.length - request->done_bytes;
	struct io *io = &request->io;

	if (!io_changes_data(io))
		return;
	io->following_blocks = left / request->client->map->spec.lun.block_size - io->spec.blocks;
	order_add(io);
}

/**
 * Start the request's next I/O. If the client has disconnected, the I/O keeps the previous one's
 * position in map->ordered.
 */
static void submit(struct worker *worker, struct request *request)
{
	const uint64_t sequence = request->io.sequence;

	io_start(worker, request->client->map, &request->io);
	if (request->client->state == CLIENT_CLOSED) {
		request->io.sequence = sequence;
		request_add_ordered(request);
	}
}

static void on_io_done(struct worker *worker, struct io *io, int error)
{
	struct request *request = container_of(io, struct request, io);
	struct engine_map *map = request->client->map;

	if (error && error != IO_REPLAN) {
		/* The client is gone, so let the next flush report the error. */
		if (request->flushing && request->client->state == CLIENT_CLOSED)
			map->deferred_error = true;
		request_finish(worker, request, nbd_error_from_errno(error));
		return;
	}
	if (!error && !request->flushing) {
		request->done_bytes += covered(request);
		request->cached |= !io->spec.fua;
	}
	if (request->flushing ||
	    (request->client->state == CLIENT_CLOSED && !request->client->sent_disconnect))
		request_finish(worker, request, NBD_OK);
	else if (request->done_bytes < request->wire.length)
		request_start(worker, request);
	else if (needs_fua_flush(request)) {
		plan_flush(request);
		submit(worker, request);
	} else {
		request_finish(worker, request, NBD_OK);
	}
}

/**
 * Reply to a block status request with its first extent. The client sends another request for the
 * rest. An extent never exceeds the request, because only that range has waited for held writes.
 */
static void finish_block_status(struct worker *worker, struct request *request,
				const struct scsi_extent *extent)
{
	const uint64_t bytes = (uint64_t)extent->blocks * request->client->map->spec.lun.block_size;

	request->data_bytes = 0;
	request->header_bytes = (uint32_t)nbd_extent_chunk_encode(
		request->header, request->wire.cookie,
		(uint32_t)MIN_OF(bytes, (uint64_t)request->wire.length), extent->deallocated);
	queue_reply(worker, request);
}

/* "Allocated" is always a correct block status, whereas a wrong "zero" loses data in a copy. */
static const struct scsi_extent all_allocated = { .blocks = UINT32_MAX };

static void on_lba_status(struct worker *worker, struct io *io, int error)
{
	struct request *request = container_of(io, struct request, io);
	const struct plane_lun *lun = &request->client->map->spec.lun;
	struct scsi_extent extent = all_allocated;

	if (error || request->client->state == CLIENT_CLOSED) {
		request_finish(worker, request, nbd_error_from_errno(error));
		return;
	}
	if (lun->lba_status)
		scsi_lba_status_decode(io->spec.data, io->spec.bytes, io->spec.lba,
				       lun->capacity_blocks, &extent);
	finish_block_status(worker, request, &extent);
}

static void start_block_status(struct worker *worker, struct request *request)
{
	const struct plane_lun *lun = &request->client->map->spec.lun;

	if (!lun->lba_status) {
		finish_block_status(worker, request, &all_allocated);
		return;
	}
	request->io.spec = (struct io_spec){
		.kind = IO_LBA_STATUS,
		.lba = request->wire.offset / lun->block_size,
		.blocks = request->wire.length / lun->block_size,
		.data = request->io.parameters,
		.bytes = SCSI_LBA_STATUS_BYTES,
	};
	request->io.done = on_lba_status;
	io_start(worker, request->client->map, &request->io);
}

/**
 * Handle a request that plan() does not cover: block status, and those that need no command or must
 * fail immediately. Returns false for others.
 */
__attribute__((noinline)) static bool handle_unplanned(struct worker *worker,
						       struct request *request)
{
	struct engine_map *map = request->client->map;
	const struct nbd_request *wire = &request->wire;

	if (wire->command == NBD_COMMAND_BLOCK_STATUS)
		start_block_status(worker, request);
	else if (wire->command == NBD_COMMAND_FLUSH && !fallback_needs_flush(map))
		/* The target can report a deferred error even if it reports no write cache. */
		request_finish(worker, request,
			       nbd_error_from_errno(io_consume_deferred_error(map)));
	else if (wire->command == NBD_COMMAND_TRIM && !may_unmap(&map->spec.lun) &&
		 !may_write_same_unmap(&map->spec.lun))
		request_finish(worker, request, NBD_OK); /* a trim is only a hint */
	else if (wire->command == NBD_COMMAND_WRITE_ZEROES &&
		 (wire->flags & NBD_COMMAND_FAST_ZERO) && zero_kind(request) == IO_WRITE)
		request_finish(worker, request, NBD_ENOTSUP);
	else
		return false;
	return true;
}

void request_start(struct worker *worker, struct request *request)
{
	struct engine_map *map = request->client->map;

	if (map->removed) {
		request_finish(worker, request, NBD_ESHUTDOWN);
		return;
	}
	if (!request_carries_data(&request->wire) && handle_unplanned(worker, request))
		return;
	plan(worker, request);
	request->io.done = on_io_done;
	submit(worker, request);
}
