/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Wrappers for the daemon's persistent reservation methods, which the fence agent,
 * mpathpersist and the QEMU helper use. All calls block, with a timeout.
 * Source: org.pathd.varlink, ListReservations and ChangeReservation.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fault.h"

#include "call.h"

struct reservation_change {
	const char *action;        /* an action of ChangeReservation */
	const char *map;           /* NULL for all maps that use reservations */
	uint16_t node;             /* 0 if unused */
	uint64_t key;              /* 0 if unused */
	const char *type;          /* NULL if unused */
	int timeout_ms;            /* 0 for the default of the daemon */
	struct json_object *nodes; /* an array of node IDs, or NULL; not owned */
	bool force;
	bool ignore_users;
};

/**
 * reservation_change - call ChangeReservation and combine the results of all maps.
 *
 * Returns 0 if there was at least one map and the change succeeded on every map. Otherwise returns
 * the most severe error (the first one, if there is a tie); see dsm-reservation.h for the codes.
 * The text in @fault names all maps that failed with that error.
 */
int reservation_change(const char *socket, const struct reservation_change *change, int timeout_ms,
		       struct fault *fault);

/**
 * reservation_read - reread the keys and the reservation from the LUN of @map.
 *
 * Returns 0 and sets *reservation to an entry of ListReservations, which the caller releases with
 * json_object_put(). Returns -ENODATA if the LUN cannot be read.
 */
int reservation_read(const char *socket, const char *map, int timeout_ms,
		     struct json_object **reservation, struct fault *fault);

/** own_key - get this node's reservation key. Returns -ENOKEY if its IDs are not set. */
int own_key(const char *socket, int timeout_ms, uint64_t *key, struct fault *fault);

#define MAP_NAME_SIZE 256

/**
 * map_of_device - get the name of the map whose block device is @device.
 * @name: at least MAP_NAME_SIZE bytes
 *
 * Returns 0, or -ENODEV if the device is not a map of pathd.
 */
int map_of_device(const char *socket, dev_t device, int timeout_ms, char *name,
		  struct fault *fault);
