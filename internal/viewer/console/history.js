// The warnings of the status in the last hour. They come from polls, which can't tell how long a state has lasted. So
// they are a list, and the only timeline is that of the incidents.

import { make } from "../page/element.js";
import { clock, lastHour, periodMs } from "./view.js";

/** @typedef {import("./view.js").View} View */

const warningsMax = 8;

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
	const all = stretches(view).map((stretch) => {
		const end = Math.min(stretch.start + stretch.length * periodMs, Date.parse(view.now));
		return { ...stretch, when: `seen between ${clock(stretch.start, view)} and ${clock(end, view)}` };
	});
	const warnings = all.filter(({ summary }) => summary).reverse().slice(0, warningsMax);
	const caption = "Recent warnings in the cluster status, including brief ones. The incidents above show how long writes stopped.";
	return make(
		"div", {},
		make("p", { class: "aside" }, warnings.length > 0 ? caption : "This server has seen no warnings in the cluster status."),
		make("ol", {}, ...warnings.map(({ level, summary, start, when }) =>
			make("li", { "data-key": String(start) }, make("span", { class: "aside" }, when), make("span", { class: level }, summary)))),
	);
}
