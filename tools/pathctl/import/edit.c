/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "edit.h"

#include <string.h>

#include "base/cleanup.h"

static const char *const refusal_texts[] = {
	[REFUSAL_OWN_VALUE] = "pathd.conf or a file in conf.d has its own value; change it there",
	[REFUSAL_SET_BY_COMMAND] =
		"a pathctl command has set this option for the map; change it with pathctl",
	[REFUSAL_MAP_IN_USE] = "the map is in use; stop its users first",
};

static bool starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_about_maps(const struct plan_setting *setting)
{
	return starts_with(setting->section, "map") || starts_with(setting->section, "device ") ||
	       strcmp(setting->section, "claim") == 0;
}

static void add(struct plan *out, const struct plan_setting *setting, const char *value)
{
	if (value)
		plan_add(out, setting->section, setting->key, value, NULL);
}

/* A disk that was in direct use at the migration stays a plain disk, even if it is idle now. */
static bool must_stay(const struct edit *edit, const struct plan_setting *setting)
{
	cleanup(freep) char *key = decision_plain_disk(setting->section);

	return !is_about_maps(setting) ||
	       (strcmp(setting->key, "use") == 0 && decisions_have(edit->decisions, key));
}

/* The more specific section takes precedence, whichever file has it. */
static bool overrides(const struct plan_setting *setting, const struct plan_setting *own)
{
	const bool same_section = strcmp(setting->section, own->section) == 0;

	if (starts_with(own->section, "map ")) /* only one file may have such a section */
		return same_section;
	if (strcmp(setting->key, "exclude") == 0 || strcmp(setting->key, "except") == 0 ||
	    !*own->key)
		return false;
	if (strcmp(setting->key, own->key) != 0 &&
	    !(starts_with(setting->key, "no-path") && starts_with(own->key, "no-path")))
		return false;
	return same_section || (is_about_maps(own) && strcmp(setting->section, "map") != 0);
}

static enum refusal why_refused(const struct edit *edit, const struct plan_setting *setting)
{
	if (plan_has(edit->previous, setting->section, setting->key, setting->value))
		return REFUSAL_NONE;
	for (size_t i = 0; i < edit->own->setting_count; i++)
		if (overrides(setting, &edit->own->settings[i]))
			return REFUSAL_OWN_VALUE;
	return starts_with(setting->section, "map ") ? edit->refuse(edit->owner, setting)
						     : REFUSAL_NONE;
}

static void report_line(const struct edit *edit, struct plan *out, const struct plan_line *line)
{
	const struct plan_item item = { .what = line->what, .source = line->source };
	cleanup(freep) char *key = decision_not_imported(line->source);

	if (!decisions_have(edit->decisions, key))
		plan_report_item(out, PLAN_NOT_IMPORTED, &item, "%s", line->how);
}

static void report_refusal(const struct edit *edit, struct plan *out,
			   const struct plan_setting *setting, enum refusal refusal)
{
	cleanup(freep) char *key = decision_refused(setting, refusal);
	cleanup(freep) char *what = plan_format("[%s] %s = %s", setting->section, setting->key,
						setting->value);

	if (decisions_have(edit->decisions, key))
		return;
	decisions_add(out, key);
	plan_report(out, PLAN_NOT_IMPORTED, what, "%s", refusal_texts[refusal]);
}

static void merge_setting(const struct edit *edit, const struct plan_setting *setting,
			  struct plan *out)
{
	const enum refusal refusal = why_refused(edit, setting);

	if (refusal == REFUSAL_NONE) {
		add(out, setting, setting->value);
		return;
	}
	add(out, setting, plan_get(edit->previous, setting->section, setting->key));
	report_refusal(edit, out, setting, refusal);
}

void edit_merge(const struct edit *edit, const struct plan *fresh, struct plan *out)
{
	const char *mode = plan_get(edit->previous, "claim", "find-multipaths");

	for (size_t i = 0; i < edit->previous->setting_count; i++)
		if (must_stay(edit, &edit->previous->settings[i]))
			add(out, &edit->previous->settings[i], edit->previous->settings[i].value);
	for (size_t i = 0; i < fresh->setting_count; i++)
		if (is_about_maps(&fresh->settings[i]))
			merge_setting(edit, &fresh->settings[i], out);
	/* The import of a host without multipath-tools has selected this, not multipath.conf. */
	if (mode && !plan_get(fresh, "claim", "find-multipaths") &&
	    plan_get(edit->previous, "initiator", "name"))
		plan_add(out, "claim", "find-multipaths", mode, NULL);
	for (size_t i = 0; i < fresh->line_count; i++)
		if (fresh->lines[i].outcome == PLAN_NOT_IMPORTED && fresh->lines[i].source)
			report_line(edit, out, &fresh->lines[i]);
}
