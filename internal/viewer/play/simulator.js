// The simulator, compiled to WebAssembly. It is given a request, and answers in lines of JSON
// (internal/viewer/playground).

/** @typedef {import("./game.js").Line} Line */

/**
 * @typedef {object} Exports What the program can be asked.
 * @property {WebAssembly.Memory} memory
 * @property {() => void} _initialize
 * @property {(bytes: number) => number} allocateRequest
 * @property {() => number} handleRequest
 * @property {() => number} answerAddress
 */

/**
 * Fetches a simulator that is compressed, and begins to compile it while it arrives.
 *
 * @param {string} address
 * @returns {Promise<WebAssembly.Module>}
 */
export async function fetchSimulator(address) {
	const response = await fetch(address);
	if (!response.ok || !response.body) {
		throw new Error((await response.text()) || `there is no simulator at ${address}`);
	}
	const program = response.body.pipeThrough(new DecompressionStream("gzip"));
	return WebAssembly.compileStreaming(new Response(program, { headers: { "Content-Type": "application/wasm" } }));
}

export class WasmSimulator {
	/** @param {WebAssembly.Module} module */
	constructor(module) {
		/** @type {{exports?: Exports}} */
		const self = {};
		const instance = new WebAssembly.Instance(module, { wasi_snapshot_preview1: wasiFor(module, () => /** @type {Exports} */ (self.exports).memory) });
		this.exports = self.exports = /** @type {Exports} */ (/** @type {unknown} */ (instance.exports));
		this.exports._initialize();
	}

	/**
	 * @param {object} request
	 * @returns {Uint8Array} The answer, which lasts until the next request.
	 */
	answer(request) {
		const { exports } = this;
		const text = new TextEncoder().encode(JSON.stringify(request));
		const place = exports.allocateRequest(text.length);
		new Uint8Array(exports.memory.buffer, place, text.length).set(text);
		const length = exports.handleRequest();
		return new Uint8Array(exports.memory.buffer, exports.answerAddress(), length);
	}

	/**
	 * @param {object} request
	 * @returns {Line[]}
	 */
	ask(request) {
		const lines = new TextDecoder().decode(this.answer(request)).trimEnd();
		return JSON.parse("[" + lines.replaceAll("\n", ",") + "]");
	}
}

/** The result of unsupported system calls: EBADF. */
const unsupported = 8;

/**
 * A minimal WASI: a clock and error output, but no files and no randomness.
 *
 * @param {WebAssembly.Module} module
 * @param {() => WebAssembly.Memory} memoryOf
 */
function wasiFor(module, memoryOf) {
	const view = () => new DataView(memoryOf().buffer);
	/** @type {Record<string, (...words: any[]) => number>} */
	const known = {
		args_sizes_get: (count, bytes) => (view().setUint32(count, 0, true), view().setUint32(bytes, 0, true), 0),
		environ_sizes_get: (count, bytes) => (view().setUint32(count, 0, true), view().setUint32(bytes, 0, true), 0),
		args_get: () => 0,
		environ_get: () => 0,
		random_get: () => 0,
		sched_yield: () => 0,
		clock_time_get: (_clock, _precision, time) => (view().setBigUint64(time, BigInt(Math.round(performance.now() * 1e6)), true), 0),
		poll_oneoff: (_asked, _events, _count, happened) => (view().setUint32(happened, 1, true), 0),
		fd_write: (_file, parts, count, written) => {
			let text = "";
			let bytes = 0;
			for (let i = 0; i < count; i++) {
				const length = view().getUint32(parts + 8 * i + 4, true);
				text += new TextDecoder().decode(new Uint8Array(memoryOf().buffer, view().getUint32(parts + 8 * i, true), length));
				bytes += length;
			}
			view().setUint32(written, bytes, true);
			console.error(text);
			return 0;
		},
		proc_exit: (code) => {
			throw new Error(`the simulator exited with code ${code}`);
		},
	};
	return Object.fromEntries(WebAssembly.Module.imports(module).map(({ name }) => [name, known[name] ?? (() => unsupported)]));
}
