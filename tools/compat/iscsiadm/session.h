/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The sessions of pathd and iscsid as iscsiadm(8) presents them, and the operations on them. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "adm.h"
#include "portal.h"

struct adm_binding;
struct json_object;

struct adm_session_item {
	struct json_object *json; /* a Varlink Session object */
	int64_t sid;              /* the kernel's session ID, or pathd's if there is none */
	const char *target;
	struct adm_portal portal; /* the requested portal, with its tag */
	bool of_iscsid;           /* ->json is from sysfs, and has no "id" */
	bool selected;            /* of a retry: it matches the options of adm_sessions_select() */
};

struct adm_sessions {
	struct json_object *reply;
	struct adm_session_item *items;
	size_t count;
	/* Hidden sessions: their login has failed, but pathd retries it until the next reboot. */
	struct adm_session_item *retries;
	size_t retry_count;
	struct fault unavailable; /* set if pathd is unavailable, so that the list is from sysfs */
};

/**
 * adm_sessions_read - list the sessions that are logged in or are recovering from a failure.
 * @target: the sessions of other targets may be omitted; or NULL
 *
 * Returns 0, or a negative errno in @fault.
 */
int adm_sessions_read(const char *target, struct adm_sessions *out, struct fault *fault);

/**
 * adm_sessions_read_for_logout - list the sessions that a logout must end. Returns 0, or a negative
 * errno in @fault.
 *
 * The engine's sessions end with the daemon, and the next one restores them. With
 * pathd.engine_logins, this call therefore includes sessions that are still logging in, and fails
 * while no daemon runs.
 */
int adm_sessions_read_for_logout(const struct adm *adm, struct adm_sessions *out,
				 struct fault *fault);
void adm_sessions_free(struct adm_sessions *sessions); /* also usable with cleanup() */

/**
 * adm_sessions_select - list the sessions that match the options -T, -p, -I and -r.
 * @sessions: must be empty
 *
 * If -I was given several times, only the first one applies.
 *
 * Returns ADM_DONE even if none matches. Otherwise prints an error and returns ADM_INVALID,
 * ADM_FAILED, ADM_NO_SUCH_SESSION (for -r), or the status for a failure to read the sessions.
 */
enum adm_status adm_sessions_select(struct adm *adm, struct adm_sessions *sessions);

/** adm_sessions_find - return the first session that matches, or NULL. */
const struct adm_session_item *adm_sessions_find(const struct adm_sessions *sessions,
						 const char *target,
						 const struct adm_portal *portal,
						 const struct adm_binding *binding);

/** adm_sessions_print - print one line per session. The _tree variant prints @level 1 to 3. */
void adm_sessions_print(const struct adm *adm, const struct adm_sessions *sessions);
enum adm_status adm_sessions_print_tree(const struct adm *adm, const struct adm_sessions *sessions,
					int level);

/** adm_session_stop_retry - remove one of ->retries, without any output. */
void adm_session_stop_retry(const struct adm_session_item *item);

/** Also stops the retries that are selected, or whose target has no session afterwards. */
enum adm_status adm_sessions_log_out(const struct adm *adm, const struct adm_sessions *sessions);
enum adm_status adm_sessions_rescan(const struct adm *adm, const struct adm_sessions *sessions);
enum adm_status adm_sessions_print_stats(const struct adm *adm,
					 const struct adm_sessions *sessions);
