/** All nodes: state, heartbeat and traffic. The replica filters and sorts them. */
import { h } from "./dom.js";
import { count, duration, rate } from "./format.js";
import { list } from "./list.js";
import { live, readAgain } from "./live.js";
import { nodeLink, openConnections, reason, stateBadges } from "./node.js";
import { Pages } from "./pages.js";
import { missingReplicas, stateLinks } from "./parts.js";

/** @typedef {import("gale-api").components["schemas"]["Node"]} Node */

const states = ["routable", "failing", "probing", "draining", "blacklisted", "down", "suspect"];

/** @type {{ title: string, class?: string, sort?: string, show: (node: Node) => import("./dom.js").Content }[]} */
const columns = [
  { title: "Node", sort: "name", show: (node) => nodeLink(node.id) },
  { title: "State", sort: "state", show: stateBadges },
  { title: "Address", class: "wide", sort: "address", show: (node) => [node.address, node.second_address].filter(Boolean).join(", ") },
  {
    title: "Reason",
    class: "widest text",
    sort: "reason",
    show: (node) => h("span", { title: node.check_failure ?? reason(node) }, reason(node)),
  },
  { title: "Heartbeat", class: "number wide", sort: "heartbeat", show: (node) => duration(node.defined ? null : node.last_heartbeat_ms_ago) },
  { title: "Weight", class: "number wide", sort: "weight", show: (node) => count(node.weight) },
  { title: "Open", class: "number wide", show: openConnections },
  { title: "Conn/s", class: "number", sort: "connection_rate", show: (node) => rate(node.rates?.connections) },
  { title: "Bytes/s", class: "number wide", sort: "byte_rate", show: (node) => rate(node.rates?.bytes, "B") },
];

const pages = new Pages(100);
let sorted = "name";
let descending = false;

/** @type {Node[] | null} */
let found = null;

/** @type {import("./live.js").Schemas["ReplicaConnections"][]} */
let countedBy = [];

/** @param {string} state of the nodes to show; empty for all */
export async function readNodes(state) {
  const answer = await pages.read("nodes", { state, sort: descending ? `-${sorted}` : sorted, rates: true, open: true });
  [found, countedBy] = [answer.nodes, answer.counted_by ?? []];
}

/** Rates begin with the largest. @param {string} key */
function sortBy(key) {
  descending = key === sorted ? !descending : key.endsWith("_rate");
  sorted = key;
  readAgain();
}

/** @param {string} state of the nodes to show; empty for all */
export function nodes(state) {
  const counts = /** @type {Record<string, number>} */ (live.status?.nodes ?? { total: 0 });
  return [
    h(
      "div.filters",
      null,
      pages.searchField("Search nodes", "Name, address, service or reason"),
      stateLinks(
        "#nodes",
        state,
        counts.total,
        states.filter((one) => counts[one] || one === state).map((one) => [one, counts[one] ?? 0]),
      ),
      missingReplicas(countedBy),
      pages.buttons(),
    ),
    h(
      "div.grid.nodes",
      { role: "table", "aria-label": "Nodes", "aria-rowcount": (found?.length ?? 0) + 1 },
      h(
        "div.head",
        { role: "row" },
        columns.map(({ title, class: kind, sort }) =>
          h(
            "span",
            { class: kind, role: "columnheader", "aria-sort": sort === sorted && (descending ? "descending" : "ascending") },
            sort ? h("button.link", { onclick: () => sortBy(sort) }, title, sort === sorted && (descending ? " ▾" : " ▴")) : title,
          ),
        ),
      ),
      list("node-rows", found ?? [], 40, (node) =>
        h(
          "div",
          { key: node.id },
          columns.map((one) => h("span", { class: one.class, role: "cell" }, one.show(node))),
        ),
      ),
    ),
    found?.length === 0 &&
      h(
        "p.empty",
        null,
        counts.total === 0 ? "There is no node yet. Add one with galectl node add, or start gale-node on a server." : "No node matches.",
      ),
  ];
}
