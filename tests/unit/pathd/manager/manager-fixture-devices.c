/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/block-stack.h"
#include "host/disk-users.h"
#include "manager-fixture-devices.h"

struct fake_devices devices;
static int log_pipe[2];

typeof(block_device_id) __wrap_block_device_id;
typeof(block_file_system_id) __wrap_block_file_system_id;
typeof(block_visit_lower) __wrap_block_visit_lower;
typeof(disk_find_user) __wrap_disk_find_user;
typeof(deleted_disk_has_user) __wrap_deleted_disk_has_user;
typeof(lseek64) __wrap_lseek64, __real_lseek64;

int64_t __wrap_block_device_id(const char *name)
{
	return devices.id;
}

int64_t __wrap_block_file_system_id(const char *name)
{
	return devices.unmounted && strcmp(name, devices.unmounted) == 0 ? -ENOENT
									 : devices.file_system_id;
}

void __wrap_block_visit_lower(const char *root, const char *name,
			      void (*visit)(void *owner, const char *name), void *owner)
{
	visit(owner, name);
	if (strncmp(name, UPPER_DEVICE, strlen(UPPER_DEVICE)) == 0)
		visit(owner, devices.volume);
}

enum disk_user __wrap_disk_find_user(struct disk_uses *uses, const char *name, unsigned int kinds,
				     char *text, size_t size)
{
	snprintf(text, size, "mounted at /mnt");
	return devices.has_user ? DISK_USER_MOUNT : DISK_USER_NONE;
}

bool __wrap_deleted_disk_has_user(const char *name, dev_t device, uint64_t since_ms)
{
	return devices.has_user;
}

/* On /dev/kmsg, SEEK_END skips the unread records. */
off64_t __wrap_lseek64(int fd, off64_t offset, int whence)
{
	const off64_t result = __real_lseek64(fd, offset, whence);

	if (result >= 0 || errno != ESPIPE)
		return result;
	while (whence == SEEK_END && read(fd, (char[256]){ 0 }, 256) > 0)
		;
	return 0;
}

/* Like /dev/kmsg, a pipe with O_DIRECT returns one record for each read. */
static void prepare(struct fixture *fixture)
{
	static char path[32];

	devices = (struct fake_devices){ .id = 1, .file_system_id = 1 };
	assert_int_equal(pipe2(log_pipe, O_DIRECT | O_NONBLOCK | O_CLOEXEC), 0);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", log_pipe[0]);
	fixture->host.error_log = path;
}

int set_up_map(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(prepare);

	fixture_log_in(fixture, &persistent);
	fixture_run(fixture, has_four_up);
	map_device(map_by_id(fixture->manager, fixture_map(fixture, NULL)->id), devices.volume);
	return 0;
}

int set_up_disk(void **state)
{
	struct fixture *fixture = *state = fixture_new_kernel(prepare);

	configure(fixture, "[claim]\nfind-multipaths = yes\n");
	log_in(fixture, ALPHA, 0, &persistent);
	strcpy(devices.volume, PLAIN_DISK);
	return 0;
}

int tear_down_devices(void **state)
{
	close(log_pipe[0]);
	close(log_pipe[1]);
	return tear_down(state);
}

void kernel_log(const char *format, ...)
{
	char record[256] = "3,1,1,-;";
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(record + strlen(record), sizeof(record) - strlen(record), format, arguments);
	va_end(arguments);
	assert_true(write(log_pipe[1], record, strlen(record)) > 0);
}

void pass_ms(struct fixture *fixture, uint64_t ms)
{
	for (; ms > 20000; ms -= 20000)
		run_ms(fixture, 20000);
	run_ms(fixture, ms);
}

struct volume volume_of(struct fixture *fixture)
{
	struct volume volume;

	assert_true(volume_find(fixture->manager, devices.volume, &volume));
	return volume;
}

struct event_origin *origin_of(struct fixture *fixture)
{
	const struct volume volume = volume_of(fixture);

	assert_true(volume.map || volume.path);
	return volume.map ? &volume.map->origin : &volume.path->origin;
}

const char *reason_of(struct fixture *fixture, enum condition_kind kind)
{
	return condition_reason(origin_of(fixture), kind);
}
