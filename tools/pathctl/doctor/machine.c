/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* File access for the checks, relative to doctor->root. An empty root means this host. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "doctor.h"
#include "host/session-mark.h"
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

static bool read_line(const char *path, char *out, size_t size)
{
	FILE *file = path ? fopen(path, "re") : NULL;
	bool read;

	if (!file)
		return false;
	read = fgets(out, (int)size, file) != NULL;
	fclose(file);
	if (read)
		out[strcspn(out, "\n")] = '\0';
	return read;
}

bool machine_read(const struct doctor *doctor, char *out, size_t size, const char *format, ...)
{
	char path[PATH_MAX];
	va_list arguments;
	const char *full;

	va_start(arguments, format);
	full = join(doctor, path, sizeof(path), format, arguments);
	va_end(arguments);
	return read_line(full, out, size);
}

int64_t machine_number(const struct doctor *doctor, int64_t fallback, const char *format, ...)
{
	char path[PATH_MAX];
	char text[64];
	va_list arguments;
	const char *full;
	long long number;
	char *end;

	va_start(arguments, format);
	full = join(doctor, path, sizeof(path), format, arguments);
	va_end(arguments);
	if (!read_line(full, text, sizeof(text)))
		return fallback;
	number = strtoll(text, &end, 10);
	return end == text ? fallback : number;
}

size_t machine_each(struct doctor *doctor, const char *pattern,
		    void (*visit)(struct doctor *doctor, const char *path, void *owner),
		    void *owner)
{
	char full[PATH_MAX];
	size_t count;
	glob_t files;

	if (!machine_path(doctor, full, sizeof(full), "%s", pattern) ||
	    glob(full, 0, NULL, &files) != 0)
		return 0;
	count = files.gl_pathc;
	for (size_t i = 0; visit && i < count; i++)
		visit(doctor, files.gl_pathv[i] + strlen(doctor->root), owner);
	globfree(&files);
	return count;
}

const char *last_component(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

/* Each iscsi_tcp session has a SCSI host of its own, which the daemon reports as its device. */
static bool daemon_lists(const struct doctor *doctor, const char *session, bool as_foreign)
{
	for (size_t i = 0; i < length_of(doctor->sessions, "sessions"); i++) {
		struct json_object *row = element_of(doctor->sessions, "sessions", i);
		const char *host = text_of(row, "device");

		if (*host && is_hardware_session(row) == as_foreign &&
		    machine_has(doctor, "/sys/class/iscsi_host/%s/device/%s", host,
				last_component(session)))
			return true;
	}
	return false;
}

bool is_pathd_session(const struct doctor *doctor, const char *session)
{
	char dir[PATH_MAX], mark[256];

	snprintf(dir, sizeof(dir), "%s%s", doctor->root, session);
	/* An adopted session has no mark until its next login, and keeps it if iscsid takes it back. */
	return session_mark_read(dir, mark, sizeof(mark)) ? !daemon_lists(doctor, session, true)
							  : daemon_lists(doctor, session, false);
}
