// The console's tables: members, this server's log indexes, and past leaders.

import { make } from "../page/element.js";
import { dated, isAffected, sinceOf, size } from "./view.js";

/** @typedef {import("./view.js").View} View */

/**
 * @param {string[]} columns
 * @param {HTMLElement[]} rows
 */
function table(columns, rows) {
	for (const row of rows) { // A telephone has no room for columns, so there each cell shows its own name.
		[...row.children].forEach((cell, i) => cell.setAttribute("data-column", columns[i]));
	}
	const head = make("thead", {}, make("tr", {}, ...columns.map((name) => make("th", { scope: "col" }, name))));
	return make("div", { class: "table" }, make("table", { class: "servers stacking" }, head, make("tbody", {}, ...rows)));
}

/** @param {View} view */
export function members(view) {
	const { verdict, server: own } = view;
	const rows = verdict.servers.map((server) => {
		const { id, state, voter, lag, version, address } = server;
		const affected = isAffected(verdict, server);
		return make(
			"tr", { "data-key": String(id), class: affected ? "affected" : "" },
			make("th", { scope: "row" }, String(id) + (id === own ? " (this one)" : "")),
			make("td", {}, state + (voter ? "" : ", non-voting")),
			make("td", {}, affected ? sinceOf(server, view) : "–"),
			make("td", {}, lag === null ? "–" : lag.toLocaleString("en")),
			make("td", {}, version || "–"),
			make("td", {}, address),
		);
	});
	return table(["server", "state", "since", "entries behind", "version", "address"], rows);
}

/**
 * The use of the quota.
 *
 * @param {View} view
 */
export function quota({ verdict: { stored, quota: limit, outdated } }) {
	if (limit === 0) {
		const text = outdated ? "The stored size and the quota are unknown until a leader confirms them." : `${size(stored)} stored, without a quota`;
		return make("p", { class: "aside" }, stored > 0 ? text : ""); // A custom state machine has neither.
	}
	const meter = make("meter", { value: String(stored), max: String(limit), "aria-label": "Quota usage" });
	return make("p", {}, meter, `${size(stored)} stored, ${Math.floor((100 * stored) / limit)}% of the quota of ${size(limit)}`);
}

/**
 * This server's log indexes.
 *
 * @param {View} view
 */
export function standing({ snapshot, applied, commit, durable, last }) {
	/** @type {[string, number][]} */
	const marks = [["this server's snapshot", snapshot], ["applied", applied], ["committed", commit], ["on disk", durable], ["last index", last]];
	return make("dl", { class: "marks" }, ...marks.map(([name, index]) => make("div", {}, make("dt", {}, name), make("dd", {}, index.toLocaleString("en")))));
}

/** @param {View} view */
export function elections(view) {
	const rows = view.leaderships.map(({ leader, term, since, leaderless, why }, i, { length }) =>
		make(
			"tr", { "data-key": String(term) },
			make("td", {}, dated(since, view)),
			make("td", {}, `server ${leader}`),
			make("td", {}, String(term)),
			// The first leader ends no interruption, because the server has known none before.
			make("td", {}, i === length - 1 || leaderless < 0.005 ? "–" : leaderless.toFixed(leaderless < 10 ? 2 : 0) + " s"),
			make("td", { class: "reason" }, why),
		));
	return table(["known since", "leader", "term", "no leader heard for", "reason"], rows);
}
