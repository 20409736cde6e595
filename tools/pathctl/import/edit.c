/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "edit.h"

#include <string.h>

#include "base/cleanup.h"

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
	cleanup(freep) char *line = plan_format("[%s] %s = no; ", setting->section, setting->key);

	return !is_about_maps(setting) || (edit->report && strstr(edit->report, line));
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

static const char *why_refused(const struct edit *edit, const struct plan_setting *setting)
{
	if (plan_has(edit->previous, setting->section, setting->key, setting->value))
		return NULL;
	for (size_t i = 0; i < edit->own->setting_count; i++)
		if (overrides(setting, &edit->own->settings[i]))
			return "pathd.conf or a file in conf.d has its own value; change it there";
	return starts_with(setting->section, "map ") ? edit->refuse(edit->owner, setting) : NULL;
}

static void report(const struct edit *edit, struct plan *out, const struct plan_line *line)
{
	cleanup(freep) char *text = plan_line_text(line);

	if (!edit->report || !strstr(edit->report, text))
		plan_report_item(out, PLAN_NOT_IMPORTED,
				 &(struct plan_item){ .what = line->what, .source = line->source },
				 "%s", line->how);
}

static void merge_setting(const struct edit *edit, const struct plan_setting *setting,
			  struct plan *out)
{
	cleanup(freep) char *what = plan_format("[%s] %s = %s", setting->section, setting->key,
						setting->value);
	const char *why = why_refused(edit, setting);

	add(out, setting,
	    why ? plan_get(edit->previous, setting->section, setting->key) : setting->value);
	if (why)
		report(edit, out,
		       &(struct plan_line){
			       .outcome = PLAN_NOT_IMPORTED, .what = what, .how = (char *)why });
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
			report(edit, out, &fresh->lines[i]);
}
