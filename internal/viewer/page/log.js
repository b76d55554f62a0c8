// A log as runs of entries with the same term. Logs are immutable, so every moment of a recording
// can keep its own.

/**
 * @typedef {object} Run Entries that follow each other.
 * @property {number} first
 * @property {number} last
 * @property {number} term 0 where it is not known.
 * @property {string} kind Of the first: "command", "no-op" or "configuration".
 */

/**
 * @typedef {object} Log
 * @property {number} base Up to here there is a snapshot instead of entries.
 * @property {Run[]} runs
 */

/** @type {Log} */
export const emptyLog = { base: 0, runs: [] };

/** @param {Log} log */
export const lastOf = (log) => log.runs.at(-1)?.last ?? log.base;

/**
 * The log without the entries from an index on.
 *
 * @param {Log} log
 * @param {number} index
 * @returns {Log}
 */
function truncated(log, index) {
	if (lastOf(log) < index) {
		return log;
	}
	const runs = log.runs.filter((run) => run.first < index);
	const end = runs.at(-1);
	if (end && end.last >= index) {
		runs[runs.length - 1] = { ...end, last: index - 1 };
	}
	return { base: Math.min(log.base, index - 1), runs };
}

/**
 * The log with entries appended, replacing any from their first index on.
 *
 * @param {Log} log
 * @param {Run} entries
 * @returns {Log}
 */
function appended(log, entries) {
	const { base, runs } = truncated(log, entries.first);
	const end = runs.at(-1);
	if (end && entries.kind === "command" && end.term === entries.term && end.last === entries.first - 1) {
		return { base, runs: [...runs.slice(0, -1), { ...end, last: entries.last }] };
	}
	return { base, runs: [...runs, entries] };
}

/**
 * The log with a snapshot in place of all up to an index.
 *
 * @param {Log} log
 * @param {number} index
 * @returns {Log}
 */
function compacted(log, index) {
	const runs = log.runs.filter((run) => run.last > index);
	if (runs.length > 0 && runs[0].first <= index) {
		runs[0] = { ...runs[0], first: index + 1, kind: "command" };
	}
	return { base: Math.max(log.base, index), runs };
}

/**
 * The log truncated or padded to end at an index. Unknown entries have term 0.
 *
 * @param {Log} log
 * @param {number} last
 * @param {number} term Of the last entry, if it is known.
 * @returns {Log}
 */
export function endingAt(log, last, term) {
	const end = lastOf(log);
	if (end > last) {
		return truncated(log, last + 1);
	}
	if (end === last) {
		return log;
	}
	const known = term ? [{ first: last, last, term, kind: "command" }] : [];
	const unknown = last - known.length > end ? [{ first: end + 1, last: last - known.length, term: 0, kind: "command" }] : [];
	return { base: log.base, runs: [...log.runs, ...unknown, ...known] };
}

/**
 * The log after a write.
 *
 * @param {Log} log
 * @param {import("./trace.js").Write} write
 * @returns {Log}
 */
export function written(log, write) {
	const { kind, first = 0, last = 0, term = 0 } = write;
	switch (kind) {
		case "entries":
			return appended(log, { first, last, term, kind: write.entry_kind ?? "command" });
		case "truncate":
			return truncated(log, first);
		case "compact":
			return compacted(log, last);
		case "install":
			return { base: last, runs: [] };
	}
	return log;
}

/**
 * The entry at an index, if the log has it.
 *
 * @param {Log} log
 * @param {number} index
 * @returns {{term: number, kind: string} | undefined}
 */
export function entryAt(log, index) {
	const run = log.runs.find((each) => each.first <= index && index <= each.last);
	return run && { term: run.term, kind: index === run.first ? run.kind : "command" };
}
