/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The CHAP exchange of one login. RFC 7143, 9.2.1 and 12.1.3. */
#include <errno.h>
#include <nettle/memops.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/cause.h"
#include "pathd/iscsi-chap.h"
#include "pathd/iscsi-text.h"

#include "binary-value.h"

static const uint8_t default_offer[] = { ISCSI_CHAP_SHA3_256, ISCSI_CHAP_SHA1, ISCSI_CHAP_MD5 };

/* Get the algorithms to offer: the configured ones, or the default. Returns their number. */
static size_t offered(const struct iscsi_auth *auth, const uint8_t **algorithms)
{
	*algorithms = auth->algorithm_count > 0 ? auth->algorithms : default_offer;
	return auth->algorithm_count > 0 ? auth->algorithm_count : ARRAY_SIZE(default_offer);
}

void iscsi_chap_start(struct iscsi_chap *chap, const struct iscsi_auth *auth)
{
	*chap = (struct iscsi_chap){ .auth = auth, .our_identifier = auth->random[0] };
}

void iscsi_chap_wipe(struct iscsi_chap *chap)
{
	explicit_bzero(chap->expected, sizeof(chap->expected));
	explicit_bzero(chap->own_response, sizeof(chap->own_response));
}

int iscsi_chap_write_offer(const struct iscsi_chap *chap, struct iscsi_text_writer *writer,
			   struct fault *fault)
{
	char list[4 * ISCSI_CHAP_OFFER_MAX] = "";
	const uint8_t *algorithms;
	const size_t count = offered(chap->auth, &algorithms);
	int length = 0;

	for (size_t i = 0; i < count; i++)
		length += snprintf(list + length, sizeof(list) - (size_t)length, "%s%u",
				   i > 0 ? "," : "", algorithms[i]);
	return iscsi_text_write(writer, fault, "CHAP_A", "%s", list);
}

/*
 * Parse a number from 0 to 255, in decimal or in hexadecimal with a 0x prefix. The number must end
 * at the end of @text or at @separator.
 */
static bool read_octet(const char *text, char separator, uint8_t *out)
{
	const bool hex = text[0] == '0' && (text[1] == 'x' || text[1] == 'X');
	char *end;
	const unsigned long value = strtoul(text, &end, hex ? 16 : 10);

	*out = (uint8_t)value;
	return end > text && (!*end || *end == separator) && value <= UINT8_MAX;
}

static int choose_algorithm(struct iscsi_chap *chap, const char *text, struct fault *fault)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];
	const uint8_t *algorithms;
	const size_t count = offered(chap->auth, &algorithms);
	uint8_t algorithm;

	if (iscsi_key_response_kind(text) != ISCSI_KEY_RESPONSE_VALUE)
		return fault_set_cause(fault, CAUSE_CHAP_ALGORITHMS, -EACCES,
				       "target accepts none of the offered CHAP algorithms");
	/* A list does not show the target's choice, unless we offered only its first algorithm. */
	if (!read_octet(text, count == 1 ? ',' : '\0', &algorithm))
		return fault_set(fault, -EPROTO, "target sent CHAP_A=%s, which is not a number",
				 iscsi_text_sanitize(text, strlen(text), shown));
	for (size_t i = 0; i < count; i++) {
		if (algorithms[i] == algorithm) {
			chap->algorithm = algorithm;
			return 0;
		}
	}
	return fault_set_cause(fault, CAUSE_CHAP_ALGORITHMS, -EACCES,
			       "target chose CHAP algorithm %u, which was not offered", algorithm);
}

static int write_binary(struct iscsi_text_writer *writer, const char *key, const uint8_t *bytes,
			size_t length, struct fault *fault)
{
	char text[BINARY_VALUE_TEXT_SIZE(ISCSI_CHAP_DIGEST_MAX)];
	int result;

	binary_value_format(bytes, length, text);
	result = iscsi_text_write(writer, fault, key, "%s", text);
	explicit_bzero(text, sizeof(text));
	return result;
}

/* Append our challenge for mutual CHAP, and precompute the correct and the reflected response. */
static int write_challenge(struct iscsi_chap *chap, struct iscsi_text_writer *writer,
			   struct fault *fault)
{
	const struct iscsi_auth *auth = chap->auth;
	const uint8_t *challenge = auth->random + 1;
	const size_t length = chap->our_challenge_length;
	int result;

	result = iscsi_chap_response(chap->algorithm, chap->our_identifier, &auth->incoming,
				     challenge, length, chap->expected, fault);
	if (result == 0)
		result = iscsi_chap_response(chap->algorithm, chap->our_identifier, &auth->outgoing,
					     challenge, length, chap->own_response, fault);
	if (result == 0)
		result = iscsi_text_write(writer, fault, "CHAP_I", "%u", chap->our_identifier);
	if (result == 0)
		result = write_binary(writer, "CHAP_C", challenge, length, fault);
	return result;
}

/*
 * Detect a reflection attack, in which the peer sends our own challenge so that we compute its
 * response.
 */
static bool is_reflected(const struct iscsi_chap *chap, const uint8_t *challenge, size_t length)
{
	return chap->auth->incoming.secret && length >= chap->our_challenge_length &&
	       memcmp(challenge, chap->auth->random + 1, chap->our_challenge_length) == 0;
}

int iscsi_chap_respond(struct iscsi_chap *chap, const char *algorithm_text,
		       const char *identifier_text, const char *challenge_text,
		       struct iscsi_text_writer *writer, struct fault *fault)
{
	const struct iscsi_auth *auth = chap->auth;
	uint8_t challenge[ISCSI_CHAP_CHALLENGE_MAX];
	uint8_t response[ISCSI_CHAP_DIGEST_MAX];
	size_t length;
	uint8_t identifier;
	int result;

	if (!algorithm_text)
		return fault_set(fault, -EPROTO, "target sent no CHAP algorithm (CHAP_A)");
	result = choose_algorithm(chap, algorithm_text, fault);
	if (result < 0)
		return result;
	if (!identifier_text || !challenge_text)
		return fault_set(fault, -EPROTO, "target sent no %s",
				 identifier_text ? "CHAP_C" : "CHAP_I");
	if (!read_octet(identifier_text, '\0', &identifier))
		return fault_set(fault, -EPROTO,
				 "target sent a CHAP_I that is not a number from 0 to 255");
	if (binary_value_parse(challenge_text, challenge, sizeof(challenge), &length) < 0)
		return fault_set(fault, -EPROTO,
				 "target sent a CHAP_C that is not a hexadecimal or base64 value "
				 "of 1 to %d bytes",
				 ISCSI_CHAP_CHALLENGE_MAX);
	chap->our_challenge_length = (uint8_t)iscsi_chap_digest_length(chap->algorithm);
	if (is_reflected(chap, challenge, length))
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target reflected the initiator's own CHAP challenge, which "
				       "may be an attack");
	result = iscsi_chap_response(chap->algorithm, identifier, &auth->outgoing, challenge,
				     length, response, fault);
	if (result == 0)
		result = iscsi_text_write(writer, fault, "CHAP_N", "%s", auth->outgoing.user);
	if (result == 0)
		result = write_binary(writer, "CHAP_R", response,
				      iscsi_chap_digest_length(chap->algorithm), fault);
	if (result == 0 && auth->incoming.secret)
		result = write_challenge(chap, writer, fault);
	explicit_bzero(response, sizeof(response));
	return result;
}

int iscsi_chap_verify(struct iscsi_chap *chap, const char *user_text, const char *response_text,
		      struct fault *fault)
{
	const struct iscsi_auth *auth = chap->auth;
	const size_t digest_length = iscsi_chap_digest_length(chap->algorithm);
	uint8_t response[ISCSI_CHAP_DIGEST_MAX];
	size_t length;

	if (!auth->incoming.secret)
		return user_text || response_text
			       ? fault_set(fault, -EPROTO,
					   "target sent a CHAP response without being challenged")
			       : 0;
	if (!user_text || !response_text)
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target did not authenticate itself: %s is missing",
				       user_text ? "CHAP_R" : "CHAP_N");
	if (binary_value_parse(response_text, response, sizeof(response), &length) < 0 ||
	    length != digest_length)
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target's CHAP_R is not a value of %zu bytes",
				       digest_length);
	if (memeql_sec(response, chap->own_response, length))
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target's CHAP response was computed with the initiator's "
				       "secret: a reflection attack, or the same secret is set for "
				       "both directions");
	if (!memeql_sec(response, chap->expected, length))
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target's CHAP response is wrong: it does not match the "
				       "configured target secret");
	if (auth->incoming.user && strcmp(auth->incoming.user, user_text) != 0)
		return fault_set_cause(fault, CAUSE_TARGET_AUTH_FAILED, -EACCES,
				       "target's CHAP user name (CHAP_N) differs from the "
				       "configured one");
	return 0;
}
