/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Cell formatters shared by all tables of paths, and the path lines of tree output. */
#pragma once

struct cell;
struct json_object;
struct screen;

#define PATH_STATES_FAILED "failed admin-failed down"
#define PATH_STATES_DEGRADED "marginal awaiting-key checking"

/** The human-readable state of a path, with the reason. */
void cell_path_state(struct cell *cell);

/** The path group, such as "0 in use". */
void cell_path_group(struct cell *cell);

/** The portal of a path or session. For transports other than iSCSI, the target port. */
void cell_portal(struct cell *cell);
/** Append the transport and the adapter, such as " (be2iscsi host3)", for an iSER or offload session. */
void append_adapter(struct cell *cell);

/** path_rows - format the paths in @reply with table_rows(). The caller frees the result. */
char *path_rows(const struct screen *screen, struct json_object *reply, size_t indent);
