/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sysfs.h"

#include <dirent.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "host/session-mark.h"
#include "lib/json.h"
#include "portal.h"

const char *adm_sysfs(void)
{
	return getenv("PATHD_SYSFS") ?: "/sys";
}

const char *adm_sysfs_read(char text[ADM_SYSFS_TEXT_SIZE], const char *format, ...)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(path, sizeof(path), format, arguments);
	va_end(arguments);
	file = fopen(path, "re");
	if (!file || !fgets(text, ADM_SYSFS_TEXT_SIZE, file) || strcmp(text, "(null)\n") == 0)
		text[0] = '\0';
	text[strcspn(text, "\n")] = '\0';
	return text;
}

const char *adm_sysfs_session(char text[ADM_SYSFS_TEXT_SIZE], int64_t sid, const char *name)
{
	return adm_sysfs_read(text, "%s/class/iscsi_session/session%lld/%s", adm_sysfs(),
			      (long long)sid, name);
}

static const char *read_connection(char text[ADM_SYSFS_TEXT_SIZE], int64_t sid, const char *name)
{
	return adm_sysfs_read(text, "%s/class/iscsi_connection/connection%lld:0/%s", adm_sysfs(),
			      (long long)sid, name);
}

/* Finds the SCSI host in the session's path: …/hostH/sessionS/iscsi_session/sessionS. */
static bool find_host(int64_t sid, char host[32])
{
	cleanup(freep) char *real = NULL;
	char path[PATH_MAX];
	const char *at;

	snprintf(path, sizeof(path), "%s/class/iscsi_session/session%lld", adm_sysfs(),
		 (long long)sid);
	real = realpath(path, NULL);
	at = real ? strstr(real, "/host") : NULL;
	return at && sscanf(at, "/%31[^/]", host) == 1;
}

static void add_portal(struct json_object *session, const char *member, int64_t sid,
		       const char *address, const char *port)
{
	struct adm_portal portal = { 0 };
	char text[ADM_ADDRESS_SIZE + 16];

	portal.port = (uint16_t)atoi(read_connection(text, sid, port));
	if (*read_connection(portal.address, sid, address))
		json_add_text(session, member, adm_portal_format(&portal, text));
}

static struct json_object *read_negotiated(int64_t sid)
{
	static const struct {
		const char *member;
		const char *(*read)(char text[ADM_SYSFS_TEXT_SIZE], int64_t sid, const char *name);
		const char *name;
	} rows[] = {
		{ "header_digest", read_connection, "header_digest" },
		{ "data_digest", read_connection, "data_digest" },
		{ "max_recv_segment_bytes", read_connection, "max_recv_dlength" },
		{ "max_xmit_segment_bytes", read_connection, "max_xmit_dlength" },
		{ "first_burst_bytes", adm_sysfs_session, "first_burst_len" },
		{ "max_burst_bytes", adm_sysfs_session, "max_burst_len" },
		{ "immediate_data", adm_sysfs_session, "immediate_data" },
		{ "initial_r2t", adm_sysfs_session, "initial_r2t" },
		{ "max_outstanding_r2t", adm_sysfs_session, "max_outstanding_r2t" },
	};
	struct json_object *agreed = json_object_new_object();
	char text[ADM_SYSFS_TEXT_SIZE];

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		json_add_number(agreed, rows[i].member,
				atoll(rows[i].read(text, sid, rows[i].name)));
	return agreed;
}

/* The host's netdev is not set for a session that pathd has bound to an address. */
static const char *read_interface(char text[ADM_SYSFS_TEXT_SIZE], int64_t sid, const char *host)
{
	char dir[PATH_MAX];
	int start = 0;

	snprintf(dir, sizeof(dir), "%s/class/iscsi_session/session%lld", adm_sysfs(),
		 (long long)sid);
	if (session_mark_read(dir, text, ADM_SYSFS_TEXT_SIZE))
		sscanf(text, "pathd:%*x:%*u:%*x:%n", &start);
	if (start > 0)
		return text + start;
	adm_sysfs_read(text, "%s/class/iscsi_host/%s/netdev", adm_sysfs(), host);
	return strcmp(text, "default") == 0 ? "" : text;
}

static struct json_object *read_session(int64_t sid)
{
	char text[ADM_SYSFS_TEXT_SIZE];
	struct json_object *session;
	char host[32];
	bool iser;

	if (!find_host(sid, host))
		return NULL;
	adm_sysfs_read(text, "%s/class/scsi_host/%s/proc_name", adm_sysfs(), host);
	iser = strcmp(text, "iscsi_iser") == 0;
	if ((!iser && strcmp(text, "iscsi_tcp") != 0) ||
	    !*adm_sysfs_session(text, sid, "targetname"))
		return NULL;
	session = json_object_new_object();
	json_add_text(session, "target", text);
	json_add_text(session, "transport", "iscsi");
	json_add_text(session, "adapter", iser ? "iser" : "sw0");
	json_add_number(session, "sid", sid);
	json_add_text(session, "device", host);
	add_portal(session, "portal", sid, "persistent_address", "persistent_port");
	add_portal(session, "address", sid, "address", "port");
	json_add_number(session, "tag", atoi(adm_sysfs_session(text, sid, "tpgt")));
	json_add_text(session, "local",
		      adm_sysfs_read(text, "%s/class/iscsi_host/%s/ipaddress", adm_sysfs(), host));
	json_add_text(session, "from", read_interface(text, sid, host));
	json_add_text(session, "initiator", adm_sysfs_session(text, sid, "initiatorname"));
	json_add_text(session, "state",
		      strcmp(adm_sysfs_session(text, sid, "state"), "LOGGED_IN") == 0
			      ? "up"
			      : "reconnecting");
	json_object_object_add(session, "agreed", read_negotiated(sid));
	return session;
}

static void add_session(struct json_object *list, int64_t sid)
{
	struct json_object *session = read_session(sid);

	if (session)
		json_object_array_add(list, session);
}

static bool is_adopted(struct json_object *list, int64_t sid)
{
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *session = json_object_array_get_idx(list, i);

		if (has(session, "sid") && number_of(session, "sid") == sid &&
		    strcmp(text_of(session, "transport"), "iscsi") == 0)
			return true;
	}
	return false;
}

/* The sessions that pathd creates have the creator -1. */
static void add_iscsid_session(struct json_object *list, int64_t sid)
{
	char creator[ADM_SYSFS_TEXT_SIZE];
	struct json_object *session;

	if (!*adm_sysfs_session(creator, sid, "creator") || strcmp(creator, "-1") == 0 ||
	    is_adopted(list, sid) || !(session = read_session(sid)))
		return;
	json_add_flag(session, "of_iscsid", true);
	json_add_number(session, "nexus", strcmp(text_of(session, "state"), "up") == 0);
	json_object_array_add(list, session);
}

static void add_each(struct json_object *list, void (*add)(struct json_object *list, int64_t sid))
{
	struct dirent **entries = NULL;
	char path[PATH_MAX];
	unsigned int sid;
	int count;

	snprintf(path, sizeof(path), "%s/class/iscsi_session", adm_sysfs());
	count = scandir(path, &entries, NULL, versionsort);
	for (int i = 0; i < count; i++) {
		if (sscanf(entries[i]->d_name, "session%u", &sid) == 1)
			add(list, sid);
		free(entries[i]);
	}
	free(entries);
}

struct json_object *adm_sysfs_sessions(void)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *list = json_object_new_array();

	add_each(list, add_session);
	json_object_object_add(reply, "sessions", list);
	return reply;
}

void adm_sysfs_add_iscsid_sessions(struct json_object *list)
{
	if (json_object_is_type(list, json_type_array))
		add_each(list, add_iscsid_session);
}
