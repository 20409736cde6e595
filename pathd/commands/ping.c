/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Checks a portal with a discovery login. ICMP would not detect a firewall that blocks iSCSI, and a
 * TCP connect alone would not detect a hung target, whose kernel still accepts connections.
 */
#include "ping.h"

#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "connect/mtu-probe.h"
#include "host/interface.h"
#include "internal.h"
#include "util/memory.h"
#include "util/timer.h"

struct ping {
	struct list node; /* in manager->operations->pings */
	struct sd_event *event;
	struct login_driver *driver; /* NULL after the login */
	struct mtu_probe *probe;     /* follows the login */
	uint64_t begun_us;
	char from[PLANE_INTERFACE_SIZE];
	/* The result of the login. */
	uint64_t time_us;
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	char local[LOGIN_LOCAL_SIZE];
	char interface[IF_NAMESIZE];
	struct fault refusal;
	manager_ping_fn done;
	void *owner;
};

/* Reads the clock directly, because the event loop's time is that of the start of the iteration. */
void pings_free(struct manager *manager)
{
	struct ping *ping;
	struct ping *after;

	list_for_each_safe(ping, after, &manager->operations->pings, node) {
		login_driver_cancel(ping->driver);
		mtu_probe_cancel(ping->probe);
		list_remove(&ping->node);
		free(ping);
	}
}

/* A rejected login still shows that an iSCSI target is responding. */
static bool is_refusal(const struct fault *fault)
{
	return (fault->cause >= CAUSE_LOGIN_REFUSED && fault->cause <= CAUSE_LOGIN_NO_RESOURCES) ||
	       fault->cause == CAUSE_TARGET_WITHOUT_CHAP ||
	       fault->cause == CAUSE_DIGEST_NEGOTIATION_FAILED;
}

static void on_probed(void *owner, uint32_t lost_bytes)
{
	cleanup(freep) struct ping *ping = owner;
	const struct manager_ping_result result = {
		.portal = ping->portal,
		.time_us = ping->time_us,
		.local = ping->local,
		.interface = ping->interface,
		.refusal = ping->refusal.text,
		.lost_segment_bytes = lost_bytes,
	};

	list_remove(&ping->node);
	ping->done(ping->owner, &result, NULL);
}

static bool is_local(const union resolve_address *peer)
{
	char interface[IF_NAMESIZE];

	interface_to(peer, interface);
	return strcmp(interface, "lo") == 0;
}

static void on_login(void *owner, const struct login_result *result)
{
	struct ping *ping = owner;

	ping->driver = NULL;
	ping->time_us = monotonic_clock_us() - ping->begun_us;
	if (result->fd >= 0)
		close(result->fd);
	if (result->fault && !is_refusal(result->fault)) {
		list_remove(&ping->node);
		ping->done(ping->owner, NULL, result->fault);
		free(ping);
		return;
	}
	if (result->fault)
		ping->refusal = *result->fault;
	iscsi_address_format(&result->address, false, ping->portal);
	memcpy(ping->local, result->local, sizeof(ping->local));
	memcpy(ping->interface, result->interface, sizeof(ping->interface));
	if (!is_local(&result->peer))
		ping->probe = mtu_probe_start(ping->event, &result->peer, ping->from, on_probed,
					      ping);
	if (!ping->probe)
		on_probed(ping, 0);
}

static int make_plan(struct manager *manager, const char *portal, const char *from,
		     struct login_plan *plan, struct fault *fault)
{
	const struct config_session *config = &manager->setup.config->session;

	*plan = (struct login_plan){
		.manager = manager,
		.isid = portal_isid(manager, portal_new_number(manager)),
		.offer = config->offer,
		.login_timeout_ms = config->login_timeout_ms,
		.auth_methods = ISCSI_AUTH_NONE,
	};
	if (iscsi_address_parse(portal, &plan->address, fault) < 0 ||
	    iscsi_address_check(&plan->address, fault) < 0 ||
	    (from && interface_check(from, fault) < 0))
		return fault->code;
	plan->offer.header_digest = ISCSI_DIGEST_OFFER_NONE;
	plan->offer.data_digest = ISCSI_DIGEST_OFFER_NONE;
	memcpy(plan->initiator_name, manager->node.name, sizeof(plan->initiator_name));
	snprintf(plan->from, sizeof(plan->from), "%s", from ? from : "");
	return 0;
}

int manager_ping(struct manager *manager, const char *portal, const char *from,
		 manager_ping_fn done, void *owner, struct fault *fault)
{
	cleanup(freep) struct ping *ping = memory_new(sizeof(*ping));
	struct login_plan plan;

	*ping = (struct ping){
		.event = manager->setup.event,
		.begun_us = monotonic_clock_us(),
		.done = done,
		.owner = owner,
	};
	snprintf(ping->from, sizeof(ping->from), "%s", from ? from : "");
	if (make_plan(manager, portal, from, &plan, fault) < 0 ||
	    login_driver_start(manager->setup.event, manager->setup.pool, &plan, on_login, ping,
			       &ping->driver, fault) < 0)
		return fault->code;
	list_append(&manager->operations->pings, &take(ping)->node);
	return 0;
}
