// The faults of a simulated run, counted by kind.

import { make } from "./element.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */

/** A trace has the same kind of event for a fault and for its end. */
const endings = /^(all faults end|links heal)| again$/;

/**
 * What kind of fault an event is, in words; empty if it is none.
 *
 * @param {TraceEvent} event
 */
function faultOf({ kind, server, text = "" }) {
	if (kind === "crash") {
		return text ? "" : "a server goes down"; // With a text, only its recording ends.
	}
	return kind === "fault" && !endings.test(text) ? (server ? "a server " : "") + text.split(":")[0] : "";
}

/**
 * The kinds of faults in the order in which they first occur, each with that row.
 *
 * @param {import("./model.js").Model} model
 */
export function faultsOf(model) {
	/** @type {Map<string, {words: string, row: number, count: number}>} */
	const kinds = new Map();
	model.steps.forEach((_, row) => {
		for (const words of model.eventsOf(row).map(faultOf).filter(Boolean)) {
			const kind = kinds.get(words) ?? { words, row, count: 0 };
			kind.count++;
			kinds.set(words, kind);
		}
	});
	return [...kinds.values()];
}

/** @param {ReturnType<typeof faultsOf>} faults */
export function summaryOf(faults) {
	const buttons = faults.map(({ words, row, count }) =>
		make("button", { type: "button", title: "Show the first", "data-row": String(row) }, make("b", {}, `${count}× `), words));
	return make("p", { class: "faults" }, make("span", { class: "aside" }, "Faults:"), ...buttons);
}
