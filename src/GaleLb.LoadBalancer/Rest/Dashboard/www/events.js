/** The events: what changed, when, why and by whom. Also shows the state at any available log index. */
import { ApiError, follow, read } from "./api.js";
import { h } from "./dom.js";
import { clock, count, words } from "./format.js";
import { list } from "./list.js";
import { live, redraw, sleep } from "./live.js";
import { firstOf, impactList } from "./parts.js";

/** @typedef {import("gale-api").components["schemas"]} Schemas */

/** @type {Schemas["Event"][]} newest first */
let events = [];
let search = "";
let showsRoutine = false;

/** The number of events that a replica keeps. */
const eventsMax = 10_000;
let problem = "";

/** @type {{ index: number, base: number, diff?: Schemas["Differences"], state?: Schemas["State"], problem?: string } | null} */
let opened = null;

/** Reads events while the view is open. @param {AbortSignal} signal */
export async function followEvents(signal) {
  while (!signal.aborted) {
    try {
      const from = events[0] ? `&from=${events[0].index}` : "";
      for await (const { event, data } of follow(`events?watch=true&consistency=local${from}`, signal)) {
        if (event === "gone") events = [];
        else if (event === "events") events = [...data.events.reverse(), ...events].slice(0, eventsMax);
        problem = "";
        redraw();
      }
    } catch (error) {
      if (signal.aborted) return;
      problem = String(/** @type {Error} */ (error).message);
      // The newest event that was read is no longer kept, or belongs to an earlier cluster.
      if (error instanceof ApiError && (error.status === 410 || error.status === 404)) events = [];
      redraw();
    }
    await sleep(1000);
  }
}

/** @param {number} index @param {number} base what it is compared with */
async function open(index, base) {
  const mine = (opened = { index, base });
  redraw();
  const result = await Promise.all([
    read(`diff?from=${base}&to=${index}&consistency=local`),
    read(`state?index=${index}&consistency=local`),
  ])
    .then(([diff, state]) => ({ diff, state }))
    .catch((error) => ({ problem: error.message }));
  if (opened === mine) opened = { ...mine, ...result };
  redraw();
}

/** People know a replica by its address. @param {Schemas["Event"]} event */
const subjectOf = ({ subject }) => live.cluster?.members.find(({ id }) => id === subject)?.address ?? subject;

/** @param {Schemas["Event"]} one */
const matches = (one) => !search || `${words(one.kind)} ${one.subject} ${one.origin} ${one.text}`.toLowerCase().includes(search);

/** @param {string} chosen a log index; empty for none */
export function eventsView(chosen) {
  const index = Number(chosen.replaceAll(",", "")) || 0;
  if (chosen && opened?.index !== index) open(index, Math.max(1, index - 1));
  if (!chosen) opened = null;
  const found = events.filter((one) => (showsRoutine || !one.routine) && matches(one));
  return [
    h(
      "div.filters",
      null,
      h("input", {
        type: "search",
        placeholder: "Node, service, kind or cause",
        "aria-label": "Search events",
        oninput: (/** @type {any} */ event) => ((search = event.target.value.toLowerCase()), redraw()),
      }),
      h(
        "label.check",
        null,
        h("input", { type: "checkbox", checked: showsRoutine, onchange: () => ((showsRoutine = !showsRoutine), redraw()) }),
        "Show routine events",
      ),
      problem && h("span", { role: "status" }, problem),
    ),
    opened && inspector(opened),
    h(
      "div.grid.events",
      { role: "table", "aria-label": "Events", "aria-rowcount": found.length + 1 },
      h(
        "div.head",
        { role: "row" },
        [["Time"], ["Index", "number wide"], ["What"], ["Details", "text wide"], ["By", "widest"]].map(([title, kind]) =>
          h("span", { class: kind, role: "columnheader" }, title),
        ),
      ),
      list("event-rows", found, 40, (event) =>
        h(
          "div",
          { key: `${event.index} ${event.kind} ${event.subject}`, class: event.index === opened?.index && "chosen" },
          h("span", { role: "cell" }, clock(event.time)),
          h("span.number.wide", { role: "cell" }, h("a", { href: `#events/${event.index}` }, count(event.index))),
          h(
            "span",
            { role: "cell" },
            h("a", { href: `#events/${event.index}`, title: event.subject }, words(event.kind), " ", h("b", null, subjectOf(event))),
          ),
          h("span.text.wide", { role: "cell", title: event.text }, event.text),
          h("span.widest", { role: "cell", title: event.origin }, event.origin),
        ),
      ),
    ),
    found.length === 0 && h("p.empty", null, "No event matches."),
  ];
}

/** @param {NonNullable<typeof opened>} shown */
function inspector({ index, base, diff, state, problem: failure }) {
  const newest = events[0]?.index ?? index;
  const compared = base === index - 1;
  return h(
    "section.inspector",
    { "aria-label": `State at log index ${index}` },
    h(
      "header",
      null,
      h("h2", null, `Log index ${count(index)}`),
      h("a.button", { href: `#events/${index - 1}`, "aria-label": "Previous index" }, "‹"),
      h("a.button", { href: `#events/${index + 1}`, "aria-label": "Next index" }, "›"),
      h(
        "button",
        { onclick: () => open(index, compared ? newest : index - 1) },
        compared ? "Compare with now" : "Compare with the index before",
      ),
      h("a.button", { href: "#events" }, "Close"),
    ),
    firstOf(4, events.filter((one) => one.index === index).map((one) => h("p", null, one.text))),
    failure && h("p.finding.warn", null, failure),
    diff && [h("h3", null, compared ? "Changed by this entry" : `Changes from index ${count(base)} to ${count(index)}`), changes(diff)],
    state && [
      h("h3", null, "State at this index"),
      h(
        "p",
        null,
        `Services: ${count(state.services.length)}. Nodes: ${count(state.nodes.length)}. ` +
          `Bans: ${count(state.blacklist.length)}. Blocks: ${count(state.blocks.length)}.`,
      ),
      h(
        "ul.chips",
        null,
        state.nodes.slice(0, 50).map((node) => h("li", { key: node.id, title: node.reason ?? "" }, `${node.id} ${node.state}`)),
      ),
      state.nodes.length > 50 && h("p", null, `and ${count(state.nodes.length - 50)} more nodes`),
      h("details", null, h("summary", null, "Everything, as JSON"), h("pre", null, JSON.stringify(state, null, 2).slice(0, 200_000))),
    ],
    !diff && !failure && h("p", null, "Reading…"),
  );
}

/** @param {Schemas["Differences"]} diff */
function changes(diff) {
  const items = [...diff.nodes, ...diff.services, ...diff.blacklist, ...diff.blocks];
  const row = (/** @type {string} */ id, /** @type {Schemas["FieldDifference"]} */ one) =>
    h(
      "tr",
      null,
      h("td", null, id),
      h("td", null, words(one.field)),
      h("td.text", null, one.from ?? "–"),
      h("td.text", null, one.to ?? "–"),
    );
  if (items.length + diff.settings.length + diff.slots.length === 0) return h("p", null, "Nothing that concerns forwarding.");
  return [
    h(
      "div.scroll",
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
            ["", "Field", "Before", "After"].map((title) => h("th", null, title)),
          ),
        ),
        h(
          "tbody",
          null,
          diff.settings.map((one) => row("settings", one)),
          items.slice(0, 100).flatMap((item) => item.fields.map((one) => row(item.id, one))),
        ),
      ),
    ),
    impactList(diff.slots),
  ];
}
