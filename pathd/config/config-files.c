/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Reads the configuration files and maintains backups of those in conf.d/. Many different authors
 * write to conf.d/, and an error in one file must not leave the host without its storage. So the
 * last valid version of each file is kept as a fallback.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/fault.h"
#include "base/whole-file.h"
#include "pathd/reservation-key.h"
#include "config.h"

#define FILE_BYTES_MAX (1024 * 1024)

struct files {
	struct config_file *all;
	size_t count;
};

static void drop_files(struct files *files)
{
	for (size_t i = 0; i < files->count; i++)
		free(files->all[i].text);
	free(files->all);
	*files = (struct files){ 0 };
}

void config_drop_files(struct config *config)
{
	struct files files = { config->files, config->file_count };

	drop_files(&files);
	config->files = NULL;
	config->file_count = 0;
}

static int read_text(const char *path, bool must_exist, struct config_file *out,
		     struct fault *fault)
{
	cleanup(fclosep) FILE *file = fopen(path, "re");
	cleanup(freep) char *text = NULL;
	size_t length;

	if (!file && errno == ENOENT && !must_exist)
		return 0;
	if (!file)
		return fault_set(fault, -errno, "cannot open %s: %s", path, strerror(errno));
	text = malloc(FILE_BYTES_MAX + 1);
	if (!text)
		return fault_set(fault, -ENOMEM, "cannot read the configuration: out of memory");
	length = fread(text, 1, FILE_BYTES_MAX + 1, file);
	if (ferror(file))
		return fault_set(fault, -EIO, "cannot read %s: %s", path, strerror(errno));
	if (length > FILE_BYTES_MAX)
		return fault_set(fault, -EFBIG, "%s is larger than %u bytes", path, FILE_BYTES_MAX);
	text[length] = '\0';
	out->text = realloc(take(text), length + 1); /* shrinking does not fail */
	out->length = length;
	return 0;
}

static struct config_file *add_file(struct files *files, const char *dir, const char *name)
{
	struct config_file *grown = reallocarray(files->all, files->count + 1, sizeof(*grown));
	struct config_file *file;

	if (!grown)
		return NULL;
	files->all = grown;
	file = &grown[files->count++];
	*file = (struct config_file){ 0 };
	snprintf(file->name, sizeof(file->name), "%s%s%s", dir, *dir ? "/" : "", name);
	return file;
}

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

/* ---- reading ---- */

static int is_config_file(const struct dirent *entry)
{
	const size_t length = strlen(entry->d_name);

	return entry->d_name[0] != '.' && length > 5 &&
	       strcmp(entry->d_name + length - 5, ".conf") == 0;
}

/*
 * Read the files of @directory, which messages call @shown. An unreadable file gets no text. The
 * first such error is returned, but the remaining files are still read.
 */
static int read_directory(const char *directory, const char *shown, struct files *files,
			  struct fault *fault)
{
	struct dirent **entries = NULL;
	const int count = scandir(directory, &entries, is_config_file, alphasort);
	int code = 0;

	if (count < 0 && errno == ENOENT)
		return 0;
	if (count < 0)
		return fault_set(fault, -errno, "cannot read %s: %s", directory, strerror(errno));
	for (int i = 0; i < count; i++) {
		struct config_file *file = add_file(files, shown, entries[i]->d_name);
		struct fault own = { 0 };
		char path[4096];

		snprintf(path, sizeof(path), "%s/%s", directory, entries[i]->d_name);
		if (!file)
			fault_set(&own, -ENOMEM, "cannot read the configuration: out of memory");
		else
			read_text(path, true, file, &own);
		if (own.code < 0 && code == 0) {
			code = own.code;
			if (fault)
				*fault = own;
		}
		free(entries[i]);
	}
	free(entries);
	return code;
}

/* If @dropin_dir is in an image, such as an initramfs, the vendors' modules are in that image too. */
static int read_modules(const char *dropin_dir, struct files *files, struct fault *fault)
{
	const char *root_end = strstr(dropin_dir, CONFIG_DEFAULT_DIR "/") ?: dropin_dir;
	const size_t first = files->count;
	char directory[2048];
	int vendors, own;

	snprintf(directory, sizeof(directory), "%.*s" CONFIG_MODULE_DIR,
		 (int)(root_end - dropin_dir), dropin_dir);
	vendors = read_directory(directory, CONFIG_MODULE_DIR, files, fault);
	snprintf(directory, sizeof(directory), "%.*sdevices.d",
		 (int)(base_name(dropin_dir) - dropin_dir), dropin_dir);
	own = read_directory(directory, "devices.d", files, vendors < 0 ? NULL : fault);
	for (size_t i = first; i < files->count; i++)
		files->all[i].is_module = true;
	return vendors ?: own;
}

static int read_main(const char *path, bool must_exist, struct files *files, struct fault *fault)
{
	struct config_file *file = add_file(files, "", path ? base_name(path) : "");

	if (!file)
		return fault_set(fault, -ENOMEM, "out of memory");
	return path ? read_text(path, must_exist, file, fault) : 0;
}

/* Reads the node list of fence_pathd(8). An error there must not keep pathd from starting. */
static void read_node_list(const char *main_path, struct config_reservation *out)
{
	struct config_file file = { 0 };
	char path[4096], id[16], *rest = NULL;
	uint16_t node;

	snprintf(path, sizeof(path), "%.*snodes", (int)(base_name(main_path) - main_path),
		 main_path);
	out->nodes.unknown = read_text(path, false, &file, NULL) < 0;
	out->has_nodes_file = file.text || out->nodes.unknown;
	if (!file.text)
		return;
	for (char *line = strtok_r(file.text, "\n", &rest); line;
	     line = strtok_r(NULL, "\n", &rest)) {
		char name[NODE_NAME_SIZE] = "";

		if (sscanf(line, "%15s %255s", id, name) < 1 || *id == '#')
			continue;
		if (reservation_node_parse(id, &node, NULL) == 0) {
			dsm_node_list_add(&out->nodes, node);
			node_names_add(out->node_names, node, name);
		} else {
			out->nodes.unknown = true;
		}
	}
	free(file.text);
}

int config_load(const char *path, bool must_exist, const char *dropin_dir, struct config **out,
		struct fault *fault)
{
	cleanup(drop_files) struct files files = { 0 };
	size_t bad_index;
	int code = read_main(path, must_exist, &files, fault);

	if (code == 0 && dropin_dir)
		code = read_directory(dropin_dir, base_name(dropin_dir), &files, fault);
	if (code == 0 && dropin_dir)
		code = read_modules(dropin_dir, &files, fault);
	if (code == 0)
		code = config_load_files(files.all, files.count, out, &bad_index, fault);
	if (code < 0)
		return code;
	read_node_list(path, &(*out)->reservation);
	(*out)->files = take(files.all);
	(*out)->file_count = files.count;
	files.count = 0;
	return 0;
}

/* ---- fallback to the last valid configuration ---- */

/* A module may have the same name as a file in another directory. */
static void format_backup_path(const struct config_file *file, const char *backup_dir,
			       char path[4096])
{
	const char *prefix = !file->is_module ? "" : file->name[0] == '/' ? "vendor:" : "module:";

	snprintf(path, 4096, "%s/%s%s", backup_dir, prefix, base_name(file->name));
}

/*
 * Replace @file with its backup; on a second call, discard its text. Returns false if there was
 * nothing left to try.
 */
static bool revert_to_backup(struct config_file *file, const char *backup_dir, bool *reverted)
{
	char path[4096];

	if (*reverted && !file->text)
		return false;
	free(take(file->text));
	if (!*reverted) {
		format_backup_path(file, backup_dir, path);
		read_text(path, false, file, NULL);
	}
	*reverted = true;
	return true;
}

static bool are_valid_together(const struct files *files)
{
	cleanup(config_freep) struct config *config = NULL;
	struct fault ignored;
	size_t bad_index;

	return config_load_files(files->all, files->count, &config, &bad_index, &ignored) == 0;
}

/*
 * Try to make the configuration valid by reverting a single file. The other files are not at fault,
 * and their settings, such as enabling reservations, should stay in effect. Returns false if no
 * single file is enough.
 */
static bool revert_one_file(struct files *files, const char *backup_dir, bool *reverted)
{
	for (size_t i = files->count - 1; i > 0; i--) {
		struct config_file now = files->all[i];

		if (reverted[i])
			continue;
		files->all[i].text = NULL;
		revert_to_backup(&files->all[i], backup_dir, &reverted[i]);
		if (are_valid_together(files)) {
			free(now.text);
			return true;
		}
		free(files->all[i].text);
		files->all[i] = now;
		reverted[i] = false;
	}
	return false;
}

int config_load_fallback(const char *path, bool must_exist, const char *dropin_dir,
			 const char *backup_dir, struct config **out, struct fault *first_error,
			 struct fault *fault)
{
	cleanup(drop_files) struct files files = { 0 };
	cleanup(freep) bool *reverted = NULL;
	struct fault own = { 0 };
	size_t bad_index = 0;

	*first_error = (struct fault){ 0 };
	if (read_main(path, must_exist, &files, fault) < 0)
		return fault->code;
	if (read_directory(dropin_dir, base_name(dropin_dir), &files, first_error) < 0 &&
	    files.count == 1)
		return fault_set(fault, first_error->code, "%s", first_error->text);
	read_modules(dropin_dir, &files, first_error->code < 0 ? NULL : first_error);
	reverted = calloc(files.count, sizeof(*reverted));
	if (!reverted)
		return fault_set(fault, -ENOMEM, "out of memory");
	for (size_t i = 1; i < files.count; i++)
		if (!files.all[i].text)
			revert_to_backup(&files.all[i], backup_dir, &reverted[i]);
	while (config_load_files(files.all, files.count, out, &bad_index, &own) < 0) {
		bool any = false;

		if (first_error->code == 0)
			*first_error = own;
		if (bad_index == files.count && revert_one_file(&files, backup_dir, reverted))
			continue;
		/*
		 * Revert the invalid file. If only the combination is invalid, revert all files to
		 * the last valid set.
		 */
		for (size_t i = 1; i < files.count; i++)
			if (i == bad_index || (bad_index == files.count && !reverted[i]))
				any |= revert_to_backup(&files.all[i], backup_dir, &reverted[i]);
		if (!any) {
			*fault = own;
			return own.code;
		}
	}
	read_node_list(path, &(*out)->reservation);
	return 0;
}

static bool has_text(const char *path, const struct config_file *file)
{
	struct config_file existing = { 0 };
	bool same;

	read_text(path, false, &existing, NULL);
	same = existing.text && existing.length == file->length &&
	       memcmp(existing.text, file->text, file->length) == 0;
	free(existing.text);
	return same;
}

static int write_file(const char *path, const struct config_file *file, struct fault *fault)
{
	char temp_path[4096 + 8];
	int code;

	if (has_text(path, file))
		return 0;
	snprintf(temp_path, sizeof(temp_path), "%s.next", path);
	code = whole_file_write(AT_FDCWD, temp_path, path, file->text, 0600);
	return code < 0 ? fault_set(fault, code, "cannot write %s: %s", path, strerror(-code)) : 0;
}

static bool is_in_config(const struct config *config, const char *name)
{
	char path[4096];

	for (size_t i = 1; i < config->file_count; i++) {
		format_backup_path(&config->files[i], "", path);
		if (strcmp(base_name(path), name) == 0)
			return true;
	}
	return false;
}

/*
 * Delete the backups of removed files, so that a new file with the same name cannot revive the old
 * settings.
 */
static void remove_stale_backups(const struct config *config, const char *backup_dir)
{
	struct dirent **entries = NULL;
	const int count = scandir(backup_dir, &entries, is_config_file, NULL);
	char path[4096];

	for (int i = 0; i < count; i++) {
		snprintf(path, sizeof(path), "%s/%s", backup_dir, entries[i]->d_name);
		if (!is_in_config(config, entries[i]->d_name))
			unlink(path);
		free(entries[i]);
	}
	free(entries);
}

int config_backup_files(struct config *config, const char *backup_dir, struct fault *fault)
{
	char path[4096];
	int code = 0;

	if (config->file_count > 1 && mkdir(backup_dir, 0700) < 0 && errno != EEXIST)
		code = fault_set(fault, -errno, "cannot create %s: %s", backup_dir,
				 strerror(errno));
	for (size_t i = 1; i < config->file_count && code == 0; i++) {
		format_backup_path(&config->files[i], backup_dir, path);
		if (config->files[i].text)
			code = write_file(path, &config->files[i], fault);
	}
	remove_stale_backups(config, backup_dir);
	config_drop_files(config);
	return code;
}
