// The timeline slider: a band for each server, filled with the term's colour while it leads.

import { make } from "./element.js";
import { fit, paletteOf } from "./palette.js";
import { timeOf } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

const band = 9;
const thumb = 6; // the width of the slider's handle, as in the stylesheet

export class Overview {
	/**
	 * @param {Model} model
	 * @param {(row: number) => void} choose
	 */
	constructor(model, choose) {
		this.model = model;
		this.selected = 0;
		this.canvas = /** @type {HTMLCanvasElement} */ (make("canvas", { "aria-hidden": "true" }));
		this.range = /** @type {HTMLInputElement} */ (make("input", { type: "range", min: "0", step: "1", "aria-label": "Moment of the recording" }));
		this.element = make("div", { class: "overview" }, this.canvas, this.range);
		this.range.addEventListener("input", () => choose(this.range.valueAsNumber));
		this.canvas.addEventListener("colours", () => this.refresh());
		new ResizeObserver(() => this.refresh()).observe(this.element);
	}

	/** Redraws after a change. */
	refresh() {
		const { model } = this;
		const width = this.element.clientWidth;
		const rows = Math.max(1, model.steps.length);
		this.range.max = String(rows - 1);
		if (width === 0) {
			return;
		}
		const height = model.servers.length * band + 4;
		this.element.style.height = height + "px";
		const pen = fit(this.canvas, width, height);
		const palette = paletteOf(this.element);
		/** @param {number} row */
		const x = (row) => thumb / 2 + (Math.max(0, row) / Math.max(1, rows - 1)) * (width - thumb);
		for (const [line, id] of model.servers.entries()) {
			const { rows: from, are } = /** @type {{rows: number[], are: import("./model.js").Server[]}} */ (model.moments.get(id));
			const middle = line * band + band / 2 + 2;
			for (let i = 0, end = 0; i < are.length; i = end) {
				const { up, state } = are[i];
				for (end = i + 1; end < are.length && are[end].up === up && are[end].state.role === state.role && are[end].state.term === state.term;) {
					end++;
				}
				if (!up) {
					continue;
				}
				const left = x(from[i]);
				const right = x(end < are.length ? from[end] : rows);
				const thick = state.role === "leader" ? band - 2 : state.role.endsWith("candidate") ? 4 : 1;
				pen.fillStyle = thick > 1 ? palette.term(state.term) : palette.line;
				pen.fillRect(left, middle - thick / 2, Math.max(right - left, thick > 1 ? 1 : 0), thick);
			}
		}
		if (model.verdict) {
			pen.fillStyle = palette.alarm;
			pen.fillRect(x(model.verdict.row) - 1.5, 0, 3, height);
		}
	}

	/** @param {number} row */
	select(row) {
		this.range.value = String(row);
		const step = this.model.steps[row];
		this.range.setAttribute("aria-valuetext", step ? `step ${step.number}, ${timeOf(step.at)}` : "");
	}
}
