/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The parts that all simulations share: NBD clients, a target, the network and virtual time. Each
 * fuzzer adds a manager. The input bytes select the actions of these parts. At the end all failures
 * are repaired; then every request must have completed, and every acknowledged write must be on the
 * disk.
 */
#pragma once

#include <stdint.h>
#include <systemd/sd-event.h>

#include "input.h"
#include "target.h"
#include "clients.h"

#define SIMULATION_STEPS_MAX 3000

struct simulation {
	struct input input;
	sd_event *event;
	struct target target;
	uint32_t lun_count; /* number of LUNs, each with a map; 1 .. TARGET_LUNS */
	struct users users[TARGET_LUNS];
};

/**
 * simulation_directory - return the directory for the daemon's files. All simulations of this
 * process share it, and it is removed at exit.
 */
const char *simulation_directory(void);

/**
 * simulation_open - start a simulation with the input @data, and reset virtual time.
 * @maps: the names of the @lun_count maps, which determine their socket paths
 */
void simulation_open(struct simulation *simulation, const uint8_t *data, size_t size,
		     const char *const *maps, uint32_t lun_count);
/** simulation_close - free the simulation. Call it after the daemon has stopped. */
void simulation_close(struct simulation *simulation);

/**
 * simulation_step - read the next input byte and perform the action that it selects.
 *
 * Returns 0, or the byte if its low four bits are 13 to 15. The caller handles those actions.
 */
uint32_t simulation_step(struct simulation *simulation);

/**
 * simulation_verify_reads - set whether clients verify the data that they read. Turn this off for a
 * malicious target.
 */
void simulation_verify_reads(struct simulation *simulation, bool believe);

/**
 * simulation_disconnect - disconnect the NBD client that @which selects among those of all maps.
 */
void simulation_disconnect(struct simulation *simulation, uint32_t which);

/**
 * simulation_run_once - run the I/O thread, then one iteration of the main event loop.
 * @busy: skip the main event loop
 */
void simulation_run_once(struct simulation *simulation, bool busy);

/**
 * simulation_run_healthy - run all parts for @rounds iterations without delays or errors. Only the
 * commands of closed connections stay pending in the target.
 */
void simulation_run_healthy(struct simulation *simulation, uint32_t rounds);

/**
 * simulation_run_stalled - run @rounds iterations in which the target receives all PDUs but
 * executes no SCSI command.
 */
void simulation_run_stalled(struct simulation *simulation, uint32_t rounds);

/**
 * simulation_finish - run all parts without delays or errors until no request is outstanding, then
 * verify the disks. Aborts on a hang or on lost data.
 * @help: if not NULL, called with @owner in each iteration, for a manager that does not reconnect
 *   automatically
 */
void simulation_finish(struct simulation *simulation, void (*help)(void *owner), void *owner);

/** simulation_trace - print a line with the virtual time, if SIMULATION_LOG is set. */
__attribute__((format(printf, 1, 2))) void simulation_trace(const char *format, ...);
