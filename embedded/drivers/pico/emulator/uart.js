// A PL011 whose bytes take time, and whose FIFOs fill up. That of rp2040js does neither.

import { BasePeripheral } from 'rp2040js';

const [dr, fr, ibrd, fbrd, lcrh, cr, imsc, icr] = [0x00, 0x18, 0x24, 0x28, 0x2c, 0x30, 0x38, 0x44];
const [rxInterrupt, txInterrupt, timeoutInterrupt] = [1 << 4, 1 << 5, 1 << 6];
const fifoBytes = 32;

/** How long a byte takes at 500,000 baud, in nanoseconds. */
export const byteTime = 20_000;

export class UART extends BasePeripheral {
	/** @type {Record<number, number>} */
	registers = {};
	/** @type {number[]} */
	onWire = [];
	/** @type {number[]} */
	received = [];
	/** @type {number[]} */
	unsent = [];
	raised = 0;
	sending = false;
	/** Called when a byte begins to leave. @type {(byte: number) => void} */
	onSend = () => {};

	/** @param {import('./chip.js').Chip} chip @param {number} number */
	constructor(chip, number) {
		super(chip, `UART${number}`);
		this.chip = chip;
		this.number = number;
		this.sent = chip.clock.createAlarm(() => this.sendNext());
		this.silence = chip.clock.createAlarm(() => this.raise(this.received.length > 0 ? timeoutInterrupt : 0));
	}

	/** Reports whether 8N1 at the right speed reaches a pin: 0 is TX and 1 is RX. @param {number} pin */
	works(pin) {
		const { registers, chip } = this;
		const time = (10e9 * 16 * (registers[ibrd] + registers[fbrd] / 64)) / chip.clocks.periFreq;
		const connected = chip.gpio[4 * this.number + pin].functionSelect === 2;
		return connected && registers[cr] === 0x301 && registers[lcrh] === 0x70 && time === byteTime;
	}

	/** @param {number} set @param {number} clear */
	raise(set, clear = 0) {
		this.raised = (this.raised | set) & ~clear;
		this.chip.setInterrupt(20 + this.number, (this.raised & this.registers[imsc]) !== 0);
	}

	/** Has a byte arrive at a time, or at once if the chip is already past it. @param {number} byte @param {number} at */
	expect(byte, at) {
		this.onWire.push(byte); // alarms of the same time do not keep their order
		this.chip.after(at - this.chip.now, () => this.receive(this.onWire.shift() ?? 0));
	}

	/** @param {number} byte */
	receive(byte) {
		if (!this.works(1)) return;
		if (this.received.length === fifoBytes) throw new Error(`${this.name} lost a byte: its FIFO was full`);
		this.received.push(byte);
		this.silence.schedule(3.2 * byteTime);
		if (this.received.length >= fifoBytes / 2) this.raise(rxInterrupt);
	}

	sendNext() {
		const byte = this.unsent.shift();
		this.sending = byte !== undefined;
		if (byte === undefined) return;
		// The interrupt comes when the level is passed, not while the FIFO is below it.
		if (this.unsent.length === fifoBytes / 2) this.raise(txInterrupt);
		if (this.works(0)) this.onSend(byte);
		this.sent.schedule(byteTime);
	}

	/** @param {number} offset */
	readUint32(offset) {
		const { received, unsent } = this;
		if (offset === fr) return (received.length === 0 ? 1 << 4 : 0) | (unsent.length === fifoBytes ? 1 << 5 : 0);
		if (offset !== dr) return super.readUint32(offset);
		const byte = received.shift() ?? 0;
		this.raise(0, (received.length < fifoBytes / 2 ? rxInterrupt : 0) | (received.length === 0 ? timeoutInterrupt : 0));
		return byte;
	}

	/** @param {number} offset @param {number} value */
	writeUint32(offset, value) {
		if (offset === dr) {
			if (this.unsent.length < fifoBytes) this.unsent.push(value & 0xff);
			if (this.unsent.length > fifoBytes / 2) this.raise(0, txInterrupt);
			if (!this.sending) this.sendNext();
		} else if (offset === icr) {
			this.raise(0, value);
		} else if ([ibrd, fbrd, lcrh, cr, imsc].includes(offset)) {
			this.registers[offset] = value;
			this.raise(0);
		} else {
			super.writeUint32(offset, value);
		}
	}
}
