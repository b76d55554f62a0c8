// The playground: a simulated cluster in the page, with controls to inject faults and move through
// time.

import { onMessage, onServer } from "./actions.js";
import { addressOf, defaultSetup, differentRun, read } from "./address.js";
import { captionOf } from "./caption.js";
import { defaultSpeed, footerOf, listenToKeys, makeChoices, makeTransport, updateChoices } from "./controls.js";
import { Diagram } from "./diagram.js";
import { byID, make, put } from "./element.js";
import { Game } from "./game.js";
import { Menu } from "./menu.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
import { fetchSimulator, WasmSimulator } from "./simulator.js";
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

/** The interval between redraws of the details, while the session runs. */
const detailsIntervalMs = 120;

/** How long the reader has for each letter of a caption, in milliseconds. */
const msPerLetter = 30;

/** The interval at which the session is saved for a reload. Browsers limit how often a page may change its history. */
const saveIntervalMs = 500;

const noNotice = { text: "", wrong: false };

export class Playground {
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
		this.speed = defaultSpeed;
		/** For how many milliseconds a story has played since its last caption. */
		this.unsaid = 0;
		/** Page times: the last frame, the last redraw of the details, and the last save. */
		this.then = 0;
		this.looked = 0;
		this.saved = 0;
		/** How many milliseconds are left of the pause for a caption. */
		this.reading = 0;
		/** The address of the run from which the first branch was made; empty if this run is no branch. */
		this.original = "";
		/** How many sessions are being opened. */
		this.opening = 0;
		/** A progress or error message for the last request. */
		this.notice = noNotice;
		/** What the details show. */
		this.shown = "";
		/** @type {Menu | undefined} */
		this.menu = undefined;
		this.stage = new Stage({
			server: (server) => this.openServer(server),
			message: ({ message }) => this.openMessage(message),
			link: (from, to) => {
				const cut = this.game?.model.cut(this.row).some(([a, b]) => a === from && b === to);
				this.act(cut ? "join" : "cut", from - 1, to - 1);
			},
		});
		this.buttons = makeTransport(this);
		makeChoices(this);
		listenToKeys(this);
		byID("cluster").append(this.stage.element);
		new ResizeObserver(() => this.stage.resize()).observe(byID("cluster"));
		document.addEventListener("pointerdown", (event) => {
			if (!this.menu?.element.contains(/** @type {Node} */ (event.target))) {
				this.closeMenu();
			}
		}, true); // This comes before the stage's listener, which may open the next menu.
		window.addEventListener("popstate", () => this.restore());
	}

	/** The story that is being told, if any. */
	get story() {
		return this.stories.find(({ name }) => name === this.game?.setup.story);
	}

	/** The link to the moment that is shown. */
	get address() {
		const { game } = this;
		return game ? addressOf({ setup: game.soFar(), bug: this.bug, at: this.time, hash: game.hash }) : location.hash;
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

	/** Opens the session of the browser's current history entry. */
	restore() {
		return this.open(history.state?.address ?? location.hash, history.state?.original ?? "");
	}

	/**
	 * Opens the moment that an address stands for, and pauses there. An address without a moment runs from the beginning.
	 *
	 * @param {string} address
	 * @param {string} original
	 */
	async open(address, original = "") {
		try {
			const link = read(address);
			await this.begin(link, original);
			if (link.setup.event > 0 || link.at !== undefined) {
				this.showNotice(`A saved session, paused at ${timeOf(this.time)}. Press Run to continue.`, false);
			} else {
				this.play();
			}
		} catch (error) {
			if (!this.game) { // Without a session there would be no stories to choose from. Its failure would add nothing.
				await this.begin({ setup: defaultSetup, bug: "" }, "").catch(() => {});
			}
			this.showError(error, this.game && "This link can't be opened, so you see another run: ");
		}
	}

	/**
	 * Begins a new session, and has it run.
	 *
	 * @param {Setup} setup
	 * @param {string} bug
	 */
	async start(setup, bug) {
		this.keep();
		try {
			await this.begin({ setup, bug }, "");
			this.save();
			this.play();
		} catch (error) {
			this.showError(error);
		}
	}

	/** Leaves all branches. */
	backToOriginal() {
		this.keep();
		return this.open(this.original);
	}

	/**
	 * Replays a session in a simulator of its own, so that an error leaves the present session as it is.
	 *
	 * @param {import("./address.js").Link} link
	 * @param {string} original
	 */
	async begin({ setup, bug, at, hash }, original) {
		this.closeMenu();
		if (!this.modules.has(bug) && bug) {
			this.showNotice("The simulator is being built with this bug in it. That takes a while the first time …", false);
		}
		this.opening++;
		const simulator = await this.loadSimulator(bug).finally(() => this.opening--);
		this.stories = simulator.ask({ stories: true })[0].stories;
		const story = this.stories.find(({ name }) => name === setup.story);
		const game = new Game(simulator, story ? { ...setup, seed: story.seed, servers: story.servers, spares: story.spares } : setup);
		const time = game.settleAt(at);
		if (hash !== undefined && hash !== game.hash) {
			throw new Error(differentRun);
		}
		this.original = original;
		this.show(game, bug, time);
	}

	/**
	 * Stores the moment that is shown in the browser's current history entry.
	 *
	 * @param {boolean} inURL Whether the address bar shows it too. The browser lists each URL as a visited page.
	 */
	save(inURL = true) {
		const { address, original } = this;
		if (this.game && !this.opening && (history.state?.address !== address || inURL && location.hash !== address)) {
			history.replaceState({ address, original }, "", inURL ? address : undefined);
		}
	}

	/** Leaves the moment that is shown behind the browser's Back button. */
	keep() {
		this.save();
		history.pushState(null, "", location.hash);
	}

	/**
	 * Shows a session.
	 *
	 * @param {Game} game
	 * @param {string} bug
	 * @param {number} time
	 */
	show(game, bug, time) {
		this.game = game;
		this.bug = bug;
		this.time = time;
		this.reading = this.unsaid = 0;
		this.shown = "";
		this.notice = noNotice;
		/** @param {number} row */
		const choose = (row) => this.look(game.model.steps[row].at);
		this.diagram = new Diagram(game.model, choose);
		this.overview = new Overview(game.model, choose);
		this.panel = new Panel(game.model, choose);
		byID("waiting")?.remove();
		byID("signs").hidden = false;
		byID("caption").replaceChildren(); // Its buttons belong to the session before.
		byID("told").replaceChildren(this.diagram.element);
		this.buttons.timeline.replaceChildren(this.overview.element);
		byID("closer").replaceChildren(this.panel.element);
		this.stage.show(game);
		updateChoices(this, game);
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
		const passed = now - this.then;
		this.then = now;
		this.reading -= passed;
		if (game && this.playing && this.reading <= 0) {
			this.advance(game, Math.min(passed, 100));
		}
		if (game) {
			this.draw(now);
		}
		// A link that was refused stays in the address bar, where the user can repair it.
		if (now - this.saved > saveIntervalMs && !this.notice.wrong) {
			this.saved = now;
			this.save(!this.playing);
		}
		requestAnimationFrame((next) => this.frame(next));
	}

	/**
	 * Lets the session run for the length of a frame.
	 *
	 * @param {Game} game
	 * @param {number} passedMs
	 */
	advance(game, passedMs) {
		// A story hurries more and more through what it has nothing to say about, unless the reader has set a speed.
		this.unsaid = game.story === "is running" && this.speed === defaultSpeed ? this.unsaid + passedMs : 0;
		this.time = game.playUntil(this.time, this.time + Math.max(1, passedMs) * 1e6 * this.speed * Math.min(100, 2 ** (this.unsaid / 600)));
		this.pauseForCaption();
		if (this.time === game.storyEnd || game.over && this.time >= game.edge) {
			this.run(false);
		}
	}

	/** Gives the reader time for the caption of this very moment, if there is one. */
	pauseForCaption() {
		const caption = this.game?.captionAt(this.time);
		if (caption?.at === this.time) {
			this.reading = 600 + caption.text.length * msPerLetter;
			this.unsaid = this.looked = 0;
		}
	}

	/** @param {number} now */
	draw(now) {
		this.stage.at(this.time);
		if (!this.playing || now - this.looked > detailsIntervalMs) {
			this.looked = now;
			this.details(/** @type {Game} */ (this.game));
		}
	}

	/** @param {Game} game */
	details(game) {
		const { row, time } = this;
		const caption = game.captionAt(time);
		const state = [row, game.model.events.length, game.hash, time < game.edge, caption?.at, caption?.at === time, game.story, this.notice.text].join();
		put(this.buttons.time, new Text(timeOf(time)));
		if (state === this.shown) {
			return;
		}
		this.shown = state;
		put(byID("caption"), ...captionOf(this)); // Its height decides how much room the diagram has.
		this.diagram?.refresh();
		this.diagram?.select(row);
		this.overview?.refresh();
		this.overview?.select(row);
		this.panel?.show(row);
		put(byID("session"), ...footerOf(game, () => this.saveTape()));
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
		this.closeMenu();
		this.time = Math.max(0, time);
		this.run(false);
		this.notice = noNotice;
	}

	/** Runs a session that has just begun. */
	play() {
		this.run(true);
		this.pauseForCaption();
	}

	/** @param {boolean} playing */
	run(playing) {
		this.playing = playing;
		this.notice = playing ? noNotice : this.notice;
		this.reading = 0;
		this.buttons.run.textContent = playing ? "Pause" : "Run";
		this.buttons.run.classList.toggle("running", playing);
	}

	/** Goes to the next thing that happens, or to the next caption. */
	forth() {
		const game = this.game;
		if (!game) {
			return;
		}
		const next = () => Math.min(game.model.steps[this.row + 1]?.at ?? Infinity, game.nextCaption(this.time));
		for (let tries = 0; next() === Infinity && !game.over && tries < 50; tries++) {
			game.reach(game.due);
		}
		this.look(Math.min(next(), game.edge));
	}

	/** Goes to the last thing that happened before, or to the last caption. */
	back() {
		const { game, time } = this;
		if (game) {
			/** @param {{at: number}[]} list */
			const before = (list) => list.findLast(({ at }) => at < time)?.at ?? 0;
			this.look(Math.max(before(game.model.steps), before(game.captions)));
		}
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
	 * Makes a move. A move in the past or in a story starts a new branch of the session.
	 *
	 * @param {string} name
	 * @param {...number} choices
	 */
	act(name, ...choices) {
		let { game } = this;
		if (!game) {
			return;
		}
		this.closeMenu();
		this.notice = noNotice;
		try {
			const branch = this.time < game.edge ? "You have changed the past" : game.story && "You have taken over from the story";
			if (branch && !game.violationAt(this.time)) {
				this.keep();
				this.original ||= this.address;
				game = game.branchAt(this.time);
				this.show(game, this.bug, this.time);
				this.showNotice(`${branch}, so the run branches here. Press Run to continue.`, false);
			}
			game.move(name, choices);
			this.looked = 0;
			this.save();
		} catch (error) {
			this.showError(error);
		}
	}

	/**
	 * Opens the menu of a server. Any other number closes the menu, so that the next key can't hit the server before.
	 *
	 * @param {number} server
	 */
	openServer(server) {
		const { game, stage } = this;
		this.closeMenu();
		if (game?.model.servers.includes(server)) {
			const actions = onServer(game, this.row, this.time, server, (name, ...choices) => this.act(name, ...choices));
			this.menu = new Menu(`Server ${server}`, actions, stage.inPixels(stage.place(server)), () => this.closeMenu());
			stage.choose(server);
		}
	}

	/**
	 * Selects the next message in flight, for keyboard users.
	 *
	 * @param {number} [before] The number of the one that was taken before.
	 */
	nextMessage(before = 0) {
		this.closeMenu();
		const numbers = this.stage.flights.filter(({ lost }) => !lost).map(({ message }) => message.id).sort((a, b) => a - b);
		const next = numbers.find((number) => number > before) ?? numbers[0];
		const flight = this.stage.flights.find(({ message }) => message.id === next);
		if (flight) {
			this.openMessage(flight.message);
		}
	}

	/** @param {import("./trace.js").Message} message */
	openMessage(message) {
		const { playing, stage } = this;
		this.closeMenu();
		this.run(false);
		const resume = () => {
			this.closeMenu();
			this.run(playing);
		};
		const act = /** @type {import("./actions.js").Act} */ ((name, ...choices) => (resume(), this.act(name, ...choices)));
		const next = () => (resume(), this.nextMessage(message.id));
		const flight = stage.flights.find((each) => each.message.id === message.id);
		const place = stage.inPixels(stage.between(message.from, message.to, flight?.way ?? 0.5, 37));
		this.menu = new Menu(`${message.kind} from ${message.from} to ${message.to}`, onMessage(message, act, next), place, resume);
	}

	closeMenu() {
		this.menu?.remove();
		this.menu = undefined;
		this.stage.choose(0);
	}

	/**
	 * @param {unknown} error
	 * @param {string} [introduction]
	 */
	showError(error, introduction = "") {
		byID("waiting")?.remove();
		this.showNotice(introduction + (error instanceof Error ? error.message : String(error)), true);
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
		put(byID("caption"), ...captionOf(this)); // There may be no session to draw yet.
	}
}

const playground = new Playground(await (await fetch("simulators.json")).json());
await playground.restore();
playground.then = performance.now();
requestAnimationFrame((now) => playground.frame(now));
performance.mark("ready");
Object.assign(window, { playground }); // for the console
