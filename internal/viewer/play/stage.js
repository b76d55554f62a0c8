// The interactive picture of the cluster: servers in a circle with their logs and election timers,
// and the messages between them.

import { draw } from "./element.js";
import { entryAt, lastOf } from "./log.js";
import { membershipOf } from "./members.js";
import { termClass } from "./palette.js";

/** @typedef {import("./game.js").Game} Game */
/** @typedef {import("./game.js").Flight} Flight */
/** @typedef {{x: number, y: number}} Point */

const radius = 33; // of a server
const cell = 17; // of a log
const axis = 34; // room for the words "term" and "index" beside a log
const letter = 8.2; // the width of a letter of a server's label, at most
const reach = 20; // click tolerance around a message

/** @type {Record<string, string>} What is written on messages. */
const signs = {
	PreVote: "?", Vote: "?", PreVoteReply: "✓", VoteReply: "✓", TimeoutNow: "!", SnapshotChunk: "S", SnapshotReply: "✓", ReadIndex: "r", ReadIndexReply: "r",
};

export class Stage {
	/**
	 * @param {object} handlers Callbacks for clicks and drags.
	 * @param {(server: number) => void} handlers.server
	 * @param {(flight: Flight) => void} handlers.message
	 * @param {(from: number, to: number) => void} handlers.link
	 */
	constructor(handlers) {
		this.handlers = handlers;
		/** @type {Game | undefined} */
		this.game = undefined;
		this.time = 0;
		this.row = -1;
		this.chosen = 0;
		/** @type {Flight[]} */
		this.flights = [];
		this.links = draw("g", { class: "links" });
		this.messages = draw("g", { class: "messages" });
		this.servers = draw("g", { class: "servers" });
		this.hand = draw("path", { class: "hand" });
		this.element = draw("svg", { role: "group", "aria-label": "The cluster" }, arrowHeads(), this.links, this.hand, this.servers, this.messages);
		/** @type {Map<number, {group: SVGElement, arc: SVGElement}>} */
		this.drawn = new Map();
		this.size = { width: 0, height: 0 };
		/** Units of the picture for each pixel. */
		this.scale = 1;
		this.addListeners();
	}

	/** @param {Game} game */
	show(game) {
		this.game = game;
		this.row = -1;
		this.drawn.clear();
		this.servers.replaceChildren();
		this.resize();
	}

	/**
	 * Marks the server whose menu is open.
	 *
	 * @param {number} server 0 for none.
	 */
	choose(server) {
		this.chosen = server;
		this.row = -1;
	}

	/**
	 * Converts a point of the picture to pixels.
	 *
	 * @param {Point} point
	 */
	inPixels({ x, y }) {
		return { x: x / this.scale, y: y / this.scale };
	}

	/** Fits the picture to its container. */
	resize() {
		const box = this.element.getBoundingClientRect();
		// With less room than this, a log would lie under the next server. So the picture shrinks as a whole.
		const needed = (this.game?.model.servers.length ?? 0) > 5 ? 600 : 420;
		this.scale = Math.max(1, needed / (box.height || needed), (needed - 60) / (box.width || needed));
		const [width, height] = [box.width * this.scale, box.height * this.scale];
		this.size = { width, height };
		this.element.setAttribute("viewBox", `0 0 ${width} ${height}`);
		this.row = -1;
		this.at(this.time);
	}

	/** Whether logs must be short and unlabelled to fit. */
	get isNarrow() {
		return this.size.width < 640;
	}

	/** How many entries of each log there is room for. */
	get cells() {
		return this.isNarrow ? 5 : 8;
	}

	/**
	 * Where a server stands.
	 *
	 * @param {number} server
	 * @returns {Point}
	 */
	place(server) {
		const servers = this.game?.model.servers ?? [];
		const { width, height } = this.size;
		const angle = (2 * Math.PI * servers.indexOf(server)) / servers.length - Math.PI / 2;
		const margin = (this.cells * cell) / 2 + (this.isNarrow ? 14 : axis);
		return {
			x: width / 2 + Math.cos(angle) * (width / 2 - margin),
			y: height / 2 - 10 + Math.sin(angle) * (height / 2 - radius - 38),
		};
	}

	/**
	 * Shows a moment.
	 *
	 * @param {number} time
	 */
	at(time) {
		const before = this.time;
		this.time = time;
		const { game } = this;
		if (!game || this.size.width === 0) {
			return;
		}
		const row = game.rowAt(time);
		if (row !== this.row || this.steps !== game.model.events.length) {
			this.row = row;
			this.steps = game.model.events.length;
			this.drawLinks(game);
			game.model.servers.forEach((server) => this.drawServer(game, server));
		} else if (time === before) {
			return; // A paused page must not keep the CPU busy.
		}
		for (const [server, { arc }] of this.drawn) {
			drawTimer(arc, game.timerLeftAt(server, time));
		}
		this.flights = game.flightsAt(time);
		this.messages.replaceChildren(...this.flights.map((flight) => this.drawFlight(flight)));
	}

	/** @param {Game} game */
	drawLinks(game) {
		const cut = game.model.cut(this.row);
		const { servers } = game.model;
		const ways = servers.flatMap((from) => servers.filter((to) => to > from).map((to) => {
			const [a, b] = [this.place(from), this.place(to)];
			return draw("path", { class: "way", d: `M${a.x} ${a.y}L${b.x} ${b.y}` });
		}));
		this.links.replaceChildren(...ways, ...cut.map(([from, to]) => {
			return draw("path", { d: this.line(from, to, radius + 12), class: "cut", "marker-end": "url(#stop)" });
		}));
	}

	/**
	 * The way from one server to another: a little to the right, so that both ways can be seen.
	 *
	 * @param {number} from
	 * @param {number} to
	 * @param {number} gap Between the line's ends and the servers' middles.
	 */
	line(from, to, gap) {
		const a = this.between(from, to, 0, gap);
		const b = this.between(from, to, 1, gap);
		return `M${a.x} ${a.y}L${b.x} ${b.y}`;
	}

	/**
	 * @param {number} from
	 * @param {number} to
	 * @param {number} way From 0 to 1.
	 * @param {number} gap
	 * @returns {Point}
	 */
	between(from, to, way, gap) {
		const a = this.place(from);
		const b = this.place(to);
		const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
		const along = { x: (b.x - a.x) / length, y: (b.y - a.y) / length };
		const far = gap + way * (length - 2 * gap);
		return { x: a.x + along.x * far - along.y * 7, y: a.y + along.y * far + along.x * 7 };
	}

	/**
	 * @param {Game} game
	 * @param {number} server
	 */
	drawServer(game, server) {
		const { model } = game;
		const now = model.server(server, this.row);
		const { role, term } = now.state;
		const { x, y } = this.place(server);
		const paused = now.up && now.pausedUntil > this.time;
		const known = this.drawn.get(server) ?? this.addServer(server);
		const classes = ["machine", now.up ? role : "down", paused && "paused", termClass(term), server === this.chosen && "chosen"];
		const doing = role === "pre-candidate" ? "pre-vote" : role === "follower" ? "" : role;
		const said = now.up ? [doing, membershipOf(model, server, this.row), paused && "paused"].filter(Boolean).join(", ")
			: now.gone === "wiped" ? "down, disk wiped" : "down";
		// A long label moves inwards, because the edge of the picture would cut it off.
		const half = said.length * letter / 2;
		const shift = Math.max(half - x, Math.min(0, this.size.width - half - x));
		known.group.setAttribute("class", classes.filter(Boolean).join(" "));
		known.group.setAttribute("transform", `translate(${x} ${y})`);
		known.group.setAttribute("aria-label", `Server ${server}, ${said || role}, term ${term}, last index ${lastOf(now.log)}, commit index ${now.state.commit}`);
		known.group.replaceChildren(
			known.arc,
			draw("circle", { r: radius, class: "body" }),
			draw("text", { class: "number", y: 1 }, String(server)),
			draw("text", { class: "term", y: 17 }, `term ${term}`),
			draw("text", { class: "said", x: shift, y: -radius - 13 }, said),
			...(paused ? [draw("path", { class: "bars", d: "M-3.5-28v7M3.5-28v7" })] : []),
			this.drawLog(model, now),
		);
	}

	/** @param {number} server */
	addServer(server) {
		const group = draw("g", { role: "button", tabindex: "0", "data-server": server });
		const added = { group, arc: draw("path", { class: "timer" }) };
		this.servers.append(group);
		this.drawn.set(server, added);
		return added;
	}

	/**
	 * The end of a server's log, beside those of the others.
	 *
	 * @param {import("./model.js").Model} model
	 * @param {import("./model.js").Server} now
	 */
	drawLog(model, { log, disk, state }) {
		const end = Math.max(this.cells, ...model.servers.map((server) => lastOf(model.server(server, this.row).log)));
		const cells = Array.from({ length: this.cells }, (_, i) => {
			const index = end - this.cells + 1 + i;
			const entry = entryAt(log, index);
			const snapshot = index <= log.base;
			const classes = ["entry", snapshot ? "snapshot" : entry ? termClass(entry.term) : "none", index <= state.commit && "committed"];
			return draw(
				"g",
				{ class: classes.filter(Boolean).join(" "), transform: `translate(${(i - this.cells / 2) * cell} 0)` },
				draw("title", {}, snapshot ? `index ${index}, in a snapshot` : entry ? `index ${index}, term ${entry.term}, ${index <= state.commit ? "committed" : "not committed"}` : `no entry at index ${index}`),
				draw("rect", { x: 1.5, width: cell - 3, height: cell - 3, rx: 3 }),
				...(entry ? [draw("text", { x: cell / 2, y: 11 }, String(entry.term || "?"))] : []),
				...(index <= disk.base || entry && entryAt(disk, index)?.term === entry.term ? [draw("path", { class: "stored", d: `M3 ${cell + 1}h${cell - 6}` })] : []),
				// Indexes of three digits would run into each other, so only every other one is shown.
				...(end < 100 || index % 2 === 0 ? [draw("text", { class: "index", x: cell / 2, y: 30 }, String(index))] : []),
			);
		});
		const x = (-this.cells * cell) / 2 - 3;
		const labels = [draw("text", { class: "axis", x, y: 11 }, "term"), draw("text", { class: "axis", x, y: 30 }, "index")];
		return draw("g", { class: "end", transform: `translate(0 ${radius + 9})` }, ...cells, ...(this.isNarrow ? [] : labels));
	}

	/** @param {Flight} flight */
	drawFlight({ message, way, lost }) {
		const { x, y } = this.between(message.from, message.to, way, radius + 4);
		const { kind, term, reject } = message;
		const carries = kind === "Append" || kind === "SnapshotChunk";
		const sign = reject ? "✕" : signs[kind] ?? "";
		const body = carries
			? draw("rect", { x: -7, y: -7, width: 14, height: 14, rx: 3 })
			: draw("circle", { r: sign ? 8 : kind.startsWith("Heartbeat") ? 3 : 4.5 });
		return draw(
			"g",
			{ class: `message ${termClass(term)} ${kind.endsWith("Reply") ? "reply" : "call"}${lost ? " lost" : ""}`, transform: `translate(${x} ${y})`, opacity: 1 - lost },
			body,
			...(lost ? [draw("path", { class: "cross", d: "M-6-6L6 6M6-6L-6 6" })] : sign ? [draw("text", { y: 3.5 }, sign)] : []),
		);
	}

	/** Handles clicks on servers and messages, and drags between servers. */
	addListeners() {
		/** @type {{server: number, x: number, y: number, far: boolean} | undefined} */
		let held;
		/** @param {PointerEvent} event */
		const spot = (event) => {
			const box = this.element.getBoundingClientRect();
			return { x: (event.clientX - box.left) * this.scale, y: (event.clientY - box.top) * this.scale };
		};
		const letGo = () => {
			held = undefined;
			this.hand.setAttribute("d", "");
		};
		// The browser would follow a tap with a click on whatever is under the finger by then.
		this.element.addEventListener("touchstart", (event) => event.preventDefault(), { passive: false });
		window.addEventListener("pointercancel", letGo);
		this.element.addEventListener("pointerdown", (event) => {
			letGo();
			if (!event.isPrimary || event.button !== 0) {
				return; // Two fingers on two servers are no drag between them.
			}
			const server = serverOf(event.target);
			const { x, y } = spot(event);
			if (server) {
				held = { server, x, y, far: false };
				return;
			}
			const nearest = this.flightAt({ x, y });
			if (nearest) {
				event.preventDefault();
				this.handlers.message(nearest);
			}
		});
		this.element.addEventListener("pointermove", (event) => {
			const { x, y } = spot(event);
			if (!held) {
				this.element.classList.toggle("near", !serverOf(event.target) && this.flightAt({ x, y }) !== undefined);
				return;
			}
			held.far ||= Math.hypot(x - held.x, y - held.y) > 14;
			if (held.far) {
				const from = this.place(held.server);
				this.hand.setAttribute("d", `M${from.x} ${from.y}L${x} ${y}`);
			}
		});
		window.addEventListener("pointerup", (event) => {
			if (!held) {
				return;
			}
			const to = serverOf(document.elementFromPoint(event.clientX, event.clientY));
			if (held.far && to && to !== held.server) {
				this.handlers.link(held.server, to);
			} else if (!held.far) {
				this.handlers.server(held.server);
			}
			letGo();
		});
		this.element.addEventListener("keydown", (event) => {
			const server = serverOf(event.target);
			if (server && event.key === "Enter") {
				this.handlers.server(server);
			}
		});
	}

	/**
	 * The message nearest to a point, if one is near.
	 *
	 * @param {Point} point
	 */
	flightAt(point) {
		let nearest;
		let distance = reach;
		for (const flight of this.flights) {
			const { x, y } = this.between(flight.message.from, flight.message.to, flight.way, radius + 4);
			const far = Math.hypot(x - point.x, y - point.y);
			if (far < distance && !flight.lost) {
				[nearest, distance] = [flight, far];
			}
		}
		return nearest;
	}
}

/** @param {EventTarget | null} target */
const serverOf = (target) => Number(/** @type {Element | null} */ (target)?.closest?.("[data-server]")?.getAttribute("data-server") ?? 0);

/** What stands at the end of a link that is cut. */
const arrowHeads = () => draw("defs", {}, draw("marker", { id: "stop", viewBox: "-6 -6 12 12", markerWidth: 12, markerHeight: 12, markerUnits: "userSpaceOnUse", orient: "auto" }, draw("path", { class: "stop", d: "M0-5V5" })));

/**
 * Draws the remaining election timeout as an arc.
 *
 * @param {SVGElement} arc
 * @param {number | undefined} left
 */
function drawTimer(arc, left) {
	if (left === undefined) {
		arc.setAttribute("d", "");
		return;
	}
	const angle = 2 * Math.PI * Math.min(left, 0.9999);
	const r = radius + 5;
	arc.setAttribute("d", `M0 ${-r}A${r} ${r} 0 ${angle > Math.PI ? 1 : 0} 1 ${r * Math.sin(angle)} ${-r * Math.cos(angle)}`);
	arc.classList.toggle("short", left < 0.25);
}
