// The server's cluster.json (admin/console.go), and how its times and numbers are written.

/** @typedef {"healthy" | "unknown" | "degraded" | "failing"} Level */

/**
 * @typedef {object} Server
 * @property {number} id
 * @property {string} address
 * @property {boolean} voter
 * @property {string} state Such as leader, follower, behind or silent.
 * @property {string} since When the state was first seen.
 * @property {boolean} earlier The state may have begun before that.
 * @property {number | null} lag Committed entries that it has not applied.
 * @property {string} version
 * @property {string} problem Why it has not answered.
 */

/**
 * @typedef {object} Finding
 * @property {Level} level
 * @property {string} text
 * @property {number[]} [servers]
 * @property {string} advice
 * @property {string[]} [steps] They repeat the advice, and are to be tried in their order.
 * @property {string} command It belongs to the last step.
 * @property {string[]} [details] What servers list because of the same cause.
 */

/**
 * @typedef {object} Verdict
 * @property {Level} level
 * @property {string} summary
 * @property {Finding[]} findings
 * @property {Finding[]} [notices] What a healthy cluster may have for good.
 * @property {Server[]} servers
 * @property {number} term
 * @property {number} stored In bytes.
 * @property {number} quota In bytes; 0: none.
 * @property {boolean} outdated No leader confirms those two.
 */

/**
 * @typedef {object} Period
 * @property {string} at Its start.
 * @property {Level} level
 * @property {string} [summary]
 * @property {number} [rate]
 * @property {number} [commit_ms]
 * @property {number} [fsync_ms]
 */

/**
 * @typedef {object} Leadership
 * @property {number} leader
 * @property {number} term
 * @property {string} since
 * @property {number} leaderless Seconds for which the reporting server had heard no leader before.
 * @property {string} why
 */

/**
 * @typedef {object} View
 * @property {number} server The reporting server; 0 if it belongs to no cluster.
 * @property {string} cluster
 * @property {string} version
 * @property {string} core
 * @property {string} now
 * @property {string} zone The name of the server's time zone.
 * @property {number} offset Of that zone, in seconds.
 * @property {string} role
 * @property {number} term
 * @property {number} snapshot
 * @property {number} applied
 * @property {number} commit
 * @property {number} durable
 * @property {number} last
 * @property {Leadership[]} leaderships The newest first.
 * @property {boolean} recording
 * @property {Verdict} verdict
 * @property {Period[]} history The newest last.
 */

/** The length of a period, and how many the server keeps (admin/metricshistory.go). */
export const periodMs = 10000;
export const periodsMax = 360;

/**
 * The periods of the last hour, each with its place from 0 to periodsMax - 1.
 *
 * @param {View} view
 */
export function lastHour({ history, now }) {
	return history
		.map((period) => ({ period, place: periodsMax - 1 - Math.floor((Date.parse(now) - Date.parse(period.at)) / periodMs) }))
		.filter(({ place }) => place >= 0 && place < periodsMax);
}

/**
 * A time as 2026-12-31 23:59:59. It is in the server's zone, as are the server's logs and the texts of the incidents.
 *
 * @param {string | number} time
 * @param {View} view
 */
export const dated = (time, { offset }) => new Date(new Date(time).getTime() + 1000 * offset).toISOString().slice(0, 19).replace("T", " ");

/**
 * A time, without the date if that is today's.
 *
 * @param {string | number} time
 * @param {View} view
 */
export const clock = (time, view) => dated(time, view).replace(dated(view.now, view).slice(0, "2026-12-31 ".length), "");

/**
 * Since when a server is in its state. A poll notices a change up to a few seconds late.
 *
 * @param {Server} server
 * @param {View} view
 */
export const sinceOf = ({ since, earlier }, view) => (earlier ? `${clock(since, view)} or earlier` : `about ${clock(since, view)}`);

/**
 * Whether a server's state needs attention.
 *
 * @param {Verdict} verdict
 * @param {Server} server
 */
export const isAffected = ({ findings }, { id }) => findings.some(({ level, servers }) => level !== "unknown" && servers?.includes(id));

/** @param {number} value */
export const rounded = (value) => value.toLocaleString("en", { maximumSignificantDigits: 3 });

/** @param {number} bytes */
export function size(bytes) {
	const power = [1, 2, 3, 4].filter((i) => bytes >= 1024 ** i).length;
	return `${rounded(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}
