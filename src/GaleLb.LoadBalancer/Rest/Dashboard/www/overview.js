/** The first view: what is wrong, the traffic, the replicas and the services. */
import { act } from "./actions.js";
import { findings, lagMax } from "./advice.js";
import { areas } from "./chart.js";
import { h } from "./dom.js";
import { count, duration, percent, rate } from "./format.js";
import { compare, live, redraw, shown } from "./live.js";

/** With more nodes the chart shows their sum. */
const coloredNodesMax = 8;

/** With more nodes a service shows their number. */
const segmentsMax = 40;

/** @typedef {import("./live.js").Schemas["TrafficHistory"]} History */

/** @type {[keyof History, string, string][]} the period of the charts, its button, and its description */
const periods = [
  ["recent", "5 min", "over five minutes"],
  ["hour", "1 h", "over one hour"],
];
let [period] = periods;

export function overview() {
  const { status, cluster } = live;
  if (!status || !cluster) return h("p.empty", null, "Waiting for the replica…");
  return [warnings(), traffic(), replicas(cluster), services(), blocks()];
}

function warnings() {
  const found = findings();
  if (found.length === 0) {
    return h("p.finding.good", { role: "status" }, "No problems found.");
  }
  return h(
    "ul.findings",
    { "aria-label": "Warnings" },
    found.map(({ bad, what, todo, link }) =>
      h(bad ? "li.finding.bad" : "li.finding.warn", { key: what }, todo ? h("strong", null, what) : what, " ", todo, link && [" ", h("a", { href: link }, "Show")]),
    ),
  );
}

/** The nodes that have a color, in the order of their names. */
function coloredNodes() {
  return live.nodes.size > coloredNodesMax ? [] : [...live.nodes.keys()].sort(compare);
}

/** @param {string} node */
function colorOf(node) {
  const at = coloredNodes().indexOf(node);
  return at < 0 ? "var(--series)" : `var(--series-${at + 1})`;
}

/** @param {History | undefined} history */
const values = (history) => history?.[period[0]] ?? [];

function traffic() {
  const all = live.traffic;
  if (!all) return h("p.empty", null, "This replica runs an earlier release, which does not know the traffic of the others.");
  const nodes = coloredNodes();
  const missing = all.replicas.filter((replica) => replica.missing);
  return h(
    "section",
    { "aria-labelledby": "traffic" },
    h(
      "h2",
      { id: "traffic" },
      "Traffic",
      h("small", null, missing.length === 0 && (all.replicas.length === 1 ? "through this replica" : `through all ${all.replicas.length} replicas`)),
      missing.map(({ address, missing: why }) => badge(`without ${address}, which ${why}`, "warn")),
      h(
        "span.periods",
        { role: "group", "aria-label": "Period of the charts" },
        periods.map((one) => h("button", { key: one[0], "aria-pressed": `${one === period}`, onclick: () => ((period = one), redraw()) }, one[1])),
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
          nodes.length > 0 ? nodes.map((node) => values(live.nodeTraffic.get(node)?.history)) : [values(all.connections)],
          nodes.length > 0 ? nodes.map(colorOf) : ["var(--series)"],
          `New connections per second by node, ${period[2]}`,
        ),
        nodes.length > 0 &&
          h(
            "ul.legend",
            null,
            nodes.map((node) =>
              h("li", { key: node }, h("i", { style: { "--color": colorOf(node) } }), h("span", null, node), " ", h("b", null, rate(live.nodeTraffic.get(node)?.connections ?? 0))),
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
  return h(
    "figure.tile",
    null,
    h("figcaption", null, h("b", null, rate(history.recent.at(-1), symbol)), ` ${text}`),
    areas([values(history)], ["var(--series)"], `${text}, ${period[2]}`),
  );
}

/** @param {NonNullable<typeof live.cluster>} cluster */
function replicas(cluster) {
  const newest = Math.max(...cluster.members.map((member) => member.applied_index ?? 0));
  return h(
    "section",
    { "aria-labelledby": "replicas" },
    h("h2", { id: "replicas" }, "Replicas", h("small", null, `term ${cluster.term}`)),
    h(
      "div.scroll",
      null,
      h(
        "table",
        null,
        h("thead", null, h("tr", null, ["Replica", "Role", "Log", "Table", "Version"].map((name) => h("th", null, name)))),
        h(
          "tbody",
          null,
          cluster.members.sort((a, b) => compare(a.address, b.address)).map((member) => {
            const behind = newest - (member.applied_index ?? 0);
            const isThis = member.id === live.status?.replica.id;
            return h(
              "tr",
              { key: member.id },
              h("td", null, isThis || !member.api_address ? member.address : h("a", { href: `//${member.api_address}/` }, member.address), isThis && h("small", null, " this one")),
              h("td", null, badge(member.reachable ? member.role : "no answer", member.reachable ? (member.role === "leader" ? "lead" : "good") : "bad"), member.witness && h("small", null, " witness")),
              h("td", null, !member.reachable ? "–" : behind > lagMax ? badge(`${count(behind)} behind`, "warn") : count(member.applied_index ?? 0)),
              h("td", null, member.reachable && member.table_digest ? h("code", { title: member.table_digest }, member.table_digest.slice(0, 8)) : "–"),
              h("td", null, member.version ?? "–"),
            );
          }),
        ),
      ),
    ),
  );
}

/** @param {string} text @param {string} tone */
export const badge = (text, tone) => h(`span.badge.${tone}`, null, text);

function services() {
  const more = live.services.length - shown.services;
  return h(
    "section",
    { "aria-labelledby": "services" },
    h("h2", { id: "services" }, "Services", h("small", null, count(live.services.length))),
    live.services.slice(0, shown.services).map((service) => {
      const now = live.serviceTraffic.get(service.name);
      const ports = service.port === service.last_port ? service.port : `${service.port}-${service.last_port}`;
      return h(
        "article.service",
        { key: service.name },
        h(
          "div",
          null,
          h("h3", null, service.name),
          h("small", null, `${service.addresses.length > 0 ? service.addresses.join(", ") : "each replica's address"}, port ${ports}, ${service.protocol}, ${service.forwarding}${service.proxy_protocol ? ", PROXY protocol" : ""}${service.allow.length > 0 ? `, only for ${service.allow.join(", ")}` : ""}`),
        ),
        shares(service),
        h("div.numbers", null, areas([values(now?.history)], ["var(--series)"], `New connections of ${service.name}, ${period[2]}`)),
        number(rate(now?.connections), "conn/s"),
        number(rate(now?.packets), "packets/s"),
        number(rate(now?.bytes, "B"), "per second"),
      );
    }),
    more > 0 &&
      h("button", { onclick: () => ((shown.services = live.services.length), redraw()) }, `Show ${count(more)} more`),
  );
}

/** @param {string} value @param {string} unit */
const number = (value, unit) => h("p.number", null, h("b", null, value), h("small", null, unit));

/** The share of new connections that each node gets. @param {typeof live.services[number]} service */
function shares({ name, nodes }) {
  const ring = live.rings.get(name) ?? [];
  if (ring.length === 0) return h("div.shares.none", null, nodes > 0 ? "" : "no node takes connections");
  if (ring.length > segmentsMax) return h("div.shares", null, h("span", { key: "all", style: { "--share": 1, "--color": "var(--series)" } }, `${count(ring.length)} nodes`));
  return h(
    "div.shares",
    { role: "img", "aria-label": ring.map((one) => `${one.node} ${percent(one.share)}`).join(", ") },
    ring.map((one) =>
      h("span", { key: one.node, title: `${one.node}: ${percent(one.share)}`, style: { "--share": one.share, "--color": colorOf(one.node) } }, one.share > 0.09 && `${one.node} ${percent(one.share)}`),
    ),
  );
}

function blocks() {
  return h(
    "section",
    { "aria-labelledby": "blocks" },
    h("h2", { id: "blocks" }, "Blocked clients", h("button", { onclick: () => act.block() }, "Block clients…")),
    live.blocks.length === 0
      ? h("p.empty", null, "No client is blocked.")
      : h(
          "div.scroll",
          null,
          h(
            "table",
            null,
            h("thead", null, h("tr", null, ["Clients", "Reason", "Ends in", "Dropped packets", ""].map((name) => h("th", null, name)))),
            h(
              "tbody",
              null,
              live.blocks.map((block) =>
                h(
                  "tr",
                  { key: block.cidr },
                  h("td", null, block.cidr),
                  h("td.text", null, block.reason),
                  h("td", null, block.ms_left === null ? "no end" : duration(block.ms_left)),
                  h("td", null, count(block.packets)),
                  h("td", null, h("button", { onclick: () => act.unblock(block.cidr) }, "Unblock…")),
                ),
              ),
            ),
          ),
        ),
  );
}
