/** The state of every service, the worst first. */
import { h } from "./dom.js";
import { isFlooded } from "./findings.js";
import { count } from "./format.js";
import { readLocal } from "./live.js";
import { badge } from "./parts.js";

/** @typedef {import("./live.js").Schemas} Schemas */
/** @typedef {Schemas["ServiceSummary"]} Summary */

/** @type {Record<Summary["state"], string>} */
const tones = { down: "bad", failing: "bad", degraded: "warn", draining: "warn", checking: "lead", healthy: "good" };

/** With more services, the healthy ones show only their names. */
const detailedMax = 20;

/** @type {Pick<Schemas["ServiceStates"], "services">} */
export let states = { services: [] };

export async function readStates() {
  states = await readLocal("service-states");
}

/** @param {string} name of a service */
export function stateOf(name) {
  const found = states.services.find((one) => one.name === name);
  return found && h("small", null, badges(found), " ", nodesOf(found));
}

/** @param {Summary} summary */
const badges = ({ name, state }) => [badge(state, tones[state]), isFlooded(name) && [" ", badge("flooded", "warn")]];

export function statesSection() {
  const { services } = states;
  if (services.length === 0) return null;
  const isBrief = (/** @type {Summary} */ { name, state }) => state === "healthy" && services.length > detailedMax && !isFlooded(name);
  const counts = Object.entries(tones).map(([state, tone]) => {
    const { length } = services.filter((one) => one.state === state);
    return length > 0 && badge(`${count(length)} ${state}`, tone);
  });
  return h(
    "section",
    { key: "states", "aria-labelledby": "states" },
    h("h2", { id: "states" }, "Services", h("span", null, counts)),
    h(
      "div.states",
      null,
      h("div.detailed", null, services.filter((one) => !isBrief(one)).map(tile)),
      h("div.brief", null, services.filter(isBrief).map(chip)),
    ),
  );
}

/** @param {Summary} one */
const chip = (one) => h("a.badge.good", { key: one.name, href: `#services/${one.name}`, title: nodesOf(one) }, one.name);

/** @param {Summary} one */
const tile = (one) =>
  h(
    `a.finding.${tones[one.state]}`,
    { key: one.name, href: `#services/${one.name}` },
    h("strong", null, one.name),
    " ",
    badges(one),
    h("small.line", null, nodesOf(one)),
  );

/** @param {Summary} summary */
function nodesOf({ nodes, active, standby, failed, draining, findings, unserved_addresses: unserved }) {
  if (unserved > 0) return `no replica answers for ${unserved === 1 ? "1 address" : `${count(unserved)} addresses`}`;
  const others = Object.entries({ standby, failed, draining, [findings === 1 ? "finding" : "findings"]: findings });
  const first = nodes === 0 ? "no nodes" : `${count(active)} of ${count(nodes)} routable`;
  return [first, ...others.filter(([, number]) => number > 0).map(([word, number]) => `${count(number)} ${word}`)].join(", ");
}
