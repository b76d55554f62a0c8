// The table of rules and how often each was checked. Rules that were never checked are listed
// separately, because they prove nothing.

import { make } from "./element.js";
import { checksOf } from "./verdict.js";

/** @param {import("./model.js").Model} model */
export function rulesTable(model) {
	const broken = model.verdict?.event.rule;
	const checks = checksOf(model).sort((a, b) => Number(b.rule === broken) - Number(a.rule === broken) || b.count - a.count);
	if (checks.length === 0) {
		return undefined;
	}
	const met = checks.filter(({ rule, count }) => count > 0 || rule === broken);
	const idle = checks.filter((check) => !met.includes(check)).map(({ rule }) => rule);
	const lines = met.map(({ rule, count, why }) => {
		const fate = rule === broken ? "✕ violated" : "✓ held";
		return make(
			"tr",
			{ class: rule === broken ? "broken" : "" },
			make("td", {}, fate),
			make("th", { scope: "row", title: why ?? "" }, rule),
			make("td", { class: "number" }, count.toLocaleString("en")),
		);
	});
	const table = make("table", { class: "ledger" }, make("tbody", {}, ...lines));
	return make("div", {}, table, ...(idle.length > 0 ? [make("p", { class: "idle" }, `Never checked: ${idle.join(", ")}.`)] : []));
}
