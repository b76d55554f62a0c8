// Colours for canvases, taken from the stylesheet, so that both change together. Colour
// never stands alone: terms have numbers, roles have widths, fates have shapes.

/** How many colours there are for terms; they come again in turn. */
const termColours = 6;

/**
 * The name of a term's colour in the stylesheet.
 *
 * @param {number} term
 */
export const termClass = (term) => (term > 0 ? "term-" + (term % termColours) : "term-unknown");

/**
 * @typedef {object} Palette
 * @property {string} ink
 * @property {string} muted
 * @property {string} line
 * @property {string} paper
 * @property {string} alarm
 * @property {string} client
 * @property {string} mono The font of numbers.
 * @property {(term: number) => string} term
 * @property {(term: number) => string} onTerm What is written on a term's colour.
 */

/**
 * @param {Element} element
 * @returns {Palette}
 */
export function paletteOf(element) {
	const style = getComputedStyle(element);
	/** @param {string} name */
	const colour = (name) => style.getPropertyValue("--" + name).trim();
	const terms = Array.from({ length: termColours }, (_, i) => colour("term-" + i));
	const onTerms = terms.map((_, i) => colour("on-term-" + i));
	return {
		ink: colour("ink"), muted: colour("muted"), line: colour("line"), paper: colour("paper"),
		alarm: colour("alarm"), client: colour("client"), mono: colour("mono"),
		term: (term) => (term > 0 ? terms[term % termColours] : colour("line")),
		onTerm: (term) => (term > 0 ? onTerms[term % termColours] : colour("ink")),
	};
}

// Canvases do not follow the stylesheet, so notify them when printing or dark mode changes the
// colours.
for (const media of ["print", "(prefers-color-scheme: dark)"]) {
	matchMedia(media).addEventListener("change", () => document.querySelectorAll("canvas").forEach((canvas) => canvas.dispatchEvent(new Event("colours"))));
}

/**
 * Sizes a canvas for the screen's pixel ratio, and returns its drawing context.
 *
 * @param {HTMLCanvasElement} canvas
 * @param {number} width
 * @param {number} height
 */
export function fit(canvas, width, height) {
	const scale = Math.min(window.devicePixelRatio || 1, 16000 / Math.max(width, height, 1));
	canvas.width = Math.ceil(width * scale);
	canvas.height = Math.ceil(height * scale);
	canvas.style.width = width + "px";
	canvas.style.height = height + "px";
	const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
	pen.scale(scale, scale);
	return pen;
}
