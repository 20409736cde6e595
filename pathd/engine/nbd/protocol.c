/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Requests and replies of the transmission phase. */
#include "protocol.h"

#include <errno.h>

#include "base/bytes.h"

#define REQUEST_MAGIC 0x25609513u
#define SIMPLE_REPLY_MAGIC 0x67446698u
#define CHUNK_MAGIC 0x668e33efu

#define CHUNK_DONE (1 << 0)
#define CHUNK_OFFSET_DATA 1
#define CHUNK_BLOCK_STATUS 5
#define CHUNK_ERROR ((1 << 15) + 1)

#define STATE_HOLE (1 << 0)
#define STATE_ZERO (1 << 1)

int nbd_request_decode(const uint8_t in[NBD_REQUEST_BYTES], struct nbd_request *out)
{
	if (get_be32(in) != REQUEST_MAGIC)
		return -EPROTO;
	out->flags = get_be16(in + 4);
	out->command = get_be16(in + 6);
	out->cookie = get_be64(in + 8);
	out->offset = get_be64(in + 16);
	out->length = get_be32(in + 24);
	return 0;
}

static uint16_t flags_allowed(const struct nbd_request *request, const struct nbd_export *export,
			      bool structured)
{
	/* Once advertised, FUA is valid with any command. It has no effect on reads. */
	uint16_t allowed = (export->flags & NBD_FLAG_SEND_FUA) ? NBD_COMMAND_FUA : 0;

	if (request->command == NBD_COMMAND_READ && structured)
		allowed |= NBD_COMMAND_DF;
	if (request->command == NBD_COMMAND_WRITE_ZEROES) {
		allowed |= NBD_COMMAND_NO_HOLE;
		if (export->flags & NBD_FLAG_SEND_FAST_ZERO)
			allowed |= NBD_COMMAND_FAST_ZERO;
	}
	if (request->command == NBD_COMMAND_BLOCK_STATUS)
		allowed |= NBD_COMMAND_REQ_ONE;
	return allowed;
}

static enum nbd_error check_range(const struct nbd_request *request,
				  const struct nbd_export *export)
{
	const bool grows = request->command == NBD_COMMAND_WRITE ||
			   request->command == NBD_COMMAND_WRITE_ZEROES;

	if (request->length == 0)
		return NBD_EINVAL;
	if ((request->offset | request->length) & (export->block_min - 1))
		return NBD_EINVAL;
	if (request->offset > export->size_bytes ||
	    request->length > export->size_bytes - request->offset)
		return grows ? NBD_ENOSPC : NBD_EINVAL;
	return NBD_OK;
}

enum nbd_error nbd_request_check(const struct nbd_request *request, const struct nbd_export *export,
				 const struct nbd_handshake *handshake)
{
	bool writes = false;

	if (request->flags &&
	    (request->flags & ~flags_allowed(request, export, handshake->structured)))
		return NBD_EINVAL;
	switch (request->command) {
	case NBD_COMMAND_READ:
		if (request->length > export->block_max)
			return NBD_EINVAL;
		break;
	case NBD_COMMAND_WRITE:
		writes = true;
		if (request->length > export->block_max)
			return NBD_EINVAL;
		break;
	case NBD_COMMAND_TRIM:
		writes = true;
		if (!(export->flags & NBD_FLAG_SEND_TRIM))
			return NBD_EINVAL;
		break;
	case NBD_COMMAND_WRITE_ZEROES:
		writes = true;
		if (!(export->flags & NBD_FLAG_SEND_WRITE_ZEROES))
			return NBD_EINVAL;
		break;
	case NBD_COMMAND_BLOCK_STATUS:
		if (!handshake->allocation)
			return NBD_EINVAL;
		break;
	case NBD_COMMAND_FLUSH:
		return export->flags & NBD_FLAG_SEND_FLUSH ? NBD_OK : NBD_EINVAL;
	default:
		return NBD_EINVAL;
	}
	if (writes && (export->flags & NBD_FLAG_READ_ONLY))
		return NBD_EPERM;
	return check_range(request, export);
}

enum nbd_error nbd_error_from_errno(int error)
{
	switch (error) {
	case 0:
		return NBD_OK;
	case EPERM:
	case EACCES:
	case EROFS:
	case EBADE: /* reservation conflict: a permission error, not a medium error */
		return NBD_EPERM;
	case ENOMEM:
		return NBD_ENOMEM;
	case EINVAL:
		return NBD_EINVAL;
	case ENOSPC:
	case EDQUOT:
		return NBD_ENOSPC;
	case EOPNOTSUPP:
		return NBD_ENOTSUP;
	case ESHUTDOWN:
		return NBD_ESHUTDOWN;
	default:
		return NBD_EIO;
	}
}

size_t nbd_simple_reply_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie,
			       enum nbd_error error)
{
	put_be32(out, SIMPLE_REPLY_MAGIC);
	put_be32(out + 4, error);
	put_be64(out + 8, cookie);
	return NBD_SIMPLE_REPLY_BYTES;
}

static void encode_chunk(uint8_t *out, uint16_t type, uint64_t cookie, uint32_t length)
{
	put_be32(out, CHUNK_MAGIC);
	put_be16(out + 4, CHUNK_DONE);
	put_be16(out + 6, type);
	put_be64(out + 8, cookie);
	put_be32(out + 16, length);
}

size_t nbd_read_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie, uint64_t offset,
			     uint32_t length)
{
	encode_chunk(out, CHUNK_OFFSET_DATA, cookie, NBD_CHUNK_OFFSET_BYTES + length);
	put_be64(out + NBD_CHUNK_BYTES, offset);
	return NBD_CHUNK_BYTES + NBD_CHUNK_OFFSET_BYTES;
}

size_t nbd_extent_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie, uint32_t length,
			       bool zero)
{
	encode_chunk(out, CHUNK_BLOCK_STATUS, cookie, 12);
	put_be32(out + NBD_CHUNK_BYTES, NBD_ALLOCATION_ID);
	put_be32(out + NBD_CHUNK_BYTES + 4, length);
	put_be32(out + NBD_CHUNK_BYTES + 8, zero ? STATE_HOLE | STATE_ZERO : 0);
	return NBD_CHUNK_BYTES + 12;
}

size_t nbd_error_chunk_encode(uint8_t out[NBD_REPLY_HEADER_MAX], uint64_t cookie,
			      enum nbd_error error)
{
	encode_chunk(out, CHUNK_ERROR, cookie, 6);
	put_be32(out + NBD_CHUNK_BYTES, error);
	put_be16(out + NBD_CHUNK_BYTES + 4, 0); /* no message */
	return NBD_CHUNK_BYTES + 6;
}
