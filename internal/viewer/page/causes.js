// Causality: a server's step depends on the message it received and on its own
// earlier steps. Insignificant steps are skipped.

import { causesOfTimeout, timedOut } from "./timeouts.js";

/** @typedef {import("./model.js").Model} Model */

/**
 * @typedef {object} Cause
 * @property {number} row
 * @property {import("./trace.js").Message} [message] The message that the row has sent.
 * @property {string} [words] What matters about the row, if its own description does not say that.
 */

/**
 * A row's direct causes: the row that sent its incoming message, and the previous
 * significant row of the same server.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {Cause[]}
 */
function causesOf(model, row) {
	const step = model.steps[row];
	const causes = [];
	for (const { kind, message } of model.eventsOf(row)) {
		if (kind === "step" && message) {
			const delivery = model.deliveries.get(message.id);
			if (delivery && delivery.sent >= 0 && delivery.sent < row) {
				causes.push({ row: delivery.sent, message });
			}
		}
	}
	for (const server of step.servers) {
		const before = previousOf(model, row, server);
		if (before >= 0) {
			causes.push({ row: before });
		}
	}
	return causes;
}

/**
 * A server's last significant row before the given one, or -1.
 *
 * @param {Model} model
 * @param {number} row
 * @param {number} server
 */
function previousOf(model, row, server) {
	for (let i = row - 1; i >= 0; i--) {
		if (model.steps[i].servers.includes(server) && matters(model, i)) {
			return i;
		}
	}
	return -1;
}

/**
 * Whether a row is significant: it has a story, or it receives a granted vote, which gets a
 * story only when it completes a quorum.
 *
 * @param {Model} model
 * @param {number} row
 */
function matters(model, row) {
	return model.steps[row].story !== "" || model.eventsOf(row).some(({ kind, message }) => kind === "step" && message?.kind === "VoteReply" && !message.reject);
}

/** The maximum size of a causal history, more than a reader will follow. */
const rowsMax = 2000;

/**
 * A row and all its direct and indirect causes.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {Set<number>}
 */
export function coneOf(model, row) {
	const cone = new Set([row]);
	for (const each of cone) { // which grows meanwhile
		if (cone.size > rowsMax) {
			break;
		}
		[...causesOf(model, each), ...causesOfTimeout(model, each)].forEach((cause) => cone.add(cause.row));
	}
	return cone;
}

/**
 * What has set a row off: the sending of its message, or the write that has become durable. A timeout, a fault and a
 * client's request come from outside, and end the chain.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {Cause | undefined}
 */
function triggerOf(model, row) {
	if (timedOut(model, row)) {
		return undefined; // even if a message has woken the server
	}
	const sent = causesOf(model, row).find(({ message }) => message);
	const durable = model.eventsOf(row).find(({ kind }) => kind === "durable");
	for (let i = row - 1; !sent && durable && i >= Math.max(0, row - rowsMax); i--) {
		if (model.eventsOf(i).some((e) => e.kind === "write" && e.server === durable.server && e.write?.number === durable.write?.number)) {
			return { row: i };
		}
	}
	return sent;
}

/**
 * The chain of immediate causes, going back from a row. If it ends in an election timeout, that timeout's causes follow.
 *
 * @param {Model} model
 * @param {number} row
 * @param {number} length At most, without the causes of a timeout.
 * @returns {Cause[]}
 */
export function chainOf(model, row, length) {
	const chain = [];
	for (let cause = triggerOf(model, row); cause && chain.length < length; cause = triggerOf(model, cause.row)) {
		chain.push(cause);
	}
	return [...chain, ...causesOfTimeout(model, chain.at(-1)?.row ?? row)];
}
