/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * What an import has found on the running host, and a new conversion of multipath.conf can find
 * neither there nor in the imported settings. Later versions read IMPORT_DECISIONS, so the forms of
 * its lines must not change. Other lines are ignored.
 *
 *   plain-disk SECTION  the LUN was in direct use, so it has `use = no`
 *   timer KEY VALUE     a session had this timer, from which the timeouts of maps are derived
 */
#pragma once

#include "plan.h"

#define IMPORT_DECISIONS PLAN_SECRETS "/decisions"

/** decisions_add_plain_disk - note in @plan that the LUN of @section is in direct use. */
void decisions_add_plain_disk(struct plan *plan, const char *section);

/** decisions_write - write IMPORT_DECISIONS for @plan below @root. Blocks. */
int decisions_write(const struct plan *plan, const char *root, struct fault *fault);

/**
 * decisions_restore - add the recorded timers to @plan, in a [login] section without a target, and
 * the plain disks that still have `use = no` in @plan->earlier.
 */
void decisions_restore(struct plan *plan, const char *root);
