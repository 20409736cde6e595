/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* User-visible names of devices, and of the states in views.h. */
#include "views.h"

#include <string.h>

bool names_device(const char *name, const char *device)
{
	static const char directory[] = "/dev/";

	if (strncmp(name, directory, strlen(directory)) == 0)
		name += strlen(directory);
	return *device && strcmp(name, device) == 0;
}

const char *manager_portal_state_name(enum manager_portal_state state)
{
	switch (state) {
	case MANAGER_PORTAL_NEW:
		break;
	case MANAGER_PORTAL_DISCOVERING:
		return "discovering";
	case MANAGER_PORTAL_OK:
		return "ok";
	case MANAGER_PORTAL_FAILED:
		return "failed";
	}
	return "new";
}

const char *manager_session_state_name(enum manager_session_state state)
{
	switch (state) {
	case MANAGER_SESSION_CONNECTING:
		break;
	case MANAGER_SESSION_PROBING:
		return "probing";
	case MANAGER_SESSION_UP:
		return "up";
	case MANAGER_SESSION_RECONNECTING:
		return "reconnecting";
	case MANAGER_SESSION_LOGGING_OUT:
		return "logging-out";
	case MANAGER_SESSION_FAILED:
		return "failed";
	}
	return "connecting";
}

const char *manager_path_state_name(enum manager_path_state state)
{
	switch (state) {
	case MANAGER_PATH_CHECKING:
		return "checking";
	case MANAGER_PATH_UP:
		return "up";
	case MANAGER_PATH_STANDBY:
		return "standby";
	case MANAGER_PATH_FAILED:
		return "failed";
	case MANAGER_PATH_ADMIN_FAILED:
		return "admin-failed";
	case MANAGER_PATH_MARGINAL:
		return "marginal";
	case MANAGER_PATH_AWAITING_KEY:
		return "awaiting-key";
	case MANAGER_PATH_DOWN:
		break;
	}
	return "down";
}

const char *manager_map_state_name(enum manager_map_state state)
{
	switch (state) {
	case MANAGER_MAP_NEW:
		break;
	case MANAGER_MAP_OK:
		return "ok";
	case MANAGER_MAP_DEGRADED:
		return "degraded";
	case MANAGER_MAP_QUEUEING:
		return "queueing";
	case MANAGER_MAP_FAILING:
		return "failing";
	}
	return "new";
}

const char *manager_policy_source_name(enum manager_policy_source source)
{
	switch (source) {
	case MANAGER_POLICY_BUILT_IN:
		break;
	case MANAGER_POLICY_DEFAULT:
		return "default";
	case MANAGER_POLICY_HARDWARE:
		return "hardware";
	case MANAGER_POLICY_MAP:
		return "map";
	}
	return "built-in";
}
