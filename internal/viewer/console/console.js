// The live console: the server's picture of the whole cluster, and its history. It is read-only, and keeps nothing.

import { button, byID, make } from "../page/element.js";
import { Incidents } from "../page/incidents.js";
import { update } from "../page/update.js";
import { readRecording } from "../page/viewer.js";
import { charts } from "./chart.js";
import { findings } from "./findings.js";
import { history } from "./history.js";
import { elections, members, quota, standing } from "./tables.js";
import { topology } from "./topology.js";
import { dated } from "./view.js";

/** @typedef {import("./view.js").View} View */
/** @typedef {import("./view.js").Level} Level */

const pauseMs = 1000;
/** The request timeouts, because a frozen server never answers. Recordings take longer, since they are read and replayed. */
const timeoutMs = 5000;
const recordingsTimeoutMs = 30000;

/** The parts of the page, by the IDs of their places. */
const parts = { findings, topology, members, quota, standing, history, charts, elections };
const marks = { healthy: "✓", unknown: "?", degraded: "!", failing: "✕" };

/** @type {View | undefined} */
let shown;

/** @param {View} view */
function show(view) {
	shown = view;
	const { level, summary } = view.verdict;
	const seenBy = view.server ? `As seen by server ${view.server} (${view.role}, term ${view.term}) of cluster ${view.cluster}. ` : "";
	say(level, summary, `${seenBy}Version ${view.version}, core ${view.core}. Times are in ${view.zone}.`, "");
	for (const [id, render] of Object.entries(parts)) {
		update(byID(id), render(view));
	}
	byID("save").toggleAttribute("hidden", !view.recording);
	byID("latest").toggleAttribute("hidden", !view.recording);
}

/** @param {string} why */
function showStale(why) {
	const notice = shown ? `Stale: this is the state of ${dated(shown.now, shown)} ${shown.zone}.` : "No data yet.";
	say("unknown", "The state of the cluster is unknown.", `This console can't update, because ${why}. Open the console of another server.`, notice);
	sayOfIncidents("The incidents are stale.", true); // They stay so after the server has returned, until their own next update.
}

/**
 * @param {Level} level
 * @param {string} text
 * @param {string} more
 * @param {string} notice Unless it is empty, the data is stale. The notice stays in view wherever the page is scrolled to.
 */
function say(level, text, more, notice) {
	document.title = `${marks[level]} ${notice || text}`;
	update(byID("stale"), ...(notice ? [new Text(notice)] : []));
	byID("cluster").classList.toggle("stale", notice !== "");
	update(byID("verdict"), make("p", { class: `rule ${level}` }, `${marks[level]} ${level}`), make("h1", {}, text), make("p", { class: "why" }, more));
}

/**
 * Requests something from the server and reads the response. The message of an error is a clause for the reader.
 *
 * @template T
 * @param {string} path
 * @param {number} limitMs
 * @param {(response: Response) => Promise<T>} read
 */
async function request(path, limitMs, read) {
	const signal = /** @type {any} */ (AbortSignal).timeout(limitMs);
	const response = await fetch(path, { signal }).catch(() => undefined);
	try {
		if (response?.ok) {
			return await read(response);
		}
	} catch (error) {
		throw new Error(signal.aborted ? "the server does not respond" : `the response is damaged (${/** @type {Error} */ (error).message})`);
	}
	throw new Error(response ? `the response was "${(await response.text()).trim() || response.status}"` : "the server does not respond");
}

/** Polls the server. It does so in a hidden tab too, whose title is still in view. */
async function follow() {
	await request("cluster.json", timeoutMs, (response) => response.json()).then(show).catch(({ message }) => showStale(message));
	document.documentElement.dataset.ready = "true";
	setTimeout(follow, pauseMs);
}

const incidents = new Incidents(() => []);

/**
 * @param {string} text
 * @param {boolean} areStale
 */
function sayOfIncidents(text, areStale) {
	update(byID("recent"), new Text(text));
	incidents.element.classList.toggle("stale", areStale);
}

/** Polls for incidents. That is work for all servers, so it waits while the tab is hidden. */
async function followIncidents() {
	if (document.hidden) {
		sayOfIncidents("The incidents are being updated …", true);
		await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
	}
	try {
		const found = await request("incidents.json", recordingsTimeoutMs, (response) => response.json());
		incidents.show(found);
		sayOfIncidents(`${found.summary || found.headline} 'driftless explain --cluster' looks further back, and shows messages.`, false);
	} catch (error) {
		sayOfIncidents(`The incidents are stale, because ${/** @type {Error} */ (error).message}.`, true);
	}
	setTimeout(followIncidents, 6 * pauseMs);
}

/** Shows the newest steps that the flight recorder has, as they are now. */
async function showLatest() {
	if (latest.ariaDisabled === "true" || !shown) {
		return;
	}
	latest.ariaDisabled = "true"; // A button that is really disabled would lose the focus.
	const caption = `The steps up to ${dated(shown.now, shown)}. They are not updated.`;
	byID("stage").replaceChildren(make("p", { class: "aside" }, "The server is replaying its latest steps …"));
	try {
		const viewer = await request("recording", recordingsTimeoutMs, ({ body }) => readRecording(/** @type {ReadableStream} */ (body)));
		byID("stage").replaceChildren(make("p", { class: "aside" }, caption), viewer.element);
		viewer.refresh();
	} catch (error) {
		byID("stage").replaceChildren(make("p", { class: "rule broken" }, `There is nothing to show, because ${/** @type {Error} */ (error).message}.`));
	}
	latest.ariaDisabled = "false";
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
	part("Elections", make("p", { class: "aside" }, "As this server saw them. The incidents show how long writes stopped."), place("elections")),
	part(
		"Flight recorder",
		make("p", { class: "aside" }, "The recent inputs of this server's Raft core. 'driftless explain' merges the recordings of several servers."),
		make("p", { class: "controls" }, make("a", { id: "save", class: "button", href: "../debug/flight-recorder?summaries", download: "" }, "Download the recording"), latest),
		place("stage"),
	),
);
byID("more").append(...["metrics", "readyz", "log/level", "debug/pprof/"].map((path) => make("a", { href: "../" + path }, path)));
document.addEventListener("freeze", () => showStale("the browser has suspended its tab"));
follow();
followIncidents();
