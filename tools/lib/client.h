/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Calls to the daemon, and wrappers for its persistent reservation methods, which the fence agent,
 * mpathpersist and the QEMU helper use. All calls block, with a timeout.
 * Source: org.pathd.varlink, ListReservations and ChangeReservation.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/fault.h"

struct client;
struct json_object;

/** Return the path of the daemon's socket: $PATHD_SOCKET, or /run/pathd/pathd.sock. */
const char *pathd_socket(void);

/**
 * pathd_call_start - connect to the daemon and send one method call, without waiting for the reply.
 * @method: the name without the interface
 * @parameters: consumed; may be NULL
 * @client: set once connected, even if sending fails; the caller closes it with client_close()
 *
 * Returns 0, or a negative errno in @fault. Read the reply with client_receive().
 */
int pathd_call_start(const char *socket, const char *method, struct json_object *parameters,
		     int timeout_ms, struct client **client, struct fault *fault);

/**
 * pathd_call - connect to the daemon, call one method and disconnect.
 * @method: the name without the interface
 * @parameters: consumed; may be NULL
 *
 * Returns 0 and sets *reply, which the caller releases with json_object_put(). Otherwise returns a
 * negative errno in @fault, from the daemon's reply or from the connection.
 */
int pathd_call(const char *socket, const char *method, struct json_object *parameters,
	       int timeout_ms, struct json_object **reply, struct fault *fault);

struct reservation_change {
	const char *action; /* an action of ChangeReservation */
	const char *map;    /* NULL for all maps that use reservations */
	uint16_t node;      /* 0 if unused */
	uint64_t key;       /* 0 if unused */
	const char *type;   /* NULL if unused */
	bool force;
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
