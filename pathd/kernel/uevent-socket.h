/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Receive the kernel's uevents in the main event loop. */
#pragma once

#include <systemd/sd-event.h>

#include "uevent.h"

struct fault;

#define UEVENT_BUFFER_BYTES (128 << 20) /* same as udevd; memory is allocated on demand */

/** The owner sets the first three fields, and frees ->source to close the socket. */
struct uevent_socket {
	/** @uevent is valid only during the call. */
	void (*received)(void *owner, const struct uevent *uevent);
	/** The socket's buffer has overflowed, so uevents were lost. */
	void (*overflowed)(void *owner);
	void *owner;
	sd_event_source *source;
};

/** uevent_socket_open - start listening. Returns 0, or a socket call's negative errno in @fault. */
int uevent_socket_open(struct uevent_socket *uevents, sd_event *event, struct fault *fault);

/** uevent_socket_receive - process one uevent now. Returns false if there is none. Never blocks. */
bool uevent_socket_receive(const struct uevent_socket *uevents);
