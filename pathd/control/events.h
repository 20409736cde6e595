/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Event subscriptions (the Subscribe method). */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct control;

/** The most recent event, formatted once for all subscribers. Zeroed if there is none. */
struct event_message {
	uint64_t sequence;
	size_t length; /* with the NUL */
	char *text;    /* owned */
};

/** subscribers_cancel_all - cancel all subscriptions without sending a reply. */
void subscribers_cancel_all(struct control *control);
