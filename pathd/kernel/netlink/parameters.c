/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "parameters.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "kernel/sessions.h"

#define MARK "pathd:"
#define KERNEL_COMMANDS_MAX 4096    /* ISCSI_TOTAL_CMDS_MAX in the kernel's libiscsi */
#define KERNEL_COMMANDS_RESERVED 15 /* ISCSI_MGMT_CMDS_MAX: not available for SCSI */

char *netlink_session_mark_format(const struct netlink_session_mark *mark,
				  char text[NETLINK_SESSION_MARK_SIZE])
{
	char isid[ISCSI_ISID_TEXT_SIZE];

	snprintf(text, NETLINK_SESSION_MARK_SIZE, MARK "%s:%u:%04x%s%s",
		 iscsi_isid_format(&mark->isid, isid), mark->slot, mark->tsih,
		 mark->from[0] ? ":" : "", mark->from);
	return text;
}

bool netlink_session_mark_parse(const char *text, struct netlink_session_mark *out)
{
	char isid[ISCSI_ISID_TEXT_SIZE];
	struct netlink_session_mark mark = { 0 };
	unsigned int slot, tsih;
	int end = 0;

	if (sscanf(text, MARK "%12[0-9a-f]:%5u:%4x%n", isid, &slot, &tsih, &end) != 3 ||
	    (text[end] != '\0' && text[end] != ':') || slot > UINT16_MAX)
		return false;
	if (text[end] == ':') {
		if (text[end + 1] == '\0' || strlen(text + end + 1) >= sizeof(mark.from))
			return false;
		strcpy(mark.from, text + end + 1);
	}
	if (iscsi_isid_parse(isid, &mark.isid, NULL) < 0)
		return false;
	mark.slot = (uint16_t)slot;
	mark.tsih = (uint16_t)tsih;
	*out = mark;
	return true;
}

struct netlink_session_depth netlink_session_depth_of(uint32_t slots, uint32_t lun_slots)
{
	struct netlink_session_depth depth = { .commands_max = 32 };

	while (depth.commands_max < slots + KERNEL_COMMANDS_RESERVED &&
	       depth.commands_max < KERNEL_COMMANDS_MAX)
		depth.commands_max *= 2;
	depth.queue_depth = (uint16_t)MIN_OF(slots, lun_slots);
	return depth;
}

void parameters_add_mark(struct netlink_batch *batch, uint32_t host,
			 const struct plane_session_names *names,
			 const struct iscsi_negotiated *negotiated)
{
	struct netlink_session_mark mark = {
		.isid = negotiated->isid,
		.slot = names->slot,
		.tsih = negotiated->tsih,
	};
	char text[NETLINK_SESSION_MARK_SIZE];

	strcpy(mark.from, names->interface);
	netlink_set_host_text(batch, host, NETLINK_HOST_INITIATOR_NAME,
			      netlink_session_mark_format(&mark, text));
}

void parameters_add_names(struct netlink_batch *batch, uint32_t sid,
			  const struct plane_session_names *names,
			  const struct iscsi_negotiated *negotiated)
{
	netlink_set_text(batch, sid, NETLINK_TARGET_NAME, names->target_name);
	netlink_set_text(batch, sid, NETLINK_INITIATOR_NAME, names->initiator_name);
	if (negotiated->has_portal_group)
		netlink_set_number(batch, sid, NETLINK_PORTAL_GROUP, negotiated->portal_group);
	netlink_set_text(batch, sid, NETLINK_PERSISTENT_ADDRESS, names->address.host);
	netlink_set_number(batch, sid, NETLINK_PERSISTENT_PORT, names->address.port);
	if (*names->user)
		netlink_set_text(batch, sid, NETLINK_USER, names->user);
	if (*names->target_user)
		netlink_set_text(batch, sid, NETLINK_TARGET_USER, names->target_user);
}

static uint32_t whole_seconds(uint32_t ms)
{
	return ms == 0 ? 1 : (ms + 999) / 1000;
}

void parameters_add_timers(struct netlink_batch *batch, uint32_t sid,
			   const struct plane_session_timers *timers)
{
	const uint32_t abort_s = whole_seconds(timers->abort_timeout_ms);

	netlink_set_number(batch, sid, NETLINK_FAST_ABORT, 1);
	netlink_set_number(batch, sid, NETLINK_ABORT_TIMEOUT, abort_s);
	netlink_set_number(batch, sid, NETLINK_LUN_RESET_TIMEOUT, abort_s);
	netlink_set_number(batch, sid, NETLINK_TARGET_RESET_TIMEOUT, abort_s);
}

void parameters_add_pings(struct netlink_batch *batch, uint32_t sid,
			  const struct plane_session_timers *timers)
{
	netlink_set_number(batch, sid, NETLINK_PING_TIMEOUT,
			   whole_seconds(parameters_silence_ms(timers) - timers->nop_interval_ms));
	netlink_set_number(batch, sid, NETLINK_RECEIVE_TIMEOUT,
			   whole_seconds(timers->nop_interval_ms));
}

/*
 * The size of the kernel's R2T pool must be a power of two. Rounding up only adds capacity; it does
 * not change the negotiated limit.
 */
static uint32_t power_of_two(uint32_t count)
{
	uint32_t power = 1;

	while (power < count)
		power *= 2;
	return power;
}

void parameters_add_negotiated(struct netlink_batch *batch, uint32_t sid,
			       const struct iscsi_negotiated *negotiated)
{
	const struct iscsi_parameters *agreed = &negotiated->parameters;

	netlink_set_number(batch, sid, NETLINK_MAX_RECV_LENGTH,
			   agreed->max_recv_data_segment_length);
	netlink_set_number(batch, sid, NETLINK_MAX_SEND_LENGTH,
			   agreed->max_send_data_segment_length);
	netlink_set_number(batch, sid, NETLINK_HEADER_DIGEST, agreed->header_digest);
	netlink_set_number(batch, sid, NETLINK_DATA_DIGEST, agreed->data_digest);
	netlink_set_number(batch, sid, NETLINK_INITIAL_R2T, agreed->initial_r2t);
	netlink_set_number(batch, sid, NETLINK_MAX_R2T, power_of_two(agreed->max_outstanding_r2t));
	netlink_set_number(batch, sid, NETLINK_IMMEDIATE_DATA, agreed->immediate_data);
	netlink_set_number(batch, sid, NETLINK_FIRST_BURST, agreed->first_burst_length);
	netlink_set_number(batch, sid, NETLINK_MAX_BURST, agreed->max_burst_length);
	netlink_set_number(batch, sid, NETLINK_PDU_IN_ORDER, agreed->data_pdu_in_order);
	netlink_set_number(batch, sid, NETLINK_SEQUENCE_IN_ORDER, agreed->data_sequence_in_order);
	netlink_set_number(batch, sid, NETLINK_RECOVERY_LEVEL, agreed->error_recovery_level);
	netlink_set_number(batch, sid, NETLINK_EXP_STAT_SN, negotiated->numbers.exp_stat_sn);
}

bool parameters_optional(const struct netlink_batch *batch, size_t index, int result)
{
	return batch->commands[index] == NETLINK_SET_PARAMETER && result == -ENOSYS;
}
