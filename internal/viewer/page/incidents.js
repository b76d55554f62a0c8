// A cluster's incidents under their timeline, for reports and for the console. The data is that of incidents.Page in Go.

import { button, make } from "./element.js";
import { legendOf, partsOf, timelineOf } from "./timeline.js";
import { reveal, update } from "./update.js";

/**
 * @typedef {object} Incident
 * @property {string} start
 * @property {number} seconds
 * @property {string} [zone] Of its texts. It differs from the history's if the clocks have changed since.
 * @property {number} [offset] Of that zone, in seconds.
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
 * @property {string} [zone] The name of the time zone that its texts are in.
 * @property {number} offset Of that zone, in seconds.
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
function titleOf({ start, text, zone, offset }, history) {
	const { weekday, clock } = partsOf(Date.parse(start), offset ?? history.offset);
	return `${weekday} ${clock}${zone && zone !== history.zone ? ` ${zone}` : ""}, ${text}`;
}

/** Further recordings can move the start of an incident by about this much. */
const shiftMs = 2000;

/** @type {(a: Incident, b: Incident) => boolean} */
const isSame = (a, b) => a.effect === b.effect && Math.abs(Date.parse(a.start) - Date.parse(b.start)) < shiftMs;

export class Incidents {
	/** @param {(incident: Incident | undefined) => Node[]} more What to add to the chosen incident. */
	constructor(more) {
		this.more = more;
		this.element = make("section", { class: "incidents", "aria-label": "Incidents" });
		/** @type {History | undefined} */
		this.history = undefined;
		/** @type {Map<Incident, string>} An incident keeps its key from one history to the next. */
		this.keys = new Map();
		this.keysMade = 0;
		/** The key of the open incident, if any. */
		this.chosen = "";
	}

	/** @param {History} history */
	show(history) {
		const known = [...this.keys];
		this.history = history;
		this.keys = new Map(history.incidents.map((incident) => {
			const at = known.findIndex(([old]) => isSame(old, incident));
			return [incident, at >= 0 ? known.splice(at, 1)[0][1] : `incident-${this.keysMade++}`];
		}));
		const groups = groupsOf(history);
		const [noticed, unnoticed, denied, planned] = ["noticed", "unnoticed", "denied", "planned"].map((name) =>
			groups.filter(({ section }) => section === name));
		const faults = unnoticed.map((group) => this.group(history, group, ""));
		const refusals = denied.map((group) => this.group(history, group, ""));
		const restarts = planned.flatMap(({ entries }) => this.items(history, entries));
		update(
			this.element,
			timelineOf(history.timeline, this.marks(history, "whole"), history),
			legendOf(history.timeline),
			make("ol", {}, ...noticed.map((group, i) => this.group(history, group, `${i + 1}. `))),
			...this.fold("unnoticed", `Faults that did not stop writes (${faults.length})`, faults, noticed.length === 0),
			...this.fold("denied", "Requests rejected by access rules", refusals, noticed.length === 0),
			...this.fold("planned", `Planned restarts that did not stop writes (${restarts.length})`, restarts),
			...history.notes.map((note) => make("p", { class: "aside" }, `Not shown: ${note}.`)),
			...(this.chosen ? [] : this.more(undefined)),
		);
	}

	/** @param {string} key */
	toggle(key) {
		this.chosen = this.chosen === key ? "" : key;
		this.show(/** @type {History} */ (this.history));
		const headline = /** @type {HTMLElement} */ (this.element.querySelector(`[data-key="${key}"] > .headline`));
		reveal(headline);
		headline.focus();
	}

	/**
	 * @param {History} history
	 * @param {string} timeline The name of the timeline that gets the marks.
	 */
	marks(history, timeline) {
		const groups = groupsOf(history);
		const noticed = groups.filter(({ section }) => section === "noticed");
		return groups.filter(({ section }) => section !== "denied").flatMap((group) => group.entries.map((place) => {
			const incident = history.incidents[place];
			const [key, from, mild] = [this.keys.get(incident) ?? "", Date.parse(incident.start), incident.effect === "none"];
			return {
				from, to: from + 1000 * incident.seconds, mild, label: mild ? "" : String(noticed.indexOf(group) + 1),
				key: `${timeline}-${key}`, title: titleOf(incident, history), choose: () => this.toggle(key),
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
		item.append(...this.fold(`like-${item.dataset.key}`, title, this.items(history, others)));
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
		const key = this.keys.get(incident) ?? "";
		const attributes = { class: "headline", "aria-expanded": String(key === this.chosen) };
		const isBrief = 3 * lengthOf(incident) < lengthOf(history);
		return make(
			"li", { "data-key": key, class: incident.effect === "none" ? "mild" : "" },
			button(number + titleOf(incident, history), attributes, () => this.toggle(key)),
			...(key === this.chosen ? [
				...incident.evidence.map((text) => make("p", { class: "why" }, text)),
				...incident.advice.map((text) => make("p", { class: "todo" }, make("b", {}, "To do: "), text)),
				...(isBrief ? [timelineOf(incident.timeline, this.marks(history, "near"), { ...history, ...incident })] : []),
				...this.more(incident),
			] : []),
		);
	}

	/**
	 * A list that opens on request; nothing if it is empty.
	 *
	 * @param {string} key
	 * @param {string} title
	 * @param {HTMLElement[]} items
	 */
	fold(key, title, items, isOpenAtFirst = false) {
		const attributes = { class: "fold", "data-key": key, ...(isOpenAtFirst && { open: "" }) };
		return items.length === 0 ? [] : [make("details", attributes, make("summary", {}, title), make("ol", {}, ...items))];
	}
}
