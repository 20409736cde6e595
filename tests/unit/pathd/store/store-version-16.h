/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The schema of a state database that pathd 0.2.0 created. It must never change. */
#pragma once

/* clang-format off */
#define OPTION_COLUMNS_16 \
	"specified INTEGER NOT NULL, from_portal INTEGER NOT NULL, from_target INTEGER NOT " \
	"NULL, auth INTEGER NOT NULL, user TEXT NOT NULL, secret BLOB, target_user TEXT NOT " \
	"NULL, target_secret BLOB, header_digest INTEGER NOT NULL DEFAULT 0, data_digest " \
	"INTEGER NOT NULL DEFAULT 0, time2wait_s INTEGER NOT NULL DEFAULT 0, time2retain_s " \
	"INTEGER NOT NULL DEFAULT 0, path_timeout_ms INTEGER NOT NULL DEFAULT 0, scan INTEGER " \
	"NOT NULL DEFAULT 0, queue_depth INTEGER NOT NULL DEFAULT 0, lun_queue_depth INTEGER " \
	"NOT NULL DEFAULT 0, nop_timeout_ms INTEGER NOT NULL DEFAULT 0, nop_interval_ms " \
	"INTEGER NOT NULL DEFAULT 0, abort_timeout_ms INTEGER NOT NULL DEFAULT 0, " \
	"login_timeout_ms INTEGER NOT NULL DEFAULT 0, recovery_timeout INTEGER NOT NULL " \
	"DEFAULT 0, max_recv_segment INTEGER NOT NULL DEFAULT 0, max_burst INTEGER NOT NULL " \
	"DEFAULT 0, first_burst INTEGER NOT NULL DEFAULT 0, max_outstanding_r2t INTEGER NOT " \
	"NULL DEFAULT 0, initial_r2t INTEGER NOT NULL DEFAULT 0, immediate_data INTEGER NOT " \
	"NULL DEFAULT 0, "

static const char schema_16[] =
	"PRAGMA journal_mode = WAL; PRAGMA application_id = 1885434984; PRAGMA user_version = 16;"
	"CREATE TABLE node (id INTEGER PRIMARY KEY CHECK (id = 1), name TEXT NOT NULL,"
	"    host_random INTEGER NOT NULL, target_secret BLOB, file_secret BLOB, next_login_id"
	"    INTEGER NOT NULL, cluster_id INTEGER NOT NULL DEFAULT 0, node_id INTEGER NOT NULL"
	"    DEFAULT 0, machine TEXT NOT NULL DEFAULT '', host TEXT NOT NULL DEFAULT '');"
	"CREATE TABLE portals (host TEXT NOT NULL, port INTEGER NOT NULL, file TEXT NOT NULL"
	"    DEFAULT '', interface TEXT NOT NULL DEFAULT '',"
	OPTION_COLUMNS_16
	"    PRIMARY KEY (host, port));"
	"CREATE TABLE isns_servers (host TEXT NOT NULL, port INTEGER NOT NULL, file TEXT NOT"
	"    NULL, PRIMARY KEY (host, port));"
	"CREATE TABLE ipsec_portals (host TEXT NOT NULL, port INTEGER NOT NULL, secret BLOB,"
	"    PRIMARY KEY (host, port));"
	"CREATE TABLE targets (name TEXT NOT NULL PRIMARY KEY, alias TEXT NOT NULL, hidden"
	"    INTEGER NOT NULL, has_address INTEGER NOT NULL, host TEXT NOT NULL, port INTEGER NOT"
	"    NULL, tag INTEGER,"
	OPTION_COLUMNS_16
	"    lun_names TEXT NOT NULL DEFAULT '');"
	"CREATE TABLE target_portals (target_name TEXT NOT NULL REFERENCES targets ON DELETE"
	"    CASCADE, host TEXT NOT NULL, port INTEGER NOT NULL, tag INTEGER, PRIMARY KEY"
	"    (target_name, host, port));"
	"CREATE TABLE logins (id INTEGER PRIMARY KEY, initiator_name TEXT NOT NULL,"
	"    target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, tag INTEGER,"
	"    slot INTEGER NOT NULL, is_previous INTEGER NOT NULL, interface TEXT NOT NULL,"
	"    expected INTEGER NOT NULL, acknowledged INTEGER NOT NULL DEFAULT 0, all_portals"
	"    INTEGER NOT NULL DEFAULT 0, file TEXT NOT NULL DEFAULT '',"
	OPTION_COLUMNS_16
	"    fixed_initiator_name TEXT NOT NULL, boot TEXT NOT NULL, lun_names TEXT NOT NULL"
	"    DEFAULT '');"
	"CREATE TABLE isids (initiator_name TEXT NOT NULL, target_name TEXT NOT NULL, slot"
	"    INTEGER NOT NULL, isid BLOB NOT NULL, PRIMARY KEY (initiator_name, target_name,"
	"    slot), UNIQUE (initiator_name, target_name, isid));"
	"CREATE TABLE open_nexuses (initiator_name TEXT NOT NULL, target_name TEXT NOT NULL,"
	"    slot INTEGER NOT NULL, portal_group INTEGER NOT NULL DEFAULT 65536, PRIMARY KEY"
	"    (initiator_name, target_name, slot));"
	"CREATE TABLE maps (wwid TEXT NOT NULL PRIMARY KEY, name TEXT NOT NULL UNIQUE, alias"
	"    TEXT NOT NULL, original_wwid TEXT NOT NULL DEFAULT '', accepted_wwid TEXT NOT NULL"
	"    DEFAULT '', first_name TEXT NOT NULL DEFAULT '', specified INTEGER NOT NULL, policy"
	"    TEXT NOT NULL, failback INTEGER NOT NULL, no_path INTEGER NOT NULL,"
	"    no_path_timeout_ms INTEGER NOT NULL);"
	"CREATE TABLE paths (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON UPDATE"
	"    CASCADE, target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, tag"
	"    INTEGER, role INTEGER NOT NULL, preferred INTEGER NOT NULL, weight INTEGER NOT NULL,"
	"    PRIMARY KEY (wwid, target_name, host, port));"
	"CREATE TABLE map_targets (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, target_name TEXT NOT NULL, auth INTEGER NOT NULL, PRIMARY KEY (wwid,"
	"    target_name));"
	"CREATE TABLE map_luns (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, target_name TEXT NOT NULL, lun BLOB NOT NULL, duplicated INTEGER NOT"
	"    NULL, PRIMARY KEY (wwid, target_name));"
	"CREATE TABLE bindings (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, PRIMARY KEY (wwid));"
	"CREATE TABLE drain_timeouts (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, time_us INTEGER NOT NULL, PRIMARY KEY (wwid));"
	"CREATE TABLE caller_keys (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, key BLOB NOT NULL, flags INTEGER NOT NULL, adopted INTEGER NOT NULL,"
	"    configured BLOB NOT NULL, changing INTEGER NOT NULL, next_key BLOB NOT NULL,"
	"    next_flags INTEGER NOT NULL, holder INTEGER NOT NULL, type INTEGER NOT NULL, ports"
	"    BLOB NOT NULL, marks BLOB NOT NULL, PRIMARY KEY (wwid));"
	"CREATE TABLE lost_paths (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON"
	"    UPDATE CASCADE, target_name TEXT NOT NULL, portal TEXT NOT NULL, PRIMARY KEY (wwid,"
	"    target_name, portal));"
	"CREATE TABLE luns (target_name TEXT NOT NULL, lun INTEGER NOT NULL, wwid TEXT NOT"
	"    NULL, attached INTEGER NOT NULL, PRIMARY KEY (target_name, lun));"
	"CREATE TABLE chap_memory (target_name TEXT NOT NULL PRIMARY KEY, algorithm INTEGER"
	"    NOT NULL);"
	"CREATE TABLE portal_sets (target_name TEXT NOT NULL, portal TEXT NOT NULL, number"
	"    INTEGER NOT NULL, PRIMARY KEY (target_name, portal));"
	"CREATE TABLE known_portals (target_name TEXT NOT NULL, portal TEXT NOT NULL, origin"
	"    INTEGER NOT NULL, PRIMARY KEY (target_name, portal));"
	"CREATE TABLE session_numbers (target_name TEXT NOT NULL, slot INTEGER NOT NULL,"
	"    number INTEGER NOT NULL, PRIMARY KEY (target_name, slot));"
	"CREATE TABLE spellings (target_name TEXT NOT NULL PRIMARY KEY, spelling TEXT NOT"
	"    NULL);"
	"CREATE TABLE reservations (wwid TEXT NOT NULL PRIMARY KEY, intent INTEGER NOT NULL,"
	"    key BLOB NOT NULL, old_key BLOB NOT NULL, type INTEGER NOT NULL, confirmed INTEGER"
	"    NOT NULL, generation INTEGER NOT NULL, boot TEXT NOT NULL, unconfirmed INTEGER NOT"
	"    NULL, confirmed_offset INTEGER NOT NULL, earlier_port BLOB NOT NULL, use INTEGER NOT"
	"    NULL DEFAULT 0, gateways BLOB NOT NULL DEFAULT (zeroblob(128)), mode INTEGER NOT"
	"    NULL DEFAULT 1, reserves INTEGER NOT NULL DEFAULT 1, seen_nodes BLOB NOT NULL"
	"    DEFAULT x'ffffffffffffffff');"
	"CREATE TABLE fences (wwid TEXT NOT NULL REFERENCES maps ON DELETE CASCADE ON UPDATE"
	"    CASCADE, victim BLOB NOT NULL, state INTEGER NOT NULL, requested_by TEXT NOT NULL,"
	"    requested_us INTEGER NOT NULL, ended_us INTEGER NOT NULL, victim_registered INTEGER"
	"    NOT NULL, abort_method INTEGER NOT NULL, result TEXT NOT NULL, keys_before BLOB NOT"
	"    NULL, keys_after BLOB NOT NULL, PRIMARY KEY (wwid, victim));"
	"CREATE TABLE rosters (id INTEGER NOT NULL PRIMARY KEY, arbiter TEXT NOT NULL, known"
	"    INTEGER NOT NULL, generation INTEGER NOT NULL, nodes BLOB NOT NULL, states BLOB NOT"
	"    NULL);"
	"CREATE TABLE discovered (portal_host TEXT NOT NULL, portal_port INTEGER NOT NULL,"
	"    target_name TEXT NOT NULL, host TEXT NOT NULL, port INTEGER NOT NULL, tag INTEGER,"
	"    found_s INTEGER NOT NULL, PRIMARY KEY (portal_host, portal_port, target_name, host,"
	"    port));";
/* clang-format on */
