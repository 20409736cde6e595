// SPDX-License-Identifier: LGPL-2.1-or-later
// The overview: the daemon's problems, the diagram and the charts, and the table of volumes.
// The code calls every volume a map. That of a plain disk has `plain` set, and the fields of a Volume.
import { diagram } from "./diagram.js";
import { addPortal, disablePath, enablePath, rescan, setPolicy } from "./dialogs.js";
import { badge, button, count, fault, formatBytes, formatSpeed, formatTime, h, redraw } from "./dom.js";
import { Table, menu } from "./table.js";
import { charts, describeLatency, latencyOf, mapRates, mapStats, pathRates, pathStats, sample } from "./traffic.js";
import { call } from "./varlink.js";

const PROBLEMS_SHOWN = 3; // more would push the diagram off the screen
const USERS_MS = 10000;
const MAP_STATES = ["failing", "queueing", "stalled", "degraded", "new", "ok"]; // the worst first
const MAP_LEVELS = { ok: "ok", degraded: "warning", new: "warning" };
const PATH_LEVELS = { up: "ok", standby: "idle", checking: "warning", marginal: "warning", "awaiting-key": "warning" };

// A stall does not change the state that the daemon reports, because all paths may still be usable.
const stateOf = map => ["ok", "degraded"].includes(map.state) && (map.plain ? map.stalled : mapStats(map).stalled > 0) ? "stalled" : map.state;
const isInUse = path => path.in_use || path.disk_state !== undefined;
const pathLevel = path => path.state === "up" && !isInUse(path) ? "idle" : PATH_LEVELS[path.state] ?? "danger";

// ---- what uses a map ----

let users = { time: -Infinity, byMap: new Map() };

// Returns the mount points on a device of lsblk, and the names of the topmost volumes that are not mounted.
const usersOf = ({ children = [], mountpoint, name, type }) => mountpoint ? [mountpoint.replace("[SWAP]", "swap")]
	: children.length > 0 ? children.flatMap(usersOf) : ["mpath", "disk", "part"].includes(type) ? [] : [name];

// The daemon only counts the users of a map. For these columns, lsblk reads /sys and /proc and opens no disk.
async function findUsers(maps) {
	const devices = maps.filter(map => map.device).map(map => `/dev/${map.device}`);

	if (devices.length === 0 || performance.now() - users.time < USERS_MS)
		return;
	users.time = performance.now();
	try {
		const { blockdevices } = JSON.parse(await cockpit.spawn(["lsblk", "--json", "--output", "NAME,TYPE,MOUNTPOINT", ...devices],
			{ err: "ignore" }));

		users.byMap = new Map(blockdevices.map(device => [device.name, [...new Set(usersOf(device))].join(", ")]));
	} catch {
		users.byMap = new Map(); // a map may have been removed since it was listed
	}
	redraw();
}

function usedBy(map) {
	const clients = map.plain ? 0 : mapStats(map).clients;

	return users.byMap.get(map.name) || (clients === 0 ? "" : map.socket ? count(clients, "NBD client") : "in use");
}

// ---- the paths of a map ----

const ifAny = (value, format) => value > 0 ? format(value) : h("span.muted", "–");
const RATES = [
	{ title: "Throughput", of: rates => rates.speed, format: rates => formatSpeed(rates.speed) },
	{ title: "IOPS", of: rates => rates.iops, format: rates => Math.ceil(rates.iops).toLocaleString() },
	{ title: "Latency", of: latencyOf, format: describeLatency },
];
const rateCell = ({ of, format }, rates) => ifAny(of(rates), () => format(rates));

function pathState(path) {
	const holds = path.holds.filter(hold => !["out_of_service", "no_session", "no_map"].includes(hold));
	const cause = path.state === "down" && path.problem && `${path.problem.what}: ${path.problem.reason}`;
	const notes = path.usable ? [path.alua && path.access_name, path.role !== "unset" && path.role, path.preferred && "preferred",
		!isInUse(path) && "not in use"]
		: [`since ${formatTime(path.since_us)}`, cause || path.session_error || path.reason || path.last_event,
			holds.length > 0 && `held: ${holds.join(", ")}`];

	return badge(pathLevel(path), path.state === "admin-failed" ? "disabled" : path.state, h("span.muted", notes.filter(Boolean).map(note => ` · ${note}`)));
}

// The share of the map's requests, as in `pathctl top`.
function share(path, total) {
	const percent = Math.round(100 * pathRates(path).iops / total);

	return total > 0 ? [h("progress", { max: 100, value: percent, "aria-hidden": "true" }), `${percent} %`] : h("span.muted", "–");
}

const pathRow = (path, total) => h("tr", { key: path.name, "data-path": path.name, "data-state": path.state },
	h("th.nowrap", { scope: "row" }, path.name, path.device && h("span.muted", ` ${path.device}`)),
	h("td", path.interface || path.adapter), h("td.nowrap", path.portal || path.target), h("td.wide", pathState(path)),
	h("td.share.nowrap", share(path, total)), h("td.number.weight", path.weight),
	RATES.map(rate => h("td.number", rateCell(rate, pathRates(path)))),
	h("td.number", ifAny(pathStats(path).errors, String)),
	h("td.control", path.map && menu(path.name, path.state !== "admin-failed" && ["Disable path", () => disablePath(path)],
		["admin-failed", "marginal"].includes(path.state) && ["Enable path", () => enablePath(path)])));

function mapDetails(map) {
	const { inflight, queued } = map.plain ? pathStats(map.members[0]) : mapStats(map);
	const facts = {
		[map.socket ? "NBD socket" : "Device"]: [h("code", map.node || map.socket), map.read_only && " (read-only)"],
		"WWID": h("code", map.wwid),
		"LUN": [...new Set(map.members.map(path => `${path.lun} of ${path.target}`))].join(", "),
		"Product": `${map.vendor} ${map.product}`,
		...map.policy && { "Policy": [map.policy, map.policy_note && h("div.muted", map.policy_note)] },
		...map.plain && map.no_path_timeout_ms && { "Without a path": `I/O fails after ${map.no_path_timeout_ms / 1000} s` },
		// Before Linux 6.10, the kernel does not count the requests that a map has queued.
		"Requests": map.state === "queueing" && inflight === 0 ? "unknown" : [`${inflight} in flight`, queued > 0 && `, ${queued} queued`],
		...usedBy(map) && { "Used by": usedBy(map) },
	};
	const total = map.members.reduce((sum, path) => sum + pathRates(path).iops, 0);
	const heading = (selector, text) => h(selector, { scope: "col" }, text);

	return [h("dl", Object.entries(facts).map(([term, text]) => [h("dt", term), h("dd", [text])])),
		map.plain && h("p.muted", "To wait longer in future outages, run ", h("code", `pathctl login ${map.target} --recovery-timeout TIME`)),
		map.members.length > 0 && h("table.list.paths", { "aria-label": `Paths of ${map.name}` },
			h("thead", h("tr", ["Path", "Interface", "Portal", "State", "Share"].map(text => heading("th", text)),
				["Weight", ...RATES.map(({ title }) => title), "Errors"].map(text => heading("th.number", text)), heading("th", h("span.unseen", "Actions")))),
			h("tbody", map.members.map(path => pathRow(path, total))))];
}

// ---- the table of volumes ----

const table = new Table({
	noun: "volume",
	columns: [
		{ title: "Name", value: map => map.name, cell: map => [map.name, (map.alias || map.plain) && h("span.muted", ` ${map.alias || "plain disk"}`)] },
		{ title: "State", value: map => MAP_STATES.indexOf(stateOf(map)), cell: map => badge(MAP_LEVELS[stateOf(map)] ?? "danger", stateOf(map)) },
		{ title: "Paths", value: map => map.paths_usable, cell: map => `${map.paths_usable} of ${map.paths}` },
		{ title: "Policy", value: map => map.policy ?? "", cell: map => map.policy || h("span.muted", "–") },
		{ title: "Used by", value: usedBy, cell: map => h("span", { title: usedBy(map) }, usedBy(map) || h("span.muted", "–")) },
		{ title: "Size", number: true, value: map => map.size_bytes, cell: map => ifAny(map.size_bytes, formatBytes) },
		...RATES.map(rate => ({ title: rate.title, number: true, value: map => rate.of(mapRates(map)), cell: map => rateCell(rate, mapRates(map)) })),
	],
	sortBy: "State",
	words: map => [map.name, map.alias, stateOf(map), map.policy ?? "", map.wwid, map.device, map.vendor, map.product, usedBy(map),
		map.members.map(path => [path.target, path.portal || path.transport, path.interface || path.adapter, path.device])],
	attributes: map => ({ "data-map": map.name, "data-state": stateOf(map) }),
	actions: map => !map.plain && menu(map.name, ["Change policy", () => setPolicy(map.name)]),
	details: mapDetails,
});

// ---- the page ----

// A disk may have appeared or gone between the calls, so each is matched with its path.
async function loadPlainDisks(paths) {
	const pathOf = new Map(paths.filter(path => path.disk_state).map(path => [path.device, path]));
	const { volumes } = pathOf.size > 0 ? await call("ListVolumes") : { volumes: [] };

	return volumes.filter(volume => !volume.map && pathOf.has(volume.device))
		.map(disk => ({ size_bytes: 0, ...disk, plain: true, alias: "", members: [pathOf.get(disk.device)] }));
}

async function load() {
	const [{ maps }, { paths }, { sessions }] = await Promise.all(["ListMaps", "ListPaths", "ListSessions"].map(method => call(method)));
	const byName = new Map(maps.map(map => [map.name, Object.assign(map, { members: [] })]));

	for (const path of paths.sort((a, b) => a.session - b.session))
		byName.get(path.map)?.members.push(path);
	maps.push(...await loadPlainDisks(paths));
	findUsers(maps); // not awaited, so that it cannot delay the display of a failure
	return { maps, paths, sessions };
}

// Returns the problems that need a command from an administrator, or the others.
function problemList(problems, manual) {
	const label = manual ? "Waiting for an administrator" : "Problems";
	const alerts = problems.filter(problem => problem.manual === manual)
		.map(problem => fault(problem, ["stalled", "fails"].includes(problem.io) ? "danger" : "warning"));
	const more = alerts.splice(PROBLEMS_SHOWN);

	return h("section.problems", { key: label, "aria-label": label }, manual && h("h3", label), alerts,
		more.length > 0 && h("details", h("summary", count(more.length, "more problem")), more));
}

const rescanButton = () => button("Rescan", rescan);

const noMaps = ({ counts, node }) => h("section.empty", h("h2", "No volumes yet"), counts.targets === 0
	? [h("p", "Add this host's initiator name to the access list of your target, then add the target's portals."),
		h("p", h("code", node)), button("Add portal", addPortal, { style: "primary" })]
	: counts.sessions_up === 0
		? [h("p", "Log in to a target to get a volume for each of its LUNs."),
			button("Show targets", () => cockpit.location.go("/targets"), { style: "primary" })]
		: [h("p", "This host is logged in, but has no volume. Check that the target presents a LUN to this initiator."), rescanButton()]);

function render(status, { maps, paths, sessions }) {
	const matching = table.matching(maps);
	const problemOf = new Map(status.problems.flatMap(problem => problem.sessions.map(id => [id, problem])).reverse());
	const speeds = new Map();
	const select = name => table.search(name === table.text ? "" : name);

	for (const disk of maps.filter(map => map.plain))
		disk.stalled = status.problems.some(({ io, disks }) => io === "stalled" && disks.includes(disk.name));
	for (const path of paths) {
		path.problem = problemOf.get(path.session);
		speeds.set(path.session, (speeds.get(path.session) ?? 0) + pathRates(path).speed);
	}
	return [
		// The list that has the daemon's most urgent problem comes first.
		[...new Set(status.problems.map(problem => problem.manual))].map(manual => problemList(status.problems, manual)),
		sessions.length > 0 && h("div.summary", { key: "summary" },
			diagram(sessions, status.problems, { problemOf, speedOf: id => speeds.get(id) ?? 0, select }),
			charts(matching, matching.length === 1 ? matching[0].name : count(matching.length, "volume"))),
		maps.length === 0 ? noMaps(status) : table.render("Volumes", maps, rescanButton()),
	];
}

export const overview = { name: "", label: "Overview", load, sample: ({ paths }) => sample(paths.length), render };
