/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "exposition.h"

#include <inttypes.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "lib/json.h"

#define SECOND_NS 1e9

/* ---- text ---- */

/* Double quotes must be escaped in a label value (@quotes), but not in a help text. */
static void print_escaped(FILE *out, const char *text, bool quotes)
{
	for (; *text; text++) {
		if (*text == '\n') {
			fputs("\\n", out);
			continue;
		}
		if (*text == '\\' || (*text == '"' && quotes))
			fputc('\\', out);
		fputc(*text, out);
	}
}

static struct json_object *member_at(struct json_object *object, const char *pointer)
{
	struct json_object *found = NULL;

	return json_pointer_get(object, pointer, &found) == 0 ? found : NULL;
}

/* The elements of an array are separated by commas. */
static void print_label_value(FILE *out, struct json_object *value)
{
	if (!json_object_is_type(value, json_type_array)) {
		print_escaped(out, json_object_get_string(value) ?: "", true);
		return;
	}
	for (size_t i = 0; i < json_object_array_length(value); i++) {
		fputs(i > 0 ? "," : "", out);
		print_escaped(out,
			      json_object_get_string(json_object_array_get_idx(value, i)) ?: "",
			      true);
	}
}

/* @first is true if no other labels precede these. */
static void print_labels(FILE *out, const struct metric_label labels[METRIC_LABELS_MAX],
			 struct json_object *object, bool first)
{
	for (size_t i = 0; i < METRIC_LABELS_MAX && labels[i].name; i++) {
		struct json_object *value = member_at(object, labels[i].member);

		fprintf(out, "%s%s=\"", first && i == 0 ? "" : ",", labels[i].name);
		print_label_value(out, value);
		fputc('"', out);
	}
}

/* ---- the objects of a source ---- */

struct series {
	struct json_object *object;
	char *labels; /* formatted by print_labels() */
};

struct source {
	struct series *series;
	size_t count;
};

/* Formats an object's labels and makes them unique. @seen counts the uses of each label set. */
static char *format_unique_labels(const struct metric_source_row *row, struct json_object *object,
				  struct json_object *seen)
{
	struct json_object *times;
	char *text = NULL;
	size_t length;
	FILE *out = open_memstream(&text, &length);

	if (!out)
		return NULL;
	print_labels(out, row->labels, object, true);
	fflush(out);
	if (json_object_object_get_ex(seen, text, &times)) {
		json_object_int_inc(times, 1);
		fprintf(out, ",number=\"%" PRId64 "\"", json_object_get_int64(times));
	} else {
		json_object_object_add(seen, text, json_object_new_int64(1));
	}
	fclose(out);
	return text;
}

static void source_read(enum metric_source number, struct json_object *reply, struct source *out)
{
	const struct metric_source_row *row = metric_source_row_of(number);
	struct json_object *list = member_at(reply, row->list);
	const bool many = json_object_is_type(list, json_type_array);
	const size_t count = many ? json_object_array_length(list) : list != NULL;
	cleanup(json_putp) struct json_object *seen = json_object_new_object();

	out->series = calloc(count + 1, sizeof(*out->series));
	for (size_t i = 0; out->series && i < count; i++) {
		struct series *series = &out->series[out->count];

		series->object = many ? json_object_array_get_idx(list, i) : list;
		series->labels = format_unique_labels(row, series->object, seen);
		out->count += series->labels != NULL;
	}
}

static void source_free(struct source *source)
{
	for (size_t i = 0; i < source->count; i++)
		free(source->series[i].labels);
	free(source->series);
}

/* ---- metrics ---- */

static void print_header(FILE *out, const struct metric *metric)
{
	static const char *const types[] = {
		[METRIC_GAUGE] = "gauge",
		[METRIC_COUNTER] = "counter",
		[METRIC_HISTOGRAM] = "histogram",
	};

	fprintf(out, "# HELP %s ", metric->name);
	print_escaped(out, metric->help, false);
	fprintf(out, "\n# TYPE %s %s\n", metric->name, types[metric->type]);
}

/* Prints the value and a newline. @value is NULL for a metric without a ->member. */
static void print_value(FILE *out, const struct metric *metric, struct json_object *value)
{
	if (!value)
		fputs("1\n", out);
	else if (json_object_is_type(value, json_type_array))
		fprintf(out, "%zu\n", json_object_array_length(value));
	else if (metric->divisor > 0)
		fprintf(out, "%.15g\n", (double)json_object_get_int64(value) / metric->divisor);
	else
		fprintf(out, "%" PRId64 "\n", json_object_get_int64(value));
}

static void print_sample(FILE *out, const struct metric *metric, const struct series *series,
			 struct json_object *value)
{
	const bool named = *series->labels != '\0';

	fputs(metric->name, out);
	if (named || metric->labels[0].name) {
		fprintf(out, "{%s", series->labels);
		print_labels(out, metric->labels, series->object, !named);
		fputc('}', out);
	}
	fputc(' ', out);
	print_value(out, metric, value);
}

/* Prometheus buckets are cumulative. @series must have at least one label. */
static void print_histogram(FILE *out, const struct metric *metric, const struct series *series,
			    struct json_object *latency)
{
	const size_t buckets = length_of(latency, "counts");
	double bound_s = (double)number_of(latency, "first_bound_ns") / SECOND_NS;
	uint64_t count = 0;

	for (size_t i = 0; i < buckets; i++) {
		count += json_object_get_uint64(element_of(latency, "counts", i));
		fprintf(out, "%s_bucket{%s,le=\"", metric->name, series->labels);
		if (i + 1 < buckets)
			fprintf(out, "%.15g", bound_s);
		else
			fputs("+Inf", out);
		fprintf(out, "\"} %" PRIu64 "\n", count);
		bound_s *= 2;
	}
	fprintf(out, "%s_sum{%s} ", metric->name, series->labels);
	print_value(out, metric, member_of(latency, "sum_us"));
	fprintf(out, "%s_count{%s} %" PRIu64 "\n", metric->name, series->labels, count);
}

static void print_metric(FILE *out, const struct metric *metric, const struct source *source)
{
	bool begun = false;

	for (size_t i = 0; i < source->count; i++) {
		const struct series *series = &source->series[i];
		struct json_object *value = metric->member
						    ? member_at(series->object, metric->member)
						    : NULL;

		if (metric->member && !value)
			continue;
		if (!begun)
			print_header(out, metric);
		begun = true;
		if (metric->type == METRIC_HISTOGRAM)
			print_histogram(out, metric, series, value);
		else
			print_sample(out, metric, series, value);
	}
}

void exposition_write(FILE *out, const struct metric_replies *replies)
{
	struct source sources[METRIC_SOURCE_COUNT] = { 0 };
	const struct metric *metric;

	for (size_t i = 0; i < METRIC_SOURCE_COUNT; i++)
		if (replies->of[i])
			source_read((enum metric_source)i, replies->of[i], &sources[i]);
	for (size_t i = 0; (metric = metric_at(i)); i++)
		print_metric(out, metric, &sources[metric->source]);
	for (size_t i = 0; i < METRIC_SOURCE_COUNT; i++)
		source_free(&sources[i]);
}
