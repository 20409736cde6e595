/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sysfs.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/cleanup.h"

#include "host/iscsi-sessions.h"
#include "lib/json.h"
#include "portal.h"

const char *adm_root(void)
{
	return getenv("PATHD_SYSFS_ROOT") ?: "";
}

static void add_portal(struct json_object *session, const char *member, uint32_t sid,
		       const char *address, const char *port)
{
	struct adm_portal portal = { 0 };
	char text[ADM_ADDRESS_SIZE + 16];

	portal.port = (uint16_t)file_number(kernel_connection_read(adm_root(), sid, port), 0);
	if (FILE_TEXT_COPY(portal.address, kernel_connection_read(adm_root(), sid, address)) > 0)
		json_add_text(session, member, adm_portal_format(&portal, text));
}

static struct json_object *read_negotiated(uint32_t sid)
{
	static const struct {
		const char *member;
		typeof(kernel_session_read) *read;
		const char *name;
	} rows[] = {
		{ "header_digest", kernel_connection_read, "header_digest" },
		{ "data_digest", kernel_connection_read, "data_digest" },
		{ "max_recv_segment_bytes", kernel_connection_read, "max_recv_dlength" },
		{ "max_xmit_segment_bytes", kernel_connection_read, "max_xmit_dlength" },
		{ "first_burst_bytes", kernel_session_read, "first_burst_len" },
		{ "max_burst_bytes", kernel_session_read, "max_burst_len" },
		{ "immediate_data", kernel_session_read, "immediate_data" },
		{ "initial_r2t", kernel_session_read, "initial_r2t" },
		{ "max_outstanding_r2t", kernel_session_read, "max_outstanding_r2t" },
	};
	struct json_object *agreed = json_object_new_object();

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		json_add_number(agreed, rows[i].member,
				file_number(rows[i].read(adm_root(), sid, rows[i].name), 0));
	return agreed;
}

static void add_interface(struct json_object *session, uint32_t sid)
{
	const struct file_text mark = kernel_session_mark(adm_root(), sid);
	const struct file_text netdev = kernel_session_read_host(adm_root(), sid, "netdev");
	int start = 0;

	/* The host's netdev is not set for a session that pathd has bound to an address. */
	sscanf(mark.text, "pathd:%*x:%*u:%*x:%n", &start);
	if (start > 0)
		json_add_text(session, "from", mark.text + start);
	else
		json_add_text(session, "from",
			      strcmp(netdev.text, "default") == 0 ? "" : netdev.text);
}

static struct json_object *read_session(uint32_t sid)
{
	const char *root = adm_root();
	const struct file_text driver = kernel_session_driver(root, sid);
	const struct file_text target = kernel_session_read(root, sid, "targetname");
	const bool is_iser = strcmp(driver.text, "iser") == 0;
	const bool is_up = strcmp(kernel_session_read(root, sid, "state").text, "LOGGED_IN") == 0;
	struct json_object *session;
	char device[32];
	uint32_t host;

	if ((!is_iser && strcmp(driver.text, "tcp") != 0) || !*target.text ||
	    !kernel_session_host(root, sid, &host))
		return NULL;
	snprintf(device, sizeof(device), "host%u", host);
	session = json_object_new_object();
	json_add_text(session, "target", target.text);
	json_add_text(session, "transport", "iscsi");
	json_add_text(session, "adapter", is_iser ? "iser" : "sw0");
	json_add_number(session, "sid", sid);
	json_add_text(session, "device", device);
	add_portal(session, "portal", sid, "persistent_address", "persistent_port");
	add_portal(session, "address", sid, "address", "port");
	json_add_number(session, "tag", file_number(kernel_session_read(root, sid, "tpgt"), 0));
	json_add_text(session, "local", kernel_session_read_host(root, sid, "ipaddress").text);
	add_interface(session, sid);
	json_add_text(session, "initiator", kernel_session_read(root, sid, "initiatorname").text);
	json_add_text(session, "state", is_up ? "up" : "reconnecting");
	json_object_object_add(session, "agreed", read_negotiated(sid));
	return session;
}

struct json_object *adm_sysfs_sessions(void)
{
	struct json_object *reply = json_object_new_object();
	struct json_object *list = json_object_new_array();

	kernel_sessions_each(sid, adm_root()) {
		struct json_object *session = read_session(sid);

		if (session)
			json_object_array_add(list, session);
	}
	json_object_object_add(reply, "sessions", list);
	return reply;
}

void adm_sysfs_add_iscsid_sessions(struct json_object *list, const char *target)
{
	cleanup(json_putp) struct json_object *adopted = json_object_new_object();

	if (!json_object_is_type(list, json_type_array))
		return;
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *session = json_object_array_get_idx(list, i);

		json_add_flag(adopted, text_of(session, "sid"),
			      strcmp(text_of(session, "transport"), "iscsi") == 0);
	}
	kernel_sessions_each(sid, adm_root()) {
		struct json_object *session;
		char number[16];

		snprintf(number, sizeof(number), "%u", sid);
		if (has(adopted, number) || kernel_session_creator(adm_root(), sid) == -1 ||
		    (target && strcasecmp(kernel_session_read(adm_root(), sid, "targetname").text,
					  target) != 0))
			continue;
		session = read_session(sid);
		if (!session)
			continue;
		json_add_flag(session, "of_iscsid", true);
		json_add_number(session, "nexus", strcmp(text_of(session, "state"), "up") == 0);
		json_object_array_add(list, session);
	}
}
