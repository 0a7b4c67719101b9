/** The traffic through all replicas, and the colors of nodes in its charts. */
import { read } from "./api.js";
import { areas } from "./chart.js";
import { h } from "./dom.js";
import { count, rate } from "./format.js";
import { compare, live, readLocal, redraw } from "./live.js";
import { missingReplicas } from "./parts.js";

/** @typedef {import("./live.js").Schemas} Schemas */
/** @typedef {Schemas["TrafficHistory"]} History */

/** With more nodes the chart shows their sum. */
const coloredNodesMax = 8;

/** @type {[keyof History, string, string][]} the period of the charts, its button, and its description */
const periods = [
  ["recent", "5 min", "over five minutes"],
  ["hour", "1 h", "over one hour"],
];
let [period] = periods;

/** @type {Schemas["Traffic"] | null} null until the first answer */
export let traffic = null;

/** @type {string[]} the nodes that have a color, in the order of their names */
let colored = [];

/** @param {string[]} services those that the view shows */
export async function readTraffic(services) {
  const top = (live.status?.nodes.total ?? 0) <= coloredNodesMax ? coloredNodesMax : 0;
  /** @type {[Schemas["Nodes"] | false, Schemas["Traffic"]]} */
  const [few, all] = await Promise.all([
    top > 0 && readLocal("nodes", { limit: top }),
    // No service can have the name "!".
    read(`traffic?${new URLSearchParams({ top: `${top}`, service: services.join(",") || "!" })}`),
  ]);
  colored = few && few.total <= coloredNodesMax ? few.nodes.map((node) => node.id).sort(compare) : [];
  traffic = all;
}

/** @param {string} node */
export function colorOf(node) {
  const at = colored.indexOf(node);
  return at < 0 ? "var(--series)" : `var(--series-${at + 1})`;
}

/** @param {History | undefined} history */
const values = (history) => history?.[period[0]] ?? [];

/** @param {string} symbol the unit of the values */
const axes = (symbol) => ({ start: `${period[1]} ago`, format: (/** @type {number} */ value) => rate(value, symbol) });

/** @param {History | undefined} history @param {string} text @param {import("./chart.js").Axes} [scales] */
export const chart = (history, text, scales) => areas([values(history)], ["var(--series)"], `${text}, ${period[2]}`, scales);

export function trafficSection() {
  const all = traffic;
  if (!all) return null;
  const nodes = colored;
  const of = (/** @type {string} */ node) => all.nodes.find((one) => one.name === node);
  const missing = all.replicas.filter((replica) => replica.missing);
  return h(
    "section",
    { "aria-labelledby": "traffic" },
    h(
      "h2",
      { id: "traffic" },
      "Traffic",
      h(
        "small",
        null,
        missing.length === 0 && (all.replicas.length === 1 ? "through this replica" : `through all ${all.replicas.length} replicas`),
      ),
      missingReplicas(missing),
      h(
        "span.periods",
        { role: "group", "aria-label": "Period of the charts" },
        periods.map((one) =>
          h("button", { key: one[0], "aria-pressed": `${one === period}`, onclick: () => ((period = one), redraw()) }, one[1]),
        ),
      ),
    ),
    h(
      "div.tiles",
      null,
      h(
        "figure.tile.wide",
        null,
        h("figcaption", null, h("b", null, rate(all.connections.recent.at(-1))), " new connections per second"),
        areas(
          nodes.length > 0 ? nodes.map((node) => values(of(node)?.history)) : [values(all.connections)],
          nodes.length > 0 ? nodes.map(colorOf) : ["var(--series)"],
          `New connections per second by node, ${period[2]}`,
          axes(""),
        ),
        nodes.length > 0 &&
          h(
            "ul.legend",
            null,
            nodes.map((node) =>
              h(
                "li",
                { key: node },
                h("i", { style: { "--color": colorOf(node) } }),
                h("span", null, node),
                " ",
                h("b", null, rate(of(node)?.connections ?? 0)),
              ),
            ),
          ),
      ),
      tile(all.packets, "", "packets per second"),
      tile(all.bytes, "B", "per second"),
    ),
  );
}

/** @param {History} history @param {string} symbol @param {string} text */
function tile(history, symbol, text) {
  const caption = h("figcaption", null, h("b", null, rate(history.recent.at(-1), symbol)), ` ${text}`);
  return h("figure.tile", null, caption, chart(history, text, axes(symbol)));
}

/** What all replicas have counted for a service. @param {Schemas["Service"]} service */
export function totalsSection({ name, forwarding, protocol }) {
  const totals = traffic?.services.find((one) => one.name === name)?.totals;
  if (!totals) return null;
  return h(
    "section",
    { key: "totals", "aria-labelledby": "totals" },
    h("h2", { id: "totals" }, "Totals", h("small", null, "of all replicas")),
    h(
      "div.tiles.totals",
      null,
      total(totals.connections, "Connections", "sent to a node"),
      forwarding === "l4" && total(totals.failed, "Failures", "refused by a node"),
      protocol === "tcp" && total(totals.retries, "Retries", "SYNs that clients repeated"),
      forwarding === "l4" && total(totals.refused, "Refused clients", "at a limit, or without a node"),
    ),
  );
}

/** @param {number} value @param {string} title @param {string} meaning */
const total = (value, title, meaning) => h("p.tile", { key: title }, title, h("b", null, count(value)), h("small", null, meaning));
