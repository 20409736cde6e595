// SPDX-License-Identifier: LGPL-2.1-or-later
// One diagram of all sessions, from the host's interfaces through the portals to the targets. A box is marked
// only if one of the daemon's problems names it.
import { badge, compare, count, formatSpeed, h } from "./dom.js";

const DETAILED_MAX = 4; // with more boxes in a column, each has only one line, so that the height stays the same

// kind: as in a Problem
// max: with more objects than this, those without a problem share one box. It is lower for targets, because
//   each usually has a line to every portal.
// nameOf(session): the sessions of other transports have no interface and no portal
const COLUMNS = [
	{ kind: "interface", title: "Interfaces", max: 8,
		nameOf: session => session.interface || (session.transport === "iscsi" ? "unknown" : session.adapter) },
	{ kind: "portal", title: "Portals", max: 8, nameOf: session => session.portal || session.transport },
	{ kind: "target", title: "Targets", max: 3, nameOf: session => session.target },
];

// The IQNs of one array differ only after the colon.
const shorten = name => name.replace(/^iqn\.[^:]*:/, "");
const isUp = session => session.state === "up";

function groupBy(items, keyOf) {
	const groups = new Map();

	for (const item of items) {
		const key = keyOf(item);

		if (!groups.has(key))
			groups.set(key, []);
		groups.get(key).push(item);
	}
	return groups;
}

// An array has no box, so its portals show its problem.
const isAt = (problem, kind, name, sessions) => problem.kind === "array"
	? kind === "portal" && sessions.some(session => problem.sessions.includes(session.id))
	: problem.kind === kind && problem.object === name;

// Returns the boxes of a column. A box without a name stands for several objects.
function boxesOf({ kind, max, nameOf }, sessions, problems) {
	const boxes = [...groupBy(sessions, nameOf)].map(([name, sessions]) =>
		({ name, label: shorten(name), sessions, problem: problems.find(problem => isAt(problem, kind, name, sessions)) }));
	// Lines do not cross if the portals are in the order of their interfaces.
	const firstInterface = box => box.sessions.map(COLUMNS[0].nameOf).sort(compare)[0];

	boxes.sort((a, b) => compare(firstInterface(a), firstInterface(b)) || compare(a.name, b.name));
	if (boxes.length <= max)
		return boxes;
	const shown = boxes.filter(box => box.problem).slice(0, max - 1);
	const others = boxes.filter(box => !shown.includes(box));

	return [...shown, {
		label: count(others.length, shown.length > 0 ? `other ${kind}` : kind),
		sessions: others.flatMap(box => box.sessions),
		problem: others.find(box => box.problem)?.problem,
	}];
}

function drawBox({ name, label, sessions, problem }, speedOf, select) {
	const up = sessions.filter(isUp).length;
	const level = problem ? (up > 0 ? "warning" : "danger") : up > 0 ? "ok" : "idle";
	const speed = sessions.reduce((sum, session) => sum + speedOf(session.id), 0);
	const state = up < sessions.length ? `${up} of ${count(sessions.length, "session")} up` : count(up, "session");

	return h("li", { key: name ?? "/others" }, h(`button.box.${level}`,
		{ type: "button", onclick: () => select(name ?? ""), title: problem ? `${problem.what}: ${problem.reason}` : name },
		badge(level === "ok" && up < sessions.length ? "warning" : level, label),
		h("small", problem && name ? problem.reason : [state, speed > 0 && up === sessions.length && ` · ${formatSpeed(speed)}`])));
}

// A line is marked if its sessions are down or have a problem, unless the cause is a box that it does not touch.
function lineLevel(sessions, ends, problemOf) {
	const isElsewhere = ({ kind }) => COLUMNS.some(column => column.kind === kind && !ends.includes(column));
	const marked = sessions.some(session => problemOf.has(session.id) ? !isElsewhere(problemOf.get(session.id)) : !isUp(session));

	if (sessions.some(isUp))
		return marked ? "warning" : "ok";
	return marked ? "danger" : "idle";
}

// The boxes of a column share its height equally, so the lines need no measurement of the layout.
function drawLines(left, right, ends, problemOf) {
	const middle = (boxes, index) => 100 * (index + 0.5) / boxes.length;
	const indexOf = new Map(right.flatMap((box, index) => box.sessions.map(session => [session, index])));
	const lines = left.flatMap((box, from) => [...groupBy(box.sessions, session => indexOf.get(session))].map(([to, sessions]) =>
		({ level: lineLevel(sessions, ends, problemOf), start: middle(left, from), end: middle(right, to) })));

	lines.sort((a, b) => (b.level === "ok") - (a.level === "ok")); // a marked line covers the others
	return h("div.lines", h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" },
		lines.map(({ level, start, end }) => h(`path.${level}`, { d: `M0,${start} C50,${start} 50,${end} 100,${end}` }))));
}

// problemOf: the first problem of each session, by its id; speedOf(id): the throughput of a session;
// select(name): called for a click on a box
export function diagram(sessions, problems, { problemOf, speedOf, select }) {
	const columns = COLUMNS.map(column => boxesOf(column, sessions, problems));

	return h("section.card.diagram", { "aria-label": "Connections" }, COLUMNS.map(({ title }, index) => [
		index > 0 && drawLines(columns[index - 1], columns[index], COLUMNS.slice(index - 1, index + 1), problemOf),
		h("h3", title),
		h(columns[index].length > DETAILED_MAX ? "ul.dense" : "ul", { "aria-label": title },
			columns[index].map(box => drawBox(box, speedOf, select))),
	]));
}
