/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Build the parameters that pathd sets on a kernel session. These functions do no I/O.
 *
 * pathd stores a "session mark" in the initiator name of the session's SCSI host, which iscsid leaves
 * empty. The kernel keeps this text across daemon restarts, so it identifies the sessions that pathd
 * created. There is no other way to read the ISID or TSIH of a session from the kernel. CHAP secrets
 * are never passed to the kernel, because it would expose them in sysfs.
 */
#pragma once

#include <stdint.h>

#include "base/array.h"
#include "message.h"
#include "pathd/plane.h"

#define NETLINK_SESSION_MARK_SIZE (40 + PLANE_INTERFACE_SIZE)

/** The content of a session mark. */
struct netlink_session_mark {
	struct iscsi_isid isid;
	uint16_t slot;
	uint16_t tsih;
	char from[PLANE_INTERFACE_SIZE]; /* the bound interface, as configured; "" if none */
};

/**
 * netlink_session_mark_format - format a mark such as "pathd:80a1b2c30000:0:0001".
 *
 * The interface of a bound session is appended, as in ":eth0". Returns @text.
 */
char *netlink_session_mark_format(const struct netlink_session_mark *mark,
				  char text[NETLINK_SESSION_MARK_SIZE]);

/**
 * netlink_session_mark_parse - parse a session mark.
 *
 * Returns false, and leaves @out unchanged, if @text is not a mark of pathd.
 */
bool netlink_session_mark_parse(const char *text, struct netlink_session_mark *out);

/** Kernel queue sizes: commands per session (a power of two), and commands per LUN. */
struct netlink_session_depth {
	uint16_t commands_max; /* 32 .. 4096; the kernel reserves 15 for itself */
	uint16_t queue_depth;
};
struct netlink_session_depth netlink_session_depth_of(uint32_t slots, uint32_t lun_slots);

/** Append the session mark. */
void parameters_add_mark(struct netlink_batch *batch, uint32_t host,
			 const struct plane_session_names *names,
			 const struct iscsi_negotiated *negotiated);

/** Append the parameters that identify the session: iSCSI names, portal and CHAP users. */
void parameters_add_names(struct netlink_batch *batch, uint32_t sid,
			  const struct plane_session_names *names,
			  const struct iscsi_negotiated *negotiated);

/**
 * Append the kernel's timeouts, rounded up to whole seconds. They are a backstop for pathd's
 * timers.
 */
void parameters_add_timers(struct netlink_batch *batch, uint32_t sid,
			   const struct plane_session_timers *timers);

/**
 * Append the timers of the kernel's pings. Do not set them on a connection that was started without
 * them: its ping timer never runs, but commands that time out would wait for it indefinitely.
 */
void parameters_add_pings(struct netlink_batch *batch, uint32_t sid,
			  const struct plane_session_timers *timers);

/** Append the parameters that were negotiated at login. */
void parameters_add_negotiated(struct netlink_batch *batch, uint32_t sid,
			       const struct iscsi_negotiated *negotiated);

/** Return true if the failure of message @index is harmless: older kernels lack some parameters. */
bool parameters_optional(const struct netlink_batch *batch, size_t index, int result);

/**
 * Return how long a connection can be silent before the kernel's own pings or TCP fail it. They
 * detect a failure while the daemon is not running, so they expire later than path-timeout: by
 * default after 10 s, as under iscsid. An earlier failure would cause an earlier resend of writes.
 */
static inline uint32_t parameters_silence_ms(const struct plane_session_timers *timers)
{
	return MAX_OF(timers->nop_interval_ms + timers->path_timeout_ms + 4000,
		      timers->nop_timeout_ms);
}
