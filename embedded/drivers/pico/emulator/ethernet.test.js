// Tests of Picos with a W5500. Run by .ci/pico, which installs TinyGo and the npm packages.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GPIOPinState } from 'rp2040js';
import { Client, request } from './client.js';
import { Cluster, second } from './cluster.js';
import { dataSheet } from './flash.js';
import { build, manual } from './manual.js';
import { judge, recover, run } from './powercuts.js';

/** @typedef {import('./cluster.js').Pico} Pico */

const [forFive, forThree] = [build('./embedded/firmware', '1', 5), build('./embedded/firmware', 'c0ffee42', 3)];

/** Returns boards that have power. @param {Partial<ConstructorParameters<typeof Cluster>[0]>} options */
function start(options = {}) {
	const cluster = new Cluster({ uf2: forThree, times: dataSheet.typical, seed: 1, ethernet: { loss: 0 }, ...options });
	for (const board of cluster.boards) board.powerOn();
	return cluster;
}

/** Returns three boards whose leader drives relay 0. */
function running() {
	const cluster = start();
	recover(cluster);
	const leader = cluster.leader();
	return { cluster, leader, follower: cluster.boards[leader.id % 3] };
}

/** Returns a board's wires and W5500, at the cluster's time. @param {Pico} board */
function wires(board) {
	board.catchUp();
	assert.ok(board.spi, `board ${board.id} has no power`);
	return board.spi;
}

/** Waits for a new line about the Ethernet, which the manual must explain. @param {Pico} board @param {string} text */
function awaitMessage(board, text) {
	const from = board.lines.length;
	board.cluster.until(() => board.lines.includes(`ethernet: ${text}`, from), `"${text}" from board ${board.id}`);
	assert.ok(manual.includes(`${text}\``), `the manual lacks "${text}"`);
}

/** Requires that all boards apply a new command, and that none has hung or driven with another. @param {Cluster} cluster */
function assertRecovers(cluster) {
	recover(cluster);
	const { overlaps, resets } = judge(cluster.events);
	assert.deepEqual({ overlaps, resets }, { overlaps: [], resets: [] });
}

/** @param {Buffer} to @param {number} length @param {number} type */
function foreignFrame(to, length, type = 0x0800) {
	const frame = Buffer.alloc(length, 0x5a);
	frame.set(to);
	frame.writeUInt16BE(type, 12);
	return frame;
}

/** @param {import('node:test').TestContext} t @param {Buffer} uf2 @param {Cluster} cluster */
function assertFits(t, uf2, cluster) {
	const flash = uf2.length / 2; // half of a UF2 block is data
	const ram = Math.max(...cluster.boards.map(({ chip }) => chip?.ramUsed ?? Infinity));
	const stack = Math.max(...cluster.boards.map((board) => board.figure('stats', 'stack')));
	const half = cluster.leader().figure('stats', 'stacksize') / 2;
	const got = `${flash} bytes of flash, ${ram} of RAM, ${stack} of the stack`;
	t.diagnostic(got);
	assert.ok(flash <= 96 << 10 && ram <= 40 << 10 && stack <= half, `got ${got}, want 96 KiB, 40 KiB and ${half} at most`);
}

test('the firmware takes at most 96 KiB of flash and 40 KiB of RAM, and half its stack', (t) => {
	const cluster = start({ uf2: forFive, boards: 5 });
	run(cluster, 2);
	assertFits(t, forFive, cluster);
});

test('the relays keep off the pins of the W5500', () => {
	const { cluster, leader } = running();
	for (let relay = 0; relay < 16; relay++) request(cluster, `switch ${relay} on`);
	assert.equal(leader.figure('stats', 'relays'), 2 ** 10 - 1);
});

test('a board says so if its number of founders is invalid', () => {
	const cluster = start({ uf2: build('./embedded/firmware', '1', 1), boards: 1 });
	cluster.pass(second);
	assert.match(cluster.boards[0].lines.join('\n'), /^built without a number of founders from 2 to 7$/m);
});

test('founders that wait for the last one keep their links', () => {
	const cluster = start();
	cluster.boards[2].powerOff();
	cluster.pass(130 * second);
	recover(cluster);
	assert.deepEqual(cluster.boards.map((board) => board.figure('stats', 'ethresets')), [1, 1, 1]);
});

test('boards that start apart meet behind a switch that blocks new links for 50 seconds', () => {
	const cluster = start();
	assert.ok(cluster.switch);
	cluster.switch.blocksNewLinksFor = 50 * second;
	cluster.boards[2].powerOff();
	cluster.pass(20 * second);
	cluster.boards[2].powerOn();
	cluster.pass(55 * second);
	assertRecovers(cluster);
});

test('a board says so if an update has another cluster number', () => {
	const { cluster, follower } = running();
	follower.powerOff();
	follower.flash.install(forFive);
	follower.powerOn();
	cluster.pass(second);
	assert.match(follower.lines.join('\n'), /^ethernet: built without the number of this cluster$/m);
});

test('replace adds a board that is no founder', () => {
	const cluster = start({ boards: 4 });
	assert.equal(cluster.leader().ask('replace 4'), 'done');
	cluster.pass(second);
	assert.match(cluster.boards[3].ask('status') ?? '', /self=(4\/\w+) role=follower .* voters=1\/1,2\/1,3\/1,\1 /);
});

test('a leader whose cable is pulled says so, and returns with the cable', () => {
	const { cluster, leader } = running();
	wires(leader).w5500.plug(false);
	awaitMessage(leader, 'no link');
	cluster.until(() => cluster.boards.some((board) => board !== leader && board.drives), 'the next relay');
	wires(leader).w5500.plug(true);
	awaitMessage(leader, 'link up');
	assertRecovers(cluster);
});

for (const [part, message] of /** @type {const} */ ([
	['sender', 'the W5500 failed to send'],
	['commands', 'the W5500 failed to send'],
	['receiver', 'no frame from a member for 30 s'],
])) {
	test(`a leader recovers from a hang of its chip's ${part}`, () => {
		const { cluster, leader } = running();
		cluster.pass(0.05 * second); // to between two heartbeats
		wires(leader).w5500.hung = part;
		awaitMessage(leader, message);
		assertRecovers(cluster);
	});
}

test('frames that leave without SEND_OK are no fault of the chip or of its pin', () => {
	const { cluster } = running();
	const from = cluster.boards.map((board) => board.lines.length);
	cluster.missingFlags = 0.3;
	cluster.pass(5 * second);
	const got = cluster.boards.map((board, i) => ({
		said: board.lines.slice(from[i]),
		faults: board.figure('stats', 'ethfaults'),
	}));
	assert.deepEqual(got, Array(3).fill({ said: [], faults: 0 }));
});

test('a chip that resets itself is set up again', () => {
	const { cluster, follower } = running();
	cluster.pass(0.05 * second);
	wires(follower).w5500.brownOut();
	awaitMessage(follower, 'the W5500 lost its settings');
	assertRecovers(cluster);
});

test('a board says that its chip is missing, whatever it reads, and uses the chip once it answers', () => {
	const cluster = start();
	const levels = [() => 0, () => 0xff, () => Math.floor(cluster.random() * 256)];
	cluster.boards.forEach((board, i) => (wires(board).floating = levels[i]));
	cluster.pass(10 * second);
	for (const board of cluster.boards) {
		assert.deepEqual(board.lines.filter((line) => line.startsWith('eth')), ['ethernet: the W5500 does not answer']);
		wires(board).floating = undefined;
	}
	assertRecovers(cluster);
});

for (const high of [true, false]) {
	test(`a board says that its interrupt is stuck ${high ? 'high' : 'low'}, and recovers with it`, () => {
		const { cluster, follower } = running();
		wires(follower).stuckInterrupt = high;
		awaitMessage(follower, 'the interrupt on GP21 does not work');
		wires(follower).stuckInterrupt = undefined;
		assertRecovers(cluster);
	});
}

test('a wrong length in the receive buffer costs no relay and no election', () => {
	const { cluster, leader } = running();
	for (const claimed of [0, 30, 0xffff]) {
		const { w5500 } = wires(leader);
		w5500.receive(foreignFrame(w5500.address, 100), claimed);
		awaitMessage(leader, 'the W5500 failed to receive');
		cluster.pass(11 * second);
	}
	assert.deepEqual(Object.values(judge(cluster.events)).flat(), []);
});

test('a frame that arrives at any byte of a transfer is taken at once, also between the halves of a count', () => {
	const cluster = start({ boards: 1 });
	const [board] = cluster.boards;
	awaitMessage(board, 'link up');
	const { w5500 } = wires(board);
	const exchange = w5500.exchange.bind(w5500);
	const bytes = 160; // more than the driver exchanges for a short frame
	for (let at = 0; at < bytes; at++) {
		let left = at;
		// The count goes from 0x003e to 0x0110, so its halves can make 0x0010, which is less than the first frame.
		w5500.exchange = (byte) => (left-- === 0 && w5500.receive(foreignFrame(w5500.address, 208)), exchange(byte));
		board.catchUp();
		w5500.receive(foreignFrame(w5500.address, 60));
		cluster.until(() => left < 0, 'the byte');
		cluster.pass(0.005 * second);
		assert.equal(w5500.waiting, 0, `${w5500.waiting} bytes wait after a frame at byte ${at}, want none`);
	}
	assert.match(board.ask('stats') ?? '', new RegExp(` ethforeign=${2 * bytes} ethfaults=0 `));
});

test('a flood of broadcasts, multicasts and frames for others does not reach the processor', () => {
	const { cluster, leader } = running();
	const host = { deliver() {} };
	const frames = ['ffffffffffff', '01005e000001', '020000000101'].map((to) => foreignFrame(Buffer.from(to, 'hex'), 400));
	for (let i = 0; i < 30_000; i++, cluster.pass(40_000)) cluster.switch?.carry(host, frames[i % 3], cluster.now);
	assert.match(leader.ask('stats') ?? '', / ethforeign=0 ethfaults=0 /);
});

test("foreign frames of all lengths that overflow a leader's buffer cost no write, relay or election", () => {
	const { cluster, leader } = running();
	const [client, host, { w5500 }] = [new Client(cluster), { deliver() {} }, wires(leader)];
	for (let write = 0; write < 10; write++) {
		for (let i = 0; i < 200; i++) {
			const frame = foreignFrame(w5500.address, [60, 462, 463, 1514, 300][i % 5], i % 2 ? 0x88b5 : 0x0800);
			cluster.switch?.carry(host, frame, cluster.now);
		}
		client.write();
	}
	assert.notEqual(w5500.overflows, 0);
	const failures = Object.values({ ...client.found, ...judge(cluster.events) }).flat();
	const got = { failures, writes: client.acknowledged, faults: leader.figure('stats', 'ethfaults') };
	assert.deepEqual(got, { failures: [], writes: 10, faults: 0 });
});

test('two clusters with the same IDs share a switch', () => {
	const cluster = start({ uf2: forFive, boards: 8 });
	const groups = [cluster.boards.slice(0, 5), cluster.boards.slice(5)];
	for (const board of groups[1]) {
		board.powerOff();
		board.jumpers -= 5;
		board.flash.install(forThree);
		board.powerOn();
	}
	const leaders = groups.map((boards) => cluster.until(() => boards.find((board) => board.leads), 'a leader'));
	leaders.forEach((leader, i) => leader.ask(`set group ${i}`));
	cluster.pass(4 * second);
	assert.deepEqual(leaders.map((leader) => leader.ask('get group')), ['done "0"', 'done "1"']);
	assert.equal(cluster.switch?.learned.size, 8);
});

test("the example parts counts each press once, through lost frames and a leader's power cut", async (t) => {
	const uf2 = build('./examples/parts', '1', 5);
	const cluster = start({ uf2, boards: 5, ethernet: { loss: 0.1 } });
	const leader = cluster.leader();
	const others = cluster.boards.filter((board) => board !== leader);
	const presses = 6;
	for (let press = 0; press < presses; press++) {
		if (press === 3) leader.flash.onStart = () => (leader.cutAt = Math.min(leader.cutAt, cluster.now + 0.002 * second));
		for (const level of [false, true]) {
			for (const { chip } of others) chip?.gpio[22].setInputValue(level);
			cluster.pass(0.2 * second);
		}
	}
	const lit = () => others.filter(({ chip }) => chip?.gpio[25].value === GPIOPinState.High).length;
	assert.equal(lit(), others.length);
	cluster.until(() => lit() === 0, 'the acknowledgements');
	leader.flash.onStart = undefined;
	leader.powerOn();
	assert.equal(request(cluster, 'count'), String(presses * others.length));
	await t.test('and keeps the limits of size', (t) => assertFits(t, uf2, cluster));
});
