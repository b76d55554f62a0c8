// The playground: a simulated cluster in the page, with controls to inject faults and move through
// time.

import { menuOf, onMessage, onServer } from "./actions.js";
import { addressOf, read, defaultSetup } from "./address.js";
import { coach } from "./coach.js";
import { Diagram } from "./diagram.js";
import { button, byID, copied, make, put } from "./element.js";
import { Game } from "./game.js";
import { fetchSimulator, WasmSimulator } from "./simulator.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
import { Stage } from "./stage.js";
import { timeOf } from "./text.js";

/** @typedef {import("./game.js").Setup} Setup */

/**
 * @typedef {object} Simulator
 * @property {string} name Of the bug in it; empty: there is none.
 * @property {string} address
 * @property {string} [about] What is wrong with it.
 */

/**
 * @typedef {object} Story
 * @property {string} name
 * @property {string} title
 * @property {string} about
 * @property {number} seed
 * @property {number} servers
 * @property {number} spares
 * @property {string} [bug] That it is about.
 */

/** Ratios of simulated time to real time. */
const speeds = [
	{ rate: 1 / 40, name: "very slow" }, { rate: 1 / 15, name: "slow" }, { rate: 1 / 6, name: "medium" }, { rate: 1, name: "real time" }, { rate: 10, name: "fast" },
];

/** The interval between redraws of the details, while the session runs. */
const detailsIntervalMs = 120;

/** How long the reader has for each letter of a caption, in milliseconds. */
const msPerLetter = 30;

const branched = "You have changed the past, so the run branches here. Press Run to continue. ";

class Playground {
	/** @param {Simulator[]} simulators */
	constructor(simulators) {
		this.simulators = simulators;
		/** @type {Map<string, Promise<WebAssembly.Module>>} */
		this.modules = new Map();
		/** @type {Story[]} */
		this.stories = [];
		this.bug = "";
		/** @type {Game | undefined} */
		this.game = undefined;
		/** What is shown, in nanoseconds of true time. */
		this.time = 0;
		this.playing = true;
		this.speed = speeds[1].rate;
		/** For how many milliseconds a story has played since its last caption. */
		this.unsaid = 0;
		/** Page times: the last frame, the last redraw of the details, and the end of the pause for a caption. */
		this.then = 0;
		this.looked = 0;
		this.reading = 0;
		this.caption = "";
		/** A progress or error message for the last request. */
		this.notice = { text: "", wrong: false };
		/** What the details show. */
		this.shown = "";
		/** Closes the menu that is open. */
		this.close = () => {};
		this.stage = new Stage({
			server: (server) => this.openServer(server),
			message: ({ message }) => this.openMessage(message),
			link: (from, to) => {
				const cut = this.game?.model.cut(this.row).some(([a, b]) => a === from && b === to);
				this.act(cut ? "join" : "cut", from - 1, to - 1);
			},
		});
		this.buttons = this.makeTransport();
		this.makeChoices();
		byID("cluster").append(this.stage.element);
		new ResizeObserver(() => this.stage.resize()).observe(byID("cluster"));
		document.addEventListener("keydown", (event) => this.press(event));
		window.addEventListener("popstate", () => this.open(location.hash));
	}

	/** The row of what is shown. */
	get row() {
		return this.game?.rowAt(this.time) ?? 0;
	}

	/** @param {string} bug */
	async loadSimulator(bug) {
		const simulator = this.simulators.find(({ name }) => name === bug);
		if (!simulator) {
			throw new Error(`there is no simulator with the bug ${bug} here`);
		}
		const module = this.modules.get(bug) ?? fetchSimulator(simulator.address);
		this.modules.set(bug, module);
		module.catch(() => this.modules.delete(bug));
		return new WasmSimulator(await module);
	}

	/**
	 * Opens the session that an address stands for.
	 *
	 * @param {string} address
	 */
	async open(address) {
		const { setup, bug } = read(address);
		const before = this.game;
		await this.begin(setup, bug);
		if (setup.event > 0 && this.game && this.game !== before) {
			const what = this.stories.find(({ name }) => name === setup.story)?.title ?? `${setup.servers} servers`;
			const moves = setup.moves.slice(-5).map(({ name }) => name).join(", ") || "none";
			this.showNotice(`A saved session: ${what}, paused at ${timeOf(this.time)}. Last moves: ${moves}. Press Run to continue.`, false);
		}
	}

	/**
	 * Begins a session, and shows how far it had come.
	 *
	 * @param {Setup} setup
	 * @param {string} bug
	 */
	async begin(setup, bug = this.bug) {
		this.close();
		try {
			if (!this.modules.has(bug) && bug) {
				this.showNotice("The simulator is being built with this bug in it. That takes a while the first time …", false);
			}
			const simulator = bug === this.bug && this.game ? this.game.simulator : await this.loadSimulator(bug);
			this.stories = simulator.ask({ stories: true })[0].stories;
			const story = this.stories.find(({ name }) => name === setup.story);
			const game = new Game(simulator, story ? { ...setup, seed: story.seed, servers: story.servers, spares: story.spares } : setup);
			if (!story && game.events === 0) {
				game.reach(game.quietUntil());
			}
			this.show(game, bug);
		} catch (error) {
			this.showError(error);
		}
	}

	/**
	 * Shows a session.
	 *
	 * @param {Game} game
	 * @param {string} bug
	 */
	show(game, bug) {
		this.game = game;
		this.bug = bug;
		this.time = game.edge;
		this.reading = this.unsaid = 0;
		this.caption = this.shown = "";
		this.notice.text = "";
		/** @param {number} row */
		const choose = (row) => this.look(game.model.steps[row].at);
		this.diagram = new Diagram(game.model, choose);
		this.overview = new Overview(game.model, choose);
		this.panel = new Panel(game.model, choose);
		byID("waiting")?.remove();
		byID("signs").hidden = false;
		byID("caption").replaceChildren(); // Its buttons belong to the session before.
		byID("told").replaceChildren(byID("caption"), this.diagram.element);
		this.buttons.timeline.replaceChildren(this.overview.element);
		byID("closer").replaceChildren(this.panel.element);
		this.stage.show(game);
		this.updateChoices();
		this.looked = 0;
		this.draw(performance.now());
		document.documentElement.dataset.ready = "true";
	}

	/**
	 * Draws a frame.
	 *
	 * @param {number} now
	 */
	frame(now) {
		const { game } = this;
		if (game && this.playing && now >= this.reading) {
			// A story hurries more and more through what it has nothing to say about, unless the reader has set a speed.
			const passed = Math.min(now - this.then, 100);
			this.unsaid = game.story === "is running" && this.speed === speeds[1].rate ? this.unsaid + passed : 0;
			this.time = game.playUntil(this.time, this.time + passed * 1e6 * this.speed * Math.min(100, 2 ** (this.unsaid / 600)));
			if (game.over && this.time >= game.edge) {
				this.run(false);
			}
		}
		this.then = now;
		if (game) {
			this.draw(now);
		}
		requestAnimationFrame((next) => this.frame(next));
	}

	/** @param {number} now */
	draw(now) {
		const game = /** @type {Game} */ (this.game);
		this.stage.at(this.time);
		const caption = game.captionAt(this.time);
		if (caption !== this.caption) {
			this.caption = caption;
			this.unsaid = 0;
			this.reading = caption && this.playing ? now + 600 + caption.length * msPerLetter : 0;
			this.looked = 0;
		}
		if (!this.playing || now - this.looked > detailsIntervalMs) {
			this.looked = now;
			this.details(game);
		}
	}

	/** @param {Game} game */
	details(game) {
		const { row } = this;
		const { verdict } = game.model;
		const past = this.time < game.edge - 1e6;
		const state = [row, game.model.events.length, game.hash, past, this.playing, game.story, this.notice.text].join();
		put(this.buttons.time, new Text(timeOf(this.time)));
		if (state === this.shown) {
			return;
		}
		this.shown = state;
		this.diagram?.refresh();
		this.diagram?.select(row);
		this.overview?.refresh();
		this.overview?.select(row);
		this.panel?.show(row);
		const broken = verdict && verdict.row <= row ? verdict.event : undefined;
		const story = this.stories.find(({ name }) => name === game.setup.story);
		const hint = past ? "This is the past: any action starts a new branch of the run." : game.full ? "The session has reached its maximum length. Rewind it, or start a new cluster." : "";
		put(
			byID("caption"),
			...this.noticeElements(),
			...(broken ? [make("p", { class: "rule broken" }, `Invariant violated: ${broken.rule}`), make("p", { class: "verdict" }, broken.text ?? ""), make("p", { class: "why" }, broken.why ?? "")] : []),
			...(this.caption && !broken ? [make("p", { class: "says" }, this.caption)] : []),
			...(game.story === "is over" && !past ? this.again(game) : []),
			...(game.story.startsWith("waits") ? [make("p", { class: "rule broken" }, `The story ${game.story}.`)] : []),
			...(hint ? [make("p", { class: "aside" }, hint)] : []),
			...(story && game.story && !this.caption ? [make("p", { class: "says" }, `${story.title}. ${story.about}.`)] : []),
			...(!game.story && !broken && !hint ? coach(game, row) : []),
		);
		this.footer(game);
	}

	/**
	 * Offers to replay a story with the bug that it demonstrates, if any.
	 *
	 * @param {Game} game
	 */
	again(game) {
		const story = this.stories.find(({ name }) => name === game.setup.story);
		const simulator = this.simulators.find(({ name }) => name && name === story?.bug);
		if (!simulator || this.bug) {
			return [];
		}
		const again = button("Again, with a bug", { class: "again" }, () => this.start({ ...defaultSetup, story: game.setup.story }, simulator.name));
		return [make("p", {}, again, make("span", { class: "aside" }, ` ${simulator.about}`))];
	}

	/** @param {Game} game */
	footer(game) {
		const { core, seed } = game.model.heading;
		put(
			byID("session"),
			make("span", {}, "core ", make("code", { title: "The fingerprint of the Raft core that runs here, and on servers and boards" }, core)),
			make("span", {}, "seed ", make("code", {}, String(seed ?? 0))),
			make("span", {}, "hash ", make("code", { id: "hash", title: "A hash of every event so far" }, game.hash)),
			make("span", {}, `event ${game.events}`),
			button("Save tape", { title: "Download a recording that driftless replay repeats exactly" }, () => this.saveTape()),
		);
	}

	saveTape() {
		const game = /** @type {Game} */ (this.game);
		const link = /** @type {HTMLAnchorElement} */ (make("a", { download: `session-${game.hash}.tape`, href: URL.createObjectURL(new Blob([game.tape()])) }));
		link.click();
		URL.revokeObjectURL(link.href);
	}

	/**
	 * Shows another moment, and stays there.
	 *
	 * @param {number} time
	 */
	look(time) {
		this.run(false);
		this.notice.text = "";
		this.time = Math.max(0, time);
	}

	/** @param {boolean} playing */
	run(playing) {
		const stops = this.playing && !playing;
		this.playing = playing;
		this.notice.text = playing ? "" : this.notice.text;
		this.reading = 0;
		this.buttons.run.textContent = playing ? "Pause" : "Run";
		this.buttons.run.classList.toggle("running", playing);
		if (stops) {
			this.updateURL();
		}
	}

	/** Goes to the next thing that happens. */
	forth() {
		const game = this.game;
		if (!game) {
			return;
		}
		const next = () => game.model.steps[this.row + 1];
		for (let tries = 0; !next() && !game.over && tries < 50; tries++) {
			game.reach(game.due);
		}
		this.look(next()?.at ?? game.edge);
	}

	/** Goes to the last thing that happened before. */
	back() {
		const { steps } = /** @type {Game} */ (this.game).model;
		const now = steps[this.row].at;
		this.look(steps.findLast(({ at }) => at < now)?.at ?? 0);
	}

	/** Goes to the end of all that has happened, and of the story, if one is being told. */
	last() {
		const game = this.game;
		if (!game) {
			return;
		}
		for (let tries = 0; game.story === "is running" && !game.over && tries < 100_000; tries++) {
			game.reach(game.due);
		}
		this.look(game.edge);
	}

	/**
	 * Makes a move. A move in the past starts a new branch of the session.
	 *
	 * @param {string} name
	 * @param {...number} choices
	 */
	act(name, ...choices) {
		let game = this.game;
		if (!game) {
			return;
		}
		this.close();
		this.notice.text = "";
		try {
			const branches = this.time < game.edge - 1e6;
			if (branches) {
				this.updateURL();
				game = new Game(game.simulator, game.upTo(this.time));
				game.reach(this.time);
				history.pushState(null, "", location.hash);
				this.show(game, this.bug);
			}
			game.move(name, choices);
			this.time = game.edge;
			this.looked = 0;
			this.updateURL();
			if (branches) {
				this.showNotice(branched, false);
			}
		} catch (error) {
			this.showError(error);
		}
	}

	/** Stores the current session in the URL. */
	updateURL() {
		if (this.game) {
			history.replaceState(null, "", addressOf(this.game.upTo(this.game.edge), this.bug));
		}
	}

	/** @param {number} server */
	openServer(server) {
		const { game } = this;
		if (game) {
			const menu = menuOf(`Server ${server}`, onServer(game, this.row, this.time, server, (name, ...choices) => this.act(name, ...choices)), () => this.close());
			this.openMenu(menu, this.stage.place(server), server);
		}
	}

	/**
	 * Selects the next message in flight, for keyboard users.
	 *
	 * @param {number} [before] The number of the one that was taken before.
	 */
	nextMessage(before = 0) {
		const numbers = this.stage.flights.filter(({ lost }) => !lost).map(({ message }) => message.id).sort((a, b) => a - b);
		const next = numbers.find((number) => number > before) ?? numbers[0];
		const flight = this.stage.flights.find(({ message }) => message.id === next);
		if (flight) {
			this.openMessage(flight.message);
		}
	}

	/** @param {import("./trace.js").Message} message */
	openMessage(message) {
		const playing = this.playing;
		this.run(false);
		const resume = () => (this.close(), this.run(playing));
		const act = /** @type {import("./actions.js").Act} */ ((name, ...choices) => (this.act(name, ...choices), resume()));
		const next = () => (resume(), this.nextMessage(message.id));
		const flight = this.stage.flights.find((each) => each.message.id === message.id);
		const place = this.stage.between(message.from, message.to, flight?.way ?? 0.5, 37);
		this.openMenu(menuOf(`${message.kind} from ${message.from} to ${message.to}`, onMessage(message, act, next), resume), place, 0);
	}

	/**
	 * @param {HTMLElement} menu
	 * @param {import("./stage.js").Point} place
	 * @param {number} server That it is about, or 0.
	 */
	openMenu(menu, place, server) {
		this.close();
		const home = byID("cluster");
		home.append(menu);
		// It opens towards the middle, which is empty. On a small screen the stylesheet puts it below the cluster.
		const [x, y] = [place.x / this.stage.scale, place.y / this.stage.scale];
		menu.style.left = Math.max(6, x < home.clientWidth / 2 + 1 ? x + 50 : x - 50 - menu.offsetWidth) + "px";
		menu.style.top = Math.max(6, Math.min(y - 40, home.clientHeight - menu.offsetHeight - 6)) + "px";
		this.stage.chosen = server;
		this.stage.row = -1;
		const before = /** @type {HTMLElement | null} */ (document.activeElement);
		/** @type {HTMLElement | null} */ (menu.querySelector(".actions button"))?.focus();
		/** @param {PointerEvent} event */
		const outside = (event) => {
			if (!menu.contains(/** @type {Node} */ (event.target))) {
				this.close();
			}
		};
		document.addEventListener("pointerdown", outside, true); // but not the one that has opened it
		this.close = () => {
			document.removeEventListener("pointerdown", outside, true);
			this.close = () => {};
			menu.remove();
			before?.focus();
			this.stage.chosen = 0;
			this.stage.row = -1;
		};
	}

	/** Builds the playback controls. */
	makeTransport() {
		/** @type {(sign: string, title: string, name: string, act: () => void) => HTMLElement} */
		const way = (sign, title, name, act) => button(sign, { title, "aria-label": title, class: name }, act);
		const run = button("Pause", { title: "Run or pause (space)", class: "run running" }, () => this.run(!this.playing));
		const speed = /** @type {HTMLSelectElement} */ (make("select", { "aria-label": "Speed" }, ...speeds.map(({ rate, name }) => make("option", { value: String(rate) }, name))));
		speed.value = String(this.speed);
		speed.addEventListener("change", () => (this.speed = Number(speed.value)));
		const time = make("output", { class: "time" });
		const timeline = make("div", { class: "timeline" });
		byID("transport").replaceChildren(
			run, way("←", "Step back (←)", "back", () => this.back()), way("→", "Next step (→)", "forth", () => this.forth()),
			timeline, time, way("⇥", "To the end (End)", "last", () => this.last()), speed,
		);
		return { run, time, timeline };
	}

	/** Builds the selectors for cluster size and bug. */
	makeChoices() {
		const servers = make("select", { id: "servers", "aria-label": "Servers" }, ...["3", "4", "5", "7", "3+2", "5+2"].map((each) => make("option", { value: each }, each.includes("+") ? `${each[0]} servers, ${each[2]} spares` : `${each} servers`)));
		const bug = make("select", { id: "bug", "aria-label": "Bug" }, ...this.simulators.map(({ name, about }) => make("option", { value: name, title: about ?? "" }, name ? `bug: ${name.replaceAll("-", " ")}` : "no bug")));
		/** @param {HTMLElement} select */
		const value = (select) => /** @type {HTMLSelectElement} */ (select).value;
		const fresh = () => {
			const [count, spares] = value(servers).split("+").map(Number);
			this.start({ ...defaultSetup, seed: 1 + Math.floor(Math.random() * 1e6), servers: count, spares: spares || 0 }, value(bug));
		};
		servers.addEventListener("change", fresh);
		const anew = button("New cluster", { title: "Start a cluster with a new seed" }, fresh);
		bug.addEventListener("change", () => this.start({ ...(this.game?.setup ?? defaultSetup), moves: [], event: 0 }, value(bug)));
		const share = button("Share", { title: "Copy a link to this session" }, async () => {
			this.updateURL();
			share.textContent = (await copied(location.href)) ? "Copied" : "Copy it from the address bar";
			setTimeout(() => (share.textContent = "Share"), 3000);
		});
		byID("choices").replaceChildren(servers, anew, ...(this.simulators.length > 1 ? [bug] : []), share);
	}

	/** Sets the selectors to match the session. */
	updateChoices() {
		const { setup } = /** @type {Game} */ (this.game);
		const all = [{ name: "", title: "Free play", about: "Cause faults yourself" }, ...this.stories];
		byID("stories").replaceChildren(...all.map(({ name, title, about }) =>
			button(title, { title: about, "aria-pressed": String(name === setup.story) }, () => this.start({ ...defaultSetup, story: name }, ""))));
		/** @type {HTMLSelectElement} */ (byID("servers")).value = setup.spares ? `${setup.servers}+${setup.spares}` : String(setup.servers);
		const bug = /** @type {HTMLSelectElement | null} */ (document.getElementById("bug"));
		if (bug) {
			bug.value = this.bug;
		}
	}

	/**
	 * Begins a new session, and has it run.
	 *
	 * @param {Setup} setup
	 * @param {string} [bug]
	 */
	async start(setup, bug) {
		this.updateURL();
		history.pushState(null, "", location.hash);
		await this.begin(setup, bug);
		this.updateURL();
		this.run(true);
	}

	/** @param {unknown} error */
	showError(error) {
		byID("waiting")?.remove();
		this.showNotice(error instanceof Error ? error.message : String(error), true);
	}

	/**
	 * Shows a notice until the next request.
	 *
	 * @param {string} text
	 * @param {boolean} wrong
	 */
	showNotice(text, wrong) {
		this.run(false);
		this.notice = { text, wrong };
		byID("caption").replaceChildren(...this.noticeElements()); // there may be no session to draw yet
	}

	noticeElements() {
		const { text, wrong } = this.notice;
		const back = text === branched ? button("Back to the original run", { class: "undo" }, () => history.back()) : "";
		return text ? [make("p", { class: wrong ? "rule broken" : "says" }, text, back)] : [];
	}

	/** @param {KeyboardEvent} event */
	press(event) {
		const target = /** @type {HTMLElement} */ (event.target);
		const isTaken = target.closest(".menu") || target.closest("select, input") && event.key.length > 1; // such as arrows
		if (event.ctrlKey || event.metaKey || event.altKey || isTaken) {
			return;
		}
		/** @type {Record<string, () => void>} */
		const keys = {
			" ": () => this.run(!this.playing), ArrowLeft: () => this.back(), ArrowRight: () => this.forth(), End: () => this.last(),
			Home: () => this.look(0), Escape: () => this.close(), m: () => this.nextMessage(),
		};
		const act = keys[event.key] ?? (/^[1-9]$/.test(event.key) && Number(event.key) <= (this.game?.model.heading.servers ?? 0) ? () => this.openServer(Number(event.key)) : undefined);
		if (act && !(event.key === " " && target.closest("button"))) {
			event.preventDefault();
			act();
		}
	}
}

const playground = new Playground(await (await fetch("simulators.json")).json());
await playground.open(location.hash);
playground.run(!playground.notice.text);
requestAnimationFrame((now) => playground.frame(now));
performance.mark("ready");
Object.assign(window, { playground }); // for the console
