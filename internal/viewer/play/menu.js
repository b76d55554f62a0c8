// The menu of a server or a message: its buttons, its keys, and its place on the page.

import { button, byID, make } from "./element.js";

/** @typedef {import("./actions.js").Action} Action */

/** The distance that a menu keeps from what it is about, in pixels. */
const clearance = 46;

export class Menu {
	/**
	 * Opens a menu.
	 *
	 * @param {string} title
	 * @param {Map<string, Action[]>} groups
	 * @param {import("./stage.js").Point} point What it is about, in pixels from the corner of the cluster.
	 * @param {() => void} dismiss Called for its close button and for Escape.
	 */
	constructor(title, groups, point, dismiss) {
		this.actions = [...groups.values()].flat();
		this.dismiss = dismiss;
		const shut = button("✕", { class: "shut", "aria-label": "Close", title: "Close (Esc)" }, dismiss);
		this.element = make("div", { class: "menu", role: "dialog", tabindex: "-1", "aria-label": title }, make("h3", {}, title, shut));
		const more = make("details", {}, make("summary", {}, "More: reads, links, disk, clock, members"));
		for (const [name, actions] of groups) {
			const buttons = make("div", {}, ...actions.map(buttonOf));
			(name ? more : this.element).append(make("div", { class: name ? "actions named" : "actions" }, name && make("span", {}, name), buttons));
		}
		this.element.append(groups.size > 1 ? more : "");
		byID("cluster").append(this.element);
		this.place(point);
		// The first button is Crash, which Space or Enter would press if it had the focus.
		this.focusBefore = /** @type {HTMLElement | null} */ (document.activeElement);
		this.element.focus({ preventScroll: true });
	}

	/**
	 * Puts the menu in sight, but never under the finger that has opened it, because a second tap would press a button.
	 * For the same reason the page does not scroll.
	 *
	 * @param {import("./stage.js").Point} point
	 */
	place({ x, y }) {
		const { element } = this;
		const home = byID("cluster").getBoundingClientRect();
		const caption = byID("caption").getBoundingClientRect();
		// A large cluster has room in its middle. Beside a small one, the menu covers the caption.
		const isSmall = matchMedia("(max-width: 900px)").matches;
		element.style.width = isSmall ? caption.width + "px" : "";
		const { offsetWidth: width, offsetHeight: height } = element;
		const left = isSmall ? caption.left - home.left : Math.max(0, x < home.width / 2 + 1 ? x + clearance : x - clearance - width);
		const wanted = isSmall ? Math.min(caption.top, caption.bottom - height) - home.top : Math.min(y - 40, home.height - height);
		const top = Math.max(-home.top, Math.min(wanted, innerHeight - home.top - height));
		const covers = x > left - clearance + 1 && x < left + width + clearance - 1 && y > top - clearance && y < top + height + clearance;
		element.style.left = left + "px";
		element.style.top = (covers ? y + clearance : top) + "px";
	}

	/**
	 * What a key does in this menu, if anything.
	 *
	 * @param {string} key
	 */
	actionOf(key) {
		return key === "Escape" ? this.dismiss : this.actions.find((action) => action.key === key)?.act;
	}

	remove() {
		this.element.remove();
		this.focusBefore?.focus({ preventScroll: true });
	}
}

/**
 * An action's button, which shows its keyboard shortcut.
 *
 * @param {Action} action
 */
function buttonOf({ label, title, key, pressed, act }) {
	const made = button(label, { title, ...(pressed === undefined ? {} : { "aria-pressed": String(pressed) }) }, act);
	made.append(key ? make("kbd", {}, key) : "");
	return made;
}
