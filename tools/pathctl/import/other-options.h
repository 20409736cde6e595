/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reports the options of multipath-tools that have no pathd option. */
#pragma once

struct conf;
struct conf_entry;
struct plan;
struct scope;

/** Returns a static reason if pathd behaves as @entry specifies without an option, or else NULL. */
const char *why_option_is_not_needed(const struct plan *plan, const struct conf_entry *entry);

/** report_built_in_options - report the built-in options in @scope that pathd does not follow. */
void report_built_in_options(const struct scope *scope);

/** report_remaining_lines - report each line of the files that has no verdict yet. Call it last. */
void report_remaining_lines(struct plan *plan, const struct conf *conf);
