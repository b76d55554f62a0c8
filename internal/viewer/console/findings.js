// What is wrong, since when, and what helps.

import { copyable, make } from "../page/element.js";
import { sinceOf } from "./view.js";

/** @typedef {import("./view.js").View} View */

/**
 * The command of a list of steps is its last resort, so it is shown as plain text, without a button that invites its use.
 * @param {import("./view.js").Finding} finding
 */
function adviceOf({ advice, steps = [], command }) {
	if (steps.length === 0) {
		return [...(advice ? [make("p", {}, advice)] : []), ...(command ? [copyable(command)] : [])];
	}
	const items = steps.map((step) => make("li", {}, step));
	if (command) {
		items.at(-1)?.append(" ", make("code", {}, command));
	}
	return [make("ol", {}, ...items)];
}

/** @param {View} view */
export function findings(view) {
	const { verdict } = view;
	const items = [...verdict.findings, ...(verdict.notices ?? [])].map((finding) => {
		const { level, text, servers: ids = [], details = [] } = finding;
		// The time is that of the server's state, which says nothing about a problem of one that takes part.
		const absent = verdict.servers.filter(({ id, state }) => ids.includes(id) && state !== "leader" && state !== "follower");
		const servers = absent.map((server) =>
			make("p", {}, `Server ${server.id}: since ${sinceOf(server, view)}. `, make("span", { class: "aside" }, server.problem)));
		const key = text.replace(/\d[\w.]*/g, "") + ids; // A measurement in the text changes while the finding stays.
		return make(
			"li", { "data-key": key, class: level },
			make("h3", {}, text), ...servers, ...details.map((detail) => make("p", { class: "aside" }, detail)), ...adviceOf(finding),
		);
	});
	return make("ul", {}, ...items);
}
