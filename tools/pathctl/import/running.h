/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Matches the kernel's iSCSI sessions to the open-iscsi records that they were created from. */
#pragma once

struct node_binding;
struct record_list;

/**
 * running_match - complete the node records with information from the sysfs below @root.
 * @list: the node records. A record is added for each non-pathd TCP session that has none, such as
 *   one from an initramfs. A record without credentials gets those of its session. Under
 *   iscsid, the timers of a session replace those of its record.
 *
 * Returns an array with one entry per record of @list, which the caller frees.
 */
struct node_binding *running_match(const char *root, struct record_list *list);
