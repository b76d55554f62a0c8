// The viewer combines the diagram, the timeline and the detail panel. Reports, the playground and
// the live console show their recordings with it:
//
//	const viewer = new Viewer(heading);
//	document.body.append(viewer.element);
//	events.forEach((event) => viewer.add(event)); // as they come
//	viewer.end();                                 // if no more will

import { coneOf } from "./causes.js";
import { Diagram } from "./diagram.js";
import { button, make } from "./element.js";
import { Model } from "./model.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
import { readTrace } from "./trace.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */

/** Recordings of so few steps are shown whole. */
const shortMax = 60;

/** @type {WeakMap<Element, Viewer>} */
const viewers = new WeakMap();

// The keys work wherever the focus is. One listener serves all viewers, so that none outlives its element.
addEventListener("keydown", (event) => document.querySelectorAll(".viewer").forEach((element) => viewers.get(element)?.press(event)));

export class Viewer {
	/** @param {import("./trace.js").Heading} heading */
	constructor(heading) {
		this.model = new Model(heading);
		this.selected = -1;
		/** Whether the newest moment is shown as soon as it is there. */
		this.following = true;
		this.waits = false;
		/** @param {number} row */
		const choose = (row) => this.select(row);
		this.diagram = new Diagram(this.model, choose);
		this.overview = new Overview(this.model, choose);
		this.panel = new Panel(this.model, (row) => {
			this.diagram.scroller.focus({ preventScroll: true }); // The button that has the focus is about to vanish.
			this.select(row);
		});
		this.controls = this.makeControls();
		this.element = make("section", { class: "viewer", "aria-label": "The recording" }, this.controls, this.overview.element, this.diagram.element, this.panel.element);
		viewers.set(this.element, this);
	}

	/**
	 * Adds an event, which is drawn with the next frame.
	 *
	 * @param {TraceEvent} event
	 */
	add(event) {
		this.model.add(event);
		if (!this.waits) {
			this.waits = true;
			requestAnimationFrame(() => {
				this.waits = false;
				this.refresh();
			});
		}
	}

	/** Ends the recording. Messages that have not arrived count as lost. */
	end() {
		this.model.over = true;
		if (this.model.steps.length <= shortMax) {
			this.diagram.rows.brief = false;
			this.controls.querySelector(".all")?.setAttribute("aria-pressed", "true");
		}
		this.refresh();
	}

	/** Shows what has been added. */
	refresh() {
		this.overview.refresh();
		this.diagram.refresh();
		if (this.following && this.model.steps.length > 0) {
			this.show(this.model.verdict?.row ?? this.diagram.rows.shown.at(-1) ?? this.model.steps.length - 1);
		}
	}

	/**
	 * Shows a moment, and stays there.
	 *
	 * @param {number} row
	 */
	select(row) {
		this.following = row === this.model.steps.length - 1 && !this.model.over;
		this.show(row);
	}

	/** @param {number} row */
	show(row) {
		this.selected = row;
		this.diagram.select(row);
		this.overview.select(row);
		this.panel.show(row);
	}

	/**
	 * Dims all rows except a row's causes. Undefined clears the dimming.
	 *
	 * @param {number | undefined} row
	 */
	focus(row) {
		const cone = row === undefined ? undefined : coneOf(this.model, row);
		this.diagram.cone = cone && cone.size > 1 ? cone : undefined; // without known causes, dim nothing
		this.controls.querySelector(".cone")?.setAttribute("aria-pressed", String(this.diagram.cone !== undefined));
		this.diagram.draw();
	}

	makeControls() {
		/** @type {(sign: string, label: string, name: string, places: number) => HTMLElement} */
		const way = (sign, label, name, places) => button(sign, { title: label, "aria-label": label, class: name }, () => this.select(this.diagram.beside(places)));
		return make(
			"div",
			{ class: "controls", role: "toolbar", "aria-label": "Moments" },
			way("⤒", "First step (Home)", "first", -Infinity),
			way("↑", "Previous step (↑)", "before", -1),
			way("↓", "Next step (↓)", "next", 1),
			way("⤓", "Last step (End)", "last", Infinity),
			button("every step", { title: "Show steps that change nothing, too (a)", class: "all", "aria-pressed": "false" }, () => this.toggleAll()),
			button("only causes", { title: "Dim the steps that did not cause this one (c)", class: "cone", "aria-pressed": "false" }, () => this.toggleCone()),
		);
	}

	toggleAll() {
		const { rows } = this.diagram;
		rows.choose(!rows.brief);
		this.controls.querySelector(".all")?.setAttribute("aria-pressed", String(!rows.brief));
		this.diagram.refresh();
		this.diagram.select(this.selected);
	}

	toggleCone() {
		this.focus(this.diagram.cone ? undefined : this.selected);
	}

	/** @param {KeyboardEvent} event */
	press(event) {
		const target = /** @type {Element} */ (event.target);
		if (event.ctrlKey || event.metaKey || event.altKey || target.matches("input, select, pre")) {
			return;
		}
		// From outside, the keys for long distances still scroll the page, and so do all while the diagram is out of sight.
		const { top, bottom } = this.diagram.element.getBoundingClientRect();
		if (!this.element.contains(target) && (/^(Page|Home|End)/.test(event.key) || bottom < 0 || top > innerHeight)) {
			return;
		}
		const page = Math.floor(this.diagram.scroller.clientHeight / 40);
		/** @type {Record<string, () => void>} */
		const keys = {
			ArrowUp: () => this.select(this.diagram.beside(-1)),
			ArrowDown: () => this.select(this.diagram.beside(1)),
			k: () => this.select(this.diagram.beside(-1)),
			j: () => this.select(this.diagram.beside(1)),
			PageUp: () => this.select(this.diagram.beside(-page)),
			PageDown: () => this.select(this.diagram.beside(page)),
			Home: () => this.select(this.diagram.beside(-Infinity)),
			End: () => this.select(this.diagram.beside(Infinity)),
			a: () => this.toggleAll(),
			c: () => this.toggleCone(),
		};
		const act = keys[event.key];
		if (act) {
			event.preventDefault();
			act();
		}
	}
}

/**
 * A viewer of a trace that has ended.
 *
 * @param {ReadableStream<Uint8Array>} trace
 * @returns {Promise<Viewer>}
 */
export async function readRecording(trace) {
	/** @type {Viewer | undefined} */
	let viewer;
	await readTrace(trace, (heading) => (viewer = new Viewer(heading)), (event) => viewer?.model.add(event));
	if (!viewer) {
		throw new Error("the recording is empty");
	}
	viewer.end();
	return viewer;
}
