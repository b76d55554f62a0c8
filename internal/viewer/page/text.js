// Text for times, events and messages.

import { timedOut } from "./timeouts.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */
/** @typedef {import("./model.js").Model} Model */

/**
 * A time since the start, as exact as it helps.
 *
 * @param {number} nanoseconds
 */
export function timeOf(nanoseconds) {
	const ms = nanoseconds / 1e6;
	if (ms >= 7_200_000) {
		return (ms / 3_600_000).toFixed(2) + " h";
	}
	return ms >= 1000 ? (ms / 1000).toFixed(ms < 100_000 ? 3 : 1) + " s" : ms.toFixed(ms < 100 ? 2 : 1) + " ms";
}

/**
 * Describes a row.
 *
 * @param {Model} model
 * @param {number} row
 */
export function describeRow(model, row) {
	const step = model.steps[row];
	if (step.story) {
		return step.story;
	}
	if (model.verdict?.row === row) {
		return describeEvent(model.verdict.event);
	}
	if (step.number === 0) {
		return "the recording begins";
	}
	const server = timedOut(model, row);
	if (server) {
		return `server ${server} times out again, and repeats its pre-vote`;
	}
	const events = model.eventsOf(row);
	const sent = events[0].input === "Tick" && events.find(({ kind }) => kind === "send")?.message;
	if (sent) {
		return `server ${sent.from} sends ${sent.kind} when a timer expires`;
	}
	return events.map(describeEvent).find(Boolean) ?? "nothing changes";
}

/** @type {Record<string, string>} The start of a sentence for each kind of input. */
const inputs = {
	Tick: "time passes for", Propose: "a client proposes something to", Persisted: "a write is durable on", Sent: "a snapshot has left",
	Change: "a membership change is requested from", Transfer: "a leadership transfer is requested from", Read: "a client reads from",
	Compact: "a snapshot is taken on", Checked: "a storage check completes on", Failed: "the disk fails on",
	PeerLost: "a hint that a peer is gone reaches", PeersUnfit: "the list of peers that are unfit to lead changes on",
};

/**
 * An event in a few words; empty where the others of its row say more.
 *
 * @param {TraceEvent} event
 */
export function describeEvent(event) {
	const { kind, server, message, input, write } = event;
	switch (kind) {
		case "start":
			return `server ${server} starts`;
		case "crash":
			return `server ${server} goes down`;
		case "step":
			if (message) {
				return `${nameOf(message)} from server ${message.from} reaches server ${server}`;
			}
			return (inputs[input ?? ""] ?? input) + " server " + server;
		case "send":
			return `server ${server} sends ${message?.kind} to server ${message?.to}`;
		case "write":
			return `server ${server} writes: ${write?.kind}`;
		case "durable":
			return `a write of server ${server} is durable`;
		case "apply":
			return `server ${server} applies up to ${event.state?.applied}`;
		case "invoke":
		case "answer":
			return `client ${event.client} ${event.text}`;
		case "verdict":
			return splitVerdict(event.text)[0];
	}
	return event.text ?? "";
}

/**
 * Splits a verdict into its summary and the server states in trailing parentheses.
 *
 * @param {string} [text]
 * @returns {[string, string]}
 */
export function splitVerdict(text = "") {
	const [, brief, details] = /^(.{20,}?) \((.*)\)$/s.exec(text) ?? [text, text, ""];
	return [brief, details];
}

/** @param {import("./trace.js").Message} message */
export const nameOf = (message) => message.kind + (message.reject ? " (no)" : "");

/** @param {import("./model.js").Server} server */
export const roleOf = ({ up, gone, state }) => (up ? state.role : gone);

/**
 * Describes a message's delivery.
 *
 * @param {Model} model
 * @param {import("./model.js").Delivery} delivery
 */
export function fateOf(model, delivery) {
	const times = delivery.arrived.length;
	if (times > 0) {
		return [times > 1 ? `delivered ${times} times` : "delivered", delivery.late ? "late" : ""].filter(Boolean).join(", ");
	}
	if (delivery.message.lost) {
		return "lost";
	}
	return isMissing(model, delivery) ? "has not arrived" : model.servers.includes(delivery.message.to) ? "on its way" : "not recorded there";
}

/**
 * Whether a message should have arrived and did not. This excludes messages sent in the last
 * step or to an unrecorded server.
 *
 * @param {Model} model
 * @param {import("./model.js").Delivery} delivery
 */
export const isMissing = ({ servers, steps, over }, { message, sent, arrived }) =>
	arrived.length === 0 && (message.lost || over && sent < steps.length - 1 && servers.includes(message.to));

/**
 * A sentence with a capital and a full stop.
 *
 * @param {string} text
 */
export const sentence = (text) => text && text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");

/**
 * A count with its noun in the singular or plural.
 *
 * @param {number} number
 * @param {string} thing
 */
export const many = (number, thing) => `${number.toLocaleString("en")} ${thing}${number === 1 ? "" : "s"}`;
