/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Prints results in the format of multipath-tools' mpathpersist(8). Programs such as lvmpersist and
 * fence_mpath parse this output with patterns.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* @data is the LUN's response. These return 0, or -EPROTO if it is malformed. */
int print_keys(FILE *out, const uint8_t *data, size_t length);
int print_reservation(FILE *out, const uint8_t *data, size_t length);
int print_capabilities(FILE *out, const uint8_t *data, size_t length);
int print_full_status(FILE *out, const uint8_t *data, size_t length);
