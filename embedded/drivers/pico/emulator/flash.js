// The W25Q16 and the RP2040's interface to it. rp2040js ignores flash commands.

import { BasePeripheral } from 'rp2040js';

export const flashBytes = 2 << 20;
export const logAt = flashBytes - (64 << 10);

/** @typedef {'program' | 'erase'} Operation */
/** @typedef {Record<Operation, number>} Times in nanoseconds */

/** tPP and tSE of the W25Q16JV's data sheet. A program of any length takes the time of a full page. */
export const dataSheet = {
	typical: { program: 0.4e6, erase: 45e6 },
	maximum: { program: 3e6, erase: 400e6 },
};

/** The bit of the second status register without which the chip ignores quad reads. */
const quadEnable = 2;

/** The flash chip, which keeps its bytes and its status registers when the power is cut. */
export class Flash {
	bytes = new Uint8Array(flashBytes).fill(0xff);
	view = new DataView(this.bytes.buffer);
	counts = { program: 0, erase: 0 };
	writeEnabled = false;
	/** The stored bits of the two status registers. Some chips are sold with quad reads disabled, as here. */
	status1 = 0;
	status2 = 0;
	statusWrites = 0;
	/** @type {{operation: Operation, at: number, data: number[], from: number} | undefined} */
	running;
	/** @type {((operation: Operation) => void) | undefined} */
	onStart;

	/** @param {Times} times @param {() => number} random */
	constructor(times, random) {
		this.times = times;
		this.random = random;
	}

	/** Writes the blocks of a UF2 file, as the boot ROM would. @param {Buffer} uf2 */
	install(uf2) {
		for (let block = 0; block < uf2.length; block += 512) {
			const word = (/** @type {number} */ i) => uf2.readUInt32LE(block + 4 * i);
			const at = word(3) - 0x10000000;
			const magic = word(0) === 0x0a324655 && word(1) === 0x9e5d5157 && word(127) === 0x0ab16f30;
			const forRP2040 = word(2) === 0x2000 && word(7) === 0xe48bff56;
			const numbered = word(5) === block / 512 && word(6) === uf2.length / 512;
			if (!magic || !forRP2040 || !numbered || word(4) !== 256 || at % 256 !== 0 || at < 0 || at >= logAt) {
				throw new Error(`block ${block / 512} is not a UF2 block of a Pico's program`);
			}
			this.bytes.set(uf2.subarray(block + 32, block + 32 + 256), at);
		}
	}

	/** Returns the answer to the last byte of a command. @param {number[]} command @param {number} now */
	answer(command, now) {
		this.finish(now);
		if (command[0] === 0x05) return this.status1 | (this.running ? 1 : 0) | (this.writeEnabled ? 2 : 0);
		return command[0] === 0x35 ? this.status2 : 0xff;
	}

	/** Executes a command, when the chip select rises. @param {number[]} command @param {number} now */
	execute(command, now) {
		const [instruction, high, middle, low, ...data] = command;
		if (instruction === 0x05 || instruction === 0x35) return;
		const name = `the flash command ${instruction.toString(16)}`;
		if (this.running) throw new Error(`${name} came while the flash was busy`);
		if (instruction === 0x06 && command.length === 1) {
			this.writeEnabled = true;
			return;
		}
		if (instruction === 0x01 || instruction === 0x31) {
			this.writeStatus(command);
			return;
		}
		const at = (high << 16) | (middle << 8) | low;
		const operation = instruction === 0x02 ? 'program' : 'erase';
		if (instruction === 0x02 ? data.length === 0 : instruction !== 0x20 || command.length !== 4) {
			throw new Error(`${name} of ${command.length} bytes is not emulated`);
		}
		if (!this.writeEnabled) throw new Error(`${name} came without a write enable`);
		if (at < logAt || at >= flashBytes) throw new Error(`${name} is for ${at.toString(16)}, outside the log`);
		if ((at % 256) + data.length > 256) throw new Error(`${name} wraps around in its page`);
		this.running = { operation, at: operation === 'erase' ? at & ~0xfff : at, data, from: now };
		this.counts[operation]++;
		this.onStart?.(operation);
	}

	/**
	 * Writes one status register, as the W25Q16RV does. Its predecessor, the W25Q16JV, also takes
	 * a second byte after the command 01h, which this chip ignores.
	 * @param {number[]} command
	 */
	writeStatus([instruction, value]) {
		this.statusWrites++;
		if (this.writeEnabled && instruction === 0x01) this.status1 = value & ~3;
		if (this.writeEnabled && instruction === 0x31) this.status2 = value;
		this.writeEnabled = false;
	}

	/** @param {number} now */
	finish(now) {
		if (this.running && now >= this.running.from + this.times[this.running.operation]) this.stop(now);
	}

	/**
	 * Ends the running operation, and returns it if it was not complete. Each of its bits
	 * has then changed with a probability that is the share of the time that has passed.
	 * @param {number} now
	 */
	stop(now) {
		const { running } = this;
		this.running = undefined;
		this.writeEnabled = false;
		if (!running) return undefined;
		const { operation, at, data, from } = running;
		const share = (now - from) / this.times[operation];
		const changed = () => {
			let bits = 0;
			for (let bit = 0; bit < 8; bit++) bits |= share >= 1 || this.random() < share ? 1 << bit : 0;
			return bits;
		};
		data.forEach((byte, i) => (this.bytes[at + i] &= byte | ~changed()));
		for (let i = 0; operation === 'erase' && i < 4096; i++) this.bytes[at + i] |= changed();
		return share < 1 ? operation : undefined;
	}
}

const [ctrlr0, ssienr, baudr, sr, dr0] = [0x00, 0x08, 0x14, 0x28, 0x60];

/** The SSI, which either exchanges bytes with the flash or maps it into memory (XIP). */
export class Interface extends BasePeripheral {
	/** Whether the flash can be read as memory. */
	mapped = false;
	/** @type {'normal' | 'low' | 'high'} */
	chipSelect = 'normal';
	enabled = true;
	exchanges = true;
	quad = false;
	clockDivisor = 6;
	/** @type {number[]} */
	command = [];
	/** @type {number[]} */
	answers = [];

	/** @param {import('./chip.js').Chip} chip @param {Flash} flash */
	constructor(chip, flash) {
		super(chip, 'SSI');
		this.chip = chip;
		this.flash = flash;
	}

	/** @param {'normal' | 'low' | 'high'} level */
	select(level) {
		this.chipSelect = level;
		if (level !== 'low' && this.command.length > 0) this.flash.execute(this.command.splice(0), this.chip.now);
		const answers = !this.flash.running && (!this.quad || (this.flash.status2 & quadEnable) !== 0);
		this.mapped = this.enabled && !this.exchanges && level === 'normal' && answers;
	}

	/** The processor's cycles for reading a word of mapped flash: the command, the address and the data. */
	get wordCycles() {
		return 10 + (this.quad ? 20 : 64) * this.clockDivisor;
	}

	/** @param {number} offset */
	readUint32(offset) {
		if (offset === dr0) return this.answers.shift() ?? 0;
		if (offset !== sr) return 0;
		this.select(this.chipSelect); // unless it is forced, the chip select rises when all is sent
		return 0b110 | (this.answers.length > 0 ? 0b1000 : 0);
	}

	/** @param {number} offset @param {number} value */
	writeUint32(offset, value) {
		if (offset === dr0) {
			if (!this.exchanges || this.chipSelect === 'high') return;
			this.command.push(value & 0xff);
			this.answers.push(this.flash.answer(this.command, this.chip.now));
			this.chip.core.cycles += 8 * 6; // the boot ROM divides the clock by 6
			return;
		}
		if (offset === ssienr) [this.enabled, this.answers] = [value === 1, []];
		if (offset === ctrlr0) [this.exchanges, this.quad] = [((value >> 8) & 3) === 0, ((value >> 21) & 3) === 2];
		if (offset === baudr) this.clockDivisor = value;
		this.select(this.chipSelect);
	}
}
