// The strokes of the space-time diagram.

import { isMissing } from "./text.js";

/**
 * @typedef {object} Scene What is to be drawn, and where.
 * @property {CanvasRenderingContext2D} pen
 * @property {import("./palette.js").Palette} palette
 * @property {import("./model.js").Model} model
 * @property {import("./rows.js").Rows} rows
 * @property {number} first The first place that is visible.
 * @property {number} last
 * @property {number} selected
 * @property {Set<number> | undefined} cone
 * @property {(server: number) => number} x
 * @property {(lane: number) => number} clientX
 * @property {number} cutsX
 */

const faint = 0.25;

/** How far beyond what is visible arrows are looked for, in rows. */
const reach = 80;

/** @param {Scene} scene @param {number} row */
const inkOf = ({ cone }, row) => (cone && !cone.has(row) ? faint : 1);

/**
 * Draws each server's line: wide while it leads, in its term's colour; hatched while it
 * stands for election; double while it is paused; none while it is down.
 *
 * @param {Scene} scene
 */
export function drawLifelines(scene) {
	const { model, rows, first, last } = scene;
	for (const server of model.servers) {
		let from = first;
		for (let place = first + 1; place <= last + 1; place++) {
			const same = place <= last && looks(model, server, rows.shown[place]) === looks(model, server, rows.shown[from]);
			if (!same) {
				drawLifeline(scene, server, from, place);
				from = place;
			}
		}
		drawWrites(scene, server);
	}
}

/**
 * A key for the style of a server's line after a row.
 *
 * @param {import("./model.js").Model} model
 * @param {number} server
 * @param {number} row
 */
function looks(model, server, row) {
	const { up, pausedUntil, state } = model.server(server, row);
	if (!up) {
		return "down";
	}
	const paused = pausedUntil > model.steps[row].at ? "paused" : "";
	return state.role === "leader" || state.role.endsWith("candidate") ? paused + state.role + state.term : paused;
}

/**
 * @param {Scene} scene
 * @param {number} server
 * @param {number} from The place at which it begins to look so.
 * @param {number} to
 */
function drawLifeline({ pen, palette, model, rows, x }, server, from, to) {
	const left = x(server);
	const top = from === 0 ? rows.tops[0] : rows.yOf(rows.shown[from]);
	const bottom = to < rows.shown.length ? rows.yOf(rows.shown[to]) : rows.height;
	const look = looks(model, server, rows.shown[from]);
	const { state } = model.server(server, rows.shown[from]);
	pen.save();
	if (look.includes("leader")) {
		pen.fillStyle = palette.term(state.term);
		pen.fillRect(left - 4, top, 8, bottom - top);
	} else if (look.includes("candidate")) {
		pen.strokeStyle = palette.term(state.term);
		pen.lineWidth = 6;
		pen.setLineDash([2, 3]);
		stroke(pen, left, top, left, bottom);
	} else {
		pen.strokeStyle = palette.line;
		pen.lineWidth = look === "down" ? 1 : 2;
		pen.setLineDash(look === "down" ? [1, 6] : []);
		stroke(pen, left, top, left, bottom);
	}
	if (look.includes("paused")) {
		pen.setLineDash([]);
		pen.lineWidth = 1.5;
		pen.strokeStyle = palette.muted;
		stroke(pen, left - 6, top, left - 6, bottom);
		stroke(pen, left + 6, top, left + 6, bottom);
	}
	pen.restore();
}

/**
 * Marks the periods in which a server has writes that are not durable.
 *
 * @param {Scene} scene
 * @param {number} server
 */
function drawWrites({ pen, palette, model, rows, x, first, last }, server) {
	const left = x(server) - 8;
	pen.save();
	pen.strokeStyle = palette.muted;
	pen.lineWidth = 2;
	for (let place = first, from = -1; place <= last; place++) {
		const waits = model.server(server, rows.shown[place]).pending.length > 0;
		if (waits && from < 0) {
			from = place;
		}
		if (from >= 0 && (!waits || place === last)) {
			stroke(pen, left, rows.yOf(rows.shown[from]), left, rows.yOf(rows.shown[place]));
			from = -1;
		}
	}
	pen.restore();
}

/**
 * Draws the messages.
 *
 * @param {Scene} scene
 */
export function drawMessages(scene) {
	const { model, rows, first, last } = scene;
	const done = new Set();
	for (let place = Math.max(0, first - reach); place <= Math.min(last + reach, rows.shown.length - 1); place++) {
		const { first: from, end } = model.steps[rows.shown[place]];
		for (let i = from; i < end; i++) {
			const { message } = model.events[i];
			if (message && !done.has(message.id)) {
				done.add(message.id);
				drawDelivery(scene, /** @type {import("./model.js").Delivery} */ (model.deliveries.get(message.id)));
			}
		}
	}
}

/**
 * @param {Scene} scene
 * @param {import("./model.js").Delivery} delivery
 */
function drawDelivery(scene, delivery) {
	const { pen, palette, model, rows, selected, x } = scene;
	const { message, sent, arrived } = delivery;
	if (!model.servers.includes(message.from) || !model.servers.includes(message.to)) {
		return; // there is no line at its other end
	}
	const from = { x: x(message.from), y: rows.yOf(sent) };
	const to = x(message.to);
	const touched = sent === selected || arrived.includes(selected);
	pen.save();
	pen.strokeStyle = pen.fillStyle = touched ? palette.ink : palette.muted;
	pen.lineWidth = touched ? 2 : 1.2;
	for (const [time, row] of arrived.entries()) {
		pen.globalAlpha = touched ? 1 : Math.min(inkOf(scene, row), inkOf(scene, sent)) * 0.8;
		pen.setLineDash(time > 0 ? [2, 3] : delivery.late ? [7, 3] : []);
		const y = rows.yOf(row);
		if (sent >= 0) {
			stroke(pen, from.x, from.y, to, y);
		}
		arrowhead(pen, from.x, sent >= 0 ? from.y : y, to, y);
	}
	if (arrived.length === 0 && sent >= 0) {
		pen.globalAlpha = touched ? 1 : inkOf(scene, sent) * 0.6;
		const end = { x: from.x + (to - from.x) * 0.45, y: from.y + 12 };
		pen.setLineDash([3, 2]);
		stroke(pen, from.x, from.y, end.x, end.y);
		pen.setLineDash([]);
		if (isMissing(model, delivery)) {
			cross(pen, end.x, end.y, 3);
		}
	}
	pen.restore();
}

/**
 * Draws what servers do in each row.
 *
 * @param {Scene} scene
 */
export function drawMarks(scene) {
	const { pen, model, rows, first, last } = scene;
	for (let place = first; place <= last; place++) {
		const row = rows.shown[place];
		pen.globalAlpha = inkOf(scene, row);
		for (const server of model.steps[row].servers) {
			drawMark(scene, server, row);
		}
	}
	pen.globalAlpha = 1;
}

/**
 * @param {Scene} scene
 * @param {number} server
 * @param {number} row
 */
function drawMark({ pen, palette, model, rows, x }, server, row) {
	const at = { x: x(server), y: rows.yOf(row) };
	const before = model.server(server, row - 1);
	const now = model.server(server, row);
	pen.strokeStyle = palette.ink;
	pen.fillStyle = palette.ink;
	pen.lineWidth = 2;
	if (model.verdict?.row === row) {
		disc(pen, at, 9, palette.alarm);
		pen.strokeStyle = palette.paper;
		cross(pen, at.x, at.y, 3.5);
	} else if (!now.up) {
		cross(pen, at.x, at.y, 5);
	} else if (!before.up) {
		disc(pen, at, 5, palette.paper);
		pen.stroke();
	} else if (now.state.role === "leader" && before.state.role !== "leader") {
		disc(pen, at, 10, palette.term(now.state.term));
		pen.fillStyle = palette.onTerm(now.state.term);
		pen.font = `600 11px ${palette.mono}`;
		pen.textAlign = "center";
		pen.textBaseline = "middle";
		pen.fillText(String(now.state.term), at.x, at.y + 0.5);
	} else {
		disc(pen, at, now === before ? 2 : 3.5, palette.ink);
	}
}

/**
 * Marks the periods in which links are cut.
 *
 * @param {Scene} scene
 */
export function drawCuts({ pen, palette, model, rows, first, last, cutsX }) {
	pen.strokeStyle = palette.alarm;
	pen.lineWidth = 3;
	pen.setLineDash([4, 3]);
	for (let place = first; place <= last; place++) {
		if (model.cut(rows.shown[place]).length > 0) {
			stroke(pen, cutsX, rows.yOf(rows.shown[place]), cutsX, rows.yOf(rows.shown[place + 1] ?? Infinity));
		}
	}
	pen.setLineDash([]);
}

/**
 * Draws the operations of clients, from the question to the answer.
 *
 * @param {Scene} scene
 */
export function drawClients({ pen, palette, model, rows, first, last, clientX }) {
	const from = rows.shown[first];
	const to = rows.shown[last];
	pen.strokeStyle = palette.client;
	for (const operation of model.operations) {
		if (operation.from > to || operation.to < from) {
			continue;
		}
		const x = clientX(operation.lane);
		const top = rows.yOf(operation.from);
		const bottom = rows.yOf(operation.to);
		pen.lineWidth = 2.5;
		pen.setLineDash(operation.to === Infinity ? [2, 3] : []);
		stroke(pen, x, top, x, Math.max(bottom, top + 2));
		pen.setLineDash([]);
		pen.lineWidth = 1.5;
		stroke(pen, x - 2, top, x + 2, top);
		if (operation.to !== Infinity) {
			stroke(pen, x - 2, bottom, x + 2, bottom);
		}
	}
}

/** @param {CanvasRenderingContext2D} pen @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 */
function stroke(pen, x1, y1, x2, y2) {
	pen.beginPath();
	pen.moveTo(x1, y1);
	pen.lineTo(x2, y2);
	pen.stroke();
}

/** @param {CanvasRenderingContext2D} pen @param {number} x @param {number} y @param {number} size */
function cross(pen, x, y, size) {
	stroke(pen, x - size, y - size, x + size, y + size);
	stroke(pen, x - size, y + size, x + size, y - size);
}

/** @param {CanvasRenderingContext2D} pen @param {{x: number, y: number}} at @param {number} radius @param {string} colour */
function disc(pen, at, radius, colour) {
	pen.beginPath();
	pen.arc(at.x, at.y, radius, 0, 2 * Math.PI);
	pen.fillStyle = colour;
	pen.fill();
}

/** @param {CanvasRenderingContext2D} pen @param {number} x1 @param {number} y1 @param {number} x2 @param {number} y2 */
function arrowhead(pen, x1, y1, x2, y2) {
	const angle = Math.atan2(y2 - y1, x2 - x1);
	const tip = { x: x2 - Math.cos(angle) * 4, y: y2 - Math.sin(angle) * 4 };
	pen.beginPath();
	pen.moveTo(tip.x, tip.y);
	for (const side of [0.45, -0.45]) {
		pen.lineTo(tip.x - Math.cos(angle + side) * 8, tip.y - Math.sin(angle + side) * 8);
	}
	pen.fill();
}
