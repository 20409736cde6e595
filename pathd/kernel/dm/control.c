/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "control.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#define CONTROL "/dev/mapper/control"
#define MESSAGE_MAX 128
#define LIST_FIRST_BYTES (16 * 1024)
#define LIST_MAX_BYTES (64 * 1024 * 1024)

_Static_assert(offsetof(struct dm_target_msg, message) == sizeof(uint64_t),
	       "the message text follows the sector field");
_Static_assert(DM_UUID_MAX == DM_UUID_LEN && DM_NAME_MAX == DM_NAME_LEN,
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

int dm_control_run(int fd, unsigned long command, struct dm_ioctl *request)
{
	return ioctl(fd, command, request) < 0 ? -errno : 0;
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

static dev_t device_of(uint64_t number)
{
	/* Decode the format of the kernel's huge_encode_dev(). */
	return makedev((number >> 8) & 0xfff, (number & 0xff) | ((number >> 12) & 0xfff00));
}

static void read_header(const struct dm_ioctl *reply, struct device *out)
{
	*out = (struct device){
		.exists = true,
		.suspended = reply->flags & DM_SUSPEND_FLAG,
		.read_only = reply->flags & DM_READONLY_FLAG,
		.deferred_remove = reply->flags & DM_DEFERRED_REMOVE,
		.device = device_of(reply->dev),
		.event_nr = reply->event_nr,
		.open_count = reply->open_count > 0 ? (uint32_t)reply->open_count : 0,
	};
	snprintf(out->name, sizeof(out->name), "%s", reply->name);
	snprintf(out->uuid, sizeof(out->uuid), "%s", reply->uuid);
}

static int query_device(int fd, unsigned long command, struct dm_ioctl *request, struct device *out,
			struct fault *fault)
{
	*out = (struct device){ 0 };
	if (ioctl(fd, command, request) < 0) {
		if (errno == ENXIO)
			return 0;
		return fault_set(fault, -errno, "cannot query a device-mapper device: %s",
				 strerror(errno));
	}
	read_header(request, out);
	return 0;
}

int dm_control_status(int fd, const char *uuid, const char *name, struct device *out,
		      struct fault *fault)
{
	struct dm_ioctl request;

	dm_control_prepare(&request, sizeof(request), uuid);
	if (!uuid)
		snprintf(request.name, sizeof(request.name), "%s", name);
	return query_device(fd, DM_DEV_STATUS, &request, out, fault);
}

static void read_target(const char *buffer, size_t size, struct dm_control_target *target)
{
	const struct dm_ioctl *reply = (const struct dm_ioctl *)buffer;
	const size_t at = reply->data_start;
	struct dm_target_spec spec;

	target->is_multipath = false;
	if (reply->target_count != 1 || at + sizeof(spec) >= size)
		return;
	memcpy(&spec, buffer + at, sizeof(spec));
	target->is_multipath = strncmp(spec.target_type, "multipath", DM_MAX_TYPE_NAME) == 0;
	target->size_sectors = spec.length;
	snprintf(target->text, sizeof(target->text), "%.*s", (int)(size - at - sizeof(spec)),
		 buffer + at + sizeof(spec));
}

int dm_control_target(int fd, const char *uuid, bool table, struct device *out,
		      struct dm_control_target *target, struct fault *fault)
{
	const size_t size = sizeof(struct dm_ioctl) + sizeof(struct dm_target_spec) +
			    DM_CONTROL_TEXT_MAX;
	cleanup(freep) char *buffer = malloc(size);
	struct dm_ioctl *request = (struct dm_ioctl *)buffer;
	int result;

	target->is_multipath = false;
	if (!buffer)
		return fault_set(fault, -ENOMEM,
				 "cannot query a device-mapper device: out of memory");
	dm_control_prepare(request, size, uuid);
	/*
	 * The first flag selects the table instead of the status; the second avoids waiting for
	 * I/O.
	 */
	request->flags = (table ? DM_STATUS_TABLE_FLAG : 0) | DM_NOFLUSH_FLAG;
	result = query_device(fd, DM_TABLE_STATUS, request, out, fault);
	if (result == 0 && out->exists && !(request->flags & DM_BUFFER_FULL_FLAG))
		read_target(buffer, size, target);
	return result;
}

int dm_control_list(int fd, struct dm_control_list *out, struct fault *fault)
{
	for (size_t size = LIST_FIRST_BYTES; size <= LIST_MAX_BYTES; size *= 4) {
		cleanup(freep) char *buffer = malloc(size);
		struct dm_ioctl *request = (struct dm_ioctl *)buffer;

		if (!buffer)
			return fault_set(fault, -ENOMEM,
					 "cannot list device-mapper devices: out of memory");
		dm_control_prepare(request, size, NULL);
		request->flags = DM_UUID_FLAG; /* include UUIDs (since Linux 5.13) */
		if (ioctl(fd, DM_LIST_DEVICES, buffer) < 0)
			return fault_set(fault, -errno, "cannot list device-mapper devices: %s",
					 strerror(errno));
		if (request->flags & DM_BUFFER_FULL_FLAG)
			continue;
		out->size = request->data_size < size ? request->data_size : size;
		/* The kernel returns an empty list as a single entry with device number 0. */
		out->next = request->data_start;
		out->buffer = take(buffer);
		return 0;
	}
	return fault_set(fault, -E2BIG, "cannot list device-mapper devices: too many devices");
}

/* Return the string at @offset, or NULL if it is not terminated within the buffer. */
static const char *text_at(const struct dm_control_list *list, size_t offset)
{
	if (offset >= list->size ||
	    strnlen(list->buffer + offset, list->size - offset) == list->size - offset)
		return NULL;
	return list->buffer + offset;
}

bool dm_control_list_next(struct dm_control_list *list, struct dm_control_device *out)
{
	const size_t start = list->next, name_at = start + offsetof(struct dm_name_list, name);
	struct dm_name_list entry;
	uint32_t numbers[2]; /* event number and flags */
	size_t at;

	if (start == 0 || start + sizeof(entry) > list->size)
		return false;
	memcpy(&entry, list->buffer + start, sizeof(entry));
	list->next = entry.next ? start + entry.next : 0;
	out->name = text_at(list, name_at);
	if (entry.dev == 0 || !out->name)
		return false;
	out->device = device_of(entry.dev);
	out->uuid = "";
	out->uuid_reported = false;
	out->event_nr = 0;
	at = (name_at + strlen(out->name) + 1 + 7) & ~(size_t)7;
	if (at + sizeof(numbers) > list->size)
		return true;
	memcpy(numbers, list->buffer + at, sizeof(numbers));
	out->event_nr = numbers[0];
	out->uuid_reported = numbers[1] != 0;
	if (numbers[1] & DM_NAME_LIST_FLAG_HAS_UUID) {
		const char *uuid = text_at(list, at + sizeof(numbers));

		out->uuid = uuid ? uuid : "";
	}
	return true;
}
