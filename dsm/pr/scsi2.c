/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pathd/dsm-scsi2.h"

#include <errno.h>

#include "pathd/scsi-cdb.h"
#include "pathd/scsi-sense.h"

/* Opcodes from SPC-2; obsolete in later standards. */
enum {
	RESERVE_6 = 0x16,
	RELEASE_6 = 0x17,
	RESERVE_10 = 0x56,
	RELEASE_10 = 0x57,
};

#define UNSUPPORTED_BITS_6 0x1f /* third party, its ID, extent; the other bits are the SCSI-2 LUN */
#define UNSUPPORTED_BITS_10 0x13 /* third party, long ID, extent */

bool dsm_scsi2_owns(const struct dsm_reservation_view *view)
{
	return view->record->intent == DSM_RESERVATION_REGISTERED && view->reservation_known &&
	       view->reservation.type == SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS &&
	       view->reservation.key == view->record->key;
}

/* ---- responses ---- */

static enum dsm_scsi2_action respond(struct dsm_scsi2 *scsi2, enum scsi_status status)
{
	scsi2->phase = DSM_SCSI2_IDLE;
	scsi2->response = (struct dsm_scsi2_response){ .status = (uint8_t)status };
	return DSM_SCSI2_RESPOND;
}

static enum dsm_scsi2_action refuse(struct dsm_scsi2 *scsi2, enum scsi_sense_key key, uint8_t asc)
{
	respond(scsi2, SCSI_CHECK_CONDITION);
	scsi2->response.key = (uint8_t)key;
	scsi2->response.asc = asc;
	return DSM_SCSI2_RESPOND;
}

static enum dsm_scsi2_action respond_good(struct dsm_scsi2 *scsi2)
{
	scsi2->attention |= scsi2->resetting;
	return respond(scsi2, SCSI_GOOD);
}

/* Map a failed request to a SCSI status. BUSY means that the outcome is unknown: retry. */
static enum dsm_scsi2_action respond_failure(struct dsm_scsi2 *scsi2, int result)
{
	switch (result) {
	case -EBADE:
	case -EKEYREJECTED:
	case -EKEYREVOKED:
	case -ENOKEY:
		return respond(scsi2, SCSI_RESERVATION_CONFLICT);
	case -EOPNOTSUPP:
		return refuse(scsi2, SCSI_KEY_ILLEGAL_REQUEST, 0x20);
	default:
		return respond(scsi2, SCSI_BUSY);
	}
}

/* ---- reservation requests ---- */

static enum dsm_scsi2_action start_request(struct dsm_scsi2 *scsi2, enum dsm_scsi2_phase phase,
					   enum dsm_reservation_op verb)
{
	scsi2->phase = phase;
	scsi2->request = (struct dsm_reservation_request){ .op = verb };
	return DSM_SCSI2_REQUEST;
}

/* Unregister first. The prepared response is returned once our key is gone. */
static enum dsm_scsi2_action leave(struct dsm_scsi2 *scsi2)
{
	return start_request(scsi2, DSM_SCSI2_LEAVING, DSM_RESERVATION_LEAVE);
}

static enum dsm_scsi2_action on_read(struct dsm_scsi2 *scsi2, int result,
				     const struct dsm_reservation_view *view)
{
	/* A real SCSI-2 reservation exists, which blocks even READ KEYS. */
	if (view->state == DSM_RESERVATION_STATE_BLOCKED)
		return respond(scsi2, SCSI_RESERVATION_CONFLICT);
	/* A node that was fenced or never registered may still try to reserve. */
	if (result < 0 && result != -ENOKEY && result != -EKEYREVOKED)
		return respond_failure(scsi2, result);
	if (!view->reservation_known)
		return respond(scsi2, SCSI_BUSY);
	if (dsm_scsi2_owns(view)) {
		if (scsi2->resetting)
			return start_request(scsi2, DSM_SCSI2_RELEASING, DSM_RESERVATION_RELEASE);
		scsi2->owner = true;
		return respond_good(scsi2);
	}
	if (scsi2->resetting && view->reservation.type == SCSI_PR_TYPE_NONE)
		return respond_good(scsi2);
	/* An all-registrants reservation has no single owner, and a reset does not break it. */
	if (view->reservation.type != SCSI_PR_TYPE_NONE &&
	    (!scsi2->resetting || view->reservation.key == 0))
		return respond(scsi2, SCSI_RESERVATION_CONFLICT);
	/* UNFENCE rather than JOIN, because a preempted node may reserve the LUN again. */
	return start_request(scsi2, DSM_SCSI2_JOINING, DSM_RESERVATION_UNFENCE);
}

static enum dsm_scsi2_action on_joined(struct dsm_scsi2 *scsi2, int result,
				       const struct dsm_reservation_view *view)
{
	if (result < 0) {
		respond_failure(scsi2, result);
		return leave(scsi2);
	}
	if (!scsi2->resetting) {
		start_request(scsi2, DSM_SCSI2_RESERVING, DSM_RESERVATION_RESERVE);
		scsi2->request.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
	} else if (view->reservation.type == SCSI_PR_TYPE_NONE || dsm_scsi2_owns(view)) {
		start_request(scsi2, DSM_SCSI2_RELEASING, DSM_RESERVATION_RELEASE);
	} else {
		start_request(scsi2, DSM_SCSI2_PREEMPTING, DSM_RESERVATION_FENCE);
		scsi2->request.key = view->reservation.key;
	}
	return DSM_SCSI2_REQUEST;
}

static enum dsm_scsi2_action on_reserved(struct dsm_scsi2 *scsi2, int result,
					 const struct dsm_reservation_view *view)
{
	if (result == 0 && dsm_scsi2_owns(view)) {
		scsi2->owner = true;
		return respond_good(scsi2);
	}
	respond_failure(scsi2, result < 0 ? result : -EBADE);
	return leave(scsi2);
}

static enum dsm_scsi2_action on_preempted(struct dsm_scsi2 *scsi2, int result)
{
	/* -EBADE: the owner released it meanwhile. */
	if (result == 0 || result == -EBADE)
		return start_request(scsi2, DSM_SCSI2_RELEASING, DSM_RESERVATION_RELEASE);
	respond_failure(scsi2, result);
	return leave(scsi2);
}

static enum dsm_scsi2_action on_released(struct dsm_scsi2 *scsi2, int result)
{
	/* This node may still be the holder, and unregistering now could strand the reservation. */
	if (result == -ENODATA || result == -EIO || result == -EALREADY)
		return respond(scsi2, SCSI_BUSY);
	respond_good(scsi2);
	return leave(scsi2);
}

static enum dsm_scsi2_action on_left(struct dsm_scsi2 *scsi2, int result)
{
	scsi2->owner = false;
	scsi2->phase = DSM_SCSI2_IDLE;
	/* If this node is fenced, its key is gone as well. */
	return result < 0 && result != -EKEYREVOKED ? respond(scsi2, SCSI_BUSY) : DSM_SCSI2_RESPOND;
}

enum dsm_scsi2_action dsm_scsi2_request_done(struct dsm_scsi2 *scsi2, int result,
					     const struct dsm_reservation_view *view)
{
	switch (scsi2->phase) {
	case DSM_SCSI2_READING:
		return on_read(scsi2, result, view);
	case DSM_SCSI2_JOINING:
		return on_joined(scsi2, result, view);
	case DSM_SCSI2_RESERVING:
		return on_reserved(scsi2, result, view);
	case DSM_SCSI2_PREEMPTING:
		return on_preempted(scsi2, result);
	case DSM_SCSI2_RELEASING:
		return on_released(scsi2, result);
	case DSM_SCSI2_LEAVING:
		return on_left(scsi2, result);
	case DSM_SCSI2_IDLE:
		break;
	}
	return respond(scsi2, SCSI_BUSY);
}

/* ---- commands from the upper layer ---- */

static bool has_unsupported_bits(const uint8_t *cdb)
{
	return cdb[1] & (cdb[0] == RESERVE_6 || cdb[0] == RELEASE_6 ? UNSUPPORTED_BITS_6
								    : UNSUPPORTED_BITS_10);
}

static bool reports_unit_attention(uint8_t opcode)
{
	return opcode != SCSI_INQUIRY && opcode != SCSI_REPORT_LUNS && opcode != SCSI_REQUEST_SENSE;
}

/* Whether another node has reset the LUN, or the LUN has lost all keys. */
static bool lost_ownership(const struct dsm_scsi2 *scsi2, const struct dsm_reservation_view *view)
{
	return scsi2->owner && (view->state == DSM_RESERVATION_STATE_FENCED ||
				view->state == DSM_RESERVATION_STATE_LOST);
}

static enum dsm_scsi2_action on_release(struct dsm_scsi2 *scsi2,
					const struct dsm_reservation_view *view)
{
	/* After a restart, this node may be the holder without knowing it yet. */
	if (view->record->intent == DSM_RESERVATION_REGISTERED && !view->reservation_known)
		return respond(scsi2, SCSI_BUSY);
	/* SPC-2: RELEASE from a non-holder has no effect and is not an error. */
	return dsm_scsi2_owns(view)
		       ? start_request(scsi2, DSM_SCSI2_RELEASING, DSM_RESERVATION_RELEASE)
		       : respond(scsi2, SCSI_GOOD);
}

enum dsm_scsi2_action dsm_scsi2_command(struct dsm_scsi2 *scsi2, const uint8_t *cdb,
					const struct dsm_reservation_view *view)
{
	if (scsi2->phase != DSM_SCSI2_IDLE)
		return DSM_SCSI2_BUSY;
	if (lost_ownership(scsi2, view)) {
		scsi2->owner = false;
		scsi2->attention = true;
	}
	if (scsi2->attention && reports_unit_attention(cdb[0])) {
		scsi2->attention = false;
		return refuse(scsi2, SCSI_KEY_UNIT_ATTENTION, 0x29);
	}
	scsi2->resetting = false;
	switch (cdb[0]) {
	case RESERVE_6:
	case RESERVE_10:
		return has_unsupported_bits(cdb)
			       ? refuse(scsi2, SCSI_KEY_ILLEGAL_REQUEST, 0x24)
			       : start_request(scsi2, DSM_SCSI2_READING, DSM_RESERVATION_VERIFY);
	case RELEASE_6:
	case RELEASE_10:
		return has_unsupported_bits(cdb) ? refuse(scsi2, SCSI_KEY_ILLEGAL_REQUEST, 0x24)
						 : on_release(scsi2, view);
	case SCSI_PERSISTENT_RESERVE_IN:
	case SCSI_PERSISTENT_RESERVE_OUT:
		return respond(scsi2, SCSI_RESERVATION_CONFLICT);
	default:
		return DSM_SCSI2_PASS;
	}
}

enum dsm_scsi2_action dsm_scsi2_reset(struct dsm_scsi2 *scsi2)
{
	if (scsi2->phase != DSM_SCSI2_IDLE)
		return DSM_SCSI2_BUSY;
	scsi2->resetting = true;
	return start_request(scsi2, DSM_SCSI2_READING, DSM_RESERVATION_VERIFY);
}
