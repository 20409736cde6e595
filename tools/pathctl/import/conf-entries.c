/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "conf-entries.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "plan.h"

void conf_free(struct conf *conf)
{
	for (size_t i = 0; i < conf->text_count; i++)
		free(conf->texts[i]);
	free(conf->entries);
	free(conf->texts);
	*conf = (struct conf){ 0 };
}

/* Returns a copy of @text that is freed with @conf. */
static const char *store_string(struct conf *conf, const char *text)
{
	conf->texts = plan_check_alloc(
		reallocarray(conf->texts, conf->text_count + 1, sizeof(*conf->texts)));
	conf->texts[conf->text_count] = plan_format("%s", text);
	return conf->texts[conf->text_count++];
}

static void append(void *owner, const struct conf_entry *entry)
{
	struct conf *conf = owner;

	conf->entries =
		plan_check_alloc(reallocarray(conf->entries, conf->count + 1, sizeof(*entry)));
	conf->entries[conf->count++] = (struct conf_entry){
		.section = store_string(conf, entry->section),
		.block = entry->block,
		.block_name = store_string(conf, entry->block_name),
		.key = store_string(conf, entry->key),
		.value = store_string(conf, entry->value),
		.file = entry->file ? store_string(conf, entry->file) : NULL,
		.line = entry->line,
	};
}

int conf_read(struct conf *conf, const char *built_in, const char *root, size_t *built_in_count,
	      struct fault *fault)
{
	struct multipath_conf_reader reader = { .visit = append, .owner = conf };
	int code;

	if (built_in && multipath_conf_parse_dump(&reader, built_in) < 0)
		plan_check_alloc(NULL);
	*built_in_count = conf->count;
	code = multipath_conf_read(&reader, root, fault);
	conf->blocks = reader.blocks;
	return code;
}

static void renumber(struct conf *conf, unsigned int block, unsigned int number)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block)
			conf->entries[i].block = number;
}

void conf_merge_map_blocks(struct conf *conf)
{
	cleanup(freep)
		const char **wwids = plan_check_alloc(calloc(conf->blocks + 1, sizeof(*wwids)));

	for (unsigned int block = 1; block <= conf->blocks; block++) {
		wwids[block] = conf_value(conf, "multipaths", block, "wwid");
		for (unsigned int earlier = 1; wwids[block][0] && earlier < block; earlier++)
			if (strcmp(wwids[earlier], wwids[block]) == 0)
				renumber(conf, earlier, block);
	}
}

const struct conf_entry *conf_get(const struct conf *conf, const char *section, unsigned int block,
				  const char *key)
{
	for (size_t i = conf->count; i > 0; i--) {
		const struct conf_entry *entry = &conf->entries[i - 1];

		if (entry->block == block && strcmp(entry->section, section) == 0 &&
		    strcmp(entry->key, key) == 0)
			return entry;
	}
	return NULL;
}

const char *conf_value(const struct conf *conf, const char *section, unsigned int block,
		       const char *key)
{
	const struct conf_entry *entry = conf_get(conf, section, block, key);

	return entry ? entry->value : "";
}

static char *format_source(const struct conf_entry *entry)
{
	if (conf_is_unparsed(entry))
		return plan_format("text `%s`", entry->value);
	if (conf_is_blacklist(entry))
		return plan_format("%s: %s %s", entry->section, entry->key, entry->value);
	return plan_format("%s %s", entry->key, entry->value);
}

struct plan_item *conf_describe(const struct conf_entry *entry)
{
	cleanup(freep) char *source = format_source(entry);
	cleanup(freep) char *what =
		entry->file
			? plan_format("%s (%s:%u)", source, entry->file, entry->line)
			: plan_format("%s (multipath-tools, section %s)", source, entry->section);

	return plan_item_new(what, entry->file != NULL);
}

bool conf_is_in(const struct conf_entry *entry, const char *section)
{
	return strcmp(entry->section, section) == 0;
}

bool conf_is_blacklist(const struct conf_entry *entry)
{
	return conf_is_one_of(entry->section, "blacklist blacklist_exceptions");
}

bool conf_is_unparsed(const struct conf_entry *entry)
{
	return conf_is_in(entry, "");
}

bool conf_is_one_of(const char *word, const char *list)
{
	const size_t length = strlen(word);

	for (; *list; list += strcspn(list, " "), list += *list == ' ')
		if (strcspn(list, " ") == length && strncmp(list, word, length) == 0)
			return true;
	return false;
}
