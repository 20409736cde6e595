/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What `pathctl import --edited` must know about earlier imports, and cannot see in their settings.
 * IMPORT_DECISIONS has one key on each line. Later versions read it, so these forms must not change:
 *
 *   plain-disk SECTION                    the LUN was in direct use, so it has `use = no`
 *   not-imported SOURCE                   this line of multipath.conf has been reported
 *   refused REASON [SECTION] KEY = VALUE  the refusal of this setting has been reported
 */
#pragma once

#include "plan.h"

#define IMPORT_DECISIONS PLAN_SECRETS "/decisions"
#define IMPORT_OLD_REPORT PLAN_SECRETS "/report" /* pathd 0.3.0 wrote this instead */

/** Why an edit does not change a setting. */
enum refusal {
	REFUSAL_NONE,
	REFUSAL_OWN_VALUE,
	REFUSAL_SET_BY_COMMAND,
	REFUSAL_MAP_IN_USE,
};

/* These return a key, which the caller frees. */
char *decision_plain_disk(const char *section);
char *decision_not_imported(const char *source);
char *decision_refused(const struct plan_setting *setting, enum refusal refusal);

/** decisions_add - add @key to plan->decisions. */
void decisions_add(struct plan *plan, const char *key);

/** decisions_have - return whether @decisions, which may be NULL, has the line @key. */
bool decisions_have(const char *decisions, const char *key);

/**
 * decisions_read - return the text of IMPORT_DECISIONS below @root, which the caller frees. Without
 * that file, it is derived from IMPORT_OLD_REPORT. Returns NULL if there are no decisions.
 */
char *decisions_read(const char *root);

/**
 * decisions_text - return the text for IMPORT_DECISIONS, which the caller frees.
 * @earlier: the result of decisions_read(), to which the decisions of @plan are added; or NULL
 */
char *decisions_text(const char *earlier, const struct plan *plan);
