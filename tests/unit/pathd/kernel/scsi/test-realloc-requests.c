/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the reallocation of a disk's block requests by switching its I/O scheduler. A table
 * replaces sysfs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-event.h>
#include <time.h>

#include "base/fault.h"
#include "kernel/disks.h"
#include "kernel/scsi/disks-private.h"

#define TIMEOUT_US 20000000
#define HOSTS 2
#define LUNS 4

struct fake_disk {
	char scheduler[32];
	char depth[16];
	bool mapped;
	bool blocked;
	atomic_uint renewed;
	atomic_bool retries; /* the kernel keeps retrying a command */
};

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct fake_disk disks[HOSTS][LUNS];
	unsigned int begun[HOSTS];
	unsigned int switching[HOSTS];
	unsigned int barrier_count; /* this many disks of a host wait for each other */
	bool hosts_overlapped;      /* disks of both hosts were switched concurrently */
} fake_sysfs = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

/* ---- fake clock and sysfs ---- */

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *until, struct timespec *left)
{
	return 0;
}

static struct fake_disk *disk_at(const struct disk_address *address)
{
	return &fake_sysfs.disks[address->port.host][address->lun >> 48];
}

enum disk_state sysfs_read_state(const struct disk_address *address)
{
	return disk_at(address)->blocked ? DISK_BLOCKED : DISK_RUNNING;
}

bool sysfs_is_mapped(const struct disk_address *address, const char *name)
{
	return disk_at(address)->mapped;
}

bool sysfs_read_attribute(const struct disk_address *address, const char *file, char *out,
			  size_t size)
{
	const struct fake_disk *disk = disk_at(address);

	if (strstr(file, "nr_requests"))
		snprintf(out, size, "%s", disk->depth);
	else if (strstr(file, "iostats") || strstr(file, "device_blocked"))
		snprintf(out, size, "%d", disk->retries);
	else if (!strstr(file, "scheduler"))
		snprintf(out, size, "0 0 0 0 0");
	else if (strcmp(disk->scheduler, "none") == 0)
		snprintf(out, size, "[none] mq-deadline kyber");
	else
		snprintf(out, size, "none [%s]", disk->scheduler);
	return true;
}

/* Records the start of a scheduler switch and waits for the others. The caller holds the lock. */
static void begin_switch(unsigned int host)
{
	struct timespec until;

	fake_sysfs.hosts_overlapped |= fake_sysfs.switching[1 - host] > 0;
	fake_sysfs.switching[host]++;
	fake_sysfs.begun[host]++;
	pthread_cond_broadcast(&fake_sysfs.changed);
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += TIMEOUT_US / 1000000;
	while (fake_sysfs.begun[host] < fake_sysfs.barrier_count)
		if (pthread_cond_timedwait(&fake_sysfs.changed, &fake_sysfs.lock, &until) != 0)
			return;
}

int sysfs_write_attribute(const struct disk_address *address, const char *file, const char *value)
{
	struct fake_disk *disk = disk_at(address);

	pthread_mutex_lock(&fake_sysfs.lock);
	if (strstr(file, "nr_requests")) {
		snprintf(disk->depth, sizeof(disk->depth), "%s", value);
	} else {
		snprintf(disk->scheduler, sizeof(disk->scheduler), "%s", value);
		snprintf(disk->depth, sizeof(disk->depth), "256");
		if (strcmp(value, "none") == 0) {
			begin_switch(address->port.host);
		} else {
			fake_sysfs.switching[address->port.host]--;
			disk->renewed++;
		}
	}
	pthread_mutex_unlock(&fake_sysfs.lock);
	return 0;
}

/* ---- fixture ---- */

static int set_up(void **state)
{
	struct disks *disks = calloc(1, sizeof(*disks));
	struct fault fault;

	assert_non_null(disks);
	assert_true(sd_event_new(&disks->event) >= 0);
	list_init(&disks->table.ports);
	disk_table_open(&disks->table);
	assert_int_equal(realloc_requests_open(disks, &fault), 0);
	memset(fake_sysfs.disks, 0, sizeof(fake_sysfs.disks));
	memset(fake_sysfs.switching, 0, sizeof(fake_sysfs.switching));
	memset(fake_sysfs.begun, 0, sizeof(fake_sysfs.begun));
	fake_sysfs.barrier_count = 0;
	fake_sysfs.hosts_overlapped = false;
	for (uint32_t host = 0; host < HOSTS; host++) {
		struct port *port = disk_table_port(&disks->table,
						    &(struct disk_port){ .host = host });

		assert_non_null(port);
		for (uint64_t lun = 0; lun < LUNS; lun++) {
			struct sdev *sdev = disk_table_add(&disks->table, port, lun << 48);

			assert_non_null(sdev);
			sdev->block = host * LUNS + lun + 1;
			strcpy(sdev->block_name, "sdb");
			fake_sysfs.disks[host][lun] =
				(struct fake_disk){ "mq-deadline", "64", true, false, 0, false };
		}
	}
	*state = disks;
	return 0;
}

static int tear_down(void **state)
{
	struct disks *disks = *state;

	realloc_requests_close(disks);
	while (!list_empty(&disks->table.ports)) {
		struct port *port = list_first(&disks->table.ports, struct port, node);

		while (!list_empty(&port->sdevs))
			disk_table_remove(&disks->table,
					  list_first(&port->sdevs, struct sdev, node));
		disk_table_remove_port(port);
	}
	disk_table_close(&disks->table);
	sd_event_unref(disks->event);
	free(disks);
	return 0;
}

/* Requests one reallocation for each disk of the host. */
static void renew_host(struct disks *disks, uint32_t host)
{
	disks_realloc_requests(disks, &(struct disk_port){ .host = host });
}

static void wait_until_idle(struct disks *disks)
{
	while (disks->reallocs_running > 0 || !list_empty(&disks->reallocs))
		assert_true(sd_event_run(disks->event, TIMEOUT_US) > 0);
}

/* ---- tests ---- */

static void scheduler_and_queue_depth_are_restored(void **state)
{
	struct fake_disk *disk = &fake_sysfs.disks[0][1];

	strcpy(disk->scheduler, "kyber");
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_int_equal(disk->renewed, 1);
	assert_string_equal(disk->scheduler, "kyber");
	assert_string_equal(disk->depth, "64");
	assert_int_equal(fake_sysfs.disks[1][1].renewed, 0);
}

static void mapped_disk_without_scheduler_gets_one_until_unmapped(void **state)
{
	struct fake_disk *disk = &fake_sysfs.disks[0][1];

	strcpy(disk->scheduler, "none");
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_string_equal(disk->scheduler, "mq-deadline");
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_string_equal(disk->scheduler, "mq-deadline");
	assert_int_equal(disk->renewed, 2);
	disk->mapped = false;
	disks_restore_schedulers(*state, &(struct disk_port){ .host = 0 });
	wait_until_idle(*state);
	assert_string_equal(disk->scheduler, "none");
	assert_int_equal(fake_sysfs.disks[0][2].renewed, 2); /* it keeps its own scheduler */
}

static void plain_disk_has_a_scheduler_only_while_maps_use_its_session(void **state)
{
	struct fake_disk *disk = &fake_sysfs.disks[0][1];

	strcpy(disk->scheduler, "none");
	disk->mapped = false;
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_string_equal(disk->scheduler, "mq-deadline");
	disks_restore_schedulers(*state, &(struct disk_port){ .host = 0 });
	wait_until_idle(*state);
	assert_string_equal(disk->scheduler, "none");
}

static void new_disk_is_renewed_only_after_its_host_has_failed(void **state)
{
	struct disks *disks = *state;
	struct sdev *sdev = disk_table_find(&disks->table,
					    &(struct disk_address){ .lun = 1ULL << 48 });

	realloc_requests_on_new(disks, sdev);
	wait_until_idle(disks);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 0);
	renew_host(disks, 0);
	wait_until_idle(disks);
	realloc_requests_on_new(disks, sdev);
	wait_until_idle(disks);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 2);
}

/* Removing the scheduler of a blocked disk would wait for commands that do not complete. */
static void blocked_disk_is_skipped(void **state)
{
	fake_sysfs.disks[0][1].blocked = true;
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 0);
	assert_int_equal(fake_sysfs.disks[0][2].renewed, 1);
}

static void stuck_disk_is_postponed(void **state)
{
	struct disks *disks = *state;

	fake_sysfs.disks[0][1].retries = true;
	renew_host(disks, 0);
	renew_host(disks, 1);
	while (fake_sysfs.disks[1][0].renewed == 0)
		assert_true(sd_event_run(disks->event, TIMEOUT_US) > 0);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 0);
	fake_sysfs.disks[0][1].retries = false;
	wait_until_idle(disks);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 1);
}

static void session_loss_during_reallocation_repeats_it_once(void **state)
{
	renew_host(*state, 0);
	renew_host(*state, 0);
	renew_host(*state, 0);
	wait_until_idle(*state);
	assert_int_equal(fake_sysfs.disks[0][1].renewed, 2);
}

/*
 * Thousands of disks must be done within minutes, and no map may lose two paths at the same time.
 */
static void only_disks_of_one_session_are_switched_concurrently(void **state)
{
	fake_sysfs.barrier_count = LUNS;
	renew_host(*state, 0);
	renew_host(*state, 1);
	wait_until_idle(*state);
	for (size_t host = 0; host < HOSTS; host++) {
		assert_int_equal(fake_sysfs.begun[host], LUNS);
		for (size_t lun = 0; lun < LUNS; lun++)
			assert_int_equal(fake_sysfs.disks[host][lun].renewed, 1);
	}
	assert_false(fake_sysfs.hosts_overlapped);
}

#define ROW(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(scheduler_and_queue_depth_are_restored),
		ROW(mapped_disk_without_scheduler_gets_one_until_unmapped),
		ROW(plain_disk_has_a_scheduler_only_while_maps_use_its_session),
		ROW(new_disk_is_renewed_only_after_its_host_has_failed),
		ROW(blocked_disk_is_skipped),
		ROW(stuck_disk_is_postponed),
		ROW(session_loss_during_reallocation_repeats_it_once),
		ROW(only_disks_of_one_session_are_switched_concurrently),
	};

	return cmocka_run_group_tests_name("disks: request reallocation", tests, NULL, NULL);
}
