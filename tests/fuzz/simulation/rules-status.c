/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The checks of the status and the events; see rules.h.
 *
 * The LUN lacks FUA, so a FUA write is a write and a flush. The daemon times each separately, and
 * need not report such a request as stalled.
 */
#include "rules.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

#include "virtual.h"

#define STALL_MS 1000
#define REPORT_MS 500          /* how long the status may lag behind */
#define CHECK_INTERVAL_MS 1000 /* the interval grows by this much with each check */
#define EVENT_BURST 100        /* events of one object at once */
#define EVENT_INTERVAL_MS 2500 /* and one in this time */

void status_on_reply(struct rules *rules, uint32_t lun, const struct watched_request *watched)
{
	struct watched_stalls *stalls = &rules->luns[lun].stalls;
	const uint64_t now_ms = virtual_now_ms();
	const uint64_t begin_ms = watched->submitted_ms + STALL_MS;

	if (watched->request->error != 0 && stalls->failed_ms == 0)
		stalls->failed_ms = now_ms;
	if (now_ms < begin_ms)
		return;
	stalls->count += watched->request->fua ? 2 : begin_ms >= stalls->ended_ms;
	stalls->ended_ms = now_ms;
	stalls->needs_event |= now_ms > begin_ms && !watched->request->fua;
}

static uint32_t count_fua(const struct watched_lun *lun)
{
	uint32_t count = 0;

	for (size_t i = 0; i < USER_REQUESTS; i++)
		count += lun->requests[i].request && lun->requests[i].request->fua;
	return count;
}

void status_on_event(struct rules *rules, const struct manager_event *event)
{
	const uint64_t now_ms = virtual_now_ms();
	char name[sizeof(rules->objects[0].name)];
	size_t i = 0;

	snprintf(name, sizeof(name), "%s %s", event->noun, event->object);
	while (i < RULES_OBJECTS_MAX - 1 && rules->objects[i].name[0] &&
	       strcmp(rules->objects[i].name, name) != 0)
		i++;
	strcpy(rules->objects[i].name, name);
	rules->objects[i].allowed_ms = MAX_OF(rules->objects[i].allowed_ms, now_ms) +
				       EVENT_INTERVAL_MS;
	if (rules->objects[i].allowed_ms > now_ms + EVENT_BURST * EVENT_INTERVAL_MS)
		rules_violated(rules, RULE_STATUS, "%s has too many events", name);
	for (uint32_t lun = 0; lun < rules->scenario->luns; lun++) {
		struct watched_stalls *stalls = &rules->luns[lun].stalls;

		if (strcmp(event->object, rules->luns[lun].map) != 0)
			continue;
		/* The status need not report the failures of an outage after the map has recovered. */
		if (event->from && strcmp(event->from, "failing") == 0)
			stalls->failed_ms = 0;
		if (!event->name || strcmp(event->name, "io-stalled") != 0)
			continue;
		stalls->needs_event = false;
		if (++stalls->events > stalls->count + count_fua(&rules->luns[lun]))
			rules_violated(rules, RULE_STATUS, "LUN %u has %u events for %u stalls",
				       lun, stalls->events, stalls->count);
	}
}

static const char *text_of(struct json_object *object, const char *member)
{
	const char *text = json_object_get_string(json_object_object_get(object, member));

	return text ? text : "";
}

static uint64_t number_of(struct json_object *object, const char *member)
{
	return json_object_get_uint64(json_object_object_get(object, member));
}

/* Returns the first entry of the array @list in which @member is @value, or NULL. */
static struct json_object *find_entry(struct json_object *reply, const char *list,
				      const char *member, const char *value)
{
	struct json_object *array = json_object_object_get(reply, list);

	for (size_t i = 0; i < json_object_array_length(array); i++)
		if (strcmp(text_of(json_object_array_get_idx(array, i), member), value) == 0)
			return json_object_array_get_idx(array, i);
	return NULL;
}

/* Returns the number of requests that are older than @age_ms, and the age of the oldest one. */
static uint32_t count_older(const struct watched_lun *lun, uint64_t age_ms, uint64_t *oldest_ms)
{
	uint32_t count = 0;

	*oldest_ms = 0;
	for (size_t i = 0; i < USER_REQUESTS; i++) {
		const uint64_t open_ms = virtual_now_ms() - lun->requests[i].submitted_ms;

		if (!lun->requests[i].request || lun->requests[i].request->fua)
			continue;
		count += open_ms > age_ms;
		*oldest_ms = MAX_OF(*oldest_ms, open_ms);
	}
	return count;
}

static bool is_idle(const struct watched_lun *lun)
{
	for (size_t i = 0; i < USER_REQUESTS; i++)
		if (lun->requests[i].request)
			return false;
	return true;
}

/* The numbers may be too high for a moment after a reply, but they are never too low. */
static void check_numbers(struct rules *rules, uint32_t lun, uint32_t count, uint64_t oldest_ms)
{
	struct json_object *reply = rules->call(rules->owner, "GetStats");
	struct json_object *stats = find_entry(reply, "maps", "map", rules->luns[lun].map);

	if (number_of(stats, "stalled") < count ||
	    number_of(stats, "stalled_ms") + REPORT_MS < oldest_ms ||
	    !*text_of(stats, "waiting_for"))
		rules_violated(
			rules, RULE_STATUS,
			"%u requests of LUN %u are stalled for up to %lu ms, but %lu for %lu ms are reported",
			count, lun, oldest_ms, number_of(stats, "stalled"),
			number_of(stats, "stalled_ms"));
	json_object_put(reply);
}

static void check_problem(struct rules *rules, uint32_t lun, bool stalled)
{
	struct json_object *reply = rules->call(rules->owner, "GetStatus");

	if (strcmp(text_of(reply, "state"), "ok") == 0)
		rules_violated(rules, RULE_STATUS, "the status is ok while I/O of LUN %u %s", lun,
			       stalled ? "is stalled" : "fails");
	else if (stalled && !*text_of(find_entry(reply, "problems", "io", "stalled"), "hint") &&
		 !*text_of(find_entry(reply, "problems", "io", "fails"), "hint"))
		rules_violated(rules, RULE_STATUS,
			       "the status does not explain the stall of LUN %u", lun);
	json_object_put(reply);
}

static void check_lun(struct rules *rules, uint32_t lun)
{
	struct watched_stalls *stalls = &rules->luns[lun].stalls;
	const uint64_t now_ms = virtual_now_ms();
	uint64_t oldest_ms;
	const uint32_t count = count_older(&rules->luns[lun], STALL_MS + REPORT_MS, &oldest_ms);
	const bool failing = stalls->failed_ms != 0 && now_ms >= stalls->failed_ms + REPORT_MS &&
			     now_ms <= stalls->failed_ms + 2 * STALL_MS &&
			     (rules_is_outage(rules, lun) ||
			      rules->array->medium_error_ms[lun] == stalls->failed_ms);

	if (now_ms >= stalls->failed_ms + REPORT_MS)
		stalls->failed_ms = 0;
	if (is_idle(&rules->luns[lun]) && stalls->needs_event &&
	    now_ms > stalls->ended_ms + REPORT_MS && stalls->events < EVENT_BURST / 2)
		rules_violated(rules, RULE_STATUS,
			       "no event reports the stall of LUN %u that ended at %lu", lun,
			       stalls->ended_ms);
	if ((count == 0 && !failing) || now_ms < stalls->check_ms)
		return;
	stalls->check_ms = now_ms + CHECK_INTERVAL_MS * (1 + stalls->checks++);
	check_problem(rules, lun, count > 0);
	if (count > 0)
		check_numbers(rules, lun, count, oldest_ms);
}

void status_check(struct rules *rules)
{
	for (uint32_t lun = 0; lun < rules->scenario->luns; lun++)
		check_lun(rules, lun);
}

void status_finish(struct rules *rules)
{
	struct json_object *reply = rules->call(rules->owner, "GetStatus");

	if (find_entry(reply, "problems", "event", "io-stalled"))
		rules_violated(rules, RULE_STATUS,
			       "the status reports a stall, but no request is open");
	json_object_put(reply);
}
