/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Syntax of multipath.conf(5): a section opens with `NAME {` and closes with `}`, each on a
 * separate line, and the rest of such a line is ignored. Other lines are `KEYWORD VALUE`. A value
 * is an extended regular expression, negated by a leading '!'. Outside quotes, # and ! begin a
 * comment.
 */
#include "multipath-blacklist.h"

#include <glob.h>
#include <limits.h>
#include <regex.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"

/* A regular expression that matches all of these samples is assumed to match the whole class. */
static const char *const iscsi_protocols[] = { "scsi:iscsi" };
static const char *const all_protocols[] = { "scsi:iscsi", "scsi:fcp", "scsi:sas", "scsi:unspec" };
static const char *const devnodes[] = { "sda", "sdq", "sdzz" };
static const char *const wwids[] = { "36001405abd1000000000000000000000", "0QEMU_disk", "2e3a" };

/* The combined effect of the rules with one keyword: protocol, devnode or wwid. */
struct kind {
	bool iscsi; /* the blacklist covers all iSCSI disks */
	bool all;
	bool excepted; /* blacklist_exceptions has a rule with this keyword */
};

struct blacklist {
	struct kind protocol;
	struct kind devnode;
	struct kind wwid;
	unsigned int depth;
	enum { SECTION_OTHER, SECTION_BLACKLIST, SECTION_EXCEPTIONS } section;
};

static bool matches_all(const char *expression, const char *const *samples, size_t count)
{
	const bool negated = expression[0] == '!';
	bool all = true;
	regex_t regex;

	if (regcomp(&regex, expression + negated, REG_EXTENDED | REG_NOSUB) != 0)
		return false;
	for (size_t i = 0; i < count && all; i++)
		all = (regexec(&regex, samples[i], 0, NULL, 0) == 0) != negated;
	regfree(&regex);
	return all;
}

static void parse_value(struct blacklist *list, const char *keyword, const char *value)
{
	struct kind *kind;
	bool iscsi;
	bool all;

	if (strcmp(keyword, "protocol") == 0) {
		kind = &list->protocol;
		iscsi = matches_all(value, iscsi_protocols, ARRAY_SIZE(iscsi_protocols));
		all = matches_all(value, all_protocols, ARRAY_SIZE(all_protocols));
	} else if (strcmp(keyword, "devnode") == 0) {
		kind = &list->devnode;
		iscsi = all = matches_all(value, devnodes, ARRAY_SIZE(devnodes));
	} else if (strcmp(keyword, "wwid") == 0) {
		kind = &list->wwid;
		iscsi = all = matches_all(value, wwids, ARRAY_SIZE(wwids));
	} else {
		return;
	}
	if (list->section == SECTION_EXCEPTIONS) {
		kind->excepted = true;
		return;
	}
	kind->iscsi = kind->iscsi || iscsi;
	kind->all = kind->all || all;
}

/* The next word, without its quotes; NULL at the end of the line or at a comment. */
static char *next_word(char **rest)
{
	char *word = *rest + strspn(*rest, " \t\n");
	const bool quoted = *word == '"';
	size_t length;

	if (*word == '\0' || *word == '#' || *word == '!')
		return NULL;
	word += quoted;
	length = strcspn(word, quoted ? "\"\n" : " \t\n");
	*rest = word + length + (word[length] != '\0');
	word[length] = '\0';
	return word;
}

static void parse_line(struct blacklist *list, char *line)
{
	char *rest = line;
	const char *first = next_word(&rest);
	const char *second = first ? next_word(&rest) : NULL;

	if (!first)
		return;
	if (strcmp(first, "}") == 0) {
		list->depth -= list->depth > 0;
		return;
	}
	if (!second)
		return;
	if (strcmp(second, "{") == 0) {
		if (list->depth++ == 0)
			list->section = strcmp(first, "blacklist") == 0 ? SECTION_BLACKLIST
					: strcmp(first, "blacklist_exceptions") == 0
						? SECTION_EXCEPTIONS
						: SECTION_OTHER;
		return;
	}
	if (list->depth == 1 && list->section != SECTION_OTHER)
		parse_value(list, first, second);
}

static void read_conf(struct blacklist *list, const char *path)
{
	FILE *file = fopen(path, "re");
	char line[1024];

	list->depth = 0;
	while (file && fgets(line, sizeof(line), file))
		parse_line(list, line);
	if (file)
		fclose(file);
}

void multipath_conf_blacklists(const char *root, bool *iscsi, bool *all)
{
	struct blacklist list = { .section = SECTION_OTHER };
	const struct kind *const kinds[] = { &list.protocol, &list.devnode, &list.wwid };
	char path[PATH_MAX];
	glob_t files;

	snprintf(path, sizeof(path), "%s/etc/multipath.conf", root);
	read_conf(&list, path);
	snprintf(path, sizeof(path), "%s/etc/multipath/conf.d/*.conf", root);
	if (glob(path, 0, NULL, &files) == 0) {
		for (size_t i = 0; i < files.gl_pathc; i++)
			read_conf(&list, files.gl_pathv[i]);
		globfree(&files);
	}
	*iscsi = *all = false;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		*iscsi = *iscsi || (kinds[i]->iscsi && !kinds[i]->excepted);
		*all = *all || (kinds[i]->all && !kinds[i]->excepted);
	}
}
