/** Small charts. The newest value is at the right edge, and the scale begins at 0. */
import { h } from "./dom.js";

const places = 59;

/**
 * Series on top of each other.
 * @param {number[][]} series each with its newest value last
 * @param {string[]} colors
 * @param {string} label the accessible name of the chart
 */
export function areas(series, colors, label) {
  const length = Math.max(0, ...series.map((values) => values.length));
  const base = Array(length).fill(0);
  const bands = series.map((values) => {
    const lower = [...base];
    values.forEach((value, at) => (base[length - values.length + at] += value));
    return [lower, [...base]];
  });
  const scale = Math.max(1e-9, ...base) * 1.1;
  const point = (/** @type {number} */ value, /** @type {number} */ at) =>
    `${places - length + 1 + at},${(100 - (value / scale) * 100).toFixed(2)}`;
  return h(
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
}
