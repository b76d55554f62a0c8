// The live console: the server's picture of the whole cluster, and its history. It is read-only, and keeps nothing.

import { button, byID, make, put } from "../page/element.js";
import { Incidents } from "../page/incidents.js";
import { readRecording } from "../page/viewer.js";
import { charts } from "./chart.js";
import { findings } from "./findings.js";
import { history } from "./history.js";
import { elections, members, quota, standing } from "./tables.js";
import { topology } from "./topology.js";

/** @typedef {import("./view.js").View} View */
/** @typedef {import("./view.js").Level} Level */

const pauseMs = 1000;
/** The request timeout. A suspended server never answers. */
const timeoutMs = 5000;

/** The parts of the page, by the IDs of their places. */
const parts = { findings, topology, members, quota, standing, history, charts, elections };
const marks = { healthy: "✓", unknown: "?", degraded: "!", failing: "✕" };

/** @param {View} view */
function show(view) {
	const { level, summary } = view.verdict;
	say(level, summary, `As seen by server ${view.server} (${view.role}, term ${view.term}). Cluster ID ${view.cluster}, version ${view.version}, core ${view.core}.`);
	for (const [id, render] of Object.entries(parts)) {
		put(byID(id), render(view));
	}
	byID("save").toggleAttribute("hidden", !view.recording);
	byID("latest").toggleAttribute("hidden", !view.recording);
}

/**
 * @param {Level} level
 * @param {string} text
 * @param {string} more
 */
function say(level, text, more) {
	document.title = `${marks[level]} ${text}`;
	put(byID("verdict"), make(
		"div", {},
		make("p", { class: `rule ${level}` }, `${marks[level]} ${level}`),
		make("h1", {}, text),
		make("p", { class: "why" }, more),
	));
}

/** Polls the server. */
async function follow() {
	if (!document.hidden) {
		try {
			const answer = await fetch("cluster.json", { signal: /** @type {any} */ (AbortSignal).timeout(timeoutMs) });
			if (!answer.ok) {
				throw new Error(await answer.text());
			}
			show(await answer.json());
		} catch (error) {
			say("unknown", "This server is not responding.", "The data below is stale: open the console of another server. " + /** @type {Error} */ (error).message);
		}
		document.documentElement.dataset.ready = "true";
	}
	setTimeout(follow, pauseMs);
}

const incidents = new Incidents(() => []);

/** Polls for incidents, but not while one is being read. */
async function followIncidents() {
	if (!document.hidden && !incidents.chosen) {
		const found = await fetch("incidents.json").then((answer) => answer.json()).catch(() => undefined); // The verdict tells.
		if (found && !incidents.chosen) {
			byID("recent").textContent = `${found.summary || found.headline} 'driftless explain --cluster' looks further back, and shows messages.`;
			incidents.show(found);
		}
	}
	setTimeout(followIncidents, 6 * pauseMs);
}

/** Shows the newest steps that the flight recorder has, as they are now. */
async function showLatest() {
	latest.disabled = true; // the server replays them, which takes a while
	byID("stage").replaceChildren(make("p", { class: "aside" }, "The server is replaying its latest steps …"));
	try {
		const answer = await fetch("recording");
		if (!answer.ok || !answer.body) {
			throw new Error(await answer.text());
		}
		const viewer = await readRecording(answer.body);
		byID("stage").replaceChildren(viewer.element);
		viewer.refresh();
	} catch (error) {
		byID("stage").replaceChildren(make("p", { class: "rule broken" }, `There is nothing to show: ${/** @type {Error} */ (error).message}`));
	}
	latest.disabled = false;
}

/**
 * @param {string} title
 * @param {...Node} contents
 */
const part = (title, ...contents) => make("section", {}, make("h2", {}, title), ...contents);

/** @param {string} id */
const place = (id) => make("div", { id });

const latest = button("Show the latest steps", { id: "latest" }, showLatest);
byID("cluster").append(
	place("findings"),
	make("div", { class: "overall" }, place("topology"), part("Servers", place("members"), place("quota"), place("standing"))),
	part("Incidents", make("p", { id: "recent", class: "aside" }), incidents.element),
	part("The last hour", place("history"), place("charts")),
	part("Elections", place("elections")),
	part(
		"Flight recorder",
		make("p", { class: "aside" }, "The recent inputs of this server's Raft core. 'driftless explain' merges the recordings of several servers."),
		make("p", { class: "controls" }, make("a", { id: "save", class: "button", href: "../debug/flight-recorder?summaries", download: "" }, "Download the recording"), latest),
		place("stage"),
	),
);
byID("more").append(...["metrics", "readyz", "log/level", "debug/pprof/"].map((path) => make("a", { href: "../" + path }, path)));
follow();
followIncidents();
