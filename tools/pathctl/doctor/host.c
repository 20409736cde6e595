/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks of the host: the daemon's resource limits, capabilities and directories, the group that
 * may use pathctl, and the clock.
 */
#include <grp.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"

#include "pathctl/cli/context.h"
#include "doctor.h"
#include "host/system-maps.h"
#include "lib/json.h"

#define DESCRIPTORS_MIN 16384 /* two per session, plus the clients */
#define STATE_FREE_BYTES_MIN (16 * 1024 * 1024)
#define CLOCK_SLACK_S 86400

/*
 * Reads the first line that starts with @prefix from the daemon's /proc/PID/@name, if there is one.
 */
static bool read_proc_line(const struct doctor *doctor, const char *name, const char *prefix,
			   char *out, size_t size)
{
	char path[64];
	FILE *file;
	bool matched = false;

	if (!doctor->status)
		return false;
	snprintf(path, sizeof(path), "/proc/%lld/%s", (long long)number_of(doctor->status, "pid"),
		 name);
	file = machine_open(doctor, path);
	while (file && !matched && fgets(out, (int)size, file))
		matched = strncmp(out, prefix, strlen(prefix)) == 0;
	if (file)
		fclose(file);
	return matched;
}

static void check_limits(struct doctor *doctor)
{
	static const char prefix[] = "Max open files";
	char line[200];
	char hard[32];
	char oom[200];

	/*
	 * The columns are name, soft limit, hard limit and unit. The daemon raises the soft limit
	 * itself.
	 */
	if (read_proc_line(doctor, "limits", prefix, line, sizeof(line)) &&
	    sscanf(line + strlen(prefix), "%*s %31s", hard) == 1) {
		if (strcmp(hard, "unlimited") != 0 && atoll(hard) < DESCRIPTORS_MIN)
			add_finding(doctor, LEVEL_WARNING, "open files",
				    "set LimitNOFILE=65536 in pathd.service",
				    "the daemon's limit is %s, which is too low for 8192 sessions",
				    hard);
		else
			add_finding(doctor, LEVEL_OK, "open files", NULL,
				    "the daemon's limit is %s", hard);
	}
	if (read_proc_line(doctor, "oom_score_adj", "", oom, sizeof(oom)) && atoi(oom) > -1000)
		add_finding(doctor, LEVEL_NOTE, "memory",
			    "set OOMScoreAdjust=-1000 in pathd.service",
			    "the OOM killer may kill the daemon (oom_score_adj %d)", atoi(oom));
}

static void check_capabilities(struct doctor *doctor)
{
	static const struct {
		unsigned int number;
		const char *name;
		const char *use;
	} needed[] = {
		{ CAP_SYS_ADMIN, "CAP_SYS_ADMIN", "sessions and device-mapper" },
		{ CAP_SYS_RAWIO, "CAP_SYS_RAWIO", "SCSI commands to disks" },
		{ CAP_NET_ADMIN, "CAP_NET_ADMIN", "large netlink receive buffers" },
	};
	char line[200];
	unsigned long long set;

	if (!doctor->kernel_plane ||
	    !read_proc_line(doctor, "status", "CapEff:", line, sizeof(line)) ||
	    sscanf(line, "CapEff: %llx", &set) != 1)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!(set >> needed[i].number & 1))
			add_finding(
				doctor, LEVEL_PROBLEM, needed[i].name,
				"run pathd as root, and add the capability to CapabilityBoundingSet=",
				"the daemon lacks this capability, which it needs for %s",
				needed[i].use);
}

static void check_group(struct doctor *doctor)
{
	const char *name = doctor->config->daemon.control_group;
	char prefix[sizeof(doctor->config->daemon.control_group) + 1];
	char line[256];
	bool matched = false;
	FILE *file;

	if (*name == '\0')
		return;
	snprintf(prefix, sizeof(prefix), "%s:", name);
	file = machine_open(doctor, "/etc/group");
	while (file && !matched && fgets(line, sizeof(line), file))
		matched = strncmp(line, prefix, strlen(prefix)) == 0;
	if (file)
		fclose(file);
	if (matched || (is_live_host(doctor) && getgrnam(name)))
		add_finding(doctor, LEVEL_OK, "control-group", NULL, "group %s exists", name);
	else
		add_finding(doctor, LEVEL_NOTE, "control-group", "`systemd-sysusers`",
			    "group %s does not exist, so it cannot give users access to pathctl",
			    name);
}

/* Write access to this file or directory gives control over what runs as root. */
static void check_write_permission(struct doctor *doctor, const char *path)
{
	char full[PATH_MAX];
	struct stat file;
	char remedy[PATH_MAX + 32];

	if (!machine_path(doctor, full, sizeof(full), "%s", path) || stat(full, &file) < 0 ||
	    (file.st_mode & (S_IWGRP | S_IWOTH)) == 0)
		return;
	snprintf(remedy, sizeof(remedy), "`chmod go-w %s`", path);
	add_finding(doctor, LEVEL_PROBLEM, path, remedy, "writable by group or others (mode %04o)",
		    file.st_mode & 07777);
}

/* The state files hold keys and encrypted secrets, so only root may read them. */
static void check_read_permission(struct doctor *doctor, const char *path)
{
	char full[PATH_MAX];
	struct stat file;
	char remedy[PATH_MAX + 32];

	if (!machine_path(doctor, full, sizeof(full), "%s", path) || stat(full, &file) < 0 ||
	    (file.st_mode & (S_IRWXG | S_IRWXO)) == 0)
		return;
	snprintf(remedy, sizeof(remedy), "`chmod go= %s`", path);
	add_finding(doctor, LEVEL_PROBLEM, path, remedy,
		    "accessible by group or others (mode %04o)", file.st_mode & 07777);
}

static void check_permissions(struct doctor *doctor)
{
	const char *root = doctor->root;

	check_write_permission(doctor, CONFIG_DEFAULT_DIR);
	check_write_permission(doctor, CONFIG_DEFAULT_FILE);
	check_write_permission(doctor, CONFIG_DEFAULT_DIR "/conf.d");
	files_each(file, files_find("%s" CONFIG_DEFAULT_DIR "/conf.d/*.conf", root))
		check_write_permission(doctor, file + strlen(root));
	check_write_permission(doctor, doctor->config->daemon.run_dir);
	check_write_permission(doctor, doctor->config->daemon.state_dir);
	files_each(file, files_find("%s%s/*", root, doctor->config->daemon.state_dir))
		check_read_permission(doctor, file + strlen(root));
}

/* The daemon would deadlock if it had to write to one of its maps in order to recover that map. */
static void check_state_device(struct doctor *doctor)
{
	const char *dir = doctor->config->daemon.state_dir;
	struct system_maps maps = { 0 };

	system_maps_add(doctor->root, dir, &maps);
	if (maps.count > 0)
		add_finding(
			doctor, LEVEL_WARNING, dir, "set state-dir to a directory on a local disk",
			"the state directory is on a multipath device; if all its paths fail, pathd "
			"cannot write the state that it needs to restore them");
}

static void check_directories(struct doctor *doctor)
{
	const char *state = doctor->config->daemon.state_dir;
	const char *run_dir = doctor->config->daemon.run_dir;
	char full[PATH_MAX];
	struct statvfs space;

	if (machine_has(doctor, "%s", state))
		add_finding(doctor, LEVEL_OK, state, NULL, "the state directory exists");
	else
		add_finding(doctor, LEVEL_NOTE, state, NULL,
			    "the state directory will be created when the daemon starts");
	if (doctor->status && !machine_has(doctor, "%s", run_dir))
		add_finding(doctor, LEVEL_PROBLEM, run_dir, "restart pathd",
			    "the runtime directory, which holds the daemon's sockets, is missing");
	if (is_live_host(doctor) && machine_path(doctor, full, sizeof(full), "%s", state) &&
	    statvfs(full, &space) == 0 &&
	    (uint64_t)space.f_bavail * space.f_frsize < STATE_FREE_BYTES_MIN)
		add_finding(
			doctor, LEVEL_PROBLEM, state, "free up space on that file system",
			"the file system is almost full, so pathd may be unable to store changes");
}

/* A state database dated in the future means that the clock was set back or was wrong earlier. */
static void check_clock(struct doctor *doctor)
{
	const time_t now = (time_t)(doctor->context->screen.now_us / 1000000);
	char full[PATH_MAX];
	struct stat file;

	if (machine_path(doctor, full, sizeof(full), "%s/pathd.db",
			 doctor->config->daemon.state_dir) &&
	    stat(full, &file) == 0 && file.st_mtime > now + CLOCK_SLACK_S)
		add_finding(doctor, LEVEL_NOTE, "clock", "set the clock (`timedatectl`)",
			    "the modification time of the state database is in the future, so "
			    "timestamps in events and logs may be wrong");
}

const struct check host_checks[] = {
	{ check_limits },       { check_capabilities }, { check_group }, { check_directories },
	{ check_state_device }, { check_permissions },  { check_clock }, { 0 },
};
