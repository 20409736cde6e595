/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads the configuration files. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/utf8.h"
#include "host/multipath-conf.h"
#include "base/fault.h"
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

static int read_entry(const char *directory, const char *shown, const char *name,
		      struct files *files, struct fault *fault)
{
	struct config_file *file = add_file(files, shown, name);
	char path[4096];

	if (!file)
		return fault_set(fault, -ENOMEM, "cannot read the configuration: out of memory");
	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return read_text(path, true, file, fault);
}

/* Read the files of @directory, which messages call @shown. */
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
		if (code == 0)
			code = read_entry(directory, shown, entries[i]->d_name, files, fault);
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
	int code;

	snprintf(directory, sizeof(directory), "%.*s" CONFIG_MODULE_DIR,
		 (int)(root_end - dropin_dir), dropin_dir);
	code = read_directory(directory, CONFIG_MODULE_DIR, files, fault);
	snprintf(directory, sizeof(directory), "%.*sdevices.d",
		 (int)(base_name(dropin_dir) - dropin_dir), dropin_dir);
	if (code == 0)
		code = read_directory(directory, "devices.d", files, fault);
	for (size_t i = first; i < files->count; i++)
		files->all[i].is_module = true;
	return code;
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

static void read_import_failure(const char *main_path, struct config *out)
{
	struct config_file file = { 0 };
	char path[4096];

	snprintf(path, sizeof(path), "%.*s%s", (int)(base_name(main_path) - main_path), main_path,
		 MULTIPATH_CONF_FAILURE + strlen(CONFIG_DEFAULT_DIR "/"));
	if (read_text(path, false, &file, NULL) == 0 && file.text)
		snprintf(out->import_failure, sizeof(out->import_failure), "%s", file.text);
	utf8_clean(out->import_failure);
	free(file.text);
}

int config_load(const char *path, bool must_exist, const char *dropin_dir, struct config **out,
		struct fault *fault)
{
	cleanup(drop_files) struct files files = { 0 };
	int code = read_main(path, must_exist, &files, fault);

	if (code == 0 && dropin_dir)
		code = read_directory(dropin_dir, base_name(dropin_dir), &files, fault);
	if (code == 0 && dropin_dir)
		code = read_modules(dropin_dir, &files, fault);
	if (code == 0)
		code = config_load_files(files.all, files.count, out, fault);
	if (code < 0)
		return code;
	read_node_list(path, &(*out)->reservation);
	read_import_failure(path, *out);
	return 0;
}
