// Runs a firmware on emulated Picos and cuts their power. The same arguments give the same run.
// The boards are three plain Picos, or with --ethernet that many on a switch which loses a share of the frames.
// Their chips then also send one frame in a hundred without the flag SEND_OK.
//
//	node main.js [--times typical|maximum] [--cuts 100] [--seed 1] [--ethernet 3..7 [--loss 0.02]] firmware.uf2

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Cluster, second } from './cluster.js';
import { dataSheet } from './flash.js';
import { run } from './powercuts.js';

const { values, positionals } = parseArgs({
	allowPositionals: true,
	options: {
		times: { type: 'string', default: 'typical' },
		cuts: { type: 'string', default: '100' },
		seed: { type: 'string', default: '1' },
		ethernet: { type: 'string' },
		loss: { type: 'string', default: '0.02' },
	},
});
const { times } = values;
const [cuts, seed, boards, loss] = [values.cuts, values.seed, values.ethernet ?? 3, values.loss].map(Number);
const inRange =
	[cuts, seed, boards].every(Number.isInteger) && cuts >= 1 && boards >= 3 && boards <= 7 && loss >= 0 && loss < 1;
if (positionals.length !== 1 || (times !== 'typical' && times !== 'maximum') || !inRange) {
	console.error('usage: node main.js [--times typical|maximum] [--cuts 100] [--seed 1]');
	console.error('                    [--ethernet 3..7 [--loss 0.02]] firmware.uf2');
	process.exit(2);
}

/** @param {number[]} delays */
function spread(delays) {
	const sorted = [...delays].sort((a, b) => a - b);
	const at = (/** @type {number} */ share) => (sorted[Math.ceil(share * sorted.length) - 1] / second).toFixed(2);
	return `median ${at(0.5)} s, 95th percentile ${at(0.95)} s, longest ${at(1)} s`;
}

const ethernet = values.ethernet ? { loss, missingFlags: 0.01 } : undefined;
const cluster = new Cluster({ uf2: readFileSync(positionals[0]), times: dataSheet[times], seed, boards, ethernet });
const { failures, timeout, delays, late, widths, replacements, client } = run(cluster, cuts);
const erases = cluster.boards.reduce((sum, board) => sum + board.flash.counts.erase, 0);
const byWidth = [...new Set(widths)].sort().map((width) => `${widths.filter((w) => w === width).length} of ${width}`);
const frames = cluster.switch?.counts;
const network = frames ? `a switch that carried ${frames.carried} frames and lost ${frames.lost}` : 'UARTs';
console.log(`${boards} boards on ${network}
${times} flash times, seed ${seed}: ${Math.round(cluster.now / second)} s of virtual time
${client.acknowledged} writes acknowledged, ${erases} erases
${cluster.events.filter(({ what }) => what === 'off').length} boards lost power, ${cluster.torn.program} within a program and ${cluster.torn.erase} within an erase
power cuts by the number of boards: ${byWidth.join(', ')}
${client.appliedUnanswered.size} writes were applied without an answer, and repeated
${replacements.length} boards replaced, during ${replacements.join(' and ') || 'no'} writes
next leader: ${cuts - late} of ${cuts} within 2 election timeouts of ${timeout / second} s; ${spread(delays.leader)}
next relay: ${spread(delays.relay)}
${failures.join('\n') || 'nothing lost or applied twice, no relay dropped or driven twice, no election without a power cut'}`);
process.exitCode = failures.length > 0 ? 1 : 0;
