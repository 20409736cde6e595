/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Translates each kind of struct store_change into SQL statements. */
#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "store-records.h"
#include "store-sql.h"
#include "store-table.h"

/* @text: a DELETE with host and port as parameters. */
static int remove_by_address(sqlite3 *database, const char *text,
			     const struct iscsi_address *address, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, text, &sql, fault) < 0)
		return fault->code;
	sql_put_address(&sql, address);
	return sql_run(&sql, fault);
}

static int clear_discovered(sqlite3 *database, const struct iscsi_address *portal,
			    struct fault *fault)
{
	return remove_by_address(database,
				 "DELETE FROM discovered WHERE portal_host = ? AND portal_port = ?",
				 portal, fault);
}

static int remove_portal(sqlite3 *database, const struct store_portal *portal, struct fault *fault)
{
	if (clear_discovered(database, &portal->address, fault) < 0 ||
	    remove_by_address(database, "DELETE FROM isns_servers WHERE host = ? AND port = ?",
			      &portal->address, fault) < 0)
		return fault->code;
	return remove_by_address(database, "DELETE FROM portals WHERE host = ? AND port = ?",
				 &portal->address, fault);
}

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

static int put_login(sqlite3 *database, const struct store_login *login, struct fault *fault)
{
	if (reserve_login_id(database, login->id, fault) < 0)
		return fault->code;
	return store_table_put(database, &store_logins, login, fault);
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
			 "state database: cannot change an ISID: slot %u of %.100s has a "
			 "different ISID, or another slot uses this one",
			 isid->slot, isid->target_name);
}

static int put_isid(sqlite3 *database, const struct store_isid *isid, struct fault *fault)
{
	if (store_table_put(database, &store_isids, isid, fault) < 0)
		return fault->code;
	return sqlite3_changes(database) > 0 ? 0 : check_same_isid(database, isid, fault);
}

static int replace_isid(sqlite3 *database, const struct store_isid *isid, struct fault *fault)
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

static int close_nexus(sqlite3 *database, const struct store_isid *nexus, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(
		    database,
		    "DELETE FROM open_nexuses WHERE initiator_name = ? AND target_name = ? AND slot = ?",
		    &sql, fault) < 0)
		return fault->code;
	put_isid_key(&sql, nexus);
	return sql_run(&sql, fault);
}

static int remove_lun(sqlite3 *database, const struct store_lun *lun, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, "DELETE FROM units WHERE target_name = ? AND lun = ?", &sql,
			fault) < 0)
		return fault->code;
	sql_put_text(&sql, lun->target_name);
	sql_put_number(&sql, lun->lun);
	return sql_run(&sql, fault);
}

static int put_node(sqlite3 *database, const struct store_node *node, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database,
			"UPDATE node SET name = ?, target_secret = ?, cluster_id = ?, node_id = ?",
			&sql, fault) < 0)
		return fault->code;
	sql_put_text(&sql, node->name);
	sql_put_secret(&sql, &node->target_secret);
	sql_put_number(&sql, (int64_t)node->cluster_id);
	sql_put_number(&sql, node->node_id);
	return sql_run(&sql, fault);
}

static int put_file_secret(sqlite3 *database, const struct secret_sealed *secret,
			   struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, "UPDATE node SET file_secret = ?", &sql, fault) < 0)
		return fault->code;
	sql_put_secret(&sql, secret);
	return sql_run(&sql, fault);
}

/* @text: a DELETE with one parameter. */
static int remove_by_text(sqlite3 *database, const char *text, const char *key, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, text, &sql, fault) < 0)
		return fault->code;
	sql_put_text(&sql, key);
	return sql_run(&sql, fault);
}

/* @text: a statement with the login ID as its only parameter. */
static int change_login(sqlite3 *database, const char *text, uint64_t id, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, text, &sql, fault) < 0)
		return fault->code;
	sql_put_number(&sql, (int64_t)id);
	return sql_run(&sql, fault);
}

static int put_target(sqlite3 *database, const struct store_target *target, struct fault *fault)
{
	if (remove_by_text(database, "DELETE FROM target_portals WHERE target_name = ?",
			   target->name, fault) < 0)
		return fault->code;
	return store_table_put(database, &store_targets, target, fault);
}

int store_change_record(sqlite3 *database, const struct store_change *change, struct fault *fault)
{
	switch (change->kind) {
	case STORE_PUT_PORTAL:
		return store_table_put(database, &store_portals, &change->portal, fault);
	case STORE_REMOVE_PORTAL:
		return remove_portal(database, &change->portal, fault);
	case STORE_PUT_IPSEC:
		return store_table_put(database, &store_ipsecs, &change->ipsec, fault);
	case STORE_REMOVE_IPSEC:
		return remove_by_address(database,
					 "DELETE FROM ipsec_portals WHERE host = ? AND port = ?",
					 &change->ipsec.address, fault);
	case STORE_PUT_ISNS_SERVER:
		return store_table_put(database, &store_isns_servers, &change->portal, fault);
	case STORE_PUT_TARGET:
		return put_target(database, &change->target, fault);
	case STORE_REMOVE_TARGET:
		return remove_by_text(database, "DELETE FROM targets WHERE name = ?",
				      change->target.name, fault);
	case STORE_PUT_TARGET_PORTAL:
		return store_table_put(database, &store_target_portals, &change->target_portal,
				       fault);
	case STORE_PUT_DISCOVERED:
		return store_table_put(database, &store_discovered, &change->discovered, fault);
	case STORE_CLEAR_DISCOVERED:
		return clear_discovered(database, &change->discovered.portal, fault);
	case STORE_PUT_LOGIN:
		return put_login(database, &change->login, fault);
	case STORE_REMOVE_LOGIN:
		return change_login(database, "DELETE FROM logins WHERE id = ?", change->login.id,
				    fault);
	case STORE_EXPECT_LOGIN:
		return change_login(database, "UPDATE logins SET awaited = 1 WHERE id = ?",
				    change->login.id, fault);
	case STORE_UNACKNOWLEDGE_LOGIN:
		return change_login(database, "UPDATE logins SET acknowledged = 0 WHERE id = ?",
				    change->login.id, fault);
	case STORE_ACKNOWLEDGE_LOGIN:
		return change_login(database, "UPDATE logins SET acknowledged = 1 WHERE id = ?",
				    change->login.id, fault);
	case STORE_PUT_ISID:
		return put_isid(database, &change->isid, fault);
	case STORE_REPLACE_ISID:
		return replace_isid(database, &change->isid, fault);
	case STORE_OPEN_NEXUS:
		return store_table_put(database, &store_open_nexuses, &change->open_nexus, fault);
	case STORE_CLOSE_NEXUS:
		return close_nexus(database, &change->open_nexus.key, fault);
	case STORE_PUT_MAP:
		return store_table_put(database, &store_maps, &change->map, fault);
	case STORE_REMOVE_MAP:
		return remove_by_text(database, "DELETE FROM maps WHERE wwid = ?", change->map.wwid,
				      fault);
	case STORE_PUT_PATH:
		return store_table_put(database, &store_paths, &change->path, fault);
	case STORE_REMOVE_PATHS:
		return remove_by_text(database, "DELETE FROM paths WHERE wwid = ?",
				      change->path.wwid, fault);
	case STORE_PUT_MAP_TARGET:
		return store_table_put(database, &store_map_targets, &change->map_target, fault);
	case STORE_PUT_MAP_LUN:
		return store_table_put(database, &store_map_luns, &change->map_lun, fault);
	case STORE_PUT_BINDING:
		return store_table_put(database, &store_bindings, &change->binding, fault);
	case STORE_REMOVE_BINDING:
		return remove_by_text(database, "DELETE FROM bindings WHERE wwid = ?",
				      change->binding.wwid, fault);
	case STORE_PUT_DRAIN_TIMEOUT:
		return store_table_put(database, &store_drain_timeouts, &change->drain_timeout,
				       fault);
	case STORE_PUT_LOST_PATH:
		return store_table_put(database, &store_lost_paths, &change->lost_path, fault);
	case STORE_REMOVE_LOST_PATHS:
		return remove_by_text(database, "DELETE FROM lost_paths WHERE wwid = ?",
				      change->lost_path.wwid, fault);
	case STORE_PUT_LUN:
		return store_table_put(database, &store_luns, &change->lun, fault);
	case STORE_REMOVE_LUN:
		return remove_lun(database, &change->lun, fault);
	case STORE_PUT_CHAP_MEMORY:
		return store_table_put(database, &store_chap_memory, &change->chap_memory, fault);
	case STORE_PUT_PORTAL_SET:
		return store_table_put(database, &store_portal_sets, &change->portal_set, fault);
	case STORE_PUT_KNOWN_PORTAL:
		return store_table_put(database, &store_known_portals, &change->known_portal,
				       fault);
	case STORE_PUT_SESSION_NUMBER:
		return store_table_put(database, &store_session_numbers, &change->session_number,
				       fault);
	case STORE_PUT_SPELLING:
		return store_table_put(database, &store_spellings, &change->spelling, fault);
	case STORE_PUT_RESERVATION:
		return store_table_put(database, &store_reservations, &change->reservation, fault);
	case STORE_REMOVE_RESERVATION:
		return remove_by_text(database, "DELETE FROM reservations WHERE wwid = ?",
				      change->reservation.wwid, fault);
	case STORE_PUT_ROSTER:
		return store_table_put(database, &store_rosters, &change->roster, fault);
	case STORE_PUT_FENCE:
		return store_table_put(database, &store_fences, &change->fence, fault);
	case STORE_PUT_NODE:
		return put_node(database, &change->node, fault);
	case STORE_PUT_FILE_SECRET:
		return put_file_secret(database, &change->node.file_secret, fault);
	}
	return fault_set(fault, -EINVAL, "state database: unknown change type %d",
			 (int)change->kind);
}
