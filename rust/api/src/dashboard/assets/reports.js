// The list of the players' reports, and the page of one report.

import { banReported, dismissReport } from "./actions.js";
import { isReadOnly, request } from "./api.js";
import { actionButton, badge, card, element, isolated, searchBox, setText } from "./dom.js";
import { evidencePlayer } from "./evidence.js";
import { shortened } from "./format.js";
import { Table } from "./table.js";

/** The list can be long, so it is read less often than the cluster. */
const UPDATES_PER_READ = 5;
const localTime = (time) => new Date(time).toLocaleString("en-GB");
const short = (text) => isolated(shortened(text, 40));
const failureNotice = () => element("p", { class: "notice bad", role: "alert" });

export function reportsPage() {
  let [reports, filter, updates] = [[], "", 0];
  const failure = failureNotice();
  const table = new Table({
    id: "reports",
    key: (it) => it.id,
    empty: "No reports.",
    columns: [
      { title: "Time", value: (it) => it.time, show: (time, { id }) => element("a", { href: `#/reports/${id}` }, localTime(time)) },
      { title: "Reported", value: (it) => it.reported.name, show: (name, it) => [short(name), it.banned ? badge("Banned", "bad") : null] },
      { title: "Reporter", value: (it) => it.reporter?.name ?? "–", show: short },
      { title: "Room", value: (it) => it.room },
      { title: "Reason", class: "text", value: (it) => it.reason, show: short },
      { title: "Evidence", show: (_, it) => [it.has_movement ? badge("Movement") : null, it.has_voice ? badge("Voice") : null] },
    ],
  });
  const words = (it) => [it.room, it.reason, ...Object.values(it.reported), ...Object.values(it.reporter ?? {})];
  const show = () => table.update(reports.filter((it) => words(it).join(" ").toLowerCase().includes(filter)));
  const search = searchBox("Filter by name or identity", (text) => {
    filter = text;
    show();
  });
  return {
    element: element("div", {}, failure, card("Reports", [search], table.element)),
    async update() {
      if (updates++ % UPDATES_PER_READ !== 0) return;
      try {
        ({ reports } = await request("GET", "reports"));
        setText(failure, "");
        show();
      } catch (error) {
        setText(failure, error.message);
      }
    },
  };
}

export function reportPage(id) {
  const failure = failureNotice();
  const page = element("div", { id: "report" }, failure);
  let player = null;
  async function load() {
    const { report, start, movement } = await request("GET", `reports/${id}`);
    if (!page.isConnected) return;
    const actions = [actionButton("Ban", () => banReported(report), { class: "ban" }), actionButton("Dismiss", () => dismissReport(id), { class: "dismiss" })];
    player = evidencePlayer(movement, report.has_voice && !isReadOnly ? () => request("POST", `reports/${id}/voice`) : null);
    if (report.has_voice && isReadOnly) page.append(element("p", { class: "notice warn" }, "This report has a voice, which the read-only token cannot play."));
    page.append(card(`Report ${id}`, actions, facts(report)), card(`The 30 seconds from ${localTime(start)}`, [], player.element));
  }
  load().catch((error) => setText(failure, error.message));
  return { element: page, update() {}, close: () => player?.close() };
}

function facts(report) {
  const party = (it) => [isolated(it.name), " ", element("code", { class: "muted" }, it.identity ?? "no identity"), " "];
  const rows = {
    Reported: [...party(report.reported), report.banned ? badge("Banned", "bad") : null],
    Reporter: report.reporter ? party(report.reporter) : ["Deleted"],
    Reason: [isolated(report.reason)],
    Room: [`${report.room} of ${report.game}`],
    Time: [localTime(report.time)],
  };
  const items = Object.entries(rows).flatMap(([term, content]) => [element("dt", {}, term), element("dd", {}, ...content)]);
  return element("div", { class: "facts" }, element("dl", {}, ...items));
}
