/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sysfs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "host/block-stack.h"
#include "host/iscsi-sessions.h"
#include "util/shortage.h"
#include "util/text-file.h"
#include "waiter.h"

#define PATH_SIZE 256

/*
 * Find the first directory entry that starts with @prefix. Avoids the 32 KiB buffer of opendir().
 */
static bool find_entry(int at, const char *path, const char *prefix, char *out, size_t size)
{
	cleanup(closep) int fd =
		SHORTAGE_RETRY(-1, openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	alignas(struct dirent64) char buffer[2048];
	const struct dirent64 *entry;
	ssize_t filled;

	while (fd >= 0 && (filled = getdents64(fd, buffer, sizeof(buffer))) > 0) {
		for (ssize_t i = 0; i < filled; i += entry->d_reclen) {
			entry = (const struct dirent64 *)(buffer + i);
			if (entry->d_name[0] == '.' || strlen(entry->d_name) >= size ||
			    strncmp(entry->d_name, prefix, strlen(prefix)) != 0)
				continue;
			memcpy(out, entry->d_name, strlen(entry->d_name) + 1);
			return true;
		}
	}
	return false;
}

static void device_path(const struct disk_address *address, const char *file, char *out)
{
	char text[DISK_ADDRESS_SIZE];

	disk_address_format(address, text);
	snprintf(out, PATH_SIZE, "/sys/bus/scsi/devices/%s/%s", text, file);
}

bool sysfs_exists(const struct disk_address *address, const char *directory_prefix,
		  const char *name)
{
	char path[PATH_SIZE], file[64];

	snprintf(file, sizeof(file), "%s%s", directory_prefix, name);
	device_path(address, file, path);
	return access(path, F_OK) == 0;
}

bool sysfs_read_attribute(const struct disk_address *address, const char *file, char *out,
			  size_t size)
{
	char path[PATH_SIZE];

	device_path(address, file, path);
	return text_file_line(AT_FDCWD, path, out, size) > 0;
}

bool sysfs_read_class(char *out, size_t size, const char *format, ...)
{
	char path[PATH_SIZE] = "/sys/class/";
	const size_t length = strlen(path);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(path + length, sizeof(path) - length, format, arguments);
	va_end(arguments);
	return text_file_line(AT_FDCWD, path, out, size) > 0;
}

bool sysfs_class_exists(const char *class_name, const char *name)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/sys/class/%s/%s", class_name, name);
	return access(path, F_OK) == 0;
}

enum disk_state sysfs_read_state(const struct disk_address *address)
{
	char word[32];

	if (!sysfs_read_attribute(address, "state", word, sizeof(word)))
		return DISK_OFFLINE;
	return disk_state_parse(word);
}

bool sysfs_is_mapped(const struct disk_address *address, const char *name)
{
	char path[PATH_SIZE], file[64];

	snprintf(file, sizeof(file), "block/%s", name);
	device_path(address, file, path);
	return disk_is_path(path);
}

uint64_t sysfs_read_size(const char *name)
{
	char text[32];

	if (!sysfs_read_class(text, sizeof(text), "block/%s/size", name))
		return 0;
	return strtoull(text, NULL, 10);
}

uint64_t sysfs_read_sequence(const struct disk_address *address, const char *name)
{
	char file[64], text[32];

	snprintf(file, sizeof(file), "block/%s/diskseq", name);
	if (!sysfs_read_attribute(address, file, text, sizeof(text)))
		return 0;
	return strtoull(text, NULL, 10);
}

/*
 * @at is the device's sysfs directory, so that its path is resolved only once for all attributes.
 */
static void read_sg(int at, struct sysfs_device *out)
{
	char name[32];

	out->has_sg = find_entry(at, "scsi_generic", "sg", name, sizeof(name));
	if (out->has_sg)
		out->sg_minor = (unsigned int)strtoul(name + 2, NULL, 10);
}

static uint64_t find_number(const char *text, const char *name)
{
	const char *found = strstr(text, name);

	return found ? strtoull(found + strlen(name), NULL, 10) : 0;
}

static void read_block(int at, struct sysfs_device *out)
{
	char path[PATH_SIZE], name[sizeof(out->name)], text[256];

	if (!find_entry(at, "block", "", name, sizeof(name)))
		return;
	/*
	 * One file has it all, one per line: MAJOR=8 MINOR=16 DEVNAME=sdb DEVTYPE=disk DISKSEQ=9.
	 */
	snprintf(path, sizeof(path), "block/%s/uevent", name);
	if (text_file_read(at, path, text, sizeof(text)) <= 0 || !strstr(text, "MAJOR="))
		return;
	out->block = makedev((unsigned int)find_number(text, "MAJOR="),
			     (unsigned int)find_number(text, "MINOR="));
	out->sequence = find_number(text, "DISKSEQ=");
	memcpy(out->name, name, sizeof(name));
	snprintf(path, sizeof(path), "block/%s/size", name);
	if (text_file_line(at, path, text, sizeof(text)) > 0)
		out->size_sectors = strtoull(text, NULL, 10);
}

int sysfs_read_device(const struct disk_address *address, struct sysfs_device *out)
{
	const unsigned int failures = shortage_failures();
	cleanup(closep) int at = -1;
	char path[PATH_SIZE], word[32];

	device_path(address, "", path);
	at = SHORTAGE_RETRY(-1, open(path, O_PATH | O_DIRECTORY | O_CLOEXEC));
	if (at < 0 || text_file_line(at, "type", word, sizeof(word)) <= 0)
		return shortage_failures() != failures ? -EAGAIN : -ENOENT;
	*out = (struct sysfs_device){ .address = *address, .is_disk = strcmp(word, "0") == 0 };
	out->state = text_file_line(at, "state", word, sizeof(word)) > 0 ? disk_state_parse(word)
									 : DISK_OFFLINE;
	read_sg(at, out);
	read_block(at, out);
	return shortage_failures() != failures ? -EAGAIN : 0;
}

int sysfs_visit_devices(void (*visit)(void *owner, const struct disk_address *address), void *owner)
{
	cleanup(closedirp) DIR *directory = SHORTAGE_RETRY(NULL, opendir("/sys/class/scsi_device"));
	const struct dirent *entry;
	struct disk_address address;

	if (!directory)
		return -errno;
	while ((entry = readdir(directory)))
		if (disk_address_parse(entry->d_name, strlen(entry->d_name), &address))
			visit(owner, &address);
	return 0;
}

bool sysfs_host_driver(uint32_t host, char *out, size_t size)
{
	return sysfs_read_class(out, size, "scsi_host/host%" PRIu32 "/proc_name", host);
}

bool sysfs_host_session(uint32_t host, char *out, size_t size)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/sys/class/scsi_host/host%" PRIu32 "/device", host);
	return find_entry(AT_FDCWD, path, "session", out, size);
}

bool sysfs_session_logged_in(const char *session)
{
	const uint32_t sid = kernel_session_in_path(session);

	return strcmp(kernel_session_read("", sid, "state").text, "LOGGED_IN") == 0;
}

static int write_file(const char *path, const char *value)
{
	static const char *const wait_for_commands[] = { "/cache_type", "/delete", "/nr_requests",
							 "/rescan",     "/scan",   "/scheduler" };

	for (size_t i = 0; i < ARRAY_SIZE(wait_for_commands); i++)
		if (strcmp(strrchr(path, '/'), wait_for_commands[i]) == 0)
			return waiter_write(path, value);
	return text_file_write(path, value);
}

int sysfs_write_attribute(const struct disk_address *address, const char *file, const char *value)
{
	char path[PATH_SIZE];

	device_path(address, file, path);
	return write_file(path, value);
}

int sysfs_write_host(uint32_t host, const char *file, const char *value)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/sys/class/scsi_host/host%" PRIu32 "/%s", host, file);
	return write_file(path, value);
}

int sysfs_scan(const struct disk_port *port, const uint64_t *lun)
{
	char what[DISK_ADDRESS_SIZE], number[24] = "-";

	if (lun)
		snprintf(number, sizeof(number), "%" PRIu64, disk_lun_to_kernel(*lun));
	snprintf(what, sizeof(what), "%" PRIu32 " %" PRIu32 " %s", port->channel, port->target,
		 number);
	return sysfs_write_host(port->host, "scan", what);
}

int sysfs_trigger(const char *name, const char *action)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/sys/class/block/%s/uevent", name);
	return text_file_write(path, action);
}
