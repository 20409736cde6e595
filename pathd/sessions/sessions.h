/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Internal interface for sessions, stored logins, and the write drain (see write-drain.h) after a
 * session fails. Declarations are grouped by source file. Everything runs in the main event loop
 * thread.
 */
#pragma once

#include "discovery/discovery.h"
#include "objects.h"
#include "pathd/dsm-drain.h"
#include "reservations/reservations.h"

struct ipsec_portal;

/* session-queries.c */
/**
 * Returns the portal group tag from the last login or else from discovery, or STORE_GROUP_UNKNOWN.
 */
uint32_t session_portal_group(const struct session *session);
/** Returns NULL if @nexus is not an iSCSI session. */
struct session *nexus_session(struct nexus *nexus);
/** Returns the iSCSI session with this ID, or NULL. */
struct session *session_by_id(struct manager *manager, uint32_t session_id);
/** Returns true if a session of @target has a connection, even one that is logging out. */
bool target_has_session_up(const struct target *target);
/** Returns the session of @target that has this slot, or NULL. */
struct session *session_at_slot(const struct target *target, uint16_t slot);
/** Fills @out with the age and the delays of the session's current outage. */
void session_backoff_state(const struct session *session, struct backoff_state *out);
/**
 * Returns true if the data plane keeps the session between connections. Logins then go through the
 * data plane.
 */
bool session_kept_by_plane(const struct session *session);
/** Returns whether @interface ("": any) reaches the session's numeric portal without a gateway. */
bool session_is_on_link(const struct session *session, const char *interface);
/**
 * Returns true if the session's writes can be executed after this daemon has exited. Such a session
 * needs an open-nexus record in the state database before it logs in.
 */
bool session_needs_crash_recovery(const struct session *session);
/** Returns the initiator name that the target last accepted. */
const char *previous_name_or_current(const struct session *session);

/* session-state.c */
/**
 * Enters @state, and asserts that README.md allows the transition.
 * @why: text of the event that reports a change; NULL: no event
 */
void session_set_state(struct session *session, enum manager_session_state state, const char *why);

/* session-config.c */
/**
 * Updates nexus.auth, which maps check. Call it after a login, an adoption or a change of
 * credentials.
 */
void session_note_auth(struct session *session);
/** Returns the configured timers, overridden by the session's login options. */
struct plane_session_timers session_timers(const struct session *session);
/** Applies the current timers and scan mode of the session, which may have changed. */
void session_apply_timers(struct session *session);
/**
 * Fills @out for attaching the session to the data plane, with a new nexus number.
 * @names: storage that @out points to
 */
void session_fill_config(struct session *session, struct plane_session_names *names,
			 struct plane_session_config *out);
/**
 * Fills @plan for the session's next login. Returns 0, or a negative errno in @fault. The plan may
 * contain secrets in both cases, so the caller wipes it with login_plan_wipe().
 */
int session_plan(struct session *session, struct login_plan *plan, struct fault *fault);

/* session-options.c */
/**
 * Computes the options of a new session from the stored options @from, with current inherited
 * values.
 */
void options_for_session(const struct target *target, const struct iscsi_address *address,
			 const struct store_options *from, struct store_options *to);
/**
 * Applies @requested to an existing session. The caller updates the persistent record.
 * @dropped: mask of the options that return to their inherited or default values
 */
void session_change_options(struct session *session, const struct store_options *requested,
			    uint32_t dropped);
/** Like session_change_options(), but replaces all options. */
void session_replace_options(struct session *session, const struct store_options *options);
/**
 * Updates the inherited options of all sessions after the options of a portal or target have
 * changed.
 */
void sessions_inherit(struct manager *manager);

/* session.c */
void sessions_init(struct manager_sessions *sessions);
struct session_request {
	struct target *target;
	const struct iscsi_address *address;
	const struct store_options *options;
	const char *initiator_name;
	const char *from; /* outgoing interface; NULL or "": any */
	uint16_t slot;
	uint64_t login_id;
	bool expected;                 /* see nexus.expected */
	bool all_portals;              /* see store_login.all_portals */
	const struct iscsi_isid *isid; /* ISID of an existing session; NULL: choose by slot */
};
/**
 * Creates a session that is not logged in, and starts to store a new ISID. The manager owns *@out.
 * Returns 0, or a negative errno in @fault if no session ID or ISID is available. A failure also
 * frees a target that has no other user.
 */
int session_new(struct manager *manager, const struct session_request *request,
		struct session **out, struct fault *fault);
/** Sets the outgoing interface ("": any), effective from the next login. */
void session_set_interface(struct session *session, const char *from);
/** Called when all LUNs of the session have been scanned. Completes the waiting login commands. */
void session_on_settled(struct session *session);

/* session-isid.c */
/**
 * Sets the session's ISID, and starts to store it if it is new. Returns 0, or a negative errno if
 * no ISID can be allocated.
 * @kept: ISID of an adopted session, used unless it conflicts with the stored ones; or NULL
 */
int session_choose_isid(struct session *session, const struct iscsi_isid *kept,
			struct fault *fault);
/** Stores the session ID if it is not the slot's usual one, so that it survives a restart. */
void session_store_id(const struct session *session);
/**
 * Changes the initiator name, which makes the session a different I_T nexus. The session must be
 * logged out and have no outstanding commands.
 */
int session_rename(struct session *session, const char *name, struct fault *fault);
/**
 * Writes the ISID and, if needed, the open-nexus record, unless a write is already pending. A
 * connecting session then continues its login, or retries later if the write failed.
 */
void session_store_isid(struct session *session);

/* session-login.c */
/** Logs those of @deviations (enum iscsi_deviation) that are new for this session. */
void session_report_deviations(struct session *session, uint32_t deviations);
/** Handles a login that failed or could not be started. May free the session. */
void session_on_failure(struct session *session, const struct fault *fault,
			enum iscsi_login_retry retry);
/** Sets the outgoing interface of a session from its binding, or from the route to @peer. */
void session_find_interface(struct session *session, const union resolve_address *peer);
/** Logs in as soon as the ISID is stored and login throttling allows it. */
void session_connect(struct session *session, bool urgent);
/** Starts the login of the session that contains @request, once throttling allows it. */
void session_on_admitted(struct admission_request *request);

/* session-retry.c */
/** Varies a delay by +-30 %, so that sessions that failed together do not reconnect together. */
uint32_t session_jitter_ms(uint32_t pause_ms);
/** Schedules the next login after a backoff delay. @retry classifies the last failure. */
void session_schedule_retry(struct session *session, enum iscsi_login_retry retry);
/** Runs the timer of the session @owner. May free the session. */
int session_on_timer(sd_event_source *source, uint64_t usec, void *owner);
/**
 * Resumes the reconnect or the removal after a drain attempt on a temporary connection. May free
 * the session.
 */
void session_on_drain_attempt(struct session *session);

/* session-loss.c */
/** Restores the connection losses that the previous daemon has counted for @session. */
void session_restore_losses(struct session *session);
/**
 * Handles the end of the connection @nexus: takes the paths down, starts the write drain, and
 * reconnects or frees the session. Ignores any connection but the current one. @fault may be NULL.
 */
void session_on_down(struct session *session, uint32_t nexus, enum plane_down reason,
		     const struct fault *fault);
/** Fails the paths of a connection that the data plane keeps, or restores them if @fault is NULL. */
void session_on_unreachable(struct session *session, const struct fault *fault);
/** Handles an Async Message of the current connection. RFC 7143, 11.9.1. */
void session_on_async(struct session *session, const struct plane_async *async);

/* session-stop.c */
/**
 * Frees the session and its paths, and its target if that has no other user. The session must have
 * no connection, unless the daemon is exiting.
 */
void session_free(struct session *session);
/** Reports the result to the commands that wait for the session's login, and releases them. */
void session_reply_to_logins(struct session *session, const char *detail,
			     const struct fault *fault);
/**
 * Removes the session. A connected session logs out first. A session that is down is freed before
 * this returns, and its write drain can then only time out.
 */
void session_remove(struct session *session);
/**
 * Removes the session without abandoning its write drain. A connected session logs out first. A
 * session that is down remains while a login can still confirm its drain; otherwise it is freed
 * before this returns.
 */
void session_remove_after_drain(struct session *session);
/**
 * Returns true if the session only remains for its write drain, so that its removal can be
 * cancelled.
 */
bool session_can_cancel_removal(const struct session *session);
/** Keeps a session that only remained for its write drain, and fails its logout command. */
void session_cancel_removal(struct session *session);
/** Cancels the session's running or throttled login, if any. The state does not change. */
void session_cancel_login(struct session *session);
/** Moves I/O to other paths and logs out, at the request of a command or of the target. */
void session_log_out(struct session *session, uint32_t drain_ms);

/* session-ipsec.c */
/** ipsec_applies_to - return true if @session is configured for @portal or was redirected to it. */
bool ipsec_applies_to(const struct ipsec_portal *portal, const struct session *session);
/**
 * ipsec_drop_plain - force a reconnect of the sessions that require IPsec but are logged in without
 * it.
 */
void ipsec_drop_plain(struct manager *manager);

/* login-failures.c */
/** Counts a failed login under the cause of @fault. */
void login_failure_count(struct manager *manager, const struct fault *fault);

/* drain/begin.c */
/** How a connection has failed. All zero if that is not known. */
struct write_drain_loss {
	uint32_t foreign_recovery_s; /* see struct plane_session_stats */
	uint32_t unresponsive_ms;    /* how long it had awaited a response before it timed out */
	bool portal_reachable;       /* it did not time out or lose its carrier */
};
/** Starts or extends the write drain after @nexus has failed, if it had unacknowledged writes. */
void write_drain_begin(struct session *session, uint32_t nexus, struct write_drain_loss loss);
/** Creates a drain for each open-nexus record that a previous daemon left. */
void crash_recovery_start(struct manager *manager, const struct store_image *image);

/* drain/write-drain.c */
/**
 * Called when the session has logged in again. In the same portal group, each path sends a barrier
 * after its probe. In another group, the drain can only time out.
 */
void write_drain_on_login(struct session *session);
/** Passes a failed login at the session's own portal to its drain, if it has one. */
void write_drain_on_login_failure(struct session *session, const struct login_result *result);
/**
 * Called when @path has been probed on the current nexus. Starts a barrier if its LUN needs one.
 */
void write_drain_on_path_probed(struct path *path);
/** Returns true if the session has a drain that a login with its ISID can confirm. */
bool write_drain_can_confirm(const struct session *session);
/** Returns plane_session_config.barrier_timeout_ms for the login that has just succeeded. */
uint32_t write_drain_barrier_timeout_ms(const struct session *session);
/**
 * Returns true if the session's own portal has accepted a login for the drain, and another login
 * cannot shorten the wait. session_on_drain_attempt() is called at the end of the wait.
 */
bool write_drain_needs_no_login(const struct session *session);
/** Returns true if the session is down only for its drain, and its portal was never silent. */
bool write_drain_follows_reset(const struct session *session);
/** Ends the wait of @lun, because the data plane has found that @nexus had no request to it. */
void write_drain_on_lun_idle(const struct session *session, uint32_t nexus, uint64_t lun);
/**
 * Detaches the drain from a session that is being removed. It sends no more barriers and runs until
 * it times out.
 */
void write_drain_detach_session(struct session *session);
/** Frees all drains at daemon exit. It releases no writes, and keeps the open-nexus records. */
void write_drains_free(struct manager *manager);

/* drain/tick.c */
/** Emits a warning that the data plane cannot hold the unacknowledged writes any longer. */
void write_drain_on_hold_failed(const struct session *session, const struct fault *fault);

/* drain/outage.c */
/**
 * Takes one map from the list of touched maps, and does all work that was deferred for it: starts
 * its transfer tests, updates the hold reasons that the drains own, and calls map_reconcile(), which
 * may free it. No other function may empty that list. Returns false if no map was touched.
 */
bool sessions_reconcile_next_map(struct manager *manager);
/** Blocks the maps that may have queued writes of a session that was down when it was adopted. */
void drain_on_adoption(struct session *session);

/* drain/note.c */
/** Notes the progress of the drain for the next daemon. Ignores a connected session. */
void write_drain_save(const struct session *session);
/** Deletes the session's note, so that the next daemon does not continue from it. */
void write_drain_delete_note(const struct session *session);
/** Continues the previous daemon's drain. Call it after write_drain_begin() of an adopted session. */
void write_drain_restore(struct session *session);

/* drain/crash-recovery.c */
/** Fills in the key of the session's open-nexus record. The ISID is left zero. */
void session_nexus_key(const struct session *session, struct store_isid *out);
/** Fills in the current content of the session's open-nexus record. The caller stores it. */
void session_open_nexus(struct session *session, struct store_open_nexus *out);
/**
 * Rewrites the open-nexus record if the portal group that may have the session's writes has
 * changed.
 */
void session_update_nexus_record(struct session *session);
/**
 * Deletes the open-nexus record of a session that has no outstanding writes, unless a drain still
 * needs it.
 */
void session_close_nexus(struct session *session);
/**
 * At daemon exit, halts the data plane and deletes the records of all sessions without
 * unacknowledged writes. Afterwards the data plane accepts only close().
 */
void crash_recovery_shutdown(struct manager *manager);
/**
 * Returns true if crash recovery may be keeping a map unpublished. The users of such a map are
 * unknown.
 */
bool crash_recovery_blocks_maps(const struct manager *manager);
/** Attaches a new session to the crash recovery drain of its nexus, if there is one. */
void crash_recovery_attach_session(struct session *session);
/**
 * Called when all LUNs of the session have been scanned. Completes the LUN list of its crash
 * recovery drain.
 */
void crash_recovery_on_settled(struct session *session);

/* drain/other-portal.c */
/**
 * Starts the drain through other portals of the same group, or through other interfaces.
 *
 * Returns false if no attempt was started, for example because there is nothing to drain or no
 * route. Otherwise session_on_drain_attempt() is called later. Until then the session does not log
 * in, because it is the same I_T nexus, unless a barrier takes longer than reinstate-timeout.
 */
bool write_drain_other_portal(struct session *session);
/**
 * Cancels the session's running login in favour of another portal if it takes too long, or sets the
 * session's timer to check again.
 */
void write_drain_watch_login(struct session *session);
/**
 * Runs the drain on a connection to the session's own portal that was logged in for this purpose.
 * Consumes @fd.
 */
void write_drain_own_portal(struct session *session, int fd,
			    const struct iscsi_negotiated *negotiated);

/* portal-sets.c */
/** Returns true if a login through the portal of @b reinstates a session on the portal of @a. */
bool portals_share_sessions(const struct session *a, const struct session *b);
/** Returns the ID of the first session whose portal shares its sessions with that of @session. */
uint32_t portal_set_number(const struct session *session);
/** Updates nexus.portal_set of the target's sessions. Call it when shared-portals may have changed. */
void portal_sets_apply(struct target *target);
/** Schedules the check of the session's portal after a login or an adoption. */
void portal_checks_on_login(struct session *session);
/** Cancels the checks of @target. Call it when its last session is freed. */
void portal_checks_stop(struct target *target);

/* persistent.c */
/** Returns the stored login with this @slot, or NULL. */
struct login_record *login_record_at(const struct target *target, uint16_t slot);
/** Adds a record that is already stored, replacing one with the same ID. */
void login_record_add(struct manager *manager, const struct login_record *from);
/** Frees @record. The state database keeps the login. */
void login_record_free(struct login_record *record);
/** Frees @record and deletes it from the state database. Its session must already be removed. */
void login_record_delete(struct manager *manager, struct login_record *record);
/**
 * Records that a host responded at the session's portal. From now on, even after a restart, the
 * session is reported as missing while it is down.
 */
void login_mark_reachable(struct session *session);
/** Returns true for a stored login whose portal has never responded, until it is acknowledged. */
bool login_needs_acknowledgement(const struct session *session);
/** Copies the stored acknowledgement to the nexus, or deletes it once the session has logged in. */
void login_update_acknowledgement(struct session *session);
/** Returns true if a session to the discovery address has replaced the addresses of @target. */
bool logins_use_fallback(const struct target *target);
/**
 * Stores a non-persistent login until the host reboots, so that a restarted daemon logs in again.
 * Called after a login or a change of options.
 */
void login_keep_for_boot(struct session *session);
/** Deletes the session's boot-scoped record, if it has one, so that no later daemon restores it. */
void login_drop_for_boot(struct session *session);
/** Sets whether the next daemon skips the persistent login of @session, until the host reboots. */
void login_set_logged_out(const struct session *session, bool logged_out);
/** Returns true if the login was logged out since the host booted, so that no start restores it. */
bool login_is_logged_out(const struct login_record *record);
/** Returns whether the session has logged in since the host booted, under any daemon. */
bool login_has_succeeded(const struct session *session);
/** Notes in the run state that the session has logged in. Only the engine needs this. */
void login_note_connected(const struct session *session);
/**
 * Gives a new session the boot-scoped record and previous credentials that an earlier daemon stored
 * for its slot.
 */
void login_claim_records(struct session *session);
/** Returns the previous credentials of an ending session to its persistent login, if it has one. */
void login_release_records(struct session *session);
/** Deletes the persistent logins of @target that a command has just created. The sessions remain. */
void logins_drop_new(struct target *target);
/**
 * Writes a login record with the same lifetime (persistent or boot-scoped) as the session's own.
 * @is_previous: this is an additional record that holds previous credentials
 */
void login_put_record(const struct session *session, uint64_t id,
		      const struct store_options *options, bool is_previous);
/** Deletes the login record @id from the state database, but not from memory. */
void login_remove_record(struct manager *manager, uint64_t id);
/** Rewrites the session's record, if it has one, from the session's current state. */
void login_store(const struct session *session);

/* login-restore.c */
/**
 * Loads all records. Do this before creating sessions, because records reserve slots and keep
 * targets alive.
 */
void logins_load(struct manager *manager, const struct store_image *image);
/** Creates and connects a session for each stored login that has no adopted session. */
void logins_start(struct manager *manager, const struct store_image *image);

/* previous-credentials.c */
/** Clears the warning about previous settings if the session no longer keeps any. */
void previous_settings_clear_warning(struct session *session);
/** Saves the credentials in @options as a fallback, after the session was given new ones. */
void previous_credentials_save(struct session *session, const struct store_options *options);
/**
 * Rewrites the record of the previous credentials, for example after the login's persistence has
 * changed.
 */
void previous_credentials_store(struct session *session);
/** Like previous_credentials_save(), for a stored login that has no session. */
void previous_credentials_save_in_record(struct login_record *record,
					 const struct store_options *options);
/** Drops the credentials, if any. Their record is deleted unless the daemon is exiting. */
void previous_credentials_free(struct manager *manager, struct previous_credentials *previous);
/** Called before the default target secret for mutual CHAP changes to @next (length 0: none). */
void previous_secret_on_change(struct manager *manager, const struct secret_sealed *next);
/**
 * For a new session, saves the old default target secret if its file changed while the daemon was
 * not running.
 */
void previous_secret_restore(struct session *session);
/**
 * After a failed login, selects the next mix of new and previous settings. Returns true to retry
 * immediately.
 */
bool previous_credentials_try_next(struct session *session, enum iscsi_login_retry retry,
				   const struct fault *fault);
/**
 * Called after a successful login. Discards the previous credentials if the new ones were accepted.
 */
void previous_credentials_on_login(struct session *session);
/** Returns the authentication method of the current or next login. */
enum store_auth previous_credentials_auth(const struct session *session);
/**
 * Copies the options for the current or next login to @options, with the previous credentials if
 * selected.
 */
void previous_credentials_apply(const struct session *session, struct store_options *options);

/* previous-name.c */
/**
 * Before a login, switches the session to the initiator name to try, because the node may have been
 * renamed.
 */
int previous_name_select(struct session *session, struct fault *fault);
/**
 * Called when all LUNs of the session have been scanned. Returns false if the session logs out to
 * retry with the previous initiator name, because the new one sees no LUNs. Many arrays accept any
 * login but present LUNs only to the names in an access list.
 */
bool previous_name_on_settled(struct session *session);
