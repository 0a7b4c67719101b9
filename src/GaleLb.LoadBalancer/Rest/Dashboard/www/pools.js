/** The pools of addresses: how full they are, and who has the addresses of one. */
import { h } from "./dom.js";
import { count, sentence } from "./format.js";
import { live, readLocal } from "./live.js";
import { Pages } from "./pages.js";
import { badge, serviceLink, table } from "./parts.js";

/** @typedef {import("./live.js").Schemas} Schemas */

/** A pool is nearly empty below this share of free addresses, as in the alert rules. */
const freeMin = 0.1;

const pages = new Pages(100);

/** @type {{ name: string, pools: Schemas["Pool"][] } | null} all pools, or the one with this name */
let shown = null;

/** @param {string} name empty for all */
export async function readPools(name) {
  if (shown && shown.name !== name) [shown, pages.search] = [null, ""];
  shown = { name, pools: name ? [await pages.read(`pools/${encodeURIComponent(name)}`)] : (await readLocal("pools")).pools };
}

/** @param {string} name empty for all */
export function poolsView(name) {
  if (shown?.name !== name)
    return h("p.empty", null, live.problem && name ? h("a", { href: "#pools" }, "All pools") : "Waiting for the replica…");
  const { pools } = shown;
  if (pools.length === 0)
    return h("p.empty", null, "There is no pool. [[pools]] in lb.toml defines addresses that groups can claim, as for Kubernetes.");
  return [
    pools.map(
      (pool) => pool.warning && h("p.finding.warn", { key: pool.name }, h("strong", null, `${pool.name}: `), sentence(pool.warning)),
    ),
    h(
      "section",
      { key: "pools" },
      table(
        ["Pool", "Family", "Addresses", "For", "#Size", "#Assigned", "#Free"],
        pools.map((pool) => pool.families.map((family) => familyRow(pool, family))),
      ),
    ),
    name !== "" && assignments(pools[0].assignments ?? []),
  ];
}

/** IPv6 prefixes have too many addresses for digits. @param {number} value */
const amount = (value) => (value < 1e12 ? count(value) : value.toExponential(1).replace("+", ""));

/** @param {Schemas["Pool"]} pool @param {Schemas["PoolFamily"]} use */
function familyRow({ name, addresses, auto_assign, namespaces }, { family, size, assigned, outside, free }) {
  const isV6 = family === "ipv6";
  const shortageTone = free === 0 ? "bad" : "warn";
  return h(
    "tr",
    { key: `${name} ${family}` },
    h("td", null, h("a", { href: `#pools/${name}` }, name)),
    h("td", null, isV6 ? "IPv6" : "IPv4"),
    h("td", null, addresses.filter((item) => item.includes(":") === isV6).join(", ") || badge("removed", "warn")),
    h("td", null, namespaces.join(", ") || "all namespaces", !auto_assign && ", only if named"),
    h("td.number", null, amount(size)),
    h("td.number", null, outside > 0 && [badge(`${count(outside)} outside`, "warn"), " "], count(assigned)),
    h("td.number", null, free < size * freeMin ? badge(amount(free), shortageTone) : amount(free)),
  );
}

/** @param {Schemas["Assignment"][]} list */
function assignments(list) {
  const row = (/** @type {Schemas["Assignment"]} */ { address, group, key, services, outside }) =>
    h(
      "tr",
      { key: address },
      h("td", null, address, outside && [" ", badge("outside", "warn")]),
      h("td", null, group),
      h("td", null, key),
      h(
        "td",
        null,
        services.map((service) => [serviceLink(service), " "]),
      ),
    );
  const emptyText = pages.search ? "No assignment matches." : "No address is assigned.";
  return h(
    "section",
    { key: "assignments", "aria-labelledby": "assignments" },
    h("h2", { id: "assignments" }, "Assignments"),
    h("div.filters", null, pages.searchField("Search assignments", "Address, group or key"), pages.buttons()),
    list.length > 0 ? table(["Address", "Group", "Key", "Services"], list.map(row)) : h("p.empty", null, emptyText),
  );
}
