/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads the few pathd.conf options that the checks need. Validation is left to the daemon: here, a
 * numeric option with an invalid value keeps its default.
 */
#include <ctype.h>
#include <ini.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "pathd/plane.h"

#include "doctor.h"

enum kind { KIND_TEXT, KIND_FLAG, KIND_NUMBER };

struct option {
	const char *section;
	const char *key;
	enum kind kind;
	size_t offset;
	size_t size;
};

#define MEMBER(name) offsetof(struct settings, name), sizeof(((struct settings *)NULL)->name)

static const struct option options[] = {
	{ "daemon", "plane", KIND_TEXT, MEMBER(plane) },
	{ "daemon", "run-dir", KIND_TEXT, MEMBER(run_dir) },
	{ "daemon", "state-dir", KIND_TEXT, MEMBER(state_dir) },
	{ "daemon", "control-group", KIND_TEXT, MEMBER(control_group) },
	{ "daemon", "coexist-with-multipathd", KIND_FLAG, MEMBER(coexist_with_multipathd) },
	{ "daemon", "beside-multipathd", KIND_FLAG,
	  MEMBER(coexist_with_multipathd) }, /* name in 0.1.0 */
	{ "session", "path-timeout", KIND_NUMBER, MEMBER(path_timeout_ms) },
	{ "session", "command-timeout", KIND_NUMBER, MEMBER(command_timeout_ms) },
	{ "session", "reconnect-max", KIND_NUMBER, MEMBER(reconnect_max_ms) },
	{ "map", "no-path", KIND_TEXT, MEMBER(no_path) },
	{ "map", "no-path-timeout", KIND_NUMBER, MEMBER(no_path_timeout_ms) },
	{ "reservation", "use", KIND_FLAG, MEMBER(reservations) },
	{ "reservation", "rejoin", KIND_FLAG, MEMBER(rejoin) },
	{ "reservation", "arbiter", KIND_TEXT, MEMBER(arbiter) },
};

void settings_default(struct settings *settings)
{
	*settings = (struct settings){
		.plane = "auto",
		.run_dir = "/run/pathd",
		.state_dir = "/var/lib/pathd",
		.control_group = "pathd",
		.no_path = "timeout",
		.path_timeout_ms = 1000,
		.command_timeout_ms = 30000,
		.reconnect_max_ms = 5000,
	};
}

static void set(struct settings *settings, const struct option *option, const char *value)
{
	char *member = (char *)settings + option->offset;
	long long number;
	char *end;

	switch (option->kind) {
	case KIND_TEXT:
		snprintf(member, option->size, "%s", value);
		break;
	case KIND_FLAG:
		*(bool *)member = strcmp(value, "yes") == 0;
		break;
	case KIND_NUMBER:
		number = strtoll(value, &end, 10);
		if (end != value || strcmp(value, "auto") == 0)
			*(int64_t *)member = number;
		break;
	}
}

static int on_option(void *owner, const char *section, const char *key, const char *value)
{
	struct settings *settings = owner;

	for (size_t i = 0; i < ARRAY_SIZE(options); i++)
		if (strcmp(options[i].section, section) == 0 && strcmp(options[i].key, key) == 0)
			set(settings, &options[i], value);
	settings->has_nbd_options = settings->has_nbd_options || strcmp(section, "nbd") == 0;
	return 1;
}

int64_t settings_queue_ms(const struct settings *settings)
{
	if (strcmp(settings->no_path, "queue") == 0)
		return -1;
	if (strcmp(settings->no_path, "fail") == 0)
		return 0;
	if (settings->no_path_timeout_ms > 0)
		return settings->no_path_timeout_ms;
	return settings->reservations ? PLANE_HOLD_PROTECTED_MS : PLANE_HOLD_MS;
}

/* Skip indentation, as the daemon does. inih would treat an indented line as a continuation. */
static char *next_line(char *line, int size, void *stream)
{
	FILE *file = stream;
	int byte;

	do
		byte = getc(file);
	while (byte != '\n' && isspace(byte));
	ungetc(byte, file);
	return fgets(line, size, file);
}

static void read_file(struct doctor *doctor, const char *path, void *owner)
{
	FILE *file = machine_open(doctor, path);
	int line;

	if (!file)
		return;
	line = ini_parse_stream(next_line, file, on_option, &doctor->settings);
	fclose(file);
	if (line > 0 && *doctor->settings_error == '\0')
		snprintf(doctor->settings_error, sizeof(doctor->settings_error),
			 "%s, line %d: syntax error: expected [SECTION] or OPTION = VALUE", path,
			 line);
}

void settings_read(struct doctor *doctor)
{
	settings_default(&doctor->settings);
	read_file(doctor, "/etc/pathd/pathd.conf", NULL);
	machine_each(doctor, "/etc/pathd/conf.d/*.conf", read_file, NULL);
}
