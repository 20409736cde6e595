/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Logins and logouts through offload HBAs, for which pathctl runs open-iscsi's iscsiadm. */
#pragma once

#include "pathctl/cli/context.h"

/**
 * offload_log_in - run `pathctl login` through the HBA or iface record that --adapter names.
 *
 * Without --adapter, it uses the target's flash entries, or else its node records. Blocks until
 * iscsiadm exits, and prints the results and errors.
 */
enum status offload_log_in(struct context *context, const struct arguments *arguments);

/**
 * offload_log_out - log out the sessions that the daemon has left to its client. Blocks.
 * @reply: of the method Logout; the results of those sessions are replaced
 */
void offload_log_out(struct context *context, struct json_object *reply);

/**
 * offload_delete_persistent - set the target's node records to a manual startup, except those for TCP.
 * @portal: NULL selects all portals
 *
 * Blocks, and prints a result for each record that it changes.
 */
enum status offload_delete_persistent(struct context *context, const char *target,
				      const char *portal);
