/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Tests dm maps and their worker threads against a fake device-mapper that holds one map. The tests
 * check which tables are loaded and the resulting path states. This file replaces block-stats.c,
 * control.c, device.c, holder.c, library.c, read.c and watch.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <systemd/sd-event.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "unit/pathd/kernel/debug-log.h"
#include "kernel/dm/device.h"
#include "kernel/dm/holder.h"
#include "kernel/dm/map.h"
#include "kernel/dm/read.h"
#include "util/run-state.h"

#include "kernel/publish-map.h"

#define QUIET_MS 300 /* all activity has finished after this time */

/* ---- fake kernel: the devices 8:1, 8:2, ... are written as a, b, ... ---- */

enum obstacle {
	OBSTACLE_NONE,
	LOAD_IGNORED,  /* a load reports success, but the table stays as it is */
	LOAD_UNDONE,   /* another program replaces the table after pathd has read it */
	LOAD_REJECTED, /* with EINVAL */
	RENAME_IGNORED,
	MESSAGE_REJECTED,
};

static struct {
	pthread_mutex_t lock;
	enum obstacle obstacle;
	unsigned int attempts;  /* number of calls that have met the obstacle */
	struct dm_table *table; /* NULL: no map */
	char name[DM_NAME_MAX];
	char uuid[DM_UUID_MAX];
	char log[512];                 /* the tables loaded so far */
	uint64_t disks[8];             /* disk sequence numbers, by minor number */
	unsigned int replaced;         /* minor whose disk is replaced during the next load, or 0 */
	unsigned int fails_after_load; /* minor that fails right after the next load, or 0 */
	unsigned int used;             /* minor that is used directly, bypassing the map, or 0 */
	unsigned int hidden;           /* minor with an unidentifiable exclusive user, or 0 */
	unsigned int mapped;           /* minor that another program's map holds, or 0 */
	unsigned int unregistered; /* number of further loads in which a disk cannot be opened */
	bool any_uuid;             /* every map exists, and has ->table */
	bool lists_map;            /* dm_maps_open() finds the map */
	bool set_read_only;        /* with `blockdev --setro` */
	unsigned int reads;        /* number of dm_read() calls */
	atomic_bool busy;          /* loads and removals block while this is set */
	atomic_uint interrupts;    /* of such a wait, by a signal */
	atomic_bool delay_fail_message; /* the next fail_if_no_path also blocks while busy is set */
} kernel = { .lock = PTHREAD_MUTEX_INITIALIZER };

static struct dm_table *copy_table(const struct dm_table *table)
{
	const size_t bytes = sizeof(*table) + table->path_count * sizeof(table->paths[0]);

	return memcpy(malloc(bytes), table, bytes);
}

/* Activates a table. As in the kernel, all of its paths start as active. */
static void activate_table(const char *how, const struct dm_table *table)
{
	size_t length = strlen(kernel.log);

	free(kernel.table);
	kernel.table = copy_table(table);
	length += (size_t)snprintf(kernel.log + length, sizeof(kernel.log) - length, "%s ", how);
	for (size_t i = 0; i < table->path_count; i++) {
		kernel.table->paths[i].active = true;
		kernel.log[length++] = (char)('a' + minor(table->paths[i].device) - 1);
	}
	snprintf(kernel.log + length, sizeof(kernel.log) - length, "; ");
	if (kernel.fails_after_load > 0)
		dm_table_find(kernel.table, makedev(8, kernel.fails_after_load))->active = false;
	kernel.fails_after_load = 0;
}

/* Checks a table that is loaded but not yet active. Returns 0 or a negative errno. */
static int check_table(const struct dm_table *table, const struct device_check *check,
		       struct fault *fault)
{
	bool used;

	if (kernel.unregistered > 0) {
		kernel.unregistered--;
		return fault_set(fault, -ENXIO, "no such device");
	}
	pthread_mutex_lock(&kernel.lock);
	used = kernel.used != 0 && dm_table_find(table, makedev(8, kernel.used));
	kernel.disks[kernel.replaced]++;
	kernel.replaced = 0;
	pthread_mutex_unlock(&kernel.lock);
	if (used)
		return fault_set(fault, -EBUSY, "busy");
	return check->verify(check->owner) ? 0 : fault_set(fault, -ESTALE, "another disk");
}

static bool meets(enum obstacle obstacle)
{
	kernel.attempts += kernel.obstacle == obstacle;
	assert_in_range(kernel.attempts, 0, 1000); /* a busy loop stops the virtual time */
	return kernel.obstacle == obstacle;
}

void device_start(void)
{
}

int device_create(int control_fd, const char *uuid, const char *name, const struct dm_table *table,
		  const struct device_check *check, struct fault *fault)
{
	const int result = check_table(table, check, fault);

	if (result < 0)
		return result;
	pthread_mutex_lock(&kernel.lock);
	snprintf(kernel.name, sizeof(kernel.name), "%s", name);
	snprintf(kernel.uuid, sizeof(kernel.uuid), "%s", uuid);
	activate_table("create", table);
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

/* Returns false if a signal has interrupted the wait. */
static bool wait_while_busy(void)
{
	sigset_t signals, before;
	bool is_signalled = false;

	sigfillset(&signals);
	pthread_sigmask(SIG_BLOCK, &signals, &before);
	while (kernel.busy && !is_signalled) {
		usleep(1000);
		sigpending(&signals);
		is_signalled = sigismember(&signals, SIGRTMIN);
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	kernel.interrupts += is_signalled;
	return !is_signalled;
}

int device_load(int control_fd, const char *uuid, const struct dm_table *table, bool flush,
		const struct device_check *check, struct fault *fault)
{
	int result;

	if (!wait_while_busy())
		return fault_set(fault, -EINVAL, "the map is not suspended"); /* as in Linux 5.10 */
	result = check_table(table, check, fault);
	if (result < 0 || meets(LOAD_IGNORED))
		return result;
	if (meets(LOAD_REJECTED))
		return fault_set(fault, -EINVAL, "invalid table");
	pthread_mutex_lock(&kernel.lock);
	if (meets(LOAD_UNDONE))
		kernel.log[0] = '\0';
	activate_table("load", table);
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

int device_rename(const char *name, const char *new_name, struct fault *fault)
{
	if (!meets(RENAME_IGNORED))
		snprintf(kernel.name, sizeof(kernel.name), "%s", new_name);
	return 0;
}

int device_remove(int control_fd, const char *uuid, bool deferred, struct fault *fault)
{
	while (kernel.busy)
		usleep(1000);
	pthread_mutex_lock(&kernel.lock);
	free(take(kernel.table));
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

int dm_control_open(struct fault *fault)
{
	return open("/dev/null", O_RDWR | O_CLOEXEC);
}

int dm_control_message(int fd, const char *uuid, const char *text)
{
	unsigned int high, low;

	if (meets(MESSAGE_REJECTED))
		return -EINVAL;
	/* Delay only the first such message, which the no-path timer sends. */
	if (strcmp(text, "fail_if_no_path") == 0 &&
	    atomic_exchange(&kernel.delay_fail_message, false))
		while (kernel.busy)
			usleep(1000);
	pthread_mutex_lock(&kernel.lock);
	if (kernel.table && strstr(text, "_if_no_path"))
		kernel.table->queue = text[0] == 'q';
	if (kernel.table && sscanf(text, "%*[a-z]_path %u:%u", &high, &low) == 2)
		dm_table_find(kernel.table, makedev(high, low))->active = text[0] == 'r';
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

int device_status(const char *uuid, const char *name, struct device *out, struct fault *fault)
{
	if (kernel.lists_map) {
		*out = (struct device){ .exists = true };
		strcpy(out->uuid, kernel.uuid);
		return 0;
	}
	*out = (struct device){ 0 };
	return 0;
}

int device_list(struct device **out, size_t *count, struct fault *fault)
{
	*out = calloc(1, sizeof(**out));
	*count = kernel.lists_map;
	return 0;
}

int dm_read(const char *uuid, struct device *out, struct dm_table **table, struct fault *fault)
{
	cleanup(freep) struct dm_table *cached = take(*table);

	pthread_mutex_lock(&kernel.lock);
	*out = (struct device){ .device = makedev(254, 0) };
	kernel.reads++;
	if (kernel.table && (kernel.any_uuid || strcmp(uuid, kernel.uuid) == 0)) {
		out->exists = true;
		snprintf(out->name, sizeof(out->name), "%s", kernel.name);
		snprintf(out->uuid, sizeof(out->uuid), "%s", uuid);
		*table = copy_table(kernel.table);
		(*table)->read_only |= kernel.set_read_only;
		out->read_only = (*table)->read_only;
		/* With a matching cached table, only the status is read, which lacks this flag. */
		if (cached && cached->path_count == kernel.table->path_count)
			(*table)->queue = cached->queue;
	}
	pthread_mutex_unlock(&kernel.lock);
	return 0;
}

static struct block_stats counters; /* of every device */
static unsigned int disk_counter_reads, map_counter_reads;
static unsigned int retrying_minor; /* of a disk whose command is retried indefinitely, or 0 */

void block_stats_read(dev_t device, struct block_stats *out)
{
	disk_counter_reads += major(device) == 8;
	map_counter_reads += major(device) != 8;
	*out = counters;
	if (major(device) == 8 && retrying_minor != 0)
		*out = minor(device) == retrying_minor
			       ? (struct block_stats){ 0 }
			       : (struct block_stats){ .reads = counters.reads };
}

void block_stats_reread(struct block_stats_files *files, size_t index, dev_t device,
			struct block_stats *out)
{
	block_stats_read(device, out);
}

void block_stats_files_truncate(struct block_stats_files *files, size_t count)
{
}

/* Lists only 8:1, with one more read than block_stats_read() reports. */
struct block_stats_row *block_stats_read_all(size_t *count)
{
	struct block_stats_row *row = malloc(sizeof(*row));

	*row = (struct block_stats_row){ makedev(8, 1), counters };
	row->stats.reads++;
	*count = 1;
	return row;
}

static uint32_t writes_inflight;

uint32_t block_stats_scsi_errors(dev_t device)
{
	static uint32_t errors;

	return minor(device) == retrying_minor ? ++errors : 0;
}

uint32_t block_stats_writes_inflight(dev_t device)
{
	return writes_inflight;
}

/* minor of a disk that LVM holds; the kernel still lets a map use it */
static atomic_uint lvm_minor;

size_t holder_count(dev_t device)
{
	size_t count = minor(device) == lvm_minor;

	pthread_mutex_lock(&kernel.lock);
	count += (kernel.table && dm_table_find(kernel.table, device)) +
		 (minor(device) == kernel.mapped);
	pthread_mutex_unlock(&kernel.lock);
	return count;
}

bool holder_find(dev_t device, struct disk_uses *uses, char *text, size_t size)
{
	bool used;

	pthread_mutex_lock(&kernel.lock);
	used = kernel.used == minor(device);
	pthread_mutex_unlock(&kernel.lock);
	snprintf(text, size, "used");
	return used;
}

bool holder_is_exclusive(dev_t device, char *text, size_t size)
{
	bool hidden;

	pthread_mutex_lock(&kernel.lock);
	hidden = kernel.hidden == minor(device);
	pthread_mutex_unlock(&kernel.lock);
	snprintf(text, size, "in use");
	return hidden;
}

bool holder_find_user(const struct device *device, uint64_t since_ms, char *text, size_t size)
{
	snprintf(text, size, "%s is in use", device->name);
	return true;
}

bool holder_is_gone(dev_t device)
{
	return false;
}

bool holder_is_other_disk(dev_t device, uint64_t sequence)
{
	bool other;

	pthread_mutex_lock(&kernel.lock);
	other = kernel.disks[minor(device)] != sequence;
	pthread_mutex_unlock(&kernel.lock);
	return other;
}

bool holder_find_map(dev_t device, bool (*fits)(void *owner, const char *uuid), void *owner,
		     char *text, size_t size)
{
	if (minor(device) == kernel.mapped)
		return fits(owner, "mpath-1of-another-program");
	if (minor(device) != atomic_load(&lvm_minor) || !fits(owner, "LVM-1"))
		return false;
	snprintf(text, size, "a volume");
	return true;
}

int watch_open(struct dm_maps *maps, struct dm_watch **out, struct fault *fault)
{
	return 0;
}

void watch_close(struct dm_watch *watch)
{
}

/* ---- the caller of dm_maps ---- */

static struct sd_event *event;
static struct dm_maps *maps;
static enum plane_no_path no_path; /* passed to publish_map() */
static bool holds_io;              /* passed to publish_map() */
static bool shared;                /* passed to publish_map() */
static bool write_protected;       /* passed to publish_map() */
static const char *policy;         /* passed to publish_map() */
static uint32_t last_failed_path;  /* last path reported by path_failed() */

static uint32_t no_path_timeout_ms; /* passed to publish_map() */

static void on_path_failed(void *owner, uint32_t map_id, uint32_t path_id)
{
	last_failed_path = path_id;
}

static uint32_t idle_session; /* last session reported by path_idle() */

static void on_path_idle(void *owner, uint32_t session_id, uint32_t nexus, uint64_t lun)
{
	assert_int_equal(nexus, 7);
	idle_session = session_id;
}

static void on_open_count_changed(void *owner, uint32_t map_id, uint32_t open_count)
{
}

static void on_ignored_event(void *owner, uint32_t map_id)
{
}

/* Makes the kernel differ from the desired state "AA" in the way that meets the obstacle. */
static void disturb(void)
{
	struct dm_map *map = dm_map_by_id(maps, 1);

	if (kernel.obstacle == RENAME_IGNORED)
		strcpy(kernel.name, "other");
	else if (kernel.obstacle == MESSAGE_REJECTED)
		kernel.table->queue = false;
	else
		kernel.table->path_count = 1;
	map->work.reread = true;
	dm_map_refresh_status(map);
}

static void on_loaded(void *owner, uint32_t map_id)
{
	if (kernel.obstacle == LOAD_UNDONE)
		disturb();
}

static void on_removed(void *owner, struct dm_map *map)
{
}

static void on_no_path(void *owner, uint32_t map_id, bool starved)
{
}

static char load_error[FAULT_TEXT_MAX]; /* last reported error */

static unsigned int repair_reports; /* number of errors with ELOOP */

static void on_fault(void *owner, uint32_t map_id, const struct fault *fault)
{
	repair_reports += fault->code == -ELOOP;
	snprintf(load_error, sizeof(load_error), "%s", fault->text);
}

static char shared_by[FAULT_TEXT_MAX]; /* last reported second user */

static void on_used_outside_map(void *owner, uint32_t map_id, const struct fault *fault)
{
	snprintf(shared_by, sizeof(shared_by), "%s", fault->text);
}

static enum plane_outside_change outside_change; /* the last that was reported */

static void on_changed_externally(void *owner, uint32_t map_id, enum plane_outside_change change)
{
	outside_change = change;
	if (change == PLANE_OUTSIDE_REMOVED)
		dm_map_remove(dm_map_by_id(maps, map_id), false);
}

static unsigned int io_reports; /* number of map_io_report() callbacks */
static struct plane_io_report last_report;

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
	io_reports++;
	last_report = *report;
}

static uint32_t busy_session; /* 0: none */

static bool session_is_idle(void *owner, uint32_t session_id)
{
	return session_id != busy_session;
}

static void on_disk_mapped(void *owner, dev_t device)
{
	fail_msg("the data plane took its own map for that of another program");
}

static const struct dm_maps_events events = {
	.session_is_idle = session_is_idle,
	.path_failed = on_path_failed,
	.path_idle = on_path_idle,
	.loaded = on_loaded,
	.load_failed = on_fault,
	.remove_failed = on_fault,
	.disk_mapped = on_disk_mapped,
	.removed = on_removed,
};

static const struct plane_events manager_events = {
	.map_changed_externally = on_changed_externally,
	.map_no_path_changed = on_no_path,
	.map_expired = on_ignored_event,
	.map_clients = on_open_count_changed,
	.map_shared = on_used_outside_map,
	.map_io_report = on_io_report,
};

static int set_up(void **state)
{
	struct plane_config config = { .events = &manager_events };
	struct fault fault = { 0 };

	kernel.log[0] = '\0';
	kernel.obstacle = OBSTACLE_NONE;
	kernel.attempts = repair_reports = 0;
	kernel.any_uuid = false;
	kernel.set_read_only = false;
	kernel.used = 0;
	kernel.mapped = 0;
	memset(kernel.disks, 0, sizeof(kernel.disks));
	counters = (struct block_stats){ 0 };
	retrying_minor = 0;
	last_failed_path = 0;
	load_error[0] = '\0';
	outside_change = PLANE_OUTSIDE_NONE;
	shared_by[0] = '\0';
	no_path = PLANE_NO_PATH_QUEUE;
	no_path_timeout_ms = 50;
	policy = "round-robin";
	holds_io = false;
	shared = false;
	write_protected = false;
	assert_int_equal(sd_event_new(&event), 0);
	config.event = event;
	assert_int_equal(dm_maps_open(&config, "mpath-", &events, NULL, &maps, &fault), 0);
	dm_maps_set_adopting(maps, false);
	return 0;
}

static int tear_down(void **state)
{
	busy_session = 0;
	kernel.busy = false; /* a failed test may have left it set */
	dm_maps_close(maps);
	sd_event_unref(event);
	free(take(kernel.table));
	return 0;
}

static void run(uint32_t ms)
{
	uint64_t now = 0, end;

	sd_event_now(event, CLOCK_MONOTONIC, &now);
	for (end = now + ms * 1000ULL; now < end; sd_event_now(event, CLOCK_MONOTONIC, &now))
		sd_event_run(event, end - now);
}

/*
 * Publishes a map. @text has one character per disk: A is a usable path, F an unusable path, f an
 * unusable path whose session is down, - no disk, and o a disk of the same LUN that is not a path.
 */
static void publish_as(uint32_t map_id, const char *identity, const char *text)
{
	struct dm_maps_path entries[8];
	struct plane_path paths[8];
	dev_t others[8];
	size_t other_count = 0;
	struct plane_map_config config = {
		.map_id = map_id,
		.name = "disk",
		.wwid = identity,
		.spec.policy = policy_find(policy),
		.spec.no_path = no_path,
		.spec.no_path_timeout_ms = no_path_timeout_ms,
		.paths = paths,
		.spec.options.allow_direct_use = shared,
		.spec.lun.read_only = write_protected,
	};
	struct fault fault = { 0 };

	for (uint32_t i = 0; text[i]; i++) {
		if (text[i] == 'o')
			others[other_count++] = makedev(8, i + 1);
		if (text[i] == 'o' || text[i] == '-')
			continue;
		paths[config.path_count] = (struct plane_path){ .path_id = i + 1,
								.session_id = i + 1 };
		entries[config.path_count++] = (struct dm_maps_path){
			.device = makedev(8, i + 1),
			.usable = text[i] == 'A',
			.disconnected = text[i] == 'f',
		};
	}
	assert_int_equal(publish_map(maps, &config, entries, 2048, others, other_count, holds_io,
				     &fault),
			 0);
}

/* Checks map 1 for users. @other is another disk of its LUN, or 0. */
static void refresh_users(dev_t other)
{
	struct dm_map *map = dm_map_by_id(maps, 1);

	dm_map_set_others(map, &other, other != 0);
	dm_map_refresh_users(map);
}

static void publish(const char *text)
{
	publish_as(1, "wwid", text);
}

/* Asserts the tables loaded since the last call, and the path states (upper case: active). */
static void expect(const char *log, const char *paths)
{
	char now[16] = "", loaded[sizeof(kernel.log)];

	run(QUIET_MS);
	pthread_mutex_lock(&kernel.lock);
	for (size_t i = 0; kernel.table && i < kernel.table->path_count; i++)
		now[i] = (char)((kernel.table->paths[i].active ? 'A' : 'a') +
				minor(kernel.table->paths[i].device) - 1);
	memcpy(loaded, kernel.log, sizeof(loaded));
	kernel.log[0] = '\0';
	pthread_mutex_unlock(&kernel.lock);
	assert_string_equal(loaded, log);
	assert_string_equal(now, paths);
}

/* ---- table loads ---- */

static void path_is_added_once_it_is_usable(void **state)
{
	publish("AF");
	expect("create a; ", "A");
	publish("AFA");
	expect("load ac; ", "AC");
	publish("AAA");
	expect("load abc; ", "ABC");
}

static void path_in_table_is_reinstated_without_reload(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	publish("AF");
	expect("", "Ab");
	publish("AA");
	expect("", "AB");
}

static void reconciler_logs_each_decision_once_with_its_reason(void **state)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	take_log();
	publish("A");
	expect("create a; ", "A");
	assert_string_equal(
		take_log(),
		"dm mpath-wwid: path 1 (session 1, disk 8:1) is active: the manager has enabled it\n"
		"dm mpath-wwid: queue I/O that has no path: the no-path timeout has not expired\n"
		"dm mpath-wwid: start a load job: the map does not exist\n"
		"dm mpath-wwid: the load job has loaded the table\n");
	publish("A");
	run(10000);
	assert_string_equal(take_log(), "");
	publish("f");
	run(10000);
	assert_string_equal(
		take_log(),
		"dm mpath-wwid: the no-path time starts: every path has failed during one wait\n"
		"dm mpath-wwid: the map has no active path\n"
		"dm mpath-wwid: the no-path timer stops the queueing in 50 ms\n"
		"dm mpath-wwid: path 1 (session 1, disk 8:1) is failed: its session is not up\n"
		"dm mpath-wwid: the no-path timer has expired\n"
		"dm mpath-wwid: fail I/O that has no path: the no-path timeout has expired\n");
}

static void reload_omits_failed_path_unless_session_is_down(void **state)
{
	publish("AAA");
	expect("create abc; ", "ABC");
	publish("AFf");
	expect("", "Abc");
	publish("AFfA");
	expect("load acd; ", "AcD");
}

static void reload_is_deferred_while_io_is_held(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	holds_io = true;
	publish("AfA");
	expect("", "Ab");
	publish("ffA"); /* no path is active, so the load blocks no I/O */
	expect("load abc; ", "abC");
	publish("ffAA");
	expect("", "abC");
	holds_io = false;
	publish("ffAA");
	expect("load abcd; ", "abCD");
}

/* The load would wait for the held I/O, and block the path that returns in the meantime. */
static void reload_stays_deferred_while_no_path_is_usable(void **state)
{
	publish("AAA");
	expect("create abc; ", "ABC");
	holds_io = true;
	publish("fAf");
	expect("", "aBc");
	publish("fA-");
	expect("", "aBc");
	publish("ff-");
	expect("", "abc");
	publish("fA-");
	expect("", "aBc");
	holds_io = false;
	publish("fA-");
	expect("load ab; ", "aB");
}

/* The kernel cannot open a disk without a session and would reject the whole table. */
static void path_without_session_is_not_added(void **state)
{
	publish("Af");
	expect("create a; ", "A");
	publish("AfA");
	expect("load ac; ", "AC");
	publish("AAA");
	expect("load abc; ", "ABC");
}

static void burst_of_new_paths_needs_only_two_loads(void **state)
{
	publish("AFFF");
	run(60);
	publish("AAFF");
	run(60);
	publish("AAAF");
	run(60);
	publish("AAAA");
	expect("create a; load abcd; ", "ABCD");
}

static void first_usable_path_is_loaded_without_waiting_for_more(void **state)
{
	publish("AFF");
	expect("create a; ", "A");
	publish("FFF");
	expect("", "a");
	publish("FAF");
	run(120);
	pthread_mutex_lock(&kernel.lock);
	assert_string_equal(kernel.log, "load b; ");
	pthread_mutex_unlock(&kernel.lock);
}

static void reused_device_number_is_not_loaded(void **state)
{
	kernel.disks[2] = 7;
	publish("AA");
	expect("create a; ", "A");
}

static void disk_replaced_during_load_is_never_activated(void **state)
{
	publish("A");
	expect("create a; ", "A");
	kernel.replaced = 3;
	publish("AAA");
	expect("load ab; ", "AB");
}

static void disk_replaced_during_create_is_omitted(void **state)
{
	kernel.replaced = 1;
	publish("AA");
	expect("create b; ", "B");
}

static void replacement_of_only_disk_is_reported(void **state)
{
	kernel.replaced = 1;
	publish("A");
	expect("", "");
	assert_string_equal(
		load_error,
		"map disk has no usable path: device number 8:1 now belongs to a different disk");
}

static void set_used_disk(unsigned int disk)
{
	pthread_mutex_lock(&kernel.lock);
	kernel.used = disk;
	pthread_mutex_unlock(&kernel.lock);
}

/* Two independent users of the same LUN would corrupt its data. */
static void directly_used_lun_gets_no_map(void **state)
{
	set_used_disk(2);
	publish("AAA");
	expect("", ""); /* waits long enough for one retry */
	set_used_disk(0);
	publish("AAAA"); /* a new path triggers a load without the retry delay */
	expect("create abcd; ", "ABCD");
}

static void lun_used_through_failed_path_gets_no_map(void **state)
{
	set_used_disk(1);
	publish("fA");
	expect("", "");
	publish("FAA");
	expect("", "");
	set_used_disk(0);
	publish("FAAA");
	expect("create bcd; ", "BCD");
}

static void directly_used_lun_gets_map_if_second_user_is_allowed(void **state)
{
	set_used_disk(2);
	publish("AAA");
	expect("", "");
	assert_string_equal(load_error, "map disk was not created: used "
					"(allow-second-user = yes in [map] disables this check)");
	shared = true;
	publish("AAA");
	expect("create ac; ", "AC");
	set_used_disk(0);
}

static void directly_used_disk_is_not_added_to_map(void **state)
{
	publish("A-A");
	expect("create ac; ", "AC");
	set_used_disk(2);
	publish("AAA");
	expect("", "AC");
	set_used_disk(0);
	publish("AAAA");
	expect("load abcd; ", "ABCD");
}

static void load_does_not_recreate_a_map_that_was_just_removed(void **state)
{
	publish("A");
	expect("create a; ", "A");
	device_remove(-1, kernel.uuid, false, NULL);
	dm_map_by_id(maps, 1)->work.urgent = true; /* the load detects the removal first */
	publish("AA");
	expect("", "");
	assert_int_equal(outside_change, PLANE_OUTSIDE_REMOVED);
}

static void load_keeps_the_queueing_off_that_was_just_stopped(void **state)
{
	no_path = PLANE_NO_PATH_QUEUE;
	publish("AA");
	expect("create ab; ", "AB");
	publish("FF");
	expect("", "ab");
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
	dm_control_message(-1, kernel.uuid, "fail_if_no_path");
	publish("F");
	run(QUIET_MS);
	assert_false(kernel.table->queue);
	assert_int_equal(outside_change, PLANE_OUTSIDE_QUEUE_STOPPED);
	publish("A");
	run(QUIET_MS);
	assert_true(kernel.table->queue);
}

static void queueing_that_was_stopped_unnoticed_is_restored_before_an_outage(void **state)
{
	no_path = PLANE_NO_PATH_QUEUE;
	publish("AA");
	expect("create ab; ", "AB");
	dm_control_message(-1, kernel.uuid, "fail_if_no_path");
	publish("FF");
	expect("", "ab");
	assert_true(kernel.table->queue);
}

static void expired_map_queues_again_when_its_policy_becomes_queue(void **state)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	no_path_timeout_ms = 10;
	publish("A");
	expect("create a; ", "A");
	publish("F");
	run(QUIET_MS);
	assert_false(kernel.table->queue);
	no_path = PLANE_NO_PATH_QUEUE;
	publish("F");
	run(QUIET_MS);
	assert_true(kernel.table->queue);
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
}

static void lun_used_through_non_path_disk_gets_no_map(void **state)
{
	set_used_disk(3);
	publish("AAo");
	expect("", "");
	assert_string_equal(load_error,
			    "map disk was not created: used, and is a path to the same LUN "
			    "(allow-second-user = yes in [map] disables this check)");
	set_used_disk(0);
	publish("AAoA");
	expect("create abd; ", "ABD");
}

/* In this case the hint must not suggest allow-second-user. */
static void foreign_map_on_lun_suggests_adoption(void **state)
{
	kernel.mapped = 3;
	set_used_disk(3);
	publish("AAo");
	expect("", "");
	assert_string_equal(load_error,
			    "map disk was not created: used, and is a path to the same LUN "
			    "(set adopt = all in [daemon] to let pathd take over that map and its "
			    "sessions)");
	set_used_disk(0);
}

static void set_hidden_user(unsigned int disk)
{
	pthread_mutex_lock(&kernel.lock);
	kernel.hidden = disk;
	pthread_mutex_unlock(&kernel.lock);
}

static void exclusively_opened_disk_prevents_map(void **state)
{
	set_hidden_user(3);
	publish("AAo");
	expect("", "");
	set_hidden_user(0);
	publish("AAoA");
	expect("create abd; ", "ABD");
}

static void user_of_non_path_disk_is_reported_until_it_closes(void **state)
{
	publish("A-o");
	expect("create a; ", "A");
	set_used_disk(3);
	publish("AAo");
	expect("load ab; ", "AB");
	assert_string_equal(shared_by, "used");
	set_used_disk(0);
	for (int i = 0; i < 100 && *shared_by; i++)
		run(100);
	assert_string_equal(shared_by, "");
}

static void later_second_user_is_detected(void **state)
{
	const dev_t other = makedev(8, 3);

	publish("A");
	expect("create a; ", "A");
	set_used_disk(3);
	refresh_users(other);
	expect("", "A");
	assert_string_equal(shared_by, "used");
	set_used_disk(0);
}

static void lvm_volume_on_path_is_a_second_user(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	lvm_minor = 2;
	refresh_users(0);
	expect("", "AB");
	assert_string_equal(shared_by, "a volume");
	lvm_minor = 0;
	for (int i = 0; i < 100 && *shared_by; i++)
		run(100);
	assert_string_equal(shared_by, "");
}

static void user_of_path_is_reported_until_it_closes(void **state)
{
	publish("A-A");
	expect("create ac; ", "AC");
	set_used_disk(2);
	publish("AAA");
	expect("", "AC");
	assert_string_equal(shared_by, "used");
	set_used_disk(0);
	for (int i = 0; i < 100 && *shared_by; i++)
		run(100);
	assert_string_equal(shared_by, "");
	expect("load abc; ", "ABC");
}

static void second_user_is_cleared_when_disk_is_removed(void **state)
{
	publish("A-A");
	expect("create ac; ", "AC");
	set_used_disk(2);
	publish("AAA");
	expect("", "AC");
	assert_string_equal(shared_by, "used");
	dm_maps_device_removed(maps, makedev(8, 2));
	set_used_disk(0);
	publish("A-A");
	for (int i = 0; i < 100 && *shared_by; i++)
		run(100);
	assert_string_equal(shared_by, "");
}

/* ---- repairs without an effect ---- */

static void meet_obstacle_for_two_minutes(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	kernel.obstacle = (enum obstacle)(uintptr_t)*state;
	disturb();
	run(120000);
}

static void repair_backs_off_and_is_reported_once_until_it_works(void **state)
{
	meet_obstacle_for_two_minutes(state);
	assert_in_range(kernel.attempts, 15, 45);
	assert_int_equal(repair_reports, 1);
	assert_int_equal(dm_map_by_id(maps, 1)->callbacks.error.code, -ELOOP);
	kernel.obstacle = OBSTACLE_NONE;
	run(20000);
	assert_int_equal(dm_map_by_id(maps, 1)->callbacks.error.code, 0);
	assert_true(kernel.table->path_count == 2 && kernel.table->queue);
	assert_string_equal(kernel.name, "disk");
}

/* The failover needs a message for the first path, and in most rows a load for the second. */
static void failover_does_not_wait_for_the_backoff(void **state)
{
	const dev_t first = makedev(8, 1);

	meet_obstacle_for_two_minutes(state);
	assert_false(
		backoff_is_due(&dm_map_by_id(maps, 1)->work.repairs, dm_maps_now_ms(maps) + 10) &&
		backoff_is_due(&dm_map_by_id(maps, 1)->work.failures, dm_maps_now_ms(maps) + 10));
	kernel.obstacle = OBSTACLE_NONE;
	fail_devices(maps, &first, 1);
	run(10);
	assert_true(dm_table_find(kernel.table, makedev(8, 2))->active);
	assert_true(!dm_table_find(kernel.table, first) ||
		    !dm_table_find(kernel.table, first)->active);
}

static void occasional_repairs_are_immediate_and_no_problem(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	for (int i = 0; i < 20; i++) {
		disturb();
		expect("load ab; ", "AB");
		run(10000);
	}
	assert_int_equal(repair_reports, 0);
}

/* ---- concurrent events ---- */

static void path_that_fails_during_load_stays_failed(void **state)
{
	const dev_t first = makedev(8, 1);

	publish("AA");
	expect("create ab; ", "AB");
	kernel.busy = true;
	publish("AAA");
	run(100);
	fail_devices(maps, &first, 1); /* sends a message during the load */
	run(20);
	kernel.fails_after_load = 3;
	kernel.busy = false;
	expect("load bc; ", "Bc"); /* the first load would have activated the failed path */
	assert_int_equal(last_failed_path, 3);
}

static void hung_load_does_not_block_other_maps(void **state)
{
	publish("A");
	expect("create a; ", "A");
	kernel.busy = true;
	publish("AA");
	run(100);
	publish_as(2, "other", "--A");
	expect("create c; ", "C");
	kernel.busy = false;
}

static void hung_load_is_reported_until_it_completes(void **state)
{
	publish("A");
	expect("create a; ", "A");
	kernel.busy = true;
	publish("AA");
	run(29000);
	assert_string_equal(load_error, "");
	run(2000);
	assert_non_null(strstr(load_error, "within 30 s"));
	kernel.busy = false;
	expect("load ab; ", "AB");
	assert_int_equal(dm_map_by_id(maps, 1)->callbacks.error.code, 0);
}

static void disk_that_cannot_be_opened_yet_is_no_error(void **state)
{
	kernel.unregistered = 3;
	publish("A");
	run(1000);
	expect("create a; ", "A");
	assert_string_equal(load_error, "");
}

static void disk_that_can_never_be_opened_is_reported(void **state)
{
	kernel.unregistered = 100;
	publish("A");
	run(1000);
	assert_string_equal(load_error, "no such device");
	kernel.unregistered = 0;
}

static void returning_lun_waits_for_removal_of_old_map(void **state)
{
	publish("A");
	expect("create a; ", "A");
	kernel.busy = true;
	dm_map_remove(dm_map_by_id(maps, 1), false);
	run(20);
	publish_as(2, "wwid", "-A");
	expect("", "A");
	kernel.busy = false;
	expect("create b; ", "B");
}

static bool is_queueing(void)
{
	bool queue;

	pthread_mutex_lock(&kernel.lock);
	queue = kernel.table->queue;
	pthread_mutex_unlock(&kernel.lock);
	return queue;
}

/* Lets the no-path timeout expire, and leaves its fail_if_no_path message blocked in flight. */
static void expire_no_path_timeout(void)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	publish("A");
	expect("create a; ", "A");
	kernel.busy = true;
	kernel.delay_fail_message = true;
	publish("F");
	run(100);
}

static void path_recovery_during_timeout_restores_queueing(void **state)
{
	expire_no_path_timeout();
	publish("A");
	run(20);
	kernel.busy = false;
	expect("", "A");
	assert_true(is_queueing());
}

static void fence_during_timeout_leaves_queueing_off(void **state)
{
	expire_no_path_timeout();
	no_path = PLANE_NO_PATH_FAIL;
	publish("F");
	run(20);
	kernel.busy = false;
	expect("", "a");
	assert_false(is_queueing());
}

/* Lets the timer thread stop the queueing, without running the event loop that it notifies. */
static void expire_no_path_timeout_unnoticed(void)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	publish("A");
	expect("create a; ", "A");
	publish("F");
	run(49);
	usleep(2000); /* virtual time */
	assert_false(is_queueing());
}

static void path_recovery_right_after_timeout_restores_queueing(void **state)
{
	expire_no_path_timeout_unnoticed();
	publish("A");
	expect("", "A");
	assert_true(is_queueing());
}

static void timeout_extended_right_after_expiry_restores_queueing(void **state)
{
	expire_no_path_timeout_unnoticed();
	no_path_timeout_ms = 200;
	publish("F");
	run(20);
	assert_true(is_queueing());
	expect("", "a");
	assert_false(is_queueing());
}

static void queueing_stops_exactly_at_no_path_timeout(void **state)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	publish("A");
	expect("create a; ", "A");
	publish("F");
	run(49);
	assert_true(is_queueing());
	run(1);
	assert_false(is_queueing());
}

/* Returns whether an interrupt ends a load of the table "bc" that waits for I/O. */
static bool interrupts_a_load(void)
{
	struct dm_map *map = dm_map_by_id(maps, 1);

	kernel.busy = true;
	kernel.interrupts = 0;
	publish("-AA");
	expect("", "AB");
	dm_interrupt_send(&map->work.job->interrupt);
	run(QUIET_MS);
	return kernel.interrupts > 0;
}

static void interrupted_load_is_repeated_without_an_error(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	assert_true(interrupts_a_load());
	kernel.busy = false;
	run(2 * QUIET_MS);
	expect("load bc; ", "BC");
	assert_string_equal(load_error, "");
}

static void resize_is_not_interrupted(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	kernel.table->size_sectors /= 2;
	assert_false(interrupts_a_load());
}

static void load_of_a_bio_based_map_is_not_interrupted(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	kernel.table->bio_mode = true;
	assert_false(interrupts_a_load());
}

/* The only path fails for 20 ms, works for 10 ms, and fails again. */
static void expect_timeout_after_second_failure(uint32_t inflight, uint64_t *completes, uint32_t ms)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	publish("A");
	expect("create a; ", "A");
	counters = (struct block_stats){ .reads = 7, .inflight = inflight };
	publish("F");
	run(20);
	publish("A");
	run(10);
	if (completes)
		(*completes)++;
	publish("F");
	writes_inflight = 0;
	run(ms - 1);
	assert_true(is_queueing());
	run(1);
	assert_false(is_queueing());
}

static void returning_path_does_not_restart_timeout(void **state)
{
	expect_timeout_after_second_failure(1, NULL, 20);
}

static void completed_request_restarts_timeout(void **state)
{
	expect_timeout_after_second_failure(1, &counters.reads, 50);
}

static void completed_write_restarts_timeout_of_writes(void **state)
{
	writes_inflight = 1;
	expect_timeout_after_second_failure(1, &counters.writes, 50);
}

static void completed_read_does_not_restart_timeout_of_writes(void **state)
{
	writes_inflight = 1;
	expect_timeout_after_second_failure(1, &counters.reads, 20);
}

static void outage_of_idle_map_does_not_shorten_next_timeout(void **state)
{
	expect_timeout_after_second_failure(0, NULL, 50);
}

/* The paths fail in turn, and each returns before the other fails. */
static void fail_in_turn(uint32_t inflight, uint64_t *completes)
{
	static const char *const steps[] = { "FA", "AA", "AF", "AA" };

	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		counters.inflight = inflight;
		if (completes)
			(*completes)++;
		publish(steps[i]);
		run(1);
	}
}

static void create_map_with_timeout(uint32_t timeout_ms)
{
	no_path = PLANE_NO_PATH_TIMEOUT;
	no_path_timeout_ms = timeout_ms;
	publish("AA");
	expect("create ab; ", "AB");
	counters.reads = 7;
}

static void paths_that_fail_after_the_deadline_stay_failed_until_the_request_ends(void **state)
{
	create_map_with_timeout(5000);
	fail_in_turn(1, NULL);
	run(4000);
	fail_in_turn(1, NULL);
	expect("", "AB");
	assert_true(is_queueing());
	run(1000);
	fail_in_turn(1, NULL);
	expect("", "ab");
	assert_false(is_queueing());
	counters.reads++;
	expect("", "AB");
	assert_true(is_queueing());
}

static void paths_return_after_the_deadline_if_requests_complete(void **state)
{
	create_map_with_timeout(50);
	fail_in_turn(1, &counters.reads);
	run(100);
	fail_in_turn(1, &counters.reads);
	expect("", "AB");
	assert_true(is_queueing());
}

static void deadline_does_not_start_while_a_path_has_not_failed(void **state)
{
	create_map_with_timeout(50);
	counters.inflight = 1;
	for (int i = 0; i < 3; i++) {
		publish("FA");
		run(100);
		publish("AA");
		expect("", "AB");
	}
}

static void path_does_not_stay_failed_on_an_idle_map(void **state)
{
	create_map_with_timeout(50);
	fail_in_turn(1, NULL);
	run(100);
	publish("FA");
	publish("AA");
	expect("", "aB");
	counters.inflight = 0;
	run(1000);
	expect("", "AB");
}

static void paths_never_stay_failed_if_the_map_queues_indefinitely(void **state)
{
	create_map_with_timeout(50);
	no_path = PLANE_NO_PATH_QUEUE;
	fail_in_turn(1, NULL);
	run(100);
	fail_in_turn(1, NULL);
	expect("", "AB");
}

static void retried_command_is_a_stall_although_other_requests_complete(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	retrying_minor = 2;
	counters.inflight = 1;
	busy_session = 1;
	for (int i = 0; i < 25; i++) {
		counters.reads++;
		run(100);
	}
	assert_int_equal(last_report.stalled, 1);
	assert_int_equal(last_report.path_id, 2);
}

static void run_with_other_requests(uint32_t ms)
{
	for (uint32_t i = 0; i < ms / 100; i++) {
		counters.reads++;
		run(100);
	}
}

static void load_waits_only_for_the_requests_of_a_stuck_path(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	retrying_minor = 2;
	counters.inflight = 1;
	busy_session = 1;
	run_with_other_requests(2500);
	publish("AFA");
	run_with_other_requests(5000);
	expect("", "Ab");
	retrying_minor = 0;
	counters.inflight = 0;
	run_with_other_requests(200);
	expect("load ac; ", "AC");
}

/* The last path fails and the request is requeued between two samples. */
static void stall_keeps_its_start_when_the_request_returns_to_the_map(void **state)
{
	create_map_with_timeout(60000);
	retrying_minor = 2;
	counters.inflight = 1;
	busy_session = 1;
	for (int i = 0; i < 70; i++) {
		counters.reads++;
		run(100);
	}
	counters.inflight = 0;
	publish("FF");
	run(9000);
	counters.reads += 10;
	counters.read_ms += 60000;
	run(200);
	assert_in_range(last_report.longest_ms, 14500, 16200);
}

/* Calls dm_maps_may_write() with these sysfs values for the map on top of disk 8:1. */
static bool may_write(const char *inflight, const char *iostats)
{
	char root[] = "/tmp/test-dm.XXXXXX", command[512];
	bool may;

	assert_non_null(mkdtemp(root));
	snprintf(
		command, sizeof(command),
		"cd %s && mkdir -p sys/dev/block/8:1/holders/dm-0/queue && "
		"cd sys/dev/block/8:1/holders/dm-0 && echo '%s' >inflight && echo '%s' >queue/iostats",
		root, inflight, iostats);
	assert_int_equal(system(command), 0);
	may = dm_maps_may_write(root, makedev(8, 1));
	assert_true(dm_maps_may_write(root, makedev(8, 2))); /* unknown disk: assume writes */
	snprintf(command, sizeof(command), "rm -r %s", root);
	assert_int_equal(system(command), 0);
	return may;
}

static void may_write_is_false_only_with_no_writes_in_flight(void **state)
{
	assert_true(may_write("       0        1", "1"));
	assert_false(may_write("       7        0", "1"));
	assert_true(may_write("       0        0", "0")); /* I/O accounting is disabled */
	assert_true(may_write("", "1"));
}

static bool is_reported_idle(uint32_t session_id)
{
	idle_session = 0;
	dm_path_check_idle(dm_path_of_lun(maps, session_id, 0, NULL), 7);
	run(QUIET_MS);
	return idle_session == session_id;
}

static void path_is_idle_only_by_a_new_count_and_without_other_users(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	kernel.table->paths[1].idle = true;
	assert_false(is_reported_idle(1));
	assert_true(is_reported_idle(2));

	lvm_minor = 2;
	assert_false(is_reported_idle(2));
	lvm_minor = 0;

	kernel.used = 3;
	refresh_users(makedev(8, 3));
	run(QUIET_MS);
	assert_false(is_reported_idle(2));
	kernel.used = 0;
	refresh_users(makedev(8, 3));
	run(QUIET_MS);
	assert_true(is_reported_idle(2));

	kernel.table->paths[1].idle = false; /* the cached table still has the old count */
	assert_false(is_reported_idle(2));

	kernel.table->paths[1].idle = shared = true;
	publish("AA");
	assert_false(is_reported_idle(2));
}

/* Each report makes the manager read the counters, which must not cause another report. */
static void map_reports_io_only_if_it_has_completed_requests(void **state)
{
	struct plane_path_stats stats;

	publish("AA");
	expect("create ab; ", "AB");
	io_reports = 0;
	for (unsigned int i = 0; i < 6; i++) {
		counters.reads += i == 3;
		busy_session = 1;
		assert_true(dm_maps_path_stats(maps, 1, 1, &stats));
		run(1000);
		assert_int_equal(io_reports, i >= 3);
	}
}

static uint64_t reads_of_path(uint32_t path_id)
{
	struct plane_path_stats stats;

	assert_true(dm_maps_path_stats(maps, 1, path_id, &stats));
	return stats.reads;
}

static void query_returns_current_counters(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	counters.reads = 10;
	dm_maps_read_counters(maps, 1);
	assert_int_equal(reads_of_path(1), 10);
	counters.reads = 20;
	dm_maps_read_counters(maps, PLANE_ALL_MAPS);
	assert_int_equal(reads_of_path(1), 21);
	assert_int_equal(reads_of_path(2), 20);
}

/* Queries the maps 1 to @count after @pause_ms. Returns the number of status jobs that it caused. */
static unsigned int query_all_maps(uint32_t count, uint32_t pause_ms)
{
	struct plane_map_stats stats;

	run(pause_ms);
	kernel.reads = 0;
	dm_maps_read_counters(maps, PLANE_ALL_MAPS);
	for (uint32_t id = 1; id <= count; id++)
		assert_true(dm_maps_stats(maps, id, &stats));
	run(QUIET_MS);
	return kernel.reads;
}

static void polling_reads_the_status_of_a_few_maps_at_a_time(void **state)
{
	kernel.any_uuid = true;
	for (uint32_t id = 1; id <= 20; id++) {
		char identity[16];

		snprintf(identity, sizeof(identity), "wwid%u", id);
		publish_as(id, identity, "A");
		run(QUIET_MS);
	}
	assert_int_equal(query_all_maps(20, 1000), 20);
	assert_int_equal(query_all_maps(20, 1000), 8);
	assert_int_equal(query_all_maps(20, 1000), 4);
	assert_int_equal(query_all_maps(20, 1000), 8);
	assert_int_equal(query_all_maps(20, 60000), 20);
}

static unsigned int samples_in_ten_seconds(void)
{
	run(5000);
	map_counter_reads = disk_counter_reads = 0;
	run(10000);
	return map_counter_reads;
}

static void sampling_period_follows_the_suspicion(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	busy_session = 3; /* of another map */
	assert_int_equal(samples_in_ten_seconds(), 2);
	busy_session = 2;
	assert_int_equal(samples_in_ten_seconds(), 10);
	assert_int_equal(disk_counter_reads, 0);
	busy_session = 0;
	counters.inflight = 1; /* without any traffic */
	assert_int_equal(samples_in_ten_seconds(), 50);
	assert_int_equal(last_report.stalled, 1);
}

static void path_stats_return_the_last_sample_without_a_job(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	busy_session = 1;
	run(1000);
	counters.reads = 10;
	kernel.reads = 0;
	assert_int_not_equal(reads_of_path(1), 10);
	run(1000);
	assert_int_equal(reads_of_path(1), 10);
	assert_int_equal(kernel.reads, 0);
}

static void rejected_checks_are_no_stall_if_the_map_has_no_open_request(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	retrying_minor = 2;
	busy_session = 1;
	for (int i = 0; i < 10; i++) {
		counters.reads++;
		run(1000);
		assert_int_equal(last_report.longest_ms, 0);
	}
}

/* ---- restarts ---- */

static void restart(struct run_state *notes)
{
	const struct plane_config config = { .event = event,
					     .events = &manager_events,
					     .run_state = notes };
	struct fault fault = { 0 };

	dm_maps_close(maps);
	kernel.lists_map = kernel.table != NULL;
	assert_int_equal(dm_maps_open(&config, "mpath-", &events, NULL, &maps, &fault), 0);
	kernel.lists_map = false;
	dm_maps_expect(maps, "wwid", no_path, no_path_timeout_ms);
}

static void unknown_disk_is_only_failed_while_requests_are_in_flight(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	restart(NULL);
	counters.inflight = 1;
	publish("-A");
	dm_maps_set_adopting(maps, false);
	expect("", "aB");
	counters.inflight = 0;
	run(2000);
	expect("load b; ", "B");
}

/* Simulates `blockdev --setro` or `blockdev --setrw`, and makes pathd read the map. */
static void set_read_only(bool read_only)
{
	pthread_mutex_lock(&kernel.lock);
	kernel.set_read_only = read_only;
	pthread_mutex_unlock(&kernel.lock);
	refresh_users(0);
}

static void setro_causes_no_load_and_does_not_enter_the_table(void **state)
{
	publish("A");
	expect("create a; ", "A");
	set_read_only(true);
	expect("", "A");
	publish("AA");
	expect("load ab; ", "AB");
	assert_false(kernel.table->read_only);
	set_read_only(false);
	expect("", "AB");
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
}

static void table_follows_write_protection_after_setro(void **state)
{
	publish("A");
	expect("create a; ", "A");
	set_read_only(true);
	expect("", "A");
	for (int i = 0; i < 2; i++) {
		write_protected = !write_protected;
		publish("A");
		expect("load a; ", "A");
		assert_int_equal(kernel.table->read_only, write_protected);
	}
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
}

/* The LUN may have been write-protected when the previous daemon loaded the table. */
static void adopted_read_only_map_is_loaded_once(void **state)
{
	publish("A");
	expect("create a; ", "A");
	set_read_only(true);
	expect("", "A");
	restart(NULL);
	publish("A");
	dm_maps_set_adopting(maps, false);
	expect("load a; ", "A");
	assert_false(kernel.table->read_only);
	refresh_users(0);
	expect("", "A");
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
}

/* Earlier versions gave the policy failover the selector round-robin. */
static void adopted_table_gets_the_new_selector_in_one_load(void **state)
{
	publish("AA");
	expect("create ab; ", "AB");
	restart(NULL);
	policy = "failover";
	publish("AA");
	expect("", "AB");
	dm_maps_set_adopting(maps, false);
	expect("load ab; ", "AB");
	assert_string_equal(kernel.table->selector, "queue-length");
	refresh_users(0);
	expect("", "AB");
	assert_int_equal(outside_change, PLANE_OUTSIDE_NONE);
}

static struct run_state *open_notes(void)
{
	char directory[] = "/tmp/test-dm-XXXXXX";
	struct run_state *notes;
	struct fault fault;

	assert_int_equal(run_state_open(event, mkdtemp(directory), "", &notes, &fault), 0);
	run_state_stop(notes); /* keeps them in memory only */
	assert_int_equal(rmdir(directory), 0);
	return notes;
}

/* Each row restarts the daemon in an outage with a timeout of 100 s. */
static void restart_keeps_the_deadline_of_the_same_outage(void **state)
{
	static const struct {
		uint32_t after_s, completed, new_timeout_s, adoption_s, fails_after_s;
	} rows[] = {
		{ 40, 0, 100, 0, 60 },  { 95, 0, 100, 0, 20 }, /* the paths are checked first */
		{ 95, 0, 100, 30, 30 },                        /* however long that takes */
		{ 40, 1, 100, 0, 100 }, /* the note is from an earlier outage */
		{ 40, 0, 70, 0, 60 },   /* a shorter timeout does not advance the deadline */
	};
	struct run_state *notes = open_notes();

	no_path = PLANE_NO_PATH_TIMEOUT;
	restart(notes);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		no_path_timeout_ms = 100000;
		counters.reads++;
		publish("A");
		run(QUIET_MS);
		publish("f");
		run(rows[i].after_s * 1000);
		counters.reads += rows[i].completed;
		no_path_timeout_ms = rows[i].new_timeout_s * 1000;
		restart(notes);
		dm_maps_set_adopting(maps, rows[i].adoption_s > 0);
		run(rows[i].fails_after_s * 1000 - 50);
		assert_true(is_queueing());
		dm_maps_set_adopting(maps, false);
		run(100);
		assert_false(is_queueing());
	}
	restart(NULL);
	run_state_close(notes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define ROW(name, obstacle)                                                     \
	{                                                                       \
#name ": " #obstacle, name, set_up, tear_down, (void *)obstacle \
	}
#define OBSTACLE(obstacle)                                                   \
	ROW(repair_backs_off_and_is_reported_once_until_it_works, obstacle), \
		ROW(failover_does_not_wait_for_the_backoff, obstacle)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(path_is_added_once_it_is_usable),
		TEST(path_in_table_is_reinstated_without_reload),
		TEST(reconciler_logs_each_decision_once_with_its_reason),
		TEST(reload_omits_failed_path_unless_session_is_down),
		TEST(reload_is_deferred_while_io_is_held),
		TEST(reload_stays_deferred_while_no_path_is_usable),
		TEST(path_without_session_is_not_added),
		TEST(burst_of_new_paths_needs_only_two_loads),
		TEST(first_usable_path_is_loaded_without_waiting_for_more),
		TEST(reused_device_number_is_not_loaded),
		TEST(directly_used_lun_gets_no_map),
		TEST(lun_used_through_failed_path_gets_no_map),
		TEST(directly_used_lun_gets_map_if_second_user_is_allowed),
		TEST(directly_used_disk_is_not_added_to_map),
		TEST(load_does_not_recreate_a_map_that_was_just_removed),
		TEST(load_keeps_the_queueing_off_that_was_just_stopped),
		TEST(queueing_that_was_stopped_unnoticed_is_restored_before_an_outage),
		TEST(expired_map_queues_again_when_its_policy_becomes_queue),
		TEST(lun_used_through_non_path_disk_gets_no_map),
		TEST(foreign_map_on_lun_suggests_adoption),
		TEST(exclusively_opened_disk_prevents_map),
		TEST(user_of_non_path_disk_is_reported_until_it_closes),
		TEST(later_second_user_is_detected),
		TEST(lvm_volume_on_path_is_a_second_user),
		TEST(user_of_path_is_reported_until_it_closes),
		TEST(second_user_is_cleared_when_disk_is_removed),
		TEST(disk_replaced_during_load_is_never_activated),
		TEST(disk_replaced_during_create_is_omitted),
		TEST(replacement_of_only_disk_is_reported),
		OBSTACLE(LOAD_IGNORED),
		OBSTACLE(LOAD_UNDONE),
		OBSTACLE(LOAD_REJECTED),
		OBSTACLE(RENAME_IGNORED),
		OBSTACLE(MESSAGE_REJECTED),
		TEST(occasional_repairs_are_immediate_and_no_problem),
		TEST(path_that_fails_during_load_stays_failed),
		TEST(hung_load_does_not_block_other_maps),
		TEST(hung_load_is_reported_until_it_completes),
		TEST(disk_that_cannot_be_opened_yet_is_no_error),
		TEST(disk_that_can_never_be_opened_is_reported),
		TEST(returning_lun_waits_for_removal_of_old_map),
		TEST(queueing_stops_exactly_at_no_path_timeout),
		TEST(interrupted_load_is_repeated_without_an_error),
		TEST(resize_is_not_interrupted),
		TEST(load_of_a_bio_based_map_is_not_interrupted),
		TEST(returning_path_does_not_restart_timeout),
		TEST(completed_request_restarts_timeout),
		TEST(completed_write_restarts_timeout_of_writes),
		TEST(completed_read_does_not_restart_timeout_of_writes),
		TEST(outage_of_idle_map_does_not_shorten_next_timeout),
		TEST(paths_that_fail_after_the_deadline_stay_failed_until_the_request_ends),
		TEST(paths_return_after_the_deadline_if_requests_complete),
		TEST(deadline_does_not_start_while_a_path_has_not_failed),
		TEST(path_does_not_stay_failed_on_an_idle_map),
		TEST(paths_never_stay_failed_if_the_map_queues_indefinitely),
		TEST(retried_command_is_a_stall_although_other_requests_complete),
		TEST(load_waits_only_for_the_requests_of_a_stuck_path),
		TEST(stall_keeps_its_start_when_the_request_returns_to_the_map),
		TEST(path_recovery_during_timeout_restores_queueing),
		TEST(path_recovery_right_after_timeout_restores_queueing),
		TEST(timeout_extended_right_after_expiry_restores_queueing),
		TEST(fence_during_timeout_leaves_queueing_off),
		TEST(map_reports_io_only_if_it_has_completed_requests),
		TEST(query_returns_current_counters),
		TEST(polling_reads_the_status_of_a_few_maps_at_a_time),
		TEST(sampling_period_follows_the_suspicion),
		TEST(path_stats_return_the_last_sample_without_a_job),
		TEST(rejected_checks_are_no_stall_if_the_map_has_no_open_request),
		TEST(unknown_disk_is_only_failed_while_requests_are_in_flight),
		TEST(setro_causes_no_load_and_does_not_enter_the_table),
		TEST(table_follows_write_protection_after_setro),
		TEST(adopted_read_only_map_is_loaded_once),
		TEST(path_is_idle_only_by_a_new_count_and_without_other_users),
		TEST(adopted_table_gets_the_new_selector_in_one_load),
		TEST(restart_keeps_the_deadline_of_the_same_outage),
		cmocka_unit_test(may_write_is_false_only_with_no_writes_in_flight),
	};

	return cmocka_run_group_tests_name("maps", tests, NULL, NULL);
}
