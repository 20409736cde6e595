/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "steps.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "util/memory.h"

static void advance(struct reconcile_run *run)
{
	while (*run->next && (run->pending == 0 || run->dry_run)) {
		run->pending++; /* a step may complete before the phase has started the others */
		(*run->next++)(run);
		run->pending--;
	}
	if (run->pending > 0)
		return;
	command_release(run->command);
	list_remove(&run->node);
	free(run);
}

void reconcile_run(struct manager *manager, struct command *command, bool dry_run,
		   const reconcile_phase *phases)
{
	struct reconcile_run *run = memory_new(sizeof(*run));

	*run = (struct reconcile_run){
		.manager = manager, .command = command, .next = phases, .dry_run = dry_run
	};
	list_append(&manager->operations->config_runs, &run->node);
	advance(run);
}

void reconcile_free(struct manager *manager)
{
	struct manager_operations *operations = manager->operations;

	while (!list_empty(&operations->config_steps))
		free(list_pop(&operations->config_steps, struct reconcile_step, node));
	while (!list_empty(&operations->config_runs))
		free(list_pop(&operations->config_runs, struct reconcile_run, node));
	sd_event_source_disable_unref(operations->config_timer);
}

struct reconcile_step *reconcile_step_new(struct reconcile_run *run, const char *detail,
					  const char *prediction, const char *format, ...)
{
	struct reconcile_step *step = memory_new(sizeof(*step));
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(step->object, sizeof(step->object), format, arguments);
	va_end(arguments);
	step->run = run;
	step->detail = run->dry_run ? prediction : detail;
	run->pending++;
	list_append(&run->manager->operations->config_steps, &step->node);
	return step;
}

void reconcile_step_done(void *owner, const struct fault *fault)
{
	struct reconcile_step *step = owner;
	struct reconcile_run *run = step->run;
	struct manager_part part = { .object = step->object,
				     .map = *step->map ? step->map : nullptr };

	if (step->detail) {
		part.detail = fault ? nullptr : step->detail;
		part.fault = fault;
		part.unchanged = fault && !step->is_stored;
		command_report(run->command, &part);
	} else if (fault) {
		part.detail = fault->text;
		part.warning = true;
		command_report(run->command, &part);
	}
	list_remove(&step->node); /* ->then must not see this step as pending */
	if (step->then && !run->dry_run)
		step->then(step, fault);
	free(step);
	if (--run->pending == 0)
		advance(run);
}

struct manager_reply reconcile_step_reply(struct reconcile_step *step)
{
	return (struct manager_reply){ .done = reconcile_step_done, .owner = step };
}

void reconcile_step_started(struct reconcile_step *step, int code, const struct fault *fault)
{
	if (code >= 0)
		return;
	step->is_stored = false;
	reconcile_step_done(step, fault);
}

bool reconcile_has_step(const struct manager *manager, const char *target_name, const char *portal,
			uint64_t login_id)
{
	const struct reconcile_step *step;

	list_for_each(step, &manager->operations->config_steps, node)
		if (!step->run->dry_run && strcmp(step->target_name, target_name) == 0 &&
		    strcmp(step->portal, portal) == 0 &&
		    (login_id == 0 || step->login_id == 0 || step->login_id == login_id))
			return true;
	return false;
}

void reconcile_warn(struct reconcile_run *run, const struct config_object *section,
		    const char *format, ...)
{
	char object[CONFIG_OBJECT_NAME_SIZE + CONFIG_OBJECT_FILE_SIZE + 32];
	char text[FAULT_TEXT_MAX + STORE_WWID_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	snprintf(object, sizeof(object), "[%s %s] in %s:%u", config_object_kind_name(section->kind),
		 section->name, section->file, section->line);
	command_report(run->command,
		       &(struct manager_part){ .object = object, .detail = text, .warning = true });
}
