/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The tables that define the exported metrics: one entry per metric, and one per source, which is a
 * list in a reply from the daemon. Names, units and labels are a stable interface, because users'
 * dashboards and alerts depend on them.
 * Source: org.pathd.varlink.
 */
#pragma once

#include <stddef.h>

enum metric_source {
	METRIC_SOURCE_ITSELF, /* needs no call: whether pathd responded */
	METRIC_SOURCE_STATUS,
	METRIC_SOURCE_LOGIN_FAILURES,
	METRIC_SOURCE_CONDITIONS,
	METRIC_SOURCE_INCIDENTS,
	METRIC_SOURCE_PORTALS,
	METRIC_SOURCE_SESSIONS,
	METRIC_SOURCE_MAPS,
	METRIC_SOURCE_VOLUMES,
	METRIC_SOURCE_PATHS,
	METRIC_SOURCE_RESERVATIONS,
	METRIC_SOURCE_COUNT,
};

#define METRIC_LABELS_MAX 6

/** @member is a JSON pointer into the object. A missing member yields "". */
struct metric_label {
	const char *name;
	const char *member;
};

struct metric_source_row {
	const char *method; /* method of org.pathd, or NULL */
	const char *list;   /* JSON pointer into the reply; "" if the reply is the only object */
	struct metric_label labels[METRIC_LABELS_MAX]; /* must be stable across restarts */
};

enum metric_type {
	METRIC_GAUGE,
	METRIC_COUNTER,
	METRIC_HISTOGRAM, /* ->member is a Varlink Latency object */
};

struct metric {
	const char *name; /* ends with the unit; a counter has _total after that */
	enum metric_type type;
	enum metric_source source;
	const char *member;   /* JSON pointer; NULL if the value is 1 and ->labels carry the data */
	unsigned int divisor; /* divisor from the daemon's unit, such as 1000 for ms; 0 for none */
	const char *help;
	struct metric_label labels[METRIC_LABELS_MAX]; /* in addition to those of the source */
};

/** metric_source_row_of - return the description of @source; never NULL. */
const struct metric_source_row *metric_source_row_of(enum metric_source source);

/** metric_at - return the metric at @index, in order of names, or NULL past the end. */
const struct metric *metric_at(size_t index);
