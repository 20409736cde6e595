/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests which table loads and messages turn the current dm table into the desired one.
 *
 * Table notation: each path group is in brackets, with the devices a = 8:16, b = 8:32 and so on. An
 * x after a device marks it as failed, and a * after a group marks the current group. A leading q
 * means queue_if_no_path. A trailing word selects a policy or another property.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "kernel/dm/change.h"
#include "kernel/maps.h"

struct row {
	const char *name;
	const char *want;
	const char *have; /* NULL: no map */
	const char *load;
	const char *messages;
};

static const struct row rows[] = {
	{ "nothing to do", "q[ab]", "q[ab]*", "", "" },
	{ "no map yet", "q[ab]", NULL, "create", "" },
	{ "a path to fail", "[abx]", "[ab]*", "", "fail 8:32" },
	{ "a path to reinstate", "[ab]", "[axb]*", "", "reinstate 8:16" },
	{ "a failed path that stays failed needs no message", "[abx]", "[abx]*", "", "" },
	{ "paths are reinstated before others are failed", "[axb]", "[abx]*", "",
	  "reinstate 8:32, fail 8:16" },
	{ "queueing is enabled before a path is failed", "q[ax]", "[a]*", "", "queue, fail 8:16" },
	{ "queueing is disabled after a path is reinstated", "[a]", "q[ax]*", "",
	  "reinstate 8:16, no-queue" },
	{ "queueing is disabled before the last paths are failed", "[axbx]", "q[ab]*", "",
	  "no-queue, fail 8:16, fail 8:32" },
	{ "path order within a group is ignored", "[ba]", "[ab]*", "", "" },

	{ "the group in use has failed", "[ax][b]", "[ax]*[b]", "", "switch 2" },
	{ "the group in use fails", "[ax][b]", "[a]*[b]", "", "fail 8:16, switch 2" },
	{ "no switch if the kernel has already switched", "[ax][b]", "[ax][b]*", "", "" },
	{ "failback", "[a][b]", "[ax][b]*", "", "reinstate 8:16, switch 1" },
	{ "no switch if no path is usable", "q[ax][bx]", "q[a][b]*", "", "fail 8:16, fail 8:32" },
	{ "no switch if the current group is the desired first group", "[b][a]", "[a][b]*", "",
	  "" },
	{ "a different first group causes a switch", "[c][a][b]", "[a]*[b][c]", "", "switch 3" },
	{ "a different order of the other groups causes a reload", "[a][c][b]", "[a]*[b][c]",
	  "reload", "" },
	{ "no switch if the second of three groups is current and desired", "[b][a][c]",
	  "[ax][b]*[c]", "", "reinstate 8:16" },
	{ "swapped groups cause a switch", "[cd][ab]", "[ab]*[cd]", "", "switch 2" },

	{ "an added path causes a reload", "[abc]", "[ab]*", "reload", "" },
	{ "a removed path causes a reload and is not failed first", "[a]", "[ab]*", "reload", "" },
	{ "a path is failed before the reload that adds another", "[axbc]", "[ab]*", "reload",
	  "fail 8:16" },
	{ "a replaced path causes a reload", "[ac]", "[ab]*", "reload", "" },
	{ "a split group causes a reload", "[a][b]", "[ab]*", "reload", "" },
	{ "merged groups cause a reload", "[ab]", "[a]*[b]", "reload", "" },
	{ "regrouped paths cause a reload", "[ab][c]", "[a]*[bc]", "reload", "" },
	{ "a different policy causes a reload", "[ab]least-blocks", "[ab]*", "reload", "" },
	{ "the first paths of an empty map", "q[a]", "q", "reload", "" },
	{ "removing the last path causes a reload", "q", "q[a]*", "reload", "" },
	{ "an empty map that stays empty needs no change", "q", "q", "", "" },
	{ "queueing is disabled on an empty map", "", "q", "", "no-queue" },
	{ "a larger size", "[ab]larger", "[ab]*", "resize", "" },
	{ "no switch before a resize", "[ax][b]larger", "[a]*[b]", "resize", "fail 8:16" },
	{ "read-only", "[ab]read-only", "[ab]*", "reload", "" },
	{ "unsupported table arguments cause a reload", "[ab]", "[ab]*strange", "reload", "" },
	{ "bio mode does not cause a reload", "[ab]", "[ab]*bio", "", "" },
};

static struct dm_table *read_table(const char *text)
{
	struct dm_maps_path paths[POLICY_PATHS_MAX];
	struct dm_maps_config config = { .size_sectors = 2048, .paths = paths };
	const bool queue = *text == 'q';
	const char *policy = "round-robin";
	struct dm_table *table;
	uint32_t group = 0, current = 0;

	for (text += queue; *text == '[' || *text == '*'; text++) {
		if (*text == '*') {
			current = group - 1;
			continue;
		}
		for (text++; *text != ']'; text++) {
			if (*text == 'x') {
				paths[config.path_count - 1].usable = false;
				continue;
			}
			paths[config.path_count++] = (struct dm_maps_path){
				.device = makedev(8, 16 * (*text - 'a' + 1)),
				.usable = true,
				.group = group,
			};
		}
		group++;
	}
	if (policy_find(text))
		policy = text;
	if (strcmp(text, "larger") == 0)
		config.size_sectors = 4096;
	config.spec.lun.read_only = strcmp(text, "read-only") == 0;
	config.spec.policy = policy_find(policy);
	table = dm_table_build(&config, queue);
	table->current = current;
	table->plain = strcmp(text, "strange") != 0;
	table->bio_mode = strcmp(text, "bio") == 0;
	return table;
}

static void format_messages(const struct dm_change *change, char *text)
{
	static const char *const words[] = {
		[DM_MESSAGE_REINSTATE] = "reinstate", [DM_MESSAGE_FAIL] = "fail",
		[DM_MESSAGE_SWITCH] = "switch",       [DM_MESSAGE_QUEUE] = "queue",
		[DM_MESSAGE_NO_QUEUE] = "no-queue",
	};

	for (size_t i = 0; i < change->message_count; i++) {
		const struct dm_message *message = &change->messages[i];

		text += sprintf(text, "%s%s", i ? ", " : "", words[message->kind]);
		if (message->device)
			text += sprintf(text, " %u:%u", major(message->device),
					minor(message->device));
		if (message->group)
			text += sprintf(text, " %u", message->group);
	}
}

static void check_row(void **state)
{
	static const char *const loads[] = { "", "create", "reload", "resize" };
	const struct row *row = *state;
	cleanup(freep) struct dm_table *want = read_table(row->want);
	cleanup(freep) struct dm_table *have = row->have ? read_table(row->have) : NULL;
	struct dm_change change;
	char text[256] = "";

	dm_change_find(want, have, &change);
	assert_string_equal(loads[change.load], row->load);
	format_messages(&change, text);
	assert_string_equal(text, row->messages);
	if (change.load != DM_LOAD_NONE)
		return;
	/* After the messages are applied, no difference remains. */
	for (size_t i = 0; i < change.message_count; i++)
		dm_table_apply_message(have, &change.messages[i]);
	dm_change_find(want, have, &change);
	assert_int_equal(change.load, DM_LOAD_NONE);
	assert_int_equal(change.message_count, 0);
}

static void unusable_paths_are_failed_after_load(void **state)
{
	cleanup(freep) struct dm_table *want = read_table("q[axb][cx]");
	struct dm_change change;
	char text[256] = "";

	dm_change_after_load(want, &change);
	format_messages(&change, text);
	assert_string_equal(text, "fail 8:16, fail 8:48");
}

static void messages_use_dm_multipath_syntax(void **state)
{
	const struct {
		struct dm_message message;
		const char *text;
	} messages[] = {
		{ { .kind = DM_MESSAGE_REINSTATE, .device = makedev(8, 16) },
		  "reinstate_path 8:16" },
		{ { .kind = DM_MESSAGE_FAIL, .device = makedev(4095, 1048575) },
		  "fail_path 4095:1048575" },
		{ { .kind = DM_MESSAGE_SWITCH, .group = 2 }, "switch_group 2" },
		{ { .kind = DM_MESSAGE_QUEUE }, "queue_if_no_path" },
		{ { .kind = DM_MESSAGE_NO_QUEUE }, "fail_if_no_path" },
	};
	char text[DM_MESSAGE_TEXT_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(messages); i++) {
		dm_message_format(&messages[i].message, text);
		assert_string_equal(text, messages[i].text);
	}
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 2] = {
		{ .name = "unusable paths are failed after a table load",
		  .test_func = unusable_paths_are_failed_after_load },
		{ .name = "messages use dm-multipath syntax",
		  .test_func = messages_use_dm_multipath_syntax },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i + 2] = (struct CMUnitTest){ .name = rows[i].name,
						    .test_func = check_row,
						    .initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("dm change", tests, NULL, NULL);
}
