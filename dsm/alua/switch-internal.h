/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Queries on the paths of a view, in switch-choose.c. NULL means that no path matches. */
#pragma once

#include "pathd/dsm-switch.h"

/** Return a ready path in an active group, preferably an optimized one. */
const struct dsm_switch_path *switch_active(const struct dsm_switch_view *view);
/** Return any path of the group, from which to read the group's state. */
const struct dsm_switch_path *switch_member(const struct dsm_switch_view *view, uint16_t group_id);
/** Whether the group has a ready path. */
bool switch_group_is_ready(const struct dsm_switch_view *view, uint16_t group_id);
/** Whether some path has the readiness @readiness; whether some ready path is in ALUA @state. */
bool switch_has_readiness(const struct dsm_switch_view *view, enum dsm_switch_readiness readiness);
bool switch_has_ready(const struct dsm_switch_view *view, enum dsm_alua_state state);
/** Whether a pending path is in a group that was last reported as active. */
bool switch_has_pending_active(const struct dsm_switch_view *view);
/** Return the best ready standby path. Each of the @failures rotates to the next best. */
const struct dsm_switch_path *switch_pick_standby(const struct dsm_switch_view *view,
						  unsigned int failures);
/** Return a ready path of the group, preferably not marginal, on which to send the command. */
const struct dsm_switch_path *switch_pick_in_group(const struct dsm_switch_view *view,
						   uint16_t group_id);
