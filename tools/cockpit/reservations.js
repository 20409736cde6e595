// SPDX-License-Identifier: LGPL-2.1-or-later
// The tab for reservations: the cluster's nodes, and the matrix of their keys on each LUN.
import { fence, join, leave, uncoveredWarning, unfence } from "./dialogs.js";
import { badge, button, card, count, fault, h, prose, redraw, row, table } from "./dom.js";
import { Table } from "./table.js";
import { call, runPr } from "./varlink.js";

const LEVELS = { joined: "ok", off: "idle" };

const isClusterDisk = lun => lun.state !== "off";
const isReserved = lun => Boolean(lun.type) && lun.type !== "none";
const keyOf = (lun, node) => lun.keys.find(key => key.node === node.node);
const foreignKeys = lun => lun.keys.filter(key => key.node === undefined);
const nameOf = node => node.name ?? `node ${node.node}`;
const dash = () => h("span.muted", "–");

// ---- the nodes ----

const MEMBERSHIPS = {
	member: ["ok", "member"],
	lacks_keys: ["warning", "lacks some keys"],
	no_key: ["warning", "has no key, but can still write"],
	locked_out: ["warning", "has no key, and is locked out"],
	fenced: ["danger", "fenced"],
	unknown: ["idle", "membership unknown"],
};

function ownActions(node, disks) {
	const object = nameOf(node);

	if (disks.some(disk => disk.state !== "joined" && disk.was_joined))
		return button("Unfence", unfence, { object });
	return disks.length > 0 && button("Leave", () => leave(disks), { object });
}

// A key is the cluster ID, followed by the node ID.
const nodeKey = ({ cluster_id }, { node }) =>
	h("div", h("span.muted", "Key "), h("code", h("span.muted", cluster_id), h("strong", node.toString(16).padStart(4, "0"))));

function clusterCard({ cluster, uncovered = [] }, nodes, disks) {
	const canFence = disks.length > 0 && disks.every(disk => disk.state === "joined");
	const actions = node => node.own ? ownActions(node, disks)
		: canFence && node.membership !== "locked_out" &&
			button("Fence", () => fence(node.node, nameOf(node), disks, uncovered), { object: nameOf(node) });

	return card("Cluster", [],
		h("dl.cluster", h("dt", "Cluster ID"), h("dd", h("code", cluster.cluster_id))),
		h("ul.nodes", { "aria-label": "Nodes" }, nodes.map(node => h("li", { key: `${node.node}`, "data-node": node.node },
			h("div", h("strong", nameOf(node)), h("span.muted", node.name && ` · node ${node.node}`, node.own && " · this node"),
				["member", "lacks_keys"].includes(node.membership) && nodeKey(cluster, node), h("div", badge(...MEMBERSHIPS[node.membership]))),
			h("div.actions", actions(node))))));
}

// ---- the matrix ----

function keyCell(lun, node) {
	const key = keyOf(lun, node);

	if (lun.generation === undefined)
		return isClusterDisk(lun) ? badge("warning", "unknown") : dash();
	if (!key && !isClusterDisk(lun) && !isReserved(lun))
		return dash();
	return !key ? badge("idle", "no key") : node.listed ? badge("ok", "key") : badge("warning", "unlisted key");
}

const columnsFor = (nodes, luns) => [
	{ title: "Volume", value: lun => `${isClusterDisk(lun) ? 0 : 1} ${lun.name}`, cell: lun => h("strong", lun.name) },
	{ title: "On this node", value: lun => lun.state,
		cell: lun => badge(LEVELS[lun.state] ?? "danger", isClusterDisk(lun) ? lun.state : "not a cluster disk") },
	{ title: "Reserved", value: lun => lun.type,
		cell: lun => isReserved(lun) ? "yes" : !isClusterDisk(lun) ? dash() : badge("warning", lun.type ? "no" : "unknown") },
	...nodes.map(node => ({ title: node.name ? `${node.node} (${node.name})` : `Node ${node.node}`,
		value: lun => keyOf(lun, node) ? 1 : 0, cell: lun => keyCell(lun, node) })),
	luns.some(lun => foreignKeys(lun).length > 0) && { title: "Foreign", value: lun => foreignKeys(lun).length,
		cell: lun => foreignKeys(lun).length > 0 ? badge("danger", count(foreignKeys(lun).length, "key")) : dash() },
].filter(Boolean);

const details = lun => [
	h("dl", h("dt", "WWID"), h("dd", h("code", lun.wwid)), lun.type && [h("dt", "Reservation"), h("dd", lun.type)]),
	lun.reason && h("p", prose(lun.reason)),
	(isClusterDisk(lun) || lun.keys.length > 0) && table(["Key", "Node ID", "Owner", "Registrations", "Holds the reservation"], lun.keys.map(key =>
		row(key.key, h("code", key.key), key.node ?? dash(), key.name ?? key.owner_text, key.registrations,
			isReserved(lun) && (!lun.holder || lun.holder === key.key) ? "yes" : "no")), "No keys."),
];

const matrix = new Table({
	noun: "LUN",
	words: lun => [lun.name, lun.wwid, lun.state, lun.keys.map(({ key }) => key)],
	attributes: lun => ({ "data-map": lun.name, "data-state": lun.state }),
	actions: lun => h("div.actions", !lun.was_joined ? button("Join", () => join(lun), { object: lun.name })
		: lun.state === "joined" && button("Leave", () => leave([lun], lun), { object: lun.name })),
	details,
});

// ---- the tab ----

// The daemon does not monitor the keys of a LUN that is no cluster disk, so pathctl reads them.
const OTHER_KEYS_MS = 10000;
const otherKeys = new Map(); // by WWID: { time, reservation }
let isReading = false;

async function readOtherKeys(reservations) {
	const isDue = lun => !(performance.now() - otherKeys.get(lun.wwid)?.time < OTHER_KEYS_MS + 100 * reservations.length);

	reservations.filter(isClusterDisk).forEach(lun => otherKeys.delete(lun.wwid));
	if (isReading)
		return;
	isReading = true;
	for (const { wwid } of reservations.filter(lun => !isClusterDisk(lun) && isDue(lun))) {
		const reply = await runPr("keys", wwid).catch(() => null); // the row then stays empty

		otherKeys.set(wwid, { time: performance.now(), reservation: reply?.reservations[0] });
		redraw();
	}
	isReading = false;
}

async function load() {
	const reply = await call("ListReservations");

	if (reply.cluster.cluster_id)
		readOtherKeys(reply.reservations); // not awaited, because a LUN may hang
	return reply;
}

function withOtherKeys(lun) {
	const read = !isClusterDisk(lun) && otherKeys.get(lun.wwid)?.reservation;

	return read ? { ...lun, generation: read.generation, keys: read.keys, type: read.type, holder: read.holder } : lun;
}

const alerts = ({ problems }, { reboot_reason, uncovered = [] }) => [
	reboot_reason && fault({ reason: reboot_reason, hint: "after the reboot, select “Unfence” unless a cluster manager does that" }),
	...problems.filter(({ kind }) => kind === "map" || (kind === "node" && !reboot_reason))
		.map(problem => fault(problem, problem.io === "fails" ? "danger" : "warning")),
	uncoveredWarning(uncovered),
].filter(Boolean);

const noCluster = () => h("section.empty", h("h2", "This host is not in a cluster"),
	h("p", "The nodes of a cluster share LUNs, and can revoke each other's write access. To set one up, run this in a terminal:"),
	h("p", h("code", "pathctl node set --cluster-id HEX --node-id N --nodes 1=NAME,2=NAME")),
	h("p", "For details, see ", h("code", "man pathd-cluster"), "."));

function render(status, reply) {
	const { cluster } = reply;
	const luns = reply.reservations.map(lun => ({ ...withOtherKeys(lun), name: lun.map }));
	const nodes = cluster.nodes.map(node => ({ ...node, own: node.node === cluster.node_id }));
	const disks = luns.filter(isClusterDisk);
	const problems = alerts(status, reply);

	if (disks.length === 0 && !reply.deleted && !reply.reboot_reason && !(cluster.cluster_id && cluster.node_id))
		return noCluster();
	matrix.columns = columnsFor(nodes, luns);
	if (!matrix.columns.some(({ title }) => title === matrix.sortBy))
		matrix.sortBy = "Volume";
	return [problems.length > 0 && h("section.problems", { key: "problems", "aria-label": "Problems" }, problems),
		clusterCard(reply, nodes, disks), luns.length > 0 && matrix.render("Keys", luns)];
}

export const reservations = { name: "reservations", label: "Reservations", load, render };
