// The client of the HTTP API. The token is kept for this tab only, and is sent only as a header.

import { Refusal } from "./refusal.js";

const READ_TIMEOUT_MS = 10_000;
const ACTION_TIMEOUT_MS = 60_000;
/** The server sends something on a stream at least every 400 ms. */
export const STALE_MS = 1200;
const SILENCE_MAX_MS = 25_000;

export const token = () => sessionStorage.getItem("token");

/** Whether the server's last answer was for the read-only token. */
export let isReadOnly = false;

export function setToken(value) {
  if (value) sessionStorage.setItem("token", value);
  else sessionStorage.removeItem("token");
}

/** Returns the response's JSON. An error has a message for the operator. */
export async function request(method, path, body, headers) {
  const signal = AbortSignal.timeout(method === "GET" ? READ_TIMEOUT_MS : ACTION_TIMEOUT_MS);
  const response = await send(path, { method, body: JSON.stringify(body), signal }, headers);
  return parse(await response.text().catch(unreachable));
}

/**
 * Yields the events of a room, and null for any other sign of life. `EventSource` is of no use,
 * because it cannot send a header.
 */
export async function* events(room, closing) {
  const silence = new AbortController();
  const watch = () => setTimeout(() => silence.abort(), SILENCE_MAX_MS);
  let timer = watch();
  const response = await send(`rooms/${room}/events`, { signal: AbortSignal.any([closing, silence.signal]) });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let line = "";
  for (;;) {
    const { value, done } = await reader.read().catch(unreachable);
    if (done) return;
    clearTimeout(timer);
    timer = watch();
    // Only the new text is searched, because a snapshot is one line of megabytes.
    const lines = value.split("\n");
    lines[0] = line + lines[0];
    line = lines.pop();
    for (const complete of lines) if (complete.startsWith("data:")) yield parse(complete.slice("data:".length));
    yield null;
  }
}

async function send(path, options, headers = {}) {
  headers = { ...headers, Authorization: `Bearer ${token()}` };
  const response = await fetch(`v1/${path}`, { ...options, headers, cache: "no-store" }).catch(unreachable);
  if (response.ok) {
    isReadOnly = response.headers.has("synced-read-only");
    return response;
  }
  const { error = `the server answered with status ${response.status}` } = await response.json().catch(() => ({}));
  throw new Refusal(error, response.status);
}

function unreachable() {
  throw Object.assign(new Error("The server does not respond."), { isUnreachable: true });
}

/** Keeps the digits of 64-bit integers, which a JavaScript number would round. */
function parse(text) {
  if (!JSON.rawJSON || !/\d{16}/.test(text)) return JSON.parse(text);
  const isRounded = (value) => Number.isInteger(value) && !Number.isSafeInteger(value);
  return JSON.parse(text, (_, value, { source }) => (isRounded(value) ? JSON.rawJSON(source) : value));
}
