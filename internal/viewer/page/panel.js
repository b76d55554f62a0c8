// The detail panel for one step: logs, server states and events.

import { make, onRowClick, put } from "./element.js";
import { Grid } from "./grid.js";
import { momentAt } from "./moment.js";
import { configurationsAt, serversAt } from "./servers.js";

export class Panel {
	/**
	 * @param {import("./model.js").Model} model
	 * @param {(row: number) => void} choose Called with the row that the user selects.
	 */
	constructor(model, choose) {
		this.model = model;
		this.grid = new Grid(model);
		this.servers = make("div", { class: "table" });
		this.moment = make("div", { class: "moment" });
		this.element = make("div", { class: "panel" }, make("div", {}, this.grid.element, this.servers), this.moment);
		onRowClick(this.element, choose);
	}

	/** @param {number} row */
	show(row) {
		this.grid.show(row);
		const configurations = make("p", { class: "configuration" }, configurationsAt(this.model, row));
		put(this.servers, serversAt(this.model, row), configurations);
		put(this.moment, ...momentAt(this.model, row));
	}
}
