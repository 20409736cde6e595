/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * SendTargets discovery, as a state machine without I/O, like the login in iscsi-login.h. It runs
 * after a login with target_name NULL. It sends SendTargets=All, collects the response from any
 * number of PDUs, replies to NOP-In pings in the meantime, and logs out.
 *
 * Usage:
 * - Call iscsi_discovery_start().
 * - While the action is WAIT or SEND, drive it like a login, with the functions _output() and
 *   _sent(), _want() and _receive(), _deadline_ms() and _tick().
 * - On FINISH, read the records with iscsi_discovery_next() and close the socket.
 *
 * The session does not use digests, because a discovery login offers only None.
 * Source: RFC 7143, 4.3 (discovery), 11.10 and 11.11 (Text), Appendix C (SendTargets).
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "pathd/iscsi-login.h"
#include "pathd/iscsi-name.h"

struct fault;

#define ISCSI_DISCOVERY_TEXT_MAX (8U << 20) /* our limit: bytes of the whole response */
#define ISCSI_DISCOVERY_TARGETS_MAX 65536   /* our limit: targets per discovery portal */
#define ISCSI_DISCOVERY_ADDRESSES_MAX 65536 /* our limit: portals of all targets in total */
#define ISCSI_DISCOVERY_PDUS_MAX 16384      /* our limit: PDUs received in one discovery */

struct iscsi_discovery_config {
	struct iscsi_address portal;  /* discovery portal; used for targets without address */
	uint32_t response_timeout_ms; /* for each response; 1 .. 600000 */
	uint32_t total_timeout_ms;    /* for the whole discovery; 1 .. 600000 */
};

/** One portal of one target. A target with several portals has consecutive records. */
struct iscsi_discovery_record {
	char target_name[ISCSI_NAME_SIZE]; /* normalized by iscsi_name_normalize() */
	char raw_name[ISCSI_NAME_SIZE];    /* the name exactly as received */
	struct iscsi_address address;
};

/** Statistics of a SendTargets response. */
struct iscsi_discovery_summary {
	size_t targets;          /* valid targets */
	size_t records;          /* records that iscsi_discovery_next() returns */
	size_t dropped;          /* targets or addresses skipped as invalid */
	char first_dropped[160]; /* reason for the first of them; "" if none */
};

enum iscsi_discovery_action {
	ISCSI_DISCOVERY_WAIT,
	ISCSI_DISCOVERY_SEND,
	ISCSI_DISCOVERY_FINISH, /* list complete; the logout has finished or failed */
};

/** Opaque. Holds a buffer that grows up to ISCSI_DISCOVERY_TEXT_MAX. */
struct iscsi_discovery;

/** _new() returns NULL if out of memory. _free() accepts NULL. _freep() is for cleanup(). */
struct iscsi_discovery *iscsi_discovery_new(void);
void iscsi_discovery_free(struct iscsi_discovery *discovery);
void iscsi_discovery_freep(struct iscsi_discovery **discovery);

/**
 * iscsi_discovery_start - prepare the first Text Request.
 * @config, @negotiated: copied
 *
 * Returns ISCSI_DISCOVERY_SEND, or -EINVAL.
 */
int iscsi_discovery_start(struct iscsi_discovery *discovery,
			  const struct iscsi_discovery_config *config,
			  const struct iscsi_negotiated *negotiated, uint64_t now_ms,
			  struct fault *fault);

/**
 * Get the bytes to send; *length is 0 if there are none. They remain valid until the next call that
 * changes @discovery.
 */
void iscsi_discovery_output(const struct iscsi_discovery *discovery, const uint8_t **bytes,
			    size_t *length);

/** Report that @length bytes of the output were written to the socket. */
void iscsi_discovery_sent(struct iscsi_discovery *discovery, size_t length);

/**
 * Return the maximum number of bytes to read next. Returns 0 while output is pending and after the
 * discovery has ended.
 */
size_t iscsi_discovery_want(const struct iscsi_discovery *discovery);

/**
 * iscsi_discovery_receive - process 1 .. iscsi_discovery_want() received bytes.
 *
 * Returns an iscsi_discovery_action, or the negative errno recorded in @fault:
 *   -EPROTO      the response violates RFC 7143
 *   -EFBIG       one of the limits above was exceeded
 *   -ENOMEM      out of memory for the response
 *   -ECONNRESET  the target closed the session
 *   -EREMOTEIO   the target rejected the request
 */
int iscsi_discovery_receive(struct iscsi_discovery *discovery, const uint8_t *bytes, size_t length,
			    uint64_t now_ms, struct fault *fault);

/**
 * iscsi_discovery_tick - check the timeouts, or report a lost connection.
 * @lost: the target closed the connection or the socket failed
 *
 * Once the list is complete, a lost connection or a timeout during the logout is not an error.
 *
 * Returns ISCSI_DISCOVERY_WAIT, ISCSI_DISCOVERY_FINISH, -ETIMEDOUT or -ECONNRESET.
 */
int iscsi_discovery_tick(struct iscsi_discovery *discovery, bool lost, uint64_t now_ms,
			 struct fault *fault);

/** Return the monotonic time of the next required tick, or UINT64_MAX after the discovery. */
uint64_t iscsi_discovery_deadline_ms(const struct iscsi_discovery *discovery);

/** Return the statistics. They are valid from ISCSI_DISCOVERY_FINISH until @discovery is freed. */
const struct iscsi_discovery_summary *iscsi_discovery_summary(
	const struct iscsi_discovery *discovery);

/**
 * iscsi_discovery_next - get the next record. Call it only after ISCSI_DISCOVERY_FINISH.
 * @cursor: set it to 0 before the first call
 *
 * Returns false if there are no more records.
 */
bool iscsi_discovery_next(const struct iscsi_discovery *discovery, size_t *cursor,
			  struct iscsi_discovery_record *record);
