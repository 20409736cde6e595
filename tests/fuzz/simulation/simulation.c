/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "simulation.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "virtual.h"

#define HANG_MS 3600000 /* our limit: a request that takes this long counts as a hang */

static struct {
	char directory[40];
	uint64_t simulations, reads, writes, errors, late;
} totals;

static void report_and_clean_up(void)
{
	char command[100];

	fprintf(stderr, "%lu simulations: %lu reads, %lu writes, %lu errors, %lu late writes\n",
		totals.simulations, totals.reads, totals.writes, totals.errors, totals.late);
	snprintf(command, sizeof(command), "rm -rf %s", totals.directory);
	if (system(command) != 0)
		fprintf(stderr, "cannot remove %s\n", totals.directory);
}

const char *simulation_directory(void)
{
	if (totals.directory[0] == '\0') {
		strcpy(totals.directory, "/dev/shm/pathd-game-XXXXXX");
		assert(mkdtemp(totals.directory));
		atexit(report_and_clean_up);
	}
	return totals.directory;
}

void simulation_open(struct simulation *simulation, const uint8_t *data, size_t size,
		     const char *const *maps, uint32_t lun_count)
{
	char socket[100];

	virtual_begin();
	simulation->input = (struct input){ data, size };
	simulation->lun_count = lun_count;
	target_open(&simulation->target, &simulation->input);
	for (uint32_t i = 0; i < lun_count; i++) {
		snprintf(socket, sizeof(socket), "%s/nbd/%s.sock", simulation_directory(), maps[i]);
		users_open(&simulation->users[i], socket);
	}
	assert(sd_event_new(&simulation->event) == 0);
}

void simulation_close(struct simulation *simulation)
{
	totals.simulations++;
	totals.late += simulation->target.late;
	for (uint32_t i = 0; i < simulation->lun_count; i++) {
		totals.reads += simulation->users[i].reads;
		totals.writes += simulation->users[i].writes;
		totals.errors += simulation->users[i].errors;
		users_close(&simulation->users[i]);
	}
	target_close(&simulation->target);
	sd_event_unref(simulation->event);
	virtual_end();
}

void simulation_verify_reads(struct simulation *simulation, bool believe)
{
	for (uint32_t i = 0; i < simulation->lun_count; i++)
		simulation->users[i].believe = believe;
}

static struct users *choose_users(struct simulation *simulation, uint32_t which)
{
	return &simulation->users[which / USERS % simulation->lun_count];
}

void simulation_disconnect(struct simulation *simulation, uint32_t which)
{
	user_disconnect(choose_users(simulation, which), which);
}

static void receive_all_replies(struct simulation *simulation)
{
	for (uint32_t i = 0; i < simulation->lun_count; i++)
		users_receive(&simulation->users[i]);
}

static uint32_t count_waiting(const struct simulation *simulation)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < simulation->lun_count; i++)
		count += users_outstanding(&simulation->users[i]);
	return count;
}

void simulation_run_once(struct simulation *simulation, bool busy)
{
	virtual_run_thread();
	if (!busy)
		virtual_run_loop(simulation->event);
}

uint32_t simulation_step(struct simulation *simulation)
{
	struct input *input = &simulation->input;
	const uint32_t what = input_byte(input), more = what >> 4;

	switch (what & 15) {
	case 0:
	case 1:
	case 2:
	case 3:
	case 4:
		user_step(choose_users(simulation, more), more, input);
		break;
	case 5:
		target_receive(&simulation->target, more, 1 + input_byte(input) * 16);
		break;
	case 6:
		target_receive_all(&simulation->target);
		break;
	case 7:
	case 8:
	case 9:
		target_execute(&simulation->target, more & 7, 1 + more / 8 * 7, input_byte(input));
		break;
	case 10:
		receive_all_replies(simulation);
		break;
	case 11:
		virtual_advance_us(1 + more * more * 100);
		break;
	case 12:
		virtual_advance_to_timer(simulation->event, more * 20);
		break;
	default:
		return what;
	}
	simulation_run_once(simulation, more == 15);
	return 0;
}

/*
 * Run every part once without injecting errors. Returns false if the main event loop was idle, so
 * that the clock must advance.
 */
static bool run_iteration(struct simulation *simulation)
{
	target_receive_all(&simulation->target);
	target_execute(&simulation->target, 0, UINT32_MAX, 0);
	virtual_run_thread();
	receive_all_replies(simulation);
	return virtual_run_loop(simulation->event);
}

void simulation_run_healthy(struct simulation *simulation, uint32_t rounds)
{
	simulation->target.delay_orphaned_tasks = true;
	while (rounds-- > 0)
		if (!run_iteration(simulation))
			virtual_advance_to_timer(simulation->event, 10);
	simulation->target.delay_orphaned_tasks = false;
}

void simulation_run_stalled(struct simulation *simulation, uint32_t rounds)
{
	while (rounds-- > 0) {
		target_receive_all(&simulation->target);
		virtual_run_thread();
		if (!virtual_run_loop(simulation->event))
			virtual_advance_to_timer(simulation->event, 500);
	}
}

static void check_final_state(const struct simulation *simulation)
{
	if (count_waiting(simulation) > 0) {
		fprintf(stderr, "HANG: %u requests did not complete\n", count_waiting(simulation));
		abort();
	}
	for (uint32_t i = 0; i < simulation->lun_count; i++)
		if (simulation->users[i].believe)
			users_check_disk(&simulation->users[i], simulation->target.disks[i]);
}

void simulation_finish(struct simulation *simulation, void (*help)(void *owner), void *owner)
{
	const uint64_t end_ms = virtual_now_ms() + HANG_MS;

	target_open_window(&simulation->target);
	while (virtual_now_ms() < end_ms) {
		if (help)
			help(owner);
		if (run_iteration(simulation))
			continue;
		if (count_waiting(simulation) == 0 && list_empty(&simulation->target.tasks))
			break;
		virtual_advance_to_timer(simulation->event, 1000);
	}
	check_final_state(simulation);
}

void simulation_trace(const char *format, ...)
{
	static int enabled = -1;
	va_list arguments;

	if (enabled < 0)
		enabled = getenv("SIMULATION_LOG") != NULL;
	if (!enabled)
		return;
	va_start(arguments, format);
	fprintf(stderr, "%lu: ", virtual_now_ms());
	vfprintf(stderr, format, arguments);
	fputc('\n', stderr);
	va_end(arguments);
}
