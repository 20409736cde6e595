/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "conf-changes.h"

#include <glob.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/fnv.h"

#include "wwids.h"

#define IMPORT_FILE "/etc/pathd/conf.d/00-import.conf"

static _Atomic uint64_t baseline;

static glob_t find_files(void)
{
	char pattern[PATH_MAX];
	glob_t files = { 0 };

	snprintf(pattern, sizeof(pattern), "%s{.conf,/conf.d/*.conf}", wwids_dir());
	glob(pattern, GLOB_BRACE, NULL, &files);
	return files;
}

/* Programs rewrite the file with the same text, so its time stamp is not enough. */
static uint64_t hash_files(void)
{
	glob_t files = find_files();
	uint64_t hash = 0;

	for (size_t i = 0; i < files.gl_pathc; i++) {
		cleanup(fclosep) FILE *file = fopen(files.gl_pathv[i], "re");

		for (int byte; file && (byte = getc(file)) != EOF;)
			hash = fnv64(hash, &(uint8_t){ (uint8_t)byte }, 1);
	}
	globfree(&files);
	return hash;
}

void conf_changes_reset(void)
{
	baseline = hash_files();
}

bool conf_has_changed(void)
{
	return baseline != hash_files();
}

/* Returns 0 for a missing file. */
static int64_t modified_ns(const char *path)
{
	struct stat file;

	return stat(path, &file) < 0 ? 0
				     : file.st_mtim.tv_sec * 1000000000LL + file.st_mtim.tv_nsec;
}

bool conf_is_imported(void)
{
	const int64_t imported_ns = modified_ns(IMPORT_FILE);
	glob_t files = find_files();
	bool imported = true;

	for (size_t i = 0; i < files.gl_pathc; i++)
		imported &= modified_ns(files.gl_pathv[i]) <= imported_ns;
	globfree(&files);
	return imported;
}
