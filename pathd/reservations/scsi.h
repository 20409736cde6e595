/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SCSI passthrough from clients to a map or a LUN. As in manager.h, this runs in the main event
 * loop and never blocks.
 */
#pragma once

#include "manager/manager.h"
#include "pathd/scsi-cdb.h"

#define MANAGER_SCSI_DATA_MAX 16384 /* our limit: a reply must fit in one message */

struct manager_scsi_command {
	/* name, alias or WWID; NULL: use ->session_id and ->lun, for query commands only */
	const char *map;
	uint32_t session_id;
	uint32_t lun; /* the LUN number as shown to users */
	bool reset;   /* send LOGICAL UNIT RESET instead of a CDB */
	uint8_t cdb[SCSI_CDB_SIZE];
	size_t cdb_length;
	const uint8_t *data_out; /* copied */
	size_t data_out_length;  /* 0 .. MANAGER_SCSI_DATA_MAX; 0: a data-in command */
	size_t data_in_length;   /* 0 .. MANAGER_SCSI_DATA_MAX */
	bool force;              /* allow commands that may modify the LUN */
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

/**
 * manager_scsi - execute a SCSI command. @done is called once, possibly before this returns.
 *
 * With reservation=scsi2, RESERVE, RELEASE and resets are emulated with persistent reservations.
 * PERSISTENT RESERVE commands are never passed through to a map that pathd protects. A LUN that is
 * addressed by session needs no path, and none is created for it.
 *
 * Returns 0, or one of these errors without calling @done:
 * - -ENOENT: no such map or session
 * - -EINVAL: an invalid length, or a command other than a query to a session's LUN
 * - -EBUSY: the command may modify the LUN and ->force is not set
 * - -ENOTCONN: the map has no verified path, or the session is not logged in
 * - -ENOMEM
 */
int manager_scsi(struct manager *manager, const struct manager_scsi_command *command,
		 manager_scsi_fn done, void *owner, struct fault *fault);
