/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers shared by the subcommands that print lists. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/quantity.h"

#include "command.h"

struct context;
struct json_object;
struct screen;
struct table;

/** The options --names and --output. */
extern const struct option_spec list_options[];

/**
 * show_list - call a method and print the reply as @table, or as JSON with --json.
 * @parameters: consumed; may be NULL
 *
 * With --names, prints only the name of each row, one per line.
 */
enum status show_list(struct context *context, const struct arguments *arguments,
		      const char *method, struct json_object *parameters,
		      const struct table *table);

/**
 * print_list - print rows that do not come from the daemon: as @table, as JSON with --json, or only
 * their names with --names.
 *
 * Call table_choose() first.
 */
void print_list(struct context *context, const struct arguments *arguments,
		const struct table *table, struct json_object *reply);

/** quantity_of - format the setting @member of @object, which is in @unit, as users write it. */
struct quantity_text quantity_of(struct json_object *object, const char *member,
				 enum quantity_unit unit);

/** format_ago - format the age of a timestamp, such as "3 s ago", or "never" if @time_us is 0. */
void format_ago(const struct screen *screen, int64_t time_us, char *out, size_t size);
