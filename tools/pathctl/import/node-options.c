/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-options.h"

#include "base/cleanup.h"

#include "plan.h"
#include "lib/open-iscsi/record.h"
#include "lib/open-iscsi/settings.h"

static void import_setting(struct plan *plan, const struct record *record,
			   const struct setting *setting, const char *section)
{
	cleanup(freep) char *what = plan_format("%s: %s = %s", record_get(record, "node.name"),
						setting->key, setting->value);
	struct fault fault = { 0 };

	if (setting->effect == SETTING_SAME)
		plan_report(plan, PLAN_NOT_NEEDED, what, "%s", setting->reason);
	else if (setting->effect != SETTING_OPTION)
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", setting->reason);
	else if (plan_set(plan, section, setting->option->option, setting->text, &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
	else
		plan_report(plan, PLAN_IMPORTED, what, "[%s] %s = %s", section,
			    setting->option->option, setting->text);
}

void import_node_options(struct plan *plan, const struct record *record, const char *section)
{
	struct setting setting;

	for (size_t position = 0; setting_next(record, &position, &setting);)
		if (!setting.is_default)
			import_setting(plan, record, &setting, section);
}
