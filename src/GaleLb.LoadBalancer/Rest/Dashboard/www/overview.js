/** The first view: what is wrong, the state of all services, the traffic, replicas, addresses and blocks. */
import { act } from "./actions.js";
import { addressSection, floatingSection } from "./addresses.js";
import { h } from "./dom.js";
import { allFindings, findingList, healthLine } from "./findings.js";
import { count, duration, percent } from "./format.js";
import { compare, live } from "./live.js";
import { Pages } from "./pages.js";
import { badge, missingReplicas, table } from "./parts.js";
import { ServiceList } from "./services.js";
import { statesSection } from "./states.js";
import { traffic, trafficSection } from "./traffic.js";

/** @typedef {import("./live.js").Schemas} Schemas */

/** How many log entries a replica may be behind, as in the alert rules. */
const lagMax = 100;

/** From this share on, a limit is near, as in the alert rules. */
const nearlyFull = 0.8;

const serviceList = new ServiceList(10);
const blockPages = new Pages(10);

/** @type {Schemas["Block"][] | null} null until everything has been read once */
let blocked = null;

/** @type {Schemas["CountingReplica"][]} */
let countedBy = [];

export async function readOverview() {
  const [answer] = await Promise.all([blockPages.read("blocks"), serviceList.read()]);
  [blocked, countedBy] = [answer.blocks, answer.counted_by ?? []];
}

export function overview() {
  const { status, cluster } = live;
  if (!status || !cluster || !blocked) return h("p.empty", null, "Waiting for the replica…");
  return [
    healthLine(),
    findingList(allFindings(), status.health.findings_omitted),
    statesSection(),
    floatingSection(),
    trafficSection(),
    replicas(cluster),
    addressSection(),
    services(),
    blocks(blocked),
  ];
}

/** @param {Schemas["Cluster"]} cluster */
function replicas(cluster) {
  const newest = Math.max(...cluster.members.map((member) => member.applied_index ?? 0));
  return h(
    "section",
    { "aria-labelledby": "replicas" },
    h("h2", { id: "replicas" }, "Replicas", h("small", null, `term ${cluster.term}`)),
    table(
      ["Replica", "Role", "Log", "Table", "Flow table", "Source ports, fullest node", "Version"],
      cluster.members
        .sort((a, b) => compare(a.address, b.address))
        .map((member) => {
          const behind = newest - (member.applied_index ?? 0);
          const isThis = member.id === live.status?.replica.id;
          const capacity = traffic?.replicas.find((one) => one.id === member.id)?.capacity;
          const ports = capacity?.source_ports[0];
          const role = badge(member.role, member.role === "leader" ? "lead" : "good");
          const progress = behind > lagMax ? badge(`${count(behind)} behind`, "warn") : count(member.applied_index ?? 0);
          return h(
            "tr",
            { key: member.id },
            h("td", { title: `id ${member.id}` }, member.address, isThis && h("small", null, " this one")),
            h(
              "td",
              null,
              member.reachable ? role : badge("no answer", "bad"),
              member.witness && h("small", null, " witness"),
              member.drained && h("small", null, " drained"),
            ),
            h("td", null, member.reachable ? progress : "–"),
            h(
              "td",
              null,
              member.reachable && member.table_digest ? h("code", { title: member.table_digest }, member.table_digest.slice(0, 8)) : "–",
            ),
            h("td", null, capacity ? gauge(capacity.flows, capacity.flows_max, "connections") : "–"),
            h("td", null, ports ? [gauge(ports.used, ports.ports, "ports"), h("small", null, ` ${ports.node}`)] : "–"),
            h("td", null, member.version ?? "–"),
          );
        }),
    ),
  );
}

/** @param {number} used @param {number} most @param {string} unit */
function gauge(used, most, unit) {
  const share = used / most;
  const title = `${count(used)} of ${count(most)} ${unit}`;
  return h(
    share >= nearlyFull ? "span.gauge.bad" : "span.gauge.lead",
    { title },
    h("i", { style: { "--share": Math.min(1, share) } }),
    percent(share),
  );
}

function services() {
  const { total, size } = serviceList.pages;
  return h(
    "section",
    { "aria-labelledby": "services" },
    h("h2", { id: "services" }, "Traffic of services", h("small", null, count(total || serviceList.services.length))),
    serviceList.rows(),
    total > size && h("a.button", { href: "#services" }, `Show all ${count(total)}`),
  );
}

/** @param {Schemas["Block"][]} page */
function blocks(page) {
  const isLong = blockPages.total > blockPages.size || blockPages.search !== "";
  const emptyText = isLong ? "No range matches." : "No client is blocked.";
  return h(
    "section",
    { "aria-labelledby": "blocks" },
    h(
      "h2",
      { id: "blocks" },
      "Blocked clients",
      missingReplicas(countedBy),
      h("button", { key: "block", onclick: () => act.block() }, "Block clients…"),
    ),
    isLong &&
      h("div.filters", { key: "filters" }, blockPages.searchField("Search blocked clients", "Range or reason"), blockPages.buttons()),
    page.length === 0 ? h("p.empty", null, emptyText) : table(["Clients", "Reason", "Ends in", "Dropped packets", ""], page.map(blockRow)),
  );
}

/** @param {Schemas["Block"]} block */
function blockRow(block) {
  return h(
    "tr",
    { key: block.cidr },
    h("td", null, block.cidr),
    h("td.text", null, block.reason),
    h("td", null, block.ms_left === null ? "no end" : duration(block.ms_left)),
    h("td", null, count(block.cluster_packets ?? block.packets)),
    h("td", null, h("button", { onclick: () => act.unblock(block.cidr) }, "Unblock…")),
  );
}
