// Picos that are wired as embedded/drivers/pico/README.md says, in virtual time. All times are in nanoseconds.

import { GPIOPinState } from 'rp2040js';
import { Chip } from './chip.js';
import { Flash } from './flash.js';
import { SPI } from './spi.js';
import { Switch } from './switch.js';
import { Terminal } from './terminal.js';
import { byteTime } from './uart.js';

export const second = 1e9;
export const seconds = (/** @type {number} */ time) => `${(time / second).toFixed(3)} s`;

const [relayPin, buttonPin, idPin] = [6, 22, 26];

/** Returns a generator of numbers in [0, 1): a counter, mixed as MurmurHash3 ends. @param {number} seed */
function generator(seed) {
	let counter = Math.imul(seed, 0x632be5ab);
	return () => {
		counter = (counter + 0x9e3779b9) | 0;
		let mixed = Math.imul(counter ^ (counter >>> 16), 0x85ebca6b);
		mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
		return ((mixed ^ (mixed >>> 16)) >>> 0) / 2 ** 32;
	};
}

export class Pico {
	/** Defined while the board has power. @type {Chip | undefined} */
	chip;
	/** @type {Terminal | undefined} */
	terminal;
	/** Defined while a board with Ethernet has power. @type {SPI | undefined} */
	spi;
	/** What the console has printed since power-on. @type {string[]} */
	lines = [];
	leads = false;
	/** Whether the pin of relay 0 is high. */
	drives = false;
	cutAt = Infinity;
	/** Whether cutAt is a reset by the watchdog, after which the board starts again. */
	resets = false;

	/** @param {Cluster} cluster @param {number} id @param {Flash} flash */
	constructor(cluster, id, flash) {
		this.cluster = cluster;
		this.id = id;
		this.flash = flash;
		/** The ID that the jumpers give, or 0. */
		this.jumpers = id;
	}

	powerOn() {
		const { cluster } = this;
		const chip = new Chip(this.flash, cluster.random, cluster.now);
		[this.chip, this.lines] = [chip, []];
		chip.onWatchdog = () => {
			cluster.events.push({ at: chip.now, id: this.id, what: 'watchdog' });
			[this.cutAt, this.resets] = [chip.now, true];
		};
		this.terminal = new Terminal(chip, (line) => {
			this.lines.push(line);
			const [word] = line.split(' ');
			if (word !== 'leads' && word !== 'follows') return;
			this.leads = word === 'leads';
			cluster.events.push({ at: chip.now, id: this.id, what: word, term: Number(line.match(/ term=(\d+)/)?.[1]) });
		});
		chip.gpio[relayPin].addListener((level) => {
			if (this.drives === (level === GPIOPinState.High)) return;
			this.drives = !this.drives;
			cluster.events.push({ at: chip.now, id: this.id, what: this.drives ? 'drives' : 'releases' });
		});
		chip.gpio[buttonPin].setInputValue(true);
		for (const bit of [0, 1, 2]) chip.gpio[idPin + bit].setInputValue(((this.jumpers >> bit) & 1) === 0);
		if (cluster.switch) {
			this.spi = new SPI(chip);
			this.spi.w5500.omitsSendOK = () => cluster.missingFlags > 0 && cluster.random() < cluster.missingFlags;
			this.spi.w5500.onSend = (frame) => this.forwards && cluster.switch?.carry(this, frame, chip.now);
		} else {
			chip.lines.forEach((uart, number) => (uart.onSend = (byte) => cluster.carry(this, number, byte, chip.now)));
		}
	}

	/** Has a frame arrive from the switch. @param {Buffer} frame @param {number} at */
	deliver(frame, at) {
		const { chip, spi } = this;
		chip?.after(at - chip.now, () => this.forwards && spi?.w5500.receive(frame));
	}

	powerOff() {
		if (!this.chip) return;
		const at = Math.max(this.chip.now, this.cluster.now);
		const torn = this.flash.stop(at);
		if (torn) this.cluster.torn[torn]++;
		this.cluster.events.push({ at, id: this.id, what: 'off' });
		this.spi = undefined;
		[this.chip, this.terminal, this.leads, this.drives, this.cutAt] = [undefined, undefined, false, false, Infinity];
	}

	/** Ends a run at cutAt. A reset leaves the RAM below the boot loader's as it is. */
	stop() {
		const kept = this.resets ? this.chip?.sram.subarray(0, 256 << 10) : undefined;
		this.resets = false;
		this.powerOff();
		if (!kept) return;
		this.powerOn();
		this.chip?.sram.set(kept);
	}

	/** Whether the switch has stopped blocking the board's port. */
	get forwards() {
		const blocked = this.cluster.switch?.blocksNewLinksFor ?? 0;
		return (this.chip?.now ?? 0) >= (this.spi?.w5500.linkAt ?? Infinity) + blocked;
	}

	/** Brings the clock of a board that sleeps up to the cluster's. */
	catchUp() {
		this.chip?.run(this.cluster.now);
	}

	/** Types a command, and returns a function that gives the answer once it is there. @param {string} command */
	type(command) {
		this.cluster.until(() => !this.chip || this.lines.some((line) => line.startsWith('driftless')), `a greeting of board ${this.id}`);
		const [tag, from] = [`#${++this.cluster.tags} `, this.lines.length];
		const answer = () => (this.lines.length > from ? this.lines.slice(from).find((line) => line.startsWith(tag)) : undefined);
		this.catchUp();
		this.terminal?.type(tag + command);
		return () => answer()?.slice(tag.length);
	}

	/** Types a command, and returns the answer, or undefined if the power is cut first. @param {string} command */
	ask(command) {
		const answer = this.type(command);
		this.cluster.until(() => !this.chip || answer() !== undefined, `an answer of board ${this.id} to "${command}"`);
		return answer();
	}

	/** Returns a number from the answer to a command, such as stats. @param {string} command @param {string} name */
	figure(command, name) {
		const answer = this.ask(command);
		const found = answer?.match(new RegExp(` ${name}=(\\d+)`));
		if (!found) throw new Error(`board ${this.id} has no ${name} in its answer to ${command}: ${answer}`);
		return Number(found[1]);
	}
}

/** @typedef {{at: number, id: number, what: 'leads' | 'follows' | 'drives' | 'releases' | 'off' | 'watchdog', term?: number}} Event */

export class Cluster {
	now = 0;
	tags = 0;
	torn = { program: 0, erase: 0 };
	/** @type {Event[]} */
	events = [];
	/** The UARTs' wires carry nothing before this time. */
	silentUntil = 0;

	/**
	 * With the option ethernet, the boards have a W5500, and their switch loses a share of the frames.
	 * A share of those that they send may lack the flag SEND_OK.
	 * @param {{uf2: Buffer, times: import('./flash.js').Times, seed: number,
	 *   boards?: number, ethernet?: {loss: number, missingFlags?: number}}} options
	 */
	constructor({ uf2, times, seed, boards = 3, ethernet }) {
		this.random = generator(seed);
		this.boards = Array.from({ length: boards }, (_, i) => new Pico(this, i + 1, new Flash(times, this.random)));
		for (const board of this.boards) board.flash.install(uf2);
		this.switch = ethernet && new Switch(this.boards, this.random, ethernet.loss);
		this.missingFlags = ethernet?.missingFlags ?? 0;
	}

	/** Carries a byte from a UART0 to the next board's UART1, or back. @param {Pico} from @param {number} uart @param {number} byte @param {number} at */
	carry(from, uart, byte, at) {
		const { chip } = this.boards[(from.id + uart) % 3] ?? {};
		if (!chip || at < this.silentUntil) return;
		chip.lines[1 - uart].expect(byte, at + byteTime);
	}

	/** Runs the board that is furthest behind, for less time than a byte takes to reach another. @param {number} limit */
	step(limit) {
		let [first, next] = [this.boards[0], Infinity];
		for (const board of this.boards) {
			const at = Math.min(board.chip?.next ?? Infinity, board.cutAt);
			if (at < next) [first, next] = [board, at];
		}
		this.now = Math.max(this.now, Math.min(next, limit));
		if (next > limit) return;
		if (first.cutAt <= next) first.stop();
		else first.chip?.run(Math.min(next + byteTime - 1000, first.cutAt));
	}

	/** @param {number} time */
	pass(time) {
		for (const end = this.now + time; this.now < end; ) this.step(end);
	}

	/** Runs until a condition holds, and throws after a minute. @template T @param {() => T} condition @param {string} what */
	until(condition, what) {
		for (const end = this.now + 60 * second; this.now < end; this.step(end)) {
			const result = condition();
			if (result) return result;
		}
		throw new Error(`waited a minute for ${what}`);
	}

	leader() {
		return this.until(() => this.boards.find((board) => board.leads), 'a leader');
	}
}
