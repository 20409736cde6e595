/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests which object is blamed for a symptom, and how the list merges and orders problems. */
#include <ctype.h>
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "status/diagnosis.h"
#include "status/problem-json.h"
#include "status/problem-list.h"

#define SESSIONS_MAX 8

/* Each session is five letters: its portal, target, first LUN, port group and interface; '-': unknown. */
#define TWO_FABRICS "1TaAx 2TaBx 3TaAy 4TaBy"
#define ONE_SUBNET "1TaAx 2TaBx 1TaAy 2TaBy"
#define TWO_TARGETS "1TaAx 2TaBy 1UbCx 2UbDy"
#define THREE_TARGETS TWO_TARGETS " 1VcEx 2VcFy"
#define TWO_ARRAYS "1TaAx 2TaBy 3UbCx 4UbDy"
#define TARGET_PER_PORT "1TaAx 2UaBx 3VaAy 4WaBy"
#define TARGET_PER_LUN TWO_FABRICS " 1UbCx 2UbDx 3UbCy 4UbDy"

/* One letter for each enum symptom and enum scope. A recent symptom is in upper case. */
static const char symptom_letters[] = "irnclmfdusw.";
static const char scope_letters[] = "SPTACCI";

static const struct row {
	const char *name, *sessions, *symptoms, *scopes;
} rows[] = {
	{ "a lost carrier is reported at the interface", TWO_FABRICS, "..ii", "..II" },
	{ "even if only one of its sessions has noticed", TWO_FABRICS, "..i.", "..I." },
	{ "one silent portal", TWO_FABRICS, ".n..", ".P.." },
	{ "one portal refuses connections", TWO_FABRICS, "c...", "P..." },
	{ "no portal responds through an interface", TWO_FABRICS, "nn..", "II.." },
	{ "no route through an interface", TWO_FABRICS, "..rr", "..II" },
	{ "a wrong MTU on one fabric", TWO_FABRICS, "mm..", "II.." },
	{ "a wrong MTU on one port", TWO_FABRICS, "m...", "P..." },
	{ "a flapping carrier is reported at the interface", TWO_FABRICS, "..f.", "..I." },
	{ "a target that closes all connections", TWO_FABRICS, "dddd", "TTTT" },
	{ "closed connections are not blamed on the interface", TWO_FABRICS, "dd..", "PP.." },
	{ "unstable connections through one interface", TWO_FABRICS, "uu..", "II.." },
	{ "a flapping link does not hide a dead portal", TWO_FABRICS, "n.ff", "P.II" },
	{ "slow paths on one fabric", TWO_FABRICS, "ss..", "II.." },
	{ "one slow fabric", TWO_FABRICS, "..ss", "..II" },
	{ "refusals are not blamed on the interface", TWO_FABRICS, "cc..", "PP.." },
	{ "rejected logins are not blamed on the interface", TWO_FABRICS, "..ll", "..PP" },
	{ "a controller is down", TWO_FABRICS, "n.n.", "C.C." },
	{ "the whole target is silent", TWO_FABRICS, "nnnn", "TTTT" },
	{ "the whole target rejects the login", TWO_FABRICS, "llll", "TTTT" },
	{ "a cable and a portal are two faults", TWO_FABRICS, "c.ii", "P.II" },
	{ "two unrelated portals are two faults", TWO_FABRICS, "n..n", "P..P" },
	{ "a dead portal does not hide a wrong secret", TWO_FABRICS, "llnl", "TTPT" },
	{ "a portal that is silent on both interfaces", ONE_SUBNET, "n.n.", "P.P." },
	{ "the second interface of a subnet gets no replies", ONE_SUBNET, "..nn", "..II" },
	{ "one session, if its portal and interface work", ONE_SUBNET, "n...", "S..." },
	{ "a cable does not hide a dead portal", ONE_SUBNET, "n.ii", "P.II" },
	{ "a portal that fails for all targets", TWO_TARGETS, "n.n.", "P.P." },
	{ "an idle session does not hide a silent portal", THREE_TARGETS, "N.N...", "P.P..." },
	{ "an idle target does not hide a silent array", THREE_TARGETS, "NNNN..", "AAAA.." },
	{ "a target that keeps working shows that its array works", THREE_TARGETS, "nnnn..",
	  "TTTT.." },
	{ "one silent session is not blamed on its portal", "1T--x 2T--y 1U--x", "N..", "S.." },
	{ "a portal that works through another interface is not blamed", "1T--x 1U--x 1V--x 1T--y",
	  "NN..", "II.." },
	{ "a target that fails on working portals", TWO_TARGETS, "ll..", "TT.." },
	{ "one rejected session is not blamed on its target", "1T--x 2T--y 1U--x 2U--y", "li.i",
	  "SI.I" },
	{ "one port group for all portals is no controller", "1TaAx 2TaAy", "nn", "TT" },
	{ "unknown objects explain nothing", "1T--- 2T--- 3T---", "nn.", "PP." },
	{ "a Fibre Channel port has no portal", "-TaA- -UaB-", "n.", "T." },
	{ "a second target on one of the portals is of the same array", "1T--x 2T--y 1U--x", "ccc",
	  "AAA" },
	{ "an array with several targets is down", TWO_TARGETS, "nnnn", "AAAA" },
	{ "an array with a target for each port is down", TARGET_PER_PORT, "cccc", "AAAA" },
	{ "one of its controllers is down", TARGET_PER_PORT, "n.n.", "C.C." },
	{ "a controller of several targets is down", TARGET_PER_LUN, "n.n.n.n.", "C.C.C.C." },
	{ "one controller rejects the logins to one target", TARGET_PER_LUN, "l.l.....",
	  "C.C....." },
	{ "unrelated targets are no array", TWO_ARRAYS, "cccc", "TTTT" },
	{ "a Fibre Channel array is down", "-TaA- -UaB-", "nn", "AA" },
	{ "the only session", "1TaAx", "n", "P" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	const size_t count = strlen(row->symptoms);
	struct diagnosis all[SESSIONS_MAX] = { 0 }, *sorted[SESSIONS_MAX];
	char names[SESSIONS_MAX][SCOPE_COUNT][2] = { 0 }, scopes[SESSIONS_MAX + 1] = "";

	for (size_t i = 0; i < count; i++) {
		for (size_t scope = SCOPE_PORTAL; scope < SCOPE_COUNT; scope++) {
			const char letter = row->sessions[6 * i + scope - SCOPE_PORTAL -
							  (scope >= SCOPE_CONTROLLER)];

			names[i][scope][0] = letter == '-' ? '\0' : letter;
			all[i].objects[scope] = names[i][scope];
		}
		all[i].symptom = strchr(symptom_letters, tolower(row->symptoms[i])) -
				 symptom_letters;
		all[i].is_recent = isupper(row->symptoms[i]);
		sorted[i] = &all[i];
	}
	diagnose(sorted, count);
	for (size_t i = 0; i < count; i++)
		scopes[i] = all[i].symptom == SYMPTOM_NONE ? '.' : scope_letters[all[i].scope];
	assert_string_equal(scopes, row->scopes);
}

/* ---- the list ---- */

static const char *field(struct json_object *problems, const char *path)
{
	struct json_object *value;

	return json_pointer_get(problems, path, &value) == 0 ? json_object_get_string(value) : "";
}

static struct problem_draft *add(struct problem_list *list, enum problem_kind kind,
				 const char *object, const char *reason, uint64_t since_us)
{
	return problem_add(list,
			   &(struct problem_report){ kind, object, .hint = "",
						     .since_us = since_us },
			   "%s", reason);
}

static struct json_object *finish(struct problem_list *list)
{
	struct json_object *out = json_object_new_array();
	const struct problem *problem;
	struct list problems;

	list_init(&problems);
	problem_list_finish(list, &problems);
	list_for_each(problem, &problems, node)
		json_object_array_add(out, problem_describe(problem));
	problems_clear(&problems);
	return out;
}

static void one_cause_is_one_problem_with_all_its_effects(void **state)
{
	static const char *const maps[] = { "a", "b", "c" };
	struct problem_list list;
	struct json_object *out;

	problem_list_init(&list);
	for (uint32_t id = 3; id <= 4; id++) {
		struct problem_draft *problem = add(&list, PROBLEM_INTERFACE, "eth2", "no carrier",
						    10 - id);

		problem_add_session(problem,
				    &(struct problem_session){ id, "T", "P", .down = true });
		for (size_t i = 0; i < ARRAY_SIZE(maps); i++)
			problem_add_map(problem, &(struct problem_effect){
							 maps[i], 2, 4, PROBLEM_IO_CONTINUES,
							 "I/O continues", .interface = "eth1" });
	}
	out = finish(&list);
	assert_int_equal(json_object_array_length(out), 1);
	assert_string_equal(field(out, "/0/what"), "interface eth2");
	assert_string_equal(field(out, "/0/since_us"), "6");
	assert_string_equal(field(out, "/0/io"), "continues");
	assert_string_equal(
		field(out, "/0/impact"),
		"I/O continues through eth1; 2 sessions are down; 3 maps have 2 of 4 paths");
	assert_string_equal(field(out, "/0/sessions"), "[ 3, 4 ]");
	assert_string_equal(field(out, "/0/map_count"), "3");
	json_object_put(out);
}

static void maps_are_merged_only_if_the_reason_is_the_same(void **state)
{
	struct problem_list list;
	struct json_object *out;

	problem_list_init(&list);
	add(&list, PROBLEM_MAP, "a", "out of space", 0);
	add(&list, PROBLEM_MAP, "b", "medium error", 0);
	add(&list, PROBLEM_MAP, "c", "out of space", 0);
	out = finish(&list);
	assert_int_equal(json_object_array_length(out), 2);
	assert_string_equal(field(out, "/0/what"), "2 maps");
	assert_string_equal(field(out, "/0/object"), "");
	assert_string_equal(field(out, "/1/what"), "map b");
	json_object_put(out);
}

static void stalled_io_comes_first_after_any_number_of_problems(void **state)
{
	struct problem_list list;
	struct json_object *out;
	struct problem_draft *last = NULL;
	char name[8];

	problem_list_init(&list);
	for (int i = 0; i < 100; i++) {
		snprintf(name, sizeof(name), "%d", i);
		last = add(&list, PROBLEM_PORTAL, name, "no response", 0);
		problem_add_map(last, &(struct problem_effect){ "a", 1, 2, PROBLEM_IO_CONTINUES,
								.io_text = "I/O continues" });
	}
	problem_add_map(last, &(struct problem_effect){ "b", 0, 2, PROBLEM_IO_STALLED,
							.io_text = "I/O waits" });
	out = finish(&list);
	assert_int_equal(json_object_array_length(out), 100);
	assert_string_equal(field(out, "/0/what"), "portal 99");
	assert_string_equal(field(out, "/0/impact"),
			    "I/O waits; 2 maps have as few as 0 of 2 paths");
	assert_string_equal(field(out, "/1/what"), "portal 0");
	json_object_put(out);
}

int main(void)
{
	struct CMUnitTest tests[3 + ARRAY_SIZE(rows)] = {
		cmocka_unit_test(one_cause_is_one_problem_with_all_its_effects),
		cmocka_unit_test(maps_are_merged_only_if_the_reason_is_the_same),
		cmocka_unit_test(stalled_io_comes_first_after_any_number_of_problems),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[3 + i] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("diagnosis", tests, NULL, NULL);
}
