/** Write requests. Each one shows first what it would change, and then which replicas use the change. */
import { ApiError, read, write } from "./api.js";
import { h, render } from "./dom.js";
import { count } from "./format.js";
import { impactList } from "./parts.js";

/**
 * @typedef {import("gale-api").components["schemas"]} Schemas
 * @typedef {{ name: string, label: string, hint?: string, value?: string, required?: boolean }} Field
 * @typedef {{ connections?: number, replicas: { address: string, missing: string | null }[] }} Counted
 * @typedef {object} Action
 * @property {string} title
 * @property {string} effect
 * @property {string} method
 * @property {string} path
 * @property {Field[]} [fields]
 * @property {(values: Record<string, string>) => object} [body]
 * @property {(values: Record<string, string>) => Promise<Counted>} [connections] counts the open connections that are concerned
 * @property {string} [fate] what happens to these connections
 */

const of = (/** @type {string} */ node) => async () => {
  const found = await read(`${nodePath(node)}?open=true`);
  return { connections: found.cluster_open_connections, replicas: found.counted_by };
};
const nodePath = (/** @type {string} */ node) => `nodes/${encodeURIComponent(node)}`;
const duration = { name: "duration", label: "Duration", hint: "such as 10m or 2h" };
const reason = { name: "reason", label: "Reason", hint: "shown in lists and events" };
const given = (/** @type {Record<string, string>} */ values) =>
  Object.fromEntries(Object.entries(values).filter(([, text]) => text !== ""));

export const act = {
  drain: (/** @type {string} */ node) =>
    open({
      title: `Drain ${node}`,
      effect: "It gets no new connections.",
      method: "POST",
      path: `${nodePath(node)}/drain`,
      connections: of(node),
      fate: "continue",
    }),
  undrain: (/** @type {string} */ node) =>
    open({
      title: `End the drain of ${node}`,
      effect: "It gets new connections again.",
      method: "POST",
      path: `${nodePath(node)}/undrain`,
      connections: of(node),
      fate: "continue",
    }),
  weight: (/** @type {string} */ node, /** @type {number} */ weight) =>
    open({
      title: `Weight of ${node}`,
      effect: "Its share of new connections, relative to other nodes.",
      method: "PUT",
      path: `${nodePath(node)}/weight`,
      fields: [{ name: "weight", label: "Weight", hint: "0 to 1000; empty: what the node reports", value: String(weight) }],
      body: ({ weight: text }) => ({ weight: text === "" ? null : Number(text) }),
      connections: of(node),
      fate: "continue",
    }),
  ban: (/** @type {string} */ node) =>
    open({
      title: `Ban ${node}`,
      effect: "It gets no traffic until the ban ends.",
      method: "POST",
      path: "blacklist",
      fields: [duration, reason],
      body: (values) => ({ node, ...given(values) }),
      connections: of(node),
      fate: "end",
    }),
  unban: (/** @type {string} */ node) =>
    open({
      title: `Lift the ban of ${node}`,
      effect: "It takes traffic once it has passed its checks.",
      method: "DELETE",
      path: `blacklist/${encodeURIComponent(node)}`,
    }),
  block: (cidr = "") =>
    open({
      title: "Block clients",
      effect: "All replicas drop their packets to services.",
      method: "POST",
      path: "blocks",
      fields: [
        { name: "cidr", label: "Clients", hint: "an address or a range, such as 203.0.113.0/24", value: cidr, required: true },
        duration,
        reason,
      ],
      body: given,
      connections: ({ cidr }) => read(`connections/top?limit=1&client=${encodeURIComponent(cidr)}`),
      fate: "end",
    }),
  unblock: (/** @type {string} */ cidr) =>
    open({
      title: `Unblock ${cidr}`,
      effect: "These clients reach services again.",
      method: "DELETE",
      path: `blocks/${encodeURIComponent(cidr)}`,
    }),
};

/** @param {Action} action */
function open(action) {
  const dialog = document.createElement("dialog");
  // If the answer is lost and the request is repeated, it must not take effect twice.
  const key = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(16)).join("-");
  const values = Object.fromEntries((action.fields ?? []).map((field) => [field.name, field.value ?? ""]));
  /** @type {Schemas["DryRun"] | null} */
  let preview = null;
  /** @type {Schemas["Order"] | null} */
  let receipt = null;
  let connections = "";
  /** @type {ApiError | null} */
  let error = null;
  let force = false;
  let busy = false;
  let turn = 0;

  const request = (/** @type {string} */ options, /** @type {string} */ once = "") =>
    write(action.method, `${action.path}?${options}${force ? "&force=true" : ""}`, action.body?.(values), once);

  async function tryOut() {
    const mine = ++turn;
    preview = null;
    error = null;
    if ((action.fields ?? []).some((field) => field.required && !values[field.name])) return draw();
    draw();
    try {
      // The action is possible even if counting fails.
      const counted = action.connections?.(values).catch(() => null);
      const [answer, found] = await Promise.all([request("dry_run=true"), counted]);
      if (mine !== turn) return;
      preview = answer;
      const without = (found?.replicas ?? []).filter(({ missing }) => missing).map(({ address }) => `, without those of ${address}`);
      connections = found?.connections === undefined ? "" : count(found.connections) + without.join("");
    } catch (failure) {
      if (mine !== turn) return;
      error = failure instanceof ApiError ? failure : new ApiError(String(failure), 0);
    }
    draw();
  }

  async function apply() {
    busy = true;
    error = null;
    draw();
    try {
      receipt = await request("wait=applied&timeout=10s", key);
    } catch (failure) {
      error = failure instanceof ApiError ? failure : new ApiError(String(failure), 0);
    }
    busy = false;
    draw();
  }

  function draw() {
    render(
      dialog,
      h("h2", null, action.title),
      h("p", null, action.effect),
      !receipt &&
        h(
          "form",
          { key: "form", onsubmit: (/** @type {Event} */ event) => (event.preventDefault(), preview && !busy && apply()) },
          (action.fields ?? []).map((field) =>
            h(
              "label",
              { key: field.name },
              field.label,
              h("input", {
                name: field.name,
                value: field.value ?? "",
                placeholder: field.hint,
                autocomplete: "off",
                oninput: (/** @type {any} */ event) => ((values[field.name] = event.target.value.trim()), tryOut()),
              }),
            ),
          ),
          h("div.preview", { "aria-live": "polite" }, preview && effects(preview), error && h("p.finding.bad", null, error.message)),
          (force || error?.status === 409) &&
            h(
              "label.check",
              { key: "force" },
              h("input", {
                type: "checkbox",
                checked: force,
                onchange: (/** @type {any} */ event) => ((force = event.target.checked), tryOut()),
              }),
              "Apply anyway",
            ),
          h(
            "footer",
            null,
            h("button", { type: "button", onclick: () => dialog.close() }, "Cancel"),
            h("button.primary", { type: "submit", disabled: !preview || busy }, busy ? "Waiting for the replicas…" : "Apply"),
          ),
        ),
      receipt && [
        receiptOf(receipt),
        h(
          "footer",
          null,
          h(
            "button.primary",
            { key: "close", onclick: () => dialog.close(), mounted: (/** @type {HTMLElement} */ button) => button.focus() },
            "Close",
          ),
        ),
      ],
    );
  }

  /** @param {Schemas["DryRun"]} result */
  function effects(result) {
    return [
      result.services.length === 0 && h("p", null, "No service's new connections move."),
      impactList(result.services),
      connections && h("p", null, `Open connections: ${connections}. They ${action.fate}.`),
    ];
  }

  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  draw();
  dialog.showModal();
  tryOut();
}

/** @param {Schemas["Order"]} answer */
function receiptOf(answer) {
  const unreachable = new Set(answer.unreachable);
  return h(
    "div",
    { role: "status" },
    h("p.finding.good", null, `Committed at log index ${count(answer.index)}.`),
    h(
      "ul.receipt",
      null,
      answer.applied_on?.map((address) => h("li", null, h("span.badge.good", null, "in use"), ` ${address}`)),
      answer.missing?.map((address) =>
        h("li", null, h("span.badge.warn", null, unreachable.has(address) ? "no answer" : "not yet"), ` ${address}`),
      ),
    ),
  );
}
