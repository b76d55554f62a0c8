// An index of a recording: each server's state at any step, each message's deliveries, and the
// significant steps. It is built one event at a time and never changes the past, so it can be
// displayed while the recording grows.

import { emptyLog, endingAt, written } from "./log.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */
/** @typedef {import("./trace.js").Heading} Heading */
/** @typedef {import("./log.js").Log} Log */

/**
 * @typedef {object} Server One server at one moment. It is never changed.
 * @property {boolean} up
 * @property {string} gone What it is if it is not up: "down", "wiped" if it has also lost its disk, or "unrecorded".
 * @property {number} pausedUntil Nanoseconds of true time.
 * @property {import("./trace.js").State} state
 * @property {Log} log What the node has.
 * @property {Log} disk What would survive a crash.
 * @property {import("./trace.js").Write[]} pending Written, and not durable yet.
 */

/**
 * @typedef {object} Step All that happened at once: a row of the diagram.
 * @property {number} number As the recording counts.
 * @property {number} at Nanoseconds of true time.
 * @property {number} first The first of its events.
 * @property {number} end The one after its last event.
 * @property {number[]} servers The servers involved.
 * @property {string} story Its description; empty if it is insignificant.
 */

/**
 * @typedef {object} Delivery What became of a message.
 * @property {import("./trace.js").Message} message
 * @property {number} sent The row in which it left; -1 if that was not recorded.
 * @property {number[]} arrived The rows in which it arrived.
 * @property {boolean} late It arrived after one that had left later for the same server.
 */

/**
 * @typedef {object} Operation Of a client.
 * @property {number} client
 * @property {number} lane Operations in one lane never overlap.
 * @property {number} from The row in which it began.
 * @property {number} to The row in which the client learned of its end; Infinity: it has not.
 * @property {string} asked
 * @property {string} learned
 */

/** The kinds of events that are about the recording as a whole. */
const remarks = new Set(["checks", "counterfactual", "regression"]);

/** @type {Server} */
const unknown = {
	up: false, gone: "unrecorded", pausedUntil: 0, log: emptyLog, disk: emptyLog, pending: [],
	state: { role: "", term: 0, commit: 0, last: 0, last_term: 0, durable: 0, applied: 0, configuration: "" },
};

export class Model {
	/** @param {Heading} heading */
	constructor(heading) {
		this.heading = heading;
		/** @type {TraceEvent[]} */
		this.events = [];
		/** @type {Step[]} */
		this.steps = [];
		/** @type {Map<number, Delivery>} */
		this.deliveries = new Map();
		/** @type {Operation[]} */
		this.operations = [];
		/** @type {TraceEvent[]} What is said of the recording as a whole. */
		this.remarks = [];
		/** @type {{event: TraceEvent, row: number} | undefined} */
		this.verdict = undefined;
		/** Whether it is known what state machines have applied: journals don't say. */
		this.applies = false;
		/** The highest index of any log. */
		this.longest = 0;
		/** @type {number[]} The servers' numbers, in order. */
		this.servers = [];
		/** @type {Map<number, {rows: number[], are: Server[]}>} The moments at which a server changed. */
		this.moments = new Map();
		/** @type {{row: number, links: [number, number][]}[]} */
		this.cuts = [{ row: -1, links: [] }];
		/** Whether links have ever been cut. */
		this.hasCuts = false;
		/** @type {Map<string, number>} The latest send row of a delivered message, by link. */
		this.newestArrived = new Map();
		/** @type {(Operation | undefined)[]} Those under way, by lane. */
		this.lanes = [];
		/** Whether the recording has ended. */
		this.over = false;
		for (let id = 1; id <= heading.servers; id++) {
			this.addServer(id);
		}
	}

	/**
	 * Adds an event.
	 *
	 * @param {TraceEvent} event
	 */
	add(event) {
		if (remarks.has(event.kind)) {
			this.remarks.push(event);
			return;
		}
		const row = this.rowFor(event);
		this.events.push(event);
		if (event.server) {
			this.addServer(event.server);
			this.updateServer(event.server, row, event);
		}
		switch (event.kind) {
			case "send":
				this.recordSend(row, event);
				break;
			case "step":
				this.recordArrival(row, event);
				break;
			case "invoke":
			case "answer":
				this.recordOperation(row, event);
				break;
			case "fault":
				if (!event.server) {
					this.cuts.push({ row, links: event.cut ?? [] });
					this.hasCuts ||= event.cut !== undefined;
				}
				break;
			case "verdict":
				this.verdict = { event, row };
		}
	}

	/**
	 * The row of an event, which is a new one where a step begins.
	 *
	 * @param {TraceEvent} event
	 */
	rowFor(event) {
		let step = this.steps.at(-1);
		if (!step || step.number !== event.step) {
			const first = this.events.length;
			step = { number: event.step, at: event.at, first, end: first, servers: [], story: "" };
			this.steps.push(step);
		}
		step.end++;
		if (event.server && !step.servers.includes(event.server)) {
			step.servers.push(event.server);
		}
		if (event.story) {
			step.story += (step.story && "; ") + event.story;
		}
		return this.steps.length - 1;
	}

	/** @param {number} id */
	addServer(id) {
		if (!this.moments.has(id)) {
			this.moments.set(id, { rows: [-1], are: [unknown] });
			this.servers = [...this.moments.keys()].sort((a, b) => a - b);
		}
	}

	/**
	 * Records a server's state after an event.
	 *
	 * @param {number} id
	 * @param {number} row
	 * @param {TraceEvent} event
	 */
	updateServer(id, row, event) {
		const { rows, are } = /** @type {{rows: number[], are: Server[]}} */ (this.moments.get(id));
		const before = are[are.length - 1];
		const now = after(before, event);
		if (now === before) {
			return;
		}
		this.longest = Math.max(this.longest, now.state.last);
		this.applies ||= now.state.applied > 0;
		if (rows[rows.length - 1] === row) {
			are[are.length - 1] = now;
		} else {
			rows.push(row);
			are.push(now);
		}
	}

	/**
	 * A server's state after a row.
	 *
	 * @param {number} id
	 * @param {number} row
	 * @returns {Server}
	 */
	server(id, row) {
		const moments = this.moments.get(id);
		return moments ? moments.are[latest(moments.rows, row)] : unknown;
	}

	/**
	 * The events of a row.
	 *
	 * @param {number} row
	 */
	eventsOf(row) {
		return this.events.slice(this.steps[row].first, this.steps[row].end);
	}

	/**
	 * The links that were cut when a row had passed.
	 *
	 * @param {number} row
	 */
	cut(row) {
		return this.cuts[latest(this.cuts, row, (cut) => cut.row)].links;
	}

	/**
	 * @param {number} row
	 * @param {TraceEvent} event
	 */
	recordSend(row, event) {
		const message = /** @type {import("./trace.js").Message} */ (event.message);
		this.deliveries.set(message.id, { message, sent: row, arrived: [], late: false });
	}

	/**
	 * @param {number} row
	 * @param {TraceEvent} event
	 */
	recordArrival(row, { message }) {
		if (!message) {
			return;
		}
		const delivery = this.deliveries.get(message.id) ?? { message, sent: -1, arrived: [], late: false };
		this.deliveries.set(message.id, delivery);
		const link = message.from + ">" + message.to;
		const newest = this.newestArrived.get(link) ?? -1;
		delivery.late ||= delivery.arrived.length === 0 && delivery.sent < newest;
		this.newestArrived.set(link, Math.max(newest, delivery.sent));
		delivery.arrived.push(row);
	}

	/**
	 * @param {number} row
	 * @param {TraceEvent} event
	 */
	recordOperation(row, event) {
		const client = event.client ?? 0;
		const lane = this.lanes.findIndex((each) => each?.client === client);
		const operation = this.lanes[lane];
		if (event.kind === "answer") {
			if (operation) {
				operation.to = row;
				operation.learned = event.text ?? "";
				this.lanes[lane] = undefined;
			}
			return;
		}
		if (operation) {
			operation.to = row; // it was given up
			this.lanes[lane] = undefined;
		}
		const free = this.lanes.indexOf(undefined);
		const begun = { client, lane: free < 0 ? this.lanes.length : free, from: row, to: Infinity, asked: event.text ?? "", learned: "" };
		this.lanes[begun.lane] = begun;
		this.operations.push(begun);
	}
}

/**
 * A server's state after an event.
 *
 * @param {Server} server
 * @param {TraceEvent} event
 * @returns {Server}
 */
function after(server, event) {
	const { state } = event;
	switch (event.kind) {
		case "start": {
			const begun = /** @type {import("./trace.js").State} */ (state);
			const disk = endingAt(server.disk, begun.last, begun.last_term);
			return { up: true, gone: "", pausedUntil: 0, state: begun, log: disk, disk, pending: [] };
		}
		case "crash":
			return { ...server, up: false, gone: event.text ? "unrecorded" : "down", pausedUntil: 0, log: server.disk, pending: [] };
		case "step":
		case "apply":
			return state ? { ...server, state } : server;
		case "write": {
			const write = /** @type {import("./trace.js").Write} */ (event.write);
			return { ...server, log: written(server.log, write), pending: [...server.pending, write] };
		}
		case "durable":
			return settled(server, event.write?.number ?? 0);
		case "fault":
			if (event.text?.startsWith("loses its disk")) {
				return { ...unknown, gone: "wiped", state: { ...unknown.state, role: server.state.role } };
			}
			return event.until ? { ...server, pausedUntil: event.until } : server;
	}
	return server;
}

/**
 * A server whose writes up to a number are durable.
 *
 * @param {Server} server
 * @param {number} number
 * @returns {Server}
 */
function settled(server, number) {
	const done = server.pending.filter((write) => write.number <= number);
	if (done.length === 0) {
		return server;
	}
	const disk = done.reduce(written, server.disk);
	return { ...server, disk, pending: server.pending.filter((write) => write.number > number) };
}

/**
 * The last place in an ordered list whose row is not after another; 0 if there is none.
 *
 * @template T
 * @param {T[]} list
 * @param {number} row
 * @param {(item: T) => number} [rowOf]
 */
export function latest(list, row, rowOf = (item) => Number(item)) {
	let low = 0;
	let high = list.length;
	while (high - low > 1) {
		const middle = (low + high) >> 1;
		if (rowOf(list[middle]) <= row) {
			low = middle;
		} else {
			high = middle;
		}
	}
	return low;
}
