/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Discovery portals. SendTargets runs when a portal is added, at startup and on a refresh command,
 * and is repeated only after a failure or while sessions stay down. The result is stored, so that the
 * targets are known at the next start even if the portal does not respond. The parts that differ for
 * iSNS servers are in isns-server.c.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "discovery.h"
#include "util/memory.h"
#include "util/timer.h"

#define RETRY_MAX_MS 300000U  /* our limit for the retry delay */
#define RECHECK_MIN_MS 5000U  /* our limit: between discoveries for a session that is down */
#define DISCOVERY_SLOTS 16384 /* the highest ISID slots; sessions start at the lowest */

static void emit(struct portal *portal, enum manager_portal_state from, const char *text)
{
	events_emit(portal->manager->events,
		    &(struct event_subject){
			    .level = portal->state == MANAGER_PORTAL_FAILED ? MANAGER_EVENT_WARNING
									    : MANAGER_EVENT_INFO,
			    .noun = portal->isns ? "isns" : "portal",
			    .object = portal->name,
			    .from = manager_portal_state_name(from),
			    .to = manager_portal_state_name(portal->state),
		    },
		    "%s", text);
}

struct portal *portal_find(struct manager *manager, const struct iscsi_address *address)
{
	struct portal *portal;

	list_for_each(portal, &manager->discovery->portals, node)
		if (iscsi_address_equal(&portal->address, address))
			return portal;
	return NULL;
}

struct portal *portal_new(struct manager *manager, const struct store_portal *stored, bool isns)
{
	struct portal *portal = memory_new(sizeof(*portal));

	portal->isns = isns ? isns_server_new() : NULL;
	portal->manager = manager;
	portal->number = portal_new_number(manager);
	portal->address = stored->address;
	portal->options = stored->options;
	strcpy(portal->from, stored->from);
	memcpy(portal->file, stored->file, sizeof(portal->file));
	iscsi_address_format(&portal->address, false, portal->name);
	list_init(&portal->instances);
	list_init(&portal->commands);
	list_append(&manager->discovery->portals, &portal->node);
	return portal;
}

/* Also frees the targets that only this portal reported. */
static void drop_instances(struct portal *portal)
{
	while (!list_empty(&portal->instances)) {
		struct target_instance *instance = list_first(&portal->instances,
							      struct target_instance, of_portal);
		struct target *target = instance->target;

		target_instance_free(instance);
		target_free_if_unused(target);
	}
}

void portal_free(struct portal *portal)
{
	discovery_run_cancel(portal->run);
	isns_server_free(portal->isns);
	sd_event_source_disable_unref(portal->discovery_timer);
	commands_release(&portal->commands);
	portal_result_stop(portal);
	drop_instances(portal);
	list_remove(&portal->node);
	free(portal);
}

/* ---- discovery ---- */

static bool is_discovering(const struct portal *portal)
{
	return portal->run || portal->result ||
	       (portal->isns && isns_server_query_running(portal->isns));
}

/* Nothing else runs SendTargets without a command on a portal whose last discovery succeeded. */
static bool is_recheck(const struct portal *portal)
{
	return !portal->isns && portal->state == MANAGER_PORTAL_OK;
}

static void end_discovery(struct portal *portal)
{
	portal->discovered_us = wall_clock_us();
	commands_release(&portal->commands);
}

void portal_on_result_applied(struct portal *portal, const struct iscsi_discovery_summary *summary)
{
	char text[256];

	if (portal->own_fault.code < 0) {
		portal_fail(portal, &portal->own_fault);
		return;
	}
	if (is_recheck(portal)) {
		end_discovery(portal);
		return;
	}
	portal->state = MANAGER_PORTAL_OK;
	portal->tentative = false;
	portal->last_fault.code = 0;
	backoff_reset(&portal->failures);
	if (portal->discovery_timer)
		timer_stop(portal->discovery_timer);
	if (portal->isns)
		isns_server_schedule_query(portal);
	if (summary->dropped > 0)
		snprintf(text, sizeof(text), "%zu targets; %zu skipped: %s", summary->targets,
			 summary->dropped, summary->first_dropped);
	else
		snprintf(text, sizeof(text), "%zu target%s", summary->targets,
			 summary->targets == 1 ? "" : "s");
	if (summary->dropped > 0)
		named_event(portal->manager, EVENT_DISCOVERY_ENTRY_INVALID, MANAGER_EVENT_WARNING,
			    portal->isns ? "isns" : "portal", portal->name, "ignored the entry %s",
			    summary->first_dropped);
	emit(portal, MANAGER_PORTAL_DISCOVERING, text);
	end_discovery(portal);
}

static int on_discovery_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct portal *portal = owner;

	if (!is_discovering(portal))
		portal_discover(portal, NULL);
	return 0;
}

void portal_schedule_discovery(struct portal *portal, uint32_t delay_ms)
{
	struct manager *manager = portal->manager;

	if (!portal->discovery_timer)
		portal->discovery_timer = timer_new(manager->setup.event, on_discovery_timer,
						    portal);
	timer_set_earlier(portal->discovery_timer, manager_now_ms(manager) + delay_ms);
}

/*
 * Retries after any error, because an array that rejects logins while it starts may accept them
 * later.
 */
static void schedule_retry(struct portal *portal)
{
	static const struct backoff_rule rule = { .first_ms = 1000, .max_ms = RETRY_MAX_MS };
	const uint64_t now_ms = manager_now_ms(portal->manager);

	if (portal->discovery_timer)
		timer_stop(portal->discovery_timer);
	portal_schedule_discovery(portal, backoff_count(&portal->failures, &rule, now_ms));
}

/* A mistyped address must not remain as a portal that fails indefinitely. Frees @portal. */
static void undo_addition(struct portal *portal, struct fault fault)
{
	const struct store_change removal = { .op = STORE_DELETE,
					      .table = portal->isns ? &store_isns_servers
								    : &store_portals,
					      .portal.address = portal->address };

	fault_prefix(&fault, "nothing was added");
	commands_fail(&portal->commands, &fault);
	manager_store(portal->manager, &removal, 1, NULL, NULL);
	portal_free(portal);
}

void portal_fail(struct portal *portal, const struct fault *fault)
{
	const bool reported = portal->last_fault.code == fault->code &&
			      strcmp(portal->last_fault.text, fault->text) == 0;

	if (is_recheck(portal)) /* the status already reports the session that is down */
		return;
	portal->last_fault = *fault;
	portal->state = MANAGER_PORTAL_FAILED;
	if (!reported)
		emit(portal, MANAGER_PORTAL_DISCOVERING, fault->text);
	if (portal->tentative) {
		undo_addition(portal, *fault);
		return;
	}
	commands_fail(&portal->commands, fault);
	end_discovery(portal);
	schedule_retry(portal);
}

bool portal_algorithms_left(const struct manager *manager, unsigned int attempt)
{
	uint8_t offer[ISCSI_CHAP_OFFER_MAX];

	return iscsi_chap_offer(manager->setup.config->chap.algorithms, 0, attempt + 1, offer) > 0;
}

static int run_send_targets(struct portal *portal, const struct iscsi_address *address,
			    const char *from, struct fault *fault);
static int start_attempt(struct portal *portal, struct fault *fault);

/* Returns a working session of a target of @portal, at an address that runs no discovery itself. */
static const struct nexus *find_detour(const struct portal *portal, unsigned int *skip)
{
	const struct nexus *nexus;

	list_for_each(nexus, &portal->manager->maps->nexuses, node) {
		const struct target *target = target_find(portal->manager, nexus->target);

		if (nexus->kind == NEXUS_ISCSI && nexus->number != 0 &&
		    target_is_reported_by(target, portal) &&
		    !portal_find(portal->manager, nexus->address) && (*skip)-- == 0)
			return nexus;
	}
	return NULL;
}

/*
 * The discovery address may be gone, because the array was renumbered. Its other portals then report
 * the new address, but may not list all targets. Returns whether a discovery has started there.
 */
static bool start_detour(struct portal *portal, const struct fault *fault)
{
	unsigned int skip = portal->detours++;
	const struct nexus *nexus = find_detour(portal, &skip);
	struct fault ignored = { 0 };

	if (!nexus) {
		skip = 0;
		portal->detours = 1;
		nexus = find_detour(portal, &skip);
	}
	if (!nexus || run_send_targets(portal, nexus->address, nexus->from, &ignored) < 0)
		return false;
	portal->own_fault = *fault;
	portal->keep_targets_below = portal->result_count + 1;
	return true;
}

static void start_send_targets(struct portal *portal)
{
	struct fault fault = { 0 };

	if (run_send_targets(portal, &portal->address, portal->from, &fault) < 0)
		portal_fail(portal, &fault);
}

/* LIO selects CHAP if it is offered, even if it has no secret for discovery, and then rejects it. */
static bool retry_without_chap(struct portal *portal, const struct fault *fault)
{
	struct fault ignored = { 0 };

	if (fault->cause != CAUSE_LOGIN_UNAUTHENTICATED || !portal->attempt.chap_is_optional)
		return false;
	portal->attempt.chap_fault = *fault;
	return start_attempt(portal, &ignored) == 0;
}

static void on_done(void *owner, struct iscsi_discovery *found, enum iscsi_login_retry retry,
		    const struct fault *fault)
{
	struct portal *portal = owner;
	struct fault error;

	portal->run = NULL;
	if (!fault) {
		portal_result_begin(portal, found);
		return;
	}
	if (portal->attempt.chap_fault.code < 0) {
		fault = &portal->attempt.chap_fault;
	} else if (retry == ISCSI_LOGIN_RETRY_AUTH && portal->own_fault.code == 0 &&
		   portal_algorithms_left(portal->manager, portal->auth_attempt)) {
		portal->auth_attempt++;
		start_send_targets(portal);
		return;
	} else if (retry_without_chap(portal, fault)) {
		return;
	}
	if (portal->own_fault.code < 0) {
		portal_fail(portal, &portal->own_fault);
		return;
	}
	error = *fault;
	fault_prefix(&error, "cannot discover targets at %s", portal->name);
	error.cause = fault->code == -EACCES || fault->cause == CAUSE_LOGIN_UNAUTHENTICATED
			      ? CAUSE_DISCOVERY_REFUSED
			      : CAUSE_DISCOVERY_FAILED;
	if (error.cause == CAUSE_DISCOVERY_REFUSED || !start_detour(portal, &error))
		portal_fail(portal, &error);
}

uint32_t portal_new_number(struct manager *manager)
{
	return manager->discovery->last_portal++;
}

/*
 * Uses a slot that no session and no other portal uses. If two logins had the same ISID, the target
 * would terminate the older session.
 */
struct iscsi_isid portal_isid(const struct manager *manager, uint32_t number)
{
	return iscsi_isid_make(manager->node.stored.host_random,
			       (uint16_t)(UINT16_MAX - number % DISCOVERY_SLOTS));
}

int portal_plan(struct manager *manager, const struct discovery_params *params,
		struct login_plan *plan, struct fault *fault)
{
	const struct config_chap *chap = &manager->setup.config->chap;
	struct store_options options = *params->options;
	struct store_credentials *credentials = &options.credentials;
	int code;

	if ((credentials->auth == STORE_AUTH_NONE || credentials->secret.length == 0) &&
	    chap->discovery_user[0] && manager->node_settings.discovery_secret.length > 0) {
		if (credentials->auth == STORE_AUTH_NONE)
			credentials->auth = STORE_AUTH_CHAP;
		memcpy(credentials->user, chap->discovery_user, sizeof(credentials->user));
		credentials->secret = manager->node_settings.discovery_secret;
	}
	code = options_plan(manager, &options, NULL, params->auth_attempt, plan, fault);
	if (code < 0)
		return code;
	/*
	 * Many targets support mutual CHAP only for normal sessions, so the default target secret
	 * is not used here. A portal with its own target secret must authenticate during discovery
	 * too.
	 */
	if (params->options->credentials.target_secret.length == 0)
		secret_wipe(&plan->target_secret);
	if (!chap->required && plan->target_secret.length == 0)
		plan->auth_methods |= ISCSI_AUTH_NONE;
	plan->address = *params->address;
	strcpy(plan->from, params->from);
	plan->offer.header_digest = ISCSI_DIGEST_OFFER_NONE;
	plan->offer.data_digest = ISCSI_DIGEST_OFFER_NONE;
	plan->isid = portal_isid(manager, params->number);
	return 0;
}

static int start_attempt(struct portal *portal, struct fault *fault)
{
	struct manager *manager = portal->manager;
	const struct discovery_params params = { &portal->attempt.address, &portal->options,
						 portal->number, portal->auth_attempt,
						 portal->attempt.from };
	struct login_plan plan;
	int code = portal_plan(manager, &params, &plan, fault);

	/* A reload may have made CHAP mandatory since the first attempt. */
	if (portal->attempt.chap_fault.code < 0 && (plan.auth_methods & ISCSI_AUTH_NONE))
		plan.auth_methods = ISCSI_AUTH_NONE;
	portal->attempt.chap_is_optional = plan.auth_methods == (ISCSI_AUTH_CHAP | ISCSI_AUTH_NONE);
	plan.may_detect_chap = portal->discovered_us == 0;
	if (code == 0)
		code = discovery_run_start(manager->setup.event, manager->setup.pool, &plan,
					   on_done, portal, &portal->run, fault);
	login_plan_wipe(&plan);
	return code;
}

static int run_send_targets(struct portal *portal, const struct iscsi_address *address,
			    const char *from, struct fault *fault)
{
	portal->attempt.address = *address;
	strcpy(portal->attempt.from, from);
	portal->attempt.chap_fault.code = 0;
	return start_attempt(portal, fault);
}

void portal_discover(struct portal *portal, struct command *command)
{
	assert(!is_discovering(portal));
	command_join(&portal->commands, command);
	/* A background retry or refresh keeps the previous state visible in the status. */
	if (command || portal->state == MANAGER_PORTAL_NEW)
		portal->state = MANAGER_PORTAL_DISCOVERING;
	portal->auth_attempt = 0;
	portal->own_fault.code = 0;
	portal->started_ms = manager_now_ms(portal->manager);
	if (portal->isns) {
		isns_server_query(portal);
		return;
	}
	/* An array that is starting may not list all of its targets yet. */
	portal->keep_targets_below = is_recheck(portal) ? portal->result_count + 1 : 0;
	start_send_targets(portal);
}

static void recheck(struct portal *portal, uint64_t outage_ms)
{
	const uint64_t pause_ms = MIN_OF(outage_ms / 4, (uint64_t)RETRY_MAX_MS);
	const uint64_t age_ms = manager_now_ms(portal->manager) - portal->started_ms;

	/* An iSNS server reports changes, and is queried periodically. */
	if (portal->isns)
		return;
	if (age_ms >= RECHECK_MIN_MS && age_ms >= pause_ms && !is_discovering(portal))
		portal_discover(portal, NULL);
	else if (outage_ms == 0) /* no further login attempt will repeat this request */
		portal_schedule_discovery(portal, RECHECK_MIN_MS);
}

void portals_recheck(const struct target *target, uint64_t outage_ms)
{
	const struct target_instance *instance;
	struct portal *portal;

	list_for_each(instance, &target->instances, node)
		if (instance->portal)
			recheck(instance->portal, outage_ms);
	if (!target_is_reported(target))
		list_for_each(portal, &target->manager->discovery->portals, node)
			recheck(portal, outage_ms);
}

void portal_on_login(struct manager *manager, const struct iscsi_address *address)
{
	struct portal *portal = portal_find(manager, address);

	if (!portal || portal->state != MANAGER_PORTAL_FAILED)
		return;
	backoff_reset(&portal->failures);
	schedule_retry(portal);
}

/* Lets @command share a discovery that another command started, and receive its complete result. */
static void join(struct portal *portal, struct command *command)
{
	command_join(&portal->commands, command);
	portal_result_replay(portal, command);
}

/* A background discovery can be cancelled, because no command waits for its result. */
void portal_rediscover(struct portal *portal, struct command *command)
{
	if (!list_empty(&portal->commands)) {
		join(portal, command);
		return;
	}
	discovery_run_cancel(take(portal->run));
	if (portal->isns)
		isns_server_cancel(portal->isns);
	portal_result_stop(portal);
	portal_discover(portal, command);
}

/* ---- startup ---- */

void portals_load(struct manager *manager, const struct store_image *image)
{
	for (size_t i = 0; i < image->portal_count; i++)
		portal_new(manager, &image->portals[i], false);
	for (size_t i = 0; i < image->isns_server_count; i++)
		if (!portal_find(manager, &image->isns_servers[i].address))
			portal_new(manager, &image->isns_servers[i], true);
}
