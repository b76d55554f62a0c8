// An RP2040 from power-on to power-off. It is that of rp2040js, made stricter: what would
// fault or misbehave on the real chip throws an error here.

import { BasePeripheral, RP2040 } from 'rp2040js';
import { Interface, flashBytes, logAt } from './flash.js';
import { UART } from './uart.js';

const ram = 0x20000000;
const ramBytes = 264 << 10;
const boot2At = 0x20041f00;

/** The bits in RESETS of the peripherals that the firmware uses, by address / 4096. @type {Record<number, number>} */
const resetBits = {
	0x40014: 5, 0x4001c: 8, 0x40028: 12, 0x4002c: 13, 0x40034: 22, 0x40038: 23,
	0x4003c: 16, 0x4004c: 0, 0x40054: 21, 0x50200: 10,
};

/** The boot ROM's functions by the number of the breakpoint that stands for each. */
const romFunctions = ['lookup', 'IF', 'EX', 'FC'];
const romAddress = (/** @type {number} */ number) => 0x101 + 4 * number;

/** A peripheral that is made of two functions. */
class Registers extends BasePeripheral {
	/** @param {RP2040} chip @param {(offset: number) => number} read @param {(offset: number, value: number) => void} write */
	constructor(chip, read, write) {
		super(chip, 'registers');
		this.readUint32 = read;
		this.writeUint32 = write;
	}
}

export class Chip extends RP2040 {
	inReset = 0x1ffffff;
	/** The end of the RAM that the program has written to, as a size. */
	ramUsed = 0;
	/** Whether the processor has stopped for good, with interrupts unanswered. */
	lockedUp = false;
	onWatchdog = () => {};
	/** Which 8 bytes of the flash each line of the 16 KiB cache holds. The real cache has two ways, and so misses less. */
	cache = new Int32Array(2048).fill(-1);

	/** @param {import('./flash.js').Flash} flash @param {() => number} random @param {number} poweredAt */
	constructor(flash, random, poweredAt) {
		super();
		this.poweredAt = poweredAt;
		this.time = /** @type {import('rp2040js').Simulator['clock']} */ (this.clock);
		this.ssi = new Interface(this, flash);
		this.lines = [new UART(this, 0), new UART(this, 1)];
		const refuse = (/** @type {string} */ part, /** @type {string} */ message) => {
			if (part === 'TIMER_BASE' && message.endsWith('0x2c: 0x0')) return; // DBGPAUSE
			throw new Error(`${part}: ${message}`);
		};
		this.logger = { debug() {}, info() {}, warn: refuse, error: refuse };
		this.clock.createAlarm(() => {}).schedule(Infinity); // without any, nanosToNextAlarm would be 0
		this.addPeripherals(random);
		this.clockStateMachines();
		this.boot(flash.bytes);
		// Fetching instructions is most of the emulator's reads, so it gets a short path.
		const halfwords = new Uint16Array(flash.bytes.buffer, 0, logAt / 2);
		this.core.readUint16 = (address) =>
			(address & 0xfff00001) === 0x10000000 && this.ssi.mapped
				? halfwords[this.throughCache(address & 0xfffff) >> 1]
				: this.readUint16(address);
	}

	/** Returns an offset in flash, after the time that a cache miss takes. @param {number} at */
	throughCache(at) {
		const line = at >> 3;
		if (this.cache[line & 2047] !== line) {
			this.cache[line & 2047] = line;
			this.core.cycles += 2 * this.ssi.wordCycles;
		}
		return at;
	}

	/** The time in nanoseconds that all boards share. */
	get now() {
		return this.poweredAt + this.time.nanos;
	}

	/** @param {number} delay @param {() => void} action */
	after(delay, action) {
		this.clock.createAlarm(action).schedule(Math.max(0, delay));
	}

	/** @param {() => number} random */
	addPeripherals(random) {
		const { peripherals } = this;
		peripherals[0x18000] = this.ssi;
		[peripherals[0x40034], peripherals[0x40038]] = this.lines;
		peripherals[0x4000c] = new Registers(
			this,
			(offset) => (offset === 8 ? ~this.inReset : this.inReset),
			(_, value) => (this.inReset = value),
		);
		peripherals[0x40018] = new Registers(
			this,
			() => 0,
			(offset, value) => offset === 0x0c && this.ssi.select(value === 0x200 ? 'low' : value === 0x300 ? 'high' : 'normal'),
		);
		peripherals[0x40060] = new Registers(this, () => (random() < 0.5 ? 1 : 0), () => {}); // RANDOMBIT
		const watchdog = peripherals[0x40058];
		Object.assign(watchdog, {
			onWatchdogTrigger: () => {
				watchdog.writeUint32(0, 0); // or it would fire again at once
				this.onWatchdog();
			},
		});
		// A pending interrupt ends WFI in run. rp2040js would enter its handler, even if masked.
		this.core.setInterrupt = (number, raised) => {
			const { core } = this;
			core.pendingInterrupts = raised ? core.pendingInterrupts | (1 << number) : core.pendingInterrupts & ~(1 << number);
			core.interruptsUpdated ||= raised;
		};
	}

	/** Runs the state machines of PIO0 by their clock divisors. rp2040js runs them by the host's timers. */
	clockStateMachines() {
		const [pio] = this.pio;
		pio.run = () => {};
		for (const machine of pio.machines) {
			let stalled = true;
			const cycle = () => ((machine.clockDivInt + machine.clockDivFrac / 256) * 1e9) / this.clkSys;
			const alarm = this.clock.createAlarm(() => {
				const before = machine.cycles;
				machine.step();
				pio.checkChangedPins();
				stalled = machine.waiting;
				if (!stalled) alarm.schedule((machine.cycles - before) * cycle());
			});
			const resume = () => {
				if (!stalled || !machine.enabled || machine.waiting) return;
				stalled = false;
				alarm.schedule(cycle());
			};
			const [checkWait, run] = [machine.checkWait.bind(machine), pio.run];
			machine.checkWait = () => (checkWait(), resume());
			pio.run = () => (run(), resume());
		}
	}

	/** Does the boot ROM's part, which the package of rp2040js lacks. @param {Uint8Array} flash */
	boot(flash) {
		let crc = -1;
		for (const byte of flash.subarray(0, 252)) {
			crc ^= byte << 24;
			for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc < 0 ? 0x04c11db7 : 0);
		}
		if (crc !== new DataView(flash.buffer).getInt32(252, true)) throw new Error('the boot loader has a wrong checksum');
		this.bootrom[0x18 / 4] = romAddress(0);
		romFunctions.forEach((_, number) => (this.bootrom[romAddress(number) >> 2] = 0x4770be00 + number)); // bkpt; bx lr
		this.onBreak = (number) => this.callROM(number);
		this.sram.fill(0xa5); // not zero, as after power-on
		this.sram.set(flash.subarray(0, 256), boot2At - ram);
		Object.assign(this.core, { PC: boot2At, SP: boot2At, LR: 0 });
	}

	/** @param {number} number */
	callROM(number) {
		const { core, ssi } = this;
		const name = core.PC < 0x4000 ? romFunctions[number] : undefined;
		if (name === undefined) throw new Error(`the program trapped at ${core.PC.toString(16)}`);
		if (name === 'lookup') {
			const found = romFunctions.indexOf(String.fromCharCode(core.registers[1] & 0xff, core.registers[1] >> 8));
			core.registers[0] = found < 0 ? 0 : romAddress(found);
		} else if (name === 'EX') {
			ssi.exchanges = true;
			ssi.select('normal');
			core.cycles += 15_000; // for its delays
		} else if (name === 'FC') {
			ssi.select('normal');
			this.cache.fill(-1);
			core.cycles += 1024;
		}
	}

	get sleeps() {
		const { core } = this;
		return this.lockedUp || (core.waiting && (core.pendingInterrupts & core.enabledInterrupts) === 0);
	}

	/** The time at which something next happens on the chip. */
	get next() {
		return this.now + (this.sleeps ? this.time.nanosToNextAlarm : 0);
	}

	/** Runs until a time, and skips the time in which the processor sleeps. @param {number} until */
	run(until) {
		const { core, time } = this;
		const end = until - this.poweredAt;
		while (time.nanos < end) {
			if (this.sleeps) {
				time.tick(Math.min(time.nanosToNextAlarm, end - time.nanos));
				continue;
			}
			core.waiting = false;
			const before = core.cycles;
			for (let i = 0; i < 32 && !core.waiting; i++) core.executeInstruction();
			time.tick(((core.cycles - before) * 1e9) / this.clkSys);
		}
	}

	/** @param {number} address */
	findPeripheral(address) {
		const bit = resetBits[(address >>> 14) << 2];
		if (bit !== undefined && (this.inReset >> bit) & 1) throw new Error(`${address.toString(16)} is held in reset`);
		return super.findPeripheral(address);
	}

	/** Returns the offset of an address in flash. @param {number} address */
	inFlash(address) {
		const [at, cached] = [address & 0xffffff, address < 0x12000000];
		if (!this.ssi.mapped) throw new Error(`the flash was read at ${address.toString(16)} while it was not mapped`);
		if (at >= flashBytes || (cached && at >= logAt)) throw new Error(`the log was read through the cache, at ${address.toString(16)}`);
		if (cached) return this.throughCache(at);
		this.core.cycles += this.ssi.wordCycles;
		return at;
	}

	/** @param {number} address */
	readUint8(address) {
		return address >>> 26 === 4 ? this.ssi.flash.bytes[this.inFlash(address)] : super.readUint8(address);
	}

	/** @param {number} address */
	readUint16(address) {
		aligned(address, 2);
		return address >>> 26 === 4 ? this.ssi.flash.view.getUint16(this.inFlash(address), true) : super.readUint16(address);
	}

	/** @param {number} address */
	readUint32(address) {
		aligned(address, 4);
		return address >>> 26 === 4 ? this.ssi.flash.view.getUint32(this.inFlash(address), true) : super.readUint32(address);
	}

	/** @param {number} address @param {number} value */
	writeUint16(address, value) {
		aligned(address, 2);
		super.writeUint16(address, value);
	}

	/** @param {number} address @param {number} value */
	writeUint32(address, value) {
		aligned(address, 4);
		const at = address - ram;
		if (at < 0 || at >= ramBytes) return super.writeUint32(address, value);
		if (at >= this.ramUsed && at < 256 << 10) this.ramUsed = at + 4;
		this.sramView.setUint32(at, value, true);
	}
}

/** @param {number} address @param {number} bytes */
function aligned(address, bytes) {
	if (address & (bytes - 1)) throw new Error(`an access of ${bytes} bytes at ${address.toString(16)} is not aligned`);
}
