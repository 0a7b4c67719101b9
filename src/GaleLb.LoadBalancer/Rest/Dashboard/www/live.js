/**
 * What the page knows about the cluster. The stream of the status says at once that something has changed. Counters and
 * heartbeats are read every two seconds, or less often where the answer takes long.
 *
 * @typedef {import("gale-api").components["schemas"]} Schemas
 */
import { ApiError, follow, read } from "./api.js";

const pause = 2000;

/** The number of services whose rings are read. A view that shows more services increases it. */
export const shown = { services: 20 };

export const live = {
  /** @type {Schemas["Status"] | null} */
  status: null,
  /** @type {Schemas["Cluster"] | null} */
  cluster: null,
  /** @type {Schemas["Service"][]} */
  services: [],
  /** @type {Map<string, Schemas["RingShare"][]>} the nodes of each service, largest share first */
  rings: new Map(),
  /** @type {Map<string, Schemas["Node"]>} */
  nodes: new Map(),
  /** @type {Schemas["Block"][]} */
  blocks: [],
  /** @type {Schemas["Traffic"] | null} through all replicas; null if this replica runs an earlier release */
  traffic: null,
  /** @type {Map<string, Schemas["TrafficRates"]>} by service */
  serviceTraffic: new Map(),
  /** @type {Map<string, Schemas["TrafficRates"]>} by node; those without traffic may be missing */
  nodeTraffic: new Map(),
  /** @type {string | null} why the replica gives no news; null while it does */
  lost: null,
  /** The replica that answered before the present one. */
  previousReplica: "",
};

let draw = () => {};

/** @param {() => void} listener draws the page */
export const onRedraw = (listener) => (draw = listener);

/** Call this after each change of displayed data. */
export const redraw = () => draw();

let wake = () => {};
let ringsOf = "";
let running = new AbortController();
running.abort();

/** Reads from the cluster only while the page is visible, because a browser opens at most six connections to a replica for all its tabs
 * together. */
export function start() {
  const update = () => {
    if (document.hidden) {
      running.abort();
    } else if (running.signal.aborted) {
      running = new AbortController();
      followStatus(running.signal);
      readAgainAndAgain(running.signal);
    }
  };
  document.addEventListener("visibilitychange", update);
  update();
}

/** @param {AbortSignal} signal */
async function followStatus(signal) {
  while (!signal.aborted) {
    let why = "The replica has ended the stream.";
    try {
      for await (const { data } of follow("status?watch=true", signal)) {
        takeStatus(data);
        wake();
      }
    } catch (error) {
      why = error instanceof ApiError ? error.message : "The connection broke.";
    }
    if (signal.aborted) return;
    live.lost = why;
    redraw();
    await sleep(1000);
  }
}

/** @param {Schemas["Status"]} status */
function takeStatus(status) {
  const before = live.status?.replica;
  if (before && before.id !== status.replica.id) {
    live.previousReplica = before.address;
  }
  live.status = status;
  live.lost = null;
  redraw();
}

/** @param {AbortSignal} signal */
async function readAgainAndAgain(signal) {
  while (!signal.aborted) {
    const begun = performance.now();
    const woken = new Promise((resolve) => (wake = () => resolve(undefined)));
    if (!live.lost) await readAll().catch(() => {}); // the stream says what is wrong
    const took = performance.now() - begun;
    await sleep(Math.max(200, took * 5));
    await Promise.race([woken, sleep(Math.max(0, pause - 200, took * 5))]);
  }
}

async function readAll() {
  const [cluster, { services, table_digest: table }, { nodes }, { blocks }, traffic] = await Promise.all([
    read("cluster"),
    read("services?consistency=local"),
    read("nodes?consistency=local"),
    read("blocks?consistency=local"),
    readTraffic(),
  ]);
  live.cluster = cluster;
  live.services = services;
  live.nodes = new Map(nodes.map((/** @type {Schemas["Node"]} */ node) => [node.id, node]));
  live.blocks = blocks;
  live.traffic = traffic;
  live.serviceTraffic = new Map(traffic?.services.map((one) => [one.name, one]));
  live.nodeTraffic = new Map(traffic?.nodes.map((one) => [one.name, one]));
  if (ringsOf !== `${table} ${shown.services}`) {
    const rings = await Promise.all(
      live.services.slice(0, shown.services).map(async ({ name }) => {
        const { shares } = await read(`services/${encodeURIComponent(name)}/ring?consistency=local`);
        return /** @type {const} */ ([name, shares.sort((/** @type {any} */ a, /** @type {any} */ b) => b.share - a.share || compare(a.node, b.node))]);
      }),
    );
    live.rings = new Map(rings);
    ringsOf = `${table} ${shown.services}`;
  }
  redraw();
}

/** @returns {Promise<Schemas["Traffic"] | null>} */
async function readTraffic() {
  try {
    return await read("traffic");
  } catch (error) {
    // During an upgrade, the address of this page may lead to a replica of an earlier release.
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** Compares names by their numbers: node-9 comes before node-10. */
export const compare = new Intl.Collator("en", { numeric: true }).compare;

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
