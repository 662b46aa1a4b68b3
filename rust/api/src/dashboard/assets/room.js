// The page of one room: its nodes with their values, and its players.

import * as api from "./api.js";
import { banTable } from "./bans.js";
import { badge, card, element, isolated, searchBox, setChildren, setText } from "./dom.js";
import * as format from "./format.js";
import { playerList } from "./players.js";
import { roomBadges, roomButtons } from "./rooms.js";
import { Table } from "./table.js";
import { Tree } from "./tree.js";
import { World } from "./world.js";

const RECONNECT_MS = 1000;
const VALUE_CHARACTERS_MAX = 2000;

export function roomPage(code) {
  const closing = new AbortController();
  const world = new World();
  const tree = new Tree(world, redraw);
  const players = playerList(code);
  const [heading, tools] = [element("div", { class: "title" }), element("div", { class: "actions" })];
  const problem = element("p", { id: "room-problem", class: "notice warn", role: "status" });
  const [size, facts] = [element("span", { id: "node-count", class: "muted" }), element("div", { class: "facts" })];
  const properties = new Table({
    id: "properties",
    key: ([name]) => name,
    empty: "No properties.",
    columns: [
      { title: "Property", class: "text", value: ([name]) => name },
      { title: "Confirmed value", class: "value", show: (_, [, value]) => format.shortened(format.value(value), VALUE_CHARACTERS_MAX) },
    ],
  });
  const inspector = element("div", { class: "inspector", tabindex: 0, role: "region", "aria-label": "Selected node" }, facts, properties.element);
  const panes = element("div", { class: "panes" }, tree.element, inspector);
  const bans = banTable("No host or moderator has banned a player from this room.");
  let [frame, silence, isReadingBans] = [null, null, false];

  function showProblem(cause) {
    setText(problem, cause && `The nodes are not being updated. ${cause}`);
    panes.classList.toggle("stale", Boolean(cause));
  }

  async function readBans() {
    if (isReadingBans) return;
    isReadingBans = true;
    const list = await api.request("GET", `bans?room=${code}`).catch(() => null);
    bans.element.classList.toggle("stale", !list);
    if (list) bans.update(list.room_bans);
    isReadingBans = false;
  }

  function redraw() {
    frame ??= requestAnimationFrame(() => {
      frame = null;
      tree.draw();
      setText(size, format.plural(world.size, "node"));
      const node = tree.selected;
      setChildren(facts, node ? describe(world, node) : [element("p", { class: "muted" }, "Select a node to see its values.")]);
      properties.element.hidden = !node;
      properties.update(Object.entries(node?.properties ?? {}));
    });
  }

  // Every stream begins with a snapshot, so nothing is missed between two streams.
  async function follow() {
    while (!closing.signal.aborted) {
      let cause = "Connecting again.";
      try {
        let hasSnapshot = false;
        for await (const event of api.events(code, closing.signal)) {
          clearTimeout(silence);
          silence = setTimeout(() => showProblem("The room's server is silent."), api.STALE_MS);
          if (event) {
            hasSnapshot = true;
            world.apply(event);
            redraw();
          }
          if (hasSnapshot) showProblem("");
        }
      } catch (error) {
        cause = error.message;
      }
      clearTimeout(silence);
      showProblem(cause);
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  }

  follow();
  redraw();
  const nodes = card("Nodes", [size, searchBox("Filter by path", (text) => tree.setFilter(text))], panes);
  return {
    element: element("div", {}, element("div", { class: "heading" }, heading, tools), problem, nodes, players.element, card("Bans", [], bans.element)),
    update(cluster) {
      const room = cluster.room(code);
      const title = element("h1", {}, isolated(room?.name || (code === "default" ? "Default room" : `Room ${code}`)));
      const leader = room?.leader == null ? null : badge(`led by server ${room.leader}`, "accent");
      const subtitle = room?.name ? element("span", { class: "code muted" }, code) : null;
      setChildren(heading, [title, subtitle, leader, ...roomBadges(room ?? {})]);
      setChildren(tools, room ? roomButtons(cluster, code) : []);
      players.update(cluster);
      readBans();
    },
    close() {
      closing.abort();
      players.close();
    },
  };
}

function describe(world, node) {
  const facts = [["Owner", world.playerName(node.owner) ?? "none"], ["Origin", node.spawned ? "spawned" : "part of a scene"], ["ID", node.id]];
  const terms = facts.flatMap(([term, text]) => [element("dt", {}, term), element("dd", {}, isolated(text))]);
  return [element("h3", {}, isolated(world.path(node))), element("dl", {}, ...terms)];
}
