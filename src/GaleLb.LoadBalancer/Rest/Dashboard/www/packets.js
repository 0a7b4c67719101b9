/** Explains the path of one packet, and traces live packets. Both use the replica that serves the page. */
import { follow, read } from "./api.js";
import { h } from "./dom.js";
import { count, words } from "./format.js";
import { readLocal, redraw } from "./live.js";
import { badge } from "./parts.js";

/** @typedef {import("gale-api").components["schemas"]} Schemas */

const packetsMax = 500;

/** @type {Schemas["Explanation"] | null} */
let explanation = null;
let asked = { src: "", dst: "" };
let problem = "";
/** @type {Schemas["Packet"][]} newest first */
let packets = [];
let outcome = "";
/** @type {AbortController | null} */
let tracing = null;

/** @param {Event} event @returns {Record<string, string>} */
function entered(event) {
  event.preventDefault();
  const data = new FormData(/** @type {HTMLFormElement} */ (event.target));
  return Object.fromEntries([...data].map(([name, value]) => [name, String(value).trim()]).filter(([, value]) => value !== ""));
}

/** @param {Event} event */
async function explain(event) {
  const { client, service, protocol } = entered(event);
  // If no port is given, use any port of the client.
  const address = /:.*:/.test(client) && !client.startsWith("[") ? `[${client}]` : client;
  asked = { src: /^[^:]+$|\]$/.test(address) ? `${address}:40000` : address, dst: service };
  problem = "";
  try {
    explanation = await read(`explain?${new URLSearchParams({ ...asked, protocol })}`);
  } catch (error) {
    explanation = null;
    problem = /** @type {Error} */ (error).message;
  }
  redraw();
}

/** @param {Event} event */
async function trace(event) {
  const filter = entered(event);
  const mine = (tracing = new AbortController());
  packets = [];
  outcome = "";
  redraw();
  try {
    for await (const { event: kind, data } of follow(
      `trace?${new URLSearchParams({ time: "1m", limit: "100000", ...filter })}`,
      mine.signal,
    )) {
      if (kind === "packet") packets = [data, ...packets.slice(0, packetsMax - 1)];
      else if (kind === "end")
        outcome = `${count(data.packets)} packets${data.lost > 0 ? `; ${count(data.lost)} more came too fast to be shown` : ""}.`;
      redraw();
    }
  } catch (error) {
    if (!mine.signal.aborted) outcome = /** @type {Error} */ (error).message;
  }
  if (tracing === mine) tracing = null;
  redraw();
}

export function stopTrace() {
  tracing?.abort();
  tracing = null;
}

/** @type {string[]} Suggestions. Services on each replica's own address are missing, because this page does not know them. */
let targets = [];

export async function readTargets() {
  /** @type {Schemas["Services"]} */
  const { services } = await readLocal("services", { limit: 50 });
  targets = services.flatMap((service) =>
    service.addresses.map((address) => `${address.includes(":") ? `[${address}]` : address}:${service.port}`),
  );
}

export function packetsView() {
  return [
    h(
      "section",
      { "aria-labelledby": "explain" },
      h("h2", { id: "explain" }, "Explain a packet"),
      h(
        "form.line",
        { onsubmit: explain },
        h("label", null, "From the client", h("input", { name: "client", required: true, placeholder: "198.51.100.10" })),
        h(
          "label",
          null,
          "to the service",
          h("input", { name: "service", required: true, list: "targets", placeholder: "203.0.113.80:443" }),
        ),
        h(
          "datalist",
          { id: "targets" },
          targets.map((target) => h("option", { key: target, value: target })),
        ),
        h("label", null, "by", h("select", { name: "protocol" }, h("option", null, "tcp"), h("option", null, "udp"))),
        h("button.primary", null, "Explain"),
      ),
      problem && h("p.finding.bad", { role: "alert" }, problem),
      explanation && route(explanation),
    ),
    h(
      "section",
      { "aria-labelledby": "trace" },
      h("h2", { id: "trace" }, "Follow packets", h("small", null, "one trace at a time; packets need more CPU time while it runs")),
      h(
        "form.line",
        { onsubmit: trace },
        h("label", null, "Address", h("input", { name: "address", placeholder: "any" })),
        h("label", null, "Port", h("input", { name: "port", inputmode: "numeric", placeholder: "any" })),
        h(
          "label",
          null,
          "Packets",
          h("select", { name: "reason" }, h("option", { value: "" }, "of services"), h("option", { value: "all" }, "all")),
        ),
        h("label", null, "One in", h("input", { name: "one_in", inputmode: "numeric", placeholder: "1" })),
        tracing
          ? h("button", { key: "stop", type: "button", onclick: () => (stopTrace(), redraw()) }, "Stop")
          : h("button.primary", { key: "start" }, "Start"),
      ),
      outcome && h("p", { role: "status" }, outcome),
      packets.length > 0 &&
        h(
          "div.scroll.trace",
          null,
          h(
            "table",
            null,
            h(
              "thead",
              null,
              h(
                "tr",
                null,
                ["Time", "From", "To", "Sent on to", "Node", "Flags", "Bytes", "Reason"].map((title) => h("th", null, title)),
              ),
            ),
            h(
              "tbody",
              null,
              packets.slice(0, 100).map((packet) =>
                h(
                  "tr",
                  null,
                  [
                    packet.time.slice(11, 23),
                    packet.source,
                    packet.destination,
                    packet.sent_destination ?? "–",
                    packet.node ?? "–",
                    packet.tcp_flags ?? packet.protocol,
                    packet.length,
                  ].map((text) => h("td", null, text)),
                  h("td", null, badge(words(packet.reason), packet.verdict === "drop" ? "bad" : "good")),
                ),
              ),
            ),
          ),
        ),
    ),
  ];
}

/** @param {Schemas["Explanation"]} found */
function route(found) {
  const stop = (/** @type {string} */ title, /** @type {string | null | undefined} */ text) =>
    h("li", null, h("small", null, title), h("b", null, text ?? "–"));
  const portSuffix = found.node_port ? `:${found.node_port}` : "";
  return h(
    "div",
    { role: "status" },
    h(
      "ol.route",
      null,
      stop("client", asked.src),
      stop(found.service ? `service ${found.service}` : "no service", asked.dst),
      found.node ? stop(`node ${found.node}`, `${found.node_address}${portSuffix}`) : stop("verdict", found.verdict),
    ),
    h(
      "ol",
      null,
      found.why.map((step) => h("li", null, step)),
    ),
  );
}
