/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "base/array.h"
#include "kernel/maps.h"
#include "util/memory.h"

/*
 * Find the lowest group number above @after (or at all, if @first). Returns false if there is none.
 */
static bool next_group(const struct dm_maps_config *config, bool first, uint32_t after,
		       uint32_t *group)
{
	bool found = false;

	for (size_t i = 0; i < config->path_count; i++) {
		const uint32_t candidate = config->paths[i].group;

		if (!first && candidate <= after)
			continue;
		if (!found || candidate < *group)
			*group = candidate;
		found = true;
	}
	return found;
}

static void add_group(struct dm_table *table, const struct dm_maps_config *config, uint32_t group)
{
	for (size_t i = 0; i < config->path_count; i++) {
		const struct dm_maps_path *path = &config->paths[i];

		if (path->group != group)
			continue;
		table->paths[table->path_count++] = (struct dm_table_path){
			.device = path->device,
			.sequence = path->sequence,
			.group = table->group_count,
			.active = path->usable,
			.unverified = !path->usable && !path->disconnected,
			.removable = path->removable,
		};
	}
	table->group_count++;
}

struct dm_table *dm_table_build(const struct dm_maps_config *config, bool queue)
{
	const size_t bytes = config->path_count * sizeof(struct dm_table_path);
	struct dm_table *table = memory_new(sizeof(*table) + bytes);
	uint32_t group = 0;

	assert(config->path_count <= POLICY_PATHS_MAX);
	table->size_sectors = config->size_sectors;
	table->queue = queue;
	table->read_only = config->spec.lun.read_only;
	table->partitions = config->spec.options.partitions;
	table->plain = true;
	if (config->path_count > 0) {
		table->needs_flushes = config->spec.lun.write_cache_reported && !table->read_only;
		snprintf(table->selector, sizeof(table->selector), "%s",
			 config->spec.policy->selector);
		snprintf(table->path_args, sizeof(table->path_args), "%s",
			 config->spec.policy->selector_path_args);
		snprintf(table->custom, sizeof(table->custom), "%s", config->spec.options.selector);
	}
	for (bool first = true; next_group(config, first, group, &group); first = false)
		add_group(table, config, group);
	table->current = dm_table_best_group(table);
	return table;
}

bool dm_table_has_active(const struct dm_table *table)
{
	for (size_t i = 0; table && i < table->path_count; i++)
		if (table->paths[i].active)
			return true;
	return false;
}

uint32_t dm_table_best_group(const struct dm_table *table)
{
	for (size_t i = 0; i < table->path_count; i++)
		if (table->paths[i].active)
			return table->paths[i].group;
	return 0;
}

struct dm_table_path *dm_table_find(const struct dm_table *table, dev_t device)
{
	for (size_t i = 0; i < table->path_count; i++)
		if (table->paths[i].device == device)
			return (struct dm_table_path *)&table->paths[i];
	return NULL;
}

static unsigned int count_words(const char *text)
{
	unsigned int words = *text != '\0';

	for (; *text; text++)
		words += *text == ' ';
	return words;
}

/* An output buffer and the current position in it. */
struct writer {
	char *text;
	size_t length;
};

__attribute__((format(printf, 2, 3))) static void write_text(struct writer *writer,
							     const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	writer->length += (size_t)vsnprintf(writer->text + writer->length,
					    DM_TABLE_TEXT_MAX - writer->length, format, arguments);
	va_end(arguments);
	assert(writer->length < DM_TABLE_TEXT_MAX);
}

static void write_group(struct writer *writer, const struct dm_table *table, uint32_t group)
{
	const char *path_args = *table->custom ? "" : table->path_args;
	unsigned int count = 0;

	for (size_t i = 0; i < table->path_count; i++)
		count += table->paths[i].group == group;
	if (*table->custom)
		write_text(writer, " %s", table->custom);
	else
		write_text(writer, " %s 0", table->selector);
	write_text(writer, " %u %u", count, count_words(path_args));
	for (size_t i = 0; i < table->path_count; i++) {
		const struct dm_table_path *path = &table->paths[i];

		if (path->group == group)
			write_text(writer, " %u:%u%s%s", major(path->device), minor(path->device),
				   *path_args ? " " : "", path_args);
	}
}

void dm_table_format(const struct dm_table *table, char *text)
{
	struct writer writer = { .text = text };

	write_text(&writer, "%u", (table->queue ? 1U : 0U) + (table->bio_mode ? 2U : 0U));
	if (table->queue)
		write_text(&writer, " queue_if_no_path");
	if (table->bio_mode)
		write_text(&writer, " queue_mode bio");
	/* Specify no hardware handler, so the kernel keeps the one that it attached to the disk. */
	write_text(&writer, " 0 %u %u", table->group_count,
		   table->group_count ? table->current + 1 : 0);
	for (uint32_t group = 0; group < table->group_count; group++)
		write_group(&writer, table, group);
}
