/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Choose the target port group to activate, and the path on which to send the command. */
#include "switch-internal.h"

#define RANKS 8

static bool is_ready(const struct dsm_switch_path *path)
{
	return path->readiness == DSM_SWITCH_READY;
}

const struct dsm_switch_path *switch_active(const struct dsm_switch_view *view)
{
	const struct dsm_switch_path *found = NULL;

	for (size_t i = 0; i < view->count; i++) {
		const struct dsm_switch_path *path = &view->paths[i];

		if (is_ready(path) && dsm_alua_state_active(path->state) &&
		    (!found || path->state == DSM_ALUA_OPTIMIZED))
			found = path;
	}
	return found;
}

const struct dsm_switch_path *switch_member(const struct dsm_switch_view *view, uint16_t group_id)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->paths[i].group_id == group_id)
			return &view->paths[i];
	return NULL;
}

bool switch_group_is_ready(const struct dsm_switch_view *view, uint16_t group_id)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->paths[i].group_id == group_id && is_ready(&view->paths[i]))
			return true;
	return false;
}

bool switch_has_readiness(const struct dsm_switch_view *view, enum dsm_switch_readiness readiness)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->paths[i].readiness == readiness)
			return true;
	return false;
}

bool switch_has_ready(const struct dsm_switch_view *view, enum dsm_alua_state state)
{
	for (size_t i = 0; i < view->count; i++)
		if (is_ready(&view->paths[i]) && view->paths[i].state == state)
			return true;
	return false;
}

bool switch_has_pending_active(const struct dsm_switch_view *view)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->paths[i].readiness == DSM_SWITCH_PENDING &&
		    dsm_alua_state_active(view->paths[i].state))
			return true;
	return false;
}

/* Lower is better. */
static unsigned int rank(const struct dsm_switch_path *path)
{
	return (path->marginal ? 4U : 0U) + (path->admin_preferred ? 0U : 2U) +
	       (path->preferred ? 0U : 1U);
}

/* Only standby groups qualify. An unavailable group is in maintenance or cannot access the data. */
static bool is_ready_standby(const struct dsm_switch_path *path)
{
	return is_ready(path) && path->state == DSM_ALUA_STANDBY;
}

const struct dsm_switch_path *switch_pick_standby(const struct dsm_switch_view *view,
						  unsigned int failures)
{
	unsigned int count = 0;
	unsigned int skip;

	for (size_t i = 0; i < view->count; i++)
		count += is_ready_standby(&view->paths[i]);
	skip = count > 0 ? failures % count : 0;
	for (unsigned int wanted = 0; wanted < RANKS; wanted++)
		for (size_t i = 0; i < view->count; i++)
			if (is_ready_standby(&view->paths[i]) && rank(&view->paths[i]) == wanted &&
			    skip-- == 0)
				return &view->paths[i];
	return NULL;
}

const struct dsm_switch_path *switch_pick_in_group(const struct dsm_switch_view *view,
						   uint16_t group_id)
{
	const struct dsm_switch_path *found = NULL;

	for (size_t i = 0; i < view->count; i++) {
		const struct dsm_switch_path *path = &view->paths[i];

		if (path->group_id == group_id && is_ready(path) && (!found || found->marginal))
			found = path;
	}
	return found;
}

/* Higher is better; 0 if the path's group is not preferred. */
static unsigned int preference_score(const struct dsm_switch_path *path)
{
	if (!path->admin_preferred && !path->preferred)
		return 0;
	return (path->admin_preferred ? 16U : 8U) + (path->state == DSM_ALUA_OPTIMIZED ? 4U : 0U) +
	       (is_ready(path) ? 2U : 0U) + (path->marginal ? 0U : 1U);
}

const struct dsm_switch_path *dsm_switch_preferred(const struct dsm_switch_path *paths,
						   size_t count)
{
	const struct dsm_switch_path *found = NULL;

	for (size_t i = 0; i < count; i++)
		if (preference_score(&paths[i]) > (found ? preference_score(found) : 0))
			found = &paths[i];
	return found;
}
