// Updates a live part of a page in place, so that its reader keeps the focus, the selection and the open folds.

/** @param {Node} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/** @param {Node} node */
const kindOf = (node) => `${node.nodeName} ${node instanceof Element ? node.getAttribute("class") : ""}`;

/** @param {Node | null | undefined} node */
const elementOf = (node) => (node instanceof Element ? node : node?.parentElement);

/**
 * Makes the contents of an element equal to new nodes, and keeps every old node that has a counterpart among them. That
 * is the node with the same data-key, wherever it is, or else the next sibling with the same name and class. A kept node
 * keeps its listeners, so a listener must not hold data that changes.
 *
 * @param {Element} place
 * @param {...Node} shown
 */
export function update(place, ...shown) {
	const keyed = new Map([...place.querySelectorAll("[data-key]")].map((element) => [keyOf(element), element]));
	/** @type {[Node, Node[]][]} Each parent with its children, the outer parents first. */
	const families = [];
	/** @type {(parent: Node, wanted: Node[]) => void} */
	const match = (parent, wanted) => {
		/** @type {Node[]} */
		const children = [];
		families.push([parent, children]);
		const spare = [...parent.childNodes].filter((node) => !keyOf(node));
		for (const node of wanted) {
			const at = keyOf(node) ? -1 : spare.findIndex((old) => kindOf(old) === kindOf(node));
			const kept = (at >= 0 ? spare.splice(at, 1)[0] : keyed.get(keyOf(node))) ?? node;
			keyed.delete(keyOf(node)); // A key that occurs twice must not put one node into two places.
			children.push(kept);
			copy(node, kept);
			match(kept, [...node.childNodes]); // A new node may hold keyed nodes that exist already.
		}
	};
	match(place, shown);
	keepingTheReadersPlace(place, () => families.forEach(([parent, children]) => {
		[...parent.childNodes].filter((node) => !children.includes(node)).forEach((node) => node.remove());
		children.forEach((node, i) => parent.childNodes[i] === node || parent.insertBefore(node, parent.childNodes[i] ?? null));
	}));
}

/**
 * Gives a node the text or the attributes of another. Whether a fold is open is left to the reader.
 *
 * @param {Node} from
 * @param {Node} to
 */
function copy(from, to) {
	if (from instanceof Text && to instanceof Text && from.data !== to.data) {
		// Only the characters that differ are replaced, because a selection of the others then stays.
		const [old, text] = [to.data, from.data];
		let [head, tail] = [0, 0];
		while (old[head] === text[head]) {
			head++;
		}
		while (head + tail < Math.min(old.length, text.length) && old.at(-1 - tail) === text.at(-1 - tail)) {
			tail++;
		}
		to.replaceData(head, old.length - head - tail, text.slice(head, text.length - tail));
	} else if (from instanceof Element && to instanceof Element) {
		for (const name of new Set([...from.getAttributeNames(), ...to.getAttributeNames()])) {
			const value = from.getAttribute(name);
			if (name === "open" || value === to.getAttribute(name)) {
				continue;
			}
			if (value === null) {
				to.removeAttribute(name);
			} else if (name === "style") { // The console's security policy forbids setting this attribute.
				/** @type {HTMLElement} */ (to).style.cssText = value;
			} else {
				to.setAttribute(name, value);
			}
		}
	}
}

/**
 * Moves nodes, and then restores what a browser drops when a node moves. What was being read stays in view, even if it
 * has moved into a closed fold.
 *
 * @param {Element} place
 * @param {() => void} move
 */
function keepingTheReadersPlace(place, move) {
	const [focused, selection] = [/** @type {HTMLElement | null} */ (document.activeElement), /** @type {Selection} */ (getSelection())];
	const { anchorNode, anchorOffset, focusNode, focusOffset } = selection;
	const read = [focused, elementOf(anchorNode), ...place.querySelectorAll('[aria-expanded="true"]')]
		.filter((element) => element && !element.closest("details:not([open])"));
	move();
	read.forEach(reveal);
	if (document.activeElement !== focused) {
		focused?.focus({ preventScroll: true });
	}
	const hasMoved = selection.anchorNode !== anchorNode || selection.focusNode !== focusNode;
	if (hasMoved && anchorNode?.isConnected && focusNode?.isConnected) {
		/** @type {(node: Node, offset: number) => number} */
		const within = (node, offset) => Math.min(offset, node instanceof Text ? node.length : node.childNodes.length);
		selection.setBaseAndExtent(anchorNode, within(anchorNode, anchorOffset), focusNode, within(focusNode, focusOffset));
	}
}

/**
 * Opens the folds around an element.
 *
 * @param {Element | null | undefined} element
 */
export function reveal(element) {
	for (let fold = element?.closest("details"); fold; fold = fold.parentElement?.closest("details")) {
		fold.open = true;
	}
}
