/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests every line of the `pathctl doctor` report, using fake root directories. */
#include <errno.h>
#include <json-c/json.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "lib/json.h"
#include "pathctl/cli/command.h"
#include "pathctl/cli/context.h"
#include "pathctl/doctor/doctor.h"

#define SESSION "sys/devices/platform/host3/session1"
#define RELEASE "6.1.0-test"

static int make_root(void **state)
{
	char *root = strdup("/tmp/doctor-test-XXXXXX");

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

static void make_parent_dirs(const char *root, const char *name)
{
	char path[512];

	for (const char *slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
		snprintf(path, sizeof(path), "%s/%.*s", root, (int)(slash - name), name);
		mkdir(path, 0755);
	}
}

static void put(const char *root, const char *name, const char *text)
{
	char path[512];
	FILE *file;

	make_parent_dirs(root, name);
	snprintf(path, sizeof(path), "%s/%s", root, name);
	if (name[strlen(name) - 1] == '/')
		return;
	file = fopen(path, "we");
	assert_non_null(file);
	fputs(text, file);
	fclose(file);
}

static void put_link(const char *root, const char *name, const char *target)
{
	char path[512];

	make_parent_dirs(root, name);
	snprintf(path, sizeof(path), "%s/%s", root, name);
	assert_int_equal(symlink(target, path), 0);
}

static void set_mode(const char *root, const char *name, mode_t mode)
{
	char path[512];

	snprintf(path, sizeof(path), "%s/%s", root, name);
	assert_int_equal(chmod(path, mode), 0);
}

/* ---- fake hosts ---- */

/* Creates a healthy host that meets all requirements of the kernel plane. */
static void put_healthy_host(const char *root)
{
	static const char *const dirs[] = {
		"sys/class/iscsi_transport/tcp/",
		"sys/bus/scsi/drivers/sd/",
		"sys/class/scsi_generic/",
		"sys/class/misc/device-mapper/",
		"sys/module/dm_multipath/",
		"sys/module/dm_round_robin/",
		"sys/module/dm_queue_length/",
		"run/pathd/",
		"var/lib/pathd/",
	};

	for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
		put(root, dirs[i], "");
	set_mode(root, "var/lib/pathd", 0700);
	put(root, "proc/sys/kernel/osrelease", RELEASE "\n");
	put(root, "lib/modules/" RELEASE "/modules.dep",
	    "kernel/drivers/md/dm-service-time-not.ko:\n"
	    "kernel/drivers/md/dm-service-time.ko.xz: kernel/drivers/md/dm-multipath.ko.xz\n");
	put(root, "run/udev/control", "");
	put(root, "usr/lib/udev/rules.d/59-pathd.rules", "# head\n# pathd " PATHD_VERSION "\n");
	put(root, "lib/udev/rules.d/60-kpartx.rules", "# kpartx\n");
	put(root, "etc/group", "root:x:0:\npathd:x:999:\n");
	put(root, "sys/module/dm_multipath/parameters/queue_if_no_path_timeout_secs", "0\n");
}

/*
 * Creates a session with one disk, which belongs to a map with two paths. @mark is its session mark.
 */
static void put_session(const char *root, const char *mark)
{
	put(root, "sys/class/iscsi_host/host3/initiatorname", mark);
	put(root, SESSION "/iscsi_session/session1/targetname", "iqn.2026-01.org.example:t\n");
	put(root, SESSION "/iscsi_session/session1/recovery_tmo", "6\n");
	put(root, SESSION "/iscsi_session/session1/state", "LOGGED_IN\n");
	put(root, SESSION "/target3:0:0/3:0:0:1/block/sdb/device/timeout", "30\n");
	put(root, SESSION "/target3:0:0/3:0:0:1/block/sdb/holders/dm-2/", "");
	put_link(root, SESSION "/iscsi_session/session1/device", "../..");
	put_link(root, "sys/class/iscsi_session/session1",
		 "../../devices/platform/host3/session1/iscsi_session/session1");
	put(root, "sys/class/scsi_host/host3/eh_deadline", "off\n");
	put(root, "sys/block/dm-2/slaves/sdb", "");
	put(root, "sys/block/dm-2/slaves/sdc", "");
	put(root, "sys/block/dm-2/dm/uuid", "mpath-36001405\n");
	put(root, "sys/block/dm-2/dm/name", "data\n");
}

/* ---- the daemon ---- */

struct daemon {
	char path[96];
	int listener;
	pthread_t thread;
	const char *const *replies; /* one reply per call; NULL-terminated */
};

static void *serve(void *owner)
{
	const struct daemon *daemon = owner;
	const int fd = accept(daemon->listener, NULL, NULL);

	for (size_t i = 0; daemon->replies[i]; i++) {
		char byte = 1;

		while (byte != '\0')
			if (recv(fd, &byte, 1, 0) != 1)
				goto end;
		if (send(fd, daemon->replies[i], strlen(daemon->replies[i]) + 1, MSG_NOSIGNAL) < 0)
			break;
	}
end:
	close(fd);
	return NULL;
}

static void daemon_start(struct daemon *daemon, const char *root, const char *const *replies)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	snprintf(daemon->path, sizeof(daemon->path), "%s/run/pathd/pathd.sock", root);
	snprintf(address.sun_path, sizeof(address.sun_path), "%s", daemon->path);
	daemon->replies = replies;
	daemon->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(daemon->listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(daemon->listener, 1), 0);
	assert_int_equal(pthread_create(&daemon->thread, NULL, serve, daemon), 0);
}

static void daemon_stop(struct daemon *daemon)
{
	shutdown(daemon->listener, SHUT_RDWR);
	pthread_join(daemon->thread, NULL);
	close(daemon->listener);
}

/* ---- the report ---- */

static void check(const char *root, const char *socket, int expected_status, const char *expected)
{
	const char *const words[] = { "pathctl", "doctor",   "--all", "--root",
				      root,      "--socket", socket };
	char *out = NULL;
	char *errors = NULL;
	size_t out_length;
	size_t errors_length;
	FILE *out_file = open_memstream(&out, &out_length);
	FILE *errors_file = open_memstream(&errors, &errors_length);
	const int status = pathctl_main((int)ARRAY_SIZE(words), words, out_file, errors_file);

	fclose(out_file);
	fclose(errors_file);
	assert_string_equal(errors, "");
	assert_string_equal(out, expected);
	assert_int_equal(status, expected_status);
	free(out);
	free(errors);
}

#define GOOD_KERNEL                                      \
	"ok: kernel: Linux 6.1.0-test\n"                 \
	"ok: NETLINK_ISCSI: available in the kernel\n"   \
	"ok: iscsi_tcp: available in the kernel\n"       \
	"ok: SCSI disks: available in the kernel\n"      \
	"ok: sg: available in the kernel\n"              \
	"ok: device-mapper: available in the kernel\n"   \
	"ok: dm-multipath: available in the kernel\n"    \
	"ok: dm-round-robin: available in the kernel\n"  \
	"ok: dm-queue-length: available in the kernel\n" \
	"ok: dm-service-time: module dm_service_time will be loaded on demand\n"
#define NO_CONFLICTS                    \
	"ok: multipathd: not running\n" \
	"ok: iscsid: not running\n"
#define GOOD_UDEV             \
	"ok: udev: running\n" \
	"ok: 59-pathd.rules: installed in /usr/lib/udev/rules.d, version matches\n"
#define GOOD_QUEUES                                                                    \
	"ok: queue_if_no_path_timeout_secs: disabled; pathd's no-path setting limits " \
	"how long I/O is queued\n"
#define GOOD_HOST                                 \
	"ok: control-group: group pathd exists\n" \
	"ok: /var/lib/pathd: the state directory exists\n"
#define IMPORT "run `pathctl import` to migrate to pathd"
#define NOT_MIGRATED \
	"problem: daemon: cannot reach pathd at /nowhere: No such file or directory: " IMPORT "\n"
#define NO_DAEMON(socket)                                                             \
	"problem: daemon: cannot reach pathd at " socket                              \
	": No such file or directory: run `systemctl start pathd`; if it fails, see " \
	"`journalctl -u pathd`\n"
#define WOULD_RUN_KERNEL "ok: plane: plane = auto: pathd will use the kernel data plane\n"

static void healthy_host_reports_only_missing_daemon(void **state)
{
	put_healthy_host(*state);
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere")
		      WOULD_RUN_KERNEL GOOD_KERNEL NO_CONFLICTS GOOD_UDEV GOOD_QUEUES GOOD_HOST);
}

static void put_good_daemon(const char *root)
{
	put(root, "proc/42/limits",
	    "Limit                     Soft Limit           Hard Limit           Units\n"
	    "Max open files            1024                 65536                files\n");
	put(root, "proc/42/oom_score_adj", "-1000\n");
	put(root, "proc/42/status", "Name:\tpathd\nCapEff:\t000001ffffffffff\n");
}

static void healthy_daemon_passes_all_checks(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION "\",\"plane\":\"kernel\","
		"\"plane_reason\":\"auto\",\"pid\":42,\"problems\":[]}}",
		"{\"parameters\":{\"maps\":[{\"name\":\"data\",\"no_path\":\"timeout\"}]}}",
		"{\"parameters\":{\"sessions\":[{\"target\":\"t\",\"portal\":\"a\",\"tag\":1},"
		"{\"target\":\"t\",\"portal\":\"b\",\"tag\":1}]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put_session(*state, "pathd:80a1b2c30000:0:0001\n");
	put(*state, SESSION "/iscsi_session/session1/state", "FREE\n");
	put(*state, "dmsetup-table", "data: 0 8192 multipath 1 queue_if_no_path 0 0 0\n");
	put_good_daemon(*state);
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_DONE,
	      "ok: daemon: pathd " PATHD_VERSION " is running, pid 42\n"
	      "ok: plane: the kernel data plane is in use: auto\n" GOOD_KERNEL NO_CONFLICTS
		      GOOD_UDEV GOOD_QUEUES
	      "ok: open files: the daemon's limit is 65536\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static void cluster_disk_without_aptpl_is_reported(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION "\",\"plane\":\"kernel\","
		"\"plane_reason\":\"auto\",\"pid\":42,\"problems\":[]}}",
		"{\"parameters\":{\"maps\":[]}}",
		"{\"parameters\":{\"sessions\":[]}}",
		"{\"parameters\":{\"paths\":[]}}",
		"{\"parameters\":{\"reservations\":[{\"map\":\"a\",\"state\":\"joined\",\"covered\":true,\"aptpl\":false},"
		"{\"map\":\"b\",\"state\":\"joined\",\"covered\":true,\"aptpl\":true},{\"map\":\"c\",\"state\":\"off\",\"covered\":false}],\"uncovered\":[\"c\"]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put_good_daemon(*state);
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_DONE,
	      "ok: daemon: pathd " PATHD_VERSION " is running, pid 42\n"
	      "warning: fencing: every node must reboot after a restart of the array, because these cluster "
	      "disks then lose their keys: a: if the array supports APTPL, set `aptpl = yes` in "
	      "pathd.conf; on LIO, first give each node an explicit ACL\n"
	      "note: fencing: fencing a node would not stop its writes to these maps: c: if the cluster's nodes "
	      "share one of these maps, run `pathctl pr join MAP` on each\n"
	      "ok: plane: the kernel data plane is in use: auto\n" GOOD_KERNEL NO_CONFLICTS
		      GOOD_UDEV GOOD_QUEUES
	      "ok: open files: the daemon's limit is 65536\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static void single_portal_is_reported(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION "\",\"plane\":\"kernel\","
		"\"plane_reason\":\"auto\",\"ignored_options\":\"retry-count\",\"pid\":42,\"problems\":[]}}",
		"{\"parameters\":{\"maps\":[]}}",
		"{\"parameters\":{\"sessions\":[{\"target\":\"t\",\"portal\":\"a\",\"tag\":1}]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put_good_daemon(*state);
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_DONE,
	      "ok: daemon: pathd " PATHD_VERSION " is running, pid 42\n"
	      "note: paths: all sessions use portal a, which is a single point of failure: "
	      "add another portal of the array with `pathctl portal add`, then log in "
	      "again\n"
	      "ok: plane: the kernel data plane is in use: auto\n"
	      "note: configuration: the kernel data plane ignores these options: retry-count\n" GOOD_KERNEL
		      NO_CONFLICTS GOOD_UDEV GOOD_QUEUES
	      "ok: open files: the daemon's limit is 65536\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static int count_recovery_warnings(const char *root, const char *recovery_tmo)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION
		"\",\"plane\":\"kernel\",\"pid\":42}}",
		"{\"parameters\":{\"maps\":[]}}",
		"{\"parameters\":{\"sessions\":[]}}",
		NULL,
	};
	struct daemon daemon;
	const char *const words[] = { "pathctl", "doctor",   "--json",   "--root",
				      root,      "--socket", daemon.path };
	char *out = NULL;
	size_t length;
	FILE *file = open_memstream(&out, &length);
	int count;

	put(root, SESSION "/iscsi_session/session1/recovery_tmo", recovery_tmo);
	daemon_start(&daemon, root, replies);
	pathctl_main((int)ARRAY_SIZE(words), words, file, stderr);
	daemon_stop(&daemon);
	unlink(daemon.path);
	fclose(file);
	count = strstr(out, "\"recovery_tmo\"") != NULL;
	free(out);
	return count;
}

static void long_recovery_timeout_set_by_pathd_causes_no_warning(void **state)
{
	put_healthy_host(*state);
	put_good_daemon(*state);
	put_session(*state, "pathd:80a1b2c30000:0:0001\n");
	assert_int_equal(count_recovery_warnings(*state, "120\n"),
			 1); /* sdd is on another session */
	put(*state, SESSION "/target3:0:0/3:0:0:2/block/sdd/device/timeout", "30\n");
	assert_int_equal(count_recovery_warnings(*state, "120\n"), 0);
	assert_int_equal(count_recovery_warnings(*state, "5\n"), 1);
	assert_int_equal(count_recovery_warnings(*state, "15\n"), 0); /* as on PowerStore */
	assert_int_equal(count_recovery_warnings(*state, "25\n"), 1);
	put(*state, "etc/pathd/pathd.conf", "[device \"A/*\"]\nfast-io-fail-tmo = 25s\n");
	assert_int_equal(count_recovery_warnings(*state, "25\n"), 0);
}

#define PATH(map, interface) "{\"map\":\"" map "\",\"interface\":\"" interface "\"}"
#define SESSION_FROM(from, portal)                                               \
	"{\"target\":\"t\",\"portal\":\"" portal "\",\"tag\":1,\"from\":\"" from \
	"\",\"interface\":\"" from "\"}"

/* eth0.7 and br0 depend on eth0. bond0 fails only if both of its NICs fail. */
static void put_network(const char *root)
{
	put(root, "sys/class/net/eth0/device/", "");
	put(root, "sys/class/net/eth1/device/", "");
	put(root, "sys/class/net/eth2/device/", "");
	put(root, "sys/class/net/eth0.7/lower_eth0/", "");
	put(root, "sys/class/net/vnet0/", "");
	put(root, "sys/class/net/br0/lower_eth0/", "");
	put(root, "sys/class/net/br0/lower_vnet0/", "");
	put(root, "sys/class/net/bond0/lower_eth1/", "");
	put(root, "sys/class/net/bond0/lower_eth2/", "");
}

static void maps_that_depend_on_one_interface_are_reported(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION "\",\"plane\":\"kernel\","
		"\"plane_reason\":\"auto\",\"pid\":42,\"problems\":[]}}",
		"{\"parameters\":{\"maps\":[]}}",
		"{\"parameters\":{\"sessions\":[" SESSION_FROM("", "a") "," SESSION_FROM("",
											 "b") "]}}",
		"{\"parameters\":{\"paths\":[" PATH("one", "eth0") "," PATH("one", "eth0") "," PATH("vlan", "eth0.7") "," PATH("vlan", "br0") "," PATH("two", "eth0") "," PATH(
			"two",
			"eth1") "," PATH("bond",
					 "bond0") "," PATH("bond",
							   "bond0") "," PATH("single",
									     "eth0") "," PATH("down",
											      "") "," PATH("down",
													   "eth0") "," PATH("",
															    "eth0") "," PATH("",
																	     "eth0") "]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put_good_daemon(*state);
	put_network(*state);
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_DONE,
	      "ok: daemon: pathd " PATHD_VERSION " is running, pid 42\n"
	      "ok: plane: the kernel data plane is in use: auto\n" GOOD_KERNEL NO_CONFLICTS
		      GOOD_UDEV GOOD_QUEUES
	      "warning: eth0: this NIC is a single point of failure, because all paths of "
	      "these maps use it: one, vlan: `pathctl login TARGET --from all` uses every "
	      "interface that is in the same subnet as a portal\n"
	      "ok: open files: the daemon's limit is 65536\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static void shared_subnet_reports_arp_ignore_and_rp_filter(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"" PATHD_VERSION "\",\"plane\":\"kernel\","
		"\"plane_reason\":\"auto\",\"pid\":42,\"problems\":[]}}",
		"{\"parameters\":{\"maps\":[]}}",
		"{\"parameters\":{\"sessions\":[" SESSION_FROM("eth0", "a") "," SESSION_FROM(
			"eth1", "b") "," SESSION_FROM("eth2", "c") "," SESSION_FROM("eth0",
										    "b") "]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put_good_daemon(*state);
	put(*state, "proc/net/route",
	    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
	    "eth0\t00000000\t0100000A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n"
	    "eth2\t00000000\t0101000A\t0003\t0\t0\t0\t00000000\t0\t0\t0\n"
	    "eth0\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
	    "eth1\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n"
	    "eth2\t0001000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n");
	put(*state, "proc/sys/net/ipv4/conf/all/rp_filter", "0\n");
	put(*state, "proc/sys/net/ipv4/conf/eth0/rp_filter", "2\n");
	put(*state, "proc/sys/net/ipv4/conf/eth1/rp_filter", "1\n");
	put(*state, "proc/sys/net/ipv4/conf/eth2/rp_filter", "1\n");
	put(*state, "proc/sys/net/ipv4/conf/all/arp_ignore", "0\n");
	put(*state, "proc/sys/net/ipv4/conf/eth0/arp_ignore", "1\n");
	put(*state, "proc/sys/net/ipv4/conf/eth1/arp_ignore", "0\n");
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_DONE,
	      "ok: daemon: pathd " PATHD_VERSION " is running, pid 42\n"
	      "ok: plane: the kernel data plane is in use: auto\n" GOOD_KERNEL NO_CONFLICTS
		      GOOD_UDEV GOOD_QUEUES
	      "warning: eth0: eth1 is in the same subnet and also replies to ARP requests "
	      "for this interface's address; packets that arrive there do not reach "
	      "sessions bound to eth0: run `sysctl -w net.ipv4.conf.all.arp_ignore=1`, and "
	      "add the setting to /etc/sysctl.d\n"
	      "warning: eth1: eth0 is in the same subnet, and strict rp_filter drops "
	      "incoming packets whose replies would be routed through that interface: run "
	      "`sysctl -w net/ipv4/conf/eth1/rp_filter=2`, and add the setting to "
	      "/etc/sysctl.d\n"
	      "ok: open files: the daemon's limit is 65536\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static void missing_capabilities_and_low_limits_are_reported(void **state)
{
	static const char *const replies[] = {
		"{\"parameters\":{\"version\":\"0.0.9\",\"plane\":\"kernel\",\"pid\":42,"
		"\"problems\":[{\"what\":\"map data\",\"reason\":\"3 of 4 paths can be used\","
		"\"hint\":\"look\"}]}}",
		"{\"parameters\":{\"maps\":[{\"name\":\"data\",\"no_path\":\"queue\"}]}}",
		"{\"parameters\":{\"sessions\":[{\"target\":\"t\",\"portal\":\"a\",\"tag\":1},"
		"{\"target\":\"u\",\"portal\":\"a\",\"tag\":1},"
		"{\"target\":\"t\",\"portal\":\"b\",\"tag\":2}]}}",
		NULL,
	};
	struct daemon daemon;

	put_healthy_host(*state);
	put(*state, "proc/42/limits",
	    "Max open files            1024                 4096                 files\n");
	put(*state, "proc/42/oom_score_adj", "0\n");
	put(*state, "proc/42/status", "CapEff:\t0000000000201000\n"); /* no CAP_SYS_RAWIO */
	daemon_start(&daemon, *state, replies);
	check(*state, daemon.path, STATUS_FAILED,
	      "problem: daemon: version mismatch: pathctl is " PATHD_VERSION
	      ", pathd is 0.0.9: restart pathd, or install the same version of both "
	      "programs\n"
	      "problem: map data: 3 of 4 paths can be used: look\n"
	      "note: portal groups: if one of these portals fails, no other portal can confirm "
	      "that its writes have finished; pathd resends them when the write drain times out, and the "
	      "original writes may still overwrite newer data: a, b: log in to a second "
	      "portal of the group, or put the target's ports into one portal group; otherwise, "
	      "increase reinstate-timeout\n"
	      "ok: plane: the kernel data plane is in use\n" GOOD_KERNEL NO_CONFLICTS GOOD_UDEV
		      GOOD_QUEUES
	      "warning: open files: the daemon's limit is 4096, which is too low for 8192 "
	      "sessions: set LimitNOFILE=65536 in pathd.service\n"
	      "note: memory: the OOM killer may kill the daemon (oom_score_adj 0): set "
	      "OOMScoreAdjust=-1000 in pathd.service\n"
	      "problem: CAP_SYS_RAWIO: the daemon lacks this capability, which it needs for "
	      "SCSI commands to disks: run pathd as root, and add the capability to "
	      "CapabilityBoundingSet=\n" GOOD_HOST);
	daemon_stop(&daemon);
}

static void kernel_without_scsi_selects_engine_plane(void **state)
{
	put(*state, "proc/sys/kernel/osrelease", "6.1.0-cloud\n");
	put(*state, "lib/modules/6.1.0-cloud/modules.builtin", "kernel/drivers/md/dm-mod.ko\n");
	put(*state, "etc/group", "pathd:x:999:\n");
	put(*state, "proc/812/comm", "multipathd\n");
	put(*state, "proc/813/comm", "iscsid\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NOT_MIGRATED
	      "ok: plane: plane = auto: pathd will use the engine data plane (NBD exports instead of "
	      "block devices), because this kernel has no NETLINK_ISCSI\n"
	      "ok: kernel: Linux 6.1.0-cloud\n"
	      "note: NETLINK_ISCSI: not available in this kernel: the kernel cannot run "
	      "iSCSI sessions: run `modprobe scsi_transport_iscsi`, or use another kernel\n"
	      "note: iscsi_tcp: not available in this kernel: the kernel cannot run iSCSI "
	      "sessions: run `modprobe iscsi_tcp`, or use another kernel\n"
	      "note: SCSI disks: not available in this kernel: LUNs do not appear as block "
	      "devices: run `modprobe sd_mod`, or use another kernel\n"
	      "note: sg: not available in this kernel: pathd cannot send INQUIRY to "
	      "identify disks: run `modprobe sg`, or use another kernel\n"
	      "ok: device-mapper: module dm_mod will be loaded on demand\n"
	      "note: dm-multipath: not available in this kernel: multipath devices cannot "
	      "be created: run `modprobe dm_multipath`, or use another kernel\n"
	      "note: dm-round-robin: not available in this kernel: the policies round-robin "
	      "and round-robin-subset do not work: run `modprobe dm_round_robin`, "
	      "or use another kernel\n"
	      "note: dm-queue-length: not available in this kernel: the policies "
	      "least-queue-depth (the default), failover and weighted-paths do not "
	      "work: run `modprobe dm_queue_length`, or use "
	      "another kernel\n"
	      "note: dm-service-time: not available in this kernel: the policy least-blocks "
	      "does not work: run `modprobe dm_service_time`, or use another kernel\n"
	      "note: multipathd: running (pid 812); this does not affect the engine data "
	      "plane\n"
	      "note: iscsid: running; iscsid and pathd each reconnect only their own "
	      "sessions\n"
	      "ok: control-group: group pathd exists\n"
	      "note: /var/lib/pathd: the state directory will be created when the daemon "
	      "starts\n");
}

static void forced_kernel_plane_reports_missing_modules(void **state)
{
	char line[200];
	char *out = NULL;
	size_t length;
	FILE *file = open_memstream(&out, &length);
	const char *const words[] = { "pathctl", "doctor",   "--all",   "--root",
				      *state,    "--socket", "/nowhere" };

	put(*state, "etc/pathd/pathd.conf", "[daemon]\nplane = kernel\n");
	assert_int_equal(pathctl_main((int)ARRAY_SIZE(words), words, file, file), STATUS_FAILED);
	fclose(file);
	snprintf(
		line, sizeof(line),
		"problem: plane: plane = kernel, but this kernel has no NETLINK_ISCSI: set "
		"plane = auto to fall back to the engine data plane, which exports maps over NBD\n");
	assert_non_null(strstr(out, line));
	assert_non_null(strstr(out, "problem: sg: "));
	assert_non_null(strstr(out, "warning: dm-service-time: "));
	assert_non_null(strstr(out, "problem: udev: not running"));
	assert_non_null(strstr(out, "problem: udev rules: pathd's rules are not installed"));
	free(out);
}

static void multipathd_and_iscsid_are_reported(void **state)
{
	put_healthy_host(*state);
	put_session(*state, "default\n");
	put(*state, "proc/812/comm", "multipathd\n");
	put(*state, "proc/net/unix",
	    "Num\n0000: 00000002 00000000 00010000 0001 01 1 @ISCSIADM_ABSTRACT_NAMESPACE\n");
	put_link(*state, "etc/systemd/system/sysinit.target.wants/multipathd.service",
		 "/lib/systemd/system/multipathd.service");
	put_link(*state, "etc/systemd/system/sockets.target.wants/multipathd.socket",
		 "/lib/systemd/system/multipathd.socket");
	put_link(*state, "etc/systemd/system/multipathd.socket", "/dev/null");
	put(*state, "lib/udev/rules.d/60-multipath.rules", "# multipath\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NOT_MIGRATED WOULD_RUN_KERNEL GOOD_KERNEL
	      "problem: multipathd: running (pid 812); it would take over or remove pathd's "
	      "maps, so the kernel data plane refuses to start; maps that multipathd would "
	      "manage: data: " IMPORT ", "
	      "or set coexist-with-multipathd = yes\n"
	      "note: iscsid: can be started by socket activation; iscsid and pathd each "
	      "reconnect only their own sessions\n"
	      "warning: next boot: multipathd.service: enabled, which will prevent pathd from "
	      "starting with the kernel data plane: " IMPORT "\n"
	      "note: sessions that pathd does not reconnect: session1 to iqn.2026-01.org.example:t: " IMPORT
	      "\n" GOOD_UDEV
	      "note: 60-multipath.rules: these rules run `multipath -u` for every disk "
	      "uevent, which is slow and may start multipathd: if multipathd is not used, "
	      "run `ln -s /dev/null /etc/udev/rules.d/60-multipath.rules`\n" GOOD_QUEUES GOOD_HOST);
}

static void offload_session_needs_iscsid_unless_its_firmware_logs_in(void **state)
{
	put_healthy_host(*state);
	put_session(*state, "be2iscsi.00:00:5e:00:53:01.ipv4.0\n");
	put(*state, "sys/class/scsi_host/host3/proc_name", "be2iscsi\n");
	put(*state, SESSION "/iscsi_session/session1/creator", "813\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL GOOD_KERNEL
	      "ok: multipathd: not running\n"
	      "problem: iscsid: not running, so these iSER or offload sessions cannot reconnect: "
	      "session1: `systemctl unmask iscsid.service`, then `systemctl enable --now "
	      "iscsid.service`\n" GOOD_UDEV GOOD_QUEUES GOOD_HOST);
	put(*state, SESSION "/iscsi_session/session1/creator", "-1\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL GOOD_KERNEL
	      "ok: multipathd: not running\n"
	      "ok: iscsid: not running\n" GOOD_UDEV GOOD_QUEUES GOOD_HOST);
}

static void coexisting_multipathd_needs_blacklist(void **state)
{
	put_healthy_host(*state);
	put(*state, "proc/812/comm", "multipathd\n");
	put(*state, "etc/pathd/conf.d/beside.conf",
	    "[daemon]\ncoexist-with-multipathd = yes\n[claim]\ntransports = iscsi\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL GOOD_KERNEL
	      "warning: multipathd: multipathd may claim the same disks; add `protocol "
	      "\"scsi:iscsi\"` to the blacklist section of /etc/multipath.conf\n"
	      "ok: iscsid: not running\n" GOOD_UDEV GOOD_QUEUES GOOD_HOST);
	put(*state, "etc/multipath.conf", "blacklist {\n\tprotocol \"scsi:iscsi\"\n}\n");
	put(*state, "etc/pathd/conf.d/beside.conf",
	    "[daemon]\ncoexist-with-multipathd = yes\n[claim]\ntransports = iscsi\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL GOOD_KERNEL
	      "ok: multipathd: running alongside pathd (coexist-with-multipathd = yes); its "
	      "blacklist excludes pathd's disks\n"
	      "ok: iscsid: not running\n" GOOD_UDEV GOOD_QUEUES GOOD_HOST);
}

static void unsuitable_timeouts_and_queueing_are_reported(void **state)
{
	put_healthy_host(*state);
	put_session(*state, "pathd:80a1b2c30000:0:0001\n");
	put(*state, SESSION "/iscsi_session/session1/recovery_tmo", "5\n");
	put(*state, SESSION "/target3:0:0/3:0:0:1/block/sdb/device/timeout", "180\n");
	put(*state, SESSION "/iscsi_session/session1/creator", "812\n");
	put(*state, "proc/813/comm", "iscsid\n");
	put(*state, "dmsetup-table",
	    "x: 0 1 linear 8:0 0\ndata: 0 8192 multipath 1 queue_if_no_path 0 1 1 "
	    "round-robin 0 1 1 8:16 1\n");
	put(*state, "sys/module/dm_multipath/parameters/queue_if_no_path_timeout_secs", "3\n");
	put(*state, "proc/sys/kernel/hung_task_panic", "1\n");
	put(*state, "proc/sys/kernel/hung_task_timeout_secs", "4\n");
	put(*state, "etc/pathd/pathd.conf",
	    "[session]\ncommand-timeout = 30s\npath-timeout = 200ms\n"
	    "[map]\nno-path-timeout = 4s\n[nbd]\nmemory = 1GiB\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL
	      "note: configuration: the kernel data plane ignores these options: memory\n" GOOD_KERNEL
	      "ok: multipathd: not running\n"
	      "warning: iscsid: running; at its next start, iscsid will log in again on "
	      "these sessions, which it created but pathd now manages: session1: `systemctl "
	      "mask --now iscsid.socket iscsid.service`\n" GOOD_UDEV
	      "warning: map data: queue_if_no_path is set, but no daemon manages this map; "
	      "if all paths fail, I/O is queued indefinitely: start pathd, or run `dmsetup "
	      "message data 0 fail_if_no_path` to fail the queued I/O\n"
	      "warning: queue_if_no_path_timeout_secs: the kernel fails queued I/O after 3 "
	      "s, earlier than no-path in [map] of pathd.conf specifies: run `echo 0 "
	      ">/sys/module/dm_multipath/parameters/queue_if_no_path_timeout_secs`, or "
	      "write a larger value\n"
	      "problem: hung_task_panic: the kernel panics if a process is blocked for 4 s, "
	      "but I/O may be queued for longer when all paths fail (no-path in [map]): run `sysctl "
	      "kernel.hung_task_panic=0`, or set a shorter no-path-timeout\n"
	      "warning: no-path-timeout: 4s in [map]: a map may fail its I/O before pathd tries "
	      "to reconnect a failed session (path-timeout 200ms, reconnect-max 5s): "
	      "set no-path-timeout higher than the sum of path-timeout and reconnect-max\n"
	      "note: path-timeout: 200ms: TCP waits at least 200 ms before it retransmits, "
	      "so a single lost segment can fail the path: set path-timeout to 250ms or "
	      "more\n"
	      "warning: device/timeout: the SCSI command timeout of these disks differs "
	      "from command-timeout (30s): sdb 180 s: remove the udev rule that sets "
	      "it (`grep -r timeout /etc/udev/rules.d /lib/udev/rules.d`), or remove "
	      "command-timeout\n" GOOD_HOST);
}

static void wrong_permissions_and_udev_rules_are_reported(void **state)
{
	put_healthy_host(*state);
	put(*state, "usr/lib/udev/rules.d/59-pathd.rules", "# pathd 0.0.1\n");
	put(*state, "usr/lib/udev/rules.d/61-pathd-map.rules", "# pathd " PATHD_VERSION "\n");
	put(*state, "etc/udev/rules.d/61-pathd-map.rules", "");
	put(*state, "etc/udev/rules.d/60-kpartx.rules", "");
	put(*state, "etc/pathd/pathd.conf", "[daemon]\ncontrol-group = storage\n");
	set_mode(*state, "etc/pathd/pathd.conf", 0666);
	put(*state, "var/lib/pathd/pathd.db", "");
	put(*state, "var/lib/pathd/secret.key", "");
	set_mode(*state, "var/lib/pathd/pathd.db", 0600);
	set_mode(*state, "var/lib/pathd/secret.key", 0640);
	put(*state, "proc/self/mountinfo",
	    "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n23 22 254:2 / /var rw - ext4 /dev/dm-2 rw\n");
	put_link(*state, "sys/dev/block/254:2", "../../class/block/dm-2");
	put(*state, "sys/class/block/dm-2/dm/uuid", "mpath-36001405\n");
	check(*state, "/nowhere", STATUS_FAILED,
	      NO_DAEMON("/nowhere") WOULD_RUN_KERNEL GOOD_KERNEL NO_CONFLICTS
	      "ok: udev: running\n"
	      "problem: 61-pathd-map.rules: masked by an empty file, so LVM, md and blkid "
	      "may use the individual paths of a map: remove the empty file from "
	      "/etc/udev/rules.d, then run `udevadm control --reload`\n"
	      "warning: 59-pathd.rules: /usr/lib/udev/rules.d/59-pathd.rules has version "
	      "0.0.1, expected " PATHD_VERSION
	      ": install the rules file from this version of pathd\n"
	      "note: partitions: 60-kpartx.rules is not installed, so no devices are "
	      "created for partitions of maps: install the kpartx package if any map has "
	      "partitions\n" GOOD_QUEUES
	      "note: control-group: group storage does not exist, so it cannot give users access to "
	      "pathctl: `systemd-sysusers`\n"
	      "ok: /var/lib/pathd: the state directory exists\n"
	      "warning: /var/lib/pathd: the state directory is on a multipath device; if "
	      "all its paths fail, pathd cannot write the state that it needs to restore "
	      "them: set state-dir to a directory on a local disk\n"
	      "problem: /etc/pathd/pathd.conf: writable by group or others (mode 0666): "
	      "`chmod go-w /etc/pathd/pathd.conf`\n"
	      "problem: /var/lib/pathd/secret.key: accessible by group or others (mode "
	      "0640): `chmod go= /var/lib/pathd/secret.key`\n");
}

/* Returns the line of the report that starts with @prefix, or "". */
static const char *finding(const char *root, const char *prefix)
{
	const char *const words[] = { "pathctl", "doctor",   "--all",   "--root",
				      root,      "--socket", "/nowhere" };
	cleanup(fclosep) FILE *file = tmpfile();
	static char line[1024];

	pathctl_main((int)ARRAY_SIZE(words), words, file, file);
	rewind(file);
	while (fgets(line, sizeof(line), file))
		if (strncmp(line, prefix, strlen(prefix)) == 0)
			return line;
	return "";
}

/* Creates a block device in the sysfs directory @parent. @uuid is NULL unless it is a dm device. */
static void put_block(const char *root, const char *parent, const char *name, const char *uuid,
		      const char *alias, const char *slave)
{
	char path[256], target[256];

	snprintf(path, sizeof(path), "%s/%s/", parent, name);
	put(root, path, "");
	snprintf(path, sizeof(path), "sys/class/block/%s", name);
	snprintf(target, sizeof(target), "../../../%s/%s", parent, name);
	put_link(root, path, target);
	snprintf(path, sizeof(path), "dev/%s", name);
	put(root, path, "");
	if (!uuid)
		return;
	snprintf(path, sizeof(path), "%s/%s/dm/uuid", parent, name);
	put(root, path, uuid);
	snprintf(path, sizeof(path), "%s/%s/dm/name", parent, name);
	put(root, path, alias);
	snprintf(path, sizeof(path), "%s/%s/slaves/%s", parent, name, slave);
	put(root, path, "");
	snprintf(path, sizeof(path), "dev/mapper/%s", alias);
	snprintf(target, sizeof(target), "../%s", name);
	put_link(root, path, target);
	snprintf(path, sizeof(path), "sys/class/block/%s/holders/%s", slave, name);
	snprintf(target, sizeof(target), "%s/%s/%s", root, parent, name);
	put_link(root, path, target);
}

/* sda is local, sdb is a path of an iSCSI map, sdd a plain iSCSI disk and sde a Fibre Channel path. */
static void put_block_devices(const char *root)
{
	static const char virtual[] = "sys/devices/virtual/block";

	put_session(root, "pathd:80a1b2c30000:0:0001\n");
	put_block(root, "sys/devices/ata/block", "sda", NULL, NULL, NULL);
	put_block(root, SESSION "/target3:0:0/3:0:0:1/block", "sdb", NULL, NULL, NULL);
	put_block(root, SESSION "/target3:0:0/3:0:0:2/block", "sdd", NULL, NULL, NULL);
	put_block(root, SESSION "/target3:0:0/3:0:0:2/block/sdd", "sdd1", NULL, NULL, NULL);
	put_block(root, "sys/devices/fc/block", "sde", NULL, NULL, NULL);
	put_block(root, virtual, "dm-3", "mpath-36001405", "data", "sdb");
	put_block(root, virtual, "dm-4", "part1-mpath-36001405", "data-part1", "dm-3");
	put_block(root, virtual, "dm-5", "LVM-a", "vg-lv", "dm-4");
	put_block(root, virtual, "dm-6", "LVM-b", "local-lv", "sda");
	put_block(root, virtual, "dm-7", "mpath-36005076", "fc", "sde");
	put_link(root, "dev/disk/by-uuid/11-aa", "../../dm-5");
	put_link(root, "dev/disk/by-uuid/22-bb", "../../sdd1");
	put_link(root, "dev/disk/by-label/logs", "../../dm-4");
	put_link(root, "dev/disk/by-path/ip-lun-1", "../../sdb");
}

/* Returns the line that the report recommends instead of @line, or "". */
static const char *corrected(const char *root, const char *line)
{
	static char out[256];
	const char *hint;

	snprintf(out, sizeof(out), "# a comment\n%s\n", line);
	put(root, "etc/fstab", out);
	hint = strchr(finding(root, "problem: /etc/fstab:2: "), '`');
	*out = '\0';
	if (hint)
		sscanf(hint, "`%255[^`]", out);
	return out;
}

static void fstab_lines_that_break_the_boot_are_corrected(void **state)
{
	static const char *const rows[][2] = {
		{ "/dev/mapper/data /a ext4 noatime 0 2",
		  "/dev/mapper/data /a ext4 noatime,_netdev 0 2" },
		{ "UUID=11-aa /a\\040b xfs", "UUID=11-aa /a\\040b xfs defaults,_netdev" },
		{ "LABEL=\"logs\" /a xfs ro", "LABEL=\"logs\" /a xfs ro,_netdev" },
		{ "/dev/mapper/vg-lv none swap sw", "/dev/mapper/vg-lv none swap sw,nofail" },
		{ "/dev/dm-5 /a xfs _netdev", "/dev/mapper/vg-lv /a xfs _netdev" },
		{ "/dev/sdb /a xfs ro", "/dev/mapper/data /a xfs ro,_netdev" },
		{ "/dev/sdb1 /a xfs nofail", "/dev/mapper/data-part1 /a xfs nofail" },
		{ "/dev/disk/by-path/ip-lun-1 /a xfs _netdev", "/dev/mapper/data /a xfs _netdev" },
		{ "/dev/sdd1 /a xfs _netdev", "UUID=22-bb /a xfs _netdev" },
		{ "/dev/sde /a xfs ro", "/dev/mapper/fc /a xfs ro" },
		{ "/dev/mapper/fc /a xfs ro", "" },
		{ "UUID=11-aa /a xfs ro,_netdev", "" },
		{ "UUID=11-aa /a xfs noauto", "" },
		{ "UUID=11-aa /a xfs nofail", "" },
		{ "UUID=11-aa /a gfs2 defaults", "" },
		{ "UUID=absent /a xfs defaults", "" },
		{ "#/dev/sdb /a xfs defaults", "" },
		{ "/dev/sda /a xfs defaults", "" },
		{ "/dev/dm-6 /a xfs defaults", "" },
		{ "server:/dev/sdb /a nfs defaults", "" },
	};

	put_block_devices(*state);
	put(*state, "proc/self/mountinfo", "22 1 254:6 / / rw - xfs /dev/mapper/local-lv rw\n");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		assert_string_equal(corrected(*state, rows[i][0]), rows[i][1]);
}

static void missing_map_in_fstab_is_reported(void **state)
{
	put_block_devices(*state);
	put(*state, "etc/fstab",
	    "/dev/mapper/old /a xfs _netdev\n/dev/mapper/old /b xfs nofail\n"
	    "/dev/mapper/data /c xfs _netdev\n");
	assert_non_null(strstr(finding(*state, "warning: /etc/fstab:1: "), "/dev/mapper/old"));
	assert_string_equal(finding(*state, "warning: /etc/fstab:2: "), "");
	assert_string_equal(finding(*state, "warning: /etc/fstab:3: "), "");
}

static void luns_of_the_boot_target_need_no_netdev(void **state)
{
	put_block_devices(*state);
	put(*state, "proc/self/mountinfo", "22 1 254:5 / / rw - xfs /dev/mapper/vg-lv rw\n");
	assert_string_equal(corrected(*state, "UUID=11-aa / xfs defaults 0 1"), "");
	assert_string_equal(corrected(*state, "UUID=22-bb /home xfs defaults 0 2"), "");
	assert_string_equal(corrected(*state, "/dev/dm-5 / xfs ro"), "/dev/mapper/vg-lv / xfs ro");
}

static void invalid_option_is_a_problem(void **state)
{
	put(*state, "etc/pathd/pathd.conf", "[map]\nno_path = queue\n");
	assert_non_null(strstr(finding(*state, "problem: configuration: no_path"), "pathd.conf:2"));
	put(*state, "etc/pathd/pathd.conf", "[map]\n\tno-path = queue\n");
	assert_string_equal(finding(*state, "problem: configuration"), "");
	put(*state, "etc/pathd/conf.d/a.conf", "[map]\nno-path = sometimes\n");
	assert_non_null(strstr(finding(*state, "problem: configuration"), "conf.d/a.conf:2"));
}

static void unreadable_configuration_is_only_a_warning(void **state)
{
	const bool is_root = geteuid() == 0;
	const char *line;

	put(*state, "etc/pathd/pathd.conf", "");
	set_mode(*state, "etc/pathd/pathd.conf", 0);
	if (is_root && seteuid(65534) < 0)
		skip();
	line = finding(*state, "warning: configuration");
	assert_true(!is_root || seteuid(0) == 0);
	assert_non_null(strstr(line, "run pathctl as root"));
}

#define SHORT_QUEUE "[map]\nno-path-timeout = 1min\n"

static void no_path_of_every_section_is_checked(void **state)
{
	static const char panic[] = "problem: hung_task_panic";
	static const char too_short[] = "warning: no-path-timeout";

	put(*state, "proc/sys/kernel/hung_task_panic", "1\n");
	put(*state, "etc/pathd/pathd.conf", SHORT_QUEUE);
	assert_string_equal(finding(*state, panic), "");
	put(*state, "etc/pathd/pathd.conf",
	    SHORT_QUEUE "[device \"NETAPP/LUN*\"]\nno-path = queue\n");
	assert_non_null(strstr(finding(*state, panic), "[device \"NETAPP/LUN*\"]"));
	put(*state, "etc/pathd/pathd.conf", SHORT_QUEUE "[map 36001405]\nno-path = queue\n");
	assert_non_null(strstr(finding(*state, panic), "[map 36001405]"));
	put(*state, "etc/pathd/pathd.conf", SHORT_QUEUE "[device \"A/B\"]\nno-path = fail\n");
	assert_string_equal(finding(*state, too_short), "");
	put(*state, "etc/pathd/pathd.conf", SHORT_QUEUE "[device \"A/B\"]\nno-path-timeout = 2s\n");
	assert_non_null(strstr(finding(*state, too_short), "[device \"A/B\"]"));
}

static void state_directory_on_a_volume_on_a_map_is_reported(void **state)
{
	put(*state, "proc/self/mountinfo", "22 1 254:3 / / rw - ext4 /dev/mapper/vg-root rw\n");
	put_link(*state, "sys/dev/block/254:3", "../../class/block/dm-3");
	put(*state, "sys/class/block/dm-3/dm/uuid", "LVM-abc\n");
	put(*state, "sys/class/block/dm-2/dm/uuid", "mpath-36001405\n");
	assert_string_equal(finding(*state, "warning: /var/lib/pathd"), "");
	put(*state, "sys/class/block/dm-3/slaves/dm-2", "");
	assert_string_not_equal(finding(*state, "warning: /var/lib/pathd"), "");
}

static void long_list_is_truncated_with_ellipsis(void **state)
{
	char list[16] = "";

	list_add(list, sizeof(list), "one");
	list_add(list, sizeof(list), "two");
	assert_string_equal(list, "one, two");
	list_add(list, sizeof(list), "three");
	assert_string_equal(list, "one, two, …");
	list_add(list, sizeof(list), "four");
	assert_string_equal(list, "one, two, …");
}

/* ---- pings ---- */

#define PING_COUNT 3
#define REMOTE_SESSION(address) "{\"address\":\"" address "\",\"interface\":\"eth9\"}"

/* Replies to the pings only when all have arrived, in reverse order. The second finds a mismatch. */
static void *serve_pings(void *owner)
{
	const struct daemon *daemon = owner;
	int fds[PING_COUNT];

	for (size_t i = 0; i < PING_COUNT; i++)
		fds[i] = accept(daemon->listener, NULL, NULL);
	for (size_t i = PING_COUNT; i-- > 0;) {
		const char *reply = i == 1 ? "{\"parameters\":{\"lost_segment_bytes\":8948}}"
					   : "{\"error\":\"org.pathd.TimedOut\"}";
		char byte = 1;

		while (byte != '\0' && recv(fds[i], &byte, 1, 0) == 1)
			;
		send(fds[i], reply, strlen(reply) + 1, MSG_NOSIGNAL);
		close(fds[i]);
	}
	return NULL;
}

static void portals_are_pinged_concurrently(void **state)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct context context = { .socket_path = address.sun_path, .timeout_s = 20 };
	struct doctor doctor = {
		.context = &context,
		.root = "",
		.findings = json_object_new_array(),
		.sessions = json_tokener_parse(
			"{\"sessions\":[" REMOTE_SESSION("192.0.2.1:3260") "," REMOTE_SESSION(
				"192.0.2.2:3260") "," REMOTE_SESSION("192.0.2.3:3260") "]}"),
	};
	struct daemon daemon = { .listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0) };

	snprintf(address.sun_path, sizeof(address.sun_path), "%s/pathd.sock", (char *)*state);
	assert_int_equal(bind(daemon.listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(daemon.listener, PING_COUNT), 0);
	assert_int_equal(pthread_create(&daemon.thread, NULL, serve_pings, &daemon), 0);
	for (const struct check *each = network_checks; each->run; each++)
		each->run(&doctor);
	daemon_stop(&daemon);
	assert_int_equal(json_object_array_length(doctor.findings), 1);
	assert_string_equal(text_of(json_object_array_get_idx(doctor.findings, 0), "what"),
			    "192.0.2.2:3260");
	json_object_put(doctor.findings);
	json_object_put(doctor.sessions);
}

static void connection_is_not_reused_after_a_timeout(void **state)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	cleanup(closep) int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct context context = { .socket_path = address.sun_path };
	cleanup(fclosep) FILE *errors = tmpfile();
	struct json_object *reply;

	context.errors = errors;
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/pathd.sock", (char *)*state);
	assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	assert_int_equal(listen(listener, 2), 0);
	assert_int_equal(call_method(&context, "GetStatus", NULL, &reply), STATUS_FAILED);
	assert_int_equal(context.error, ETIMEDOUT);
	assert_null(context.client);
}

#define ROOT_TEST(function) cmocka_unit_test_setup_teardown(function, make_root, remove_root)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROOT_TEST(healthy_host_reports_only_missing_daemon),
		ROOT_TEST(healthy_daemon_passes_all_checks),
		ROOT_TEST(long_recovery_timeout_set_by_pathd_causes_no_warning),
		ROOT_TEST(cluster_disk_without_aptpl_is_reported),
		ROOT_TEST(single_portal_is_reported),
		ROOT_TEST(maps_that_depend_on_one_interface_are_reported),
		ROOT_TEST(shared_subnet_reports_arp_ignore_and_rp_filter),
		ROOT_TEST(missing_capabilities_and_low_limits_are_reported),
		ROOT_TEST(kernel_without_scsi_selects_engine_plane),
		ROOT_TEST(forced_kernel_plane_reports_missing_modules),
		ROOT_TEST(multipathd_and_iscsid_are_reported),
		ROOT_TEST(offload_session_needs_iscsid_unless_its_firmware_logs_in),
		ROOT_TEST(coexisting_multipathd_needs_blacklist),
		ROOT_TEST(unsuitable_timeouts_and_queueing_are_reported),
		ROOT_TEST(wrong_permissions_and_udev_rules_are_reported),
		ROOT_TEST(unreadable_configuration_is_only_a_warning),
		ROOT_TEST(no_path_of_every_section_is_checked),
		ROOT_TEST(portals_are_pinged_concurrently),
		ROOT_TEST(connection_is_not_reused_after_a_timeout),
		ROOT_TEST(fstab_lines_that_break_the_boot_are_corrected),
		ROOT_TEST(missing_map_in_fstab_is_reported),
		ROOT_TEST(luns_of_the_boot_target_need_no_netdev),
		ROOT_TEST(invalid_option_is_a_problem),
		ROOT_TEST(state_directory_on_a_volume_on_a_map_is_reported),
		cmocka_unit_test(long_list_is_truncated_with_ellipsis),
	};

	return cmocka_run_group_tests_name("doctor", tests, NULL, NULL);
}
