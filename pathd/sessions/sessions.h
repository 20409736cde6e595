/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Portals, targets, logins, and what becomes of writes when a session is lost. What their files call of
 * each other, and what the manager calls of them, file by file. All of it belongs to the loop thread.
 */
#pragma once

#include "maps/maps.h"
#include "objects.h"

/* isns-server.c: of portals that have ->isns */
/** NULL: out of memory. */
struct isns_server *isns_server_new(void);
/** NULL is allowed. */
void isns_server_free(struct isns_server *server);
/** Ends with portal_answer_begin() or portal_fail(), unless the portal is OK and tells the same again. */
void isns_server_ask(struct portal *portal);
bool isns_server_is_asked(const struct isns_server *server);
void isns_server_cancel(struct isns_server *server);
/** What it told is taken over. */
void isns_server_plan_visit(struct portal *portal);
/** End this node's registration; the portal may be freed at once. */
void isns_server_leave(struct portal *portal);
/** The node may have another name. */
void isns_servers_on_name(struct manager *manager);

/* logout.c */
void logouts_free(struct manager *manager);
/** The plane has ended a map that a logout may wait for; or it would not, as @refusal says. */
void logout_on_map(struct map *map, const struct fault *refusal);

/* node.c */
/** Read the secrets that pathd.conf names again, in the pool. */
void node_reload_secrets(struct manager *manager);
int node_load(struct manager *manager, const struct store_image *image, struct fault *fault);
void node_free(struct manager *manager);
/** That targets must prove where a login has none of its own; length 0: none. */
const struct secret_sealed *node_target_secret(const struct manager *manager);
/** One copy of a name, as long as the manager lives: reservations know nexuses by it. NULL: -ENOMEM. */
const char *node_keep_name(struct manager *manager, const char *name);
/** Keep new settings of the node, then let them count. @node: manager->node.planned, changed */
int node_store(struct manager *manager, const struct store_node *node,
	       const struct manager_reply *reply, struct fault *fault);
/** The same for a command that sets name, ids or secret: it hears when they are so already. */
int node_set(struct manager *manager, const struct store_node *node, const struct manager_reply *reply,
	     struct fault *fault);

/* options.c */
int options_from_login(struct manager *manager, const struct manager_login_options *from,
		       struct store_options *to, struct fault *fault);
/** What @over says, else what @under says; credentials as one unit. @from: gets bits of the latter */
void options_merge(struct store_options *over, const struct store_options *under, uint32_t *from);
/** As it counts for a login: what it says, else the configuration. */
uint32_t options_value(const struct manager *manager, const struct store_options *options,
		       enum login_option_number number);
/** What @said says counts from now on, "no authentication" too; the rest stays. */
void options_change(struct store_options *options, const struct store_options *said);
/** Values that the login itself has been given, and @said does not give: a bit for each. */
uint32_t options_unsaid(const struct store_options *options, const struct store_options *said);
/** These are as portal, target and configuration have them, from now on. */
void options_drop(struct store_options *options, uint32_t numbers, const struct target *target,
		  const struct iscsi_address *address);
/** Parts of credentials that a command leaves as they are. */
struct credentials_unsaid {
	bool user;
	bool target_user;
	bool proof; /* whether the target proves itself, and with which secret */
};
struct credentials_unsaid options_credentials_unsaid(const struct manager_login_options *from);
/** @said gets these parts from @had. */
void options_amend(struct store_credentials *said, struct credentials_unsaid unsaid,
		   const struct store_credentials *had);
/** Of a portal or static target that is added again: @said, which was made of @from, gets the rest of @had. */
void options_keep_unsaid(struct store_options *said, const struct manager_login_options *from,
			 const struct store_options *had);
bool options_same(const struct manager *manager, const struct store_options *a, const struct store_options *b);
/** Would that change nothing? */
bool options_have(const struct manager *manager, const struct store_options *options,
		  const struct store_options *said);
/** Which initiator a login with @options is to be: that of its own, or the node. */
const char *options_initiator(const struct manager *manager, const struct store_options *options);
/** Fill everything of @plan but name, address and ISID. -EACCES: CHAP is needed, none is there. */
int options_plan(struct manager *manager, const struct store_options *options,
		 const struct target *target, unsigned int auth_attempt, struct login_plan *plan,
		 struct fault *fault);
/** How a login authenticates, as the interface writes it. */
const char *options_auth_name(const struct store_options *options);
/** By which name CHAP knows us: @initiator where none is said; "": without CHAP */
const char *options_user(const struct store_options *options, const char *initiator);

/* session-options.c */
/** What a stored login means to a session that is made now. */
void options_for_session(const struct target *target, const struct iscsi_address *address,
			 const struct store_options *from, struct store_options *to);
/** While it is there. @dropped: as of options_drop(). Its record is the caller's. Returns 0 or -ENOMEM. */
int session_change_options(struct session *session, const struct store_options *said, uint32_t dropped);
/** Portals or targets say other options than before. */
void sessions_inherit(struct manager *manager);

/* shared-options.c: most objects have the same options as their neighbours */
/** The one copy of equal options, held until options_unshare(); NULL: -ENOMEM. */
const struct store_options *options_share(struct manager *manager,
					  const struct store_options *options);
/** NULL is allowed. */
void options_unshare(const struct store_options *options);

/* portal.c */
/** Of a discovery session; @number: of its portal. */
struct iscsi_isid portal_isid(const struct manager *manager, uint32_t number);
int portals_load(struct manager *manager, const struct store_image *image, struct fault *fault);
/** NULL: out of memory. */
struct portal *portal_new(struct manager *manager, const struct store_portal *stored, bool isns);
/** -EEXIST: it is of the other kind. NULL is allowed. */
int portal_check_kind(const struct portal *portal, bool isns, struct fault *fault);
void portal_discover(struct portal *portal, struct command *command);
/** Whether it is being asked or not. */
void portal_ask_anew(struct portal *portal, struct command *command);
/** Unless it is being asked then. */
void portal_ask_within(struct portal *portal, uint32_t delay_ms);
/** It was asked in vain, and will be again. */
void portal_fail(struct portal *portal, const struct fault *fault);
/** Of either kind: no address has both. */
struct portal *portal_find(struct manager *manager, const struct iscsi_address *address);
/** Whoever said that there should be it. As manager_portal_remove(). */
int portal_remove(const struct portal *portal, const struct manager_reply *reply, struct fault *fault);
void portal_free(struct portal *portal);
/** All that it told is taken over. */
void portal_on_taken(struct portal *portal, const struct iscsi_discovery_summary *summary);

/** What a login that asks for targets depends on. */
struct portal_question {
	const struct iscsi_address *address;
	const struct store_options *options;
	uint32_t number;           /* tells discoveries apart that run together */
	unsigned int auth_attempt; /* after so many others, with other CHAP algorithms */
};
/** 0 or a negative errno; @plan is wiped by the caller in both cases. */
int portal_plan(struct manager *manager, const struct portal_question *question,
		struct login_plan *plan, struct fault *fault);
/** Is there an offer of them after this attempt? */
bool portal_algorithms_left(const struct manager *manager, unsigned int attempt);

/* ping.c */
void pings_free(struct manager *manager);

/* question.c */
void questions_free(struct manager *manager);

/* portal-answer.c */
/** Begin to take over what @portal told. Takes @found in every case. 0 or -ENOMEM. */
int portal_answer_begin(struct portal *portal, struct iscsi_discovery *found);
/** A piece of what portals told. False: nothing is left. */
bool portal_answers_take(struct manager *manager);
/** @command comes late, and hears what others have heard of it. */
void portal_answer_tell_again(const struct portal *portal, struct command *command);
/** Not any more; what was taken already stays. */
void portal_answer_end(struct portal *portal);

/* target.c */
#define INSTANCE_PORTALS_MAX 64 /* our limit: of one target, from one mechanism */

struct target *target_find(struct manager *manager, const char *name);
struct target *target_get(struct manager *manager, const char *name);
/** Its name as it must hear it. */
const char *target_spelling(const struct target *target);
/** Does this instance know better how the target spells its name than what has told it before? */
bool target_instance_spells(const struct target_instance *instance, const char *spelling);
/** It spells its name so; kept. */
void target_spell(struct target *target, const char *spelling);
/** After all that makes targets. */
void targets_load_spellings(struct manager *manager, const struct store_image *image);
/** Does an instance say that there is such a target? A hidden one does not. */
bool target_is_reported(const struct target *target);
/** Nothing is there of it but a hidden instance, or what is remembered of its CHAP. */
bool target_is_hidden(const struct target *target);
/** Free it if no instance, no session and no stored login is left. */
void target_tidy(struct target *target);
void target_free(struct target *target);
struct target_instance *target_instance_get(struct target *target, struct portal *portal);
int target_instance_add_address(struct target_instance *instance,
				const struct iscsi_address *told);
void target_instance_free(struct target_instance *instance);
int targets_load(struct manager *manager, const struct store_image *image, struct fault *fault);
/** Options of a login to @address with nothing said by the caller: sources B and C. */
void target_options(const struct target *target, const struct iscsi_address *address,
		    struct store_options *options);
/** The address as discovery knows it (with its tag), or NULL. */
const struct iscsi_address *target_address(const struct target *target,
					   const struct iscsi_address *address);

/* session.c */
struct session_request {
	struct target *target;
	const struct iscsi_address *address;
	const struct store_options *options;
	const char *initiator_name;
	const char *from; /* the interface to leave by; NULL or "": any */
	uint16_t slot;
	uint64_t login_id;
	bool awaited; /* as of the session */
	const struct iscsi_isid *isid; /* it has one already; NULL: by its slot */
};
int session_new(struct manager *manager, const struct session_request *request,
		struct session **out, struct fault *fault);
void session_free(struct session *session);
/** From its next login on. @from: "": any. 0 or -ENOMEM */
int session_leave_by(struct session *session, const char *from);
/** It is not logged in, and nothing that it sent is on its way: from now on it is another nexus. */
int session_rename(struct session *session, const char *name, struct fault *fault);
/** It has logged in, or was taken over, or will log in otherwise: maps look at how. */
void session_note_auth(struct session *session);
/** Unless that is under way: it is written, then the session connects or waits to try again. */
int session_store_isid(struct session *session, struct fault *fault);
/** NULL: no iSCSI session. */
struct session *nexus_session(struct nexus *nexus);
struct session *session_by_id(struct manager *manager, uint32_t session_id);
/** To the commands that waited for its login. */
void session_answer(struct session *session, const char *detail, const struct fault *fault);
/** Nothing of it is wanted any more: ends at once or after its logout. */
void session_end(struct session *session);
/** The same, but first it finds out whether the writes that it lost are over. */
void session_retire(struct session *session);
/** It only finds that out, and could be wanted again. */
bool session_can_return(const struct session *session);
void session_return(struct session *session);
/** All its units are known: whoever logged in hears it. */
void session_on_settled(struct session *session);

/* login-wants.c */
/** Has a session this slot, or one that is made as soon as its record is on disk? */
bool session_has_slot(struct manager *manager, const struct target *target, uint16_t slot);
/** The slot of a stored login that leaves by @from (NULL: any) if there is one; else the lowest that nobody has. */
uint16_t session_free_slot(struct manager *manager, const struct target *target,
			   const struct iscsi_address *address, const char *from);

/* session-retry.c */
/** Wait, then log in again; @retry: what the last attempt's end means. */
void session_wait(struct session *session, enum iscsi_login_retry retry);
void session_on_down(struct session *session, uint32_t nexus, enum plane_down reason,
		     const struct fault *fault);
void session_on_async(struct session *session, const struct plane_async *async);
int session_on_timer(sd_event_source *source, uint64_t usec, void *owner);
void session_pace(const struct session *session, struct pace *out);

/* login-failures.c */
void login_failure_count(struct manager *manager, const struct fault *fault);

/* session-login.c */
/** The login failed without having begun, or as @fault says. May free the session. */
void session_on_failure(struct session *session, const struct fault *fault,
			enum iscsi_login_retry retry);
/** Log in as soon as the ISID is stored and the admission lets us. */
void session_connect(struct session *session, bool urgent);
void session_cancel_login(struct session *session);
void session_on_admitted(struct admission_request *request);
/** Nothing is left to ask through other portals: it may log in again, or end. May free the session. */
void session_on_proof(struct session *session);
/** Out of the way of a logout that was asked for, or that the target asked for. */
void session_log_out(struct session *session, uint32_t drain_ms);
struct plane_session_timers session_timers(const struct session *session);
/** They have changed, or may have. */
void session_retime(struct session *session);
/** For an attachment: with a new nexus number. @names: what @out points at. */
void session_fill_config(struct session *session, struct plane_session_names *names,
			 struct plane_session_config *out);
/** Does the plane keep the session between its connections? Then logins go through it. */
bool session_kept_by_plane(const struct session *session);
int session_plan(struct session *session, struct login_plan *plan, struct fault *fault);

/* silence.c: targets that answer nothing while their disk is slow */
/** The session was lost by silence. */
void silence_on_loss(struct session *session);
/** Writes of the map that it lost are over, and sent again. @map: NULL is allowed */
void silence_on_proof(const struct session *session, struct map *map);
/** How long this session may be silent. @timers: as configured */
uint32_t silence_ms(const struct session *session, const struct plane_session_timers *timers);

/* proof.c */
/** The session lost this nexus: writes that were lost with it are held until all is proven. */
void proof_begin(struct session *session, uint32_t nexus);
/** The session is in again. In the same portal group its paths tell, once they were probed; else only time does. */
void proof_on_login(struct session *session);
/** @slow: as in struct login_result. */
void proof_on_login_failure(struct session *session, bool slow);
/** The path was probed on the present nexus. */
void proof_on_path(struct path *path);
/** It lost writes, and a login in its place can find out what became of them. */
bool proof_can_ask(const struct session *session);
/** The plane cannot hold them any longer. */
void proof_on_unheld(const struct session *session, const struct fault *fault);
/** The session ends, and nobody is asked any more. */
void proof_leave(struct session *session);
void proofs_free(struct manager *manager);

/* write-drain-outage.c */
/** Blocks the maps that may have queued writes of a session that was down when it was adopted. */
void drain_on_adoption(struct session *session);

/* proof-recall.c */
/** May writes of it land after this daemon's end? Then its nexus is on disk before it logs in. */
bool session_leaves_writes(const struct session *session);
/** The key of that row, without an ISID. */
void session_name_nexus(const struct session *session, struct store_isid *out);
/** That row as it is to be now; the caller stores it. */
void session_open_nexus(struct session *session, struct store_open_nexus *out);
/** Its writes may be in other portal groups than that row says. */
void session_note_group(struct session *session);
/** It ends, and has no writes on their way. */
void session_close_nexus(struct session *session);
/** The daemon ends: the same for all sessions. The plane takes nothing more but close(). */
void proofs_close_nexuses(struct manager *manager);
/** What an earlier daemon left open. */
void proofs_recall(struct manager *manager, const struct store_image *image);
/** May a map be shut for these? Then its clients are not known. */
bool proofs_hold_maps(const struct manager *manager);
/** The session is new: one of these may be its own. */
void proof_claim(struct session *session);
/** All its units are known. */
void proof_on_settled(struct session *session);
/**
 * The next map that was touched gets its table, unless it must not open yet: then it is touched when it
 * may. False: there is none.
 */
bool proofs_reconcile_next(struct manager *manager);

/* proof-elsewhere.c */
/**
 * Ask through other portals of the group. False: there is nothing to ask, or nobody. Else
 * session_on_proof() follows; until then the session does not log in, being the same nexus, unless
 * a unit takes longer than reinstate-timeout.
 */
bool proof_elsewhere(struct session *session);
/** The same on a connection that was logged in for it; @fd is taken. */
void proof_here(struct session *session, int fd, const struct iscsi_negotiated *negotiated);

/* persistent.c */
/** NULL: none. */
struct login_record *login_record_at(const struct target *target, uint16_t slot);
/** One that is on disk, in the place of the one with its id. Returns 0 or -ENOMEM. */
int login_record_add(struct manager *manager, const struct login_record *from);
void login_record_free(struct login_record *record);
/** On disk, too. Its session has ended. */
void login_record_forget(struct manager *manager, struct login_record *record);
/** A host is there: from now on the session is missed when it is away, after a restart, too. */
void login_answered(struct session *session);
/** All records first: they are what keeps slots and targets. */
int logins_load(struct manager *manager, const struct store_image *image, struct fault *fault);
/** The session is in, or has other options: the next daemon of this boot logs in again. */
void login_keep_for_boot(struct session *session);
/** Not any more. */
void login_drop_for_boot(struct session *session);
/** Records that an earlier daemon had for its session are the new one's. */
void login_claim_records(struct session *session);
/** A row that lasts as long as the session's own. @former: beside that */
void login_put_row(const struct session *session, uint64_t id, const struct store_options *options,
		   bool former);
void login_remove_row(struct manager *manager, uint64_t id);
/** Its record, if it has one, is written as the session is now. */
void login_store(const struct session *session);
/** Log in as they say, where no session was adopted for them. */
int logins_start(struct manager *manager, const struct store_image *image, struct fault *fault);

/* former.c */
/** The session has other credentials now than @options. */
void former_remember(struct session *session, const struct store_options *options);
/** Its login is kept otherwise from now on. */
void former_store(struct session *session);
void former_forget(struct session *session);
/** Targets are to prove @next from now on, where logins have nothing of their own; length 0: nothing. */
void former_on_target_secret(struct manager *manager, const struct secret_sealed *next);
/** The session is made: the same with a file that was changed while no daemon ran. */
void former_recall(struct session *session);
/** The node's name when it was let in last. */
const char *former_name(const struct session *session);
/** Before a login: the node may have another name by now. */
int former_take_name(struct session *session, struct fault *fault);
/** It was refused, or failed as @fault says: is there something else to try at once? */
bool former_try(struct session *session, enum iscsi_login_retry retry, const struct fault *fault);
/** It was let in. */
void former_on_login(struct session *session);
/**
 * All units that it is shown are known. False: it logs out, to come back by the node's name of before: many
 * arrays let everybody in, and show their units only to names on a list.
 */
bool former_on_settled(struct session *session);
/** How the login that runs or comes next authenticates; */
enum store_auth former_auth(const struct session *session);
/** and all that it is to use. */
void former_apply(const struct session *session, struct store_options *options);

/* wishes.c */
/** The daemon starts: what files say is added. What they say no more ends by a reload only. */
void wishes_start(struct manager *manager);
/** Targets are known that were not: some may be to be logged in to. */
void wishes_log_in(struct manager *manager, struct command *whole);
void wishes_free_steps(struct manager *manager);
/** May a command change @what? -EPERM: @file says it; "" is none. */
int wish_may_change(const char *file, const char *what, struct fault *fault);

/* node-corosync.c */
/** Ask corosync for the ids, at once and for ever; its answers become the stored ones. */
int corosync_watch_new(struct manager *manager, struct corosync_watch **out, struct fault *fault);
/** NULL is allowed. */
void corosync_watch_free(struct corosync_watch *watch);

/* node-ids.c */
/** Reads a small file of the kernel (set-up). */
void node_ids_load(struct manager *manager);
/** The configuration, or what is stored, has changed. */
void node_ids_read(struct manager *manager);
