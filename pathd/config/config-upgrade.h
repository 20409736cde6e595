/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads lines that were valid for an earlier version of pathd: removed options, deprecated values,
 * and durations or sizes without a unit. They cause a notice instead of an error, because an upgrade
 * must never stop a host from booting. Internal to config/.
 */
#pragma once

#include "config.h"

/** A line "key = value". */
struct config_line {
	const char *key;
	const char *value;
	char with_unit[32]; /* storage for a rewritten ->value */
};

/**
 * config_upgrade_line - rewrite @line in the current syntax.
 * @section: as in the option table; NULL for a section that declares a portal, login or map
 * @notice: describes what is outdated; its text is empty if nothing is
 *
 * Returns false if the line must be ignored.
 */
bool config_upgrade_line(const char *section, struct config_line *line,
			 struct config_notice *notice);
