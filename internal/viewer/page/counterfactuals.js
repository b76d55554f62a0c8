// Counterfactuals: the run repeated with one change. If the rule then holds, the changed event was
// necessary for the failure.

import { make } from "./element.js";
import { many, sentence } from "./text.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */

/** @param {import("./model.js").Model} model */
export function counterfactualsOf(model) {
	const all = model.remarks.filter(({ kind }) => kind === "counterfactual");
	if (all.length === 0) {
		return undefined;
	}
	/**
	 * @param {TraceEvent} event
	 */
	const item = ({ step, text }) => {
		const row = model.steps.findIndex((each) => each.number === step);
		return make("li", {}, make("button", { type: "button", class: "step", "data-row": String(row) }, String(step)), make("span", {}, sentence(text ?? "")));
	};
	/**
	 * @param {string} title
	 * @param {TraceEvent[]} events
	 */
	const group = (title, events) => (events.length === 0 ? [] : [make("h3", {}, title), make("ol", {}, ...events.map(item))]);
	const saved = all.filter(({ message, rule }) => message && !rule);
	const needed = all.filter(({ message, rule }) => !message && !rule);
	const idle = all.filter(({ rule }) => rule);
	return make(
		"div",
		{ class: "counterfactuals because" },
		...group("Delivering a lost message would have prevented it", saved),
		...group(saved.length > 0 ? "So would any one of these changes" : "Any one of these changes would have prevented it", needed),
		make("details", {}, make("summary", {}, `${many(idle.length, "other change")} made no difference`), make("ol", {}, ...idle.map(item))),
	);
}
