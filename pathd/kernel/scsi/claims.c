/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Maintain the marker files in RUN_DIR/claimed that identify the disks that belong to pathd. The
 * udev rules test these files without running a program.
 *
 * - An iSCSI port is marked by its session name, which is not reused until reboot.
 * - Any other port is marked by its target address, until its host is removed, or its disks are
 *   marked individually.
 * - The LUN of a map is marked by its WWID, which also protects disks that another program
 *   attaches.
 *
 * Markers outlive the daemon, so the disks stay claimed while it is not running.
 *
 * udev must process a disk again after it is marked. If all disks of a host become maps, that is
 * more work than creating the maps. Individual disks are therefore marked only after no further
 * claim has arrived for a while.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "disks-private.h"
#include "util/memory.h"
#include "util/timer.h"

#define MARK_SIZE 256
#define EXCEPT "except-" /* prefix of a disk address: exempt from its port's marker */
#define CLAIM_QUIET_MS 1000
#define CLAIM_MAX_MS 10000 /* maximum delay after the first claim */

static void port_marker_path(const struct disks *disks, const struct port *port,
			     char out[MARK_SIZE])
{
	const struct disk_port *address = &port->address;
	char session[32];

	if (port->iscsi && sysfs_host_session(address->host, session, sizeof(session)))
		snprintf(out, MARK_SIZE, "%s/claimed/%s", disks->run_dir, session);
	else
		snprintf(out, MARK_SIZE, "%s/claimed/target%" PRIu32 ":%" PRIu32 ":%" PRIu32,
			 disks->run_dir, address->host, address->channel, address->target);
}

static void sdev_marker_path(const struct disks *disks, const struct sdev *sdev, const char *prefix,
			     char out[MARK_SIZE])
{
	const struct disk_address address = sdev_address(sdev);
	char text[DISK_ADDRESS_SIZE];

	disk_address_format(&address, text);
	snprintf(out, MARK_SIZE, "%s/claimed/%s%s", disks->run_dir, prefix, text);
}

/*
 * Return true for the WWID marker of a LUN that has no map. udev creates the link that is tested,
 * possibly late, so this is reliable only for maps that existed before startup.
 */
static bool is_unused_wwid(const char *mark)
{
	static const char *const prefixes[] = { "mpath-", "pathd-" };
	char wwid[DISK_IDENTITY_SIZE], path[DISK_IDENTITY_SIZE + 64];

	if (!disk_wwid_parse(mark, wwid, sizeof(wwid)))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		snprintf(path, sizeof(path), "/dev/disk/by-id/dm-uuid-%s%s", prefixes[i], wwid);
		if (access(path, F_OK) == 0)
			return false;
	}
	return true;
}

/* Return true if the session, host or device that a marker refers to no longer exists. */
static bool is_stale(const char *mark)
{
	struct disk_address address;
	char host[32];
	unsigned int number;

	if (disk_wwid_is_worldwide(mark))
		return false;
	if (strncmp(mark, EXCEPT, strlen(EXCEPT)) == 0)
		mark += strlen(EXCEPT);
	if (disk_address_parse(mark, strlen(mark), &address))
		return !sysfs_class_exists("scsi_device", mark);

	if (sscanf(mark, "target%u:", &number) == 1) {
		snprintf(host, sizeof(host), "host%u", number);
		return !sysfs_class_exists("scsi_host", host);
	}
	return !sysfs_class_exists("iscsi_session", mark);
}

static void closedirp(DIR **directory)
{
	if (*directory)
		closedir(*directory);
}

static void remove_markers(const char *run_dir, bool (*should_remove)(const char *mark))
{
	char path[192];
	cleanup(closedirp) DIR *directory = NULL;
	const struct dirent *entry;

	snprintf(path, sizeof(path), "%s/claimed", run_dir);
	directory = opendir(path);
	while (directory && (entry = readdir(directory)))
		if (entry->d_name[0] != '.' && should_remove(entry->d_name))
			unlinkat(dirfd(directory), entry->d_name, 0);
}

void claims_remove_stale(const char *run_dir)
{
	remove_markers(run_dir, is_stale);
}

void claims_open(const char *run_dir)
{
	char path[192];

	snprintf(path, sizeof(path), "%s/claimed", run_dir);
	mkdir(run_dir, 0755);
	mkdir(path, 0755);
	claims_remove_stale(run_dir);
	remove_markers(run_dir, is_unused_wwid);
}

/* ---- triggering udev for disks that existed before their marker ---- */

struct trigger_job {
	struct pool_job job;
	const char *action; /* a static string */
	size_t count;
	char names[][32];
};

static void run_trigger(struct pool_job *pool_job)
{
	struct trigger_job *job = container_of(pool_job, struct trigger_job, job);

	for (size_t i = 0; i < job->count; i++)
		sysfs_trigger(job->names[i], job->action);
}

static void on_triggered(struct pool_job *pool_job)
{
	free(container_of(pool_job, struct trigger_job, job));
}

/* Trigger a uevent for the device @only or, if it is NULL, for all disks of the port. */
static void trigger(struct disks *disks, struct port *port, const struct sdev *only,
		    const char *action)
{
	struct trigger_job *job =
		memory_new(sizeof(*job) + port->sdev_count * sizeof(job->names[0]));
	const struct sdev *sdev;

	job->job.run = run_trigger;
	job->job.done = on_triggered;
	job->action = action;
	list_for_each(sdev, &port->sdevs, node)
		if (sdev->block != 0 && (!only || sdev == only))
			memcpy(job->names[job->count++], sdev->block_name, sizeof(job->names[0]));
	port_submit(disks, port, PORT_QUEUE_WORK, &job->job);
}

/* Create or remove a marker file. Returns true if that changed anything. */
static bool set_marker(const char *path, bool present)
{
	/* Unlike open(), mknod() needs no free descriptor. */
	return (present ? mknod(path, S_IFREG | 0644, 0) : unlink(path)) == 0;
}

void disks_claim(struct disks *disks, const struct disk_port *address, bool claimed)
{
	struct port *port = disks_ensure_port(disks, address);
	char path[MARK_SIZE];

	if (!port)
		return;
	port_marker_path(disks, port, path);
	if (set_marker(path, claimed))
		trigger(disks, port, NULL, "change");
}

static void mark_sdev(struct disks *disks, struct sdev *sdev, bool claimed)
{
	char path[MARK_SIZE];

	sdev->claim_pending = false;
	sdev_marker_path(disks, sdev, "", path);
	if (set_marker(path, claimed))
		trigger(disks, sdev->port, sdev, "change");
}

static void mark_pending_sdevs(struct disks *disks)
{
	struct port *port;
	struct sdev *sdev;

	list_for_each(port, &disks->table.ports, node)
		list_for_each(sdev, &port->sdevs, node)
			if (sdev->claim_pending)
				mark_sdev(disks, sdev, true);
}

static int on_mark_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	mark_pending_sdevs(owner);
	return 0;
}

void claims_close(struct disks *disks)
{
	mark_pending_sdevs(disks);
	disks->claim_timer = sd_event_source_disable_unref(disks->claim_timer);
}

/* Start or extend the delay. */
static void wait_for_quiet(struct disks *disks)
{
	if (!disks->claim_timer)
		disks->claim_timer = timer_new(disks->event, on_mark_timer, disks);
	timer_debounce(disks->claim_timer, CLAIM_QUIET_MS, CLAIM_MAX_MS, &disks->claim_deadline_ms);
}

void disks_claim_lun(struct disks *disks, const struct disk_port *port, uint64_t lun, bool claimed)
{
	struct sdev *sdev = disk_table_find(&disks->table,
					    &(struct disk_address){ .port = *port, .lun = lun });

	if (!sdev)
		return;
	sdev->claim_pending = claimed;
	if (claimed)
		wait_for_quiet(disks);
	else
		mark_sdev(disks, sdev, claimed);
}

/* An exempted disk gets an "add" uevent, because LVM scans only new disks. */
void disks_exempt_lun(struct disks *disks, const struct disk_port *port, uint64_t lun,
		      bool excepted)
{
	struct sdev *sdev = disk_table_find(&disks->table,
					    &(struct disk_address){ .port = *port, .lun = lun });
	char path[MARK_SIZE];

	if (!sdev)
		return;
	if (excepted)
		mark_sdev(disks, sdev, false);
	sdev_marker_path(disks, sdev, EXCEPT, path);
	if (!set_marker(path, excepted))
		return;
	trigger(disks, sdev->port, sdev, excepted ? "add" : "change");
	if (excepted)
		disks_bind(disks, port, lun);
}

bool disks_is_new(const struct disks *disks, const struct disk_port *port, uint64_t lun)
{
	const struct sdev *sdev =
		disk_table_find(&disks->table, &(struct disk_address){ .port = *port, .lun = lun });
	char claim[MARK_SIZE], exemption[MARK_SIZE];

	if (!sdev)
		return false;
	if (!sdev->port->iscsi)
		return sdev->port->session[0] && !sdev->inherited;
	port_marker_path(disks, sdev->port, claim);
	sdev_marker_path(disks, sdev, EXCEPT, exemption);
	return access(claim, F_OK) == 0 && access(exemption, F_OK) < 0;
}

void claims_sdev_removed(const struct disks *disks, const struct sdev *sdev)
{
	char path[MARK_SIZE];

	sdev_marker_path(disks, sdev, "", path);
	set_marker(path, false);
	sdev_marker_path(disks, sdev, EXCEPT, path);
	set_marker(path, false);
}
