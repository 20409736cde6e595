/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Verify that two paths reach the same LUN. A target can report any WWID, and a clone has the same
 * data, but a key registered through one path is visible through the other only if both reach the
 * same LUN. So this module registers a temporary probe key, which no node uses, through the new
 * path, searches for it through a known path, and unregisters it. It never creates a reservation.
 *
 * If other nodes have keys on the LUN, nothing is registered. If this node has its own key there,
 * it is enough that READ FULL STATUS through the new path lists that key on the known path's
 * initiator port, because that port logs in to only one target. The key alone would not be enough:
 * it may be left over from a time when this node used the other LUN.
 *
 * A probe key remains registered if the daemon exits or the connection fails too early. The next
 * probe from the same host removes it, or the node's own key replaces it.
 *
 * This check cannot detect a man in the middle that forwards everything except some data to the
 * real LUN. Only mutual CHAP protects against that.
 *
 * Events and actions are those of dsm-probe.h.
 * Source: SPC-4, "Persistent reservations model".
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "pathd/dsm-probe.h"
#include "pathd/dsm-reservation.h"

#define DSM_PROBE_KEY_STALE_MAX 8 /* pathd's limit on stale probe keys removed per run */

struct dsm_probe_key_config {
	uint32_t host;                 /* see reservation_probe_key() */
	uint32_t known_path, new_path; /* IDs of the known and the new path, for ->command */
	uint64_t key;                  /* this node's reservation key; 0: none */
	/*
	 * The iSCSI name of the known path's initiator, without the ISID; "" if the path has no
	 * ISID. With ->isid, it identifies the initiator port in READ FULL STATUS data.
	 */
	char initiator[SCSI_PR_INITIATOR_SIZE];
	uint8_t isid[6]; /* ISID of that port */
};

struct dsm_probe_key {
	struct dsm_probe_key_config config;
	struct dsm_series series;
	struct dsm_attempts attempts; /* retry counters of the current step */
	uint8_t step;                 /* private, like all below except ->command */
	uint8_t searches, removals;
	uint64_t key; /* the probe key */
	uint64_t stale_keys[DSM_PROBE_KEY_STALE_MAX];
	uint8_t stale_key_count, stale_index;
	struct fault result; /* result to return after the probe key is removed; code 0: same LUN */
	struct dsm_reservation_command command; /* send it on ->path_id */
};

/** Initialize @probe. @config is copied. Nothing to free. */
void dsm_probe_key_init(struct dsm_probe_key *probe, const struct dsm_probe_key_config *config);

/**
 * dsm_probe_key_handle - process one event and return the next action.
 * @fault: written only on failure
 *
 * Returns DSM_PROBE_SEND, _SLEEP, _IDLE, DSM_PROBE_DONE if both paths reach the same LUN, or the
 * negative errno in @fault:
 *   -EXDEV       key not visible: a different LUN, or controllers that do not share keys
 *   -EOPNOTSUPP  the LUN lacks persistent reservations, or a required feature of them
 *   -EBUSY       other initiators have registered keys or reserved the LUN
 *   -EAGAIN      this node has a key on the LUN, but not yet on the known path
 *   any other    a command failed on one of the paths: the result is unknown
 */
int dsm_probe_key_handle(struct dsm_probe_key *probe, const struct dsm_probe_event *event,
			 struct fault *fault);
