/** The list of services, each with its traffic and the shares of its nodes. */
import { readAddresses, withHolder } from "./addresses.js";
import { h } from "./dom.js";
import { count, percent, rate } from "./format.js";
import { compare, readLocal } from "./live.js";
import { Pages } from "./pages.js";
import { serviceLink } from "./parts.js";
import { readStates, stateOf } from "./states.js";
import { chart, colorOf, readTraffic, traffic } from "./traffic.js";

/** @typedef {import("./live.js").Schemas} Schemas */

/** With more nodes a service shows their number. */
const segmentsMax = 40;

/** @type {Map<string, Schemas["RingShare"][]>} the nodes of the services that are shown, largest share first */
let rings = new Map();
let ringsOf = "";

/**
 * Reads what the rows of these services show.
 * @param {Schemas["Service"][]} services
 * @param {string | null | undefined} table the digest of the forwarding table; rings do not change without it
 */
export async function readRows(services, table) {
  const drawn = services.filter(({ nodes }) => nodes > 0 && nodes <= segmentsMax).map(({ name }) => name);
  const wanted = `${table} ${drawn}`;
  const [read] = await Promise.all([
    ringsOf !== wanted && Promise.all(drawn.map(readRing)),
    readTraffic(services.map(({ name }) => name)),
    readStates(),
    readAddresses(),
  ]);
  if (read) [rings, ringsOf] = [new Map(read), wanted];
}

/** @param {string} name */
async function readRing(name) {
  /** @type {Schemas["Ring"]} */
  const { shares } = await readLocal(`services/${encodeURIComponent(name)}/ring`);
  return /** @type {const} */ ([name, shares.sort((a, b) => b.share - a.share || compare(a.node, b.node))]);
}

export class ServiceList {
  /** @type {Schemas["Service"][]} */
  services = [];

  /** @param {number} size */
  constructor(size) {
    this.pages = new Pages(size);
  }

  async read() {
    /** @type {Schemas["Services"]} */
    const answer = await this.pages.read("services");
    const services = answer.services.slice(0, this.pages.size);
    await readRows(services, answer.table_digest);
    this.services = services;
  }

  rows = () => this.services.map(serviceRow);
}

const list = new ServiceList(25);

export const readServices = () => list.read();

export function servicesView() {
  return [
    h("div.filters", null, list.pages.searchField("Search services", "Name, address or port"), list.pages.buttons()),
    list.rows(),
    list.services.length === 0 && list.pages.search !== "" && h("p.empty", null, "No service matches."),
  ];
}

/** @param {Schemas["Service"]} service */
export function serviceRow(service) {
  const now = traffic?.services.find(({ name }) => name === service.name);
  const facts = [
    service.addresses.map(withHolder).join(", ") || "each replica's address",
    `port ${service.ports?.join(", ") ?? (service.port === service.last_port ? service.port : `${service.port}-${service.last_port}`)}`,
    service.protocol,
    service.forwarding,
    service.proxy_protocol && "PROXY protocol",
    service.allow.length > 0 && `only for ${service.allow.join(", ")}`,
  ];
  return h(
    "article.service",
    { key: service.name },
    h("div", null, h("h3", null, serviceLink(service.name)), h("small", null, facts.filter(Boolean).join(", "))),
    h("div", null, stateOf(service.name), shares(service)),
    h("div.numbers", null, chart(now?.history, `New connections of ${service.name}`)),
    number(rate(now?.connections), "conn/s"),
    number(rate(now?.packets), "packets/s"),
    number(rate(now?.bytes, "B"), "per second"),
  );
}

/** @param {string} value @param {string} unit */
const number = (value, unit) => h("p.number", null, h("b", null, value), h("small", null, unit));

/** The share of new connections that each node gets. @param {Schemas["Service"]} service */
function shares({ name, nodes }) {
  const ring = rings.get(name);
  if (nodes === 0) return h("div.shares.none", null, "no node takes connections");
  if (!ring)
    return h("div.shares", null, h("span", { key: "all", style: { "--share": 1, "--color": "var(--series)" } }, `${count(nodes)} nodes`));
  return h(
    "div.shares",
    { role: "img", "aria-label": ring.map((one) => `${one.node} ${percent(one.share)}`).join(", ") },
    ring.map((one) =>
      h(
        "span",
        { key: one.node, title: `${one.node}: ${percent(one.share)}`, style: { "--share": one.share, "--color": colorOf(one.node) } },
        one.share > 0.09 && `${one.node} ${percent(one.share)}`,
      ),
    ),
  );
}
