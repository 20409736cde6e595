/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Poll the states of SCSI devices, because the kernel sends no event when one goes offline. To keep
 * the cost independent of the number of devices, each poll reads one device per port, round-robin.
 * Only if its state has changed, a sweep reads all devices of that port, spread over several event
 * loop iterations. The state is also updated whenever a command is sent or refused, and after a
 * rescan.
 */
#include <string.h>

#include "state/turn.h"

#include "disks-private.h"

#define LOOK_US 250000    /* our own limit: stop using an offline host within 1 s */
#define SWEEP_US 1000     /* delay between the batches of a sweep */
/* Minimum batch size, because the time slice ends too early on a busy host. */
#define SWEEP_UNITS 32
/* Poll iSCSI ports only every 8th time, because session events cover most of their failures. */
#define ISCSI_LOOKS 8

static void look_at(struct disks *disks, struct unit *unit)
{
	const struct disk_address address = unit_address(unit);
	const enum disk_state state = sysfs_read_state(&address);

	if (state == unit->disk.state)
		return;
	unit->port->sweep_again = true;
	units_set_state(disks, unit, state);
}

/* Return the device that was polled least recently. */
static struct unit *next_unit(struct port *port)
{
	struct unit *unit = list_first(&port->units, struct unit, node);

	list_remove(&unit->node);
	list_append(&port->units, &unit->node);
	return unit;
}

/* Continue a sweep. @polled is the number of devices read in this batch; returns the new number. */
static size_t sweep(struct disks *disks, struct port *port, size_t looked)
{
	for (; port->sweep_left > 0 &&
	       (looked < SWEEP_UNITS || !loop_turn_over(disks->event));
	     port->sweep_left--, looked++)
		if (!list_empty(&port->units))
			look_at(disks, next_unit(port));
	return looked;
}

static void sample(struct disks *disks, struct port *port)
{
	if (port->sweep_left > 0 || list_empty(&port->units))
		return;
	if (!port->sweep_again && (!port->iscsi || disks->looks == 0))
		look_at(disks, next_unit(port));
	if (port->sweep_again)
		port->sweep_left = port->unit_count;
	port->sweep_again = false;
}

static int on_look(sd_event_source *source, uint64_t now, void *userdata)
{
	struct disks *disks = userdata;
	size_t looked = 0;
	bool sweeping = false, others = false;
	struct port *port;

	list_for_each(port, &disks->table.ports, node) {
		sweeping |= port->sweep_left > 0;
		others |= port->ours && !port->iscsi;
	}
	if (!sweeping) {
		disks->looks = others ? (disks->looks + 1) % ISCSI_LOOKS : 0;
		list_for_each(port, &disks->table.ports, node)
			sample(disks, port);
	}
	sweeping = false;
	list_for_each(port, &disks->table.ports, node) {
		looked = sweep(disks, port, looked);
		sweeping |= port->sweep_left > 0;
	}
	sd_event_source_set_time_accuracy(source, sweeping ? SWEEP_US : LOOK_US / 5);
	sd_event_source_set_time_relative(source, sweeping ? SWEEP_US :
						  others   ? LOOK_US :
							     LOOK_US * ISCSI_LOOKS);
	return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

void states_sweep(struct disks *disks, struct port *port)
{
	port->sweep_left = port->unit_count;
	sd_event_source_set_time_accuracy(disks->look, SWEEP_US);
	sd_event_source_set_time_relative(disks->look, 0);
}

int states_open(struct disks *disks, struct fault *fault)
{
	const int result = sd_event_add_time_relative(disks->event, &disks->look, CLOCK_MONOTONIC,
						      LOOK_US, LOOK_US / 5, on_look, disks);

	if (result < 0)
		return fault_set(fault, result, "cannot set a timer: %s", strerror(-result));
	return 0;
}

void states_close(struct disks *disks)
{
	disks->look = sd_event_source_disable_unref(disks->look);
}
