// The Ethernet chip W5500, as far as socket 0 in the mode MACRAW needs it. Registers have the names of
// the data sheet. What that forbids or leaves open throws an error here, as does what is not emulated.

const [mr, shar, sir, simr, phycfgr, versionr] = [0x00, 0x09, 0x17, 0x18, 0x2e, 0x39];
const [snMR, snCR, snIR, snSR, snRXBufSize, snTXBufSize, snIMR] = [0x00, 0x01, 0x02, 0x03, 0x1e, 0x1f, 0x2c];
const [snTXFSR, snTXRD, snTXWR, snRXRSR, snRXRD, snRXWR] = [0x20, 0x22, 0x24, 0x26, 0x28, 0x2a];
const [open, close, send, recv] = [0x01, 0x10, 0x20, 0x40];
const [recvEvent, sendOKEvent, macraw] = [0x04, 0x10, 0x42];

/** The first and last offsets of the registers that may be written. */
const writable = {
	common: [[mr, 0x12], [simr, 0x1b]],
	socket: [[snMR, snIR], [0x04, 0x13], [snRXBufSize, snTXBufSize], [snTXWR, 0x25], [snRXRD, 0x29], [snIMR, snIMR]],
};

/** In nanoseconds. The data sheet gives the first two, and the others are assumed. */
export const times = { resetPulse: 500e3, start: 1e6, command: 1e3, negotiation: 2e9 };

/** How long a frame takes at 100 Mbit/s, with preamble, checksum and gap. @param {Uint8Array} frame */
export const frameTime = (frame) => (frame.length + 24) * 80;

/** @typedef {{now: number, after(delay: number, action: () => void): void}} Clock */

export class W5500 {
	common = Buffer.alloc(0x3a);
	sockets = Array.from({ length: 8 }, () => Buffer.alloc(0x31));
	socket = this.sockets[0];
	tx = Buffer.alloc(16 << 10, 0xa5);
	rx = Buffer.alloc(16 << 10, 0xa5);
	/** Sn_RX_RD as of the last RECV, which alone frees room. */
	freedUpTo = 0;
	/** @type {Buffer | undefined} */
	sending;
	/** The bytes since the chip select fell, or -1 while it is high. */
	position = -1;
	header = 0;
	resetSince = Infinity;
	readyAt = 0;
	linkAt = 0;
	plugged = true;
	/** How many frames found the buffer full. */
	overflows = 0;
	/** The part that has stopped, until the reset pin is pulsed. @type {'commands' | 'sender' | 'receiver' | undefined} */
	hung;
	/** Whether the chip has reset itself since the last OPEN. Misuse is then not the driver's fault. */
	surprised = false;
	/** Draws whether a frame leaves without SEND_OK, as users of the real chip report. */
	omitsSendOK = () => false;
	/** @type {(frame: Buffer) => void} */
	onSend = () => {};
	/** @type {(asserted: boolean) => void} */
	onInterrupt = () => {};

	/** @param {Clock} clock */
	constructor(clock) {
		this.clock = clock;
		this.restart();
	}

	get linked() {
		return this.clock.now >= this.linkAt;
	}

	get address() {
		return this.common.subarray(shar, shar + 6);
	}

	get waiting() {
		return (this.socket.readUInt16BE(snRXWR) - this.freedUpTo) & 0xffff;
	}

	/** @param {string} what */
	misuse(what) {
		if (!this.surprised) throw new Error(`W5500: ${what}`);
	}

	/** Plugs the cable in, or pulls it. @param {boolean} plugged */
	plug(plugged) {
		this.plugged = plugged;
		this.linkAt = plugged ? this.clock.now + times.negotiation : Infinity;
	}

	clearRegisters() {
		this.common.fill(0)[versionr] = 4;
		for (const socket of this.sockets) socket.fill(0).fill(2, snRXBufSize, snTXBufSize + 1)[snIMR] = 0xff;
		[this.freedUpTo, this.sending] = [0, undefined];
		this.signal(0);
	}

	restart() {
		this.clearRegisters();
		this.plug(this.plugged);
		[this.readyAt, this.resetSince, this.hung] = [this.clock.now + times.start, Infinity, undefined];
	}

	/** Resets the chip behind the driver's back, as a dip of its supply does. */
	brownOut() {
		this.restart();
		this.surprised = true;
	}

	/** @param {boolean} low */
	setReset(low) {
		if (low) {
			[this.resetSince, this.readyAt, this.linkAt] = [this.clock.now, Infinity, Infinity];
		} else if (this.resetSince < Infinity) {
			if (this.clock.now - this.resetSince < times.resetPulse) this.misuse('the reset pulse was too short');
			this.restart();
		}
	}

	/** @param {boolean} low */
	setSelect(low) {
		if (this.position > 0 && this.position < 4) this.misuse('a transfer ended before its data');
		[this.position, this.header] = [low ? 0 : -1, 0];
	}

	/** Takes a byte of a transfer: two of the offset, one of control, and then data. @param {number} byte */
	exchange(byte) {
		if (this.position < 0) this.misuse('a byte came without the chip select');
		if (this.clock.now < this.readyAt) this.misuse('a byte came before the end of a reset');
		if (this.position++ < 3) {
			this.header = (this.header << 8) | byte;
			return 0;
		}
		const { header } = this;
		const [at, block, writes] = [((header >> 8) + this.position - 4) & 0xffff, (header >> 3) & 31, header & 4];
		if (header & 3) this.misuse('transfers of a fixed length are not emulated');
		if (!writes) return this.read(block, at);
		this.write(block, at, byte);
		return 0;
	}

	/** Returns where a pointer is in a buffer. @param {number} pointer @param {number} sizeRegister */
	wrap(pointer, sizeRegister) {
		return pointer & ((this.socket[sizeRegister] << 10) - 1);
	}

	/** @param {number} block @param {number} at */
	registers(block, at) {
		const registers = block === 0 ? this.common : block % 4 === 1 ? this.sockets[block >> 2] : undefined;
		if (!registers || at >= registers.length) throw new Error(`W5500: block ${block} has no register ${at}`);
		return registers;
	}

	/** Nothing is latched, so a count can change between its two bytes. @param {number} block @param {number} at */
	read(block, at) {
		const { socket } = this;
		if (block === 3) {
			if (((at - this.freedUpTo) & 0xffff) >= this.waiting) this.misuse('a byte was read that was not received');
			return this.rx[this.wrap(at, snRXBufSize)];
		}
		if (block === 0 && at === phycfgr) return this.linked ? 0xbf : 0xb8;
		if (block === 1 && at >= snTXFSR) {
			socket.writeUInt16BE((socket[snTXBufSize] << 10) - (this.sending?.length ?? 0), snTXFSR);
			socket.writeUInt16BE(this.waiting, snRXRSR);
		}
		return this.registers(block, at)[at];
	}

	/** @param {number} block @param {number} at @param {number} byte */
	write(block, at, byte) {
		const { socket, sending } = this;
		if (block === 2) {
			const unsent = sending && this.wrap(at - socket.readUInt16BE(snTXRD), snTXBufSize) < sending.length;
			if (unsent) this.misuse('a frame was overwritten before it had left');
			this.tx[this.wrap(at, snTXBufSize)] = byte;
			return;
		}
		const registers = this.registers(block, at);
		if (!writable[block === 0 ? 'common' : 'socket'].some((range) => range[0] <= at && at <= range[1])) {
			this.misuse(`register ${at} of block ${block} is read-only or not emulated`);
		}
		if (block === 0 && at === mr && byte & 0x80) return this.clearRegisters();
		if (block !== 0 && at === snCR) return this.accept(block >> 2, byte);
		const isSetting = block !== 0 && (at === snMR || at === snRXBufSize || at === snTXBufSize);
		if (isSetting && socket[snSR] !== 0) this.misuse('a setting changed while the socket was open');
		registers[at] = block !== 0 && at === snIR ? registers[at] & ~byte : byte;
		this.signal(0);
	}

	/** Adds events. The pin stays low until all are cleared. @param {number} events */
	signal(events) {
		const { socket, common } = this;
		socket[snIR] |= events & socket[snIMR];
		common[sir] = socket[snIR] & socket[snIMR] ? 1 : 0;
		this.onInterrupt((common[sir] & common[simr]) !== 0);
	}

	/** @param {number} number the socket's @param {number} command */
	accept(number, command) {
		const { socket } = this;
		if (number !== 0 || ![open, close, send, recv].includes(command)) {
			return this.misuse(`command ${command} of socket ${number} is not emulated`);
		}
		if (socket[snCR] !== 0) this.misuse('a command came before the last one was accepted');
		socket[snCR] = command;
		this.clock.after(times.command, () => {
			if (this.hung === 'commands' || socket[snCR] !== command) return;
			socket[snCR] = 0;
			if (command === open) this.open();
			else if (command === close) [socket[snSR], this.sending] = [0, undefined];
			else if (socket[snSR] !== macraw) this.misuse('a closed socket was used');
			else if (command === send) this.send();
			else this.free();
		});
	}

	open() {
		const { socket } = this;
		if ((socket[snMR] & 15) !== 4) return this.misuse('only the mode MACRAW is emulated');
		for (const register of [snRXBufSize, snTXBufSize]) {
			const sizes = this.sockets.map((registers) => registers[register]);
			if (sizes[0] === 0 || sizes.some((size) => size & (size - 1)) || sizes.reduce((a, b) => a + b) > 16) {
				this.misuse(`there are no buffers of ${sizes} KiB`);
			}
		}
		socket.fill(0, snTXRD, snRXWR + 2)[snSR] = macraw;
		[this.freedUpTo, this.surprised] = [0, false];
	}

	send() {
		const { socket } = this;
		const [from, to] = [socket.readUInt16BE(snTXRD), socket.readUInt16BE(snTXWR)];
		const frame = Buffer.alloc((to - from) & 0xffff);
		if (this.sending) this.misuse('SEND came before the last frame had left');
		if (frame.length < 60 || frame.length > 1514) this.misuse(`a frame of ${frame.length} bytes was sent`);
		for (let i = 0; i < frame.length; i++) frame[i] = this.tx[this.wrap(from + i, snTXBufSize)];
		this.sending = frame;
		this.clock.after(frameTime(frame), () => {
			// Users report drivers that wait for ever after the cable is pulled, so such a SEND never ends.
			if (this.sending !== frame || this.hung === 'sender' || !this.linked) return;
			this.sending = undefined;
			socket.writeUInt16BE(to, snTXRD);
			if (!this.omitsSendOK()) this.signal(sendOKEvent);
			this.onSend(frame);
		});
	}

	free() {
		const to = this.socket.readUInt16BE(snRXRD);
		if (((to - this.freedUpTo) & 0xffff) > this.waiting) this.misuse('RECV freed more than was received');
		this.freedUpTo = to;
	}

	/** Applies the bits MFEN, BCASTB, MMB and MIP6B. @param {Buffer} frame */
	admits(frame) {
		const [mode, to] = [this.socket[snMR], frame.subarray(0, 6)];
		if (mode & 0x10 && frame.readUInt16BE(12) === 0x86dd) return false;
		if (to.every((byte) => byte === 0xff)) return !(mode & 0x40);
		if (to[0] & 1) return !(mode & 0x20);
		return !(mode & 0x80) || to.equals(this.address);
	}

	/** Stores a frame from the cable behind its length. @param {Buffer} frame @param {number} claimed the length */
	receive(frame, claimed = frame.length + 2) {
		const { socket } = this;
		if (!this.linked || socket[snSR] !== macraw || this.hung === 'receiver' || !this.admits(frame)) return;
		if (this.waiting + frame.length + 2 > socket[snRXBufSize] << 10) {
			this.overflows++;
			return;
		}
		let at = socket.readUInt16BE(snRXWR);
		for (const byte of [claimed >> 8, claimed, ...frame]) this.rx[this.wrap(at++, snRXBufSize)] = byte;
		socket.writeUInt16BE(at & 0xffff, snRXWR);
		this.signal(recvEvent);
	}
}
