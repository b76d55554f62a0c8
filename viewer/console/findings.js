// What is wrong, since when, and what helps.

import { copyable, make } from "../page/element.js";
import { sinceOf } from "./view.js";

/** @typedef {import("./view.js").View} View */

/** @param {View} view */
export function findings({ verdict, now }) {
	const items = [...verdict.findings, ...(verdict.notices ?? [])].map(({ level, text, servers: ids = [], advice, command }) => {
		// The time is that of the server's state, which says nothing about a problem of one that takes part.
		const absent = verdict.servers.filter(({ id, state }) => ids.includes(id) && state !== "leader" && state !== "follower");
		const servers = absent.map((server) =>
			make("p", {}, `Server ${server.id}: since ${sinceOf(server, now)}. `, make("span", { class: "aside" }, server.problem)));
		return make(
			"li", { class: level },
			make("h3", {}, text), ...servers, ...(advice ? [make("p", {}, advice)] : []), ...(command ? [copyable(command)] : []),
		);
	});
	return make("ul", {}, ...items);
}
