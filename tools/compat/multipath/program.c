/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "program.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actions.h"
#include "lib/client.h"
#include "conf-changes.h"
#include "config.h"
#include "kernel-maps.h"
#include "lib/json.h"
#include "topology.h"
#include "view.h"
#include "wwids.h"

#define WWID_SIZE 256

struct run {
	const struct multipath_view *view;
	const char *device; /* NULL if none was given */
	const char *socket;
	bool names;         /* -v1: print only map names */
	bool checked;       /* -ll */
	bool ignores_wwids; /* -i */
	int retries;        /* -R */
	FILE *out;
	FILE *errors;
};

/* ---- queries ---- */

/* Returns the map that the device argument names, or that it is a path of, or NULL. */
static const struct multipath_map *selected_map(const struct run *run)
{
	const struct multipath_map *map = run->device ? multipath_find_map(run->view, run->device)
						      : NULL;
	const struct multipath_path *path = run->device && !map
						    ? multipath_find_path(run->view, run->device)
						    : NULL;

	return path ? path->map : map;
}

/* An unknown name or WWID only matches nothing, but a missing device node is an error. */
static int check_device(const struct run *run, struct fault *fault)
{
	char disk[256];

	if (!run->device || *run->device != '/' || selected_map(run) ||
	    multipath_find_path(run->view, run->device))
		return 0;
	multipath_kernel_name(run->device, disk, sizeof(disk));
	return multipath_disk_exists(run->view, disk)
		       ? 0
		       : fault_set(fault, -ENODEV, "'%s' is not a valid argument", run->device);
}

static int list(const struct run *run, struct fault *fault)
{
	const struct multipath_map *only = selected_map(run);

	for (size_t i = 0; i < run->view->map_count; i++) {
		const struct multipath_map *map = &run->view->maps[i];

		if (run->device && map != only)
			continue;
		if (run->names)
			fprintf(run->out, "%s\n", text_of(map->map, "name"));
		else
			topology_print(run->out, map, run->checked);
	}
	return check_device(run, fault);
}

static int has_usable_path(const struct run *run, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(run->view, run->device);

	if (map && number_of(map->map, "paths_usable") > 0)
		return 0;
	return fault_set(fault, -ENODEV, "%s: no usable paths found", run->device);
}

static int is_path(const struct run *run, struct fault *fault)
{
	const struct multipath_path *path = multipath_find_path(run->view, run->device);
	/* the map may still be being created */
	const bool is = path && *text_of(path->path, "map");

	if (check_device(run, fault) < 0)
		return fault->code;
	fprintf(run->out, "DM_MULTIPATH_DEVICE_PATH=\"%d\"\n", is);
	return is ? 0 : -ENODEV;
}

static int print_config(const struct run *run, struct fault *fault)
{
	return config_print(run->out, run->socket, run->view, fault);
}

/* ---- maps ---- */

static int flush(const struct run *run, struct fault *fault)
{
	int result = action_remove_map(run->socket, run->view, run->device, fault);

	for (int i = 0; i < run->retries && result == -EBUSY; i++) {
		sleep(1);
		result = action_remove_map(run->socket, run->view, run->device, fault);
	}
	if (result == -EBUSY)
		return fault_set(fault, -EBUSY, "%s: map in use", run->device);
	if (result == -ENODEV || result == -ENOENT) /* a concurrent call has just removed it */
		return fault_set(fault, -ENODEV, "'%s' is not a valid argument", run->device);
	return result;
}

static int flush_all(const struct run *run, struct fault *fault)
{
	return action_remove_unused(run->socket, run->view, fault);
}

static int create_maps(const struct run *run, struct fault *fault)
{
	if (!run->device) {
		const int result = action_rescan(run->socket, run->view, fault);

		conf_convert_if_changed(run->socket);
		return result;
	}
	return action_add_map(run->socket, run->view, run->device,
			      run->ignores_wwids ? FORCE_ALWAYS : FORCE_UNLESS_STRICT, fault);
}

/*
 * Programs run `multipath -r` after a LUN has grown, and expect the map to have the new size when
 * it returns.
 */
static int reload(const struct run *run, struct fault *fault)
{
	const struct multipath_map *map = selected_map(run);
	const int result = create_maps(run, fault);

	return result == 0 && map
		       ? action_resize_map(run->socket, run->view, text_of(map->map, "name"),
					   RESIZE_WITH_SESSIONS, fault)
		       : result;
}

/* ---- the list of WWIDs ---- */

/* Gets the WWID of the named map or disk. An argument that is no device is taken as a WWID. */
static int find_wwid(const struct run *run, char wwid[WWID_SIZE], struct fault *fault)
{
	const struct multipath_map *map = selected_map(run);
	const struct multipath_path *path = multipath_find_path(run->view, run->device);

	snprintf(wwid, WWID_SIZE, "%s",
		 map    ? text_of(map->map, "wwid")
		 : path ? text_of(path->path, "wwid")
			: run->device);
	if (!*wwid || strchr(wwid, '/') || (!map && multipath_disk_exists(run->view, wwid)))
		return fault_set(fault, -ENODEV, "%s: failed to get wwid", run->device);
	return 0;
}

static int add_wwid(const struct run *run, struct fault *fault)
{
	char wwid[WWID_SIZE];
	bool changed;

	if (find_wwid(run, wwid, fault) < 0 || wwids_set(wwid, true, &changed, fault) < 0)
		return fault->code;
	fprintf(run->out, "wwid '%s' added\n", wwid);
	return 0;
}

static int remove_wwid(const struct run *run, struct fault *fault)
{
	char wwid[WWID_SIZE];
	bool changed;

	if (find_wwid(run, wwid, fault) < 0 || wwids_set(wwid, false, &changed, fault) < 0)
		return fault->code;
	fprintf(run->out, changed ? "wwid '%s' removed\n" : "wwid '%s' not in wwids file\n", wwid);
	return 0;
}

static int reset_wwids(const struct run *run, struct fault *fault)
{
	if (wwids_reset(run->view, fault) < 0)
		return fault->code;
	fputs("successfully reset wwids\n", run->out);
	return 0;
}

/* ---- for udev rules, which must not wait for a daemon ---- */

/* `multipath -u` never runs for pathd's disks, because pathd's own udev rules mark them earlier. */
static int udev_path(const struct run *run, struct fault *fault)
{
	fputs("DM_MULTIPATH_DEVICE_PATH=\"0\"\n", run->out);
	return -ENODEV;
}

/*
 * `multipath -U` always succeeds. pathd's own udev rules, which run later, determine the map's
 * state.
 */
static int udev_map(const struct run *run, struct fault *fault)
{
	return 0;
}

/* ---- options ---- */

struct mode {
	int letter;
	int (*run)(const struct run *run, struct fault *fault);
	bool standalone; /* does not contact the daemon */
	bool kernel;     /* also sees the kernel's other maps, and works without the daemon */
	bool device;     /* requires a device argument */
	bool all;        /* ignores a device argument */
	enum multipath_needs needs;
};

static const struct mode modes[] = {
	{ 'l', .run = list, .kernel = true },
	{ 'f', .run = flush, .device = true, .needs = NEEDS_MAP_NAMES },
	{ 'F', .run = flush_all, .all = true, .needs = NEEDS_MAP_NAMES },
	{ 'C', .run = has_usable_path, .device = true, .kernel = true },
	{ 'c', .run = is_path, .device = true, .kernel = true },
	{ 'a', .run = add_wwid, .device = true, .kernel = true },
	{ 'w', .run = remove_wwid, .device = true, .kernel = true },
	{ 'W', .run = reset_wwids, .all = true, .needs = NEEDS_MAP_NAMES },
	{ 't', .run = print_config, .all = true },
	{ 'T', .run = print_config, .all = true },
	{ 'u', .run = udev_path, .standalone = true },
	{ 'U', .run = udev_map, .standalone = true },
	{ 0, .run = create_maps }, /* the default */
};

static const struct mode reload_mode = { .run = reload };

static void help(FILE *out)
{
	fputs("usage: multipath [OPTION]... [DEVICE]\n"
	      "A multipath(8) replacement for pathd. DEVICE is a map's name, WWID or device, or a "
	      "path.\n\n"
	      "  -l, -ll  Show maps and paths; with -v1, only names\n"
	      "  -f       Remove an unused map\n"
	      "  -F       Remove all unused maps\n"
	      "  -C       Succeed if the map has a usable path\n"
	      "  -c       Succeed if the disk is a path\n"
	      "  -r       Scan for new LUNs (the default action), or update the size of a map\n"
	      "  -a, -w   Add a WWID to the wwids file, or remove it\n"
	      "  -W       Reset the wwids file to the current maps\n"
	      "  -t, -T   Show the configuration\n"
	      "  -d       Create no maps; only list the existing ones\n"
	      "  -i       Create the map of DEVICE even if the wwids file does not list it\n"
	      "  -R N     With -f, retry N times while the map is in use\n"
	      "  -h       Show this help\n"
	      "Accepted, but not needed with pathd: -B, -D, -e, -M, -q\n",
	      out);
}

static const struct mode *find_mode(int letter)
{
	const struct mode *mode = modes;

	while (mode->letter && mode->letter != letter)
		mode++;
	return mode;
}

/*
 * Returns the selected mode, or NULL for a usage error or for -h (then *letter is 'h'). As in
 * multipath-tools, the last mode counts, except that -h and -t end the command line. -d and -r only
 * modify the creation of maps, and arguments after the device are ignored.
 */
static const struct mode *parse(int argc, char **argv, struct run *run, int *letter)
{
	const struct mode *mode = find_mode(0);
	bool dry = false, reloads = false;
	int unsupported = 0;

	optind = 0; /* makes glibc reinitialize getopt */
	opterr = 0;
	while ((*letter = getopt(argc, argv, "aBcCdDeFfhil::M:p:qR:rTtUuv:Wwb:")) != -1) {
		if (strchr("h?", *letter) || (*letter == 'v' && !isdigit((unsigned char)*optarg)))
			return NULL;
		if (*letter == 't')
			return find_mode('t');
		if (*letter == 'b' || *letter == 'p')
			unsupported = *letter;
		if (*letter == 'R')
			run->retries = atoi(optarg);
		run->ignores_wwids |= *letter == 'i';
		if (*letter == 'v')
			run->names = atoi(optarg) == 1;
		if (*letter == 'l')
			run->checked = optarg && *optarg == 'l';
		dry |= *letter == 'd';
		reloads |= *letter == 'r';
		if (find_mode(*letter)->letter)
			mode = find_mode(*letter);
	}
	run->device = argv[optind];
	if (mode->letter)
		return mode->device && !run->device ? NULL : mode;
	if (unsupported) {
		fprintf(run->errors, "pathd does not support -%c; see pathd.conf(5)\n",
			unsupported);
		return NULL;
	}
	return dry ? find_mode('l') : reloads ? &reload_mode : mode;
}

int multipath_main(int argc, char **argv, FILE *out, FILE *errors)
{
	struct run run = { .socket = pathd_socket(), .out = out, .errors = errors };
	struct multipath_view view = { 0 };
	struct fault fault = { 0 };
	int letter;
	const struct mode *mode = parse(argc, argv, &run, &letter);
	int result = 0;

	if (!mode) {
		help(letter == 'h' ? out : errors);
		return letter != 'h';
	}
	if (!mode->standalone)
		result = multipath_view_read(run.socket,
					     &(struct multipath_query){
						     .name = mode->all ? NULL : run.device,
						     .needs = mode->needs,
						     .add_kernel_maps =
							     mode->kernel ? kernel_maps_add : NULL,
					     },
					     &view, &fault);
	run.view = &view;
	if (result == 0)
		result = mode->run(&run, &fault);
	multipath_view_free(&view);
	if (result < 0 && *fault.text)
		fprintf(errors, "%s\n", fault.text);
	return result < 0;
}
