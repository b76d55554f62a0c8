// A number over the last hour.

import { draw, make } from "../page/element.js";
import { lastHour, periodsMax, rounded } from "./view.js";

/** @typedef {import("./view.js").View} View */

const height = 44;

/**
 * @param {View} view
 * @param {"rate" | "commit_ms" | "fsync_ms"} field
 * @param {string} title
 * @param {string} unit
 */
function chart(view, field, title, unit) {
	const values = lastHour(view).map(({ period, place }) => ({ place, value: period[field] ?? 0 })).filter(({ value }) => value > 0);
	const most = Math.max(0, ...values.map(({ value }) => value));
	const bars = values.map(({ place, value }) => `M${place} ${height}v${-Math.max(1.5, (value / most) * height).toFixed(1)}h1V${height}z`);
	const latest = view.history.at(-1)?.[field];
	return make(
		"div", { class: "chart" },
		make("span", { class: "aside" }, title),
		make("b", {}, latest === undefined ? "–" : `${rounded(latest)} ${unit}`),
		draw("svg", { viewBox: `0 0 ${periodsMax} ${height}`, preserveAspectRatio: "none", "aria-hidden": "true" }, draw("path", { d: bars.join("") })),
		make("span", { class: "most" }, most > 0 ? `up to ${rounded(most)} ${unit} in the last hour` : ""),
	);
}

/** @param {View} view */
export const charts = (view) =>
	make(
		"div", { class: "charts" },
		chart(view, "rate", "committed entries, averaged over about 10 s", "per second"),
		chart(view, "commit_ms", "commit latency (p99), while this server leads", "ms"),
		chart(view, "fsync_ms", "fsync latency (p99) of this server", "ms"),
	);
