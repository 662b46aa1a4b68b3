// The page with the totals, the plots and the servers.

import { drain, transfer } from "./actions.js";
import { Chart } from "./chart.js";
import { actionButton, badge, card, element, setChildren } from "./dom.js";
import * as format from "./format.js";
import { Table } from "./table.js";

export function overviewPage() {
  let cluster;
  const problems = element("div", { id: "problems", role: "status" });
  const tiles = element("dl", { class: "tiles" });
  const charts = [
    new Chart("Round trip of players", format.duration, 1000, { roundTrip: "Median", roundTripMax: "Worst" }),
    new Chart("Packet loss to players", format.percent, 2, { loss: "Mean", lossMax: "Worst" }),
    new Chart("Bandwidth", format.rate, 1000, { sent: "Sent", received: "Received" }),
    new Chart("Commit latency", format.duration, 1000, { commit: "Median", commitTail: "99th percentile" }),
    new Chart("Live values, player to server", format.duration, 1000, { live: "Median", liveTail: "99th percentile" }),
    new Chart("Server load", format.percent, 100, { load: "Mean", loadMax: "Busiest" }),
  ];
  const number = (title, value, show = format.count) => ({ title, value, show, class: "number" });
  const actions = (_, { id, isUp, isDrained, isStandalone }) => {
    if (!isUp || isStandalone) return [];
    const isLeader = cluster.servers.length > 1 && cluster.room("default").leader === id;
    return [
      isLeader ? actionButton("Transfer leadership", () => transfer(cluster, "default")) : null,
      isDrained ? null : actionButton("Drain", () => drain(id), { "aria-label": `Drain server ${id}` }),
    ];
  };
  const servers = new Table({
    id: "servers",
    key: (server) => server.id,
    columns: [
      { title: "Server", value: (server) => server.id },
      { title: "State", value: (server) => state(server)[0], show: (_, server) => badge(...state(server)) },
      { title: "Default room", value: (server) => server.role, show: (role) => (role === "leader" ? badge(role, "accent") : (role ?? "–")) },
      { title: "Region", value: (server) => server.region || null },
      number("Players", (server) => server.players),
      number("Rooms led", ({ id }) => cluster.rooms.filter((room) => room.leader === id).length),
      number("Load", (server) => server.load, format.percent),
      number("Commit p99", (server) => server.commit?.p99_us, format.duration),
      { title: "Version", value: (server) => server.version },
      { title: "Actions", class: "actions", show: actions },
    ],
  });
  return {
    element: element("div", {}, element("h1", { class: "unseen" }, "Overview"), problems, tiles,
      element("div", { class: "charts" }, ...charts.map((chart) => chart.element)), card("Servers", [], servers.element)),
    update(current) {
      cluster = current;
      setChildren(problems, cluster.problems().map((text) => element("p", { class: "notice warn" }, text)));
      setChildren(tiles, totals(cluster).map(tile));
      charts.forEach((chart) => chart.update(cluster.history));
      servers.update(cluster.servers);
    },
    close: () => charts.forEach((chart) => chart.close()),
  };
}

function totals({ servers, players, rooms, commitRate }) {
  return [
    ["Servers up", `${servers.filter((server) => server.isUp).length} of ${servers.length}`],
    ["Players", format.count(players.length)],
    ["Rooms", format.count(rooms.length)],
    ["Commits per second", format.count(commitRate)],
  ];
}

function tile([label, value]) {
  return element("div", { class: "card" }, element("dt", {}, label), element("dd", {}, value));
}

function state(server) {
  if (!server.isUp) return ["down", "bad"];
  if (server.failure) return ["failed", "bad"];
  return server.isDrained ? ["drained", "warn"] : ["up", "good"];
}
