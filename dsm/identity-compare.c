/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Comparison of device identifiers. Every designator type that both LUNs report must match. */
#include <string.h>

#include "identity.h"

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

bool dsm_identity_worldwide_equal(const struct dsm_identity *a, const struct dsm_identity *b)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct dsm_designator *x = &a->designators[i];

		if (!dsm_designator_worldwide(a, x))
			continue;
		for (size_t j = 0; j < b->count; j++)
			if (same_kind(a, x, b, &b->designators[j]) &&
			    equal(a, x, b, &b->designators[j]))
				return true;
	}
	return false;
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
		bool kind = false;
		bool found = false;

		for (size_t j = 0; j < b->count; j++) {
			const struct dsm_designator *y = &b->designators[j];

			if (!same_kind(a, x, b, y))
				continue;
			kind = true;
			found = found || equal(a, x, b, y);
		}
		if (found && dsm_designator_strong(a, x))
			tally->strong_equal = true;
		else if (found)
			tally->weak_equal = true;
		else if (kind)
			tally->differ = true;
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
		return "it has neither a designator nor a serial number";
	case DSM_IDENTITY_LOCAL_NAA:
		return "its only designator is locally assigned (NAA 3)";
	case DSM_IDENTITY_VENDOR_ONLY:
		return "its only designator is vendor specific";
	case DSM_IDENTITY_SHORT_T10:
		return "its only designator is a vendor name";
	case DSM_IDENTITY_BLANK:
		return "its designators are blank";
	case DSM_IDENTITY_SERIAL_ONLY:
		return "it has only a serial number (VPD 80h)";
	}
	return "it is strong";
}

const char *dsm_identity_reason_text(enum dsm_identity_reason reason)
{
	switch (reason) {
	case DSM_IDENTITY_REASON_NONE:
		break;
	case DSM_IDENTITY_REASON_WEAK:
		return "the identities are equal but weak";
	case DSM_IDENTITY_REASON_DESIGNATOR:
		return "some designators are equal, others differ";
	case DSM_IDENTITY_REASON_SERIAL:
		return "the designators are equal, the serial numbers differ";
	}
	return "none";
}
