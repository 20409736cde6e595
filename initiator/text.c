/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parsing of untrusted key=value pairs, and writing of pairs to a bounded buffer. RFC 7143, 6.1. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/fault.h"

#include "pathd/iscsi-text.h"

static bool is_printable(char c)
{
	return c > ' ' && c < 0x7f;
}

const char *iscsi_text_sanitize(const char *text, size_t length, char shown[ISCSI_TEXT_SHOWN_SIZE])
{
	size_t i;

	for (i = 0; i < length && i < ISCSI_TEXT_SHOWN_SIZE - 1; i++)
		shown[i] = is_printable(text[i]) || text[i] == ' ' ? text[i] : '?';
	shown[i] = '\0';
	return shown;
}

/* Split @string at the first '='. @length excludes the NUL. */
static int split(const char *string, size_t length, struct iscsi_text_pair *pair,
		 struct fault *fault)
{
	const char *equals = memchr(string, '=', length);
	char shown[ISCSI_TEXT_SHOWN_SIZE];

	if (!equals)
		return fault_set(fault, -EPROTO, "iSCSI parameter '%s' has no '='",
				 iscsi_text_sanitize(string, length, shown));
	*pair = (struct iscsi_text_pair){
		.key = string,
		.key_length = (size_t)(equals - string),
		.value = equals + 1,
		.value_length = length - (size_t)(equals - string) - 1,
	};
	if (pair->key_length == 0 || pair->key_length > ISCSI_KEY_MAX)
		return fault_set(fault, -EPROTO,
				 "the name of an iSCSI parameter has %zu bytes; must be 1 to %d",
				 pair->key_length, ISCSI_KEY_MAX);
	return 0;
}

static int check_characters(const struct iscsi_text_pair *pair, struct fault *fault)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];

	for (size_t i = 0; i < pair->key_length; i++)
		if (!is_printable(pair->key[i]))
			return fault_set(fault, -EPROTO,
					 "iSCSI parameter name '%s' has an illegal character",
					 iscsi_text_sanitize(pair->key, pair->key_length, shown));
	return 0;
}

int iscsi_text_next(struct iscsi_text_reader *reader, struct iscsi_text_pair *pair,
		    struct fault *fault)
{
	char shown[ISCSI_TEXT_SHOWN_SIZE];
	const char *string;
	size_t length;

	while (reader->offset < reader->length && !reader->bytes[reader->offset])
		reader->offset++;
	if (reader->offset >= reader->length)
		return 0;
	string = reader->bytes + reader->offset;
	length = strnlen(string, reader->length - reader->offset);
	if (length == reader->length - reader->offset)
		return fault_set(fault, -EPROTO, "iSCSI parameter '%s' is not NUL-terminated",
				 iscsi_text_sanitize(string, length, shown));
	if (split(string, length, pair, fault) < 0)
		return -EPROTO;
	if (check_characters(pair, fault) < 0)
		return -EPROTO;
	pair->known = iscsi_key_find(pair->key, pair->key_length);
	reader->offset += length + 1;
	return 1;
}

int iscsi_text_write(struct iscsi_text_writer *writer, struct fault *fault, const char *key,
		     const char *format, ...)
{
	const size_t room = writer->size - writer->length;
	const size_t begin = strlen(key) + 1;
	char *to = writer->bytes + writer->length;
	va_list arguments;
	int length;

	if (begin >= room)
		return fault_set(fault, -EMSGSIZE,
				 "iSCSI parameter %s does not fit in the "
				 "request",
				 key);
	memcpy(to, key, begin - 1);
	to[begin - 1] = '=';
	va_start(arguments, format);
	length = vsnprintf(to + begin, room - begin, format, arguments);
	va_end(arguments);
	if (length < 0 || (size_t)length >= room - begin)
		return fault_set(fault, -EMSGSIZE,
				 "iSCSI parameter %s does not fit in the "
				 "request",
				 key);
	writer->length += begin + (size_t)length + 1;
	return 0;
}

int iscsi_key_write(struct iscsi_text_writer *writer, const struct iscsi_key *key, uint32_t value,
		    struct fault *fault)
{
	switch (key->type) {
	case ISCSI_KEY_NUMBER:
		return iscsi_text_write(writer, fault, key->name, "%u", value);
	case ISCSI_KEY_BOOLEAN:
		return iscsi_text_write(writer, fault, key->name, "%s", value ? "Yes" : "No");
	case ISCSI_KEY_LIST:
		assert(value < ISCSI_KEY_WORDS_MAX && key->words[value]);
		return iscsi_text_write(writer, fault, key->name, "%s", key->words[value]);
	case ISCSI_KEY_TEXT:
		break;
	}
	assert(!"a text key has no numeric value");
	return -EMSGSIZE;
}
