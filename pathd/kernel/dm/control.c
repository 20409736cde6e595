/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "control.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "util/log.h"

#define CONTROL "/dev/mapper/control"
#define MESSAGE_MAX 128
#define LOGGED_TABLE_BYTES 700 /* for each line of the log */

static_assert(offsetof(struct dm_target_msg, message) == sizeof(uint64_t),
	      "the message text follows the sector field");
static_assert(DM_UUID_MAX == DM_UUID_LEN && DM_NAME_MAX == DM_NAME_LEN,
	      "the limits match <linux/dm-ioctl.h>");

int dm_control_open(struct fault *fault)
{
	const int fd = open(CONTROL, O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return fault_set(fault, -errno, "cannot open %s: %s", CONTROL, strerror(errno));
	return fd;
}

void dm_control_prepare(struct dm_ioctl *request, size_t size, const char *uuid)
{
	memset(request, 0, sizeof(*request));
	request->version[0] = DM_VERSION_MAJOR;
	request->data_size = (uint32_t)size;
	request->data_start = sizeof(*request);
	if (uuid)
		snprintf(request->uuid, sizeof(request->uuid), "%s", uuid);
}

/* The kernel overwrites only the header of these requests, so their text is still there. */
static void log_request(unsigned long command, const struct dm_ioctl *request, const char *map,
			int result)
{
	const char *payload = (const char *)(request + 1);
	const struct dm_target_spec *target = (const void *)payload;
	const char *outcome = log_result(result);

	switch (command) {
	case DM_TABLE_LOAD:
		log_debug("dm %s: load a %s table of %llu sectors: %s", map, target->target_type,
			  (unsigned long long)target->length, outcome);
		for (payload += sizeof(*target); *payload;
		     payload += strnlen(payload, LOGGED_TABLE_BYTES))
			log_debug("dm %s: table: %.*s", map, LOGGED_TABLE_BYTES, payload);
		break;
	case DM_TARGET_MSG:
		log_debug("dm %s: message '%s': %s", map, payload + sizeof(uint64_t), outcome);
		break;
	case DM_TABLE_CLEAR:
		log_debug("dm %s: clear the inactive table: %s", map, outcome);
		break;
	case DM_DEV_SUSPEND:
		log_debug("dm %s: resume: %s", map, outcome);
		break;
	case DM_DEV_REMOVE:
		log_debug("dm %s: remove: %s", map, outcome);
		break;
	default: /* it changes nothing */
		break;
	}
}

int dm_control_run(int fd, unsigned long command, struct dm_ioctl *request)
{
	const int result = ioctl(fd, command, request) < 0 ? -errno : 0;

	log_request(command, request, request->name[0] ? request->name : request->uuid, result);
	return result;
}

int dm_control_message(int fd, const char *uuid, const char *text)
{
	/* The request consists of the header, a sector number and the text. */
	union {
		struct dm_ioctl header;
		char bytes[sizeof(struct dm_ioctl) + sizeof(uint64_t) + MESSAGE_MAX];
	} request = { 0 };

	dm_control_prepare(&request.header, sizeof(request), uuid);
	snprintf(request.bytes + sizeof(struct dm_ioctl) + sizeof(uint64_t), MESSAGE_MAX, "%s",
		 text);
	return dm_control_run(fd, DM_TARGET_MSG, &request.header);
}

int dm_control_arm(int fd)
{
	struct dm_ioctl request;

	dm_control_prepare(&request, sizeof(request), NULL);
	return dm_control_run(fd, DM_DEV_ARM_POLL, &request);
}
