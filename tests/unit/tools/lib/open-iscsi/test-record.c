/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests for open-iscsi records: their text format and the file layout that iscsiadm expects. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/open-iscsi/record.h"

#define TARGET "iqn.2026-01.org.example:vol0"
#define NODE_TEXT                                \
	"# BEGIN RECORD 2.1.8\n"                 \
	"node.name = " TARGET "\n"               \
	"node.tpgt = 1\n"                        \
	"iface.iscsi_ifacename = default\n"      \
	"node.session.auth.username = us er#1\n" \
	"node.session.of_a_later_version = 7\n"  \
	"node.conn[0].address = 192.0.2.10\n"    \
	"node.conn[0].port = 3260\n"             \
	"# END RECORD\n"

static int make_dir(void **state)
{
	char *dir = strdup("/tmp/record-test-XXXXXX");

	*state = mkdtemp(dir);
	return *state ? 0 : -1;
}

static int remove_dir(void **state)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -rf %s", (char *)*state);
	free(*state);
	return system(command);
}

static const char *path_in(const char *dir, const char *name)
{
	static char path[512];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	return path;
}

static bool is_file(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

static void put_file(const char *dir, const char *name, const char *text)
{
	char path[512];
	FILE *file;

	for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
		snprintf(path, sizeof(path), "%s/%.*s", dir, (int)(slash - name), name);
		mkdir(path, 0755);
	}
	file = fopen(path_in(dir, name), "we");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static struct record *parsed(const char *text)
{
	struct record *record = NULL;

	assert_int_equal(record_parse(RECORD_NODE, text, &record, NULL), 0);
	return record;
}

static struct record *new_node(const char *tag)
{
	struct record *record = record_new(RECORD_NODE);

	assert_non_null(record);
	assert_int_equal(record_set(record, "node.name", TARGET, NULL), 0);
	assert_int_equal(record_set(record, "node.conn[0].address", "192.0.2.10", NULL), 0);
	assert_int_equal(record_set(record, "node.tpgt", tag, NULL), 0);
	return record;
}

static void record_text_round_trips(void **state)
{
	cleanup(record_freep) struct record *record = parsed(NODE_TEXT);
	cleanup(freep) char *text = record_format(record, RECORD_FILE);

	assert_string_equal(text, NODE_TEXT);
	assert_string_equal(record_get(record, "node.session.auth.username"), "us er#1");
	assert_string_equal(record_get(record, "node.session.timeo.replacement_timeout"), "120");
	assert_string_equal(record_get(record, "node.session.auth.password"), "");
	assert_string_equal(record_get(record, "no.such.key"), "");
}

static void new_key_is_inserted_in_standard_order(void **state)
{
	cleanup(record_freep) struct record *record = parsed(NODE_TEXT);
	cleanup(freep) char *text = NULL;

	assert_int_equal(record_set(record, "node.startup", " automatic ", NULL), 0);
	assert_int_equal(record_set(record, "node.session.auth.password", "secretsecret", NULL), 0);
	assert_int_equal(record_set(record, "node.session.auth.username", "<empty>", NULL), 0);
	text = record_format(record, RECORD_FILE);
	assert_string_equal(text, "# BEGIN RECORD 2.1.8\n"
				  "node.name = " TARGET "\n"
				  "node.tpgt = 1\n"
				  "node.startup = automatic\n"
				  "iface.iscsi_ifacename = default\n"
				  "node.session.of_a_later_version = 7\n"
				  "node.session.auth.password = secretsecret\n"
				  "node.conn[0].address = 192.0.2.10\n"
				  "node.conn[0].port = 3260\n"
				  "# END RECORD\n");
}

static void wrong_settings_are_refused(void **state)
{
	cleanup(record_freep) struct record *record = parsed(NODE_TEXT);
	struct record *none = NULL;
	struct fault fault = { 0 };

	assert_int_equal(record_set(record, "node.session.pasword", "x", &fault), -EINVAL);
	assert_string_equal(fault.text, "node.session.pasword: not a valid open-iscsi setting");
	assert_int_equal(record_set(record, "node.startup", "a\nnode.name = b", &fault), -EINVAL);
	assert_string_equal(fault.text, "node.startup: must be a single line");
	assert_int_equal(record_parse(RECORD_NODE, "# BEGIN RECORD\n", &none, &fault), -EINVAL);
	assert_null(none);
}

static void secrets_are_shown_on_request(void **state)
{
	cleanup(record_freep) struct record *record = new_node("1");
	cleanup(freep) char *masked = NULL;
	cleanup(freep) char *clear = NULL;

	record_set(record, "node.session.auth.password", "secretsecret", NULL);
	record_set(record, "node.session.auth.password_in", "secretsecret", NULL);
	masked = record_format(record, RECORD_MASKED);
	clear = record_format(record, RECORD_CLEAR);
	assert_null(strstr(masked, "secretsecret"));
	assert_non_null(strstr(masked, "\nnode.session.auth.password = ********\n"
				       "node.session.auth.username_in = <empty>\n"
				       "node.session.auth.password_in = ********\n"));
	assert_non_null(strstr(clear, "\nnode.session.auth.password = secretsecret\n"));
}

static void new_records_follow_iscsid_conf(void **state)
{
	const char *dir = *state;
	cleanup(record_freep) struct record *record = record_new(RECORD_NODE);

	put_file(dir, "iscsid.conf",
		 "iscsid.startup = /bin/true\n"
		 "# node.startup = manual\nnode.startup = automatic\n"
		 "node.session.auth.username = joe\n");
	assert_int_equal(record_read_defaults(record, path_in(dir, "iscsid.conf"), NULL), 0);
	assert_int_equal(record_read_defaults(record, path_in(dir, "missing"), NULL), 0);
	assert_string_equal(record_get(record, "node.startup"), "automatic");
	assert_string_equal(record_get(record, "node.session.auth.username"), "joe");
	assert_string_equal(record_get(record, "iscsid.startup"), "");
}

static void text_after_a_number_is_ignored_only_in_numeric_settings(void **state)
{
	cleanup(record_freep) struct record *record = parsed(
		"node.session.timeo.replacement_timeout = 600 # the NAS restarts slowly\n"
		"node.session.xmit_thread_priority = -20;\n"
		"node.session.auth.password = 123 # 456\n"
		"node.conn[0].address = 192.0.2.10\n");

	assert_string_equal(record_get(record, "node.session.timeo.replacement_timeout"), "600");
	assert_string_equal(record_get(record, "node.session.xmit_thread_priority"), "-20");
	assert_string_equal(record_get(record, "node.session.auth.password"), "123 # 456");
	assert_string_equal(record_get(record, "node.conn[0].address"), "192.0.2.10");
}

static void both_layouts_are_read(void **state)
{
	const char *dir = *state;
	cleanup(record_list_free) struct record_list list = { 0 };

	put_file(dir, "nodes/" TARGET "/192.0.2.10,3260,1/default", NODE_TEXT);
	put_file(dir, "nodes/" TARGET "/192.0.2.10,3260,1/san1", NODE_TEXT);
	put_file(dir, "nodes/" TARGET "/192.0.2.11,3260", NODE_TEXT);
	put_file(dir, "nodes/" TARGET "/192.0.2.12,3260,1/default", "node.name = x\n");
	put_file(dir, "nodes/" TARGET "/192.0.2.13,3260,1/default", "");
	mkdir(path_in(dir, "nodes/" TARGET "/192.0.2.14,3260,1"), 0700);
	assert_int_equal(record_list_read(dir, RECORD_NODE, &list, NULL), 0);
	assert_int_equal(list.count, 3);
	assert_int_equal(list.error_count, 2);
	assert_string_equal(list.errors[0], "nodes/" TARGET "/192.0.2.12,3260,1/default: "
					    "node.conn[0].address is missing");
	assert_string_equal(list.errors[1], "nodes/" TARGET "/192.0.2.13,3260,1/default: "
					    "contains no KEY = VALUE line");
}

static void discovery_records_are_read_without_node_links(void **state)
{
	const char *dir = *state;
	const char *text = "discovery.sendtargets.address = 192.0.2.10\n";
	cleanup(record_list_free) struct record_list list = { 0 };

	put_file(dir, "send_targets/192.0.2.10,3260/st_config", text);
	put_file(dir, "send_targets/192.0.2.11,3260", text);
	put_file(dir, "nodes/x", "");
	assert_int_equal(symlink("../../nodes/x", path_in(dir, "send_targets/192.0.2.10,3260/x,1")),
			 0);
	assert_int_equal(record_list_read(dir, RECORD_SENDTARGETS, &list, NULL), 0);
	assert_int_equal(list.count, 2);
	assert_int_equal(list.error_count, 0);
	assert_int_equal(record_delete(dir, list.records[0], NULL), 0);
	assert_int_not_equal(access(path_in(dir, "send_targets/192.0.2.10,3260"), F_OK), 0);
	assert_int_equal(record_delete(dir, list.records[1], NULL), 0);
	assert_int_equal(access(path_in(dir, "nodes/x"), F_OK), 0);
}

static void saved_node_can_be_listed_and_deleted(void **state)
{
	const char *dir = *state;
	const char *path = "nodes/" TARGET "/192.0.2.10,3260,1/default";
	const char *link = "static/" TARGET ",192.0.2.10,3260,1,default";
	cleanup(record_freep) struct record *record = new_node("1");
	cleanup(record_list_free) struct record_list list = { 0 };
	struct stat status;

	assert_int_equal(record_save(dir, record, NULL), 0);
	assert_int_equal(stat(path_in(dir, path), &status), 0);
	assert_int_equal(status.st_mode & 0777, 0600);
	assert_int_equal(stat(path_in(dir, link), &status), 0);
	assert_true(S_ISDIR(status.st_mode));
	assert_int_equal(record_list_read(dir, RECORD_NODE, &list, NULL), 0);
	assert_int_equal(list.count, 1);
	assert_int_equal(record_delete(dir, list.records[0], NULL), 0);
	assert_int_not_equal(access(path_in(dir, "nodes/" TARGET), F_OK), 0);
	assert_int_not_equal(lstat(path_in(dir, link), &status), 0);
	assert_int_equal(access(path_in(dir, "nodes"), F_OK), 0);
	assert_int_equal(record_delete(dir, list.records[0], NULL), -ENOENT);
}

static void node_file_moves_when_tpgt_is_set(void **state)
{
	const char *dir = *state;
	cleanup(record_freep) struct record *record = new_node("-1");

	assert_int_equal(record_save(dir, record, NULL), 0);
	assert_int_equal(access(path_in(dir, "nodes/" TARGET "/192.0.2.10,3260"), F_OK), 0);
	record_set(record, "node.tpgt", "2", NULL);
	record_set(record, "node.discovery_type", "send_targets", NULL);
	record_set(record, "node.discovery_address", "192.0.2.9", NULL);
	record_set(record, "node.discovery_port", "3260", NULL);
	assert_int_equal(record_save(dir, record, NULL), 0);
	assert_int_not_equal(access(path_in(dir, "nodes/" TARGET "/192.0.2.10,3260"), F_OK), 0);
	assert_int_equal(access(path_in(dir, "nodes/" TARGET "/192.0.2.10,3260,2/default"), F_OK),
			 0);
	assert_int_equal(access(path_in(dir, "send_targets/192.0.2.9,3260/" TARGET
					     ",192.0.2.10,3260,2,default"),
				F_OK),
			 0);
}

static void longest_target_name_can_be_saved(void **state)
{
	cleanup(record_freep) struct record *record = new_node("1");
	char name[224] = "iqn.2026-01.org.example:";

	memset(name + strlen(name), 'x', sizeof(name) - 1 - strlen(name));
	record_set(record, "node.name", name, NULL);
	assert_int_equal(record_save(*state, record, NULL), 0);
}

/*
 * Older versions store a discovery record as a file where newer ones use a directory. The file may
 * contain a secret, so it must be kept.
 */
static void saving_node_keeps_old_style_discovery_record(void **state)
{
	const char *dir = *state;
	cleanup(record_freep) struct record *record = new_node("1");

	put_file(dir, "send_targets/192.0.2.9,3260", "discovery.sendtargets.address = 192.0.2.9\n");
	record_set(record, "node.discovery_type", "send_targets", NULL);
	record_set(record, "node.discovery_address", "192.0.2.9", NULL);
	record_set(record, "node.discovery_port", "3260", NULL);
	assert_int_equal(record_save(dir, record, NULL), 0);
	assert_true(is_file(path_in(dir, "send_targets/192.0.2.9,3260")));
}

static void name_cannot_escape_record_directory(void **state)
{
	cleanup(record_freep) struct record *record = new_node("1");
	struct fault fault = { 0 };

	record_set(record, "node.name", "../../x", NULL);
	assert_int_equal(record_save(*state, record, &fault), -EINVAL);
	assert_string_equal(fault.text, "node.name = ../../x: must be a file name without '/' "
					"or a leading '.'");
	record_set(record, "node.name", "", NULL);
	assert_int_equal(record_save(*state, record, &fault), -EINVAL);
	assert_string_equal(fault.text, "node.name = <empty>: must be a file name without '/' "
					"or a leading '.'");
}

static void directory_with_records_is_selected(void **state)
{
	const char *root = *state;
	cleanup(freep) char *first = record_directory(root);
	cleanup(freep) char *second = NULL;

	assert_string_equal(first, path_in(root, "etc/iscsi"));
	put_file(root, "var/lib/iscsi/ifaces/san1", "iface.iscsi_ifacename = san1\n");
	second = record_directory(root);
	assert_string_equal(second, path_in(root, "var/lib/iscsi"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(record_text_round_trips),
		cmocka_unit_test(new_key_is_inserted_in_standard_order),
		cmocka_unit_test(wrong_settings_are_refused),
		cmocka_unit_test(secrets_are_shown_on_request),
		cmocka_unit_test(text_after_a_number_is_ignored_only_in_numeric_settings),
		cmocka_unit_test_setup_teardown(new_records_follow_iscsid_conf, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(both_layouts_are_read, make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(discovery_records_are_read_without_node_links,
						make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(saved_node_can_be_listed_and_deleted, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(node_file_moves_when_tpgt_is_set, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(longest_target_name_can_be_saved, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(saving_node_keeps_old_style_discovery_record,
						make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(name_cannot_escape_record_directory, make_dir,
						remove_dir),
		cmocka_unit_test_setup_teardown(directory_with_records_is_selected, make_dir,
						remove_dir),
	};

	return cmocka_run_group_tests_name("open-iscsi records", tests, NULL, NULL);
}
