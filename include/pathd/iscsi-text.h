/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reading and writing of the NUL-terminated `key=value` pairs in Login and Text PDUs. The reader is
 * bounded and treats its input as untrusted. One table describes every key of RFC 7143. No function
 * allocates or blocks.
 * Source: RFC 7143, 6.1 (text format), 6.2 (negotiation), 12 (security keys), 13 (other keys).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct fault;

#define ISCSI_KEY_MAX 63 /* bytes of a key; RFC 7143, 6.1 */

/** The type of a key's value. */
enum iscsi_key_type {
	ISCSI_KEY_TEXT,    /* declared, never negotiated */
	ISCSI_KEY_NUMBER,  /* decimal, or hexadecimal after 0x */
	ISCSI_KEY_BOOLEAN, /* Yes or No */
	ISCSI_KEY_LIST,    /* values in order of preference; the response picks one */
};

/** Bit mask that specifies in which phase, by which side and how often a key may be sent. */
enum iscsi_key_use {
	ISCSI_KEY_SECURITY = 1 << 0,     /* security stage of the login */
	ISCSI_KEY_OPERATIONAL = 1 << 1,  /* operational stage of the login */
	ISCSI_KEY_FULL_FEATURE = 1 << 2, /* Text PDUs */
	ISCSI_KEY_TARGET_ONLY = 1 << 3,
	ISCSI_KEY_INITIATOR_ONLY = 1 << 4,
	ISCSI_KEY_LEADING = 1 << 5,  /* first connection of a session only */
	ISCSI_KEY_NORMAL = 1 << 6,   /* irrelevant in a discovery session */
	ISCSI_KEY_REPEATS = 1 << 7,  /* may repeat in one response (SendTargets records) */
	ISCSI_KEY_OBSOLETE = 1 << 8, /* we respond with Reject */
};

/** Every key of RFC 7143, and three of RFC 7145. The values index the key table. */
enum iscsi_key_id {
	ISCSI_KEY_AUTH_METHOD,
	ISCSI_KEY_CHAP_A,
	ISCSI_KEY_CHAP_I,
	ISCSI_KEY_CHAP_C,
	ISCSI_KEY_CHAP_N,
	ISCSI_KEY_CHAP_R,
	ISCSI_KEY_KRB_AP_REQ,
	ISCSI_KEY_KRB_AP_REP,
	ISCSI_KEY_SRP_U,
	ISCSI_KEY_SRP_GROUP,
	ISCSI_KEY_SRP_A,
	ISCSI_KEY_SRP_S,
	ISCSI_KEY_SRP_B,
	ISCSI_KEY_SRP_M,
	ISCSI_KEY_SRP_HM,
	ISCSI_KEY_TARGET_AUTH,
	ISCSI_KEY_HEADER_DIGEST,
	ISCSI_KEY_DATA_DIGEST,
	ISCSI_KEY_MAX_CONNECTIONS,
	ISCSI_KEY_SEND_TARGETS,
	ISCSI_KEY_TARGET_NAME,
	ISCSI_KEY_INITIATOR_NAME,
	ISCSI_KEY_TARGET_ALIAS,
	ISCSI_KEY_INITIATOR_ALIAS,
	ISCSI_KEY_TARGET_ADDRESS,
	ISCSI_KEY_TARGET_PORTAL_GROUP_TAG,
	ISCSI_KEY_INITIAL_R2T,
	ISCSI_KEY_IMMEDIATE_DATA,
	ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH,
	ISCSI_KEY_MAX_BURST_LENGTH,
	ISCSI_KEY_FIRST_BURST_LENGTH,
	ISCSI_KEY_DEFAULT_TIME2WAIT,
	ISCSI_KEY_DEFAULT_TIME2RETAIN,
	ISCSI_KEY_MAX_OUTSTANDING_R2T,
	ISCSI_KEY_DATA_PDU_IN_ORDER,
	ISCSI_KEY_DATA_SEQUENCE_IN_ORDER,
	ISCSI_KEY_ERROR_RECOVERY_LEVEL,
	ISCSI_KEY_SESSION_TYPE,
	ISCSI_KEY_TASK_REPORTING,
	ISCSI_KEY_PROTOCOL_LEVEL,
	ISCSI_KEY_NODE_ARCHITECTURE,
	ISCSI_KEY_IF_MARKER,
	ISCSI_KEY_OF_MARKER,
	ISCSI_KEY_IF_MARK_INT,
	ISCSI_KEY_OF_MARK_INT,
	ISCSI_KEY_RDMA_EXTENSIONS,
	ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH,
	ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH,
	ISCSI_KEY_COUNT,
};

#define ISCSI_KEY_WORDS_MAX 4

/**
 * An entry of the key table. Numbers, booleans (Yes is 1, No is 0) and list values (their index in
 * words) are all represented as uint32_t.
 */
struct iscsi_key {
	enum iscsi_key_id id;
	const char *name;
	enum iscsi_key_type type;
	unsigned int uses;      /* mask of iscsi_key_use */
	uint32_t min;           /* for numbers */
	uint32_t max;           /* for numbers */
	uint32_t default_value; /* default value if the key is not negotiated */
	/** Result function that combines both sides' values. NULL for declared keys and lists. */
	uint32_t (*combine)(uint32_t a, uint32_t b);
	const char *words[ISCSI_KEY_WORDS_MAX]; /* for lists: the values that pathd knows */
};

/** Return the table entry of a key. It is never NULL for id < ISCSI_KEY_COUNT. */
const struct iscsi_key *iscsi_key(enum iscsi_key_id id);

/** Look up a key by name (case-sensitive, RFC 7143, 6.1). Returns NULL if it is unknown. */
const struct iscsi_key *iscsi_key_find(const char *name, size_t length);

/** Distinguishes an ordinary value from the reserved responses. */
enum iscsi_key_response {
	ISCSI_KEY_RESPONSE_VALUE,
	ISCSI_KEY_RESPONSE_NOT_UNDERSTOOD,
	ISCSI_KEY_RESPONSE_IRRELEVANT,
	ISCSI_KEY_RESPONSE_REJECT,
};

/** Classify @value as NotUnderstood, Irrelevant, Reject or an ordinary value. RFC 7143, 6.2. */
enum iscsi_key_response iscsi_key_response_kind(const char *value);

/**
 * iscsi_key_read - parse a number, a boolean or a single list value.
 * @key: must not have the type ISCSI_KEY_TEXT
 * @value: NUL-terminated
 *
 * Returns 0, or -EPROTO with the reason (malformed, out of range, unknown list value) in @fault.
 */
int iscsi_key_read(const struct iscsi_key *key, const char *value, uint32_t *out,
		   struct fault *fault);

/**
 * iscsi_key_choose - select the first value in the peer's @list that we support.
 * @supported: mask of 1 << index into key->words
 *
 * Returns 0, or -ENOENT if there is none.
 */
int iscsi_key_choose(const struct iscsi_key *key, const char *list, unsigned int supported,
		     uint32_t *out);

/**
 * iscsi_key_response_is_valid - return true if @response is a valid response to our @offer.
 *
 * For example, the result of a minimum must not be above the offer, and the result of an OR must
 * not be below it. Keys without a result function accept any value.
 */
bool iscsi_key_response_is_valid(const struct iscsi_key *key, uint32_t offer, uint32_t response);

/** A received pair. @key is not NUL-terminated ('=' follows), @value is. */
struct iscsi_text_pair {
	const char *key;
	size_t key_length;
	const char *value; /* untrusted: any length, and any byte except NUL */
	size_t value_length;
	const struct iscsi_key *known; /* NULL: not in the table */
};

/** Iterator over the pairs in a buffer. Initialize offset to 0. */
struct iscsi_text_reader {
	const char *bytes;
	size_t length;
	size_t offset;
};

/**
 * iscsi_text_next - read the next pair, skipping empty strings.
 *
 * The caller must check for duplicate keys.
 *
 * Returns 1 with @pair set, 0 at the end, or -EPROTO for a missing '=', an invalid key or a
 * missing final NUL.
 */
int iscsi_text_next(struct iscsi_text_reader *reader, struct iscsi_text_pair *pair,
		    struct fault *fault);

#define ISCSI_TEXT_SHOWN_SIZE 49

/**
 * Copy up to 48 bytes of untrusted @text to @shown for an error message. Anything that is not
 * printable ASCII becomes '?'. Returns @shown.
 */
const char *iscsi_text_sanitize(const char *text, size_t length, char shown[ISCSI_TEXT_SHOWN_SIZE]);

/** Appends pairs to a caller's buffer. */
struct iscsi_text_writer {
	char *bytes;
	size_t size;
	size_t length; /* bytes used; initially 0 */
};

/**
 * iscsi_text_write - append `key=value` and a NUL.
 *
 * Returns 0, or -EMSGSIZE with nothing appended.
 */
__attribute__((format(printf, 4, 5))) int iscsi_text_write(struct iscsi_text_writer *writer,
							   struct fault *fault, const char *key,
							   const char *format, ...);

/**
 * iscsi_key_write - append `key=value` and a NUL, with @value formatted for the key's type.
 * @key: must not be of the type ISCSI_KEY_TEXT
 *
 * Returns 0, or -EMSGSIZE with nothing appended.
 */
int iscsi_key_write(struct iscsi_text_writer *writer, const struct iscsi_key *key, uint32_t value,
		    struct fault *fault);
