/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "scsi2.h"

#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"

#include "pathd/reservation-key.h"

#include "lib/cluster-lun.h"

enum { RESERVE_6 = 0x16, RELEASE_6 = 0x17, RESERVE_10 = 0x56, RELEASE_10 = 0x57 };

#define UNSUPPORTED_BITS_6 0x1f /* third party, its ID, extent; the other bits are the SCSI-2 LUN */
#define UNSUPPORTED_BITS_10 0x13 /* third party, long ID, extent */

static bool is_held_by(const struct lun *lun, enum reservation_key_owner owner)
{
	return lun->reservation.type == SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS &&
	       reservation_key_owner(lun->reservation.key, lun->operation->own_key) == owner;
}

/* Each registered node has access, so a node that has not got the reservation unregisters. */
static int reserve(struct lun *lun)
{
	struct fault *fault = lun->operation->fault;
	struct fault failure = { 0 };

	if (lun_read(lun) < 0)
		return fault->code;
	if (lun_is_reserved(lun) && !is_held_by(lun, RESERVATION_KEY_OWN))
		return fault_set(fault, -EBADE, "another host has reserved the LUN");
	if (lun_register(lun, lun->operation->own_key) < 0 || lun_reserve(lun) < 0)
		failure = *fault;
	else if (is_held_by(lun, RESERVATION_KEY_OWN))
		return 0;
	else
		fault_set(&failure, -EBADE, "another host has reserved the LUN");
	if (lun_register(lun, 0) == 0)
		*fault = failure;
	return fault->code;
}

static int release(struct lun *lun)
{
	return lun_register(lun, 0);
}

/* A reset ends a SCSI-2 reservation, but not the persistent reservation of another program. */
static int reset(struct lun *lun)
{
	struct fault *fault = lun->operation->fault;

	if (lun_read(lun) < 0)
		return fault->code;
	if ((is_held_by(lun, RESERVATION_KEY_OWN) || is_held_by(lun, RESERVATION_KEY_PEER)) &&
	    (lun_register(lun, lun->operation->own_key) < 0 ||
	     lun_remove_key(lun, SCSI_PR_CLEAR, 0) < 0))
		return fault->code;
	return lun_reset(lun);
}

static lun_step find_step(const uint8_t *cdb)
{
	if (!cdb)
		return reset;
	if (cdb[0] == RESERVE_6 || cdb[0] == RESERVE_10)
		return reserve;
	return cdb[0] == RELEASE_6 || cdb[0] == RELEASE_10 ? release : NULL;
}

static int translate(const struct cluster_call *call, lun_step step, struct fault *fault)
{
	cleanup(operation_free) struct operation operation = { 0 };

	if (operation_start(&operation, call, fault) < 0)
		return fault->code;
	for_each_lun(lun, &operation) {
		lun->map.type = SCSI_PR_EXCLUSIVE_ACCESS_REGISTRANTS;
		lun->map.aptpl = CLUSTER_APTPL_OFF; /* a power loss ends a SCSI-2 reservation */
	}
	if (operation_run(&operation, step) == 0)
		return SCSI2_GOOD;
	/* -ENOKEY: another node's reset has removed the key during the RESERVE. */
	return fault->code == -EBADE || fault->code == -ENOKEY ? SCSI2_CONFLICT : fault->code;
}

int scsi2_execute(const struct cluster_call *call, const uint8_t *cdb, struct fault *fault)
{
	const lun_step step = find_step(cdb);
	struct cluster_node node = { 0 };
	struct cluster_map map = { 0 };

	if (!step)
		return SCSI2_NOT_TRANSLATED;
	if (cluster_daemon_list(call->socket, call->maps[0], call->timeout_ms, &node, fault) < 0)
		return fault->code == -ENOENT ? SCSI2_NOT_TRANSLATED : fault->code;
	if (node.map_count > 0)
		map = node.maps[0];
	free(node.maps);
	if (cdb && map.state != DSM_DISK_OFF)
		return fault_set(fault, -EINVAL,
				 "cannot send RESERVE or RELEASE to map %s: it is a cluster disk",
				 map.name);
	if (map.mode != CLUSTER_MODE_SCSI2)
		return SCSI2_NOT_TRANSLATED;
	if (cdb && cdb[1] & (cdb[0] >= RESERVE_10 ? UNSUPPORTED_BITS_10 : UNSUPPORTED_BITS_6))
		return SCSI2_INVALID_FIELD;
	return translate(call, step, fault);
}
