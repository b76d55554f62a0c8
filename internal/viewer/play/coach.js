// What free play says: the last things that have happened, and something to try next.

import { make } from "./element.js";
import { latest } from "./model.js";
import { sentence } from "./text.js";

/** @typedef {import("./game.js").Game} Game */
/** @typedef {import("./model.js").Server} Server */

/** @param {Server} server */
const leads = ({ up, state }) => up && state.role === "leader";

/**
 * A goal is reached once a move was made on a server, and some server has then been in a certain state. The function
 * reached gets that state, whether it is of the move's server, and the move's server and all servers before the move.
 *
 * @type {{text: string, move: string, reached: (now: Server, same: boolean, target: Server, all: Server[]) => boolean}[]}
 */
const goals = [
	{ text: "Wait until a leader is elected.", move: "", reached: leads },
	{
		text: "Commit a write: click the leader, and then Write.", move: "write",
		reached: (now, same, target) => same && leads(target) && now.state.term === target.state.term && now.state.commit > target.state.last,
	},
	{
		text: "Crash the leader, and see who takes over.", move: "crash",
		reached: (now, _same, target) => leads(target) && leads(now) && now.state.term > target.state.term,
	},
	{
		text: "Start the crashed server, and watch it catch up.", move: "start",
		reached: (now, same, target, all) => same && !target.up && now.up && now.state.leader !== undefined &&
			all.every(({ state }) => now.state.commit >= state.commit),
	},
	{
		text: "Isolate the leader, and watch it step down.", move: "isolate",
		reached: (now, same, target) => same && leads(target) && now.up && !leads(now),
	},
];

const afterwards = "You have reached all goals. Now try to lose a committed write: click a message in flight, " +
	"or drag from one server to another to cut that link.";

const notable = /elected|no longer leads|crash|starts|pause|commits|cut|link|lost/;

/**
 * @param {Game} game
 * @param {number} row
 */
export function coach({ model, moves }, row) {
	const next = goals.findIndex(({ move, reached }) => {
		const attempts = move ? moves.filter(({ name }) => name === move) : [{ event: 0, choices: [0] }];
		return !attempts.some(({ event, choices }) => {
			const since = latest(model.steps, event, (step) => step.number);
			const target = choices[0] + 1;
			const all = model.servers.map((id) => model.server(id, since));
			return [...model.moments].some(([id, { rows, are }]) =>
				are.some((now, i) => rows[i] > since && rows[i] <= row && reached(now, id === target, all[target - 1] ?? now, all)));
		});
	});
	const lately = model.steps.slice(0, row + 1).findLast(({ story }) => notable.test(story))?.story ?? "";
	return [
		make("p", { class: "says goal" }, next < 0 ? afterwards : `Goal ${next + 1} of ${goals.length}: ${goals[next].text}`),
		make("p", { class: "aside lately" }, sentence(lately.split("; ").find((clause) => notable.test(clause)) ?? "")),
	];
}
