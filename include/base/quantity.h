/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Numbers, durations and sizes as users write them: 8, 500ms, 30s, 15min, 4MiB. The configuration
 * files and the command line share this parser, and every setting is printed in a form that it
 * accepts.
 */
#pragma once

#include <inttypes.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

/** The unit in which a value is stored. The units of one dimension are in ascending order. */
enum quantity_unit {
	QUANTITY_NONE, /* a plain number */
	QUANTITY_US,
	QUANTITY_MS,
	QUANTITY_S,
	QUANTITY_MIN,
	QUANTITY_H,
	QUANTITY_D, /* only for input; scripts expect 24h in the output */
	QUANTITY_BYTES,
	QUANTITY_KIB,
	QUANTITY_MIB,
	QUANTITY_GIB,
	QUANTITY_UNITS
};

static const struct quantity_unit_row {
	const char *symbol;
	enum quantity_unit base; /* the smallest unit of the dimension */
	uint64_t factor;         /* in units of ->base */
} quantity_units[QUANTITY_UNITS] = {
	[QUANTITY_NONE] = { "", QUANTITY_NONE, 1 },
	[QUANTITY_US] = { "us", QUANTITY_US, 1 },
	[QUANTITY_MS] = { "ms", QUANTITY_US, 1000 },
	[QUANTITY_S] = { "s", QUANTITY_US, 1000000 },
	[QUANTITY_MIN] = { "min", QUANTITY_US, 60000000 },
	[QUANTITY_H] = { "h", QUANTITY_US, 3600000000 },
	[QUANTITY_D] = { "d", QUANTITY_US, 86400000000 },
	[QUANTITY_BYTES] = { "B", QUANTITY_BYTES, 1 },
	[QUANTITY_KIB] = { "KiB", QUANTITY_BYTES, 1 << 10 },
	[QUANTITY_MIB] = { "MiB", QUANTITY_BYTES, 1 << 20 },
	[QUANTITY_GIB] = { "GiB", QUANTITY_BYTES, 1 << 30 },
};

/** The allowed values of a setting, in @unit. Both limits are included. */
struct quantity_range {
	enum quantity_unit unit;
	uint64_t min;
	uint64_t max; /* must fit 64 bits in microseconds or bytes */
};

/** Strings that are returned by value, so that they can be arguments of printf(). */
struct quantity_text {
	char text[24];
};

struct quantity_range_text {
	char text[128];
};

/**
 * quantity_parse - parse a whole number that is followed by a unit of the dimension of @range.
 * @text: one space may precede the unit; 0 and plain numbers have no unit
 * @out: in the unit of @range; unchanged on failure
 *
 * Returns false if @text is malformed, is out of range, or is not a multiple of the unit of @range.
 */
static inline bool quantity_parse(const char *text, struct quantity_range range, uint64_t *out)
{
	const struct quantity_unit_row *stored = &quantity_units[range.unit];
	const size_t digits = strspn(text, "0123456789");
	const char *symbol = text + digits + (text[digits] == ' ' && text[digits + 1]);
	uint64_t value = 0;

	for (size_t i = 0; i < digits; i++)
		if (ckd_mul(&value, value, 10) || ckd_add(&value, value, text[i] - '0'))
			return false;
	if (value == 0 && !*symbol)
		symbol = stored->symbol;
	for (size_t i = 0; digits > 0 && i < QUANTITY_UNITS; i++) {
		const struct quantity_unit_row *given = &quantity_units[i];

		if (given->base != stored->base || strcmp(given->symbol, symbol) != 0)
			continue;
		if (ckd_mul(&value, value, given->factor) || value % stored->factor)
			return false;
		value /= stored->factor;
		if (value < range.min || value > range.max)
			return false;
		*out = value;
		return true;
	}
	return false;
}

/** quantity_lacks_unit - return whether @text is a number other than 0 where @unit is expected. */
static inline bool quantity_lacks_unit(const char *text, enum quantity_unit unit)
{
	return unit != QUANTITY_NONE && !text[strspn(text, "0123456789")] &&
	       text[strspn(text, "0")];
}

/** quantity_format - write @value, which is in @unit, in the largest unit that keeps it whole. */
static inline struct quantity_text quantity_format(uint64_t value, enum quantity_unit unit)
{
	const struct quantity_unit_row *row = &quantity_units[unit];
	const uint64_t amount = value * row->factor;
	struct quantity_text out = { "0" };

	for (size_t i = unit; value > 0 && i < QUANTITY_UNITS; i++)
		if ((i != QUANTITY_D || i == unit) && quantity_units[i].base == row->base &&
		    amount % quantity_units[i].factor == 0)
			snprintf(out.text, sizeof(out.text), "%" PRIu64 "%s",
				 amount / quantity_units[i].factor, quantity_units[i].symbol);
	return out;
}

/** quantity_range_format - describe @range, as in "100ms to 10min" or "1s to 1h in steps of 1s". */
static inline struct quantity_range_text quantity_range_format(struct quantity_range range)
{
	const bool coarse = range.unit == QUANTITY_S || range.unit > QUANTITY_BYTES;
	struct quantity_range_text out;

	snprintf(out.text, sizeof(out.text), "%s to %s%s%.3s",
		 quantity_format(range.min, range.unit).text,
		 quantity_format(range.max, range.unit).text, coarse ? " in steps of 1" : "",
		 coarse ? quantity_units[range.unit].symbol : "");
	return out;
}

/** quantity_expected - describe @range to a user who wrote @text, and the units if @text is malformed. */
static inline struct quantity_range_text quantity_expected(const char *text,
							   struct quantity_range range)
{
	const enum quantity_unit base = quantity_units[range.unit].base;
	struct quantity_range_text out = quantity_range_format(range);
	const size_t length = strlen(out.text);
	uint64_t value;

	if (base != QUANTITY_NONE &&
	    !quantity_parse(text, (struct quantity_range){ base, 0, UINT64_MAX }, &value))
		snprintf(out.text + length, sizeof(out.text) - length,
			 ", as a whole number with %s",
			 base == QUANTITY_US ? "us, ms, s, min, h or d" : "B, KiB, MiB or GiB");
	return out;
}
