/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Emulation of SCSI-2 reservations for upper layers, using persistent reservations. A real SCSI-2
 * RESERVE binds the LUN to one nexus, which would limit the node to one path. Instead, the node
 * registers on all its paths and takes a registrants-only reservation. It is registered only while
 * it owns the LUN.
 *
 *     action = dsm_scsi2_command(&scsi2, cdb, &view);
 *     while (action == DSM_SCSI2_REQUEST)
 *         action = dsm_scsi2_request_done(&scsi2, result of scsi2.request, &view);
 *     DSM_SCSI2_RESPOND: scsi2.response is the complete response
 *     DSM_SCSI2_PASS:    forward the command to the LUN
 *
 * Source: SPC-2, "RESERVE(6) command", "RELEASE(6) command"; SPC-4, "Persistent reservations
 * model".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "pathd/dsm-reservation.h"

enum dsm_scsi2_action {
	DSM_SCSI2_REQUEST,
	DSM_SCSI2_RESPOND,
	DSM_SCSI2_PASS,
	DSM_SCSI2_BUSY, /* return BUSY status: an earlier command is still running */
};

/** Progress of the emulated command. */
enum dsm_scsi2_phase {
	DSM_SCSI2_IDLE,
	DSM_SCSI2_READING, /* reading the current owner */
	DSM_SCSI2_JOINING,
	DSM_SCSI2_RESERVING,  /* another node may reserve first */
	DSM_SCSI2_PREEMPTING, /* a reset breaks the owner's reservation */
	DSM_SCSI2_RELEASING,
	DSM_SCSI2_LEAVING, /* unregister before responding, as any registrant has access */
};

struct dsm_scsi2_response {
	uint8_t status;         /* enum scsi_status */
	uint8_t key, asc, ascq; /* valid with CHECK CONDITION */
};

/** Emulation state; initially zeroed. */
struct dsm_scsi2 {
	enum dsm_scsi2_phase phase;
	bool resetting; /* emulating a reset, not RESERVE or RELEASE */
	bool owner;     /* RESERVE returned GOOD, and no RELEASE has followed */
	bool attention; /* the next command gets a reset unit attention */
	struct dsm_reservation_request request;
	struct dsm_scsi2_response response;
};

/** Whether this node owns the LUN. Only then may its registered paths handle I/O. */
bool dsm_scsi2_owns(const struct dsm_reservation_view *view);

/** dsm_scsi2_command - handle a command from the upper layer. */
enum dsm_scsi2_action dsm_scsi2_command(struct dsm_scsi2 *scsi2, const uint8_t *cdb,
					const struct dsm_reservation_view *view);

/**
 * dsm_scsi2_reset - handle LOGICAL UNIT RESET from the upper layer.
 *
 * A reset breaks a SCSI-2 reservation regardless of its holder. Clusters that use SCSI-2
 * reservations challenge the owner that way.
 */
enum dsm_scsi2_action dsm_scsi2_reset(struct dsm_scsi2 *scsi2);

/**
 * dsm_scsi2_request_done - continue after the reservation request has finished.
 * @result: from dsm_reservation_result()
 * @view: the state after the request
 */
enum dsm_scsi2_action dsm_scsi2_request_done(struct dsm_scsi2 *scsi2, int result,
					     const struct dsm_reservation_view *view);
