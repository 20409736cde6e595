/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks for conflicts between the timeouts of pathd, the kernel and other programs. */
#include <stdio.h>
#include <string.h>

#include "pathd/plane.h"

#include "doctor.h"
#include "lib/json.h"

/* The minimum delay before Linux retransmits a lost TCP segment (TCP_RTO_MIN). */
#define TCP_RTO_MIN_MS 200

#define MULTIPATHD_RECOVERY_TMO_S 5 /* set by multipathd by default */

/* Unexpected timeout settings, collected over all sessions of pathd. */
struct mismatches {
	char sessions[300]; /* sessions with an unexpected recovery_tmo */
	char timeouts[300]; /* disks with an unexpected command timeout */
	bool by_multipathd;
};

static void check_disk_timeout(struct doctor *doctor, const char *disk,
			       struct mismatches *mismatches)
{
	const long long expected_s = (doctor->config->session.timers.command_timeout_ms + 999) /
				     1000;
	const long long timeout_s = file_number(file_line("%s/device/timeout", disk), expected_s);
	char text[80];

	snprintf(text, sizeof(text), "%s %lld s", basename(disk), timeout_s);
	if (timeout_s != expected_s && doctor->config->session.timers.sets_disk_timeout)
		list_add(mismatches->timeouts, sizeof(mismatches->timeouts), text);
}

/* A value that another program wrote to sysfs overrides that of pathd while the session is up. */
static void check_recovery_tmo(struct doctor *doctor, uint32_t sid, struct mismatches *mismatches)
{
	const char *root = doctor->root;
	const long long recovery_s = file_number(kernel_session_read(root, sid, "recovery_tmo"),
						 PLANE_RECOVERY_MAPPED_S);
	size_t disks = 0, redundant = 0;
	char text[80];

	files_each(disk, kernel_session_disks(root, sid)) {
		disks++;
		files_each(holder, files_list("%s/holders", disk))
			redundant +=
				files_count(files_list("%s/sys/block/%s/slaves", root, holder)) > 1;
	}
	if (redundant == 0 || settings_may_set_recovery(doctor->config, recovery_s) ||
	    strcmp(kernel_session_read(root, sid, "state").text, "LOGGED_IN") != 0)
		return;
	/* pathd itself sets a long recovery_tmo if a disk of the session is in use without a map. */
	if (recovery_s > PLANE_RECOVERY_UNATTENDED_S && redundant < disks)
		return;
	/* iscsid has set the value. */
	if (doctor->conflict.multipathd == CONFLICT_ABSENT &&
	    kernel_session_creator(root, sid) != -1)
		return;
	snprintf(text, sizeof(text), "session%u %lld s", sid, recovery_s);
	list_add(mismatches->sessions, sizeof(mismatches->sessions), text);
	mismatches->by_multipathd |= recovery_s == MULTIPATHD_RECOVERY_TMO_S;
}

static void check_sessions(struct doctor *doctor)
{
	struct mismatches mismatches = { 0 };

	kernel_sessions_each(sid, doctor->root) {
		if (!is_pathd_session(doctor, sid))
			continue;
		check_recovery_tmo(doctor, sid, &mismatches);
		files_each(disk, kernel_session_disks(doctor->root, sid))
			check_disk_timeout(doctor, disk, &mismatches);
	}
	if (*mismatches.sessions)
		add_finding(
			doctor, LEVEL_WARNING, "recovery_tmo",
			mismatches.by_multipathd && doctor->conflict.multipathd != CONFLICT_ABSENT
				? "blacklist these disks in multipath.conf, then log out and log in again"
				: "log out and log in again",
			"set through sysfs by another program, so unconfirmed writes wait at least "
			"this long, and only this long while pathd is stopped: %s%s",
			mismatches.sessions,
			mismatches.by_multipathd ? " (multipathd writes 5 by default)" : "");
	if (*mismatches.timeouts)
		add_finding(
			doctor, LEVEL_WARNING, "device/timeout",
			"remove the udev rule that sets it (`grep -r timeout /etc/udev/rules.d "
			"/lib/udev/rules.d`), or remove command-timeout",
			"the SCSI command timeout of these disks differs from command-timeout (%s): %s",
			quantity_format(doctor->config->session.timers.command_timeout_ms,
					QUANTITY_MS)
				.text,
			mismatches.timeouts);
}

static void check_settings(struct doctor *doctor)
{
	const struct config_session *session = &doctor->config->session;
	const struct plane_session_timers *timers = &session->timers;
	const struct queue_time queue = settings_queue_times(doctor->config).shortest;

	if (timers->command_timeout_ms < timers->path_timeout_ms)
		add_finding(doctor, LEVEL_WARNING, "command-timeout",
			    "set command-timeout higher than path-timeout",
			    "%s is less than path-timeout (%s), so commands are aborted "
			    "before an unresponsive path is failed",
			    quantity_format(timers->command_timeout_ms, QUANTITY_MS).text,
			    quantity_format(timers->path_timeout_ms, QUANTITY_MS).text);
	if (queue.ms < timers->path_timeout_ms + session->reconnect_max_ms)
		add_finding(
			doctor, LEVEL_WARNING, "no-path-timeout",
			"set no-path-timeout higher than the sum of path-timeout and reconnect-max",
			"%s in %s: a map may fail its I/O before pathd tries to reconnect a "
			"failed session (path-timeout %s, reconnect-max %s)",
			quantity_format(queue.ms, QUANTITY_MS).text, queue.section,
			quantity_format(timers->path_timeout_ms, QUANTITY_MS).text,
			quantity_format(session->reconnect_max_ms, QUANTITY_MS).text);
	if (timers->path_timeout_ms < TCP_RTO_MIN_MS + TCP_RTO_MIN_MS / 4)
		add_finding(doctor, LEVEL_NOTE, "path-timeout", "set path-timeout to 250ms or more",
			    "%s: TCP waits at least %d ms before it retransmits, so a single lost "
			    "segment can fail the path",
			    quantity_format(timers->path_timeout_ms, QUANTITY_MS).text,
			    TCP_RTO_MIN_MS);
}

const struct check timer_checks[] = {
	{ check_settings },
	{ check_sessions },
	{ 0 },
};
