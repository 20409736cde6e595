/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks of udev: whether it runs, whether pathd's rules are installed, and whether other rules
 * interfere with them.
 */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "base/array.h"

#include "doctor.h"

/* udev's search path. A file overrides files of the same name in later directories; see udev(7). */
static const char *const rules_dirs[] = {
	"/etc/udev/rules.d",     "/run/udev/rules.d", "/usr/local/lib/udev/rules.d",
	"/usr/lib/udev/rules.d", "/lib/udev/rules.d",
};

/*
 * Returns the directory from which udev loads @name, or NULL if the file is missing or masked by an
 * empty one.
 */
static const char *find_rules_dir(const struct doctor *doctor, const char *name)
{
	char path[PATH_MAX];
	struct stat file;

	for (size_t i = 0; i < ARRAY_SIZE(rules_dirs); i++)
		if (machine_path(doctor, path, sizeof(path), "%s/%s", rules_dirs[i], name) &&
		    stat(path, &file) == 0)
			return file.st_size > 0 ? rules_dirs[i] : NULL;
	return NULL;
}

static void check_udev(struct doctor *doctor)
{
	if (machine_has(doctor, "/run/udev/control"))
		add_finding(doctor, LEVEL_OK, "udev", NULL, "running");
	else if (doctor->kernel_plane)
		add_finding(
			doctor, LEVEL_PROBLEM, "udev", "`systemctl start systemd-udevd`",
			"not running, so disks get no symlinks and paths are not hidden from LVM, "
			"md and blkid");
}

/* Reads the version from a line "# pathd VERSION" near the top of the file. */
static void read_version(const struct doctor *doctor, const char *path, char out[32])
{
	FILE *file = machine_open(doctor, path);
	char line[200];

	strcpy(out, "?");
	for (int i = 0; file && i < 10 && fgets(line, sizeof(line), file); i++)
		if (sscanf(line, "# pathd %31s", out) == 1)
			break;
	if (file)
		fclose(file);
}

static void check_rules_file(struct doctor *doctor, const char *name)
{
	const char *dir = find_rules_dir(doctor, name);
	char path[PATH_MAX];
	char version[32];

	if (!dir) {
		add_finding(
			doctor, LEVEL_PROBLEM, name,
			"remove the empty file from /etc/udev/rules.d, then run `udevadm control "
			"--reload`",
			"masked by an empty file, so LVM, md and blkid may use the individual paths "
			"of a map");
		return;
	}
	snprintf(path, sizeof(path), "%s/%s", dir, name);
	read_version(doctor, path, version);
	if (strcmp(version, PATHD_VERSION) == 0)
		add_finding(doctor, LEVEL_OK, name, NULL, "installed in %s, version matches", dir);
	else
		add_finding(doctor, LEVEL_WARNING, name,
			    "install the rules file from this version of pathd",
			    "%s has version %s, expected %s", path, version, PATHD_VERSION);
}

struct names {
	char names[8][64];
	size_t count;
};

static void add_name(struct names *names, const char *name)
{
	for (size_t i = 0; i < names->count; i++)
		if (strcmp(names->names[i], name) == 0)
			return;
	if (names->count < ARRAY_SIZE(names->names) && strlen(name) < 64)
		strcpy(names->names[names->count++], name);
}

static void check_rules(struct doctor *doctor)
{
	struct names names = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rules_dirs); i++)
		files_each(file, files_find("%s%s/*-pathd*.rules", doctor->root, rules_dirs[i]))
			add_name(&names, basename(file));
	for (size_t i = 0; i < names.count; i++)
		check_rules_file(doctor, names.names[i]);
	if (names.count == 0 && doctor->kernel_plane)
		add_finding(
			doctor, LEVEL_PROBLEM, "udev rules",
			"install pathd's rules (`meson install`), then run `udevadm control --reload`",
			"pathd's rules are not installed, so LVM, md and blkid may use the "
			"individual paths of a map");
}

/*
 * These rules run `multipath -u`, which queries multipathd and can start it by socket activation.
 */
static void check_multipath_rules(struct doctor *doctor)
{
	if (doctor->kernel_plane && find_rules_dir(doctor, "60-multipath.rules"))
		add_finding(
			doctor, LEVEL_NOTE, "60-multipath.rules",
			"if multipathd is not used, run `ln -s /dev/null "
			"/etc/udev/rules.d/60-multipath.rules`",
			"these rules run `multipath -u` for every disk uevent, which is slow and "
			"may start multipathd");
}

static void check_kpartx_rules(struct doctor *doctor)
{
	if (doctor->kernel_plane && !find_rules_dir(doctor, "60-kpartx.rules"))
		add_finding(
			doctor, LEVEL_NOTE, "partitions",
			"install the kpartx package if any map has partitions",
			"60-kpartx.rules is not installed, so no devices are created for partitions "
			"of maps");
}

const struct check udev_checks[] = {
	{ check_udev }, { check_rules }, { check_multipath_rules }, { check_kpartx_rules }, { 0 },
};
