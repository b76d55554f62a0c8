// The verdict: which rule was broken and how, or that all held.

import { make } from "./element.js";
import { symptomOf } from "./symptom.js";
import { many, sentence, splitVerdict, timeOf } from "./text.js";

/** @typedef {import("./model.js").Model} Model */

/**
 * The report's headline.
 *
 * @param {Model} model
 * @returns {HTMLElement[]}
 */
export function verdictOf(model) {
	const { verdict, heading } = model;
	if (verdict) {
		const { rule, text, why } = verdict.event;
		const [brief, details] = splitVerdict(text);
		const bug = document.querySelector('meta[name="injected-bug"]')?.getAttribute("content"); // from tools/bugs
		return [
			make("p", { class: "rule broken" }, make("span", { "aria-hidden": "true" }, "✕ "), "invariant violated: ", make("b", {}, rule ?? "")),
			make("h1", {}, sentence(brief)),
			make("p", { class: "why" }, why?.replace("(§", "(Raft dissertation §") ?? ""),
			...(bug ? [make("p", { class: "bug" }, make("b", {}, "Injected bug: "), bug)] : []),
			...symptomOf(model),
			...(details ? [make("details", {}, make("summary", {}, "In more detail"), make("p", {}, sentence(details)))] : []),
		];
	}
	const checks = checksOf(model);
	const count = checks.reduce((sum, check) => sum + check.count, 0);
	const length = timeOf(model.steps.at(-1)?.at ?? 0);
	// Recordings of real servers can only be replayed, because they lack the disks' contents.
	const replayed = checks.every(({ rule }) => rule === "replay");
	return [
		...(count > 0 ? [make("p", { class: "rule held" }, make("span", { "aria-hidden": "true" }, "✓ "), replayed ? "replayed" : "all invariants held")] : []),
		make("h1", {}, heading.title ?? "What was recorded"),
		make("p", { class: "why" }, [
			`${many(model.servers.length, "server")} in ${length}: ${many(times(model, elected), "election")}, ${many(times(model, restarted), "restart")}, ${many(model.steps.at(-1)?.number ?? 0, "step")}.`,
			count > 0 && (replayed ? `Replaying ${many(count, "input")} gave the recorded results.` : `Invariants were checked ${many(count, "time")}.`),
		].filter(Boolean).join(" ")),
	];
}

/** @typedef {import("./model.js").Server} Server */

/** @type {(now: Server, before: Server) => boolean} */
const elected = ({ state }, before) => state.role === "leader" && (before.state.role !== "leader" || before.state.term !== state.term);

/** @type {(now: Server, before: Server) => boolean} */
const restarted = ({ up }, before) => up && !before.up && before.state.role !== "";

/**
 * How often something has happened to any server.
 *
 * @param {Model} model
 * @param {(now: Server, before: Server) => boolean} happened
 */
function times(model, happened) {
	return [...model.moments.values()].reduce((sum, { are }) => sum + are.filter((now, i) => i > 0 && happened(now, are[i - 1])).length, 0);
}

/**
 * How often each rule was evaluated.
 *
 * @param {Model} model
 */
export const checksOf = (model) => model.remarks.flatMap((remark) => remark.checks ?? []);
