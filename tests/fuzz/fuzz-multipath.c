/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Fuzzer for the command lines that any user can send to the multipathd-compatible socket. The last
 * argument is also used as a format string. Invariants:
 * - The split arguments contain no quotes, and are unchanged by joining and splitting them again.
 * - The formatted heading has the same length as the row below it.
 */
#include <assert.h>
#include <json-c/json.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "compat/multipath/format.h"
#include "compat/multipath/view.h"
#include "compat/multipath/words.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_round_trip(const struct words *words)
{
	char *line = words_join((int)words->count, (char *const *)words->word);
	struct words again;

	assert(line && words_split(line, &again) == 0 && again.count == words->count);
	for (size_t i = 0; i < words->count; i++)
		assert(strcmp(again.word[i], words->word[i]) == 0);
	words_free(&again);
	free(line);
}

static void check_format(const char *format)
{
	static struct multipath_view view = { .sys = "/nowhere" };
	static struct multipath_map map = { .view = &view };
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	if (!map.map)
		map.map = json_tokener_parse("{\"name\":\"a\",\"wwid\":\"36001405aa0000000\","
					     "\"vendor\":\"EXAMPLE\",\"size_bytes\":65536}");
	view.maps = &map;
	view.map_count = 1;
	format_maps(out, format, false, &view);
	fclose(out);
	assert(length % 2 == 0 && text[length / 2 - 1] == '\n' && text[length - 1] == '\n');
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *line = malloc(size + 1);
	struct words words;
	bool empty = false;

	memcpy(line, data, size);
	line[size] = '\0';
	if (words_split(line, &words) == 0 && words.count > 0) {
		for (size_t i = 0; i < words.count; i++) {
			assert(!strchr(words.word[i], '"'));
			empty |= !*words.word[i];
		}
		if (!empty)
			check_round_trip(&words);
		check_format(words.word[words.count - 1]);
	}
	words_free(&words);
	free(line);
	return 0;
}
