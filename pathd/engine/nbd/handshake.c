/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The fixed newstyle NBD handshake: handles options until GO, EXPORT_NAME or ABORT. */
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"

#include "protocol.h"

#define HELLO_MAGIC 0x4e42444d41474943u  /* "NBDMAGIC" */
#define OPTION_MAGIC 0x49484156454f5054u /* "IHAVEOPT" */
#define REPLY_MAGIC 0x0003e889045565a9u

#define HANDSHAKE_FIXED_NEWSTYLE (1 << 0)
#define HANDSHAKE_NO_ZEROES (1 << 1)

#define OPTION_HEADER_BYTES 16
#define EXPORT_NAME_PADDING 124
#define ALLOCATION_CONTEXT "base:allocation"

enum option {
	OPTION_EXPORT_NAME = 1,
	OPTION_ABORT = 2,
	OPTION_LIST = 3,
	OPTION_INFO = 6,
	OPTION_GO = 7,
	OPTION_STRUCTURED_REPLY = 8,
	OPTION_LIST_META_CONTEXT = 9,
	OPTION_SET_META_CONTEXT = 10,
};

enum reply {
	REPLY_ACK = 1,
	REPLY_SERVER = 2,
	REPLY_INFO = 3,
	REPLY_META_CONTEXT = 4,
};
#define REPLY_ERROR(number) (1u << 31 | (number))
#define REPLY_UNSUPPORTED REPLY_ERROR(1)
#define REPLY_POLICY REPLY_ERROR(2)
#define REPLY_INVALID REPLY_ERROR(3)
#define REPLY_UNKNOWN REPLY_ERROR(6)
#define REPLY_TOO_BIG REPLY_ERROR(9)

enum info { INFO_EXPORT = 0, INFO_NAME = 1, INFO_BLOCK_SIZE = 3 };

struct output {
	uint8_t *bytes;
	size_t used;
};

/** One option with its data. */
struct client_option {
	uint32_t option;
	uint32_t length;
	const uint8_t *data;
};

void nbd_hello_encode(uint8_t out[NBD_HELLO_BYTES])
{
	put_be64(out, HELLO_MAGIC);
	put_be64(out + 8, OPTION_MAGIC);
	put_be16(out + 16, HANDSHAKE_FIXED_NEWSTYLE | HANDSHAKE_NO_ZEROES);
}

/** Append a reply header. Returns a pointer to the space for its @length data bytes. */
static uint8_t *reply(struct output *out, uint32_t option, uint32_t type, uint32_t length)
{
	uint8_t *bytes = out->bytes + out->used;

	put_be64(bytes, REPLY_MAGIC);
	put_be32(bytes + 8, option);
	put_be32(bytes + 12, type);
	put_be32(bytes + 16, length);
	out->used += 20 + length;
	return bytes + 20;
}

static bool is_text(const uint8_t *bytes, size_t length, const char *text)
{
	return strlen(text) == length && memcmp(text, bytes, length) == 0;
}

static bool matches_export(const struct nbd_export *export, const uint8_t *name, size_t length)
{
	if (length == 0)
		return true; /* the default export */
	for (size_t i = 0; i < export->name_count; i++) {
		if (is_text(name, length, export->names[i]))
			return true;
	}
	return false;
}

static uint16_t flags_of(const struct nbd_handshake *handshake, const struct nbd_export *export)
{
	return export->flags | (handshake->structured ? NBD_FLAG_SEND_DF : 0);
}

static enum nbd_step on_export_name(struct nbd_handshake *handshake,
				    const struct nbd_export *export,
				    const struct client_option *message, struct output *out)
{
	/* NBD_OPT_EXPORT_NAME has no error reply, so close the connection. */
	if (!matches_export(export, message->data, message->length))
		return NBD_STEP_END;
	put_be64(out->bytes, export->size_bytes);
	put_be16(out->bytes + 8, flags_of(handshake, export));
	out->used = 10;
	if (!handshake->no_zeroes) {
		memset(out->bytes + 10, 0, EXPORT_NAME_PADDING);
		out->used += EXPORT_NAME_PADDING;
	}
	handshake->state = NBD_HANDSHAKE_DONE;
	return NBD_STEP_TRANSMIT;
}

static enum nbd_step on_list(const struct nbd_export *export, const struct client_option *message,
			     struct output *out)
{
	const size_t length = strlen(export->names[0]);
	uint8_t *data;

	if (message->length != 0) {
		reply(out, message->option, REPLY_INVALID, 0);
		return NBD_STEP_NEXT;
	}
	data = reply(out, message->option, REPLY_SERVER, 4 + (uint32_t)length);
	put_be32(data, (uint32_t)length);
	memcpy(data + 4, export->names[0], length);
	reply(out, message->option, REPLY_ACK, 0);
	return NBD_STEP_NEXT;
}

/**
 * Parse an INFO or GO option: 4-byte name length, name, 2-byte count, and that many 2-byte codes.
 */
static bool parse_go(const struct client_option *message, const uint8_t **name,
		     uint32_t *name_length, bool *wants_name)
{
	const uint8_t *codes;
	uint32_t count;

	*wants_name = false;
	if (message->length < 6)
		return false;
	*name_length = get_be32(message->data);
	if (*name_length > message->length - 6)
		return false;
	*name = message->data + 4;
	count = get_be16(*name + *name_length);
	if (message->length != 6 + *name_length + 2 * count)
		return false;
	codes = *name + *name_length + 2;
	for (uint32_t i = 0; i < count; i++)
		*wants_name |= get_be16(codes + 2 * (size_t)i) == INFO_NAME;
	return true;
}

static enum nbd_step on_go(struct nbd_handshake *handshake, const struct nbd_export *export,
			   const struct client_option *message, struct output *out)
{
	const uint8_t *name = NULL;
	uint32_t name_length = 0;
	bool wants_name;
	uint8_t *data;

	if (!parse_go(message, &name, &name_length, &wants_name)) {
		reply(out, message->option, REPLY_INVALID, 0);
		return NBD_STEP_NEXT;
	}
	if (!matches_export(export, name, name_length)) {
		reply(out, message->option, REPLY_UNKNOWN, 0);
		return NBD_STEP_NEXT;
	}
	data = reply(out, message->option, REPLY_INFO, 12);
	put_be16(data, INFO_EXPORT);
	put_be64(data + 2, export->size_bytes);
	put_be16(data + 10, flags_of(handshake, export));
	if (wants_name) {
		const size_t length = strlen(export->names[0]);

		data = reply(out, message->option, REPLY_INFO, 2 + (uint32_t)length);
		put_be16(data, INFO_NAME);
		memcpy(data + 2, export->names[0], length);
	}
	/*
	 * Send the block sizes even if they were not requested, because unaligned requests are
	 * rejected.
	 */
	data = reply(out, message->option, REPLY_INFO, 14);
	put_be16(data, INFO_BLOCK_SIZE);
	put_be32(data + 2, export->block_min);
	put_be32(data + 6, export->block_preferred);
	put_be32(data + 10, export->block_max);
	reply(out, message->option, REPLY_ACK, 0);
	if (message->option == OPTION_INFO)
		return NBD_STEP_NEXT;
	handshake->state = NBD_HANDSHAKE_DONE;
	return NBD_STEP_TRANSMIT;
}

static enum nbd_step on_structured_reply(struct nbd_handshake *handshake,
					 const struct client_option *message, struct output *out)
{
	if (message->length != 0) {
		reply(out, message->option, REPLY_INVALID, 0);
		return NBD_STEP_NEXT;
	}
	handshake->structured = true;
	reply(out, message->option, REPLY_ACK, 0);
	return NBD_STEP_NEXT;
}

/** Remove a string with a 4-byte length from the start of @rest. NULL: it does not fit. */
static const uint8_t *next_string(struct client_option *rest, uint32_t *length)
{
	const uint8_t *start = rest->data;

	if (rest->length < 4 || get_be32(start) > rest->length - 4)
		return NULL;
	*length = get_be32(start);
	rest->data += 4 + *length;
	rest->length -= 4 + *length;
	return start + 4;
}

/**
 * Parse a LIST_META_CONTEXT or SET_META_CONTEXT option: the export name, a 4-byte count, and that
 * many queries. Returns the type of the final reply. @matches: a query selects base:allocation.
 */
static uint32_t parse_meta_context(const struct nbd_export *export, struct client_option rest,
				   bool *matches)
{
	const bool lists = rest.option == OPTION_LIST_META_CONTEXT;
	uint32_t name_length, length, count;
	const uint8_t *name = next_string(&rest, &name_length);

	if (!name || rest.length < 4)
		return REPLY_INVALID;
	count = get_be32(rest.data);
	rest.data += 4;
	rest.length -= 4;
	*matches = lists && count == 0;
	for (; count > 0; count--) {
		const uint8_t *query = next_string(&rest, &length);

		if (!query)
			return REPLY_INVALID;
		*matches |= is_text(query, length, ALLOCATION_CONTEXT) ||
			    (lists && is_text(query, length, "base:"));
	}
	if (rest.length != 0)
		return REPLY_INVALID;
	return matches_export(export, name, name_length) ? REPLY_ACK : REPLY_UNKNOWN;
}

static enum nbd_step on_meta_context(struct nbd_handshake *handshake,
				     const struct nbd_export *export,
				     const struct client_option *message, struct output *out)
{
	const bool selects = message->option == OPTION_SET_META_CONTEXT;
	const uint32_t length = sizeof(ALLOCATION_CONTEXT) - 1;
	bool matches = false;
	uint32_t result = parse_meta_context(export, *message, &matches);

	if (selects && !handshake->structured)
		result = REPLY_INVALID;
	matches = matches && result == REPLY_ACK;
	if (matches) {
		uint8_t *data = reply(out, message->option, REPLY_META_CONTEXT, 4 + length);

		put_be32(data, selects ? NBD_ALLOCATION_ID : 0);
		memcpy(data + 4, ALLOCATION_CONTEXT, length);
	}
	/* Each SET_META_CONTEXT replaces the previous selection, even if it fails. */
	if (selects)
		handshake->allocation = matches;
	reply(out, message->option, result, 0);
	return NBD_STEP_NEXT;
}

/* Reject the option with a message that clients display. NBD_OPT_EXPORT_NAME has no error reply. */
static enum nbd_step refuse(const char *refusal, const struct client_option *message,
			    struct output *out)
{
	const size_t length = strlen(refusal);

	if (message->option == OPTION_EXPORT_NAME)
		return NBD_STEP_END;
	memcpy(reply(out, message->option, REPLY_POLICY, (uint32_t)length), refusal, length);
	return NBD_STEP_NEXT;
}

static enum nbd_step on_message(struct nbd_handshake *handshake, const struct nbd_export *export,
				const struct client_option *message, struct output *out)
{
	if (handshake->reject_reason && message->option != OPTION_ABORT)
		return refuse(handshake->reject_reason, message, out);
	switch (message->option) {
	case OPTION_EXPORT_NAME:
		return on_export_name(handshake, export, message, out);
	case OPTION_ABORT:
		reply(out, message->option, REPLY_ACK, 0);
		return NBD_STEP_END;
	case OPTION_LIST:
		return on_list(export, message, out);
	case OPTION_INFO:
	case OPTION_GO:
		return on_go(handshake, export, message, out);
	case OPTION_STRUCTURED_REPLY:
		return on_structured_reply(handshake, message, out);
	case OPTION_LIST_META_CONTEXT:
	case OPTION_SET_META_CONTEXT:
		return on_meta_context(handshake, export, message, out);
	default: /* TLS, extended headers and future options */
		reply(out, message->option, REPLY_UNSUPPORTED, 0);
		return NBD_STEP_NEXT;
	}
}

static enum nbd_step on_client_flags(struct nbd_handshake *handshake, const uint8_t *in,
				     size_t in_bytes, size_t *consumed)
{
	uint32_t flags;

	if (in_bytes < 4)
		return NBD_STEP_MORE;
	flags = get_be32(in);
	*consumed = 4;
	if (flags & ~(uint32_t)(HANDSHAKE_FIXED_NEWSTYLE | HANDSHAKE_NO_ZEROES))
		return NBD_STEP_END;
	handshake->no_zeroes = flags & HANDSHAKE_NO_ZEROES;
	handshake->state = NBD_HANDSHAKE_OPTION;
	return NBD_STEP_NEXT;
}

static enum nbd_step on_option(struct nbd_handshake *handshake, const struct nbd_export *export,
			       const uint8_t *in, size_t in_bytes, size_t *consumed,
			       struct output *out)
{
	struct client_option message;

	if (in_bytes < OPTION_HEADER_BYTES)
		return NBD_STEP_MORE;
	message.option = get_be32(in + 8);
	message.length = get_be32(in + 12);
	message.data = in + OPTION_HEADER_BYTES;
	if (get_be64(in) != OPTION_MAGIC || message.length > NBD_OPTION_SKIP_MAX ||
	    handshake->options >= NBD_OPTIONS_MAX) {
		*consumed = in_bytes;
		return NBD_STEP_END;
	}
	if (message.length > NBD_OPTION_DATA_MAX) {
		*consumed = OPTION_HEADER_BYTES;
		handshake->options++;
		handshake->skip_bytes = message.length;
		handshake->state = NBD_HANDSHAKE_SKIP;
		reply(out, message.option, REPLY_TOO_BIG, 0);
		return NBD_STEP_NEXT;
	}
	if (in_bytes - OPTION_HEADER_BYTES < message.length)
		return NBD_STEP_MORE;
	*consumed = OPTION_HEADER_BYTES + message.length;
	handshake->options++;
	return on_message(handshake, export, &message, out);
}

enum nbd_step nbd_handshake_feed(struct nbd_handshake *handshake, const struct nbd_export *export,
				 const uint8_t *in, size_t in_bytes, size_t *consumed,
				 uint8_t out[NBD_OUTPUT_MAX], size_t *out_bytes)
{
	struct output output = { .bytes = out };
	enum nbd_step step = NBD_STEP_END;

	*consumed = 0;
	switch (handshake->state) {
	case NBD_HANDSHAKE_CLIENT_FLAGS:
		step = on_client_flags(handshake, in, in_bytes, consumed);
		break;
	case NBD_HANDSHAKE_OPTION:
		step = on_option(handshake, export, in, in_bytes, consumed, &output);
		break;
	case NBD_HANDSHAKE_SKIP:
		*consumed = MIN_OF(in_bytes, (size_t)handshake->skip_bytes);
		handshake->skip_bytes -= (uint32_t)*consumed;
		if (handshake->skip_bytes == 0)
			handshake->state = NBD_HANDSHAKE_OPTION;
		step = handshake->skip_bytes == 0 ? NBD_STEP_NEXT : NBD_STEP_MORE;
		break;
	case NBD_HANDSHAKE_DONE:
		break;
	}
	*out_bytes = output.used;
	return step;
}
