// SPDX-License-Identifier: LGPL-2.1-or-later
// The dialogs that change something. The daemon validates all input, and a dialog shows its errors. No dialog
// sets `force`, so the daemon refuses to remove the last usable path of a map.
import { button, count, fault, h, row, table, update } from "./dom.js";
import { Failure, call, change, merged, runPr } from "./varlink.js";

export const PERMISSION_HINT = "Select “Limited access” in the top bar to turn on administrative access, or ask an " +
	"administrator to add you to the group pathd and log in again. Its members can remove any volume.";

const changed = () => window.dispatchEvent(new Event("pathd-changed"));

// The daemon cannot cancel an action, so the page lists those that run.
const running = new Map();
const runningList = document.body.appendChild(h("div.running", { role: "status" }));

async function whileRunning(title, action) {
	const show = () => update(runningList, [...running.values()].map(text => h("p", `Running: ${text}`)));
	const key = Symbol();

	running.set(key, title);
	show();
	try {
		await action();
	} finally {
		running.delete(key);
		show();
		changed();
	}
}

// Opens a modal dialog, which stays open until submit() succeeds or the user closes it.
function dialog({ title, body, action, danger, submit }) {
	const name = title.replace(/\?$/, "");
	const errors = h("div.errors", { role: "alert" });
	const confirm = h(`button.${danger ? "destructive" : "primary"}`, { type: "submit" }, action);
	const cancel = h("button.link", { type: "button", autofocus: Boolean(danger), onclick: () => element.close() }, "Cancel");
	const note = h("small", { role: "status" });
	// The method "dialog" and inputs without names keep secrets out of URLs.
	const form = h("form", { method: "dialog" }, h("h2", { id: "dialog-title" }, title), errors, body,
		h("div.actions", confirm, cancel, note));
	const element = h("dialog", { "aria-labelledby": "dialog-title" }, form);
	const setBusy = busy => {
		confirm.ariaBusy = `${busy}`;
		cancel.textContent = busy ? "Hide" : "Cancel";
		note.textContent = busy ? "This is running, and cannot be cancelled." : "";
	};

	form.addEventListener("submit", async event => {
		event.preventDefault();
		if (confirm.ariaBusy === "true")
			return;
		setBusy(true);
		update(errors);
		try {
			await whileRunning(name, submit);
			if (!element.open)
				inform(name, fault({ reason: "This action has succeeded." }, "ok"));
			element.close();
		} catch (error) {
			update(errors, describe(error));
			element.scrollTop = 0;
			if (!element.open)
				inform(name, [h("p", "This action has failed."), describe(error)]);
		}
		setBusy(false);
	});
	element.addEventListener("close", () => element.remove());
	document.body.append(element);
	element.showModal();
}

// The labels of the fields, by the last word of the daemon's name for a parameter.
const FIELDS = { secret: "Secret", user: "User name", target_secret: "Target's secret", target_user: "Target's user name", weight: "Weight" };

function withLabel(entry) {
	const label = FIELDS[entry.what?.match(/^(?:options|paths\[\d+\])\.(\w+)$/)?.[1]];

	return label ? { reason: `${label} ${entry.reason}`, hint: entry.allowed?.length > 0 && `use ${entry.allowed}` } : entry;
}

const describe = error => [
	(error.faults ?? [{ reason: error.message }]).map(entry => fault(error.denied ? { ...entry, hint: PERMISSION_HINT } : withLabel(entry))),
	error.succeeded?.map(({ what, detail }) => fault({ what, reason: detail ?? "done" }, "ok")),
];

function inform(title, body) {
	const element = h("dialog", { "aria-label": title }, h("h2", title), body,
		h("div.actions", button("Close", () => element.close(), { style: "primary" })));

	element.addEventListener("close", () => element.remove());
	document.body.append(element);
	element.showModal();
}

const report = error => inform("The request failed", describe(error));

// Runs an action whose errors have no dialog to appear in.
const reporting = action => (...parameters) => action(...parameters).catch(report).finally(changed);
const acting = (title, action) => reporting(object => whileRunning(`${title} ${object.name}`, () => action(object)));

// ---- fields ----

const input = (attributes = {}) => h("input", { type: "text", autocomplete: "off", spellcheck: "false", ...attributes });
const checkbox = checked => h("input", { type: "checkbox", checked });
const select = (options, current, label) => h("select", { "aria-label": label },
	options.map(([value, text = value]) => h("option", { value, selected: value === current }, text)));
const field = (label, control, help) => h("label.field", h("span", label), control, help && h("small", help));
const choice = (control, label) => h("label.choice", control, label);
const valueOf = control => control.value.trim() || undefined;

// Returns the fields for CHAP, and a function that converts them to LoginOptions.
function authentication() {
	const method = select([["", "As configured (none by default)"], ["none", "None"], ["chap", "CHAP"], ["mutual_chap", "Mutual CHAP"]]);
	const [user, targetUser] = [input(), input()];
	const [secret, targetSecret] = [0, 1].map(() => input({ type: "password", autocomplete: "new-password" }));
	const chap = h("div", { hidden: true }, field("User name", user, "The default is the initiator name."), field("Secret", secret));
	const mutual = h("div", { hidden: true }, field("Target's user name", targetUser), field("Target's secret", targetSecret));

	method.addEventListener("change", () => {
		chap.hidden = !method.value.endsWith("chap");
		mutual.hidden = method.value !== "mutual_chap";
	});
	return [[field("Authentication", method), chap, mutual], () => ({
		auth: valueOf(method),
		...!chap.hidden && { user: valueOf(user), secret: secret.value || undefined },
		...!mutual.hidden && { target_user: valueOf(targetUser), target_secret: targetSecret.value || undefined },
	})];
}

// The kernel data plane returns the open count of an earlier query, so 0 does not prove that a map is unused.
const usage = map => map.stats.clients > 0 ? " (in use)" : "";

// ---- the daemon and the initiator ----

export const startDaemon = () => dialog({
	title: "Start pathd?",
	body: [h("p", "pathd starts now and at every boot. It restores its persistent logins and provides their volumes."),
		h("p", "If this host uses open-iscsi or multipath-tools, read /usr/share/doc/pathd/howto/open-iscsi.md first.")],
	action: "Start",
	// Cockpit's own promises do not pass on an exception that is thrown in their catch().
	async submit() {
		try {
			await cockpit.spawn(["systemctl", "enable", "--now", "pathd.service"], { superuser: "try", err: "message" });
		} catch (error) {
			throw new Failure("systemctl", [{
				reason: error.message,
				hint: "this requires administrative access; if the service failed, see `journalctl -u pathd`",
			}]);
		}
	},
});

export function setName(status) {
	const name = input({ value: status.node, required: true });

	dialog({
		title: "Change the initiator name",
		body: [field("Initiator name", name, "Add the new name to the access list of each target."),
			status.counts.sessions > 0 && h("p", `This affects ${count(status.counts.sessions, "session")} at the next login.`)],
		action: "Save",
		submit: () => change("SetNodeName", { name: name.value.trim() }),
	});
}

// ---- discovery ----

export function addPortal() {
	const address = input({ required: true, placeholder: "192.0.2.10" });
	const [fields, options] = authentication();

	dialog({
		title: "Add a portal",
		body: [field("Address", address, "A host name or IP address, optionally with a port. The default port is 3260."), fields,
			h("p.muted", "Add every portal of the target: some targets report only the portal that is queried.")],
		action: "Add",
		async submit() {
			cockpit.location.go("/targets");
			await change("AddPortal", { portal: address.value.trim(), options: options() });
		},
	});
}

export function addIsnsServer() {
	const address = input({ required: true, placeholder: "192.0.2.5" });

	dialog({
		title: "Add an iSNS server",
		body: field("Address", address, "A host name or IP address, optionally with a port. The default port is 3205."),
		action: "Add",
		submit: () => change("AddIsnsServer", { server: address.value.trim() }),
	});
}

export const refreshSource = acting("Refresh", ({ name, isns }) =>
	isns ? change("RefreshIsnsServers", { server: name }) : change("RefreshPortals", { portal: name }));

export const removeSource = ({ name, isns, targets }) => dialog({
	title: `Remove ${isns ? "iSNS server" : "portal"} ${name}?`,
	body: h("p", `It reports ${count(targets, "target")}. A target that no other source reports is removed, unless it has a session ` +
		"or a persistent login. Those remain until you log out of the target and remove its persistent login."),
	action: "Remove",
	danger: true,
	submit: () => isns ? change("RemoveIsnsServer", { server: name }) : change("RemovePortal", { portal: name }),
});

// ---- logins ----

export const isPersistent = target => target.persistent && target.persistent_logins === target.logins;

export function logIn(target) {
	const portals = new Map(target.portals.map(({ portal, unusable_reason }) => [portal, checkbox(!unusable_reason)]));
	const persistent = h("input", { type: "checkbox", checked: isPersistent(target) || target.sessions === 0, disabled: isPersistent(target) });
	const [fields, options] = authentication();

	dialog({
		title: `Log in to ${target.name}`,
		body: [h("fieldset", h("legend", "Portals"), [...portals].map(([portal, box]) => choice(box, portal))), fields,
			choice(persistent, "Persistent: log in again after a reboot")],
		action: "Log in",
		async submit() {
			const chosen = [...portals.keys()].filter(portal => portals.get(portal).checked);

			// The daemon would take an empty list to mean all portals.
			if (chosen.length === 0)
				throw new Error("select at least one portal");
			const isDiscovered = target.portals.every(({ mechanism }) => mechanism !== "login");
			const login = {
				target: target.name,
				portals: chosen.length < portals.size || !isDiscovered ? chosen : undefined,
				no_discovery: !isDiscovered,
				options: options(),
			};
			const { results } = await change("Login", login);
			const untested = results.filter(({ deferred }) => deferred);
			const { sessions } = await call("ListSessions", { target: target.name });
			const warnings = sessions.filter(({ state, last_error }) => state === "up" && last_error);

			// A persistent login would be stored even if it failed.
			if (persistent.checked)
				await change("Login", { ...login, persistent_only: true });
			cockpit.location.go("/");
			if (warnings.length > 0)
				inform("The login has succeeded with a warning",
					merged(warnings.map(({ portal, last_error }) => ({ what: portal, reason: last_error }))).map(entry => fault(entry, "warning")));
			else if (untested.length > 0)
				inform("The new settings have not been tested", [
					merged(untested.map(({ what, detail }) => ({ what, reason: detail }))).map(entry => fault(entry, "warning")),
					h("p", "If the target rejects them, these sessions may be unable to reconnect after a failure.")]);
		},
	});
}

export const makePersistent = acting("Store the login to", async target => {
	const { sessions } = await call("ListSessions", { target: target.name });

	for (const { portal, from } of sessions)
		await change("Login", { target: target.name, portals: [portal], from: from ? [from] : undefined, persistent_only: true });
});

export const removePersistent = target => dialog({
	title: `Remove the persistent login to ${target.name}?`,
	body: h("p", "The target's volumes will be missing after the next reboot. Its current sessions are not affected."),
	action: "Remove",
	danger: true,
	submit: () => change("RemovePersistent", { target: target.name }),
});

export const logOut = reporting(async target => {
	const [{ maps }, { paths }, { warnings = [] }] = await Promise.all([call("ListMaps"), call("ListPaths"),
		call("Logout", { target: target.name, dry_run: true, force: true })]);
	const lost = map => paths.filter(path => path.map === map.name && path.target === target.name).length;
	const affected = maps.filter(lost);
	const disks = paths.filter(path => path.disk_state && path.target === target.name);
	const remove = checkbox(false);

	dialog({
		title: `Log out of ${target.name}?`,
		body: [h("p", `This closes ${count(target.sessions, "session")}.`),
			h("ul", affected.map(map => h("li", h("strong", map.name), `${usage(map)} loses ${lost(map)} of ${count(map.paths, "path")}.`)),
				disks.map(({ device }) => h("li", h("strong", device), " is a plain disk and will be removed."))),
			merged(warnings).map(warning => fault(warning, "warning")),
			target.persistent && choice(remove, "Also remove the persistent login, which pathd restores at the next boot")],
		action: "Log out",
		danger: true,
		async submit() {
			await change("Logout", { target: target.name });
			if (remove.checked)
				await change("RemovePersistent", { target: target.name });
		},
	});
});

// ---- maps and paths ----

const ENOTCONN = 107;

// A session that is not logged in is no error here: it is listed as a problem, and scans when it logs in.
export const rescan = reporting(async ({ currentTarget: control }) => {
	const listVolumes = async () => (await call("ListVolumes")).volumes.filter(({ state }) => state !== "new").map(({ name }) => name);

	if (control.ariaBusy === "true")
		return;
	control.ariaBusy = "true";
	try {
		const before = new Set(await listVolumes());
		const { results } = await call("Rescan", { everything: true, ignore_devices: true });
		const added = (await listVolumes()).filter(name => !before.has(name));
		const faults = merged(results.filter(result => !result.ok && result.fault.code !== ENOTCONN).map(result => result.fault))
			.map(entry => fault(entry));

		inform("Rescan finished", [h("p", `pathd scanned ${results.filter(result => result.ok).length} of ${count(results.length, "session")}. `,
			added.length > 0 ? `New volumes: ${added.join(", ")}.` : "There are no new volumes."), faults]);
	} finally {
		control.ariaBusy = "false";
	}
});

// Returns the fields for the path settings in `accepted`, and a function that returns the changed PathSettings.
function pathSettings(paths, accepted) {
	const [hasRole, hasPreferred, hasWeight] = ["role", "preferred", "weight"].map(name => accepted.includes(name));
	const wasPreferred = paths.find(path => path.preferred)?.name ?? "";
	const preferred = select([["", "None"], ...paths.map(path => [path.name, `${path.name} (${path.portal || path.target})`])], wasPreferred);
	const settings = paths.map(path => ({
		path,
		role: hasRole && select([["unset", "automatic"], ["primary"], ["standby"]], path.role, `Role of path ${path.name}`),
		weight: hasWeight && input({ type: "number", min: 0, required: true, value: path.weight, "aria-label": `Weight of path ${path.name}` }),
	}));

	return [h("div", hasPreferred && field("Preferred path", preferred),
		(hasRole || hasWeight) && table(["Path", "Interface", "Portal", hasRole && "Role", hasWeight && "Weight"].filter(Boolean),
			settings.map(({ path, role, weight }) =>
				row(path.name, path.name, path.interface || path.adapter, path.portal || path.target, ...[role, weight].filter(Boolean))))),
	() => settings.map(({ path, role, weight }) => ({
		path: path.name,
		...role && role.value !== path.role && { role: role.value },
		...weight && Number(weight.value) !== path.weight && { weight: Number(weight.value) },
		...hasPreferred && (path.name === preferred.value) !== (path.name === wasPreferred) && { preferred: path.name === preferred.value },
	})).filter(setting => Object.keys(setting).length > 1)];
}

export const setPolicy = reporting(async name => {
	const [{ policies }, { map, paths }] = await Promise.all([call("ListPolicies"), call("GetMap", { map: name })]);
	const choices = [...policies, { description: "use the policy from pathd.conf", settings: [] }].map(policy => {
		const checked = policy.name === map.policy;
		const [fields, read] = pathSettings(paths, policy.settings);

		return { ...policy, fields, read, radio: h("input", { type: "radio", name: "policy", checked, autofocus: checked, required: true }) };
	});
	const chosen = () => choices.find(({ radio }) => radio.checked);
	const settings = h("div", chosen()?.fields);

	dialog({
		title: `Path selection policy of ${name}`,
		body: [h("fieldset.policies", { "aria-label": "Policy", oninput: () => settings.replaceChildren(chosen().fields) },
			choices.map(({ name = "default", description, radio }) => h("label.choice", radio, h("strong", name), h("span.muted", description)))),
		settings, h("small", "The change takes effect immediately and is stored.")],
		action: "Save",
		async submit() {
			const { name: policy, read } = chosen();

			if (policy === map.policy && read().length === 0)
				return;
			// `merge` keeps the settings of the paths that are absent now.
			const { note } = await (policy
				? change("SetPolicy", { map: name, policy: policy === map.policy ? undefined : policy, paths: read(), merge: true })
				: change("ResetPolicy", { map: name }));
			const notes = [note, (await call("GetMap", { map: name })).map.policy_note].filter(Boolean);

			if (notes.length > 0)
				inform("The policy is stored", notes.map(reason => fault({ what: name, reason }, "warning")));
		},
	});
});

export const disablePath = reporting(async ({ name, portal, target, map: mapName }) => {
	const { map, paths } = await call("GetMap", { map: mapName });
	const others = paths.filter(path => path.usable && path.name !== name).length;

	if (others === 0 && paths.some(path => path.usable))
		return inform(`Path ${name} cannot be disabled`,
			h("p", "It is the last usable path of ", h("strong", map.name), ", whose I/O would stop. Restore or enable another path first."));
	dialog({
		title: `Disable path ${name}?`,
		body: [h("p", `The path through ${portal || target} handles no I/O until you enable it.`),
			h("p", h("strong", map.name), `${usage(map)} will have ${others > 0 ? count(others, "usable path") : "no usable path"}.`)],
		action: "Disable path",
		danger: true,
		submit: () => change("FailPath", { path: name }),
	});
});

export const enablePath = acting("Enable path", path => change("ReinstatePath", { path: path.name }));

// ---- reservations ----

const diskList = disks => h("ul", disks.map(({ name }) => h("li", h("strong", name))));

export const join = lun => dialog({
	title: `Join ${lun.name}?`,
	body: [h("p", "This node registers its key on the LUN ", h("code", lun.wwid), ", which becomes a cluster disk."),
		h("p", "Join it on the other nodes too. When all of them have, hosts outside the cluster can no longer write to it.")],
	action: "Join",
	submit: () => runPr("join", lun.wwid),
});

// Without `lun`, leaves all cluster disks.
export const leave = (disks, lun) => dialog({
	title: lun ? `Leave ${lun.name}?` : "Leave the cluster?",
	body: [h("p", "While other nodes reserve them, this node can no longer write to:"), diskList(disks),
		h("p", lun ? "Fences between the nodes fail until all of them have left the LUN." : "It cannot fence other nodes any more."),
		disks.some(disk => !disk.keys.some(key => key.owner === "peer")) &&
			h("p", h("strong", "When the last node leaves a LUN, any host can write to it, including a fenced node."))],
	action: "Leave",
	danger: true,
	submit: () => runPr("leave", lun?.wwid ?? "--all"),
});

export const uncoveredWarning = maps => maps.length > 0 && fault({
	reason: `fencing a node would not stop its writes to these volumes: ${maps.join(", ")}`,
	hint: "if the nodes share one of them, join it on each node",
}, "warning");

export const fence = (node, name, disks, uncovered) => dialog({
	title: `Fence ${name}?`,
	body: [h("p", h("strong", name), " immediately loses access to all cluster disks:"), diskList(disks), uncoveredWarning(uncovered),
		h("p", "Its applications get I/O errors, and data that it has not yet written is lost. To restore its access, you must reboot it " +
			"and then unfence it on that node.")],
	action: "Fence",
	danger: true,
	submit: () => runPr("fence", `${node}`),
});

export const unfence = () => dialog({
	title: "Unfence this node?",
	body: [h("p", "This node can then write to all cluster disks again. Make sure that it will not start a service that another node " +
		"has taken over."), h("p", "If it was fenced or has lost its key since its last boot, reboot it first.")],
	action: "Unfence",
	danger: true,
	submit: () => runPr("unfence"),
});
