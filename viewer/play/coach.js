// What free play says: the last things that have happened, and something to try next.

import { make } from "./element.js";
import { sentence } from "./text.js";

/** @typedef {import("./game.js").Game} Game */

/** Each goal is reached by a move, and by what the cluster does after it. */
const goals = [
	{ text: "Wait until a leader is elected.", move: "", outcome: /is elected leader/ },
	{ text: "Commit a write: click the leader, and then Write.", move: "write", outcome: /commits/ },
	{ text: "Crash the leader, and see who takes over.", move: "crash", outcome: /is elected leader/ },
	{ text: "Start the crashed server, and watch it catch up.", move: "start", outcome: /appends|stores|follows/ },
	{ text: "Isolate the leader, and watch it step down.", move: "isolate", outcome: /no longer leads/ },
];

const afterwards = "You have reached all goals. Now try to lose a committed write: click a message in flight, " +
	"or drag from one server to another to cut that link.";

const notable = /elected|no longer leads|crash|starts|pause|commits|cut|link|lost/;

/**
 * @param {Game} game
 * @param {number} row
 */
export function coach({ model, moves }, row) {
	const steps = model.steps.slice(0, row + 1).filter(({ story }) => story);
	const next = goals.findIndex(({ move, outcome }) => {
		const since = move ? moves.find(({ name }) => name === move)?.at ?? Infinity : 0;
		return !steps.some(({ at, story }) => at >= since && outcome.test(story));
	});
	return [
		make("p", { class: "says goal" }, next < 0 ? afterwards : `Goal ${next + 1} of ${goals.length}: ${goals[next].text}`),
		make("p", { class: "aside lately" }, sentence(steps.findLast(({ story }) => notable.test(story))?.story ?? "")),
	];
}
