/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports local interfaces that lose their carrier, go down or are removed. Uses rtnetlink. */
#pragma once

#include <systemd/sd-event.h>

struct fault;

struct link_monitor {
	/** Called in the event loop with an interface index, possibly several times for one loss. */
	void (*lost)(struct link_monitor *monitor, unsigned int interface,
		     const struct fault *fault);
	sd_event_source *source; /* NULL: not open */
	int fd;                  /* valid with ->source */
};

/** Start monitoring. ->lost must be set. Returns 0, or the negative errno in @fault. */
int link_monitor_open(struct link_monitor *monitor, sd_event *event, struct fault *fault);

/** Stop monitoring. Does nothing if @monitor is not open. */
void link_monitor_close(struct link_monitor *monitor);
