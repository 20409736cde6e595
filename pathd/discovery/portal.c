/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Discovery portals. SendTargets runs when a portal is added, at startup and on a refresh command,
 * and is repeated only after a failure. The result is stored, so that the targets are known at the
 * next start even if the portal does not respond. The parts that differ for iSNS servers are in
 * isns-server.c.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "sessions/sessions.h"
#include "core/removed.h"
#include "util/timer.h"

/* first retry delay, then doubled; an array may start after its hosts */
#define RETRY_FIRST_MS 1000U
#define RETRY_MAX_MS 300000U  /* our limit for the retry delay */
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

	list_for_each(portal, &manager->portals, node)
		if (iscsi_address_equal(&portal->address, address))
			return portal;
	return NULL;
}

int portal_check_kind(const struct portal *portal, bool isns, struct fault *fault)
{
	if (!portal || (portal->isns != NULL) == isns)
		return 0;
	return fault_set(fault, -EEXIST,
			 "%s already exists as %s; remove it first with `pathctl %s remove`",
			 portal->name, isns ? "a discovery portal" : "an iSNS server",
			 isns ? "portal" : "isns");
}

struct portal *portal_new(struct manager *manager, const struct store_portal *stored, bool isns)
{
	cleanup(freep) struct portal *portal = calloc(1, sizeof(*portal));

	if (!portal)
		return NULL;
	portal->isns = isns ? isns_server_new() : NULL;
	if (isns && !portal->isns)
		return NULL;
	portal->manager = manager;
	portal->number = manager->last_portal++;
	portal->address = stored->address;
	portal->options = stored->options;
	memcpy(portal->file, stored->file, sizeof(portal->file));
	iscsi_address_format(&portal->address, false, portal->name);
	list_init(&portal->instances);
	list_init(&portal->commands);
	list_append(&manager->portals, &portal->node);
	return take(portal);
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

static void end_discovery(struct portal *portal)
{
	portal->discovered_us = wall_clock_us();
	commands_release(&portal->commands);
}

void portal_on_result_applied(struct portal *portal, const struct iscsi_discovery_summary *summary)
{
	char text[256];

	portal->state = MANAGER_PORTAL_OK;
	portal->last_fault.code = 0;
	portal->pause_ms = 0;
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
	emit(portal, MANAGER_PORTAL_DISCOVERING, text);
	if (list_empty(&portal->commands)) /* otherwise the command's issuer starts the logins */
		reconcile_add_logins(portal->manager, NULL);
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

	if (!portal->discovery_timer && timer_new(manager->setup.event, on_discovery_timer, portal,
						  &portal->discovery_timer, NULL) < 0)
		return;
	timer_set_earlier(portal->discovery_timer, manager_now_ms(manager) + delay_ms);
}

/*
 * Retries after any error, because an array that rejects logins while it starts may accept them
 * later.
 */
static void schedule_retry(struct portal *portal)
{
	portal->pause_ms = portal->pause_ms == 0 ? RETRY_FIRST_MS
						 : MIN_OF(2 * portal->pause_ms, RETRY_MAX_MS);
	if (portal->discovery_timer)
		timer_stop(portal->discovery_timer);
	portal_schedule_discovery(portal, portal->pause_ms);
}

void portal_fail(struct portal *portal, const struct fault *fault)
{
	const bool reported = portal->last_fault.code == fault->code &&
			      strcmp(portal->last_fault.text, fault->text) == 0;

	portal->last_fault = *fault;
	portal->state = MANAGER_PORTAL_FAILED;
	if (!reported)
		emit(portal, MANAGER_PORTAL_DISCOVERING, fault->text);
	commands_fail(&portal->commands, fault);
	end_discovery(portal);
	schedule_retry(portal);
}

bool portal_algorithms_left(const struct manager *manager, unsigned int attempt)
{
	uint8_t offer[ISCSI_CHAP_OFFER_MAX];

	return iscsi_chap_offer(manager->setup.config->chap.algorithms, 0, attempt + 1, offer) > 0;
}

static void start_send_targets(struct portal *portal);

static void on_done(void *owner, struct iscsi_discovery *found, enum iscsi_login_retry retry,
		    const struct fault *fault)
{
	struct portal *portal = owner;

	portal->run = NULL;
	if (retry == ISCSI_LOGIN_RETRY_AUTH &&
	    portal_algorithms_left(portal->manager, portal->auth_attempt)) {
		portal->auth_attempt++;
		start_send_targets(portal);
		return;
	}
	if (fault) {
		struct fault reported_error = *fault;

		fault_prefix(&reported_error, "cannot discover targets at %s", portal->name);
		reported_error.cause = reported_error.code == -EACCES ? CAUSE_DISCOVERY_REFUSED
								      : CAUSE_DISCOVERY_FAILED;
		portal_fail(portal, &reported_error);
		return;
	}
	if (portal_result_begin(portal, found) < 0)
		portal_fail(portal,
			    &(struct fault){
				    .code = -ENOMEM,
				    .text = "cannot store the discovered targets: out of memory" });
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
	    chap->discovery_user[0] && manager->node.discovery_secret.length > 0) {
		if (credentials->auth == STORE_AUTH_NONE)
			credentials->auth = STORE_AUTH_CHAP;
		memcpy(credentials->user, chap->discovery_user, sizeof(credentials->user));
		credentials->secret = manager->node.discovery_secret;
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
	plan->offer.header_digest = ISCSI_DIGEST_OFFER_NONE;
	plan->offer.data_digest = ISCSI_DIGEST_OFFER_NONE;
	plan->isid = portal_isid(manager, params->number);
	return 0;
}

static void start_send_targets(struct portal *portal)
{
	struct manager *manager = portal->manager;
	const struct discovery_params params = { &portal->address, &portal->options, portal->number,
						 portal->auth_attempt };
	struct login_plan plan;
	struct fault fault = { 0 };
	int code = portal_plan(manager, &params, &plan, &fault);

	if (code == 0)
		code = discovery_run_start(manager->setup.event, manager->setup.pool, &plan,
					   on_done, portal, &portal->run, &fault);
	login_plan_wipe(&plan);
	if (code < 0)
		portal_fail(portal, &fault);
}

void portal_discover(struct portal *portal, struct command *command)
{
	assert(!is_discovering(portal));
	command_join(&portal->commands, command);
	/* A background retry or refresh keeps the previous state visible in the status. */
	if (command || portal->state == MANAGER_PORTAL_NEW)
		portal->state = MANAGER_PORTAL_DISCOVERING;
	portal->auth_attempt = 0;
	if (portal->isns)
		isns_server_query(portal);
	else
		start_send_targets(portal);
}

/* Lets @command share a discovery that another command started, and receive its complete result. */
static void join(struct portal *portal, struct command *command)
{
	command_join(&portal->commands, command);
	portal_result_replay(portal, command);
}

/* ---- startup ---- */

int portals_load(struct manager *manager, const struct store_image *image, struct fault *fault)
{
	for (size_t i = 0; i < image->portal_count; i++)
		if (!portal_new(manager, &image->portals[i], false))
			return fault_set(fault, -ENOMEM,
					 "cannot load the stored portals: out of memory");
	for (size_t i = 0; i < image->isns_server_count; i++)
		if (!portal_find(manager, &image->isns_servers[i].address) &&
		    !portal_new(manager, &image->isns_servers[i], true))
			return fault_set(fault, -ENOMEM,
					 "cannot load the stored iSNS servers: out of memory");
	return 0;
}

/* ---- commands ---- */

/* A portal change that waits for the state database. */
struct portal_change {
	struct manager *manager;
	struct store_portal stored;
	bool transient;
	struct command *command;
};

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

static void on_added(void *owner, int code, const struct fault *fault)
{
	struct portal_change *change = owner;
	struct manager *manager = change->manager;
	struct portal *portal = NULL;

	if (code == 0) {
		portal = portal_find(manager, &change->stored.address);
		if (portal) {
			portal->options = change->stored.options;
			memcpy(portal->file, change->stored.file, sizeof(portal->file));
			sessions_inherit(manager);
		} else {
			portal = portal_new(manager, &change->stored, false);
		}
	}
	if (code < 0) {
		command_fail(change->command, fault);
	} else if (!portal) {
		command_fail(change->command,
			     &(struct fault){ .code = -ENOMEM,
					      .text = "cannot add the portal: out of memory" });
	} else {
		portal->transient = change->transient;
		portal_rediscover(portal, change->command);
	}
	command_release(change->command);
	free(change);
}

/*
 * Prepares the update of an existing portal. A configuration file specifies all options, a command
 * only those that change. Returns true if the portal must be stored again.
 */
static bool prepare_update(struct portal *portal, const struct manager_login_options *given,
			   struct portal_change *change)
{
	const bool by_file = change->stored.file[0];
	bool changes;

	if (!by_file)
		options_keep_omitted(&change->stored.options, given, &portal->options);
	changes = by_file ||
		  !options_same(portal->manager, &change->stored.options, &portal->options);
	command_part(change->command, portal->name, changes ? "options updated" : "already exists",
		     NULL);
	if (!by_file)
		memcpy(change->stored.file, portal->file, sizeof(portal->file));
	change->transient = change->transient && portal->transient;
	return changes || portal->transient != change->transient;
}

int manager_portal_add(struct manager *manager, const char *portal,
		       const struct manager_login_options *options,
		       const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep) struct portal_change *change = calloc(1, sizeof(*change));
	struct store_change put = { .kind = STORE_PUT_PORTAL };
	struct portal *found;
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot add the portal: out of memory");
	change->manager = manager;
	change->transient = options && options->transient;
	code = iscsi_address_parse(portal, &change->stored.address, fault);
	if (code < 0)
		return code;
	change->stored.address.has_tag = false;
	change->stored.address.tag = 0;
	if (options && options->file)
		snprintf(change->stored.file, sizeof(change->stored.file), "%s", options->file);
	found = portal_find(manager, &change->stored.address);
	if (portal_check_kind(found, false, fault) < 0)
		return -EEXIST;
	if (!found && iscsi_address_check(&change->stored.address, fault) < 0)
		return -EINVAL;
	if (found)
		change->stored.address = found->address;
	if (found && found->file[0] && options && !options->file &&
	    (options->has_auth || options->values.given != 0))
		return reconcile_check_not_declared(found->file, "the portal", fault);
	code = options_from_login(manager, options, &change->stored.options, fault);
	if (code == 0)
		code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	if ((found && !prepare_update(found, options, change)) || change->transient) {
		on_added(take(change), 0, NULL);
		return 0;
	}
	put.portal = change->stored;
	code = manager_store(manager, &put, 1, on_added, change, fault);
	if (code < 0)
		command_discard(change->command);
	else
		take(change);
	return code;
}

static void on_removed(void *owner, int code, const struct fault *fault)
{
	struct portal_change *change = owner;
	struct portal *portal = portal_find(change->manager, &change->stored.address);

	if (code < 0) {
		command_fail(change->command, fault);
	} else if (portal) {
		removed_note(change->manager, portal->isns ? "iSNS server" : "portal",
			     portal->name);
		if (portal->isns)
			isns_server_deregister(portal);
		portal_free(portal);
	}
	command_release(change->command);
	free(change);
}

static struct portal *find_by_text(struct manager *manager, const char *text, struct fault *fault)
{
	struct iscsi_address address;
	struct portal *portal;

	if (iscsi_address_parse(text, &address, fault) < 0)
		return NULL;
	portal = portal_find(manager, &address);
	if (portal && !portal->isns)
		return portal;
	fault_set_cause(fault, CAUSE_PORTAL_NOT_FOUND, -ENOENT, "portal %s not found", text);
	return NULL;
}

int portal_remove(const struct portal *portal, const struct manager_reply *reply,
		  struct fault *fault)
{
	struct manager *manager = portal->manager;
	struct store_change removal = { .kind = STORE_REMOVE_PORTAL };
	cleanup(freep) struct portal_change *change = calloc(1, sizeof(*change));
	int code;

	if (!change)
		return fault_set(fault, -ENOMEM, "cannot remove the portal: out of memory");
	change->manager = manager;
	change->stored.address = portal->address;
	code = command_new(manager, reply, &change->command, fault);
	if (code < 0)
		return code;
	removal.portal = change->stored;
	code = manager_store(manager, &removal, 1, on_removed, change, fault);
	if (code < 0)
		command_discard(change->command);
	else
		take(change);
	return code;
}

/* Replies to the removal of a portal that does not exist. */
static int reply_not_found(struct manager *manager, const char *text,
			   const struct manager_reply *reply, struct fault *fault)
{
	char name[ISCSI_ADDRESS_TEXT_SIZE];
	struct removed_suggestions others = { 0 };
	struct iscsi_address address;
	const struct portal *portal;

	if (iscsi_address_parse(text, &address, fault) < 0)
		return -EINVAL;
	list_for_each(portal, &manager->portals, node)
		if (!portal->isns)
			removed_suggest(&others, portal->name);
	return removed_reply(manager, reply, "portal", iscsi_address_format(&address, false, name),
			     &others, CAUSE_PORTAL_NOT_FOUND, fault);
}

int manager_portal_remove(struct manager *manager, const char *portal,
			  const struct manager_reply *reply, struct fault *fault)
{
	struct fault own = { 0 };
	const struct portal *found = find_by_text(manager, portal, &own);

	if (!found && own.code == -ENOENT)
		return reply_not_found(manager, portal, reply, fault);
	if (!found && fault)
		*fault = own;
	if (!found)
		return own.code;
	if (reconcile_check_not_declared(found->file, "the portal", fault) < 0)
		return -EPERM;
	return portal_remove(found, reply, fault);
}

int manager_portal_refresh(struct manager *manager, const char *portal,
			   const struct manager_reply *reply, struct fault *fault)
{
	struct portal *only = NULL;
	struct fault own = { 0 };
	struct command *command;
	struct portal *each;
	int code;

	if (portal) {
		only = find_by_text(manager, portal, fault ? fault : &own);
		if (!only)
			return fault ? fault->code : own.code;
	}
	code = command_new(manager, reply, &command, fault);
	if (code < 0)
		return code;
	list_for_each(each, &manager->portals, node) {
		if (only ? each == only : !each->isns)
			portal_rediscover(each, command);
	}
	command_release(command);
	return 0;
}
