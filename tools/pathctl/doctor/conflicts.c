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

static void report_multipathd(struct doctor *doctor, enum level level, const char *remedy,
			      const char *consequence)
{
	char maps[200] = "";
	char pid[32] = "";

	files_each(map, files_find("%s/sys/block/dm-*", doctor->root))
		if (strncmp(file_line("%s/dm/uuid", map).text, "mpath-", 6) == 0)
			list_add(maps, sizeof(maps), file_line("%s/dm/name", map).text);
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

/* True for a session of iSER or an offload HBA. */
static bool has_other_driver(const struct doctor *doctor, uint32_t sid)
{
	const struct file_text driver = kernel_session_driver(doctor->root, sid);

	return *driver.text && strcmp(driver.text, "tcp") != 0;
}

static void check_iscsid(struct doctor *doctor)
{
	char at_risk[200] = "", dependent[200] = "", name[32];

	kernel_sessions_each(sid, doctor->root) {
		/* When iscsid starts, it logs in again on every session that has a creator. */
		if (kernel_session_creator(doctor->root, sid) == -1)
			continue;
		snprintf(name, sizeof(name), "session%u", sid);
		if (is_pathd_session(doctor, sid))
			list_add(at_risk, sizeof(at_risk), name);
		else if (has_other_driver(doctor, sid)) /* `pathctl status` reports TCP sessions */
			list_add(dependent, sizeof(dependent), name);
	}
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

/* systemd masks a unit with a symlink to /dev/null under the unit's name. */
static bool is_masked(const struct doctor *doctor, const char *unit)
{
	return strcmp(file_link("%s/etc/systemd/system/%s", doctor->root, unit).text,
		      "/dev/null") == 0;
}

static void check_next_boot(struct doctor *doctor)
{
	char names[200] = "";

	files_each(unit, files_find("%s/etc/systemd/system/*.wants/multipathd.s*", doctor->root))
		if (!is_masked(doctor, basename(unit)))
			list_add(names, sizeof(names), basename(unit));
	if (*names && !doctor->conflict.is_replacement && doctor->kernel_plane &&
	    !doctor->config->daemon.coexist_with_multipathd)
		add_finding(doctor, LEVEL_WARNING, "next boot", IMPORT_REMEDY,
			    "%s: enabled, which will prevent pathd from starting with the kernel "
			    "data plane",
			    names);
}

static void check_foreign_sessions(struct doctor *doctor)
{
	char sessions[400] = "", text[260];

	kernel_sessions_each(sid, doctor->root) {
		/* pathd cannot adopt an offload session, so the import is no remedy. */
		if (is_pathd_session(doctor, sid) || has_other_driver(doctor, sid))
			continue;
		snprintf(text, sizeof(text), "session%u to %.223s", sid,
			 kernel_session_read(doctor->root, sid, "targetname").text);
		list_add(sessions, sizeof(sessions), text);
	}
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
