/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks the lines of /etc/fstab whose devices are on maps or on pathd's sessions, through any layers
 * of partitions, volumes or encryption. Of the missing devices, only those in /dev/mapper are reported.
 * Source: fstab(5), systemd.mount(5).
 */
#include <ctype.h>
#include <json-c/json.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"

#include "doctor.h"
#include "host/mounts.h"
#include "lib/json.h"
#include "pathctl/import/conf-entries.h"
#include "pathctl/import/machine.h"

/* The fields of a line, which keep their octal escapes. */
struct entry {
	char what[32]; /* "/etc/fstab:7" */
	char source[256], point[256], type[32], options[1024], rest[32];
};

/* What a block device depends on. */
struct storage {
	const struct doctor *doctor;
	bool has_map;
	struct json_object *targets; /* a set: the names of the iSCSI targets */
};

/* Finds the kernel's name, such as "dm-3", for a device node or a tag such as UUID=. */
static bool resolve(const struct doctor *doctor, const char *source, char name[NAME_MAX + 1])
{
	char tag[16], value[256], path[PATH_MAX];
	cleanup(freep) char *node = NULL;

	if (sscanf(source, "%15[A-Z]=\"%255[^\"]", tag, value) == 2 ||
	    sscanf(source, "%15[A-Z]=%255s", tag, value) == 2) {
		for (char *letter = tag; *letter; letter++)
			*letter = (char)tolower(*letter);
		machine_path(doctor, path, sizeof(path), "/dev/disk/by-%s/%s", tag, value);
	} else if (strncmp(source, "/dev/", 5) == 0) {
		machine_path(doctor, path, sizeof(path), "%s", source);
	} else {
		return false;
	}
	node = realpath(path, NULL);
	/* The partitions of a path are deleted, so /dev/sdb1 may have no node. */
	snprintf(name, NAME_MAX + 1, "%s", basename(node ?: source));
	return node || strncmp(source, "/dev/sd", 7) == 0;
}

static void add_device(void *owner, const char *name)
{
	struct storage *storage = owner;
	const char *root = storage->doctor->root;
	char dir[PATH_MAX];
	uint32_t sid;

	snprintf(dir, sizeof(dir), BLOCK_DIR, root, name);
	storage->has_map |= machine_is_map(dir);
	sid = disk_session(dir);
	if (sid != 0 && is_pathd_session(storage->doctor, sid))
		json_add_flag(storage->targets, kernel_session_read(root, sid, "targetname").text,
			      true);
}

/* Replaces @name with its holder whose device-mapper UUID has one of @prefixes, if any. */
static bool find_holder(const struct doctor *doctor, char name[NAME_MAX + 1], const char *prefixes)
{
	files_each(holder, files_find(BLOCK_DIR "/holders/*", doctor->root, name)) {
		struct file_text uuid = file_line("%s/dm/uuid", holder);

		uuid.text[strcspn(uuid.text, "-")] = '\0';
		if (conf_is_one_of(uuid.text, prefixes)) {
			snprintf(name, NAME_MAX + 1, "%s", basename(holder));
			return true;
		}
	}
	return false;
}

/* If @name is a path of a map or a partition of one, replaces it with the map or its partition. */
static bool replace_path(const struct doctor *doctor, char name[NAME_MAX + 1])
{
	const size_t letters = strcspn(name, "0123456789");
	char device[NAME_MAX + 1], partition[32];

	snprintf(device, sizeof(device), "%.*s", (int)letters, name);
	snprintf(partition, sizeof(partition), "part%.8s", name + letters);
	if (!find_holder(doctor, device, "mpath pathd") ||
	    (name[letters] && !find_holder(doctor, device, partition)))
		return false;
	strcpy(name, device);
	return true;
}

static void set_stable_source(const struct doctor *doctor, const char *name, struct entry *entry)
{
	const struct file_text map = file_line(BLOCK_DIR "/dm/name", doctor->root, name);
	char other[NAME_MAX + 1];

	strcpy(entry->source, "UUID=..."); /* it has no file system yet */
	files_each(link, files_find("%s/dev/disk/by-uuid/*", doctor->root))
		if (resolve(doctor, link + strlen(doctor->root), other) && strcmp(other, name) == 0)
			snprintf(entry->source, sizeof(entry->source), "UUID=%s", basename(link));
	if (*map.text)
		snprintf(entry->source, sizeof(entry->source), "/dev/mapper/%.200s", map.text);
}

/* Whether systemd waits for the device before it starts the network. */
static bool is_awaited_early(struct entry *entry)
{
	const struct mntent mount = { .mnt_opts = entry->options };

	return !conf_is_one_of(entry->type, "gfs2 ocfs2") && !hasmntopt(&mount, "_netdev") &&
	       !hasmntopt(&mount, "nofail") && !hasmntopt(&mount, "noauto") &&
	       !hasmntopt(&mount, "x-systemd.automount") && !hasmntopt(&mount, "x-initrd.mount");
}

/* After a map has been renamed or its LUN removed, the next boot would wait for the old name. */
static void check_missing_device(struct doctor *doctor, struct entry *entry)
{
	const struct mntent mount = { .mnt_opts = entry->options };

	if (strncmp(entry->source, "/dev/mapper/", 12) == 0 && machine_has(doctor, "/dev/mapper") &&
	    !hasmntopt(&mount, "nofail") && !hasmntopt(&mount, "noauto"))
		add_finding(
			doctor, LEVEL_WARNING, entry->what,
			"if the map was renamed or removed, correct the line; see `pathctl map list`",
			"%s does not exist, and the next boot will wait for it", entry->source);
}

static bool has_persistent_login(const struct doctor *doctor, const char *target)
{
	for (size_t i = 0; i < length_of(doctor->persistent, "records"); i++)
		if (strcasecmp(text_of(element_of(doctor->persistent, "records", i), "target"),
			       target) == 0)
			return true;
	return false;
}

static void check_login(struct doctor *doctor, struct entry *entry, const char *target)
{
	const struct mntent mount = { .mnt_opts = entry->options };
	char hint[320];

	if (!doctor->persistent && doctor->paths)
		doctor->persistent = doctor_query(doctor->context, "ListPersistent");
	if (!doctor->persistent || hasmntopt(&mount, "noauto") ||
	    has_persistent_login(doctor, target))
		return;
	snprintf(hint, sizeof(hint), "run `pathctl login %s --persistent`", target);
	add_finding(doctor, LEVEL_WARNING, entry->what, hint,
		    "the login to %s is not persistent, so %s will be missing after a reboot",
		    target, entry->source);
}

static void check_entry(struct doctor *doctor, struct entry *entry,
			struct json_object *boot_targets)
{
	cleanup(json_putp) struct json_object *targets = json_object_new_object();
	struct storage storage = { .doctor = doctor, .targets = targets };
	char name[NAME_MAX + 1], hint[2048];
	bool is_unstable, is_late = false;

	if (!resolve(doctor, entry->source, name)) {
		check_missing_device(doctor, entry);
		return;
	}
	is_unstable = (replace_path(doctor, name) && entry->source[0] == '/') ||
		      strncmp(entry->source, "/dev/sd", 7) == 0 ||
		      strncmp(entry->source, "/dev/dm-", 8) == 0;
	block_visit_lower(doctor->root, name, add_device, &storage);
	json_object_object_foreach(targets, target, unused) {
		if (has(boot_targets, target))
			continue;
		is_late |= is_awaited_early(entry);
		check_login(doctor, entry, target);
	}
	if (!is_late &&
	    !(is_unstable && (storage.has_map || json_object_object_length(targets) > 0)))
		return;
	if (is_unstable)
		set_stable_source(doctor, name, entry);
	/* systemd ignores _netdev for swap space. */
	snprintf(hint, sizeof(hint), "write `%s %s %s %s%s%s`", entry->source, entry->point,
		 entry->type, entry->options,
		 !is_late                           ? ""
		 : strcmp(entry->type, "swap") == 0 ? ",nofail"
						    : ",_netdev",
		 entry->rest);
	add_finding(
		doctor, LEVEL_PROBLEM, entry->what, hint, "%s%s%s",
		is_unstable ? "the device name bypasses the multipath map, or may refer to another "
			      "device after a reboot"
			    : "",
		is_unstable && is_late ? "; " : "",
		is_late ? "the device is on iSCSI, but the boot waits for it before the network is up"
			: "");
}

static void check_fstab(struct doctor *doctor)
{
	cleanup(json_putp) struct json_object *boot_targets = json_object_new_object();
	cleanup(mounts_close) struct mounts mounts = mounts_open(doctor->root);
	cleanup(freep) char *text = machine_text(doctor->root, "/etc/fstab");
	char name[NAME_MAX + 1];
	struct mount mount;
	char *rest = text;

	/* The initramfs has logged in to these targets, so all their LUNs are available early. */
	while (mounts_next(&mounts, &mount))
		if (conf_is_one_of(mount.point, "/ /usr /var") &&
		    resolve(doctor, mount.source, name))
			block_visit_lower(doctor->root, name, add_device,
					  &(struct storage){ .doctor = doctor,
							     .targets = boot_targets });
	for (unsigned int number = 1; rest; number++) {
		struct entry entry = { .options = "defaults" };

		snprintf(entry.what, sizeof(entry.what), "/etc/fstab:%u", number);
		if (sscanf(strsep(&rest, "\n"), "%255s %255s %31s %1023s%31[^#]", entry.source,
			   entry.point, entry.type, entry.options, entry.rest) >= 3)
			check_entry(doctor, &entry, boot_targets);
	}
}

const struct check fstab_checks[] = { { check_fstab }, { 0 } };
