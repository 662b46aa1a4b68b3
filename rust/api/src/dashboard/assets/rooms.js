// The page with the list of rooms.

import { closeRoom, createRoom, transfer } from "./actions.js";
import { actionButton, badge, card, element, isolated, searchBox } from "./dom.js";
import * as format from "./format.js";
import { Table } from "./table.js";

export function roomsPage() {
  let cluster;
  let filter = "";
  const table = new Table({
    id: "rooms",
    key: (room) => room.code,
    empty: "No room matches.",
    columns: [
      { title: "Code", value: (room) => room.code, show: roomLink },
      { title: "Name", class: "text", value: (room) => room.name, show: isolated },
      { title: "Game", class: "text", value: (room) => `${room.game ?? ""} ${room.game_version ?? ""}` },
      { title: "Settings", show: (_, room) => roomBadges(room) },
      { title: "Players", class: "number", value: (room) => room.players, show: occupancy },
      { title: "Nodes", class: "number", value: (room) => room.nodes, show: format.count },
      { title: "Size", class: "number", value: (room) => room.size_bytes, show: format.size },
      { title: "Age", class: "number", value: (room) => minutesSince(room.created_at), show: format.minutes },
      { title: "Last visit", class: "number", value: (room) => (room.players > 0 ? 0 : minutesSince(room.visited_at)), show: format.ago },
      { title: "Leader", value: (room) => room.leader },
      { title: "Servers", value: (room) => room.servers.join(", ") },
      { title: "Actions", class: "actions", show: (_, room) => roomButtons(cluster, room.code) },
    ],
  });
  const update = (current) => {
    cluster = current;
    // A game has up to 1,024 rooms with players' data. The healthy ones appear only in a search.
    const listed = cluster.rooms.filter((room) => filter || room.data_room === undefined || room.health !== "healthy");
    table.update(listed.filter((room) => `${room.code} ${room.name}`.toLowerCase().includes(filter)));
  };
  const search = searchBox("Filter by code or name", (text) => {
    filter = text;
    update(cluster);
  });
  const create = actionButton("Create room", createRoom, { id: "create-room", class: "primary" });
  return { element: card("Rooms", [search, create], table.element), update };
}

export function roomLink(code) {
  return element("a", { class: "code", href: `#/rooms/${code}` }, code);
}

export function roomBadges(room) {
  const settings = [room.public && "public", room.has_password && "password", room.persistent && "persistent"].filter(Boolean).map((setting) => badge(setting));
  if (room.health === "unavailable") settings.push(badge("no majority", "bad"));
  if (room.health === "degraded") settings.push(badge("lacks a copy", "warn"));
  return room.damaged?.length ? [...settings, badge("damaged copy", "bad")] : settings;
}

export function roomButtons(cluster, code) {
  const named = (text, click) => actionButton(text, click, { "aria-label": `${text} room ${code}` });
  return [
    cluster.room(code).servers.length > 1 ? actionButton("Transfer leadership", () => transfer(cluster, code)) : null,
    code === "default" ? null : named("Close", () => closeRoom(cluster.room(code))),
  ];
}

function occupancy(players, room) {
  return room.players_max ? `${format.count(players)} of ${format.count(room.players_max)}` : format.count(players);
}

function minutesSince(time) {
  return time && Math.max(0, (Date.now() - Date.parse(time)) / 60e3);
}
