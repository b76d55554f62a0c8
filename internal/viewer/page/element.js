// DOM helpers. Elements are never built from HTML strings, so data cannot
// inject markup.

/**
 * Creates an HTML element. Strings become text nodes, never markup.
 *
 * @param {string} name
 * @param {Record<string, string>} [attributes]
 * @param {...(Node | string)} contents
 * @returns {HTMLElement}
 */
export const make = (name, attributes = {}, ...contents) => filled(document.createElement(name), attributes, contents);

/**
 * Creates an SVG element.
 *
 * @param {string} name
 * @param {Record<string, string | number>} [attributes]
 * @param {...(Node | string)} contents
 * @returns {SVGElement}
 */
export const draw = (name, attributes = {}, ...contents) =>
	filled(/** @type {SVGElement} */ (document.createElementNS("http://www.w3.org/2000/svg", name)), attributes, contents);

/**
 * @template {Element} T
 * @param {T} element
 * @param {Record<string, string | number>} attributes
 * @param {(Node | string)[]} contents
 */
function filled(element, attributes, contents) {
	for (const [attribute, value] of Object.entries(attributes)) {
		element.setAttribute(attribute, String(value));
	}
	element.append(...contents);
	return element;
}

/**
 * Creates a button with a click handler.
 *
 * @param {string} label
 * @param {Record<string, string>} attributes
 * @param {() => void} act
 */
export function button(label, attributes, act) {
	const made = /** @type {HTMLButtonElement} */ (make("button", { type: "button", ...attributes }, label));
	made.addEventListener("click", act);
	return made;
}

/**
 * Replaces those children of an element that have changed. The others keep the user's selection, the focus, and a
 * click that has begun. They keep their listeners too.
 *
 * @param {Element} place
 * @param {...Node} shown
 */
export function put(place, ...shown) {
	const before = [...place.childNodes];
	shown.forEach((node, i) => {
		if (!before[i]) {
			place.append(node);
		} else if (!before[i].isEqualNode(node)) {
			before[i].replaceWith(node);
		}
	});
	before.slice(shown.length).forEach((node) => node.remove());
}

/** @param {string} id */
export const byID = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Copies text to the clipboard. Browsers forbid this for remote pages without TLS.
 *
 * @param {string} text
 * @returns {Promise<boolean>} Whether it could.
 */
export const copied = (text) => navigator.clipboard?.writeText(text).then(() => true, () => false) ?? Promise.resolve(false);

/**
 * Text to copy.
 *
 * @param {string} text
 */
export function copyable(text) {
	const shown = make("pre", { tabindex: "0" }, text);
	const copy = button("copy", { class: "copy" }, async () => {
		getSelection()?.selectAllChildren(shown); // without clipboard access, the user can copy the selection
		copy.textContent = (await copied(shown.textContent ?? "")) ? "copied" : "selected";
	});
	return make("div", { class: "copyable" }, shown, copy);
}

/**
 * Calls choose when the user clicks a descendant with a data-row attribute.
 *
 * @param {HTMLElement} element The container.
 * @param {(row: number) => void} choose
 */
export function onRowClick(element, choose) {
	element.addEventListener("click", (event) => {
		const row = /** @type {Element} */ (event.target).closest("[data-row]")?.getAttribute("data-row");
		if (row) {
			choose(Number(row));
		}
	});
}
