/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A note has " NAME=HEX" for each column: the bytes of its member, without trailing zeroes. */
#include "store-note.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "util/memory.h"

#include "store-table.h"

#define LABEL_SIZE 64

static const char digits[] = "0123456789abcdef";

void store_note_set(struct run_state *state, struct run_key key, const struct store_table *table,
		    const void *record)
{
	cleanup(freep) char *text =
		memory_new(2 * table->record_size + STORE_COLUMNS_MAX * LABEL_SIZE);
	char *end = text;

	for (const struct store_column *column = table->columns; column->name; column++) {
		const uint8_t *bytes = (const uint8_t *)record + column->offset;
		size_t length = column->type == STORE_TEXT ? strlen((const char *)bytes)
							   : column->size;

		while (length > 0 && bytes[length - 1] == 0)
			length--;
		end += snprintf(end, LABEL_SIZE, " %s=", column->name);
		for (size_t i = 0; i < length; i++) {
			*end++ = digits[bytes[i] >> 4];
			*end++ = digits[bytes[i] & 0xf];
		}
	}
	run_state_set(state, key, text);
}

static bool parse_column(const char *text, const struct store_column *column, uint8_t *bytes)
{
	const size_t limit = column->size - (column->type == STORE_TEXT);
	char label[LABEL_SIZE];
	size_t length;

	snprintf(label, sizeof(label), " %s=", column->name);
	text = strstr(text, label);
	if (!text)
		return true;
	text += strlen(label);
	length = strspn(text, digits) / 2;
	if (2 * length != strcspn(text, " ") || length > limit)
		return false;
	memset(bytes, 0, column->size);
	for (size_t i = 0; i < length; i++)
		bytes[i] = (uint8_t)strtoul((char[]){ text[2 * i], text[2 * i + 1], '\0' }, NULL,
					    16);
	return column->type != STORE_NUMBER ||
	       store_load_number(bytes, column->size) <= column->highest;
}

bool store_note_get(struct run_state *state, struct run_key key, const struct store_table *table,
		    void *record)
{
	const char *text = run_state_get(state, key);
	cleanup(freep) uint8_t *copy = NULL;

	if (!text)
		return false;
	copy = memory_new(table->record_size);
	memcpy(copy, record, table->record_size);
	for (const struct store_column *column = table->columns; column->name; column++)
		if (!parse_column(text, column, copy + column->offset))
			return false;
	memcpy(record, copy, table->record_size);
	return true;
}
