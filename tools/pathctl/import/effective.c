/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "effective.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"
#include "pathd/wwids-file.h"

#include "conf-entries.h"
#include "machine.h"
#include "other-options.h"
#include "plan.h"

#define COMMAND(line) "PATH=$PATH:/usr/sbin:/sbin timeout 30 " line " 2>/dev/null"

/* The replacements in pathd-compat print pathd's own settings, and no device entries. */
static char *run(const char *command)
{
	FILE *pipe = popen(command, "re");
	cleanup(freep) char *text = machine_read_all(pipe);

	if (!pipe || pclose(pipe) != 0 || !text || !strstr(text, "\tdevice {"))
		return NULL;
	return take(text);
}

struct effective_dump effective_query(void)
{
	struct effective_dump dump = { 0 };

	/* A query would start a stopped multipathd through multipathd.socket. */
	if (conflict_find_process("", "multipathd"))
		dump.text = run(COMMAND("multipathd show config"));
	dump.running = dump.text != NULL;
	if (!dump.text)
		dump.text = run(COMMAND("multipath -t"));
	if (!dump.text) /* pathd-compat has diverted it */
		dump.text = run(COMMAND("multipath.original -t"));
	return dump;
}

/* ---- finding the lines of the files in the dump ---- */

/* The dump has one spelling for values that have several. */
static const char *normalize(const char *value)
{
	if (conf_is_one_of(value, "1 on yes"))
		return "yes";
	return conf_is_one_of(value, "0 off no fail") ? "no" : value;
}

static bool same_value(const struct conf_entry *a, const struct conf_entry *b)
{
	return strcmp(normalize(a->value), normalize(b->value)) == 0;
}

/* Returns whether both entries set the same option for the same LUNs. */
static bool same_setting(const struct conf *conf, const struct conf_entry *a,
			 const struct conf_entry *b)
{
	static const char *const keys[] = { "wwid", "vendor", "product", "revision", "type" };

	if (strcmp(a->key, b->key) != 0 || strcmp(a->section, b->section) != 0 ||
	    strcmp(a->block_name, b->block_name) != 0)
		return false;
	if (conf_is_blacklist(a) && !same_value(a, b))
		return false;
	for (size_t i = 0; a->block != 0 && i < ARRAY_SIZE(keys); i++)
		if (strcmp(conf_value(conf, a->section, a->block, keys[i]),
			   conf_value(conf, b->section, b->block, keys[i])) != 0)
			return false;
	return true;
}

/* Copies the file and line of @line to its entry among the first @dumped, or reports it. */
static void locate(struct plan *plan, struct conf *conf, size_t dumped, bool running,
		   const struct conf_entry *line)
{
	cleanup(freep) struct plan_item *item = conf_describe(line);
	const struct conf_entry *other = NULL;

	for (size_t i = dumped; i > 0; i--) {
		struct conf_entry *entry = &conf->entries[i - 1];

		if (!same_setting(conf, entry, line))
			continue;
		if (!entry->file && same_value(entry, line)) {
			entry->file = line->file;
			entry->line = line->line;
			return;
		}
		other = other ?: entry;
	}
	if (other && other->file)
		plan_report_item(plan, PLAN_NOT_NEEDED, item, "overridden by %s:%u", other->file,
				 other->line);
	else if (other && strcmp(line->key, "features") == 0 &&
		 strstr(line->value, "queue_if_no_path"))
		plan_report_item(
			plan,
			why_option_is_not_needed(plan, other) ? PLAN_IMPORTED : PLAN_NOT_IMPORTED,
			item,
			"queue_if_no_path counts as no_path_retry queue unless that option is set; "
			"pathd imports no other feature");
	else if (strcmp(line->key, "config_dir") == 0)
		plan_report_item(plan, PLAN_IMPORTED, item,
				 "the files in this directory were read");
	else if (other && why_option_is_not_needed(plan, other) &&
		 why_option_is_not_needed(plan, line))
		plan_report_item(plan, PLAN_NOT_NEEDED, item, "%s",
				 why_option_is_not_needed(plan, line));
	else
		plan_report_item(
			plan, PLAN_NOT_IMPORTED, item,
			"not in effect: `%s` reports %s%s; the line is invalid or obsolete%s",
			running ? "multipathd show config" : "multipath -t",
			other ? "the value " : "no such setting", other ? other->value : "",
			running ? ", or multipathd has not reloaded it" : "");
}

/* ---- saving the built-in settings ---- */

static void print_built_in(FILE *out, const struct conf *conf, const char *section,
			   unsigned int block)
{
	for (size_t i = 0; i < conf->count; i++) {
		const struct conf_entry *entry = &conf->entries[i];

		if (entry->block == block && conf_is_in(entry, section) &&
		    (!entry->file || conf_is_one_of(entry->key, "vendor product revision")))
			fprintf(out, "%s%s \"%s\"\n", block ? "\t\t" : "\t", entry->key,
				entry->value);
	}
}

/* The dump merges a block from the files into the built-in block for the same device. */
static bool has_built_in(const struct conf *conf, unsigned int block)
{
	for (size_t i = 0; i < conf->count; i++)
		if (conf->entries[i].block == block && !conf->entries[i].file &&
		    conf_is_in(&conf->entries[i], "devices"))
			return true;
	return false;
}

static char *format_built_in(const struct conf *conf)
{
	char *text = NULL;
	size_t size = 0;
	FILE *out = plan_check_alloc(open_memstream(&text, &size));

	fputs("# The built-in settings of multipath-tools, saved by `pathctl import` for later "
	      "imports.\ndefaults {\n",
	      out);
	print_built_in(out, conf, "defaults", 0);
	fputs("}\ndevices {\n", out);
	for (unsigned int block = 1; block <= conf->blocks; block++) {
		if (!has_built_in(conf, block))
			continue;
		fputs("\tdevice {\n", out);
		print_built_in(out, conf, "devices", block);
		fputs("\t}\n", out);
	}
	fputs("}\n", out);
	return plan_check_alloc(fclose(out) == 0 ? text : NULL);
}

/* ---- entry point ---- */

static bool has_wwids_file(const char *root)
{
	cleanup(freep) char *path = plan_format("%s" WWIDS_FILE_DIR "/" WWIDS_FILE_NAME, root);

	return access(path, F_OK) == 0;
}

void effective_read(struct plan *plan, const char *root, const struct effective_dump *dump,
		    struct conf *out)
{
	cleanup(freep) char *saved = machine_text(root, PLAN_BUILT_IN);
	struct fault fault = { 0 };
	size_t dumped;

	if (conf_read(out, dump->text ?: saved, root, &dumped, &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, "multipath.conf", "%s", fault.text);
	out->in_use = dump->running || saved || out->count > dumped || has_wwids_file(root);
	out->running = dump->running;
	out->complete = dumped > 0;
	if (!out->in_use) {
		conf_free(out);
		return;
	}
	for (size_t i = 0; i < out->count; i++)
		if (conf_is_unparsed(&out->entries[i])) {
			cleanup(freep) struct plan_item *item = conf_describe(&out->entries[i]);

			plan_report_item(plan, PLAN_NOT_IMPORTED, item, "%s",
					 out->entries[i].block_name);
		}
	if (dump->text) {
		for (size_t i = out->count; i > dumped; i--)
			if (!conf_is_unparsed(&out->entries[i - 1]))
				locate(plan, out, dumped, dump->running, &out->entries[i - 1]);
		out->count = dumped;
		plan->built_in = format_built_in(out);
	} else if (!saved) {
		plan_report(plan, PLAN_NOT_IMPORTED, "the built-in settings of multipath-tools",
			    "they are not known, and for many arrays they override the defaults "
			    "section; to import them, run the import as root on the host itself "
			    "while multipath-tools is installed");
	}
	conf_merge_map_blocks(out);
}
