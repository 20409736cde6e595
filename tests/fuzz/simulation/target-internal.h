/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Declarations shared by the source files of the simulated target. */
#pragma once

#include "pathd/iscsi-pdu.h"
#include "pathd/scsi-cdb.h"

#include "target.h"

struct task {
	struct list node;
	struct target_link *link; /* NULL: the connection is closed, so no response is sent */
	struct target_port port;
	uint32_t itt;
	uint32_t lun;
	bool ordered;
	uint8_t cdb[SCSI_CDB_SIZE];
	uint32_t lba, blocks;
	uint32_t carried; /* blocks already written to the disk */
	uint32_t bytes;
	uint32_t got, requested; /* bytes of write data received and requested */
	uint32_t r2t_sn;
	/* Only array.c uses these: */
	const struct connection *connection;
	uint64_t sequence;   /* position among all PDUs that the initiator has sent */
	uint64_t checked_ms; /* when it had all its data and was checked for errors; 0: not yet */
	uint32_t rejection;  /* the result of that check */
	uint8_t data[];
};

static inline bool is_write(const struct task *task)
{
	return task->cdb[0] == SCSI_WRITE_16 || task->cdb[0] == SCSI_WRITE_SAME_16;
}

void target_free_task(struct task *task);

/**
 * target_close_link - close a connection. Its fully received commands stay queued and may still
 * reach the disk. Writes with missing data are discarded.
 */
void target_close_link(struct target *target, struct target_link *link);

/** target_process_pdu - process one complete PDU. A new command becomes the last of ->tasks. */
void target_process_pdu(struct target *target, struct target_link *link, const uint8_t *pdu);

/** target_may_begin - return whether @task has all its data, and no older task blocks it. */
bool target_may_begin(const struct target *target, const struct task *task);

/** target_execute_task - execute @task, and free it if it is complete. @how: see target_execute(). */
void target_execute_task(struct target *target, struct task *task, uint32_t how);

/**
 * target_find_link - return connection number @which modulo their count, or NULL if there is no
 * connection.
 */
struct target_link *target_find_link(struct target *target, uint32_t which);

/* ---- sending PDUs; delivery is not guaranteed ---- */

/** target_send_pdu - fill in the data length and the sequence numbers of @bhs, and send the PDU. */
void target_send_pdu(struct target *target, struct target_link *link, uint8_t *bhs,
		     const void *data, uint32_t bytes);

/** target_send_empty_response - send a response that contains only the task tag of the request. */
void target_send_empty_response(struct target *target, struct target_link *link,
				enum iscsi_opcode opcode, uint32_t itt);

/**
 * target_respond - complete a command with a SCSI Response.
 * @asc: additional sense code and qualifier
 */
void target_respond(struct target *target, const struct task *task, uint8_t status, uint8_t key,
		    uint16_t asc);

/**
 * target_send_data - send bytes @from to @to of a read in a Data-In PDU. The last PDU includes the
 * status.
 */
void target_send_data(struct target *target, const struct task *task, const uint8_t *data,
		      uint32_t from, uint32_t to);

/** target_send_r2t - request the next burst of a write. */
void target_send_r2t(struct target *target, struct task *task);
