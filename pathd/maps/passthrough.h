/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* SCSI pass-through commands. manager_scsi() in reservations/scsi.h documents the errors. */
#pragma once

#include "core/manager-types.h"
#include "pathd/scsi-cdb.h"

struct dsm_outcome;
struct nexus;
struct path;

#define MANAGER_SCSI_DATA_MAX 16384 /* our limit: a reply must fit in one message */

struct manager_scsi_command {
	/* name, alias or WWID; NULL: use ->session_id and ->lun, for query commands only */
	const char *map;
	bool one_session; /* with ->map: use only the path of ->session_id */
	uint32_t session_id;
	uint32_t lun; /* the LUN number as shown to users */
	bool reset;   /* send LOGICAL UNIT RESET instead of a CDB */
	uint8_t cdb[SCSI_CDB_SIZE];
	size_t cdb_length;
	const uint8_t *data_out; /* copied */
	size_t data_out_length;  /* 0 .. MANAGER_SCSI_DATA_MAX; 0: a data-in command */
	size_t data_in_length;   /* 0 .. MANAGER_SCSI_DATA_MAX */
	bool force;              /* allow commands that may modify the LUN */
	bool as_node;            /* it is part of a join or a fence of this node */
};

struct manager_scsi_response {
	uint8_t status; /* enum scsi_status */
	const uint8_t *sense;
	size_t sense_length;
	const uint8_t *data;
	size_t data_length;
};

/** @fault is set if there was no response. Otherwise @response is valid during the call. */
typedef void (*manager_scsi_fn)(void *owner, const struct manager_scsi_response *response,
				const struct fault *fault);

/** Checks the lengths in @command. Returns 0 or -EINVAL. */
int passthrough_check(const struct manager_scsi_command *command, struct fault *fault);
/** Sends a command that has been checked. */
void passthrough_send(const struct nexus *nexus, uint64_t lun,
		      const struct manager_scsi_command *from, manager_scsi_fn done, void *owner);
/** Checks and sends a command that is addressed by session and LUN. */
int passthrough_query(struct manager *manager, const struct manager_scsi_command *command,
		      manager_scsi_fn done, void *owner, struct fault *fault);
