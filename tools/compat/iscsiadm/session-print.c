/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Prints sessions in the format of iscsiadm(8). Callers parse this output by spaces, tabs and line
 * numbers.
 */
#include <json-c/json.h>
#include <string.h>

#include "base/array.h"

#include "daemon-call.h"
#include "iface.h"
#include "lib/json.h"
#include "session.h"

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

		fprintf(adm->out, "tcp: [%lld] %s,%d %s (non-flash)\n", (long long)item->sid,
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
	fprintf(out, "\t\t%s: %s\n", title, text);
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

	adm_iface_name(adm, from, text_of(item->json, "initiator_override"), name);
	print_title(out, "Interface:", 10);
	print_line(out, "Iface Name", name);
	print_line(out, "Iface Transport", "tcp");
	print_line(out, "Iface Initiatorname", text_of(item->json, "initiator"));
	print_local(out, text_of(item->json, "local"));
	print_line(out, "Iface HWaddress", "default");
	print_line(out, "Iface Netdev", *from ? from : "default");
	fprintf(out, "\t\tSID: %lld\n", (long long)item->sid);
	print_line(out, "iSCSI Connection State", logged_in ? "LOGGED IN" : "TRANSPORT WAIT");
	print_line(out, "iSCSI Session State", logged_in ? "LOGGED_IN" : "FAILED");
	print_line(out, "Internal iscsid Session State", logged_in ? "NO CHANGE" : "REOPEN");
}

static void print_chap(const struct adm *adm, const struct adm_session_item *item)
{
	const char *user = text_of(item->json, "chap_user");

	print_title(adm->out, "CHAP:", 5);
	print_line(adm->out, "username", *user ? user : "<empty>");
	print_line(adm->out, "password", "********");
	print_line(adm->out, "username_in", "<empty>");
	print_line(adm->out, "password_in", "********");
}

static void print_timeouts(FILE *out)
{
	print_title(out, "Timeouts:", 9);
	print_line(out, "Recovery Timeout", "120");
	print_line(out, "Target Reset Timeout", "30");
	print_line(out, "LUN Reset Timeout", "30");
	print_line(out, "Abort Timeout", "15");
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
		{ "MaxRecvDataSegmentLength", "max_recv_data_segment_length", NULL, NULL },
		{ "MaxXmitDataSegmentLength", "max_xmit_data_segment_length", NULL, NULL },
		{ "FirstBurstLength", "first_burst_length", NULL, NULL },
		{ "MaxBurstLength", "max_burst_length", NULL, NULL },
		{ "ImmediateData", "immediate_data", "Yes", "No" },
		{ "InitialR2T", "initial_r2t", "Yes", "No" },
		{ "MaxOutstandingR2T", "max_outstanding_r2t", NULL, NULL },
	};

	print_title(out, "Negotiated iSCSI params:", 24);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (rows[i].yes)
			print_line(out, rows[i].title,
				   flag_of(agreed, rows[i].member) ? rows[i].yes : rows[i].no);
		else
			fprintf(out, "\t\t%s: %lld\n", rows[i].title,
				(long long)number_of(agreed, rows[i].member));
}

static void print_disks(FILE *out, const struct adm_session_item *item, struct json_object *paths)
{
	unsigned int host = 0;

	print_title(out, "Attached SCSI devices:", 24);
	if (sscanf(text_of(item->json, "device"), "host%u", &host) != 1)
		return;
	fprintf(out, "\t\tHost Number: %u\tState: running\n", host);
	for (size_t i = 0; i < length_of(paths, "paths"); i++) {
		struct json_object *path = element_of(paths, "paths", i);
		const char *device = text_of(path, "device");

		if (number_of(path, "session") != number_of(item->json, "id"))
			continue;
		fprintf(out, "\t\tscsi%u Channel 00 Id 0 Lun: %lld\n", host,
			(long long)number_of(path, "lun"));
		if (*device)
			fprintf(out, "\t\t\tAttached scsi disk %s\t\tState: running\n", device);
	}
}

static void print_session(const struct adm *adm, const struct adm_session_item *item, int level,
			  struct json_object *paths)
{
	struct adm_portal current = item->portal;

	if (*text_of(item->json, "address"))
		adm_portal_parse(text_of(item->json, "address"), &current, NULL);
	current.tag = item->portal.tag;
	print_portal(adm->out, "Current Portal", &current);
	print_portal(adm->out, "Persistent Portal", &item->portal);
	print_interface(adm, item);
	if (level >= 2) {
		print_timeouts(adm->out);
		print_chap(adm, item);
		print_negotiated(adm->out, member_of(item->json, "agreed"));
	}
	if (level >= 3)
		print_disks(adm->out, item, paths);
}

enum adm_status adm_sessions_print_tree(const struct adm *adm, const struct adm_sessions *sessions,
					int level)
{
	struct adm_call call = { 0 };
	const char *target = "";

	if (level < 1 || level > 3)
		return adm_error(adm, ADM_INVALID, "Invalid info level %d. Try 0 - 3.", level);
	if (level == 3) {
		adm_call_begin(&call, "ListPaths", NULL);
		if (adm_call_end(&call, ADM_QUERY_TIMEOUT_MS) < 0)
			return adm_error(adm, adm_status_of(&call.fault), "%s", call.fault.text);
		fputs("iSCSI Transport Class version 2.0-870\nversion " ADM_VERSION "\n", adm->out);
	}
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];

		if (strcmp(target, item->target) != 0)
			fprintf(adm->out, "Target: %s (non-flash)\n", item->target);
		target = item->target;
		print_session(adm, item, level, call.reply);
	}
	adm_call_free(&call);
	return ADM_DONE;
}

/* Counters that pathd does not have are printed as 0, because callers expect every line. */
static void print_counters(FILE *out, struct json_object *stats)
{
	static const struct {
		const char *title;
		const char *member; /* "" if pathd has no such counter */
	} rows[] = {
		{ "txdata_octets", "bytes_out" },
		{ "rxdata_octets", "bytes_in" },
		{ "noptx_pdus", "pings" },
		{ "scsicmd_pdus", "commands" },
		{ "tmfcmd_pdus", "aborts" },
		{ "login_pdus", "" },
		{ "text_pdus", "" },
		{ "dataout_pdus", "" },
		{ "logout_pdus", "" },
		{ "snack_pdus", "" },
		{ "noprx_pdus", "" },
		{ "scsirsp_pdus", "commands" },
		{ "tmfrsp_pdus", "" },
		{ "textrsp_pdus", "" },
		{ "datain_pdus", "" },
		{ "logoutrsp_pdus", "" },
		{ "r2t_pdus", "" },
		{ "async_pdus", "" },
		{ "rjt_pdus", "" },
		{ "digest_err", "digest_errors" },
		{ "timeout_err", "" },
	};

	fputs("iSCSI SNMP:\n", out);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		fprintf(out, "\t%s: %lld\n", rows[i].title,
			(long long)number_of(stats, rows[i].member));
}

void adm_sessions_print_stats(const struct adm *adm, const struct adm_sessions *sessions)
{
	for (size_t i = 0; i < sessions->count; i++) {
		const struct adm_session_item *item = &sessions->items[i];

		fprintf(adm->out, "Stats for session [sid: %lld, target: %s, portal: %s,%u]\n",
			(long long)item->sid, item->target, item->portal.address,
			item->portal.port);
		print_counters(adm->out, member_of(item->json, "stats"));
	}
}
