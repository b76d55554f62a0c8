// A cluster's incidents under their timeline, for reports and for the console. The data is that of incidents.Page in Go.

import { button, make } from "./element.js";
import { partsOf, timelineOf } from "./timeline.js";

/**
 * @typedef {object} Incident
 * @property {string} start
 * @property {number} seconds
 * @property {string} effect
 * @property {string} text
 * @property {string[]} evidence
 * @property {string[]} advice
 * @property {import("./timeline.js").Timeline} timeline Of the time around it.
 * @property {string} [recording] The role of the one with its steps.
 */

/**
 * @typedef {object} History
 * @property {string} headline
 * @property {number} offset Of the zone that its texts are in, in seconds.
 * @property {string[]} notes What is missing.
 * @property {import("./timeline.js").Timeline} timeline
 * @property {Incident[]} incidents
 */

/** @param {Incident | History} of */
const lengthOf = ({ timeline }) => timeline.to - timeline.from;

export class Incidents {
	/** @param {(incident: Incident | undefined) => Node[]} more What to add to the chosen incident. */
	constructor(more) {
		this.more = more;
		this.element = make("section", { class: "incidents", "aria-label": "Incidents" });
		/** @type {Incident | undefined} */
		this.chosen = undefined;
	}

	/** @param {History} history */
	show(history) {
		const { incidents, offset } = history;
		const marks = incidents.map((incident, i) => {
			const from = Date.parse(incident.start);
			const { weekday, clock } = partsOf(from, offset);
			const choose = () => {
				this.chosen = this.chosen === incident ? undefined : incident;
				this.show(history);
				/** @type {HTMLElement} */ (this.element.querySelectorAll(".headline")[i]).focus();
			};
			const title = `${weekday} ${clock}, ${incident.text}`;
			return { from, to: from + 1000 * incident.seconds, label: String(i + 1), title, mild: incident.effect === "none", choose };
		});
		const items = incidents.map((incident, i) => make(
			"li", { class: marks[i].mild ? "mild" : "" },
			button(`${i + 1}. ${marks[i].title}`, { class: "headline", "aria-expanded": String(incident === this.chosen) }, marks[i].choose),
			...(incident === this.chosen ? [
				...incident.evidence.map((text) => make("p", { class: "why" }, text)),
				...incident.advice.map((text) => make("p", { class: "todo" }, make("b", {}, "To do: "), text)),
				...(3 * lengthOf(incident) < lengthOf(history) ? [timelineOf(incident.timeline, marks, offset)] : []),
				...this.more(incident),
			] : []),
		));
		this.element.replaceChildren(
			timelineOf(history.timeline, marks, offset),
			make("ol", {}, ...items),
			...history.notes.map((note) => make("p", { class: "aside" }, `Not shown: ${note}.`)),
			...(this.chosen ? [] : this.more(undefined)),
		);
	}
}
