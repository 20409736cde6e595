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
	size_t path_disks; /* of the current session: its disks in a map with other paths */
};

static void check_holder(struct doctor *doctor, const char *path, void *owner)
{
	struct mismatches *mismatches = owner;
	char pattern[128];

	snprintf(pattern, sizeof(pattern), "/sys/block/%s/slaves/*", last_component(path));
	mismatches->path_disks += machine_each(doctor, pattern, NULL, NULL) > 1;
}

static void check_disk_timeout(struct doctor *doctor, const char *path, void *owner)
{
	const int64_t expected_s = (doctor->config->session.timers.command_timeout_ms + 999) / 1000;
	const int64_t timeout_s = machine_number(doctor, expected_s, "%s/device/timeout", path);
	struct mismatches *mismatches = owner;
	char text[80];

	snprintf(text, sizeof(text), "%s %lld s", last_component(path), (long long)timeout_s);
	if (timeout_s != expected_s && doctor->config->session.timers.sets_disk_timeout)
		list_add(mismatches->timeouts, sizeof(mismatches->timeouts), text);
}

/* pathd itself sets a long recovery_tmo if a disk of the session is in use without a map. */
static bool may_be_for_plain_disk(struct doctor *doctor, const char *session, int64_t recovery_s,
				  const struct mismatches *mismatches)
{
	char disks[512];

	snprintf(disks, sizeof(disks), "%s/device/target*/*/block/*", session);
	return recovery_s > PLANE_RECOVERY_UNATTENDED_S &&
	       mismatches->path_disks < machine_each(doctor, disks, NULL, NULL);
}

/* A value that another program wrote to sysfs overrides that of pathd while the session is up. */
static void check_recovery_tmo(struct doctor *doctor, const char *session,
			       struct mismatches *mismatches)
{
	const int64_t recovery_s = machine_number(doctor, PLANE_RECOVERY_MAPPED_S,
						  "%s/recovery_tmo", session);
	char pattern[512];
	char state[32];
	char text[80];

	mismatches->path_disks = 0;
	snprintf(pattern, sizeof(pattern), "%s/device/target*/*/block/*/holders/dm-*", session);
	machine_each(doctor, pattern, check_holder, mismatches);
	if (settings_may_set_recovery(doctor->config, recovery_s) || mismatches->path_disks == 0 ||
	    may_be_for_plain_disk(doctor, session, recovery_s, mismatches) ||
	    !machine_read(doctor, state, sizeof(state), "%s/state", session) ||
	    strcmp(state, "LOGGED_IN") != 0)
		return;
	snprintf(text, sizeof(text), "%s %lld s", last_component(session), (long long)recovery_s);
	if (doctor->conflict.multipathd == CONFLICT_ABSENT &&
	    machine_number(doctor, -1, "%s/creator", session) != -1) /* the PID of iscsid */
		return;
	list_add(mismatches->sessions, sizeof(mismatches->sessions), text);
	mismatches->by_multipathd = mismatches->by_multipathd ||
				    recovery_s == MULTIPATHD_RECOVERY_TMO_S;
}

static void check_session(struct doctor *doctor, const char *path, void *owner)
{
	char pattern[512];

	if (!is_pathd_session(doctor, path))
		return;
	check_recovery_tmo(doctor, path, owner);
	snprintf(pattern, sizeof(pattern), "%s/device/target*/*/block/*", path);
	machine_each(doctor, pattern, check_disk_timeout, owner);
}

static void check_sessions(struct doctor *doctor)
{
	struct mismatches mismatches = { 0 };

	machine_each(doctor, "/sys/class/iscsi_session/session*", check_session, &mismatches);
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
