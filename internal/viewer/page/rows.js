// The layout of the diagram's rows. Each is measured to fit its text, so no sentence is cut off and
// every position is known without rendering.

import { latest } from "./model.js";
import { describeRow } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

const lineHeight = 20;
const padding = 8;

export class Rows {
	/** @param {Model} model */
	constructor(model) {
		this.model = model;
		/** Only what has a story, where there is one. */
		this.brief = true;
		this.width = 0;
		this.pen = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));
		/** @type {number[]} The steps that are shown, by their rows in the model. */
		this.shown = [];
		/** @type {number[]} Where each begins, and where the last ends. */
		this.tops = [0];
		this.seen = 0;
		/** @type {Map<string, number>} */
		this.widths = new Map();
		/** Whether there are stories. */
		this.hasStories = false;
	}

	/** Discards the layout. */
	reset() {
		this.shown = [];
		this.tops = [0];
		this.seen = 0;
		this.hasStories = this.model.steps.some((step) => step.story);
	}

	/**
	 * Sets the width and font of the text.
	 *
	 * @param {number} width
	 * @param {string} font
	 */
	fit(width, font) {
		if (width !== this.width || font !== this.pen.font) {
			this.width = width;
			this.pen.font = font;
			this.widths.clear();
			this.reset();
		}
		this.extend();
	}

	/** @param {boolean} brief */
	choose(brief) {
		this.brief = brief;
		this.reset();
		this.extend();
	}

	/** Lays out new steps. The last one may still grow. */
	extend() {
		const { steps, verdict } = this.model;
		if (!this.hasStories && steps.some((step) => step.story)) {
			this.reset();
		}
		if (this.seen > 0 && this.shown.at(-1) === this.seen - 1) {
			this.shown.pop();
			this.tops.pop();
		}
		for (let row = Math.max(0, this.seen - 1); row < steps.length; row++) {
			if (!this.brief || !this.hasStories || steps[row].story || verdict?.row === row) {
				this.shown.push(row);
				this.tops.push(this.height + this.heightOf(row));
			}
		}
		this.seen = steps.length;
	}

	/** @param {number} row */
	heightOf(row) {
		const bold = this.model.verdict?.row === row ? 1.12 : 1;
		return this.linesOf(describeRow(this.model, row), this.width / bold) * lineHeight + padding;
	}

	/**
	 * How many lines some words take.
	 *
	 * @param {string} text
	 * @param {number} room
	 */
	linesOf(text, room) {
		const space = this.widthOf(" ");
		let lines = 1;
		let end = -space;
		for (const word of text.split(" ")) {
			const width = this.widthOf(word);
			if (end + space + width > room && end > 0) {
				lines++;
				end = width;
			} else {
				end += space + width;
			}
			for (; end > room; end -= room) { // a word that no line has room for
				lines++;
			}
		}
		return lines;
	}

	/**
	 * The cached width of a word.
	 *
	 * @param {string} word
	 */
	widthOf(word) {
		let width = this.widths.get(word);
		if (width === undefined) {
			width = this.pen.measureText(word).width;
			this.widths.set(word, width);
		}
		return width;
	}

	get height() {
		return this.tops[this.tops.length - 1];
	}

	/**
	 * The place, in what is shown, of a row or the last before it.
	 *
	 * @param {number} row
	 */
	placeOf(row) {
		return latest(this.shown, row);
	}

	/**
	 * The place that is at a height.
	 *
	 * @param {number} y
	 */
	placeAt(y) {
		return Math.min(latest(this.tops, y), this.shown.length - 1);
	}

	/**
	 * Where the middle of a row's first line is; of one that is not shown, between those
	 * around it.
	 *
	 * @param {number} row
	 */
	yOf(row) {
		const place = this.placeOf(row);
		if (this.shown.length === 0 || row < this.shown[0]) {
			return 0;
		}
		return this.shown[place] === row ? this.tops[place] + (lineHeight + padding) / 2 : this.tops[place + 1];
	}
}
