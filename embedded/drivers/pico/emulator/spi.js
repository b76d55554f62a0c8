// SPI0 and the six wires to the W5500, as on a W5500-EVB-Pico. The SPI of rp2040js checks no settings.

import { BasePeripheral, GPIOPinState } from 'rp2040js';
import { W5500 } from './w5500.js';

const [cr0, cr1, dr, sr, cpsr] = [0x00, 0x04, 0x08, 0x0c, 0x10];
const [rxPin, selectPin, clockPin, txPin, resetPin, interruptPin] = [16, 17, 18, 19, 20, 21];
const [functionSPI, functionSIO] = [1, 5];
const fastestHz = 33.3e6;

export class SPI extends BasePeripheral {
	registers = { [cr0]: 0, [cr1]: 0, [cpsr]: 0 };
	/** @type {number[]} */
	answers = [];
	/** What is read instead of the W5500's answers, as if it were missing. @type {(() => number) | undefined} */
	floating;
	/** The level at which the interrupt's wire is stuck. @type {boolean | undefined} */
	stuckInterrupt;

	/** @param {import('./chip.js').Chip} chip */
	constructor(chip) {
		super(chip, 'SPI0');
		this.chip = chip;
		this.w5500 = new W5500(chip);
		const { gpio } = chip;
		chip.peripherals[0x4003c] = this;
		gpio[resetPin].addListener((level) => this.w5500.setReset(level === GPIOPinState.Low));
		gpio[selectPin].addListener((level) => {
			if (level === GPIOPinState.Low) this.checkSettings();
			if (this.answers.length > 0) throw new Error('SPI0: the chip select changed within a byte');
			this.w5500.setSelect(level === GPIOPinState.Low);
		});
		let level = true;
		gpio[interruptPin].setInputValue(level);
		this.w5500.onInterrupt = (asserted) => {
			if (level !== (this.stuckInterrupt ?? !asserted)) gpio[interruptPin].setInputValue((level = !level));
		};
	}

	get cyclesPerBit() {
		return this.registers[cpsr] * (1 + (this.registers[cr0] >> 8));
	}

	checkSettings() {
		const { registers, chip } = this;
		if ((registers[cr0] & 0xff) !== 7 || registers[cr1] !== 2 || chip.clkSys / this.cyclesPerBit > fastestHz) {
			throw new Error('SPI0 is not a master of 8 bits in mode 0, at a speed that the W5500 takes');
		}
		for (let pin = rxPin; pin <= interruptPin; pin++) {
			const want = pin === rxPin || pin === clockPin || pin === txPin ? functionSPI : functionSIO;
			const got = chip.gpio[pin].functionSelect;
			if (got !== want) throw new Error(`GP${pin} has function ${got}, and the W5500 needs ${want}`);
		}
	}

	/** @param {number} offset */
	readUint32(offset) {
		if (offset === sr) return this.answers.length > 0 ? 0b111 : 0b011;
		return (offset === dr ? this.answers.shift() : undefined) ?? super.readUint32(offset);
	}

	/** @param {number} offset @param {number} value */
	writeUint32(offset, value) {
		if (offset === dr) {
			this.answers.push(this.floating ? this.floating() : this.w5500.exchange(value & 0xff));
			this.chip.core.cycles += 10 * this.cyclesPerBit; // with the pause between two bytes
		} else if (offset in this.registers) {
			Object.assign(this.registers, { [offset]: value });
		} else {
			super.writeUint32(offset, value);
		}
	}
}
