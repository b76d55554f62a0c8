// Run by .ci/pico, which installs TinyGo and the npm packages.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { GPIOPinState } from 'rp2040js';
import { Chip } from './chip.js';
import { Client, request } from './client.js';
import { Cluster, second } from './cluster.js';
import { Flash, dataSheet, logAt } from './flash.js';
import { build, folder, manual, root, tinygo } from './manual.js';
import { judge, run } from './powercuts.js';

const firmware = build('./embedded/firmware');

/** Returns boards that have power. @param {Partial<ConstructorParameters<typeof Cluster>[0]>} options @param {(cluster: Cluster) => void} prepare */
function start(options = {}, prepare = () => {}) {
	const cluster = new Cluster({ uf2: firmware, times: dataSheet.typical, seed: 1, ...options });
	prepare(cluster);
	for (const board of cluster.boards) board.powerOn();
	return cluster;
}

/** Returns the leader once it drives relay 0. @param {Cluster} cluster */
function driver(cluster) {
	request(cluster, 'switch 0 on');
	return cluster.until(() => cluster.boards.find((board) => board.drives), 'the relay');
}

test('the firmware takes at most 96 KiB of flash and 40 KiB of RAM, and half its stack', (t) => {
	const cluster = start();
	run(cluster, 2);
	const leader = cluster.leader();
	const [flash, ram] = [firmware.length / 2, leader.chip?.ramUsed ?? Infinity]; // half of a UF2 block is data
	const stack = Math.max(...cluster.boards.map((board) => board.figure('stats', 'stack')));
	t.diagnostic(`${flash} bytes of flash, ${ram} of RAM, ${stack} of the stack`);
	assert.ok(flash <= 96 << 10 && ram <= 40 << 10 && stack <= leader.figure('stats', 'stacksize') / 2);
});

test('the firmware has nothing of the Ethernet driver', () => {
	assert.deepEqual(firmware.toString('latin1').match(/W5500|ethernet|ethlink/g), null);
});

test('the firmware runs with quad reads disabled or enabled, and never writes a status register of the flash', () => {
	const cluster = start({}, ({ boards }) => (boards[0].flash.status2 = 2));
	request(cluster, 'set limit 72');
	cluster.pass(second);
	assert.deepEqual(cluster.boards.map(({ flash }) => flash.statusWrites), [0, 0, 0]);
});

test('a program that allocates does not link', () => {
	assert.throws(() => build('./embedded/internal/proof/allocating'), /could not find symbol runtime.alloc/);
});

for (const program of ['./embedded/internal/proof/core', './embedded/internal/proof/server']) {
	test(`${program} computes on a Cortex-M0+ what it does on the host`, () => {
		const flash = new Flash(dataSheet.typical, Math.random);
		flash.install(build(program));
		const chip = new Chip(flash, Math.random, 0);
		let printed = '';
		// Without the driver, TinyGo's runtime prints to this address and ends with a breakpoint.
		const write = chip.writeUint8.bind(chip);
		chip.writeUint8 = (address, byte) => (address === 0x4000c000 ? (printed += String.fromCharCode(byte & 0xff)) : write(address, byte));
		assert.throws(() => chip.run(60 * second), /trapped/);
		const host = spawnSync('go', ['run', '-tags=driftless_board', program], { cwd: root, encoding: 'utf8' });
		assert.match(printed, /^\w+ [0-9a-f]{16}\n/);
		assert.equal(printed, host.stderr);
	});
}

test('a Pico resumes with the flash that 0.6.0 has written', () => {
	const sample = join(root, 'internal/harness/checks/released/testdata/0.6.0/board');
	const image = gunzipSync(readFileSync(`${sample}.img.gz`));
	/** @type {{Said: string[]}} */
	const { Said: said } = JSON.parse(readFileSync(`${sample}.json`, 'utf8'));
	const cluster = start({ boards: 1 }, ({ boards }) => boards[0].flash.bytes.set(image, logAt));
	for (let i = 0; i < said.length; i += 2) assert.equal(`done ${request(cluster, said[i])}`, said[i + 1]);
	request(cluster, 'set limit 100');
	cluster.boards[0].powerOff();
	cluster.boards[0].flash.install(firmware);
	cluster.boards[0].powerOn();
	assert.equal(request(cluster, 'get limit'), '"100"');
});

test('two boards without jumpers make a cluster by the commands of the manual, typed one after the other', () => {
	const cluster = start({ boards: 2 }, ({ boards }) => boards.forEach((board) => (board.jumpers = 0)));
	[...manual.matchAll(/`(bootstrap .*?)`/g)].forEach(([, command], i) => {
		assert.equal(cluster.boards[i].ask(command), 'done');
		cluster.pass(10 * second);
	});
	assert.equal(request(cluster, 'set limit 72'), '"72"');
});

test('a board whose flash was erased stays out, and is replaced by the command of the manual', () => {
	const cluster = start();
	const board = cluster.boards[2];
	request(cluster, 'set limit 72');
	board.powerOff();
	board.flash.bytes.fill(0xff, logAt);
	board.powerOn();
	cluster.until(() => board.lines.some((line) => line.startsWith('refused')), 'the refusal');
	assert.equal(board.ask(manual.match(/^replace \d$/m)?.[0] ?? ''), 'done');
	cluster.pass(second);
	assert.match(board.ask('status') ?? '', /self=3\/(?!1 )(\w+) role=follower .* voters=1\/1,2\/1,3\/\1 /);
});

test('lines that are pasted faster than a board runs them set no value that was not typed', () => {
	const cluster = start();
	request(cluster, 'set limit 72');
	const leader = cluster.leader();
	const values = Array.from({ length: 500 }, (_, i) => String(1000 + i).repeat(2));
	const from = leader.lines.length;
	leader.catchUp();
	for (const value of values) leader.terminal?.type(`set limit ${value}`);
	cluster.pass(5 * second);
	const said = leader.lines.slice(from);
	assert.deepEqual(said.filter((line) => line.startsWith('done') && !values.includes(line.slice('done "'.length, -1))), []);
	assert.ok(said.includes('? input was lost'));
});

test('a line is refused if the console has received more than its FIFO holds while interrupts were masked', () => {
	const cluster = start();
	request(cluster, 'set limit 72');
	const leader = cluster.leader();
	leader.catchUp();
	const [receiver, push] = [leader.chip?.pio[0].machines[1], 0x8000];
	assert.ok(receiver);
	for (const byte of Buffer.from('set un')) {
		receiver.inputShiftReg = byte << 24;
		receiver.executeInstruction(push);
	}
	const from = leader.lines.length;
	leader.terminal?.type('limit 1');
	cluster.pass(second);
	assert.deepEqual(leader.lines.slice(from), ['? input was lost']);
	assert.equal(request(cluster, 'get limit'), '"72"');
});

test('a used board from an installation with another number does not stop the others', () => {
	const [plant, bench] = [start(), start({ uf2: build('./embedded/firmware', 'c0ffee42'), seed: 2 })];
	for (const cluster of [plant, bench]) {
		request(cluster, 'set limit 72');
		cluster.pass(2 * second);
	}
	for (const board of plant.boards) board.powerOff();
	plant.boards[2].flash.bytes.set(bench.boards[2].flash.bytes);
	for (const board of plant.boards) board.powerOn();
	plant.pass(10 * second);
	assert.equal(request(plant, 'set limit 73'), '"73"');
	assert.doesNotMatch(plant.boards.flatMap((board) => board.lines).join('\n'), /older copy/);
});

test('a board says so if its cluster number is missing or invalid', () => {
	for (const number of ['', '1g', '123456789']) {
		const cluster = start({ uf2: build('./embedded/firmware', number), boards: 1 });
		cluster.pass(second);
		assert.ok(cluster.boards[0].lines.includes('built without a valid cluster number'), number);
	}
});

test('a leader that locks up releases its relay before another drives it, and returns after its watchdog has fired', () => {
	const cluster = start();
	const board = driver(cluster);
	const { chip, id } = board;
	assert.ok(chip);
	// Its UARTs would overflow, which is no fault of the driver here.
	for (const uart of chip.lines) uart.receive = () => {};
	chip.lockedUp = true;
	cluster.until(() => cluster.events.some(({ what }) => what === 'watchdog'), 'the watchdog');
	cluster.until(() => cluster.boards.some((other) => other.id !== id && other.drives), 'the next relay');
	cluster.until(() => board.chip !== chip, 'the reset'); // until then it counts as the leader
	request(cluster, 'set limit 72');
	cluster.pass(2 * second);
	assert.match(board.ask('status') ?? 'off', new RegExp(` role=follower .* applied=${cluster.leader().figure('status', 'applied')} `));
	const { drops, overlaps, resets } = judge(cluster.events);
	assert.deepEqual([drops.length, overlaps.length, resets.length], [1, 0, 1]);
});

test("the example lights switches all LEDs when a follower's button is pressed", () => {
	const cluster = start({ uf2: build('./examples/lights') });
	const follower = cluster.boards[cluster.leader().id % 3];
	const lit = () => cluster.boards.map(({ chip }) => chip?.gpio[25].value === GPIOPinState.High);
	cluster.pass(second);
	assert.deepEqual(lit(), [false, false, false]);
	follower.chip?.gpio[22].setInputValue(false);
	cluster.pass(second);
	assert.deepEqual(lit(), [true, true, true]);
});

test('the example sensor drives its fan once two chips are hot', () => {
	const cluster = start({ uf2: build('./examples/sensor') });
	for (const hot of [1, 2]) {
		cluster.boards.forEach(({ chip, id }) => {
			const volts = 0.706 - 0.001721 * ((id <= hot ? 36 : 32) - 27);
			chip?.adc.channelValues.fill(Math.round((volts / 3.3) * 4096), 4);
		});
		cluster.leader();
		cluster.pass(3 * second);
		assert.equal(cluster.leader().drives, hot === 2);
	}
});

test("a module of one's own builds by the manual, and its large snapshots cost no relay and survive a power cut", () => {
	const cwd = join(folder, 'own');
	cpSync(join(root, 'embedded/drivers/pico/testdata/own'), cwd, { recursive: true });
	const PATH = `${dirname(tinygo)}:${process.env.PATH}`;
	const module = 'github.com/driftless-raft/driftless';
	const commands = manual.match(/^driftless=.*\nGOTOOLCHAIN=\S+ tinygo build .*$/m)?.[0];
	const script = `go mod init own; go mod edit -require=${module}@v0.0.0 "-replace=${module}=$0"; go get .; ${commands}`;
	execFileSync('sh', ['-ec', script, root], { cwd, env: { ...process.env, PATH, cluster: '1' }, stdio: 'pipe' });

	const cluster = start({ uf2: readFileSync(join(cwd, 'pico.uf2')), times: dataSheet.maximum });
	const leader = cluster.until(() => cluster.boards.find((board) => board.drives), 'the relay');
	let count = 0;
	for (; leader.figure('stats', 'snapshots') < 3 && count < 1000; count += 10) {
		for (let i = 0; i < 10; i++) request(cluster, 'propose 00');
	}
	assert.deepEqual(Object.values(judge(cluster.events)).flat(), []);
	for (const board of cluster.boards) board.powerOff();
	for (const board of cluster.boards) board.powerOn();
	assert.equal(parseInt(request(cluster, 'propose 00'), 16), count + 1);
	assert.equal(cluster.leader().figure('stats', 'loads'), 1);
});

test('a seed gives the same run each time, and another seed another', () => {
	const [first, again, other] = [1, 1, 2].map((seed) => {
		const cluster = start({ seed });
		run(cluster, 1);
		return cluster.events;
	});
	assert.deepEqual(first, again);
	assert.notDeepEqual(first, other);
});

// The tests below show that the checks can fail.

test('flash that forgets its last writes in a power cut is noticed', () => {
	const cluster = start();
	driver(cluster);
	request(cluster, 'set z 1');
	cluster.pass(second);
	const earlier = cluster.boards.map((board) => board.flash.bytes.slice());
	const { failures } = run(cluster, 1, () => {
		if (cluster.boards.every((board) => !board.chip)) cluster.boards.forEach((board, i) => board.flash.bytes.set(earlier[i]));
	});
	assert.match(failures.join('\n'), /^lost: /m);
});

test('a command that is applied twice is noticed', () => {
	const client = new Client(start());
	client.write();
	client.acknowledged--; // as if the answer was lost, and the repetition not recognized
	client.write();
	assert.match(client.found.twice.join(), /^the count is 2 .* 1 were acknowledged$/);
});

test('erases far beyond the data sheet are noticed as drops and elections', () => {
	const cluster = start();
	const leader = driver(cluster);
	leader.flash.times = { ...dataSheet.maximum, erase: 5 * second };
	for (const erases = leader.flash.counts.erase; leader.flash.counts.erase === erases; ) request(cluster, 'set z 1');
	cluster.pass(second);
	const { drops, elections } = judge(cluster.events);
	assert.ok(drops.length > 0 && elections.length > 0);
});

test('a late leader is noticed', () => {
	const cluster = start();
	const { failures } = run(cluster, 1, () => (cluster.silentUntil = cluster.now + 6 * second));
	assert.match(failures.join('\n'), /^late: 1 of 1/m);
});

test('cuts that miss the flash operations are noticed', () => {
	const cluster = start();
	for (const { flash } of cluster.boards) {
		const stop = flash.stop.bind(flash);
		flash.stop = (at) => stop(at + second);
	}
	assert.match(run(cluster, 2).failures.join('\n'), /^untorn: .* program, and 0 did\nuntorn: .* erase, and 0 did$/);
});

test('two boards that drive at once are noticed', () => {
	const cluster = start();
	const leader = driver(cluster);
	// The follower's state machine is given relay 0 for a second.
	const follower = cluster.boards[leader.id % 3];
	follower.catchUp();
	follower.chip?.pio[0].machines[2].writeFIFO((1000 << 16) | 1);
	cluster.pass(0.1 * second);
	assert.equal(judge(cluster.events).overlaps.length, 1);
});

test('an interrupt handler that runs from a busy flash is noticed', () => {
	const cluster = start();
	const leader = driver(cluster);
	leader.flash.onStart = () => leader.chip && (leader.chip.core.PM = false);
	assert.throws(() => request(cluster, 'set z 1'), /while it was not mapped/);
});

test('a boot loader that reads in quad mode while the flash has it disabled is noticed', () => {
	const cluster = start({ boards: 1 });
	cluster.pass(second);
	const [ctrlr0, quadReads] = [0x18000000, (2 << 21) | (3 << 8)];
	cluster.boards[0].chip?.writeUint32(ctrlr0, quadReads);
	assert.throws(() => cluster.pass(second), /while it was not mapped/);
});

test('a power cut leaves a program and an erase half done', () => {
	const flash = new Flash(dataSheet.typical, start({ boards: 0 }).random);
	const address = [logAt >> 16, 0, 0];
	const page = () => new Set(flash.bytes.subarray(logAt, logAt + 256)).size;
	for (const [command, operation] of /** @type {const} */ ([[[0x02, ...address, ...Array(256).fill(0)], 'program'], [[0x20, ...address], 'erase']])) {
		flash.execute([0x06], 0);
		flash.execute([...command], 0);
		assert.equal(flash.stop(dataSheet.typical[operation] / 2), operation);
		assert.ok(page() > 100);
		flash.bytes.fill(0, logAt);
	}
});
