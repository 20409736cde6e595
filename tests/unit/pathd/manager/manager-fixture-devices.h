/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adds a fake kernel log and fake block devices to the fixture of the kernel data plane. A program that
 * uses this is linked with the wrappers in manager-fixture-devices.c. Include after cmocka.h.
 */
#pragma once

#include "manager-fixture-planes.h"
#include "maps/health/health.h"
#include "maps/health/volume-reports.h"

#define PLAIN_DISK "sdb0"   /* the fixture's name for LUN 0 of session 1 */
#define UPPER_DEVICE "md"   /* devices with this prefix are stacked on the volume */
#define REPORT_TICK_MS 2100 /* a report follows a change within this time */

/** What sysfs and /proc show. Each test starts with one device, which has a file system but no user. */
extern struct fake_devices {
	char volume[32];        /* the name of the map or plain disk */
	int64_t id;             /* block_device_id() of every device */
	int64_t file_system_id; /* block_file_system_id() of every device but ->unmounted */
	const char *unmounted;  /* may be NULL */
	bool has_user;
} devices;

/** Setups for cmocka. The volume is a map with four paths, or the plain disk of one session. */
int set_up_map(void **state);
int set_up_disk(void **state);
int tear_down_devices(void **state);
#define MAP_ROW(function)                                                        \
	{                                                                        \
		"map: " #function, function, set_up_map, tear_down_devices, NULL \
	}
#define DISK_ROW(function)                                                         \
	{                                                                          \
		"disk: " #function, function, set_up_disk, tear_down_devices, NULL \
	}
#define VOLUME_ROWS(function) MAP_ROW(function), DISK_ROW(function)

/** Appends a message to the kernel's log. The manager reads it in the next loop iteration. */
void kernel_log(const char *format, ...) __attribute__((format(printf, 1, 2)));
/** Like run_ms(), without its limit. */
void pass_ms(struct fixture *fixture, uint64_t ms);

struct volume volume_of(struct fixture *fixture);
/** Returns the reason of the volume's condition, or "". */
const char *reason_of(struct fixture *fixture, enum condition_kind kind);
#define has_condition(fixture, kind) (*reason_of(fixture, kind) != '\0')
/** Returns the event origin of the volume's map or path. */
struct event_origin *origin_of(struct fixture *fixture);
