// Builds programs for the tests with the commands of embedded/drivers/pico/README.md, so that those are tested too.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../../../..', import.meta.url));
export const folder = mkdtempSync(join(tmpdir(), 'pico-'));
process.on('exit', () => rmSync(folder, { recursive: true }));

export const tinygo = execFileSync('embedded/tinygo/find', { cwd: root, encoding: 'utf8' }).trim();
export const manual = readFileSync(join(root, 'embedded/drivers/pico/README.md'), 'utf8').replace(/NUMBER/g, '1');

/**
 * Returns a UF2 file for plain Picos, or with a number of founders for Ethernet.
 * @param {string} program @param {string} cluster its number @param {number} [founders]
 */
export function build(program, cluster = '1', founders) {
	const commands = manual.match(/^(pico=.*\n)?GOTOOLCHAIN=.*(?= -o pico.uf2 .\/embedded\/firmware$)/gm);
	const command = commands?.find((text) => text.includes('w5500') === (founders !== undefined));
	if (!command) throw new Error('the manual has no command that builds this firmware');
	const script = `${command.replace('founders=5', `founders=${founders}`)} -o "$0" "$1"`;
	const env = { ...process.env, PATH: `${dirname(tinygo)}:${process.env.PATH}`, cluster };
	const file = join(folder, 'program.uf2');
	execFileSync('sh', ['-ec', script, file, program], { cwd: root, env, stdio: 'pipe' });
	return readFileSync(file);
}
