// A moment of a session, encoded as a URL fragment. Opening the URL replays the session.

/** @typedef {import("./game.js").Setup} Setup */

/**
 * @typedef {object} Link
 * @property {Setup} setup
 * @property {string} bug
 * @property {number} [at] The moment to show, in nanoseconds of true time. The default is the end.
 * @property {string} [hash] The hash that the replay must have.
 */

/** @type {Setup} */
export const defaultSetup = { seed: 1, servers: 5, spares: 0, story: "", moves: [], event: 0 };

/** Why a link is refused if its replay would not be the run that was shared. */
export const differentRun = "it is incomplete, or comes from a release in which this run was different";

/** @param {Required<Link>} link */
export function addressOf({ setup: { seed, servers, spares, story, moves, event }, bug, at, hash }) {
	// The hash comes first, so that it exposes a link whose end is cut off.
	const words = new URLSearchParams({ hash, at: Math.floor(at).toString(36) });
	if (story) {
		words.set("story", story);
	} else {
		words.set("seed", String(seed));
		words.set("servers", spares ? `${servers}+${spares}` : String(servers));
	}
	if (bug) {
		words.set("bug", bug);
	}
	if (moves.length > 0) {
		words.set("moves", moves.map((move) => [move.event, move.at.toString(36), move.name, ...move.choices].join("-")).join("_"));
	}
	if (event > 0) {
		words.set("event", String(event));
	}
	return "#" + words.toString().replaceAll("%2B", "+");
}

/**
 * Decodes an address. It throws an error if the address can't be that of a whole run.
 *
 * @param {string} address
 * @returns {Link}
 */
export function read(address) {
	const words = new URLSearchParams(address.replace(/^#/, "").replaceAll("+", "%2B"));
	/** @param {string | null | undefined} word @param {number} otherwise */
	const number = (word, otherwise) => (/^\d+$/.test(word ?? "") ? Number(word) : otherwise);
	const [servers, spares] = (words.get("servers") ?? "").split("+");
	const moves = (words.get("moves")?.split("_") ?? []).map((text) => {
		const [event, at, name, ...choices] = text.split("-");
		return { event: number(event, 0), at: parseInt(at, 36) || 0, name, choices: choices.map((choice) => number(choice, 0)) };
	});
	const story = words.get("story") ?? "";
	const event = number(words.get("event"), 0);
	const hash = words.get("hash") ?? undefined;
	// A move is an event too. Stories change between releases, so only a hash shows that an event of a story is the same.
	if (moves.some((move) => move.event >= event) || story && event > 0 && !hash) {
		throw new Error(differentRun);
	}
	const at = parseInt(words.get("at") ?? "", 36);
	return {
		setup: {
			seed: number(words.get("seed"), defaultSetup.seed), servers: number(servers, defaultSetup.servers), spares: number(spares, defaultSetup.spares),
			story, moves, event,
		},
		bug: words.get("bug") ?? "", at: at >= 0 ? at : undefined, hash,
	};
}
