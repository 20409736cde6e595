/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds out whether this host uses the LUN under test. */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "host/block-stack.h"
#include "host/disk-users.h"

#include "check.h"

#define PAGE_BYTES 4096

static size_t read_page(const char *disk, const char *name, uint8_t page[PAGE_BYTES])
{
	char path[200];
	cleanup(fclosep) FILE *file = NULL;

	snprintf(path, sizeof(path), "%s/device/%s", disk, name);
	file = fopen(path, "re");
	return file ? fread(page, 1, PAGE_BYTES, file) : 0;
}

/* The kernel has cached these pages, so this sends no command. */
static bool leads_to(const char *disk, const struct dsm_lun *lun)
{
	uint8_t page_83[PAGE_BYTES], page_80[PAGE_BYTES];
	const size_t length_83 = read_page(disk, "vpd_pg83", page_83);
	const size_t length_80 = read_page(disk, "vpd_pg80", page_80);
	struct dsm_identity identity;

	dsm_identity_decode(length_83 ? page_83 : NULL, length_83, length_80 ? page_80 : NULL,
			    length_80, lun->product.vendor, lun->product.product, &identity);
	return strcmp(identity.wwid, lun->identity.wwid) == 0;
}

static bool is_idle(struct target_check *check, struct disk_uses *uses, const char *name)
{
	return !disk_find_user(uses, name,
			       DISK_USER_VISIBLE | DISK_USER_EXCLUSIVE | DISK_USER_PROCESS,
			       check->error, sizeof(check->error));
}

/* multipathd keeps the paths of a map open for its checks. */
static bool is_idle_path(struct target_check *check, struct disk_uses *uses, const char *name)
{
	files_each(map, files_list(BLOCK_DIR "/holders", "", name))
		if (!is_idle(check, uses, map))
			return false;
	return !disk_find_user(uses, name, DISK_USER_WRITER, check->error, sizeof(check->error));
}

bool host_device_is_idle(struct target_check *check, const char *name)
{
	return is_idle(check, NULL, name);
}

bool host_disks_are_idle(struct target_check *check)
{
	cleanup(disk_uses_clear) struct disk_uses uses = { 0 };

	files_each(disk, files_find("/sys/block/sd*"))
		if (leads_to(disk, &check->lun) &&
		    !(disk_is_path(disk) ? is_idle_path : is_idle)(check, &uses, basename(disk)))
			return false;
	return true;
}
