/** The open connections through all replicas: who has most, and the dialog that ends them. */
import { act } from "./actions.js";
import { read, write } from "./api.js";
import { h, render } from "./dom.js";
import { count, percent, sentence } from "./format.js";
import { badge, missingReplicas, serviceLink, table } from "./parts.js";

/** @typedef {import("./live.js").Schemas} Schemas */
/** @typedef {import("./dom.js").Content} Content */

/** @type {Schemas["TopConnections"] | null} */
let top = null;

export async function readConnections() {
  top = await read("connections/top");
}

export function connectionsView() {
  if (!top) return h("p.empty", null, "Waiting for the replica…");
  const open = largestOf("Open", top.connections);
  return [
    h("h2", null, "Most open connections", h("small", null, `${count(top.connections)} in all`), missingReplicas(top.replicas)),
    top.connections === 0
      ? h("p.empty", null, "No connection is open.")
      : [
          open("Client", top.clients, (client) => [endButton({ client }), " ", blockButton(client)]),
          open("Service", top.services, (service) => endButton({ service }), serviceLink),
          open("Node", top.nodes, (node) => endButton({ node })),
        ],
    top.recent && recentSection(top.recent),
    top.note && h("p.empty", null, sentence(top.note)),
  ];
}

/** A client that floods a service with short connections has hardly any open ones. @param {Schemas["RecentConnections"]} all */
function recentSection(all) {
  const recent = largestOf("Recent", all.connections);
  return h(
    "section",
    { key: "recent" },
    h("h2", null, "Recent connections", h("small", null, `${count(all.connections)} ended or half-open`)),
    all.connections > 0 && [recent("Client", all.clients, blockButton), recent("Service", all.services, () => null, serviceLink)],
  );
}

/** @param {Record<string, string>} filter */
const endButton = (filter) => h("button", { onclick: () => endConnections(filter) }, "End…");

/** @param {string} client */
const blockButton = (client) => h("button", { onclick: () => act.block(client) }, "Block…");

/**
 * Returns a function that draws one table of counts, with their shares of all connections of that kind.
 * @param {string} kind
 * @param {number} all
 * @returns {(title: string, counts: Schemas["ConnectionCount"][], buttons: (name: string) => Content, show?: (name: string) => Content)
 *   => Content}
 */
function largestOf(kind, all) {
  return (title, counts, buttons, show = (name) => name) =>
    h(
      "section.largest",
      { key: title },
      table(
        [title, `#${kind}`, "#Share", ""],
        counts.map(({ name, connections }) =>
          h(
            "tr",
            { key: name },
            h("td", null, show(name)),
            h("td.number", null, count(connections)),
            h("td.number", null, percent(connections / all)),
            h("td.number", null, buttons(name)),
          ),
        ),
      ),
    );
}

/** Shows how many connections of a client, node or service are open, and ends them on request. @param {Record<string, string>} filter */
export function endConnections(filter) {
  const dialog = document.createElement("dialog");
  /** @type {Schemas["EndedConnections"] | null} */
  let answer = null;
  let problem = "";
  let busy = false;

  /** @param {boolean} isDryRun */
  async function send(isDryRun) {
    [busy, problem] = [true, ""];
    draw();
    try {
      answer = await write("DELETE", `connections?${new URLSearchParams({ ...filter, dry_run: `${isDryRun}` })}`, undefined);
    } catch (error) {
      problem = /** @type {Error} */ (error).message;
    }
    busy = false;
    draw();
  }

  function draw() {
    const isDone = answer?.dry_run === false;
    render(
      dialog,
      h(
        "h2",
        null,
        `End the connections of ${Object.entries(filter)
          .map((entry) => entry.join(" "))
          .join(", ")}`,
      ),
      h("p", null, "All replicas end them. Clients can connect again at once."),
      h(
        "div.preview",
        { role: "status" },
        answer && h(isDone ? "p.finding.good" : "p", null, `${isDone ? "Ended" : "Open"} connections: ${count(answer.connections)}.`),
        answer?.replicas.map(({ address, missing }) => missing && h("p", null, badge("not included", "warn"), ` ${address} ${missing}`)),
        answer?.note && h("p", null, sentence(answer.note)),
        problem && h("p.finding.bad", null, problem),
      ),
      h(
        "footer",
        null,
        h("button", { key: "close", onclick: () => dialog.close() }, isDone ? "Close" : "Cancel"),
        !isDone && h("button.primary", { key: "end", disabled: busy || !answer, onclick: () => send(false) }, "End them"),
      ),
    );
  }

  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  send(true);
  dialog.showModal();
}
