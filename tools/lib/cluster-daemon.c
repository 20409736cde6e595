/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "cluster-daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"
#include "base/cleanup.h"
#include "base/hex.h"

#include "pathd/cause.h"
#include "pathd/reservation-key.h"
#include "pathd/scsi-sense.h"

#include "json.h"

#define USER_POLL_MS 10 /* our choice: a search for users usually takes a few milliseconds */

int64_t cluster_now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

void cluster_sleep(int duration_ms)
{
	usleep((useconds_t)duration_ms * 1000);
}

/* ---- the state of the node ---- */

static bool has_text(struct json_object *object, const char *name, const char *text)
{
	return strcmp(text_of(object, name), text) == 0;
}

static void read_map(struct json_object *in, struct cluster_map *out)
{
	static const char *const modes[] = { [CLUSTER_MODE_AUTO] = "auto",
					     [CLUSTER_MODE_YES] = "yes",
					     [CLUSTER_MODE_NO] = "no",
					     [CLUSTER_MODE_SCSI2] = "scsi2" };
	struct json_object *settings = member_of(in, "settings");

	snprintf(out->name, sizeof(out->name), "%s", text_of(in, "map"));
	snprintf(out->wwid, sizeof(out->wwid), "%s", text_of(in, "wwid"));
	snprintf(out->lun_id, sizeof(out->lun_id), "%s", text_of(in, "lun_id"));
	for (enum dsm_disk_state state = DSM_DISK_OFF; state <= DSM_DISK_FENCED; state++)
		if (has_text(in, "state", dsm_disk_state_name(state)))
			out->state = state;
	out->was_joined = flag_of(in, "was_joined");
	for (enum cluster_mode mode = 0; mode < ARRAY_SIZE(modes); mode++)
		if (has_text(settings, "mode", modes[mode]))
			out->mode = mode;
	reservation_key_parse(text_of(in, "key"), &out->key, NULL);
	out->type = (enum scsi_pr_type)number_of(settings, "type");
	out->aptpl = flag_of(settings, "aptpl") ? CLUSTER_APTPL_ON : CLUSTER_APTPL_OFF;
	if (flag_of(settings, "keeps_aptpl"))
		out->aptpl = CLUSTER_APTPL_KEEP;
	out->checks_at_execution = flag_of(settings, "checks_at_execution");
	out->preempt_can_hang = flag_of(settings, "preempt_can_hang");
	out->confuses_keys = flag_of(settings, "confuses_keys");
	for (size_t i = 0; i < MIN_OF(length_of(in, "paths"), ARRAY_SIZE(out->sessions)); i++) {
		struct json_object *path = element_of(in, "paths", i);

		if (!has_text(path, "reason", "down"))
			out->sessions[out->session_count++] = (uint32_t)number_of(path, "session");
		if (!*out->initiator)
			snprintf(out->initiator, sizeof(out->initiator), "%s",
				 text_of(path, "initiator"));
	}
}

/* A node list may have the short or the fully qualified name of a host. */
static bool is_same_host(const char *a, const char *b)
{
	const size_t length = MIN_OF(strlen(a), strlen(b));
	const char next = a[length] ?: b[length];

	return length > 0 && strncasecmp(a, b, length) == 0 && (next == '\0' || next == '.');
}

static void read_cluster(struct json_object *in, struct cluster_node *out)
{
	const uint16_t own_id = (uint16_t)number_of(in, "node_id");
	char host[HOST_NAME_MAX + 1] = "";
	uint64_t cluster_id;

	gethostname(host, sizeof(host));
	if (own_id != 0 &&
	    reservation_cluster_parse(text_of(in, "cluster_id"), &cluster_id, NULL) == 0)
		out->key = reservation_key(cluster_id, own_id);
	for (size_t i = 0; i < length_of(in, "nodes"); i++) {
		struct json_object *node = element_of(in, "nodes", i);
		const uint16_t id = (uint16_t)number_of(node, "node");

		if (flag_of(node, "listed"))
			dsm_node_list_add(&out->nodes, id);
		/* A short host name can match several nodes. */
		if (is_same_host(text_of(node, "name"), host) && out->host_id != own_id)
			out->host_id = id;
	}
}

int cluster_daemon_list(const char *socket, const char *map, int timeout_ms,
			struct cluster_node *out, struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	struct cluster_node node = { 0 };

	json_add_text(parameters, "map", map);
	if (pathd_call(socket, "ListReservations", parameters, timeout_ms, &reply, fault) < 0)
		return fault->code;
	node.maps = calloc(length_of(reply, "reservations") + length_of(reply, "deleted") + 1,
			   sizeof(*node.maps));
	if (!node.maps)
		return fault_set(fault, -ENOMEM, "cannot list the maps: out of memory");
	read_cluster(member_of(reply, "cluster"), &node);
	node.must_reboot = *text_of(reply, "reboot_reason");
	for (size_t i = 0; i < length_of(reply, "reservations"); i++)
		read_map(element_of(reply, "reservations", i), &node.maps[node.map_count++]);
	for (size_t i = 0; i < length_of(reply, "deleted"); i++) {
		struct cluster_map *missing = &node.maps[node.map_count++];

		missing->is_missing = true;
		snprintf(missing->name, sizeof(missing->name), "%s",
			 json_object_get_string(element_of(reply, "deleted", i)));
	}
	*out = node;
	return 0;
}

/* ---- SCSI commands ---- */

static void add_bytes(struct json_object *object, const char *name, const uint8_t *bytes,
		      size_t count)
{
	char text[2 * SCSI_PR_OUT_BYTES + 1];

	hex_format(bytes, count, text);
	json_add_text(object, name, text);
}

static int set_status_error(struct json_object *reply, struct fault *fault)
{
	uint8_t bytes[256];
	const ssize_t length = hex_parse(text_of(reply, "sense"), bytes, sizeof(bytes));
	const int64_t status = number_of(reply, "status");
	const bool is_busy = status == SCSI_BUSY || status == SCSI_TASK_SET_FULL;
	struct scsi_sense sense = { 0 };
	int code = -EIO;

	if (status == SCSI_RESERVATION_CONFLICT)
		return fault_set(fault, -EBADE, "the LUN has returned RESERVATION CONFLICT");
	if (length <= 0 || !scsi_sense_decode(bytes, (size_t)length, &sense))
		return fault_set(fault, is_busy ? -EAGAIN : -EIO,
				 "the LUN has returned SCSI status 0x%02x", (unsigned int)status);
	if (sense.key == SCSI_KEY_ILLEGAL_REQUEST)
		code = -EOPNOTSUPP;
	else if (sense.key == SCSI_KEY_UNIT_ATTENTION)
		code = -EAGAIN;
	return fault_set(fault, code, "the LUN has %s (sense %x/%02x/%02x)",
			 code == -EOPNOTSUPP ? "rejected the command as unsupported"
					     : "failed the command",
			 sense.key, sense.asc, sense.ascq);
}

int cluster_daemon_execute(const char *socket, const char *map,
			   const struct cluster_command *command, int timeout_ms,
			   struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	ssize_t length = 0;

	json_add_text(parameters, "map", map);
	json_add_flag(parameters, "force", true);
	json_add_flag(parameters, "as_node", true);
	if (command->cdb_length > 0)
		add_bytes(parameters, "cdb", command->cdb, command->cdb_length);
	if (command->cdb[0] == SCSI_PERSISTENT_RESERVE_OUT)
		add_bytes(parameters, "data_out", command->parameters, SCSI_PR_OUT_BYTES);
	if (command->data)
		json_add_number(parameters, "data_in_bytes", SCSI_PR_IN_MAX);
	if (command->session)
		json_add_number(parameters, "session", *command->session);
	if (pathd_call(socket, "ScsiCommand", parameters, timeout_ms, &reply, fault) < 0)
		return fault->code;
	if (has(reply, "status") && number_of(reply, "status") != SCSI_GOOD)
		return set_status_error(reply, fault);
	if (command->data)
		length = hex_parse(text_of(reply, "data"), command->data, SCSI_PR_IN_MAX);
	if (!has(reply, "status") || length < 0)
		return fault_set(fault, -EPROTO, "pathd returned a malformed SCSI response");
	return (int)length;
}

/* ---- other methods ---- */

int cluster_daemon_set_joined(const char *socket, const char *map, bool joined, int timeout_ms,
			      struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();

	json_add_text(parameters, "map", map);
	json_add_flag(parameters, "joined", joined);
	return pathd_call(socket, "SetClusterDisk", parameters, timeout_ms, &reply, fault);
}

int cluster_daemon_check_unused(const char *socket, const char *map, int timeout_ms,
				struct fault *fault)
{
	const int64_t deadline_ms = cluster_now_ms() + timeout_ms;
	int64_t search = 0;

	do {
		cleanup(json_putp) struct json_object *reply = NULL;
		struct json_object *parameters = json_object_new_object();

		json_add_text(parameters, "map", map);
		json_add_number(parameters, "search", search);
		if (pathd_call(socket, "FindMapUser", parameters, timeout_ms, &reply, fault) < 0)
			return fault->code;
		if (has(reply, "user"))
			return fault_set(fault, -ETXTBSY, "%s", text_of(reply, "user"));
		if (!has(reply, "search"))
			return 0;
		search = number_of(reply, "search");
		cluster_sleep(USER_POLL_MS);
	} while (cluster_now_ms() < deadline_ms);
	return fault_set(fault, -ENODATA,
			 "the search for the map's users has not finished; repeat the command");
}

bool cluster_daemon_can_open(const char *socket, const char *map, int timeout_ms)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters = json_object_new_object();
	struct fault ignored = { 0 };

	json_add_text(parameters, "map", map);
	return pathd_call(socket, "ListRequiredMaps", parameters, timeout_ms, &reply, &ignored) ==
		       0 &&
	       has_text(element_of(reply, "maps", 0), "state", "ready");
}

int cluster_daemon_waive_reboot(const char *socket, int timeout_ms, struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;

	return pathd_call(socket, "WaiveReboot", NULL, timeout_ms, &reply, fault);
}

/* ---- the lock ---- */

/* The directory may belong to the daemon's user, so this follows no link and waits for no FIFO. */
int cluster_daemon_lock(const char *socket, struct fault *fault)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s.lock", socket);
	fd = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
	if (fd < 0)
		return fault_set_cause(fault, errno == ENOENT ? CAUSE_NO_DAEMON : CAUSE_FROM_ERRNO,
				       -errno, "cannot open %s: %s", path, strerror(errno));
	if (flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	close(fd);
	return fault_set(fault, -EBUSY,
			 "another join, leave or unfence is running on this node; repeat the "
			 "command when that has finished");
}

void cluster_daemon_unlock(int lock)
{
	close(lock);
}
