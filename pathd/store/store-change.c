/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Applies a struct store_change, including the rules that the table descriptions cannot express. */
#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "store-records.h"
#include "store-sql.h"
#include "store-table.h"

/* Advance next_login_id, so that an ID is never reused, even after its login is removed. */
static int reserve_login_id(sqlite3 *database, uint64_t id, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, "UPDATE node SET next_login_id = max(next_login_id, ? + 1)", &sql,
			fault) < 0)
		return fault->code;
	sql_put_number(&sql, (int64_t)id);
	return sql_run(&sql, fault);
}

static void put_isid_key(struct sql *sql, const struct store_isid *isid)
{
	sql_put_text(sql, isid->initiator_name);
	sql_put_text(sql, isid->target_name);
	sql_put_number(sql, isid->slot);
}

/*
 * Storing the same ISID again is not an error: the daemon may have died before it saw the first
 * completion.
 */
static int check_same_isid(sqlite3 *database, const struct store_isid *isid, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database,
			"SELECT 1 FROM isids WHERE initiator_name = ? AND target_name = ? "
			"AND slot = ? AND isid = ?",
			&sql, fault) < 0)
		return fault->code;
	put_isid_key(&sql, isid);
	sql_put_bytes(&sql, isid->isid.bytes, sizeof(isid->isid.bytes));
	if (sqlite3_step(sql.statement) == SQLITE_ROW)
		return 0;
	return fault_set(fault, -EEXIST,
			 "state database: cannot store a session ID (ISID): session slot %u of "
			 "target %.100s already has a different ISID, or another slot has this one",
			 isid->slot, isid->target_name);
}

static int put_isid(sqlite3 *database, const struct store_isid *isid, struct fault *fault)
{
	if (store_table_change(database, STORE_PUT, &store_isids, isid, fault) < 0)
		return fault->code;
	return sqlite3_changes(database) > 0 ? 0 : check_same_isid(database, isid, fault);
}

static int force_isid(sqlite3 *database, const struct store_isid *isid, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database,
			"DELETE FROM isids WHERE initiator_name = ? AND target_name = ? "
			"AND (slot = ?) != (isid = ?)",
			&sql, fault) < 0)
		return fault->code;
	put_isid_key(&sql, isid);
	sql_put_bytes(&sql, isid->isid.bytes, sizeof(isid->isid.bytes));
	return sql_run(&sql, fault) < 0 ? fault->code : put_isid(database, isid, fault);
}

static int clear_target_portals(sqlite3 *database, const struct store_target *target,
				struct fault *fault)
{
	struct store_target_portal owner = { 0 };

	memcpy(owner.target_name, target->name, sizeof(owner.target_name));
	return store_table_change(database, STORE_CLEAR, &store_target_portals, &owner, fault);
}

int store_change_record(sqlite3 *database, const struct store_change *change, struct fault *fault)
{
	const struct store_table *put = change->op == STORE_PUT ? change->table : NULL;
	const void *record = &change->portal; /* all members of the union start here */

	if (change->op == STORE_FORCE_ISID)
		return force_isid(database, record, fault);
	if (put == &store_isids)
		return put_isid(database, record, fault);
	if (put == &store_logins && reserve_login_id(database, change->login.id, fault) < 0)
		return fault->code;
	if (put == &store_targets && clear_target_portals(database, record, fault) < 0)
		return fault->code;
	return store_table_change(database, change->op, change->table, record, fault);
}
