/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writes the result of an import to /etc/pathd. */
#pragma once

#include <sys/types.h>

#include "base/fault.h"

struct plan;

#define IMPORT_FILE "/etc/pathd/conf.d/00-import.conf"
/* These two files are shared with pathd-changeover, which describes them. */
#define IMPORT_LOGINS "/etc/pathd/import/logins"
#define IMPORT_SERVICES "/etc/pathd/import/services"

enum import_stage {
	IMPORT_NOT_SWITCHED, /* no import has switched the daemons, or it was reverted */
	IMPORT_KEPT_ISCSID,  /* pathd has replaced only multipathd */
	IMPORT_COMPLETE,
};

/** import_stage - return which daemons the earlier imports have replaced on the host below @root. */
enum import_stage import_stage(const char *root);

/**
 * import_drops_logins - return whether the file from an earlier import has a login or an
 * initiator name that @plan lacks.
 */
bool import_drops_logins(const struct plan *plan, const char *root);

/**
 * import_keep_chap_options - add the [chap] options of an earlier import to @plan. Stored secrets
 * still need them when their node records have no session or no longer exist.
 */
void import_keep_chap_options(struct plan *plan, const char *root);

/**
 * import_logins_are_migrated - return whether pathd's stored logins have replaced the node records.
 * Importing these again would undo later changes.
 * @migrates: this import switches the daemons
 */
bool import_logins_are_migrated(const char *root, bool migrates);

/**
 * import_write - write the secrets first, then the configuration file that refers to them. Each
 * file is replaced atomically, overwriting the output of an earlier import. Blocks.
 */
int import_write(const struct plan *plan, const char *root, struct fault *fault);

/** import_make_directories - create the directories for the files of an import. Blocks. */
int import_make_directories(const char *root, struct fault *fault);

/** import_read - add the settings of the pathd.conf(5) @file below @root to @plan, if it exists. */
void import_read(struct plan *plan, const char *root, const char *file);

/** import_read_own - add the settings of pathd.conf and of the drop-ins that no import has written. */
void import_read_own(struct plan *own, const char *root);

/** import_write_file - replace one file atomically. Blocks. */
int import_write_file(const char *root, const char *file, const char *text, mode_t mode,
		      struct fault *fault);

/** import_drop_stored_portals - after a migration, remove the portals from @plan if pathd stores them. */
void import_drop_stored_portals(struct plan *plan, const char *root);
