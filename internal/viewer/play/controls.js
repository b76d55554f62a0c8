// The controls around the picture: playback, the choice of a session, the footer, and the keyboard.

import { defaultSetup } from "./address.js";
import { button, byID, copied, make, put } from "./element.js";

/** @typedef {import("./play.js").Playground} Playground */
/** @typedef {import("./game.js").Game} Game */

/** Ratios of simulated time to real time. */
const speeds = [
	{ rate: 1 / 40, name: "very slow" }, { rate: 1 / 15, name: "slow" }, { rate: 1 / 6, name: "medium" }, { rate: 1, name: "real time" }, { rate: 10, name: "fast" },
];

export const defaultSpeed = speeds[1].rate;

/**
 * Builds the playback controls.
 *
 * @param {Playground} playground
 */
export function makeTransport(playground) {
	/** @type {(sign: string, title: string, name: string, act: () => void) => HTMLElement} */
	const way = (sign, title, name, act) => button(sign, { title, "aria-label": title, class: name }, act);
	const run = button("Pause", { title: "Run or pause (space)", class: "run running" }, () => playground.run(!playground.playing));
	const speed = /** @type {HTMLSelectElement} */ (make("select", { "aria-label": "Speed" }, ...speeds.map(({ rate, name }) => make("option", { value: String(rate) }, name))));
	speed.value = String(playground.speed);
	speed.addEventListener("change", () => (playground.speed = Number(speed.value)));
	const time = make("output", { class: "time" });
	const timeline = make("div", { class: "timeline" });
	byID("transport").replaceChildren(
		run, way("←", "Step back (←)", "back", () => playground.back()), way("→", "Next step (→)", "forth", () => playground.forth()),
		timeline, time, way("⇥", "To the end (End)", "last", () => playground.last()), speed,
	);
	return { run, time, timeline };
}

/**
 * Builds the selectors for cluster size and bug.
 *
 * @param {Playground} playground
 */
export function makeChoices(playground) {
	const { simulators } = playground;
	const servers = make("select", { id: "servers", "aria-label": "Servers" }, ...["3", "4", "5", "7", "3+2", "5+2"].map((each) => make("option", { value: each }, each.includes("+") ? `${each[0]} servers, ${each[2]} spares` : `${each} servers`)));
	const bug = make("select", { id: "bug", "aria-label": "Bug" }, ...simulators.map(({ name, about }) => make("option", { value: name, title: about ?? "" }, name ? `bug: ${name.replaceAll("-", " ")}` : "no bug")));
	/** @param {HTMLElement} select */
	const value = (select) => /** @type {HTMLSelectElement} */ (select).value;
	const fresh = () => {
		const [count, spares] = value(servers).split("+").map(Number);
		playground.start({ ...defaultSetup, seed: 1 + Math.floor(Math.random() * 1e6), servers: count, spares: spares || 0 }, value(bug));
	};
	servers.addEventListener("change", fresh);
	const anew = button("New cluster", { title: "Start a cluster with a new seed" }, fresh);
	bug.addEventListener("change", () => playground.start({ ...(playground.game?.setup ?? defaultSetup), moves: [], event: 0 }, value(bug)));
	const share = button("Share", { title: "Copy a link to this moment" }, async () => {
		playground.save();
		share.textContent = (await copied(location.href)) ? "Copied" : "Copy it from the address bar";
		setTimeout(() => (share.textContent = "Share"), 3000);
	});
	byID("choices").replaceChildren(servers, anew, ...(simulators.length > 1 ? [bug] : []), share);
}

/**
 * Sets the selectors to match a session.
 *
 * @param {Playground} playground
 * @param {Game} game
 */
export function updateChoices(playground, { setup }) {
	const all = [{ name: "", title: "Free play", about: "Cause faults yourself" }, ...playground.stories];
	const stories = byID("stories");
	put(stories, ...all.map(({ name, title, about }) =>
		button(title, { title: about, "aria-pressed": String(name === setup.story) }, () => playground.start({ ...defaultSetup, story: name }, ""))));
	const chosen = stories.querySelector(`[aria-pressed="true"]`)?.getBoundingClientRect();
	stories.scrollLeft += chosen ? chosen.left + chosen.width / 2 - innerWidth / 2 : 0;
	/** @type {HTMLSelectElement} */ (byID("servers")).value = setup.spares ? `${setup.servers}+${setup.spares}` : String(setup.servers);
	const bug = /** @type {HTMLSelectElement | null} */ (document.getElementById("bug"));
	if (bug) {
		bug.value = playground.bug;
	}
}

/**
 * The contents of the footer.
 *
 * @param {Game} game
 * @param {() => void} saveTape
 */
export function footerOf(game, saveTape) {
	const { core, seed } = game.model.heading;
	return [
		make("span", {}, "core ", make("code", { title: "The fingerprint of the Raft core that runs here, and on servers and boards" }, core)),
		make("span", {}, "seed ", make("code", {}, String(seed ?? 0))),
		make("span", {}, "hash ", make("code", { id: "hash", title: "A hash of every event so far" }, game.hash)),
		make("span", {}, `event ${game.events}`),
		button("Save tape", { title: "Download a recording that driftless replay repeats exactly" }, saveTape),
	];
}

/** @param {Playground} playground */
export function listenToKeys(playground) {
	document.addEventListener("keydown", (event) => {
		const act = actionOf(playground, event);
		if (act) {
			event.preventDefault();
			act();
		}
	});
	// A button that kept the focus after a click would take the next Space, which is meant to run or pause.
	document.addEventListener("click", (event) => {
		if (event.detail > 0) { // A key's click has no count.
			/** @type {Element} */ (event.target).closest("button")?.blur();
		}
	});
}

/**
 * What a key does, if anything.
 *
 * @param {Playground} playground
 * @param {KeyboardEvent} event
 * @returns {(() => void) | undefined}
 */
function actionOf(playground, event) {
	const { key } = event;
	const target = /** @type {Element} */ (event.target);
	const isTaken = key === " " ? target.closest("button, summary") : key.length > 1 && key !== "Escape" && target.closest("select, input");
	if (event.ctrlKey || event.metaKey || event.altKey || isTaken) {
		return undefined;
	}
	if (/^\d$/.test(key)) {
		return () => playground.openServer(Number(key));
	}
	/** @type {Record<string, () => void>} */
	const keys = {
		" ": () => playground.run(!playground.playing), ArrowLeft: () => playground.back(), ArrowRight: () => playground.forth(),
		End: () => playground.last(), Home: () => playground.look(0), m: () => playground.nextMessage(),
	};
	return playground.menu?.actionOf(key) ?? keys[key];
}
