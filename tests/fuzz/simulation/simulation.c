/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "simulation.h"

#include <assert.h>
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

void simulation_open(struct play *play, const uint8_t *data, size_t size, const char *const *maps,
		     uint32_t units)
{
	char socket[100];

	virtual_begin();
	play->input = (struct input){ data, size };
	play->units = units;
	target_open(&play->target, &play->input);
	for (uint32_t i = 0; i < units; i++) {
		snprintf(socket, sizeof(socket), "%s/nbd/%s.sock", simulation_directory(), maps[i]);
		users_open(&play->users[i], socket);
	}
	assert(sd_event_new(&play->event) == 0);
}

void simulation_close(struct play *play)
{
	totals.simulations++;
	totals.late += play->target.late;
	for (uint32_t i = 0; i < play->units; i++) {
		totals.reads += play->users[i].reads;
		totals.writes += play->users[i].writes;
		totals.errors += play->users[i].errors;
		users_close(&play->users[i]);
	}
	target_close(&play->target);
	sd_event_unref(play->event);
	virtual_end();
}

void simulation_verify_reads(struct play *play, bool believe)
{
	for (uint32_t i = 0; i < play->units; i++)
		play->users[i].believe = believe;
}

static struct users *choose_users(struct play *play, uint32_t which)
{
	return &play->users[which / USERS % play->units];
}

void simulation_disconnect(struct play *play, uint32_t which)
{
	user_disconnect(choose_users(play, which), which);
}

static void receive_all_replies(struct play *play)
{
	for (uint32_t i = 0; i < play->units; i++)
		users_receive(&play->users[i]);
}

static uint32_t count_waiting(const struct play *play)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < play->units; i++)
		count += users_outstanding(&play->users[i]);
	return count;
}

void simulation_run_once(struct play *play, bool busy)
{
	virtual_run_thread();
	if (!busy)
		virtual_run_loop(play->event);
}

uint32_t simulation_step(struct play *play)
{
	struct input *input = &play->input;
	const uint32_t what = input_byte(input), more = what >> 4;

	switch (what & 15) {
	case 0:
	case 1:
	case 2:
	case 3:
	case 4:
		user_step(choose_users(play, more), more, input);
		break;
	case 5:
		target_receive(&play->target, more, 1 + input_byte(input) * 16);
		break;
	case 6:
		target_receive_all(&play->target);
		break;
	case 7:
	case 8:
	case 9:
		target_execute(&play->target, more & 7, 1 + more / 8 * 7, input_byte(input));
		break;
	case 10:
		receive_all_replies(play);
		break;
	case 11:
		virtual_advance_us(1 + more * more * 100);
		break;
	case 12:
		virtual_advance_to_timer(play->event, more * 20);
		break;
	default:
		return what;
	}
	simulation_run_once(play, more == 15);
	return 0;
}

/*
 * Run every part once without injecting errors. Returns false if the main event loop was idle, so
 * that the clock must advance.
 */
static bool run_iteration(struct play *play)
{
	target_receive_all(&play->target);
	target_execute(&play->target, 0, UINT32_MAX, 0);
	virtual_run_thread();
	receive_all_replies(play);
	return virtual_run_loop(play->event);
}

void simulation_run_healthy(struct play *play, uint32_t rounds)
{
	play->target.delay_orphaned_tasks = true;
	while (rounds-- > 0)
		if (!run_iteration(play))
			virtual_advance_to_timer(play->event, 10);
	play->target.delay_orphaned_tasks = false;
}

void simulation_run_stalled(struct play *play, uint32_t rounds)
{
	while (rounds-- > 0) {
		target_receive_all(&play->target);
		virtual_run_thread();
		if (!virtual_run_loop(play->event))
			virtual_advance_to_timer(play->event, 500);
	}
}

static void check_final_state(const struct play *play)
{
	if (count_waiting(play) > 0) {
		fprintf(stderr, "HANG: %u requests did not complete\n", count_waiting(play));
		abort();
	}
	for (uint32_t i = 0; i < play->units; i++)
		if (play->users[i].believe)
			users_check_disk(&play->users[i], play->target.disks[i]);
}

void simulation_finish(struct play *play, void (*help)(void *owner), void *owner)
{
	const uint64_t end_ms = virtual_now_ms() + HANG_MS;

	target_open_window(&play->target);
	while (virtual_now_ms() < end_ms) {
		if (help)
			help(owner);
		if (run_iteration(play))
			continue;
		if (count_waiting(play) == 0 && list_empty(&play->target.tasks))
			break;
		virtual_advance_to_timer(play->event, 1000);
	}
	check_final_state(play);
}
