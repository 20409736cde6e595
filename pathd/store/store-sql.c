/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "store-sql.h"

#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"

/*
 * Bits of the "specified" column that no login option uses: user, secret and authentication type.
 */
#define AUTH_GIVEN 0xe0
#define ONE_WAY_GIVEN 0x80000000

static int errno_of(int extended)
{
	if (extended == SQLITE_CONSTRAINT_FOREIGNKEY)
		return -ENOENT;
	switch (extended & 0xff) {
	case SQLITE_FULL:
		return -ENOSPC;
	case SQLITE_BUSY:
	case SQLITE_LOCKED:
		return -EBUSY;
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
		return -EUCLEAN;
	case SQLITE_CANTOPEN:
	case SQLITE_PERM:
	case SQLITE_AUTH:
		return -EACCES;
	case SQLITE_READONLY:
		return -EROFS;
	case SQLITE_NOMEM:
		return -ENOMEM;
	case SQLITE_CONSTRAINT:
		return -EEXIST;
	default:
		return -EIO;
	}
}

static enum cause cause_of(int extended)
{
	switch (extended & 0xff) {
	case SQLITE_FULL:
		return CAUSE_DATABASE_FULL;
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
		return CAUSE_DATABASE_CORRUPT;
	case SQLITE_NOMEM:
	case SQLITE_BUSY:
	case SQLITE_LOCKED:
	case SQLITE_CONSTRAINT:
		return CAUSE_FROM_ERRNO;
	default:
		return CAUSE_DATABASE_ERROR;
	}
}

int sql_fault(sqlite3 *database, struct fault *fault)
{
	const int error = sqlite3_extended_errcode(database);

	return fault_set_cause(fault, cause_of(error), errno_of(error), "state database: %s",
			       sqlite3_errmsg(database));
}

int sql_execute(sqlite3 *database, const char *sql, struct fault *fault)
{
	return sqlite3_exec(database, sql, NULL, NULL, NULL) == SQLITE_OK
		       ? 0
		       : sql_fault(database, fault);
}

int sql_number(sqlite3 *database, const char *text, int64_t *out, struct fault *fault)
{
	cleanup(sql_end) struct sql sql = { 0 };

	if (sql_prepare(database, text, &sql, fault) < 0)
		return fault->code;
	if (sqlite3_step(sql.statement) != SQLITE_ROW)
		return sql_fault(database, fault);
	*out = sqlite3_column_int64(sql.statement, 0);
	return 0;
}

int sql_add_column(sqlite3 *database, const char *table, const char *column, const char *type,
		   struct fault *fault)
{
	char sql[SQL_MAX];
	int64_t count = 0;

	sqlite3_snprintf(sizeof(sql), sql,
			 "SELECT count(*) FROM pragma_table_info('%s') WHERE name = '%s'", table,
			 column);
	if (sql_number(database, sql, &count, fault) < 0)
		return fault->code;
	if (count > 0)
		return 0;
	sqlite3_snprintf(sizeof(sql), sql, "ALTER TABLE %s ADD COLUMN %s %s", table, column, type);
	return sql_execute(database, sql, fault);
}

int sql_prepare(sqlite3 *database, const char *text, struct sql *out, struct fault *fault)
{
	*out = (struct sql){ 0 };
	if (sqlite3_prepare_v2(database, text, -1, &out->statement, NULL) != SQLITE_OK)
		return sql_fault(database, fault);
	return 0;
}

void sql_end(struct sql *sql)
{
	sqlite3_finalize(sql->statement);
}

/* ---- parameters ---- */

void sql_put_number(struct sql *sql, int64_t value)
{
	sql->failed |= sqlite3_bind_int64(sql->statement, ++sql->index, value) != SQLITE_OK;
}

void sql_put_text(struct sql *sql, const char *text)
{
	sql->failed |= sqlite3_bind_text(sql->statement, ++sql->index, text, -1, SQLITE_STATIC) !=
		       SQLITE_OK;
}

void sql_put_bytes(struct sql *sql, const void *bytes, size_t length)
{
	sql->failed |= sqlite3_bind_blob(sql->statement, ++sql->index, bytes, (int)length,
					 SQLITE_TRANSIENT) != SQLITE_OK;
}

/* A secret is stored as one blob (nonce, tag, ciphertext), or as NULL if there is none. */
void sql_put_secret(struct sql *sql, const struct secret_sealed *secret)
{
	uint8_t blob[sizeof(secret->nonce) + sizeof(secret->tag) + SECRET_MAX];
	uint8_t *at = blob;

	if (secret->length == 0) {
		sql->failed |= sqlite3_bind_null(sql->statement, ++sql->index) != SQLITE_OK;
		return;
	}
	at = mempcpy(at, secret->nonce, sizeof(secret->nonce));
	at = mempcpy(at, secret->tag, sizeof(secret->tag));
	at = mempcpy(at, secret->bytes, secret->length);
	sql_put_bytes(sql, blob, (size_t)(at - blob));
}

void sql_put_tag(struct sql *sql, const struct iscsi_address *address)
{
	if (address->has_tag)
		sql_put_number(sql, address->tag);
	else
		sql->failed |= sqlite3_bind_null(sql->statement, ++sql->index) != SQLITE_OK;
}

void sql_put_options(struct sql *sql, const struct store_options *options)
{
	const struct store_credentials *credentials = &options->credentials;

	sql_put_number(sql, options->values.given | (options->has_auth ? AUTH_GIVEN : 0) |
				    (credentials->one_way ? ONE_WAY_GIVEN : 0));
	sql_put_number(sql, options->from_portal);
	sql_put_number(sql, options->from_target);
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++)
		sql_put_number(sql, options->values.values[login_option_table[i].number]);
	sql_put_number(sql, credentials->auth);
	sql_put_text(sql, credentials->user);
	sql_put_secret(sql, &credentials->secret);
	sql_put_text(sql, credentials->target_user);
	sql_put_secret(sql, &credentials->target_secret);
}

int sql_run(struct sql *sql, struct fault *fault)
{
	if (sql->failed)
		return fault_set(fault, -ENOMEM, "state database: out of memory");
	if (sqlite3_step(sql->statement) != SQLITE_DONE)
		return sql_fault(sqlite3_db_handle(sql->statement), fault);
	return 0;
}

/* ---- columns ---- */

uint64_t sql_get_number(struct sql *sql, uint64_t highest)
{
	const int column = sql->index++;
	const int64_t value = sqlite3_column_int64(sql->statement, column);

	if (sqlite3_column_type(sql->statement, column) != SQLITE_INTEGER || value < 0 ||
	    (uint64_t)value > highest) {
		sql->failed = true;
		return 0;
	}
	return (uint64_t)value;
}

void sql_get_text(struct sql *sql, char *out, size_t size)
{
	const int column = sql->index++;
	const unsigned char *text = sqlite3_column_text(sql->statement, column);
	const size_t length = (size_t)sqlite3_column_bytes(sql->statement, column);

	if (!text || length >= size || memchr(text, '\0', length)) {
		sql->failed = true;
		return;
	}
	memcpy(out, text, length);
	out[length] = '\0';
}

void sql_get_bytes(struct sql *sql, void *out, size_t length)
{
	const int column = sql->index++;
	const void *bytes = sqlite3_column_blob(sql->statement, column);

	if (!bytes || (size_t)sqlite3_column_bytes(sql->statement, column) != length) {
		sql->failed = true;
		return;
	}
	memcpy(out, bytes, length);
}

void sql_get_secret(struct sql *sql, struct secret_sealed *out)
{
	const int column = sql->index++;
	const uint8_t *bytes = sqlite3_column_blob(sql->statement, column);
	const size_t length = (size_t)sqlite3_column_bytes(sql->statement, column);
	const size_t head = sizeof(out->nonce) + sizeof(out->tag);

	*out = (struct secret_sealed){ 0 };
	if (sqlite3_column_type(sql->statement, column) == SQLITE_NULL)
		return;
	if (!bytes || length <= head || length > head + SECRET_MAX) {
		sql->failed = true;
		return;
	}
	memcpy(out->nonce, bytes, sizeof(out->nonce));
	memcpy(out->tag, bytes + sizeof(out->nonce), sizeof(out->tag));
	memcpy(out->bytes, bytes + head, length - head);
	out->length = (uint8_t)(length - head);
}

void sql_get_tag(struct sql *sql, struct iscsi_address *out)
{
	out->has_tag = sqlite3_column_type(sql->statement, sql->index) != SQLITE_NULL;
	if (out->has_tag)
		out->tag = (uint16_t)sql_get_number(sql, UINT16_MAX);
	else
		sql->index++;
}

void sql_get_options(struct sql *sql, struct store_options *out)
{
	struct store_credentials *credentials = &out->credentials;
	const uint32_t specified = (uint32_t)sql_get_number(sql, UINT32_MAX);

	out->has_auth = specified & AUTH_GIVEN;
	credentials->one_way = specified & ONE_WAY_GIVEN;
	out->values.given = 0;
	out->from_portal = (uint32_t)sql_get_number(sql, UINT32_MAX);
	out->from_target = (uint32_t)sql_get_number(sql, UINT32_MAX);
	for (size_t i = 0; i < LOGIN_OPTION_COUNT; i++) {
		const struct login_option *option = &login_option_table[i];
		const uint32_t value = (uint32_t)sql_get_number(sql, option->max);

		if (!(specified >> option->number & 1))
			continue;
		sql->failed |= value < option->min;
		login_set(&out->values, option->number, value);
	}
	credentials->auth = (enum store_auth)sql_get_number(sql, STORE_AUTH_MUTUAL);
	sql_get_text(sql, credentials->user, sizeof(credentials->user));
	sql_get_secret(sql, &credentials->secret);
	sql_get_text(sql, credentials->target_user, sizeof(credentials->target_user));
	sql_get_secret(sql, &credentials->target_secret);
}
