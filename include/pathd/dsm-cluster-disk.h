/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * A cluster disk is a LUN whose caller's key (dsm-caller-key.h) is this node's key. It adds two rules:
 * only a path with that key handles I/O, and a node that loses the key on any cluster disk fails the
 * I/O of all of them until it reboots. Joins and fences are requests like those of any other caller.
 */
#pragma once

#include "pathd/dsm-caller-key.h"

#define DSM_DISK_REBOOT_REASON \
	"this node must reboot: it was fenced during this boot, or an array has lost its key"

enum dsm_disk_state {
	DSM_DISK_OFF,          /* not a cluster disk */
	DSM_DISK_UNREGISTERED, /* it has no key, and needs a join or an unfence */
	DSM_DISK_JOINED,
	DSM_DISK_FENCED, /* this node must reboot */
};

/** Starts zeroed. The keys and the reservation are those of the last response. */
struct dsm_disk {
	bool had_key; /* during this boot; the caller keeps it across restarts, and may clear it */
	bool keys_are_current, reservation_is_current; /* this node has changed nothing since */
	struct scsi_pr_keys keys;
	uint8_t key_data[SCSI_PR_IN_MAX];
	struct scsi_pr_reservation reservation;
	bool has_capabilities;
	uint32_t capabilities_generation; /* ->keys.generation when they were read */
	struct scsi_pr_capabilities capabilities;
};

/** Returns whether to read the capabilities. Each REGISTER of any host can change their APTPL bit. */
static inline bool dsm_disk_needs_capabilities(const struct dsm_disk *disk)
{
	return !disk->has_capabilities || (disk->capabilities.aptpl_capable &&
					   disk->capabilities_generation != disk->keys.generation);
}

/** Returns the name of @state in the API. Static storage. */
const char *dsm_disk_state_name(enum dsm_disk_state state);

/** dsm_disk_on_response - note the response @event to any client's @request, at DSM_CALLER_DO_SAVE. */
void dsm_disk_on_response(struct dsm_disk *disk, const struct dsm_caller_request *request,
			  const struct dsm_caller_event *event);

/**
 * dsm_disk_update - return the state after an event of @caller. Never returns DSM_DISK_OFF.
 * @key: this node's key, or 0
 * @must_reboot: any cluster disk has been in DSM_DISK_FENCED during this boot
 *
 * A path handles I/O only in DSM_DISK_JOINED, and only if dsm_caller_has_key() is true for it.
 */
enum dsm_disk_state dsm_disk_update(struct dsm_disk *disk, const struct dsm_caller *caller,
				    uint64_t key, bool must_reboot);
