/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The multipathd commands for reservation keys. The original libmpathpersist sends its SCSI commands
 * to the disks itself. It takes the key from multipath.conf or the prkeys file, has multipathd write
 * that file, and reports with setprstatus that it has registered.
 */
#include <errno.h>
#include <json-c/json.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "host/multipath-conf.h"
#include "pathd/reservation-key.h"

#include "commands.h"
#include "lib/client.h"
#include "lib/json.h"
#include "lib/prkeys.h"
#include "view.h"
#include "wwids.h"

#define TIMEOUT_MS 60000

/* What multipath.conf specifies for one map. */
struct key_source {
	const char *wwid;
	char general[32], own[32]; /* reservation_key in `defaults`, and in the map's block */
	char file[PATH_MAX];
	unsigned int wwid_block, key_block;
	char block_key[32]; /* reservation_key in ->key_block */
};

static void visit_entry(void *owner, const struct conf_entry *entry)
{
	struct key_source *source = owner;
	const bool is_key = strcmp(entry->key, "reservation_key") == 0;

	if (strcmp(entry->section, "defaults") == 0 && is_key)
		snprintf(source->general, sizeof(source->general), "%s", entry->value);
	if (strcmp(entry->section, "defaults") == 0 && strcmp(entry->key, "prkeys_file") == 0)
		snprintf(source->file, sizeof(source->file), "%s", entry->value);
	if (strcmp(entry->section, "multipaths") != 0)
		return;
	if (strcmp(entry->key, "wwid") == 0 && strcmp(entry->value, source->wwid) == 0)
		source->wwid_block = entry->block;
	if (is_key) {
		source->key_block = entry->block;
		snprintf(source->block_key, sizeof(source->block_key), "%s", entry->value);
	}
	if (source->wwid_block == source->key_block)
		strcpy(source->own, source->block_key);
}

static int read_source(const struct command_call *call, struct key_source *source,
		       struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	struct multipath_conf_reader reader = { .visit = visit_entry, .owner = source };

	if (!map)
		return -ENODEV;
	*source = (struct key_source){ .wwid = text_of(map->map, "wwid") };
	snprintf(source->file, sizeof(source->file), "%s/prkeys", wwids_dir());
	return multipath_conf_read(&reader, "", fault);
}

/* Sets @out->key to the map's key, or to "" if it has none. */
static void find_key(const struct key_source *source, struct prkey *out)
{
	const char *value = *source->own ? source->own : source->general;
	const bool in_file = strcmp(value, "file") == 0;
	cleanup(fclosep) FILE *file = in_file ? fopen(source->file, "re") : NULL;
	char line[600];

	while (file && fgets(line, sizeof(line), file))
		if (prkey_parse(line, out) && strcmp(out->wwid, source->wwid) == 0)
			return;
	strcpy(out->key, in_file ? "" : value);
}

static int get_key(const struct command_call *call, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters;
	struct key_source source;
	struct prkey configured;
	const char *key;
	const int code = read_source(call, &source, fault);

	if (code < 0)
		return code;
	find_key(&source, &configured);
	key = text_of(map->map, "caller_key");
	if (strcmp(text_of(map->map, "key_mode"), "cluster") == 0) {
		parameters = json_object_new_object();
		json_add_text(parameters, "map", text_of(map->map, "name"));
		if (pathd_call(call->socket, "ListReservations", parameters, TIMEOUT_MS, &reply,
			       fault) < 0)
			return fault->code;
		key = text_of(element_of(reply, "reservations", 0), "key");
	}
	if (*key)
		fprintf(call->out, "0x%llx%s\n", strtoull(key, NULL, 16),
			!reply && strchr(configured.key, ':') ? ":aptpl" : "");
	else
		fprintf(call->out, "%s\n", *configured.key ? configured.key : "none");
	return 0;
}

static int write_keys(const struct key_source *source, uint64_t key, bool aptpl,
		      struct fault *fault)
{
	cleanup(fclosep) FILE *old = NULL;
	cleanup(fclosep) FILE *file = NULL;
	char temporary[PATH_MAX + 8], line[600];
	struct prkey entry;

	mkdir(wwids_dir(), 0700);
	snprintf(temporary, sizeof(temporary), "%s.new", source->file);
	old = fopen(source->file, "re");
	file = old || errno == ENOENT ? fopen(temporary, "we") : NULL;
	while (file && old && fgets(line, sizeof(line), old))
		if (!prkey_parse(line, &entry) || strcmp(entry.wwid, source->wwid) != 0)
			fputs(line, file);
	if (file && key != 0)
		fprintf(file, "0%c%016" PRIx64 " %s\n", aptpl ? 'X' : 'x', key, source->wwid);
	if (!file || fflush(file) != 0 || fsync(fileno(file)) < 0 ||
	    rename(temporary, source->file) < 0)
		return fault_set(fault, -EIO, "cannot write %s: %s", source->file, strerror(errno));
	return 0;
}

/* Without a key in the command, this removes the map's line. */
static int set_key(const struct command_call *call, struct fault *fault)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	struct key_source source;
	uint64_t key = 0;
	bool aptpl = false;
	int code = read_source(call, &source, fault);

	if (code == 0 && call->arguments[1])
		code = reservation_key_parse_aptpl(call->arguments[1], &key, &aptpl, fault);
	if (code < 0)
		return code;
	pthread_mutex_lock(&lock);
	code = write_keys(&source, key, aptpl, fault);
	pthread_mutex_unlock(&lock);
	return code;
}

static bool has_key(const struct multipath_map *map)
{
	return strcmp(text_of(map->map, "key_mode"), "none") != 0;
}

/* Old versions of multipathd print a number, but their libmpathpersist never sends this command. */
static int get_status(const struct command_call *call, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);

	if (!map)
		return -ENODEV;
	fprintf(call->out, "%s\n", has_key(map) ? "set" : "unset");
	return 0;
}

/*
 * The LUN shows which key holds its reservation. But another host can use the same key, so this lists
 * the WWIDs for which the caller has reported that it holds nothing.
 */
static struct json_object *not_held;
static pthread_mutex_t not_held_lock = PTHREAD_MUTEX_INITIALIZER;

static int note_hold(const struct command_call *call, bool may_hold)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);

	if (!map)
		return -ENODEV;
	pthread_mutex_lock(&not_held_lock);
	not_held = not_held ?: json_object_new_object();
	if (may_hold)
		json_object_object_del(not_held, text_of(map->map, "wwid"));
	else
		json_object_object_add(not_held, text_of(map->map, "wwid"), NULL);
	pthread_mutex_unlock(&not_held_lock);
	return 0;
}

static int set_hold(const struct command_call *call, struct fault *fault)
{
	return note_hold(call, true);
}

static int unset_hold(const struct command_call *call, struct fault *fault)
{
	return note_hold(call, false);
}

/* Sends READ RESERVATION. Returns 1 if the caller's key holds it, 0 if not, or a negative errno. */
static int read_hold(const char *socket, const struct multipath_map *map, struct fault *fault)
{
	struct json_object *parameters = json_object_new_object();
	cleanup(json_putp) struct json_object *reply = NULL;
	uint32_t length = 0;
	uint64_t key = 0;

	json_add_text(parameters, "map", text_of(map->map, "name"));
	json_add_text(parameters, "cdb", "5e010000000000001800");
	json_add_number(parameters, "data_in_bytes", 24);
	if (pathd_call(socket, "ScsiCommand", parameters, TIMEOUT_MS, &reply, fault) < 0)
		return fault->code;
	if (sscanf(text_of(reply, "data"), "%*8[0-9a-f]%8" SCNx32 "%16" SCNx64, &length, &key) < 1)
		return fault_set(fault, -EIO, "the LUN of map %s has rejected READ RESERVATION",
				 text_of(map->map, "name"));
	/* The key is 0 if all registrants hold the reservation. */
	return length > 0 &&
	       (key == 0 || key == strtoull(text_of(map->map, "caller_key"), NULL, 16));
}

static int get_hold(const struct command_call *call, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	int holds;

	if (!map)
		return -ENODEV;
	pthread_mutex_lock(&not_held_lock);
	holds = has(map->map, "caller_key") &&
		!json_object_object_get_ex(not_held, text_of(map->map, "wwid"), NULL);
	pthread_mutex_unlock(&not_held_lock);
	if (holds)
		holds = read_hold(call->socket, map, fault);
	if (holds < 0)
		return holds;
	fprintf(call->out, "%s\n", holds ? "set" : "unset");
	return 0;
}

/* @key: NULL after an unregistration */
static int adopt_key(const struct command_call *call, const char *key, struct fault *fault)
{
	const struct multipath_map *map = multipath_find_map(call->view, call->arguments[0]);
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters;

	if (!map)
		return -ENODEV;
	/* A new registration holds nothing, and a map without one needs no entry. */
	if (!key || !has_key(map))
		note_hold(call, !key);
	parameters = json_object_new_object();
	json_add_text(parameters, "map", text_of(map->map, "name"));
	json_add_text(parameters, "key", key);
	return pathd_call(call->socket, "AdoptKey", parameters, TIMEOUT_MS, &reply, fault);
}

static int set_status(const struct command_call *call, struct fault *fault)
{
	struct key_source source;
	struct prkey configured;
	const int code = read_source(call, &source, fault);

	if (code < 0)
		return code;
	find_key(&source, &configured);
	if (!*configured.key)
		return fault_set(fault, -ENOKEY,
				 "map %s has no reservation key in multipath.conf or prkeys",
				 call->arguments[0]);
	return adopt_key(call, configured.key, fault);
}

static int unset_status(const struct command_call *call, struct fault *fault)
{
	return adopt_key(call, NULL, fault);
}

const struct command command_key_table[] = {
	{ "getprkey map *", .run = get_key },
	{ "setprkey map * key *", .run = set_key },
	{ "unsetprkey map *", .run = set_key },
	{ "getprstatus map *", .run = get_status },
	{ "setprstatus map *", .run = set_status },
	{ "unsetprstatus map *", .run = unset_status },
	/* pathd reads from the LUN which paths are registered. */
	{ "setprstatus map * pathlist *", .run = set_status },
	{ "getprhold map *", .run = get_hold },
	{ "setprhold map *", .run = set_hold },
	{ "unsetprhold map *", .run = unset_hold },
	{ 0 },
};
