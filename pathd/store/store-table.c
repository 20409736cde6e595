/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Column descriptions of all tables. A new column also needs an upgrade step in store-schema.c. */
#include "store-table.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/cleanup.h"
#include "store-records.h"

#define SQL_MAX 3000

#define AT(record, member) offsetof(struct record, member), sizeof(((struct record *)0)->member)
#define NUMBER(name, record, member, highest)                          \
	{                                                              \
		name, STORE_NUMBER, AT(record, member), highest, false \
	}
#define FLAG(name, record, member) NUMBER(name, record, member, 1)
#define TEXT(name, record, member)                             \
	{                                                      \
		name, STORE_TEXT, AT(record, member), 0, false \
	}
#define OF(type, name, record, member)                   \
	{                                                \
		name, type, AT(record, member), 0, false \
	}
#define KEY_NUMBER(name, record, member, highest)                     \
	{                                                             \
		name, STORE_NUMBER, AT(record, member), highest, true \
	}
#define KEY_TEXT(name, record, member)                        \
	{                                                     \
		name, STORE_TEXT, AT(record, member), 0, true \
	}
#define UNUSED(name)                               \
	{                                          \
		name, STORE_UNUSED, 0, 0, 0, false \
	}
#define OPTIONS(record)                                                   \
	{                                                                 \
		SQL_OPTIONS, STORE_OPTIONS, AT(record, options), 0, false \
	}
/* explicit in each table, so that the compiler rejects a column list with no space for it */
#define END       \
	{         \
		0 \
	}

const struct store_table store_portals = {
	"portals",
	sizeof(struct store_portal),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("host", store_portal, address.host),
		KEY_NUMBER("port", store_portal, address.port, UINT16_MAX),
		TEXT("file", store_portal, file),
		OPTIONS(store_portal),
		END,
	},
};

const struct store_table store_isns_servers = {
	"isns_servers",
	sizeof(struct store_portal),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("host", store_portal, address.host),
		KEY_NUMBER("port", store_portal, address.port, UINT16_MAX),
		TEXT("file", store_portal, file),
		END,
	},
};

const struct store_table store_ipsecs = {
	"ipsec_portals",
	sizeof(struct store_ipsec),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("host", store_ipsec, address.host),
		KEY_NUMBER("port", store_ipsec, address.port, UINT16_MAX),
		OF(STORE_SECRET, "secret", store_ipsec, key),
		END,
	},
};

const struct store_table store_targets = {
	"targets",
	sizeof(struct store_target),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("name", store_target, name),
		TEXT("alias", store_target, alias),
		FLAG("hidden", store_target, hidden),
		FLAG("has_address", store_target, has_address),
		TEXT("host", store_target, address.host),
		NUMBER("port", store_target, address.port, UINT16_MAX),
		OF(STORE_TAG, "tag", store_target, address),
		OPTIONS(store_target),
		TEXT("lun_names", store_target, options.lun_names),
		END,
	},
};

const struct store_table store_target_portals = {
	"target_portals",
	sizeof(struct store_target_portal),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("target_name", store_target_portal, target_name),
		KEY_TEXT("host", store_target_portal, address.host),
		KEY_NUMBER("port", store_target_portal, address.port, UINT16_MAX),
		OF(STORE_TAG, "tag", store_target_portal, address),
		END,
	},
};

const struct store_table store_discovered = {
	"discovered",
	sizeof(struct store_discovered),
	STORE_UPDATE,
	true,
	{
		KEY_TEXT("portal_host", store_discovered, portal.host),
		KEY_NUMBER("portal_port", store_discovered, portal.port, UINT16_MAX),
		KEY_TEXT("target_name", store_discovered, target_name),
		KEY_TEXT("host", store_discovered, address.host),
		KEY_NUMBER("port", store_discovered, address.port, UINT16_MAX),
		OF(STORE_TAG, "tag", store_discovered, address),
		NUMBER("found_s", store_discovered, found_s, INT64_MAX),
		END,
	},
};

const struct store_table store_logins = {
	"logins",
	sizeof(struct store_login),
	STORE_UPDATE,
	false,
	{
		KEY_NUMBER("id", store_login, id, INT64_MAX),
		TEXT("initiator_name", store_login, initiator_name),
		TEXT("target_name", store_login, target_name),
		TEXT("host", store_login, address.host),
		NUMBER("port", store_login, address.port, UINT16_MAX),
		OF(STORE_TAG, "tag", store_login, address),
		NUMBER("slot", store_login, slot, UINT16_MAX),
		FLAG("former", store_login, is_previous),
		TEXT("interface", store_login, from),
		FLAG("awaited", store_login, expected),
		FLAG("acknowledged", store_login, acknowledged),
		FLAG("all_portals", store_login, all_portals),
		TEXT("file", store_login, file),
		OPTIONS(store_login),
		TEXT("own_name", store_login, options.own_name),
		TEXT("boot", store_login, boot),
		TEXT("lun_names", store_login, options.lun_names),
		END,
	},
};

const struct store_table store_isids = {
	"isids",
	sizeof(struct store_isid),
	STORE_IGNORE,
	false,
	{
		KEY_TEXT("initiator_name", store_isid, initiator_name),
		KEY_TEXT("target_name", store_isid, target_name),
		KEY_NUMBER("slot", store_isid, slot, UINT16_MAX),
		OF(STORE_BYTES, "isid", store_isid, isid.bytes),
		END,
	},
};

const struct store_table store_open_nexuses = {
	"open_nexuses",
	sizeof(struct store_open_nexus),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("initiator_name", store_open_nexus, key.initiator_name),
		KEY_TEXT("target_name", store_open_nexus, key.target_name),
		KEY_NUMBER("slot", store_open_nexus, key.slot, UINT16_MAX),
		NUMBER("portal_group", store_open_nexus, portal_group, STORE_GROUP_SEVERAL),
		END,
	},
};

const struct store_table store_maps = {
	"maps",
	sizeof(struct store_map),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("wwid", store_map, wwid),
		TEXT("name", store_map, name),
		TEXT("alias", store_map, alias),
		TEXT("accepted_wwid", store_map, accepted_wwid),
		NUMBER("specified", store_map, specified, UINT32_MAX),
		TEXT("policy", store_map, policy),
		NUMBER("failback", store_map, failback, POLICY_FAILBACK_MANUAL),
		NUMBER("no_path", store_map, no_path, PLANE_NO_PATH_QUEUE),
		NUMBER("no_path_timeout_ms", store_map, no_path_timeout_ms, UINT32_MAX),
		UNUSED("rr_min_io"),
		END,
	},
};

const struct store_table store_paths = {
	"paths",
	sizeof(struct store_path),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("wwid", store_path, wwid),
		KEY_TEXT("target_name", store_path, target_name),
		KEY_TEXT("host", store_path, address.host),
		KEY_NUMBER("port", store_path, address.port, UINT16_MAX),
		OF(STORE_TAG, "tag", store_path, address),
		NUMBER("role", store_path, role, POLICY_ROLE_STANDBY),
		FLAG("preferred", store_path, preferred),
		NUMBER("weight", store_path, weight, UINT32_MAX),
		UNUSED("admin_failed"),
		END,
	},
};

const struct store_table store_map_targets = {
	"map_targets",
	sizeof(struct store_map_target),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("wwid", store_map_target, wwid),
		KEY_TEXT("target_name", store_map_target, target_name),
		NUMBER("auth", store_map_target, auth, STORE_AUTH_MUTUAL),
		END,
	},
};

const struct store_table store_map_luns = {
	"map_luns",
	sizeof(struct store_map_lun),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("wwid", store_map_lun, wwid),
		KEY_TEXT("target_name", store_map_lun, target_name),
		OF(STORE_KEY, "lun", store_map_lun, lun),
		FLAG("duplicated", store_map_lun, duplicated),
		END,
	},
};

const struct store_table store_drain_timeouts = {
	"drain_timeouts",
	sizeof(struct store_drain_timeout),
	STORE_REPLACE,
	false,
	{
		KEY_TEXT("wwid", store_drain_timeout, wwid),
		NUMBER("time_us", store_drain_timeout, time_us, INT64_MAX),
		END,
	},
};

const struct store_table store_lost_paths = {
	"lost_paths",
	sizeof(struct store_lost_path),
	STORE_REPLACE,
	false,
	{
		KEY_TEXT("wwid", store_lost_path, wwid),
		KEY_TEXT("target_name", store_lost_path, target_name),
		KEY_TEXT("portal", store_lost_path, portal),
		END,
	},
};

const struct store_table store_bindings = {
	"bindings",
	sizeof(struct store_binding),
	STORE_IGNORE,
	false,
	{
		KEY_TEXT("wwid", store_binding, wwid),
		END,
	},
};

const struct store_table store_luns = {
	"units",
	sizeof(struct store_lun),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("target_name", store_lun, target_name),
		KEY_NUMBER("lun", store_lun, lun, UINT32_MAX),
		TEXT("wwid", store_lun, wwid),
		FLAG("wanted", store_lun, attached),
		END,
	},
};

const struct store_table store_chap_memory = {
	"chap_memory",
	sizeof(struct store_chap_memory),
	STORE_UPDATE,
	true,
	{
		KEY_TEXT("target_name", store_chap_memory, target_name),
		NUMBER("algorithm", store_chap_memory, algorithm, UINT8_MAX),
		END,
	},
};

const struct store_table store_portal_sets = {
	"portal_sets",
	sizeof(struct store_portal_set),
	STORE_UPDATE,
	true,
	{
		KEY_TEXT("target_name", store_portal_set, target_name),
		KEY_TEXT("portal", store_portal_set, portal),
		NUMBER("number", store_portal_set, set, INT64_MAX),
		END,
	},
};

const struct store_table store_known_portals = {
	"known_portals",
	sizeof(struct store_known_portal),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("target_name", store_known_portal, target_name),
		KEY_TEXT("portal", store_known_portal, portal),
		NUMBER("origin", store_known_portal, origin, STORE_PORTAL_FALLBACK),
		END,
	},
};

const struct store_table store_session_numbers = {
	"session_numbers",
	sizeof(struct store_session_number),
	STORE_UPDATE,
	true,
	{
		KEY_TEXT("target_name", store_session_number, target_name),
		KEY_NUMBER("slot", store_session_number, slot, UINT16_MAX),
		NUMBER("number", store_session_number, number, UINT16_MAX),
		END,
	},
};

const struct store_table store_spellings = {
	"spellings",
	sizeof(struct store_spelling),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("target_name", store_spelling, target_name),
		TEXT("spelling", store_spelling, spelling),
		END,
	},
};

const struct store_table store_reservations = {
	"reservations",
	sizeof(struct store_reservation),
	STORE_UPDATE,
	false,
	{
		KEY_TEXT("wwid", store_reservation, wwid),
		NUMBER("intent", store_reservation, record.intent, DSM_RESERVATION_LOST),
		OF(STORE_KEY, "key", store_reservation, record.key),
		OF(STORE_KEY, "old_key", store_reservation, record.old_key),
		NUMBER("type", store_reservation, record.type,
		       SCSI_PR_EXCLUSIVE_ACCESS_ALL_REGISTRANTS),
		FLAG("confirmed", store_reservation, record.confirmed),
		UNUSED("fenced_peer"),
		NUMBER("generation", store_reservation, record.generation, UINT32_MAX),
		TEXT("boot", store_reservation, record.boot_id),
		NUMBER("doubts", store_reservation, record.unconfirmed, UINT32_MAX),
		NUMBER("calm", store_reservation, record.confirmed_offset, UINT32_MAX),
		OF(STORE_KEY, "elder", store_reservation, record.earlier_port),
		NUMBER("use", store_reservation, record.use, DSM_USE_FENCE_ONLY),
		OF(STORE_BYTES, "gateways", store_reservation, record.gateways),
		END,
	},
};

const struct store_table store_fences = {
	"fences",
	sizeof(struct store_fence),
	STORE_REPLACE,
	false,
	{
		KEY_TEXT("wwid", store_fence, wwid),
		{ "victim", STORE_KEY, AT(store_fence, victim), 0, true },
		NUMBER("state", store_fence, state, STORE_FENCE_CANCELLED),
		TEXT("who", store_fence, requester),
		NUMBER("ordered_us", store_fence, requested_us, INT64_MAX),
		NUMBER("ended_us", store_fence, ended_us, INT64_MAX),
		FLAG("met", store_fence, victim_registered),
		NUMBER("ending", store_fence, abort_method, DSM_ABORT_METHOD_FLUSH),
		TEXT("result", store_fence, result),
		OF(STORE_KEYS, "keys_before", store_fence, before),
		OF(STORE_KEYS, "keys_after", store_fence, after),
		END,
	},
};

const struct store_table store_rosters = {
	"rosters",
	sizeof(struct store_roster),
	STORE_UPDATE,
	false,
	{
		KEY_NUMBER("id", store_roster, id, 0),
		TEXT("arbiter", store_roster, arbiter),
		FLAG("known", store_roster, roster.known),
		NUMBER("generation", store_roster, roster.generation, UINT32_MAX),
		OF(STORE_BYTES, "nodes", store_roster, roster.nodes),
		OF(STORE_BYTES, "states", store_roster, roster.states),
		END,
	},
};

/* ---- statements ---- */

__attribute__((format(printf, 2, 3))) static void add(char sql[SQL_MAX], const char *format, ...)
{
	const size_t length = strlen(sql);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(sql + length, SQL_MAX - length, format, arguments);
	va_end(arguments);
	assert(strlen(sql) < SQL_MAX - 1);
}

static void add_names(char sql[SQL_MAX], const struct store_table *table, bool only_keys)
{
	const char *before = "";

	for (const struct store_column *column = table->columns; column->name; column++)
		if (column->key || !only_keys) {
			add(sql, "%s%s", before, column->name);
			before = ", ";
		}
}

static void add_parameters(char sql[SQL_MAX], const struct store_table *table)
{
	for (const struct store_column *column = table->columns; column->name; column++)
		add(sql, "%s%s", column == table->columns ? "" : ", ",
		    column->type == STORE_UNUSED    ? "0"
		    : column->type == STORE_OPTIONS ? SQL_OPTIONS_PARAMETERS
						    : "?");
}

static void add_changes(char sql[SQL_MAX], const struct store_table *table)
{
	const char *before = "";

	for (const struct store_column *column = table->columns; column->name; column++) {
		if (column->key || column->type == STORE_UNUSED)
			continue;
		if (column->type == STORE_OPTIONS)
			add(sql, "%s" SQL_OPTIONS_CHANGES, before);
		else
			add(sql, "%s%s = excluded.%s", before, column->name, column->name);
		before = ", ";
	}
}

static void make_insert(char sql[SQL_MAX], const struct store_table *table)
{
	add(sql, "INSERT %sINTO %s (", table->conflict == STORE_REPLACE ? "OR REPLACE " : "",
	    table->name);
	add_names(sql, table, false);
	add(sql, ") VALUES (");
	add_parameters(sql, table);
	add(sql, ")");
	if (table->conflict == STORE_IGNORE) {
		add(sql, " ON CONFLICT DO NOTHING");
	} else if (table->conflict == STORE_UPDATE) {
		add(sql, " ON CONFLICT (");
		add_names(sql, table, true);
		add(sql, ") DO UPDATE SET ");
		add_changes(sql, table);
	}
}

/* ---- values ---- */

static uint64_t load_number(const void *from, size_t size)
{
	switch (size) {
	case 1:
		return *(const uint8_t *)from;
	case 2:
		return *(const uint16_t *)from;
	case 4:
		return *(const uint32_t *)from;
	default:
		assert(size == 8);
		return *(const uint64_t *)from;
	}
}

static void store_number(void *to, size_t size, uint64_t value)
{
	switch (size) {
	case 1:
		*(uint8_t *)to = (uint8_t)value;
		return;
	case 2:
		*(uint16_t *)to = (uint16_t)value;
		return;
	case 4:
		*(uint32_t *)to = (uint32_t)value;
		return;
	default:
		assert(size == 8);
		*(uint64_t *)to = value;
	}
}

static void put_key(struct sql *sql, uint64_t key)
{
	uint8_t bytes[8];

	put_be64(bytes, key);
	sql_put_bytes(sql, bytes, sizeof(bytes));
}

static uint64_t get_key(struct sql *sql)
{
	uint8_t bytes[8] = { 0 };

	sql_get_bytes(sql, bytes, sizeof(bytes));
	return get_be64(bytes);
}

static void put_keys(struct sql *sql, const struct store_keys *keys)
{
	uint8_t bytes[STORE_KEYS_BYTES] = { 0 };

	put_be32(bytes, keys->generation);
	put_be32(bytes + 4, keys->count);
	for (uint32_t i = 0; i < keys->count; i++) {
		put_be64(bytes + 8 + 12 * i, keys->keys[i]);
		put_be32(bytes + 16 + 12 * i, keys->registrations[i]);
	}
	sql_put_bytes(sql, bytes, sizeof(bytes));
}

static void get_keys(struct sql *sql, struct store_keys *out)
{
	uint8_t bytes[STORE_KEYS_BYTES] = { 0 };

	sql_get_bytes(sql, bytes, sizeof(bytes));
	out->generation = get_be32(bytes);
	out->count = get_be32(bytes + 4);
	if (out->count > STORE_KEYS_MAX) {
		sql->failed = true;
		return;
	}
	for (uint32_t i = 0; i < out->count; i++) {
		out->keys[i] = get_be64(bytes + 8 + 12 * i);
		out->registrations[i] = get_be32(bytes + 16 + 12 * i);
	}
}

static void put_value(struct sql *sql, const struct store_column *column, const void *value)
{
	switch (column->type) {
	case STORE_NUMBER:
		sql_put_number(sql, (int64_t)load_number(value, column->size));
		return;
	case STORE_TEXT:
		sql_put_text(sql, value);
		return;
	case STORE_BYTES:
		sql_put_bytes(sql, value, column->size);
		return;
	case STORE_KEY:
		put_key(sql, *(const uint64_t *)value);
		return;
	case STORE_KEYS:
		put_keys(sql, value);
		return;
	case STORE_SECRET:
		sql_put_secret(sql, value);
		return;
	case STORE_TAG:
		sql_put_tag(sql, value);
		return;
	case STORE_OPTIONS:
		sql_put_options(sql, value);
		return;
	case STORE_UNUSED:
		return;
	}
}

static void get_value(struct sql *sql, const struct store_column *column, void *out)
{
	switch (column->type) {
	case STORE_NUMBER:
		store_number(out, column->size, sql_get_number(sql, column->highest));
		return;
	case STORE_TEXT:
		sql_get_text(sql, out, column->size);
		return;
	case STORE_BYTES:
		sql_get_bytes(sql, out, column->size);
		return;
	case STORE_KEY:
		*(uint64_t *)out = get_key(sql);
		return;
	case STORE_KEYS:
		get_keys(sql, out);
		return;
	case STORE_SECRET:
		sql_get_secret(sql, out);
		return;
	case STORE_TAG:
		sql_get_tag(sql, out);
		return;
	case STORE_OPTIONS:
		sql_get_options(sql, out);
		return;
	case STORE_UNUSED:
		sql->index++;
		return;
	}
}

int store_table_put(sqlite3 *database, const struct store_table *table, const void *record,
		    struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };
	char text[SQL_MAX] = "";

	make_insert(text, table);
	if (sql_prepare(database, text, &sql, fault) < 0)
		return fault->code;
	for (const struct store_column *column = table->columns; column->name; column++)
		put_value(&sql, column, (const char *)record + column->offset);
	return sql_run(&sql, fault);
}

int store_table_select(sqlite3 *database, const struct store_table *table, struct sql *out,
		       struct fault *fault)
{
	char text[SQL_MAX] = "SELECT ";

	add_names(text, table, false);
	add(text, ", rowid FROM %s ORDER BY rowid", table->name);
	return sql_prepare(database, text, out, fault);
}

void store_table_get(struct sql *sql, const struct store_table *table, void *record)
{
	for (const struct store_column *column = table->columns; column->name; column++)
		get_value(sql, column, (char *)record + column->offset);
}
