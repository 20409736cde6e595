/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The fuzzer input, whose bytes select the events of a simulation. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct input {
	const uint8_t *next;
	size_t left;
};

/** input_byte - return the next byte, or 0 if the input is exhausted. */
static inline uint32_t input_byte(struct input *input)
{
	if (input->left == 0)
		return 0;
	input->left--;
	return *input->next++;
}
