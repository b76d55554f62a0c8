// The last hour as a strip, and its incidents as a list.

import { draw, make } from "../page/element.js";
import { clock, lastHour, periodMs, periodsMax } from "./view.js";

/** @typedef {import("./view.js").View} View */

const incidentsMax = 8;

/**
 * Joins adjacent periods that say the same.
 *
 * @param {View} view
 */
function stretches(view) {
	/** @type {{level: string, summary: string, start: number, place: number, length: number}[]} */
	const joined = [];
	for (const { period: { level, summary = "", at }, place } of lastHour(view)) {
		const last = joined.at(-1);
		if (last && last.level === level && last.summary === summary && last.place + last.length === place) {
			last.length++;
		} else {
			joined.push({ level, summary, start: Date.parse(at), place, length: 1 });
		}
	}
	return joined;
}

/** @param {View} view */
export function history(view) {
	const all = stretches(view).map((stretch, i, { length: count }) => {
		const end = i === count - 1 ? "now" : clock(stretch.start + stretch.length * periodMs, view.now);
		return { ...stretch, when: `${clock(stretch.start, view.now)} to ${end}` };
	});
	const bars = all.map(({ level, summary, place, length, when }) => {
		const height = level === "failing" ? 3 : level === "degraded" ? 2 : 1; // colour never stands alone
		return draw("rect", { class: level, x: place, y: 3 - height, width: length, height }, draw("title", {}, `${when}: ${summary || level}`));
	});
	const incidents = all.filter(({ summary }) => summary).reverse().slice(0, incidentsMax);
	return make(
		"div", {},
		draw("svg", { class: "strip", viewBox: `0 0 ${periodsMax} 3`, preserveAspectRatio: "none", role: "img", "aria-label": "The cluster's state in the last hour" }, ...bars),
		make("p", { class: "axis" }, make("span", {}, "an hour ago"), make("span", {}, "empty: not observed"), make("span", {}, "now")),
		make("ol", {}, ...incidents.map(({ level, summary, when }) => make("li", {}, make("span", { class: "aside" }, when), make("span", { class: level }, summary)))),
	);
}
