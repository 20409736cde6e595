/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sys/sysmacros.h>

#include "kernel/scsi/table.h"

#define HOSTS 16
#define LUNS 512

static struct disk_address address_of(uint32_t host, uint64_t lun)
{
	return (struct disk_address){ .port = { .host = host }, .lun = lun << 48 };
}

static dev_t device_of(uint32_t host, uint64_t lun)
{
	return makedev(8 + host, (unsigned int)lun * 16);
}

static void fill(struct disk_table *table)
{
	for (uint32_t host = 0; host < HOSTS; host++) {
		struct port *port = disk_table_port(table, &(struct disk_port){ .host = host });

		assert_non_null(port);
		assert_ptr_equal(disk_table_port(table, &port->address), port);
		for (uint64_t lun = 0; lun < LUNS; lun++) {
			struct sdev *sdev = disk_table_add(table, port, lun << 48);

			assert_non_null(sdev);
			disk_table_set_device(table, sdev, device_of(host, lun));
		}
	}
}

static void clear_table(struct disk_table *table)
{
	while (!list_empty(&table->ports)) {
		struct port *port = list_first(&table->ports, struct port, node);

		while (!list_empty(&port->sdevs))
			disk_table_remove(table, list_first(&port->sdevs, struct sdev, node));
		assert_int_equal(port->sdev_count, 0);
		disk_table_remove_port(port);
	}
	assert_int_equal(table->addresses.count, 0);
	disk_table_close(table);
}

static void test_find(void **state)
{
	struct disk_table table;

	disk_table_open(&table);
	fill(&table);
	assert_int_equal(table.addresses.count, HOSTS * LUNS);
	for (uint32_t host = 0; host < HOSTS; host++)
		for (uint64_t lun = 0; lun < LUNS; lun++) {
			const struct disk_address address = address_of(host, lun);
			struct sdev *sdev = disk_table_find(&table, &address);

			assert_non_null(sdev);
			assert_int_equal(sdev->disk.port.host, host);
			assert_true(sdev->disk.lun == lun << 48);
			assert_ptr_equal(disk_table_find_device(&table, device_of(host, lun)),
					 sdev);
		}
	assert_null(disk_table_find(&table, &(struct disk_address){ .port = { .host = HOSTS } }));
	assert_null(disk_table_find_device(&table, 0));
	clear_table(&table);
}

/* The kernel reuses the device number of a removed disk. */
static void reused_device_number_finds_new_disk(void **state)
{
	struct disk_table table;
	struct port *port;
	struct sdev *first, *second;
	const dev_t device = makedev(8, 16);

	disk_table_open(&table);
	port = disk_table_port(&table, &(struct disk_port){ .host = 1 });
	first = disk_table_add(&table, port, 0);
	second = disk_table_add(&table, port, 1);
	disk_table_set_device(&table, first, device);
	disk_table_set_device(&table, first, 0);
	assert_null(disk_table_find_device(&table, device));
	disk_table_set_device(&table, second, device);
	assert_ptr_equal(disk_table_find_device(&table, device), second);
	disk_table_remove(&table, first);
	assert_ptr_equal(disk_table_find_device(&table, device), second);
	clear_table(&table);
}

/* Hash chains must stay short, so that the total cost is linear for thousands of disks. */
static void hash_chains_stay_short(void **state)
{
	struct disk_table table;
	size_t longest = 0;

	disk_table_open(&table);
	fill(&table);
	for (size_t i = 0; i < table.addresses.bucket_count; i++) {
		size_t length = 0;

		for (struct hash_node *node = table.addresses.buckets[i]; node; node = node->next)
			length++;
		longest = MAX_OF(longest, length);
	}
	assert_true(table.addresses.bucket_count >= HOSTS * LUNS);
	assert_true(longest <= 16);
	clear_table(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		{ "thousands of disks are found by address and by device number", test_find, NULL,
		  NULL, NULL },
		{ "a reused device number finds the new disk", reused_device_number_finds_new_disk,
		  NULL, NULL, NULL },
		{ "hash chains stay short", hash_chains_stay_short, NULL, NULL, NULL },
	};

	return cmocka_run_group_tests_name("disks: table", tests, NULL, NULL);
}
