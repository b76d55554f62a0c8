// The space-time diagram: time runs down, a line for each server, an arrow for each
// message, and beside each step what it means. Only what is visible is drawn.

import { make, onRowClick } from "./element.js";
import { drawClients, drawCuts, drawLifelines, drawMarks, drawMessages } from "./draw.js";
import { fit, paletteOf } from "./palette.js";
import { Rows } from "./rows.js";
import { describeRow } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

const clientGap = 6;
const paperMax = 12_000; // the tallest canvas in pixels, which matters for printing
const overscan = 600; // pixels that are drawn above and below what is visible

export class Diagram {
	/**
	 * @param {Model} model
	 * @param {(row: number) => void} choose Called with the row that the user selects.
	 */
	constructor(model, choose) {
		this.model = model;
		this.rows = new Rows(model);
		this.selected = 0;
		/** @type {Set<number> | undefined} The rows that are not dimmed; undefined: all. */
		this.cone = undefined;
		this.canvas = /** @type {HTMLCanvasElement} */ (make("canvas", { "aria-hidden": "true" }));
		this.list = make("div", { class: "rows" });
		this.sheet = make("div", { class: "sheet" }, this.canvas, this.list);
		this.heads = make("div", { class: "heads", "aria-hidden": "true" });
		this.scroller = make("div", {
			class: "scroller", tabindex: "0", role: "listbox", "aria-label": "What happened, step by step",
		}, this.heads, this.sheet);
		this.element = make("div", { class: "diagram" }, this.scroller);
		this.drawn = { top: 0, bottom: 0 };
		this.scroller.addEventListener("scroll", () => this.scrolled(), { passive: true });
		onRowClick(this.list, choose);
		this.canvas.addEventListener("colours", () => this.draw());
		new ResizeObserver(() => this.refresh()).observe(this.element);
	}

	/** Whether there is little room. */
	get narrow() {
		return this.element.clientWidth < 560;
	}

	/** The distance between servers. */
	get gap() {
		return this.narrow ? 24 : 34;
	}

	/** How many lanes there are for clients, the last of which takes all others. */
	get clientsMax() {
		return this.narrow ? 2 : 8;
	}

	/**
	 * Where a server's line is.
	 *
	 * @param {number} server
	 */
	x(server) {
		return (this.model.servers.indexOf(server) + 0.5) * this.gap;
	}

	/** Where the network's lane is, in which links are cut. */
	get cutsX() {
		return this.model.servers.length * this.gap + 6;
	}

	/**
	 * Where a lane of clients is; all beyond the last share that.
	 *
	 * @param {number} lane
	 */
	clientX(lane) {
		return this.cutsX + (this.model.hasCuts ? 14 : 0) + Math.min(lane, this.clientsMax - 1) * clientGap;
	}

	get width() {
		const lanes = Math.min(this.model.lanes.length, this.clientsMax);
		return this.clientX(0) + lanes * clientGap + 6;
	}

	/** Redraws after a change. */
	refresh() {
		if (!this.element.isConnected || this.element.clientWidth === 0) {
			return;
		}
		const { width } = this;
		this.element.style.setProperty("--lanes", width + "px");
		this.element.style.setProperty("--above", Math.round(this.element.getBoundingClientRect().top + scrollY) + "px");
		const style = getComputedStyle(this.list);
		const when = parseFloat(style.getPropertyValue("--when"));
		const above = this.topOf(this.selected) - this.scroller.scrollTop;
		this.rows.fit(Math.max(80, this.sheet.clientWidth - width - when - 9), `${style.fontSize} ${style.fontFamily}`);
		this.sheet.style.height = this.rows.height + "px";
		this.scroller.scrollTop = this.topOf(this.selected) - above; // wherever the rows before it are now
		this.drawHeads();
		this.draw();
	}

	/**
	 * Where a row begins.
	 *
	 * @param {number} row
	 */
	topOf(row) {
		return this.rows.tops[this.rows.placeOf(row)];
	}

	drawHeads() {
		const heads = this.model.servers.map((server) => {
			const head = make("b", { title: "server " + server }, String(server));
			head.style.left = this.x(server) + "px";
			return head;
		});
		if (this.model.lanes.length > 0) {
			const clients = make("span", { title: "operations of clients" }, "clients");
			clients.style.left = this.clientX(0) - 3 + "px";
			heads.push(clients);
		}
		this.heads.replaceChildren(...heads);
	}

	scrolled() {
		const { scrollTop, clientHeight } = this.scroller;
		const { top, bottom } = this.drawn;
		if (scrollTop < top + overscan / 3 && top > 0 || scrollTop + clientHeight > bottom - overscan / 3 && bottom < this.rows.height) {
			this.draw();
		}
	}

	/** Draws what is visible and a little more. */
	draw() {
		if (this.rows.shown.length === 0) {
			return;
		}
		const { scrollTop, clientHeight } = this.scroller;
		const top = Math.max(0, scrollTop - overscan);
		const bottom = Math.min(this.rows.height, scrollTop + clientHeight + overscan, top + paperMax);
		this.drawn = { top, bottom };
		const pen = fit(this.canvas, this.width, Math.max(1, bottom - top));
		this.canvas.style.top = top + "px";
		pen.translate(0, -top);
		const first = this.rows.placeAt(top);
		const last = this.rows.placeAt(bottom);
		/** @type {import("./draw.js").Scene} */
		const scene = {
			pen, palette: paletteOf(this.element), model: this.model, rows: this.rows, first, last,
			selected: this.selected, cone: this.cone,
			x: (server) => this.x(server), clientX: (lane) => this.clientX(lane), cutsX: this.cutsX,
		};
		drawClients(scene);
		drawCuts(scene);
		drawLifelines(scene);
		drawMessages(scene);
		drawMarks(scene);
		this.drawText(first, last);
	}

	/**
	 * Renders the rows' text beside the drawing.
	 *
	 * @param {number} first
	 * @param {number} last
	 */
	drawText(first, last) {
		const lines = [];
		for (let place = first; place <= last; place++) {
			lines.push(this.line(place));
		}
		this.list.replaceChildren(...lines);
		this.scroller.setAttribute("aria-activedescendant", "row-" + this.selected);
	}

	/** @param {number} place */
	line(place) {
		const { rows, model, cone } = this;
		const row = rows.shown[place];
		const broken = model.verdict?.row === row;
		const line = make(
			"div",
			{
				class: ["row", broken && "broken", !broken && !model.steps[row].story && "quiet", cone && !cone.has(row) && "aside"].filter(Boolean).join(" "),
				role: "option", id: "row-" + row, "data-row": String(row), "aria-selected": String(row === this.selected),
			},
			make("span", { class: "when" }, String(model.steps[row].number)),
			make("span", { class: "what" }, describeRow(model, row)),
		);
		line.style.top = rows.tops[place] + "px";
		line.style.height = rows.tops[place + 1] - rows.tops[place] + "px";
		return line;
	}

	/**
	 * Shows that a row is chosen.
	 *
	 * @param {number} row
	 */
	select(row) {
		this.selected = row;
		const place = this.rows.placeOf(row);
		const top = this.rows.tops[place];
		const bottom = this.rows.tops[place + 1];
		const room = this.scroller.clientHeight - this.heads.offsetHeight;
		if (top < this.scroller.scrollTop + 40) {
			this.scroller.scrollTop = top - 40;
		} else if (bottom > this.scroller.scrollTop + room - 40) {
			this.scroller.scrollTop = bottom - room + 40;
		}
		this.draw();
	}

	/**
	 * The visible row at an offset from the selected one.
	 *
	 * @param {number} places
	 */
	beside(places) {
		const { shown } = this.rows;
		const place = this.rows.placeOf(this.selected) + places;
		return shown[Math.max(0, Math.min(place, shown.length - 1))] ?? 0;
	}
}
