/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Inside the SCSI disks: who does what. listen.c hears of devices, units.c keeps the table and
 * tells, calls.c takes commands, channel.c moves them through sg (sg-send.c in a thread), trial.c
 * moves reads through the block device, reset.c resets units, scan.c makes devices, states.c looks at states, actions.c
 * writes to sysfs, renew.c has requests made anew, claims.c marks what is ours, held.c asks who else has a disk, targets.c names
 * ports of other transports. All of it in the loop thread but for run() of jobs.
 */
#pragma once

#include <systemd/sd-event.h>

#include "state/hash.h"

#include "crew.h"
#include "sg-command.h"
#include "sysfs.h"
#include "table.h"

struct listen;
struct trials;
struct uevent;

#define DISKS_CHANNELS_MAX 256 /* open sg descriptors; each costs the kernel a buffer of 32 KiB */

struct disks {
	struct sd_event *event;
	const struct disks_events *events;
	void *owner;
	bool all_transports;
	bool opening; /* nothing is told yet */
	char run_dir[128];

	struct disk_table table;
	struct crew *crew;
	struct listen *listen;
	struct trials *trials;

	struct crew *renewers;
	struct list renewals;     /* struct renewal: wait for their session's turn */
	struct disk_port renewed; /* whose disks are at it */
	unsigned int renewing;    /* so many of them */

	struct list refused;  /* struct disk_call: to be answered NOT_SENT */
	struct plane_command *starved; /* there was no memory for a call */
	struct list channels; /* struct sg_channel, the longest unused first */
	struct list parked;   /* struct sg_channel that wait for a descriptor */
	struct list resets;   /* struct disk_call: a thread is at it */
	size_t open_channels;
	uint32_t lists; /* REPORT LUNS so far */

	sd_event_source *later; /* answers and events that are due after the call */
	sd_event_source *tidy;  /* closes channels that are not used */
	sd_event_source *look;  /* states */
	sd_event_source *claim; /* marks units, */
	uint64_t claim_by_ms;   /* no later than this */
	struct hash shown;           /* all disks, by what unit they show; */
	struct hash shown_by_device; /* see same-unit.c */
	unsigned int looks;
	bool host_gone; /* ports and claims are to be looked through */
};

/* ---- units.c ---- */

/** Bring the table to what sysfs says of one device. @udev_done: do not wait for udev. */
void units_apply(struct disks *disks, const struct sysfs_device *found, bool udev_done);
void units_on_uevent(struct disks *disks, const struct uevent *uevent);
/** udev has worked on the block device below this address. */
void units_on_udev(struct disks *disks, const struct disk_address *address);
void units_remove(struct disks *disks, struct unit *unit);
void units_set_state(struct disks *disks, struct unit *unit, enum disk_state state);
/** Size and state are read again. */
void units_look(struct disks *disks, struct unit *unit);
/** The port, made when it is new; NULL: not ours, or no memory. */
struct port *units_port(struct disks *disks, const struct disk_port *address);
/** Something is to be told, or answered, when the present call is over. */
void disks_later(struct disks *disks);
void units_tell_later(struct disks *disks);
/** Ports of hosts that are gone, unless something still refers to them. */
void units_end_ports(struct disks *disks);

/* ---- calls.c ---- */

enum call_stage {
	CALL_WAITING, /* in a list; nothing was sent */
	CALL_SENDING, /* a job has it */
	CALL_SENT,    /* the kernel has it */
};

/** A command on its way. It outlives its plane_command while the kernel holds it. */
struct disk_call {
	struct list node;
	struct disks *disks;
	struct plane_command *command; /* NULL: answered already, by its deadline */
	struct sg_channel *channel;    /* SENDING or SENT through sg */
	enum call_stage stage;
	struct plane_command copy;     /* what the kernel is given; ->data is ours */
	sd_event_source *deadline;     /* of who asked; then of the port's commands */
	uint64_t begun_us;
	struct disk_port port;
	struct sg_io_hdr header;
	uint8_t sense[SG_SENSE_MAX];
	bool unproven; /* a read that had failed on its way through the block device */
	uint32_t list; /* REPORT LUNS: its number, see unit->declined; else 0 */
	bool answered; /* SENDING: the answer was faster than the job's end */
	int error;     /* of sending; 0 or a negative errno */
};

/** Answers and frees. The answer may lead to further calls of ours. */
void disk_call_finish(struct disk_call *call, const struct plane_result *result);
void disk_call_end(struct disk_call *call, enum plane_outcome outcome);
/** Answered NOT_SENT when the present call is over. */
void disk_call_refuse(struct disk_call *call);
/** CALL_WAITING: the time that it has waited for others does not count. */
void disk_call_begin_anew(struct disk_call *call);
void disk_call_free(struct disk_call *call);
void disk_calls_answer_refused(struct disks *disks);
void disk_calls_answer_starved(struct disks *disks);
bool disk_call_is_report_luns(const struct disk_call *call);

/* ---- channel.c ---- */

/** The call's unit is there and has sg: send it. */
void channel_send(struct disks *disks, struct unit *unit, struct disk_call *call);
/** The call's deadline has passed while the kernel, or a job, has it. */
void channel_abandon(struct disk_call *call);
/** The unit is gone. */
void channel_detach(struct sg_channel *channel);
void channels_close(struct disks *disks);

/* ---- held.c ---- */

/** Mounted, below device-mapper, or opened by somebody for himself alone. In a thread: may wait for the disk. */
bool held_now(const struct disk_address *address);
/** Start held_now() in a worker thread, unless it is running. The result goes to unit->held. */
void held_probe(struct disks *disks, struct unit *unit);

/* ---- trial.c ---- */

int trials_open(struct disks *disks, struct fault *fault);
/** Does not wait for reads that hang. */
void trials_close(struct disks *disks);
/** A READ, and there is a block device to read from. */
bool trial_wanted(const struct unit *unit, const struct disk_call *call);
void trial_send(struct disks *disks, struct unit *unit, struct disk_call *call);

/* ---- reset.c ---- */

/** The call's unit is there and has sg: reset it. */
void reset_send(struct disks *disks, struct unit *unit, struct disk_call *call);
/** Does not wait for resets that hang. */
void resets_close(struct disks *disks);

/* ---- scan.c ---- */

/** The call's unit is not there: look for it. */
void scan_for(struct disks *disks, struct port *port, struct disk_call *call);
/** If a scan of this LUN is on its way, the device that it makes ends at once. */
void scan_forget(struct port *port, uint64_t lun);
/** Such a one has not ended yet. */
bool scan_is_forgotten(const struct port *port, uint64_t lun);
/** A scan of ours is looking for this LUN. */
bool scan_expects(const struct port *port, uint64_t lun);
void scans_close(struct disks *disks);

/* ---- actions.c ---- */

/** A disk has come: what its port's disks are set to holds for it, too. */
void actions_on_new(struct disks *disks, struct unit *unit);

/* ---- renew.c ---- */

int renewals_open(struct disks *disks, struct fault *fault);
/** What has not begun stays as it is: the next daemon does it anew. */
void renewals_close(struct disks *disks);

/* ---- states.c ---- */

int states_open(struct disks *disks, struct fault *fault);
void states_close(struct disks *disks);
/** Read the states of all units of the port, soon. */
void states_sweep(struct disks *disks, struct port *port);

/* ---- targets.c ---- */

void target_describe(const struct port *port, struct disk_target *out);
/** Has it disks? Told when that changed. */
void target_tell(struct disks *disks, struct port *port);

/* ---- claims.c ---- */

void claims_open(const char *run_dir);
/** Ends marks whose session or host is gone. */
void claims_end_stale(const char *run_dir);
/** Marks what is to be marked still. */
void claims_close(struct disks *disks);
/** Its address may be another device's soon. */
void claims_unit_gone(const struct disks *disks, const struct unit *unit);

/* ---- same-unit.c ---- */

/** A disk is there, of whatever port. */
void same_unit_add(struct disks *disks, dev_t device);
/** It may show another unit now. */
void same_unit_renew(struct disks *disks, dev_t device);
void same_unit_gone(struct disks *disks, dev_t device);
void same_unit_free(struct disks *disks);

/* ---- listen.c ---- */

int disks_listen_open(struct disks *disks, struct fault *fault);
void disks_listen_close(struct disks *disks);
