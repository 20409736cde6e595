/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include <errno.h>
#include <stdlib.h>

#define BUCKETS_FIRST 256

/*
 * Mix the key so that every bit affects every bit of the index. The constants are from MurmurHash3.
 */
static size_t bucket_of(uint64_t key, size_t buckets)
{
	key = (key ^ key >> 33) * 0xff51afd7ed558ccdU;
	key = (key ^ key >> 33) * 0xc4ceb9fe1a85ec53U;
	return (size_t)(key ^ key >> 33) & (buckets - 1);
}

static uint64_t key_of(const struct disk_port *port, uint64_t lun)
{
	uint64_t key = lun;

	key = key * 31 + port->host;
	key = key * 31 + port->channel;
	return key * 31 + port->target;
}

static struct list *new_buckets(size_t count)
{
	struct list *buckets = malloc(count * sizeof(*buckets));

	for (size_t i = 0; buckets && i < count; i++)
		list_init(&buckets[i]);
	return buckets;
}

int disk_table_open(struct disk_table *table)
{
	list_init(&table->ports);
	table->count = 0;
	table->buckets = BUCKETS_FIRST;
	table->addresses = new_buckets(BUCKETS_FIRST);
	table->devices = new_buckets(BUCKETS_FIRST);
	return table->addresses && table->devices ? 0 : -ENOMEM;
}

void disk_table_close(struct disk_table *table)
{
	free(table->addresses);
	free(table->devices);
	table->addresses = NULL;
	table->devices = NULL;
}

bool port_equal(const struct disk_port *a, const struct disk_port *b)
{
	return a->host == b->host && a->channel == b->channel && a->target == b->target;
}

struct disk_address sdev_address(const struct sdev *sdev)
{
	return (struct disk_address){ .port = sdev->disk.port, .lun = sdev->disk.lun };
}

struct port *disk_table_find_port(const struct disk_table *table, const struct disk_port *address)
{
	struct port *port;

	list_for_each(port, &table->ports, node)
		if (port_equal(&port->address, address))
			return port;
	return NULL;
}

struct port *disk_table_port(struct disk_table *table, const struct disk_port *address)
{
	struct port *port = disk_table_find_port(table, address);

	if (port)
		return port;
	port = calloc(1, sizeof(*port));
	if (!port)
		return NULL;
	port->address = *address;
	list_init(&port->sdevs);
	list_init(&port->scans);
	worker_queue_init(&port->send);
	worker_queue_init(&port->work);
	worker_queue_init(&port->open);
	/* Insert at the head, because lookups for the port's devices follow soon. */
	list_prepend(&table->ports, &port->node);
	return port;
}

void disk_table_remove_port(struct port *port)
{
	list_remove(&port->node);
	free(port);
}

struct sdev *disk_table_find(const struct disk_table *table, const struct disk_address *address)
{
	const struct list *bucket =
		&table->addresses[bucket_of(key_of(&address->port, address->lun), table->buckets)];
	struct sdev *sdev;

	list_for_each(sdev, bucket, in_address)
		if (sdev->disk.lun == address->lun && port_equal(&sdev->disk.port, &address->port))
			return sdev;
	return NULL;
}

struct sdev *disk_table_find_device(const struct disk_table *table, dev_t device)
{
	const struct list *bucket = &table->devices[bucket_of(device, table->buckets)];
	struct sdev *sdev;

	if (device == 0)
		return NULL;
	list_for_each(sdev, bucket, in_device)
		if (sdev->disk.device == device)
			return sdev;
	return NULL;
}

static void insert(struct disk_table *table, struct sdev *sdev)
{
	list_append(&table->addresses[bucket_of(key_of(&sdev->disk.port, sdev->disk.lun),
						table->buckets)],
		    &sdev->in_address);
	if (sdev->disk.device != 0)
		list_append(&table->devices[bucket_of(sdev->disk.device, table->buckets)],
			    &sdev->in_device);
}

/* Double the number of buckets. If out of memory, keep the old ones; the chains just get longer. */
static void grow(struct disk_table *table)
{
	const size_t count = table->buckets * 2;
	struct list *addresses = new_buckets(count);
	struct list *devices = new_buckets(count);
	struct port *port;
	struct sdev *sdev;

	if (!addresses || !devices) {
		free(addresses);
		free(devices);
		return;
	}
	list_for_each(port, &table->ports, node)
		list_for_each(sdev, &port->sdevs, node) {
			list_remove(&sdev->in_address);
			list_remove(&sdev->in_device);
		}
	disk_table_close(table);
	table->addresses = addresses;
	table->devices = devices;
	table->buckets = count;
	list_for_each(port, &table->ports, node)
		list_for_each(sdev, &port->sdevs, node)
			insert(table, sdev);
}

struct sdev *disk_table_add(struct disk_table *table, struct port *port, uint64_t lun)
{
	struct sdev *sdev = calloc(1, sizeof(*sdev));

	if (!sdev)
		return NULL;
	sdev->port = port;
	sdev->disk.port = port->address;
	sdev->disk.lun = lun;
	list_init(&sdev->in_address);
	list_init(&sdev->in_device);
	if (table->count >= table->buckets)
		grow(table);
	insert(table, sdev);
	list_append(&port->sdevs, &sdev->node);
	port->sdev_count++;
	table->count++;
	return sdev;
}

void disk_table_set_device(struct disk_table *table, struct sdev *sdev, dev_t device)
{
	list_remove(&sdev->in_device);
	sdev->disk.device = device;
	if (device != 0)
		list_append(&table->devices[bucket_of(device, table->buckets)], &sdev->in_device);
}

void disk_table_remove(struct disk_table *table, struct sdev *sdev)
{
	list_remove(&sdev->in_address);
	list_remove(&sdev->in_device);
	list_remove(&sdev->node);
	sdev->port->sdev_count--;
	table->count--;
	free(sdev);
}
