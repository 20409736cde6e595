/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps a LUN usable that rejects an optional command or has a transfer limit that it does not
 * report. The map remembers the refusal until it is removed.
 */
#include <errno.h>

#include "io.h"
#include "map.h"

#define ASC_INVALID_OPCODE 0x20
#define ASC_LBA_OUT_OF_RANGE 0x21
#define ASC_INVALID_FIELD 0x24
#define ASC_INVALID_PARAMETER 0x26
#define TRANSFER_BYTES_MIN (16u << 10) /* our limit; the transfer test reads this much */

static void record(const struct io *io, enum plane_feature feature)
{
	io->map->fallback.refused |= feature;
	io->map->spec.lun.unused_commands |= feature;
}

static void limit_transfers(struct engine_map *map, uint32_t blocks)
{
	const uint32_t published = map->fallback.table_max_transfer_blocks;

	map->fallback.max_transfer_blocks = blocks;
	map->spec.lun.max_transfer_blocks = blocks && published ? MIN_OF(blocks, published)
								: MAX_OF(blocks, published);
}

void fallback_apply(struct engine_map *map)
{
	map->spec.lun.unused_commands |= map->fallback.refused;
	map->fallback.table_max_transfer_blocks = map->spec.lun.max_transfer_blocks;
	limit_transfers(map, map->fallback.max_transfer_blocks);
}

/*
 * SBC-3 specifies INVALID FIELD IN CDB for a transfer that is too long. Each refusal lowers the
 * limit to the next power of two. If a small transfer is rejected too, its length was not the cause.
 */
static int on_transfer(struct io *io)
{
	const uint32_t learned = io->map->fallback.max_transfer_blocks;
	uint32_t blocks;

	if (io->spec.bytes <= TRANSFER_BYTES_MIN || io->spec.blocks < 2) {
		limit_transfers(io->map, 0);
		return EREMOTEIO;
	}
	blocks = 1U << (31 - __builtin_clz(io->spec.blocks - 1));
	limit_transfers(io->map, learned ? MIN_OF(learned, blocks) : blocks);
	record(io, PLANE_FEATURE_LARGE_TRANSFER);
	return IO_REPLAN;
}

/* A LUN that neither knows the command nor reports a write cache has nothing to flush. */
static int on_flush(struct io *io)
{
	if (io->map->spec.lun.write_cache_reported) {
		record(io, PLANE_FEATURE_CACHE_FLUSH);
		return EREMOTEIO;
	}
	io->path->rejects_flush = true;
	record(io, PLANE_FEATURE_FLUSH);
	return 0;
}

/* The paths may lead to different gateways, so each one has to reject the command itself. */
__attribute__((noinline)) bool fallback_needs_flush(const struct engine_map *map)
{
	const struct map_choice *choice = &map->choice;

	if (!map->spec.lun.write_cache)
		return false;
	for (size_t i = 0; i < choice->count; i++)
		if (!choice->paths[i]->rejects_flush)
			return true;
	return choice->count == 0 || map->spec.lun.write_cache_reported;
}

static bool is_illegal(const struct scsi_sense *sense, uint8_t asc)
{
	return sense->valid && !sense->deferred && sense->key == SCSI_KEY_ILLEGAL_REQUEST &&
	       sense->asc == asc && sense->ascq == 0;
}

int fallback_on_error(struct io *io, const struct scsi_sense *sense)
{
	if (is_illegal(sense, ASC_LBA_OUT_OF_RANGE))
		return EREMOTEIO;
	switch (io->spec.kind) {
	case IO_READ:
	case IO_WRITE:
		return is_illegal(sense, ASC_INVALID_FIELD) ? on_transfer(io) : EREMOTEIO;
	case IO_FLUSH:
		return is_illegal(sense, ASC_INVALID_OPCODE) ? on_flush(io) : EREMOTEIO;
	case IO_UNMAP:
		if (!is_illegal(sense, ASC_INVALID_OPCODE) &&
		    !is_illegal(sense, ASC_INVALID_FIELD) &&
		    !is_illegal(sense, ASC_INVALID_PARAMETER))
			return EREMOTEIO;
		record(io, PLANE_FEATURE_UNMAP);
		break;
	/* Whatever the reason was, plain writes either succeed or report it. */
	case IO_WRITE_SAME:
		record(io, PLANE_FEATURE_WRITE_SAME);
		break;
	case IO_WRITE_SAME_UNMAP:
		record(io, PLANE_FEATURE_WRITE_SAME_UNMAP);
		break;
	case IO_LBA_STATUS: /* io-scsi.c handles its failures */
		return EREMOTEIO;
	}
	return IO_REPLAN;
}
