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

struct disk_address unit_address(const struct unit *unit)
{
	return (struct disk_address){ .port = unit->disk.port, .lun = unit->disk.lun };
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
	list_init(&port->units);
	list_init(&port->scans);
	crew_lane_init(&port->send);
	crew_lane_init(&port->work);
	crew_lane_init(&port->open);
	/* Insert at the head, because lookups for the port's devices follow soon. */
	list_prepend(&table->ports, &port->node);
	return port;
}

void disk_table_remove_port(struct port *port)
{
	list_remove(&port->node);
	free(port);
}

struct unit *disk_table_find(const struct disk_table *table, const struct disk_address *address)
{
	const struct list *bucket =
		&table->addresses[bucket_of(key_of(&address->port, address->lun), table->buckets)];
	struct unit *unit;

	list_for_each(unit, bucket, in_address)
		if (unit->disk.lun == address->lun && port_equal(&unit->disk.port, &address->port))
			return unit;
	return NULL;
}

struct unit *disk_table_find_device(const struct disk_table *table, dev_t device)
{
	const struct list *bucket = &table->devices[bucket_of(device, table->buckets)];
	struct unit *unit;

	if (device == 0)
		return NULL;
	list_for_each(unit, bucket, in_device)
		if (unit->disk.device == device)
			return unit;
	return NULL;
}

static void insert(struct disk_table *table, struct unit *unit)
{
	list_append(&table->addresses[bucket_of(key_of(&unit->disk.port, unit->disk.lun),
						table->buckets)],
		    &unit->in_address);
	if (unit->disk.device != 0)
		list_append(&table->devices[bucket_of(unit->disk.device, table->buckets)],
			    &unit->in_device);
}

/* Double the number of buckets. If out of memory, keep the old ones; the chains just get longer. */
static void grow(struct disk_table *table)
{
	const size_t count = table->buckets * 2;
	struct list *addresses = new_buckets(count);
	struct list *devices = new_buckets(count);
	struct port *port;
	struct unit *unit;

	if (!addresses || !devices) {
		free(addresses);
		free(devices);
		return;
	}
	list_for_each(port, &table->ports, node)
		list_for_each(unit, &port->units, node) {
			list_remove(&unit->in_address);
			list_remove(&unit->in_device);
		}
	disk_table_close(table);
	table->addresses = addresses;
	table->devices = devices;
	table->buckets = count;
	list_for_each(port, &table->ports, node)
		list_for_each(unit, &port->units, node)
			insert(table, unit);
}

struct unit *disk_table_add(struct disk_table *table, struct port *port, uint64_t lun)
{
	struct unit *unit = calloc(1, sizeof(*unit));

	if (!unit)
		return NULL;
	unit->port = port;
	unit->disk.port = port->address;
	unit->disk.lun = lun;
	list_init(&unit->in_address);
	list_init(&unit->in_device);
	if (table->count >= table->buckets)
		grow(table);
	insert(table, unit);
	list_append(&port->units, &unit->node);
	port->unit_count++;
	table->count++;
	return unit;
}

void disk_table_set_device(struct disk_table *table, struct unit *unit, dev_t device)
{
	list_remove(&unit->in_device);
	unit->disk.device = device;
	if (device != 0)
		list_append(&table->devices[bucket_of(device, table->buckets)], &unit->in_device);
}

void disk_table_remove(struct disk_table *table, struct unit *unit)
{
	list_remove(&unit->in_address);
	list_remove(&unit->in_device);
	list_remove(&unit->node);
	unit->port->unit_count--;
	table->count--;
	free(unit);
}
