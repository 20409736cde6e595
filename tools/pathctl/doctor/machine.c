/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* File access for the checks, relative to doctor->root. An empty root means this host. */
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "doctor.h"
#include "pathctl/interfaces.h"
#include "lib/json.h"

bool is_live_host(const struct doctor *doctor)
{
	return *doctor->root == '\0';
}

static const char *join(const struct doctor *doctor, char *out, size_t size, const char *format,
			va_list arguments)
{
	const size_t length = (size_t)snprintf(out, size, "%s", doctor->root);

	if (length >= size ||
	    (size_t)vsnprintf(out + length, size - length, format, arguments) >= size - length)
		return NULL;
	return out;
}

const char *machine_path(const struct doctor *doctor, char *out, size_t size, const char *format,
			 ...)
{
	va_list arguments;
	const char *path;

	va_start(arguments, format);
	path = join(doctor, out, size, format, arguments);
	va_end(arguments);
	return path;
}

bool machine_has(const struct doctor *doctor, const char *format, ...)
{
	char path[PATH_MAX];
	va_list arguments;
	bool exists;

	va_start(arguments, format);
	exists = join(doctor, path, sizeof(path), format, arguments) && access(path, F_OK) == 0;
	va_end(arguments);
	return exists;
}

FILE *machine_open(const struct doctor *doctor, const char *path)
{
	char full[PATH_MAX];

	return machine_path(doctor, full, sizeof(full), "%s", path) ? fopen(full, "re") : NULL;
}

/* Each iscsi_tcp session has a separate SCSI host, which the daemon reports as its device. */
static bool daemon_lists(const struct doctor *doctor, uint32_t sid, bool as_foreign)
{
	char device[32];
	uint32_t host;

	if (!kernel_session_host(doctor->root, sid, &host))
		return false;
	snprintf(device, sizeof(device), "host%u", host);
	for (size_t i = 0; i < length_of(doctor->sessions, "sessions"); i++) {
		struct json_object *row = element_of(doctor->sessions, "sessions", i);

		if (strcmp(text_of(row, "device"), device) == 0 &&
		    is_hardware_session(row) == as_foreign)
			return true;
	}
	return false;
}

/* An adopted session has no mark until its next login, and keeps it if iscsid takes it back. */
bool is_pathd_session(const struct doctor *doctor, uint32_t sid)
{
	if (*kernel_session_mark(doctor->root, sid).text)
		return !daemon_lists(doctor, sid, true);
	return daemon_lists(doctor, sid, false);
}
