// A client at the consoles, which notices a command that is lost or applied twice.

import { second, seconds } from './cluster.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */

/** Asks the leader until it does a command, and returns the result. @param {Cluster} cluster @param {string} command */
export function request(cluster, command) {
	let answer;
	for (let tries = 0; tries < 100; tries++, cluster.pass(0.1 * second)) {
		answer = cluster.leader().ask(command);
		if (answer?.startsWith('done')) return answer.slice('done '.length);
	}
	throw new Error(`no leader did "${command}": ${answer}`);
}

// The formats are those of the packages statemachine/session and internal/sim/register.
const [openSession, inSession, addToRegister0, readRegister0, bothDone] = ['01', '02', '0200', '0400', '0201'];
const encode = (/** @type {number} */ n) => Buffer.from(n.toString(16).padStart(16, '0'), 'hex').reverse().toString('hex');
const lastNumber = (/** @type {string} */ hex) => Number(Buffer.from(hex.slice(-16), 'hex').readBigUInt64LE());

/** Adds 1 to a register again and again in a session, and repeats each command until it is acknowledged. */
export class Client {
	sequence = 0;
	acknowledged = 0;
	/** Whether the command of this sequence number still lacks its answer. */
	pending = false;
	/** The commands that were seen applied before they were repeated. @type {Set<number>} */
	appliedUnanswered = new Set();
	/** @type {{lost: string[], twice: string[]}} */
	found = { lost: [], twice: [] };

	/** @param {Cluster} cluster */
	constructor(cluster) {
		this.cluster = cluster;
		this.session = lastNumber(request(cluster, `propose ${openSession}`));
	}

	/** Tries once, at the leader. */
	write() {
		if (!this.pending) this.sequence++;
		const command = inSession + encode(this.session) + encode(this.sequence) + addToRegister0 + encode(1);
		const answer = this.cluster.leader().ask(`propose ${command}`) ?? 'off';
		this.pending = !answer.startsWith('done');
		if (this.pending) return;
		this.acknowledged++;
		if (answer.startsWith(`done ${bothDone}`)) this.compare(lastNumber(answer));
		else this.found.lost.push(`the session answers "${answer}" at ${seconds(this.cluster.now)}`);
	}

	verify() {
		const held = lastNumber(request(this.cluster, `read linearizable ${readRegister0}`));
		if (this.pending && held === this.acknowledged + 1) this.appliedUnanswered.add(this.sequence);
		else this.compare(held);
	}

	/** Checks the state of each board, once all have applied the log and no command is pending. */
	verifyBoards() {
		for (const board of this.cluster.boards) {
			const answer = board.ask(`read stale ${readRegister0}`);
			if (!answer?.startsWith('done')) throw new Error(`board ${board.id} answers a read with "${answer}"`);
			this.compare(lastNumber(answer));
		}
	}

	/** @param {number} held */
	compare(held) {
		if (held === this.acknowledged) return;
		const text = `the count is ${held} at ${seconds(this.cluster.now)}, and ${this.acknowledged} were acknowledged`;
		this.found[held < this.acknowledged ? 'lost' : 'twice'].push(text);
	}
}
