/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The read-only checks of one LUN. They decode the responses with the daemon's own functions. */
#include <json-c/json.h>
#include <string.h>

#include "base/cleanup.h"

#include "pathd/scsi-reserve.h"
#include "pathd/scsi-vpd.h"

#include "check.h"
#include "lib/json.h"

#define PORT_GROUPS_MAX 64
#define RESPONSE_BYTES 4096

static bool is_down(struct json_object *path)
{
	return strcmp(text_of(path, "state"), "down") == 0;
}

static bool invalid_response(struct target_check *check)
{
	return check_fail(check, "the response is invalid");
}

/* ---- identity ---- */

static bool read_identity(struct target_check *check, struct json_object *path, struct dsm_lun *out)
{
	struct check_command page_83, page_80, command = { .in_bytes = SCSI_INQUIRY_BYTES };
	struct scsi_inquiry inquiry;

	command.cdb_bytes = scsi_cdb_inquiry(command.cdb, SCSI_INQUIRY_BYTES);
	if (!check_send(check, path, &command))
		return false;
	if (scsi_inquiry_decode(command.data, command.length, &inquiry) < 0)
		return invalid_response(check);
	if ((!check_read_vpd(check, path, 0x83, &page_83) && !command_is_unsupported(&page_83)) ||
	    (!check_read_vpd(check, path, 0x80, &page_80) && !command_is_unsupported(&page_80)))
		return false;
	out->product = inquiry.product;
	dsm_identity_decode(page_83.length ? page_83.data : NULL, page_83.length,
			    page_80.length ? page_80.data : NULL, page_80.length,
			    out->product.vendor, out->product.product, &out->identity);
	return true;
}

void check_identity(struct target_check *check)
{
	static const char hint[] = "give the LUN a globally unique identifier on the target";
	struct json_object *best = check_best_path(check), *path;
	const struct dsm_identity *identity = &check->lun.identity;
	struct dsm_lun other;

	if (!read_identity(check, best, &check->lun)) {
		conclude_error(check, "read the identifiers");
		return;
	}
	if (!identity->wwid[0]) {
		conclude(check, VERDICT_PROBLEM, "missing", hint, "the LUN has no identifier");
		return;
	}
	for (size_t i = 0; (path = check_path(check, i)); i++) {
		if (path == best || is_down(path))
			continue;
		if (!read_identity(check, path, &other)) {
			conclude_error(check, "read the identifiers");
			return;
		}
		if (dsm_identity_compare(identity, &other.identity, true, NULL) ==
		    DSM_IDENTITY_SAME)
			continue;
		conclude(check, VERDICT_PROBLEM, "differs",
			 "present the same volume under this LUN number on all portals",
			 "paths %s and %s report different identifiers", text_of(best, "name"),
			 text_of(path, "name"));
		return;
	}
	if (identity->weakness != DSM_IDENTITY_STRONG)
		conclude(
			check, VERDICT_WARNING, "weak",
			"give the LUN a globally unique identifier on the target; until then, pathd uses only one path unless you set allow-weak-id (see pathd.conf(5))",
			"the WWID %s may not identify the LUN reliably: %s", identity->wwid,
			dsm_identity_weakness_text(identity->weakness));
	else if (!identity->worldwide)
		conclude(check, VERDICT_NOTE, "not-unique", hint,
			 "a LUN on another array can have the same WWID, %s", identity->wwid);
	else
		conclude(check, VERDICT_OK, "unique", NULL, "the WWID %s is globally unique",
			 identity->wwid);
}

/* ---- ALUA ---- */

static bool read_port(struct target_check *check, struct json_object *path, struct dsm_port *port)
{
	struct scsi_port_group groups[PORT_GROUPS_MAX];
	struct check_command command;
	uint32_t transition_ms;
	int count;

	if (!check_read_vpd(check, path, 0x83, &command))
		return false;
	scsi_vpd_83_port_decode(command.data, command.length, port);
	command.in_bytes = RESPONSE_BYTES;
	command.cdb_bytes = scsi_cdb_report_target_port_groups(command.cdb, RESPONSE_BYTES, false);
	if (!check_send(check, path, &command))
		return false;
	count = scsi_rtpg_decode(command.data, command.length, groups, PORT_GROUPS_MAX,
				 &transition_ms);
	if (count < 0)
		return invalid_response(check);
	scsi_rtpg_apply(groups, (size_t)count, transition_ms, port);
	return true;
}

void check_alua(struct target_check *check)
{
	static const char *const modes[] = { "none", "implicit", "explicit", "both" };
	const uint8_t tpgs = check->lun.product.tpgs & 3;
	struct json_object *path;
	size_t active = 0;

	if (tpgs == 0) {
		conclude(check, VERDICT_OK, modes[0], NULL,
			 "the LUN does not use ALUA, so all paths are equal");
		return;
	}
	for (size_t i = 0; (path = check_path(check, i)); i++) {
		struct dsm_port port = { 0 };

		if (is_down(path) || !*text_of(path, "map"))
			continue;
		if (!read_port(check, path, &port)) {
			conclude_error(check, "read the target port groups");
			return;
		}
		if (!port.alua) {
			conclude(check, VERDICT_WARNING, "group-not-listed",
				 "check the ALUA configuration of the target",
				 "the LUN announces ALUA, but reports no target port group for path "
				 "%s",
				 text_of(path, "name"));
			return;
		}
		active += dsm_alua_state_active(port.state);
	}
	if (active == 0)
		conclude(check, VERDICT_PROBLEM, "no-active-path",
			 "log in to a portal of the controller that owns the LUN",
			 "no path is in an active target port group");
	else
		conclude(check, VERDICT_OK, modes[tpgs], NULL,
			 "%s ALUA; %zu of %zu paths are active",
			 tpgs == 3 ? "implicit and explicit" : modes[tpgs], active,
			 json_object_array_length(check->paths));
}

/* ---- reservations ---- */

static void conclude_unsupported(struct target_check *check)
{
	conclude(check, VERDICT_NOTE, "unsupported", NULL,
		 "the LUN does not support persistent reservations, which fencing requires");
}

static void conclude_managed(struct target_check *check, struct json_object *reservation)
{
	const char *state = text_of(reservation, "state");

	if (strcmp(state, "joined") == 0)
		conclude(check, VERDICT_OK, "in-use", NULL,
			 "this node's key is registered on all usable paths");
	else
		conclude(check, VERDICT_NOTE, "not-joined", "see `pathctl pr status`",
			 "the reservation state of the map is '%s'", state);
}

static void check_capabilities(struct target_check *check)
{
	struct scsi_pr_capabilities capabilities = { 0 };
	struct check_command command;

	if (!check_pr_in(check, SCSI_PR_READ_KEYS, &command)) {
		if (command_is_unsupported(&command))
			conclude_unsupported(check);
		else
			conclude_error(check, "read the reservation keys");
		return;
	}
	if (check_pr_in(check, SCSI_PR_REPORT_CAPABILITIES, &command))
		scsi_pr_capabilities_decode(command.data, command.length, &capabilities);
	if (command.status < 0)
		conclude_error(check, "read the reservation capabilities");
	else if (check_has_quirk(check, DSM_QUIRK_SHIFTS_KEYS))
		conclude(check, VERDICT_WARNING, "shifts-keys",
			 "do not use this target for a cluster",
			 "this type of target confuses the keys of different nodes");
	else if (check_has_quirk(check, DSM_QUIRK_INHERITS_KEYS))
		conclude(check, VERDICT_WARNING, "inherits-keys",
			 "do not rely on this target for fencing",
			 "this type of target can give the stale registration of another host to a "
			 "new session, so a fenced node can write again after a reconnect");
	else if (check_has_quirk(check, DSM_QUIRK_PREEMPT_REMOVES_ALL_KEYS))
		conclude(check, VERDICT_WARNING, "preempts-all", "use at most two nodes",
			 "fencing one cluster node on this type of target also removes the "
			 "reservation keys of the other nodes");
	else if (!capabilities.aptpl_capable)
		conclude(check, VERDICT_NOTE, "no-aptpl", NULL,
			 "reservations are supported, but the LUN does not report APTPL, so a "
			 "restart of the target may remove them, and every node must then reboot");
	else
		conclude(check, VERDICT_OK, "supported", NULL,
			 "reservations are supported, with APTPL");
}

void check_reservations(struct target_check *check)
{
	cleanup(json_putp) struct json_object *reply = check_call_map(check, "ListReservations");
	struct json_object *reservation = element_of(reply, "reservations", 0);

	if (!reply)
		conclude_error(check, "read the reservation state");
	else if (reservation && strcmp(text_of(reservation, "state"), "off") != 0)
		conclude_managed(check, reservation);
	else
		check_capabilities(check);
}

/* ---- thin provisioning ---- */

static bool read_capacity(struct target_check *check, struct json_object *path)
{
	struct check_command command = { .in_bytes = 32 };
	struct dsm_lun *lun = &check->lun;

	command.cdb_bytes = scsi_cdb_read_capacity_16(command.cdb, 32);
	if (check_send(check, path, &command))
		return scsi_capacity_16_decode(command.data, command.length, &lun->geometry,
					       &lun->limits) == 0 ||
		       invalid_response(check);
	if (command.status != SCSI_CHECK_CONDITION)
		return false;
	command.in_bytes = 8;
	command.cdb_bytes = scsi_cdb_read_capacity_10(command.cdb);
	return check_send(check, path, &command) &&
	       (scsi_capacity_10_decode(command.data, command.length, &lun->geometry) == 0 ||
		invalid_response(check));
}

static void check_lba_status(struct target_check *check, struct json_object *path)
{
	struct check_command command = { .in_bytes = SCSI_LBA_STATUS_BYTES };
	struct scsi_extent extent;

	command.cdb_bytes = scsi_cdb_get_lba_status(command.cdb, 0, SCSI_LBA_STATUS_BYTES);
	if (!check_send(check, path, &command) && !command_is_unsupported(&command))
		conclude_error(check, "read the provisioning status");
	else if (command.status != SCSI_GOOD || !check->lun.limits.unmap_reads_zero)
		conclude(check, VERDICT_NOTE, "discard-only", NULL,
			 "the LUN supports discards, but a program that copies it cannot skip "
			 "unused blocks: %s",
			 command.status != SCSI_GOOD ? "the LUN rejects GET LBA STATUS"
						     : "deallocated blocks need not be zeroes");
	else if (scsi_lba_status_decode(command.data, command.length, 0,
					check->lun.geometry.capacity_blocks, &extent) < 0)
		conclude(check, VERDICT_WARNING, "invalid-status", NULL,
			 "the response to GET LBA STATUS is invalid, so pathd ignores it");
	else
		conclude(check, VERDICT_OK, "block-status", NULL,
			 "the LUN supports discards, and reports which blocks are deallocated");
}

void check_thin_provisioning(struct target_check *check)
{
	struct json_object *path = check_best_path(check);
	struct dsm_limits *limits = &check->lun.limits;
	struct check_command command = { 0 };

	if (!read_capacity(check, path)) {
		conclude_error(check, "read the capacity");
		return;
	}
	if (check_read_vpd(check, path, 0xb0, &command))
		scsi_vpd_b0_decode(command.data, command.length, limits);
	if (command.status >= 0 && check_read_vpd(check, path, 0xb2, &command))
		scsi_vpd_b2_decode(command.data, command.length, limits);
	if (command.status < 0)
		conclude_error(check, "read the provisioning limits");
	else if (!limits->provisioned)
		conclude(check, VERDICT_OK, "thick", NULL, "the LUN is fully provisioned");
	else if (!(limits->unmap && limits->max_unmap_blocks) && !limits->unmap_write_same)
		conclude(check, VERDICT_NOTE, "no-discard", NULL,
			 "the LUN is thin-provisioned, but supports no command that frees blocks");
	else
		check_lba_status(check, path);
}
