/** All nodes: state, heartbeat and traffic. A node's dialog has its details and what can be done with it. */
import { act } from "./actions.js";
import { h, render } from "./dom.js";
import { clock, count, duration, rate, words } from "./format.js";
import { list } from "./list.js";
import { compare, live, redraw } from "./live.js";
import { badge } from "./overview.js";

/** @typedef {import("gale-api").components["schemas"]["Node"]} Node */

const states = ["routable", "probing", "draining", "blacklisted", "down", "suspect"];
const tones = new Map([["routable", "good"], ["probing", "lead"], ["draining", "warn"], ["blacklisted", "bad"], ["down", "bad"]]);

/** The traffic of a node; undefined if it is unknown. @param {Node} node */
const now = (node) => live.nodeTraffic.get(node.id) ?? (live.traffic ? { connections: 0, packets: 0, bytes: 0 } : undefined);

/** The reason of a ban is free text and is shown unchanged. @param {Node} node */
const reason = (node) =>
  node.state === "blacklisted" ? node.reason : node.drain_requests.length > 0 ? `asks to drain ${node.drain_requests.join(", ")}` : words(node.reason ?? "");

/** @type {{ title: string, class?: string, order: (node: Node) => number | string, show: (node: Node) => import("./dom.js").Content }[]} */
const columns = [
  { title: "Node", order: (node) => node.id, show: (node) => h("button.link", { title: node.id, onclick: () => details(node.id) }, node.id) },
  { title: "State", order: (node) => states.indexOf(node.state), show: (node) => [badge(node.state, tones.get(node.state) ?? "warn"), node.suspect && badge("suspect", "warn")] },
  { title: "Address", class: "wide", order: (node) => node.address, show: (node) => node.address },
  { title: "Reason", class: "widest text", order: (node) => node.reason ?? "", show: (node) => h("span", { title: node.reason }, reason(node)) },
  { title: "Heartbeat", class: "number wide", order: (node) => node.last_heartbeat_ms_ago ?? Infinity, show: (node) => duration(node.last_heartbeat_ms_ago) },
  { title: "Weight", class: "number wide", order: (node) => node.weight, show: (node) => count(node.weight) },
  { title: "Conn/s", class: "number", order: (node) => -(now(node)?.connections ?? 0), show: (node) => rate(now(node)?.connections) },
  { title: "Bytes/s", class: "number wide", order: (node) => -(now(node)?.bytes ?? 0), show: (node) => rate(now(node)?.bytes, "B") },
];

let search = "";
let sorted = 0;
let reversed = false;

/** The cached result of the last search. Scrolling redraws the view at each step, and sorting thousands of names is slow. */
let last = { nodes: live.nodes, wanted: "", found: /** @type {Node[]} */ ([]) };

/** @param {string} state of the nodes to show; empty for all */
function find(state) {
  const wanted = JSON.stringify([state, search, sorted, reversed]);
  if (last.nodes === live.nodes && last.wanted === wanted) return last.found;
  const column = columns[sorted];
  const found = [...live.nodes.values()]
    .filter((node) => !state || node.state === state || (state === "suspect" && node.suspect))
    .filter((node) => !search || `${node.id} ${node.address} ${node.services.join(" ")} ${node.reason}`.toLowerCase().includes(search))
    .map((node) => ({ node, by: column.order(node) }))
    .sort((a, b) => (typeof a.by === "number" && typeof b.by === "number" ? a.by - b.by : compare(String(a.by), String(b.by))) || compare(a.node.id, b.node.id))
    .map(({ node }) => node);
  if (reversed) found.reverse();
  last = { nodes: live.nodes, wanted, found };
  return found;
}

/** @param {string} state of the nodes to show; empty for all */
export function nodes(state) {
  const found = find(state);
  const counts = /** @type {Record<string, number>} */ (live.status?.nodes ?? {});
  return [
    h(
      "div.filters",
      null,
      h("input", { type: "search", placeholder: "Name, address, service or reason", "aria-label": "Search nodes", oninput: (/** @type {any} */ event) => ((search = event.target.value.toLowerCase()), redraw()) }),
      h(
        "nav",
        { "aria-label": "State" },
        h("a", { href: "#nodes", "aria-current": !state && "true" }, `all ${count(live.nodes.size)}`),
        states.filter((one) => counts[one] || one === state).map((one) => h("a", { key: one, href: `#nodes/${one}`, "aria-current": one === state && "true" }, `${one} ${count(counts[one])}`)),
      ),
    ),
    h(
      "div.grid.nodes",
      { role: "table", "aria-label": "Nodes", "aria-rowcount": found.length + 1 },
      h(
        "div.head",
        { role: "row" },
        columns.map(({ title, class: kind }, at) =>
          h(
            "span",
            { class: kind, role: "columnheader", "aria-sort": at === sorted && (reversed ? "descending" : "ascending") },
            h("button.link", { onclick: () => ((reversed = at === sorted && !reversed), (sorted = at), redraw()) }, title, at === sorted && (reversed ? " ▾" : " ▴")),
          ),
        ),
      ),
      list("node-rows", found, 40, (node) => h("div", { key: node.id }, columns.map((one) => h("span", { class: one.class, role: "cell" }, one.show(node))))),
    ),
    found.length === 0 && h("p.empty", null, live.nodes.size === 0 ? "No node has registered yet. Start gale-node on a machine that serves clients." : "No node matches."),
  ];
}

/** @param {string} id */
function details(id) {
  const dialog = document.createElement("dialog");
  const draw = () => {
    const node = live.nodes.get(id);
    if (!node) return dialog.close();
    const traffic = now(node);
    const choose = (/** @type {(node: string, weight: number) => void} */ action) => () => (dialog.close(), action(id, node.weight));
    /** @type {[string, import("./dom.js").Content][]} */
    const facts = [
      ["State", [node.state, node.suspect && ", suspect"]],
      ["Reason", reason(node)],
      ["Banned until", node.blacklisted_until && clock(node.blacklisted_until)],
      ["Address", node.address && `${node.address}${node.port ? `, port ${node.port}` : ""}${node.resolved ? "" : ", not reached by this replica"}`],
      ["Health checks", [node.defined && "by the replicas", node.not_serving.length > 0 && `failing for ${node.not_serving.join(", ")}`, node.check_failure].filter(Boolean).join("; ")],
      ["Services", node.services.join(", ") || "all"],
      ["Weight", count(node.weight)],
      ["Connections", node.max_connections && `at most ${count(node.max_connections)} through each replica`],
      ["Last heartbeat", `${duration(node.last_heartbeat_ms_ago)}${node.replica ? ` ago, through ${node.replica}` : ""}`],
      ["Failures", count(node.fails)],
      ["Traffic", `${rate(traffic?.connections)} connections, ${rate(traffic?.packets)} packets, ${rate(traffic?.bytes, "B")} per second`],
      ["Note", node.warning],
    ];
    render(
      dialog,
      h("h2", null, id),
      h("dl", null, facts.filter(([, value]) => value).map(([name, value]) => h("div", { key: name }, h("dt", null, name), h("dd", null, value)))),
      h(
        "footer",
        null,
        node.state === "draining" ? h("button", { key: "undrain", onclick: choose(act.undrain) }, "End drain…") : h("button", { key: "drain", onclick: choose(act.drain) }, "Drain…"),
        h("button", { key: "weight", onclick: choose(act.weight) }, "Weight…"),
        node.state === "blacklisted" ? h("button", { key: "unban", onclick: choose(act.unban) }, "Lift ban…") : h("button", { key: "ban", onclick: choose(act.ban) }, "Ban…"),
        h("button.primary", { key: "close", onclick: () => dialog.close() }, "Close"),
      ),
    );
  };
  document.body.append(dialog);
  draw();
  dialog.showModal();
  const timer = setInterval(draw, 1000);
  dialog.addEventListener("close", () => (clearInterval(timer), dialog.remove()));
}
