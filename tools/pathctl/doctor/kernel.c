/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks of the kernel's features, and of the data plane that results from them. */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "doctor.h"
#include "lib/json.h"

static struct file_text kernel_release(const struct doctor *doctor)
{
	return file_line("%s/proc/sys/kernel/osrelease", doctor->root);
}

#ifndef NETLINK_ISCSI
#define NETLINK_ISCSI 8
#endif

/* The first device-mapper version that reports events through poll() and with event numbers. */
#define DM_MAJOR_MIN 4
#define DM_MINOR_MIN 37

struct feature {
	const char *what;
	const char *sysfs_path; /* exists while the feature is loaded */
	const char *module;     /* module name, with underscores */
	bool needed;            /* the kernel data plane cannot run without it */
	const char *use;        /* what does not work without it */
};

static const struct feature features[] = {
	{ "NETLINK_ISCSI", "/sys/class/iscsi_transport", "scsi_transport_iscsi", true,
	  "the kernel cannot run iSCSI sessions" },
	{ "iscsi_tcp", "/sys/class/iscsi_transport/tcp", "iscsi_tcp", true,
	  "the kernel cannot run iSCSI sessions" },
	{ "SCSI disks", "/sys/bus/scsi/drivers/sd", "sd_mod", true,
	  "LUNs do not appear as block devices" },
	{ "sg", "/sys/class/scsi_generic", "sg", true,
	  "pathd cannot send INQUIRY to identify disks" },
	{ "device-mapper", "/sys/class/misc/device-mapper", "dm_mod", true,
	  "multipath devices cannot be created" },
	{ "dm-multipath", "/sys/module/dm_multipath", "dm_multipath", true,
	  "multipath devices cannot be created" },
	{ "dm-round-robin", "/sys/module/dm_round_robin", "dm_round_robin", true,
	  "the policies round-robin and round-robin-subset do not work" },
	{ "dm-queue-length", "/sys/module/dm_queue_length", "dm_queue_length", true,
	  "the policies least-queue-depth (the default), failover and weighted-paths do not work" },
	{ "dm-service-time", "/sys/module/dm_service_time", "dm_service_time", false,
	  "the policy least-blocks does not work" },
};

/* Whether @module is in a file with lines such as "kernel/drivers/md/dm-multipath.ko.xz: …". */
static bool list_has(const struct doctor *doctor, const char *list, const char *module)
{
	FILE *file = machine_open(doctor, list);
	const size_t length = strlen(module);
	char line[1024];
	bool matched = false;

	while (file && !matched && fgets(line, sizeof(line), file)) {
		char *name;

		line[strcspn(line, ":\n")] = '\0';
		name = strrchr(line, '/');
		name = name ? name + 1 : line;
		for (char *c = name; *c; c++)
			if (*c == '-')
				*c = '_';
		matched = strncmp(name, module, length) == 0 &&
			  strncmp(name + length, ".ko", 3) == 0;
	}
	if (file)
		fclose(file);
	return matched;
}

static bool can_be_loaded(const struct doctor *doctor, const char *module)
{
	char release[128];
	char path[200];

	if (FILE_TEXT_COPY(release, kernel_release(doctor)) == 0)
		return false;
	snprintf(path, sizeof(path), "/lib/modules/%s/modules.dep", release);
	if (list_has(doctor, path, module))
		return true;
	snprintf(path, sizeof(path), "/lib/modules/%s/modules.builtin", release);
	return list_has(doctor, path, module);
}

/* Returns the first missing feature that the kernel data plane requires, or NULL. */
static const char *missing_feature(const struct doctor *doctor)
{
	for (size_t i = 0; i < ARRAY_SIZE(features); i++)
		if (features[i].needed && !machine_has(doctor, "%s", features[i].sysfs_path) &&
		    !can_be_loaded(doctor, features[i].module))
			return features[i].what;
	return NULL;
}

static const char *plane_name(const struct doctor *doctor)
{
	return doctor->kernel_plane ? "kernel" : "engine";
}

static void check_data_plane(struct doctor *doctor)
{
	const enum config_plane configured = doctor->config->daemon.plane;
	const char *missing = missing_feature(doctor);
	const char *reason = text_of(doctor->status, "plane_reason");

	if (doctor->status) {
		doctor->kernel_plane = strcmp(text_of(doctor->status, "plane"), "kernel") == 0;
		add_finding(doctor, LEVEL_OK, "plane", NULL, "the %s data plane is in use%s%s",
			    text_of(doctor->status, "plane"), *reason ? ": " : "", reason);
		return;
	}
	doctor->kernel_plane = configured == CONFIG_PLANE_KERNEL ||
			       (configured == CONFIG_PLANE_AUTO && !missing);
	if (configured == CONFIG_PLANE_KERNEL && missing)
		add_finding(doctor, LEVEL_PROBLEM, "plane",
			    "set plane = auto to fall back to the engine data plane, which exports "
			    "maps over NBD",
			    "plane = kernel, but this kernel has no %s", missing);
	else if (configured == CONFIG_PLANE_AUTO && missing)
		add_finding(doctor, LEVEL_OK, "plane", NULL,
			    "plane = auto: pathd will use the engine data plane (NBD exports "
			    "instead of block devices), because this kernel has no %s",
			    missing);
	else
		add_finding(doctor, LEVEL_OK, "plane", NULL,
			    "plane = %s: pathd will use the %s data plane",
			    configured == CONFIG_PLANE_AUTO ? "auto" : plane_name(doctor),
			    plane_name(doctor));
}

/* A running daemon may have been started with another configuration file. */
static void check_ignored_options(struct doctor *doctor)
{
	char configured[200];
	const char *options = doctor->status ? text_of(doctor->status, "ignored_options")
					     : configured;

	config_ignored_options(doctor->config, plane_name(doctor), configured, sizeof(configured));
	if (*options)
		add_finding(doctor, LEVEL_NOTE, "configuration", NULL,
			    "the %s data plane ignores these options: %s", plane_name(doctor),
			    options);
}

static void check_features(struct doctor *doctor)
{
	char release[128] = "";
	char modprobe[80];

	FILE_TEXT_COPY(release, kernel_release(doctor));
	add_finding(doctor, LEVEL_OK, "kernel", NULL, "Linux %s", release);
	for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
		const struct feature *feature = &features[i];
		const enum level level = !doctor->kernel_plane ? LEVEL_NOTE
					 : feature->needed     ? LEVEL_PROBLEM
							       : LEVEL_WARNING;

		snprintf(modprobe, sizeof(modprobe), "run `modprobe %s`, or use another kernel",
			 feature->module);
		if (machine_has(doctor, "%s", feature->sysfs_path))
			add_finding(doctor, LEVEL_OK, feature->what, NULL,
				    "available in the kernel");
		else if (can_be_loaded(doctor, feature->module))
			add_finding(doctor, LEVEL_OK, feature->what, NULL,
				    "module %s will be loaded on demand", feature->module);
		else
			add_finding(doctor, level, feature->what, modprobe,
				    "not available in this kernel: %s", feature->use);
	}
}

/* The iSCSI transport listens on netlink only in the initial network namespace. */
static void check_netlink(struct doctor *doctor)
{
	struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
	/* This message is too short to be a command, so the kernel discards it if it listens. */
	struct nlmsghdr nothing = { .nlmsg_len = sizeof(nothing) };
	cleanup(closep) int fd = -1;

	/* Opening the socket would load the transport's module if it is not loaded yet. */
	if (!is_live_host(doctor) || !machine_has(doctor, "/sys/class/iscsi_transport"))
		return;
	fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ISCSI);
	if (fd >= 0 &&
	    sendto(fd, &nothing, sizeof(nothing), 0, (struct sockaddr *)&kernel, sizeof(kernel)) <
		    0 &&
	    errno == ECONNREFUSED)
		add_finding(
			doctor, doctor->kernel_plane ? LEVEL_PROBLEM : LEVEL_NOTE, "NETLINK_ISCSI",
			"run pathd in the initial network namespace (in a container, use host "
			"networking), or set plane = engine",
			"the kernel's iSCSI transport is not reachable from this network namespace");
}

static void check_device_mapper(struct doctor *doctor)
{
	struct dm_ioctl request = { .version = { DM_VERSION_MAJOR, 0, 0 },
				    .data_size = sizeof(request) };
	cleanup(closep) int fd = -1;

	if (!is_live_host(doctor) || !machine_has(doctor, "/dev/mapper/control"))
		return;
	fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	if (fd < 0 && errno == ENODEV) /* node without a driver; check_features() reports this */
		return;
	if (fd < 0 || ioctl(fd, DM_VERSION, &request) < 0)
		add_finding(doctor, LEVEL_NOTE, "device-mapper", "run `pathctl doctor` as root",
			    "cannot query its version: %s", strerror(errno));
	else if (request.version[0] < DM_MAJOR_MIN ||
		 (request.version[0] == DM_MAJOR_MIN && request.version[1] < DM_MINOR_MIN))
		add_finding(doctor, doctor->kernel_plane ? LEVEL_PROBLEM : LEVEL_NOTE,
			    "device-mapper", "use Linux 4.14 or newer, or set plane = engine",
			    "version %u.%u.%u does not support event polling", request.version[0],
			    request.version[1], request.version[2]);
	else
		add_finding(doctor, LEVEL_OK, "device-mapper", NULL, "version %u.%u.%u",
			    request.version[0], request.version[1], request.version[2]);
}

/* A uevent identifies the failed path only if the kernel was built with CONFIG_DM_UEVENT. */
static void check_uevents(struct doctor *doctor)
{
	char release[128] = "";
	char path[200];
	char line[256];
	FILE *file;

	FILE_TEXT_COPY(release, kernel_release(doctor));
	snprintf(path, sizeof(path), "/boot/config-%s", release);
	file = machine_open(doctor, path);
	while (file && fgets(line, sizeof(line), file))
		if (strcmp(line, "# CONFIG_DM_UEVENT is not set\n") == 0)
			add_finding(
				doctor, LEVEL_NOTE, "device-mapper", NULL,
				"the kernel was built without CONFIG_DM_UEVENT, so pathd reads the "
				"map's status to find out which path failed");
	if (file)
		fclose(file);
}

const struct check kernel_checks[] = {
	{ check_data_plane },
	{ check_ignored_options },
	{ check_features },
	{ check_netlink },
	{ check_device_mapper },
	{ check_uevents },
	{ 0 },
};
