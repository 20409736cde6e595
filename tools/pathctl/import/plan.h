/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The result of an import: settings for a pathd.conf(5) file, secrets for separate files, and a
 * report on each item that was found. Nothing here writes any files.
 */
#pragma once

#include <stdarg.h>
#include <stddef.h>

#include "base/fault.h"

#define PLAN_SECRETS "/etc/pathd/import" /* directory for secrets; readable only by root */
#define PLAN_BUILT_IN PLAN_SECRETS "/multipath-built-in.conf"
#define PLAN_PRODUCTS "/etc/pathd/conf.d/00-built-in.conf"

enum plan_outcome {
	PLAN_IMPORTED,
	PLAN_NOT_NEEDED,   /* pathd behaves the same without the setting */
	PLAN_CHANGED,      /* a default that the user has not set, and that is different in pathd */
	PLAN_NOT_IMPORTED, /* the user must act or do without the setting */
};

/** The subject of a report line. Decisions use ->in_conf and ->section, never the wording. */
struct plan_item {
	const char *what;    /* its description in the report */
	bool in_conf;        /* it is a line of multipath.conf, or an edited binding */
	const char *section; /* the [login] or [portal] section that receives it; or NULL */
	bool is_notable;     /* it is printed even if it is imported or not needed */
};

struct plan_line {
	enum plan_outcome outcome;
	char *what;      /* the item as it appears in the original files */
	char *how;       /* the pathd equivalent, or why there is none */
	bool in_conf;    /* the item is a line of multipath.conf */
	char *section;   /* the [login] or [portal] section that receives it; or NULL */
	bool is_notable; /* the item is skipped, or pathd behaves differently */
};

struct plan_secret {
	char *path; /* as referenced by the settings */
	char *text;
};

struct plan_setting {
	char *section;
	char *key; /* "": only the section header */
	char *value;
};

/** A zeroed struct is an empty plan. */
struct plan {
	struct plan_line *lines;
	size_t line_count;
	struct plan_secret *secrets;
	size_t secret_count;
	struct plan_setting *settings;
	size_t setting_count;
	struct json_object *by_section, *by_value; /* each member has positions in ->settings */
	bool skips_manual; /* input: the import leaves sessions with a manual startup to iscsid */
	bool keeps_iscsid; /* input: the import leaves all sessions to iscsid */
	const struct plan *earlier; /* input: the import that a new conversion replaces, or NULL */
	bool only_written; /* input: no default of multipath-tools applies, because none ever has */
	const char
		*closed_maps; /* input: " WWID " of each map that a blacklist may remove, or NULL */
	char *logins;         /* "TARGET PORTAL automatic|manual" for each login; NULL: none */
	char *decisions;      /* the lines for IMPORT_DECISIONS; NULL: none */
	char *built_in;       /* the text for PLAN_BUILT_IN; NULL: keep that file */
	char *products;       /* the text for PLAN_PRODUCTS; NULL: keep that file */
	bool lacks_login;     /* a required login or its credentials could not be imported */
	bool needs_iscsid;    /* one such login uses an offload HBA */
	bool lacks_map;       /* an existing map would be left unmanaged */
	bool waits_for_close; /* a skipped line can apply once a map is closed or renamed */
};

void plan_free(struct plan *plan); /* also usable with cleanup() */

/** plan_check_alloc - return @memory, or exit the program if it is NULL. */
void *plan_check_alloc(void *memory);

/** plan_format - return a formatted string that the caller frees. Exits if out of memory. */
char *plan_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *plan_format_list(const char *format, va_list arguments);

/**
 * plan_report - add a report line with the outcome for @what, unless the same line already exists.
 * @what: NULL adds no line
 * @format: how the item was imported, or why it was not; must never contain a secret
 */
void plan_report(struct plan *plan, enum plan_outcome outcome, const char *what, const char *format,
		 ...) __attribute__((format(printf, 4, 5)));

/**
 * plan_report_item - add a report line with the outcome for @item, unless the same line exists.
 * @item: copied; NULL adds no line
 * @format: how the item was imported, or why it was not; must never contain a secret
 */
void plan_report_item(struct plan *plan, enum plan_outcome outcome, const struct plan_item *item,
		      const char *format, ...) __attribute__((format(printf, 4, 5)));

/** plan_item_new - return an item with a copy of @what. free() frees it. */
struct plan_item *plan_item_new(const char *what, bool in_conf);

/** plan_mentions - return whether the report has a line for @what. */
bool plan_mentions(const struct plan *plan, const char *what);

/**
 * plan_set - set `key = value` in [section].
 *
 * Returns 0, also if the key already has this value; -EEXIST if it has a different value; or
 * -EINVAL if the line cannot be written in a configuration file.
 */
int plan_set(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault);

/**
 * plan_add - add `key = value` to [section], for an option that may be repeated.
 *
 * Returns 0, also if this line exists, or -EINVAL if it cannot be written in a configuration file.
 */
int plan_add(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault);

/** plan_drop_sections - remove the sections that start with @prefix, and their report lines. */
void plan_drop_sections(struct plan *plan, const char *prefix);

/** plan_truncate_report - remove all report lines except the first @count. */
void plan_truncate_report(struct plan *plan, size_t count);

/** plan_drop_logins - remove the [login] sections, and the report lines that refer to them. */
void plan_drop_logins(struct plan *plan);

/** plan_get - return the first value of @key in @section, or in any section if that is NULL. */
const char *plan_get(const struct plan *plan, const char *section, const char *key);

/** plan_count - return the number of lines for @key in @section. */
size_t plan_count(const struct plan *plan, const char *section, const char *key);

/** plan_count_sections - return the number of sections whose names start with @prefix. */
size_t plan_count_sections(const struct plan *plan, const char *prefix);

/** plan_has - return whether @section already has this line. */
bool plan_has(const struct plan *plan, const char *section, const char *key, const char *value);

/** plan_uses - return whether a section other than @section has this line. */
bool plan_uses(const struct plan *plan, const char *key, const char *value, const char *section);

/**
 * plan_set_secret - set `key = FILE` in [section], and add that file with @secret as its content.
 * @name: the file name
 *
 * Returns the same as plan_set(), and also -EEXIST if the file already has a different secret.
 */
int plan_set_secret(struct plan *plan, const char *section, const char *key, const char *name,
		    const char *secret, struct fault *fault);

/** plan_keep_spelling - keep the capital letters of the initiator name. @earlier: the last import */
void plan_keep_spelling(struct plan *plan, const struct plan *earlier);

/**
 * plan_text - return the text of the pathd.conf(5) file, which contains no secrets, or NULL if out
 * of memory.
 */
char *plan_text(const struct plan *plan);

/** plan_parse - add the settings in the text of a pathd.conf(5) file. Modifies @text, which may be NULL. */
void plan_parse(struct plan *plan, char *text);
