/** A list of any length. Only the rows that are on the screen exist. */
import { h } from "./dom.js";

const spare = 8;

/**
 * @template T
 * @param {string} id
 * @param {T[]} items
 * @param {number} height of a row, in pixels
 * @param {(item: T) => import("./dom.js").Element} row
 */
export function list(id, items, height, row) {
  const above = -(document.getElementById(id)?.getBoundingClientRect().top ?? 0);
  const last = Math.min(items.length, Math.ceil((above + innerHeight) / height) + spare);
  const first = Math.max(0, Math.min(Math.floor(above / height) - spare, last - 1));
  return h(
    "div.rows",
    { id, role: "rowgroup", style: { height: `${items.length * height}px` } },
    items.slice(first, last).map((item, at) => {
      const element = row(item);
      element.props = { role: "row", "aria-rowindex": first + at + 2, ...element.props, style: { top: `${(first + at) * height}px` } };
      return element;
    }),
  );
}
