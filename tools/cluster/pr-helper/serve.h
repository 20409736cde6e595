/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves one connection from QEMU, from the handshake until it is closed. */
#pragma once

#include <stdio.h>

/**
 * pr_serve - respond to requests until the peer disconnects.
 * @errors: receives the reason for each failed request, because QEMU only gets SCSI codes
 *
 * Returns 0 or a negative errno: -EPROTO if the peer violates the protocol.
 */
int pr_serve(int connection, FILE *errors);
