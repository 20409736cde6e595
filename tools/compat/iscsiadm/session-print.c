/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Prints sessions in the format of iscsiadm(8). Callers parse this output by spaces, tabs and line
 * numbers.
 */
#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "iface.h"
#include "host/iscsi-sessions.h"
#include "lib/json.h"
#include "node.h"
#include "session.h"
#include "sysfs.h"

/* The tree format prints an unknown tag as -1. */
static void print_portal(FILE *out, const char *title, const struct adm_portal *portal)
{
	char text[ADM_ADDRESS_SIZE + 16];

	fprintf(out, "\t%s: %s,%d\n", title, adm_portal_format(portal, text), portal->tag);
}

void adm_sessions_print(const struct adm *adm, const struct adm_sessions *sessions)
{
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];
		char text[ADM_ADDRESS_SIZE + 16];

		fprintf(adm->out, "%s: [%lld] %s,%d %s (non-flash)\n",
			adm_session_transport(item->json), (long long)item->sid,
			adm_portal_format(&item->portal, text), item->portal.tag, item->target);
	}
}

static void print_title(FILE *out, const char *title, int width)
{
	static const char stars[] = "************************";

	fprintf(out, "\t\t%.*s\n\t\t%s\n\t\t%.*s\n", width, stars, title, width, stars);
}

static void print_line(FILE *out, const char *title, const char *text)
{
	fprintf(out, "\t\t%s: %s\n", title, *text ? text : "<empty>");
}

/* Prints only the address part of @local (ADDRESS:PORT). */
static void print_local(FILE *out, const char *local)
{
	struct adm_portal portal = { .address = "<empty>" };

	if (*local)
		adm_portal_parse(local, &portal, NULL);
	print_line(out, "Iface IPaddress", portal.address);
}

static void print_interface(const struct adm *adm, const struct adm_session_item *item)
{
	const char *from = text_of(item->json, "from");
	const bool logged_in = strcmp(text_of(item->json, "state"), "up") == 0 ||
			       strcmp(text_of(item->json, "state"), "probing") == 0;
	char name[65];
	FILE *out = adm->out;

	adm_iface_name(adm, item->json, name);
	print_title(out, "Interface:", 10);
	print_line(out, "Iface Name", name);
	print_line(out, "Iface Transport", adm_session_transport(item->json));
	print_line(out, "Iface Initiatorname", text_of(item->json, "initiator"));
	print_local(out, text_of(item->json, "local"));
	print_line(out, "Iface HWaddress", "default");
	print_line(out, "Iface Netdev", *from ? from : "default");
	fprintf(out, "\t\tSID: %lld\n", (long long)item->sid);
	print_line(out, "iSCSI Connection State", logged_in ? "LOGGED IN" : "TRANSPORT WAIT");
	print_line(out, "iSCSI Session State", logged_in ? "LOGGED_IN" : "FAILED");
	print_line(out, "Internal iscsid Session State", logged_in ? "NO CHANGE" : "REOPEN");
}

/* pathd does not return secrets or the target's user name, so they come from the node record. */
static void print_chap(const struct adm *adm, const struct adm_session_item *item,
		       const struct record *node)
{
	static const char *const names[] = { "username", "password", "username_in", "password_in" };

	print_title(adm->out, "CHAP:", 5);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const char *value;
		char key[40];

		snprintf(key, sizeof(key), "node.session.auth.%s", names[i]);
		value = node ? record_get(node, key) : "";
		if (i == 0 && has(item->json, "chap_user"))
			value = text_of(item->json, "chap_user");
		if (strstr(key, "password") && !adm->options->show_secrets)
			value = "********";
		print_line(adm->out, names[i], value);
	}
}

/* These are the kernel's timers, which a session of the engine data plane does not have. */
static void print_timeouts(FILE *out, const struct adm_session_item *item)
{
	static const struct {
		const char *title;
		const char *attribute;
	} rows[] = {
		{ "Recovery Timeout", "recovery_tmo" },
		{ "Target Reset Timeout", "tgt_reset_tmo" },
		{ "LUN Reset Timeout", "lu_reset_tmo" },
		{ "Abort Timeout", "abort_tmo" },
	};

	print_title(out, "Timeouts:", 9);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		print_line(out, rows[i].title,
			   has(item->json, "sid")
				   ? kernel_session_read(adm_root(), (uint32_t)item->sid,
							 rows[i].attribute)
					     .text
				   : "");
}

static void print_negotiated(FILE *out, struct json_object *agreed)
{
	static const struct {
		const char *title;
		const char *member;
		const char *yes; /* NULL for a numeric value */
		const char *no;
	} rows[] = {
		{ "HeaderDigest", "header_digest", "CRC32C", "None" },
		{ "DataDigest", "data_digest", "CRC32C", "None" },
		{ "MaxRecvDataSegmentLength", "max_recv_segment_bytes", NULL, NULL },
		{ "MaxXmitDataSegmentLength", "max_xmit_segment_bytes", NULL, NULL },
		{ "FirstBurstLength", "first_burst_bytes", NULL, NULL },
		{ "MaxBurstLength", "max_burst_bytes", NULL, NULL },
		{ "ImmediateData", "immediate_data", "Yes", "No" },
		{ "InitialR2T", "initial_r2t", "Yes", "No" },
		{ "MaxOutstandingR2T", "max_outstanding_r2t", NULL, NULL },
	};

	print_title(out, "Negotiated iSCSI params:", 24);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (!agreed) /* not logged in */
			print_line(out, rows[i].title, "");
		else if (rows[i].yes)
			print_line(out, rows[i].title,
				   flag_of(agreed, rows[i].member) ? rows[i].yes : rows[i].no);
		else
			fprintf(out, "\t\t%s: %lld\n", rows[i].title,
				(long long)number_of(agreed, rows[i].member));
}

/* @device is the sysfs directory of a SCSI device, whose name is HOST:CHANNEL:ID:LUN. */
static void print_device(FILE *out, const char *device)
{
	unsigned int host, channel, id;
	unsigned long long lun;

	if (sscanf(strrchr(device, '/'), "/%u:%u:%u:%llu", &host, &channel, &id, &lun) != 4)
		return;
	fprintf(out, "\t\tscsi%u Channel %02u Id %u Lun: %llu\n", host, channel, id, lun);
	files_each(disk, files_list("%s/block", device))
		fprintf(out, "\t\t\tAttached scsi disk %s\t\tState: %s\n", disk,
			file_line("%s/state", device).text);
}

static void print_disks(FILE *out, const struct adm_session_item *item)
{
	unsigned int host = 0;

	print_title(out, "Attached SCSI devices:", 24);
	if (sscanf(text_of(item->json, "device"), "host%u", &host) != 1)
		return;
	fprintf(out, "\t\tHost Number: %u\tState: %s\n", host,
		file_line("%s/sys/class/scsi_host/host%u/state", adm_root(), host).text);
	files_each(device, files_find("%s/sys/class/scsi_host/host%u/device/session*/target*/*:*",
				      adm_root(), host))
		print_device(out, device);
}

static void print_session(const struct adm *adm, const struct adm_session_item *item, int level,
			  const struct record_list *nodes)
{
	struct adm_portal current = item->portal;

	if (*text_of(item->json, "address"))
		adm_portal_parse(text_of(item->json, "address"), &current, NULL);
	current.tag = item->portal.tag;
	print_portal(adm->out, "Current Portal", &current);
	print_portal(adm->out, "Persistent Portal", &item->portal);
	print_interface(adm, item);
	if (level >= 2) {
		print_timeouts(adm->out, item);
		print_chap(adm, item, adm_node_of_session(item, nodes));
		print_negotiated(adm->out, member_of(item->json, "agreed"));
	}
	if (level >= 3)
		print_disks(adm->out, item);
}

enum adm_status adm_sessions_print_tree(const struct adm *adm, const struct adm_sessions *sessions,
					int level)
{
	cleanup(record_list_free) struct record_list nodes = { 0 };
	const char *target = "";

	if (level < 1 || level > 3)
		return adm_error(adm, ADM_INVALID, "Invalid info level %d. Try 0 - 3.", level);
	if (level >= 2)
		record_list_read(adm->directory, RECORD_NODE, &nodes, NULL);
	if (level == 3)
		fputs("iSCSI Transport Class version 2.0-870\nversion " ADM_VERSION "\n", adm->out);
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];

		if (strcmp(target, item->target) != 0)
			fprintf(adm->out, "Target: %s (non-flash)\n", item->target);
		target = item->target;
		print_session(adm, item, level, &nodes);
	}
	return ADM_DONE;
}

/* Counters that pathd does not have are omitted. */
static void print_counters(FILE *out, struct json_object *stats)
{
	static const struct {
		const char *title;
		const char *member;
	} rows[] = {
		{ "txdata_octets", "bytes_out" }, { "rxdata_octets", "bytes_in" },
		{ "noptx_pdus", "pings" },        { "scsicmd_pdus", "commands" },
		{ "tmfcmd_pdus", "aborts" },      { "digest_err", "digest_errors" },
	};

	fputs("iSCSI SNMP:\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		fprintf(out, "\t%s: %lld\n", rows[i].title,
			(long long)number_of(stats, rows[i].member));
}

enum adm_status adm_sessions_print_stats(const struct adm *adm, const struct adm_sessions *sessions)
{
	if (sessions->unavailable.code < 0)
		return adm_error(adm, adm_status_of(&sessions->unavailable), "%s",
				 sessions->unavailable.text);
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];

		fprintf(adm->out, "Stats for session [sid: %lld, target: %s, portal: %s,%u]\n",
			(long long)item->sid, item->target, item->portal.address,
			item->portal.port);
		print_counters(adm->out, member_of(item->json, "stats"));
	}
	return ADM_DONE;
}
