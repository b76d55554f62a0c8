// A stretch of a cluster's history in time of day: its writes, their latency, and a lane for each server.

import { button, draw, make } from "./element.js";

/**
 * @typedef {object} Timeline Times are in Unix milliseconds.
 * @property {number} from
 * @property {number} to
 * @property {number[]} writes Log entries per second, in each of equal parts of the time.
 * @property {number[]} slowest Of them.
 * @property {[number, number][]} [unknown] When those two are not known.
 * @property {{server: number, states: Record<string, [number, number][]>}[]} lanes
 */

/** @typedef {{key: string, from: number, to: number, label: string, title: string, mild: boolean, choose: () => void}} Mark */

/** @type {Record<string, Record<string, string>>} The rows of a lane, with words for their states. Later ones lie on top. */
const rows = {
	role: {
		runs: "follower", leaderless: "no leader", leads: "leader", pause: "paused", "slow-machine": "slow machine",
		restart: "stopped", crash: "crashed", "port-closed": "port closed", unknown: "silent", replaced: "gone",
	},
	disk: { "slow-disk": "slow", "full-disk": "full", "disk-error": "failed" },
	links: { "slow-link": "slow", partition: "cut off" },
};

/** The seconds between the labels of the axis, of which the first that leaves room is taken. */
const steps = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 3 * 3600, 6 * 3600, 86400, 2 * 86400, 7 * 86400];

/**
 * A time such as "Tue, 29 Dec 2026 03:12:07", in words.
 *
 * @param {number} time
 * @param {number} offset Of the zone, in seconds.
 */
export function partsOf(time, offset) {
	const [weekday, day, month, , clock] = new Date(time + 1000 * offset).toUTCString().replace(",", "").split(" ");
	return { weekday, date: `${day} ${month}`, clock };
}

/**
 * @param {Timeline} timeline
 * @param {Mark[]} marks The gravest first.
 * @param {{zone?: string, offset: number}} zone Its name, and its offset in seconds.
 */
export function timelineOf(timeline, marks, { zone = "", offset }) {
	const { from, to } = timeline;
	/** @type {(element: HTMLElement, begin: number, end: number) => HTMLElement} */
	const placed = (element, begin, end) => {
		const [left, right] = [begin, end].map((time) => Math.max(0, Math.min(100, (100 * (time - from)) / (to - from))));
		Object.assign(element.style, { left: `${left}%`, width: `${right - left}%` });
		return element;
	};
	const visible = marks.filter((mark) => mark.to > from && mark.from < to);
	const numbers = numbered(visible, timeline).map((mark) => placed(make("i", {}, mark.label), mark.from, mark.from));
	const longestFirst = [...visible].sort((a, b) => b.to - b.from - (a.to - a.from)); // Short ones lie on top.
	/** @param {boolean} mild */
	const buttons = (mild) => longestFirst.filter((mark) => mark.mild === mild).map(({ title, choose, ...mark }) =>
		placed(button("", { "data-key": mark.key, title, "aria-label": title, class: mild ? "mild" : "" }, choose), mark.from, mark.to));
	const unknown = () => (timeline.unknown ?? []).map(([begin, end]) => {
		const title = "Unknown: the recording of that time's leader is missing";
		return placed(make("i", { "data-state": "uncounted", title }, make("span", {}, "unknown")), begin, end);
	});
	const lanes = timeline.lanes.flatMap(({ server, states }) => Object.entries(rows).flatMap(([name, words]) => {
		const bars = Object.entries(words).flatMap(([state, word]) => (states[state] ?? []).map(([begin, end]) => {
			const title = `${word} from ${partsOf(begin, offset).clock} to ${partsOf(end, offset).clock}`;
			return placed(make("i", { "data-state": state, title }, make("span", {}, state === "runs" ? "" : word)), begin, end);
		}));
		return row(name === "role" ? `server ${server}` : name, name, ...bars);
	}));
	const step = 1000 * (steps.find((each) => to - from <= 4000 * each) ?? Math.ceil((to - from) / 4000));
	const labels = [];
	for (let time = Math.ceil((from + 1000 * offset) / step) * step - 1000 * offset; time < to - (to - from) / 6; time += step) {
		const { date, clock } = partsOf(time, offset);
		labels.push(placed(make("i", {}, step >= 86400e3 ? date : step >= 60e3 ? clock.slice(0, 5) : clock), time, to));
	}
	return make(
		"div", { class: "lanes" },
		...row("", "numbers", ...numbers),
		...row("incidents", "marks", ...buttons(false)),
		...(visible.some(({ mild }) => mild) ? row("faults", "marks", ...buttons(true)) : []),
		...row("commits", "curve", ...curve(timeline.writes, "log entries per second"), ...unknown()),
		...row("latency", "curve", ...curve(timeline.slowest, "ms"), ...unknown()),
		...lanes,
		...row(zone, "times", ...labels),
	);
}

/**
 * The marks whose numbers have room, even on a telephone. A graver one takes it from a milder one.
 *
 * @param {Mark[]} marks
 * @param {Timeline} timeline
 */
function numbered(marks, { from, to }) {
	/** @type {Mark[]} */
	const kept = [];
	for (const mark of marks.filter(({ label }) => label)) {
		if (kept.every((other) => Math.abs(Math.max(from, other.from) - Math.max(from, mark.from)) > (to - from) / 14)) {
			kept.push(mark);
		}
	}
	return kept;
}

/**
 * What the colours of a timeline mean.
 *
 * @param {Timeline} timeline
 */
export function legendOf({ unknown }) {
	const meanings = {
		leads: "leader", runs: "follower", leaderless: "no leader", restart: "stopped", pause: "slow or paused",
		crash: "down, cut off or full", unrecorded: "not recorded", ...(unknown && { uncounted: "commits unknown" }),
	};
	const samples = Object.entries(meanings).map(([state, words]) => make("span", {}, make("i", { "data-state": state }), words));
	return make("p", { class: "legend states" }, ...samples, make("span", {}, "Commits (average) and latency (maximum) cover up to 10 s each."));
}

/** @type {(label: string, name: string, ...contents: Node[]) => HTMLElement[]} */
const row = (label, name, ...contents) => [make("b", { "data-lane": name }, label), make("div", { "data-lane": name }, ...contents)];

/**
 * @param {number[]} values
 * @param {string} unit
 */
function curve(values, unit) {
	const most = Math.max(...values);
	const outline = values.map((value) => `V${(1 - value / (most || 1)).toFixed(3)}h1`).join("");
	return [
		draw("svg", { viewBox: `0 0 ${values.length} 1`, preserveAspectRatio: "none", "aria-hidden": "true" }, draw("path", { d: `M0 1${outline}V1z` })),
		make("span", {}, most > 0 ? `up to ${Number(most.toPrecision(3)).toLocaleString("en")} ${unit}` : "none recorded"),
	];
}
