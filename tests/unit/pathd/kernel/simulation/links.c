/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The faults of the network, and how the kernel's sessions, their disks and iscsid react to them. */
#include "simulation.h"

#include <sys/sysmacros.h>

#define ISCSID_RETRY_MS 2000

struct link *link_of_disk(dev_t device)
{
	for (size_t i = 0; device != 0 && i < host.link_count; i++) {
		struct link *link = &model.links[i];

		if (link->disks[MAP_LUN].device == device ||
		    link->disks[PLAIN_LUN].device == device)
			return link;
	}
	return NULL;
}

/* ---- disks ---- */

/* Device numbers are not reused, because the map keeps a deleted disk open. */
void link_create_disk(struct link *link)
{
	static unsigned int sequence;

	sequence++;
	link->disks[MAP_LUN] = (struct disk){
		.port.host = link->id,
		.lun = MAP_LUN,
		.device = makedev(8, sequence),
		.sequence = sequence,
		.size_sectors = MAP_SECTORS,
		.state = DISK_RUNNING,
	};
	trace("kernel: session %u has the disk 8:%u", link->id, sequence);
	fake_scsi_on_added(&link->disks[MAP_LUN]);
}

static void delete_disk(struct link *link)
{
	const struct disk disk = link->disks[MAP_LUN];

	trace("kernel: disk 8:%u is deleted", minor(disk.device));
	requests_return(link);
	link->is_deleting = false;
	link->disks[MAP_LUN].device = 0;
	fake_scsi_on_removed(&disk);
}

void links_create(void)
{
	for (uint32_t id = 0; id < host.link_count; id++) {
		struct link *link = &model.links[id];

		*link = (struct link){
			.id = id,
			.recovery_s = PLANE_RECOVERY_TIMEOUT_S,
			.is_verified = true,
		};
		link_create_disk(link);
	}
	if (host.has_plain_disk)
		model.links[0].disks[PLAIN_LUN] =
			(struct disk){ .lun = PLAIN_LUN, .device = makedev(65, 0), .name = "sdq" };
}

/* ---- sessions ---- */

void link_block(struct link *link)
{
	trace("kernel: session %u is blocked for %u s, with %u writes", link->id, link->recovery_s,
	      requests_count_writes(link));
	link->state = LINK_BLOCKED;
	link->is_verified = link->is_unresponsive = link->has_passthrough = false;
	link->peer_holds_until_ms = link->fault_ms + RESEND_MIN_MS +
				    (link->fault == FAULT_RESET ? 0 : NOP_TIMEOUT_MS);
	link->offline_ms = now_ms() + link->recovery_s * UINT64_C(1000);
	link->login_ms = now_ms() + ISCSID_RETRY_MS;
	requests_mark_lost(link);
	if (host.uses_iscsid)
		fake_netlink_on_iscsid_error(link);
}

/* A login reinstates the session, so the target aborts the commands of the old connection. */
void link_log_in(struct link *link)
{
	trace("kernel: session %u is logged in", link->id);
	link->state = LINK_RUNNING;
	link->is_logging_in = false;
	requests_mark_drained(link);
}

void link_begin_fault(struct link *link, enum link_fault fault, uint32_t duration_ms)
{
	static const char *const names[] = {
		[FAULT_RESET] = "is reset",
		[FAULT_SILENCE] = "is silent",
		[FAULT_NO_CARRIER] = "has no carrier",
		[FAULT_HUNG_TARGET] = "has a hung target",
	};

	trace("fault: session %u %s for %u ms", link->id, names[fault], duration_ms);
	link->fault = fault;
	link->fault_ms = now_ms();
	link->repair_ms = now_ms() + duration_ms;
	if (link->state != LINK_RUNNING)
		return;
	link->has_passthrough = pick(0, 3) == 0;
	if (fault == FAULT_RESET) {
		link_block(link);
		fake_netlink_on_reset(link);
	} else if (fault == FAULT_NO_CARRIER) {
		fake_netlink_on_carrier_lost(link);
	}
}

/* pathd learns of a login one tick before the kernel resends the requests. */
static void run_iscsid(struct link *link)
{
	if (link->state == LINK_RUNNING) {
		if (link->fault != FAULT_NONE && now_ms() >= link->fault_ms + NOP_TIMEOUT_MS)
			link_block(link);
	} else if (link->is_logging_in) {
		link_log_in(link);
	} else if (link->fault == FAULT_NONE && now_ms() >= link->login_ms) {
		link->is_logging_in = true;
		fake_netlink_on_iscsid_login(link);
	}
}

void links_tick(void)
{
	for (size_t i = 0; i < host.link_count; i++) {
		struct link *link = &model.links[i];

		if (is_due(&link->repair_ms)) {
			trace("fault: session %u is repaired", link->id);
			link->fault = FAULT_NONE;
			link->has_passthrough = false;
		}
		if (link->is_deleting && !daemon_is_stalled())
			delete_disk(link);
		if (link->state == LINK_BLOCKED && now_ms() >= link->offline_ms) {
			trace("kernel: session %u is offline", link->id);
			rules_on_offline(link);
			link->state = LINK_OFFLINE;
			requests_return(link);
		}
		if (host.uses_iscsid)
			run_iscsid(link);
	}
}
