/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Converts the path settings of a policy command into records. They are stored by target and
 * portal, because path IDs do not survive a restart.
 */
#pragma once

#include "pathd/policy.h"

struct map;
struct store_path;

struct path_settings_request {
	const struct map *map;
	const struct policy_ops *policy;
	const struct policy_path_setting *settings;
	size_t count;
	bool merge; /* keep the other stored settings, as far as ->policy accepts them */
};

/**
 * path_settings_build - validate @request, and return all records that the map has afterwards.
 *
 * Returns 0, or -EINVAL in @fault. The caller frees *@records.
 */
int path_settings_build(const struct path_settings_request *request, struct store_path **records,
			size_t *count, struct fault *fault);
