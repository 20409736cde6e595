/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * One-shot SendTargets discovery. The result goes to the caller; pathd keeps neither the portal nor
 * its targets.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "address-scope.h"

struct question {
	struct list node; /* in manager->questions */
	struct manager *manager;
	struct iscsi_address portal;
	struct store_options options;
	uint32_t number;
	unsigned int auth_attempt;
	struct discovery_run *run;
	struct command *command;
};

static void free_question(struct question *question)
{
	discovery_run_cancel(question->run);
	list_remove(&question->node);
	free(question);
}

void questions_free(struct manager *manager)
{
	while (!list_empty(&manager->questions))
		free_question(list_first(&manager->questions, struct question, node));
}

static void tell(const struct question *question, const struct iscsi_discovery *found)
{
	struct iscsi_discovery_record record;
	char address[ISCSI_ADDRESS_TEXT_SIZE];
	size_t cursor = 0;

	while (iscsi_discovery_next(found, &cursor, &record)) {
		address_localize(&record.address, &question->portal);
		command_part(question->command, record.spelling,
			     iscsi_address_format(&record.address, true, address), NULL);
	}
}

static int ask(struct question *question, struct fault *fault);

static void on_done(void *owner, struct iscsi_discovery *found, enum iscsi_login_retry retry,
		    const struct fault *fault)
{
	struct question *question = owner;
	struct command *command = question->command;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	struct fault told = { 0 };

	question->run = NULL;
	if (fault)
		told = *fault;
	if (retry == ISCSI_LOGIN_RETRY_AUTH &&
	    portal_algorithms_left(question->manager, question->auth_attempt)) {
		question->auth_attempt++;
		if (ask(question, &told) == 0)
			return;
	}
	if (fault) {
		fault_prefix(&told, "cannot ask %s for its targets",
			     iscsi_address_format(&question->portal, false, portal));
		command_fail(command, &told);
	} else {
		tell(question, found);
		iscsi_discovery_free(found);
	}
	free_question(question);
	command_release(command);
}

static int ask(struct question *question, struct fault *fault)
{
	const struct portal_question asked = { &question->portal, &question->options,
					       question->number, question->auth_attempt };
	struct manager *manager = question->manager;
	struct login_plan plan;
	int code = portal_plan(manager, &asked, &plan, fault);

	if (code == 0)
		code = discovery_run_start(manager->setup.event, manager->setup.pool, &plan,
					   on_done, question, &question->run, fault);
	login_plan_wipe(&plan);
	return code;
}

int manager_discover(struct manager *manager, const char *portal,
		     const struct manager_login_options *options,
		     const struct manager_reply *reply, struct fault *fault)
{
	struct question *question = calloc(1, sizeof(*question));
	int code;

	if (!question)
		return fault_set(fault, -ENOMEM, "no memory for a discovery");
	list_append(&manager->questions, &question->node);
	question->manager = manager;
	/* Use a new portal number, so that concurrent discoveries have different ISIDs. */
	question->number = manager->last_portal++;
	code = iscsi_address_parse(portal, &question->portal, fault);
	if (code == 0)
		code = iscsi_address_check(&question->portal, fault);
	if (code == 0)
		code = options_from_login(manager, options, &question->options, fault);
	if (code == 0)
		code = command_new(manager, reply, &question->command, fault);
	if (code == 0) {
		code = ask(question, fault);
		if (code < 0)
			command_drop(question->command);
	}
	if (code < 0)
		free_question(question);
	return code;
}
