/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Formats the daemon's replies as the text that Prometheus scrapers read.
 * Source: Prometheus, "Exposition formats", text format 0.0.4. This is not OpenMetrics.
 */
#pragma once

#include <stdio.h>

#include "table.h"

struct json_object;

/** The daemon's reply for each source. If it is NULL, the metrics of that source are omitted. */
struct metric_replies {
	struct json_object *of[METRIC_SOURCE_COUNT];
};

/**
 * exposition_write - write one block for each metric that has a value, sorted by name.
 *
 * No two lines have the same name and labels. If several objects have identical labels, such as two
 * sessions to one portal, each one after the first gets the label `number`, counting from 2.
 */
void exposition_write(FILE *out, const struct metric_replies *replies);
