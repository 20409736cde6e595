/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Provides IPsec keys on demand. Before each connection to an IPsec portal, pathd looks up the
 * kernel policy for its packets. A policy that encrypts them is used, whichever program installed
 * it. Otherwise pathd has the IKE daemon negotiate keys and repeats the lookup. No state therefore
 * needs to be synchronized with an IKE daemon that stops, restarts or loses its configuration.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "charon.h"
#include "ipsec.h"
#include "host/interface.h"
#include "util/memory.h"
#include "util/pool.h"
#include "util/shortage.h"
#include "maps/maps.h"

/*
 * Our limit: after this long without a response, the keys are considered stale. A restarted portal
 * drops packets that use the old keys, and IKE would take minutes to notice.
 */
#define STALE_KEYS_MS 10000

/** An XFRM request to the kernel. Owned by the pool. */
struct ipsec_check {
	struct pool_job job;
	struct ipsec_portal *portal; /* NULL: the result is no longer needed */
	union resolve_address address;
	char from[PLANE_INTERFACE_SIZE];
	union resolve_address source;
	char interface[IF_NAMESIZE]; /* interface of ->source; "": unknown */
	struct xfrm_protection protection;
	struct xfrm_sources sources;
	struct fault fault;
};

/* ---- in the worker thread ---- */

/* Connecting a datagram socket sends nothing. It only performs the route lookup. */
static int find_source(struct ipsec_check *check)
{
	cleanup(closep) int fd = SHORTAGE_RETRY(-1, socket(check->address.any.sa_family,
							   SOCK_DGRAM | SOCK_CLOEXEC, 0));
	socklen_t length = sizeof(check->source);

	if (fd >= 0 && *check->from && interface_bind(fd, check->from, &check->fault) < 0)
		return check->fault.code;
	if (fd < 0 || connect(fd, &check->address.any, sizeof(check->address)) < 0 ||
	    getsockname(fd, &check->source.any, &length) < 0)
		return fault_set(&check->fault, -errno, "no route to the portal: %s",
				 strerror(errno));
	interface_of(fd, check->interface);
	return 0;
}

static void find_protection(struct pool_job *job)
{
	struct ipsec_check *check = container_of(job, struct ipsec_check, job);

	if (xfrm_set_drop_policy(&check->address, true, &check->fault) >= 0 &&
	    find_source(check) == 0)
		xfrm_find(&check->source, &check->address, &check->protection, &check->fault);
	/* For an external policy, only an acquire starts the key negotiation. */
	if (check->protection.encrypts && !check->protection.own)
		xfrm_cancel_acquires(&check->address, check->protection.installed_s);
}

static void find_sources(struct pool_job *job)
{
	struct ipsec_check *check = container_of(job, struct ipsec_check, job);

	xfrm_own_sources(&check->address, &check->sources, &check->fault);
}

/* The drop policy is removed last, so that a failed removal does not allow unencrypted traffic. */
static void remove_policies(struct pool_job *job)
{
	struct ipsec_check *check = container_of(job, struct ipsec_check, job);

	if (xfrm_remove_own(&check->address, &check->fault) == 0)
		xfrm_set_drop_policy(&check->address, false, &check->fault);
}

static void submit(struct ipsec_portal *portal, void (*run)(struct pool_job *),
		   void (*done)(struct pool_job *))
{
	struct ipsec_check *check = memory_new(sizeof(*check));

	check->job = (struct pool_job){ .run = run, .done = done, .queue = POOL_QUEUE_ANY };
	check->portal = portal;
	check->address = portal->address;
	strcpy(check->from, portal->run.from);
	portal->run.check = check;
	pool_submit(portal->manager->ipsec->pool, &check->job);
}

void ipsec_run_stop(struct ipsec_portal *portal)
{
	if (portal->run.check)
		take(portal->run.check)->portal = NULL;
	charon_cancel(take(portal->run.exchange));
}

/* ---- teardown ---- */

static void on_policies_removed(struct pool_job *job)
{
	cleanup(freep) struct ipsec_check *check = container_of(job, struct ipsec_check, job);
	struct ipsec_portal *portal = check->portal;

	if (!portal)
		return;
	portal->run.check = NULL;
	portal->on_teardown(portal->teardown_owner, check->fault.code < 0 ? &check->fault : NULL);
}

/*
 * An IKE daemon that is not running has nothing to unload. But if it was killed, its policies are
 * still in the kernel and must be removed here.
 */
static void on_unloaded(void *owner, const struct fault *fault)
{
	struct ipsec_portal *portal = owner;
	struct fault error;

	portal->run.exchange = NULL;
	if (fault && portal->stored.key.length > 0) {
		fault_set(&error, -EAGAIN,
			  "cannot remove IPsec: strongSwan does not respond and may still "
			  "have the key; restart or stop strongSwan and try again");
		portal->on_teardown(portal->teardown_owner, &error);
	} else {
		submit(portal, remove_policies, on_policies_removed);
	}
}

static void on_sources_found(struct pool_job *job)
{
	cleanup(freep) struct ipsec_check *check = container_of(job, struct ipsec_check, job);
	struct ipsec_portal *portal = check->portal;
	struct fault fault;
	int code;

	if (!portal)
		return;
	portal->run.check = NULL;
	if (check->fault.code < 0) {
		portal->on_teardown(portal->teardown_owner, &check->fault);
		return;
	}
	code = charon_unload(portal->manager->setup.event, &check->sources, &portal->address,
			     on_unloaded, portal, &portal->run.exchange, &fault);
	if (code != 0)
		on_unloaded(portal, code == CHARON_ABSENT ? NULL : &fault);
}

void ipsec_teardown(struct ipsec_portal *portal,
		    void (*on_teardown)(void *owner, const struct fault *fault), void *owner)
{
	/*
	 * A pending request could reinstall the drop policy or the keys, so the teardown starts
	 * after it.
	 */
	if (!portal->run.check && !portal->run.exchange)
		submit(portal, find_sources, on_sources_found);
	portal->on_teardown = on_teardown;
	portal->teardown_owner = owner;
}

/* ---- finding protection ---- */

static void on_policy_checked(struct pool_job *job);

static void begin_run(struct ipsec_portal *portal, const char *from)
{
	if (portal->run.check || portal->run.exchange || portal->on_teardown)
		return;
	snprintf(portal->run.from, sizeof(portal->run.from), "%s", from);
	portal->run.negotiated = false;
	submit(portal, find_protection, on_policy_checked);
}

static void set_state(struct ipsec_portal *portal, enum ipsec_state state,
		      const struct fault *fault)
{
	const bool changed = state != portal->state ||
			     (fault && fault->cause != portal->fault.cause);

	portal->state = state;
	if (fault)
		portal->fault = *fault;
	if (changed && fault)
		named_event(portal->manager, EVENT_STATE_CHANGE, MANAGER_EVENT_WARNING, "portal",
			    portal->name, "traffic is blocked until IPsec is established: %s",
			    fault->text);
	else if (changed)
		named_event(portal->manager, EVENT_STATE_CHANGE, MANAGER_EVENT_INFO, "portal",
			    portal->name, "protected by IPsec%s",
			    state == IPSEC_EXTERNAL ? " (external policy)" : "");
}

/*
 * Completes the waiters for the current interface. A callback may cancel other waiters or wait
 * again.
 */
static void complete_waiters(struct ipsec_portal *portal, const struct xfrm_protection *protection,
			     const struct fault *fault)
{
	struct ipsec_wait *wait, *after;
	struct list matching;

	list_init(&matching);
	list_for_each_safe(wait, after, &portal->waits, node)
		if (strcmp(wait->from, portal->run.from) == 0) {
			list_remove(&wait->node);
			list_append(&matching, &wait->node);
		}
	while (!list_empty(&matching)) {
		wait = list_first(&matching, struct ipsec_wait, node);
		ipsec_wait_stop(wait);
		wait->done(wait, protection, fault);
	}
}

/* Starts a pending teardown, or serves the waiters for another interface. */
static void start_next_request(struct ipsec_portal *portal)
{
	if (portal->on_teardown)
		submit(portal, find_sources, on_sources_found);
	else if (!list_empty(&portal->waits))
		begin_run(portal, list_first(&portal->waits, struct ipsec_wait, node)->from);
}

static void end_run(struct ipsec_portal *portal, const struct xfrm_protection *protection,
		    const struct fault *fault)
{
	set_state(portal,
		  fault             ? IPSEC_FAILED
		  : protection->own ? IPSEC_OWN
				    : IPSEC_EXTERNAL,
		  fault);
	complete_waiters(portal, protection, fault);
	start_next_request(portal);
}

static void on_negotiated(void *owner, const struct fault *fault)
{
	struct ipsec_portal *portal = owner;

	portal->run.exchange = NULL;
	portal->run.negotiated = true;
	if (!fault)
		portal->keys_suspect = false;
	if (fault)
		end_run(portal, NULL, fault);
	else
		submit(portal, find_protection, on_policy_checked);
}

static int negotiate_keys(struct ipsec_portal *portal, const union resolve_address *source,
			  struct fault *fault)
{
	const struct manager_setup *setup = &portal->manager->setup;
	cleanup(secret_wipe) struct secret key = { 0 };

	if (portal->stored.key.length == 0)
		return fault_set_cause(
			fault, CAUSE_IPSEC_NO_POLICY, -ENOLINK,
			"no IPsec policy protects the portal, and pathd has no key for it");
	if (portal->run.negotiated)
		return fault_set_cause(
			fault, CAUSE_IPSEC_NO_POLICY, -ENOLINK,
			"IPsec keys were negotiated, but a policy that does not encrypt "
			"takes precedence");
	if (secret_unseal(setup->secret_key, &portal->stored.key, &key, fault) < 0)
		return fault_set_cause(fault, CAUSE_IPSEC_KEY_REJECTED, -EBADMSG,
				       "cannot decrypt the stored IPsec key");
	return charon_negotiate(setup->event, source, &portal->address, &key, on_negotiated, portal,
				&portal->run.exchange, fault);
}

/* Keys belong to a pair of addresses, so a bound session and an unbound one may share them. */
static bool shares_keys(const struct nexus *nexus, const struct ipsec_check *check)
{
	return ipsec_is_peer_of(check->portal, nexus) &&
	       (interface_same_or_unset(nexus->from, check->from) ||
		(*check->interface && strcmp(nexus->interface, check->interface) == 0));
}

/* Keys that a logged-in session uses are valid, even if new connections fail. */
static bool are_stale(struct ipsec_portal *portal, const struct ipsec_check *check)
{
	const struct nexus *nexus;

	if (!portal->keys_suspect || portal->run.negotiated || portal->stored.key.length == 0)
		return false;
	list_for_each(nexus, &portal->manager->maps->nexuses, node)
		if (shares_keys(nexus, check))
			return false;
	portal->keys_suspect = false;
	portal->no_response_since_ms = 0;
	return true;
}

static void on_policy_checked(struct pool_job *job)
{
	cleanup(freep) struct ipsec_check *check = container_of(job, struct ipsec_check, job);
	const struct xfrm_protection *found = &check->protection;
	struct ipsec_portal *portal = check->portal;

	if (!portal)
		return;
	portal->run.check = NULL;
	if (check->fault.code < 0 && check->fault.cause != CAUSE_IPSEC_UNAVAILABLE) {
		/* a routing error, which says nothing about IPsec */
		complete_waiters(portal, NULL, &check->fault);
		start_next_request(portal);
	} else if (check->fault.code < 0) {
		end_run(portal, NULL, &check->fault);
	} else if (found->encrypts && !(found->own && are_stale(portal, check))) {
		end_run(portal, found, NULL);
	} else if (portal->on_teardown ||
		   (list_empty(&portal->waits) && portal->state == IPSEC_IDLE)) {
		start_next_request(portal);
	} else if (negotiate_keys(portal, &check->source, &check->fault) < 0) {
		end_run(portal, NULL, &check->fault);
	}
}

void ipsec_check(struct ipsec_portal *portal)
{
	begin_run(portal, "");
}

/* ---- waiters ---- */

void ipsec_wait_start(struct ipsec_portal *portal, const char *from, struct ipsec_wait *wait)
{
	begin_run(portal, from);
	snprintf(wait->from, sizeof(wait->from), "%s", from);
	wait->portal = portal;
	list_append(&portal->waits, &wait->node);
}

void ipsec_wait_stop(struct ipsec_wait *wait)
{
	if (take(wait->portal))
		list_remove(&wait->node);
}

int ipsec_wait_explain(const struct ipsec_wait *wait, struct fault *fault)
{
	if (wait->portal->state != IPSEC_FAILED)
		return fault_set_cause(fault, CAUSE_IPSEC_NEGOTIATION_FAILED, -ETIMEDOUT,
				       "IPsec key negotiation timed out");
	*fault = wait->portal->fault;
	return fault->code;
}

void ipsec_on_connect(struct ipsec_portal *portal, bool responded, uint64_t began_ms)
{
	if (responded)
		portal->no_response_since_ms = 0;
	else if (portal->no_response_since_ms == 0)
		portal->no_response_since_ms = began_ms;
	portal->keys_suspect = !responded &&
			       manager_now_ms(portal->manager) - portal->no_response_since_ms >=
				       STALE_KEYS_MS;
}
