/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which incidents the records of problems form. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "base/array.h"
#include "status/history/incidents.h"
#include "status/history/record-json.h"
#include "util/json-members.h"

#define RECORDS_MAX 4
#define ORIGIN_S 1000000
#define OPEN 0

#define DATA "'volume_count':1,'volumes':[{'name':'data','wwid':'1'}]"
#define LOGS "'volume_count':1,'volumes':[{'name':'logs','wwid':'2'}]"
#define BOTH "'volume_count':2,'volumes':[{'name':'data','wwid':'1'},{'name':'logs','wwid':'2'}]"
#define MANY "'volume_count':40,'volumes':[{'name':'other','wwid':'3'}]"
#define NO_VOLUME "'volume_count':0,'volumes':[]"

struct sample {
	const char *object;
	unsigned int start_s, end_s;
	const char *members;
};

#define CABLE(start, end)                                    \
	{                                                    \
		"eth2", start, end, DATA ",'sessions':[1,2]" \
	}
#define SESSION(start, end)                             \
	{                                               \
		"1", start, end, DATA ",'sessions':[1]" \
	}
#define PORTAL_A(start, end)                              \
	{                                                 \
		"a", start, end, DATA ",'sessions':[1,2]" \
	}
#define PORTAL_B(start, end)                              \
	{                                                 \
		"b", start, end, DATA ",'sessions':[3,4]" \
	}
#define TARGET(start, end)                                    \
	{                                                     \
		"t", start, end, BOTH ",'sessions':[1,2,3,4]" \
	}
#define STALL(start, end)                                 \
	{                                                 \
		"data", start, end, DATA ",'sessions':[]" \
	}

/* An incident is "HEADING START-END", and then its problems; a transient one is in parentheses. */
static const struct row {
	const char *name;
	struct sample records[RECORDS_MAX]; /* in the order of their IDs */
	const char *incidents;
} rows[] = {
	{ "one problem is one incident", { CABLE(0, 100) }, "eth2 0-100; " },
	{ "a problem within a minute of the start of another joins it",
	  { PORTAL_A(0, 500), PORTAL_B(60, 600) },
	  "a 0-600 a b; " },
	{ "a steady problem is not joined",
	  { PORTAL_A(0, OPEN), PORTAL_B(61, 100) },
	  "a 0-now; b 61-100; " },
	{ "nor does its end join an earlier problem",
	  { PORTAL_A(0, 110), PORTAL_B(100, 200) },
	  "a 0-110; b 100-200; " },
	{ "a problem within a minute of the end of another joins it",
	  { PORTAL_A(0, 100), PORTAL_B(160, OPEN) },
	  "a 0-now a b; " },
	{ "a later problem is a new incident",
	  { PORTAL_A(0, 100), PORTAL_A(161, 200) },
	  "a 0-100; a 161-200; " },
	{ "recurrences are one problem",
	  { CABLE(0, 5), CABLE(50, 55), CABLE(100, 105) },
	  "eth2 0-105 3x; " },
	{ "the problems of other volumes are another incident",
	  { PORTAL_A(0, 100), { "b", 0, 100, LOGS ",'sessions':[3]" } },
	  "a 0-100; b 0-100; " },
	{ "a problem that omits volumes may share one",
	  { { "b", 0, 100, MANY ",'sessions':[3]" }, PORTAL_A(1, 100) },
	  "b 0-100 b a; " },
	{ "the problems of one object join without volumes",
	  { { "a", 0, 20, NO_VOLUME ",'sessions':[1],'code':1" },
	    { "a", 20, 50, NO_VOLUME ",'sessions':[1],'code':2" },
	    { "b", 20, 50, NO_VOLUME ",'sessions':[2],'code':2" } },
	  "a 0-50 a a; b 20-50; " },
	{ "a problem that follows two incidents merges them",
	  { SESSION(0, 9), { "3", 4, 9, LOGS ",'sessions':[3]" }, TARGET(9, 50) },
	  "t 0-50 (1) t (3); " },
	{ "the incidents of 0.5.0 stay apart",
	  { { "a", 0, 5, DATA }, { "b", 6, 9, DATA }, PORTAL_A(10, 50) },
	  "a 0-5; b 6-9; a 10-50; " },
	{ "the heading is the problem that began first",
	  { PORTAL_B(10, 100), PORTAL_A(0, 100) },
	  "a 0-100 a b; " },
	{ "the first symptom and the last session to recover are transient",
	  { STALL(0, 3), CABLE(1, 100), SESSION(100, 114) },
	  "eth2 0-114 (data) eth2 (1); " },
	{ "a transient problem does not become the heading if it recurs",
	  { SESSION(0, 3), CABLE(3, 100), SESSION(100, 120) },
	  "eth2 0-120 (1) eth2 1; " },
	{ "a brief failure shortly before its cause is known is transient",
	  { SESSION(0, 1), CABLE(16, 100) },
	  "eth2 0-100 (1) eth2; " },
	{ "an earlier one has its own line", { SESSION(0, 1), CABLE(17, 100) }, "1 0-100 1 eth2; " },
	{ "a session that needs 15 s has its own line",
	  { CABLE(0, 100), SESSION(100, 115) },
	  "eth2 0-115 eth2 1; " },
	{ "a present problem is never transient",
	  { CABLE(0, 100), SESSION(100, OPEN) },
	  "eth2 0-now eth2 1; " },
	{ "a brief problem after a pause has its own line",
	  { CABLE(0, 100), SESSION(103, 104) },
	  "eth2 0-104 eth2 1; " },
	{ "a brief fault of other sessions has its own line",
	  { PORTAL_A(0, 100), PORTAL_B(10, 12) },
	  "a 0-100 a b; " },
	{ "of two brief problems of the same sessions, the first remains",
	  { CABLE(0, 1), PORTAL_A(1, 4) },
	  "eth2 0-4 eth2 (a); " },
	{ "of two brief problems, the broader one remains",
	  { SESSION(0, 1), PORTAL_A(1, 4) },
	  "a 0-4 (1) a; " },
};

/* Returns the number of members, whose records the caller owns. */
static size_t group(const struct sample *samples, struct incident_member *members)
{
	size_t count = 0;

	while (count < RECORDS_MAX && samples[count].object)
		count++;
	/* The order of the file can differ from that of the IDs. */
	for (size_t i = 0; i < count; i++) {
		const struct sample *sample = &samples[i];
		struct json_object *record;
		char text[400];

		snprintf(text, sizeof(text), "{'id':%zu,'occurrences':1,'object':'%s',%s}", i + 1,
			 sample->object, sample->members);
		record = json_tokener_parse(text);
		assert_non_null(record);
		record_set_number(record, "start_us", (ORIGIN_S + sample->start_s) * 1000000ULL);
		if (sample->end_s != OPEN)
			record_set_number(record, "end_us",
					  (ORIGIN_S + sample->end_s) * 1000000ULL);
		members[count - 1 - i].record = record;
	}
	incidents_group(members, count);
	return count;
}

static void print_incident(FILE *out, struct json_object *incident)
{
	struct json_object *problems = json_object_object_get(incident, "problems");

	fprintf(out, "%s %" PRIu64 "-", get_text(incident, "object"),
		get_number(incident, "start_us") / 1000000 - ORIGIN_S);
	if (get_number(incident, "end_us") == 0)
		fputs("now", out);
	else
		fprintf(out, "%" PRIu64, get_number(incident, "end_us") / 1000000 - ORIGIN_S);
	if (get_number(incident, "occurrences") > 1)
		fprintf(out, " %" PRIu64 "x", get_number(incident, "occurrences"));
	for (size_t i = 0; i < get_length(incident, "problems"); i++) {
		struct json_object *problem = json_object_array_get_idx(problems, i);

		fprintf(out, get_number(problem, "transient") ? " (%s)" : " %s",
			get_text(problem, "object"));
	}
	fputs("; ", out);
	json_object_put(incident);
}

static void check_row(void **state)
{
	const struct row *row = *state;
	struct incident_member members[RECORDS_MAX];
	const size_t count = group(row->records, members);
	char text[200];
	FILE *out = fmemopen(text, sizeof(text), "w");

	for (size_t i = 0; i < count; i++)
		if (members[i].first == i)
			print_incident(out, incident_describe(members, count, i));
	fclose(out);
	for (size_t i = 0; i < count; i++)
		json_object_put(members[i].record);
	assert_string_equal(text, row->incidents);
}

/* Returns the one incident of two records with these further members. */
static struct json_object *combine(const char *first, const char *second)
{
	const struct sample samples[RECORDS_MAX] = { { "a", 0, 20, first },
						     { "b", 20, 50, second } };
	struct incident_member members[RECORDS_MAX];
	const size_t count = group(samples, members);
	struct json_object *incident = incident_describe(members, count, 0);

	assert_int_equal(members[1].first, 0);
	for (size_t i = 0; i < count; i++)
		json_object_put(members[i].record);
	return incident;
}

static void incident_has_the_worst_effects_of_its_problems(void **)
{
	struct json_object *incident = combine(
		DATA ",'sessions':[1],'io':'fails','errors':7,'paths':4,'paths_usable':2,"
		     "'longest_wait_ms':1500,'waited_on':'data','unconfirmed_resend':true",
		BOTH
		",'sessions':[2],'io':'stalled','errors':5,'paths':2,'paths_usable':0,"
		"'longest_wait_ms':9000,'waited_on':'/var/log','severity':1,'end_unknown':true");

	assert_string_equal(get_text(incident, "io"), "fails");
	assert_int_equal(get_number(incident, "errors"), 7);
	assert_int_equal(get_number(incident, "volume_count"), 2);
	assert_int_equal(get_length(incident, "volumes"), 2);
	assert_int_equal(get_number(incident, "paths"), 2);
	assert_int_equal(get_number(incident, "paths_usable"), 0);
	assert_int_equal(get_number(incident, "longest_wait_ms"), 9000);
	assert_string_equal(get_text(incident, "waited_on"), "/var/log");
	assert_int_equal(get_number(incident, "severity"), 1);
	assert_true(get_number(incident, "unconfirmed_resend"));
	assert_true(get_number(incident, "end_unknown"));
	json_object_put(incident);
}

static void incident_omits_what_one_problem_could_not_measure(void **)
{
	struct json_object *incident =
		combine(DATA ",'sessions':[1],'errors':0,'longest_wait_ms':1500,'waited_on':'data'",
			DATA ",'sessions':[1],'wait_unknown':true");

	assert_string_equal(get_text(incident, "errors"), "");
	assert_string_equal(get_text(incident, "longest_wait_ms"), "");
	json_object_put(incident);
	incident = combine(DATA ",'sessions':[1],'errors':0", DATA ",'sessions':[1],'errors':0");
	assert_string_equal(get_text(incident, "errors"), "0");
	json_object_put(incident);
}

/* Returns the problem number @index of the one incident of @samples, as "OBJECT START-END". */
static const char *line_of(const struct sample samples[RECORDS_MAX], size_t index)
{
	struct incident_member members[RECORDS_MAX];
	const size_t count = group(samples, members);
	struct json_object *incident = incident_describe(members, count, 0);
	static char text[200];
	FILE *out = fmemopen(text, sizeof(text), "w");

	print_incident(out, json_object_get(json_object_array_get_idx(
				    json_object_object_get(incident, "problems"), index)));
	fclose(out);
	json_object_put(incident);
	for (size_t i = 0; i < count; i++)
		json_object_put(members[i].record);
	return text;
}

static void a_line_covers_the_time_of_its_fault(void **)
{
	const struct sample hang[RECORDS_MAX] = { STALL(0, 9), PORTAL_A(9, 11), CABLE(11, 21) };
	const struct sample wider[RECORDS_MAX] = { PORTAL_A(0, 30), TARGET(30, OPEN) };
	const struct sample back[RECORDS_MAX] = { PORTAL_A(0, 30), TARGET(30, 60),
						  PORTAL_A(60, 90) };
	const struct sample other[RECORDS_MAX] = { PORTAL_A(0, 30), PORTAL_B(30, 60) };

	assert_string_equal(line_of(hang, 1), "a 0-21; ");
	assert_string_equal(line_of(wider, 0), "a 0-now; ");
	assert_string_equal(line_of(back, 0), "a 0-90; ");
	assert_string_equal(line_of(other, 0), "a 0-30; ");
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 3] = {
		cmocka_unit_test(incident_has_the_worst_effects_of_its_problems),
		cmocka_unit_test(incident_omits_what_one_problem_could_not_measure),
		cmocka_unit_test(a_line_covers_the_time_of_its_fault),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i + 3] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("incidents", tests, NULL, NULL);
}
