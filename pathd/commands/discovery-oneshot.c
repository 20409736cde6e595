/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One-shot SendTargets discovery. The result goes to the caller; pathd keeps neither the portal nor
 * its targets.
 */
#include <stdlib.h>

#include "base/cleanup.h"
#include "discovery/address-scope.h"
#include "util/memory.h"
#include "internal.h"
#include "login-interfaces.h"

struct oneshot {
	struct list node; /* in manager->operations->discoveries */
	struct manager *manager;
	struct iscsi_address portal;
	struct store_options options;
	char from[PLANE_INTERFACE_SIZE];
	uint32_t number;
	unsigned int auth_attempt;
	struct discovery_run *run;
	struct command *command;
};

static void free_oneshot(struct oneshot *oneshot)
{
	discovery_run_cancel(oneshot->run);
	list_remove(&oneshot->node);
	free(oneshot);
}

void discovery_oneshots_free(struct manager *manager)
{
	while (!list_empty(&manager->operations->discoveries))
		free_oneshot(list_first(&manager->operations->discoveries, struct oneshot, node));
}

static void report_targets(const struct oneshot *oneshot, const struct iscsi_discovery *found)
{
	struct iscsi_discovery_record record;
	char address[ISCSI_ADDRESS_TEXT_SIZE];
	size_t cursor = 0;

	while (iscsi_discovery_next(found, &cursor, &record)) {
		address_localize(&record.address, &oneshot->portal);
		command_part(oneshot->command, record.raw_name,
			     iscsi_address_format(&record.address, true, address), NULL);
	}
}

static int start_discovery(struct oneshot *oneshot, struct fault *fault);

static void on_done(void *owner, struct iscsi_discovery *found, enum iscsi_login_retry retry,
		    const struct fault *fault)
{
	struct oneshot *oneshot = owner;
	struct command *command = oneshot->command;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	struct fault prefixed = { 0 };

	oneshot->run = NULL;
	if (fault)
		prefixed = *fault;
	if (retry == ISCSI_LOGIN_RETRY_AUTH &&
	    portal_algorithms_left(oneshot->manager, oneshot->auth_attempt)) {
		oneshot->auth_attempt++;
		if (start_discovery(oneshot, &prefixed) == 0)
			return;
	}
	if (fault) {
		fault_prefix(&prefixed, "cannot discover targets at %s",
			     iscsi_address_format(&oneshot->portal, false, portal));
		command_fail(command, &prefixed);
	} else {
		report_targets(oneshot, found);
		iscsi_discovery_free(found);
	}
	free_oneshot(oneshot);
	command_release(command);
}

static int start_discovery(struct oneshot *oneshot, struct fault *fault)
{
	const struct discovery_params params = { &oneshot->portal, &oneshot->options,
						 oneshot->number, oneshot->auth_attempt,
						 oneshot->from };
	struct manager *manager = oneshot->manager;
	struct login_plan plan;
	int code = portal_plan(manager, &params, &plan, fault);

	plan.may_detect_chap = true;
	if (code == 0)
		code = discovery_run_start(manager->setup.event, manager->setup.pool, &plan,
					   on_done, oneshot, &oneshot->run, fault);
	login_plan_wipe(&plan);
	return code;
}

int manager_discover(struct manager *manager, const char *portal,
		     const struct manager_login_options *options, const struct manager_reply *reply,
		     struct fault *fault)
{
	struct oneshot *oneshot = memory_new(sizeof(*oneshot));
	int code;

	list_append(&manager->operations->discoveries, &oneshot->node);
	oneshot->manager = manager;
	/* Use a new portal number, so that concurrent discoveries have different ISIDs. */
	oneshot->number = portal_new_number(manager);
	code = iscsi_address_parse(portal, &oneshot->portal, fault);
	if (code == 0)
		code = iscsi_address_check(&oneshot->portal, fault);
	if (code == 0)
		code = login_interfaces_for_discovery(options, oneshot->from, fault);
	if (code == 0)
		code = options_from_login(manager, options, &oneshot->options, fault);
	if (code == 0) {
		oneshot->command = command_new(manager, reply);
		code = start_discovery(oneshot, fault);
		if (code < 0)
			command_discard(oneshot->command);
	}
	if (code < 0)
		free_oneshot(oneshot);
	return code;
}
