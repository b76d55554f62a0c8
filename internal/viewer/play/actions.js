// The menus of servers and messages, which map labels to the simulator's moves.

import { membersOf } from "./members.js";

/** @typedef {import("./game.js").Game} Game */
/** @typedef {(name: string, ...choices: number[]) => void} Act */

/**
 * @typedef {object} Action
 * @property {string} label
 * @property {string} title
 * @property {string} [key] Its keyboard shortcut.
 * @property {boolean} [pressed] Whether it is the case.
 * @property {() => void} act
 */

/** The rates of a clock, as the simulator counts them. */
const rates = { normally: 0, fast: 1, slow: 2 };

/**
 * What can be done to a server, in groups.
 *
 * @param {Game} game
 * @param {number} row
 * @param {number} time
 * @param {number} server
 * @param {Act} act
 * @returns {Map<string, Action[]>}
 */
export function onServer(game, row, time, server, act) {
	const { model } = game;
	const now = model.server(server, row);
	const self = server - 1;
	const cut = model.cut(row);
	const others = model.servers.filter((other) => other !== server);
	const alone = others.every((other) => cut.some(([from, to]) => from === server && to === other));
	/** @type {(from: number, to: number) => boolean} */
	const hears = (from, to) => !cut.some(([a, b]) => a === from && b === to);
	/** @type {Map<string, Action[]>} */
	const groups = new Map();
	if (!now.up) {
		groups.set("", [
			{ label: "Start", key: "s", title: "Restart the server from its disk", act: () => act("start", self) },
			{ label: "Wipe disk", title: "Erase everything that the server has stored", act: () => act("wipe", self) },
		]);
		return groups;
	}
	const paused = now.pausedUntil > time;
	groups.set("", [
		{ label: "Crash", key: "c", title: "Kill the process; data that is not on disk yet is lost", act: () => act("crash", self) },
		paused
			? { label: "Resume", key: "p", title: "It resumes, unaware of how long it was paused", act: () => act("resume", self) }
			: { label: "Pause", key: "p", title: "It is suspended while the other servers keep running", act: () => act("pause", self) },
		alone
			? { label: "Heal links", key: "i", title: "Restore all links", act: () => act("heal") }
			: { label: "Isolate", key: "i", title: "Cut all links to and from this server", act: () => act("isolate", self) },
		{ label: "Write", key: "w", title: "A client sends a write to this server", act: () => act("write", self) },
	]);
	groups.set("Client", [
		{ label: "linearizable read", key: "r", title: "A client asks this server for a value that is certain to be the newest", act: () => act("read", self, 0) },
		{ label: "stale read", title: "A client asks this server for whatever value it has", act: () => act("read", self, 2) },
	]);
	groups.set("Hears", others.map((other) => ({
		label: `server ${other}`, pressed: hears(other, server), title: `The link from server ${other}, one way`,
		act: () => act(hears(other, server) ? "cut" : "join", other - 1, self),
	})));
	groups.set("Disk", [
		{ label: "loses power in a write", title: "The power fails in the middle of its next write; the server then restarts", act: () => act("tear", self) },
		{ label: "hangs", title: "Nothing it writes becomes durable", act: () => act("hold", self) },
		{ label: "works again", title: "The disk works again", act: () => act("release", self) },
		{ label: "loses all data", title: "It loses its disk, and its identity with it", act: () => act("wipe", self) },
	]);
	groups.set("Clock", Object.entries(rates).map(([label, rate]) => ({ label: `runs ${label}`, title: `Its clock runs ${label}`, act: () => act("skew", self, rate) })));
	const { voters, learners } = membersOf(model.server(leaderOf(game, row) || server, row).state.configuration);
	/** @param {number} each */
	const partOf = (each) => (voters.includes(each) ? 1 : learners.includes(each) ? 2 : 0);
	groups.set("Member", ["removed", "voter", "learner"].map((label, i) => ({
		label, pressed: partOf(server) === i, title: i === 1 ? "The leader is asked to make it a voter: a learner that has caught up can become one" : `The leader is asked to ${i ? "make it a learner" : "remove it"}`,
		act: () => act("members", ...model.servers.map((each) => (each === server ? i : partOf(each)))),
	})));
	groups.set("Admin", [
		{ label: "make leader", key: "l", title: "Transfer leadership to this server", act: () => act("transfer", self) },
		{ label: "take a snapshot", title: "Take a snapshot and compact the log", act: () => act("snapshot", self, 0, 0) },
	]);
	return groups;
}

/**
 * What can be done to a message that is under way.
 *
 * @param {import("./trace.js").Message} message
 * @param {Act} act
 * @param {() => void} next Takes another message.
 * @returns {Map<string, Action[]>}
 */
export const onMessage = ({ id }, act, next) => new Map([["", [
	{ label: "Drop", key: "x", title: "It never arrives", act: () => act("lose", id) },
	{ label: "Delay", key: "d", title: "It arrives an election timeout later", act: () => act("delay", id, 450e6) },
	{ label: "Deliver", key: "n", title: "It arrives at once", act: () => act("delay", id, 0) },
	{ label: "Duplicate", key: "t", title: "It arrives twice", act: () => act("repeat", id) },
	{ label: "Next", key: "m", title: "Select the next message", act: next },
]]]);

/**
 * @param {Game} game
 * @param {number} row
 */
function leaderOf({ model }, row) {
	const leaders = model.servers.filter((server) => model.server(server, row).up && model.server(server, row).state.role === "leader");
	return leaders.sort((a, b) => model.server(b, row).state.term - model.server(a, row).state.term)[0] ?? 0;
}
