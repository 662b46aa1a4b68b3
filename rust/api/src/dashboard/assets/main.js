// Signs in, polls the cluster, and shows the page that the URL's fragment names.

import * as api from "./api.js";
import { Cluster } from "./cluster.js";
import { badge, setChildren, setText } from "./dom.js";
import { overviewPage } from "./overview.js";
import { playersPage } from "./players.js";
import { reportPage, reportsPage } from "./reports.js";
import { roomPage } from "./room.js";
import { roomsPage } from "./rooms.js";

const POLL_MS = 1000;
const [main, nav, signIn, signOut, offline, connection, theme] =
  ["main", "nav", "#sign-in", "#sign-out", "#offline", "#connection", "#theme"].map((it) => document.querySelector(it));

/** The data of the cluster, or null while signed out. */
let cluster = null;
/** The current page: its `element`, `update(cluster)` and optionally `close()`. */
let page = null;

function navigate() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (token) {
    history.replaceState(null, "", "#/");
    begin(token);
  } else if (page) {
    showPage();
    main.focus({ preventScroll: true });
  }
}

function showPage() {
  const [, section = "", code] = location.hash.split("/");
  closePage();
  if (section === "rooms") page = code ? roomPage(roomCode(code)) : roomsPage();
  else if (section === "reports") page = code ? reportPage(code.replace(/\W/g, "")) : reportsPage();
  else page = section === "players" ? playersPage() : overviewPage();
  for (const link of nav.children) link.ariaCurrent = link.hash === `#/${section}` ? "page" : null;
  main.append(page.element);
  page.update(cluster);
  nav.hidden = false;
}

/** Returns the code as the API writes it. */
function roomCode(typed) {
  const code = typed.replace(/%20|\W/g, "").toUpperCase();
  return code === "DEFAULT" ? "default" : code;
}

function closePage() {
  page?.close?.();
  page = null;
  main.replaceChildren();
}

async function begin(token) {
  // A browser sends no header with other characters.
  if (!/^[!-~]+$/.test(token)) return end("This token contains a space or a character such as “…”, so it was not copied whole. Copy it again.");
  end();
  api.setToken(token);
  [signIn.hidden, signOut.hidden] = [true, false];
  const own = (cluster = new Cluster());
  while (cluster === own) {
    const pause = new Promise((resolve) => setTimeout(resolve, POLL_MS));
    const late = setTimeout(() => cluster === own && showConnection(new Error("The servers are slow to answer.")), api.STALE_MS);
    const error = await own.refresh().catch((error) => error);
    clearTimeout(late);
    if (cluster !== own) return;
    if (error?.status === 401) return end("The server refused this token. It may have a new one.");
    showConnection(error);
    if (page) page.update(cluster);
    else if (!error) showPage();
    await pause;
  }
}

/** Forgets the token and all data, and asks for a token. */
function end(message = "") {
  api.setToken(null);
  cluster = null;
  closePage();
  document.querySelector("dialog")?.close();
  connection.replaceChildren();
  [nav.hidden, signOut.hidden, offline.hidden, signIn.hidden] = [true, true, true, false];
  setText(signIn.querySelector(".error"), message);
  signIn.reset();
  signIn.token.focus();
}

function showConnection(error) {
  setChildren(connection, [error ? badge(error.isUnreachable ? "Disconnected" : "Not live", "bad") : badge("Live", "good"), api.isReadOnly ? badge("Read-only", "warn") : null]);
  document.body.classList.toggle("read-only", api.isReadOnly);
  main.classList.toggle("stale", Boolean(error));
  offline.hidden = !error;
  const age = cluster.updatedAt ? ` The values below are from ${cluster.updatedAt.toLocaleTimeString("en-GB")}.` : "";
  if (error) setText(offline, `${error.message} Trying again.${age}${error.isUnreachable ? otherWaysIn() : ""}`);
}

function otherWaysIn() {
  const others = cluster.servers.filter(({ id, isUp }) => isUp && id !== cluster.ownServer).map(({ id, address }) => `server ${id} (${address})`);
  const elsewhere = others.length > 0 ? ` The dashboard of another server shows the same cluster: ${others.join(", ")}.` : "";
  return ` After a restart, the server may have another port: open the link that it has printed.${elsewhere}`;
}

function applyTheme() {
  document.documentElement.style.colorScheme = theme.value;
}

theme.value = localStorage.getItem("theme") ?? theme.value;
applyTheme();
theme.addEventListener("change", () => {
  localStorage.setItem("theme", theme.value);
  applyTheme();
});
signIn.addEventListener("submit", (event) => {
  event.preventDefault();
  begin(signIn.token.value.trim());
});
signOut.addEventListener("click", () => end());
addEventListener("hashchange", navigate);
if (api.token()) begin(api.token());
else end();
navigate();
