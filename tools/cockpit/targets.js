// SPDX-License-Identifier: LGPL-2.1-or-later
// The tab for the initiator name, discovery and targets.
import * as dialogs from "./dialogs.js";
import { badge, button, card, count, h, row, table } from "./dom.js";
import { Table, menu } from "./table.js";
import { call } from "./varlink.js";

const sourceRow = source => row(`${source.isns} ${source.name}`, source.name, source.isns ? "iSNS server" : "Portal",
	[badge({ ok: "ok", failed: "danger" }[source.state] ?? "idle", source.state === "ok" ? count(source.targets, "target") : source.state),
		source.last_error && h("div.muted", source.last_error)],
	h("div.actions", menu(source.name, ["Refresh", () => dialogs.refreshSource(source)], ["Remove", () => dialogs.removeSource(source)])));

const loggedIn = target => target.portals.filter(portal => portal.logged_in).length;
const LEVELS = { ok: "ok", degraded: "warning", failed: "danger" };

function loginOf(target) {
	if (!target.persistent)
		return target.sessions > 0 ? "not persistent" : "none";
	return dialogs.isPersistent(target) ? "persistent" : `persistent on ${target.persistent_logins} of ${target.logins} portals`;
}

const portalLine = ({ portal, logged_in, persistent, error, unusable_reason }) =>
	h("div", badge(error ? "danger" : logged_in ? "ok" : "idle", portal,
		h("span.muted", ` ${error ?? (logged_in ? "logged in" : unusable_reason || "not logged in")}`, persistent && " · persistent")));

const targetTable = new Table({
	noun: "target",
	columns: [
		{ title: "Name", value: target => target.name, cell: target => [target.name, " ", target.alias && h("span.muted.alias", target.alias)] },
		{ title: "Portals", value: loggedIn,
			cell: target => [badge(LEVELS[target.state] ?? "idle", `${loggedIn(target)} of ${target.portals.length} logged in`),
				h("div.muted", target.portals.find(({ error }) => error)?.error)] },
		{ title: "Login", value: loginOf,
			cell: target => [loginOf(target), target.chap_user && h("span.muted", ` · CHAP user ${target.chap_user}`)] },
	],
	sortBy: "Name",
	words: target => [target.name, target.alias, target.chap_user, target.portals.map(({ portal }) => portal)],
	actions: target => h("div.actions",
		target.sessions === 0 && button("Log in", () => dialogs.logIn(target), { object: target.name }),
		menu(target.name, ["Log in", () => dialogs.logIn(target)],
			target.sessions > 0 && !dialogs.isPersistent(target) && ["Make persistent", () => dialogs.makePersistent(target)],
			target.persistent && ["Remove persistent login", () => dialogs.removePersistent(target)],
			target.sessions > 0 && ["Log out", () => dialogs.logOut(target)])),
	details: target => target.portals.map(portalLine),
});

export const targets = {
	name: "targets",
	label: "Targets",
	load: async () => Object.assign(...await Promise.all(["ListPortals", "ListIsnsServers", "ListTargets"].map(method => call(method)))),
	render: (status, { portals, servers, targets }) => [
		card("Initiator", button("Change name", () => dialogs.setName(status)), h("p", h("code", status.node))),
		card("Discovery", [button("Add portal", dialogs.addPortal), button("Add iSNS server", dialogs.addIsnsServer)],
			table(["Address", "Type", "Last discovery", ""], [...portals, ...servers.map(server => ({ ...server, isns: true }))].map(sourceRow),
				"Add a portal or an iSNS server to discover targets.")),
		targets.length > 0 ? targetTable.render("Targets", targets)
			: card("Targets", [], h("p.muted", "No target has been discovered. Check that the initiator name is in the target's access list.")),
	],
};
