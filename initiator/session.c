/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Session creation and teardown, and command submission. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "pathd/iscsi-login.h"

#include "pdu-command.h"
#include "session-state.h"

static int check_config(const struct iscsi_session_config *config,
			const struct iscsi_parameters *parameters, struct fault *fault)
{
	if (config->slots < 1 || config->slots > ISCSI_SESSION_SLOTS_MAX)
		return fault_set(fault, -EINVAL,
				 "a session cannot have %u command slots: must be 1 to %u",
				 config->slots, ISCSI_SESSION_SLOTS_MAX);
	if (config->cdb_bytes_max < 16 || config->cdb_bytes_max > ISCSI_CDB_BYTES_MAX)
		return fault_set(fault, -EINVAL,
				 "a session cannot have CDBs of %u bytes: must be 16 to %u",
				 config->cdb_bytes_max, ISCSI_CDB_BYTES_MAX);
	if (config->timers.path_timeout_ms < 1 || config->timers.nop_interval_ms < 1 ||
	    config->timers.management_timeout_ms < 1)
		return fault_set(fault, -EINVAL, "session timeouts must not be 0");
	if (parameters->error_recovery_level != 0)
		return fault_set(fault, -EINVAL,
				 "negotiated ErrorRecoveryLevel=%u is not supported; must be 0",
				 parameters->error_recovery_level);
	if (!parameters->data_pdu_in_order || !parameters->data_sequence_in_order)
		return fault_set(
			fault, -EINVAL,
			"negotiated DataPDUInOrder=No or DataSequenceInOrder=No is not supported");
	if (parameters->max_outstanding_r2t < 1 ||
	    parameters->max_outstanding_r2t > ISCSI_SESSION_R2T_MAX)
		return fault_set(fault, -EINVAL,
				 "negotiated MaxOutstandingR2T=%u is not supported; must be 1 to %u",
				 parameters->max_outstanding_r2t, ISCSI_SESSION_R2T_MAX);
	if (parameters->max_send_data_segment_length < 512 ||
	    parameters->max_recv_data_segment_length < 512 || parameters->max_burst_length < 512)
		return fault_set(fault, -EINVAL,
				 "negotiated data segment or burst length is less than 512 bytes");
	return 0;
}

static void copy_negotiated(struct negotiated_params *agreed,
			    const struct iscsi_negotiated *negotiated)
{
	const struct iscsi_parameters *parameters = &negotiated->parameters;

	agreed->header_digest = parameters->header_digest;
	agreed->data_digest = parameters->data_digest;
	agreed->initial_r2t = parameters->initial_r2t;
	agreed->immediate_data = parameters->immediate_data;
	agreed->max_recv_bytes = parameters->max_recv_data_segment_length;
	agreed->max_send_bytes = parameters->max_send_data_segment_length;
	agreed->max_burst_bytes = parameters->max_burst_length;
	agreed->first_burst_bytes = parameters->first_burst_length;
	agreed->max_r2ts = parameters->max_outstanding_r2t;
	agreed->cid = negotiated->cid;
	agreed->response_bytes = ISCSI_BHS_BYTES +
				 (parameters->header_digest ? ISCSI_DIGEST_BYTES : 0U);
}

static uint32_t power_of_two(uint32_t at_least)
{
	uint32_t power = 1;

	while (power < at_least)
		power *= 2;
	return power;
}

/* Return the size of the BHS, plus the AHS if the CDB is longer than 16 bytes. */
static inline uint32_t header_bytes(uint32_t cdb_bytes)
{
	if (LIKELY(cdb_bytes <= 16))
		return ISCSI_BHS_BYTES;
	return ISCSI_BHS_BYTES + 4 + (cdb_bytes - 16) + pad4(cdb_bytes);
}

static size_t entry_stride(uint32_t cdb_bytes_max)
{
	return (sizeof(struct entry) + header_bytes(cdb_bytes_max) + ISCSI_DIGEST_BYTES + 7) &
	       ~(size_t)7;
}

/*
 * Allocate slots, session, ring and bursts as one block. Only the session struct is initialized;
 * see session-state.h.
 */
static struct iscsi_session *allocate(const struct iscsi_session_config *config, uint32_t max_r2ts)
{
	const uint32_t entries = power_of_two(config->slots + CONTROL_ENTRIES + DATA_ENTRIES);
	const size_t session_bytes = (sizeof(struct iscsi_session) + 15) & ~(size_t)15;
	const size_t slot_bytes = sizeof(struct slot) * config->slots;
	const size_t stride = entry_stride(config->cdb_bytes_max);
	const size_t burst_bytes = sizeof(struct burst) * config->slots * (max_r2ts + 1);
	uint8_t *memory = malloc(slot_bytes + session_bytes + entries * stride + burst_bytes);
	struct iscsi_session *session;

	if (!memory)
		return NULL;
	session = (struct iscsi_session *)(memory + slot_bytes);
	memset(session, 0, sizeof(*session));
	session->slots = (struct slot *)memory;
	session->ring.memory = memory + slot_bytes + session_bytes;
	session->ring.stride = stride;
	session->ring.mask = entries - 1;
	/*
	 * Reserve one entry for a partly sent command whose task a malicious response has
	 * completed.
	 */
	session->ring.data_entries_max = entries - config->slots - CONTROL_ENTRIES - 1;
	session->bursts.memory = (struct burst *)(session->ring.memory + entries * stride);
	return session;
}

int iscsi_session_new(const struct iscsi_session_config *config,
		      const struct iscsi_negotiated *negotiated, struct iscsi_session **out,
		      struct fault *fault)
{
	const int result = check_config(config, &negotiated->parameters, fault);
	struct iscsi_session *session;

	if (result < 0)
		return result;
	session = allocate(config, negotiated->parameters.max_outstanding_r2t);
	if (!session)
		return fault_set(fault, -ENOMEM,
				 "cannot create a session with %u command slots: out of memory",
				 config->slots);
	session->slot_count = config->slots;
	session->free_slot = NO_SLOT;
	session->cdb_bytes_max = config->cdb_bytes_max;
	session->timers = config->timers;
	session->numbers.cmd_sn = negotiated->numbers.cmd_sn;
	session->numbers.exp_stat_sn = negotiated->numbers.exp_stat_sn;
	session->numbers.exp_cmd_sn = negotiated->numbers.exp_cmd_sn;
	session->numbers.max_cmd_sn = negotiated->numbers.max_cmd_sn;
	session->bursts.head = session->bursts.tail = session->bursts.free = NO_BURST;
	session->managements.aborts = (struct slot_list){ NO_SLOT, NO_SLOT };
	for (size_t i = 0; i < ISCSI_TIMEOUT_CLASSES; i++)
		session->deadlines[i] = (struct slot_list){ NO_SLOT, NO_SLOT };
	copy_negotiated(&session->negotiated_params, negotiated);
	session->negotiated_params.no_digests = !session->negotiated_params.header_digest &&
						!session->negotiated_params.data_digest;
	session->ring.header_digest_bytes = session->negotiated_params.response_bytes -
					    ISCSI_BHS_BYTES;
	*out = session;
	return 0;
}

void iscsi_session_free(struct iscsi_session *session)
{
	if (session)
		free(session->slots);
}

void iscsi_session_set_timers(struct iscsi_session *session,
			      const struct iscsi_session_timers *timers)
{
	assert(timers->path_timeout_ms >= 1 && timers->nop_interval_ms >= 1 &&
	       timers->management_timeout_ms >= 1);
	session->timers = *timers;
	session->activity.next_ms = 0;
}

static uint32_t command_window_space(const struct iscsi_session *session)
{
	const int32_t room = (int32_t)(session->numbers.max_cmd_sn + 1 - session->numbers.cmd_sn);

	return room > 0 ? (uint32_t)room : 0;
}

uint32_t iscsi_session_available_slots(const struct iscsi_session *session)
{
	/*
	 * A task with a deferred completion still occupies its slot and is counted as outstanding.
	 */
	const uint32_t slots = session->slot_count - session->outstanding;

	if (session->state != SESSION_ACTIVE)
		return 0;
	return MIN_OF(slots, command_window_space(session));
}

uint32_t iscsi_session_outstanding(const struct iscsi_session *session)
{
	return session->outstanding;
}

static struct slot *alloc_slot(struct iscsi_session *session)
{
	struct slot *slot;

	if (LIKELY(session->free_slot != NO_SLOT)) {
		slot = &session->slots[session->free_slot];
		session->free_slot = slot->next;
		slot->itt += 0x10000; /* next generation */
		return slot;
	}
	if (session->slots_used == session->slot_count)
		return NULL;
	session->slots_used++;
	slot = &session->slots[session->slot_count - session->slots_used];
	*slot = (struct slot){ .itt = session->slot_count - session->slots_used };
	return slot;
}

static void fill_slot(struct iscsi_session *session, struct slot *slot,
		      const struct iscsi_command *command)
{
	static const uint16_t flags[] = {
		[ISCSI_DIRECTION_NONE] = SLOT_BUSY,
		[ISCSI_DIRECTION_READ] = SLOT_BUSY | SLOT_READ,
		[ISCSI_DIRECTION_WRITE] = SLOT_BUSY | SLOT_WRITE,
	};

	slot->flags = flags[command->direction];
	slot->timeout_class = command->timeout_class;
	slot->cookie = command->cookie;
	slot->lun = command->lun;
	slot->deadline_ms = command->deadline_ms;
	slot->transfer = (struct transfer){ .expected_bytes = command->expected_bytes };
	slot->buffers.count = command->data_count;
	if (LIKELY(command->data_count == 1)) {
		slot->buffers.single = command->data[0];
		slot->buffers.iov = &slot->buffers.single;
	} else {
		slot->buffers.iov = command->data;
	}
	session->outstanding++;
	if (command->deadline_ms != 0)
		slot_set_deadline(session, slot);
}

/*
 * Queue a write's unsolicited Data-Out, and return the length of the immediate data for the command
 * PDU. RFC 7143, 13.11, 13.14.
 */
static uint32_t queue_unsolicited(struct iscsi_session *session, struct slot *slot)
{
	const struct negotiated_params *agreed = &session->negotiated_params;
	const uint32_t first = MIN_OF(slot->transfer.expected_bytes, agreed->first_burst_bytes);
	const uint32_t immediate = agreed->immediate_data ? MIN_OF(first, agreed->max_send_bytes)
							  : 0;
	const uint32_t unsolicited = agreed->initial_r2t ? immediate : first;

	if (unsolicited > immediate)
		burst_append(session, slot, ISCSI_TAG_NONE, immediate, unsolicited - immediate);
	slot->transfer.done_bytes = unsolicited;
	return immediate;
}

static inline struct iscsi_scsi_command command_pdu(const struct slot *slot,
						    const struct iscsi_command *command,
						    uint32_t immediate)
{
	return (struct iscsi_scsi_command){
		.final = slot->bursts == 0,
		.read = command->direction == ISCSI_DIRECTION_READ,
		.write = command->direction == ISCSI_DIRECTION_WRITE,
		.attribute = command->attribute,
		.lun = command->lun,
		.itt = slot->itt,
		.expected_bytes = command->expected_bytes,
		.cmd_sn = slot->cmd_sn,
		.cdb = command->cdb,
		.cdb_bytes = command->cdb_bytes,
		.data_bytes = immediate,
	};
}

/* Not inlined, so that the PDU struct stays in registers in the common case of a short CDB. */
__attribute__((noinline)) static void encode_long(uint8_t *bytes, const struct slot *slot,
						  const struct iscsi_command *command,
						  uint32_t immediate)
{
	const struct iscsi_scsi_command pdu = command_pdu(slot, command, immediate);

	iscsi_scsi_command_encode(bytes, &pdu);
}

static inline void encode_command(struct iscsi_session *session, struct slot *slot,
				  const struct iscsi_command *command, uint32_t immediate)
{
	struct entry *entry = ring_append(&session->ring, ENTRY_COMMAND, slot_index(session, slot),
					  header_bytes(command->cdb_bytes));

	if (LIKELY(command->cdb_bytes <= 16)) {
		const struct iscsi_scsi_command pdu = command_pdu(slot, command, immediate);

		encode_command_bhs(entry->header, &pdu);
	} else {
		encode_long(entry->header, slot, command, immediate);
	}
	if (immediate > 0)
		ring_set_payload(session, entry, slot, (struct cursor){ 0 }, immediate);
}

int iscsi_session_submit(struct iscsi_session *session, const struct iscsi_command *command,
			 uint32_t *task)
{
	struct slot *slot;
	uint32_t immediate = 0;

	assert(command->cdb_bytes >= 1 && command->cdb_bytes <= session->cdb_bytes_max);
	assert(command->direction == ISCSI_DIRECTION_NONE || command->expected_bytes > 0);
	assert(command->timeout_class < ISCSI_TIMEOUT_CLASSES);
	if (UNLIKELY(session->state != SESSION_ACTIVE))
		return -ESHUTDOWN;
	if (UNLIKELY(command_window_space(session) == 0))
		return -EAGAIN;
	slot = alloc_slot(session);
	if (UNLIKELY(!slot))
		return -EAGAIN;
	slot->cmd_sn = session->numbers.cmd_sn++;
	fill_slot(session, slot, command);
	if (command->direction == ISCSI_DIRECTION_WRITE)
		immediate = queue_unsolicited(session, slot);
	else if (UNLIKELY(command->ping_data))
		session_send_ping_data(session, slot);
	encode_command(session, slot, command, immediate);
	session->counters.commands++;
	if (task)
		*task = slot->itt;
	return 0;
}

/* Return the outstanding task with the earliest CmdSN. */
static struct slot *oldest(struct iscsi_session *session)
{
	struct slot *found = NULL;

	for (uint32_t i = 1; i <= session->slots_used; i++) {
		struct slot *slot = &session->slots[session->slot_count - i];

		if ((slot->flags & SLOT_BUSY) &&
		    (!found || serial_less(slot->cmd_sn, found->cmd_sn)))
			found = slot;
	}
	return found;
}

bool iscsi_session_lost(struct iscsi_session *session, struct iscsi_lost *lost)
{
	struct slot *slot = oldest(session);

	session->state = SESSION_FAILED;
	if (!slot)
		return false;
	lost->cookie = slot->cookie;
	lost->sent = slot->flags & SLOT_SENT;
	slot->flags = 0;
	session->outstanding--;
	return true;
}

const struct iscsi_session_counters *iscsi_session_counters(const struct iscsi_session *session)
{
	return &session->counters;
}
