/** One service: its nodes with their state in it, their open connections, and the last check of each replica. */
import { endConnections } from "./connections.js";
import { h } from "./dom.js";
import { allFindings, findingList } from "./findings.js";
import { count, duration, percent, sentence, words } from "./format.js";
import { live, readLocal } from "./live.js";
import { nodeLink } from "./node.js";
import { Pages } from "./pages.js";
import { badge, missingReplicas, stateLinks, table } from "./parts.js";
import { readRows, serviceRow } from "./services.js";
import { totalsSection } from "./traffic.js";

/** @typedef {import("./live.js").Schemas} Schemas */

/** @type {Record<Schemas["ServiceNode"]["state"], string>} */
const tones = {
  active: "good",
  starting: "good",
  standby: "lead",
  checking: "lead",
  draining: "warn",
  failing: "bad",
  down: "bad",
  blacklisted: "bad",
  absent: "bad",
};

/** @type {Record<Schemas["LastCheck"]["outcome"], string>} */
const checkTones = { passed: "good", failed: "bad", unreached: "bad", draining: "warn" };

/** Two states have other names in the answer than on all pages. @param {string} state */
const wordFor = (state) => ({ active: "routable", checking: "probing" })[state] ?? state;

const pages = new Pages(100);

/** @type {{ service: Schemas["Service"], list: Schemas["ServiceNodes"] } | null} */
let shown = null;

/** @param {string} name @param {string} state of the nodes to show; empty for all */
export async function readService(name, state) {
  if (shown && shown.service.name !== name) [shown, pages.search] = [null, ""];
  const path = `services/${encodeURIComponent(name)}`;
  const [service, list] = await Promise.all([readLocal(path), pages.read(`${path}/nodes`, { state })]);
  await readRows([service], service.table_digest);
  shown = { service, list };
}

/** @param {string} name @param {string} state of the nodes to show; empty for all */
export function serviceView(name, state) {
  if (shown?.service.name !== name)
    return h("p.empty", null, live.problem ? h("a", { href: "#services" }, "All services") : "Waiting for the replica…");
  const { service, list } = shown;
  const total = list.states.reduce((sum, { nodes }) => sum + nodes, 0);
  const open = openOf(list);
  const emptyText = total === 0 ? "The service has no nodes." : "No node matches.";
  return [
    serviceRow(service),
    h(
      "ul.chips",
      { "aria-label": "Settings" },
      settings(service).map((text) => text && h("li", null, text)),
    ),
    findingList(allFindings().filter((one) => one.service === name)),
    service.warning && h("p.finding.warn", null, sentence(service.warning)),
    service.checking && h("p.finding.warn", null, "The service is new or changed, and waits for the checks of its nodes."),
    totalsSection(service),
    h(
      "section",
      { key: "nodes", "aria-labelledby": "service-nodes" },
      h(
        "h2",
        { id: "service-nodes" },
        "Nodes",
        h("small", null, open === null ? "replicas do not count UDP flows with L2 and L3" : `open connections: ${open}`),
        missingReplicas(list.replicas),
        list.open_connections !== null && h("button", { key: "end", onclick: () => endConnections({ service: name }) }, "End connections…"),
      ),
      h(
        "div.filters",
        null,
        pages.searchField("Search the nodes of the service", "Name or address"),
        stateLinks(
          `#services/${name}`,
          wordFor(state),
          total,
          list.states.map((one) => [wordFor(one.state), one.nodes]),
        ),
        pages.buttons(),
      ),
      list.nodes.length === 0
        ? h("p.empty", null, emptyText)
        : table(["Node", "State", "Address", "#Weight", "#Share", "#Open", "Last checks"], list.nodes.map(row)),
    ),
  ];
}

/** @param {Schemas["Service"]} service */
function settings({ scheduler, check, protocol, slow_start: slowStart, backup_nodes: backups, min_nodes: least, policy, ...rest }) {
  const limits = policy?.client_limits;
  return [
    `scheduler ${words(scheduler)}${policy?.failback === false ? ", no failback" : ""}`,
    check
      ? `check ${[check.type, check.path, check.port && `on port ${check.port}`].filter(Boolean).join(" ")}`
      : rest.port === rest.last_port && `check ${protocol}`,
    backups.length > 0 && `backup nodes below ${least}${policy?.backup_use === "first" ? ", one at a time" : ""}`,
    slowStart && `slow start ${slowStart}`,
    policy?.flow_grace && `flow grace ${policy.flow_grace}`,
    policy?.idle_timeout && `idle timeout ${policy.idle_timeout}`,
    rest.withdraw_after && `withdrawn after ${rest.withdraw_after} without a node`,
    rest.log_connections && "connections are logged",
    typeof rest.syn_cookies === "boolean" && `SYN cookies ${rest.syn_cookies ? "during floods" : "off"}`,
    limits?.connections && `${count(limits.connections)} connections for each client`,
    limits?.per_second && `${count(limits.per_second)} new ones per second for each client`,
  ].map((text) => text || null);
}

/** @param {Schemas["ServiceNodes"] | Schemas["ServiceNode"]} counted */
function openOf({ open_connections: tracked, direct_connections: direct }) {
  if (direct) return `${direct.shared ? "at most " : ""}${count(direct.open)}`;
  return tracked === null ? null : count(tracked);
}

/** @param {Schemas["ServiceNode"]} node */
function row(node) {
  const exists = node.state !== "absent";
  const noChecksText = exists && !node.defined ? "by gale-node" : "–";
  return h(
    "tr",
    { key: node.id },
    h("td", null, exists ? nodeLink(node.id) : node.id),
    h(
      "td.text",
      null,
      badge(wordFor(node.state), tones[node.state]),
      node.backup && badge("backup", "lead"),
      typeof node.down_for_ms === "number" && ` for ${duration(node.down_for_ms)}`,
      node.reason && h("small.line", null, node.reason),
    ),
    h("td", null, node.address || "–"),
    h("td.number", null, exists ? count(node.weight) : "–"),
    h("td.number", null, node.share > 0 ? percent(node.share) : "–"),
    h("td.number", null, (exists && openOf(node)) || "–"),
    h("td.text", null, node.checks.length > 0 ? checks(node.checks) : h("small", null, noChecksText)),
  );
}

/** One line for all replicas that have found the same. @param {Schemas["LastCheck"][]} all */
function checks(all) {
  const key = (/** @type {Schemas["LastCheck"]} */ { outcome, detail }) => `${outcome} ${detail}`;
  return [...new Map(all.map((check) => [key(check), check])).values()].map((check) => {
    const replicas = all.filter((other) => key(other) === key(check)).map(({ replica }) => replica);
    return h(
      "p",
      null,
      badge(check.outcome === "unreached" ? "unreachable" : check.outcome, checkTones[check.outcome]),
      " ",
      check.detail,
      " ",
      h("small", null, `by ${replicas.join(", ")}`),
    );
  });
}
