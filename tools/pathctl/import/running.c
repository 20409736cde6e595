/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "running.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "host/disk-users.h"
#include "host/session-mark.h"
#include "machine.h"
#include "node-interfaces.h"
#include "plan.h"
#include "lib/open-iscsi/record.h"
#include "write.h"

/* sysfs attributes and the corresponding record keys. */
static const char *const connection_keys[][2] = {
	{ "persistent_address", "node.conn[0].address" },
	{ "persistent_port", "node.conn[0].port" },
};

static const char *const session_keys[][2] = {
	{ "targetname", "node.name" },
	{ "tpgt", "node.tpgt" },
	{ "ifacename", "iface.iscsi_ifacename" },
	{ "initiatorname", "iface.initiatorname" },
};

/* These can differ from the record, whose changes take effect only at the next login. */
static const char *const connection_timers[][2] = {
	{ "recv_tmo", "node.conn[0].timeo.noop_out_interval" },
	{ "ping_tmo", "node.conn[0].timeo.noop_out_timeout" },
};

static const char *const session_timers[][2] = {
	{ "abort_tmo", "node.session.err_timeo.abort_timeout" },
};

/* multipathd replaces this with fast_io_fail_tmo, which is imported with the maps. */
static const char *const plain_disk_timers[][2] = {
	{ "recovery_tmo", "node.session.timeo.replacement_timeout" },
};

static const char *const credentials[][2] = {
	{ "username", "node.session.auth.username" },
	{ "password", "node.session.auth.password" },
	{ "username_in", "node.session.auth.username_in" },
	{ "password_in", "node.session.auth.password_in" },
};

/* The kernel shows "(null)" for attributes that were never set. */
static void read_keys(struct record *record, const char *directory, const char *const files[][2],
		      size_t count)
{
	for (size_t i = 0; i < count; i++) {
		cleanup(freep) char *value = machine_line("%s/%s", directory, files[i][0]);

		if (value[0] && strcmp(value, "(null)") != 0 &&
		    strcmp(value, record_get(record, files[i][1])) != 0)
			record_set(record, files[i][1], value, NULL);
	}
}

/* Hardware iSCSI HBAs need no daemon for the logins that are stored in their flash. */
static const char *transport_of(const char *root, const char *session)
{
	cleanup(freep) char *real = realpath(session, NULL);
	const char *host = real ? strstr(real, "/host") : NULL;
	cleanup(freep) char *driver = NULL;

	if (!host)
		return "tcp";
	driver = machine_line("%s/sys/class/scsi_host/%.*s/proc_name", root,
			      (int)strcspn(host + 1, "/"), host + 1);
	if (strcmp(driver, "iscsi_iser") == 0)
		return "iser";
	return !driver[0] || strcmp(driver, "iscsi_tcp") == 0 ? "tcp" : "other";
}

static bool has_plain_disk(const char *session)
{
	glob_t disks = machine_find("%s/device/target*/*/block/sd*", session);
	bool found = false;

	for (size_t i = 0; i < disks.gl_pathc; i++)
		found |= !disk_is_path(disks.gl_pathv[i]);
	globfree(&disks);
	return found;
}

/* A connection's name contains the number of its session: connection3:0. */
static char *session_of(const char *root, const char *connection)
{
	const char *number = strrchr(connection, '/') + strlen("/connection");

	return plan_format("%s/sys/class/iscsi_session/session%.*s", root,
			   (int)strcspn(number, ":"), number);
}

static void read_timers(struct record *record, const char *root, const char *connection)
{
	cleanup(freep) char *session = session_of(root, connection);

	read_keys(record, connection, connection_timers, ARRAY_SIZE(connection_timers));
	read_keys(record, session, session_timers, ARRAY_SIZE(session_timers));
	if (has_plain_disk(session))
		read_keys(record, session, plain_disk_timers, ARRAY_SIZE(plain_disk_timers));
}

static struct record *read_session(const char *root, const char *connection)
{
	cleanup(freep) char *session = session_of(root, connection);
	struct record *record = plan_check_alloc(record_new(RECORD_NODE));

	read_keys(record, connection, connection_keys, ARRAY_SIZE(connection_keys));
	read_keys(record, session, session_keys, ARRAY_SIZE(session_keys));
	read_keys(record, session, credentials, ARRAY_SIZE(credentials));
	record_set(record, "iface.transport_name", transport_of(root, session), NULL);
	return record;
}

static bool same_value(const struct record *a, const struct record *b, const char *key)
{
	return strcmp(record_get(a, key), record_get(b, key)) == 0;
}

/*
 * Scores how well @record matches @session, with 0 for a different target or portal. A portal has
 * one record per iface, and records with its former tags also remain.
 */
static int match_score(const struct record *record, const struct record *session)
{
	if (!same_value(record, session, "node.name") ||
	    !same_value(record, session, "node.conn[0].address") ||
	    !same_value(record, session, "node.conn[0].port"))
		return 0;
	return 1 + 4 * same_value(record, session, "iface.transport_name") +
	       2 * same_value(record, session, "iface.iscsi_ifacename") +
	       same_value(record, session, "node.tpgt");
}

static void copy_credentials(struct record *record, const struct record *session)
{
	if (record_get(record, "node.session.auth.password")[0] ||
	    !record_get(session, "node.session.auth.password")[0])
		return;
	for (size_t i = 0; i < ARRAY_SIZE(credentials); i++)
		record_set(record, credentials[i][1], record_get(session, credentials[i][1]), NULL);
}

/*
 * Marks the records that match @session best. Returns whether there are any.
 * @connection: the sysfs directory from which they take the timers, or NULL
 */
static bool mark_records(struct record_list *list, struct node_binding *bindings,
			 const struct record *session, const char *root, const char *connection)
{
	int best = 0;

	for (size_t i = 0; i < list->count; i++) {
		const int score = match_score(list->records[i], session);

		best = score > best ? score : best;
	}
	for (size_t i = 0; best > 0 && i < list->count; i++) {
		if (match_score(list->records[i], session) < best)
			continue;
		bindings[i].in_use = true;
		bindings[i].iface_matches |= same_value(list->records[i], session,
							"iface.iscsi_ifacename");
		copy_credentials(list->records[i], session);
		if (connection)
			read_timers(list->records[i], root, connection);
	}
	return best > 0;
}

static bool needs_record(const struct record *session, const char *root, const char *connection)
{
	cleanup(freep) char *dir = session_of(root, connection);
	char mark[256];

	return !session_mark_read(dir, mark, sizeof(mark)) &&
	       strcmp(record_get(session, "iface.transport_name"), "other") != 0 &&
	       record_get(session, "node.name")[0];
}

static uint32_t longest_disk_timeout_s(const char *root)
{
	glob_t files = machine_find("%s/sys/class/iscsi_session/*/device/target*/*/timeout", root);
	uint32_t longest_s = 0;

	for (size_t i = 0; i < files.gl_pathc; i++) {
		cleanup(freep) char *text = machine_line("%s", files.gl_pathv[i]);

		longest_s = MAX_OF(longest_s, (uint32_t)atoi(text));
	}
	globfree(&files);
	return longest_s;
}

struct node_binding *running_match(const char *root, struct record_list *list)
{
	glob_t connections = machine_find("%s/sys/class/iscsi_connection/connection*", root);
	const uint32_t disk_timeout_s = longest_disk_timeout_s(root);
	const size_t capacity = list->count + connections.gl_pathc + 1;
	struct node_binding *bindings = plan_check_alloc(calloc(capacity, sizeof(*bindings)));
	/* After the migration, the sessions have the timers that pathd has set. */
	const bool has_iscsid = connections.gl_pathc > 0 && conflict_find_process(root, "iscsid") &&
				(!conflict_find_process(root, "pathd") ||
				 import_stage(root) == IMPORT_KEPT_ISCSID);

	list->records =
		plan_check_alloc(reallocarray(list->records, capacity, sizeof(*list->records)));
	for (size_t i = 0; i < connections.gl_pathc; i++) {
		cleanup(record_freep) struct record *session =
			read_session(root, connections.gl_pathv[i]);
		const char *timers = has_iscsid ? connections.gl_pathv[i] : NULL;

		if (mark_records(list, bindings, session, root, timers) ||
		    !needs_record(session, root, connections.gl_pathv[i]))
			continue;
		if (timers)
			read_timers(session, root, timers);
		/* Such a session usually comes from an initramfs. */
		record_set(session, "node.startup", "onboot", NULL);
		bindings[list->count].in_use = true;
		list->records[list->count++] = take(session);
	}
	for (size_t i = 0; i < list->count; i++) {
		bindings[i].record = list->records[i];
		bindings[i].disk_timeout_s = disk_timeout_s;
	}
	globfree(&connections);
	return bindings;
}
