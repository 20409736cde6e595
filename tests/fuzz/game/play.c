/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "play.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "virtual.h"

#define END_MS 3600000 /* our limit: a request that takes this long counts as a hang */

static struct {
	char folder[40];
	uint64_t games, reads, writes, errors, late;
} played;

static void end(void)
{
	char command[100];

	fprintf(stderr, "%lu games: %lu reads, %lu writes, %lu errors, %lu late writes\n", played.games,
		played.reads, played.writes, played.errors, played.late);
	snprintf(command, sizeof(command), "rm -rf %s", played.folder);
	if (system(command) != 0)
		fprintf(stderr, "cannot remove %s\n", played.folder);
}

const char *play_folder(void)
{
	if (played.folder[0] == '\0') {
		strcpy(played.folder, "/dev/shm/pathd-game-XXXXXX");
		assert(mkdtemp(played.folder));
		atexit(end);
	}
	return played.folder;
}

void play_open(struct play *play, const uint8_t *data, size_t size, const char *const *maps,
	       uint32_t units)
{
	char socket[100];

	virtual_begin();
	play->input = (struct input){ data, size };
	play->units = units;
	target_open(&play->target, &play->input);
	for (uint32_t i = 0; i < units; i++) {
		snprintf(socket, sizeof(socket), "%s/nbd/%s.sock", play_folder(), maps[i]);
		users_open(&play->users[i], socket);
	}
	assert(sd_event_new(&play->event) == 0);
}

void play_close(struct play *play)
{
	played.games++;
	played.late += play->target.late;
	for (uint32_t i = 0; i < play->units; i++) {
		played.reads += play->users[i].reads;
		played.writes += play->users[i].writes;
		played.errors += play->users[i].errors;
		users_close(&play->users[i]);
	}
	target_close(&play->target);
	sd_event_unref(play->event);
	virtual_end();
}

void play_believe(struct play *play, bool believe)
{
	for (uint32_t i = 0; i < play->units; i++)
		play->users[i].believe = believe;
}

static struct users *choose_users(struct play *play, uint32_t which)
{
	return &play->users[which / USERS % play->units];
}

void play_leave(struct play *play, uint32_t which)
{
	user_leave(choose_users(play, which), which);
}

static void hear_all(struct play *play)
{
	for (uint32_t i = 0; i < play->units; i++)
		users_hear(&play->users[i]);
}

static uint32_t count_waiting(const struct play *play)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < play->units; i++)
		count += users_wait(&play->users[i]);
	return count;
}

void play_turn(struct play *play, bool busy)
{
	virtual_run_thread();
	if (!busy)
		virtual_run_loop(play->event);
}

uint32_t play_act(struct play *play)
{
	struct input *input = &play->input;
	const uint32_t what = input_byte(input), more = what >> 4;

	switch (what & 15) {
	case 0:
	case 1:
	case 2:
	case 3:
	case 4:
		user_act(choose_users(play, more), more, input);
		break;
	case 5:
		target_hear(&play->target, more, 1 + input_byte(input) * 16);
		break;
	case 6:
		target_hear_all(&play->target);
		break;
	case 7:
	case 8:
	case 9:
		target_work(&play->target, more & 7, 1 + more / 8 * 7, input_byte(input));
		break;
	case 10:
		hear_all(play);
		break;
	case 11:
		virtual_pass_us(1 + more * more * 100);
		break;
	case 12:
		virtual_pass_to_timer(play->event, more * 20);
		break;
	default:
		return what;
	}
	play_turn(play, more == 15);
	return 0;
}

/*
 * Run every part once without injecting errors. Returns false if the main event loop was idle, so
 * that the clock must advance.
 */
static bool go_well(struct play *play)
{
	target_hear_all(&play->target);
	target_work(&play->target, 0, UINT32_MAX, 0);
	virtual_run_thread();
	hear_all(play);
	return virtual_run_loop(play->event);
}

void play_calmly(struct play *play, uint32_t rounds)
{
	play->target.lingers = true;
	while (rounds-- > 0)
		if (!go_well(play))
			virtual_pass_to_timer(play->event, 10);
	play->target.lingers = false;
}

void play_slowly(struct play *play, uint32_t rounds)
{
	while (rounds-- > 0) {
		target_hear_all(&play->target);
		virtual_run_thread();
		if (!virtual_run_loop(play->event))
			virtual_pass_to_timer(play->event, 500);
	}
}

static void check_end(const struct play *play)
{
	if (count_waiting(play) > 0) {
		fprintf(stderr, "HANG: %u requests have no answer\n", count_waiting(play));
		abort();
	}
	for (uint32_t i = 0; i < play->units; i++)
		if (play->users[i].believe)
			users_check_disk(&play->users[i], play->target.disks[i]);
}

void play_to_the_end(struct play *play, void (*help)(void *owner), void *owner)
{
	const uint64_t end_ms = virtual_now_ms() + END_MS;

	target_open_window(&play->target);
	while (virtual_now_ms() < end_ms) {
		if (help)
			help(owner);
		if (go_well(play))
			continue;
		if (count_waiting(play) == 0 && list_empty(&play->target.tasks))
			break;
		virtual_pass_to_timer(play->event, 1000);
	}
	check_end(play);
}
