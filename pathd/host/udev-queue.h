/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <unistd.h>

/** Our limit for how long udev's programs, such as kpartx, keep a device open on a busy host. */
#define UDEV_OPEN_MS 10000

/** udev_has_events - return whether udevd is processing events. Does not block. */
static inline bool udev_has_events(void)
{
	return access("/run/udev/queue", F_OK) == 0;
}
