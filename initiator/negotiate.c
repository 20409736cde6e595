/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Negotiation of the operational keys, driven by the key table. RFC 7143, 6.2 and 13. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/cause.h"
#include "pathd/iscsi-login.h"
#include "pathd/iscsi-session.h"

#include "negotiate.h"

#define BIT(id) (UINT64_C(1) << (id))

/* Indexes into the words of the HeaderDigest and DataDigest table entries. */
enum { DIGEST_NONE, DIGEST_CRC32C };

static const struct {
	const char *text;
	unsigned int words; /* mask of 1 << word */
} digest_offers[] = {
	[ISCSI_DIGEST_OFFER_NONE] = { "None", 1 << DIGEST_NONE },
	[ISCSI_DIGEST_OFFER_NONE_CRC32C] = { "None,CRC32C", 1 << DIGEST_NONE | 1 << DIGEST_CRC32C },
	[ISCSI_DIGEST_OFFER_CRC32C_NONE] = { "CRC32C,None", 1 << DIGEST_NONE | 1 << DIGEST_CRC32C },
	[ISCSI_DIGEST_OFFER_CRC32C] = { "CRC32C", 1 << DIGEST_CRC32C },
};

struct iscsi_offer iscsi_offer_default(void)
{
	return (struct iscsi_offer){
		.header_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C,
		.data_digest = ISCSI_DIGEST_OFFER_NONE_CRC32C,
		.max_recv_data_segment_length = 262144,
		.max_burst_length = 1048576,
		.first_burst_length = 262144,
		.max_outstanding_r2t = 8,
		.immediate_data = true,
	};
}

static int check_number(enum iscsi_key_id id, uint32_t value, struct fault *fault)
{
	const struct iscsi_key *key = iscsi_key(id);

	if (value >= key->min && value <= key->max)
		return 0;
	return fault_set(fault, -EINVAL, "%s=%u: must be %u to %u", key->name, value, key->min,
			 key->max);
}

int negotiation_check(const struct iscsi_offer *offer, struct fault *fault)
{
	const struct {
		enum iscsi_key_id id;
		uint32_t value;
	} numbers[] = {
		{ ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, offer->max_recv_data_segment_length },
		{ ISCSI_KEY_MAX_BURST_LENGTH, offer->max_burst_length },
		{ ISCSI_KEY_FIRST_BURST_LENGTH, offer->first_burst_length },
		{ ISCSI_KEY_MAX_OUTSTANDING_R2T, offer->max_outstanding_r2t },
		{ ISCSI_KEY_DEFAULT_TIME2WAIT, offer->time2wait_s },
		{ ISCSI_KEY_DEFAULT_TIME2RETAIN, offer->time2retain_s },
	};

	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++)
		if (check_number(numbers[i].id, numbers[i].value, fault) < 0)
			return -EINVAL;
	if (offer->first_burst_length > offer->max_burst_length)
		return fault_set(fault, -EINVAL,
				 "FirstBurstLength=%u: must not exceed MaxBurstLength=%u",
				 offer->first_burst_length, offer->max_burst_length);
	if (offer->header_digest >= ARRAY_SIZE(digest_offers) ||
	    offer->data_digest >= ARRAY_SIZE(digest_offers))
		return fault_set(fault, -EINVAL, "invalid header or data digest setting");
	return 0;
}

static void propose(struct negotiation *negotiation, enum iscsi_key_id id, uint32_t value)
{
	const struct iscsi_key *key = iscsi_key(id);

	if ((key->uses & ISCSI_KEY_NORMAL && negotiation->discovery) ||
	    (key->uses & ISCSI_KEY_LEADING && !negotiation->leading))
		return;
	negotiation->offered |= BIT(id);
	negotiation->local_values[id] = value;
	/* If the target does not respond to the key, assume that it has the default value. */
	if (key->combine)
		negotiation->result[id] = key->combine(value, key->default_value);
}

/* With iSER, two negotiated lengths replace the declared one. RFC 7145, 6.2. */
static void propose_segments(struct negotiation *negotiation, const struct iscsi_offer *offer)
{
	const uint32_t length = offer->max_recv_data_segment_length;

	if (!offer->rdma) {
		propose(negotiation, ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, length);
	} else if (negotiation->discovery) {
		/* Linux receives a Text Response in the buffer for Login Responses. */
		propose(negotiation, ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH, ISCSI_LOGIN_DATA_MAX);
	} else {
		propose(negotiation, ISCSI_KEY_RDMA_EXTENSIONS, 1);
		/* LIO accepts any value, but its receive buffers have the default size. */
		propose(negotiation, ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH,
			iscsi_key(ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH)->default_value);
		propose(negotiation, ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH, length);
	}
}

void negotiation_start(struct negotiation *negotiation, const struct iscsi_offer *offer,
		       bool discovery, bool leading)
{
	/* A discovery session is too short-lived to need digests. */
	const enum iscsi_digest_offer header = discovery || offer->rdma ? ISCSI_DIGEST_OFFER_NONE
									: offer->header_digest;
	const enum iscsi_digest_offer data = discovery || offer->rdma ? ISCSI_DIGEST_OFFER_NONE
								      : offer->data_digest;

	*negotiation = (struct negotiation){
		.discovery = discovery,
		.leading = leading,
		.header_digests = digest_offers[header].words,
		.data_digests = digest_offers[data].words,
	};
	for (enum iscsi_key_id id = 0; id < ISCSI_KEY_COUNT; id++)
		negotiation->result[id] = iscsi_key(id)->default_value;
	/*
	 * For a digest key, the value is an index into digest_offers; see
	 * negotiation_write_offer().
	 */
	propose(negotiation, ISCSI_KEY_HEADER_DIGEST, header);
	propose(negotiation, ISCSI_KEY_DATA_DIGEST, data);
	propose_segments(negotiation, offer);
	propose(negotiation, ISCSI_KEY_MAX_CONNECTIONS, 1);
	propose(negotiation, ISCSI_KEY_INITIAL_R2T, offer->initial_r2t);
	propose(negotiation, ISCSI_KEY_IMMEDIATE_DATA, offer->immediate_data);
	propose(negotiation, ISCSI_KEY_MAX_BURST_LENGTH, offer->max_burst_length);
	propose(negotiation, ISCSI_KEY_FIRST_BURST_LENGTH, offer->first_burst_length);
	propose(negotiation, ISCSI_KEY_DEFAULT_TIME2WAIT, offer->time2wait_s);
	propose(negotiation, ISCSI_KEY_DEFAULT_TIME2RETAIN, offer->time2retain_s);
	propose(negotiation, ISCSI_KEY_MAX_OUTSTANDING_R2T,
		MIN_OF((uint32_t)offer->max_outstanding_r2t, (uint32_t)ISCSI_SESSION_R2T_MAX));
	propose(negotiation, ISCSI_KEY_DATA_PDU_IN_ORDER, 1);
	propose(negotiation, ISCSI_KEY_DATA_SEQUENCE_IN_ORDER, 1);
	propose(negotiation, ISCSI_KEY_ERROR_RECOVERY_LEVEL, 0);
}

int negotiation_write_offer(const struct negotiation *negotiation, struct iscsi_text_writer *writer,
			    struct fault *fault)
{
	int result = 0;

	for (enum iscsi_key_id id = 0; id < ISCSI_KEY_COUNT && result == 0; id++) {
		const struct iscsi_key *key = iscsi_key(id);
		const uint32_t value = negotiation->local_values[id];

		if (!(negotiation->offered & BIT(id)))
			continue;
		if (key->type == ISCSI_KEY_LIST)
			result = iscsi_text_write(writer, fault, key->name, "%s",
						  digest_offers[value].text);
		else
			result = iscsi_key_write(writer, key, value, fault);
	}
	return result;
}

/* Return the mask of the list values that we offered or would accept. */
static unsigned int supported_values(const struct negotiation *negotiation, enum iscsi_key_id id)
{
	if (id == ISCSI_KEY_HEADER_DIGEST)
		return negotiation->header_digests;
	if (id == ISCSI_KEY_DATA_DIGEST)
		return negotiation->data_digests;
	return 1; /* TaskReporting: RFC3720 */
}

static bool is_digest(const struct iscsi_key *key)
{
	return key->id == ISCSI_KEY_HEADER_DIGEST || key->id == ISCSI_KEY_DATA_DIGEST;
}

static bool limits_sent_pdus(const struct negotiation *negotiation, const struct iscsi_key *key)
{
	return !negotiation->discovery && (key->id == ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH ||
					   key->id == ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH);
}

/*
 * Parse a value of the target. An invalid number becomes the nearest valid one, and an invalid
 * boolean the value that either side may impose. No substitute is safe for a digest, for the error
 * recovery level, or for a segment length that is too small for our PDUs.
 */
static int read_value(struct negotiation *negotiation, const struct iscsi_key *key,
		      const char *text, uint32_t *out, struct fault *fault)
{
	const long long number = strtoll(text, NULL, 0);
	const bool is_low = number < (long long)key->min;

	if (key->type == ISCSI_KEY_LIST || key->id == ISCSI_KEY_ERROR_RECOVERY_LEVEL ||
	    (is_low && limits_sent_pdus(negotiation, key)))
		return iscsi_key_read(key, text, out, fault);
	if (iscsi_key_read(key, text, out, NULL) == 0)
		return 0;
	negotiation->deviations |= ISCSI_DEVIATION_KEY_RESULT;
	negotiation->no_first_burst |= is_low && key->id == ISCSI_KEY_FIRST_BURST_LENGTH;
	if (key->type == ISCSI_KEY_BOOLEAN)
		*out = key->combine(0, 1);
	else
		*out = is_low ? key->min : (uint32_t)MIN_OF(number, (long long)key->max);
	return 0;
}

/* If the key @is_repeated, the result satisfies all of its values. The last digest applies. */
static int handle_response(struct negotiation *negotiation, const struct iscsi_key *key,
			   const char *text, bool is_repeated, struct fault *fault)
{
	const uint32_t offer = negotiation->local_values[key->id];
	uint32_t value;

	if (read_value(negotiation, key, text, &value, fault) < 0)
		return -EPROTO;
	if (key->type == ISCSI_KEY_LIST) {
		if (!(supported_values(negotiation, key->id) & 1U << value))
			return fault_set_cause(fault,
					       is_digest(key) ? CAUSE_DIGEST_NEGOTIATION_FAILED
							      : CAUSE_FROM_ERRNO,
					       -EPROTO, "target chose %s=%s, which was not offered",
					       key->name, key->words[value]);
	} else if (!iscsi_key_response_is_valid(key, offer, value)) {
		/* At a higher level, the target may keep the tasks of a failed connection. */
		if (key->id == ISCSI_KEY_ERROR_RECOVERY_LEVEL)
			return fault_set(fault, -EPROTO,
					 "target responded with %s=%u to the offered value %u",
					 key->name, value, offer);
		negotiation->deviations |= ISCSI_DEVIATION_KEY_RESULT;
	}
	/*
	 * Apply the result function here. If the target acts on its own value, the session still
	 * checks the offset and the length of all data.
	 */
	if (key->combine)
		value = key->combine(is_repeated ? negotiation->result[key->id] : offer, value);
	negotiation->result[key->id] = value;
	return 0;
}

/* Respond to the target's proposal for a key that we did not offer. */
static int respond_to_proposal(struct negotiation *negotiation, const struct iscsi_key *key,
			       const char *text, struct iscsi_text_writer *writer,
			       struct fault *fault)
{
	uint32_t value;

	if ((key->uses & ISCSI_KEY_NORMAL && negotiation->discovery) ||
	    (key->uses & ISCSI_KEY_LEADING && !negotiation->leading))
		return iscsi_text_write(writer, fault, key->name, "Irrelevant");
	if (key->type == ISCSI_KEY_LIST) {
		if (iscsi_key_choose(key, text, supported_values(negotiation, key->id), &value) < 0)
			return iscsi_text_write(writer, fault, key->name, "Reject");
	} else {
		if (read_value(negotiation, key, text, &value, fault) < 0)
			return -EPROTO;
		if (key->combine)
			value = key->combine(key->default_value, value);
	}
	negotiation->result[key->id] = value;
	return iscsi_key_write(writer, key, value, fault);
}

int negotiation_handle_key(struct negotiation *negotiation, const struct iscsi_text_pair *pair,
			   struct iscsi_text_writer *writer, struct fault *fault)
{
	const struct iscsi_key *key = pair->known;
	const bool declared = !key->combine && key->type == ISCSI_KEY_NUMBER;
	const bool is_repeated = negotiation->received & BIT(key->id);

	/* Treat NotUnderstood, Irrelevant and Reject like a missing response. RFC 7143, 6.2. */
	if (iscsi_key_response_kind(pair->value) != ISCSI_KEY_RESPONSE_VALUE)
		return 0;
	if (key->uses & ISCSI_KEY_OBSOLETE)
		return iscsi_text_write(writer, fault, key->name, "Reject");
	negotiation->received |= BIT(key->id);
	if (declared) /* declarations need no response */
		return read_value(negotiation, key, pair->value, &negotiation->result[key->id],
				  fault);
	if (is_repeated)
		negotiation->deviations |= ISCSI_DEVIATION_REPEATED_KEY;
	if (negotiation->offered & BIT(key->id))
		return handle_response(negotiation, key, pair->value, is_repeated, fault);
	return is_repeated ? 0 : respond_to_proposal(negotiation, key, pair->value, writer, fault);
}

int negotiation_finish(const struct negotiation *negotiation, struct iscsi_parameters *out,
		       struct fault *fault)
{
	const uint32_t *result = negotiation->result;

	if (!(negotiation->header_digests & 1U << result[ISCSI_KEY_HEADER_DIGEST]) ||
	    !(negotiation->data_digests & 1U << result[ISCSI_KEY_DATA_DIGEST]))
		return fault_set_cause(fault, CAUSE_DIGEST_NEGOTIATION_FAILED, -EPROTO,
				       "target did not accept the required digests (header-digest "
				       "or data-digest)");
	*out = (struct iscsi_parameters){
		.header_digest = result[ISCSI_KEY_HEADER_DIGEST] == DIGEST_CRC32C,
		.data_digest = result[ISCSI_KEY_DATA_DIGEST] == DIGEST_CRC32C,
		.initial_r2t = result[ISCSI_KEY_INITIAL_R2T] || negotiation->no_first_burst,
		.immediate_data = result[ISCSI_KEY_IMMEDIATE_DATA] && !negotiation->no_first_burst,
		.data_pdu_in_order = result[ISCSI_KEY_DATA_PDU_IN_ORDER],
		.data_sequence_in_order = result[ISCSI_KEY_DATA_SEQUENCE_IN_ORDER],
		.max_recv_data_segment_length =
			negotiation->local_values[ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH],
		.max_send_data_segment_length = result[ISCSI_KEY_MAX_RECV_DATA_SEGMENT_LENGTH],
		.max_burst_length = result[ISCSI_KEY_MAX_BURST_LENGTH],
		/* Some targets lower MaxBurstLength but not FirstBurstLength. RFC 7143, 13.14. */
		.first_burst_length = MIN_OF(result[ISCSI_KEY_FIRST_BURST_LENGTH],
					     result[ISCSI_KEY_MAX_BURST_LENGTH]),
		.max_outstanding_r2t = (uint16_t)result[ISCSI_KEY_MAX_OUTSTANDING_R2T],
		.max_connections = (uint16_t)result[ISCSI_KEY_MAX_CONNECTIONS],
		.time2wait_s = (uint16_t)result[ISCSI_KEY_DEFAULT_TIME2WAIT],
		.time2retain_s = (uint16_t)result[ISCSI_KEY_DEFAULT_TIME2RETAIN],
		.error_recovery_level = (uint8_t)result[ISCSI_KEY_ERROR_RECOVERY_LEVEL],
	};
	if (!(negotiation->offered & BIT(ISCSI_KEY_RDMA_EXTENSIONS)))
		return 0;
	if (!result[ISCSI_KEY_RDMA_EXTENSIONS])
		return fault_set(fault, -EPROTO, "target did not accept iSER (RDMAExtensions)");
	out->rdma = true;
	out->max_recv_data_segment_length = result[ISCSI_KEY_INITIATOR_RECV_DATA_SEGMENT_LENGTH];
	out->max_send_data_segment_length = result[ISCSI_KEY_TARGET_RECV_DATA_SEGMENT_LENGTH];
	return 0;
}
