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
#include "manager/timer.h"

#define MARK_SIZE 256
#define EXCEPT "except-" /* prefix of a disk address: exempt from its port's marker */
#define CLAIM_QUIET_MS 1000
#define CLAIM_MAX_MS 10000 /* maximum delay after the first claim */

static void mark_path(const struct disks *disks, const struct port *port, char out[MARK_SIZE])
{
	const struct disk_port *address = &port->address;
	char session[32];

	if (port->iscsi && sysfs_host_session(address->host, session, sizeof(session)))
		snprintf(out, MARK_SIZE, "%s/claimed/%s", disks->run_dir, session);
	else
		snprintf(out, MARK_SIZE, "%s/claimed/target%" PRIu32 ":%" PRIu32 ":%" PRIu32,
			 disks->run_dir, address->host, address->channel, address->target);
}

static void unit_mark_path(const struct disks *disks, const struct unit *unit, const char *prefix, char out[MARK_SIZE])
{
	const struct disk_address address = unit_address(unit);
	char text[DISK_ADDRESS_SIZE];

	disk_address_format(&address, text);
	snprintf(out, MARK_SIZE, "%s/claimed/%s%s", disks->run_dir, prefix, text);
}

/*
 * Return true for the WWID marker of a LUN that has no map. udev creates the link that is tested,
 * possibly late, so this is reliable only for maps that existed before startup.
 */
static bool is_unused_identity(const char *mark)
{
	static const char *const prefixes[] = { "mpath-", "pathd-" };
	char identity[DISK_IDENTITY_SIZE], path[DISK_IDENTITY_SIZE + 64];

	if (!disk_wwid_parse(mark, identity, sizeof(identity)))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
		snprintf(path, sizeof(path), "/dev/disk/by-id/dm-uuid-%s%s", prefixes[i], identity);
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

static void end_marks(const char *run_dir, bool (*ends)(const char *mark))
{
	char path[192];
	cleanup(closedirp) DIR *directory = NULL;
	const struct dirent *entry;

	snprintf(path, sizeof(path), "%s/claimed", run_dir);
	directory = opendir(path);
	while (directory && (entry = readdir(directory)))
		if (entry->d_name[0] != '.' && ends(entry->d_name))
			unlinkat(dirfd(directory), entry->d_name, 0);
}

void claims_end_stale(const char *run_dir)
{
	end_marks(run_dir, is_stale);
}

void claims_open(const char *run_dir)
{
	char path[192];

	snprintf(path, sizeof(path), "%s/claimed", run_dir);
	mkdir(run_dir, 0755);
	mkdir(path, 0755);
	claims_end_stale(run_dir);
	end_marks(run_dir, is_unused_identity);
}

/* ---- triggering udev for disks that existed before their marker ---- */

struct trigger_job {
	struct crew_job job;
	const char *action; /* a static string */
	size_t count;
	char names[][32];
};

static void run_trigger(struct crew_job *crew_job)
{
	struct trigger_job *job = container_of(crew_job, struct trigger_job, job);

	for (size_t i = 0; i < job->count; i++)
		sysfs_trigger(job->names[i], job->action);
}

static void on_triggered(struct crew_job *crew_job, bool ended)
{
	free(container_of(crew_job, struct trigger_job, job));
}

/* Trigger a uevent for the device @only or, if it is NULL, for all disks of the port. */
static void trigger(struct disks *disks, struct port *port, const struct unit *only, const char *action)
{
	struct trigger_job *job =
		calloc(1, sizeof(*job) + port->unit_count * sizeof(job->names[0]));
	const struct unit *unit;

	if (!job)
		return;
	job->job.run = run_trigger;
	job->job.done = on_triggered;
	job->action = action;
	list_for_each(unit, &port->units, node)
		if (unit->block != 0 && (!only || unit == only))
			memcpy(job->names[job->count++], unit->block_name, sizeof(job->names[0]));
	crew_submit(disks->crew, &port->work, &job->job);
}

/* Create or remove a marker file. Returns true if that changed anything. */
static bool set_mark(const char *path, bool present)
{
	int fd;

	if (!present)
		return unlink(path) == 0;
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	if (fd < 0)
		return false;
	close(fd);
	return true;
}

void disks_claim(struct disks *disks, const struct disk_port *address, bool claimed)
{
	struct port *port = units_port(disks, address);
	char path[MARK_SIZE];

	if (!port)
		return;
	mark_path(disks, port, path);
	if (set_mark(path, claimed))
		trigger(disks, port, NULL, "change");
}

static void mark_unit(struct disks *disks, struct unit *unit, bool claimed)
{
	char path[MARK_SIZE];

	unit->claiming = false;
	unit_mark_path(disks, unit, "", path);
	if (set_mark(path, claimed))
		trigger(disks, unit->port, unit, "change");
}

static void mark_units(struct disks *disks)
{
	struct port *port;
	struct unit *unit;

	list_for_each(port, &disks->table.ports, node)
		list_for_each(unit, &port->units, node)
			if (unit->claiming)
				mark_unit(disks, unit, true);
}

static int on_quiet(sd_event_source *source, uint64_t usec, void *owner)
{
	mark_units(owner);
	return 0;
}

void claims_close(struct disks *disks)
{
	mark_units(disks);
	disks->claim = sd_event_source_disable_unref(disks->claim);
}

/* Start or extend the delay. Returns false if the timer cannot be allocated. */
static bool wait_for_quiet(struct disks *disks)
{
	if (!disks->claim &&
	    timer_new(disks->event, on_quiet, disks, &disks->claim, NULL) < 0)
		return false;
	timer_put_off(disks->claim, CLAIM_QUIET_MS, CLAIM_MAX_MS, &disks->claim_by_ms);
	return true;
}

void disks_claim_unit(struct disks *disks, const struct disk_port *port, uint64_t lun,
		      bool claimed)
{
	struct unit *unit = disk_table_find(&disks->table,
					    &(struct disk_address){ .port = *port, .lun = lun });

	if (!unit)
		return;
	unit->claiming = claimed;
	if (!claimed || !wait_for_quiet(disks))
		mark_unit(disks, unit, claimed);
}

/* An exempted disk gets an "add" uevent, because LVM scans only new disks. */
void disks_except_unit(struct disks *disks, const struct disk_port *port, uint64_t lun, bool excepted)
{
	struct unit *unit = disk_table_find(&disks->table,
					    &(struct disk_address){ .port = *port, .lun = lun });
	char path[MARK_SIZE];

	if (!unit)
		return;
	if (excepted)
		mark_unit(disks, unit, false);
	unit_mark_path(disks, unit, EXCEPT, path);
	if (set_mark(path, excepted))
		trigger(disks, unit->port, unit, excepted ? "add" : "change");
}

void claims_unit_gone(const struct disks *disks, const struct unit *unit)
{
	char path[MARK_SIZE];

	unit_mark_path(disks, unit, "", path);
	set_mark(path, false);
	unit_mark_path(disks, unit, EXCEPT, path);
	set_mark(path, false);
}
