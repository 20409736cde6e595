/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Offload sessions and Fibre Channel remote ports, in a sysfs tree with the kernel's layout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kernel/scsi/remote-port.h"
#include "util/text-file.h"

#define RPORT "rport-2:0-1"
#define FC "sys/class/fc_remote_ports/" RPORT "/"
#define SESSION(number) "sys/class/iscsi_session/session" #number "/"

static char root[64];

/* Host 2 is a Fibre Channel HBA, host 3 an offload HBA with two sessions, and host 4 has SAS. */
static const char tree[] =
	"put() { mkdir -p \"${1%/*}\" && echo \"$2\" >\"$1\"; }\n"
	"target() { mkdir -p sys/devices/$1 && ln -s ../../../devices/$1 sys/bus/scsi/devices; }\n"
	"session() {\n"
	"  s=sys/class/iscsi_session/session$1 c=sys/class/iscsi_connection/connection$1:0\n"
	"  d=devices/host3/session$1/iscsi_session; mkdir -p sys/$d ${s%/*}; ln -s ../../$d $s\n"
	"  put $s/targetname $2; put $s/tpgt $4; put $s/state LOGGED_IN; put $s/recovery_tmo 120\n"
	"  put $s/initiatorname '(null)'; put $c/persistent_address $3; put $c/persistent_port 3260\n"
	"}\n"
	"mkdir -p sys/bus/scsi/devices\n"
	"target host2/" RPORT "/target2:0:0\n"
	"target host3/session7/target3:0:0\n"
	"target host3/session9/target3:0:1\n"
	"target host4/port-4:0/end_device-4:0/target4:0:0\n"
	"put " FC "port_state Online; put " FC "fast_io_fail_tmo off; put " FC "dev_loss_tmo 30\n"
	"put sys/class/scsi_host/host3/proc_name cxgb4i; put sys/class/iscsi_host/host3/netdev eth4\n"
	"session 7 iqn.2026-01.org.example:a 192.0.2.10 1\n"
	"session 9 iqn.2026-01.org.example:b 2001:db8::10 -1\n";

static int set_up(void **state)
{
	char command[sizeof(tree) + 128];

	strcpy(root, "/tmp/remote-port-XXXXXX");
	if (!mkdtemp(root))
		return -1;
	snprintf(command, sizeof(command), "set -e; cd %s\n%s", root, tree);
	return system(command);
}

static int tear_down(void **state)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -rf %s", root);
	return system(command);
}

static const char *path_of(const char *name)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s/%s", root, name);
	return path;
}

static void put(const char *name, const char *text)
{
	FILE *file = fopen(path_of(name), "we");

	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static const char *get(const char *name)
{
	static char text[64];

	text_file_line(AT_FDCWD, path_of(name), text, sizeof(text));
	return text;
}

static const char *find(uint32_t host, uint32_t target)
{
	static char name[REMOTE_PORT_NAME_SIZE];

	remote_port_find(root, &(struct disk_port){ .host = host, .target = target }, name);
	return name;
}

static void set(const char *name, uint32_t fast_io_fail_s, uint32_t dev_loss_s)
{
	const struct disk_port_timeouts timeouts = { fast_io_fail_s, dev_loss_s };

	assert_int_equal(remote_port_set_timeouts(root, root, name, &timeouts), 0);
}

static void assert_rport(const char *fast_io_fail, const char *dev_loss)
{
	assert_string_equal(get(FC "fast_io_fail_tmo"), fast_io_fail);
	assert_string_equal(get(FC "dev_loss_tmo"), dev_loss);
}

static struct disk_port_status status_of(const char *name)
{
	struct disk_port_status status;

	remote_port_read_status(root, name, &status);
	return status;
}

static void each_target_of_a_host_has_its_own_remote_port(void **state)
{
	assert_string_equal(find(2, 0), RPORT);
	assert_string_equal(find(3, 0), "session7");
	assert_string_equal(find(3, 1), "session9");
	assert_string_equal(find(4, 0), "");
	assert_string_equal(find(5, 0), "");
}

static void sessions_are_described(void **state)
{
	struct disk_target first = { .port.host = 3 }, second = first, fc = { .port.host = 2 };

	remote_port_describe(root, "session7", &first);
	assert_string_equal(first.driver, "cxgb4i");
	assert_string_equal(first.names.target_name, "iqn.2026-01.org.example:a");
	assert_string_equal(first.names.initiator_name, "");
	assert_string_equal(first.names.address.host, "192.0.2.10");
	assert_int_equal(first.names.address.port, 3260);
	assert_true(first.names.address.has_tag && first.names.address.tag == 1);
	assert_string_equal(first.names.interface, "eth4");
	put("sys/class/scsi_host/host3/proc_name", "iscsi_iser\n");
	remote_port_describe(root, "session9", &second);
	assert_string_equal(second.driver, "iser");
	assert_string_equal(second.names.target_name, "iqn.2026-01.org.example:b");
	assert_false(second.names.address.has_tag);
	remote_port_describe(root, RPORT, &fc);
	assert_string_equal(fc.driver, "");
}

static void status_follows_the_state_of_the_remote_port(void **state)
{
	assert_false(status_of(RPORT).failed);
	assert_int_equal(status_of(RPORT).hold_s, 30);
	put(FC "port_state", "Marginal\n");
	assert_false(status_of(RPORT).failed);
	put(FC "port_state", "Blocked\n");
	assert_true(status_of(RPORT).failed);
	put(SESSION(9) "state", "FAILED\n");
	put(SESSION(9) "recovery_tmo", "off\n");
	assert_true(status_of("session9").failed);
	assert_int_equal(status_of("session9").hold_s, UINT32_MAX);
	assert_false(status_of("session7").failed);
	assert_int_equal(status_of("session7").hold_s, 120);
}

static void timeout_of_one_session_is_set_and_restored(void **state)
{
	set("session7", 5, 600);
	assert_string_equal(get(SESSION(7) "recovery_tmo"), "5");
	assert_string_equal(get(SESSION(9) "recovery_tmo"), "120");
	set("session7", 9, 600);
	set("session7", 0, 0);
	assert_string_equal(get(SESSION(7) "recovery_tmo"), "120");
	/* Once it is restored, the value belongs to the administrator again. */
	put(SESSION(7) "recovery_tmo", "77\n");
	set("session7", 0, 0);
	assert_string_equal(get(SESSION(7) "recovery_tmo"), "77");
}

static void fibre_channel_timeouts_are_set_and_restored(void **state)
{
	set(RPORT, 5, 905);
	assert_rport("5", "905");
	set(RPORT, 0, 0);
	assert_rport("off", "30");
}

static void fibre_channel_timeouts_keep_the_limits_of_the_kernel(void **state)
{
	set(RPORT, 45, 10);
	assert_rport("45", "46");
	set(RPORT, 0, 905);
	assert_rport("off", "600");
}

static void original_values_of_a_removed_port_are_deleted(void **state)
{
	set("session7", 5, 0);
	assert_int_equal(access(path_of("timeouts/session7"), F_OK), 0);
	unlink(path_of(SESSION(7) "recovery_tmo"));
	set("session7", 0, 0);
	assert_int_equal(access(path_of("timeouts/session7"), F_OK), -1);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(each_target_of_a_host_has_its_own_remote_port),
		TEST(sessions_are_described),
		TEST(status_follows_the_state_of_the_remote_port),
		TEST(timeout_of_one_session_is_set_and_restored),
		TEST(fibre_channel_timeouts_are_set_and_restored),
		TEST(fibre_channel_timeouts_keep_the_limits_of_the_kernel),
		TEST(original_values_of_a_removed_port_are_deleted),
	};

	return cmocka_run_group_tests_name("remote ports", tests, NULL, NULL);
}
