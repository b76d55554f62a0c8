// Election timeouts, and their causes. A timeout has no message that sets it off: its cause is the
// silence of a leader, and whatever the recording shows of that leader meanwhile.

/** @typedef {import("./model.js").Model} Model */
/** @typedef {import("./causes.js").Cause} Cause */

/**
 * The server whose election timeout expires in a row; 0 if there is none. A repeated pre-vote changes no state, so
 * only its messages show it.
 *
 * @param {Model} model
 * @param {number} row
 */
export function timedOut(model, row) {
	const events = model.eventsOf(row);
	const repeats = events.some(({ input }) => input === "Tick") && events.some(({ kind, message }) => kind === "send" && message?.kind === "PreVote");
	/** @type {(server: number, at: number) => boolean} */
	const asks = (server, at) => model.server(server, at).state.role === "pre-candidate";
	return model.steps[row].servers.find((server) => repeats || (asks(server, row) && !asks(server, row - 1))) ?? 0;
}

/** The messages with which a leader restarts a follower's election timer. */
const fromLeader = ["Heartbeat", "Append", "SnapshotChunk"];

/**
 * Why an election timeout has expired, most recent first. The causes end where the server last heard from a leader,
 * restarted, or stopped leading. There are none for any other row, or if the recording does not reach back that far.
 *
 * @param {Model} model
 * @param {number} row
 * @returns {Cause[]}
 */
export function causesOfTimeout(model, row) {
	const server = timedOut(model, row);
	if (!server) {
		return [];
	}
	let expired = row; // Later timeouts only repeat the first, whose cause may be gone by then.
	/** @type {Cause[]} A hint shortens the timeout. */
	let hint = [];
	for (let i = row - 1; i >= 0 && model.server(server, i).up; i--) {
		const [now, before] = [model.server(server, i), model.server(server, i - 1)];
		if (before.gone === "down" || before.state.role === "leader") {
			return [{ row: i }];
		}
		const { input, message } = model.eventsOf(i).find((event) => event.kind === "step" && event.server === server) ?? {};
		if (message && fromLeader.includes(message.kind) && message.from === now.state.leader) {
			const heard = { row: i, words: `server ${server} last hears from its leader, server ${message.from}` };
			const sent = model.deliveries.get(message.id)?.sent ?? -1;
			return [heard, ...hint, ...lossOf(model, message.from, server, sent < 0 ? i : sent, expired)].sort((a, b) => b.row - a.row);
		}
		hint = input === "PeerLost" ? [{ row: i }] : hint;
		expired = timedOut(model, i) === server ? i : expired;
	}
	return [];
}

/**
 * What kept a leader from a follower between two rows. The end of the leader's recording is no evidence.
 *
 * @param {Model} model
 * @param {number} leader
 * @param {number} follower
 * @param {number} from The row in which the leader sent the last message that arrived.
 * @param {number} to The row of the follower's timeout.
 * @returns {Cause[]}
 */
function lossOf(model, leader, follower, from, to) {
	const rows = Array.from({ length: to - from }, (_, i) => from + i);
	/** @type {(row: number | undefined, words: string) => Cause[]} */
	const cause = (row, words) => (row === undefined ? [] : [{ row, words }]);
	/** @type {(holds: (row: number) => boolean) => number | undefined} Where a state began that lasts until the timeout. */
	const since = (holds) => (holds(to) ? rows.find(holds) : undefined);
	const down = rows.find((row) => model.server(leader, row).gone === "down") ?? Infinity;
	const deposed = rows.find((row) => model.server(leader, row).up && model.server(leader, row).state.role !== "leader") ?? Infinity;
	const faults = [
		...(down < deposed ? cause(down, `the leader, server ${leader}, goes down`) : []),
		...(deposed < down ? cause(deposed, `the leader, server ${leader}, steps down`) : []),
		...cause(since((row) => model.server(leader, row).pausedUntil > model.steps[row].at), `the leader, server ${leader}, is paused`),
		...cause(
			since((row) => model.cut(row).some(([a, b]) => a === leader && b === follower)),
			`the link from the leader, server ${leader}, to server ${follower} is cut`,
		),
	];
	const lost = rows.find((row) => model.eventsOf(row).some(({ message }) => message?.lost && message.from === leader && message.to === follower));
	return faults.length > 0 ? faults : cause(lost, `the network loses a message from the leader, server ${leader}, to server ${follower}`);
}
