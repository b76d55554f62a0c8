// Cuts the power of three Picos while a client writes, and judges what they did.

import { second } from './cluster.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./cluster.js').Pico} Pico */

const names = ['a', 'b', 'c', 'd'];

/** Writes rising numbers to a few names in turn, and knows what each may hold. */
class Client {
	written = 0;
	acknowledged = 0;
	/** The last acknowledged value of each name, and the later ones that got no answer. */
	possible = new Map(names.map((name) => [name, ['absent']]));
	/** @type {string[]} */
	lost = [];

	/** @param {Pico} board */
	write(board) {
		const name = names[++this.written % names.length];
		const value = String(this.written).padStart(24, '0'); // the longest, to fill sectors sooner
		const done = board.ask(`set ${name} ${value}`) === `done "${value}"`;
		this.possible.set(name, [...(done ? [] : (this.possible.get(name) ?? [])), `"${value}"`]);
		if (done) this.acknowledged++;
	}

	/** @param {Cluster} cluster */
	verify(cluster) {
		for (const [name, possible] of this.possible) {
			const held = request(cluster, `get ${name}`);
			if (!possible.includes(held)) this.lost.push(`${name} is ${held} at ${seconds(cluster.now)}, after ${possible[0]} was acknowledged`);
		}
	}
}

const seconds = (/** @type {number} */ time) => `${(time / second).toFixed(3)} s`;

/** Asks the leader until it does a command, and returns the result. @param {Cluster} cluster @param {string} command */
export function request(cluster, command) {
	let answer;
	for (let tries = 0; tries < 100; tries++, cluster.pass(0.1 * second)) {
		answer = cluster.leader().ask(command);
		if (answer?.startsWith('done')) return answer.slice('done '.length);
	}
	throw new Error(`no leader did "${command}": ${answer}`);
}

/** Switches on the boards that are off, and waits until all have the log and one drives. @param {Cluster} cluster */
function recover(cluster) {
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
	for (let writes = cluster.random() * 4; writes > 0; writes--) client.write(cluster.leader());
	if (moment === 'time') schedule(second); // of an idle cluster, at any distance from a heartbeat
	else first.flash.onStart = (operation) => operation === moment && skip-- === 0 && schedule(first.flash.times[moment]);
	for (let writes = 0; at === Infinity; writes++) {
		if (writes === 1000) throw new Error(`board ${first.id} does not ${moment}`);
		client.write(cluster.leader());
	}
	cluster.until(() => boards.every((board) => !board.chip), 'the power cut');
	return at;
}

/** Finds what a cluster with a majority must not do. @param {import('./cluster.js').Event[]} events */
export function judge(events) {
	/** @type {{drops: string[], elections: string[], overlaps: string[], resets: string[]}} */
	const found = { drops: [], elections: [], overlaps: [], resets: [] };
	const driving = new Set();
	let leader = 0;
	for (const { at, id, what } of [...events].sort((a, b) => a.at - b.at)) {
		const where = `board ${id} at ${seconds(at)}`;
		if (what === 'releases') found.drops.push(where);
		if (what === 'watchdog') found.resets.push(where);
		if (what === 'drives' && driving.size > 0) found.overlaps.push(where);
		if (leader !== 0 && (what === 'leads' || (what === 'follows' && id === leader))) found.elections.push(where);
		if (what === 'drives') driving.add(id);
		if (what === 'releases' || what === 'off') driving.delete(id);
		if (what === 'leads') leader = id;
		if ((what === 'follows' || what === 'off') && id === leader) leader = 0;
	}
	return found;
}

/**
 * Cuts the leader's power a number of times. After every fourth cut it also cuts that of
 * all boards at once, and after every fourth that of a follower.
 * @param {Cluster} cluster @param {number} rounds
 * @param {() => void} afterCut lets a test make things worse
 */
export function run(cluster, rounds, afterCut = () => {}) {
	const client = new Client();
	/** @type {Record<'leader' | 'relay', number[]>} */
	const delays = { leader: [], relay: [] };
	const moments = /** @type {const} */ (['program', 'erase', 'time']);
	const aimed = { program: 0, erase: 0, time: 0 };
	const aim = (/** @type {number} */ number) => (aimed[moments[number % 3]]++, moments[number % 3]);
	recover(cluster);
	const timeout = cluster.leader().figure('stats', 'timeoutms') * 1e6;
	for (let round = 0; round < rounds; round++) {
		const at = cut(cluster, client, [cluster.leader()], aim(round));
		afterCut();
		cluster.leader();
		delays.leader.push(cluster.now - at);
		client.verify(cluster);
		cluster.until(() => cluster.boards.some((board) => board.drives), 'the relay');
		delays.relay.push(cluster.now - at);
		recover(cluster);
		if (round % 2 === 1) continue;
		const followers = cluster.boards.filter((board) => !board.leads);
		cut(cluster, client, round % 4 === 0 ? [cluster.leader(), ...followers] : followers.slice(0, 1), aim(round >> 2));
		afterCut();
		recover(cluster);
		client.verify(cluster);
	}
	const late = delays.leader.filter((delay) => delay > 2 * timeout).length;
	const found = { lost: client.lost, ...judge(cluster.events) };
	const failures = Object.entries(found).flatMap(([kind, cases]) => cases.map((text) => `${kind}: ${text}`));
	if (late > 0.05 * rounds) failures.push(`late: ${late} of ${rounds} leaders came after more than 2 election timeouts`);
	for (const operation of /** @type {const} */ (['program', 'erase'])) {
		const [torn, cuts] = [cluster.torn[operation], aimed[operation]];
		if (torn < 0.75 * cuts) failures.push(`untorn: ${cuts} cuts were to tear a flash ${operation}, and ${torn} did`);
	}
	return { failures, timeout, delays, late, acknowledged: client.acknowledged };
}
