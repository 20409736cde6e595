/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the login phase with arbitrary responses from the target. The login must finish within
 * the request limit, send only complete and valid requests, and never establish a session that
 * violates the configured policy.
 *
 * The first two input bytes select the configuration and the size of the chunks in which data is
 * received. Each following response consists of flags, status (2 bytes), text length (2 bytes), a
 * byte that corrupts the header, and text.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "pathd/iscsi-login.h"
#include "pathd/iscsi-pdu.h"

#define MUST(condition)           \
	do {                      \
		if (!(condition)) \
			abort();  \
	} while (0)
#define REPLY_HEADER 6
#define SECRET(string) (const uint8_t *)(string), sizeof(string) - 1

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct iscsi_login_config config_of(uint8_t choice)
{
	struct iscsi_login_config config = {
		.initiator_name = "iqn.2026-01.org.example:fuzz",
		.target_name = choice & 0x04 ? NULL : "iqn.2001-04.com.example:disk1",
		.isid = iscsi_isid_make(0x123456, 7),
		.tsih = choice & 0x08 ? 0x77 : 0,
		.offer = iscsi_offer_default(),
		.response_timeout_ms = 5000,
		.login_timeout_ms = 15000,
	};

	config.security_stage = choice & 0x80;
	config.auth.methods = choice & 0x03;
	config.auth.outgoing = (struct iscsi_chap_credential){ "alice", SECRET("secretsecret1") };
	if (choice & 0x10 && config.auth.methods == ISCSI_AUTH_CHAP) {
		config.auth.incoming = (struct iscsi_chap_credential){ NULL,
								       SECRET("targetsecret2") };
		config.auth.random[0] = 1;
	}
	config.offer.header_digest = choice >> 5 & 3;
	return config;
}

/* Validate the pending Login Request, copy its header to @header and mark it as sent. */
static void consume_request(struct iscsi_login *login, uint8_t header[ISCSI_BHS_BYTES])
{
	const uint8_t *bytes;
	size_t length;

	iscsi_login_output(login, &bytes, &length);
	MUST(length >= ISCSI_BHS_BYTES && length % 4 == 0);
	MUST(iscsi_login_want(login) == 0);
	memcpy(header, bytes, ISCSI_BHS_BYTES);
	MUST(header[0] == (0x40 | ISCSI_OPCODE_LOGIN_REQUEST));
	MUST((header[1] & 0xc0) != 0xc0);
	MUST(get_be24(header + 5) <= ISCSI_LOGIN_DATA_MAX);
	MUST(length == ISCSI_BHS_BYTES + get_be24(header + 5) + pad4(get_be24(header + 5)));
	iscsi_login_sent(login, 1);
	iscsi_login_sent(login, length - 1);
	MUST(iscsi_login_want(login) == ISCSI_BHS_BYTES);
}

static int feed_response(struct iscsi_login *login, const uint8_t *bytes, size_t size,
			 size_t chunk_bytes, struct fault *fault)
{
	size_t done = 0;
	int result = ISCSI_LOGIN_WAIT;

	while (done < size && result == ISCSI_LOGIN_WAIT && iscsi_login_want(login) > 0) {
		size_t length = MIN_OF(size - done, chunk_bytes);

		length = MIN_OF(length, iscsi_login_want(login));
		/* Use a copy of the exact size, so that AddressSanitizer detects over-reads. */
		uint8_t *copy = malloc(length);

		MUST(copy);
		memcpy(copy, bytes + done, length);
		result = iscsi_login_receive(login, copy, length, 1, fault);
		free(copy);
		done += length;
	}
	return result;
}

static void check_result(const struct iscsi_login *login, const struct iscsi_login_config *config)
{
	const struct iscsi_negotiated *result = iscsi_login_negotiated(login);
	const struct iscsi_parameters *parameters = &result->parameters;

	MUST(result->tsih != 0 || result->deviations & ISCSI_DEVIATION_TSIH);
	MUST(config->auth.methods != ISCSI_AUTH_CHAP || result->chap_algorithm != 0);
	MUST(!config->auth.incoming.secret || result->mutual);
	MUST(parameters->first_burst_length <= parameters->max_burst_length);
	MUST(parameters->max_burst_length >= 512 && parameters->max_burst_length <= 1048576);
	MUST(parameters->first_burst_length >= 512);
	MUST(parameters->max_send_data_segment_length >= 512);
	MUST(parameters->max_send_data_segment_length < 1 << 24);
	MUST(parameters->data_pdu_in_order && parameters->data_sequence_in_order);
	MUST(parameters->max_outstanding_r2t >= 1 && parameters->max_outstanding_r2t <= 8);
	MUST(parameters->error_recovery_level == 0);
	MUST(memchr(result->target_alias, 0, sizeof(result->target_alias)));
	if (config->offer.header_digest == ISCSI_DIGEST_OFFER_CRC32C && config->target_name)
		MUST(parameters->header_digest);
	if (!config->target_name)
		MUST(!parameters->header_digest && !parameters->data_digest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t pdu[ISCSI_BHS_BYTES + 65536 + 4];
	struct iscsi_login_config config;
	struct iscsi_login *login;
	struct fault fault = { 0 };
	unsigned int requests = 0;
	size_t chunk_bytes;
	int result;

	if (size < 2)
		return 0;
	config = config_of(data[0]);
	chunk_bytes = data[1] ? data[1] : sizeof(pdu);
	data += 2;
	size -= 2;
	login = iscsi_login_new();
	MUST(login);
	result = iscsi_login_start(login, &config, 0, &fault);
	MUST(result == ISCSI_LOGIN_SEND);
	while (result == ISCSI_LOGIN_SEND && size >= REPLY_HEADER) {
		const size_t length = MIN_OF((size_t)get_be16(data + 3), size - REPLY_HEADER);
		uint8_t request[ISCSI_BHS_BYTES];

		consume_request(login, request);
		MUST(++requests <= ISCSI_LOGIN_REQUESTS_MAX);
		memset(pdu, 0, ISCSI_BHS_BYTES);
		pdu[0] = ISCSI_OPCODE_LOGIN_RESPONSE;
		pdu[1] = data[0];
		put_be24(pdu + 5, (uint32_t)length);
		memcpy(pdu + 8, request + 8, 12);
		put_be16(pdu + 14, config.tsih ? config.tsih : 1);
		put_be16(pdu + 36, get_be16(data + 1));
		if (data[5])
			pdu[data[5] % ISCSI_BHS_BYTES] ^= data[5];
		memcpy(pdu + ISCSI_BHS_BYTES, data + REPLY_HEADER, length);
		memset(pdu + ISCSI_BHS_BYTES + length, 0, 4);
		result = feed_response(login, pdu,
				       ISCSI_BHS_BYTES + length + pad4((uint32_t)length),
				       chunk_bytes, &fault);
		data += REPLY_HEADER + length;
		size -= REPLY_HEADER + length;
	}
	if (result == ISCSI_LOGIN_FINISH)
		check_result(login, &config);
	if (result == ISCSI_LOGIN_REDIRECT)
		MUST(iscsi_login_redirect(login)->address.port > 0);
	if (result < 0)
		MUST(fault.code == result && fault.text[0] && iscsi_login_want(login) == 0);
	iscsi_login_free(login);
	return 0;
}
