/** A list of which the replica sends one page at a time. */
import { h } from "./dom.js";
import { count } from "./format.js";
import { readAgain, readLocal } from "./live.js";

export class Pages {
  offset = 0;
  search = "";
  /** The number of matches on all pages. */
  total = 0;
  /** The list and the filters that the offset belongs to. */
  #selection = "";

  /** @param {number} size */
  constructor(size) {
    this.size = size;
  }

  /**
   * Reads the current page. Other filters begin with the first one.
   * @param {string} path
   * @param {Record<string, string | number | boolean>} [filters]
   * @returns {Promise<any>}
   */
  async read(path, filters = {}) {
    const selection = JSON.stringify([path, filters, this.search]);
    if (selection !== this.#selection) this.offset = 0;
    this.#selection = selection;
    const answer = await readLocal(path, { ...filters, search: this.search, offset: this.offset, limit: this.size });
    this.total = answer.total;
    if (this.offset === 0 || this.offset < this.total) return answer;
    this.offset = Math.max(0, Math.ceil(this.total / this.size) - 1) * this.size;
    return this.read(path, filters);
  }

  /** @param {string} label @param {string} placeholder */
  searchField(label, placeholder) {
    const oninput = (/** @type {any} */ event) => ((this.search = event.target.value), readAgain());
    return h("input", { type: "search", name: "search", value: this.search, placeholder, "aria-label": label, oninput });
  }

  /** The buttons for other pages; nothing if there is only one. */
  buttons() {
    const turn = (/** @type {number} */ by) => () => ((this.offset = Math.max(0, this.offset + by)), readAgain());
    const last = Math.min(this.total, this.offset + this.size);
    return (
      this.total > this.size &&
      h(
        "div.pages",
        { role: "group", "aria-label": "Pages" },
        h("span", null, `${count(this.offset + 1)} to ${count(last)} of ${count(this.total)}`),
        h("button", { disabled: this.offset === 0, onclick: turn(-this.size) }, "Previous"),
        h("button", { disabled: last === this.total, onclick: turn(this.size) }, "Next"),
      )
    );
  }
}
