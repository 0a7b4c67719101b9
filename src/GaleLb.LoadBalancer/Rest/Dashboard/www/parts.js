/** Elements that several views use. */
import { h } from "./dom.js";
import { count, percent } from "./format.js";

/** @typedef {import("./dom.js").Content} Content */
/** @typedef {import("./live.js").Schemas["Impact"]} Impact */

/** @param {string} text @param {string} tone */
export const badge = (text, tone) => h(`span.badge.${tone}`, null, text);

/** @param {string[]} headings one that begins with # is that of numbers @param {Content} rows */
export function table(headings, rows) {
  const heading = (/** @type {string} */ text) => (text.startsWith("#") ? h("th.number", null, text.slice(1)) : h("th", null, text));
  return h("div.scroll", null, h("table", null, h("thead", null, h("tr", null, headings.map(heading))), h("tbody", null, rows)));
}

/**
 * Links that filter a list by state.
 * @param {string} path of the whole list
 * @param {string} chosen empty for all
 * @param {number} total
 * @param {[string, number][]} counts
 */
export function stateLinks(path, chosen, total, counts) {
  return h(
    "nav",
    { "aria-label": "State" },
    h("a", { href: path, "aria-current": !chosen && "true" }, `all ${count(total)}`),
    counts.map(([state, number]) =>
      h("a", { key: state, href: `${path}/${state}`, "aria-current": state === chosen && "true" }, `${state} ${count(number)}`),
    ),
  );
}

/** Names the replicas whose numbers are not included. @param {{ address: string, missing: string | null }[]} replicas */
export const missingReplicas = (replicas) =>
  replicas.map(({ address, missing }) => missing && badge(`without ${address}, which ${missing}`, "warn"));

/** @param {string} name */
export const serviceLink = (name) => h("a", { key: name, href: `#services/${name}` }, name);

/** Shows the first elements of a list, and the others after a click. @param {number} most @param {Content[]} all */
export const firstOf = (most, all) => [
  all.slice(0, most),
  all.length > most && h("details", { key: "more" }, h("summary", null, `${count(all.length - most)} more`), all.slice(most)),
];

/** Says for each service where a change sends new connections. @param {Impact[]} impacts */
export const impactList = (impacts) =>
  h("ul", null, impacts.map((one) => h("li", { key: one.service }, h("b", null, one.service), `: ${impactText(one)}`)));

/** @param {Impact} impact */
function impactText({ share, moves }) {
  if (moves.length === 0) return "No new connections move.";
  if (moves.every(({ to }) => !to)) return "No node is left for new connections.";
  const targets = gainers(moves);
  if (targets.length === 0) return `${percent(share)} of new connections move between the nodes.`;
  const names = targets.length > 4 ? `${count(targets.length)} nodes` : new Intl.ListFormat("en-GB").format(targets);
  return `${share < 0.001 ? "Less than 0.1 %" : percent(share)} of new connections move to ${names}.`;
}

/** The nodes whose share grows. A hash also moves a few slots to nodes that lose more than they get. @param {Impact["moves"]} moves */
function gainers(moves) {
  /** @type {Map<string, number>} */
  const gains = new Map();
  for (const { from, to, slots } of moves) {
    if (to) gains.set(to, (gains.get(to) ?? 0) + slots);
    if (from) gains.set(from, (gains.get(from) ?? 0) - slots);
  }
  return [...gains].filter(([, gain]) => gain > 0).map(([node]) => node).sort();
}
