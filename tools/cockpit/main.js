// SPDX-License-Identifier: LGPL-2.1-or-later
// Polls the daemon and shows the current tab. A tab has load(), which reads its objects, render(), and
// optionally sample(), which reads its counters if they are due and returns whether it has.
//
// GetStatus is cheap at any size, so it is polled, and the lists are read when its counts change. Reading them
// at each event instead would occupy the daemon at the very moment of a failover.
import { PERMISSION_HINT, startDaemon } from "./dialogs.js";
import { badge, button, count, h, update } from "./dom.js";
import { history } from "./history.js";
import { overview } from "./overview.js";
import { reservations } from "./reservations.js";
import { targets } from "./targets.js";
import { call } from "./varlink.js";

const TABS = [overview, targets, reservations, history];
const POLL_MS = 500;
const RELOAD_MS = 2000;        // for changes that the counts do not show, such as a new policy
const RELOAD_MS_PER_PATH = 15; // keeps the daemon's CPU use independent of the number of paths

const currentTab = () => TABS.find(tab => tab.name === cockpit.location.path[0]) ?? overview;

function show(status, content) {
	const { maps, disks, paths, paths_usable } = status?.counts ?? {};

	update(document.querySelector("header"), status && [
		h("nav", { "aria-label": "Storage paths" }, TABS.map(tab =>
			h("a", { href: `#/${tab.name}`, "aria-current": tab === currentTab() && "page" }, tab.label))),
		h("div", { role: "status" }, badge({ ok: "ok", degraded: "warning" }[status.state] ?? "danger", h("strong", status.state),
			` · ${count(maps + disks, "volume")} · ${paths_usable} of ${count(paths, "path")} usable · ${status.plane} data plane`)),
	]);
	update(document.querySelector("main"), content);
}

function unavailable(error) {
	const page = (key, title, ...body) => h("section.empty", { key, id: key, role: "alert" }, h("h2", title), body);

	if (error.denied)
		return page("denied", "You do not have permission to use pathd", h("p", PERMISSION_HINT));
	if (error.kind === "not-found")
		return page("stopped", "pathd is not running", h("p", "This page reconnects as soon as the daemon starts."),
			button("Start pathd", startDaemon, { style: "primary" }));
	return page("failed", "Cannot read the state of pathd", h("p", error.message),
		h("p", "This page keeps trying. If the error persists, see ", h("code", "journalctl -u pathd"), "."));
}

let loaded = null; // { tab, summary, time, status, data }

const draw = () => loaded && show(loaded.status, loaded.tab.render(loaded.status, loaded.data));

async function poll() {
	const tab = currentTab();
	const status = await call("GetStatus");
	const { control_clients, subscribers, clients, ...counts } = status.counts;
	const summary = JSON.stringify([status.started_us, status.state, status.problems.map(({ what }) => what), counts]);
	const maxAge = Math.max(RELOAD_MS, RELOAD_MS_PER_PATH * counts.paths);

	if (loaded?.tab !== tab || loaded.summary !== summary || performance.now() - loaded.time > maxAge) {
		loaded = { tab, summary, status, data: await tab.load(status), time: performance.now() };
		draw();
	}
	if (await tab.sample?.(loaded.data) && loaded) {
		loaded.status = status;
		draw();
	}
}

// A daemon that hangs must not leave its last state on the screen as if it were current.
const UNRESPONSIVE_MS = 10000;
let stale = false;
let wake = () => {};

function reload() {
	stale = true;
	wake();
}

async function run() {
	for (;;) {
		if (stale)
			[loaded, stale] = [null, false];
		if (!cockpit.hidden) {
			const timer = setTimeout(() => {
				loaded = null;
				show(null, unavailable(new Error(`pathd has not replied for ${UNRESPONSIVE_MS / 1000} s`)));
				stale = true;
			}, UNRESPONSIVE_MS);

			await poll().catch(error => {
				loaded = null;
				show(null, unavailable(error));
			});
			clearTimeout(timer);
		}
		if (!stale)
			await new Promise(resolve => setTimeout(wake = resolve, POLL_MS));
	}
}

// Cockpit's shell stores the chosen theme, and leaves it to each page to apply it.
const prefersDark = window.matchMedia("(prefers-color-scheme: dark)");

function applyTheme() {
	const style = localStorage.getItem("shell:style") ?? "auto";

	document.documentElement.classList.toggle("dark", style === "dark" || (style === "auto" && prefersDark.matches));
}

prefersDark.addEventListener("change", applyTheme);
window.addEventListener("storage", applyTheme);
window.addEventListener("pathd-changed", reload);
window.addEventListener("pathd-redraw", draw);
cockpit.addEventListener("locationchanged", reload);
cockpit.addEventListener("visibilitychange", reload);
applyTheme();
run();
