/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Negotiation of the operational keys: our offers, the target's responses and the results. */
#pragma once

#include <stdint.h>

#include "pathd/iscsi-text.h"

struct fault;
struct iscsi_offer;
struct iscsi_parameters;

struct negotiation {
	bool discovery;    /* keys for normal sessions are irrelevant */
	bool leading;      /* false: an additional connection, so session-wide keys are fixed */
	uint64_t offered;  /* mask of 1 << iscsi_key_id */
	uint64_t received; /* mask of the keys that the target has sent */
	unsigned int header_digests; /* mask of 1 << word that our offer allows */
	unsigned int data_digests;
	bool no_first_burst; /* FirstBurstLength is below 512: send no unsolicited data */
	uint32_t deviations; /* mask of enum iscsi_deviation */
	uint32_t local_values[ISCSI_KEY_COUNT]; /* valid if offered */
	uint32_t result[ISCSI_KEY_COUNT]; /* value in effect; based on the default until settled */
};

/**
 * negotiation_check - check @offer against the ranges of RFC 7143.
 *
 * Returns 0, or -EINVAL with the value and its range in @fault.
 */
int negotiation_check(const struct iscsi_offer *offer, struct fault *fault);

/** Initialize a negotiation. @offer must have passed negotiation_check(). */
void negotiation_start(struct negotiation *negotiation, const struct iscsi_offer *offer,
		       bool discovery, bool leading);

/** Append all offered keys to @writer. Returns 0 or -EMSGSIZE. */
int negotiation_write_offer(const struct negotiation *negotiation, struct iscsi_text_writer *writer,
			    struct fault *fault);

/**
 * negotiation_handle_key - process the target's response to an offer, or its own proposal.
 * @pair: ->known must be set, and must not be a text key unless it is obsolete
 *
 * The response to a proposal is appended to @writer.
 *
 * Returns 0, -EPROTO or -EMSGSIZE.
 */
int negotiation_handle_key(struct negotiation *negotiation, const struct iscsi_text_pair *pair,
			   struct iscsi_text_writer *writer, struct fault *fault);

/**
 * negotiation_finish - get the negotiated parameters.
 *
 * Returns 0, or -EPROTO if the target did not agree to the required digests or to iSER.
 */
int negotiation_finish(const struct negotiation *negotiation, struct iscsi_parameters *out,
		       struct fault *fault);
