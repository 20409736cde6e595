/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A discovery session after its login: SendTargets, then logout. RFC 7143, 4.3 and 11.10-11.15. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/bytes.h"
#include "base/fault.h"

#include "discovery-internal.h"

#define TEXT_TASK_TAG 2
#define LOGOUT_TASK_TAG 3
#define TIMEOUT_MAX_MS 600000
#define TEXT_FIRST_SIZE 16384

static const char request_text[] = "SendTargets=All";

struct iscsi_discovery *iscsi_discovery_new(void)
{
	return calloc(1, sizeof(struct iscsi_discovery));
}

void iscsi_discovery_free(struct iscsi_discovery *discovery)
{
	if (!discovery)
		return;
	discovery_list_clear(&discovery->list);
	free(discovery->text);
	free(discovery);
}

void iscsi_discovery_freep(struct iscsi_discovery **discovery)
{
	iscsi_discovery_free(*discovery);
}

/* Start sending the PDU in ->output, which has a header and @data_bytes of text. */
static int send_output(struct iscsi_discovery *discovery, size_t data_bytes, uint64_t now_ms)
{
	discovery->output_length = ISCSI_BHS_BYTES + data_bytes + pad4((uint32_t)data_bytes);
	discovery->output_sent = 0;
	discovery->response_deadline_ms = now_ms + discovery->config.response_timeout_ms;
	intake_reset(&discovery->intake);
	return ISCSI_DISCOVERY_SEND;
}

/*
 * Assign a CmdSN. If the command window is closed, return true: the request must then be immediate,
 * which does not advance CmdSN. RFC 7143, 4.2.2.1.
 */
static bool assign_cmd_sn(struct iscsi_sequence_numbers *numbers, uint32_t *cmd_sn)
{
	const bool immediate = serial_less(numbers->max_cmd_sn, numbers->cmd_sn);

	*cmd_sn = numbers->cmd_sn;
	if (!immediate)
		numbers->cmd_sn++;
	return immediate;
}

/* Send the SendTargets request or, if @ttt is set, an empty request for the next part. */
static int send_text(struct iscsi_discovery *discovery, uint64_t lun, uint32_t ttt, uint64_t now_ms)
{
	const size_t data_bytes = ttt == ISCSI_TAG_NONE ? sizeof(request_text) : 0;
	struct iscsi_text_request request = {
		.final = true,
		.lun = lun,
		.itt = TEXT_TASK_TAG,
		.ttt = ttt,
		.exp_stat_sn = discovery->numbers.exp_stat_sn,
		.data_bytes = (uint32_t)data_bytes,
	};

	request.immediate = assign_cmd_sn(&discovery->numbers, &request.cmd_sn);
	memset(discovery->output, 0, sizeof(discovery->output));
	iscsi_text_request_encode(discovery->output, &request);
	memcpy(discovery->output + ISCSI_BHS_BYTES, request_text, data_bytes);
	return send_output(discovery, data_bytes, now_ms);
}

static int send_logout(struct iscsi_discovery *discovery, uint64_t now_ms)
{
	const struct iscsi_logout_request request = {
		.immediate = true,
		.reason = ISCSI_LOGOUT_CLOSE_SESSION,
		.itt = LOGOUT_TASK_TAG,
		.cid = discovery->cid,
		.cmd_sn = discovery->numbers.cmd_sn,
		.exp_stat_sn = discovery->numbers.exp_stat_sn,
	};

	discovery->state = DISCOVERY_LOGGING_OUT;
	iscsi_logout_request_encode(discovery->output, &request);
	return send_output(discovery, 0, now_ms);
}

static int check_timeout(uint32_t timeout_ms, const char *what, struct fault *fault)
{
	if (timeout_ms >= 1 && timeout_ms <= TIMEOUT_MAX_MS)
		return 0;
	return fault_set(fault, -EINVAL, "%s timeout %u ms: must be 1 to %d", what, timeout_ms,
			 TIMEOUT_MAX_MS);
}

int iscsi_discovery_start(struct iscsi_discovery *discovery,
			  const struct iscsi_discovery_config *config,
			  const struct iscsi_negotiated *negotiated, uint64_t now_ms,
			  struct fault *fault)
{
	discovery_list_clear(&discovery->list);
	discovery->complete = false;
	discovery->text_length = 0;
	discovery->pdus = 0;
	discovery->config = *config;
	discovery->numbers = negotiated->numbers;
	discovery->cid = negotiated->cid;
	discovery->data_max = negotiated->parameters.max_recv_data_segment_length;
	discovery->total_deadline_ms = now_ms + config->total_timeout_ms;
	discovery->state = DISCOVERY_IDLE;
	if (negotiated->parameters.header_digest || negotiated->parameters.data_digest)
		return fault_set(fault, -EINVAL,
				 "digests are not supported in a discovery session");
	if (check_timeout(config->response_timeout_ms, "response", fault) < 0 ||
	    check_timeout(config->total_timeout_ms, "discovery", fault) < 0)
		return -EINVAL;
	discovery->state = DISCOVERY_SEND_TARGETS;
	return send_text(discovery, 0, ISCSI_TAG_NONE, now_ms);
}

void iscsi_discovery_output(const struct iscsi_discovery *discovery, const uint8_t **bytes,
			    size_t *length)
{
	*bytes = discovery->output + discovery->output_sent;
	*length = discovery->state == DISCOVERY_IDLE
			  ? 0
			  : discovery->output_length - discovery->output_sent;
}

void iscsi_discovery_sent(struct iscsi_discovery *discovery, size_t length)
{
	assert(length <= discovery->output_length - discovery->output_sent);
	discovery->output_sent += length;
}

size_t iscsi_discovery_want(const struct iscsi_discovery *discovery)
{
	if (discovery->state == DISCOVERY_IDLE || discovery->output_sent < discovery->output_length)
		return 0;
	return intake_want(&discovery->intake);
}

/* Make space for @more bytes after the text, and for a final NUL. */
static int grow_text(struct iscsi_discovery *discovery, size_t more, struct fault *fault)
{
	const size_t need = discovery->text_length + more;
	size_t size = MAX_OF(discovery->text_size, (size_t)TEXT_FIRST_SIZE);
	char *text;

	if (need > ISCSI_DISCOVERY_TEXT_MAX)
		return fault_set(fault, -EFBIG, "SendTargets response is larger than %u bytes",
				 ISCSI_DISCOVERY_TEXT_MAX);
	while (size < need)
		size *= 2;
	if (size == discovery->text_size)
		return 0;
	text = realloc(discovery->text, size + 1);
	if (!text)
		return fault_set(fault, -ENOMEM, "cannot store the target list: out of memory");
	discovery->text = text;
	discovery->text_size = size;
	return 0;
}

static int on_header(struct iscsi_discovery *discovery, struct fault *fault)
{
	struct iscsi_frame frame;
	uint8_t *to = NULL;

	if (iscsi_frame_decode(&frame, discovery->intake.bhs, discovery->data_max, fault) < 0)
		return -EPROTO;
	if (++discovery->pdus > ISCSI_DISCOVERY_PDUS_MAX)
		return fault_set(fault, -EFBIG, "discovery did not complete within %d PDUs",
				 ISCSI_DISCOVERY_PDUS_MAX);
	if (frame.opcode == ISCSI_OPCODE_TEXT_RESPONSE) {
		const int result = grow_text(discovery, frame.data_bytes, fault);

		if (result < 0)
			return result;
		to = (uint8_t *)discovery->text + discovery->text_length;
	}
	return (int)intake_expect(&discovery->intake, &frame, to);
}

static void update_window(struct iscsi_sequence_numbers *numbers, uint32_t exp_cmd_sn,
			  uint32_t max_cmd_sn)
{
	if (serial_less(max_cmd_sn, exp_cmd_sn - 1))
		return;
	if (serial_less(numbers->exp_cmd_sn, exp_cmd_sn))
		numbers->exp_cmd_sn = exp_cmd_sn;
	if (serial_less(numbers->max_cmd_sn, max_cmd_sn))
		numbers->max_cmd_sn = max_cmd_sn;
}

/* Prepare to receive the next PDU. */
static int expect_next_pdu(struct iscsi_discovery *discovery)
{
	intake_reset(&discovery->intake);
	return ISCSI_DISCOVERY_WAIT;
}

static int on_text(struct iscsi_discovery *discovery, uint64_t now_ms, struct fault *fault)
{
	struct iscsi_text_response response;
	int result;

	if (iscsi_text_response_decode(&response, discovery->intake.bhs, fault) < 0)
		return -EPROTO;
	if (discovery->state != DISCOVERY_SEND_TARGETS)
		return fault_set(fault, -EPROTO, "target sent an unsolicited Text Response");
	discovery->numbers.exp_stat_sn = response.stat_sn + 1;
	update_window(&discovery->numbers, response.exp_cmd_sn, response.max_cmd_sn);
	discovery->text_length += response.data_bytes;
	if (!response.final && response.ttt != ISCSI_TAG_NONE)
		return send_text(discovery, response.lun, response.ttt, now_ms);
	discovery->text[discovery->text_length++] = '\0'; /* the last pair may lack it */
	result = discovery_list_read(&discovery->list, discovery->text, discovery->text_length,
				     fault);
	if (result < 0)
		return result;
	discovery->complete = true;
	return send_logout(discovery, now_ms);
}

static int on_nop_in(struct iscsi_discovery *discovery, uint64_t now_ms, struct fault *fault)
{
	struct iscsi_nop_in ping;
	uint64_t deadline_ms = discovery->response_deadline_ms;

	if (iscsi_nop_in_decode(&ping, discovery->intake.bhs, fault) < 0)
		return -EPROTO;
	update_window(&discovery->numbers, ping.exp_cmd_sn, ping.max_cmd_sn);
	if (ping.ttt == ISCSI_TAG_NONE)
		return expect_next_pdu(discovery);
	iscsi_nop_out_encode(discovery->output,
			     &(struct iscsi_nop_out){
				     .immediate = true,
				     .lun = ping.lun,
				     .itt = ISCSI_TAG_NONE,
				     .ttt = ping.ttt,
				     .cmd_sn = discovery->numbers.cmd_sn,
				     .exp_stat_sn = discovery->numbers.exp_stat_sn,
			     });
	send_output(discovery, 0, now_ms);
	/* A ping must not extend the response timeout. */
	discovery->response_deadline_ms = deadline_ms;
	return ISCSI_DISCOVERY_SEND;
}

static int on_async(struct iscsi_discovery *discovery, struct fault *fault)
{
	struct iscsi_async message;

	if (iscsi_async_decode(&message, discovery->intake.bhs, fault) < 0)
		return -EPROTO;
	discovery->numbers.exp_stat_sn = message.stat_sn + 1;
	update_window(&discovery->numbers, message.exp_cmd_sn, message.max_cmd_sn);
	/* 1: log out, 2: connection dropped, 3: session dropped, 4: renegotiate. RFC 7143, 11.9.1 */
	if (message.event >= 1 && message.event <= 3)
		return fault_set(fault, -ECONNRESET,
				 "target closed the discovery session (async event %u)",
				 message.event);
	return expect_next_pdu(discovery);
}

static int on_reject(struct iscsi_discovery *discovery, struct fault *fault)
{
	struct iscsi_reject reject;

	if (iscsi_reject_decode(&reject, discovery->intake.bhs, fault) < 0)
		return -EPROTO;
	return fault_set(fault, -EREMOTEIO,
			 "target rejected the SendTargets request (reason 0x%02x)", reject.reason);
}

static int on_pdu(struct iscsi_discovery *discovery, uint64_t now_ms, struct fault *fault)
{
	const unsigned int opcode = discovery->intake.bhs[0] & 0x3f;

	switch (opcode) {
	case ISCSI_OPCODE_TEXT_RESPONSE:
		return on_text(discovery, now_ms, fault);
	case ISCSI_OPCODE_NOP_IN:
		return on_nop_in(discovery, now_ms, fault);
	case ISCSI_OPCODE_ASYNC:
		return on_async(discovery, fault);
	case ISCSI_OPCODE_REJECT:
		return on_reject(discovery, fault);
	case ISCSI_OPCODE_LOGOUT_RESPONSE:
		if (discovery->state == DISCOVERY_LOGGING_OUT)
			return ISCSI_DISCOVERY_FINISH;
		break;
	default:
		break;
	}
	return fault_set(fault, -EPROTO, "target sent a %s in a discovery session",
			 iscsi_opcode_name(opcode));
}

/* Update the state after @result. Once the list is complete, an error is reported as FINISH. */
static int handle_result(struct iscsi_discovery *discovery, int result)
{
	if (result < 0 || result == ISCSI_DISCOVERY_FINISH)
		discovery->state = DISCOVERY_IDLE;
	return result < 0 && discovery->complete ? ISCSI_DISCOVERY_FINISH : result;
}

int iscsi_discovery_receive(struct iscsi_discovery *discovery, const uint8_t *bytes, size_t length,
			    uint64_t now_ms, struct fault *fault)
{
	int result = iscsi_discovery_tick(discovery, false, now_ms, fault);

	if (discovery->complete)
		fault = NULL; /* errors are ignored from here on */
	if (result != ISCSI_DISCOVERY_WAIT || iscsi_discovery_want(discovery) == 0)
		return result;
	result = (int)intake_feed(&discovery->intake, bytes, length);
	if (result == INTAKE_HEADER)
		result = on_header(discovery, fault);
	if (result < 0)
		return handle_result(discovery, result);
	if (result != INTAKE_COMPLETE)
		return ISCSI_DISCOVERY_WAIT;
	return handle_result(discovery, on_pdu(discovery, now_ms, fault));
}

int iscsi_discovery_tick(struct iscsi_discovery *discovery, bool lost, uint64_t now_ms,
			 struct fault *fault)
{
	if (discovery->state == DISCOVERY_IDLE)
		return ISCSI_DISCOVERY_WAIT;
	if (discovery->complete)
		fault = NULL;
	if (lost)
		return handle_result(discovery, fault_set(fault, -ECONNRESET,
							  "connection lost during discovery"));
	if (now_ms < iscsi_discovery_deadline_ms(discovery))
		return ISCSI_DISCOVERY_WAIT;
	return handle_result(discovery,
			     fault_set(fault, -ETIMEDOUT,
				       "timed out waiting for the SendTargets response"));
}

uint64_t iscsi_discovery_deadline_ms(const struct iscsi_discovery *discovery)
{
	if (discovery->state == DISCOVERY_IDLE)
		return UINT64_MAX;
	return MIN_OF(discovery->response_deadline_ms, discovery->total_deadline_ms);
}

const struct iscsi_discovery_summary *iscsi_discovery_summary(
	const struct iscsi_discovery *discovery)
{
	assert(discovery->complete);
	return &discovery->list.summary;
}

bool iscsi_discovery_next(const struct iscsi_discovery *discovery, size_t *cursor,
			  struct iscsi_discovery_record *record)
{
	assert(discovery->complete);
	return discovery_list_get(&discovery->list, discovery->text, &discovery->config.portal,
				  (*cursor)++, record);
}
