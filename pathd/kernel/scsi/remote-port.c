/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "remote-port.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/whole-file.h"
#include "host/iscsi-sessions.h"
#include "util/text-file.h"

#define PATH_SIZE 320
#define OFF UINT32_MAX /* sysfs shows a timeout that is not set as "off" */
/* Without fast_io_fail_tmo, the kernel rejects a longer dev_loss_tmo. */
#define DEV_LOSS_BLOCKING_MAX_S 600U

static bool is_session(const char *name)
{
	return strncmp(name, "session", strlen("session")) == 0;
}

static void attribute_path(const char *root, const char *name, const char *attribute,
			   char out[PATH_SIZE])
{
	snprintf(out, PATH_SIZE, "%s/sys/class/%s/%s/%s", root,
		 is_session(name) ? "iscsi_session" : "fc_remote_ports", name, attribute);
}

static struct file_text read_attribute(const char *root, const char *name, const char *attribute)
{
	char path[PATH_SIZE];

	attribute_path(root, name, attribute, path);
	return file_line("%s", path);
}

/* ---- names ---- */

/* All sessions of an offload HBA share one SCSI host, so only the target identifies a session. */
void remote_port_find(const char *root, const struct disk_port *target,
		      char name[REMOTE_PORT_NAME_SIZE])
{
	char link[PATH_SIZE], path[PATH_MAX];
	const char *parent;

	name[0] = '\0';
	snprintf(link, sizeof(link),
		 "%s/sys/bus/scsi/devices/target%" PRIu32 ":%" PRIu32 ":%" PRIu32 "/..", root,
		 target->host, target->channel, target->target);
	if (!realpath(link, path))
		return;
	parent = strrchr(path, '/') + 1;
	if (is_session(parent) || strncmp(parent, "rport-", strlen("rport-")) == 0)
		snprintf(name, REMOTE_PORT_NAME_SIZE, "%.*s", REMOTE_PORT_NAME_SIZE - 1, parent);
}

void remote_port_describe(const char *root, const char *name, struct disk_target *target)
{
	const uint32_t sid = kernel_session_in_path(name);
	struct file_text driver;

	if (sid == 0)
		return;
	driver = kernel_session_driver(root, sid);
	FILE_TEXT_COPY(target->driver, *driver.text ? driver : (struct file_text){ "offload" });
	target->chap = *kernel_session_read(root, sid, "username").text;
	target->mutual_chap = target->chap && *kernel_session_read(root, sid, "username_in").text;
	FILE_TEXT_COPY(target->names.target_name, kernel_session_read(root, sid, "targetname"));
	FILE_TEXT_COPY(target->names.initiator_name,
		       kernel_session_read(root, sid, "initiatorname"));
	FILE_TEXT_COPY(target->names.interface, kernel_session_read_host(root, sid, "netdev"));
	target->names.address = kernel_session_portal(root, sid);
}

/* ---- state and timeouts ---- */

static const char *io_fail_attribute(const char *name)
{
	return is_session(name) ? "recovery_tmo" : "fast_io_fail_tmo";
}

static bool read_seconds(const char *root, const char *name, const char *attribute, uint32_t *out)
{
	const struct file_text line = read_attribute(root, name, attribute);

	if (!*line.text)
		return false;
	*out = strcmp(line.text, "off") == 0 ? OFF : (uint32_t)file_number(line, 0);
	return true;
}

/* The values as in sysfs: 0 is a timeout, and OFF is none. iSCSI has no ->dev_loss_s. */
struct values {
	uint32_t io_fail_s;
	uint32_t dev_loss_s;
};

static bool read_values(const char *root, const char *name, struct values *out)
{
	*out = (struct values){ OFF, OFF };
	return read_seconds(root, name, io_fail_attribute(name), &out->io_fail_s) &&
	       (is_session(name) || read_seconds(root, name, "dev_loss_tmo", &out->dev_loss_s));
}

void remote_port_read_status(const char *root, const char *name, struct disk_port_status *out)
{
	const struct file_text line = read_attribute(root, name,
						     is_session(name) ? "state" : "port_state");
	const char *state = line.text;
	struct values values;

	out->has_sid = sscanf(name, "session%" SCNu32, &out->sid) == 1;
	/* A marginal Fibre Channel port still handles I/O. */
	out->failed = *state && strcmp(state, "LOGGED_IN") != 0 && strcmp(state, "Online") != 0 &&
		      strcmp(state, "Marginal") != 0;
	read_values(root, name, &values);
	out->hold_s = MIN_OF(values.io_fail_s, values.dev_loss_s);
}

static int write_seconds(const char *root, const char *name, const char *attribute, uint32_t value)
{
	char path[PATH_SIZE], text[16] = "off";

	if (value != OFF || strcmp(attribute, "dev_loss_tmo") == 0)
		snprintf(text, sizeof(text), "%" PRIu32, value);
	attribute_path(root, name, attribute, path);
	return text_file_write(path, text);
}

/*
 * The kernel requires fast_io_fail_tmo to be less than dev_loss_tmo, and accepts a long
 * dev_loss_tmo only once fast_io_fail_tmo is set. So dev_loss_tmo may need two steps.
 */
static int write_values(const char *root, const char *name, struct values now, struct values wanted)
{
	int result = 0;

	if (wanted.io_fail_s != OFF && now.dev_loss_s <= wanted.io_fail_s) {
		now.dev_loss_s = wanted.io_fail_s + 1;
		result = write_seconds(root, name, "dev_loss_tmo", now.dev_loss_s);
	}
	if (result == 0 && wanted.io_fail_s != now.io_fail_s)
		result = write_seconds(root, name, io_fail_attribute(name), wanted.io_fail_s);
	if (result < 0 || is_session(name))
		return result;
	wanted.dev_loss_s = wanted.io_fail_s == OFF
				    ? MIN_OF(wanted.dev_loss_s, DEV_LOSS_BLOCKING_MAX_S)
				    : MAX_OF(wanted.dev_loss_s, wanted.io_fail_s + 1);
	if (wanted.dev_loss_s == now.dev_loss_s)
		return 0;
	return write_seconds(root, name, "dev_loss_tmo", wanted.dev_loss_s);
}

static bool load_original(const char *path, struct values *out)
{
	char text[64];

	return text_file_line(AT_FDCWD, path, text, sizeof(text)) > 0 &&
	       sscanf(text, "%" SCNu32 " %" SCNu32, &out->io_fail_s, &out->dev_loss_s) == 2;
}

static void save_original(const char *run_dir, const char *path, const struct values *values)
{
	char other[PATH_SIZE + 8], text[64];

	snprintf(other, sizeof(other), "%s/timeouts", run_dir);
	mkdir(other, 0755);
	snprintf(other, sizeof(other), "%s.new", path);
	snprintf(text, sizeof(text), "%" PRIu32 " %" PRIu32 "\n", values->io_fail_s,
		 values->dev_loss_s);
	/* Fast failover matters more than a later restore, so ignore an error. */
	whole_file_write(AT_FDCWD, other, path, text, 0644);
}

int remote_port_set_timeouts(const char *root, const char *run_dir, const char *name,
			     const struct disk_port_timeouts *wanted)
{
	const bool restores = wanted->fast_io_fail_s == 0 && wanted->dev_loss_s == 0;
	struct values now, original;
	char path[PATH_SIZE];
	int result;

	snprintf(path, sizeof(path), "%s/timeouts/%s", run_dir, name);
	if (!read_values(root, name, &now)) { /* it was removed, or its driver has no timeouts */
		unlink(path);
		return 0;
	}
	if (!load_original(path, &original)) {
		if (restores)
			return 0;
		original = now;
		save_original(run_dir, path, &original);
	}
	result = write_values(root, name, now,
			      (struct values){ wanted->fast_io_fail_s ?: original.io_fail_s,
					       wanted->dev_loss_s ?: original.dev_loss_s });
	if (result == 0 && restores)
		unlink(path);
	return result;
}
