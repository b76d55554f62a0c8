// A serial adapter on the console's pins. It works bit by bit, because the other end is a PIO program.

import { GPIOPinState } from 'rp2040js';

const bitTime = 1e9 / 115_200;
const [txPin, rxPin] = [2, 3];

export class Terminal {
	/** @type {boolean[]} */
	levels = [];
	line = '';

	/** @param {import('./chip.js').Chip} chip @param {(line: string) => void} onLine */
	constructor(chip, onLine) {
		this.chip = chip;
		this.onLine = onLine;
		this.nextLevel = chip.clock.createAlarm(() => {
			chip.gpio[rxPin].setInputValue(this.levels.shift() ?? true);
			if (this.levels.length > 0) this.nextLevel.schedule(bitTime);
		});
		chip.gpio[rxPin].setInputValue(true);

		let [bits, byte] = [-1, 0];
		const sample = chip.clock.createAlarm(() => {
			const high = chip.gpio[txPin].value === GPIOPinState.High;
			if (bits < 8) {
				byte |= Number(high) << bits++;
				sample.schedule(bitTime);
				return;
			}
			if (!high) throw new Error('the console sent a byte without a stop bit');
			bits = -1;
			this.receive(String.fromCharCode(byte));
		});
		chip.gpio[txPin].addListener((level) => {
			if (level !== GPIOPinState.Low || bits >= 0) return;
			[bits, byte] = [0, 0];
			sample.schedule(1.5 * bitTime);
		});
	}

	/** @param {string} character */
	receive(character) {
		this.line += character;
		if (!this.line.endsWith('\r\n')) return;
		this.onLine(this.line.slice(0, -2));
		this.line = '';
	}

	/** @param {string} line */
	type(line) {
		if (this.levels.length === 0) this.nextLevel.schedule(bitTime);
		for (const byte of Buffer.from(`${line}\r`)) {
			const withStartAndStop = (byte << 1) | (1 << 9);
			for (let bit = 0; bit < 10; bit++) this.levels.push(((withStartAndStop >> bit) & 1) === 1);
		}
	}
}
