/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reports the I/O errors of the kernel data plane, which never pass through pathd. Each error in the
 * kernel's log raises a condition of its map or plain disk, which expires when the errors stop.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>

#include "base/array.h"
#include "health.h"
#include "host/block-stack.h"
#include "host/disk-users.h"
#include "host/kernel-log.h"
#include "util/text-file.h"
#include "util/timer.h"

#define QUIET_MS 60000 /* our choice: a monitoring system that polls each minute sees every error */
#define TICK_MS 2000
#define RECORDS_PER_WAKEUP 64

/* A map, or the path of a plain disk. It can be removed while it has a report. The other ID is 0. */
struct volume {
	uint32_t map_id, path_id;
};

struct report {
	struct list node;
	struct volume volume;
	enum condition_kind kind;
	uint64_t until_ms;
	bool in_outage; /* the session of the plain disk was down, so the report ends with that */
	char reason[200];
};

struct io_errors {
	struct manager *manager;
	int fd;
	sd_event_source *source, *timer;
	struct list reports;
	uint64_t burst_until_ms[KERNEL_LOG_BURST - 1]; /* a ring, for the latest failed requests */
	size_t oldest;
	uint64_t incomplete_until_ms; /* until then, the log may have omitted a recent error */
	/* A link for each stopped file system, from its device's name to its ID. It outlasts a restart. */
	char stopped_dir[CONFIG_PATH_MAX + 32];
};

/* ---- volumes and their reports ---- */

/* Errors on a path of a map are retried on other paths, and a standby port is right to reject I/O. */
static bool is_plain_disk(const struct path *path)
{
	const bool unmapped = path->map ? path->map->holds & MAP_HOLD_REJECTED
					: path->membership == PATH_RELEASED ||
						  path->membership == PATH_UNPLACED;

	return unmapped && path_access(path) != POLICY_ACCESS_STANDBY &&
	       path_access(path) != POLICY_ACCESS_UNAVAILABLE;
}

static struct volume find_volume(struct manager *manager, const char *device)
{
	const struct nexus *nexus;
	const struct path *path;
	const struct map *map;
	char name[32];

	list_for_each(map, &manager->maps->all, node)
		if (strcmp(map_device(map, name), device) == 0)
			return (struct volume){ .map_id = map->id };
	list_for_each(nexus, &manager->maps->nexuses, node)
		list_for_each(path, &nexus->paths, node)
			if (is_plain_disk(path) && strcmp(path_device(path, name), device) == 0)
				return (struct volume){ .path_id = path->id };
	return (struct volume){ 0 };
}

/* Raises the report's condition. If the report has expired, clears the condition and frees it. */
static void apply(struct io_errors *errors, struct report *report)
{
	const uint64_t now_ms = manager_now_ms(errors->manager);
	struct map *map = map_by_id(errors->manager, report->volume.map_id);
	struct path *path = map ? NULL : path_find(errors->manager, report->volume.path_id);
	struct event_origin *origin = map ? &map->origin : path ? &path->origin : NULL;
	const bool incomplete = now_ms < errors->incomplete_until_ms &&
				report->kind != CONDITION_FILE_SYSTEM_STOPPED;

	if (origin && now_ms < report->until_ms &&
	    !(path && report->in_outage && path->nexus->number != 0)) {
		condition_raise(
			origin, report->kind, "%s%s%s%s%s", path ? "on disk " : "",
			path ? path_device(path, (char[32]){ 0 }) : "", path ? ", " : "",
			report->reason,
			incomplete
				? " (the kernel limits its log, so other volumes may be affected)"
				: "");
		timer_set_earlier(errors->timer, now_ms + TICK_MS);
		return;
	}
	if (origin && !(map && map_has_alert(map, report->kind)))
		condition_clear(origin, report->kind);
	list_remove(&report->node);
	free(report);
}

/* Replaces an earlier report of the same kind for the same volume. */
static void add_report(struct io_errors *errors, const struct report *from)
{
	struct report *report = malloc(sizeof(*report));
	struct report *earlier, *after;

	if (!report)
		return;
	list_for_each_safe(earlier, after, &errors->reports, node)
		if (earlier->kind == from->kind &&
		    memcmp(&earlier->volume, &from->volume, sizeof(from->volume)) == 0) {
			list_remove(&earlier->node);
			free(earlier);
		}
	*report = *from;
	list_append(&errors->reports, &report->node);
	apply(errors, report);
}

static bool find_use(const char *device, char use[100])
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };
	char dir[NAME_MAX + 32];

	snprintf(dir, sizeof(dir), "/sys/class/block/%s", device);
	return disk_find_user(&uses, dir, use, 100);
}

/* ---- failed requests ---- */

/* The kernel reports the number of suppressed messages only with its next error, which may never come. */
static void count_message(struct io_errors *errors)
{
	const uint64_t now_ms = manager_now_ms(errors->manager);

	if (now_ms < errors->burst_until_ms[errors->oldest])
		errors->incomplete_until_ms = now_ms + QUIET_MS;
	errors->burst_until_ms[errors->oldest] = now_ms + KERNEL_LOG_BURST_MS;
	errors->oldest = (errors->oldest + 1) % ARRAY_SIZE(errors->burst_until_ms);
}

static void explain(int error, struct report *report)
{

	const char *reason = error == EREMOTEIO
				     ? "the target rejects requests"
				     : "requests have failed, and the kernel's log gives no reason";

	report->kind = error == ENOSPC    ? CONDITION_OUT_OF_SPACE
		       : error == EBADE   ? CONDITION_RESERVATION_CONFLICT
		       : error == ENODATA ? CONDITION_MEDIUM_ERROR
					  : CONDITION_IO_FAILED;
	snprintf(report->reason, sizeof(report->reason), "%s",
		 map_alert_reason(report->kind) ?: reason);
}

static void on_failed_request(struct io_errors *errors, enum kernel_log_kind kind,
			      const struct kernel_log_error *logged)
{
	struct report report = {
		.volume = find_volume(errors->manager, logged->device),
		.until_ms = manager_now_ms(errors->manager) + QUIET_MS,
	};
	struct map *map = map_by_id(errors->manager, report.volume.map_id);
	struct path *path = map ? NULL : path_find(errors->manager, report.volume.path_id);
	const bool conflict = logged->error == EBADE;

	if (!map && !path)
		return;
	/* On a passive cluster node, udev and LVM read the LUNs that the active node has reserved. */
	if (conflict && kind == KERNEL_LOG_READ && !find_use(logged->device, (char[100]){ 0 }))
		return;
	if (path) {
		path->logged_errors++;
		report.in_outage = path->nexus->number == 0;
	} else {
		map->status.logged_errors++;
		if (conflict)
			map_suspect_keys(map);
		/* The state of the map or of its reservation reports these, and ends with their cause. */
		if (map->status.state == MANAGER_MAP_FAILING || map_count_usable(map, NULL) == 0 ||
		    (conflict && map->reservation))
			return;
	}
	explain(logged->error, &report);
	add_report(errors, &report);
}

/* ---- stopped file systems ---- */

struct stopped {
	struct io_errors *errors;
	struct report report;
	size_t volumes;
};

static void report_on_volume(void *owner, const char *device)
{
	struct stopped *stopped = owner;
	const struct volume volume = find_volume(stopped->errors->manager, device);

	if (volume.map_id == 0 && volume.path_id == 0)
		return;
	stopped->volumes++;
	stopped->report.volume = volume;
	add_report(stopped->errors, &stopped->report);
}

/* Each tick renews the reports. Returns whether the file system is on one of our volumes. */
static bool report_stopped(struct io_errors *errors, const char *device)
{
	struct stopped stopped = {
		.errors = errors,
		.report = { .kind = CONDITION_FILE_SYSTEM_STOPPED,
			    .until_ms = manager_now_ms(errors->manager) + TICK_MS },
	};
	char use[100];

	snprintf(stopped.report.reason, sizeof(stopped.report.reason),
		 "a file system is read-only or shut down after an error (%.100s)",
		 find_use(device, use) ? use : device);
	block_visit_lower(device, report_on_volume, &stopped);
	return stopped.volumes > 0;
}

static void on_stopped_file_system(struct io_errors *errors, const char *device)
{
	const int64_t id = block_file_system_id(device);
	char link[PATH_MAX], text[24];

	if (id < 0 || !report_stopped(errors, device))
		return;
	snprintf(link, sizeof(link), "%s/%s", errors->stopped_dir, device);
	snprintf(text, sizeof(text), "%" PRId64, id);
	mkdir(errors->stopped_dir, 0755);
	unlink(link);
	if (symlink(text, link) < 0)
		log_line(LOG_LEVEL_WARNING,
			 "cannot create %s: %s; the status will not list this stopped file system",
			 link, strerror(errno));
}

/* Returns whether a file system may still be stopped. */
static bool renew_stopped(struct io_errors *errors)
{
	cleanup(closedirp) DIR *links = SHORTAGE_RETRY(NULL, opendir(errors->stopped_dir));
	bool remains = !links && errno != ENOENT;
	const struct dirent *link;

	while (links && (link = readdir(links))) {
		char text[24] = "";
		int64_t id;

		if (readlinkat(dirfd(links), link->d_name, text, sizeof(text) - 1) < 0)
			continue;
		id = block_file_system_id(link->d_name);
		if (id == -ENOENT || (id > 0 && id != strtoll(text, NULL, 10))) {
			unlinkat(dirfd(links), link->d_name, 0);
		} else {
			report_stopped(errors, link->d_name);
			remains = true;
		}
	}
	return remains;
}

/* ---- event sources ---- */

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct io_errors *errors = owner;
	struct report *report, *after;

	if (renew_stopped(errors))
		timer_set(source, manager_now_ms(errors->manager) + TICK_MS);
	list_for_each_safe(report, after, &errors->reports, node)
		apply(errors, report);
	return 0;
}

static void on_record(struct io_errors *errors, const char *record)
{
	struct kernel_log_error logged;
	const enum kernel_log_kind kind = kernel_log_parse(record, &logged);

	switch (kind) {
	case KERNEL_LOG_READ:
	case KERNEL_LOG_WRITE:
		count_message(errors);
		on_failed_request(errors, kind, &logged);
		break;
	case KERNEL_LOG_OPTIONAL:
		count_message(errors);
		break;
	case KERNEL_LOG_FILE_SYSTEM:
		on_stopped_file_system(errors, logged.device);
		break;
	case KERNEL_LOG_OTHER:
		break;
	}
}

static int on_readable(sd_event_source *source, int fd, uint32_t events, void *owner)
{
	struct io_errors *errors = owner;
	char record[KERNEL_LOG_RECORD_SIZE + 1];

	for (int i = 0; i < RECORDS_PER_WAKEUP; i++) {
		const ssize_t length = read(fd, record, KERNEL_LOG_RECORD_SIZE);

		if (length < 0 && errno == EPIPE) /* the kernel has overwritten unread records */
			errors->incomplete_until_ms = manager_now_ms(errors->manager) + QUIET_MS;
		if (length <= 0)
			break;
		record[length] = '\0';
		on_record(errors, record);
	}
	return 0;
}

/* Earlier records are skipped, because their device names may belong to other volumes by now. */
static int open_log(struct io_errors *errors, const char *path)
{
	errors->fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (errors->fd < 0 || lseek(errors->fd, 0, SEEK_END) < 0)
		return -errno;
	return sd_event_add_io(errors->manager->setup.event, &errors->source, errors->fd, EPOLLIN,
			       on_readable, errors);
}

int io_errors_open(struct manager *manager, struct fault *fault)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct io_errors *errors;
	int code;

	if (!host || !host->error_log)
		return 0;
	errors = manager->maps->io_errors = calloc(1, sizeof(*errors));
	if (!errors)
		return fault_set(fault, -ENOMEM, "cannot monitor I/O errors: out of memory");
	errors->manager = manager;
	list_init(&errors->reports);
	snprintf(errors->stopped_dir, sizeof(errors->stopped_dir), "%s/stopped-file-systems",
		 manager->setup.config->daemon.run_dir);
	code = open_log(errors, host->error_log);
	if (code < 0)
		log_line(
			LOG_LEVEL_WARNING,
			"cannot read %s: %s; pathd reports and counts I/O errors only with access to that device and CAP_SYSLOG",
			host->error_log, strerror(-code));
	code = timer_new(manager->setup.event, on_timer, errors, &errors->timer, fault);
	if (code == 0)
		timer_set(errors->timer, 0);
	return code;
}

bool io_errors_are_counted(const struct manager *manager)
{
	return !manager->maps->io_errors || manager->maps->io_errors->source;
}

bool io_errors_may_be_missing(const struct manager *manager)
{
	const struct io_errors *errors = manager->maps->io_errors;

	return errors &&
	       (!errors->source || manager_now_ms(errors->manager) < errors->incomplete_until_ms);
}

void io_errors_close(struct manager *manager)
{
	cleanup(freep) struct io_errors *errors = take(manager->maps->io_errors);
	struct report *report;

	if (!errors)
		return;
	sd_event_source_disable_unref(errors->source);
	sd_event_source_disable_unref(errors->timer);
	closep(&errors->fd);
	while ((report = list_pop(&errors->reports, struct report, node)))
		free(report);
}
