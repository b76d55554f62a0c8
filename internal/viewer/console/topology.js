// The cluster as a picture: the leader, its followers and the members that need attention.

import { draw } from "../page/element.js";
import { isAffected } from "./view.js";

/** @typedef {import("./view.js").View} View */

const width = 340;
const height = 270;
const radius = 21;

/** @param {View} view */
export function topology({ verdict }) {
	const { servers: members } = verdict;
	const placed = members.map((member, i) => {
		const angle = (i / members.length) * 2 * Math.PI - Math.PI / 2;
		const wide = members.length > 1 ? 1 : 0;
		return {
			member, role: member.state,
			x: Math.round(width / 2 + wide * Math.cos(angle) * (width / 2 - 50)),
			y: Math.round(height / 2 + wide * Math.sin(angle) * (height / 2 - radius - 24)),
		};
	});
	const from = placed.find(({ role }) => role === "leader");
	const links = placed.filter(({ role }) => from && role !== "leader" && role !== "unknown").map(({ x, y, role }) =>
		draw("line", { x1: from?.x ?? 0, y1: from?.y ?? 0, x2: x, y2: y, class: role === "silent" || role === "cut off" ? "link cut" : "link" }));
	const nodes = placed.map(({ member, role, x, y }) =>
		draw(
			"g", { class: `node ${role.replace(" ", "-")} ${isAffected(verdict, member) ? "affected" : ""}` },
			draw("circle", { cx: x, cy: y, r: radius }),
			draw("text", { x, y: y + 6, class: "number" }, String(member.id)),
			draw("text", { x, y: y < height / 2 ? y - radius - 8 : y + radius + 16 }, role), // away from the links
		));
	const label = "The cluster: " + placed.map(({ member, role }) => `server ${member.id}, ${role}`).join("; ");
	const lowest = Math.max(0, ...placed.map(({ y }) => y)) + radius + 24;
	return draw("svg", { viewBox: `0 0 ${width} ${lowest}`, role: "img", "aria-label": label }, ...links, ...nodes);
}
