/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the detection of multipathd and iscsid, using a fake root directory. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"

#include "pathd/conflict.h"

#define SOCKETS "Num       RefCount Protocol Flags    Type St Inode Path\n"
#define SOCKET(name) "0000: 00000002 00000000 00010000 0001 01 12345 " name "\n"

static int make_root(void **state)
{
	char *root = strdup("/tmp/conflict-test-XXXXXX");

	*state = mkdtemp(root);
	return *state ? 0 : -1;
}

static int remove_root(void **state)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -rf %s", (char *)*state);
	free(*state);
	return system(command);
}

static void put_file(const char *root, const char *name, const char *text)
{
	char path[256];
	FILE *file;

	for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
		snprintf(path, sizeof(path), "%s/%.*s", root, (int)(slash - name), name);
		mkdir(path, 0755);
	}
	snprintf(path, sizeof(path), "%s/%s", root, name);
	file = fopen(path, "we");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

/* Forks a process that holds a lock on @name until it is killed. */
static pid_t lock_file(const char *root, const char *name, short type)
{
	char path[256];
	char done = 0;
	int ready[2];
	pid_t pid;

	snprintf(path, sizeof(path), "%s/%s", root, name);
	assert_int_equal(pipe(ready), 0);
	pid = fork();
	if (pid == 0) {
		struct flock lock = { .l_type = type, .l_whence = SEEK_SET };
		const int fd = open(path, O_RDWR);

		if (fcntl(fd, F_SETLK, &lock) == 0 && write(ready[1], "x", 1) == 1)
			pause();
		_exit(1);
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &done, 1), 1);
	close(ready[0]);
	return pid;
}

static void kill_process(pid_t pid)
{
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
}

static void empty_root_has_no_conflict(void **state)
{
	struct conflict conflict;
	struct fault fault = { 0 };

	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT);
	assert_int_equal(conflict.iscsid, CONFLICT_ABSENT);
	assert_int_equal(conflict_check_start(&conflict, false, &fault), 0);
	assert_null(conflict_warning(&conflict, true, true));
}

static void locked_pid_file_means_running(void **state)
{
	struct conflict conflict;
	struct fault fault = { 0 };
	pid_t pid;

	put_file(*state, "run/multipathd.pid", "12\n");
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT); /* stale, unlocked PID file */
	pid = lock_file(*state, "run/multipathd.pid", F_WRLCK);
	conflict_detect(*state, &conflict);
	kill_process(pid);
	assert_int_equal(conflict.multipathd, CONFLICT_RUNNING);
	assert_int_equal(conflict.multipathd_pid, pid);
	assert_int_equal(conflict_check_start(&conflict, false, &fault), -EBUSY);
	assert_non_null(strstr(fault.text, "multipathd is running"));
	assert_non_null(strstr(fault.text, "pathctl import"));
	assert_non_null(strstr(fault.text, "plane = engine")); /* the message is not truncated */
}

/*
 * pathd's replacement for multipathd uses the same socket and process name, and so do its clients.
 */
static void running_replacement_is_not_a_conflict(void **state)
{
	struct conflict conflict;
	pid_t pid;

	put_file(*state, CONFLICT_OWN_LOCK + 1, "");
	put_file(*state, "proc/812/comm", "multipathd\n");
	put_file(*state, "proc/net/unix", SOCKETS SOCKET("@/org/kernel/linux/storage/multipathd"));
	conflict_detect(*state, &conflict);
	/* the replacement's lock is not held */
	assert_int_equal(conflict.multipathd, CONFLICT_RUNNING);
	pid = lock_file(*state, CONFLICT_OWN_LOCK + 1, F_WRLCK);
	conflict_detect(*state, &conflict);
	kill_process(pid);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT);
	assert_true(conflict.is_replacement);
	put_file(*state, "run/multipathd.pid", "12\n");
	pid = lock_file(*state, "run/multipathd.pid", F_WRLCK);
	conflict_detect(*state, &conflict);
	kill_process(pid);
	assert_int_equal(conflict.multipathd, CONFLICT_RUNNING);
}

/* The service manager owns the socket and would start pathd's replacement for multipathd. */
static void socket_of_replacement_is_not_a_conflict(void **state)
{
	struct conflict conflict;
	char path[256];

	put_file(*state, "usr/sbin/multipath", "");
	put_file(*state, "proc/net/unix", SOCKETS SOCKET("@/org/kernel/linux/storage/multipathd"));
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ACTIVATABLE);
	snprintf(path, sizeof(path), "%s/usr/sbin/multipathd", (char *)*state);
	assert_int_equal(symlink("/usr/libexec/pathd-compat/multipathd", path), 0);
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT);
}

static void matching_process_name_means_running(void **state)
{
	struct conflict conflict;

	put_file(*state, "proc/self/comm", "iscsid\n");
	put_file(*state, "proc/7/comm", "multipathd-not\n");
	put_file(*state, "proc/812/comm", "iscsid\n");
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT);
	assert_int_equal(conflict.iscsid, CONFLICT_RUNNING);
	assert_int_equal(conflict.iscsid_pid, 812);
}

static void listening_socket_means_activatable(void **state)
{
	struct conflict conflict;
	struct fault fault = { 0 };

	put_file(*state, "proc/net/unix",
		 SOCKETS SOCKET("@/org/kernel/linux/storage/multipathd2") SOCKET("")
			 SOCKET("@ISCSIADM_ABSTRACT_NAMESPACE@@"));
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ABSENT);
	assert_int_equal(conflict.iscsid, CONFLICT_ACTIVATABLE);
	put_file(*state, "proc/net/unix", SOCKETS SOCKET("@/org/kernel/linux/storage/multipathd"));
	conflict_detect(*state, &conflict);
	assert_int_equal(conflict.multipathd, CONFLICT_ACTIVATABLE);
	assert_int_equal(conflict_check_start(&conflict, false, &fault), -EBUSY);
	assert_non_null(strstr(fault.text, "socket-activated"));
}

static void put_link(const char *root, const char *name, const char *target)
{
	char path[256];

	put_file(root, name, "");
	snprintf(path, sizeof(path), "%s/%s", root, name);
	unlink(path);
	assert_int_equal(symlink(target, path), 0);
}

static enum conflict_peer detect_multipathd(const char *root)
{
	struct conflict conflict;

	conflict_detect(root, &conflict);
	return conflict.multipathd;
}

static void read_lock_is_no_evidence(void **state)
{
	enum conflict_peer found;
	pid_t pid;

	put_file(*state, "run/multipathd.pid", "12\n");
	pid = lock_file(*state, "run/multipathd.pid", F_RDLCK);
	found = detect_multipathd(*state);
	kill_process(pid);
	assert_int_equal(found, CONFLICT_ABSENT);
}

static void process_of_another_program_is_no_evidence(void **state)
{
	put_file(*state, "proc/812/comm", "multipathd\n");
	put_link(*state, "proc/812/exe", "/usr/bin/su");
	assert_int_equal(detect_multipathd(*state), CONFLICT_ABSENT);
	put_link(*state, "proc/812/exe", "/usr/sbin/multipathd (deleted)");
	assert_int_equal(detect_multipathd(*state), CONFLICT_RUNNING);
}

static void socket_that_systemd_does_not_hold_is_no_evidence(void **state)
{
	put_file(*state, "proc/net/unix", SOCKETS SOCKET("@/org/kernel/linux/storage/multipathd"));
	put_file(*state, "run/systemd/system/unit", "");
	assert_int_equal(detect_multipathd(*state), CONFLICT_ACTIVATABLE); /* unknown */
	put_link(*state, "proc/1/fd/0", "/dev/null");
	assert_int_equal(detect_multipathd(*state), CONFLICT_ABSENT);
	put_link(*state, "proc/1/fd/7", "socket:[12345]");
	assert_int_equal(detect_multipathd(*state), CONFLICT_ACTIVATABLE);
}

static void coexist_option_allows_multipathd(void **state)
{
	struct conflict conflict = { .multipathd = CONFLICT_RUNNING };
	struct fault fault = { 0 };

	assert_int_equal(conflict_check_start(&conflict, true, &fault), 0);
	assert_null(conflict_warning(&conflict, false, false));
	assert_non_null(strstr(conflict_warning(&conflict, true, false), "\"scsi:iscsi\""));
	conflict.blacklists_iscsi = true;
	assert_null(conflict_warning(&conflict, true, false));
	assert_non_null(strstr(conflict_warning(&conflict, true, true), "include rule"));
	conflict.blacklists_all = true;
	assert_null(conflict_warning(&conflict, true, true));
}

struct conf_row {
	const char *name;
	const char *text;
	bool iscsi;
	bool all;
};

static const struct conf_row conf_rows[] = {
	{ .name = "no blacklist excludes no disks",
	  .text = "defaults {\n\tfind_multipaths no\n}\n" },
	{ .name = "blacklisted iSCSI protocol excludes iSCSI disks",
	  .text = "blacklist {\n\tprotocol \"scsi:iscsi\"\n}\n",
	  .iscsi = true },
	{ .name = "blacklisted FC protocol does not exclude iSCSI disks",
	  .text = "blacklist {\n\tprotocol \"scsi:fcp\"\n}\n" },
	{ .name = "all protocols",
	  .text = "blacklist {\n  protocol scsi:.*\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "a section on one line is ignored",
	  .text = "blacklist { protocol \"scsi:iscsi\" }\n" },
	{ .name = "all device names",
	  .text = "blacklist {\n\tdevnode \"^sd\"\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "some device names", .text = "blacklist {\n\tdevnode \"^sd[a-c]$\"\n}\n" },
	{ .name = "negated devnode pattern that matches SCSI disks",
	  .text = "blacklist {\n\tdevnode \"!^nvme\"\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "negated devnode pattern that does not match SCSI disks",
	  .text = "blacklist {\n\tdevnode \"!^sd\"\n}\n" },
	{ .name = "every wwid", .text = "blacklist {\n\twwid .*\n}\n", .iscsi = true, .all = true },
	{ .name = "one wwid",
	  .text = "blacklist {\n\twwid 36001405abd1000000000000000000000\n}\n" },
	{ .name = "an exception of the same kind",
	  .text = "blacklist {\n\twwid .*\n}\nblacklist_exceptions {\n"
		  "\twwid 3600\n}\n" },
	{ .name = "an exception of another kind",
	  .text = "blacklist {\n\tdevnode ^sd\n}\nblacklist_exceptions {\n"
		  "\twwid 3600\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "a comment",
	  .text = "blacklist {\n#\tprotocol \"scsi:iscsi\"\n!\tdevnode .*\n}\n" },
	{ .name = "a comment after a value",
	  .text = "blacklist {\n\tprotocol scsi:iscsi # ours\n}\n",
	  .iscsi = true },
	{ .name = "another section", .text = "overrides {\n\tprotocol \"scsi:iscsi\"\n}\n" },
	{ .name = "a nested section", .text = "blacklist {\n\tdevice {\n\tdevnode .*\n\t}\n}\n" },
	{ .name = "a keyword after a nested section",
	  .text = "blacklist {\n\tdevice {\n\tvendor x\n\t}\n\tdevnode .*\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "an invalid regular expression", .text = "blacklist {\n\tdevnode \"[\"\n}\n" },
	{ .name = "an unmatched closing brace",
	  .text = "}\n}\nblacklist {\n\tdevnode .*\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "an unterminated quote",
	  .text = "blacklist {\n\tprotocol \"scsi:iscsi\n}\n",
	  .iscsi = true },
	{ .name = "a brace without a space",
	  .text = "blacklist{\n\tdevnode .*\n}\n",
	  .iscsi = true,
	  .all = true },
	{ .name = "a keyword without a value", .text = "blacklist {\n\tdevnode\n}\n" },
	{ .name = "an empty file", .text = "" },
};

static void check_conf(void **state)
{
	const struct conf_row *row = *state;
	char root[] = "/tmp/conflict-conf-XXXXXX";
	struct conflict conflict;
	void *made = mkdtemp(root);

	assert_non_null(made);
	made = strdup(root);
	put_file(root, "etc/multipath.conf", row->text);
	conflict_detect(root, &conflict);
	assert_int_equal(conflict.blacklists_iscsi, row->iscsi);
	assert_int_equal(conflict.blacklists_all, row->all);
	remove_root(&made);
}

static void blacklist_in_dropin_applies(void **state)
{
	struct conflict conflict;

	put_file(*state, "etc/multipath/conf.d/pathd.conf",
		 "blacklist {\n\tprotocol \"scsi:iscsi\"\n}\n");
	put_file(*state, "etc/multipath/conf.d/other", "blacklist {\n\tdevnode .*\n}\n");
	conflict_detect(*state, &conflict);
	assert_true(conflict.blacklists_iscsi);
	assert_false(conflict.blacklists_all);
}

static void config_dir_replaces_the_dropin_directory(void **state)
{
	struct conflict conflict;

	put_file(*state, "etc/multipath.conf", "defaults {\n\tconfig_dir /etc/other\n}\n");
	put_file(*state, "etc/other/pathd.conf", "blacklist {\n\tprotocol \"scsi:iscsi\"\n}\n");
	put_file(*state, "etc/multipath/conf.d/unused.conf", "blacklist {\n\tdevnode .*\n}\n");
	conflict_detect(*state, &conflict);
	assert_true(conflict.blacklists_iscsi);
	assert_false(conflict.blacklists_all);
}

#define ROOT_TEST(function) cmocka_unit_test_setup_teardown(function, make_root, remove_root)

static void service_started_later_is_reported_with_hint(void **state)
{
	char link[512];
	struct fault found[CONFLICT_SERVICES];

	conflict_check_services(*state, false, found);
	assert_int_equal(found[0].code, 0);
	assert_int_equal(found[1].code, 0);
	put_file(*state, "proc/812/comm", "multipathd\n");
	conflict_check_services(*state, false, found);
	assert_int_equal(found[0].code, 0); /* the processes are not read without its socket */
	put_file(*state, "proc/net/unix",
		 "0: 2 0 10000 1 01 17 @/org/kernel/linux/storage/multipathd\n");
	put_file(*state, "run/systemd/units/invocation:open-iscsi.service", "");
	conflict_check_services(*state, false, found);
	assert_int_equal(found[0].code, -EBUSY);
	put_file(*state, "sys/class/iscsi_session/.folder", "");
	snprintf(link, sizeof(link), "%s/sys/class/iscsi_session/session1", (char *)*state);
	assert_int_equal(symlink("../../devices/host1/session1/iscsi_session/session1", link), 0);
	put_file(*state, "sys/class/iscsi_host/host1/initiatorname", "\n");
	conflict_check_services(*state, false, found);
	assert_int_equal(found[1].code, 0); /* the only session belongs to iscsid */
	put_file(*state, "sys/class/iscsi_host/host1/initiatorname", "pathd:800000000001:0:1\n");
	conflict_check_services(*state, false, found);
	assert_int_equal(found[1].code, -EBUSY);
	assert_non_null(strstr(found[1].text, "daemon-reload")); /* the message is not truncated */
	put_file(*state, "etc/systemd/system/open-iscsi.service.d/pathd.conf",
		 "[Service]\nExecStop=\n");
	conflict_check_services(*state, true, found);
	assert_int_equal(found[0].code, 0);
	assert_int_equal(found[1].code, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROOT_TEST(empty_root_has_no_conflict),
		ROOT_TEST(locked_pid_file_means_running),
		ROOT_TEST(running_replacement_is_not_a_conflict),
		ROOT_TEST(socket_of_replacement_is_not_a_conflict),
		ROOT_TEST(matching_process_name_means_running),
		ROOT_TEST(listening_socket_means_activatable),
		ROOT_TEST(read_lock_is_no_evidence),
		ROOT_TEST(process_of_another_program_is_no_evidence),
		ROOT_TEST(socket_that_systemd_does_not_hold_is_no_evidence),
		cmocka_unit_test(coexist_option_allows_multipathd),
		ROOT_TEST(blacklist_in_dropin_applies),
		ROOT_TEST(config_dir_replaces_the_dropin_directory),
		ROOT_TEST(service_started_later_is_reported_with_hint),
	};
	struct CMUnitTest rows[ARRAY_SIZE(conf_rows)] = { 0 };
	int failed;

	for (size_t i = 0; i < ARRAY_SIZE(conf_rows); i++) {
		rows[i].name = conf_rows[i].name;
		rows[i].test_func = check_conf;
		rows[i].initial_state = (void *)&conf_rows[i];
	}
	failed = cmocka_run_group_tests_name("conflicts", tests, NULL, NULL);
	return failed + cmocka_run_group_tests_name("multipath.conf", rows, NULL, NULL);
}
