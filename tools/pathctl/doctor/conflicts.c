/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks for iscsid and multipathd: whether they run now or are socket-activated, whether
 * multipathd will start at the next boot, and which sessions pathd does not reconnect.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

#include "doctor.h"

#define MASK_ISCSID "`systemctl mask --now iscsid.socket iscsid.service`"

static void add_map(struct doctor *doctor, const char *path, void *owner)
{
	char name[128];
	char uuid[160];

	if (machine_read(doctor, uuid, sizeof(uuid), "%s/dm/uuid", path) &&
	    strncmp(uuid, "mpath-", 6) == 0 &&
	    machine_read(doctor, name, sizeof(name), "%s/dm/name", path))
		list_add(owner, 200, name);
}

static void report_multipathd(struct doctor *doctor, enum level level, const char *remedy,
			      const char *consequence)
{
	char maps[200] = "";
	char pid[32] = "";

	machine_each(doctor, "/sys/block/dm-*", add_map, maps);
	if (doctor->conflict.multipathd_pid > 0)
		snprintf(pid, sizeof(pid), " (pid %d)", doctor->conflict.multipathd_pid);
	add_finding(doctor, level, "multipathd", remedy, "%s%s%s%s%s",
		    doctor->conflict.multipathd == CONFLICT_RUNNING
			    ? "running"
			    : "can be started by socket activation",
		    pid, consequence, *maps ? "; maps that multipathd would manage: " : "", maps);
}

static void check_multipathd(struct doctor *doctor)
{
	const struct conflict *conflict = &doctor->conflict;
	const char *danger = conflict_warning(conflict, true, false);

	if (conflict->multipathd == CONFLICT_ABSENT)
		add_finding(doctor, LEVEL_OK, "multipathd", NULL,
			    conflict->is_replacement ? "replaced by pathd's own multipathd "
						       "command"
						     : "not running");
	else if (!doctor->kernel_plane)
		report_multipathd(doctor, LEVEL_NOTE, NULL,
				  "; this does not affect the engine data plane");
	else if (!doctor->config->daemon.coexist_with_multipathd)
		report_multipathd(doctor, LEVEL_PROBLEM,
				  IMPORT_REMEDY ", or set coexist-with-multipathd = yes",
				  "; it would take over or remove pathd's maps, so the kernel data "
				  "plane refuses to start");
	else if (danger)
		add_finding(doctor, LEVEL_WARNING, "multipathd", NULL, "%s", danger);
	else
		add_finding(doctor, LEVEL_OK, "multipathd", NULL,
			    "running alongside pathd (coexist-with-multipathd = yes); its blacklist "
			    "excludes pathd's disks");
}

static bool lvm_uses_udev(const struct doctor *doctor, const char *path)
{
	cleanup(fclosep) FILE *file = machine_open(doctor, path);
	char line[256], source[8];

	while (file && fgets(line, sizeof(line), file))
		if (sscanf(line, " external_device_info_source = \"%7[a-z]", source) == 1)
			return strcmp(source, "udev") == 0;
	return false;
}

/* By default, LVM recognizes a path only by a UUID prefix or a file that multipathd acts on too. */
static void check_lvm(struct doctor *doctor)
{
	cleanup(fclosep) FILE *installed = machine_open(doctor, "/etc/lvm/lvm.conf");

	if (installed && doctor->kernel_plane && doctor->config->daemon.coexist_with_multipathd &&
	    !lvm_uses_udev(doctor, "/etc/lvm/lvmlocal.conf") &&
	    !lvm_uses_udev(doctor, "/etc/lvm/lvm.conf"))
		add_finding(doctor, LEVEL_WARNING, "LVM",
			    "set external_device_info_source = \"udev\" in the section devices of "
			    "/etc/lvm/lvm.conf",
			    "with coexist-with-multipathd, it takes the paths of pathd's maps for "
			    "duplicate volumes");
}

/* When iscsid starts, it logs in again on every session whose sysfs creator is not -1. */
static void add_session_at_risk(struct doctor *doctor, const char *path, void *owner)
{
	if (is_pathd_session(doctor, path) && machine_number(doctor, -1, "%s/creator", path) != -1)
		list_add(owner, 200, last_component(path));
}

static void add_driver(struct doctor *doctor, const char *host, void *owner)
{
	machine_read(doctor, owner, 64, "%s/proc_name", host);
}

/* True for a session of iSER or an offload HBA. */
static bool has_other_driver(struct doctor *doctor, const char *session)
{
	char pattern[PATH_MAX];
	char drivers[64] = "";

	snprintf(pattern, sizeof(pattern), "%s/device/../scsi_host/*", session);
	machine_each(doctor, pattern, add_driver, drivers);
	return *drivers && strcmp(drivers, "iscsi_tcp") != 0;
}

/* A session that an HBA's firmware manages has the creator -1. `pathctl status` reports TCP sessions. */
static void add_session_of_iscsid(struct doctor *doctor, const char *path, void *owner)
{
	if (has_other_driver(doctor, path) && !is_pathd_session(doctor, path) &&
	    machine_number(doctor, -1, "%s/creator", path) != -1)
		list_add(owner, 200, last_component(path));
}

static void check_iscsid(struct doctor *doctor)
{
	char at_risk[200] = "";
	char dependent[200] = "";

	machine_each(doctor, "/sys/class/iscsi_session/session*", add_session_at_risk, at_risk);
	machine_each(doctor, "/sys/class/iscsi_session/session*", add_session_of_iscsid, dependent);
	if (doctor->conflict.iscsid != CONFLICT_RUNNING && *dependent)
		add_finding(doctor, LEVEL_PROBLEM, "iscsid",
			    "`systemctl unmask iscsid.service`, then `systemctl enable --now "
			    "iscsid.service`",
			    "not running, so these iSER or offload sessions cannot reconnect: %s",
			    dependent);
	else if (doctor->conflict.iscsid == CONFLICT_ABSENT)
		add_finding(doctor, LEVEL_OK, "iscsid", NULL, "not running");
	else if (*at_risk)
		add_finding(
			doctor, LEVEL_WARNING, "iscsid",
			*dependent ? "log out of these sessions with pathctl, then log in again"
				   : MASK_ISCSID,
			"%s; at its next start, iscsid will log in again on these sessions, which "
			"it created but pathd now manages: %s",
			doctor->conflict.iscsid == CONFLICT_RUNNING
				? "running"
				: "can be started by socket activation",
			at_risk);
	else
		add_finding(doctor, LEVEL_NOTE, "iscsid", NULL,
			    "%s; iscsid and pathd each reconnect only their own sessions",
			    doctor->conflict.iscsid == CONFLICT_RUNNING
				    ? "running"
				    : "can be started by socket activation");
}

static void check_open_iscsi(struct doctor *doctor)
{
	struct fault conflicts[CONFLICT_SERVICES];

	conflict_check_services(doctor->root, true, conflicts);
	if (doctor->kernel_plane && conflicts[1].code < 0)
		add_finding(doctor, LEVEL_WARNING, "open-iscsi.service", NULL, "%s",
			    conflicts[1].text);
}

static void add_unless_masked(struct doctor *doctor, const char *path, void *owner)
{
	char masked[PATH_MAX];
	char target[64];
	ssize_t length;

	/* systemd masks a unit with a symlink to /dev/null under the unit's name. */
	if (!machine_path(doctor, masked, sizeof(masked), "/etc/systemd/system/%s",
			  last_component(path)))
		return;
	length = readlink(masked, target, sizeof(target) - 1);
	if (length > 0) {
		target[length] = '\0';
		if (strcmp(target, "/dev/null") == 0)
			return;
	}
	list_add(owner, 200, last_component(path));
}

static void check_next_boot(struct doctor *doctor)
{
	char names[200] = "";

	machine_each(doctor, "/etc/systemd/system/*.wants/multipathd.s*", add_unless_masked, names);
	if (*names && !doctor->conflict.is_replacement && doctor->kernel_plane &&
	    !doctor->config->daemon.coexist_with_multipathd)
		add_finding(doctor, LEVEL_WARNING, "next boot", IMPORT_REMEDY,
			    "%s: enabled, which will prevent pathd from starting with the kernel "
			    "data plane",
			    names);
}

static void add_session(struct doctor *doctor, const char *path, void *owner)
{
	char target[224] = "";
	char text[260];

	/* pathd cannot adopt an offload session, so the import is no remedy. */
	if (is_pathd_session(doctor, path) || has_other_driver(doctor, path))
		return;
	machine_read(doctor, target, sizeof(target), "%s/targetname", path);
	snprintf(text, sizeof(text), "%s to %s", last_component(path), target);
	list_add(owner, 400, text);
}

static void check_foreign_sessions(struct doctor *doctor)
{
	char sessions[400] = "";

	machine_each(doctor, "/sys/class/iscsi_session/session*", add_session, sessions);
	if (*sessions)
		add_finding(doctor, LEVEL_NOTE, "sessions that pathd does not reconnect",
			    IMPORT_REMEDY, "%s", sessions);
}

const struct check conflict_checks[] = {
	{ check_multipathd },
	{ check_lvm },
	{ check_iscsid },
	{ check_open_iscsi },
	{ check_next_boot },
	{ check_foreign_sessions },
	{ 0 },
};
