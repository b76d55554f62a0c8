// Runs a firmware on three emulated Picos and cuts their power. The same arguments give the same run.
//
//	node main.js [--times typical|maximum] [--cuts 100] [--seed 1] firmware.uf2

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Cluster, second } from './cluster.js';
import { dataSheet } from './flash.js';
import { run } from './powercuts.js';

const { values, positionals } = parseArgs({
	allowPositionals: true,
	options: { times: { type: 'string', default: 'typical' }, cuts: { type: 'string', default: '100' }, seed: { type: 'string', default: '1' } },
});
const [{ times }, cuts, seed] = [values, Number(values.cuts), Number(values.seed)];
if (positionals.length !== 1 || (times !== 'typical' && times !== 'maximum') || !Number.isInteger(cuts) || cuts < 1 || !Number.isInteger(seed)) {
	console.error('usage: node main.js [--times typical|maximum] [--cuts 100] [--seed 1] firmware.uf2');
	process.exit(2);
}

/** @param {number[]} delays */
function spread(delays) {
	const sorted = [...delays].sort((a, b) => a - b);
	const at = (/** @type {number} */ share) => (sorted[Math.ceil(share * sorted.length) - 1] / second).toFixed(2);
	return `median ${at(0.5)} s, 95th percentile ${at(0.95)} s, longest ${at(1)} s`;
}

const cluster = new Cluster({ uf2: readFileSync(positionals[0]), times: dataSheet[times], seed });
const { failures, timeout, delays, late, acknowledged } = run(cluster, cuts);
const erases = cluster.boards.reduce((sum, board) => sum + board.flash.counts.erase, 0);
console.log(`${times} flash times, seed ${seed}: ${Math.round(cluster.now / second)} s of virtual time, ${acknowledged} writes acknowledged, ${erases} erases
${cluster.events.filter(({ what }) => what === 'off').length} boards lost power, ${cluster.torn.program} within a program and ${cluster.torn.erase} within an erase
next leader: ${cuts - late} of ${cuts} within 2 election timeouts of ${timeout / second} s; ${spread(delays.leader)}
next relay: ${spread(delays.relay)}
${failures.join('\n') || 'nothing lost, no relay dropped or driven twice, no election without a power cut'}`);
process.exitCode = failures.length > 0 ? 1 : 0;
