/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "debian-11.h"

#include <stdint.h>
#include <string.h>

const char *strerrordesc_np(int error)
{
	return strerror(error);
}

/* Weak, because the simulations replace sd-event. */
__attribute__((weak)) int sd_event_source_set_ratelimit(struct sd_event_source *source,
							uint64_t interval_us, unsigned int burst)
{
	return 0;
}
