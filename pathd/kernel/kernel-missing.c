/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks whether this host can run the kernel data plane.
 *
 * Opening a NETLINK_ISCSI socket loads the transport module, or fails with EPROTONOSUPPORT on a
 * kernel without SCSI support. Outside the initial network namespace the socket opens, but the
 * kernel does not listen on it. Errors from loading modules are ignored: only whether the feature
 * works afterwards matters.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "pathd/plane.h"
#include "pathd/policy.h"

#include "module.h"

#ifndef NETLINK_ISCSI
#define NETLINK_ISCSI 8
#endif
#define TARGETS_BYTES 16384

static const char *transport_missing(void)
{
	cleanup(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ISCSI);
	struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
	/* Too short to be a command, so the transport discards it if it is listening. */
	struct nlmsghdr nothing = { .nlmsg_len = sizeof(nothing) };

	if (fd < 0 && errno == EPROTONOSUPPORT)
		return "the kernel has no iSCSI transport (module scsi_transport_iscsi)";
	if (fd < 0)
		return "iSCSI netlink sockets are not permitted";
	if (sendto(fd, &nothing, sizeof(nothing), 0, (struct sockaddr *)&kernel, sizeof(kernel)) <
	    0) {
		if (errno == ECONNREFUSED)
			return "the kernel's iSCSI transport is available only in the initial "
			       "network namespace";
		return "the kernel's iSCSI transport rejects commands (CAP_SYS_ADMIN is required)";
	}
	module_load("iscsi_tcp", NULL);
	if (access("/sys/class/iscsi_transport/tcp", F_OK) < 0)
		return "the kernel has no iSCSI over TCP (module iscsi_tcp)";
	return NULL;
}

static bool has_target(const struct dm_ioctl *list, const char *name)
{
	const char *at = (const char *)list + list->data_start;
	const char *end = (const char *)list + list->data_size;

	while (at + sizeof(struct dm_target_versions) < end) {
		const struct dm_target_versions *target = (const void *)at;

		if (strncmp(target->name, name, (size_t)(end - target->name)) == 0)
			return true;
		if (target->next == 0)
			break;
		at += target->next;
	}
	return false;
}

static void load_selector(const char *selector)
{
	char name[64];

	snprintf(name, sizeof(name), "dm-%.*s", (int)strcspn(selector, " "), selector);
	module_load(name, NULL);
}

/*
 * Loads the path selectors that a table may use. The kernel would otherwise run modprobe during the
 * table load, possibly from a disk that is waiting for that very table.
 */
static void load_selectors(void)
{
	for (size_t i = 0; policy_table[i]; i++) {
		load_selector(policy_table[i]->selector);
		if (policy_table[i]->better_selector)
			load_selector(policy_table[i]->better_selector);
	}
}

static const char *mapper_missing(void)
{
	union {
		struct dm_ioctl list;
		char bytes[TARGETS_BYTES];
	} buffer = { .list = { .version = { DM_VERSION_MAJOR, 0, 0 },
			       .data_size = sizeof(buffer),
			       .data_start = sizeof(struct dm_ioctl) } };
	cleanup(closep) int fd = -1;

	module_load("dm_mod", NULL);
	fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	if (fd < 0 && (errno == EACCES || errno == EPERM))
		return "access to device-mapper is denied (CAP_SYS_ADMIN is required)";
	if (fd < 0)
		return "/dev/mapper/control cannot be opened (device-mapper, module dm_mod)";
	module_load("dm_multipath", NULL);
	if (ioctl(fd, DM_LIST_VERSIONS, &buffer) < 0)
		return "device-mapper rejects commands (CAP_SYS_ADMIN is required)";
	if (!has_target(&buffer.list, "multipath"))
		return "device-mapper has no multipath target (module dm_multipath)";
	load_selectors();
	return NULL;
}

const char *plane_kernel_missing(void)
{
	const char *missing;

	/* Do not try to load modules for a user who could not use them. */
	if (geteuid() != 0)
		return "pathd is not running as root";
	missing = transport_missing();
	return missing ? missing : mapper_missing();
}
