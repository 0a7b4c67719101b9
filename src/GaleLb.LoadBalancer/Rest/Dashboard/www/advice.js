/**
 * Finds problems in the cluster, the worst first, and suggests what to do.
 *
 * @typedef {{ bad: boolean, what: string, todo: string, link?: string }} Finding
 */
import { count, words } from "./format.js";
import { compare, live } from "./live.js";

/** How many log entries a replica may be behind, as in the alert rules. */
export const lagMax = 100;

/** @returns {Finding[]} */
export function findings() {
  const { status, cluster } = live;
  if (!status || !cluster) return [];
  const weight = (/** @type {Finding} */ { bad, todo }) => (bad ? 0 : todo ? 1 : 2);
  return [...ofReplicas(status, cluster), ...ofForwarding(status), ...ofNodes(status)].sort((a, b) => weight(a) - weight(b));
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
    if (!member.reachable) {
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
    found.push({ bad: false, what: `Replica ${waiting.address} waits to be admitted.`, todo: `To add it: galectl cluster add ${waiting.address}` });
  }
  for (const refused of cluster.refused) {
    found.push({ bad: false, what: `Replica ${refused.address} is refused: ${refused.reason}`, todo: "Correct its configuration, or stop it." });
  }
  return found;
}

/** @param {NonNullable<typeof live.status>} status @returns {Finding[]} */
function ofForwarding({ data_plane: plane, waiting, warnings }) {
  /** @type {Finding[]} */
  const found = [];
  if (!plane.attached && plane.mode !== "off") {
    found.push({ bad: true, what: "This replica forwards nothing: its packet programs are not attached.", todo: "The log says why: journalctl -u gale-lb" });
  }
  if (plane.error) found.push({ bad: true, what: `The kernel does not use the current table: ${plane.error}`, todo: "Restart gale-lb if this lasts." });
  if (plane.unresolved_nodes.length > 0) {
    found.push({
      bad: false,
      what: `This replica has no route to ${some(plane.unresolved_nodes)}.`,
      todo: "Check the private network: it must reach these nodes without a router, or through one that answers.",
    });
  }
  if (waiting) found.push({ bad: false, what: "This replica is not part of a working cluster yet.", todo: sentence(waiting) });
  return [...found, ...warnings.map((what) => ({ bad: false, what: sentence(what), todo: "" }))];
}

/** @param {NonNullable<typeof live.status>} status @returns {Finding[]} */
function ofNodes({ nodes: counts }) {
  /** @type {Finding[]} */
  const found = [];
  const empty = live.services.filter((service) => live.rings.get(service.name)?.length === 0).map((service) => service.name);
  if (empty.length > 0) {
    found.push({
      bad: true,
      what: `No node takes connections of ${some(empty)}.`,
      todo: "Start gale-node and the service on a node, or end a drain or a ban.",
      link: "#nodes",
    });
  }
  const onBackup = live.services.filter((service) => service.on_backup).map((service) => service.name);
  if (onBackup.length > 0) {
    found.push({
      bad: false,
      what: `Backup nodes take connections of ${some(onBackup)}.`,
      todo: "Too few other nodes can. Repair them, or end a drain or a ban.",
      link: "#nodes",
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
    ["down", "Check gale-node and the service there. Nodes return by themselves once they pass their checks."],
    ["blacklisted", "Nodes are blacklisted after repeated failures or by an operator. Repair them, then lift the ban or wait for its end."],
  ]) {
    const names = [...live.nodes.values()].filter((node) => node.state === state).map((node) => node.id);
    if (names.length > 0) {
      found.push({ bad: false, what: `${names.length === 1 ? "Node" : "Nodes"} ${words(state)}: ${some(names)}.`, todo, link: `#nodes/${state}` });
    }
  }
  return found;
}

/** @param {string[]} names */
function some(names) {
  const first = names.sort(compare).slice(0, 3).join(", ");
  return names.length > 3 ? `${first} and ${count(names.length - 3)} more` : first;
}

/** @param {string} text */
const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");
