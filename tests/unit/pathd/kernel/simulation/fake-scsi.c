/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Replaces pathd/kernel/scsi/: the disks of the links, and the timeouts of iscsid's sessions. */
#include "simulation.h"

#define POLL_MS 240 /* about that of scsi/states.c */

static const struct disks_events *events;
static void *plane; /* NULL while no daemon is running */

/* ---- events ---- */

static void poll_states(struct link *link)
{
	static const enum disk_state states[] = {
		[LINK_RUNNING] = DISK_RUNNING,
		[LINK_BLOCKED] = DISK_BLOCKED,
		[LINK_OFFLINE] = DISK_OFFLINE,
	};

	for (size_t lun = 0; lun < LUN_COUNT; lun++) {
		struct disk *disk = &link->disks[lun];

		if (disk->device == 0 || disk->state == states[link->state])
			continue;
		disk->state = states[link->state];
		if (plane)
			events->changed(plane, disk);
	}
}

/* A new daemon reads the current states. */
void fake_scsi_tick(void)
{
	if (!host.uses_iscsid || (plane && now_ms() % POLL_MS >= TICK_MS))
		return;
	for (size_t i = 0; i < host.link_count; i++)
		poll_states(&model.links[i]);
}

void fake_scsi_on_added(const struct disk *disk)
{
	if (plane)
		events->changed(plane, disk);
}

void fake_scsi_on_removed(const struct disk *disk)
{
	if (plane)
		events->removed(plane, disk);
}

int disks_open(sd_event *event, const char *run_dir, bool all_transports,
	       const struct disks_events *disks_events, void *owner, struct disks **out,
	       struct fault *fault)
{
	events = disks_events;
	plane = owner;
	return 0;
}

void disks_close(struct disks *disks)
{
	plane = NULL;
}

/* ---- disks ---- */

const struct disk *disks_next(const struct disks *disks, const struct disk_port *port,
			      const struct disk *previous)
{
	const struct link *link = &model.links[port->host];

	for (uint64_t lun = previous ? previous->lun + 1 : 0; lun < LUN_COUNT; lun++)
		if (link->disks[lun].device != 0)
			return &link->disks[lun];
	return NULL;
}

bool disks_find(const struct disks *disks, const struct disk_port *port, uint64_t lun,
		struct disk *out)
{
	*out = model.links[port->host].disks[lun];
	return out->device != 0;
}

bool disks_by_device(const struct disks *disks, dev_t device, struct disk *out)
{
	const struct link *link = link_of_disk(device);

	if (link)
		*out = link->disks[link->disks[MAP_LUN].device == device ? MAP_LUN : PLAIN_LUN];
	return link != NULL;
}

bool disks_is_plain(const struct disks *disks, dev_t device)
{
	return device == model.links[0].disks[PLAIN_LUN].device;
}

bool disks_has_hidden_user(struct disks *disks, dev_t device, bool probe)
{
	return disks_is_plain(disks, device) && !host.hides_plain_user;
}

bool disks_has_passthrough(const struct disks *disks, dev_t device)
{
	const struct link *link = link_of_disk(device);

	return link && link->has_passthrough;
}

bool disks_keeps_io(const struct disks *disks, dev_t device)
{
	const struct link *link = link_of_disk(device);

	return link && link->state != LINK_OFFLINE;
}

void disks_delete(struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	struct link *link = &model.links[port->host];

	if (lun != MAP_LUN)
		fail("the plain disk was deleted");
	link->is_deleting = link->disks[MAP_LUN].device != 0;
}

/* ---- the sessions of iscsid ---- */

void disks_visit_targets(const struct disks *disks,
			 void (*visit)(void *owner, const struct disk_target *target), void *owner)
{
	for (uint32_t id = 0; host.uses_iscsid && id < host.link_count; id++)
		visit(owner, &(struct disk_target){ .port.host = id, .driver = "tcp" });
}

bool disks_port_status(const struct disks *disks, const struct disk_port *port,
		       struct disk_port_status *out)
{
	const struct link *link = &model.links[port->host];

	*out = (struct disk_port_status){
		.failed = link->state != LINK_RUNNING,
		.has_sid = true,
		.sid = link->id,
		.hold_s = link->recovery_s,
	};
	return true;
}

/* A running timer does not change. */
void disks_port_timeouts(struct disks *disks, const struct disk_port *port,
			 const struct disk_port_timeouts *timeouts)
{
	model.links[port->host].recovery_s = timeouts->fast_io_fail_s ?: PLANE_RECOVERY_TIMEOUT_S;
}
