// These tests show that the model of the W5500 notices a driver's mistakes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { W5500, times } from './w5500.js';

/** Returns a chip with an open socket, and ways to use it. */
function bench() {
	/** @type {(() => void)[]} */
	const due = [];
	/** @type {import('./w5500.js').Clock} */
	const clock = { now: 0, after: (_, action) => due.push(action) };
	const chip = new W5500(clock);
	const transfer = (/** @type {number[]} */ ...bytes) => {
		chip.setSelect(true);
		for (const byte of bytes) chip.exchange(byte);
		chip.setSelect(false);
	};
	const set = (/** @type {number} */ register, /** @type {number} */ value) => transfer(0, register, 0x0c, value);
	const command = (/** @type {number} */ code) => (set(0x01, code), due.pop()?.());
	clock.now = times.negotiation;
	set(0x00, 4);
	command(0x01);
	return { chip, transfer, set, command };
}

/** @type {Record<string, (b: ReturnType<typeof bench>) => void>} */
const mistakes = {
	'the reset pulse was too short': ({ chip }) => (chip.setReset(true), chip.setReset(false)),
	'a byte came before the end of a reset': (b) => (b.chip.restart(), b.set(0x00, 4)),
	'a byte came without the chip select': ({ chip }) => chip.exchange(0),
	'a transfer ended before its data': (b) => b.transfer(0),
	'a byte was read that was not received': (b) => b.transfer(0, 0, 0x18, 0),
	'register 3 of block 1 is read-only or not emulated': (b) => b.set(0x03, 0),
	'a setting changed while the socket was open': (b) => b.set(0x1e, 1),
	'a command came before the last one was accepted': (b) => (b.set(0x01, 0x40), b.set(0x01, 0x40)),
	'a closed socket was used': (b) => (b.command(0x10), b.command(0x20)),
	'there are no buffers of 16,2,2,2,2,2,2,2 KiB': (b) => (b.command(0x10), b.set(0x1e, 16), b.command(0x01)),
	'a frame of 0 bytes was sent': (b) => b.command(0x20),
	'SEND came before the last frame had left': (b) => (b.set(0x25, 60), b.command(0x20), b.command(0x20)),
	'a frame was overwritten before it had left': (b) => (b.set(0x25, 60), b.command(0x20), b.transfer(0, 0, 0x14, 0)),
	'RECV freed more than was received': (b) => (b.set(0x29, 1), b.command(0x40)),
};

for (const [message, make] of Object.entries(mistakes)) {
	test(`the model notices that ${message}`, () => {
		const ready = bench();
		assert.throws(() => make(ready), { message: `W5500: ${message}` });
	});
}
