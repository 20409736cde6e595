/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Code shared by the load generators: command-line options, the measurement interval and the result
 * line.
 */
#pragma once

#include <stdint.h>

#define LOAD_PORTALS_MAX 16

/** Command-line options. */
struct load_options {
	const char *portals[LOAD_PORTALS_MAX]; /* ADDRESS:PORT */
	unsigned int portal_count;
	const char *target;
	const char *socket; /* path of the NBD server's socket */
	const char *export;
	const char *policy;
	uint32_t lun;
	uint64_t size_bytes;
	uint32_t block_bytes; /* size of one I/O */
	uint32_t depth;
	bool write;
	bool sequential;
	bool header_digest, data_digest;
	double seconds; /* measurement time; an extra fifth of it is run first as warm-up */
	uint64_t count; /* if not 0: run exactly this many I/Os, without warm-up */
	int cpu_of;     /* PID whose CPU time is measured; 0: this process */
};

/** Counters for the measurement interval. */
struct load_window {
	uint64_t ios;
	double started_s, ended_s;           /* CLOCK_MONOTONIC */
	double cpu_started_us, cpu_ended_us; /* CPU time of the measured process */
};

/** load_options_read - parse the command line. Exits with status 2 on a usage error. */
void load_options_read(struct load_options *options, int argc, char **argv);

/**
 * load_warm_ios - return the minimum number of warm-up I/Os. The first use of a buffer is slower
 * and must not be measured.
 */
uint64_t load_warm_ios(const struct load_options *options);

double load_now_s(void);

/**
 * load_cpu_us - return the user and system CPU time of all threads of process @pid, in
 * microseconds. @pid 0 selects this process.
 */
double load_cpu_us(int pid);

void load_window_open(struct load_window *window, const struct load_options *options);
void load_window_close(struct load_window *window, const struct load_options *options);

/** load_print - print "ios N seconds S iops R cpu_us_per_io C" to stdout. */
void load_print(const struct load_window *window);

/**
 * load_next_offset - return the byte offset of the next I/O, a multiple of block_bytes.
 * @state: generator state, stored by the caller; any initial value is valid
 */
uint64_t load_next_offset(const struct load_options *options, uint64_t *state);
