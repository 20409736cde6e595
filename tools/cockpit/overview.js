// SPDX-License-Identifier: LGPL-2.1-or-later
// The overview: the daemon's problems, then a diagram of each map's paths.
import { addPortal, failPath, reinstatePath, setPolicy } from "./dialogs.js";
import { badge, button, count, fault, formatBytes, formatLatency, formatTime, h, update } from "./dom.js";
import { call } from "./varlink.js";

const PROBLEMS_SHOWN = 4; // more would push the diagrams off the screen
const SAMPLE_MS = 1900;
const LEVELS = ["danger", "warning", "ok"];
const MAP_LEVELS = { ok: "ok", degraded: "warning", new: "warning" };
const PATH_LEVELS = { up: "ok", standby: "idle", checking: "warning", marginal: "warning", "awaiting-key": "warning" };

const mapLevel = map => MAP_LEVELS[map.state] ?? "danger";
const pathLevel = path => path.state === "up" && !path.in_use ? "idle" : PATH_LEVELS[path.state] ?? "danger";

async function load() {
	const [{ maps }, { paths }] = await Promise.all([call("ListMaps"), call("ListPaths")]);
	const pathsOf = new Map(maps.map(map => [map.name, []]));

	for (const path of paths.sort((a, b) => a.session - b.session))
		pathsOf.get(path.map)?.push(path);
	maps.sort((a, b) => LEVELS.indexOf(mapLevel(a)) - LEVELS.indexOf(mapLevel(b)));
	return { maps, pathsOf };
}

// ---- counters ----

let samples = new Map(); // by map name: { time, stats, paths: Map of PathStats with their rates }
let sessions = new Map(); // by number: the sessions of the paths that are down
let sampledAt = -Infinity;

function withRates(now, before, seconds) {
	const delta = (...names) => names.reduce((sum, name) => sum + now[name] - before[name], 0);

	if (!before || delta("reads", "writes") < 0) // the path is new
		return now;
	const ios = delta("reads", "writes");

	return { ...now, iops: ios / seconds, speed: delta("bytes_read", "bytes_written") / seconds, latency: ios && delta("waited_us") / ios };
}

async function sampleMap(name) {
	const { maps: [stats], paths } = await call("GetStats", { map: name });
	const time = performance.now();
	const last = samples.get(name);

	return { time, stats, paths: new Map(paths.map(now => [now.path, withRates(now, last?.paths.get(now.path), (time - last?.time) / 1000)])) };
}

// Reads and shows counters and login errors, but only for the maps on the screen, so that the cost does not
// grow with the number of maps.
async function sample({ maps, pathsOf }) {
	const [newSamples, newSessions] = [new Map(), new Map()];

	if (performance.now() - sampledAt < SAMPLE_MS)
		return;
	sampledAt = performance.now();
	const visible = [...document.querySelectorAll("section.map")].filter(element => {
		const { top, bottom } = element.getBoundingClientRect();

		return bottom > 0 && top < window.innerHeight;
	});
	const down = new Set(visible.flatMap(({ key }) => pathsOf.get(key)).filter(path => path.state === "down").map(path => path.session));

	// A failed call is ignored, because its object may have been removed since it was listed.
	await Promise.allSettled([
		...visible.map(async ({ key }) => newSamples.set(key, await sampleMap(key))),
		...[...down].map(async session => newSessions.set(session, (await call("GetSession", { session })).session)),
	]);
	[samples, sessions] = [newSamples, newSessions];
	for (const element of visible)
		update(element, ...mapCard(maps.find(map => map.name === element.key), pathsOf.get(element.key)).childNodes);
}

// ---- the diagram ----

function traffic(path) {
	const { iops, speed, latency, errors } = samples.get(path.map)?.paths.get(path.name) ?? path.stats;
	const parts = iops > 0 ? [`${formatBytes(Math.round(speed))}/s`, `${Math.ceil(iops)} IOPS`, formatLatency(latency)]
		: [iops === 0 ? "no I/O" : "…"];

	return [...parts, ...errors > 0 ? [count(errors, "error")] : []].join(" · ");
}

function explanation(path) {
	const holds = path.holds.filter(hold => hold !== "out_of_service" && hold !== "no_session");

	return [sessions.get(path.session)?.last_error || path.session_error || path.reason || path.last_event,
		holds.length > 0 && ` (held: ${holds.join(", ")})`];
}

const box = (title, ...details) => h("div.box", h("div", title), details.map(text => text && h("small", text)));
const wire = (above, below) => h("td.wire", h("div", h("div", [above]), h("hr", { "aria-hidden": "true" }), h("div.detail", [below])));

function pathRow(path, index, paths, map) {
	const level = pathLevel(path);
	const since = !path.usable && h("span.muted.nowrap", ` since ${formatTime(path.since_us)}`);
	const reinstate = path.state === "admin-failed" || path.state === "marginal";

	return h(`tr.path.${level}`, { key: path.name, "data-path": path.name, "data-state": path.state },
		h("td.node", box(path.interface || sessions.get(path.session)?.from || "—", `path ${path.name} ${path.device}`)),
		wire(badge(level, path.state, since), path.usable ? traffic(path) : explanation(path)),
		h("td.node", box(path.portal || path.target, path.alua && path.access_name)),
		wire(),
		h("td.lun", { rowspan: paths.length, hidden: index > 0 }, index === 0 && lunBox(map, paths)),
		h("td.end", reinstate ? button("Reinstate", () => reinstatePath(path), { style: "link", object: path.name })
			: button("Fail", () => failPath(path), { style: "link", object: path.name })));
}

const lunBox = (map, paths) => box(`${map.vendor} ${map.product}, ${formatBytes(map.size_bytes)}`,
	...new Set(paths.map(path => `LUN ${path.lun} of ${path.target}`)));

function mapCard(map, paths) {
	const stats = samples.get(map.name)?.stats ?? map.stats;
	const heading = (text, hidden) => h("th", { scope: "col" }, h(hidden ? "span.unseen" : "span", text));

	return h("section.card.map", { key: map.name, "data-map": map.name, "data-state": map.state },
		h("div.title", h("h2", map.name, map.alias && ` (${map.alias})`),
			badge(mapLevel(map), `${map.state}, ${map.paths_usable} of ${count(map.paths, "path")} usable`),
			h("div.actions", button("Change policy", () => setPolicy(map.name), { object: map.name }))),
		h("p.muted", h("code", map.node || map.socket), ` · WWID ${map.wwid} · ${map.policy}`, map.read_only && " · read-only",
			// Before Linux 6.10, the kernel does not count the requests that a map has queued.
			(map.state !== "queueing" || stats.inflight > 0) && ` · ${stats.inflight} in flight`,
			stats.queued > 0 && ` · ${stats.queued} queued`),
		paths.length > 0 && h("div.scroll", h("table.diagram",
			h("thead", h("tr", heading("Host interface"), heading("Path"), heading("Portal"), h("td"), heading("LUN"), heading("Action", true))),
			h("tbody", paths.map((path, index) => pathRow(path, index, paths, map))))));
}

// ---- the page ----

function problemList({ problems, state }) {
	const alerts = problems.map(problem => fault(problem, state === "failed" ? "danger" : "warning"));
	const more = alerts.splice(PROBLEMS_SHOWN);

	return h("section.problems", { key: "/problems", "aria-label": "Problems", hidden: problems.length === 0 }, alerts,
		more.length > 0 && h("details", h("summary", count(more.length, "more problem")), more));
}

const noMaps = ({ counts, node }) => h("section.empty", h("h2", "No maps yet"), counts.targets === 0
	? [h("p", "Add this host's initiator name to the access list of your target, then add the target's portals."),
		h("p", h("code", node)), button("Add portal", addPortal, { style: "primary" })]
	: [h("p", counts.sessions_up === 0 ? "Log in to a target to get a map for each of its LUNs."
		: "This host is logged in, but has no map. Check that the target presents a LUN to this initiator."),
		button("Show targets", () => cockpit.location.go("/targets"), { style: "primary" })]);

const render = (status, { maps, pathsOf }) =>
	[problemList(status), maps.length === 0 ? noMaps(status) : maps.map(map => mapCard(map, pathsOf.get(map.name)))];

export const overview = { name: "", label: "Overview", load, sample, render };
