// The format that everything here shows: a trace, an event a line (internal/trace/README.md).

/**
 * @typedef {object} Heading The first line of a trace.
 * @property {string} format
 * @property {number} version
 * @property {string} core The core's fingerprint.
 * @property {string} tool
 * @property {number} [seed]
 * @property {string} [options]
 * @property {number} servers
 * @property {string} [title] What this recording is, beside others of the same page.
 * @property {string} [replay] The command that runs it again.
 * @property {string} [hash] Of everything that happened.
 * @property {string} [regression] The source of a Go test that fails as long as the rule is broken.
 */

/**
 * @typedef {object} State What can be seen of a server's core.
 * @property {string} role
 * @property {number} term
 * @property {number} [vote]
 * @property {number} [leader]
 * @property {number} commit
 * @property {number} last
 * @property {number} last_term
 * @property {number} durable
 * @property {number} applied
 * @property {string} configuration
 */

/**
 * @typedef {object} Message
 * @property {number} id The same where it leaves and where it arrives.
 * @property {string} kind
 * @property {number} from
 * @property {number} to
 * @property {number} term
 * @property {boolean} [lost]
 * @property {boolean} [reject]
 */

/**
 * @typedef {object} Write
 * @property {number} number
 * @property {string} kind
 * @property {number} [first]
 * @property {number} [last]
 * @property {number} [term]
 * @property {number} [vote]
 * @property {string} [entry_kind]
 */

/**
 * @typedef {object} Check A rule, and how often it was evaluated.
 * @property {string} rule
 * @property {number} count
 * @property {string} [why]
 */

/**
 * @typedef {object} TraceEvent
 * @property {number} at Nanoseconds of true time since the start.
 * @property {number} step The simulated event that it is part of.
 * @property {string} kind
 * @property {number} [server]
 * @property {string} [input]
 * @property {string} [refusal]
 * @property {Message} [message]
 * @property {State} [state]
 * @property {Write} [write]
 * @property {number} [client]
 * @property {[number, number][]} [cut]
 * @property {number} [until]
 * @property {string} [rule]
 * @property {string} [text]
 * @property {string} [story] A description, if the event helps to explain the run.
 * @property {string} [why]
 * @property {Check[]} [checks]
 */

/**
 * Reads a trace while it arrives.
 *
 * @param {ReadableStream<Uint8Array>} stream
 * @param {(heading: Heading) => void} begin
 * @param {(event: TraceEvent) => void} onEvent
 */
export async function readTrace(stream, begin, onEvent) {
	const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
	let rest = "";
	let begun = false;
	for (;;) {
		const { done, value } = await reader.read();
		rest += value ?? "";
		const end = done ? rest.length : rest.lastIndexOf("\n");
		if (end > 0) {
			// One array is parsed much faster than its lines one by one.
			const lines = JSON.parse("[" + rest.slice(0, end).trimEnd().replaceAll("\n", ",") + "]");
			rest = rest.slice(end + 1);
			if (!begun) {
				begin(lines.shift());
				begun = true;
			}
			lines.forEach(onEvent);
		}
		if (done) {
			return;
		}
	}
}

/**
 * Decodes an embedded trace: gzip in base64.
 *
 * @param {string} text
 * @returns {ReadableStream<Uint8Array>}
 */
export function unpack(text) {
	const bytes = Uint8Array.from(atob(text.trim()), (letter) => letter.charCodeAt(0));
	return new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
}
