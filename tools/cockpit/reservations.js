// SPDX-License-Identifier: LGPL-2.1-or-later
// The tab for reservations: the cluster's nodes, and the matrix of their keys on each LUN.
import { fence, join, leave, unfence } from "./dialogs.js";
import { badge, button, card, count, fault, h, prose, row, table } from "./dom.js";
import { Table } from "./table.js";
import { call } from "./varlink.js";

const LEVELS = { joined: "ok", off: "idle" };

const isClusterDisk = lun => lun.state !== "off";
const isReserved = lun => Boolean(lun.type) && lun.type !== "none";
const keyOf = (lun, node) => lun.keys.find(key => key.node === node.node);
const foreignKeys = lun => lun.keys.filter(key => key.node === undefined);
const nameOf = node => node.name ?? `node ${node.node}`;
const dash = () => h("span.muted", "–");

// ---- the nodes ----

function membership(node, disks) {
	const known = disks.filter(disk => disk.generation !== undefined);
	const registered = known.filter(disk => keyOf(disk, node));

	if (node.own && disks.some(disk => disk.state === "fenced"))
		return badge("danger", "fenced");
	if (known.length === 0)
		return badge("idle", "membership unknown");
	if (registered.length === 0)
		return badge("warning", "not a member");
	return registered.length === known.length ? badge("ok", "member") : badge("warning", "lacks some keys");
}

function ownActions(node, disks) {
	const object = nameOf(node);

	if (disks.some(disk => disk.state !== "joined" && disk.was_joined))
		return button("Unfence", unfence, { object });
	return disks.length > 0 && button("Leave", () => leave(disks), { object });
}

// A key is the cluster ID, followed by the node ID.
const nodeKey = ({ cluster_id }, { node }) =>
	h("div", h("span.muted", "Key "), h("code", h("span.muted", cluster_id), h("strong", node.toString(16).padStart(4, "0"))));

function clusterCard(cluster, nodes, disks) {
	const canFence = disks.length > 0 && disks.every(disk => disk.state === "joined");
	const actions = node => node.own ? ownActions(node, disks)
		: canFence && button("Fence", () => fence(node.node, nameOf(node), disks), { object: nameOf(node) });

	return card("Cluster", [],
		h("dl.cluster", h("dt", "Cluster ID"), h("dd", h("code", cluster.cluster_id))),
		h("ul.nodes", { "aria-label": "Nodes" }, nodes.map(node => h("li", { key: `${node.node}`, "data-node": node.node },
			h("div", h("strong", nameOf(node)), h("span.muted", node.name && ` · node ${node.node}`, node.own && " · this node"),
				Boolean(cluster.cluster_id) && nodeKey(cluster, node), h("div", membership(node, disks))),
			h("div.actions", actions(node))))));
}

// ---- the matrix ----

function keyCell(lun, node) {
	const key = keyOf(lun, node);

	if (!isClusterDisk(lun))
		return dash();
	if (lun.generation === undefined)
		return badge("warning", "unknown");
	return !key ? badge("idle", "no key") : node.listed ? badge("ok", "key") : badge("warning", "unlisted key");
}

const columnsFor = (nodes, luns) => [
	{ title: "Map", value: lun => `${isClusterDisk(lun) ? 0 : 1} ${lun.name}`, cell: lun => h("strong", lun.name) },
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

const matrix = new Table({
	noun: "map",
	words: lun => [lun.name, lun.wwid, lun.state, lun.keys.map(({ key }) => key)],
	attributes: lun => ({ "data-map": lun.name, "data-state": lun.state }),
	actions: lun => h("div.actions", !lun.was_joined ? button("Join", () => join(lun), { object: lun.name })
		: lun.state === "joined" && button("Leave", () => leave([lun], lun), { object: lun.name })),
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
		if (disk.state === "unregistered")
			add(disk.name, "danger", disk.reason, disk.was_joined ? "select Unfence unless a cluster manager does that" : "select Join");
		if (disk.state === "joined" && disk.type === "none")
			add(disk.name, "warning", "any host can write until the LUN is reserved", "join it on each listed node");
		for (const { key, owner_text } of foreignKeys(disk))
			add(disk.name, "warning", `fences fail because of the foreign key ${key} (${owner_text})`,
				`to remove it, run \`pathctl pr preempt ${key} --all --force\``);
		for (const node of cluster.nodes.filter(node => !node.listed && node.node !== cluster.node_id && keyOf(disk, node)))
			add(disk.name, "warning", `node ${node.node} has a key, but is not in the node list`, "correct the list, or fence that node");
	}
	for (const name of deleted)
		add(name, "danger", "fences fail because this cluster disk is missing", `if it was deleted, run \`pathctl pr leave ${name} --force\``);
	return [...groups.values()].map(({ names, level, reason, hint }) =>
		fault({ what: names.length > 3 ? count(names.length, "map") : names.join(", "), reason, hint }, level));
}

const noCluster = () => h("section.empty", h("h2", "This host is not in a cluster"),
	h("p", "The nodes of a cluster share LUNs, and can revoke each other's write access. To set one up, run this in a terminal:"),
	h("p", h("code", "pathctl node set --cluster-id HEX --node-id N --nodes 1=NAME,2=NAME")),
	h("p", "For details, see ", h("code", "man pathd-cluster"), "."));

function render(_, reply) {
	const { cluster } = reply;
	const luns = reply.reservations.map(lun => ({ ...lun, name: lun.map }));
	const nodes = cluster.nodes.map(node => ({ ...node, own: node.node === cluster.node_id }));
	const disks = luns.filter(isClusterDisk);
	const problems = alerts(reply, disks);

	if (disks.length === 0 && problems.length === 0 && !(cluster.cluster_id && cluster.node_id))
		return noCluster();
	matrix.columns = columnsFor(nodes, luns);
	if (!matrix.columns.some(({ title }) => title === matrix.sortBy))
		matrix.sortBy = "Map";
	return [problems.length > 0 && h("section.problems", { key: "problems", "aria-label": "Problems" }, problems),
		clusterCard(cluster, nodes, disks), luns.length > 0 && matrix.render("Keys", luns)];
}

export const reservations = { name: "reservations", label: "Reservations", load: () => call("ListReservations"), render };
