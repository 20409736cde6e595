/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Simulated network: every connect() to an IPv4 address either reaches the simulated target
 * immediately or fails with ECONNREFUSED.
 */
#pragma once

#include <stdint.h>

#define NETWORK_PORT 3260 /* TCP port of the first portal */

struct target;

/**
 * network_set - redirect IPv4 connections to the simulated target.
 * @target: NULL restores the real connect()
 * @refuses: bit mask of the portals that refuse connections
 */
void network_set(struct target *target, uint32_t refuses);
