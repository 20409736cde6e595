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
#include "record.h"

/** How an option is imported. */
enum way {
	WAY_LOGIN,  /* a number, set per login */
	WAY_SHARED, /* a number, set in [session] for all sessions */
	WAY_YES_NO, /* yes or no, set in [session] */
	WAY_WORD,   /* a keyword that is translated, set per login */
	WAY_NONE,   /* not needed; ->option holds the reason */
};

struct row {
	const char *key;
	const char
		*usual; /* default values: built in, or from a packaged iscsid.conf */
	enum way way;
	const char *option;
	uint64_t factor; /* 1000 converts seconds to milliseconds */
	uint64_t least;
	uint64_t most;
};

#define RETRIES "pathd tries until it has logged in"
#define RESETS "pathd ends its own connection and resets no unit"
#define SOCKETS "the system's settings for sockets count"

static const struct row rows[] = {
	{ "node.session.nr_sessions", "1", WAY_LOGIN, "sessions", 1, 1, 1024 },
	{ "node.session.cmds_max", "128", WAY_LOGIN, "queue-depth", 1, 1, 4096 },
	{ "node.conn[0].timeo.noop_out_timeout", "5", WAY_LOGIN, "path-timeout", 1000, 100,
	  600000 },
	{ "node.session.iscsi.DefaultTime2Wait", "2", WAY_LOGIN, "time2wait", 1, 0, 3600 },
	{ "node.session.iscsi.DefaultTime2Retain", "0", WAY_LOGIN, "time2retain", 1, 0, 3600 },
	{ "node.conn[0].iscsi.HeaderDigest", "None", WAY_WORD, "header-digest", 0, 0, 0 },
	{ "node.conn[0].iscsi.DataDigest", "None", WAY_WORD, "data-digest", 0, 0, 0 },
	{ "node.conn[0].timeo.noop_out_interval", "5", WAY_SHARED, "nop-interval", 1000, 100,
	  600000 },
	/* The minimum is pathd's response-timeout, which is part of the login timeout. */
	{ "node.conn[0].timeo.login_timeout", "15 30", WAY_SHARED, "login-timeout", 1000, 10000,
	  600000 },
	{ "node.session.err_timeo.abort_timeout", "15", WAY_SHARED, "abort-timeout", 1000, 100,
	  600000 },
	{ "node.conn[0].timeo.logout_timeout", "15", WAY_SHARED, "logout-drain", 1000, 0, 600000 },
	{ "node.session.iscsi.InitialR2T", "No", WAY_YES_NO, "initial-r2t", 0, 0, 0 },
	{ "node.session.iscsi.ImmediateData", "Yes", WAY_YES_NO, "immediate-data", 0, 0, 0 },
	{ "node.session.iscsi.MaxOutstandingR2T", "1", WAY_SHARED, "max-outstanding-r2t", 1, 1,
	  65535 },
	{ "node.conn[0].iscsi.MaxRecvDataSegmentLength", "262144", WAY_SHARED, "max-recv-segment",
	  1, 512, 16777215 },
	{ "node.session.timeo.replacement_timeout", "120", WAY_NONE,
	  "how long I/O waits without a path is said for the map: no-path", 0, 0, 0 },
	{ "node.session.initial_login_retry_max", "4 8", WAY_NONE, RETRIES, 0, 0, 0 },
	{ "node.session.reopen_max", "0", WAY_NONE, RETRIES, 0, 0, 0 },
	{ "node.leading_login", "No", WAY_NONE, "all portals are logged in to", 0, 0, 0 },
	{ "node.session.queue_depth", "32", WAY_NONE, "the session's queue-depth counts", 0, 0, 0 },
	{ "node.session.xmit_thread_priority", "-20", WAY_NONE,
	  "the kernel has no such thread today", 0, 0, 0 },
	{ "node.session.iscsi.FastAbort", "Yes", WAY_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.lu_reset_timeout", "30", WAY_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.tgt_reset_timeout", "30", WAY_NONE, RESETS, 0, 0, 0 },
	{ "node.session.err_timeo.host_reset_timeout", "60", WAY_NONE, RESETS, 0, 0, 0 },
	{ "node.conn[0].tcp.window_size", "524288", WAY_NONE, SOCKETS, 0, 0, 0 },
	{ "node.conn[0].tcp.type_of_service", "0", WAY_NONE, SOCKETS, 0, 0, 0 },
	{ "node.session.scan", "auto", WAY_WORD, "scan", 0, 0, 0 },
};

/* first-burst must not exceed max-burst, so either both are set or neither. */
static const struct row bursts[] = {
	{ "node.session.iscsi.FirstBurstLength", "262144", WAY_SHARED, "first-burst", 1, 512,
	  16777215 },
	{ "node.session.iscsi.MaxBurstLength", "16776192", WAY_SHARED, "max-burst", 1, 512,
	  16777215 },
};

static bool is_usual(const struct row *row, const char *value)
{
	const size_t length = strlen(value);

	for (const char *usual = row->usual; *usual;
	     usual += strcspn(usual, " "), usual += *usual == ' ')
		if (strcspn(usual, " ") == length && strncmp(usual, value, length) == 0)
			return true;
	return false;
}

static const char *word_of(const char *value)
{
	static const char *const words[][2] = {
		{ "CRC32C", "crc32c" },
		{ "CRC32C,None", "prefer-crc32c" },
		{ "None,CRC32C", "prefer-none" },
		{ "manual", "wanted" },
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
	const char *word = word_of(value);
	char *end;
	const uint64_t number = strtoull(value, &end, 10);

	if (row->way == WAY_WORD || row->way == WAY_YES_NO) {
		if (row->way == WAY_YES_NO)
			word = strcmp(value, "Yes") == 0 ? "yes" :
			       strcmp(value, "No") == 0  ? "no" :
							   NULL;
		snprintf(out, size, "%s", word ? word : "");
		return word ? 0 : fault_set(fault, -EINVAL, "is no value of open-iscsi's");
	}
	if (*end || value[0] < '0' || value[0] > '9' || number > row->most / row->factor ||
	    number * row->factor < row->least)
		return fault_set(fault, -EINVAL, "%s must be %" PRIu64 " to %" PRIu64, row->option,
				 row->least, row->most);
	snprintf(out, size, "%" PRIu64, number * row->factor);
	return 0;
}

static void take_option(struct plan *plan, const struct row *row, const char *what,
			const char *value, const char *section)
{
	struct fault fault = { 0 };
	char ours[64];

	if (row->way == WAY_NONE) {
		plan_tell(plan, PLAN_NOT_NEEDED, what, "%s", row->option);
		return;
	}
	if (row->way != WAY_LOGIN && row->way != WAY_WORD)
		section = "session";
	if (translate(row, value, ours, sizeof(ours), &fault) < 0 ||
	    plan_set(plan, section, row->option, ours, &fault) < 0)
		plan_tell(plan, PLAN_LOST, what, "%s", fault.text);
	else
		plan_tell(plan, PLAN_TAKEN, what, "[%s] %s = %s", section, row->option, ours);
}

static void take_value(struct plan *plan, const struct row *row, const struct record *record,
		       const char *value, const char *section)
{
	cleanup(freep) char *what =
		plan_format("%s: %s = %s", record_get(record, "node.name"), row->key, value);

	take_option(plan, row, what, value, section);
}

static void take_bursts(struct plan *plan, const struct record *record, const char *section)
{
	const char *first = record_get(record, bursts[0].key);
	const char *most = record_get(record, bursts[1].key);

	if (is_usual(&bursts[0], first) && is_usual(&bursts[1], most))
		return;
	if (strtoull(first, NULL, 10) > strtoull(most, NULL, 10))
		first = most; /* as open-iscsi does */
	take_value(plan, &bursts[0], record, first, section);
	take_value(plan, &bursts[1], record, most, section);
}

void import_node_options(struct plan *plan, const struct record *record, const char *section)
{
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *value = record_get(record, rows[i].key);

		if (!is_usual(&rows[i], value))
			take_value(plan, &rows[i], record, value, section);
	}
	take_bursts(plan, record, section);
}
