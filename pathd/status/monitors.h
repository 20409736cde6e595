/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The state of the code that watches for problems. */
#pragma once

#include "sessions/sessions.h"

/** The part of struct manager that status/ writes. */
struct manager_monitors {
	struct history *history; /* NULL: no incidents are recorded */
};

/* history/history.c */
/** Starts to record incidents, if there is a history file. Blocks. */
void history_open(struct manager *manager);
/** Notices the start of a stall, which has no event, and its end. Call before stall_on_report(). */
void history_on_io_report(const struct map *map, const struct plane_io_report *report);
/** Notices the start and the end of a plain disk's stall. Call before stall_on_disk_report(). */
void history_on_disk_report(const struct path *path, const struct plane_io_report *report);
void history_close(struct manager *manager);
