/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SCSI disks of the kernel: which there are (udev and sysfs), commands of our own to them (sg,
 * asynchronous), scanning for single LUNs, rescanning a size, ending a device.
 *
 * Threads: called from the loop, never blocks; what can block (writes to sysfs) runs in a thread of
 * its own; callbacks come in the loop, never from inside a call.
 */
#pragma once

#include <sys/types.h>

#include "pathd/plane.h"

struct disks;

#define DISK_IDENTITY_SIZE 264
#define DISK_MARK_SIZE 40

/** A SCSI target port as the kernel numbers it; iSCSI: channel and target are 0. */
struct disk_port {
	uint32_t host;
	uint32_t channel;
	uint32_t target;
};

enum disk_state {
	DISK_RUNNING,
	DISK_BLOCKED, /* its session is away, I/O waits in the kernel */
	DISK_OFFLINE, /* offline, transport-offline: I/O fails */
};

struct disk {
	struct disk_port port;
	uint64_t lun;           /* as struct plane_command has it */
	dev_t device;           /* of its block device; 0: it has none (yet) */
	uint64_t sequence;      /* likewise, never used again as that is; 0: the kernel has none */
	char name[32];          /* "sdb"; "" without one */
	uint64_t size_sectors;  /* of 512 bytes */
	enum disk_state state;
};

/** A port of another transport than iSCSI that has disks. */
struct disk_target {
	struct disk_port port;
	char transport[16]; /* "fc", "sas", "virtio", "scsi_debug", "ata", "usb", "scsi" */
	char name[64];      /* stable where there is one: a WWPN, a SAS address; else HOST:CHANNEL:TARGET */
};

struct disks_events {
	/** A block device came, or its size or state changed. */
	void (*changed)(void *owner, const struct disk *disk);
	void (*removed)(void *owner, const struct disk *disk);
	/** SDEV_UA_… of a uevent: a unit attention that the kernel met. */
	void (*attention)(void *owner, const struct disk *disk, uint8_t asc, uint8_t ascq);
	/** Disks came to, or all went from, a port of another transport. */
	void (*target)(void *owner, const struct disk_target *target);
	/** The set of LUNs behind a port changed. */
	void (*luns)(void *owner, const struct disk_port *port);
	/**
	 * A command of ours has had no answer for @waited_ms, which is longer than disks_timeouts() allows;
	 * again each second. Is it at the target at all?
	 */
	void (*overdue)(void *owner, const struct disk_port *port, uint32_t waited_ms);
};

/** disks_open - may block (reads sysfs). Other transports are told only with @all_transports. */
int disks_open(struct sd_event *event, const char *run_dir, bool all_transports,
	       const struct disks_events *events, void *owner, struct disks **out,
	       struct fault *fault);
void disks_close(struct disks *disks);

/** Fewer disks can be read at a time than wished for: @fault says why, and what to do. */
bool disks_lack_reads(const struct disks *disks, struct fault *fault);

/**
 * As plane_ops.execute; the unit's device is made by a scan of this one LUN when there is none.
 * Outcome NOT_SENT: there is no such unit. REPORT LUNS where LUN 0 is none: the port is scanned.
 */
void disks_execute(struct disks *disks, const struct disk_port *port,
		   struct plane_command *command);

/** False: no device. */
bool disks_find(const struct disks *disks, const struct disk_port *port, uint64_t lun,
		struct disk *out);
/** Is there anything of it, also when its end was asked for? */
bool disks_have(const struct disks *disks, const struct disk_port *port, uint64_t lun);
bool disks_by_device(const struct disks *disks, dev_t device, struct disk *out);
/**
 * What the kernel takes the unit for, which read VPD page 83h by itself when it met it, in the form
 * of udev's ID_SERIAL: "36001405…". False: nothing, or of a form that cannot be compared.
 */
bool disks_identity(const struct disks *disks, const struct disk_port *port, uint64_t lun,
		    char text[DISK_IDENTITY_SIZE]);
/**
 * disks_of_unit - the other disks that show the unit of this one: of all transports, whoever made
 * them, as far as the kernel could read who they are.
 * @counts: false: this one is not asked for
 *
 * Returns how many of them were found; at most @max.
 */
size_t disks_of_unit(const struct disks *disks, dev_t device,
		     bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		     size_t max);
/** The same of all disks that @mark is for: of disks_claim_identity(), and not "". */
size_t disks_of_mark(const struct disks *disks, const char *mark,
		     bool (*counts)(void *owner, dev_t device), void *owner, dev_t *others,
		     size_t max);
/** Disks of a port; how many there are, of which @max are filled. */
size_t disks_luns(const struct disks *disks, const struct disk_port *port, uint64_t *luns,
		  size_t max);
void disks_visit_targets(const struct disks *disks,
			 void (*visit)(void *owner, const struct disk_target *target), void *owner);

/** Let the kernel read the size again; changed() follows if it differs. */
void disks_rescan(struct disks *disks, const struct disk_port *port, uint64_t lun);
/**
 * disks_renew - the kernel shall use none of the requests again that it refuses, or is about to refuse,
 * because the port's session is lost: see scsi/renew.c. It is done some seconds later.
 */
void disks_renew(struct disks *disks, const struct disk_port *port);
/** No map has a disk of the port any more: what they were lent for disks_renew() ends. */
void disks_end_loans(struct disks *disks, const struct disk_port *port);
/** Take offline devices back into service after a login. */
void disks_revive(struct disks *disks, const struct disk_port *port);
/**
 * How long the kernel waits for a command of a map (device/timeout), and for its error handling
 * before it ends that by a reset of the host (eh_deadline), seconds, 1 .. 600: of all disks of the
 * port, and of those that come.
 */
void disks_timeouts(struct disks *disks, const struct disk_port *port, uint32_t command_s,
		    uint32_t recover_s);
/**
 * One command at a time goes to a device (queue_depth), or where that is so: @depth, or as many as
 * its host takes.
 * @lun: NULL: to each of the port
 */
void disks_depth(struct disks *disks, const struct disk_port *port, const uint64_t *lun,
		 uint32_t depth);
/**
 * disks_check_free - has nobody the disk for himself alone, as a mount in whatever namespace does?
 * @since_ms: of the loop's clock, not 0; what was found before does not count
 *
 * Returns 0, -EBUSY, or -EAGAIN: not known yet. After an error the kernel is asked anew: call again.
 */
int disks_check_free(struct disks *disks, dev_t device, uint64_t since_ms);
/** True if the disk exists, is not being removed, and is not a path of any multipath map. */
bool disks_is_plain(const struct disks *disks, dev_t device);
/**
 * disks_has_hidden_user - check for a user that appears neither in sysfs nor in the mount table.
 * @probe: allow an O_EXCL open in a worker thread; a later call returns its result
 *
 * True if the last probe found an exclusive user, or if the disk was written to recently.
 */
bool disks_has_hidden_user(struct disks *disks, dev_t device, bool probe);
/** Attribute all writes up to the next disks_has_hidden_user() to a known user, such as a map. */
void disks_ignore_writes(struct disks *disks, dev_t device);
/** End the device; also one that a scan is about to make. */
void disks_forget(struct disks *disks, const struct disk_port *port, uint64_t lun);
/** The same, unless somebody uses it. */
void disks_forget_unused(struct disks *disks, const struct disk_port *port, uint64_t lun);
/**
 * Disks of this port are pathd's (or no more): udev's rules then keep everybody else away from
 * them. Say so before the first scan of the port.
 */
void disks_claim(struct disks *disks, const struct disk_port *port, bool claimed);
/** The same for one disk of a port whose others are not; it ends with the device. */
void disks_claim_unit(struct disks *disks, const struct disk_port *port, uint64_t lun,
		      bool claimed);
/** One disk of a port that is claimed is not (or is again); it ends with the device. */
void disks_except_unit(struct disks *disks, const struct disk_port *port, uint64_t lun, bool excepted);
/**
 * disks_claim_identity - whatever disk shows this one's unit is pathd's, also one that comes later:
 * udev's rules know it by its identity.
 * @mark: what disks_release_identity() must be given; "" when the unit cannot be marked, because
 *	others may have the same identity
 */
void disks_claim_identity(struct disks *disks, dev_t device, char mark[DISK_MARK_SIZE]);
/** The same in two steps, for a unit whose disks may not be there. False: it cannot be marked. */
bool disks_find_mark(const char *identity, char mark[DISK_MARK_SIZE]);
bool disks_claim_mark(struct disks *disks, const char *mark);
void disks_release_identity(struct disks *disks, const char *mark);
/** Let udev's rules see the disk again. */
void disks_show_again(struct disks *disks, dev_t device);
