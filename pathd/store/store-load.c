/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Loads the whole database. A row that pathd would not have written is an error. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/fault.h"
#include "store-records.h"
#include "store-table.h"

/*
 * Report an invalid row by its rowid and its first column, which usually identifies the object.
 * That column may be garbage too, so it is sanitized.
 */
static int invalid_row(const char *table, const struct sql *sql, struct fault *fault)
{
	const int last = sqlite3_column_count(sql->statement) - 1;
	const unsigned char *value = sqlite3_column_text(sql->statement, 0);
	char text[100];

	snprintf(text, sizeof(text), "%s", value ? (const char *)value : "");
	for (char *c = text; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	return fault_set(fault, -EUCLEAN, "state database: row %lld of %s (%s '%s') is invalid",
			 (long long)sqlite3_column_int64(sql->statement, last), table,
			 sqlite3_column_name(sql->statement, 0), text);
}

static int read_node(sqlite3 *database, struct store_node *node, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };
	int code;

	if (sql_prepare(
		    database,
		    "SELECT name, host_random, target_secret, file_secret, cluster_id, node_id, rowid FROM node",
		    &sql, fault) < 0)
		return fault->code;
	code = sqlite3_step(sql.statement);
	if (code == SQLITE_DONE)
		return fault_set(fault, -EUCLEAN, "state database: the node record is missing");
	if (code != SQLITE_ROW)
		return sql_fault(database, fault);
	sql_get_text(&sql, node->name, sizeof(node->name));
	node->host_random = (uint32_t)sql_get_number(&sql, 0xffffff);
	sql_get_secret(&sql, &node->target_secret);
	sql_get_secret(&sql, &node->file_secret);
	node->cluster_id = sql_get_number(&sql, 0xffffffffffff);
	node->node_id = (uint16_t)sql_get_number(&sql, UINT16_MAX);
	return sql.failed ? invalid_row("node", &sql, fault) : 0;
}

/* Destination array for the records of one table. */
struct table_load {
	const struct store_table *table;
	void **records;
	size_t *count;
};

static int clear_table(sqlite3 *database, const struct table_load *table_load, struct fault *fault)
{
	char text[64];

	*table_load->count = 0;
	snprintf(text, sizeof(text), "DELETE FROM %s", table_load->table->name);
	return sql_execute(database, text, fault);
}

/* Return a zeroed slot for the next record, growing the array. NULL: out of memory. */
static void *next_record(const struct table_load *table_load, size_t *capacity)
{
	const size_t size = table_load->table->record_size;
	char *record;

	if (*table_load->count == *capacity) {
		void *grown = reallocarray(*table_load->records, *capacity ? 2 * *capacity : 8,
					   size);

		if (!grown)
			return NULL;
		*capacity = *capacity ? 2 * *capacity : 8;
		*table_load->records = grown;
	}
	record = (char *)*table_load->records + *table_load->count * size;
	memset(record, 0, size);
	return record;
}

static int read_table(sqlite3 *database, const struct table_load *table_load, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };
	size_t capacity = 0;
	int code;

	if (store_table_select(database, table_load->table, &sql, fault) < 0)
		return fault->code;
	while ((code = sqlite3_step(sql.statement)) == SQLITE_ROW) {
		void *record = next_record(table_load, &capacity);

		if (!record)
			return fault_set(fault, -ENOMEM, "out of memory");
		sql.index = 0;
		store_table_get(&sql, table_load->table, record);
		if (sql.failed && table_load->table->cache)
			return clear_table(database, table_load, fault);
		if (sql.failed)
			return invalid_row(table_load->table->name, &sql, fault);
		(*table_load->count)++;
	}
	return code == SQLITE_DONE ? 0 : sql_fault(database, fault);
}

int store_read_records(sqlite3 *database, struct store_image *out, struct fault *fault)
{
	const struct table_load loads[] = {
		{ &store_portals, (void **)&out->portals, &out->portal_count },
		{ &store_isns_servers, (void **)&out->isns_servers, &out->isns_server_count },
		{ &store_ipsecs, (void **)&out->ipsecs, &out->ipsec_count },
		{ &store_targets, (void **)&out->targets, &out->target_count },
		{ &store_target_portals, (void **)&out->target_portals, &out->target_portal_count },
		{ &store_discovered, (void **)&out->discovered, &out->discovered_count },
		{ &store_logins, (void **)&out->logins, &out->login_count },
		{ &store_isids, (void **)&out->isids, &out->isid_count },
		{ &store_open_nexuses, (void **)&out->open_nexuses, &out->open_nexus_count },
		{ &store_maps, (void **)&out->maps, &out->map_count },
		{ &store_paths, (void **)&out->paths, &out->path_count },
		{ &store_map_targets, (void **)&out->map_targets, &out->map_target_count },
		{ &store_map_luns, (void **)&out->map_luns, &out->map_lun_count },
		{ &store_bindings, (void **)&out->bindings, &out->binding_count },
		{ &store_drain_timeouts, (void **)&out->drain_timeouts, &out->drain_timeout_count },
		{ &store_lost_paths, (void **)&out->lost_paths, &out->lost_path_count },
		{ &store_luns, (void **)&out->luns, &out->lun_count },
		{ &store_chap_memory, (void **)&out->chap_memory, &out->chap_memory_count },
		{ &store_portal_sets, (void **)&out->portal_sets, &out->portal_set_count },
		{ &store_known_portals, (void **)&out->known_portals, &out->known_portal_count },
		{ &store_session_numbers, (void **)&out->session_numbers,
		  &out->session_number_count },
		{ &store_spellings, (void **)&out->spellings, &out->spelling_count },
		{ &store_reservations, (void **)&out->reservations, &out->reservation_count },
		{ &store_fences, (void **)&out->fences, &out->fence_count },
		{ &store_rosters, (void **)&out->rosters, &out->roster_count },
	};
	int result = read_node(database, &out->node, fault);

	for (size_t i = 0; i < ARRAY_SIZE(loads) && result == 0; i++)
		result = read_table(database, &loads[i], fault);
	return result;
}

void store_image_free(struct store_image *image)
{
	free(image->portals);
	free(image->isns_servers);
	free(image->ipsecs);
	free(image->targets);
	free(image->target_portals);
	free(image->discovered);
	free(image->logins);
	free(image->isids);
	free(image->open_nexuses);
	free(image->maps);
	free(image->paths);
	free(image->map_targets);
	free(image->map_luns);
	free(image->bindings);
	free(image->drain_timeouts);
	free(image->lost_paths);
	free(image->luns);
	free(image->chap_memory);
	free(image->portal_sets);
	free(image->known_portals);
	free(image->session_numbers);
	free(image->spellings);
	free(image->reservations);
	free(image->fences);
	free(image->rosters);
	*image = (struct store_image){ 0 };
}
