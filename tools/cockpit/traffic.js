// SPDX-License-Identifier: LGPL-2.1-or-later
// Samples the counters of all paths, and draws the charts of throughput and latency.
import { formatLatency, formatSpeed, h } from "./dom.js";
import { call } from "./varlink.js";

const SAMPLE_MS = 1900;
const SAMPLE_MS_PER_PATH = 2.5; // the same limit on the daemon's work as in `pathctl top`
const HISTORY_MS = 120000;

// Rates for each second: requests, bytes, the requests with a known latency, and the sum of those latencies.
// `oldest` is the age of the oldest stalled request. Times are in microseconds.
const IDLE = { iops: 0, speed: 0, timed: 0, waited: 0, oldest: 0 };

const add = (a = IDLE, b = IDLE) => ({ iops: a.iops + b.iops, speed: a.speed + b.speed, timed: a.timed + b.timed,
	waited: a.waited + b.waited, oldest: Math.max(a.oldest, b.oldest) });
export const latencyOf = ({ timed, waited, oldest }) => oldest || timed && waited / timed;
export const describeLatency = rates => `${rates.oldest ? "> " : ""}${formatLatency(latencyOf(rates))}`;

let last = { time: -Infinity, maps: new Map(), paths: new Map() }; // by name: MapStats, and PathStats with `rates`
let history = []; // { time, maps: Map of rates by keyOf() }

// A plain disk has no map, and is identified by its path.
const keyOf = volume => volume.plain ? volume.members[0]?.name : volume.name;

export const mapStats = map => last.maps.get(map.name) ?? map.stats;
export const pathStats = path => last.paths.get(path.name) ?? path.stats;
export const mapRates = map => history.at(-1)?.maps.get(keyOf(map)) ?? IDLE;
export const pathRates = path => pathStats(path).rates ?? IDLE;

function ratesOf(now, before, seconds) {
	const rate = (...names) => names.reduce((sum, name) => sum + now[name] - before[name], 0) / seconds;

	// The counters restart if a path is recreated, and read as zero while a disk is not in its map's table.
	if (!before || before.reads + before.writes === 0 || rate("reads", "writes") < 0)
		return IDLE;
	return { ...IDLE, iops: rate("reads", "writes"), speed: rate("bytes_read", "bytes_written"), timed: rate("reads", "writes"),
		waited: rate("waited_us") };
}

// The paths do not count the time for which a request was queued, or on a path that then failed.
function latencyOfMap(now, before, seconds) {
	const [timed, waited] = ["completed", "waited_us"].map(name => (now[name] - before?.[name]) / seconds);

	return { ...timed > 0 && waited >= 0 && { timed, waited }, oldest: now.stalled_ms * 1000 };
}

// Reads the counters if they are due. Returns whether it has read them.
export async function sample(pathCount) {
	const interval = Math.max(SAMPLE_MS, SAMPLE_MS_PER_PATH * pathCount);

	if (performance.now() - last.time < interval)
		return false;
	const { maps, paths } = await call("GetStats");
	const time = performance.now();
	const totals = new Map();

	if (time - last.time > 5 * interval) { // the page was hidden, or showed another tab
		history = [];
	} else {
		for (const path of paths) {
			path.rates = ratesOf(path, last.paths.get(path.path), (time - last.time) / 1000);
			totals.set(path.map || path.path, add(totals.get(path.map), path.rates));
		}
		for (const map of maps)
			totals.set(map.map, { ...IDLE, ...totals.get(map.map), ...latencyOfMap(map, last.maps.get(map.map), (time - last.time) / 1000) });
		history = [...history.filter(entry => time - entry.time <= HISTORY_MS), { time, maps: totals }];
	}
	last = { time, maps: new Map(maps.map(stats => [stats.map, stats])), paths: new Map(paths.map(stats => [stats.path, stats])) };
	return true;
}

// ---- the charts ----

// points: [x, value], with x from 0 to 100. The scale ends at a round number, and at `least` or above.
function plot(title, current, points, format, base, least) {
	const peak = Math.max(least, ...points.map(([, value]) => value));
	const power = base ** Math.floor(Math.log(peak) / Math.log(base));
	const top = power * [1, 2, 5, 10, 20, 50, 100, 200, 500, base].find(factor => factor * power >= peak);
	const line = points.map(([x, value]) => `${x.toFixed(1)},${(100 - 100 * value / top).toFixed(1)}`).join(" ");

	return h("div.plot", { "data-plot": title },
		h("h3", title), h("strong", current),
		h("small", { "aria-hidden": "true" }, format(top)),
		h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" },
			h("path.grid", { d: "M0,0 H100 M0,50 H100 M0,100 H100" }),
			points.length > 0 && [h("path.area", { d: `M${points[0][0]},100 ${line} 100,100` }), h("path.curve", { d: `M${line}` })]));
}

// Draws the sum of `maps`, which `scope` describes.
export function charts(maps, scope) {
	const sums = history.map(entry => [100 - 100 * (last.time - entry.time) / HISTORY_MS,
		maps.reduce((sum, map) => add(sum, entry.maps.get(keyOf(map))), IDLE)]);
	const now = sums.at(-1)?.[1];
	const idle = now && (now.oldest ? "stalled" : "no I/O");

	return h("section.card.charts", { "aria-label": `I/O of ${scope}` },
		plot("Throughput", now?.speed ? formatSpeed(now.speed) : idle, sums.map(([x, rates]) => [x, rates.speed]), formatSpeed, 1024, 2 ** 20),
		plot("Mean latency", now?.oldest ? `oldest request: ${formatLatency(now.oldest)}` : now?.timed ? describeLatency(now) : idle,
			sums.map(([x, rates]) => [x, latencyOf(rates)]), formatLatency, 1000, 1000),
		h("small", `Last ${HISTORY_MS / 60000} minutes, ${scope}`));
}
