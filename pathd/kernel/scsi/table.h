/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The kernel's SCSI devices, as the loop knows them: units by address and by block device, in
 * lists below their ports. No I/O; loop thread only.
 */
#pragma once

#include "base/list.h"

#include "address.h"
#include "crew.h"
#include "usage.h"

struct disks;
struct sd_event_source;
struct sg_channel;

/** A SCSI target port. It stays while it has units, or commands that wait for some. */
struct port {
	struct disks *disks;
	struct disk_port address;
	struct list node; /* in table->ports */
	struct list units;
	size_t unit_count;
	bool iscsi;  /* iscsi_tcp: a session of the network side */
	bool ours;   /* its units are told */
	bool gone;   /* with its host */
	uint32_t command_s; /* see disks_timeouts(); 0: the kernel's own */
	uint32_t recover_s;
	bool target_told;  /* as one that has disks */
	bool luns_changed; /* to be told */
	struct crew_lane send; /* commands to sg */
	struct crew_lane work; /* scans, deletions, writes to sysfs */
	struct crew_lane open; /* opens that tell who has a disk */
	struct list scans;     /* struct scan: LUNs that are looked for */
	size_t sweep_left;     /* units whose state is to be read: see states.c */
	bool sweep_again;      /* states changed since the last sweep began */
};

/** A SCSI device. */
struct unit {
	struct disk disk; /* what is told; ->device is 0 until udev is done with it */
	struct port *port;
	struct list node;       /* in port->units */
	struct list in_address; /* hash chains */
	struct list in_device;
	bool is_disk; /* peripheral device type 0 */
	bool has_sg;
	unsigned int sg_minor;
	bool ending;   /* its deletion was asked for */
	bool proving;  /* a READ of ours is with its block device */
	bool renewing; /* its requests are made anew, */
	bool renew_again; /* and must be once more after that */
	bool lent;     /* it had no scheduler, and has one while it is below a map */
	uint32_t declined; /* ->list of the last REPORT LUNS that it refused, being gone itself */
	bool claiming; /* to be marked soon, see claims.c */
	bool opening;  /* to learn whether it is held, see held.c; */
	bool held;     /* as it was found */
	uint64_t held_ms; /* when that was asked; 0: never */
	struct disk_usage usage;
	/* What the kernel has; told in ->disk when udev is done. */
	dev_t block;
	char block_name[32];
	struct sd_event_source *settle; /* while udev is waited for */
	struct sg_channel *channel;     /* NULL: no command since long */
};

struct disk_table {
	struct list ports;
	struct list *addresses; /* hash buckets */
	struct list *devices;
	size_t buckets; /* a power of two */
	size_t count;
};

/** Returns 0 or -ENOMEM. */
int disk_table_open(struct disk_table *table);
/** The units were removed by the caller. */
void disk_table_close(struct disk_table *table);

struct port *disk_table_find_port(const struct disk_table *table, const struct disk_port *address);
/** Finds or makes. NULL: no memory. */
struct port *disk_table_port(struct disk_table *table, const struct disk_port *address);
/** Nothing refers to it any more. */
void disk_table_remove_port(struct port *port);

struct unit *disk_table_find(const struct disk_table *table, const struct disk_address *address);
struct unit *disk_table_find_device(const struct disk_table *table, dev_t device);
/** A new unit; NULL: no memory. Its port exists. */
struct unit *disk_table_add(struct disk_table *table, struct port *port, uint64_t lun);
/** The block device that is told; 0 for none. */
void disk_table_set_device(struct disk_table *table, struct unit *unit, dev_t device);
/** Takes it out and frees it. */
void disk_table_remove(struct disk_table *table, struct unit *unit);

bool port_equal(const struct disk_port *a, const struct disk_port *b);
struct disk_address unit_address(const struct unit *unit);
