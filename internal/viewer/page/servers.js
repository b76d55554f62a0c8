// The table of server states at one step, with that step's changes highlighted.

import { make } from "./element.js";
import { roleOf } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

/** @type {[string, (server: import("./model.js").Server, model: Model) => string | number][]} */
const columns = [
	["role", roleOf],
	["term", ({ state }) => state.term],
	["vote", ({ state }) => state.vote ?? "–"],
	["leader", ({ state }) => state.leader ?? "–"],
	["last", ({ state }) => state.last],
	["durable", ({ state }) => state.durable],
	["commit", ({ state }) => state.commit],
	["applied", ({ state }, model) => (model.applies ? state.applied : "–")],
];

/**
 * A table of all servers after a row. Previous values are struck out beside the new ones.
 *
 * @param {Model} model
 * @param {number} row
 */
export function serversAt(model, row) {
	const head = make("tr", {}, make("th", { scope: "col" }, make("span", { class: "aside" }, "server")), ...columns.map(([name]) => make("th", { scope: "col" }, name)));
	const lines = model.servers.map((id) => {
		const now = model.server(id, row);
		const before = model.server(id, row - 1);
		const cells = columns.map(([, valueOf]) => cell(String(valueOf(now, model)), String(valueOf(before, model)), before.state.role !== ""));
		return make("tr", { class: now.up ? "" : "off" }, make("th", { scope: "row" }, String(id)), ...cells);
	});
	return make("table", { class: "servers" }, make("thead", {}, head), make("tbody", {}, ...lines));
}

/**
 * @param {string} now
 * @param {string} before
 * @param {boolean} known Whether there was a before.
 */
function cell(now, before, known) {
	if (now === before || !known) {
		return make("td", {}, now);
	}
	const short = before.length < 6; // the previous role would not fit
	return make("td", { class: "changed", title: `was ${before}` }, ...(short ? [make("del", {}, before), " "] : []), make("ins", {}, now));
}

/**
 * The configurations in use, listed by server if they differ.
 *
 * @param {Model} model
 * @param {number} row
 */
export function configurationsAt(model, row) {
	/** @type {Map<string, number[]>} */
	const servers = new Map();
	for (const id of model.servers) {
		const { up, state } = model.server(id, row);
		if (up) {
			servers.set(state.configuration, [...(servers.get(state.configuration) ?? []), id]);
		}
	}
	if (servers.size <= 1) {
		return [...servers.keys()].join("");
	}
	return [...servers].map(([configuration, ids]) => `server ${ids.join(", ")}: ${configuration || "none"}`).join("; ");
}
