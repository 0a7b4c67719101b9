/**
 * Finds problems in the cluster, the worst first, and suggests what to do.
 *
 * @typedef {{ bad: boolean, what: string, todo: string, link?: string }} Finding
 */
import { count, sentence, words } from "./format.js";
import { compare, live, readLocal } from "./live.js";
import { states } from "./states.js";
import { traffic } from "./traffic.js";

/** @typedef {import("./live.js").Schemas} Schemas */

/** How many log entries a replica may be behind, as in the alert rules. */
export const lagMax = 100;

/** How many nodes or services a finding names. */
const namesMax = 3;

/** @type {Record<string, { names: string[], total: number }>} the first nodes or services in each state that needs attention */
let troubled = {};

/** Whether one of the named nodes that are down runs gale-node. */
let isAgentDown = false;

/** Call this after the states of the services have been read. */
export async function readFindings() {
  // The states are compared here too, because a replica of an earlier release does not filter services.
  const services = async (/** @type {string} */ state, /** @type {(service: Schemas["Service"]) => boolean} */ hasState) => {
    /** @type {Schemas["Services"]} */
    const { services: found, total } = await readLocal("services", { state, limit: namesMax });
    return entry(
      state,
      found.filter(hasState).map(({ name }) => name),
      total,
    );
  };
  const nodes = async (/** @type {"down" | "blacklisted"} */ state) => {
    const standbys = state === "down" ? states.standbys : [];
    if ((live.status?.nodes[state] ?? 0) <= standbys.length) return entry(state, []);
    /** @type {Schemas["Nodes"]} */
    const { nodes: first, total = first.length } = await readLocal("nodes", { state, sort: "name", limit: namesMax + standbys.length });
    const found = first.filter(({ id }) => !standbys.includes(id)).slice(0, namesMax);
    if (state === "down") isAgentDown = found.some(({ defined }) => !defined);
    return entry(
      state,
      found.map(({ id }) => id),
      total - standbys.length,
    );
  };
  const entry = (/** @type {string} */ state, /** @type {string[]} */ names, total = names.length) => [state, { names, total }];
  const all = [
    services("no_nodes", (one) => one.nodes === 0),
    services("on_backup", (one) => one.on_backup),
    nodes("down"),
    nodes("blacklisted"),
  ];
  troubled = Object.fromEntries(await Promise.all(all));
}

/** @returns {Finding[]} */
export function findings() {
  const { status, cluster } = live;
  if (!status || !cluster) return [];
  const weight = (/** @type {Finding} */ { bad, todo }) => {
    if (bad) return 0;
    return todo ? 1 : 2;
  };
  return [...ofReplicas(status, cluster), ...ofForwarding(status), ...ofCapacity(), ...ofNodes(status)].sort(
    (a, b) => weight(a) - weight(b),
  );
}

/** @param {NonNullable<typeof live.status>} status @param {NonNullable<typeof live.cluster>} cluster @returns {Finding[]} */
function ofReplicas(status, cluster) {
  /** @type {Finding[]} */
  const found = [];
  if (!status.raft.leader_contact) {
    found.push({
      bad: true,
      what: "The cluster has no leader. Nodes are not checked, and nothing can be changed.",
      todo: "Traffic continues with the last table. Start gale-lb on the replicas that do not answer, or repair the private network.",
    });
  }
  if (!cluster.digests_agree) {
    found.push({
      bad: true,
      what: "Replicas have different forwarding tables for the same log index.",
      todo: "Send no clients to the replica that differs, and replace it: galectl cluster replace.",
    });
  }
  if (status.raft.log !== "complete") {
    found.push({
      bad: true,
      what: "This replica's disk was damaged. It does not vote until the others have restored its log.",
      todo: "Keep the other replicas running. If this does not end by itself, check the disk and the log of gale-lb.",
    });
  }
  for (const member of cluster.members) {
    if (!member.reachable && member.obstacle) {
      found.push({ bad: false, what: `Replica ${member.obstacle}.`, todo: "Correct that. The replica runs, so do not replace it." });
    } else if (!member.reachable) {
      found.push({
        bad: false,
        what: `Replica ${member.address} does not answer.`,
        todo: "Check its machine and gale-lb there: systemctl status gale-lb. If it is lost for good: galectl cluster replace.",
      });
    }
    if (member.differences.length > 0) {
      found.push({
        bad: false,
        what: `Replica ${member.address} has other settings: ${member.differences.map((one) => one.key).join(", ")}.`,
        todo: "Make its lb.toml equal to that of the others, and restart gale-lb there. galectl config shows the values.",
      });
    }
  }
  for (const waiting of cluster.waiting) {
    found.push({
      bad: false,
      what: `Replica ${waiting.address} waits to be admitted.`,
      todo: `To add it: galectl cluster add ${waiting.address}`,
    });
  }
  for (const refused of cluster.refused) {
    found.push({
      bad: false,
      what: `Replica ${refused.address} is refused: ${refused.reason}`,
      todo: "Correct its configuration, or stop it.",
    });
  }
  return found;
}

/** @param {NonNullable<typeof live.status>} status @returns {Finding[]} */
function ofForwarding({ replica, data_plane: plane, waiting, warnings }) {
  /** @type {Finding[]} */
  const found = [];
  if (!plane.attached && plane.mode !== "off") {
    found.push({
      bad: true,
      what: "This replica forwards nothing: its packet programs are not attached.",
      todo: "The log says why: journalctl -u gale-lb",
    });
  }
  if (plane.error)
    found.push({ bad: true, what: `The kernel does not use the current table: ${plane.error}`, todo: "Restart gale-lb if this lasts." });
  if (plane.unresolved_nodes.length > 0) {
    found.push({
      bad: false,
      what: `This replica has no route to ${some(plane.unresolved_nodes, plane.unresolved_count)}.`,
      todo: "Check the private network: it must reach these nodes without a router, or through one that answers.",
    });
  }
  if (waiting) found.push({ bad: false, what: "This replica is not part of a working cluster yet.", todo: sentence(waiting) });
  const ofCapacity = new Set(traffic?.replicas.find(({ id }) => id === replica.id)?.capacity?.warnings);
  return [...found, ...warnings.filter((what) => !ofCapacity.has(what)).map((what) => ({ bad: false, what: sentence(what), todo: "" }))];
}

/** @returns {Finding[]} */
function ofCapacity() {
  return (traffic?.replicas ?? []).flatMap(({ address, capacity }) =>
    (capacity?.warnings ?? []).map((todo) => ({
      bad: capacity?.refuses === true,
      what: `Replica ${address}:`,
      todo: sentence(todo),
      link: "#connections",
    })),
  );
}

/** @param {NonNullable<typeof live.status>} status @returns {Finding[]} */
function ofNodes({ nodes: counts }) {
  /** @type {Finding[]} */
  const found = [];
  const { no_nodes: empty, on_backup: onBackup } = troubled;
  const linkTo = (/** @type {typeof empty} */ { names, total }) => (total === 1 ? `#services/${names[0]}` : "#services");
  if (empty?.total > 0) {
    found.push({
      bad: true,
      what: `No node takes connections of ${some(empty.names, empty.total)}.`,
      todo: "The page of the service says why. Repair or add a node, or end a drain or a ban.",
      link: linkTo(empty),
    });
  }
  if (onBackup?.total > 0) {
    found.push({
      bad: false,
      what: `Backup nodes take connections of ${some(onBackup.names, onBackup.total)}.`,
      todo: "Too few other nodes can. Repair them, or end a drain or a ban.",
      link: linkTo(onBackup),
    });
  }
  const degraded = states.services.filter(({ state, failed }) => state === "degraded" && failed > 0).map(({ name }) => name);
  if (degraded.length > 0) {
    found.push({
      bad: false,
      what: `Nodes of ${some(degraded)} have failed or are missing.`,
      todo: "The page of the service says which ones, and why.",
      link: linkTo({ names: degraded, total: degraded.length }),
    });
  }
  if (counts.suspect > 0) {
    found.push({
      bad: true,
      what: `${count(counts.suspect)} nodes became silent at the same time. They keep their traffic, since the network may be the cause.`,
      todo: "Check the network between replicas and nodes first.",
      link: "#nodes/suspect",
    });
  }
  for (const [state, todo] of [
    ["down", `Check ${isAgentDown ? "gale-node and " : ""}the service there. Nodes return by themselves once they pass their checks.`],
    ["blacklisted", "Nodes are blacklisted after repeated failures or by an operator. Repair them, then lift the ban or wait for its end."],
  ]) {
    const { names, total } = troubled[state] ?? { names: [], total: 0 };
    if (total > 0) {
      found.push({
        bad: false,
        what: `${total === 1 ? "Node" : "Nodes"} ${words(state)}: ${some(names, total)}.`,
        todo,
        link: `#nodes/${state}`,
      });
    }
  }
  return found;
}

/** @param {string[]} names @param {number} [total] if these are only the first */
function some(names, total = names.length) {
  const first = names.sort(compare).slice(0, namesMax).join(", ");
  return total > namesMax ? `${first} and ${count(total - namesMax)} more` : first;
}
