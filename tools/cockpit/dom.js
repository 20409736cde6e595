// SPDX-License-Identifier: LGPL-2.1-or-later
// Builds and updates elements. Targets choose many of the names on the page, so a string only ever becomes a
// text node, never markup.

const PROPERTIES = ["onclick", "oninput", "onmousedown", "key"];
const USER_ATTRIBUTES = ["open", "aria-expanded", "aria-busy"]; // a click sets these, so update() does not remove them
const SVG_TAGS = ["svg", "path"];

// h("td.number", { colspan: 2 }, child, …) creates an element. The attributes are optional, and those for events
// take a function. `key` identifies the element for update(). Children that are false or absent are omitted.
export function h(selector, ...children) {
	const [tag, ...classes] = selector.split(".");
	const element = SVG_TAGS.includes(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);

	if (classes.length > 0)
		element.setAttribute("class", classes.join(" "));
	if (children[0]?.constructor === Object) {
		for (const [name, value] of Object.entries(children.shift())) {
			if (PROPERTIES.includes(name))
				element[name] = value;
			else if (value !== false && value !== undefined)
				element.setAttribute(name, value === true ? "" : value);
		}
	}
	for (const child of children.flat(Infinity))
		if (child || child === 0)
			element.append(child);
	return element;
}

function updateNode(node, wanted) {
	if (node.nodeType === Node.TEXT_NODE) {
		if (node.data !== wanted.data)
			node.data = wanted.data;
		return;
	}
	for (const name of node.getAttributeNames())
		if (!USER_ATTRIBUTES.includes(name) && !wanted.hasAttribute(name))
			node.removeAttribute(name);
	for (const name of wanted.getAttributeNames())
		if (node.getAttribute(name) !== wanted.getAttribute(name))
			node.setAttribute(name, wanted.getAttribute(name));
	for (const name of [...PROPERTIES, "value"])
		if (node[name] !== wanted[name])
			node[name] = wanted[name];
	updateChildren(node, [...wanted.childNodes]);
}

function updateChildren(parent, children) {
	const keyed = new Map([...parent.childNodes].filter(node => node.key).map(node => [node.key, node]));
	let next = parent.firstChild;

	for (const wanted of children) {
		let node = wanted.key ? keyed.get(wanted.key) : next;

		if (node?.nodeName === wanted.nodeName && node.key === wanted.key)
			updateNode(node, wanted);
		else
			node = wanted;
		if (node === next)
			next = next.nextSibling;
		else
			parent.insertBefore(node, next);
	}
	while (next) {
		const node = next;

		next = next.nextSibling;
		node.remove();
	}
}

// Makes the content of `parent` equal to `children`. Existing nodes are reused, so that the keyboard focus
// and selected text survive.
export function update(parent, ...children) {
	const focused = document.activeElement;

	updateChildren(parent, [...h("div", children).childNodes]);
	if (focused !== document.activeElement && focused?.isConnected)
		focused.focus({ preventScroll: true });
}

// Renders the current tab again from the data that it has loaded.
export const redraw = () => window.dispatchEvent(new Event("pathd-redraw"));

// ---- components ----

// `object` completes the label for screen readers, because a table has many buttons with the same label.
export const button = (label, onclick, { style = "secondary", object } = {}) =>
	h(`button.${style}`, { type: "button", onclick, "aria-label": object && `${label}: ${object}` }, label);

// level: ok, idle, warning or danger. Each level has its own symbol as well as its own colour.
export const badge = (level, ...text) => h(`span.badge.${level}`, h("span.icon", { "aria-hidden": "true" }), h("span", text));

export const card = (title, actions, ...body) =>
	h("section.card", { key: title }, h("div.title", h("h2", title), h("div.actions", actions)), body);

export const table = (headings, rows, empty) => rows.length === 0
	? h("p.muted", empty)
	: h("div.scroll", h("table.list", h("thead", h("tr", headings.map(text => h("th", { scope: "col" }, text)))), h("tbody", rows)));

export const row = (key, ...cells) => h("tr", { key }, cells.map(cell => h("td", [cell])));

// The daemon puts commands between backquotes.
export const prose = text => text.split("`").map((part, i) => i % 2 ? h("code", part) : part);

// The parts of a hint that are only for users of pathctl; see Fault in org.pathd.varlink.
const PATHCTL_USAGE = / \((--|`pathctl )[^)]*\)/g;

// The commands for which the page has its own action.
const ACTIONS = {
	"path reinstate": "“Enable path” in the menu of the path",
	"pr join": "“Join” under Reservations",
	"pr unfence": "“Unfence” under Reservations",
	"rescan": "“Rescan”",
};
const COMMANDS = RegExp(`(run |with )?\`pathctl (${Object.keys(ACTIONS).join("|")})[^\`]*\``, "g");

const forPage = hint => hint.replace(PATHCTL_USAGE, "")
	.replace(COMMANDS, (_, verb = "", command) => `${verb === "run " ? "select " : verb}${ACTIONS[command]}`);

// Shows a Fault or a Problem of org.pathd.varlink.
export const fault = ({ what, reason, impact, hint, since_us }, level = "danger") => h(`div.alert.${level}`,
	badge(level, h("strong", what && !reason.includes(what) && `${what}: `, prose(reason)),
		since_us && [" ", h("span.muted.nowrap", `since ${formatTime(since_us)}`)]),
	impact && h("p", impact),
	hint && h("p", "Hint: ", prose(forPage(hint))));

// ---- text ----

const collator = new Intl.Collator(undefined, { numeric: true }); // mpath2 precedes mpath10

export const compare = (a, b) => typeof a === "string" ? collator.compare(a, b) : a - b;
export const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;
export const formatBytes = bytes => cockpit.format_bytes(bytes, 1024);
export const formatSpeed = bytes => `${formatBytes(Math.round(bytes))}/s`;
export const formatLatency = us => us < 1e6 ? `${(us / 1000).toFixed(us < 10000 ? 2 : 0)} ms` : `${(us / 1e6).toFixed(1)} s`;

const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });
const DATE_AND_TIME = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

export const formatTime = us => (Date.now() - us / 1000 < 12 * 3600 * 1000 ? TIME : DATE_AND_TIME).format(us / 1000);
