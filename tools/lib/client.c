/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"

#include "pathd/reservation-key.h"

#include "client.h"
#include "json.h"

static struct json_object *change_parameters(const struct reservation_change *change)
{
	struct json_object *parameters = json_object_new_object();
	char key[RESERVATION_KEY_TEXT_SIZE];

	json_add_text(parameters, "action", change->action);
	json_add_text(parameters, "map", change->map);
	if (change->node)
		json_add_number(parameters, "node", change->node);
	if (change->nodes)
		json_object_object_add(parameters, "nodes", json_object_get(change->nodes));
	if (change->key) {
		reservation_key_format(change->key, key);
		json_add_text(parameters, "key", key);
	}
	json_add_text(parameters, "type", change->type);
	if (change->timeout_ms)
		json_add_number(parameters, "timeout_ms", change->timeout_ms);
	json_add_flag(parameters, "force", change->force);
	json_add_flag(parameters, "ignore_users", change->ignore_users);
	return parameters;
}

static int fault_of(struct json_object *reply_fault, struct fault *fault)
{
	const int64_t code = number_of(reply_fault, "code");
	const char *what = text_of(reply_fault, "what");

	return fault_set(fault, code > 0 && code < 4096 ? (int)-code : -EPROTO, "%s%s%s", what,
			 *what ? ": " : "", text_of(reply_fault, "reason"));
}

/* Whether the keys were read. These errors only mean that this node has no valid key among them. */
static bool was_read(int result)
{
	return result == 0 || result == -ENOKEY || result == -EKEYREVOKED ||
	       result == -EKEYREJECTED;
}

/*
 * Ranks errors, so that a missing key or a LUN of another cluster does not hide a more serious
 * error on another LUN.
 */
static unsigned int severity_of(int result)
{
	if (result == 0)
		return 0;
	return !was_read(result) ? 3 : result == -EKEYREJECTED ? 1 : 2;
}

/* Appends the names of the maps after @first that failed with the same error. */
static void append_other_maps(struct json_object *reply, size_t first, struct fault *fault)
{
	const char *before = "; same error on ";

	for (size_t i = first + 1; i < length_of(reply, "results"); i++) {
		struct json_object *result = element_of(reply, "results", i);
		struct json_object *failure = member_of(result, "fault");
		const size_t length = strlen(fault->text);

		if (flag_of(result, "ok") || number_of(failure, "code") != -fault->code)
			continue;
		snprintf(fault->text + length, sizeof(fault->text) - length, "%s%s", before,
			 text_of(failure, "what"));
		before = ", ";
	}
}

int reservation_change(const char *socket, const struct reservation_change *change, int timeout_ms,
		       struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	size_t count;
	size_t first = 0;
	int worst = 0;

	if (pathd_call(socket, "ChangeReservation", change_parameters(change), timeout_ms, &reply,
		       fault) < 0)
		return fault->code;
	count = length_of(reply, "results");
	for (size_t i = 0; i < count; i++) {
		struct json_object *result = element_of(reply, "results", i);
		struct fault failure = { 0 };

		if (flag_of(result, "ok") || severity_of(fault_of(member_of(result, "fault"),
								  &failure)) <= severity_of(worst))
			continue;
		worst = failure.code;
		first = i;
		if (fault)
			*fault = failure;
	}
	if (worst < 0 && fault)
		append_other_maps(reply, first, fault);
	if (worst < 0)
		return worst;
	if (member_of(reply, "fault"))
		return fault_of(member_of(reply, "fault"), fault);
	if (count == 0)
		return fault_set(fault, -ENOENT, "no map uses persistent reservations");
	return 0;
}

int reservation_read(const char *socket, const char *map, int timeout_ms,
		     struct json_object **reservation, struct fault *fault)
{
	const struct reservation_change verify = { .action = "verify", .map = map };
	cleanup(json_putp) struct json_object *reply = NULL;
	struct json_object *parameters;
	struct json_object *first;

	if (!was_read(reservation_change(socket, &verify, timeout_ms, fault)))
		return fault->code;
	parameters = json_object_new_object();
	json_add_text(parameters, "map", map);
	if (pathd_call(socket, "ListReservations", parameters, timeout_ms, &reply, fault) < 0)
		return fault->code;
	first = element_of(reply, "reservations", 0);
	/*
	 * These members are absent or empty if the LUN was not read, which differs from type
	 * "none".
	 */
	if (!has(first, "generation") || !*text_of(first, "type"))
		return fault_set(fault, -ENODATA, "%s: cannot read the reservation state", map);
	*reservation = json_object_get(first);
	return 0;
}

int own_key(const char *socket, int timeout_ms, uint64_t *key, struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;

	if (pathd_call(socket, "GetNode", NULL, timeout_ms, &reply, fault) < 0)
		return fault->code;
	if (!*text_of(reply, "key"))
		return fault_set(fault, -ENOKEY,
				 "this node has no reservation key; set its cluster ID and node ID "
				 "with `pathctl node set`");
	return reservation_key_parse(text_of(reply, "key"), key, fault);
}

int map_of_device(const char *socket, dev_t device, int timeout_ms, char *name, struct fault *fault)
{
	cleanup(json_putp) struct json_object *reply = NULL;
	char link[64];
	char target[256];
	const char *kernel_name;
	ssize_t length;

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	length = readlink(link, target, sizeof(target) - 1);
	if (length < 0)
		return fault_set(fault, -ENODEV, "%u:%u is not a block device", major(device),
				 minor(device));
	target[length] = '\0';
	kernel_name = basename(target);
	if (pathd_call(socket, "ListMaps", NULL, timeout_ms, &reply, fault) < 0)
		return fault->code;
	for (size_t i = 0; i < length_of(reply, "maps"); i++) {
		struct json_object *map = element_of(reply, "maps", i);

		if (strcmp(text_of(map, "device"), kernel_name) == 0) {
			snprintf(name, MAP_NAME_SIZE, "%s", text_of(map, "name"));
			return 0;
		}
	}
	return fault_set(fault, -ENODEV, "%s is not a map managed by pathd", kernel_name);
}
