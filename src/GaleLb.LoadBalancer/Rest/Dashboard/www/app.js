/** The frame of the page: navigation, the connection to the replica, and the token. */
import { askWith } from "./api.js";
import { connectionsView, readConnections } from "./connections.js";
import { h, render } from "./dom.js";
import { eventsView, followEvents } from "./events.js";
import { healthLine, toneOf } from "./findings.js";
import { hasLeader, live, onRedraw, readWith, redraw, start } from "./live.js";
import { nodes, readNodes } from "./nodes.js";
import { overview, readOverview } from "./overview.js";
import { packetsView, readTargets, stopTrace } from "./packets.js";
import { poolsView, readPools } from "./pools.js";
import { readService, serviceView } from "./service.js";
import { readServices, servicesView } from "./services.js";

/**
 * @typedef {object} View `draw` and `read` get the two parts that can follow the view's name, as in #services/web/failing
 * @property {string} title
 * @property {(first: string, second: string) => import("./dom.js").Content} draw
 * @property {(first: string, second: string) => Promise<void>} [read] reads what the view shows; called repeatedly
 * @property {(signal: AbortSignal) => void} [follow]
 * @property {() => void} [leave]
 */

/** @type {Record<string, View>} */
const views = {
  overview: { title: "Overview", draw: overview, read: readOverview },
  services: {
    title: "Services",
    draw: (name, state) => (name ? serviceView(name, state) : servicesView()),
    read: (name, state) => (name ? readService(name, state) : readServices()),
  },
  nodes: { title: "Nodes", draw: nodes, read: readNodes },
  pools: { title: "Pools", draw: poolsView, read: readPools },
  connections: { title: "Connections", draw: connectionsView, read: readConnections },
  events: { title: "Events", draw: eventsView, follow: followEvents },
  packets: { title: "Packets", draw: packetsView, read: readTargets, leave: stopTrace },
};

const top = /** @type {HTMLElement} */ (document.querySelector("header"));
const main = /** @type {HTMLElement} */ (document.querySelector("main"));
let current = "";
/** @type {string | null} */
let readFor = null;
let following = new AbortController();

/** The view and what follows its name, as in #nodes/down. */
function place() {
  const [name, first = "", second = ""] = location.hash.slice(1).split("/");
  return { name: Object.hasOwn(views, name) ? name : "overview", first, second };
}

function draw() {
  const { name, first, second } = place();
  const view = views[name];
  if (name !== current || document.hidden !== following.signal.aborted) {
    following.abort();
    if (name !== current) {
      views[current]?.leave?.();
      scrollTo(0, 0);
    }
    current = name;
    if (!document.hidden) {
      following = new AbortController();
      view.follow?.(following.signal);
    }
  }
  if (readFor !== location.hash) {
    readFor = location.hash;
    readWith(async () => view.read?.(first, second));
  }
  document.title = `${view.title} · GaleLB`;
  render(
    top,
    h("a.brand", { href: "#overview" }, "GaleLB"),
    h(
      "nav",
      { "aria-label": "Views" },
      Object.entries(views).map(([key, { title }]) => h("a", { key, href: `#${key}`, "aria-current": key === name && "page" }, title)),
    ),
    connection(),
  );
  const problem = live.problem ? h("p.finding.bad", { key: "problem", role: "alert" }, live.problem) : null;
  const alerts = live.lost && live.status ? lostReplica() : [problem, outage(name), noLeader()];
  render(main, alerts, h(hasLeader() ? "div" : "div.leaderless", { key: name }, view.draw(first, second)));
}

/** Every view reports an outage. The overview always begins with that line. @param {string} view */
const outage = (view) => view !== "overview" && live.status?.health.state === "outage" && healthLine();

function noLeader() {
  if (!live.status || hasLeader()) return null;
  return h(
    "p.finding.warn",
    { key: "no-leader", role: "alert" },
    h("strong", null, "This replica has no leader."),
    " Nodes, services and holders of addresses are shown as it last knew them, and you cannot change them.",
  );
}

function connection() {
  if (!live.status) return h("p.connection", { role: "status" }, live.lost ?? "Connecting…");
  const [text, tone] = conditionOf(live.status);
  return h(
    `p.connection.${tone}`,
    { role: "status", title: live.status.health.summary },
    `${live.status.replica.address} ${text}`,
    live.previousReplica && h("small", null, `, in place of ${live.previousReplica}`),
  );
}

/**
 * The replica's role, and the color of its dot, which follows the health of the cluster.
 * @param {import("./live.js").Schemas["Status"]} status
 */
function conditionOf({ raft, health }) {
  if (live.lost) return ["is lost", "bad"];
  if (!hasLeader()) return ["has no leader", "bad"];
  return [raft.role === "leader" ? "leads" : "follows", toneOf(health?.state ?? "ok")];
}

/** Names the other replicas without links, because a browser behind a tunnel or a proxy cannot reach their addresses. */
function lostReplica() {
  const others = (live.cluster?.members ?? []).filter((member) => member.id !== live.status?.replica.id && member.api_address);
  return h(
    "div.finding.bad",
    { key: "lost", role: "alert" },
    h("strong", null, `Replica ${live.status?.replica.address} does not answer.`),
    " What you see is its last state. The page tries again every second.",
    others.length > 0 && ` These replicas have a dashboard too: ${others.map((member) => member.address).join(", ")}.`,
  );
}

/** @param {string} why @returns {Promise<string>} */
function askForToken(why) {
  return new Promise((resolve) => {
    const dialog = document.createElement("dialog");
    render(
      dialog,
      h("h2", null, "Token"),
      h("p", null, why),
      h(
        "form",
        { method: "dialog" },
        h("label", null, "Token", h("input", { name: "token", type: "password", required: true, autocomplete: "off" })),
        h("p", null, "It stays in this tab and is forgotten when you close or reload it."),
        h("footer", null, h("button.primary", null, "Continue")),
      ),
    );
    dialog.addEventListener("cancel", (event) => event.preventDefault());
    dialog.addEventListener("close", () => {
      resolve(/** @type {HTMLInputElement} */ (dialog.querySelector("input")).value.trim());
      dialog.remove();
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

let due = false;
function drawSoon() {
  if (due) return;
  due = true;
  requestAnimationFrame(() => {
    due = false;
    draw();
  });
}

askWith(askForToken);
onRedraw(drawSoon);
for (const event of ["hashchange", "resize"]) addEventListener(event, redraw);
addEventListener("scroll", redraw, { passive: true });
document.addEventListener("visibilitychange", draw); // a hidden page gets no animation frame
draw();
start();
