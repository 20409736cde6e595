/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "wheel.h"

#include "base/array.h"

#include "time-slice.h"
#include "timer.h"

#define CLOCK_STRIDE 16 /* timers between two checks of the time slice */

static struct wheel_timer *first_in(const struct list *slot)
{
	return list_empty(slot) ? NULL : list_first(slot, struct wheel_timer, node);
}

static struct wheel_timer *find_earliest(const struct wheel *wheel)
{
	struct wheel_timer *earliest = NULL;

	for (size_t i = 0; i < WHEEL_SLOTS; i++) {
		struct wheel_timer *timer = first_in(&wheel->slots[i]);

		if (timer && (!earliest || timer->at_ms < earliest->at_ms))
			earliest = timer;
	}
	return earliest;
}

static void fire_batch(struct wheel *wheel, sd_event *event)
{
	const uint64_t now_ms = loop_now_ms(event);
	struct wheel_timer *timer = find_earliest(wheel);

	for (unsigned int count = 1; timer && timer->at_ms <= now_ms; count++) {
		const uint64_t at_ms = timer->at_ms;

		wheel_timer_stop(timer);
		timer->fire(timer);
		if (count == WHEEL_BATCH ||
		    (count % CLOCK_STRIDE == 0 && time_slice_expired(event)))
			return;
		timer = first_in(&wheel->slots[at_ms % WHEEL_SLOTS]);
		if (!timer || timer->at_ms != at_ms)
			timer = find_earliest(wheel);
	}
}

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct wheel *wheel = owner;
	sd_event *event = sd_event_source_get_event(source);
	const struct wheel_timer *next;

	if (!wheel->must_wait || !wheel->must_wait(wheel->owner)) {
		wheel->is_firing = true;
		fire_batch(wheel, event);
		wheel->is_firing = false;
	}
	next = find_earliest(wheel);
	if (!next)
		return 0;
	if (wheel->kind == WHEEL_ROUTINE && next->at_ms <= loop_now_ms(event))
		wheel->resume_ms = loop_now_ms(event) + WHEEL_PAUSE_MS;
	timer_set(source, MAX_OF(next->at_ms, wheel->resume_ms));
	return 0;
}

void wheel_set(struct wheel *wheel, struct wheel_timer *timer, uint64_t at_ms)
{
	struct list *slot = &wheel->slots[at_ms % WHEEL_SLOTS];
	struct list *before;

	wheel_timer_stop(timer);
	timer->at_ms = at_ms;
	before = slot->prev;
	while (before != slot && list_entry(before, struct wheel_timer, node)->at_ms > at_ms)
		before = before->prev;
	list_insert_between(&timer->node, before, before->next);
	if (before == slot && !wheel->is_firing)
		timer_set_earlier(wheel->source, MAX_OF(at_ms, wheel->resume_ms));
}

void wheel_open(struct wheel *wheel, sd_event *event, enum wheel_kind kind)
{
	wheel->kind = kind;
	for (size_t i = 0; i < WHEEL_SLOTS; i++)
		list_init(&wheel->slots[i]);
	wheel->source = timer_new(event, on_timer, wheel);
}

void wheel_close(struct wheel *wheel)
{
	for (size_t i = 0; wheel->source && i < WHEEL_SLOTS; i++)
		while (!list_empty(&wheel->slots[i]))
			wheel_timer_stop(first_in(&wheel->slots[i]));
	wheel->source = sd_event_source_disable_unref(wheel->source);
}
