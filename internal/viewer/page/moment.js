// One step in full: why it happened, which messages arrived and left, all its events.

import { chainOf } from "./causes.js";
import { make } from "./element.js";
import { describeEvent, fateOf, isMissing, nameOf, sentence, describeRow, timeOf } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

const chainMax = 8; // enough to go back from an election to its timeout
const eventsMax = 60;
const clientsMax = 8;

/**
 * @param {Model} model
 * @param {number} row
 * @returns {HTMLElement[]}
 */
export function momentAt(model, row) {
	const step = model.steps[row];
	return [
		make("h3", {}, `Step ${step.number}`, make("span", { class: "aside" }, ` at ${timeOf(step.at)}`)),
		make("p", { class: "told" }, sentence(describeRow(model, row))),
		...because(model, row),
		...messages(model, row),
		...clients(model, row),
		...network(model, row),
		...everything(model, row),
	];
}

/** @param {Model} model @param {number} row */
function because(model, row) {
	const chain = chainOf(model, row, chainMax);
	if (chain.length === 0) {
		return [];
	}
	const items = chain.map((cause) => {
		const by = cause.message ? make("span", { class: "by" }, `${nameOf(cause.message)} ${cause.message.from}→${cause.message.to}`) : "";
		const link = make("button", { type: "button", class: "step", "data-row": String(cause.row) }, `${model.steps[cause.row].number}`);
		return make("li", {}, link, make("span", {}, cause.words ?? describeRow(model, cause.row), by));
	});
	return [make("h4", {}, "Causes, most recent first"), make("ol", { class: "because" }, ...items)];
}

/** @param {Model} model @param {number} row */
function messages(model, row) {
	const sent = model.eventsOf(row).filter(({ kind }) => kind === "send");
	if (sent.length === 0) {
		return [];
	}
	const items = sent.map(({ message }) => {
		const delivery = message && model.deliveries.get(message.id);
		if (!delivery) {
			return "";
		}
		const where = delivery.arrived.map((arrived) => make("button", { type: "button", class: "step", "data-row": String(arrived) }, String(model.steps[arrived].number)));
		return make(
			"li", { class: isMissing(model, delivery) ? "missing" : "" },
			make("b", {}, `${nameOf(delivery.message)} → ${delivery.message.to}`), ` ${detailsOf(delivery.message)}`, make("span", { class: "fate" }, fateOf(model, delivery), ...where),
		);
	});
	return [make("h4", {}, "Messages sent"), make("ul", { class: "messages" }, ...items)];
}

/**
 * The client operations that are pending or have just completed.
 *
 * @param {Model} model
 * @param {number} row
 */
function clients(model, row) {
	const open = model.operations.filter(({ from, to }) => from <= row && row <= to);
	if (open.length === 0) {
		return [];
	}
	const items = open.slice(-clientsMax).map(({ client, asked, learned, to }) =>
		make("li", {}, make("b", {}, `client ${client}`), ` ${asked}`, make("span", { class: "fate" }, to === row ? learned : "")));
	const left = open.length - items.length;
	return [make("h4", {}, "Client operations in progress" + (left > 0 ? ` (${left} not shown)` : "")), make("ul", { class: "messages" }, ...items)];
}

/**
 * What a message says, field by field.
 *
 * @param {import("./trace.js").Message} message
 */
function detailsOf(message) {
	return Object.entries(message)
		.filter(([name]) => !["id", "kind", "from", "to", "lost", "reject", "stamp", "round"].includes(name))
		.map(([name, value]) => `${name.replace("_", " ")} ${value}`)
		.join(", ");
}

/** @param {Model} model @param {number} row */
function network(model, row) {
	const cut = model.cut(row);
	return cut.length === 0 ? [] : [make("p", { class: "cut" }, `Links cut: ${cut.map(([from, to]) => `${from}→${to}`).join(", ")}`)];
}

/** @param {Model} model @param {number} row */
function everything(model, row) {
	const { first, end } = model.steps[row];
	const events = model.events.slice(first, Math.min(end, first + eventsMax));
	const items = events.map((event) => make("li", {}, describeEvent(event) + (event.refusal ? `, rejected: ${event.refusal}` : "")));
	const left = end - first - events.length;
	if (left > 0) {
		items.push(make("li", {}, `and ${left} more`));
	}
	const count = end - first;
	return [make("details", {}, make("summary", {}, `${count} ${count === 1 ? "event" : "events"} in this step`), make("ol", {}, ...items))];
}
