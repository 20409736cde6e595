/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Converts multipath.conf again for a running daemon. This changes no file. */
#pragma once

#include "plan.h"

struct effective_dump;
struct json_object;

/**
 * import_reconvert - fill the empty plan @out with the new text of IMPORT_FILE below @root.
 * @dump: must have no text unless an import has saved the built-in settings of multipath-tools
 * @maps: the daemon's reply to ListMaps
 *
 * The result has the settings of multipath.conf, and what the first import took from open-iscsi and
 * from the running host. It omits each change that would remove or rename an open map, or override a
 * command or pathd's own files. The lines of @out report what is skipped.
 */
void import_reconvert(struct plan *out, const char *root, const struct effective_dump *dump,
		      struct json_object *maps);
