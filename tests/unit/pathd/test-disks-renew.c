/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests the reallocation of a disk's block requests by switching its I/O scheduler. A table
 * replaces sysfs.
 */
#include <setjmp.h>
#include <stdarg.h>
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

#define PATIENCE_US 20000000
#define HOSTS 2
#define LUNS 4

struct machine_disk {
	char scheduler[32];
	char depth[16];
	bool mapped;
	bool blocked;
	unsigned int renewed;
};

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct machine_disk disks[HOSTS][LUNS];
	unsigned int begun[HOSTS];
	unsigned int at_it[HOSTS];
	unsigned int meet; /* this many disks of a host wait for each other */
	bool both;         /* disks of both hosts were switched concurrently */
} machine = { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

/* ---- fake clock and sysfs ---- */

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *until, struct timespec *left)
{
	return 0;
}

static struct machine_disk *disk_at(const struct disk_address *address)
{
	return &machine.disks[address->port.host][address->lun >> 48];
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
	const struct machine_disk *disk = disk_at(address);

	if (strstr(file, "nr_requests"))
		snprintf(out, size, "%s", disk->depth);
	else if (strcmp(disk->scheduler, "none") == 0)
		snprintf(out, size, "[none] mq-deadline kyber");
	else
		snprintf(out, size, "none [%s]", disk->scheduler);
	return true;
}

/* Records the start of a scheduler switch and waits for the others. The caller holds the lock. */
static void begin(unsigned int host)
{
	struct timespec until;

	machine.both |= machine.at_it[1 - host] > 0;
	machine.at_it[host]++;
	machine.begun[host]++;
	pthread_cond_broadcast(&machine.changed);
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += PATIENCE_US / 1000000;
	while (machine.begun[host] < machine.meet)
		if (pthread_cond_timedwait(&machine.changed, &machine.lock, &until) != 0)
			return;
}

int sysfs_write_attribute(const struct disk_address *address, const char *file, const char *value)
{
	struct machine_disk *disk = disk_at(address);

	pthread_mutex_lock(&machine.lock);
	if (strstr(file, "nr_requests")) {
		snprintf(disk->depth, sizeof(disk->depth), "%s", value);
	} else {
		snprintf(disk->scheduler, sizeof(disk->scheduler), "%s", value);
		snprintf(disk->depth, sizeof(disk->depth), "256");
		if (strcmp(value, "none") == 0) {
			begin(address->port.host);
		} else {
			machine.at_it[address->port.host]--;
			disk->renewed++;
		}
	}
	pthread_mutex_unlock(&machine.lock);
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
	assert_int_equal(disk_table_open(&disks->table), 0);
	assert_int_equal(renewals_open(disks, &fault), 0);
	memset(machine.disks, 0, sizeof(machine.disks));
	memset(machine.at_it, 0, sizeof(machine.at_it));
	memset(machine.begun, 0, sizeof(machine.begun));
	machine.meet = 0;
	machine.both = false;
	for (uint32_t host = 0; host < HOSTS; host++) {
		struct port *port = disk_table_port(&disks->table, &(struct disk_port){ .host = host });

		assert_non_null(port);
		for (uint64_t lun = 0; lun < LUNS; lun++) {
			struct unit *unit = disk_table_add(&disks->table, port, lun << 48);

			assert_non_null(unit);
			unit->block = host * LUNS + lun + 1;
			strcpy(unit->block_name, "sdb");
			machine.disks[host][lun] = (struct machine_disk){ "mq-deadline", "64", true, false, 0 };
		}
	}
	*state = disks;
	return 0;
}

static int tear_down(void **state)
{
	struct disks *disks = *state;

	renewals_close(disks);
	while (!list_empty(&disks->table.ports)) {
		struct port *port = list_first(&disks->table.ports, struct port, node);

		while (!list_empty(&port->units))
			disk_table_remove(&disks->table, list_first(&port->units, struct unit, node));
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
	disks_renew(disks, &(struct disk_port){ .host = host });
}

static void await_end(struct disks *disks)
{
	while (disks->renewing > 0 || !list_empty(&disks->renewals))
		assert_true(sd_event_run(disks->event, PATIENCE_US) > 0);
}

/* ---- tests ---- */

static void a_disk_gets_back_its_scheduler_and_its_depth(void **state)
{
	struct machine_disk *disk = &machine.disks[0][1];

	strcpy(disk->scheduler, "kyber");
	renew_host(*state, 0);
	await_end(*state);
	assert_int_equal(disk->renewed, 1);
	assert_string_equal(disk->scheduler, "kyber");
	assert_string_equal(disk->depth, "64");
	assert_int_equal(machine.disks[1][1].renewed, 0);
}

static void a_disk_without_a_scheduler_is_lent_one_while_it_is_below_a_map(void **state)
{
	struct machine_disk *disk = &machine.disks[0][1];

	strcpy(disk->scheduler, "none");
	renew_host(*state, 0);
	await_end(*state);
	assert_string_equal(disk->scheduler, "mq-deadline");
	renew_host(*state, 0);
	await_end(*state);
	assert_string_equal(disk->scheduler, "mq-deadline");
	assert_int_equal(disk->renewed, 2);
	disk->mapped = false;
	disks_end_loans(*state, &(struct disk_port){ .host = 0 });
	await_end(*state);
	assert_string_equal(disk->scheduler, "none");
	assert_int_equal(machine.disks[0][2].renewed, 2); /* it keeps its own scheduler */
}

static void a_disk_that_is_used_as_it_is_stays_without_a_scheduler(void **state)
{
	struct machine_disk *disk = &machine.disks[0][1];

	strcpy(disk->scheduler, "none");
	disk->mapped = false;
	renew_host(*state, 0);
	await_end(*state);
	assert_string_equal(disk->scheduler, "none");
	assert_int_equal(disk->renewed, 0);
}

/* Removing the scheduler of a blocked disk would wait for commands that do not complete. */
static void a_disk_that_is_lost_again_is_left_alone(void **state)
{
	machine.disks[0][1].blocked = true;
	renew_host(*state, 0);
	await_end(*state);
	assert_int_equal(machine.disks[0][1].renewed, 0);
	assert_int_equal(machine.disks[0][2].renewed, 1);
}

static void a_loss_while_a_disk_is_renewed_renews_it_again(void **state)
{
	renew_host(*state, 0);
	renew_host(*state, 0);
	renew_host(*state, 0);
	await_end(*state);
	assert_int_equal(machine.disks[0][1].renewed, 2);
}

/*
 * Thousands of disks must be done within minutes, and no map may lose two paths at the same time.
 */
static void disks_of_one_session_are_renewed_together_and_of_two_are_not(void **state)
{
	machine.meet = LUNS;
	renew_host(*state, 0);
	renew_host(*state, 1);
	await_end(*state);
	for (size_t host = 0; host < HOSTS; host++) {
		assert_int_equal(machine.begun[host], LUNS);
		for (size_t lun = 0; lun < LUNS; lun++)
			assert_int_equal(machine.disks[host][lun].renewed, 1);
	}
	assert_false(machine.both);
}

#define ROW(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(a_disk_gets_back_its_scheduler_and_its_depth),
		ROW(a_disk_without_a_scheduler_is_lent_one_while_it_is_below_a_map),
		ROW(a_disk_that_is_used_as_it_is_stays_without_a_scheduler),
		ROW(a_disk_that_is_lost_again_is_left_alone),
		ROW(a_loss_while_a_disk_is_renewed_renews_it_again),
		ROW(disks_of_one_session_are_renewed_together_and_of_two_are_not),
	};

	return cmocka_run_group_tests_name("new requests for disks", tests, NULL, NULL);
}
