// Causality: a server's step depends on the message it received and on its own
// earlier steps. Insignificant steps are skipped.

/** @typedef {import("./model.js").Model} Model */

/**
 * A row's direct causes: the row that sent its incoming message, and the previous
 * significant row of the same server.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {{row: number, message?: import("./trace.js").Message}[]}
 */
function causesOf(model, row) {
	const step = model.steps[row];
	const causes = [];
	for (let i = step.first; i < step.end; i++) {
		const { kind, message } = model.events[i];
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
	const { story, first, end } = model.steps[row];
	return story !== "" || model.events.slice(first, end).some(({ kind, message }) => kind === "step" && message?.kind === "VoteReply" && !message.reject);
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
		causesOf(model, each).forEach((cause) => cone.add(cause.row));
	}
	return cone;
}

/**
 * What has set a row off: the sending of its message, or the write that has become durable. A timeout, a fault and a
 * client's request come from outside, and end the chain.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {{row: number, message?: import("./trace.js").Message} | undefined}
 */
function triggerOf(model, row) {
	/** @param {number} of */
	const eventsOf = (of) => model.events.slice(model.steps[of].first, model.steps[of].end);
	const sent = causesOf(model, row).find(({ message }) => message);
	const durable = eventsOf(row).find(({ kind }) => kind === "durable");
	for (let i = row - 1; !sent && durable && i >= Math.max(0, row - rowsMax); i--) {
		if (eventsOf(i).some((e) => e.kind === "write" && e.server === durable.server && e.write?.number === durable.write?.number)) {
			return { row: i };
		}
	}
	return sent;
}

/**
 * The chain of immediate causes, going back from a row.
 *
 * @param {Model} model
 * @param {number} row
 * @param {number} length At most.
 * @returns {{row: number, message?: import("./trace.js").Message}[]}
 */
export function chainOf(model, row, length) {
	const chain = [];
	for (let cause = triggerOf(model, row); cause && chain.length < length; cause = triggerOf(model, cause.row)) {
		chain.push(cause);
	}
	return chain;
}
