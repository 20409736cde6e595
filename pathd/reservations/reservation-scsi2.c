/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * With reservation = scsi2, translates SCSI-2 reservation commands to persistent reservation
 * requests.
 */
#include <errno.h>

#include "base/cleanup.h"
#include "pathd/scsi-cdb.h"

#include "reservation.h"

bool reservation_is_scsi2(const struct reservation *reservation)
{
	return !reservation->leaving &&
	       reservation->map->config->reservation == CONFIG_RESERVATION_SCSI2;
}

/*
 * A registered node that does not hold the SCSI-2 reservation is about to unregister, and must not
 * write.
 */
bool reservation_allows_writes(const struct reservation *reservation)
{
	struct dsm_reservation_view view;

	dsm_reservation_view(reservation->pr, &view);
	return !reservation_is_scsi2(reservation) ||
	       view.record->intent != DSM_RESERVATION_REGISTERED || dsm_scsi2_owns(&view);
}

static void send_response(struct reservation_scsi2_state *above)
{
	const struct dsm_scsi2_response *response = &above->scsi2.response;

	scsi_reply(response->status, response->key, response->asc, take(above->done), above->owner);
}

static void execute_action(struct reservation *reservation, enum dsm_scsi2_action action)
{
	struct dsm_reservation_event event = {
		.kind = DSM_RESERVATION_REQUEST,
		.request = &reservation->translation.scsi2.request,
	};
	struct dsm_reservation_view view;

	if (action == DSM_SCSI2_REQUEST &&
	    (reservation->lun->dsm.busy || dsm_reservation_has_request(reservation->pr))) {
		dsm_reservation_view(reservation->pr, &view);
		action = dsm_scsi2_request_done(&reservation->translation.scsi2, -EALREADY, &view);
	}
	if (action == DSM_SCSI2_REQUEST)
		reservation_feed(reservation, &event);
	else
		send_response(&reservation->translation);
}

void reservation_on_translated(struct reservation *reservation)
{
	struct dsm_reservation_view view;
	const char *text;
	const int result = dsm_reservation_result(reservation->pr, &text);

	if (!reservation->translation.done)
		return;
	dsm_reservation_view(reservation->pr, &view);
	execute_action(reservation,
		       dsm_scsi2_request_done(&reservation->translation.scsi2, result, &view));
}

bool reservation_translate(struct reservation *reservation,
			   const struct manager_scsi_command *command, manager_scsi_fn done,
			   void *owner)
{
	struct reservation_scsi2_state *above = &reservation->translation;
	struct dsm_reservation_view view;
	enum dsm_scsi2_action action;

	if (!reservation_is_scsi2(reservation))
		return false;
	dsm_reservation_view(reservation->pr, &view);
	action = command->reset ? dsm_scsi2_reset(&above->scsi2)
				: dsm_scsi2_command(&above->scsi2, command->cdb, &view);
	if (action == DSM_SCSI2_PASS)
		return false;
	if (action == DSM_SCSI2_BUSY) {
		scsi_reply(SCSI_BUSY, 0, 0, done, owner);
		return true;
	}
	above->done = done;
	above->owner = owner;
	execute_action(reservation, action);
	return true;
}

void reservation_abort_scsi2(struct reservation *reservation)
{
	const struct fault fault = { .code = -ENOENT, .text = "the map was removed" };
	const manager_scsi_fn done = take(reservation->translation.done);

	if (done && !reservation->map->manager->life.closing)
		done(reservation->translation.owner, NULL, &fault);
}
