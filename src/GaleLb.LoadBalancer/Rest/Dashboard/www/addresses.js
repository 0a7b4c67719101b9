/** Which replica holds each address. */
import { h } from "./dom.js";
import { compare, hasLeader, live, readLocal } from "./live.js";
import { badge, firstOf, table } from "./parts.js";

/** @typedef {import("./live.js").Schemas["Address"]} Address */

/** @type {Address[]} */
let addresses = [];

export async function readAddresses() {
  /** @type {Address[]} */
  const all = (await readLocal("addresses")).addresses;
  // The log still names a holder after that one has stopped answering.
  addresses = all.map((one) => (one.unserved ? { ...one, holder: null, holder_address: null } : one));
}

const heldBy = () => (hasLeader() ? "held by" : "last held by");

/** @param {string | null} id */
const member = (id) => live.cluster?.members.find((one) => one.id === id);

/** @param {string} address of a service */
export function withHolder(address) {
  const found = addresses.find((one) => one.address === address);
  if (found?.unserved) return `${address} (unserved)`;
  return found?.holder_address ? `${address} (${heldBy()} ${found.holder_address})` : address;
}

/** The states of a floating address, the worst first. */
const tones = { "no holder": "bad", "no answer": "bad", "holder fails": "bad", "standby fails": "warn", held: "good" };

/** One tile for each section of floating addresses. */
export function floatingSection() {
  const names = [...new Set(addresses.flatMap(({ floating }) => floating ?? []))].sort(compare);
  if (names.length === 0) return null;
  const sections = names.map((name) => addresses.filter(({ floating }) => floating === name));
  const rank = (/** @type {Address[]} */ section) => Object.keys(tones).indexOf(floatingState(section));
  return h(
    "section",
    { key: "floating", "aria-labelledby": "floating" },
    h("h2", { id: "floating" }, "Floating addresses"),
    h("div.states", null, h("div.detailed", null, sections.sort((a, b) => rank(a) - rank(b)).map(floatingTile))),
  );
}

/** @param {Address[]} section @returns {keyof typeof tones} */
function floatingState(section) {
  if (section.some(({ holder }) => !holder)) return "no holder";
  const [{ holder, holder_address: holderAddress, checks }] = section;
  if (member(holder)?.reachable === false) return "no answer";
  const failing = (checks ?? []).filter(({ result }) => result === "fails");
  if (failing.some(({ replica }) => replica === holderAddress)) return "holder fails";
  return failing.length > 0 ? "standby fails" : "held";
}

/** @param {Address[]} section */
function floatingTile(section) {
  const [{ floating, address, holder_address: holder, checks }] = section;
  const state = floatingState(section);
  return h(
    `article.finding.${tones[state]}`,
    { key: floating },
    h("strong", null, floating),
    " ",
    badge(state, tones[state]),
    h("small.line", null, address, section.length > 1 && ` and ${section.length - 1} more`, holder && `, ${heldBy()} ${holder}`),
    checks?.map(({ replica, detail }) => detail && h("p", { key: replica }, `${replica}: ${detail}`)),
  );
}

/** Nothing if the cluster assigns no address, as when routers or another program decide. */
export function addressSection() {
  const assigned = addresses.filter(({ epoch, floating }) => epoch !== null || floating);
  if (assigned.length === 0) return null;
  const holders = [...new Set(assigned.map((one) => one.holder_address ?? ""))].sort(compare);
  return h(
    "section",
    { key: "addresses", "aria-labelledby": "addresses" },
    h("h2", { id: "addresses" }, "Addresses"),
    table(
      [
        hasLeader() ? "Held by" : "Last held by",
        assigned.some((one) => one.floating) ? "Service and floating addresses" : "Service addresses",
        "Source addresses",
      ],
      holders.map((holder) => row(holder, assigned.filter((one) => (one.holder_address ?? "") === holder))),
    ),
  );
}

/** @param {string} holder empty for none @param {Address[]} held */
function row(holder, held) {
  const cell = (/** @type {Address[]} */ some) => h("td.text", null, some.length === 0 ? "–" : firstOf(4, some.map(line)));
  return h(
    "tr",
    { key: holder },
    h("td", null, holder || badge("no replica", "bad"), " ", member(held[0].holder)?.reachable === false && badge("no answer", "bad")),
    cell(held.filter((one) => !one.source_of)),
    cell(held.filter((one) => one.source_of)),
  );
}

/** @param {Address} address */
function line({ address, services, source_of: home, holder, next, floating }) {
  const names = services.length > 5 ? `${services.length} services` : services.join(", ");
  return h(
    "p",
    { key: address },
    `${address} `,
    h("small", null, home && home !== holder ? `for ${member(home)?.address ?? home}` : (floating ?? names)),
    next && [" ", badge(`moves to ${member(next)?.address ?? next}`, "warn")],
  );
}
