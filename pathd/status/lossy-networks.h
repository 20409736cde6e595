/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Finds the networks that lose far more packets than the others of this host. A network is the pair
 * of an interface and a portal, so all sessions that share both are measured together.
 */
#pragma once

#include <stddef.h>

#include "pathd/plane.h"

/** The packets of one session. */
struct network_use {
	const char *interface, *portal;
	struct plane_packet_loss loss; /* on return, that of its whole network */
	bool is_lossy;                 /* the result */
};

/**
 * find_lossy_networks - set the result for all @sessions. Reorders the array.
 *
 * Returns the sum over the networks with which the lossy ones were compared.
 */
struct plane_packet_loss find_lossy_networks(struct network_use **sessions, size_t count);
