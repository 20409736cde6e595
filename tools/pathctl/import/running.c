/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "running.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "pathd/conflict.h"

#include "host/iscsi-sessions.h"
#include "machine.h"
#include "node-interfaces.h"
#include "plan.h"
#include "lib/open-iscsi/record.h"
#include "write.h"

/* An attribute in sysfs, and the corresponding key of a node record. */
struct attribute {
	typeof(kernel_session_read) *read;
	const char *name, *key;
};

static const struct attribute identity[] = {
	{ kernel_connection_read, "persistent_address", "node.conn[0].address" },
	{ kernel_connection_read, "persistent_port", "node.conn[0].port" },
	{ kernel_session_read, "targetname", "node.name" },
	{ kernel_session_read, "tpgt", "node.tpgt" },
	{ kernel_session_read, "ifacename", "iface.iscsi_ifacename" },
	{ kernel_session_read, "initiatorname", "iface.initiatorname" },
};

/* These can differ from the record, whose changes take effect only at the next login. */
static const struct attribute timers[] = {
	{ kernel_connection_read, "recv_tmo", "node.conn[0].timeo.noop_out_interval" },
	{ kernel_connection_read, "ping_tmo", "node.conn[0].timeo.noop_out_timeout" },
	{ kernel_session_read, "abort_tmo", "node.session.err_timeo.abort_timeout" },
};

/* multipathd replaces this with fast_io_fail_tmo, which is imported with the maps. */
static const struct attribute plain_disk_timer = { kernel_session_read, "recovery_tmo",
						   "node.session.timeo.replacement_timeout" };

static const struct attribute credentials[] = {
	{ kernel_session_read, "username", "node.session.auth.username" },
	{ kernel_session_read, "password", "node.session.auth.password" },
	{ kernel_session_read, "username_in", "node.session.auth.username_in" },
	{ kernel_session_read, "password_in", "node.session.auth.password_in" },
};

static void read_keys(struct record *record, const char *root, uint32_t sid,
		      const struct attribute *attributes, size_t count)
{
	for (const struct attribute *each = attributes; each < attributes + count; each++) {
		const struct file_text value = each->read(root, sid, each->name);

		if (*value.text && strcmp(value.text, record_get(record, each->key)) != 0)
			record_set(record, each->key, value.text, NULL);
	}
}

static void read_timers(struct record *record, const char *root, uint32_t sid)
{
	read_keys(record, root, sid, timers, ARRAY_SIZE(timers));
	files_each(disk, kernel_session_disks(root, sid))
		if (!disk_is_path(disk))
			read_keys(record, root, sid, &plain_disk_timer, 1);
}

static struct record *read_session(const char *root, uint32_t sid)
{
	const struct file_text driver = kernel_session_driver(root, sid);
	struct record *record = plan_check_alloc(record_new(RECORD_NODE));

	read_keys(record, root, sid, identity, ARRAY_SIZE(identity));
	read_keys(record, root, sid, credentials, ARRAY_SIZE(credentials));
	/* Hardware iSCSI HBAs need no daemon for the logins that are stored in their flash. */
	if (strcmp(driver.text, "iser") == 0)
		record_set(record, "iface.transport_name", "iser", NULL);
	else if (!*driver.text || strcmp(driver.text, "tcp") == 0)
		record_set(record, "iface.transport_name", "tcp", NULL);
	else
		record_set(record, "iface.transport_name", "other", NULL);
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
		record_set(record, credentials[i].key, record_get(session, credentials[i].key),
			   NULL);
}

/*
 * Marks the records that match @session best. Returns whether there are any.
 * @sid: the session from which they take the timers, or 0
 */
static bool mark_records(struct record_list *list, struct node_binding *bindings,
			 const struct record *session, const char *root, uint32_t sid)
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
		if (sid != 0)
			read_timers(list->records[i], root, sid);
	}
	return best > 0;
}

static bool needs_record(const struct record *session, const char *root, uint32_t sid)
{
	return !*kernel_session_mark(root, sid).text &&
	       strcmp(record_get(session, "iface.transport_name"), "other") != 0 &&
	       *record_get(session, "node.name") && *record_get(session, "node.conn[0].address");
}

static uint32_t longest_disk_timeout_s(const char *root)
{
	uint32_t longest_s = 0;

	files_each(file, files_find("%s/sys/class/iscsi_session/*/device/target*/*/timeout", root))
		longest_s = MAX_OF(longest_s, (uint32_t)file_number(file_line("%s", file), 0));
	return longest_s;
}

struct node_binding *running_match(const char *root, struct record_list *list)
{
	const size_t count = files_count(kernel_sessions_list(root));
	const uint32_t disk_timeout_s = longest_disk_timeout_s(root);
	const size_t capacity = list->count + count + 1;
	struct node_binding *bindings = plan_check_alloc(calloc(capacity, sizeof(*bindings)));
	/* After the migration, the sessions have the timers that pathd has set. */
	const bool has_iscsid = count > 0 && conflict_find_process(root, "iscsid") &&
				(!conflict_find_process(root, "pathd") ||
				 import_stage(root) == IMPORT_KEPT_ISCSID);

	list->records =
		plan_check_alloc(reallocarray(list->records, capacity, sizeof(*list->records)));
	kernel_sessions_each(sid, root) {
		cleanup(record_freep) struct record *session = read_session(root, sid);

		if (mark_records(list, bindings, session, root, has_iscsid ? sid : 0) ||
		    !needs_record(session, root, sid) || list->count == capacity)
			continue;
		if (has_iscsid)
			read_timers(session, root, sid);
		/* Such a session usually comes from an initramfs. */
		record_set(session, "node.startup", "onboot", NULL);
		bindings[list->count].in_use = true;
		list->records[list->count++] = take(session);
	}
	for (size_t i = 0; i < list->count; i++) {
		bindings[i].record = list->records[i];
		bindings[i].disk_timeout_s = disk_timeout_s;
	}
	return bindings;
}
