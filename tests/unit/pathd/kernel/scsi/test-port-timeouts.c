/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests the retries of timeouts that the kernel rejects. This file replaces remote-port.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <systemd/sd-event.h>

#include "kernel/scsi/disks-private.h"
#include "util/timer.h"

static unsigned int writes;
static bool port_failed;

int remote_port_set_timeouts(const char *root, const char *run_dir, const char *name,
			     const struct disk_port_timeouts *wanted)
{
	writes++;
	return -EBUSY;
}

void remote_port_read_status(const char *root, const char *name, struct disk_port_status *out)
{
	*out = (struct disk_port_status){ .failed = port_failed };
}

/* Polls as states.c does. Returns the number of writes. */
static unsigned int poll_port(struct disks *disks, struct port *port, unsigned int polls)
{
	for (writes = 0; polls > 0; polls--) {
		const uint64_t end_ms = loop_now_ms(disks->event) + 250;

		port_timeouts_retry(disks, port);
		while (loop_now_ms(disks->event) < end_ms)
			sd_event_run(disks->event, 50000);
	}
	return writes;
}

static void rejected_write_backs_off_until_the_port_has_failed_and_recovered(void **state)
{
	static const struct disk_port address = { .host = INT32_MAX };
	struct disks disks = { 0 };
	struct fault fault;
	struct port *port;

	assert_true(sd_event_new(&disks.event) >= 0);
	disk_table_open(&disks.table);
	assert_int_equal(pool_new(disks.event, 1, POOL_ON_DEMAND, &disks.worker_pool, &fault), 0);
	port = disk_table_port(&disks.table, &address);
	strcpy(port->remote, "rport-1:0-0");

	disks_port_timeouts(&disks, &address, &(struct disk_port_timeouts){ .fast_io_fail_s = 5 });
	assert_in_range(poll_port(&disks, port, 240), 10, 13);
	port_failed = true;
	assert_int_equal(poll_port(&disks, port, 1), 0);
	port_failed = false;
	assert_int_equal(poll_port(&disks, port, 1), 1);

	pool_free(disks.worker_pool, 1000);
	disk_table_remove_port(port);
	disk_table_close(&disks.table);
	sd_event_unref(disks.event);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rejected_write_backs_off_until_the_port_has_failed_and_recovered),
	};

	return cmocka_run_group_tests_name("disks: port timeouts", tests, NULL, NULL);
}
