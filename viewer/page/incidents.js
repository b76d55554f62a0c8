// A cluster's incidents under their timeline, for reports and for the console. The data is that of incidents.Page in Go.

import { button, make } from "./element.js";
import { legendOf, partsOf, timelineOf } from "./timeline.js";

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
 * @typedef {object} Group An incident with its repetitions.
 * @property {string} section It is noticed, unnoticed, denied or planned.
 * @property {string} [repeats] How often and when.
 * @property {number[]} entries Places among the incidents, the gravest first.
 */

/**
 * @typedef {object} History
 * @property {string} headline
 * @property {string} [summary]
 * @property {Group[]} [groups] The gravest first. Data of 0.8.0 has none.
 * @property {number} offset Of the zone that its texts are in, in seconds.
 * @property {string[]} notes What is missing.
 * @property {import("./timeline.js").Timeline} timeline
 * @property {Incident[]} incidents
 */

/** @param {Incident | History} of */
const lengthOf = ({ timeline }) => timeline.to - timeline.from;

/** @type {(history: History) => Group[]} */
const groupsOf = ({ groups, incidents }) =>
	groups ?? incidents.map(({ effect }, i) => ({ section: effect === "none" ? "unnoticed" : "noticed", entries: [i] }));

/** @type {(incident: Incident, history: History) => string} */
function titleOf({ start, text }, { offset }) {
	const { weekday, clock } = partsOf(Date.parse(start), offset);
	return `${weekday} ${clock}, ${text}`;
}

export class Incidents {
	/** @param {(incident: Incident | undefined) => Node[]} more What to add to the chosen incident. */
	constructor(more) {
		this.more = more;
		this.element = make("section", { class: "incidents", "aria-label": "Incidents" });
		/** @type {Incident | undefined} */
		this.chosen = undefined;
		/** @type {Map<string, HTMLDetailsElement>} The folds by name, so that they stay open when the list is redrawn. */
		this.folds = new Map();
	}

	/** @param {History} history */
	show(history) {
		const groups = groupsOf(history);
		const [noticed, unnoticed, denied, planned] = ["noticed", "unnoticed", "denied", "planned"].map((name) =>
			groups.filter(({ section }) => section === name));
		const faults = unnoticed.map((group) => this.group(history, group, ""));
		const refusals = denied.map((group) => this.group(history, group, ""));
		const restarts = planned.flatMap(({ entries }) => this.items(history, entries));
		this.element.replaceChildren(
			timelineOf(history.timeline, this.marks(history), history.offset),
			legendOf(history.timeline),
			make("ol", {}, ...noticed.map((group, i) => this.group(history, group, `${i + 1}. `))),
			...this.fold("unnoticed", `Faults that did not stop writes (${faults.length})`, faults, noticed.length === 0),
			...this.fold("denied", "Requests rejected by access rules", refusals, noticed.length === 0),
			...this.fold("planned", `Planned restarts that did not stop writes (${restarts.length})`, restarts),
			...history.notes.map((note) => make("p", { class: "aside" }, `Not shown: ${note}.`)),
			...(this.chosen ? [] : this.more(undefined)),
		);
	}

	/**
	 * @param {History} history
	 * @param {Incident} incident
	 */
	toggle(history, incident) {
		this.chosen = this.chosen === incident ? undefined : incident;
		this.show(history);
		const place = history.incidents.indexOf(incident);
		/** @type {HTMLElement} */ (this.element.querySelector(`[data-entry="${place}"]`)).focus();
	}

	/** @param {History} history */
	marks(history) {
		const groups = groupsOf(history);
		const noticed = groups.filter(({ section }) => section === "noticed");
		return groups.filter(({ section }) => section !== "denied").flatMap((group) => group.entries.map((place) => {
			const incident = history.incidents[place];
			const [from, mild] = [Date.parse(incident.start), incident.effect === "none"];
			return {
				from, to: from + 1000 * incident.seconds, mild, label: mild ? "" : String(noticed.indexOf(group) + 1),
				title: titleOf(incident, history), choose: () => this.toggle(history, incident),
			};
		}));
	}

	/**
	 * The gravest incident of a group, with the others folded under it.
	 *
	 * @param {History} history
	 * @param {Group} group
	 * @param {string} number
	 */
	group(history, { entries: [gravest, ...others], repeats }, number) {
		const [item, title] = [this.item(history, gravest, number), `The worst of ${repeats}`];
		item.append(...this.fold(history.incidents[gravest].text, title, this.items(history, others)));
		if (repeats && others.length === 0) {
			item.append(make("p", { class: "aside" }, title));
		}
		return item;
	}

	/**
	 * Some incidents, the oldest first.
	 *
	 * @param {History} history
	 * @param {number[]} places
	 */
	items(history, places) {
		return [...places].sort((a, b) => a - b).map((place) => this.item(history, place, ""));
	}

	/**
	 * @param {History} history
	 * @param {number} place
	 * @param {string} number
	 */
	item(history, place, number) {
		const incident = history.incidents[place];
		const attributes = { class: "headline", "data-entry": String(place), "aria-expanded": String(incident === this.chosen) };
		const isBrief = 3 * lengthOf(incident) < lengthOf(history);
		return make(
			"li", { class: incident.effect === "none" ? "mild" : "" },
			button(number + titleOf(incident, history), attributes, () => this.toggle(history, incident)),
			...(incident === this.chosen ? [
				...incident.evidence.map((text) => make("p", { class: "why" }, text)),
				...incident.advice.map((text) => make("p", { class: "todo" }, make("b", {}, "To do: "), text)),
				...(isBrief ? [timelineOf(incident.timeline, this.marks(history), history.offset)] : []),
				...this.more(incident),
			] : []),
		);
	}

	/**
	 * A list that opens on request, or when one of its incidents is chosen; nothing if it is empty.
	 *
	 * @param {string} name
	 * @param {string} title
	 * @param {HTMLElement[]} items
	 */
	fold(name, title, items, isOpenAtFirst = false) {
		if (items.length === 0) {
			return [];
		}
		const list = make("ol", {}, ...items);
		const fold = /** @type {HTMLDetailsElement} */ (make("details", { class: "fold" }, make("summary", {}, title), list));
		fold.open = list.querySelector('[aria-expanded="true"]') !== null || (this.folds.get(name)?.open ?? isOpenAtFirst);
		this.folds.set(name, fold);
		return [fold];
	}
}
