/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sysfs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/shortage.h"
#include "host/interface.h"
#include "host/session-mark.h"
#include "util/text-file.h"
#include "parameters.h"

#define SESSIONS "/sys/class/iscsi_session"
#define CONNECTIONS "/sys/class/iscsi_connection"
#define PATH_SIZE 128

static int read_session(uint32_t sid, const char *name, char *text, size_t size)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), SESSIONS "/session%u/%s", sid, name);
	return text_file_line(AT_FDCWD, path, text, size);
}

static int read_connection(uint32_t sid, const char *name, char *text, size_t size)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), CONNECTIONS "/connection%u:0/%s", sid, name);
	return text_file_line(AT_FDCWD, path, text, size);
}

static uint32_t session_number(uint32_t sid, const char *name)
{
	char text[32];

	return read_session(sid, name, text, sizeof(text)) < 0 ? 0
							       : (uint32_t)strtoul(text, NULL, 10);
}

static uint32_t connection_number(uint32_t sid, const char *name)
{
	char text[32];

	return read_connection(sid, name, text, sizeof(text)) < 0
		       ? 0
		       : (uint32_t)strtoul(text, NULL, 10);
}

static enum sysfs_session read_state(uint32_t sid)
{
	char session[32], connection[32], target[32];

	if (read_session(sid, "state", session, sizeof(session)) < 0)
		return SYSFS_SESSION_NONE;
	/*
	 * target_state exists in Linux 6.2 and some 6.1 kernels. Older ones do not expose this
	 * state.
	 */
	if (read_session(sid, "target_state", target, sizeof(target)) >= 0 &&
	    (strcmp(target, "UNBOUND") == 0 || strcmp(target, "UNBINDING") == 0))
		return SYSFS_SESSION_UNBINDING;
	if (read_connection(sid, "state", connection, sizeof(connection)) < 0)
		return SYSFS_SESSION_NO_CONNECTION;
	if (strcmp(session, "LOGGED_IN") == 0 && strcmp(connection, "up") == 0)
		return SYSFS_SESSION_LOGGED_IN;
	return SYSFS_SESSION_WAITING;
}

enum sysfs_session sysfs_session_state(uint32_t sid)
{
	const unsigned int failures = shortage_failures();
	const enum sysfs_session state = read_state(sid);

	return shortage_failures() != failures ? SYSFS_SESSION_UNKNOWN : state;
}

bool sysfs_release_is_pending(uint32_t sid)
{
	const unsigned int failures = shortage_failures();
	char timeout[32], state[32];

	return (read_session(sid, "recovery_tmo", timeout, sizeof(timeout)) >= 0 &&
		strcmp(timeout, "0") == 0 &&
		read_session(sid, "state", state, sizeof(state)) >= 0 &&
		strcmp(state, "FREE") != 0) ||
	       shortage_failures() != failures;
}

void sysfs_visit_sessions(void (*visit)(void *owner, uint32_t sid), void *owner)
{
	DIR *directory = SHORTAGE_RETRY(NULL, opendir(SESSIONS));
	const struct dirent *entry;

	while (directory && (entry = readdir(directory))) {
		unsigned int sid;

		if (sscanf(entry->d_name, "session%u", &sid) == 1)
			visit(owner, sid);
	}
	if (directory)
		closedir(directory);
}

/* Parse the host number from the link target: …/hostH/sessionS/iscsi_session/sessionS. */
bool sysfs_find_host(uint32_t sid, uint32_t *host)
{
	char path[PATH_SIZE], link[512];
	const char *at;
	ssize_t length;

	snprintf(path, sizeof(path), SESSIONS "/session%u", sid);
	length = readlink(path, link, sizeof(link) - 1);
	if (length < 0)
		return false;
	link[length] = '\0';
	at = strstr(link, "/host");
	return at && sscanf(at, "/host%u/", host) == 1;
}

/*
 * "creator" is the netlink port that created the session: a process ID, or -1. pathd uses -1 so
 * that iscsid leaves its sessions alone. Only one pathd runs at a time, so that creator has exited.
 */
static void read_creator(uint32_t sid, struct sysfs_details *out)
{
	char text[32];
	bool has_exited;
	long pid;

	if (read_session(sid, "creator", text, sizeof(text)) < 0)
		return;
	pid = strtol(text, NULL, 10);
	out->has_creator = pid != -1;
	has_exited = pid > 0 && kill((pid_t)pid, 0) < 0 && errno == ESRCH;
	out->orphan = pid < 0 || has_exited;
}

/* Hardware initiators have sessions too; returns false for those. */
static bool find_transport(uint32_t host, enum netlink_transport *out)
{
	char path[PATH_SIZE], text[32];

	snprintf(path, sizeof(path), "/sys/class/scsi_host/host%u/proc_name", host);
	text_file_line(AT_FDCWD, path, text, sizeof(text));
	*out = strcmp(text, "iscsi_iser") == 0 ? NETLINK_ISER : NETLINK_TCP;
	return *out == NETLINK_ISER || strcmp(text, "iscsi_tcp") == 0;
}

/* The kernel prints "(null)" for an attribute that was never set. */
static bool has_text(uint32_t sid, const char *name)
{
	char text[256];

	return read_session(sid, name, text, sizeof(text)) > 0 && strcmp(text, "(null)") != 0;
}

/*
 * Derive the ISID of a session that open-iscsi created, because the kernel does not expose it for
 * iscsi_tcp. open-iscsi, including iscsistart, uses 00023dh followed by the session ID. Before 2017
 * it used only one byte of the session ID.
 */
static struct iscsi_isid open_iscsi_isid(uint32_t sid)
{
	return (struct iscsi_isid){ { 0x00, 0x02, 0x3d, (uint8_t)(sid >> 16), (uint8_t)(sid >> 8),
				      (uint8_t)sid } };
}

/*
 * Read the interface to which iscsid bound the session. iscsid stores it in the netdev or the
 * hwaddress attribute of the host. Both are empty or "(null)" for an unbound session.
 */
static void read_interface(uint32_t host, char from[PLANE_INTERFACE_SIZE])
{
	char path[PATH_SIZE], name[IF_NAMESIZE], mac[64];

	snprintf(path, sizeof(path), "/sys/class/iscsi_host/host%u/hwaddress", host);
	if (text_file_line(AT_FDCWD, path, mac, sizeof(mac)) > 0 && strchr(mac, ':'))
		interface_find_mac("", mac, from);
	snprintf(path, sizeof(path), "/sys/class/iscsi_host/host%u/netdev", host);
	if (text_file_line(AT_FDCWD, path, name, sizeof(name)) <= 0 || strchr(name, '/'))
		return;
	snprintf(path, sizeof(path), "/sys/class/net/%s/ifindex", name);
	if (access(path, F_OK) == 0)
		strcpy(from, name);
}

static void read_names(uint32_t sid, uint32_t host, struct plane_found *found)
{
	struct plane_session_names *names = &found->names;
	struct netlink_session_mark mark;
	char text[ISCSI_HOST_SIZE], dir[PATH_SIZE];

	snprintf(dir, sizeof(dir), "/sys/class/iscsi_session/session%u", sid);
	read_session(sid, "initiatorname", names->initiator_name, sizeof(names->initiator_name));
	if (has_text(sid, "targetname"))
		read_session(sid, "targetname", names->target_name, sizeof(names->target_name));
	read_connection(sid, "persistent_address", names->address.host,
			sizeof(names->address.host));
	names->address.port = (uint16_t)connection_number(sid, "persistent_port");
	if (read_session(sid, "tpgt", text, sizeof(text)) > 0 && text[0] != '-') {
		names->address.has_tag = true;
		names->address.tag = (uint16_t)strtoul(text, NULL, 10);
	}
	read_session(sid, "ifacename", names->iface_name, sizeof(names->iface_name));
	if (!session_mark_read(dir, text, sizeof(text)) ||
	    !netlink_session_mark_parse(text, &mark)) {
		found->chap = has_text(sid, "username");
		found->mutual_chap = found->chap && has_text(sid, "username_in");
		found->negotiated.isid = open_iscsi_isid(sid);
		read_interface(host, names->interface);
		return;
	}
	found->owned = true;
	names->isid = mark.isid;
	names->slot = mark.slot;
	strcpy(names->interface, mark.from);
	found->negotiated.isid = mark.isid;
	found->negotiated.tsih = mark.tsih;
}

static void read_negotiated(uint32_t sid, struct iscsi_negotiated *negotiated,
			    const struct iscsi_address *address)
{
	struct iscsi_parameters *agreed = &negotiated->parameters;

	agreed->max_recv_data_segment_length = connection_number(sid, "max_recv_dlength");
	agreed->max_send_data_segment_length = connection_number(sid, "max_xmit_dlength");
	agreed->header_digest = connection_number(sid, "header_digest") != 0;
	agreed->data_digest = connection_number(sid, "data_digest") != 0;
	agreed->initial_r2t = session_number(sid, "initial_r2t") != 0;
	agreed->immediate_data = session_number(sid, "immediate_data") != 0;
	agreed->max_outstanding_r2t = (uint16_t)session_number(sid, "max_outstanding_r2t");
	agreed->first_burst_length = session_number(sid, "first_burst_len");
	agreed->max_burst_length = session_number(sid, "max_burst_len");
	agreed->data_pdu_in_order = session_number(sid, "data_pdu_in_order") != 0;
	agreed->data_sequence_in_order = session_number(sid, "data_seq_in_order") != 0;
	agreed->error_recovery_level = (uint8_t)session_number(sid, "erl");
	agreed->max_connections = 1;
	negotiated->numbers.exp_stat_sn = connection_number(sid, "exp_statsn");
	negotiated->has_portal_group = address->has_tag;
	negotiated->portal_group = address->tag;
}

uint32_t sysfs_read_recovery_timeout(uint32_t sid)
{
	char text[32];

	if (read_session(sid, "recovery_tmo", text, sizeof(text)) < 0)
		return 0;
	return strcmp(text, "off") == 0 ? UINT32_MAX : (uint32_t)strtoul(text, NULL, 10);
}

int sysfs_write_recovery_timeout(uint32_t sid, uint32_t timeout_s)
{
	char path[PATH_SIZE], text[16];

	snprintf(path, sizeof(path), SESSIONS "/session%u/recovery_tmo", sid);
	snprintf(text, sizeof(text), "%u", timeout_s);
	return text_file_write(path, timeout_s == UINT32_MAX ? "off" : text);
}

int sysfs_describe(uint32_t sid, enum sysfs_session state, struct sysfs_details *out)
{
	char text[32];

	*out = (struct sysfs_details){
		.found = {
			.key = sid,
			.kind = PLANE_FOUND_ISCSI,
			.transport = "iscsi",
			.running = state == SYSFS_SESSION_LOGGED_IN,
		},
	};
	if (!sysfs_find_host(sid, &out->host) || !find_transport(out->host, &out->transport))
		return -ENOENT;
	out->lacks_pings = !connection_number(sid, "recv_tmo") ||
			   !connection_number(sid, "ping_tmo");
	out->hold_s = sysfs_read_recovery_timeout(sid);
	out->local_port = (uint16_t)connection_number(sid, "local_port");
	read_connection(sid, "address", out->peer, sizeof(out->peer));
	snprintf(out->found.peer_address, sizeof(out->found.peer_address), "%s", out->peer);
	out->found.peer_port = (uint16_t)connection_number(sid, "port");
	read_creator(sid, out);
	read_names(sid, out->host, &out->found);
	read_negotiated(sid, &out->found.negotiated, &out->found.names.address);
	out->found.negotiated.parameters.rdma = out->transport == NETLINK_ISER;
	if (out->transport == NETLINK_ISER) /* only routing selects its interface */
		out->found.names.interface[0] = '\0';
	out->holds_io = read_session(sid, "state", text, sizeof(text)) > 0 &&
			strcmp(text, "FREE") != 0;
	return 0;
}

int sysfs_open_busy(uint32_t host)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), "/sys/class/scsi_host/host%u/host_busy", host);
	return SHORTAGE_RETRY(-1, open(path, O_RDONLY | O_CLOEXEC));
}

int sysfs_open_stat_sn(uint32_t sid)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof(path), CONNECTIONS "/connection%u:0/exp_statsn", sid);
	return SHORTAGE_RETRY(-1, open(path, O_RDONLY | O_CLOEXEC));
}

uint32_t sysfs_read_number(int fd)
{
	char text[16];
	const ssize_t got = fd < 0 ? -1 : pread(fd, text, sizeof(text) - 1, 0);

	if (got <= 0)
		return 0;
	text[got] = '\0';
	return (uint32_t)strtoul(text, NULL, 10);
}
