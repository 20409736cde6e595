/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What an import comes to: settings for a file of pathd.conf(5), secrets for files of their own,
 * and what became of each thing that was found. Nothing here writes to the machine.
 */
#pragma once

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/fault.h"

#define PLAN_SECRETS "/etc/pathd/import" /* the folder of the secrets; only root reads it */

enum plan_verdict {
	PLAN_TAKEN,
	PLAN_NOT_NEEDED,
	PLAN_LOST, /* the user must do something, or do without */
};

struct plan_line {
	enum plan_verdict verdict;
	char *what; /* as the other's files have it */
	char *how;  /* what pathd has for it, or why there is none */
};

struct plan_secret {
	char *path; /* as the settings name it */
	char *text;
};

struct plan_setting;

/** Zeroed: nothing yet. */
struct plan {
	struct plan_line *lines;
	size_t line_count;
	struct plan_secret *secrets;
	size_t secret_count;
	struct plan_setting *settings;
	size_t setting_count;
	bool lacks_login; /* one that is needed is lost, or its credentials are */
	bool lacks_map;   /* one that is there would have nobody */
};

void plan_free(struct plan *plan); /* for cleanup(), too */

/** plan_need - @memory; where that is NULL the program ends. */
void *plan_need(void *memory);

/** plan_format - text that the caller frees; never NULL: without memory the program ends. */
char *plan_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *plan_format_list(const char *format, va_list arguments);

/**
 * plan_tell - what became of @what; what was told already is not told again.
 * @format: how, or why not; never with a secret in it
 */
void plan_tell(struct plan *plan, enum plan_verdict verdict, const char *what, const char *format,
	       ...) __attribute__((format(printf, 4, 5)));

/**
 * plan_set - `key = value` in [section].
 *
 * Returns 0 also when it says so already; -EEXIST: it says something else; -EINVAL: a line of a
 * configuration file cannot say it.
 */
int plan_set(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault);

/** plan_add - as plan_set(), for an option that may be given several times. */
int plan_add(struct plan *plan, const char *section, const char *key, const char *value,
	     struct fault *fault);

/** plan_has - is the line there already? */
bool plan_has(const struct plan *plan, const char *section, const char *key, const char *value);

/** plan_uses - does a section other than @section have this line? */
bool plan_uses(const struct plan *plan, const char *key, const char *value, const char *section);

/**
 * plan_set_secret - `key = FILE` in [section], and the file with @secret.
 * @name: of the file
 *
 * Returns as plan_set(); -EEXIST also where the file has another secret already.
 */
int plan_set_secret(struct plan *plan, const char *section, const char *key, const char *name,
		    const char *secret, struct fault *fault);

/** plan_text - the file of pathd.conf(5), without secrets; NULL without memory. */
char *plan_text(const struct plan *plan);
