// A diff of two runs: the failure, and the nearest run in which the rule holds.

import { make } from "./element.js";

/** @typedef {import("./model.js").Model} Model */

/**
 * Lists the significant steps of both runs, marking those that only one has.
 *
 * @param {Model} failed
 * @param {Model} held
 */
export function compare(failed, held) {
	const lines = difference(storyOf(failed), storyOf(held)).map(({ told, side }) =>
		make("li", { class: side }, make("b", { "aria-label": names[side] }, signs[side]), make("span", {}, told)));
	return make("ol", { class: "comparison" }, ...lines);
}

/** @typedef {"common" | "broken" | "held"} Side */

/** @type {Record<Side, string>} */
const signs = { common: "", broken: "✕", held: "✓" };

/** @type {Record<Side, string>} */
const names = { common: "in both", broken: "only in the failing run", held: "only in the passing run" };

/** @param {Model} model */
const storyOf = (model) => model.steps.map(({ story }) => story).filter(Boolean);

/**
 * Diffs two lists by their longest common subsequence.
 *
 * @param {string[]} failed
 * @param {string[]} held
 * @returns {{told: string, side: Side}[]}
 */
function difference(failed, held) {
	const common = Array.from({ length: failed.length + 1 }, () => new Uint32Array(held.length + 1));
	for (let i = failed.length - 1; i >= 0; i--) {
		for (let j = held.length - 1; j >= 0; j--) {
			common[i][j] = failed[i] === held[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
		}
	}
	/** @type {{told: string, side: Side}[]} */
	const lines = [];
	for (let i = 0, j = 0; i < failed.length || j < held.length;) {
		if (i < failed.length && failed[i] === held[j]) {
			lines.push({ told: failed[i], side: "common" });
			i++;
			j++;
		} else if (j >= held.length || i < failed.length && common[i + 1][j] >= common[i][j + 1]) {
			lines.push({ told: failed[i++], side: "broken" });
		} else {
			lines.push({ told: held[j++], side: "held" });
		}
	}
	return lines;
}
