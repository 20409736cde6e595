/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "pathd/dsm-cluster-disk.h"

#include <string.h>

const char *dsm_disk_state_name(enum dsm_disk_state state)
{
	static const char *const names[] = {
		[DSM_DISK_OFF] = "off",
		[DSM_DISK_UNREGISTERED] = "unregistered",
		[DSM_DISK_JOINED] = "joined",
		[DSM_DISK_FENCED] = "fenced",
	};

	return names[state];
}

/* A client may have asked for only a part of the data, which then replaces nothing. */
static void on_data(struct dsm_disk *disk, enum scsi_pr_in action, const uint8_t *data,
		    size_t length)
{
	struct scsi_pr_reservation reservation;
	struct scsi_pr_keys keys;

	if (action == SCSI_PR_READ_KEYS && scsi_pr_keys_decode(data, length, &keys) == 0) {
		memcpy(disk->key_data, data, length);
		disk->keys = keys;
		disk->keys_are_current = true;
	} else if (action == SCSI_PR_READ_RESERVATION &&
		   scsi_pr_reservation_decode(data, length, &reservation) == 0) {
		disk->reservation = reservation;
		disk->reservation_is_current = true;
	} else if (action == SCSI_PR_REPORT_CAPABILITIES) {
		if (scsi_pr_capabilities_decode(data, length, &disk->capabilities) < 0)
			disk->capabilities = (struct scsi_pr_capabilities){ 0 };
		disk->has_capabilities = true;
		disk->capabilities_generation = disk->keys.generation;
	}
}

void dsm_disk_on_response(struct dsm_disk *disk, const struct dsm_caller_request *request,
			  const struct dsm_caller_event *event)
{
	const struct dsm_outcome *outcome = &event->outcome;
	const bool is_delivered = outcome->transport == DSM_TRANSPORT_DELIVERED;
	const bool is_rejected = is_delivered && outcome->status == SCSI_CHECK_CONDITION &&
				 outcome->sense.key == SCSI_KEY_ILLEGAL_REQUEST;

	if (request->kind != DSM_CALLER_IN)
		disk->keys_are_current = disk->reservation_is_current = false;
	else if (is_rejected && request->action == SCSI_PR_REPORT_CAPABILITIES)
		disk->has_capabilities = true;
	else if (is_delivered && outcome->status == SCSI_GOOD &&
		 request->allocation_bytes == SCSI_PR_IN_MAX)
		on_data(disk, request->action, event->data, event->data_length);
}

/* The LUN may list the key only because a REGISTER of unknown outcome has followed a fence. */
static bool has_declined_key(const struct dsm_caller *caller)
{
	for (size_t i = 0; i < caller->path_count; i++) {
		const struct dsm_caller_path *path = &caller->paths[i];

		if (dsm_caller_allows_io(caller, path->id, path->login) &&
		    !dsm_caller_has_key(caller, path->id, path->login))
			return true;
	}
	return false;
}

enum dsm_disk_state dsm_disk_update(struct dsm_disk *disk, const struct dsm_caller *caller,
				    uint64_t key, bool must_reboot)
{
	const bool has_key = key != 0 && caller->record.key == key && !has_declined_key(caller);

	if (must_reboot || (disk->had_key && !has_key))
		return DSM_DISK_FENCED;
	if (!has_key)
		return DSM_DISK_UNREGISTERED;
	for (size_t i = 0; i < caller->path_count; i++)
		disk->had_key |= dsm_caller_has_key(caller, caller->paths[i].id,
						    caller->paths[i].login);
	return DSM_DISK_JOINED;
}
