/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The administrator's commands. A command has up to three phases: on the arbiter, on the other LUNs
 * concurrently, and on the arbiter again. A failure usually ends the command after its phase.
 */
#include <errno.h>

#include "pathd/reservation-key.h"

#include "internal.h"

#define REPEATS_MAX 2     /* how often a command starts again because of a concurrent change */
#define PEER_JOIN_MS 1000 /* estimate: a member registers on its LUNs this soon after the arbiter */

enum {
	ARBITER_FIRST = 1 << 0,
	ARBITER_LAST = 1 << 1,
	FENCES = 1 << 2,        /* for all LUNs: requires an arbiter, and waits for absent LUNs */
	SKIPS_MISSING = 1 << 3, /* for all LUNs: skips optional LUNs that are unreachable */
	JOINS = 1 << 4,
	NEEDS_OPEN = 1 << 5,     /* succeeds only when the LUN can be used */
	FORCE_IS_RISKY = 1 << 6, /* with force, it may remove the keys of another cluster */
};

static const unsigned int traits[] = {
	[DSM_RESERVATION_JOIN] = ARBITER_FIRST | SKIPS_MISSING | JOINS | NEEDS_OPEN |
				 FORCE_IS_RISKY,
	[DSM_RESERVATION_UNFENCE] = ARBITER_FIRST | SKIPS_MISSING | JOINS | NEEDS_OPEN |
				    FORCE_IS_RISKY,
	[DSM_RESERVATION_LEAVE] = ARBITER_LAST,
	[DSM_RESERVATION_RESERVE] = SKIPS_MISSING | FORCE_IS_RISKY,
	[DSM_RESERVATION_RELEASE] = FORCE_IS_RISKY,
	[DSM_RESERVATION_PREEMPT] = 0,
	[DSM_RESERVATION_FENCE] = ARBITER_FIRST | ARBITER_LAST | FENCES | SKIPS_MISSING,
	[DSM_RESERVATION_CLEAR] = ARBITER_LAST | FORCE_IS_RISKY,
	[DSM_RESERVATION_REKEY] = ARBITER_FIRST,
	[DSM_RESERVATION_VERIFY] = SKIPS_MISSING | NEEDS_OPEN,
	[DSM_RESERVATION_CHECK_FENCE] = ARBITER_FIRST | FENCES | SKIPS_MISSING,
};

static bool has(const struct dsm_cluster_command *command, unsigned int trait)
{
	return traits[command->request.op] & trait;
}

static bool is_op(const struct dsm_cluster_command *command, enum dsm_reservation_op op)
{
	return command->request.op == op;
}

static uint64_t bit_of(const struct dsm_cluster_command *command)
{
	return UINT64_C(1) << command->slot;
}

/* Remove the lowest bit from *@slots and return its command, or NULL if no bit is left. */
static struct dsm_cluster_command *take_slot(const struct dsm_cluster *cluster, uint64_t *slots)
{
	struct dsm_cluster_command *command;

	if (*slots == 0)
		return NULL;
	command = cluster->commands[__builtin_ctzll(*slots)];
	*slots &= *slots - 1;
	return command;
}

bool commands_are_fencing(const struct dsm_cluster *cluster, uint64_t key)
{
	const struct dsm_cluster_command *command;

	for (uint64_t slots = cluster->slots; (command = take_slot(cluster, &slots));)
		if (is_op(command, DSM_RESERVATION_FENCE) && command->request.key == key)
			return true;
	return false;
}

/* ---- one command on one LUN ---- */

static void unqueue(struct dsm_cluster_command *command, struct dsm_cluster_lun *lun)
{
	lun->queued &= ~bit_of(command);
	command->pending--;
}

static bool fails_for_unknown_key(struct dsm_cluster *cluster,
				  const struct dsm_cluster_command *command,
				  const struct dsm_cluster_lun *lun,
				  const struct dsm_reservation_view *view)
{
	return has(command, FENCES) && !command->request.force &&
	       victim_may_own_unknown_key(cluster, command, lun, view);
}

static const char hidden_key_text[] =
	"a former cluster member cannot be fenced, because the arbiter LUN may not list the keys "
	"of disconnected nodes, like LIO without explicit ACLs; if that node is powered off, run `pathctl pr fence NODE --all "
	"--force`";

static const char inherited_key_text[] =
	"cannot fence reliably: this target can give another host's registration to a node without "
	"a key; use power fencing, or accept the risk with --force or the quirk isolates-keys";

static bool finish(struct dsm_cluster_command *command, struct dsm_cluster_lun *lun,
		   enum dsm_cluster_action_kind kind, int result, const char *text,
		   struct dsm_cluster_action *action)
{
	unqueue(command, lun);
	command->failed |= result < 0;
	command->applied |= kind != DSM_CLUSTER_SKIPPED;
	*action = (struct dsm_cluster_action){
		.kind = kind, .lun = lun, .command = command, .result = result, .text = text
	};
	return true;
}

/* The arbiter is never skipped in its own phases, and neither is a LUN that was named. */
static bool may_skip(const struct dsm_cluster_command *command)
{
	return !command->lun && command->phase == DSM_CLUSTER_LUNS;
}

/* A LUN that is masked from this host looks like a deleted one, and other nodes may still use it. */
static bool may_be_shared(const struct dsm_cluster_command *command,
			  const struct dsm_cluster_lun *lun)
{
	struct dsm_reservation_view view;
	uint64_t seen = lun->seen_nodes;

	if (lun->pr) {
		dsm_reservation_view(lun->pr, &view);
		seen = view.record->seen_nodes;
	}
	if (command->request.key != 0)
		seen &= dsm_node_bit(reservation_key_node(command->request.key));
	return seen != 0;
}

static bool is_missing(const struct dsm_cluster_command *command, const struct dsm_cluster_lun *lun)
{
	return may_skip(command) && has(command, SKIPS_MISSING) && !lun->reachable &&
	       (lun->optional || (lun->absent && !may_be_shared(command, lun)));
}

/* Whether @nodes include the victim of a fence or, for a check without one, any node. */
static bool has_victim(const struct dsm_cluster_command *command, const uint16_t *nodes,
		       size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (command->request.key == 0 ||
		    nodes[i] == reservation_key_node(command->request.key))
			return true;
	return false;
}

/* Whether the command does not apply to a LUN of other hosts, or to one that this node has left. */
static bool is_exempt(const struct dsm_cluster_command *command, const struct dsm_cluster_lun *lun,
		      const struct dsm_reservation_view *view)
{
	const enum dsm_reservation_intent intent = view->record->intent;
	const bool left = intent == DSM_RESERVATION_UNREGISTERED ||
			  (intent == DSM_RESERVATION_NEW &&
			   view->state == DSM_RESERVATION_STATE_UNREGISTERED);

	if (!may_skip(command) || is_op(command, DSM_RESERVATION_VERIFY))
		return false;
	if (has(command, FENCES) &&
	    has_victim(command, view->snapshot->peers, view->snapshot->peer_count))
		return false;
	if (view->seems_retired)
		return !is_op(command, DSM_RESERVATION_LEAVE) && !has(command, FENCES);
	if (intent == DSM_RESERVATION_DUPLICATE_ID) /* a forced join replaces the other host */
		return !(has(command, JOINS) && command->request.force);
	if (intent == DSM_RESERVATION_FOREIGN || (left && view->foreign_key != 0))
		return true;
	if (has(command, FENCES))
		return view->state == DSM_RESERVATION_STATE_FOREIGN || (left && !lun->reachable);
	return left && is_op(command, DSM_RESERVATION_PREEMPT);
}

static bool uses_other_luns(const struct dsm_cluster *cluster)
{
	struct dsm_reservation_view view;
	struct dsm_cluster_lun *lun;

	list_for_each(lun, &cluster->luns, node) {
		if (!lun->pr || lun == cluster->arbiter)
			continue;
		dsm_reservation_view(lun->pr, &view);
		if (view.record->intent == DSM_RESERVATION_REGISTERED)
			return true;
	}
	return false;
}

/* Whether another tool may have fenced this node on a LUN that a fence must cover. */
static bool is_preempted_elsewhere(const struct dsm_cluster *cluster)
{
	struct dsm_reservation_view view;
	struct dsm_cluster_lun *lun;

	list_for_each(lun, &cluster->luns, node) {
		if (!lun->pr || lun == cluster->arbiter || !lun->reachable)
			continue;
		dsm_reservation_view(lun->pr, &view);
		if (view.record->intent == DSM_RESERVATION_FENCED &&
		    view.record->use == DSM_USE_PREEMPTED)
			return true;
	}
	return false;
}

static bool has_lost_key(const struct dsm_reservation_view *view)
{
	return view->record->intent == DSM_RESERVATION_FENCED ||
	       view->record->intent == DSM_RESERVATION_LOST;
}

/* Return 0, or an error with a *@text if the command must not start on @lun. */
static int check_start(const struct dsm_cluster *cluster, const struct dsm_cluster_command *command,
		       const struct dsm_cluster_lun *lun, const struct dsm_reservation_view *view,
		       const char **text)
{
	const bool force = command->request.force;

	if (force && !command->lun && has(command, FORCE_IS_RISKY) &&
	    (view->foreign_key != 0 || !view->keys_known)) {
		*text = "the LUN has or may have keys from outside this cluster; to force the "
			"request, specify this map by name instead of --all";
		return -EBUSY;
	}
	if (is_op(command, DSM_RESERVATION_PREEMPT) && !force && command->lun &&
	    lun != cluster->arbiter && roster_is_member(cluster, command->request.key)) {
		*text = "the key belongs to a cluster member, which would register it again; use "
			"`pathctl pr fence`";
		return -EBUSY;
	}
	if (lun != cluster->arbiter)
		return 0;
	if (is_op(command, DSM_RESERVATION_JOIN) && has_lost_key(view)) {
		*text = "this node is no longer a cluster member, because its key on the arbiter "
			"LUN is gone; run `pathctl pr unfence --all`";
		return view->record->intent == DSM_RESERVATION_FENCED ? -EKEYREVOKED : -ENOKEY;
	}
	/* The fence would fail on that LUN, and leave both nodes without access. */
	if (has(command, FENCES) && command->phase == DSM_CLUSTER_ARBITER_FIRST &&
	    is_preempted_elsewhere(cluster)) {
		*text = "this node is fenced on another LUN; see `pathctl pr status`";
		return -EKEYREVOKED;
	}
	if (is_op(command, DSM_RESERVATION_LEAVE) && !force && uses_other_luns(cluster)) {
		*text = "this is the arbiter LUN, which defines the cluster's members: other nodes "
			"would remove this node's keys from all LUNs; run `pathctl pr leave "
			"--all`";
		return -EBUSY;
	}
	return 0;
}

static bool start(const struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		  struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	struct dsm_reservation_request *request = &lun->request;
	const bool on_arbiter = lun == cluster->arbiter;

	lun->busy = true;
	lun->command = command;
	*request = command->request;
	request->nodes = &command->nodes;
	request->revives = command->lun == lun && is_op(command, DSM_RESERVATION_JOIN);
	if (command->lun && command->lun != lun && has(command, JOINS))
		request->force = false; /* it applies only to the named LUN */
	if (cluster->has_arbiter && has(command, FENCES)) {
		request->may_register = !on_arbiter;
		request->only_if_listed = command->phase == DSM_CLUSTER_ARBITER_LAST;
		/* A hidden key on another LUN is harmless: its node checks the arbiter first. */
		request->never_hidden = !on_arbiter || !roster_may_miss(cluster, request->key);
	}
	return cluster_feed(action, lun, DSM_RESERVATION_REQUEST);
}

/* The node to fence keeps its key on the LUN, so the LUN must not be used without a new check. */
static bool skip_missing(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			 struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view = { 0 };

	if (lun->pr)
		dsm_reservation_view(lun->pr, &view);
	if (lun->busy && lun->command == command)
		return cluster_has_reached(cluster,
					   MAX_OF(view.last_response_ms, command->phase_ms) +
						   DSM_CLUSTER_MISSING_MS) &&
		       cluster_feed(action, lun, DSM_RESERVATION_ABORT);
	if (view.may_open && is_op(command, DSM_RESERVATION_FENCE))
		return cluster_feed(action, lun, DSM_RESERVATION_CLOSE);
	return finish(command, lun, DSM_CLUSTER_MISSING, 0,
		      lun->optional ? "skipped: the LUN is unreachable, and is listed in "
				      "optional-for-fencing"
				    : "skipped: the target no longer presents the LUN",
		      action);
}

static bool has_waited(struct dsm_cluster *cluster, const struct dsm_cluster_command *command)
{
	return cluster_has_reached(cluster, command->phase_ms + DSM_CLUSTER_WAIT_MS);
}

static bool refuse_missing(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			   struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	return has_waited(cluster, command) &&
	       finish(command, lun, DSM_CLUSTER_REFUSED, -ENODATA,
		      "the LUN is missing; if it was deleted, run `pathctl pr retire MAP --force`",
		      action);
}

static bool has_read_expired(struct dsm_cluster *cluster, const struct dsm_cluster_command *command)
{
	return cluster_has_reached(cluster, command->phase_ms + DSM_CLUSTER_READ_MS);
}

static bool read_plain_lun(const struct dsm_cluster *cluster,
			   const struct dsm_cluster_command *command, struct dsm_cluster_lun *lun,
			   struct dsm_cluster_action *action)
{
	if (lun->reread_ms >= command->phase_ms)
		return false;
	lun->reread_ms = cluster->now_ms;
	*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_READ_KEYS, .lun = lun };
	return true;
}

static const char unreadable_text[] =
	"cannot read the keys of the LUN, which had keys of this cluster; restore its paths or, if it was deleted, run `pathctl pr retire MAP --force`";

static const char no_map_text[] =
	"another node has a key on this disk, which has no map; add a second path, claim the LUN (see howto/cluster.md), or stop presenting it to this node";

/* This node may not have noticed yet that another node has made the LUN a cluster disk. */
static bool fence_plain_lun(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			    struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	const struct dsm_plain_lun *plain = &lun->plain;
	const bool fresh = plain->read_ms >= command->phase_ms;
	const bool found = fresh && has_victim(command, plain->nodes.nodes, plain->nodes.count);

	if (read_plain_lun(cluster, command, lun, action))
		return true;
	if (!fresh && !has_read_expired(cluster, command))
		return false;
	if (!fresh && plain->nodes.count > 0 && !lun->optional)
		return finish(command, lun, DSM_CLUSTER_REFUSED, -ENODATA,
			      plain->mode == DSM_PLAIN_NO_MAP ? no_map_text : unreadable_text,
			      action);
	if (found && plain->mode == DSM_PLAIN_NO_MAP)
		return finish(command, lun, DSM_CLUSTER_REFUSED, -ENODATA, no_map_text, action);
	if (found && (plain->mode == DSM_PLAIN_MAY_NOT_JOIN || lun->repeated & bit_of(command)))
		return finish(
			command, lun, DSM_CLUSTER_REFUSED, -ENODATA,
			"another node has a key on the LUN, but this node cannot register there to remove it; see `pathctl pr status MAP`",
			action);
	if (found && is_op(command, DSM_RESERVATION_FENCE)) {
		lun->repeated |= bit_of(command);
		*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_DECLARE, .lun = lun };
		return true;
	}
	unqueue(command, lun);
	return false;
}

/* Try to read the keys again before a fence skips a LUN, or a join one that seems retired. */
static bool skip_exempt(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			struct dsm_cluster_lun *lun, const struct dsm_reservation_view *view,
			struct dsm_cluster_action *action)
{
	const bool awaits_peer = has(command, JOINS) && view->seems_retired;
	const uint64_t read_ms = command->phase_ms + (awaits_peer ? PEER_JOIN_MS : 0);

	if ((has(command, FENCES) || awaits_peer) && lun->reachable) {
		if (!cluster_has_reached(cluster, read_ms))
			return false;
		if (cluster_reread(cluster, lun, read_ms, action))
			return true;
		if (view->snapshot->read < lun->fresh_read && !has_read_expired(cluster, command))
			return false;
	}
	if (fails_for_unknown_key(cluster, command, lun, view))
		return finish(command, lun, DSM_CLUSTER_REFUSED, -ENODATA, cluster->text, action);
	return finish(command, lun, DSM_CLUSTER_SKIPPED, 0, view->reason, action);
}

/* A user that is about to exit gets some time for that. A node without a key cannot see a fence. */
static bool leave(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		  struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	if (lun->user_ms != cluster->now_ms) {
		lun->user_ms = cluster->now_ms;
		*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_FIND_USER,
						       .lun = lun,
						       .command = command };
		return true;
	}
	if (lun->found != DSM_OLD_USERS_NONE &&
	    cluster->now_ms < command->phase_ms + DSM_CLUSTER_USERS_MS)
		return cluster_has_reached(cluster, cluster->now_ms + CLUSTER_POLL_MS);
	if (lun->found != DSM_OLD_USERS_NONE && command->only_if_unused)
		return finish(command, lun, DSM_CLUSTER_REFUSED, -ETXTBSY, lun->user, action);
	if (lun->found != DSM_OLD_USERS_NONE)
		dsm_cluster_require_reboot(cluster, DSM_REBOOT_LEFT_IN_USE);
	lun->user_ms = UINT64_MAX;
	return start(cluster, command, lun, action);
}

/*
 * A node that is not a member may have missed that a plain LUN has become a cluster disk. Returns
 * such a LUN whose keys @command has not read yet, preferably one whose read has not begun.
 */
static struct dsm_cluster_lun *check_all_luns(struct dsm_cluster *cluster,
					      const struct dsm_cluster_command *command)
{
	struct dsm_cluster_lun *lun, *unread = NULL;

	list_for_each(lun, &cluster->luns, node) {
		const bool may_be_added = !lun->pr && lun->was_plain &&
					  lun->plain.mode == DSM_PLAIN_MAY_JOIN;

		reboot_check_lun(cluster, lun);
		if (!may_be_added || !dsm_membership_is_out(cluster->membership))
			continue;
		if (lun->plain.nodes.count > 0)
			dsm_cluster_require_reboot(cluster, DSM_REBOOT_DISK_ADDED);
		if (lun->plain.read_ms < command->phase_ms &&
		    (!unread || lun->reread_ms < command->phase_ms))
			unread = lun;
	}
	return unread;
}

static bool await_plain_lun(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			    struct dsm_cluster_lun *plain, struct dsm_cluster_action *action)
{
	if (read_plain_lun(cluster, command, plain, action))
		return true;
	if (!has_waited(cluster, command))
		return cluster_has_reached(cluster, cluster->now_ms + CLUSTER_POLL_MS);
	finish(command, cluster->arbiter, DSM_CLUSTER_REFUSED, -ENODATA,
	       "cannot read the keys of the LUN, which may have become a cluster disk while this node was not a member; restore its paths, or reboot",
	       action);
	action->lun = plain;
	return true;
}

static bool refuse_until_reboot(const struct dsm_cluster *cluster,
				struct dsm_cluster_command *command, struct dsm_cluster_lun *lun,
				struct dsm_cluster_action *action)
{
	const enum dsm_reboot reason = dsm_cluster_reboot_reason(cluster, lun);
	const int error = is_op(command, DSM_RESERVATION_UNFENCE) ? -ETXTBSY : -EKEYREVOKED;

	return reason != DSM_REBOOT_NONE &&
	       finish(command, lun, DSM_CLUSTER_REFUSED, error, dsm_reboot_text(reason), action);
}

static bool is_blocked_by_user(const struct dsm_cluster_command *command,
			       const struct dsm_cluster_lun *lun)
{
	return has(command, NEEDS_OPEN) && lun->search_ms != 0 &&
	       old_users_of(lun) == DSM_OLD_USERS_FOUND;
}

static bool join(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		 struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	if (command->without_reboot) {
		/* Give the data plane time to fail the I/O from before the fence. */
		if (cluster->membership == DSM_MEMBERSHIP_FENCED &&
		    !cluster_has_reached(cluster, cluster->fenced_ms + DSM_CLUSTER_FENCED_MS))
			return false;
		dsm_cluster_waive_reboot(cluster);
	} else {
		struct dsm_cluster_lun *unread = lun == cluster->arbiter
							 ? check_all_luns(cluster, command)
							 : NULL;

		if (refuse_until_reboot(cluster, command, lun, action))
			return true;
		if (unread)
			return await_plain_lun(cluster, command, unread, action);
	}
	command->readmits |= lun == cluster->arbiter && dsm_membership_is_out(cluster->membership);
	if (is_op(command, DSM_RESERVATION_UNFENCE) && lun == cluster->arbiter)
		cluster->broadcasts |= 1U << DSM_RESERVATION_UNFENCING;
	return start(cluster, command, lun, action);
}

static bool checks_users(const struct dsm_cluster *cluster,
			 const struct dsm_cluster_command *command,
			 const struct dsm_cluster_lun *lun, const struct dsm_reservation_view *view)
{
	const bool registered = view->record->intent == DSM_RESERVATION_REGISTERED;
	const bool unregisters = is_op(command, DSM_RESERVATION_LEAVE) ||
				 (is_op(command, DSM_RESERVATION_CLEAR) && command->request.force);

	if (command->only_if_unused)
		return registered || (cluster->has_arbiter && has_lost_key(view));
	return unregisters && registered && lun == cluster->arbiter;
}

static bool command_next_on_lun(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
				struct dsm_cluster_lun *lun, struct dsm_cluster_action *action)
{
	struct dsm_reservation_view view;
	const char *text;
	int code;

	if (!lun->pr && lun->plain.mode != DSM_PLAIN_NO)
		return fence_plain_lun(cluster, command, lun, action);
	/* Right after it starts, a node may have no path yet. It must still try to join. */
	if (is_missing(command, lun) && !has(command, JOINS))
		return skip_missing(cluster, command, lun, action);
	if (!lun->pr)
		return refuse_missing(cluster, command, lun, action);
	if (!cluster_is_idle(lun))
		return false;
	dsm_reservation_view(lun->pr, &view);
	if (is_exempt(command, lun, &view))
		return skip_exempt(cluster, command, lun, &view, action);
	if (lun->absent && has(command, FENCES))
		return refuse_missing(cluster, command, lun, action);
	code = check_start(cluster, command, lun, &view, &text);
	if (code < 0)
		return finish(command, lun, DSM_CLUSTER_REFUSED, code, text, action);
	if (has(command, NEEDS_OPEN) && view.awaits_open)
		return has_waited(cluster, command) &&
		       finish(command, lun, DSM_CLUSTER_REFUSED, -ENODATA, view.reason, action);
	if (is_blocked_by_user(command, lun)) /* the user may be about to exit */
		return cluster_has_reached(cluster, command->phase_ms + DSM_CLUSTER_USERS_MS) &&
		       finish(command, lun, DSM_CLUSTER_REFUSED, -ETXTBSY, lun->user, action);
	if (has(command, JOINS))
		return join(cluster, command, lun, action);
	/* Only the record shows that an independent LUN requires a reboot, and a leave replaces it. */
	if (is_op(command, DSM_RESERVATION_LEAVE) && !cluster->has_arbiter && has_lost_key(&view) &&
	    refuse_until_reboot(cluster, command, lun, action))
		return true;
	if (checks_users(cluster, command, lun, &view))
		return leave(cluster, command, lun, action);
	return start(cluster, command, lun, action);
}

/* Remove the command that was submitted first from *@slots, and return it; or NULL. */
static struct dsm_cluster_command *take_oldest(const struct dsm_cluster *cluster, uint64_t *slots)
{
	struct dsm_cluster_command *command, *oldest = NULL;

	for (uint64_t rest = *slots; (command = take_slot(cluster, &rest));)
		if (!oldest || command->sequence < oldest->sequence)
			oldest = command;
	if (oldest)
		*slots &= ~bit_of(oldest);
	return oldest;
}

bool commands_next_on_lun(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun, bool fences,
			  struct dsm_cluster_action *action)
{
	struct dsm_cluster_command *command;

	for (uint64_t slots = lun->queued; (command = take_oldest(cluster, &slots));)
		if (is_op(command, DSM_RESERVATION_FENCE) == fences &&
		    command_next_on_lun(cluster, command, lun, action))
			return true;
	return false;
}

/* ---- results ---- */

static void enter_phase(const struct dsm_cluster *cluster, struct dsm_cluster_command *command,
			enum dsm_cluster_phase phase)
{
	command->phase = phase;
	command->started = false;
	command->phase_ms = cluster->now_ms;
}

/*
 * The last phase of a fence found the key on the arbiter again, and removed it. Its node may have
 * opened other LUNs meanwhile.
 */
static void repeat_fence(const struct dsm_cluster *cluster, struct dsm_cluster_command *command)
{
	if (command->repeats++ < REPEATS_MAX) {
		enter_phase(cluster, command, DSM_CLUSTER_LUNS);
		return;
	}
	command->result = -ENODATA;
	command->text = "fencing failed: the fenced node keeps registering its key on the "
			"arbiter LUN again";
}

/* Turn a success into an error if the request has not reached the goal of the command. */
static void check_goal(const struct dsm_cluster_command *command,
		       const struct dsm_reservation_view *view, struct dsm_cluster_action *action)
{
	if (action->result < 0 || view->state != DSM_RESERVATION_STATE_UNREGISTERED)
		return;
	if (is_op(command, DSM_RESERVATION_LEAVE) &&
	    view->record->intent == DSM_RESERVATION_UNREGISTERED && view->record->key != 0)
		action->result = -ENODATA; /* paths that are down are still registered */
	if (is_op(command, DSM_RESERVATION_VERIFY) && command->lun)
		action->result = -ENOKEY;
}

bool commands_on_result(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun,
			struct dsm_cluster_action *action)
{
	struct dsm_cluster_command *command = lun->command;
	const bool on_arbiter = lun == cluster->arbiter;
	struct dsm_reservation_view view;

	lun->command = NULL;
	dsm_reservation_view(lun->pr, &view);
	check_goal(command, &view, action);
	command->removed_key |= dsm_reservation_removed_key(lun->pr);
	/* A new fence can end a registration before the membership has changed. */
	if (on_arbiter && command->readmits && has_lost_key(&view))
		cluster->fenced_ms = cluster->now_ms;
	if (on_arbiter && is_op(command, DSM_RESERVATION_FENCE))
		command->won = view.peer_key_absent && view.state == DSM_RESERVATION_STATE_JOINED;
	if (action->result == 0 && on_arbiter && is_op(command, DSM_RESERVATION_CHECK_FENCE) &&
	    roster_may_have_hidden_node(cluster, command->request.key))
		return finish(command, lun, DSM_CLUSTER_RESULT, -ENODATA, hidden_key_text, action);
	/* In these cases the command stays queued, and command_next_on_lun() decides again. */
	if (action->result == 0 && has(command, NEEDS_OPEN) && view.awaits_open)
		return false;
	if (action->result < 0 &&
	    (is_exempt(command, lun, &view) || is_blocked_by_user(command, lun)))
		return false;
	if (action->result < 0 && is_op(command, DSM_RESERVATION_UNFENCE) && has_lost_key(&view) &&
	    action->result != -ENODATA && !(lun->repeated & bit_of(command))) {
		lun->repeated |= bit_of(command);
		return false; /* only this request made the node notice that its key is gone */
	}
	if (action->result == -ENODATA && is_missing(command, lun))
		return skip_missing(cluster, command, lun, action);
	if (action->result == 0 && on_arbiter && is_op(command, DSM_RESERVATION_FENCE)) {
		if (lun->request.never_hidden && roster_may_miss(cluster, command->request.key))
			return false; /* the arbiter has restarted meanwhile */
		roster_note_fenced(cluster, command->request.key, command->removed_key);
	}
	if (action->result == 0 && lun->request.only_if_listed) {
		unqueue(command, lun);
		if (dsm_reservation_removed_key(lun->pr))
			repeat_fence(cluster, command);
		return false;
	}
	if (action->result == 0 && !dsm_reservation_removed_key(lun->pr) &&
	    fails_for_unknown_key(cluster, command, lun, &view))
		return finish(command, lun, DSM_CLUSTER_RESULT, -ENODATA, cluster->text, action);
	if (action->result == 0 && has(command, FENCES) && view.inherits_keys &&
	    !command->request.force)
		return finish(command, lun, DSM_CLUSTER_RESULT, -EOPNOTSUPP, inherited_key_text,
			      action);
	return finish(command, lun, DSM_CLUSTER_RESULT, action->result, action->text, action);
}

/* ---- phases ---- */

static bool has_arbiter_phase(const struct dsm_cluster *cluster,
			      const struct dsm_cluster_command *command, unsigned int trait)
{
	if (!cluster->has_arbiter || !has(command, trait))
		return false;
	/* Leaving or clearing one LUN does not concern the arbiter. */
	return has(command, ARBITER_FIRST) || !command->lun;
}

static void enqueue(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		    struct dsm_cluster_lun *lun)
{
	lun->queued |= bit_of(command);
	lun->repeated &= ~bit_of(command);
	command->pending++;
	cluster_touch(cluster, lun);
}

static bool applies_to_lun(const struct dsm_cluster_command *command,
			   const struct dsm_cluster_lun *lun)
{
	if (command->lun && command->lun != lun)
		return false;
	if (!lun->pr && !has(command, FENCES))
		return false;
	return !lun->leaving || is_op(command, DSM_RESERVATION_LEAVE);
}

/* A LUN that appears later needs no fence: it is opened only after a new read of the arbiter. */
static void enqueue_on_luns(struct dsm_cluster *cluster, struct dsm_cluster_command *command)
{
	const bool except_arbiter = has_arbiter_phase(cluster, command,
						      ARBITER_FIRST | ARBITER_LAST);
	struct dsm_cluster_lun *lun;

	list_for_each(lun, &cluster->luns, node)
		if (applies_to_lun(command, lun) && !(except_arbiter && lun == cluster->arbiter))
			enqueue(cluster, command, lun);
}

/* Returns false if the command must wait for the arbiter to appear. */
static bool start_phase(struct dsm_cluster *cluster, struct dsm_cluster_command *command)
{
	if (command->phase == DSM_CLUSTER_LUNS) {
		enqueue_on_luns(cluster, command);
		return true;
	}
	if (!has_arbiter_phase(cluster, command,
			       command->phase == DSM_CLUSTER_ARBITER_FIRST ? ARBITER_FIRST
									   : ARBITER_LAST))
		return true;
	if (cluster->arbiter) {
		enqueue(cluster, command, cluster->arbiter);
		return true;
	}
	if (!has_waited(cluster, command))
		return false;
	command->result = -ENODATA;
	command->text = "the arbiter LUN is missing or does not use reservations; check its paths, "
			"and arbiter in pathd.conf";
	return true;
}

/* A failed fence still removes what keys it can, unless it may have lost a race. */
static bool continues_after_failure(const struct dsm_cluster_command *command)
{
	if (is_op(command, DSM_RESERVATION_LEAVE))
		return command->request.force;
	return command->won && command->phase != DSM_CLUSTER_ARBITER_LAST;
}

/* Returns true if the command has finished. */
static bool advance(struct dsm_cluster *cluster, struct dsm_cluster_command *command)
{
	while (command->pending == 0) {
		if (command->phase == DSM_CLUSTER_FINISHED || command->result < 0 ||
		    (command->failed && !continues_after_failure(command)))
			return true;
		if (command->started)
			enter_phase(cluster, command, command->phase + 1);
		else if (start_phase(cluster, command))
			command->started = true;
		else
			break;
	}
	return false;
}

bool commands_advance(struct dsm_cluster *cluster, struct dsm_cluster_action *action)
{
	struct dsm_cluster_command *command;

	for (uint64_t slots = cluster->slots; (command = take_slot(cluster, &slots));) {
		if (!advance(cluster, command))
			continue;
		if (!command->applied && command->result == 0) {
			command->result = -EKEYREJECTED;
			command->text = "nothing was changed: this node is not registered on any "
					"of the LUNs";
		}
		cluster->slots &= ~bit_of(command);
		if (is_op(command, DSM_RESERVATION_FENCE))
			cluster_touch_all(cluster); /* see commands_are_fencing() */
		*action = (struct dsm_cluster_action){ .kind = DSM_CLUSTER_DONE,
						       .command = command };
		return true;
	}
	return false;
}

int dsm_cluster_submit(struct dsm_cluster *cluster, struct dsm_cluster_command *command,
		       uint64_t now_ms)
{
	if (!cluster->has_arbiter && has(command, FENCES) && !command->lun)
		return -EOPNOTSUPP;
	if (cluster->slots == UINT64_MAX)
		return -EALREADY;
	cluster->now_ms = now_ms;
	if (command->nodes.count == 0)
		command->nodes = cluster->listed;
	command->slot = (size_t)__builtin_ctzll(~cluster->slots);
	command->sequence = cluster->sequence++;
	cluster->commands[command->slot] = command;
	cluster->slots |= bit_of(command);
	enter_phase(cluster, command, DSM_CLUSTER_ARBITER_FIRST);
	return 0;
}

void commands_remove_lun(struct dsm_cluster *cluster, struct dsm_cluster_lun *lun)
{
	struct dsm_cluster_command *command;

	for (uint64_t slots = cluster->slots; (command = take_slot(cluster, &slots));) {
		if (command->lun != lun && !(lun->queued & bit_of(command)))
			continue;
		if (lun->queued & bit_of(command))
			unqueue(command, lun);
		command->result = -ENOENT;
		command->text = "a map was removed while the request was running";
	}
}
