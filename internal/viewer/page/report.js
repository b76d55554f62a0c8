// A report: a page with embedded recordings. The first is its subject.

import { compare } from "./comparison.js";
import { counterfactualsOf } from "./counterfactuals.js";
import { button, byID, copyable, make, onRowClick } from "./element.js";
import { faultsOf, summaryOf } from "./faults.js";
import { Incidents } from "./incidents.js";
import { rulesTable } from "./rules.js";
import { unpack } from "./trace.js";
import { verdictOf } from "./verdict.js";
import { readRecording } from "./viewer.js";

/** @typedef {import("./model.js").Model} Model */
/** @typedef {import("./viewer.js").Viewer} Viewer */

/**
 * A part of the report with a title; nothing if there is nothing to say.
 *
 * @param {string} title
 * @param {string} about
 * @param {HTMLElement | undefined} contents
 */
const part = (title, about, contents) => (contents ? [make("section", { class: "part" }, make("h2", {}, title), make("p", { class: "aside" }, about), contents)] : []);

/**
 * The run's seed and options.
 *
 * @param {Model} model
 */
function options(model) {
	const { core, tool, seed, hash, options: expanded } = model.heading;
	/** @type {[string, string | number | undefined][]} */
	const facts = [["seed", seed], ["hash", hash], ["core", core], ["tool", tool]];
	const all = [...facts, ...(expanded ?? "").split(" ").map((option) => option.split("="))];
	const items = all.filter(([, value]) => value !== undefined && value !== "").map(([name, value]) => make("div", {}, make("dt", {}, String(name)), make("dd", {}, String(value))));
	return make("dl", { class: "options" }, ...items);
}

/** Shows everything about the first recording, and the others on request. */
async function report() {
	const scripts = /** @type {HTMLScriptElement[]} */ ([...document.querySelectorAll("script[data-recording]")]);
	const history = document.getElementById("history")?.textContent;
	if (history) {
		reportIncidents(JSON.parse(history), scripts);
		return;
	}
	if (scripts.length === 0) {
		throw new Error("it holds no recording");
	}
	const recordings = new Recordings(scripts);
	const viewer = await recordings.open(scripts[0]);
	const { model } = viewer;
	byID("verdict").replaceChildren(...verdictOf(model), ...(model.heading.replay ? [copyable(model.heading.replay)] : []));
	await recordings.show(scripts[0]);
	const faults = faultsOf(model);
	if (model.verdict) {
		viewer.focus(model.verdict.row);
	} else if (faults.length > 0) {
		byID("verdict").querySelector(".why")?.after(summaryOf(faults));
		viewer.refresh(); // The summary has taken some of its room.
		viewer.select(faults[0].row);
	}
	const near = scripts.find((script) => script.dataset.recording === "near");
	const parts = byID("parts");
	parts.replaceChildren(...partsOf(model, near && (await recordings.open(near)).model));
	/** @param {number} row */
	const jump = async (row) => {
		await recordings.show(scripts[0]);
		viewer.select(row);
		byID("stage").scrollIntoView({ block: "nearest" });
	};
	onRowClick(parts, jump);
	onRowClick(byID("verdict"), jump);
	performance.mark("ready");
}

/**
 * Shows the incidents of real servers. Steps are read only on request, so that the page opens at once.
 *
 * @param {import("./incidents.js").History} history
 * @param {HTMLScriptElement[]} scripts
 */
function reportIncidents(history, scripts) {
	const [recordings, stage] = [new Recordings([]), byID("stage")];
	const list = new Incidents((incident) => {
		const script = scripts.find(({ dataset }) => dataset.recording === (incident ? incident.recording : ""));
		stage.replaceChildren();
		if (!script) {
			const why = "Its messages are not in this report. If the servers still have them, --since and --until will include them.";
			return [make("p", { class: "aside" }, incident ? why : ""), stage];
		}
		const show = async () => {
			await recordings.show(script);
			const viewer = await recordings.open(script);
			viewer.select(Math.max(0, viewer.model.steps.findIndex(({ story }) => /pre-vote|campaign|candidate|crash/.test(story))));
		};
		if (incident) {
			show();
		}
		return [incident ? make("h3", {}, "Its first messages") : button(`${script.title}, message by message`, {}, show), stage];
	});
	const hint = history.incidents.length > 0 ? "Click an entry for its evidence, what to do, and its messages." : "";
	byID("verdict").replaceChildren(make("h1", {}, history.headline), make("p", { class: "why" }, `${history.summary ?? ""} ${hint}`));
	byID("parts").replaceWith(list.element);
	list.show(history);
	performance.mark("ready");
}

/**
 * The report's sections beside the recording.
 *
 * @param {Model} model
 * @param {Model | undefined} near The nearest run that holds.
 */
function partsOf(model, near) {
	const regression = model.remarks.find(({ kind }) => kind === "regression");
	return [
		...part("What would have prevented the failure", "The run was repeated with one change at a time.", counterfactualsOf(model)),
		...part("The closest passing run", "✕ happens only in the failing run, ✓ only in the passing run.", near && compare(model, near)),
		...part("Invariants", "How often each invariant was checked.", rulesTable(model)),
		...part("Options", "The seed and options of this run.", options(model)),
		...part("Regression test", "This test fails until the bug is fixed.", regression && copyable(regression.text ?? "")),
	];
}

/** The recordings of the page, of which one is shown. Each is read when it is asked for. */
class Recordings {
	/** @param {HTMLScriptElement[]} scripts */
	constructor(scripts) {
		/** @type {Map<HTMLScriptElement, Promise<Viewer>>} */
		this.read = new Map();
		this.tabs = new Map(scripts.map((script) => [script, button(script.title, {}, () => this.show(script))]));
		if (scripts.length > 1) {
			byID("recordings").replaceChildren(...this.tabs.values());
		}
	}

	/** @param {HTMLScriptElement} script */
	open(script) {
		const viewer = this.read.get(script) ?? readRecording(unpack(script.textContent ?? ""));
		this.read.set(script, viewer);
		return viewer;
	}

	/** @param {HTMLScriptElement} script */
	async show(script) {
		this.tabs.forEach((tab, of) => tab.setAttribute("aria-pressed", String(of === script)));
		try {
			const viewer = await this.open(script);
			byID("stage").replaceChildren(viewer.element);
			viewer.refresh();
		} catch (error) {
			showError(/** @type {Error} */ (error));
		}
	}
}

/**
 * Shows an error in place of the verdict.
 *
 * @param {Error} error
 */
function showError(error) {
	byID("verdict").replaceChildren(
		make("p", { class: "rule broken" }, "✕ damaged"),
		make("h1", {}, "This report is incomplete."),
		make("p", { class: "why" }, `The file may have been truncated. Copy it again, or recreate it with 'driftless explain'. (${error.message})`),
	);
}

report().catch(showError).finally(() => (document.documentElement.dataset.ready = "true"));
