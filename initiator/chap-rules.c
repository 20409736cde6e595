/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The stateless parts of CHAP: hash algorithms, validation of the settings, and algorithm offers.
 */
#include <errno.h>
#include <nettle/md5.h>
#include <nettle/memops.h>
#include <nettle/nettle-meta.h>
#include <nettle/sha1.h>
#include <nettle/sha2.h>
#include <nettle/sha3.h>
#include <string.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/iscsi-chap.h"
#include "pathd/nettle-digest.h"

static const struct digest {
	uint8_t algorithm;
	uint8_t length; /* bytes */
	const struct nettle_hash *hash;
} digests[] = {
	{ ISCSI_CHAP_MD5, MD5_DIGEST_SIZE, &nettle_md5 },
	{ ISCSI_CHAP_SHA1, SHA1_DIGEST_SIZE, &nettle_sha1 },
	{ ISCSI_CHAP_SHA256, SHA256_DIGEST_SIZE, &nettle_sha256 },
	{ ISCSI_CHAP_SHA3_256, SHA3_256_DIGEST_SIZE, &nettle_sha3_256 },
};

static const struct digest *find_digest(uint8_t algorithm)
{
	for (size_t i = 0; i < ARRAY_SIZE(digests); i++)
		if (digests[i].algorithm == algorithm)
			return &digests[i];
	return NULL;
}

size_t iscsi_chap_digest_length(uint8_t algorithm)
{
	const struct digest *digest = find_digest(algorithm);

	return digest ? digest->length : 0;
}

int iscsi_chap_response(uint8_t algorithm, uint8_t identifier,
			const struct iscsi_chap_credential *credential, const uint8_t *challenge,
			size_t challenge_length, uint8_t out[ISCSI_CHAP_DIGEST_MAX],
			struct fault *fault)
{
	const struct digest *digest = find_digest(algorithm);

	if (!digest)
		return fault_set(fault, -EINVAL, "CHAP algorithm %u is unknown", algorithm);

	/* The names of the context types differ between the versions of Nettle. */
	max_align_t state[digest->hash->context_size / sizeof(max_align_t) + 1];

	digest->hash->init(state);
	digest->hash->update(state, 1, &identifier);
	digest->hash->update(state, credential->secret_length, credential->secret);
	digest->hash->update(state, challenge_length, challenge);
	FULL_DIGEST(digest->hash->digest, state, digest->length, out);
	explicit_bzero(state, sizeof(state));
	return 0;
}

static int check_credential(const struct iscsi_chap_credential *credential, unsigned int exceptions,
			    const char *owner, struct fault *fault)
{
	const unsigned int missing = iscsi_chap_required_exception(credential->secret_length) &
				     ~exceptions;

	if (credential->secret_length > ISCSI_CHAP_SECRET_MAX || credential->secret_length == 0)
		return fault_set(fault, -EINVAL, "the %s CHAP secret must be 1 to %d bytes long",
				 owner, ISCSI_CHAP_SECRET_MAX);
	if (missing == ISCSI_CHAP_ALLOW_SHORT_SECRET)
		return fault_set(fault, -EINVAL,
				 "the %s CHAP secret is too short (%zu bytes, minimum %d)", owner,
				 credential->secret_length, ISCSI_CHAP_SECRET_MIN);
	return 0;
}

static int check_user(const char *user, const char *owner, struct fault *fault)
{
	const size_t length = strnlen(user, ISCSI_CHAP_USER_MAX + 1);

	if (length == 0 || length > ISCSI_CHAP_USER_MAX)
		return fault_set(fault, -EINVAL, "the %s CHAP user name must be 1 to %d bytes long",
				 owner, ISCSI_CHAP_USER_MAX);
	for (size_t i = 0; i < length; i++)
		if ((unsigned char)user[i] < ' ' || user[i] == 0x7f)
			return fault_set(fault, -EINVAL,
					 "the %s CHAP user name contains control characters",
					 owner);
	return 0;
}

static int check_algorithms(const struct iscsi_auth *auth, struct fault *fault)
{
	if (auth->algorithm_count > ISCSI_CHAP_OFFER_MAX)
		return fault_set(fault, -EINVAL, "at most %d CHAP algorithms can be offered",
				 ISCSI_CHAP_OFFER_MAX);
	for (size_t i = 0; i < auth->algorithm_count; i++) {
		if (!find_digest(auth->algorithms[i]))
			return fault_set(fault, -EINVAL,
					 "CHAP algorithm %u is unknown; 5 to 8 are MD5, SHA1, "
					 "SHA-256, SHA3-256",
					 auth->algorithms[i]);
		if (memchr(auth->algorithms, auth->algorithms[i], i))
			return fault_set(fault, -EINVAL, "CHAP algorithm %u is listed twice",
					 auth->algorithms[i]);
	}
	return 0;
}

static bool is_zero(const uint8_t *bytes, size_t length)
{
	while (length > 0 && *bytes == 0) {
		bytes++;
		length--;
	}
	return length == 0;
}

static int check_incoming(const struct iscsi_auth *auth, struct fault *fault)
{
	const struct iscsi_chap_credential *in = &auth->incoming;
	const struct iscsi_chap_credential *out = &auth->outgoing;
	int result = check_credential(in, auth->exceptions, "target's", fault);

	if (result == 0 && in->user)
		result = check_user(in->user, "target's", fault);
	if (result < 0)
		return result;
	if (auth->methods & ISCSI_AUTH_NONE)
		return fault_set(fault, -EINVAL,
				 "mutual CHAP cannot be combined with a login that also offers "
				 "AuthMethod=None");
	/*
	 * With identical secrets, an attacker could authenticate by making us compute the response
	 * to our own challenge. RFC 7143, 9.2.1.
	 */
	if (in->secret_length == out->secret_length &&
	    memeql_sec(in->secret, out->secret, in->secret_length))
		return fault_set(fault, -EINVAL,
				 "the initiator and target CHAP secrets must differ");
	if (is_zero(auth->random, sizeof(auth->random)))
		return fault_set(fault, -EINVAL,
				 "mutual CHAP requires random data for the challenge");
	return 0;
}

int iscsi_auth_check(const struct iscsi_auth *auth, struct fault *fault)
{
	int result;

	if (!(auth->methods & ISCSI_AUTH_CHAP))
		return 0;
	if (!auth->outgoing.secret || !auth->outgoing.user)
		return fault_set(fault, -EINVAL, "CHAP requires a user name and a secret");
	result = check_credential(&auth->outgoing, auth->exceptions, "initiator's", fault);
	if (result == 0)
		result = check_user(auth->outgoing.user, "initiator's", fault);
	if (result == 0)
		result = check_algorithms(auth, fault);
	if (result == 0 && auth->incoming.secret)
		result = check_incoming(auth, fault);
	return result;
}

/* Copy the algorithms of @list that are in the mask @allowed and have a number above @above. */
static size_t select_algorithms(const uint8_t *list, size_t length, unsigned int allowed,
				uint8_t above, uint8_t out[ISCSI_CHAP_OFFER_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i < length; i++)
		if (allowed & 1U << list[i] && list[i] > above)
			out[count++] = list[i];
	return count;
}

size_t iscsi_chap_offer(unsigned int allowed, uint8_t authenticated, unsigned int attempt,
			uint8_t out[ISCSI_CHAP_OFFER_MAX])
{
	/*
	 * Offer 7 only on its own, because tgt would choose it from a list and then compute SHA-1.
	 */
	static const struct {
		uint8_t algorithms[3];
		uint8_t count;
	} offers[] = { { { 8, 6, 5 }, 3 }, { { 7 }, 1 }, { { 5 }, 1 } };
	const bool remembered = find_digest(authenticated) &&
				(!allowed || allowed & 1U << authenticated);
	size_t count = 0;

	if (!allowed)
		allowed = ~0U;
	/*
	 * Try the previously accepted algorithm first, and then only stronger ones. A higher number
	 * means a stronger algorithm.
	 */
	if (remembered && attempt == 0) {
		out[0] = authenticated;
		return 1;
	}
	attempt -= remembered;
	for (size_t i = 0; i < ARRAY_SIZE(offers); i++) {
		uint8_t is_repeat = i == 2 && !(allowed & (1U << 6 | 1U << 8));

		count = select_algorithms(offers[i].algorithms, offers[i].count, allowed,
					  remembered ? authenticated : 0, out);
		/*
		 * If neither 6 nor 8 is allowed, the first offer was already 5 alone, so skip the
		 * repeat.
		 */
		if (count > 0 && !is_repeat && attempt-- == 0)
			return count;
	}
	return 0;
}
