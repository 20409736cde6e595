/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Combines a new conversion of multipath.conf with the previous import. This changes no file. */
#pragma once

#include "plan.h"

struct edit {
	const struct plan *previous; /* the settings of the previous import */
	const char *report;          /* its plan_report_text(); NULL: unknown */
	const struct plan *own;      /* the settings in pathd's other files */
	/* Returns why a changed setting of one map must not be applied, or NULL. */
	const char *(*refuse)(void *owner, const struct plan_setting *setting);
	void *owner;
};

/**
 * edit_merge - fill the empty plan @out with the map settings of @fresh and the other previous settings.
 *
 * A setting that would override one of pathd's own, or that is refused, keeps its previous value. The
 * lines of @out report all that is not applied, unless the previous report had it too.
 */
void edit_merge(const struct edit *edit, const struct plan *fresh, struct plan *out);
