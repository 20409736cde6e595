/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Identifies this host for ISID allocation. Two hosts with the same initiator name need different
 * ISIDs, and a rebooted host must keep its ISIDs. /etc/machine-id is not sufficient: a shared image
 * or a diskless node gets a new one at every boot.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define MACHINE_TEXT_SIZE 33

/** Hashes that reveal neither the machine ID nor the serial numbers. "": unknown. */
struct machine {
	char id[MACHINE_TEXT_SIZE]; /* hash of /etc/machine-id */
	/*
	 * Hash of the serial numbers (readable only by root), host name and state directory path.
	 */
	char host[MACHINE_TEXT_SIZE];
};

/**
 * machine_identify - compute this host's hashes.
 * @root: "", or an alternative root directory, in which case ->id stays ""
 */
void machine_identify(const char *root, const char *state_dir, struct machine *out);

/**
 * machine_read_boot - read the kernel's boot ID. On failure, returns false and sets @text to "".
 */
bool machine_read_boot(char *text, size_t size);

/**
 * machine_isid_random - return the 24 host-specific bits of this host's ISIDs in *out.
 *
 * If ->host is known, the bits are derived from it, so they survive the loss of the state
 * directory. Otherwise they are random. Returns 0 or a negative errno.
 */
int machine_isid_random(const struct machine *machine, uint32_t *out);

/**
 * machine_differs - return whether @a and @b are different hosts.
 *
 * That requires two known and different machine IDs, and no match of ->host. A different ->host
 * alone proves nothing: a container has no machine ID, and gets a new host name whenever it is
 * recreated.
 */
bool machine_differs(const struct machine *a, const struct machine *b);
