// The servers' logs at one moment, entry by entry: what each has in memory, and beneath it
// what would survive a crash.

import { make } from "./element.js";
import { entryAt, lastOf } from "./log.js";
import { termClass } from "./palette.js";
import { roleOf } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

const cellWidth = 24;
const labelWidth = 98; // as in the stylesheet

export class Grid {
	/** @param {Model} model */
	constructor(model) {
		this.model = model;
		this.element = make("div", { class: "grid" });
		this.row = 0;
		new ResizeObserver(() => this.show(this.row)).observe(this.element);
	}

	/**
	 * Shows the logs as they were when a row had passed.
	 *
	 * @param {number} row
	 */
	show(row) {
		this.row = row;
		const { model } = this;
		const room = Math.max(4, Math.min(model.longest, Math.floor((this.element.clientWidth - labelWidth) / cellWidth)));
		const servers = model.servers.map((id) => ({ id, now: model.server(id, row), before: model.server(id, row - 1) }));
		const end = Math.max(room, ...servers.map(({ now }) => Math.max(lastOf(now.log), lastOf(now.disk))));
		const first = Math.max(1, Math.min(end - room + 1, ...servers.filter(changed).map(({ now, before }) => Math.min(now.state.commit, before.state.commit + 1) || Infinity)));
		const indexes = Array.from({ length: room }, (_, i) => first + i);
		const every = first + room > 1000 ? Math.max(3, Math.ceil(String(first).length / 3)) : 1; // long numbers need several cells
		this.element.style.setProperty("--cells", String(room));
		this.element.replaceChildren(
			make("div", { class: "indexes", "aria-hidden": "true" }, make("span", {}, first > 1 ? "index …" : "index"), ...indexes.map((index) => make("i", {}, index % every === 0 ? String(index) : ""))),
			...servers.map((server) => line(server, indexes)),
			legend(),
		);
	}
}

/**
 * @typedef {object} ServerChange A server at a moment and just before it.
 * @property {number} id
 * @property {import("./model.js").Server} now
 * @property {import("./model.js").Server} before
 */

/** @param {ServerChange} change */
const changed = ({ now, before }) => now !== before;

/**
 * @param {ServerChange} change
 * @param {number[]} indexes
 */
function line({ id, now, before }, indexes) {
	const { term, commit, applied } = now.state;
	const role = roleOf(now);
	const label = make(
		"span",
		{ class: "server" },
		make("b", {}, String(id)),
		make("span", { class: role }, now.up ? `${shortRole(role)} t${term}` : role),
	);
	const summary = `server ${id}: ${role}, log up to ${lastOf(now.log)}, committed up to ${commit}, applied up to ${applied}, durable up to ${lastOf(now.disk)}`;
	return make(
		"div",
		{ class: "log" + (now.up ? "" : " off"), role: "img", "aria-label": summary },
		label,
		...indexes.map((index) => cell(index, now, before)),
	);
}

/** What the cells mean. */
const legend = () => make(
	"p",
	{ class: "legend" },
	make("span", {}, make("i", { class: "sample" }), "log entry, with its term"),
	make("span", {}, make("i", { class: "sample committed" }), "committed"),
	make("span", {}, make("i", { class: "sample applied" }, "n"), "applied"),
	make("span", {}, make("i", { class: "sample disk" }), "on disk"),
);

/** @param {string} role */
const shortRole = (role) => (role === "pre-candidate" ? "asks" : role);

/**
 * @param {number} index
 * @param {import("./model.js").Server} now
 * @param {import("./model.js").Server} before
 */
function cell(index, now, before) {
	const entry = entryAt(now.log, index);
	const stored = entryAt(now.disk, index);
	const { commit, applied } = now.state;
	const snapshot = index <= now.log.base;
	const classes = [
		snapshot ? "snapshot" : entry ? termClass(entry.term) : "none",
		index <= commit && (entry || snapshot) && "committed",
		index <= applied && (entry || snapshot) && "applied",
		entry && entry.term !== entryAt(before.log, index)?.term && "new",
		entry && entry.kind,
		index === commit && "edge",
	];
	const disk = index <= now.disk.base ? "snapshot" : stored ? termClass(stored.term) : "none";
	return make(
		"i",
		{ class: classes.filter(Boolean).join(" "), title: titleOf(index, entry, now, stored) },
		snapshot ? "" : entry ? String(entry.term || "?") : "",
		make("u", { class: disk }),
	);
}

/**
 * @param {number} index
 * @param {{term: number, kind: string} | undefined} entry
 * @param {import("./model.js").Server} now
 * @param {{term: number} | undefined} stored
 */
function titleOf(index, entry, { state }, stored) {
	if (!entry) {
		return "";
	}
	return [
		`entry ${index}${entry.kind === "command" ? "" : `, a ${entry.kind},`} of term ${entry.term || "unknown"}`,
		index <= state.commit ? "committed" : "not committed",
		index <= state.applied && "applied",
		stored ? "on disk" : "not yet on disk",
	].filter(Boolean).join(", ");
}
