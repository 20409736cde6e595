/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* I/O and timeouts of a login. The protocol decisions are in login-steps.c. RFC 7143, 6.3. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "login-internal.h"

/* A fixed ITT is enough, because the login is the only task on its connection. */
#define LOGIN_TASK_TAG 1
#define DATA_LENGTH_AT 5 /* RFC 7143, 11.2.1 */
#define TIMEOUT_MAX_MS 600000

struct iscsi_login *iscsi_login_new(void)
{
	struct iscsi_login *login = malloc(sizeof(*login));

	/* Do not zero the buffers: most logins touch only one page of each. */
	if (login)
		memset(login, 0, offsetof(struct iscsi_login, text));
	return login;
}

void iscsi_login_free(struct iscsi_login *login)
{
	if (!login)
		return;
	iscsi_chap_wipe(&login->chap);
	explicit_bzero(&login->config, sizeof(login->config));
	free(login);
}

void iscsi_login_freep(struct iscsi_login **login)
{
	iscsi_login_free(*login);
}

static int fail(struct iscsi_login *login, int code)
{
	login->progress.retry = login_classify_failure(login, code);
	login->state = ISCSI_LOGIN_STATE_FAILED;
	iscsi_chap_wipe(&login->chap);
	return code;
}

/*
 * Build a Login Request from the next part of the writer's text. The C bit is set only if the rest
 * does not fit in one PDU.
 */
static int send_request(struct iscsi_login *login, uint64_t now_ms, struct fault *fault)
{
	const struct iscsi_login_config *config = &login->config;
	struct login_progress *progress = &login->progress;
	const size_t left = login->writer.length - login->written;
	const size_t length = MIN_OF(left, (size_t)ISCSI_LOGIN_DATA_MAX);
	const bool more = length < left;
	struct iscsi_login_request request = {
		.transit = progress->transit && !more,
		.more = more,
		.stage = progress->stage,
		.next_stage = progress->stage == ISCSI_STAGE_SECURITY ? ISCSI_STAGE_OPERATIONAL
								      : ISCSI_STAGE_FULL_FEATURE,
		.tsih = config->tsih,
		.itt = LOGIN_TASK_TAG,
		.cid = config->cid,
		.cmd_sn = config->cmd_sn,
		.exp_stat_sn = login->negotiated.numbers.exp_stat_sn,
		.data_bytes = (uint32_t)length,
	};

	if (progress->requests == ISCSI_LOGIN_REQUESTS_MAX)
		return fault_set(fault, -ELOOP, "login did not complete within %d Login Requests",
				 ISCSI_LOGIN_REQUESTS_MAX);
	progress->requests++;
	memcpy(request.isid, config->isid.bytes, sizeof(request.isid));
	iscsi_login_request_encode(login->output, &request);
	memcpy(login->output + ISCSI_BHS_BYTES, login->response + login->written, length);
	memset(login->output + ISCSI_BHS_BYTES + length, 0, pad4((uint32_t)length));
	login->written += length;
	if (config->observe)
		config->observe(config->owner, login->output, login->response,
				length > 0 ? login->written : 0);
	login->output_length = ISCSI_BHS_BYTES + length + pad4((uint32_t)length);
	login->output_sent = 0;
	progress->response_deadline_ms = now_ms + config->response_timeout_ms;
	login->state = ISCSI_LOGIN_STATE_SENDING;
	intake_reset(&login->intake);
	return ISCSI_LOGIN_SEND;
}

static int check_timeout(uint32_t timeout_ms, const char *what, struct fault *fault)
{
	if (timeout_ms >= 1 && timeout_ms <= TIMEOUT_MAX_MS)
		return 0;
	return fault_set(fault, -EINVAL, "%s timeout %u ms: must be 1 to %d", what, timeout_ms,
			 TIMEOUT_MAX_MS);
}

static int check_alias(const char *alias, struct fault *fault)
{
	if (alias && strnlen(alias, ISCSI_ALIAS_SIZE) == ISCSI_ALIAS_SIZE)
		return fault_set(fault, -EINVAL, "the initiator alias is longer than %d bytes",
				 ISCSI_ALIAS_SIZE - 1);
	for (; alias && *alias; alias++)
		if ((unsigned char)*alias < ' ' || *alias == 0x7f)
			return fault_set(fault, -EINVAL,
					 "the initiator alias contains control characters");
	return 0;
}

static int check_config(const struct iscsi_login_config *config, struct fault *fault)
{
	char folded[ISCSI_NAME_SIZE];
	int result = iscsi_name_normalize(config->initiator_name, folded, fault);

	if (result < 0)
		return fault_prefix(fault, "initiator name");
	if (config->target_name && iscsi_name_normalize(config->target_name, folded, fault) < 0)
		return fault_prefix(fault, "target name");
	result = check_alias(config->initiator_alias, fault);
	if (result == 0)
		result = iscsi_auth_check(&config->auth, fault);
	if (result == 0)
		result = negotiation_check(&config->offer, fault);
	if (result == 0)
		result = check_timeout(config->response_timeout_ms, "response", fault);
	if (result == 0)
		result = check_timeout(config->login_timeout_ms, "login", fault);
	return result;
}

static void reset(struct iscsi_login *login, const struct iscsi_login_config *config,
		  uint64_t now_ms)
{
	memset(login, 0, offsetof(struct iscsi_login, text));
	login->config = *config;
	if (!login->config.auth.methods)
		login->config.auth.methods = ISCSI_AUTH_NONE;
	login->negotiated.isid = config->isid;
	login->negotiated.cid = config->cid;
	login->negotiated.numbers.cmd_sn = config->cmd_sn;
	login->writer = (struct iscsi_text_writer){ .bytes = login->response,
						    .size = sizeof(login->response) };
	login->written = 0;
	login->progress.login_deadline_ms = now_ms + config->login_timeout_ms;
	iscsi_chap_start(&login->chap, &login->config.auth);
	negotiation_start(&login->negotiation, &config->offer, !config->target_name,
			  config->tsih == 0);
}

int iscsi_login_start(struct iscsi_login *login, const struct iscsi_login_config *config,
		      uint64_t now_ms, struct fault *fault)
{
	int result = check_config(config, fault);

	reset(login, config, now_ms);
	if (result == 0)
		result = login_begin(login, fault);
	if (result == 0)
		result = send_request(login, now_ms, fault);
	return result < 0 ? fail(login, -EINVAL) : result;
}

void iscsi_login_output(const struct iscsi_login *login, const uint8_t **bytes, size_t *length)
{
	*bytes = login->output + login->output_sent;
	*length = login->state == ISCSI_LOGIN_STATE_SENDING
			  ? login->output_length - login->output_sent
			  : 0;
}

void iscsi_login_sent(struct iscsi_login *login, size_t length)
{
	assert(login->state == ISCSI_LOGIN_STATE_SENDING);
	assert(length <= login->output_length - login->output_sent);
	login->output_sent += length;
	if (login->output_sent == login->output_length)
		login->state = ISCSI_LOGIN_STATE_RECEIVING;
}

size_t iscsi_login_want(const struct iscsi_login *login)
{
	return login->state == ISCSI_LOGIN_STATE_RECEIVING ? intake_want(&login->intake) : 0;
}

/* Validate a received header and set the destination of its text. */
static int on_header(struct iscsi_login *login, struct fault *fault)
{
	struct iscsi_frame frame;

	if (iscsi_frame_decode(&frame, login->intake.bhs, ISCSI_LOGIN_DATA_MAX, fault) < 0)
		return -EPROTO;
	if (frame.opcode != ISCSI_OPCODE_LOGIN_RESPONSE)
		return fault_set(fault, -EPROTO, "target sent a %s during the login",
				 iscsi_opcode_name(frame.opcode));
	if (frame.data_bytes > ISCSI_LOGIN_TEXT_MAX - login->text_length)
		return fault_set(fault, -EPROTO,
				 "target sent more than %d bytes of login parameters",
				 ISCSI_LOGIN_TEXT_MAX);
	return (int)intake_expect(&login->intake, &frame,
				  (uint8_t *)login->text + login->text_length);
}

/*
 * A response must repeat the ITT and the ISID of the request (RFC 7143, 11.13), but the connection
 * has only one login to which it can belong.
 */
static void check_itt_and_isid(struct iscsi_login *login,
			       const struct iscsi_login_response *response)
{
	if (response->itt != LOGIN_TASK_TAG ||
	    memcmp(response->isid, login->config.isid.bytes, sizeof(response->isid)) != 0)
		login->negotiated.deviations |= ISCSI_DEVIATION_LOGIN_ECHO;
}

/* ExpCmdSN and MaxCmdSN only increase, and an invalid window is ignored. RFC 7143, 4.2.2.1. */
static void update_sequence_numbers(struct iscsi_login *login,
				    const struct iscsi_login_response *response)
{
	struct iscsi_sequence_numbers *numbers = &login->negotiated.numbers;

	/* StatSN is not checked for gaps, because TCP neither loses nor replays login PDUs. */
	numbers->exp_stat_sn = response->stat_sn + 1;
	if (serial_less(response->max_cmd_sn, response->exp_cmd_sn - 1))
		return;
	if (!login->progress.responded || serial_less(numbers->exp_cmd_sn, response->exp_cmd_sn))
		numbers->exp_cmd_sn = response->exp_cmd_sn;
	if (!login->progress.responded || serial_less(numbers->max_cmd_sn, response->max_cmd_sn))
		numbers->max_cmd_sn = response->max_cmd_sn;
	login->progress.responded = true;
}

static int on_pdu(struct iscsi_login *login, uint64_t now_ms, struct fault *fault)
{
	struct iscsi_login_response response;
	int action;

	if (login->config.observe)
		login->config.observe(login->config.owner, login->intake.bhs, login->text,
				      login->text_length +
					      get_be24(login->intake.bhs + DATA_LENGTH_AT));
	if (iscsi_login_response_decode(&response, login->intake.bhs, fault) < 0)
		return -EPROTO;
	login->text_length += response.data_bytes;
	login->text[login->text_length] = '\0';
	if (response.status_class != 0)
		return login_on_status(login, &response, fault);
	check_itt_and_isid(login, &response);
	update_sequence_numbers(login, &response);
	action = login_on_response(login, &response, fault);
	if (action == ISCSI_LOGIN_SEND)
		return send_request(login, now_ms, fault);
	return action;
}

int iscsi_login_receive(struct iscsi_login *login, const uint8_t *bytes, size_t length,
			uint64_t now_ms, struct fault *fault)
{
	int result = iscsi_login_tick(login, now_ms, fault);

	if (result < 0 || login->state != ISCSI_LOGIN_STATE_RECEIVING)
		return result;
	result = (int)intake_feed(&login->intake, bytes, length);
	if (result == INTAKE_HEADER)
		result = on_header(login, fault);
	if (result < 0)
		return fail(login, result);
	if (result != INTAKE_COMPLETE)
		return ISCSI_LOGIN_WAIT;
	result = on_pdu(login, now_ms, fault);
	if (result < 0)
		return fail(login, result);
	if (result == ISCSI_LOGIN_FINISH)
		login->state = ISCSI_LOGIN_STATE_DONE;
	else if (result == ISCSI_LOGIN_REDIRECT)
		login->state = ISCSI_LOGIN_STATE_REDIRECTED;
	if (result != ISCSI_LOGIN_SEND)
		iscsi_chap_wipe(&login->chap);
	return result;
}

uint64_t iscsi_login_deadline_ms(const struct iscsi_login *login)
{
	if (login->state != ISCSI_LOGIN_STATE_SENDING &&
	    login->state != ISCSI_LOGIN_STATE_RECEIVING)
		return UINT64_MAX;
	return MIN_OF(login->progress.response_deadline_ms, login->progress.login_deadline_ms);
}

int iscsi_login_tick(struct iscsi_login *login, uint64_t now_ms, struct fault *fault)
{
	if (now_ms < iscsi_login_deadline_ms(login))
		return ISCSI_LOGIN_WAIT;
	if (now_ms >= login->progress.login_deadline_ms)
		fault_set(fault, -ETIMEDOUT, "login did not complete within %u ms",
			  login->config.login_timeout_ms);
	else
		fault_set(fault, -ETIMEDOUT,
			  "target did not respond to the Login Request within %u ms",
			  login->config.response_timeout_ms);
	return fail(login, -ETIMEDOUT);
}

enum iscsi_login_state iscsi_login_state(const struct iscsi_login *login)
{
	return login->state;
}

const struct iscsi_negotiated *iscsi_login_negotiated(const struct iscsi_login *login)
{
	assert(login->state == ISCSI_LOGIN_STATE_DONE);
	return &login->negotiated;
}

enum iscsi_login_retry iscsi_login_retry(const struct iscsi_login *login)
{
	return login->progress.retry;
}

bool iscsi_login_awaits_algorithm(const struct iscsi_login *login)
{
	return login->progress.step == LOGIN_AUTH_ALGORITHM && login->chap.algorithm == 0;
}

const struct iscsi_login_redirect *iscsi_login_redirect(const struct iscsi_login *login)
{
	assert(login->state == ISCSI_LOGIN_STATE_REDIRECTED);
	return &login->redirect;
}
