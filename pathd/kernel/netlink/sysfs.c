/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "sysfs.h"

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
#include "host/iscsi-sessions.h"
#include "util/text-file.h"
#include "parameters.h"

#define PATH_SIZE 128

static bool session_is(uint32_t sid, const char *name, const char *value)
{
	return strcmp(kernel_session_read("", sid, name).text, value) == 0;
}

static uint32_t session_number(uint32_t sid, const char *name)
{
	return (uint32_t)file_number(kernel_session_read("", sid, name), 0);
}

static uint32_t connection_number(uint32_t sid, const char *name)
{
	return (uint32_t)file_number(kernel_connection_read("", sid, name), 0);
}

static enum sysfs_session read_state(uint32_t sid)
{
	const struct file_text session = kernel_session_read("", sid, "state");
	struct file_text target, connection;

	if (!*session.text)
		return SYSFS_SESSION_NONE;
	/* target_state exists in Linux 6.2 and some 6.1 kernels. */
	target = kernel_session_read("", sid, "target_state");
	if (strcmp(target.text, "UNBOUND") == 0 || strcmp(target.text, "UNBINDING") == 0)
		return SYSFS_SESSION_UNBINDING;
	connection = kernel_connection_read("", sid, "state");
	if (!*connection.text)
		return SYSFS_SESSION_NO_CONNECTION;
	if (strcmp(session.text, "LOGGED_IN") == 0 && strcmp(connection.text, "up") == 0)
		return SYSFS_SESSION_LOGGED_IN;
	return SYSFS_SESSION_WAITING;
}

static bool holds_io(uint32_t sid)
{
	const struct file_text state = kernel_session_read("", sid, "state");

	return *state.text && strcmp(state.text, "FREE") != 0;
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

	return (session_is(sid, "recovery_tmo", "0") && holds_io(sid)) ||
	       shortage_failures() != failures;
}

void sysfs_visit_sessions(void (*visit)(void *owner, uint32_t sid), void *owner)
{
	kernel_sessions_each(sid, "")
		visit(owner, sid);
}

bool sysfs_find_host(uint32_t sid, uint32_t *host)
{
	return kernel_session_host("", sid, host);
}

/*
 * "creator" is the netlink port that created the session: a process ID, or -1. pathd uses -1 so
 * that iscsid leaves its sessions alone. Only one pathd runs at a time, so that creator has exited.
 */
static void read_creator(uint32_t sid, struct sysfs_details *out)
{
	const struct file_text creator = kernel_session_read("", sid, "creator");
	const long long pid = file_number(creator, 0);

	out->has_creator = *creator.text && pid != -1;
	out->orphan = pid < 0 || (pid > 0 && kill((pid_t)pid, 0) < 0 && errno == ESRCH);
}

/* Hardware initiators have sessions too; returns false for those. */
static bool find_transport(uint32_t sid, enum netlink_transport *out)
{
	const struct file_text driver = kernel_session_driver("", sid);

	*out = strcmp(driver.text, "iser") == 0 ? NETLINK_ISER : NETLINK_TCP;
	return *out == NETLINK_ISER || strcmp(driver.text, "tcp") == 0;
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
static void read_interface(uint32_t sid, char from[PLANE_INTERFACE_SIZE])
{
	const struct file_text mac = kernel_session_read_host("", sid, "hwaddress");
	const struct file_text name = kernel_session_read_host("", sid, "netdev");

	if (strchr(mac.text, ':'))
		interface_find_mac("", mac.text, from);
	if (!strchr(name.text, '/') && file_exists("/sys/class/net/%s/ifindex", name.text))
		snprintf(from, IF_NAMESIZE, "%.15s", name.text);
}

static void read_names(uint32_t sid, struct plane_found *found)
{
	struct plane_session_names *names = &found->names;
	struct netlink_session_mark mark;

	FILE_TEXT_COPY(names->initiator_name, kernel_session_read("", sid, "initiatorname"));
	FILE_TEXT_COPY(names->target_name, kernel_session_read("", sid, "targetname"));
	FILE_TEXT_COPY(names->iface_name, kernel_session_read("", sid, "ifacename"));
	names->address = kernel_session_portal("", sid);
	if (!netlink_session_mark_parse(kernel_session_mark("", sid).text, &mark)) {
		found->chap = !session_is(sid, "username", "");
		found->mutual_chap = found->chap && !session_is(sid, "username_in", "");
		found->negotiated.isid = open_iscsi_isid(sid);
		read_interface(sid, names->interface);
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
	const struct file_text timeout = kernel_session_read("", sid, "recovery_tmo");

	return strcmp(timeout.text, "off") == 0 ? UINT32_MAX : (uint32_t)file_number(timeout, 0);
}

int sysfs_write_recovery_timeout(uint32_t sid, uint32_t timeout_s)
{
	char path[PATH_SIZE], text[16];

	snprintf(path, sizeof(path), KERNEL_SESSION_DIR "/recovery_tmo", "", sid);
	snprintf(text, sizeof(text), "%u", timeout_s);
	return text_file_write(path, timeout_s == UINT32_MAX ? "off" : text);
}

int sysfs_describe(uint32_t sid, enum sysfs_session state, struct sysfs_details *out)
{
	*out = (struct sysfs_details){
		.found = {
			.key = sid,
			.kind = PLANE_FOUND_ISCSI,
			.transport = "iscsi",
			.running = state == SYSFS_SESSION_LOGGED_IN,
		},
	};
	if (!sysfs_find_host(sid, &out->host) || !find_transport(sid, &out->transport))
		return -ENOENT;
	out->lacks_pings = !connection_number(sid, "recv_tmo") ||
			   !connection_number(sid, "ping_tmo");
	out->hold_s = sysfs_read_recovery_timeout(sid);
	out->local_port = (uint16_t)connection_number(sid, "local_port");
	FILE_TEXT_COPY(out->peer, kernel_connection_read("", sid, "address"));
	snprintf(out->found.peer_address, sizeof(out->found.peer_address), "%s", out->peer);
	out->found.peer_port = (uint16_t)connection_number(sid, "port");
	read_creator(sid, out);
	read_names(sid, &out->found);
	read_negotiated(sid, &out->found.negotiated, &out->found.names.address);
	out->found.negotiated.parameters.rdma = out->transport == NETLINK_ISER;
	if (out->transport == NETLINK_ISER) /* only routing selects its interface */
		out->found.names.interface[0] = '\0';
	out->holds_io = holds_io(sid);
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

	snprintf(path, sizeof(path), KERNEL_CONNECTION_DIR "/exp_statsn", "", sid);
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
