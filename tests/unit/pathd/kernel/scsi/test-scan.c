/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the timeout of commands that wait for a LUN scan. The SCSI host does not exist. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <semaphore.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include "base/fault.h"
#include "kernel/disks.h"
#include "kernel/scsi/disks-private.h"

#define TIMEOUT_US 20000000
#define TIMEOUT_MS 1500
#define GRACE_MS 200 /* as in kernel/scsi/calls.c */
#define FIRST_SCAN_US 500000

static const struct disk_port address = { .host = INT32_MAX };
static sd_event *event;
static sem_t gate;

struct pending_command {
	struct plane_command command;
	uint64_t completed_us;
};

static void wait_at_gate(struct pool_job *job)
{
	sem_wait(&gate);
}

static void on_job_done(struct pool_job *job)
{
}

static void on_command_done(struct plane_command *command, const struct plane_result *result)
{
	assert_int_equal(result->outcome, PLANE_OUTCOME_NOT_SENT);
	sd_event_now(event, CLOCK_MONOTONIC,
		     &container_of(command, struct pending_command, command)->completed_us);
}

/* Submits a command whose scan cannot complete until the test posts the gate semaphore. */
static void submit_command(struct disks *disks, struct pool_job *job,
			   struct pending_command *pending_command, uint64_t lun)
{
	*job = (struct pool_job){ .run = wait_at_gate, .done = on_job_done };
	port_submit(disks, disk_table_find_port(&disks->table, &address), PORT_QUEUE_WORK, job);
	pending_command->command = (struct plane_command){ .lun = lun << 48,
							   .timeout_ms = TIMEOUT_MS,
							   .done = on_command_done };
	disks_execute(disks, &address, &pending_command->command);
}

static void await_completion(const struct pending_command *pending_command)
{
	while (pending_command->completed_us == 0)
		assert_true(sd_event_run(event, TIMEOUT_US) > 0);
}

static void timeout_excludes_wait_for_earlier_scans(void **state)
{
	struct disks disks = { 0 };
	struct pending_command first = { 0 }, second = { 0 };
	struct pool_job jobs[2];
	struct port *port;
	struct fault fault;
	uint64_t begun_us;

	assert_true(sd_event_new(&event) >= 0);
	sem_init(&gate, 0, 0);
	disks.event = event;
	list_init(&disks.table.ports);
	disk_table_open(&disks.table);
	assert_int_equal(pool_new(event, 2, POOL_ON_DEMAND, &disks.worker_pool, &fault), 0);
	wheel_open(&disks.deadlines, event, WHEEL_EXACT);
	port = disk_table_port(&disks.table, &address);
	port->managed = true;

	sd_event_now(event, CLOCK_MONOTONIC, &begun_us);
	submit_command(&disks, &jobs[0], &first, 1);
	submit_command(&disks, &jobs[1], &second, 2);
	usleep(FIRST_SCAN_US);
	sem_post(&gate);
	await_completion(&first);
	await_completion(&second); /* times out because its scan hangs */
	assert_int_equal(first.completed_us - begun_us, FIRST_SCAN_US);
	assert_int_equal(second.completed_us - first.completed_us, (TIMEOUT_MS + GRACE_MS) * 1000);

	sem_post(&gate);
	while (!list_empty(&port->scans))
		assert_true(sd_event_run(event, TIMEOUT_US) > 0);
	pool_free(disks.worker_pool, TIMEOUT_US / 1000);
	disk_table_remove_port(port);
	disk_table_close(&disks.table);
	wheel_close(&disks.deadlines);
	sd_event_unref(event);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(timeout_excludes_wait_for_earlier_scans),
	};

	return cmocka_run_group_tests_name("disks: scans", tests, NULL, NULL);
}
