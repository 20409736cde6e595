/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "table.h"

#include <stdlib.h>

#include "util/memory.h"

static uint64_t hash_of(const struct disk_port *port, uint64_t lun)
{
	uint64_t key = lun;

	key = key * 31 + port->host;
	key = key * 31 + port->channel;
	return hash_number(key * 31 + port->target);
}

void disk_table_open(struct disk_table *table)
{
	list_init(&table->ports);
	hash_init(&table->addresses);
	hash_init(&table->devices);
}

void disk_table_close(struct disk_table *table)
{
	hash_clear(&table->addresses);
	hash_clear(&table->devices);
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
	port = memory_new(sizeof(*port));
	port->address = *address;
	list_init(&port->sdevs);
	list_init(&port->scans);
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
	struct sdev *sdev;

	hash_for_each(sdev, &table->addresses, hash_of(&address->port, address->lun), in_address)
		if (sdev->disk.lun == address->lun && port_equal(&sdev->disk.port, &address->port))
			return sdev;
	return NULL;
}

struct sdev *disk_table_find_device(const struct disk_table *table, dev_t device)
{
	struct sdev *sdev;

	hash_for_each(sdev, &table->devices, hash_number(device), in_device)
		if (sdev->disk.device == device)
			return sdev;
	return NULL;
}

struct sdev *disk_table_add(struct disk_table *table, struct port *port, uint64_t lun)
{
	struct sdev *sdev = memory_new(sizeof(*sdev));

	sdev->port = port;
	list_init(&sdev->batch);
	list_init(&sdev->channels);
	sdev->disk.port = port->address;
	sdev->disk.lun = lun;
	hash_put(&table->addresses, &sdev->in_address, hash_of(&port->address, lun));
	list_append(&port->sdevs, &sdev->node);
	port->sdev_count++;
	return sdev;
}

void disk_table_set_device(struct disk_table *table, struct sdev *sdev, dev_t device)
{
	hash_remove(&table->devices, &sdev->in_device);
	sdev->disk.device = device;
	if (device != 0)
		hash_put(&table->devices, &sdev->in_device, hash_number(device));
}

void disk_table_remove(struct disk_table *table, struct sdev *sdev)
{
	hash_remove(&table->addresses, &sdev->in_address);
	hash_remove(&table->devices, &sdev->in_device);
	list_remove(&sdev->node);
	sdev->port->sdev_count--;
	free(sdev);
}
