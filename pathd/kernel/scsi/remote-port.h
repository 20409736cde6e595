/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Remote ports: the sysfs objects that connect a SCSI target to its host and time its outages. A
 * remote port is an iSCSI session that pathd does not own ("session3") or a Fibre Channel remote
 * port ("rport-2:0-1"). @root is prepended to /sys, and is "" except in tests.
 * Source: Linux drivers/scsi/scsi_transport_iscsi.c and scsi_transport_fc.c.
 */
#pragma once

#include "kernel/disks.h"

#define REMOTE_PORT_NAME_SIZE 48

/** Get the name of the remote port above a SCSI target, or "" if its transport has none. */
void remote_port_find(const char *root, const struct disk_port *target,
		      char name[REMOTE_PORT_NAME_SIZE]);

/** Fill in ->driver and the members after it if the remote port is an iSCSI session. */
void remote_port_describe(const char *root, const char *name, struct disk_target *target);

void remote_port_read_status(const char *root, const char *name, struct disk_port_status *out);

/**
 * remote_port_set_timeouts - write the timeouts of a remote port, or restore its original ones.
 * @run_dir: the original values are saved in RUN_DIR/timeouts/NAME, so that a later daemon can
 *   restore them
 *
 * Returns 0 or a negative errno. The kernel returns -EBUSY while the port has failed. May block.
 */
int remote_port_set_timeouts(const char *root, const char *run_dir, const char *name,
			     const struct disk_port_timeouts *wanted);
