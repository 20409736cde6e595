/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "disks-private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "uevent.h"

#define UDEV_WAIT_US 2000000 /* our own limit; udev is faster except in an event storm */

static void tell_changed(struct disks *disks, const struct unit *unit)
{
	const struct disk disk = unit->disk;

	if (!disks->opening && disk.device != 0)
		disks->events->changed(disks->owner, &disk);
}

void disks_later(struct disks *disks)
{
	sd_event_source_set_enabled(disks->later, SD_EVENT_ONESHOT);
}

/*
 * Schedule the luns() callback. @expected means that pathd caused the change, so for an iSCSI port
 * the requester already knows about it.
 */
static void note_luns(struct disks *disks, struct port *port, bool expected)
{
	if (port->iscsi && expected)
		return;
	port->luns_changed = true;
	disks_later(disks);
}

void units_tell_later(struct disks *disks)
{
	struct port *port;
	bool again;

	/* A callback may change the list of ports, so restart the iteration after each one. */
	do {
		again = false;
		list_for_each(port, &disks->table.ports, node) {
			const struct disk_port address = port->address;

			if (!port->luns_changed)
				continue;
			port->luns_changed = false;
			target_tell(disks, port);
			disks->events->luns(disks->owner, &address);
			again = true;
			break;
		}
	} while (again);
}

struct port *units_port(struct disks *disks, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(&disks->table, address);
	char driver[32];

	if (!port || port->gone) {
		if (!sysfs_host_driver(address->host, driver, sizeof(driver)))
			return NULL;
		port = disk_table_port(&disks->table, address);
		if (!port)
			return NULL;
		port->disks = disks;
		port->gone = false;
		port->iscsi = strcmp(driver, "iscsi_tcp") == 0;
		port->ours = port->iscsi || disks->all_transports;
	}
	return port->ours ? port : NULL;
}

void units_end_ports(struct disks *disks)
{
	struct port *port, *after;

	list_for_each_safe(port, after, &disks->table.ports, node)
		if (port->gone && port->unit_count == 0 && list_empty(&port->scans) &&
		    !port->luns_changed && crew_lane_idle(disks->crew, &port->send) &&
		    crew_lane_idle(disks->crew, &port->work) && crew_lane_idle(disks->crew, &port->open))
			disk_table_remove_port(port);
}

static struct unit *add_unit(struct disks *disks, const struct disk_address *address, bool is_disk)
{
	struct port *port = units_port(disks, &address->port);
	struct unit *unit = port ? disk_table_add(&disks->table, port, address->lun) : NULL;

	if (!unit)
		return NULL;
	unit->is_disk = is_disk;
	note_luns(disks, port, scan_expects(port, address->lun));
	return unit;
}

/* Handle the removal of the device's block device. */
static void drop_block(struct disks *disks, struct unit *unit)
{
	const struct disk disk = unit->disk;

	unit->settle = sd_event_source_disable_unref(unit->settle);
	unit->block = 0;
	if (disk.device == 0)
		return;
	disk_table_set_device(&disks->table, unit, 0);
	unit->disk.name[0] = '\0';
	unit->disk.size_sectors = 0;
	if (!disks->opening)
		disks->events->removed(disks->owner, &disk);
}

void units_remove(struct disks *disks, struct unit *unit)
{
	struct port *port = unit->port;
	const bool expected = unit->ending;
	struct sg_channel *channel;

	claims_unit_gone(disks, unit);
	drop_block(disks, unit);
	channel = unit->channel; /* read it only now: the callback may have sent a command */
	disk_table_remove(&disks->table, unit);
	note_luns(disks, port, expected);
	if (channel)
		channel_detach(channel);
}

void units_set_state(struct disks *disks, struct unit *unit, enum disk_state state)
{
	if (unit->disk.state == state)
		return;
	unit->disk.state = state;
	tell_changed(disks, unit);
}

void units_look(struct disks *disks, struct unit *unit)
{
	const struct disk_address address = unit_address(unit);
	const enum disk_state state = sysfs_read_state(&address);
	uint64_t size_sectors = unit->disk.size_sectors;
	uint64_t sequence = unit->disk.sequence;

	/*
	 * The disk may have been removed and added again at the same address, which changes its
	 * diskseq.
	 */
	if (unit->disk.device != 0) {
		size_sectors = sysfs_read_size(unit->disk.name);
		sequence = sysfs_read_sequence(&address, unit->disk.name);
	}
	if (state == unit->disk.state && size_sectors == unit->disk.size_sectors &&
	    sequence == unit->disk.sequence)
		return;
	unit->disk.sequence = sequence;
	unit->disk.state = state;
	unit->disk.size_sectors = size_sectors;
	tell_changed(disks, unit);
}

/* ---- block devices and waiting for udev ---- */

/* Report the block device to the owner; there is no further wait for udev. */
static void settle(struct disks *disks, struct unit *unit, const struct sysfs_device *found)
{
	unit->settle = sd_event_source_disable_unref(unit->settle);
	disk_table_set_device(&disks->table, unit, unit->block);
	memcpy(unit->disk.name, unit->block_name, sizeof(unit->disk.name));
	unit->disk.sequence = found->sequence;
	unit->disk.state = found->state;
	unit->disk.size_sectors = found->size_sectors;
	actions_on_new(disks, unit);
	tell_changed(disks, unit);
	target_tell(disks, unit->port);
}

static void settle_now(struct disks *disks, struct unit *unit)
{
	const struct disk_address address = unit_address(unit);
	const struct sysfs_device found = {
		.state = sysfs_read_state(&address),
		.size_sectors = sysfs_read_size(unit->block_name),
		.sequence = sysfs_read_sequence(&address, unit->block_name),
	};

	settle(disks, unit, &found);
}

static int on_udev_late(sd_event_source *source, uint64_t now, void *userdata)
{
	struct unit *unit = userdata;

	settle_now(unit->port->disks, unit);
	return 0;
}

static bool udev_knows(dev_t device)
{
	char path[64];

	snprintf(path, sizeof(path), "/run/udev/data/b%u:%u", major(device), minor(device));
	return access(path, F_OK) == 0;
}

/* Record the block device. Returns false if it was already recorded. */
static bool set_block(struct disks *disks, struct unit *unit, dev_t device, const char *name)
{
	if (unit->block == device && strcmp(unit->block_name, name) == 0)
		return false;
	drop_block(disks, unit);
	unit->block = device;
	snprintf(unit->block_name, sizeof(unit->block_name), "%s", name);
	return true;
}

/* Start waiting for udev. Returns false if udev is not running or the timer cannot be created. */
static bool await_udev(struct disks *disks, struct unit *unit)
{
	return access("/run/udev/control", F_OK) == 0 &&
	       sd_event_add_time_relative(disks->event, &unit->settle, CLOCK_MONOTONIC,
					  UDEV_WAIT_US, 10000, on_udev_late, unit) >= 0;
}

void units_on_udev(struct disks *disks, const struct disk_address *address)
{
	struct unit *unit = disk_table_find(&disks->table, address);
	struct sysfs_device found;

	if (unit && unit->settle)
		settle_now(disks, unit);
	else if (unit && unit->block != 0)
		units_look(disks, unit);
	else if (sysfs_read_device(address, &found) == 0)
		units_apply(disks, &found, true);
}

void units_apply(struct disks *disks, const struct sysfs_device *found, bool udev_done)
{
	struct unit *unit = disk_table_find(&disks->table, &found->address);

	if (found->block != 0)
		same_unit_add(disks, found->block);
	/* The device that was being deleted and the one that was found are different devices. */
	if (unit && unit->ending) {
		units_remove(disks, unit);
		unit = NULL;
	}
	if (!unit)
		unit = add_unit(disks, &found->address, found->is_disk);
	if (!unit)
		return;
	unit->has_sg = found->has_sg;
	unit->sg_minor = found->sg_minor;
	if (found->block == 0) {
		drop_block(disks, unit);
		units_set_state(disks, unit, found->state);
		return;
	}
	if (!set_block(disks, unit, found->block, found->name)) {
		if (!unit->settle)
			units_look(disks, unit);
	} else if (udev_done || udev_knows(found->block) || !await_udev(disks, unit)) {
		settle(disks, unit, found);
	}
}

/* ---- kernel uevents ---- */

static void on_device_event(struct disks *disks, struct unit *unit,
			    const struct disk_address *address, const struct uevent *uevent)
{
	struct disk disk;
	uint8_t asc, ascq;

	switch (uevent->action) {
	case UEVENT_ADD:
		if (!unit)
			add_unit(disks, address, uevent->is_disk_type);
		break;
	case UEVENT_REMOVE:
		/* If a device exists at this address now, the event is for an earlier one. */
		if (unit && !sysfs_exists(address, "type", ""))
			units_remove(disks, unit);
		break;
	case UEVENT_CHANGE:
		if (!unit || !disk_attention_parse(uevent->attention, &asc, &ascq))
			break;
		disk = unit->disk;
		disks->events->attention(disks->owner, &disk, asc, ascq);
		break;
	case UEVENT_OTHER:
		break;
	}
}

static void on_sg_event(struct unit *unit, const struct uevent *uevent)
{
	if (uevent->action == UEVENT_ADD) {
		unit->has_sg = true;
		unit->sg_minor = minor(uevent->device);
	} else if (uevent->action == UEVENT_REMOVE && minor(uevent->device) == unit->sg_minor) {
		unit->has_sg = false;
	}
}

static void on_block_event(struct disks *disks, struct unit *unit, const struct uevent *uevent)
{
	struct disk_address address;

	switch (uevent->action) {
	case UEVENT_ADD:
		if (set_block(disks, unit, uevent->device, uevent->name) && !await_udev(disks, unit))
			settle_now(disks, unit);
		break;
	case UEVENT_REMOVE:
		address = unit_address(unit);
		if (unit->block == uevent->device && !sysfs_exists(&address, "block/", uevent->name))
			drop_block(disks, unit);
		break;
	case UEVENT_CHANGE:
		if (!unit->settle)
			units_look(disks, unit);
		break;
	case UEVENT_OTHER:
		break;
	}
}

static void on_host_gone(struct disks *disks, const char *name)
{
	unsigned int host;
	struct port *port;

	if (sscanf(name, "host%u", &host) != 1 || sysfs_class_exists("scsi_host", name))
		return;
	list_for_each(port, &disks->table.ports, node)
		if (port->address.host == host)
			port->gone = true;
	disks->host_gone = true;
	disks_later(disks);
}

/* Index every disk by WWID: a disk that pathd does not manage may belong to one of its LUNs. */
static void note_shown(struct disks *disks, const struct uevent *uevent)
{
	if (uevent->subject != UEVENT_DISK || uevent->device == 0)
		return;
	switch (uevent->action) {
	case UEVENT_ADD:
		same_unit_add(disks, uevent->device);
		break;
	case UEVENT_REMOVE:
		same_unit_gone(disks, uevent->device);
		break;
	case UEVENT_CHANGE:
		same_unit_renew(disks, uevent->device);
		break;
	case UEVENT_OTHER:
		break;
	}
}

void units_on_uevent(struct disks *disks, const struct uevent *uevent)
{
	struct disk_address address;
	struct unit *unit;

	note_shown(disks, uevent);
	if (uevent->subject == UEVENT_SCSI_HOST && uevent->action == UEVENT_REMOVE)
		on_host_gone(disks, uevent->name);
	if (!disk_address_in_path(uevent->path, &address))
		return;
	unit = disk_table_find(&disks->table, &address);
	switch (uevent->subject) {
	case UEVENT_SCSI_DEVICE:
		on_device_event(disks, unit, &address, uevent);
		break;
	case UEVENT_SCSI_GENERIC:
		if (unit)
			on_sg_event(unit, uevent);
		break;
	case UEVENT_DISK:
		if (unit)
			on_block_event(disks, unit, uevent);
		break;
	case UEVENT_SCSI_HOST:
	case UEVENT_NOT_OURS:
		break;
	}
}
