/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <json-c/json.h>

#include "context.h"
#include "lib/json.h"
#include "list.h"
#include "table.h"
#include "lib/text.h"

const struct option_spec list_options[] = {
	{ "names", NULL, "print only the names, one per line", false },
	TABLE_OPTIONS,
	{ 0 },
};

static void print_names(const struct screen *screen, const struct table *table,
			struct json_object *reply)
{
	for (size_t i = 0; i < length_of(reply, table->list); i++) {
		print_safe(screen->out, text_of(element_of(reply, table->list, i), table->name),
			   screen->utf8);
		fputc('\n', screen->out);
	}
}

void print_list(struct context *context, const struct arguments *arguments,
		const struct table *table, struct json_object *reply)
{
	if (context->json)
		report_json(context, reply);
	else if (arguments_flag(arguments, "names"))
		print_names(&context->screen, table, reply);
	else
		table_print(table, &context->screen, reply);
}

enum status show_list(struct context *context, const struct arguments *arguments,
		      const char *method, struct json_object *parameters, const struct table *table)
{
	struct json_object *reply = NULL;
	enum status status = table_choose(context, arguments, table);

	if (status != STATUS_DONE) {
		json_object_put(parameters);
		return status;
	}
	if (table->other_members && !context->json) {
		parameters = parameters ?: json_object_new_object();
		if (arguments_flag(arguments, "names"))
			json_add_words(parameters, "members", table->name);
		else
			table_request_members(table, &context->screen, parameters);
	}
	status = call_method(context, method, parameters, &reply);
	if (status == STATUS_DONE)
		print_list(context, arguments, table, reply);
	json_object_put(reply);
	return status;
}

struct quantity_text quantity_of(struct json_object *object, const char *member,
				 enum quantity_unit unit)
{
	return quantity_format((uint64_t)number_of(object, member), unit);
}

void format_ago(const struct screen *screen, int64_t time_us, char *out, size_t size)
{
	char duration[32];

	if (time_us <= 0) {
		snprintf(out, size, "never");
		return;
	}
	format_duration((int64_t)screen->now_us - time_us, duration, sizeof(duration));
	snprintf(out, size, "%s ago", duration);
}
