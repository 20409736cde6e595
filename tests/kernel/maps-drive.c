/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Test driver for the device-mapper layer of the kernel data plane; see maps.sh.
 *
 * Usage: maps-drive [PREFIX]
 *
 * Reads one command per line from stdin, and prints one line for each event, prefixed with
 * CLOCK_MONOTONIC in milliseconds. Commands:
 * - publish ID NAME WWID SECTORS POLICY fail|queue|TIMEOUT_MS PATH…
 * - remove ID | force ID | fail DEVICE… | forget DEVICE | uses DEVICE | adopt | release | found
 * - expect WWID fail|queue|TIMEOUT_MS | refresh-users ID | device ID | stats ID
 * - path-stats ID PATH | sync WORD | trim
 *
 * In "publish", the prefix "ro:" on POLICY makes the map read-only. PATH is
 * MAJOR:MINOR/GROUP[x][@ADMISSION], where "x" marks the path as not usable. Paths are numbered from
 * 1 in the order given.
 */
#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/sysmacros.h>
#include <systemd/sd-event.h>
#include <time.h>
#include <unistd.h>

#include "base/array.h"

#include "publish-map.h"

struct drive {
	struct sd_event *event;
	struct dm_maps *maps;
	char line[65536];
	size_t length;
};

__attribute__((format(printf, 1, 2))) static void print_line(const char *format, ...)
{
	struct timespec now;
	va_list arguments;

	clock_gettime(CLOCK_MONOTONIC, &now);
	printf("%ld ", (long)now.tv_sec * 1000 + now.tv_nsec / 1000000);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

/* ---- events ---- */

static void on_path_failed(void *owner, uint32_t map_id, uint32_t path_id)
{
	print_line("path_failed %" PRIu32 " %" PRIu32, map_id, path_id);
}

static void on_no_path_changed(void *owner, uint32_t map_id, bool starved)
{
	print_line("no_usable_path %" PRIu32 " %s", map_id, starved ? "yes" : "no");
}

static void on_expired(void *owner, uint32_t map_id)
{
	print_line("expired %" PRIu32, map_id);
}

static void on_open_count_changed(void *owner, uint32_t map_id, uint32_t open_count)
{
	print_line("users %" PRIu32 " %" PRIu32, map_id, open_count);
}

static void on_loaded(void *owner, uint32_t map_id)
{
	print_line("loaded %" PRIu32, map_id);
}

static void on_map_error(void *owner, uint32_t map_id, const struct fault *fault)
{
	print_line("map_error %" PRIu32 " %d %s", map_id, fault->code, fault->text);
}

static void on_used_outside_map(void *owner, uint32_t map_id, const struct fault *fault)
{
	print_line("shared %" PRIu32 " %d %s", map_id, fault->code, fault->text);
}

static void on_remove_failed(void *owner, uint32_t map_id, const struct fault *fault)
{
	print_line("remove_failed %" PRIu32 " %d %s", map_id, fault->code, fault->text);
}

static void on_removed(void *owner, struct dm_map *map)
{
	print_line("removed %" PRIu32, map->map_id);
}

static void on_changed_externally(void *owner, uint32_t map_id, enum plane_outside_change change)
{
	print_line("changed %" PRIu32 " %d", map_id, change);
}

static void on_io_report(void *owner, uint32_t map_id, const struct plane_io_report *report)
{
}

static void on_disk_mapped(void *owner, dev_t device)
{
}

static const struct dm_maps_events events = {
	.path_failed = on_path_failed,
	.loaded = on_loaded,
	.load_failed = on_map_error,
	.remove_failed = on_remove_failed,
	.disk_mapped = on_disk_mapped,
	.removed = on_removed,
};

static const struct plane_events manager_events = {
	.map_changed_externally = on_changed_externally,
	.map_no_path_changed = on_no_path_changed,
	.map_expired = on_expired,
	.map_clients = on_open_count_changed,
	.map_shared = on_used_outside_map,
	.map_io_report = on_io_report,
};

static void print_found(void *owner, const char *name, const char *identity)
{
	print_line("found %s %s", name, identity);
}

/* ---- commands ---- */

static dev_t device_of(const char *text)
{
	unsigned int high, low;

	if (sscanf(text, "%u:%u", &high, &low) != 2)
		return 0;
	return makedev(high, low);
}

static void read_path(const char *text, uint32_t path_id, struct plane_path *path,
		      struct dm_maps_path *entry)
{
	const char *group = strchr(text, '/'), *admission = strchr(text, '@');

	*entry = (struct dm_maps_path){ .device = device_of(text), .usable = !strchr(text, 'x') };
	*path = (struct plane_path){
		.path_id = path_id,
		.reinstate_seq = admission ? (uint32_t)strtoul(admission + 1, NULL, 10) : 0,
		.group = group ? (uint32_t)strtoul(group + 1, NULL, 10) : 0,
	};
}

static void read_no_path(const char *text, struct plane_map_config *config)
{
	config->spec.no_path = PLANE_NO_PATH_TIMEOUT;
	if (strcmp(text, "fail") == 0)
		config->spec.no_path = PLANE_NO_PATH_FAIL;
	else if (strcmp(text, "queue") == 0)
		config->spec.no_path = PLANE_NO_PATH_QUEUE;
	else
		config->spec.no_path_timeout_ms = (uint32_t)strtoul(text, NULL, 10);
}

static void do_publish(struct drive *drive, char **words, size_t count)
{
	struct dm_maps_path entries[POLICY_PATHS_MAX];
	struct plane_path paths[POLICY_PATHS_MAX];
	struct plane_map_config config = { .paths = paths, .renamed = true };
	struct fault fault = { 0 };

	if (count < 7)
		return;
	config.map_id = (uint32_t)strtoul(words[1], NULL, 10);
	config.name = words[2];
	config.wwid = words[3];
	config.spec.lun.read_only = strncmp(words[5], "ro:", 3) == 0;
	config.spec.policy = policy_find(words[5] + (config.spec.lun.read_only ? 3 : 0));
	read_no_path(words[6], &config);
	for (size_t i = 7; i < count && config.path_count < POLICY_PATHS_MAX; i++) {
		read_path(words[i], (uint32_t)i - 6, &paths[config.path_count],
			  &entries[config.path_count]);
		config.path_count++;
	}
	if (publish_map(drive->maps, &config, entries, strtoull(words[4], NULL, 10), NULL, 0, false,
			&fault) < 0)
		print_line("refused %d %s", fault.code, fault.text);
}

static void do_expect(struct drive *drive, char **words)
{
	struct plane_map_config config = { 0 };

	read_no_path(words[2], &config);
	dm_maps_expect(drive->maps, words[1], config.spec.no_path, config.spec.no_path_timeout_ms);
}

static void do_fail(struct drive *drive, char **words, size_t count)
{
	dev_t *devices = calloc(count, sizeof(*devices));

	for (size_t i = 1; devices && i < count; i++)
		devices[i - 1] = device_of(words[i]);
	if (devices)
		fail_devices(drive->maps, devices, count - 1);
	free(devices);
}

static void do_stats(struct drive *drive, char **words, size_t count)
{
	struct plane_map_stats stats;

	if (!dm_maps_stats(drive->maps, (uint32_t)strtoul(words[1], NULL, 10), &stats))
		print_line("no such map");
	else
		print_line("stats users %" PRIu32 " inflight %" PRIu32 " queued %" PRIu32
			   " ios %" PRIu64 " retries %" PRIu64,
			   stats.clients, stats.inflight, stats.queued, stats.ios, stats.retries);
}

static void do_path_stats(struct drive *drive, char **words, size_t count)
{
	struct plane_path_stats stats;

	if (!dm_maps_path_stats(drive->maps, (uint32_t)strtoul(words[1], NULL, 10),
				(uint32_t)strtoul(words[2], NULL, 10), &stats))
		print_line("no such path");
	else
		print_line("path reads %" PRIu64 " writes %" PRIu64 " errors %" PRIu64, stats.reads,
			   stats.writes, stats.errors);
}

static void do_device(struct drive *drive, char **words, size_t count)
{
	char name[32];

	dm_maps_device(drive->maps, (uint32_t)strtoul(words[1], NULL, 10), name);
	print_line("device %s", name);
}

static void dispatch_command(struct drive *drive, char **words, size_t count)
{
	struct dm_maps *maps = drive->maps;
	const char *word = words[0], *first = count > 1 ? words[1] : "";
	struct dm_map *map = dm_map_by_id(maps, (uint32_t)strtoul(first, NULL, 10));

	if (strcmp(word, "publish") == 0)
		do_publish(drive, words, count);
	else if (map && (strcmp(word, "remove") == 0 || strcmp(word, "force") == 0))
		dm_map_remove(map, word[0] == 'f');
	else if (strcmp(word, "fail") == 0)
		do_fail(drive, words, count);
	else if (strcmp(word, "forget") == 0)
		dm_maps_device_removed(maps, device_of(first));
	else if (strcmp(word, "uses") == 0)
		print_line("uses %s", dm_maps_use_device(maps, device_of(first)) ? "yes" : "no");
	else if (strcmp(word, "adopt") == 0 || strcmp(word, "release") == 0)
		dm_maps_set_adopting(maps, word[0] == 'a');
	else if (strcmp(word, "found") == 0)
		dm_maps_visit_found(maps, print_found, NULL);
	else if (strcmp(word, "expect") == 0 && count > 2)
		do_expect(drive, words);
	else if (map && strcmp(word, "refresh-users") == 0)
		dm_map_refresh_users(map);
	else if (strcmp(word, "device") == 0)
		do_device(drive, words, count);
	else if (strcmp(word, "stats") == 0)
		do_stats(drive, words, count);
	else if (strcmp(word, "path-stats") == 0 && count > 2)
		do_path_stats(drive, words, count);
	else if (strcmp(word, "sync") == 0)
		print_line("sync %s", first);
	else if (strcmp(word, "trim") == 0)
		print_line("trimmed %d", malloc_trim(0));
	else
		print_line("unknown command %s", word);
}

static void do_line(struct drive *drive, char *line)
{
	char *words[2048], *rest = line, *word;
	size_t count = 0;

	while (count < ARRAY_SIZE(words) && (word = strsep(&rest, " ")))
		if (*word)
			words[count++] = word;
	if (count > 0)
		dispatch_command(drive, words, count);
}

static int on_input(sd_event_source *source, int fd, uint32_t revents, void *userdata)
{
	struct drive *drive = userdata;
	const ssize_t got = read(fd, drive->line + drive->length,
				 sizeof(drive->line) - drive->length - 1);
	char *line = drive->line, *end;

	if (got <= 0)
		return sd_event_exit(drive->event, 0);
	drive->length += (size_t)got;
	drive->line[drive->length] = '\0';
	for (; (end = strchr(line, '\n')); line = end + 1) {
		*end = '\0';
		do_line(drive, line);
	}
	drive->length -= (size_t)(line - drive->line);
	memmove(drive->line, line, drive->length + 1);
	return 0;
}

int main(int argc, char **argv)
{
	struct drive *drive = calloc(1, sizeof(*drive));
	struct plane_config config = { .events = &manager_events };
	struct fault fault = { 0 };

	if (!drive)
		return 1;
	setvbuf(stdout, NULL, _IOLBF, 0);
	sd_event_default(&drive->event);
	config.event = drive->event;
	if (dm_maps_open(&config, argc > 1 ? argv[1] : "mpath-", &events, drive, &drive->maps,
			 &fault) < 0) {
		print_line("refused %s", fault.text);
		return 1;
	}
	print_line("open");
	sd_event_add_io(drive->event, NULL, STDIN_FILENO, EPOLLIN, on_input, drive);
	sd_event_loop(drive->event);
	dm_maps_close(drive->maps);
	sd_event_unref(drive->event);
	free(drive);
	print_line("closed");
	return 0;
}
