// SPDX-License-Identifier: LGPL-2.1-or-later
// The history tab: the incidents on a timeline, each with the events of its time folded beneath it.
import { badge, card, count, formatTime, h, prose, row, table } from "./dom.js";
import { call, eventsAfter } from "./varlink.js";

const INCIDENTS_SHOWN = 100;
const EVENTS_SHOWN = 200;    // in each list
const MARGIN_US = 2000000;   // the first symptom precedes an incident, and pathd samples its end
const SECOND_US = 1000000;

function formatDuration(us) {
	const seconds = Math.max(1, Math.round(us / SECOND_US));

	return seconds < 120 ? `${seconds} s` : seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

const eventRow = event => row(`${event.time_us} ${event.sequence}`, h("span.nowrap", formatTime(event.time_us)),
	h("span.nowrap", badge({ error: "danger", warning: "warning" }[event.level] ?? "idle", event.level)),
	h("span.nowrap", `${event.noun} ${event.object}`), h("span.nowrap", event.to), prose(event.text));

const eventTable = (events, empty) =>
	h("div.events", table(["Time", "Level", "Object", "New state", "Event"], events.slice(0, EVENTS_SHOWN).map(eventRow), empty));

// Events do not name their incident, so those of overlapping incidents are listed under each.
const belongsTo = (event, incident) => event.noun === "incident"
	? [incident, ...incident.problems ?? []].some(problem => event.object === String(problem.id))
	: event.time_us >= incident.start_us - MARGIN_US && event.time_us <= (incident.end_us ?? Infinity) + MARGIN_US;

// The same text as in `pathctl history`.
function effectOf({ volumes, volume_count, paths, paths_usable, longest_wait_ms, waited_on, has_plain_disks, io, errors, unconfirmed_resend }) {
	const one = volume_count === 1;
	const unmeasured = has_plain_disks ? "; plain disks may have waited longer" : "";

	return [
		`${one ? volumes[0].name : count(volume_count, "volume")} ` +
			(paths ? `had ${one ? "" : "as few as "}${paths_usable} of ${paths} paths` : `${one ? "was" : "were"} affected`),
		longest_wait_ms ? `I/O waited up to about ${formatDuration(longest_wait_ms * 1000)} (${waited_on}${unmeasured})`
			: io === "stalled" && "any I/O had to wait",
		errors > 0 ? `at least ${count(errors, "request")} failed` : io === "fails" ? "I/O was failing" : errors === 0 && "no I/O error was seen",
		unconfirmed_resend && "writes may have been resent without confirmation",
	].filter(Boolean).join("; ");
}

const periodOf = ({ start_us, end_us, end_unknown }) =>
	end_us ? `for ${end_unknown ? "at least " : ""}${formatDuration(end_us - start_us)}` : "ongoing";

// The reason of a flapping link has its own count.
const timesOf = ({ occurrences, cause }) => occurrences > 1 && cause !== "carrier-flapping" && ` (${occurrences} times)`;

const problemItem = problem => h("li", h("span.muted", `${formatTime(problem.start_us)}, ${periodOf(problem)}: `),
	`${problem.what}: `, prose(problem.reason), timesOf(problem));

function incidentItem(incident, allEvents) {
	const { id, start_us, end_us, what, reason, io, errors } = incident;
	const level = ["stalled", "fails"].includes(io) || errors > 0 ? "danger" : "warning";
	const events = allEvents.filter(event => belongsTo(event, incident));
	const problems = (incident.problems ?? []).filter(problem => !problem.transient);

	return h("li", { key: `${id}`, "data-incident": end_us ? "ended" : "open" },
		h("div.when", h("div", formatTime(start_us)), h(end_us ? "div.muted" : "strong", periodOf(incident))),
		h("div.what", badge(level, h("strong", `${what}: `, prose(reason)), timesOf(incident)),
			problems.length > 1 && h("ul", problems.map(problemItem)),
			incident.volume_count > 0 && h("p", effectOf(incident)),
			events.length > 0 && h("details", h("summary", count(events.length, "event")), eventTable(events))));
}

export const history = {
	name: "history",
	label: "History",
	load: async () => {
		const [{ incidents }, events] = await Promise.all([call("ListIncidents"), eventsAfter(0)]);

		return { incidents: incidents.sort((a, b) => b.start_us - a.start_us), events };
	},
	render(_, { incidents, events }) {
		const shown = incidents.slice(0, INCIDENTS_SHOWN);
		const others = events.filter(event => !shown.some(incident => belongsTo(event, incident)));

		return [
			card("Incidents", [], shown.length === 0 ? h("p.muted", "No incident has been recorded.")
				: h("ol.timeline", shown.map(incident => incidentItem(incident, events))),
			incidents.length > shown.length && h("p.muted", "For earlier incidents, run ", h("code", "pathctl history"), ".")),
			card("Other events", [], eventTable(others, "No other event since pathd started.")),
		];
	},
};
