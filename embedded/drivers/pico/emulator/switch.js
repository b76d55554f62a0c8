// An Ethernet switch that learns addresses, and loses frames.

import { frameTime } from './w5500.js';

/** In nanoseconds. It is more than one emulated board may be ahead of another. */
const latency = 20_000;

/** @typedef {{deliver(frame: Buffer, at: number): void}} Port */

export class Switch {
	/** The port from which each address last sent. @type {Map<number, Port>} */
	learned = new Map();
	/** When each port has sent all that waits for it. @type {Map<Port, number>} */
	idleAt = new Map();
	counts = { carried: 0, lost: 0 };
	/** In nanoseconds, as with a spanning tree. */
	blocksNewLinksFor = 0;

	/** @param {Port[]} ports @param {() => number} random @param {number} loss the share of frames that it loses */
	constructor(ports, random, loss) {
		this.ports = ports;
		this.random = random;
		this.loss = loss;
	}

	/** Takes a frame that has arrived at a port. @param {Port} from @param {Buffer} frame @param {number} at */
	carry(from, frame, at) {
		this.learned.set(frame.readUIntBE(6, 6), from);
		const lost = this.random() < this.loss;
		this.counts[lost ? 'lost' : 'carried']++;
		if (lost) return;
		const known = this.learned.get(frame.readUIntBE(0, 6));
		for (const port of known ? [known] : this.ports) {
			if (port === from) continue;
			const arrival = Math.max(at + latency, this.idleAt.get(port) ?? 0) + frameTime(frame);
			this.idleAt.set(port, arrival);
			port.deliver(frame, arrival);
		}
	}
}
