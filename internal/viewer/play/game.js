// The page's view of a session: its past events, timers and messages in flight. A session is
// determined by its setup, so a new one can branch off at any moment.

import { latest, Model } from "./model.js";

/** @typedef {import("./trace.js").TraceEvent} TraceEvent */
/** @typedef {import("./simulator.js").WasmSimulator} WasmSimulator */

/**
 * @typedef {object} Move What was done to the cluster.
 * @property {number} event How many events there were before.
 * @property {number} at Nanoseconds of true time.
 * @property {string} name
 * @property {number[]} choices Its arguments.
 */

/**
 * @typedef {object} Setup Fully determines a session.
 * @property {number} seed
 * @property {number} servers Founding members.
 * @property {number} spares Others.
 * @property {string} story The story to play, or empty.
 * @property {Move[]} moves
 * @property {number} event How far it had come.
 */

/**
 * @typedef {object} Annotation A playground-only event (internal/viewer/playground).
 * @property {string} kind
 * @property {number} at
 * @property {number} step
 * @property {number} [server]
 * @property {number} [until]
 * @property {number} [id]
 * @property {number[]} [arrives]
 * @property {string} [text]
 * @property {Move} [move]
 * @property {number} [due]
 * @property {string} [hash]
 * @property {string} [story]
 * @property {boolean} [full]
 */

/** @typedef {any} Line A heading, an event or an annotation. */

/**
 * @typedef {object} Flight A message between two servers at one moment.
 * @property {import("./trace.js").Message} message
 * @property {number} way How much of the way lies behind it, from 0 to 1.
 * @property {number} lost How long it has been lost, from 0 to 1; 0: it is not.
 */

/** How long a message may be under way, in nanoseconds. */
const flightMax = 3e9;

/** How long the loss of a message can be seen, in nanoseconds. */
const lossLength = 60e6;

/**
 * The value of a flight's field lost. It is never 0, because a story may pause at the very moment of the loss.
 *
 * @param {number} nanoseconds
 */
const lostFor = (nanoseconds) => Math.max(0.01, nanoseconds / lossLength);

export class Game {
	/**
	 * @param {WasmSimulator} simulator
	 * @param {Setup} setup
	 */
	constructor(simulator, setup) {
		this.simulator = simulator;
		this.setup = setup;
		/** @type {Map<number, {at: number, arrives: number[]}[]>} The history of each message's arrival times. */
		this.flights = new Map();
		/** @type {Map<number, {at: number, until: number}[]>} The history of each server's election deadline. */
		this.timers = new Map();
		/** @type {{at: number, text: string}[]} What the story has said. */
		this.captions = [];
		/** @type {Move[]} */
		this.moves = [];
		/** Up to here it is known what happens, in nanoseconds of true time. */
		this.edge = 0;
		this.due = 0;
		this.events = 0;
		this.hash = "";
		/** Whether the session is as long as can be. */
		this.full = false;
		/** How the story is getting on; empty if there is none. */
		this.story = "";
		const [heading, ...lines] = simulator.ask({ begin: setup });
		if (heading.kind === "error") {
			throw new Error(heading.text);
		}
		this.model = new Model(heading);
		this.addLines(lines);
	}

	/** @param {Line[]} lines */
	addLines(lines) {
		for (const line of lines) {
			this.addLine(line);
		}
	}

	/** @param {Line} line */
	addLine(line) {
		switch (line.kind) {
			case "timer":
				listOf(this.timers, line.server).push({ at: line.at, until: line.until ?? 0 });
				break;
			case "flight":
				listOf(this.flights, line.id).push({ at: line.at, arrives: line.arrives ?? [] });
				break;
			case "caption":
				this.captions.push({ at: line.at, text: line.text });
				break;
			case "move":
				this.moves.push(line.move);
				break;
			case "error":
				throw new Error(line.text);
			case "now":
				this.edge = Math.max(this.edge, line.at);
				this.due = line.due ?? Infinity;
				this.events = line.step;
				this.hash = line.hash;
				this.story = line.story ?? "";
				this.full = line.full ?? false;
				break;
			default:
				this.model.add(line);
		}
	}

	/** Whether nothing happens any more: a rule is broken, or the session is as long as can be. */
	get over() {
		return this.model.verdict !== undefined || this.full;
	}

	/**
	 * Runs the simulation up to a time.
	 *
	 * @param {number} time
	 */
	reach(time) {
		if (time >= this.due && !this.over) {
			this.addLines(this.simulator.ask({ until: Math.floor(time) }));
		}
		this.edge = Math.max(this.edge, time);
	}

	/**
	 * Runs from one time to another, but only up to the next caption.
	 *
	 * @param {number} from
	 * @param {number} to
	 * @returns {number} The time that was reached.
	 */
	playUntil(from, to) {
		const next = () => this.nextCaption(from);
		while (this.story === "is running" && !this.over && this.due <= to && next() > to) {
			this.reach(this.due);
		}
		this.reach(Math.min(to, next()));
		return Math.min(to, next());
	}

	/**
	 * Makes a move at the current time.
	 *
	 * @param {string} name
	 * @param {number[]} choices
	 */
	move(name, choices) {
		this.addLines(this.simulator.ask({ move: { at: Math.floor(this.edge), name, choices } }));
	}

	/**
	 * The setup that reproduces this session. A story makes its own moves.
	 *
	 * @returns {Setup}
	 */
	soFar() {
		return { ...this.setup, moves: this.story ? [] : this.moves, event: this.events };
	}

	/**
	 * A session without a story that is the same as this one up to a time. It takes over the simulator.
	 *
	 * @param {number} time
	 */
	branchAt(time) {
		const branch = new Game(this.simulator, { ...this.setup, story: "", moves: this.moves.filter(({ at }) => at <= time), event: 0 });
		branch.reach(time);
		return branch;
	}

	/**
	 * Prepares a session that was just replayed for showing a time, and returns that time.
	 *
	 * @param {number} [time] The default is the last event, or shortly before the first election timeout of a new cluster.
	 */
	settleAt(time) {
		const deadlines = [...this.timers.values()].map(([first]) => first.until).filter(Boolean);
		time ??= this.story || this.events > 0 ? this.edge : Math.max(0, Math.min(...deadlines) - 150e6);
		if (this.story || this.events === 0) {
			this.reach(time); // Captions are no events, so the replay has stopped short of them.
		}
		this.edge = Math.max(this.edge, Math.min(time, this.due));
		return Math.min(time, this.edge);
	}

	/** The time of a story's last caption, or Infinity if it has not come yet. */
	get storyEnd() {
		return this.story === "is running" ? Infinity : this.captions.at(-1)?.at ?? Infinity;
	}

	/**
	 * The violation of an invariant, if it had happened at a time.
	 *
	 * @param {number} time
	 */
	violationAt(time) {
		const event = this.model.verdict?.event;
		return event && event.at <= time ? event : undefined;
	}

	/** The tape, for `driftless replay`. */
	tape() {
		return this.simulator.answer({ tape: true }).slice();
	}

	/**
	 * The row of the last thing that had happened at a time.
	 *
	 * @param {number} time
	 */
	rowAt(time) {
		return latest(this.model.steps, time, (step) => step.at);
	}

	/**
	 * What the story had said last at a time, unless the session had gone on beyond the story.
	 *
	 * @param {number} time
	 */
	captionAt(time) {
		return time > this.storyEnd ? undefined : this.captions.findLast(({ at }) => at <= time);
	}

	/**
	 * The time of the first caption after a time, or Infinity if none is known yet.
	 *
	 * @param {number} time
	 */
	nextCaption(time) {
		return this.captions.find(({ at }) => at > time)?.at ?? Infinity;
	}

	/**
	 * The remaining fraction of a server's election timeout, or undefined if no timer runs.
	 *
	 * @param {number} server
	 * @param {number} time
	 */
	timerLeftAt(server, time) {
		const timer = this.timers.get(server)?.findLast(({ at }) => at <= time);
		return timer?.until ? Math.max(0, Math.min(1, (timer.until - time) / (timer.until - timer.at))) : undefined;
	}

	/**
	 * The messages that are under way at a time.
	 *
	 * @param {number} time
	 * @returns {Flight[]}
	 */
	flightsAt(time) {
		const { model } = this;
		const found = [];
		for (let row = this.rowAt(time); row >= 0 && model.steps[row].at > time - flightMax; row--) {
			const { first, end, at } = model.steps[row];
			for (let i = first; i < end; i++) {
				const { kind, message } = model.events[i];
				if (kind === "send" && message && at <= time) {
					found.push(...this.waysOf(message, at, time));
				}
			}
		}
		return found;
	}

	/**
	 * @param {import("./trace.js").Message} message
	 * @param {number} sent
	 * @param {number} time
	 * @returns {Flight[]}
	 */
	waysOf(message, sent, time) {
		if (message.lost) {
			const lost = lostFor(time - sent);
			return lost < 1 ? [{ message, way: 0.2 + 0.15 * lost, lost }] : [];
		}
		const known = this.flights.get(message.id)?.filter(({ at }) => at <= time) ?? [];
		const now = known.at(-1);
		const before = known.at(-2);
		if (now && before && now.arrives.length < before.arrives.length) {
			const lost = lostFor(time - now.at);
			return lost < 1 ? [{ message, way: (now.at - sent) / (before.arrives[0] - sent), lost }] : [];
		}
		return (now?.arrives ?? []).filter((arrives) => arrives > time).map((arrives) => ({ message, way: (time - sent) / (arrives - sent), lost: 0 }));
	}
}

/**
 * @template T
 * @param {Map<number, T[]>} lists
 * @param {number} key
 */
function listOf(lists, key) {
	const list = lists.get(key) ?? [];
	lists.set(key, list);
	return list;
}
