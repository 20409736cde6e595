/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The table of all RFC 7143 text keys, and parsing of their values. To add a key, add an entry. */
#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/iscsi-text.h"

static uint32_t combine_min(uint32_t a, uint32_t b)
{
	return MIN_OF(a, b);
}

static uint32_t combine_max(uint32_t a, uint32_t b)
{
	return MAX_OF(a, b);
}

static uint32_t combine_and(uint32_t a, uint32_t b)
{
	return a & b;
}

static uint32_t combine_or(uint32_t a, uint32_t b)
{
	return a | b;
}

#define LOGIN (ISCSI_KEY_SECURITY | ISCSI_KEY_OPERATIONAL)
#define ALL (LOGIN | ISCSI_KEY_FULL_FEATURE)
#define SESSION (ISCSI_KEY_OPERATIONAL | ISCSI_KEY_LEADING)
#define SECRETS (ISCSI_KEY_SECURITY)
#define TARGET ISCSI_KEY_TARGET_ONLY
#define LENGTH_MAX ((1U << 24) - 1)

#define TEXT(key, text, when) \
	[key] = { .id = key, .name = text, .type = ISCSI_KEY_TEXT, .uses = when }
#define NUMBER(key, text, when, from, to, otherwise, function) \
	[key] = { .id = key,                                   \
		  .name = text,                                \
		  .type = ISCSI_KEY_NUMBER,                    \
		  .uses = when,                                \
		  .min = from,                                 \
		  .max = to,                                   \
		  .default_value = otherwise,                  \
		  .combine = function }
#define BOOLEAN(key, text, when, otherwise, function) \
	[key] = { .id = key,                          \
		  .name = text,                       \
		  .type = ISCSI_KEY_BOOLEAN,          \
		  .uses = when,                       \
		  .max = 1,                           \
		  .default_value = otherwise,         \
		  .combine = function }
#define LIST(key, text, when, ...)                \
	[key] = { .id = key,                      \
		  .name = text,                   \
		  .type = ISCSI_KEY_LIST,         \
		  .uses = when,                   \
		  .max = ISCSI_KEY_WORDS_MAX - 1, \
		  .words = { __VA_ARGS__ } }

/*
 * Columns: key, name, uses, and then, depending on the type: range, default value, result function.
 */
static const struct iscsi_key keys[ISCSI_KEY_COUNT] = {
	/* RFC 7143, 12: security keys. */
	LIST(ISCSI_KEY_AUTH_METHOD, "AuthMethod", SECRETS, "None", "CHAP"),
	TEXT(ISCSI_KEY_CHAP_A, "CHAP_A", SECRETS),
	TEXT(ISCSI_KEY_CHAP_I, "CHAP_I", SECRETS),
	TEXT(ISCSI_KEY_CHAP_C, "CHAP_C", SECRETS),
	TEXT(ISCSI_KEY_CHAP_N, "CHAP_N", SECRETS),
	TEXT(ISCSI_KEY_CHAP_R, "CHAP_R", SECRETS),
	TEXT(ISCSI_KEY_KRB_AP_REQ, "KRB_AP_REQ", SECRETS),
	TEXT(ISCSI_KEY_KRB_AP_REP, "KRB_AP_REP", SECRETS),
	TEXT(ISCSI_KEY_SRP_U, "SRP_U", SECRETS),
	TEXT(ISCSI_KEY_SRP_GROUP, "SRP_GROUP", SECRETS),
	TEXT(ISCSI_KEY_SRP_A, "SRP_A", SECRETS),
	TEXT(ISCSI_KEY_SRP_S, "SRP_s", SECRETS),
	TEXT(ISCSI_KEY_SRP_B, "SRP_B", SECRETS),
	TEXT(ISCSI_KEY_SRP_M, "SRP_M", SECRETS),
	TEXT(ISCSI_KEY_SRP_HM, "SRP_HM", SECRETS),
	TEXT(ISCSI_KEY_TARGET_AUTH, "TargetAuth", SECRETS),

	/* RFC 7143, 13: the other keys, in the order of the RFC. */
	LIST(ISCSI_KEY_HEADER_DIGEST, "HeaderDigest", ISCSI_KEY_OPERATIONAL, "None", "CRC32C"),
	LIST(ISCSI_KEY_DATA_DIGEST, "DataDigest", ISCSI_KEY_OPERATIONAL, "None", "CRC32C"),
	NUMBER(ISCSI_KEY_MAX_CONNECTIONS, "MaxConnections", SESSION | ISCSI_KEY_NORMAL, 1, 65535, 1,
	       combine_min),
	TEXT(ISCSI_KEY_SEND_TARGETS, "SendTargets",
	     ISCSI_KEY_FULL_FEATURE | ISCSI_KEY_INITIATOR_ONLY),
	TEXT(ISCSI_KEY_TARGET_NAME, "TargetName", ALL | ISCSI_KEY_REPEATS),
	TEXT(ISCSI_KEY_INITIATOR_NAME, "InitiatorName", LOGIN | ISCSI_KEY_INITIATOR_ONLY),
	TEXT(ISCSI_KEY_TARGET_ALIAS, "TargetAlias", ALL | TARGET),
	TEXT(ISCSI_KEY_INITIATOR_ALIAS, "InitiatorAlias", ALL | ISCSI_KEY_INITIATOR_ONLY),
	TEXT(ISCSI_KEY_TARGET_ADDRESS, "TargetAddress", ALL | TARGET | ISCSI_KEY_REPEATS),
	NUMBER(ISCSI_KEY_TARGET_PORTAL_GROUP_TAG, "TargetPortalGroupTag", LOGIN | TARGET, 0, 65535,
	       0, NULL),
	BOOLEAN(ISCSI_KEY_INITIAL_R2T, "InitialR2T", SESSION | ISCSI_KEY_NORMAL, 1, combine_or),
	BOOLEAN(ISCSI_KEY_IMMEDIATE_DATA, "ImmediateData", SESSION | ISCSI_KEY_NORMAL, 1,
		combine_and),
	NUMBER(ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, "MaxRecvDataSegmentLength", ALL, 512,
	       LENGTH_MAX, 8192, NULL),
	NUMBER(ISCSI_KEY_MAX_BURST_LENGTH, "MaxBurstLength", SESSION | ISCSI_KEY_NORMAL, 512,
	       LENGTH_MAX, 262144, combine_min),
	NUMBER(ISCSI_KEY_FIRST_BURST_LENGTH, "FirstBurstLength", SESSION | ISCSI_KEY_NORMAL, 512,
	       LENGTH_MAX, 65536, combine_min),
	NUMBER(ISCSI_KEY_DEFAULT_TIME2WAIT, "DefaultTime2Wait", SESSION, 0, 3600, 2, combine_max),
	NUMBER(ISCSI_KEY_DEFAULT_TIME2RETAIN, "DefaultTime2Retain", SESSION, 0, 3600, 20,
	       combine_min),
	NUMBER(ISCSI_KEY_MAX_OUTSTANDING_R2T, "MaxOutstandingR2T", SESSION | ISCSI_KEY_NORMAL, 1,
	       65535, 1, combine_min),
	BOOLEAN(ISCSI_KEY_DATA_PDU_IN_ORDER, "DataPDUInOrder", SESSION | ISCSI_KEY_NORMAL, 1,
		combine_or),
	BOOLEAN(ISCSI_KEY_DATA_SEQUENCE_IN_ORDER, "DataSequenceInOrder", SESSION | ISCSI_KEY_NORMAL,
		1, combine_or),
	NUMBER(ISCSI_KEY_ERROR_RECOVERY_LEVEL, "ErrorRecoveryLevel", SESSION, 0, 2, 0, combine_min),
	TEXT(ISCSI_KEY_SESSION_TYPE, "SessionType",
	     LOGIN | ISCSI_KEY_LEADING | ISCSI_KEY_INITIATOR_ONLY),
	LIST(ISCSI_KEY_TASK_REPORTING, "TaskReporting", SESSION | ISCSI_KEY_NORMAL, "RFC3720",
	     "ResponseFence", "FastAbort"),
	NUMBER(ISCSI_KEY_PROTOCOL_LEVEL, "iSCSIProtocolLevel", SESSION, 0, 31, 1, combine_min),
	TEXT(ISCSI_KEY_NODE_ARCHITECTURE, "X#NodeArchitecture", ALL),

	/* RFC 7143, 13.25: obsolete, but old targets still send them. */
	TEXT(ISCSI_KEY_IF_MARKER, "IFMarker", LOGIN | ISCSI_KEY_OBSOLETE),
	TEXT(ISCSI_KEY_OF_MARKER, "OFMarker", LOGIN | ISCSI_KEY_OBSOLETE),
	TEXT(ISCSI_KEY_IF_MARK_INT, "IFMarkInt", LOGIN | ISCSI_KEY_OBSOLETE),
	TEXT(ISCSI_KEY_OF_MARK_INT, "OFMarkInt", LOGIN | ISCSI_KEY_OBSOLETE),

	/* RFC 7145, 6.3 to 6.5: iSER. */
	BOOLEAN(ISCSI_KEY_RDMA_EXTENSIONS, "RDMAExtensions", SESSION | ISCSI_KEY_NORMAL, 0,
		combine_and),
	NUMBER(ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH, "TargetRecvDataSegmentLength",
	       ISCSI_KEY_OPERATIONAL | ISCSI_KEY_NORMAL, 512, LENGTH_MAX, 8192, combine_min),
	NUMBER(ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH, "InitiatorRecvDataSegmentLength",
	       ISCSI_KEY_OPERATIONAL | ISCSI_KEY_NORMAL, 512, LENGTH_MAX, 8192, combine_min),
};

const struct iscsi_key *iscsi_key(enum iscsi_key_id id)
{
	assert(id < ISCSI_KEY_COUNT);
	return &keys[id];
}

const struct iscsi_key *iscsi_key_find(const char *name, size_t length)
{
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		if (strlen(keys[i].name) == length && memcmp(keys[i].name, name, length) == 0)
			return &keys[i];
	return NULL;
}

enum iscsi_key_response iscsi_key_response_kind(const char *value)
{
	if (strcmp(value, "NotUnderstood") == 0)
		return ISCSI_KEY_RESPONSE_NOT_UNDERSTOOD;
	if (strcmp(value, "Irrelevant") == 0)
		return ISCSI_KEY_RESPONSE_IRRELEVANT;
	if (strcmp(value, "Reject") == 0)
		return ISCSI_KEY_RESPONSE_REJECT;
	return ISCSI_KEY_RESPONSE_VALUE;
}

static int digit_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : 16;
}

/* Parse all of @text as a decimal number, or as a hexadecimal one with a 0x prefix. */
static bool read_number(const char *text, uint32_t *out)
{
	uint64_t value = 0;
	int base = 10;

	if (text[0] == '0' && (text[1] == 'x' || text[1] == 'X')) {
		base = 16;
		text += 2;
	}
	if (!*text)
		return false;
	for (; *text; text++) {
		const int digit = digit_value(*text);

		if (digit >= base)
			return false;
		value = value * (unsigned int)base + (unsigned int)digit;
		if (value > UINT32_MAX)
			return false;
	}
	*out = (uint32_t)value;
	return true;
}

/* Return the index of @word in key->words, or ISCSI_KEY_WORDS_MAX if it is unknown. */
static uint32_t find_word(const struct iscsi_key *key, const char *word, size_t length)
{
	uint32_t i;

	for (i = 0; i < ISCSI_KEY_WORDS_MAX; i++)
		if (key->words[i] && strlen(key->words[i]) == length &&
		    memcmp(key->words[i], word, length) == 0)
			break;
	return i;
}

static bool read_value(const struct iscsi_key *key, const char *value, uint32_t *out)
{
	switch (key->type) {
	case ISCSI_KEY_NUMBER:
		return read_number(value, out) && *out >= key->min && *out <= key->max;
	case ISCSI_KEY_BOOLEAN:
		*out = strcmp(value, "Yes") == 0;
		return *out || strcmp(value, "No") == 0;
	case ISCSI_KEY_LIST:
		*out = find_word(key, value, strlen(value));
		return *out < ISCSI_KEY_WORDS_MAX;
	case ISCSI_KEY_TEXT:
		break;
	}
	assert(!"a text key has no numeric value");
	return false;
}

int iscsi_key_read(const struct iscsi_key *key, const char *value, uint32_t *out,
		   struct fault *fault)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];
	uint32_t result = 0;

	if (read_value(key, value, &result)) {
		*out = result;
		return 0;
	}
	iscsi_text_sanitize(value, strlen(value), shown);
	if (key->type == ISCSI_KEY_NUMBER)
		return fault_set(fault, -EPROTO, "%s=%s is not a number from %u to %u", key->name,
				 shown, key->min, key->max);
	if (key->type == ISCSI_KEY_BOOLEAN)
		return fault_set(fault, -EPROTO, "%s=%s is neither Yes nor No", key->name, shown);
	return fault_set(fault, -EPROTO, "%s=%s is not a supported value", key->name, shown);
}

int iscsi_key_choose(const struct iscsi_key *key, const char *list, unsigned int supported,
		     uint32_t *out)
{
	for (;;) {
		const size_t length = strcspn(list, ",");
		const uint32_t word = find_word(key, list, length);

		if (word < ISCSI_KEY_WORDS_MAX && supported & 1U << word) {
			*out = word;
			return 0;
		}
		if (!list[length])
			return -ENOENT;
		list += length + 1;
	}
}

bool iscsi_key_response_is_valid(const struct iscsi_key *key, uint32_t offer, uint32_t response)
{
	return !key->combine || key->combine(offer, response) == response;
}
