// The page with the players and the bans.

import { ban, kick } from "./actions.js";
import { banTable } from "./bans.js";
import { Chart } from "./chart.js";
import { actionButton, badge, button, card, element, isolated, searchBox, setChildren, setText } from "./dom.js";
import * as format from "./format.js";
import { roomLink } from "./rooms.js";
import { Table } from "./table.js";

// From these values on, a measurement is marked as poor and as bad.
const ROUND_TRIP_LIMITS_US = [150e3, 300e3];
const LOSS_LIMITS_PERCENT = [2, 10];

export function playersPage() {
  const players = playerList(null);
  const bans = banTable("Nobody is banned from all rooms, or from a room that is loaded.");
  const add = actionButton("Ban account or address", () => ban(), { id: "add-ban" });
  const missing = element("p", { class: "notice warn", role: "status" });
  return {
    element: element("div", {}, missing, players.element, card("Bans", [add], bans.element)),
    update(cluster) {
      const down = cluster.servers.filter((server) => !server.isUp).map(({ id }) => `Server ${id} does not answer, so its players are not listed.`);
      setText(missing, down.join(" "));
      players.update(cluster);
      bans.update(cluster.bans);
    },
    close: players.close,
  };
}

/** Lists the players of one room or, for null, of all rooms, and plots the selected player. */
export function playerList(room) {
  let cluster;
  let filter = "";
  let selected = null;
  const charts = [
    new Chart("Round trip", format.duration, 1000, { roundTrip: "Round trip" }),
    new Chart("Packet loss", format.percent, 2, { loss: "Loss" }),
    new Chart("Bandwidth", format.rate, 1000, { sent: "Sent", received: "Received" }),
  ];
  const title = element("span");
  const plots = card(title, [button("Hide", () => select(null))], element("div", { class: "charts" }, ...charts.map((it) => it.element)));
  const select = (key) => {
    selected = key;
    update(cluster);
    plots.scrollIntoView({ block: "nearest" });
  };
  const name = (text, { key }) => button(isolated(text), () => select(key), { class: "link", title: "Plot this player's connection" });
  const action = (verb, run, player) => actionButton(verb, () => run(player), { class: verb.toLowerCase(), "aria-label": `${verb} ${player.name}` });
  const number = (title, field, show) => ({ title, show, class: "number", value: (player) => player[field] });
  const table = new Table({
    id: "players",
    key: (player) => player.key,
    empty: "No players.",
    columns: [
      { title: "Name", value: (player) => player.name, show: (text, player) => [name(text, player), ...player.roles.map((role) => badge(role))] },
      { title: "ID", value: (player) => player.player },
      ...(room ? [] : [{ title: "Room", value: (player) => player.room, show: roomLink }]),
      { title: "Server", value: (player) => player.server },
      { title: "Address", value: (player) => player.address },
      number("Round trip", "round_trip_us", graded(format.duration, ROUND_TRIP_LIMITS_US)),
      number("Loss", "loss_percent", graded(format.percent, LOSS_LIMITS_PERCENT)),
      number("Sent", "sent_bytes_per_second", format.rate),
      number("Received", "received_bytes_per_second", format.rate),
      { title: "Actions", class: "actions", show: (_, player) => [action("Kick", kick, player), action("Ban", ban, player)] },
    ],
  });
  function update(current) {
    cluster = current;
    const matches = (player) => `${player.name} ${player.address} ${player.room}`.toLowerCase().includes(filter);
    table.update(cluster.players.filter((player) => (!room || player.room === room) && matches(player)));
    const player = cluster.players.find(({ key }) => key === selected);
    plots.hidden = !player;
    if (!player) return;
    setChildren(title, ["Connection of ", isolated(player.name)]);
    charts.forEach((chart) => chart.update(player.history));
  }
  const search = searchBox("Filter by name or address", (text) => {
    filter = text;
    update(cluster);
  });
  return {
    element: element("div", {}, plots, card("Players", [search], table.element)),
    update,
    close: () => charts.forEach((chart) => chart.close()),
  };
}

function graded(show, [poor, bad]) {
  return (value) => (value >= poor ? badge(show(value), value >= bad ? "bad" : "warn") : show(value));
}
