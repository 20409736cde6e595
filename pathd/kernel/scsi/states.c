/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Poll the states of SCSI devices, because the kernel sends no event when one goes offline. To keep
 * the cost independent of the number of devices, each poll reads one device per port, round-robin.
 * Only if its state has changed, a sweep reads all devices of that port, spread over several event
 * loop iterations. The state is also updated whenever a command is sent or refused, and after a
 * rescan.
 *
 * Running iSCSI disks are not polled. Their session, their map or their next check reports a failure.
 */
#include <string.h>

#include "util/shortage.h"
#include "util/time-slice.h"

#include "disks-private.h"

#define POLL_US 250000 /* our own limit: stop using an offline host within 1 s */
#define SWEEP_US 1000  /* delay between the batches of a sweep */
/* Minimum batch size, because the time slice ends too early on a busy host. */
#define SWEEP_BATCH_MIN 32
/* Poll iSCSI ports only every 8th time, because session events cover most of their failures. */
#define ISCSI_POLL_DIVISOR 8

static void poll_state(struct disks *disks, struct sdev *sdev)
{
	const struct disk_address address = sdev_address(sdev);
	const unsigned int failures = shortage_failures();
	const enum disk_state state = sysfs_read_state(&address);

	if (state == sdev->disk.state || shortage_failures() != failures)
		return;
	sdev->port->sweep_again = true;
	sdev_set_state(disks, sdev, state);
}

/* Return the device that was polled least recently. */
static struct sdev *next_sdev(struct port *port)
{
	struct sdev *sdev = list_first(&port->sdevs, struct sdev, node);

	list_remove(&sdev->node);
	list_append(&port->sdevs, &sdev->node);
	return sdev;
}

/* Continue a sweep. @polled is the number of devices read in this batch; returns the new number. */
static size_t sweep(struct disks *disks, struct port *port, size_t polled)
{
	for (; port->sweep_left > 0 &&
	       (polled < SWEEP_BATCH_MIN || !time_slice_expired(disks->event));
	     port->sweep_left--, polled++)
		if (!list_empty(&port->sdevs))
			poll_state(disks, next_sdev(port));
	return polled;
}

static void sample(struct disks *disks, struct port *port)
{
	if (port->sweep_left > 0 || list_empty(&port->sdevs))
		return;
	port_timeouts_retry(disks, port);
	if (!port->sweep_again && (!port->iscsi || disks->poll_count == 0)) {
		struct sdev *sdev = next_sdev(port);

		if (!port->iscsi || sdev->disk.state != DISK_RUNNING)
			poll_state(disks, sdev);
	}
	if (port->sweep_again)
		port->sweep_left = port->sdev_count;
	port->sweep_again = false;
}

static int on_poll(sd_event_source *source, uint64_t now, void *userdata)
{
	struct disks *disks = userdata;
	size_t polled = 0;
	bool sweeping = false, has_non_iscsi = false;
	struct port *port;

	disks_resync_after_shortage(disks);
	list_for_each(port, &disks->table.ports, node) {
		sweeping |= port->sweep_left > 0;
		has_non_iscsi |= port->managed && !port->iscsi;
	}
	if (!sweeping) {
		disks->poll_count = has_non_iscsi ? (disks->poll_count + 1) % ISCSI_POLL_DIVISOR
						  : 0;
		list_for_each(port, &disks->table.ports, node)
			sample(disks, port);
	}
	sweeping = false;
	list_for_each(port, &disks->table.ports, node) {
		polled = sweep(disks, port, polled);
		sweeping |= port->sweep_left > 0;
	}
	sd_event_source_set_time_accuracy(source, sweeping ? SWEEP_US : POLL_US / 5);
	sd_event_source_set_time_relative(source, sweeping        ? SWEEP_US
						  : has_non_iscsi ? POLL_US
								  : POLL_US * ISCSI_POLL_DIVISOR);
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

int states_open(struct disks *disks, struct fault *fault)
{
	const int result = sd_event_add_time_relative(disks->event, &disks->poll_timer,
						      CLOCK_MONOTONIC, POLL_US, POLL_US / 5,
						      on_poll, disks);

	if (result < 0)
		return fault_set(fault, result, "cannot set a timer: %s", strerror(-result));
	return 0;
}

void states_close(struct disks *disks)
{
	disks->poll_timer = sd_event_source_disable_unref(disks->poll_timer);
}
