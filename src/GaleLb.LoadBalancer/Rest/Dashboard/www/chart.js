/** Small charts. The newest value is at the right edge, and the scale begins at 0. */
import { h } from "./dom.js";

const places = 59;

/**
 * @typedef {object} Axes
 * @property {string} start the age of the left edge, such as "5 min ago"
 * @property {(value: number) => string} format
 */

/** Returns the least number of 1, 2 or 5 times a power of ten that is not below a value. @param {number} value */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((factor) => factor * power >= value) ?? 10);
}

/**
 * Series on top of each other.
 * @param {number[][]} series each with its newest value last
 * @param {string[]} colors
 * @param {string} label the accessible name of the chart
 * @param {Axes} [axes] none for a chart within a line of text
 */
export function areas(series, colors, label, axes) {
  const length = Math.max(0, ...series.map((values) => values.length));
  const base = Array(length).fill(0);
  const bands = series.map((values) => {
    const lower = [...base];
    values.forEach((value, at) => (base[length - values.length + at] += value));
    return [lower, [...base]];
  });
  const scale = axes ? roundUp(Math.max(1, ...base)) : Math.max(1e-9, ...base) * 1.1;
  const point = (/** @type {number} */ value, /** @type {number} */ at) =>
    `${places - length + 1 + at},${(100 - (value / scale) * 100).toFixed(2)}`;
  const drawing = h(
    "svg.chart",
    { viewBox: `0 0 ${places} 100`, preserveAspectRatio: "none", role: "img", "aria-label": label },
    length > 1 &&
      bands.map(([lower, upper], n) =>
        h("path", {
          d: `M${upper.map(point).join("L")}L${lower.map(point).reverse().join("L")}Z`,
          style: { "--color": colors[n] },
        }),
      ),
  );
  if (!axes) return drawing;
  return h(
    "div.axes",
    null,
    h("div.values", null, [scale, scale / 2, 0].map((value) => h("span", null, axes.format(value)))),
    drawing,
    h("div.times", null, h("span", null, axes.start), h("span", null, "now")),
  );
}
