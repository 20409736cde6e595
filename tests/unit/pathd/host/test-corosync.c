/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests how cluster and node IDs are derived from corosync. The derivation must never change, or
 * nodes lose their reservation keys.
 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/fault.h"

#include "host/corosync.h"

struct row {
	const char *name;
	struct corosync_values facts;
	int code;
	uint64_t cluster_id;
	uint16_t node_id;
};

static const struct row rows[] = {
	{ "the cluster ID is derived from the cluster name",
	  { 12, NULL, "demo" },
	  0,
	  0x2a97516c354b,
	  12 },
	{ "the UUID takes precedence over the name",
	  { 12, "6f1d7c0e-9a53-4f0e-8c55-0a2f8f3b1f10", "demo" },
	  0,
	  0x27ff2036e3de,
	  12 },
	{ "an empty UUID is ignored", { 65535, "", "demo" }, 0, 0x2a97516c354b, 65535 },
	{ "a node ID above 65535 is rejected", { 65536 + 12, NULL, "demo" }, -ERANGE, 0, 0 },
	{ "a missing node ID is rejected", { 0, NULL, "demo" }, -ENODATA, 0, 0 },
	{ "a missing cluster name is rejected", { 12, NULL, "" }, -ENODATA, 0, 0 },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	struct fault fault = { 0 };
	uint64_t cluster_id = 0;
	uint16_t node_id = 0;

	assert_int_equal(corosync_ids(&row->facts, &cluster_id, &node_id, &fault), row->code);
	assert_int_equal(fault.code, row->code);
	assert_int_equal(cluster_id, row->cluster_id);
	assert_int_equal(node_id, row->node_id);
}

/* ---- a real single-node corosync on the loopback interface ---- */

static const char configuration[] =
	"system {\n state_dir: %s\n}\n"
	"totem {\n version: 2\n cluster_name: demo\n transport: knet\n"
	" crypto_cipher: none\n crypto_hash: none\n}\n"
	"nodelist {\n node {\n  ring0_addr: 127.0.0.1\n  nodeid: 12\n }\n}\n"
	"logging {\n to_syslog: no\n to_stderr: yes\n}\n";

static pid_t start_corosync(const char *dir, const char *path)
{
	FILE *file = fopen(path, "w");
	pid_t pid;

	assert_non_null(file);
	fprintf(file, configuration, dir);
	fclose(file);
	pid = fork();
	if (pid == 0) {
		const int null_fd = open("/dev/null", O_RDWR);

		dup2(null_fd, STDOUT_FILENO);
		dup2(null_fd, STDERR_FILENO);
		execlp("corosync", "corosync", "-f", "-c", path, NULL);
		_exit(127);
	}
	return pid;
}

static void ids_are_read_from_running_corosync(void **state)
{
	char dir[] = "/tmp/pathd-test-XXXXXX";
	char path[64];
	uint64_t cluster_id = 0;
	uint16_t node_id = 0;
	struct fault fault = { 0 };
	int result = corosync_read_ids(&cluster_id, &node_id, &fault);
	bool exited = false;
	int status = 0;
	pid_t pid;

	/*
	 * Skip if pathd was built without corosync support, or if this host already runs corosync.
	 */
	if (result != -EAGAIN)
		skip();
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/corosync.conf", dir);
	pid = start_corosync(dir, path);
	for (int tries = 0; result == -EAGAIN && !exited && tries < 300; tries++) {
		usleep(100000);
		exited = waitpid(pid, &status, WNOHANG) == pid;
		result = corosync_read_ids(&cluster_id, &node_id, &fault);
	}
	if (!exited) {
		kill(pid, SIGTERM);
		waitpid(pid, NULL, 0);
	}
	snprintf(path, sizeof(path), "rm -r %s", dir);
	assert_int_equal(system(path), 0);
	if (exited && WIFEXITED(status) && WEXITSTATUS(status) == 127)
		skip();
	assert_int_equal(result, 0);
	assert_int_equal(node_id, 12);
	assert_int_equal(cluster_id, 0x2a97516c354b);
	assert_int_equal(corosync_read_ids(&cluster_id, &node_id, &fault), -EAGAIN);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows) + 1] = {
		cmocka_unit_test(ids_are_read_from_running_corosync),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		tests[i + 1].name = rows[i].name;
		tests[i + 1].test_func = check_row;
		tests[i + 1].initial_state = (void *)&rows[i];
	}
	return cmocka_run_group_tests_name("corosync", tests, NULL, NULL);
}
