/** One node: its state in a few words, and the dialog with its details and what can be done with it. */
import { act } from "./actions.js";
import { ApiError } from "./api.js";
import { endConnections } from "./connections.js";
import { h, render } from "./dom.js";
import { allFindings, findingList } from "./findings.js";
import { clock, count, duration, rate, words } from "./format.js";
import { live, readLocal, sleep } from "./live.js";
import { badge, missingReplicas, serviceLink } from "./parts.js";

/** @typedef {import("gale-api").components["schemas"]["Node"]} Node */

const tones = new Map([
  ["routable", "good"],
  ["probing", "lead"],
  ["draining", "warn"],
  ["blacklisted", "bad"],
  ["down", "bad"],
]);

/** Whether the node serves only some of its services. @param {Node} node */
const isFailing = (node) => node.state === "routable" && node.not_serving.length > 0;

/** @param {Node} node */
const findingsOf = (node) => allFindings().filter((one) => one.node === node.id);

/** They are counted only on request. @param {Node} node */
export const openConnections = ({ cluster_open_connections: open }) => (typeof open === "number" ? count(open) : "–");

/** @param {Node} node */
export const stateBadges = (node) => [
  isFailing(node) ? badge("routable, failing", "warn") : badge(node.state, tones.get(node.state) ?? "warn"),
  node.suspect && badge("suspect", "warn"),
  live.status?.findings.some((one) => one.node === node.id) && badge("finding", "bad"),
];

/** The reason of a ban is free text and is shown unchanged. @param {Node} node */
export function reason(node) {
  if (node.state === "blacklisted") return node.reason;
  const failing = isFailing(node) && `fails the check of ${node.not_serving.join(", ")}`;
  const draining = node.drain_requests.length > 0 && `asks to drain ${node.drain_requests.join(", ")}`;
  return [words(node.reason ?? ""), failing, draining].filter(Boolean).join("; ");
}

/** @param {string} id */
export const nodeLink = (id) => h("button.link", { title: id, onclick: () => details(id) }, id);

/** @param {string} id */
async function details(id) {
  const dialog = document.createElement("dialog");
  const close = h("button.primary", { key: "close", onclick: () => dialog.close() }, "Close");
  const draw = (/** @type {import("./dom.js").Content} */ content, /** @type {import("./dom.js").Content} */ buttons = null) =>
    render(dialog, h("h2", null, id), content, h("footer", { key: "buttons" }, buttons, close));
  draw(h("p", null, "Reading…"));
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("click", ({ target }) => target instanceof HTMLAnchorElement && dialog.close());
  document.body.append(dialog);
  dialog.showModal();
  while (dialog.open) {
    try {
      // Only the list has rates. It compares names without their case.
      const list = await readLocal("nodes", { name: id, rates: true, open: true });
      /** @type {Node | undefined} */
      const node = list.nodes.find((/** @type {Node} */ one) => one.id === id);
      if (node) draw([findingList(findingsOf(node)), facts({ ...node, counted_by: list.counted_by })], actions(node, dialog));
      else draw(h("p", null, "The node has been removed."));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      draw(h("p.finding.bad", null, error.message));
    }
    await sleep(2000);
  }
}

/** @param {Node} node */
function facts(node) {
  const links = (/** @type {string[]} */ services) => services.map((name, at) => [at > 0 && ", ", serviceLink(name)]);
  /** @type {[string, import("./dom.js").Content][]} */
  const all = [
    ["State", stateBadges(node)],
    ["Reason", reason(node)],
    ["Banned until", node.blacklisted_until && clock(node.blacklisted_until)],
    [
      "Address",
      node.address && `${node.address}${node.port ? `, port ${node.port}` : ""}${node.resolved ? "" : ", not reached by this replica"}`,
    ],
    ["Second address", node.second_address],
    ["Failing there for", !!node.second_not_serving?.length && links(node.second_not_serving)],
    ["Health checks", [node.defined && "by the replicas", node.check_failure].filter(Boolean).join("; ")],
    ["Failing for", node.not_serving.length > 0 && links(node.not_serving)],
    ["Services", node.services.length > 0 ? links(node.services) : "all that do not list other nodes"],
    ["Weight", count(node.weight)],
    ["Connections", [`${openConnections(node)} open `, missingReplicas(node.counted_by ?? [])]],
    ["Limit", node.max_connections && `at most ${count(node.max_connections)} through each replica`],
    ["Last heartbeat", !node.defined && `${duration(node.last_heartbeat_ms_ago)}${node.replica ? ` ago, through ${node.replica}` : ""}`],
    ["Failures", count(node.fails)],
    [
      "Traffic",
      `${rate(node.rates?.connections)} connections, ${rate(node.rates?.packets)} packets, ${rate(node.rates?.bytes, "B")} per second`,
    ],
    ["Note", node.warning],
  ];
  return h(
    "dl",
    null,
    all.filter(([, value]) => value).map(([name, value]) => h("div", { key: name }, h("dt", null, name), h("dd", null, value))),
  );
}

/** @param {Node} node @param {HTMLDialogElement} dialog */
function actions(node, dialog) {
  const button = (/** @type {string} */ text, /** @type {(node: string, weight: number) => void} */ action) =>
    h("button", { key: text, onclick: () => (dialog.close(), action(node.id, node.weight)) }, text);
  return [
    node.drained || node.state === "draining" ? button("End drain…", act.undrain) : button("Drain…", act.drain),
    button("Weight…", act.weight),
    node.state === "blacklisted" ? button("Lift ban…", act.unban) : button("Ban…", act.ban),
    button("End connections…", (id) => endConnections({ node: id })),
  ];
}
