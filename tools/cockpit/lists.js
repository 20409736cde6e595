// SPDX-License-Identifier: LGPL-2.1-or-later
// The tabs for targets, reservations and events.
import * as dialogs from "./dialogs.js";
import { badge, button, card, count, formatTime, h, prose, row, table } from "./dom.js";
import { call, eventsAfter } from "./varlink.js";

const EVENTS_SHOWN = 200;

const lines = items => items.map(item => h("div", [item]));
const link = (label, action, object) => button(label, () => action(object), { style: "link", object: object.name });

// ---- targets ----

const sourceRow = source => row(`${source.isns} ${source.name}`, source.name, source.isns ? "iSNS server" : "Portal",
	[badge({ ok: "ok", failed: "danger" }[source.state] ?? "idle", source.state === "ok" ? count(source.targets, "target") : source.state),
		source.last_error && h("div.muted", source.last_error)],
	h("div.actions", link("Refresh", dialogs.refreshSource, source), link("Remove", dialogs.removeSource, source)));

function targetRow(target) {
	const portals = target.portals.map(({ portal, logged_in, unusable_reason }) =>
		badge(logged_in ? "ok" : "idle", portal, h("span.muted", logged_in ? " logged in" : ` ${unusable_reason || "not logged in"}`)));

	return row(target.name,
		[target.name, target.alias && h("div.muted.alias", target.alias)],
		lines(portals),
		lines([target.persistent ? "persistent" : target.sessions > 0 ? "not persistent" : "none",
			target.chap_user && h("span.muted", `CHAP user ${target.chap_user}`)]),
		h("div.actions",
			button("Log in", () => dialogs.logIn(target), { style: target.sessions === 0 ? "primary" : "link", object: target.name }),
			target.persistent ? link("Remove persistent login", dialogs.removePersistent, target)
				: target.sessions > 0 && link("Make persistent", dialogs.makePersistent, target),
			target.sessions > 0 && link("Log out", dialogs.logOut, target)));
}

export const targets = {
	name: "targets",
	label: "Targets",
	load: async () => Object.assign(...await Promise.all(["ListPortals", "ListIsnsServers", "ListTargets"].map(method => call(method)))),
	render: (status, { portals, servers, targets }) => [
		card("Initiator", button("Change name", () => dialogs.setName(status)), h("p", h("code", status.node))),
		card("Discovery", [button("Add portal", dialogs.addPortal), button("Add iSNS server", dialogs.addIsnsServer)],
			table(["Address", "Type", "Last discovery", ""], [...portals, ...servers.map(server => ({ ...server, isns: true }))].map(sourceRow),
				"Add a portal or an iSNS server to discover targets.")),
		card("Targets", [], table(["Name", "Portals", "Login", ""], targets.map(targetRow),
			"No target has been discovered. Check that the initiator name is in the target's access list.")),
	],
};

// ---- reservations ----

const RESERVATION_LEVELS = { joined: "ok", unregistered: "idle", joining: "warning", leaving: "warning", unknown: "warning" };

function reservationCard({ map, state, reason, type, holder, keys }) {
	const reserved = type && type !== "none";

	return card(map, badge(RESERVATION_LEVELS[state] ?? "danger", state),
		h("p.muted", `Reservation: ${type || "unknown"}`, reason && [" · ", prose(reason)]),
		table(["Key", "Node ID", "Owner", "Registrations", "Holds the reservation"], keys.map(key =>
			row(key.key, h("code", key.key), key.node ?? "—", key.owner_text, key.registrations,
				reserved && (!holder || holder === key.key) ? "yes" : "no")),
		"No keys."));
}

export const reservations = {
	name: "reservations",
	label: "Reservations",
	load: async () => (await call("ListReservations")).reservations.filter(entry => entry.state !== "off"),
	render: (_, entries) => entries.length > 0 ? entries.map(reservationCard) : h("section.empty", h("h2", "No map uses persistent reservations"),
		h("p", "To share LUNs between the nodes of a cluster, see ", h("code", "man pathd-cluster"), ".")),
};

// ---- events ----

const eventRow = event => row(`${event.time_us} ${event.sequence}`, h("span.nowrap", formatTime(event.time_us)),
	h("span.nowrap", badge({ error: "danger", warning: "warning" }[event.level] ?? "idle", event.level)),
	`${event.noun} ${event.object}`, h("span.nowrap", event.to), prose(event.text));

export const events = {
	name: "events",
	label: "Events",
	load: status => eventsAfter(Math.max(0, status.last_event - EVENTS_SHOWN)),
	render: (_, entries) => card("Recent events", [], table(["Time", "Level", "Object", "New state", "Event"], entries.map(eventRow), "No events since pathd started.")),
};
