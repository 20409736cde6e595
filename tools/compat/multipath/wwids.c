/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "wwids.h"

#include <errno.h>
#include <fcntl.h>
#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/directory-lock.h"
#include "base/whole-file.h"
#include "pathd/wwids-file.h"

#include "lib/json.h"
#include "view.h"

#define NAME WWIDS_FILE_NAME
#define HEADING                                                            \
	"# Multipath wwids, Version : 1.0\n"                               \
	"# NOTE: This file is automatically maintained by multipath.\n#\n" \
	"# Valid WWIDs:\n"

const char *wwids_dir(void)
{
	return getenv("MULTIPATH_FOLDER") ?: WWIDS_FILE_DIR;
}

bool wwids_has(const char *wwid)
{
	cleanup(fclosep) FILE *file = NULL;
	char path[PATH_MAX];
	char line[1024];

	snprintf(path, sizeof(path), "%s/" NAME, wwids_dir());
	file = *wwid ? fopen(path, "re") : NULL;
	while (file && fgets(line, sizeof(line), file))
		if (wwids_text_lists(line, wwid))
			return true;
	return false;
}

/* Replaces the file with the output of @print, which may read the old file in @dir. */
static int rewrite(void (*print)(int dir, const void *what, FILE *out), const void *what,
		   struct fault *fault)
{
	cleanup(closep) const int lock = directory_lock(wwids_dir());
	cleanup(closep) const int dir = open(wwids_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	cleanup(freep) char *text = NULL;
	size_t length;
	FILE *out;
	int result;

	result = lock < 0 ? lock : -errno;
	if (lock < 0 || dir < 0)
		return fault_set(fault, result, "%s: %s", wwids_dir(), strerror(-result));
	out = open_memstream(&text, &length);
	if (!out)
		return fault_set(fault, -ENOMEM, "out of memory");
	print(dir, what, out);
	if (fclose(out) != 0)
		return fault_set(fault, -ENOMEM, "out of memory");
	result = whole_file_write(dir, NAME ".new", NAME, text, 0600);
	return result < 0 ? fault_set(fault, result, NAME ": %s", strerror(-result)) : 0;
}

/* Copies all lines except that of @wwid. Returns true if @wwid was listed. */
static bool copy_other_lines(int dir, const char *wwid, FILE *out)
{
	const int fd = openat(dir, NAME, O_RDONLY | O_CLOEXEC);
	cleanup(fclosep) FILE *old = fd >= 0 ? fdopen(fd, "r") : NULL;
	bool found = false;
	char line[1024];

	if (!old)
		fputs(HEADING, out);
	while (old && fgets(line, sizeof(line), old)) {
		if (wwids_text_lists(line, wwid))
			found = true;
		else
			fputs(line, out);
	}
	return found;
}

struct change {
	const char *wwid;
	bool known;
	bool *changed;
};

static void print_changed(int dir, const void *what, FILE *out)
{
	const struct change *change = what;

	*change->changed = copy_other_lines(dir, change->wwid, out) != change->known;
	if (change->known)
		fprintf(out, "/%s/\n", change->wwid);
}

int wwids_set(const char *wwid, bool known, bool *changed, struct fault *fault)
{
	return rewrite(print_changed, &(struct change){ wwid, known, changed }, fault);
}

static void print_present(int dir, const void *what, FILE *out)
{
	const struct multipath_view *view = what;

	fputs(HEADING, out);
	for (size_t i = 0; i < view->map_count; i++)
		fprintf(out, "/%s/\n", text_of(view->maps[i].map, "wwid"));
}

int wwids_reset(const struct multipath_view *view, struct fault *fault)
{
	return rewrite(print_present, view, fault);
}
