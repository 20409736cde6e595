/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tests finding the maps that a directory is stored on, using a fake root directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/array.h"
#include "host/system-maps.h"

/*
 * dm-0 to dm-2 are maps. dm-3 is a partition of dm-0, md0 mirrors dm-1 and dm-2, and dm-4 is an LVM
 * volume on md0p1.
 */
static const char devices[] =
	"mkdir -p proc/self dev/mapper sys/dev/block sys/class/block && cd sys/class/block && "
	"device() { mkdir -p $1/slaves $1/dm; echo $3 >$1/dm/uuid; ln -s ../../class/block/$1 ../../dev/block/$2; "
	"	name=$1; shift 3; for below; do ln -s ../../$below $name/slaves/; done; } && "
	"device sda 8:0 '' && device dm-0 254:0 mpath-3600a sda && device dm-1 254:1 pathd-3600b && "
	"device dm-2 254:2 mpath-3600c && device dm-3 254:3 part1-mpath-3600a dm-0 && "
	"device md0 9:0 '' dm-1 dm-2 && mkdir md0/md0p1 && echo 1 >md0/md0p1/partition && "
	"ln -s md0/md0p1 . && device dm-4 254:4 LVM-abc md0p1 && cd ../../.. && touch dev/dm-0 && ln -s ../dm-0 dev/mapper/one";

struct row {
	const char *name;
	const char *mounts;
	const char *wwids;
	const char *swaps;
};

static const struct row rows[] = {
	{ "a plain disk has no map", "1 0 8:0 / / rw - ext4 /dev/sda rw", "", "" },
	{ "a map", "1 0 254:0 / / rw - ext4 /dev/mapper/one rw", "3600a ", "" },
	{ "a partition of a map", "1 0 254:3 / / rw - ext4 /dev/root rw", "3600a ", "" },
	{ "a volume on a partition of a mirror", "1 0 254:4 / / rw - xfs /dev/dm-4 rw",
	  "3600b 3600c ", "" },
	{ "btrfs is resolved by its source device",
	  "1 0 0:31 /@ / rw shared:1 - btrfs /dev/mapper/one rw", "3600a ", "" },
	{ "a FUSE mount of root is resolved by its source device",
	  "1 0 0:31 / / rw - fuse.ext4 /dev/mapper/one rw,user_id=0,group_id=0", "3600a ", "" },
	{ "the source of another user's FUSE mount is ignored",
	  "1 0 0:31 / / rw - fuse.ext4 /dev/mapper/one rw,user_id=1000,group_id=0", "", "" },
	{ "a source that leaves /dev is not resolved",
	  "1 0 0:31 / / rw - btrfs /dev/../proc/../dev/mapper/one rw", "", "" },
	{ "the longest matching mount point is used",
	  "2 1 254:1 / /var rw - ext4 x rw\n1 0 254:0 / / rw - ext4 x rw", "3600b ", "" },
	{ "a later mount hides an earlier one",
	  "1 0 254:0 / /var rw - ext4 x rw\n2 1 0:9 / /var rw - tmpfs x rw", "", "" },
	{ "a mount point that is only a string prefix does not match",
	  "1 0 8:0 / / rw - ext4 x rw\n2 1 254:0 / /va rw - ext4 x rw", "", "" },
	{ "a swap device", "1 0 8:0 / / rw - ext4 x rw", "3600a ",
	  "/dev/mapper/one partition 4 0 -2" },
	{ "a swap file", "1 0 8:0 / / rw - ext4 x rw\n2 1 254:1 / /srv rw - ext4 x rw", "3600b ",
	  "/srv/swap file 4 0 -2" },
};

static void check_row(void **state)
{
	const struct row *row = *state;
	char dir[] = "/tmp/pathd-test-system-XXXXXX";
	struct system_maps maps = { 0 };
	char command[1200], found[64] = "";

	assert_non_null(mkdtemp(dir));
	snprintf(
		command, sizeof(command),
		"cd %s && %s && echo '%s' >proc/self/mountinfo && echo 'Filename Type Size\n%s' >proc/swaps",
		dir, devices, row->mounts, row->swaps);
	assert_int_equal(system(command), 0);
	system_maps_add(dir, "/var/lib/pathd", &maps);
	system_maps_add(dir, "/var/lib", &maps); /* must not add duplicates */
	system_maps_add_swap(dir, &maps);
	snprintf(command, sizeof(command), "rm -rf %s", dir);
	assert_int_equal(system(command), 0);
	for (size_t i = 0; i < maps.count; i++)
		strcat(strcat(found, maps.wwids[i]), " ");
	assert_string_equal(found, row->wwids);
}

int main(void)
{
	struct CMUnitTest tests[ARRAY_SIZE(rows)] = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		tests[i] = (struct CMUnitTest){ .name = rows[i].name,
						.test_func = check_row,
						.initial_state = (void *)&rows[i] };
	return cmocka_run_group_tests_name("system maps", tests, NULL, NULL);
}
