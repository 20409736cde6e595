/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* CHAP: digests, validation of secrets, and exchanges with correct and malicious targets. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"

#include "pathd/iscsi-chap.h"
#include "pathd/iscsi-text.h"

#define SECRET(string) (const uint8_t *)(string), sizeof(string) - 1
#define CHALLENGE "0x000102030405060708090a0b0c0d0e0f"

static struct iscsi_auth one_way(void)
{
	return (struct iscsi_auth){
		.methods = ISCSI_AUTH_CHAP,
		.outgoing = { "alice", SECRET("secretsecret1") },
	};
}

static struct iscsi_auth mutual(void)
{
	struct iscsi_auth auth = one_way();

	auth.incoming = (struct iscsi_chap_credential){ NULL, SECRET("targetsecret2") };
	for (size_t i = 0; i < sizeof(auth.random); i++)
		auth.random[i] = (uint8_t)(0xa0 + i);
	return auth;
}

/* For identifier 0x27, secret secretsecret1 and challenge 00 .. 0f, from another implementation. */
static const struct digest_row {
	uint8_t algorithm;
	const char *response;
} digest_rows[] = {
	{ ISCSI_CHAP_MD5, "8dfb160e4b2c9d9b73f4850cca4f4293" },
	{ ISCSI_CHAP_SHA1, "acfa31f9617c3ddbf4a3f7b2777a714bcf05c81b" },
	{ ISCSI_CHAP_SHA256, "28b73490a69dfe8855a4c7106b18e67792df55ee85681726aff3385683cd9311" },
	{ ISCSI_CHAP_SHA3_256, "aac000804398845fd2747bc8ac6297da344b8171880375deb115ef11ec0be71c" },
};

static void responses_match_reference_digests(void **state)
{
	const struct iscsi_auth auth = one_way();
	uint8_t challenge[16];

	(void)state;
	for (size_t i = 0; i < sizeof(challenge); i++)
		challenge[i] = (uint8_t)i;
	for (size_t i = 0; i < ARRAY_SIZE(digest_rows); i++) {
		const struct digest_row *row = &digest_rows[i];
		const size_t length = iscsi_chap_digest_length(row->algorithm);
		uint8_t out[ISCSI_CHAP_DIGEST_MAX];
		char text[2 * ISCSI_CHAP_DIGEST_MAX + 1];

		assert_int_equal(iscsi_chap_response(row->algorithm, 0x27, &auth.outgoing,
						     challenge, sizeof(challenge), out, NULL),
				 0);
		for (size_t k = 0; k < length; k++)
			sprintf(text + 2 * k, "%02x", out[k]);
		assert_string_equal(text, row->response);
		assert_int_equal(strlen(row->response), 2 * length);
	}
}

static void unknown_algorithms_have_no_response(void **state)
{
	const struct iscsi_auth auth = one_way();
	uint8_t out[ISCSI_CHAP_DIGEST_MAX];

	(void)state;
	assert_int_equal(iscsi_chap_digest_length(4), 0);
	assert_int_equal(iscsi_chap_digest_length(9), 0);
	assert_int_equal(iscsi_chap_response(9, 0, &auth.outgoing, out, 1, out, NULL), -EINVAL);
}

/* ---- configuration checks ---- */

static void check_secret_length(size_t length, unsigned int exceptions, int expected)
{
	static const uint8_t bytes[300] =
		"a secret that is long enough for every row of this table";
	struct iscsi_auth auth = one_way();
	struct fault fault = { 0 };

	auth.outgoing.secret = bytes;
	auth.outgoing.secret_length = length;
	auth.exceptions = exceptions;
	if (iscsi_auth_check(&auth, &fault) != expected)
		fail_msg("%zu bytes, exceptions %u: %s", length, exceptions, fault.text);
	/* The same limits apply to the incoming secret. */
	auth = mutual();
	auth.incoming.secret = bytes;
	auth.incoming.secret_length = length;
	auth.exceptions = exceptions;
	assert_int_equal(iscsi_auth_check(&auth, NULL), expected);
}

static void secret_length_limits_are_enforced(void **state)
{
	const unsigned int small = ISCSI_CHAP_ALLOW_SHORT_SECRET;

	(void)state;
	check_secret_length(0, small, -EINVAL);
	check_secret_length(1, small, 0);
	check_secret_length(11, 0, -EINVAL);
	check_secret_length(11, small, 0);
	check_secret_length(12, 0, 0);
	check_secret_length(17, 0, 0);
	check_secret_length(255, 0, 0);
	check_secret_length(256, 0, -EINVAL);
}

static void equal_secrets_are_refused(void **state)
{
	struct iscsi_auth auth = mutual();
	struct fault fault = { 0 };

	(void)state;
	assert_int_equal(iscsi_auth_check(&auth, &fault), 0);
	auth.incoming.secret = auth.outgoing.secret;
	assert_int_equal(iscsi_auth_check(&auth, &fault), -EINVAL);
	assert_non_null(strstr(fault.text, "secrets must differ"));
	assert_null(strstr(fault.text, "secretsecret1"));
	auth.incoming.secret_length--;
	assert_int_equal(iscsi_auth_check(&auth, &fault), 0);
}

static void mutual_needs_chap_required_and_random_bytes(void **state)
{
	struct iscsi_auth auth = mutual();
	struct fault fault = { 0 };

	(void)state;
	auth.methods = ISCSI_AUTH_CHAP | ISCSI_AUTH_NONE;
	assert_int_equal(iscsi_auth_check(&auth, &fault), -EINVAL);
	auth = mutual();
	memset(auth.random, 0, sizeof(auth.random));
	assert_int_equal(iscsi_auth_check(&auth, &fault), -EINVAL);
	assert_non_null(strstr(fault.text, "random"));
}

static void invalid_user_names_are_rejected(void **state)
{
	struct iscsi_auth auth = one_way();
	char name[ISCSI_CHAP_USER_MAX + 2];

	(void)state;
	memset(name, 'u', sizeof(name));
	name[ISCSI_CHAP_USER_MAX + 1] = '\0';
	auth.outgoing.user = name;
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	name[ISCSI_CHAP_USER_MAX] = '\0';
	assert_int_equal(iscsi_auth_check(&auth, NULL), 0);
	name[3] = '\n';
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	auth.outgoing.user = "";
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	auth.outgoing.user = NULL;
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	auth.methods = ISCSI_AUTH_NONE;
	assert_int_equal(iscsi_auth_check(&auth, NULL), 0);
}

static void unknown_or_duplicate_algorithms_are_rejected(void **state)
{
	struct iscsi_auth auth = one_way();

	(void)state;
	auth.algorithm_count = 4;
	memcpy(auth.algorithms, (uint8_t[]){ 8, 7, 6, 5 }, 4);
	assert_int_equal(iscsi_auth_check(&auth, NULL), 0);
	auth.algorithms[3] = 8;
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	auth.algorithms[3] = 4;
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
	auth.algorithm_count = 5;
	assert_int_equal(iscsi_auth_check(&auth, NULL), -EINVAL);
}

/* ---- algorithm offers ---- */

#define ALGORITHM(number) (1U << (number))

static const struct offer_row {
	unsigned int allowed;
	uint8_t last_accepted;
	const char *attempts[4]; /* terminated by "" */
} offer_rows[] = {
	{ 0, 0, { "865", "7", "5", "" } },
	{ 0, 5, { "5", "86", "7", "" } },
	{ 0, 6, { "6", "8", "7", "" } },
	{ 0, 7, { "7", "8", "" } },
	{ 0, 8, { "8", "" } },
	{ ALGORITHM(5), 0, { "5", "" } },
	{ ALGORITHM(7), 0, { "7", "" } },
	{ ALGORITHM(7) | ALGORITHM(5), 0, { "5", "7", "" } },
	{ ALGORITHM(6) | ALGORITHM(8), 0, { "86", "" } },
	/* the algorithm that worked before is no longer allowed */
	{ ALGORITHM(8), 5, { "8", "" } },
};

static void offers_are_never_weaker_than_last_accepted(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(offer_rows); i++) {
		const struct offer_row *row = &offer_rows[i];

		for (unsigned int attempt = 0; attempt < 4; attempt++) {
			uint8_t out[ISCSI_CHAP_OFFER_MAX];
			char text[ISCSI_CHAP_OFFER_MAX + 1] = "";
			const size_t count = iscsi_chap_offer(row->allowed, row->last_accepted,
							      attempt, out);

			for (size_t k = 0; k < count; k++)
				text[k] = (char)('0' + out[k]);
			if (strcmp(text, row->attempts[attempt]) != 0)
				fail_msg("row %zu attempt %u: %s", i, attempt, text);
			if (count == 0)
				break;
		}
	}
}

/* ---- the exchange ---- */

struct exchange {
	struct iscsi_auth auth;
	struct iscsi_chap chap;
	struct iscsi_text_writer writer;
	char bytes[4096];
	struct fault fault;
};

static void begin(struct exchange *exchange, const struct iscsi_auth *auth)
{
	*exchange = (struct exchange){ .auth = *auth };
	exchange->writer = (struct iscsi_text_writer){ .bytes = exchange->bytes,
						       .size = sizeof(exchange->bytes) };
	iscsi_chap_start(&exchange->chap, &exchange->auth);
}

static int respond(struct exchange *exchange, const char *a, const char *i, const char *c)
{
	return iscsi_chap_respond(&exchange->chap, a, i, c, &exchange->writer, &exchange->fault);
}

/* Return the value of a key that the initiator wrote, or NULL if it is missing. */
static const char *written(const struct exchange *exchange, const char *key)
{
	struct iscsi_text_reader reader = { .bytes = exchange->bytes,
					    .length = exchange->writer.length };
	struct iscsi_text_pair pair;

	while (iscsi_text_next(&reader, &pair, NULL) > 0)
		if (pair.key_length == strlen(key) && memcmp(pair.key, key, pair.key_length) == 0)
			return pair.value;
	return NULL;
}

static void default_offer_omits_sha256(void **state)
{
	struct iscsi_auth auth = one_way();
	struct exchange exchange;

	(void)state;
	begin(&exchange, &auth);
	assert_int_equal(iscsi_chap_write_offer(&exchange.chap, &exchange.writer, NULL), 0);
	assert_string_equal(written(&exchange, "CHAP_A"), "8,6,5");
	auth.algorithms[0] = 7;
	auth.algorithm_count = 1;
	begin(&exchange, &auth);
	assert_int_equal(iscsi_chap_write_offer(&exchange.chap, &exchange.writer, NULL), 0);
	assert_string_equal(written(&exchange, "CHAP_A"), "7");
}

static void one_way_chap_sends_name_and_response(void **state)
{
	struct iscsi_auth auth = one_way();
	struct exchange exchange;

	(void)state;
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "5", "39", CHALLENGE), 0);
	assert_string_equal(written(&exchange, "CHAP_N"), "alice");
	assert_string_equal(written(&exchange, "CHAP_R"), "0x8dfb160e4b2c9d9b73f4850cca4f4293");
	assert_null(written(&exchange, "CHAP_C"));
	assert_int_equal(iscsi_chap_verify(&exchange.chap, NULL, NULL, NULL), 0);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t", "0x00", NULL), -EPROTO);
}

/* CHAP_A, CHAP_I and CHAP_C from the target, and the expected result. */
static const struct challenge_row {
	const char *name;
	const char *a, *i, *c;
	int result;
} challenge_rows[] = {
	{ "hexadecimal in upper case is read", "5", "0x27", "0X000102030405060708090A0B0C0D0E0F",
	  0 },
	{ "base64 is read", "5", "39", "0bAAECAwQFBgcICQoLDA0ODw==", 0 },
	{ "base64 without padding is read", "5", "39", "0BAAECAwQFBgcICQoLDA0ODw", 0 },
	{ "base64 with wrong padding is read", "5", "39", "0bAAECAwQFBgcICQoLDA0ODw=", 0 },
	{ "base64 of one digit is refused", "5", "39", "0bA", -EPROTO },
	{ "base64 of one digit with padding is refused", "5", "39", "0bA===", -EPROTO },
	{ "base64 with an invalid digit is refused", "5", "39", "0bAA*A", -EPROTO },
	{ "an odd number of hexadecimal digits implies a leading zero", "5", "39",
	  "0x00102030405060708090a0b0c0d0e0f", 0 },
	{ "numbers with leading zeros are read", "0x0005", "0039", CHALLENGE, 0 },
	{ "an invalid hexadecimal digit is refused", "5", "39", "0x1g", -EPROTO },
	{ "a challenge without prefix is refused", "5", "39", "1234", -EPROTO },
	{ "an empty challenge is refused", "5", "39", "0x", -EPROTO },
	{ "a missing challenge is refused", "5", "39", NULL, -EPROTO },
	{ "a missing identifier is refused", "5", NULL, CHALLENGE, -EPROTO },
	{ "a missing algorithm is refused", NULL, "39", CHALLENGE, -EPROTO },
	{ "identifier 255 is read", "5", "255", CHALLENGE, 0 },
	{ "identifier 256 is refused", "5", "256", CHALLENGE, -EPROTO },
	{ "identifier -1 is refused", "5", "-1", CHALLENGE, -EPROTO },
	{ "an empty identifier is refused", "5", "", CHALLENGE, -EPROTO },
	{ "an algorithm not offered is refused", "7", "39", CHALLENGE, -EACCES },
	{ "an unknown algorithm is refused", "4", "39", CHALLENGE, -EACCES },
	{ "a list of algorithms is refused", "8,5", "39", CHALLENGE, -EPROTO },
	{ "CHAP_A=Reject fails the authentication", "Reject", NULL, NULL, -EACCES },
};

static void check_challenge(void **state)
{
	const struct challenge_row *row = *state;
	struct iscsi_auth auth = one_way();
	struct exchange exchange;

	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, row->a, row->i, row->c), row->result);
	if (row->result < 0)
		assert_null(written(&exchange, "CHAP_R"));
	else if (strcmp(row->i, "255") != 0)
		assert_string_equal(written(&exchange, "CHAP_R"),
				    "0x8dfb160e4b2c9d9b73f4850cca4f4293");
}

static void challenges_of_1024_bytes_are_the_limit(void **state)
{
	struct iscsi_auth auth = one_way();
	struct exchange exchange;
	char text[2 + 2 * 1025 + 1];

	(void)state;
	for (size_t over = 0; over < 2; over++) {
		memset(text, 'a', sizeof(text));
		memcpy(text, "0x", 2);
		text[2 + 2 * (1024 + over)] = '\0';
		begin(&exchange, &auth);
		assert_int_equal(respond(&exchange, "5", "1", text), over ? -EPROTO : 0);
	}
}

/* Compute the target's CHAP_R: the response of @credential to the initiator's challenge. */
static const char *target_response(const struct exchange *exchange,
				   const struct iscsi_chap_credential *credential, char text[67])
{
	uint8_t out[ISCSI_CHAP_DIGEST_MAX];
	const size_t length = iscsi_chap_digest_length(exchange->chap.algorithm);

	assert_int_equal(iscsi_chap_response(exchange->chap.algorithm, exchange->auth.random[0],
					     credential, exchange->auth.random + 1, length, out,
					     NULL),
			 0);
	strcpy(text, "0x");
	for (size_t i = 0; i < length; i++)
		sprintf(text + 2 + 2 * i, "%02x", out[i]);
	return text;
}

static void correct_target_response_is_accepted(void **state)
{
	struct iscsi_auth auth = mutual();

	(void)state;
	for (uint8_t algorithm = 5; algorithm <= 8; algorithm++) {
		char choice[2] = { (char)('0' + algorithm), '\0' };
		struct exchange exchange;
		char text[67];

		auth.algorithms[0] = algorithm;
		auth.algorithm_count = 1;
		begin(&exchange, &auth);
		assert_int_equal(respond(&exchange, choice, "1", CHALLENGE), 0);
		assert_string_equal(written(&exchange, "CHAP_I"), "160");
		assert_int_equal(strlen(written(&exchange, "CHAP_C")),
				 2 + 2 * iscsi_chap_digest_length(algorithm));
		assert_int_equal(iscsi_chap_verify(&exchange.chap, "any",
						   target_response(&exchange, &auth.incoming, text),
						   NULL),
				 0);
	}
}

static void missing_or_wrong_target_response_is_rejected(void **state)
{
	struct iscsi_auth auth = mutual();
	struct iscsi_chap_credential other = { NULL, SECRET("targetsecret3") };
	struct exchange exchange;
	char text[67];

	(void)state;
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "6", "1", CHALLENGE), 0);
	target_response(&exchange, &auth.incoming, text);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, NULL, NULL, NULL), -EACCES);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t", NULL, NULL), -EACCES);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, NULL, text, NULL), -EACCES);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t", text, NULL), 0);
	text[40] ^= 1;
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t", text, NULL), -EACCES);
	target_response(&exchange, &auth.incoming, text);
	text[40] = '\0'; /* 19 bytes */
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t", text, NULL), -EACCES);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t",
					   target_response(&exchange, &other, text), NULL),
			 -EACCES);
}

static void wrong_target_user_name_is_rejected(void **state)
{
	struct iscsi_auth auth = mutual();
	struct exchange exchange;
	char text[67];

	(void)state;
	auth.incoming.user = "target";
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "8", "1", CHALLENGE), 0);
	target_response(&exchange, &auth.incoming, text);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "targets", text, NULL), -EACCES);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "target", text, NULL), 0);
}

static void reflection_attacks_are_rejected(void **state)
{
	struct iscsi_auth auth = mutual();
	struct exchange exchange;
	char text[2 + 2 * 16 + 1] = "0x";
	char reflected[67];

	(void)state;
	for (size_t i = 0; i < 16; i++)
		sprintf(text + 2 + 2 * i, "%02x", auth.random[1 + i]);
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "5", "1", text), -EACCES);
	assert_non_null(strstr(exchange.fault.text, "reflected"));
	assert_null(written(&exchange, "CHAP_R"));

	/*
	 * Reflection attack: the target has the initiator answer its own challenge on another
	 * connection.
	 */
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "5", "1", CHALLENGE), 0);
	assert_int_equal(iscsi_chap_verify(&exchange.chap, "t",
					   target_response(&exchange, &auth.outgoing, reflected),
					   &exchange.fault),
			 -EACCES);
	assert_non_null(strstr(exchange.fault.text, "reflection"));
}

static void wipe_clears_stored_digests(void **state)
{
	static const uint8_t zero[ISCSI_CHAP_DIGEST_MAX];
	struct iscsi_auth auth = mutual();
	struct exchange exchange;

	(void)state;
	begin(&exchange, &auth);
	assert_int_equal(respond(&exchange, "8", "1", CHALLENGE), 0);
	assert_memory_not_equal(exchange.chap.expected, zero, sizeof(zero));
	iscsi_chap_wipe(&exchange.chap);
	assert_memory_equal(exchange.chap.expected, zero, sizeof(zero));
	assert_memory_equal(exchange.chap.own_response, zero, sizeof(zero));
}

int main(void)
{
	static const struct CMUnitTest single[] = {
		cmocka_unit_test(responses_match_reference_digests),
		cmocka_unit_test(unknown_algorithms_have_no_response),
		cmocka_unit_test(secret_length_limits_are_enforced),
		cmocka_unit_test(equal_secrets_are_refused),
		cmocka_unit_test(mutual_needs_chap_required_and_random_bytes),
		cmocka_unit_test(invalid_user_names_are_rejected),
		cmocka_unit_test(unknown_or_duplicate_algorithms_are_rejected),
		cmocka_unit_test(offers_are_never_weaker_than_last_accepted),
		cmocka_unit_test(default_offer_omits_sha256),
		cmocka_unit_test(one_way_chap_sends_name_and_response),
		cmocka_unit_test(challenges_of_1024_bytes_are_the_limit),
		cmocka_unit_test(correct_target_response_is_accepted),
		cmocka_unit_test(missing_or_wrong_target_response_is_rejected),
		cmocka_unit_test(wrong_target_user_name_is_rejected),
		cmocka_unit_test(reflection_attacks_are_rejected),
		cmocka_unit_test(wipe_clears_stored_digests),
	};
	struct CMUnitTest tests[ARRAY_SIZE(challenge_rows) + ARRAY_SIZE(single)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(challenge_rows); i++)
		tests[i] = (struct CMUnitTest){ .name = challenge_rows[i].name,
						.test_func = check_challenge,
						.initial_state = (void *)&challenge_rows[i] };
	for (size_t i = 0; i < ARRAY_SIZE(single); i++)
		tests[ARRAY_SIZE(challenge_rows) + i] = single[i];
	return cmocka_run_group_tests_name("iscsi chap", tests, NULL, NULL);
}
