/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "node-options.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "plan.h"
#include "lib/open-iscsi/record.h"

/** How an option is imported. */
enum mapping {
	MAPPING_LOGIN,   /* a number, set per login */
	MAPPING_SHARED,  /* a number, set in [session] for all sessions */
	MAPPING_YES_NO,  /* yes or no, set in [session] */
	MAPPING_KEYWORD, /* a keyword that is translated, set per login */
	MAPPING_NONE,    /* not needed; ->option holds the reason */
};

struct row {
	const char *key;
	const char *defaults; /* default values: built in, or from a packaged iscsid.conf */
	enum mapping mapping;
	const char *option;
	uint64_t factor; /* 1000 converts seconds to milliseconds */
	uint64_t min;
	uint64_t max;
};

#define RETRIES "pathd retries until the login succeeds"
#define RESETS "pathd recovers by closing the connection and sends no resets"
#define SOCKETS "the system's socket settings apply"

static const struct row rows[] = {
	{ "node.session.nr_sessions", "1", MAPPING_LOGIN, "sessions", 1, 1, 1024 },
	{ "node.session.cmds_max", "128", MAPPING_LOGIN, "queue-depth", 1, 1, 4096 },
	{ "node.conn[0].timeo.noop_out_timeout", "5", MAPPING_LOGIN, "path-timeout", 1000, 100,
	  600000 },
	{ "node.session.iscsi.DefaultTime2Wait", "2", MAPPING_LOGIN, "time2wait", 1, 0, 3600 },
	{ "node.session.iscsi.DefaultTime2Retain", "0", MAPPING_LOGIN, "time2retain", 1, 0, 3600 },
	{ "node.conn[0].iscsi.HeaderDigest", "None", MAPPING_KEYWORD, "header-digest", 0, 0, 0 },
	{ "node.conn[0].iscsi.DataDigest", "None", MAPPING_KEYWORD, "data-digest", 0, 0, 0 },
	{ "node.conn[0].timeo.noop_out_interval", "5", MAPPING_SHARED, "nop-interval", 1000, 100,
	  600000 },
	/* The minimum is pathd's response-timeout, which is part of the login timeout. */
	{ "node.conn[0].timeo.login_timeout", "15 30", MAPPING_SHARED, "login-timeout", 1000, 10000,
	  600000 },
	{ "node.session.err_timeo.abort_timeout", "15", MAPPING_SHARED, "abort-timeout", 1000, 100,
	  600000 },
	{ "node.conn[0].timeo.logout_timeout", "15", MAPPING_SHARED, "logout-drain", 1000, 0,
	  600000 },
	{ "node.session.iscsi.InitialR2T", "No", MAPPING_YES_NO, "initial-r2t", 0, 0, 0 },
	{ "node.session.iscsi.ImmediateData", "Yes", MAPPING_YES_NO, "immediate-data", 0, 0, 0 },
	{ "node.session.iscsi.MaxOutstandingR2T", "1", MAPPING_SHARED, "max-outstanding-r2t", 1, 1,
	  65535 },
	{ "node.conn[0].iscsi.MaxRecvDataSegmentLength", "262144", MAPPING_SHARED,
	  "max-recv-segment", 1, 512, 16777215 },
	{ "node.session.timeo.replacement_timeout", "120", MAPPING_NONE,
	  "no-path in [map] sets how long I/O waits for a path", 0, 0, 0 },
	{ "node.session.initial_login_retry_max", "4 8", MAPPING_NONE, RETRIES, 0, 0, 0 },
	{ "node.session.reopen_max", "0", MAPPING_NONE, RETRIES, 0, 0, 0 },
	{ "node.leading_login", "No", MAPPING_NONE, "pathd logs in to all portals", 0, 0, 0 },
	{ "node.session.queue_depth", "32", MAPPING_NONE,
	  "the session's queue-depth applies instead", 0, 0, 0 },
	{ "node.session.xmit_thread_priority", "-20", MAPPING_NONE,
	  "current kernels have no transmit thread", 0, 0, 0 },
	{ "node.session.iscsi.FastAbort", "Yes", MAPPING_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.lu_reset_timeout", "30", MAPPING_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.tgt_reset_timeout", "30", MAPPING_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.host_reset_timeout", "60", MAPPING_NONE, RESETS, 0, 0, 0 },
	{ "node.conn[0].tcp.window_size", "524288", MAPPING_NONE, SOCKETS, 0, 0, 0 },
	{ "node.conn[0].tcp.type_of_service", "0", MAPPING_NONE, SOCKETS, 0, 0, 0 },
	{ "node.session.scan", "auto", MAPPING_KEYWORD, "scan", 0, 0, 0 },
};

/* first-burst must not exceed max-burst, so either both are set or neither. */
static const struct row bursts[] = {
	{ "node.session.iscsi.FirstBurstLength", "262144", MAPPING_SHARED, "first-burst", 1, 512,
	  16777215 },
	{ "node.session.iscsi.MaxBurstLength", "16776192", MAPPING_SHARED, "max-burst", 1, 512,
	  16777215 },
};

static bool is_default(const struct row *row, const char *value)
{
	const size_t length = strlen(value);

	for (const char *defaults = row->defaults; *defaults;
	     defaults += strcspn(defaults, " "), defaults += *defaults == ' ')
		if (strcspn(defaults, " ") == length && strncmp(defaults, value, length) == 0)
			return true;
	return false;
}

static const char *translate_keyword(const char *value)
{
	static const char *const words[][2] = {
		{ "CRC32C", "crc32c" },
		{ "CRC32C,None", "prefer-crc32c" },
		{ "None,CRC32C", "prefer-none" },
		{ "manual", "manual" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(words); i++)
		if (strcmp(words[i][0], value) == 0)
			return words[i][1];
	return NULL;
}

/* Converts @value to pathd's format. Returns -EINVAL if it has no equivalent. */
static int translate(const struct row *row, const char *value, char *out, size_t size,
		     struct fault *fault)
{
	const char *word = translate_keyword(value);
	char *end;
	const uint64_t number = strtoull(value, &end, 10);

	if (row->mapping == MAPPING_KEYWORD || row->mapping == MAPPING_YES_NO) {
		if (row->mapping == MAPPING_YES_NO)
			word = strcmp(value, "Yes") == 0  ? "yes"
			       : strcmp(value, "No") == 0 ? "no"
							  : NULL;
		snprintf(out, size, "%s", word ? word : "");
		return word ? 0 : fault_set(fault, -EINVAL, "not a valid open-iscsi value");
	}
	if (*end || value[0] < '0' || value[0] > '9' || number > row->max / row->factor ||
	    number * row->factor < row->min)
		return fault_set(fault, -EINVAL, "%s must be %" PRIu64 " to %" PRIu64, row->option,
				 row->min, row->max);
	snprintf(out, size, "%" PRIu64, number * row->factor);
	return 0;
}

static void import_option(struct plan *plan, const struct row *row, const char *what,
			  const char *value, const char *section)
{
	struct fault fault = { 0 };
	char translated[64];

	if (row->mapping == MAPPING_NONE) {
		plan_report(plan, PLAN_NOT_NEEDED, what, "%s", row->option);
		return;
	}
	if (row->mapping != MAPPING_LOGIN && row->mapping != MAPPING_KEYWORD)
		section = "session";
	if (translate(row, value, translated, sizeof(translated), &fault) < 0 ||
	    plan_set(plan, section, row->option, translated, &fault) < 0)
		plan_report(plan, PLAN_NOT_IMPORTED, what, "%s", fault.text);
	else
		plan_report(plan, PLAN_IMPORTED, what, "[%s] %s = %s", section, row->option,
			    translated);
}

static void import_value(struct plan *plan, const struct row *row, const struct record *record,
			 const char *value, const char *section)
{
	cleanup(freep) char *what = plan_format("%s: %s = %s", record_get(record, "node.name"),
						row->key, value);

	import_option(plan, row, what, value, section);
}

static void import_bursts(struct plan *plan, const struct record *record, const char *section)
{
	const char *first = record_get(record, bursts[0].key);
	const char *max = record_get(record, bursts[1].key);

	if (is_default(&bursts[0], first) && is_default(&bursts[1], max))
		return;
	if (strtoull(first, NULL, 10) > strtoull(max, NULL, 10))
		first = max; /* as open-iscsi does */
	import_value(plan, &bursts[0], record, first, section);
	import_value(plan, &bursts[1], record, max, section);
}

void import_node_options(struct plan *plan, const struct record *record, const char *section)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *value = record_get(record, rows[i].key);

		if (!is_default(&rows[i], value))
			import_value(plan, &rows[i], record, value, section);
	}
	import_bursts(plan, record, section);
}
