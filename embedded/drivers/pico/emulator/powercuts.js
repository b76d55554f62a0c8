// Cuts the power of Picos while a client writes, and judges what they did.

import { Client, request } from './client.js';
import { second, seconds } from './cluster.js';
import { logAt } from './flash.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./cluster.js').Pico} Pico */

/** Switches on the boards that are off, and waits until all have the log and one drives. @param {Cluster} cluster */
export function recover(cluster) {
	for (const board of cluster.boards) if (!board.chip) board.powerOn();
	request(cluster, 'switch 0 on');
	const last = cluster.leader().figure('status', 'last');
	for (const board of cluster.boards) {
		for (let tries = 0; board.figure('status', 'applied') < last; tries++, cluster.pass(0.5 * second)) {
			if (tries === 120) throw new Error(`board ${board.id} does not catch up: ${board.lines.join('\n')}`);
		}
	}
	cluster.until(() => cluster.boards.some((board) => board.drives), 'the relay');
}

/**
 * Writes until the power of some boards is cut: at a random time, or within a flash
 * operation of the first. Returns the time of the cut.
 * @param {Cluster} cluster @param {Client} client @param {Pico[]} boards @param {'time' | 'program' | 'erase'} moment
 */
function cut(cluster, client, boards, moment) {
	const [first] = boards;
	let [at, skip] = [Infinity, moment === 'program' ? Math.floor(cluster.random() * 20) : 0];
	const schedule = (/** @type {number} */ within) => {
		first.flash.onStart = undefined;
		at = Math.max(cluster.now, first.chip?.now ?? 0) + cluster.random() * within;
		for (const board of boards) board.cutAt = at;
	};
	for (let writes = cluster.random() * 4; writes > 0; writes--) client.write();
	if (moment === 'time') schedule(second); // of an idle cluster, at any distance from a heartbeat
	else first.flash.onStart = (operation) => operation === moment && skip-- === 0 && schedule(first.flash.times[moment]);
	for (let writes = 0; at === Infinity; writes++) {
		if (writes === 1000) throw new Error(`board ${first.id} does not ${moment}`);
		client.write();
	}
	cluster.until(() => boards.every((board) => !board.chip), 'the power cut');
	return at;
}

/** Finds what a cluster with a majority must not do. @param {import('./cluster.js').Event[]} events */
export function judge(events) {
	/** @type {{drops: string[], elections: string[], overlaps: string[], resets: string[]}} */
	const found = { drops: [], elections: [], overlaps: [], resets: [] };
	const driving = new Set();
	let [leader, leadersTerm] = [0, 0];
	for (const { at, id, what, term = 0 } of [...events].sort((a, b) => a.at - b.at)) {
		// After a power cut two boards may stand, and the winner of the earlier term may learn of its votes last.
		if (what === 'leads' && leader !== 0 && term < leadersTerm) continue;
		const where = `board ${id} at ${seconds(at)}`;
		if (what === 'releases') found.drops.push(where);
		if (what === 'watchdog') found.resets.push(where);
		if (what === 'drives' && driving.size > 0) found.overlaps.push(where);
		if (leader !== 0 && (what === 'leads' || (what === 'follows' && id === leader))) found.elections.push(where);
		if (what === 'drives') driving.add(id);
		if (what === 'releases' || what === 'off') driving.delete(id);
		if (what === 'leads') [leader, leadersTerm] = [id, term];
		if ((what === 'follows' || what === 'off') && id === leader) leader = 0;
	}
	return found;
}

/** A driver that reopens its socket for no reason would hide among the lost frames. @param {Cluster} cluster */
function requireSoundChips(cluster) {
	for (const { id, lines } of cluster.boards) {
		const fault = lines.find((line) => line.startsWith('ethernet: the '));
		if (fault) throw new Error(`board ${id} has a sound W5500, and says "${fault}"`);
	}
}

/** Draws some boards that do not lead. @param {Cluster} cluster @param {number} count */
function followers(cluster, count) {
	const leader = cluster.leader();
	const rest = cluster.boards.filter((board) => board !== leader);
	return Array.from({ length: count }, () => rest.splice(Math.floor(cluster.random() * rest.length), 1)[0]);
}

/**
 * Erases a board, and types the command that replaces it at a console, while the client writes.
 * Returns how many writes were acknowledged between the command and its answer.
 * @param {Client} client @param {Pico} board @param {Pico} typist
 */
export function replace(client, board, typist) {
	const { cluster } = client;
	const voter = () => cluster.leader().ask('status')?.match(new RegExp(` voters=(?:\\S*,)?(${board.id}/\\w+)`))?.[1];
	const old = voter();
	board.powerOff();
	board.flash.bytes.fill(0xff, logAt);
	board.powerOn();
	cluster.pass(5 * second);
	const [before, end, answer] = [client.acknowledged, cluster.now + 70 * second, typist.type(`replace ${board.id}`)];
	for (; answer() === undefined && cluster.now < end; cluster.pass(0.02 * second)) client.write();
	const [now, status] = [voter(), board.ask('status')];
	if (answer() !== 'done' || now === old || !status?.includes(`self=${now} `)) {
		throw new Error(`replace ${board.id} answers "${answer()}": voter ${old} is now ${now}, and says "${status}"`);
	}
	return client.acknowledged - before;
}

/**
 * Cuts the leader's power a number of times, with so few followers that a majority is left.
 * After every fourth cut it also cuts that of a majority or of all boards at once, and after
 * every fourth that of followers only. It replaces a board after cuts 10, 60 and so on.
 * @param {Cluster} cluster @param {number} rounds
 * @param {() => void} afterCut lets a test make things worse
 */
export function run(cluster, rounds, afterCut = () => {}) {
	recover(cluster);
	const client = new Client(cluster);
	const [size, minority] = [cluster.boards.length, (cluster.boards.length - 1) >> 1];
	const few = () => 1 + Math.floor(cluster.random() * minority);
	const withLeader = (/** @type {number} */ count) => [cluster.leader(), ...followers(cluster, count - 1)];
	/** How many boards each cut hit, and how many writes each replacement saw. @type {[number[], number[]]} */
	const [widths, replacements] = [[], []];
	/** @type {Record<'leader' | 'relay', number[]>} */
	const delays = { leader: [], relay: [] };
	const moments = /** @type {const} */ (['program', 'erase', 'time']);
	const aimed = { program: 0, erase: 0, time: 0 };
	const strike = (/** @type {Pico[]} */ boards, /** @type {number} */ number) => {
		const at = cut(cluster, client, boards, moments[number % 3]);
		requireSoundChips(cluster);
		aimed[moments[number % 3]]++;
		widths.push(boards.length);
		afterCut();
		return at;
	};
	const timeout = cluster.leader().figure('stats', 'timeoutms') * 1e6;
	for (let round = 0; round < rounds; round++) {
		const at = strike(withLeader(few()), round);
		cluster.leader();
		delays.leader.push(cluster.now - at);
		client.verify();
		cluster.until(() => cluster.boards.some((board) => board.drives), 'the relay');
		delays.relay.push(cluster.now - at);
		recover(cluster);
		if (round % 50 === 9) {
			const [board, other] = followers(cluster, 2);
			replacements.push(replace(client, board, replacements.length % 2 === 0 ? other : board));
			recover(cluster);
		}
		if (round % 2 === 1) continue;
		strike(round % 4 === 0 ? withLeader(round % 8 === 0 ? size : size - minority) : followers(cluster, few()), round >> 2);
		recover(cluster);
		client.verify();
	}
	client.write();
	recover(cluster);
	client.verifyBoards();
	requireSoundChips(cluster);
	const late = delays.leader.filter((delay) => delay > 2 * timeout).length;
	const found = { ...client.found, ...judge(cluster.events) };
	const failures = Object.entries(found).flatMap(([kind, cases]) => cases.map((text) => `${kind}: ${text}`));
	if (replacements.includes(0)) failures.push('idle: a board was replaced without any write');
	if (rounds >= 100 && client.appliedUnanswered.size === 0) failures.push('unrepeated: no applied write was sent again');
	// A bare majority needs every frame of an election. At a loss of 2%, that spoils about 7 of 100 first attempts here.
	const lateShare = cluster.switch?.loss ? 0.15 : 0.05;
	if (late > lateShare * rounds) failures.push(`late: ${late} of ${rounds} leaders came after more than 2 election timeouts`);
	for (const operation of /** @type {const} */ (['program', 'erase'])) {
		const [torn, cuts] = [cluster.torn[operation], aimed[operation]];
		if (torn < 0.75 * cuts) failures.push(`untorn: ${cuts} cuts were to tear a flash ${operation}, and ${torn} did`);
	}
	return { failures, timeout, delays, late, widths, replacements, client };
}
