/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A replacement for the subset of sd-event that the daemon uses, running in virtual time. */
#pragma once

#include <stdint.h>

struct sd_event;

/** loop_next_us - return when the next timer expires, or UINT64_MAX if no timer is enabled. */
uint64_t loop_next_us(const struct sd_event *event);
