/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Converts the configuration of open-iscsi and multipath-tools to pathd settings. These functions
 * only read files. The option mappings are in the tables of node-options.c and map-options.c.
 */
#pragma once

struct effective_dump;
struct plan;

/**
 * import_nodes - import the initiator name, discovery portals, and logins with their credentials.
 */
void import_nodes(struct plan *plan, const char *root);

/** import_maps - import map names, blacklists and map options. Call it after import_nodes(). */
void import_maps(struct plan *plan, const char *root, const struct effective_dump *dump);
