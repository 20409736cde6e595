/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Format the WWID as multipath-tools and udev do: the digit of the designator type, then
 * hexadecimal or text. Priority: NAA 6, 5, 2, EUI-64, SCSI name, T10, NAA 3; the first designator
 * wins a tie. If multipath-tools would find no WWID, pathd falls back to UUID, MD5, vendor
 * specific, and finally "S" with the serial number of page 80h. The result is reduced to
 * the alphabet of pathd/wwid.h.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "pathd/wwid.h"

#include "identity.h"

static int rank(const struct dsm_identity *identity, const struct dsm_designator *designator)
{
	switch (designator->type) {
	case DSM_DESIGNATOR_NAA:
		switch (dsm_designator_naa(identity, designator)) {
		case 6:
			return 10;
		case 5:
			return 9;
		case 2:
			return 8;
		default:
			return 4;
		}
	case DSM_DESIGNATOR_EUI64:
		return 7;
	case DSM_DESIGNATOR_NAME:
		return 6;
	case DSM_DESIGNATOR_T10:
		return designator->length >= 8 ? 5 : 0;
	case DSM_DESIGNATOR_UUID:
		return 3;
	case DSM_DESIGNATOR_MD5:
		return 2;
	default:
		return 1;
	}
}

static const struct dsm_designator *best_of(const struct dsm_identity *identity)
{
	const struct dsm_designator *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < identity->count; i++) {
		const struct dsm_designator *designator = &identity->designators[i];

		if (rank(identity, designator) > best_rank) {
			best = designator;
			best_rank = rank(identity, designator);
		}
	}
	return best;
}

struct writer {
	char *text;
	size_t used;
	size_t size;
};

static void put(struct writer *writer, char byte)
{
	if (writer->used + 1 < writer->size)
		writer->text[writer->used++] = byte;
	writer->text[writer->used] = '\0';
}

static void put_hex(struct writer *writer, const uint8_t *bytes, size_t length)
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < length; i++) {
		put(writer, digits[bytes[i] >> 4]);
		put(writer, digits[bytes[i] & 0x0f]);
	}
}

/*
 * Stop at NUL. Replace each run of spaces with '_', except at the end, and non-printables with '?'.
 */
static void put_text(struct writer *writer, const uint8_t *bytes, size_t length)
{
	bool gap = false;

	for (size_t i = 0; i < length && bytes[i]; i++) {
		if (bytes[i] == ' ') {
			gap = true;
			continue;
		}
		if (gap)
			put(writer, '_');
		gap = false;
		put(writer, isgraph(bytes[i]) && bytes[i] < 0x7f ? (char)bytes[i] : '?');
	}
}

static void put_name(struct writer *writer, const uint8_t *bytes, size_t length)
{
	if (memcmp(bytes, "iqn.", 4) == 0) {
		put(writer, '8');
		put_text(writer, bytes + 4, length - 4);
		return;
	}
	put(writer, memcmp(bytes, "eui.", 4) == 0 ? '2' : '3');
	for (size_t i = 4; i < length && bytes[i]; i++)
		put(writer, isalnum(bytes[i]) ? (char)tolower(bytes[i]) : '?');
}

static void format_original(struct dsm_identity *identity, const struct dsm_designator *best,
			    const char *vendor, const char *product)
{
	struct writer writer = { .text = identity->original_wwid,
				 .size = sizeof(identity->original_wwid) };
	const uint8_t *bytes;

	if (!best) {
		if (identity->serial[0])
			snprintf(identity->original_wwid, sizeof(identity->original_wwid),
				 "S%s_%s_%s", vendor, product, identity->serial);
		for (char *at = identity->original_wwid; *at; at++)
			*at = *at == ' ' ? '_' : *at;
		return;
	}
	bytes = dsm_designator_bytes(identity, best);
	switch (best->type) {
	case DSM_DESIGNATOR_NAME:
		put_name(&writer, bytes, best->length);
		break;
	case DSM_DESIGNATOR_T10:
		put(&writer, '1');
		put_text(&writer, bytes, best->length);
		break;
	default: /* the type as one hexadecimal digit, then the bytes in hexadecimal */
		put(&writer, "0123456789abcdef"[best->type & 0x0f]);
		put_hex(&writer, bytes, best->length);
		break;
	}
}

void dsm_wwid_format(struct dsm_identity *identity, const char *vendor, const char *product)
{
	const struct dsm_designator *best = best_of(identity);

	identity->worldwide = best && dsm_designator_worldwide(identity, best);
	format_original(identity, best, vendor, product);
	wwid_reduce(identity->original_wwid, identity->wwid, sizeof(identity->wwid));
}

/* Programs differ in how they replace spaces and punctuation, so compare without those. */
static bool has_form(const char *wwid, const char *prefix, const char *names, const char *value)
{
	char form[2 * DSM_WWID_SIZE], reduced[DSM_WWID_SIZE];

	snprintf(form, sizeof(form), "%s%s%s", prefix, names, value);
	wwid_reduce(form, form, sizeof(form));
	wwid_reduce(wwid, reduced, sizeof(reduced));
	for (const char *a = form, *b = reduced; *value; a++, b++) {
		a += strspn(a, "_");
		b += strspn(b, "_");
		if (*a != *b || !*a)
			return *a == *b;
	}
	return false;
}

bool dsm_wwid_is_derived(const char *wwid, const struct dsm_identity *identity, const char *vendor,
			 const char *product)
{
	char names[DSM_WWID_SIZE];

	snprintf(names, sizeof(names), "%s%s", vendor, product);
	for (size_t i = 0; i < identity->count; i++) {
		const struct dsm_designator *designator = &identity->designators[i];
		const uint8_t *bytes = dsm_designator_bytes(identity, designator);
		const char type[] = { "0123456789abcdef"[designator->type & 0x0f], '\0' };
		char value[DSM_WWID_SIZE] = "";
		struct writer writer = { .text = value, .size = sizeof(value) };

		if (designator->code_set == 1) /* binary */
			put_hex(&writer, bytes, designator->length);
		else
			put_text(&writer, bytes, designator->length);
		if (has_form(wwid, type, "", value) || has_form(wwid, type, names, value))
			return true;
	}
	return has_form(wwid, "", "", identity->wwid) || has_form(wwid, "", "", identity->serial) ||
	       has_form(wwid, "S", names, identity->serial);
}
