/** Draws the findings of the status. The replica decides what is wrong, and sends the worst first. */
import { h } from "./dom.js";
import { count, sentence } from "./format.js";
import { compare, live } from "./live.js";
import { badge, firstOf, serviceLink } from "./parts.js";

/** @typedef {import("./live.js").Schemas["Finding"]} Finding */

/** @type {Record<string, string>} */
const tones = { ok: "good", note: "lead", outage: "bad" };

/** @param {string} severity */
export const toneOf = (severity) => tones[severity] ?? "warn";

/** Says whether clients are served. */
export function healthLine() {
  const health = live.status?.health;
  return health && h(`p.finding.${toneOf(health.state)}`, { key: "health", role: "status" }, sentence(health.summary));
}

export const allFindings = () => live.status?.health.findings ?? [];

/** @param {string} service */
export const isFlooded = (service) => allFindings().some((one) => one.code === "syn_flood" && one.service === service);

/** A flood that costs no clients is only a note, but it explains the traffic on the page. @param {Finding[]} same */
const isFolded = ([{ severity, code }]) => severity === "note" && code !== "syn_flood";

/** One line for all replicas that have found the same. @param {Finding[]} findings @param {number} [omitted] */
export function findingList(findings, omitted = 0) {
  /** @type {Map<string, Finding[]>} */
  const groups = new Map();
  for (const finding of findings) {
    const key = JSON.stringify({ ...finding, replica: null });
    groups.set(key, [...(groups.get(key) ?? []), finding]);
  }
  const notes = [...groups.values()].filter(isFolded);
  const urgent = [...groups.values()].filter((same) => !isFolded(same));
  const folded = notes.length === 1 ? "1 note" : `${count(notes.length)} notes`;
  return h(
    "div.findings",
    { key: "findings" },
    firstOf(4, urgent.map(line)),
    notes.length > 0 && h("details.notes", { key: "notes" }, h("summary", null, folded), notes.map(line)),
    omitted > 0 && h("p.finding.lead", null, `Further findings that the replicas do not list: ${count(omitted)}.`),
  );
}

/**
 * @param {string} text
 * @param {string[]} commands are shown as code, without their backticks
 */
const withCommands = (text, commands) =>
  text.split(/(`[^`]+`)/).map((part) => (commands.includes(part.slice(1, -1)) ? h("code", null, part.slice(1, -1)) : part));

/** @param {Finding[]} same */
function line(same) {
  const [{ code, severity, service, node, subject, message, mentions }] = same;
  const replicas = same.flatMap(({ replica }) => replica ?? []).sort(compare);
  const about = [service && ["service ", serviceLink(service)], node && `node ${node}`, subject].filter(Boolean);
  return h(
    `p.finding.${toneOf(severity)}`,
    null,
    badge(severity, toneOf(severity)),
    " ",
    h("strong", null, code, about.map((part) => [", ", part]), ": "),
    withCommands(sentence(message), mentions?.commands ?? []),
    replicas.length > 0 && h("small", null, ` Found by ${replicas.join(", ")}.`),
  );
}
