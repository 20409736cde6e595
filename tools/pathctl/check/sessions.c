/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The checks of the target's sessions and their connections. */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "check.h"
#include "lib/json.h"

static const char *on_off(struct json_object *agreed, const char *name)
{
	return flag_of(agreed, name) ? "on" : "off";
}

void check_login(struct target_check *check)
{
	struct json_object *agreed = member_of(check_session(check, 0), "agreed");
	struct json_object *session;
	bool differ = false;

	for (size_t i = 0; (session = check_session(check, i)); i++) {
		if (strcmp(text_of(session, "state"), "up") != 0) {
			conclude(check, VERDICT_PROBLEM, "session-down", "see `pathctl status`",
				 "the session to %s is %s%s%s", text_of(session, "portal"),
				 text_of(session, "state"),
				 *text_of(session, "last_error") ? ": " : "",
				 text_of(session, "last_error"));
			return;
		}
		differ |= !json_object_equal(member_of(session, "agreed"), agreed);
	}
	if (differ)
		conclude(check, VERDICT_NOTE, "parameters-differ",
			 "compare them with `pathctl session show`",
			 "the sessions have negotiated different parameters");
	else
		conclude(check, VERDICT_OK, "logged-in", NULL,
			 "header digest %s, data digest %s, immediate data %s, initial R2T %s; the "
			 "target accepts segments of %lld and bursts of %lld bytes",
			 on_off(agreed, "header_digest"), on_off(agreed, "data_digest"),
			 on_off(agreed, "immediate_data"), on_off(agreed, "initial_r2t"),
			 (long long)number_of(agreed, "max_xmit_segment_bytes"),
			 (long long)number_of(agreed, "max_burst_bytes"));
}

/* Returns whether a session to another portal has the same target and @field. NULL: any target. */
static bool has_peer(const struct target_check *check, struct json_object *session,
		     const char *field)
{
	struct json_object *other;

	for (size_t i = 0; (other = check_session(check, i)); i++)
		if (strcmp(text_of(other, "portal"), text_of(session, "portal")) != 0 &&
		    (!field || (number_of(other, field) == number_of(session, field) &&
				have_same(other, session, "target"))))
			return true;
	return false;
}

void check_portal_groups(struct target_check *check)
{
	struct json_object *session;

	for (size_t i = 0; (session = check_session(check, i)); i++) {
		const char *portal = text_of(session, "portal");

		if (has_peer(check, session, "portal_set"))
			continue;
		if (!has_peer(check, session, NULL))
			conclude(check, VERDICT_WARNING, "single-portal",
				 "log in through a second portal",
				 "all sessions use the portal %s, so its failure stops all I/O",
				 portal);
		else if (has_peer(check, session, "tag"))
			conclude(check, VERDICT_NOTE, "not-shared",
				 check->trial ? "see shared-portals in pathd.conf(5)"
					      : "if the login was recent, repeat the check later; "
						"see shared-portals in pathd.conf(5)",
				 "%s is not known to share session state with the other portals "
				 "of its group, so if it fails, they cannot confirm that the "
				 "writes sent through it have finished",
				 portal);
		else
			conclude(check, VERDICT_NOTE, "separate",
				 "if the target allows it, use two portals in each portal group",
				 "%s is the only portal in use in portal group %lld, so if it "
				 "fails, no other portal can confirm that the writes sent through "
				 "it have finished",
				 portal, (long long)number_of(session, "tag"));
		return;
	}
	conclude(
		check, VERDICT_OK, "shared", NULL,
		"if a portal fails, pathd can run its write drain through another portal of its group");
}

/* Tests the direction to the target. Returns false after a conclusion. */
static bool ping(struct target_check *check, struct json_object *session)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;
	long long lost_bytes;

	json_add_text(parameters, "portal", text_of(session, "address"));
	if (*text_of(session, "from"))
		json_add_text(parameters, "from", text_of(session, "from"));
	reply = check_call(check, "PingPortal", parameters);
	if (!reply) {
		conclude_error(check, "ping a portal");
		return false;
	}
	lost_bytes = number_of(reply, "lost_segment_bytes");
	if (lost_bytes)
		conclude(check, VERDICT_PROBLEM, "mtu-mismatch",
			 "set the same MTU on this host, the target and every switch port between "
			 "them",
			 "TCP segments of %lld bytes do not reach %s", lost_bytes,
			 text_of(session, "address"));
	return lost_bytes == 0;
}

static void conclude_no_read(struct target_check *check)
{
	struct json_object *path = check_best_path(check);

	if (strcmp(text_of(path, "state"), "failed") == 0)
		conclude(check, VERDICT_PROBLEM, "path-failed", "see `pathctl status`",
			 "cannot read from the LUN: no path is up, and path %s has failed (%s)",
			 text_of(path, "name"), text_of(path, "reason"));
	else
		conclude(check, VERDICT_SKIPPED, "no-read", NULL,
			 "no MTU mismatch was found towards the target, but no path could be read "
			 "to test the other direction");
}

/*
 * A LUN that is not ready can still complete reads, but its paths fail at their next check. Only
 * sense data counts, because a reservation that allows reads can reject TEST UNIT READY.
 */
static bool reports_not_ready(struct target_check *check, struct json_object *path)
{
	struct check_command command = { 0 };

	command.cdb_bytes = scsi_cdb_test_unit_ready(command.cdb);
	check_send(check, path, &command);
	return command.status == SCSI_CHECK_CONDITION && command.sense.key == SCSI_KEY_NOT_READY;
}

void check_large_pdus(struct target_check *check)
{
	const uint32_t block_bytes = check->lun.geometry.block_bytes;
	struct json_object *session, *path;
	struct check_command command;
	size_t reads = 0;

	for (size_t i = 0; (session = check_session(check, i)); i++)
		if (has(session, "agreed") && !ping(check, session))
			return;
	for (size_t i = 0; (path = check_path(check, i)); i++) {
		if (*text_of(path, "map") && path_is_untested(path)) {
			conclude(check, VERDICT_PROBLEM, "transfer-test-failed",
				 "compare the MTU of this host and of the target",
				 "path %s has not completed a large test read",
				 text_of(path, "name"));
			return;
		}
		if (!path_is_active(path) || block_bytes == 0 || block_bytes > CHECK_DATA_BYTES)
			continue;
		if (reports_not_ready(check, path)) {
			conclude(check, VERDICT_PROBLEM, "not-ready",
				 "check that the LUN is online on the target",
				 "TEST UNIT READY has failed on path %s: %s", text_of(path, "name"),
				 check->error);
			return;
		}
		if (!check_read(check, path, 0, &command)) {
			conclude_error(check, "read from the LUN");
			return;
		}
		reads++;
	}
	if (reads == 0)
		conclude_no_read(check);
	else
		conclude(check, VERDICT_OK, "passed", NULL,
			 "no MTU mismatch was found, and each active path returns a read of %d KiB",
			 CHECK_DATA_BYTES / 1024);
}
