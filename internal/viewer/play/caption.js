// The text beside the picture: a notice, a violated invariant, the caption of a story, or the next goal.

import { defaultSetup } from "./address.js";
import { coach } from "./coach.js";
import { button, make } from "./element.js";

/** @typedef {import("./play.js").Playground} Playground */
/** @typedef {import("./game.js").Game} Game */

/** @type {(kind: string, ...contents: (Node | string)[]) => HTMLElement} */
const paragraph = (kind, ...contents) => make("p", { class: kind }, ...contents);

/**
 * The paragraphs for the moment that is shown.
 *
 * @param {Playground} playground
 */
export function captionOf(playground) {
	const { game, notice, original } = playground;
	return [
		...(original ? [paragraph("", button("Back to the original run", { class: "undo" }, () => playground.backToOriginal()))] : []),
		...(notice.text ? [paragraph(notice.wrong ? "rule broken" : "notice", notice.text)] : []),
		...(game ? aboutSession(playground, game) : []),
	];
}

/**
 * @param {Playground} playground
 * @param {Game} game
 */
function aboutSession(playground, game) {
	const { time, row, story } = playground;
	const broken = game.violationAt(time);
	if (broken) {
		return [
			paragraph("rule broken", `Invariant violated: ${broken.rule}`), paragraph("verdict", broken.text ?? ""), paragraph("why", broken.why ?? ""),
			paragraph("aside ending", story ? "The story is over. Rewind to see why." : "The run ends here. Rewind to go on."),
		];
	}
	const hint = time < game.edge ? "This is the past: any action starts a new branch of the run."
		: game.full ? "The session has reached its maximum length. Rewind it, or start a new cluster." : "";
	const hints = hint && !playground.notice.text ? [paragraph("aside", hint)] : [];
	if (!story) {
		return hint ? hints : coach(game, row);
	}
	const caption = game.captionAt(time);
	// The picture moves on after a caption's pause, and the caption then fades.
	const says = caption ? [paragraph(caption.at === time ? "says" : "says earlier", caption.text)] : [];
	if (time >= game.storyEnd) {
		return [...says, ...ending(playground)];
	}
	return [...(caption ? says : [paragraph("says", `${story.title}. ${story.about}.`)]), ...hints];
}

/**
 * Says that a story is over, and offers to replay it with the bug that it demonstrates.
 *
 * @param {Playground} playground
 */
function ending(playground) {
	const { story, bug, simulators } = playground;
	const over = paragraph("aside ending", bug ? "The story is over, and the bug has violated no invariant." : "The story is over. Now click a server.");
	const simulator = simulators.find(({ name }) => name && name === story?.bug);
	if (!story || !simulator || bug) {
		return [over];
	}
	const again = button("Again, with a bug", { class: "again" }, () => playground.start({ ...defaultSetup, story: story.name }, simulator.name));
	return [over, paragraph("offer", again, make("span", { class: "aside" }, simulator.about ?? ""))];
}
