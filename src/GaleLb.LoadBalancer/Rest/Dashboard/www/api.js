/**
 * Calls the REST API of the replica that served this page.
 *
 * @typedef {import("gale-api").components["schemas"]} Schemas
 */

/** Entered once in each tab, and kept nowhere else. */
let token = "";

/** @type {Promise<string> | null} */
let entering = null;

/** @type {(why: string) => Promise<string>} */
let ask = () => Promise.reject(new Error("There is no form to enter a token."));

/** @param {(why: string) => Promise<string>} askForToken shows why a token is expected, and resolves with what was entered */
export function askWith(askForToken) {
  ask = askForToken;
}

/** A request that failed: the replica rejected it, or did not answer (status 0). */
export class ApiError extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** The timeout for an answer, because a failed machine does not close its connections. Write requests wait for other replicas for up to
 * half of this time. */
const silenceMax = 20_000;

/**
 * @param {string} path below /api/v1/
 * @param {RequestInit} options
 * @returns {Promise<Response>}
 */
async function send(path, options) {
  const headers = new Headers(options.headers);
  const shown = token;
  // In Authorization, the token would displace the password of a proxy.
  if (token) headers.set("Gale-Token", token);
  /** @type {Response} */
  let response;
  try {
    response = await fetch(`/api/v1/${path}`, { signal: AbortSignal.timeout(silenceMax), ...options, headers, cache: "no-store" });
  } catch {
    throw new ApiError("The replica does not answer.", 0);
  }
  if (response.ok) return response;
  const problem = await response.json().catch(() => null);
  // With a client certificate, reads need no token, and writes without one are answered with 403. So are those with the
  // local token of a replica that has restarted since.
  const wanted = response.status === 401 || (response.status === 403 && (!token || token.startsWith("galelb-local.")));
  if (wanted && response.headers.get("WWW-Authenticate")?.startsWith("Bearer")) {
    if (token === shown) {
      entering ??= ask(problem.detail).finally(() => (entering = null));
      token = await entering;
    }
    return send(path, options);
  }
  throw new ApiError(problem?.detail ?? `${response.status} ${response.statusText}`, response.status);
}

/** @param {string} path @returns {Promise<any>} */
export async function read(path) {
  return (await send(path, {})).json();
}

/**
 * @param {string} method
 * @param {string} path
 * @param {object | undefined} body
 * @param {string} [key] repeated requests with the same key take effect once
 * @returns {Promise<any>}
 */
export async function write(method, path, body, key) {
  /** @type {Record<string, string>} */
  const headers = {};
  if (body) headers["Content-Type"] = "application/json";
  if (key) headers["Idempotency-Key"] = key;
  return (await send(path, { method, headers, body: body && JSON.stringify(body) })).json();
}

/**
 * Reads server-sent events until the replica ends the stream or the signal does. EventSource cannot send the token.
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<{ event: string, data: any }>}
 */
export async function* follow(path, signal) {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), silenceMax);
  try {
    const response = await send(path, { signal: AbortSignal.any([signal, silence.signal]) });
    const reader = /** @type {ReadableStream<BufferSource>} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      clearTimeout(timer); // a comment comes every 5 s
      timer = setTimeout(() => silence.abort(), silenceMax);
      const messages = (text + part.value).split("\n\n");
      text = messages.pop() ?? "";
      for (const message of messages) {
        const fields = new Map(message.split("\n").map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 2)]));
        const data = fields.get("data");
        if (data) yield { event: fields.get("event") ?? "message", data: JSON.parse(data) };
      }
    }
  } finally {
    clearTimeout(timer);
  }
}
