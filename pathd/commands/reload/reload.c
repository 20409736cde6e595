/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Makes the declared portals, logins and maps what a new host would build from the same files.
 *
 * Declared portals and logins are stored like those added by command, together with the name of
 * their file. They therefore survive an unreadable secret and a failed discovery, and are removed
 * when no file declares them any more. Objects added by command are not removed. Every change made
 * here could also be made by a command.
 */
#include "commands/ipsec-commands.h"
#include "util/timer.h"

#include "steps.h"

constexpr uint32_t FIRST_RETRY_MS = 1000; /* our choice: adoption has usually finished by then */
constexpr uint32_t RETRY_MS = 10000;      /* our choice: how soon a released volume is noticed */
constexpr uint32_t DISCOVERY_MS = 20000;  /* with RETRY_MS, well below a minute after a grant */

static int on_timer(sd_event_source *source, uint64_t usec, void *owner);

static void retry_after(struct manager *manager, uint32_t delay_ms)
{
	struct manager_operations *operations = manager->operations;

	if (!operations->config_has_postponed_login && !reconcile_has_surplus_logins(manager) &&
	    !reconcile_has_surplus_maps(manager) && !reconcile_awaits_discovery(manager))
		return;
	if (!operations->config_timer)
		operations->config_timer = timer_new(manager->setup.event, on_timer, manager);
	timer_set_earlier(operations->config_timer, manager_now_ms(manager) + delay_ms);
}

static void retry_soon(struct reconcile_run *run)
{
	retry_after(run->manager, FIRST_RETRY_MS);
}

static void retry_later(struct reconcile_run *run)
{
	if (!run->dry_run)
		retry_after(run->manager, RETRY_MS);
}

/* The array may grant this host access at any time. An iSNS server is polled anyway. */
static void poll_portals(struct reconcile_run *run)
{
	struct portal *portal;

	if (!reconcile_awaits_discovery(run->manager))
		return;
	list_for_each(portal, &run->manager->discovery->portals, node)
		if (!portal->isns)
			portal_schedule_discovery(portal, DISCOVERY_MS);
}

static void add_postponed_logins(struct reconcile_run *run)
{
	struct manager_operations *operations = run->manager->operations;

	if (!operations->config_has_postponed_login)
		return;
	operations->config_has_postponed_login = false;
	reconcile_add_logins(run);
}

/* Finishes what had to wait. A pending login may be about to replace one that looks surplus. */
static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	static const reconcile_phase phases[] = {
		poll_portals,           add_postponed_logins, reconcile_remove_logins,
		reconcile_exclude_maps, retry_later,          nullptr
	};
	static const reconcile_phase busy[] = { poll_portals, retry_later, nullptr };
	struct manager *manager = owner;

	reconcile_run(manager, nullptr, false,
		      list_empty(&manager->operations->config_steps) ? phases : busy);
	return 0;
}

/* Starts a separate run, so that the logins that need no discovery do not wait for one. */
static void start_portals(struct reconcile_run *run)
{
	static const reconcile_phase phases[] = { reconcile_add_portals, reconcile_add_logins,
						  retry_soon, nullptr };
	struct portal *portal;

	list_for_each(portal, &run->manager->discovery->portals, node)
		portal_discover(portal, nullptr);
	reconcile_run(run->manager, nullptr, false, phases);
}

void reconcile_at_startup(struct manager *manager)
{
	static const reconcile_phase phases[] = {
		reconcile_cancel_logins,
		reconcile_rename_maps,
		reconcile_remove_portals,
		start_portals,
		reconcile_add_logins,
		retry_soon,
		nullptr,
	};

	reconcile_run(manager, nullptr, false, phases);
}

void reconcile_add_discovered(struct manager *manager)
{
	static const reconcile_phase phases[] = { reconcile_add_discovered_logins, retry_later,
						  nullptr };

	reconcile_run(manager, nullptr, false, phases);
}

static void apply_ipsec(struct reconcile_run *run)
{
	ipsec_apply_config(run->manager, run->command, run->dry_run);
}

static void reload(struct manager *manager, const struct config *old, bool dry_run,
		   const struct manager_reply *reply)
{
	/* Logins inherit the options of their portal, and old paths go when the new ones work. */
	static const reconcile_phase phases[] = {
		apply_ipsec,
		reconcile_remove_portals,
		reconcile_add_portals,
		reconcile_add_logins,
		reconcile_remove_logins,
		reconcile_exclude_maps,
		reconcile_rename_maps,
		reconcile_report_unmatched,
		retry_later,
		nullptr,
	};
	struct command *command = command_new(manager, reply);

	if (old)
		reconcile_report_edits(manager, old, command, dry_run);
	reconcile_run(manager, command, dry_run, phases);
}

void manager_apply_config(struct manager *manager, const struct config *old,
			  const struct manager_reply *reply)
{
	reload(manager, old, false, reply);
}

void reconcile_preview(struct manager *manager, const struct config *old,
		       const struct manager_reply *reply)
{
	reload(manager, old, true, reply);
}
