/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Adopts the sessions that existed in the data plane before this daemon started. Running sessions
 * are adopted without a login and without interrupting I/O, and their LUNs are probed as after a
 * login. Until all of them have settled, the data plane does not change the tables of pre-existing
 * maps, because some of their paths are not known yet.
 */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "connect/ipsec/ipsec.h"
#include "commands/internal.h"
#include "util/log.h"
#include "host/interface.h"
#include "util/memory.h"
#include "util/timer.h"
#include "maps/paths/paths.h"

#define ADOPTION_MS 10000     /* our limit: how long maps wait for sessions that do not come up */
#define ADOPTION_MORE_MS 2000 /* extension, repeated while paths keep arriving */

/* Copies of the entries from plane_host_ops.found(), which are valid only during its callback. */
struct found_list {
	struct plane_found *all;
	size_t count;
	size_t capacity;
};

static void collect_found(void *owner, const struct plane_found *found)
{
	struct found_list *found_list = owner;

	if (found_list->count == found_list->capacity) {
		const size_t capacity = found_list->capacity ? 2 * found_list->capacity : 16;
		struct plane_found *grown = memory_resize(found_list->all, capacity,
							  sizeof(*found_list->all));

		found_list->all = grown;
		found_list->capacity = capacity;
	}
	found_list->all[found_list->count++] = *found;
}

/* ---- sessions ---- */

static int create_session(struct manager *manager, const struct plane_found *found,
			  struct session **out, struct fault *fault)
{
	const struct plane_session_names *names = &found->names;
	const enum login_adapter adapter = found->negotiated.parameters.rdma ? LOGIN_ADAPTER_ISER
									     : LOGIN_ADAPTER_TCP;
	char name[ISCSI_NAME_SIZE] = "";
	const struct login_record *record;
	struct target *target;
	struct store_options options = { 0 };
	struct session_request request = {
		.address = &names->address,
		.options = &options,
		.initiator_name = names->initiator_name[0] ? names->initiator_name
							   : manager->node.name,
		.from = names->interface,
		.slot = names->slot,
		.expected = true,
	};

	iscsi_name_normalize(names->target_name, name, NULL);
	target = target_get(manager, name);
	target_set_spelling(target, names->target_name);
	request.target = target;
	/* The early-boot instance numbers its slots independently, so look the slot up by ISID. */
	if (found->owned)
		isids_find_slot(manager->isids, request.initiator_name, name, &names->isid,
				&request.slot);
	if (!found->owned || session_has_slot(manager, target, request.slot))
		request.slot = session_free_slot(manager, target, &names->address, NULL);
	else if (!iscsi_isid_is_open_iscsi(&names->isid)) /* see resume_session() */
		request.isid = &names->isid;
	record = login_record_at(target, request.slot);
	if (record) {
		options = *record->options;
		request.from = record->from[0] ? record->from : names->interface;
		request.login_id = record->id;
		request.all_portals = record->all_portals;
	} else {
		target_options(target, &names->address, &options);
	}
	if (options_value(manager, &options, LOGIN_ADAPTER) != adapter)
		login_set(&options.values, LOGIN_ADAPTER, adapter);
	return session_new(manager, &request, out, fault);
}

/*
 * Returns whether the session's socket is tied to IPsec. This cannot be read from the socket, so it
 * is inferred. Only pathd ties sockets, and if the drop policy was missing at startup, the previous
 * daemon may not have known yet that the portal needs IPsec.
 */
static bool is_tied_to_ipsec(struct session *session, const struct plane_found *found)
{
	const struct ipsec_portal *portal = ipsec_find(session->nexus.manager, &session->link.peer);

	return found->owned && portal && portal->had_drop_policy;
}

static void resume_session(struct session *session, const struct plane_found *found,
			   uint32_t number)
{
	const uint64_t now_ms = manager_now_ms(session->nexus.manager);
	struct session_link *link = &session->link;

	session->nexus.ever_connected = true;
	login_update_acknowledgement(session);
	session->foreign_login = !found->owned;
	if (found->chap)
		link->auth = found->mutual_chap ? STORE_AUTH_MUTUAL : STORE_AUTH_CHAP;
	else if (found->owned)
		link->auth = session->options->credentials.auth;
	session_note_auth(session);
	if (!session->kept_for_boot)
		login_keep_for_boot(session);
	session->retry.down_since_ms = now_ms;
	link->negotiated = memory_new(sizeof(*link->negotiated));
	*link->negotiated = found->negotiated;
	/*
	 * Registrations belong to the ISID, so keep that of open-iscsi. It contains the kernel's
	 * session ID, which is unique only until the next boot, so it is not stored.
	 */
	if (iscsi_isid_is_open_iscsi(&found->negotiated.isid))
		session->identity.login_isid = found->negotiated.isid;
	if (!found->running) {
		write_drain_begin(session, number, (struct write_drain_loss){ 0 });
		write_drain_restore(session);
		drain_on_adoption(session);
		session_connect(session, true);
		return;
	}
	session->nexus.number = number;
	session->nexus.adoption.number = number;
	link->up_ms = now_ms;
	resolve_numeric(found->peer_address, found->peer_port, &link->peer);
	link->ipsec = is_tied_to_ipsec(session, found);
	iscsi_address_format(&session->identity.address, false, link->address);
	session_find_interface(session, &link->peer);
	portal_checks_on_login(session);
	nexus_bring_up(&session->nexus);
}

/*
 * Caches the address that the session is connected to. DNS may not respond now, because it may
 * depend on the unavailable storage.
 */
static void cache_host_address(struct manager *manager, const struct plane_found *found)
{
	const struct iscsi_address *requested = &found->names.address;
	union resolve_address address;

	if (resolve_numeric(requested->host, requested->port, &address) < 0 &&
	    found->peer_address[0] &&
	    resolve_numeric(found->peer_address, requested->port, &address) == 0)
		known_hosts_put(&manager->hosts, requested->host, &address);
}

static void adopt_session(struct manager *manager, const struct plane_found *found)
{
	struct plane_session_config config;
	struct plane_session_names names;
	struct session *session;
	struct fault fault = { 0 };

	if (create_session(manager, found, &session, &fault) < 0) {
		log_line(LOG_LEVEL_ERROR, "cannot adopt a session to %s, leaving it unmanaged: %s",
			 found->names.target_name, fault.text);
		return;
	}
	cache_host_address(manager, found);
	session_fill_config(session, &names, &config);
	if (manager->setup.plane_ops->host->nexus_adopt(manager->plane, &config, found->key,
							&fault) < 0) {
		log_line(LOG_LEVEL_WARNING, "cannot adopt the session to %s at %s: %s",
			 session->nexus.target, session->nexus.portal, fault.text);
		session->discarded = true; /* the data plane never knew this session ID */
		session_free(session);
		return;
	}
	nexus_adoption_begin(&session->nexus);
	named_event(manager, EVENT_STATE_CHANGE, MANAGER_EVENT_INFO, "session",
		    session->nexus.portal, "adopted the session to %s, %s", session->nexus.target,
		    found->running ? "running" : "not logged in");
	resume_session(session, found, config.nexus);
}

static bool should_adopt(const struct manager *manager, const struct plane_found *found)
{
	char portal[ISCSI_ADDRESS_TEXT_SIZE];
	char name[ISCSI_NAME_SIZE];
	struct fault fault = { 0 };

	iscsi_address_format(&found->names.address, false, portal);
	if (iscsi_name_normalize(found->names.target_name, name, &fault) < 0) {
		log_line(LOG_LEVEL_WARNING, "ignoring a kernel session: %s", fault.text);
		return false;
	}
	if (found->owned || manager->setup.config->daemon.adopt == CONFIG_ADOPT_ALL)
		return true;
	named_event(
		manager, EVENT_SESSION_NOT_ADOPTED, MANAGER_EVENT_NOTICE, "session", portal,
		"only iscsid can reconnect the kernel session to %s, which pathd did not create; "
		"to let pathd do that, run `pathctl import`, which sets adopt=all",
		found->names.target_name);
	return false;
}

static void adopt_port(struct manager *manager, const struct plane_found *found)
{
	struct scsi_port *port = scsi_port_new(manager, found);

	if (port)
		nexus_adoption_begin(&port->nexus);
}

static void adopt(struct manager *manager, const struct plane_found *found)
{
	switch (found->kind) {
	case PLANE_FOUND_ISCSI:
		if (should_adopt(manager, found))
			adopt_session(manager, found);
		break;
	case PLANE_FOUND_SCSI:
		adopt_port(manager, found);
		break;
	}
}

/* ---- adoption as a whole ---- */

static int on_timer(sd_event_source *source, uint64_t usec, void *owner)
{
	struct manager *manager = owner;
	struct adoption *adoption = &manager->adoption;

	if (manager->maps->adopting > 0 && adoption->paths_placed != manager->maps->paths_placed) {
		adoption->paths_placed = manager->maps->paths_placed;
		timer_set(adoption->timer, manager_now_ms(manager) + ADOPTION_MORE_MS);
		return 0;
	}
	if (manager->maps->adopting > 0)
		log_line(LOG_LEVEL_WARNING,
			 "timed out waiting for the LUNs of %u sessions that existed before pathd "
			 "started; setting up maps without them",
			 manager->maps->adopting);
	adoption->timed_out = true;
	manager_settle_soon(manager);
	return 0;
}

void adoption_begin(struct manager *manager)
{
	const struct plane_host_ops *host = manager->setup.plane_ops->host;
	struct adoption *adoption = &manager->adoption;
	struct found_list found_list = { 0 };
	const struct map_record *record;

	if (!host)
		return;
	adoption->running = true;
	adoption->timer = timer_new(manager->setup.event, on_timer, manager);
	timer_set(adoption->timer, manager_now_ms(manager) + ADOPTION_MS);
	host->found(manager->plane, collect_found, &found_list);
	list_for_each(record, &manager->maps->records, node)
		no_path_set_preexisting(manager, record);
	for (size_t i = 0; i < found_list.count; i++)
		adopt(manager, &found_list.all[i]);
	free(found_list.all);
	manager_settle_soon(manager);
}

/*
 * The maps of settled sessions have been published by now, except those whose records are still
 * being stored.
 */
void adoption_check(struct manager *manager)
{
	struct adoption *adoption = &manager->adoption;

	if (!adoption->running || manager->maps->records_pending > 0 ||
	    (!adoption->timed_out &&
	     (manager->maps->adopting > 0 || reservations_pending(manager))))
		return;
	adoption->running = false;
	adoption->timer = sd_event_source_disable_unref(adoption->timer);
	manager->setup.plane_ops->host->adoption_end(manager->plane);
}

void adoption_free(struct manager *manager)
{
	sd_event_source_disable_unref(manager->adoption.timer);
}
