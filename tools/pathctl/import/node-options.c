/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-options.h"

#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "plan.h"
#include "lib/open-iscsi/record.h"
#include "lib/open-iscsi/settings.h"

/* The login options whose defaults can differ from open-iscsi's: name, default and any remark. */
static const char *const pathd_defaults[][3] = {
	{ "abort-timeout", "5s" },
	{ "login-timeout", "15s" },
	{ "time2wait", "0" },
	{ "header-digest", "prefer-none" },
	{ "data-digest", "prefer-none" },
	{ "queue-depth", "128", ", which the kernel rounds up to 241," },
};

static void report_default(struct plan *plan, const struct setting *setting)
{
	cleanup(freep) char *what = plan_format("%s = %s", setting->key, setting->value);

	if (setting->effect == SETTING_UNSUPPORTED)
		plan_report(plan, PLAN_CHANGED, what, "%s", setting->reason);
	for (size_t i = 0; setting->effect == SETTING_OPTION && i < ARRAY_SIZE(pathd_defaults); i++)
		if (strcmp(pathd_defaults[i][0], setting->option->option) == 0 &&
		    strcmp(pathd_defaults[i][1], setting->text) != 0)
			plan_report(plan, PLAN_CHANGED, what,
				    "pathd's default is %s = %s%s instead of %s",
				    pathd_defaults[i][0], pathd_defaults[i][1],
				    pathd_defaults[i][2] ?: "", setting->text);
}

static void import_setting(struct plan *plan, const struct record *record,
			   const struct setting *setting, const char *section)
{
	cleanup(freep) char *what = plan_format("%s: %s = %s", record_get(record, "node.name"),
						setting->key, setting->value);
	const struct plan_item item = { .what = what, .section = section };
	struct fault fault = { 0 };

	if (setting->effect == SETTING_SAME)
		plan_report(plan, PLAN_NOT_NEEDED, what, "%s", setting->reason);
	else if (setting->effect != SETTING_OPTION)
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", setting->reason);
	else if (plan_set(plan, section, setting->option->option, setting->text, &fault) < 0)
		plan_report_item(plan, PLAN_NOT_IMPORTED, &item, "%s", fault.text);
	else
		plan_report_item(plan, PLAN_IMPORTED, &item, "[%s] %s = %s", section,
				 setting->option->option, setting->text);
}

void import_node_options(struct plan *plan, const struct record *record, const char *section,
			 uint32_t disk_timeout_s)
{
	struct setting setting;
	const char *key;

	for (size_t position = 0; record_next_unknown(record, &position, &key);) {
		cleanup(freep) char *what =
			plan_format("%s = %s", key,
				    strstr(key, "password") ? "(hidden)" : record_get(record, key));

		plan_report(plan, PLAN_NOT_IMPORTED, what, "pathd does not know this setting");
	}
	for (size_t position = 0; setting_next(record, &position, &setting);) {
		if (setting.effect == SETTING_OPTION &&
		    strcmp(setting.option->option, "nop-timeout") == 0)
			setting_set_silence(record, disk_timeout_s, &setting);
		if (setting.is_default)
			report_default(plan, &setting);
		else
			import_setting(plan, record, &setting, section);
	}
}
