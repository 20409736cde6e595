/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Comparison of device identifiers. Every designator type that both LUNs report must match. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "identity.h"
#include "scsi/text.h"

static bool same_kind(const struct dsm_identity *a, const struct dsm_designator *x,
		      const struct dsm_identity *b, const struct dsm_designator *y)
{
	if (x->type != y->type)
		return false;
	return x->type != DSM_DESIGNATOR_NAA ||
	       dsm_designator_naa(a, x) == dsm_designator_naa(b, y);
}

static bool equal(const struct dsm_identity *a, const struct dsm_designator *x,
		  const struct dsm_identity *b, const struct dsm_designator *y)
{
	return x->length == y->length &&
	       memcmp(dsm_designator_bytes(a, x), dsm_designator_bytes(b, y), x->length) == 0;
}

/* Whether @b has a designator that equals @x of @a. */
static bool has_equal(const struct dsm_identity *a, const struct dsm_designator *x,
		      const struct dsm_identity *b)
{
	for (size_t j = 0; j < b->count; j++)
		if (same_kind(a, x, b, &b->designators[j]) && equal(a, x, b, &b->designators[j]))
			return true;
	return false;
}

/*
 * Return the designator of @b to show next to @x of @a, or NULL if @x does not conflict with @b.
 * Among several of the same type, prefer one that @a lacks.
 */
static const struct dsm_designator *find_conflict(const struct dsm_identity *a,
						  const struct dsm_designator *x,
						  const struct dsm_identity *b)
{
	const struct dsm_designator *found = NULL;

	if (has_equal(a, x, b))
		return NULL;
	for (size_t j = 0; j < b->count; j++) {
		const struct dsm_designator *y = &b->designators[j];

		if (same_kind(a, x, b, y) && (!found || has_equal(b, found, a)))
			found = y;
	}
	return found;
}

bool dsm_identity_worldwide_equal(const struct dsm_identity *a, const struct dsm_identity *b)
{
	for (size_t i = 0; i < a->count; i++)
		if (dsm_designator_worldwide(a, &a->designators[i]) &&
		    has_equal(a, &a->designators[i], b))
			return true;
	return false;
}

bool dsm_identity_worldwide_distinct(const struct dsm_identity *a, const struct dsm_identity *b)
{
	/* A SCSI name can contain an NAA or EUI-64 as text, and then gives the same WWID. */
	return a->worldwide && b->worldwide && !dsm_identity_worldwide_equal(a, b) &&
	       strcmp(a->wwid, b->wwid) != 0;
}

struct tally {
	bool strong_equal;
	bool weak_equal;
	bool differ;
};

/* Each designator of @a must equal one of the same type in @b, if @b has that type. */
static void compare_one_way(const struct dsm_identity *a, const struct dsm_identity *b,
			    struct tally *tally)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct dsm_designator *x = &a->designators[i];

		if (!has_equal(a, x, b))
			tally->differ |= find_conflict(a, x, b) != NULL;
		else if (dsm_designator_strong(a, x))
			tally->strong_equal = true;
		else
			tally->weak_equal = true;
	}
}

enum serial_match { SERIALS_UNKNOWN, SERIALS_EQUAL, SERIALS_DIFFER };

static enum serial_match compare_serials(const struct dsm_identity *a, const struct dsm_identity *b)
{
	if (!a->serial[0] || !b->serial[0])
		return SERIALS_UNKNOWN;
	return strcmp(a->serial, b->serial) == 0 ? SERIALS_EQUAL : SERIALS_DIFFER;
}

/* No strong designator matches, so the weak designators and serial numbers decide. */
static enum dsm_identity_match compare_weak(const struct tally *tally, enum serial_match serials,
					    bool allow_weak, enum dsm_identity_reason *reason)
{
	if (tally->differ || serials == SERIALS_DIFFER)
		return DSM_IDENTITY_DIFFERENT;
	if (!tally->weak_equal && serials != SERIALS_EQUAL)
		return DSM_IDENTITY_DIFFERENT;
	if (allow_weak)
		return DSM_IDENTITY_SAME;
	*reason = DSM_IDENTITY_REASON_WEAK;
	return DSM_IDENTITY_REFUSED;
}

enum dsm_identity_match dsm_identity_compare(const struct dsm_identity *a,
					     const struct dsm_identity *b, bool allow_weak,
					     enum dsm_identity_reason *reason)
{
	const enum serial_match serials = compare_serials(a, b);
	enum dsm_identity_reason unused;
	struct tally tally = { 0 };

	if (!reason)
		reason = &unused;
	*reason = DSM_IDENTITY_REASON_NONE;
	compare_one_way(a, b, &tally);
	compare_one_way(b, a, &tally);
	if (!tally.strong_equal)
		return compare_weak(&tally, serials, allow_weak, reason);
	if (tally.differ) {
		*reason = DSM_IDENTITY_REASON_DESIGNATOR;
		return DSM_IDENTITY_REFUSED;
	}
	if (serials == SERIALS_DIFFER) {
		*reason = DSM_IDENTITY_REASON_SERIAL;
		return DSM_IDENTITY_REFUSED;
	}
	return DSM_IDENTITY_SAME;
}

const char *dsm_identity_weakness_text(enum dsm_identity_weakness weakness)
{
	switch (weakness) {
	case DSM_IDENTITY_STRONG:
		break;
	case DSM_IDENTITY_NONE:
		return "it reports neither a designator (VPD 83h) nor a serial number (VPD 80h)";
	case DSM_IDENTITY_LOCAL_NAA:
		return "its best designator is only locally assigned (NAA 3)";
	case DSM_IDENTITY_VENDOR_ONLY:
		return "it has only vendor specific designators";
	case DSM_IDENTITY_SHORT_T10:
		return "its best designator is a T10 vendor ID with just the vendor name";
	case DSM_IDENTITY_BLANK:
		return "its designators are blank";
	case DSM_IDENTITY_SERIAL_ONLY:
		return "it has only a serial number (VPD 80h)";
	}
	return "its identifier is unique";
}

/* ---- describing a refusal ---- */

#define VALUE_TEXT_SIZE (2 * UINT8_MAX + 1) /* the longest designator in hexadecimal */
#define VALUE_SHOWN_MAX 64                  /* longer values are shortened with "..." */

__attribute__((format(printf, 3, 4))) static void append(char *text, size_t size,
							 const char *format, ...)
{
	const size_t used = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text + used, size - used, format, arguments);
	va_end(arguments);
}

static const char *type_name(uint8_t type)
{
	switch (type) {
	case DSM_DESIGNATOR_VENDOR:
		return "vendor specific ID";
	case DSM_DESIGNATOR_T10:
		return "T10 vendor ID";
	case DSM_DESIGNATOR_EUI64:
		return "EUI-64";
	case DSM_DESIGNATOR_NAA:
		return "NAA";
	case DSM_DESIGNATOR_MD5:
		return "MD5 ID";
	case DSM_DESIGNATOR_NAME:
		return "SCSI name";
	case DSM_DESIGNATOR_UUID:
		return "UUID";
	default:
		return "designator";
	}
}

static void format_hex(const struct dsm_identity *identity, const struct dsm_designator *designator,
		       char text[VALUE_TEXT_SIZE])
{
	const uint8_t *bytes = dsm_designator_bytes(identity, designator);

	text[0] = '\0';
	for (size_t i = 0; i < designator->length; i++)
		append(text, VALUE_TEXT_SIZE, "%02x", bytes[i]);
}

static void append_value(char *text, size_t size, const char *value, size_t skip)
{
	append(text, size, "%s%.*s%s", skip > 0 ? "..." : "", VALUE_SHOWN_MAX, value + skip,
	       strlen(value + skip) > VALUE_SHOWN_MAX ? "..." : "");
}

static void append_difference(char *text, size_t size, const struct dsm_identity *map,
			      const struct dsm_designator *x, const struct dsm_identity *path,
			      const struct dsm_designator *y)
{
	char of_map[VALUE_TEXT_SIZE], of_path[VALUE_TEXT_SIZE];
	size_t same = 0, skip;

	dsm_text_copy(of_map, sizeof(of_map), dsm_designator_bytes(map, x), x->length);
	dsm_text_copy(of_path, sizeof(of_path), dsm_designator_bytes(path, y), y->length);
	/* Text would hide a difference in padding or in unprintable bytes. */
	if (x->code_set == 1 || y->code_set == 1 || strcmp(of_map, of_path) == 0) {
		format_hex(map, x, of_map);
		format_hex(path, y, of_path);
	}
	while (of_map[same] && of_map[same] == of_path[same])
		same++;
	/* Keep the first difference visible when the values are shortened. */
	skip = same < VALUE_SHOWN_MAX ? 0 : same - VALUE_SHOWN_MAX / 4;
	/* A colon precedes the first difference. */
	append(text, size, "%s %s is '", strchr(text, ':') ? ";" : ":", type_name(x->type));
	append_value(text, size, of_path, skip);
	append(text, size, "', but the map has '");
	append_value(text, size, of_map, skip);
	append(text, size, "'");
}

/*
 * Whether @b has all designators of @a, except the weak ones. A short T10 vendor ID must match too,
 * because tgt reports a configured ID of up to 8 characters in that form.
 */
static bool keeps_designators(const struct dsm_identity *a, const struct dsm_identity *b)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct dsm_designator *x = &a->designators[i];

		if ((dsm_designator_strong(a, x) || x->type == DSM_DESIGNATOR_T10) &&
		    !has_equal(a, x, b))
			return false;
	}
	return true;
}

/* A SCSI name is often made from the target's name, so it does not identify a volume. */
static bool is_registered(const struct dsm_identity *identity, const struct dsm_designator *x)
{
	return x->type != DSM_DESIGNATOR_NAME && dsm_designator_worldwide(identity, x);
}

bool dsm_identity_same_volume(const struct dsm_identity *a, const struct dsm_identity *b)
{
	bool is_shared = false;

	for (size_t i = 0; i < a->count; i++) {
		const struct dsm_designator *x = &a->designators[i];

		if (!is_registered(a, x))
			continue;
		if (find_conflict(a, x, b))
			return false;
		is_shared |= has_equal(a, x, b);
	}
	return is_shared && strcmp(a->original_wwid, b->original_wwid) == 0;
}

bool dsm_identity_weak_change(const struct dsm_identity *before, const struct dsm_identity *after)
{
	if (dsm_identity_compare(before, after, true, NULL) != DSM_IDENTITY_REFUSED)
		return false;
	if (dsm_identity_same_volume(before, after))
		return true;
	return dsm_identity_is_stable(before) &&
	       strcmp(before->original_wwid, after->original_wwid) == 0 &&
	       strcmp(before->serial, after->serial) == 0 && keeps_designators(before, after) &&
	       keeps_designators(after, before);
}

static void append_differences(char *text, size_t size, const struct dsm_identity *map,
			       const struct dsm_identity *path)
{
	for (size_t i = 0; i < path->count; i++) {
		const struct dsm_designator *y = &path->designators[i];
		const struct dsm_designator *x = find_conflict(path, y, map);

		if (x)
			append_difference(text, size, map, x, path, y);
	}
	/* The map may have an additional designator of a type for which all of the path's match. */
	for (size_t i = 0; i < map->count; i++) {
		const struct dsm_designator *x = &map->designators[i];
		const struct dsm_designator *y = find_conflict(map, x, path);

		if (y && has_equal(path, y, map))
			append_difference(text, size, map, x, path, y);
	}
}

void dsm_identity_describe_refusal(const struct dsm_identity *map, const struct dsm_identity *path,
				   enum dsm_identity_reason reason, char *text, size_t size)
{
	text[0] = '\0';
	switch (reason) {
	case DSM_IDENTITY_REASON_NONE:
		break;
	case DSM_IDENTITY_REASON_WEAK:
		append(text, size,
		       "the LUN's identifier matches the map's, but may not be unique: %s",
		       dsm_identity_weakness_text(path->weakness));
		break;
	case DSM_IDENTITY_REASON_DESIGNATOR:
		append(text, size,
		       "only some of the LUN's designators (VPD 83h) match those of the map");
		append_differences(text, size, map, path);
		break;
	case DSM_IDENTITY_REASON_SERIAL:
		append(text, size,
		       "the designators (VPD 83h) match, but the serial number is '%s' and the "
		       "map has '%s'",
		       path->serial, map->serial);
		break;
	}
}
