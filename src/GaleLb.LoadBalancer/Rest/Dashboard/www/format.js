/** Numbers and times as people read them. */

const whole = new Intl.NumberFormat("en");
const short = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** @param {number} value */
export const count = (value) => whole.format(value);

/** @param {number | null | undefined} value @param {string} [unit] */
export function rate(value, unit = "") {
  if (value === null || value === undefined) return "–";
  const step = [["G", 1e9], ["M", 1e6], ["k", 1e3]].find(([, size]) => value >= Number(size));
  return `${short.format(step ? value / Number(step[1]) : Math.round(value * 10) / 10)}${step || unit ? " " : ""}${step?.[0] ?? ""}${unit}`;
}

/** @param {number} share of 1 */
export const percent = (share) => `${short.format(Math.round(share * 1000) / 10)} %`;

/** @param {number | null | undefined} ms */
export function duration(ms) {
  if (ms === null || ms === undefined) return "–";
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  return minutes < 2880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1440)} days`;
}

/** @param {string | null | undefined} time */
export function clock(time) {
  if (!time) return "–";
  const date = new Date(time);
  const today = date.toDateString() === new Date().toDateString();
  return today ? date.toLocaleTimeString("en-GB") : date.toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "medium" });
}

/** @param {string} name as in node_blacklisted */
export const words = (name) => name.replaceAll("_", " ");

/** @param {string} text */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");
