// SPDX-License-Identifier: LGPL-2.1-or-later
// The tab for reservations: the cluster's nodes, and the matrix of their keys on each LUN.
import { fence, join, leave, unfence } from "./dialogs.js";
import { badge, button, card, count, fault, h, prose, row, table } from "./dom.js";
import { Table } from "./table.js";
import { call } from "./varlink.js";

const LEVELS = { joined: "ok", off: "idle", unregistered: "idle", joining: "warning", leaving: "warning", unknown: "warning" };

const isClusterDisk = lun => lun.state !== "off";
const isReserved = lun => Boolean(lun.type) && lun.type !== "none";
const keyOf = (lun, node) => lun.keys.find(key => key.node === node.node);
const foreignKeys = lun => lun.keys.filter(key => key.node === undefined);
const nameOf = node => node.name ?? `node ${node.node}`;
const dash = () => h("span.muted", "–");

// ---- the nodes ----

function membership(node, arbiter) {
	if (node.own && ["fenced", "lost"].includes(arbiter?.state))
		return badge("danger", arbiter.state === "lost" ? "key lost" : "fenced");
	if (arbiter?.generation === undefined)
		return badge("idle", "membership unknown");
	return keyOf(arbiter, node) ? badge("ok", "member") : badge("warning", "not a member");
}

// A node that was fenced before its last boot is unregistered, like one that has left.
function ownActions(node, disks) {
	const having = (...states) => disks.filter(disk => states.includes(disk.state));
	const object = nameOf(node);

	return [having("unregistered").length > 0 && button("Join", () => join(), { object }),
		having("fenced", "lost", "unregistered").length > 0 && button("Unfence", unfence, { object }),
		having("joined", "joining").length > 0 && button("Leave", () => leave(having("joined", "joining")), { object })];
}

// A key is the cluster ID, followed by the node ID.
const nodeKey = ({ cluster_id }, { node }) =>
	h("div", h("span.muted", "Key "), h("code", h("span.muted", cluster_id), h("strong", node.toString(16).padStart(4, "0"))));

function clusterCard(cluster, nodes, disks) {
	const arbiter = disks.find(disk => disk.arbiter);
	const actions = node => node.own ? ownActions(node, disks)
		: arbiter?.state === "joined" && button("Fence", () => fence(node.node, nameOf(node), disks), { object: nameOf(node) });

	return card("Cluster", [],
		h("dl.cluster", h("dt", "Cluster ID"), h("dd", h("code", cluster.cluster_id)),
			h("dt", "Arbiter"), h("dd", cluster.arbiter ? [arbiter?.name ?? "missing", " ", h("code.muted", cluster.arbiter)] : "none")),
		h("ul.nodes", { "aria-label": "Nodes" }, nodes.map(node => h("li", { key: `${node.node}`, "data-node": node.node },
			h("div", h("strong", nameOf(node)), h("span.muted", node.name && ` · node ${node.node}`, node.own && " · this node"),
				Boolean(cluster.cluster_id) && nodeKey(cluster, node), h("div", membership(node, arbiter))),
			h("div.actions", actions(node))))));
}

// ---- the matrix ----

function keyCell(lun, node) {
	const key = keyOf(lun, node);

	if (!isClusterDisk(lun))
		return dash();
	if (lun.generation === undefined)
		return badge("warning", "unknown");
	if (!key && lun.fenced_nodes?.includes(node.node))
		return badge("danger", "fenced");
	return !key ? badge("idle", "no key") : key.stale ? badge("warning", "stale key") : badge("ok", "key");
}

const columnsFor = (nodes, luns) => [
	{ title: "Map", value: lun => `${lun.arbiter ? 0 : isClusterDisk(lun) ? 1 : 2} ${lun.name}`,
		cell: lun => [h("strong", lun.name), lun.arbiter && [" ", h("span.tag", "arbiter")]] },
	{ title: "On this node", value: lun => lun.state,
		cell: lun => badge(LEVELS[lun.state] ?? "danger", isClusterDisk(lun) ? lun.state : "not a cluster disk") },
	{ title: "Reserved", value: lun => lun.type,
		cell: lun => !isClusterDisk(lun) ? dash() : isReserved(lun) ? "yes" : badge("warning", lun.type ? "no" : "unknown") },
	...nodes.map(node => ({ title: node.name ? `${node.node} (${node.name})` : `Node ${node.node}`,
		value: lun => keyOf(lun, node) ? 1 : 0, cell: lun => keyCell(lun, node) })),
	luns.some(lun => foreignKeys(lun).length > 0) && { title: "Foreign", value: lun => foreignKeys(lun).length,
		cell: lun => foreignKeys(lun).length > 0 ? badge("danger", count(foreignKeys(lun).length, "key")) : dash() },
].filter(Boolean);

const details = lun => [
	h("dl", h("dt", "WWID"), h("dd", h("code", lun.wwid)), lun.type && [h("dt", "Reservation"), h("dd", lun.type)]),
	lun.reason && h("p", prose(lun.reason)),
	isClusterDisk(lun) && table(["Key", "Node ID", "Owner", "Registrations", "Holds the reservation"], lun.keys.map(key =>
		row(key.key, h("code", key.key), key.node ?? dash(), key.name ?? key.owner_text, key.registrations,
			isReserved(lun) && (!lun.holder || lun.holder === key.key) ? "yes" : "no")), "No keys."),
];

// This node leaves the arbiter together with the other LUNs, so that row has no button for it.
const matrix = new Table({
	noun: "map",
	words: lun => [lun.name, lun.wwid, lun.state, lun.keys.map(({ key }) => key)],
	attributes: lun => ({ "data-map": lun.name, "data-state": lun.state }),
	actions: lun => h("div.actions", ["off", "unregistered"].includes(lun.state) ? button("Join", () => join(lun), { object: lun.name })
		: lun.state === "joined" && !lun.arbiter && button("Leave", () => leave([lun], lun), { object: lun.name })),
	details,
});

// ---- the tab ----

// Returns one alert for each distinct text, with the maps that it applies to.
function alerts({ cluster, deleted = [], reboot_reason }, disks) {
	const groups = new Map();
	const add = (name, level, reason, hint) =>
		groups.set(reason, { level, reason, hint, ...groups.get(reason), names: [...groups.get(reason)?.names ?? [], name] });

	if (reboot_reason)
		add("", "danger", reboot_reason, "after the reboot, select Unfence unless a cluster manager does that");
	for (const disk of disks) {
		if (disk.reason)
			add(disk.name, LEVELS[disk.state] ? "warning" : "danger", disk.reason);
		for (const { key, stale, owner_text, remove_with } of disk.keys.filter(key => key.remove_with))
			add(disk.name, "warning", `${stale ? "stale" : "foreign"} key ${key} (${stale ?? owner_text})`, `to remove it, run \`${remove_with}\``);
	}
	for (const name of deleted)
		add(name, "danger", "fences fail because no target presents this cluster disk", `if it was deleted, run \`pathctl pr retire ${name} --force\``);
	if (!cluster.arbiter)
		add("", "warning", "fencing needs an arbiter", "choose one with `pathctl pr join MAP --arbiter`");
	return [...groups.values()].map(({ names, level, reason, hint }) =>
		fault({ what: names.length > 3 ? count(names.length, "map") : names.join(", "), reason, hint }, level));
}

const noCluster = ({ cluster_id, node_id, nodes_source }) => h("section.empty", h("h2", "This host is not in a cluster"),
	h("p", "The nodes of a cluster share LUNs, and can revoke each other's write access. To set one up, run this in a terminal:"),
	!(cluster_id && node_id && nodes_source !== "none") && h("p", h("code", "pathctl node set --cluster-id HEX --node-id N --nodes 1=NAME,2=NAME")),
	h("p", h("code", "pathctl pr join MAP --arbiter")),
	h("p", "For details, see ", h("code", "man pathd-cluster"), "."));

function render(_, reply) {
	const { cluster } = reply;
	const luns = reply.reservations.map(lun => ({ ...lun, name: lun.map }));
	const nodes = cluster.nodes.map(node => ({ ...node, own: node.node === cluster.node_id }));
	const disks = luns.filter(isClusterDisk);
	const problems = alerts(reply, disks);

	if (disks.length === 0 && !cluster.arbiter)
		return noCluster(cluster);
	matrix.columns = columnsFor(nodes, luns);
	if (!matrix.columns.some(({ title }) => title === matrix.sortBy))
		matrix.sortBy = "Map";
	return [problems.length > 0 && h("section.problems", { key: "problems", "aria-label": "Problems" }, problems),
		clusterCard(cluster, nodes, disks), luns.length > 0 && matrix.render("Keys", luns)];
}

export const reservations = { name: "reservations", label: "Reservations", load: () => call("ListReservations"), render };
