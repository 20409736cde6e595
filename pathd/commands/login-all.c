/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The login to all targets, for arrays that have one target for each port or volume. */
#include <errno.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "pathd/cause.h"
#include "util/memory.h"

#include "internal.h"

static void on_part(void *command, const struct manager_part *part)
{
	command_report(command, part);
}

static void on_done(void *command, const struct fault *fault)
{
	if (fault)
		command_fail(command, fault);
	command_release(command);
}

/* Copies the @portals that @target has to @out, and returns their number. */
static size_t select_portals(const struct target *target, const char *const *portals, size_t count,
			     const char **out)
{
	size_t selected = 0;

	for (size_t i = 0; i < count; i++) {
		struct iscsi_address address;

		if (iscsi_address_parse(portals[i], &address, nullptr) == 0 &&
		    target_address(target, &address))
			out[selected++] = portals[i];
	}
	return selected;
}

int manager_login_all(struct manager *manager, const char *source, const char *const *portals,
		      size_t portal_count, const struct manager_login_options *options,
		      const struct manager_reply *reply, struct fault *fault)
{
	cleanup(freep)
		const char **own = (const char **)memory_new_array(portal_count + 1, sizeof(*own));
	const struct portal *portal = nullptr;
	struct iscsi_address address;
	struct target *target, *after;
	struct command *command;
	bool any = false;

	for (size_t i = 0; i < portal_count; i++)
		if (iscsi_address_parse(portals[i], &address, fault) < 0)
			return -EINVAL;
	if (source) {
		if (iscsi_address_parse(source, &address, fault) < 0)
			return -EINVAL;
		portal = portal_find(manager, &address);
		if (!portal)
			return fault_set_cause(fault, CAUSE_PORTAL_NOT_FOUND, -ENOENT,
					       "%.200s is not a discovery portal", source);
	}
	command = command_new(manager, reply);
	list_for_each_safe(target, after, &manager->discovery->targets, node) {
		const struct manager_reply part = { .part = on_part,
						    .done = on_done,
						    .owner = command };
		const size_t count = select_portals(target, portals, portal_count, own);
		struct fault refusal = { 0 };

		if (!target_is_reported(target) ||
		    (portal && !target_is_reported_by(target, portal)) ||
		    (portal_count > 0 && count == 0))
			continue;
		any = true;
		if (manager_login(manager, target->name, own, count, options, &part, &refusal) < 0)
			command_part(command, target->name, nullptr, &refusal);
		else
			command_hold(command);
	}
	if (any) {
		command_release(command);
		return 0;
	}
	command_discard(command);
	return fault_set_cause(fault, CAUSE_TARGET_NOT_FOUND, -ENOENT, "no target is known%s",
			       source || portal_count > 0 ? " at that portal" : "");
}
