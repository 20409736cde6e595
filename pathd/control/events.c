/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>

#include "base/cleanup.h"

#include "core/views.h"
#include "util/memory.h"

#include "reply.h"
#include "call.h"
#include "events.h"
#include "methods.h"
#include "server.h"

/* One Subscribe call. */
struct subscriber {
	struct list node;
	struct call *call;
	struct manager_subscription *subscription;
	const char *nouns[CALL_TEXTS_MAX]; /* object types to report; point into the call */
	size_t noun_count;
	bool all; /* no filter was given */
	sd_event_source
		*unsubscribe_source; /* deferred unsubscribe, which is not allowed in on_event() */
	bool slow;
};

static void subscriber_free(struct subscriber *subscriber)
{
	if (subscriber->subscription)
		manager_unsubscribe(subscriber->subscription);
	sd_event_source_disable_unref(subscriber->unsubscribe_source);
	list_remove(&subscriber->node);
	free(subscriber);
}

static const char *level_name(enum manager_event_level level)
{
	switch (level) {
	case MANAGER_EVENT_INFO:
		return "info";
	case MANAGER_EVENT_NOTICE:
		return "notice";
	case MANAGER_EVENT_WARNING:
		return "warning";
	case MANAGER_EVENT_ERROR:
		return "error";
	}
	return "info";
}

static bool matches_filter(const struct subscriber *subscriber, const char *noun)
{
	for (size_t i = 0; i < subscriber->noun_count; i++)
		if (strcmp(subscriber->nouns[i], noun) == 0)
			return true;
	return subscriber->all;
}

static struct json_object *event_json(const struct manager_event *event)
{
	struct json_object *object = json_object_new_object();

	put_number(object, "sequence", event->sequence);
	put_number(object, "time_us", event->time_us);
	put_text(object, "level", level_name(event->level));
	put_text(object, "noun", event->noun);
	put_text(object, "object", event->object);
	put_text_if(object, "from", event->from);
	put_text_if(object, "to", event->to);
	put_text_if(object, "map", event->map);
	put_text(object, "text", event->text);
	put_text_if(object, "name", event->name);
	put_text_if(object, "message_id", event->id);
	return object;
}

/*
 * Format each event only once for all subscribers, because events come in bursts: a thousand
 * recovering paths produce a thousand events.
 */
static const struct event_message *format_event(struct control *control,
						const struct manager_event *event)
{
	struct event_message *message = &control->event_message;
	struct json_object *reply;

	if (message->text && message->sequence == event->sequence)
		return message;
	free(message->text);
	reply = json_object_new_object();
	put(reply, "event", event_json(event));
	message->text = varlink_reply_format(reply, NULL, true, &message->length);
	message->sequence = event->sequence;
	return message;
}

static void on_event(void *owner, const struct manager_event *event)
{
	struct subscriber *subscriber = owner;
	const struct event_message *message;

	if (subscriber->slow || !matches_filter(subscriber, event->noun))
		return;
	message = format_event(call_control(subscriber->call), event);
	if (!message->text ||
	    !call_continue_text(subscriber->call, message->text, message->length)) {
		subscriber->slow = true;
		sd_event_source_set_enabled(subscriber->unsubscribe_source, SD_EVENT_ONESHOT);
	}
}

static int on_slow_subscriber(sd_event_source *source, void *owner)
{
	struct subscriber *subscriber = owner;
	struct call *call = subscriber->call;

	call_set_orphaned(call, NULL, NULL);
	subscriber_free(subscriber);
	call_slow_subscriber(call);
	return 0;
}

/* The client has disconnected. */
static void on_orphaned(struct call *call, void *owner)
{
	subscriber_free(owner);
	call_reply(call, NULL);
}

static int start_subscription(struct subscriber *subscriber, uint64_t after, struct fault *fault)
{
	struct call *call = subscriber->call;
	struct control *control = call_control(call);
	int result = sd_event_add_defer(control->event, &subscriber->unsubscribe_source,
					on_slow_subscriber, subscriber);

	if (result >= 0)
		result = sd_event_source_set_enabled(subscriber->unsubscribe_source, SD_EVENT_OFF);
	if (result < 0)
		return fault_set(fault, result, "cannot subscribe to events: %s",
				 strerror(-result));
	subscriber->subscription = manager_subscribe(call_manager(call), after, on_event,
						     subscriber);
	call_set_orphaned(call, on_orphaned, subscriber);
	if (!subscriber->slow)
		call_continue(call, NULL); /* confirm the subscription */
	return 0;
}

static void on_subscribe(struct call *call)
{
	struct control *control = call_control(call);
	struct subscriber *subscriber;
	struct fault fault = { 0 };
	int64_t after = -1;

	if (!call_number(call, "after", 0, INT64_MAX, &after))
		return;
	subscriber = memory_new(sizeof(*subscriber));
	subscriber->call = call;
	subscriber->all = !call_object(call, "nouns");
	if (!call_texts(call, "nouns", subscriber->nouns, &subscriber->noun_count)) {
		free(subscriber);
		return;
	}
	list_append(&control->subscribers, &subscriber->node);
	if (start_subscription(subscriber, after < 0 ? UINT64_MAX : (uint64_t)after, &fault) < 0) {
		subscriber_free(subscriber);
		call_fault(call, "events", "subscription", &fault);
	}
}

void subscribers_cancel_all(struct control *control)
{
	struct list *all = &control->subscribers;

	while (!list_empty(all)) {
		struct subscriber *subscriber = list_first(all, struct subscriber, node);

		call_set_orphaned(subscriber->call, NULL, NULL);
		subscriber_free(subscriber);
	}
}

const struct method methods_events[] = {
	{ .name = "Subscribe", .handle = on_subscribe, .read = true, .stream = true },
	{ 0 },
};
