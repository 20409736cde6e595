/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Combines a new conversion of multipath.conf with the previous import. This changes no file. */
#pragma once

#include "decisions.h"
#include "plan.h"

struct edit {
	const struct plan *previous; /* the settings of the previous import */
	const char *decisions;       /* the result of decisions_read() */
	const struct plan *own;      /* the settings in pathd's other files */
	/* Returns why a changed setting of one map must not be applied. */
	enum refusal (*refuse)(void *owner, const struct plan_setting *setting);
	void *owner;
};

/**
 * edit_merge - fill the empty plan @out with the map settings of @fresh and the other previous settings.
 *
 * A setting that would override one of pathd's own, or that is refused, keeps its previous value. The
 * lines of @out report all that is not applied, unless @edit->decisions has it already.
 */
void edit_merge(const struct edit *edit, const struct plan *fresh, struct plan *out);
