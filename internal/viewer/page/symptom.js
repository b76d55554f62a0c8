// A failure from the point of view of the client that got a wrong response.

import { make } from "./element.js";
import { sentence } from "./text.js";

/** @typedef {import("./model.js").Model} Model */
/** @typedef {{row: number, text: string}} KeyStep */

/**
 * Links to the client's request, the loss of its log entry, and the response. There are none if the failure was not
 * detected in a response.
 *
 * @param {Model} model
 * @returns {HTMLElement[]}
 */
export function symptomOf(model) {
	const { verdict, events, operations, steps } = model;
	// The simulator checks a response just before it records it.
	const response = verdict && events[events.indexOf(verdict.event) + 1];
	const operation = operations.find(({ client, to }) => response?.kind === "answer" && client === response.client && to === verdict?.row);
	if (!operation) {
		return [];
	}
	const { client, from, to, asked, learned } = operation;
	const all = [{ row: from, text: `client ${client} ${asked}` }, ...lossOf(model, from), { row: to, text: `client ${client} ${learned}` }];
	const items = all.map(({ row, text }) => {
		const link = make("button", { type: "button", class: "step", "data-row": String(row) }, `step ${steps[row].number}`);
		return make("li", {}, link, make("span", {}, sentence(text)));
	});
	return [make("ol", { class: "because symptom", "aria-label": "What happened to the client's request" }, ...items)];
}

/**
 * The step in which a server discards the entry that it appended for a request, if that happens.
 *
 * @param {Model} model
 * @param {number} row The request's row.
 * @returns {KeyStep[]}
 */
function lossOf(model, row) {
	const { events, steps } = model;
	const { server, write: entry } = model.eventsOf(row).find(({ kind, write }) => kind === "write" && write?.entry_kind === "command") ?? {};
	const index = entry?.first;
	if (!index || index !== entry.last) { // A trace does not say which entry of a batch belongs to which client.
		return [];
	}
	const loss = events.slice(steps[row].end).find(({ kind, server: at, write }) =>
		kind === "write" && at === server && write?.kind === "truncate" && (write.first ?? 0) <= index);
	const text = `server ${server} discards that write (index ${index}, term ${entry.term}), because a new leader overwrites its log`;
	return loss ? [{ row: steps.findIndex(({ number }) => number === loss.step), text }] : [];
}
