/**
 * What every view knows about the cluster. The stream of the status says at once that something has changed. The open view reads what it
 * shows every two seconds, or less often where the answer takes long.
 *
 * @typedef {import("gale-api").components["schemas"]} Schemas
 */
import { ApiError, follow, read } from "./api.js";

const pause = 2000;

export const live = {
  /** @type {Schemas["Status"] | null} */
  status: null,
  /** @type {Schemas["Cluster"] | null} */
  cluster: null,
  /** Why the replica rejects what the open view reads; empty if it does not. */
  problem: "",
  /** @type {string | null} why the replica gives no news; null while it does */
  lost: null,
  /** The replica that answered before the present one. */
  previousReplica: "",
};

/** Without a leader, the replica's state may be out of date. */
export const hasLeader = () => live.status?.raft.leader_contact !== false;

let draw = () => {};

/** @param {() => void} listener draws the page */
export const onRedraw = (listener) => (draw = listener);

/** Call this after each change of displayed data. */
export const redraw = () => draw();

let wake = () => {};
let hurry = () => {};

/** @type {() => Promise<void>} */
let readView = async () => {};

/** Sets what is read besides the status and the replicas, and reads it. @param {() => Promise<void>} reader */
export function readWith(reader) {
  readView = reader;
  live.problem = "";
  readAgain();
}

/** Call this when the view needs other data, such as another page. */
export const readAgain = () => hurry();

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
    const hurried = new Promise((resolve) => (hurry = () => resolve(undefined)));
    if (!live.lost) await readAll();
    const took = performance.now() - begun;
    const rested = sleep(Math.max(200, took * 5)).then(() => Promise.race([woken, sleep(Math.max(0, pause - 200, took * 5))]));
    await Promise.race([hurried, rested]);
  }
}

async function readAll() {
  const reader = readView;
  const results = await Promise.allSettled([read("cluster").then((cluster) => (live.cluster = cluster)), reader()]);
  const error = results.find((result) => result.status === "rejected")?.reason;
  if (error && !(error instanceof ApiError)) reportError(error);
  // If the replica does not answer, the stream says so.
  if (reader === readView) live.problem = error?.status ? error.message : "";
  redraw();
}

/**
 * Reads from this replica's own state, so that the page also works without a leader.
 * @param {string} path
 * @param {Record<string, string | number | boolean>} [query] empty texts are left out
 */
export function readLocal(path, query = {}) {
  const given = Object.entries({ consistency: "local", ...query }).filter(([, value]) => value !== "");
  return read(`${path}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`);
}

/** Compares names by their numbers: node-9 comes before node-10. */
export const compare = new Intl.Collator("en", { numeric: true }).compare;

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
