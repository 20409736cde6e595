/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Counters of failed logins by cause, for monitoring. */
#include <json-c/json.h>

#include "util/json-members.h"
#include "core/describe.h"
#include "sessions.h"

void login_failure_count(struct manager *manager, const struct fault *fault)
{
	const struct cause_row *row = cause_row(fault);
	size_t index = 0;

	while (cause_row_at(index) != row)
		index++;
	manager->sessions->login_failures[index]++;
}

struct json_object *manager_describe_login_failures(struct manager *manager)
{
	struct json_object *list = json_object_new_array();
	const struct cause_row *row;

	for (size_t i = 0; (row = cause_row_at(i)); i++) {
		struct json_object *out;

		if (manager->sessions->login_failures[i] == 0)
			continue;
		out = json_object_new_object();
		put_text(out, "cause", row->name);
		put_number(out, "count", manager->sessions->login_failures[i]);
		json_object_array_add(list, out);
	}
	return list;
}
