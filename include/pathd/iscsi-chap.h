/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One-way and mutual CHAP authentication for iSCSI. This module rejects reflected challenges,
 * identical or short secrets and silent downgrades. The caller supplies the random bytes.
 * Source: RFC 7143, 9.2.1 and 12.1.3; IANA "PPP Authentication Algorithms" for 6, 7 and 8.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct fault;

/** Values of the CHAP_A key. */
enum iscsi_chap_algorithm {
	ISCSI_CHAP_MD5 = 5,
	ISCSI_CHAP_SHA1 = 6,
	/* Never in the first offer: tgt treats 7 as SHA-1 and then rejects the login. */
	ISCSI_CHAP_SHA256 = 7,
	ISCSI_CHAP_SHA3_256 = 8,
};

#define ISCSI_CHAP_DIGEST_MAX 32      /* bytes of the longest response */
#define ISCSI_CHAP_CHALLENGE_MAX 1024 /* RFC 7143, 12.1.3; istgt sends this much */
#define ISCSI_CHAP_USER_MAX 223       /* our limit: fits a node name, a common user name */
#define ISCSI_CHAP_SECRET_MIN 12      /* 96 bits; RFC 7143, 9.2.1 */
#define ISCSI_CHAP_SECRET_MAX 255
#define ISCSI_CHAP_RANDOM_BYTES (1 + ISCSI_CHAP_DIGEST_MAX) /* identifier and challenge */
#define ISCSI_CHAP_OFFER_MAX 4

/** Bit mask of the authentication methods that a login may use. */
enum iscsi_auth_method {
	ISCSI_AUTH_NONE = 1 << 0,
	ISCSI_AUTH_CHAP = 1 << 1,
};

/** Bit mask of the exceptions to the secret length rules that the administrator has enabled. */
enum iscsi_chap_exception {
	ISCSI_CHAP_ALLOW_SHORT_SECRET = 1 << 0, /* 1 .. 11 bytes */
};

/** Return the iscsi_chap_exception that a secret of @length bytes requires, or 0 if none. */
static inline unsigned int iscsi_chap_required_exception(size_t length)
{
	return length < ISCSI_CHAP_SECRET_MIN ? ISCSI_CHAP_ALLOW_SHORT_SECRET : 0;
}

/** User name and secret for one direction. The caller owns the memory and wipes it. */
struct iscsi_chap_credential {
	const char *user;      /* NUL-terminated; 1 .. ISCSI_CHAP_USER_MAX bytes */
	const uint8_t *secret; /* not NUL-terminated; NULL: no credential */
	size_t secret_length;  /* bytes */
};

/**
 * Authentication settings of a login. A zeroed struct means no authentication (methods 0 is treated
 * as ISCSI_AUTH_NONE).
 */
struct iscsi_auth {
	unsigned int methods;    /* iscsi_auth_method mask; CHAP alone: CHAP is required */
	unsigned int exceptions; /* mask of iscsi_chap_exception */
	/* Authenticates the initiator. Required for ISCSI_AUTH_CHAP. */
	struct iscsi_chap_credential outgoing;
	/*
	 * Authenticates the target: a non-NULL secret enables mutual CHAP. If user is NULL, any
	 * user name is accepted.
	 */
	struct iscsi_chap_credential incoming;
	uint8_t algorithms[ISCSI_CHAP_OFFER_MAX]; /* CHAP_A in order of preference */
	size_t algorithm_count;                   /* 0: the default offer, 8,6,5 */
	uint8_t random[ISCSI_CHAP_RANDOM_BYTES];  /* new for every login; for mutual CHAP */
};

/**
 * iscsi_auth_check - validate @auth before a login.
 *
 * The secrets must have a valid length and differ from each other, the user names must be valid,
 * and the algorithms must be known and not repeated.
 *
 * Returns 0, or -EINVAL with a message that never contains a secret.
 */
int iscsi_auth_check(const struct iscsi_auth *auth, struct fault *fault);

/**
 * iscsi_chap_offer - select the CHAP algorithms to offer in a login attempt.
 * @allowed: mask of 1 << algorithm that the administrator allows; 0: all
 * @authenticated: the algorithm that the target accepted earlier, or 0; weaker ones are never
 *   offered
 * @attempt: 0 for the first login, incremented after each authentication failure (status 0201)
 * @out: receives up to ISCSI_CHAP_OFFER_MAX algorithms in order of preference
 *
 * If @authenticated is 0, the attempts offer 8,6,5 (tgt, istgt and LIO each support one of these),
 * then only 7 (for a target that requires SHA-256), then only 5 (old LIO and Synology targets
 * accept no other offer).
 *
 * Returns the number of algorithms written, or 0 if no offer is left to try.
 */
size_t iscsi_chap_offer(unsigned int allowed, uint8_t authenticated, unsigned int attempt,
			uint8_t out[ISCSI_CHAP_OFFER_MAX]);

/** Return the algorithm's response length in bytes, or 0 if the algorithm is unknown. */
size_t iscsi_chap_digest_length(uint8_t algorithm);

/**
 * iscsi_chap_response - compute the CHAP response H(identifier | secret | challenge).
 * @out: ISCSI_CHAP_DIGEST_MAX bytes, of which iscsi_chap_digest_length() are written
 *
 * Returns 0, or -EINVAL if the algorithm is unknown. Intermediate values are wiped.
 */
int iscsi_chap_response(uint8_t algorithm, uint8_t identifier,
			const struct iscsi_chap_credential *credential, const uint8_t *challenge,
			size_t challenge_length, uint8_t out[ISCSI_CHAP_DIGEST_MAX],
			struct fault *fault);

/** State of the CHAP exchange of one login. Initialized by iscsi_chap_start(). */
struct iscsi_chap {
	const struct iscsi_auth *auth;           /* borrowed */
	uint8_t algorithm;                       /* chosen by the target; 0 until then */
	uint8_t our_identifier;                  /* the CHAP_I that we send in mutual CHAP */
	uint8_t our_challenge_length;            /* bytes of auth->random after the identifier */
	uint8_t expected[ISCSI_CHAP_DIGEST_MAX]; /* mutual CHAP: the correct target response */
	uint8_t own_response[ISCSI_CHAP_DIGEST_MAX]; /* our own response, to detect reflection */
};

/** Start an exchange. @auth must remain valid until it ends and must have new random bytes. */
void iscsi_chap_start(struct iscsi_chap *chap, const struct iscsi_auth *auth);

/** Wipe the stored digests. The login calls this when it succeeds or fails. */
void iscsi_chap_wipe(struct iscsi_chap *chap);

struct iscsi_text_writer;

/** iscsi_chap_write_offer - append `CHAP_A=…`. Returns 0 or -EMSGSIZE. */
int iscsi_chap_write_offer(const struct iscsi_chap *chap, struct iscsi_text_writer *writer,
			   struct fault *fault);

/**
 * iscsi_chap_respond - respond to the target's challenge (CHAP_A, CHAP_I and CHAP_C).
 * @algorithm_text, @identifier_text, @challenge_text: values as received; NULL if the key is
 *   missing
 *
 * Appends CHAP_N and CHAP_R to @writer, and for mutual CHAP also our own CHAP_I and CHAP_C.
 *
 * Returns 0 or:
 *   -EACCES  the algorithm was not offered, or the target reflected our own challenge
 *   -EPROTO  a key is missing or malformed
 */
int iscsi_chap_respond(struct iscsi_chap *chap, const char *algorithm_text,
		       const char *identifier_text, const char *challenge_text,
		       struct iscsi_text_writer *writer, struct fault *fault);

/**
 * iscsi_chap_verify - verify the target's final CHAP message.
 * @user_text, @response_text: CHAP_N and CHAP_R; NULL if missing. One-way CHAP allows neither.
 *
 * Returns 0, -EACCES (missing key, wrong name, wrong or reflected response) or -EPROTO.
 */
int iscsi_chap_verify(struct iscsi_chap *chap, const char *user_text, const char *response_text,
		      struct fault *fault);
