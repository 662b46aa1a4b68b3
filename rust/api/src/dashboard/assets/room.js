// The page of one room: its nodes with their values, and its players.

import * as api from "./api.js";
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
      { title: "Property", value: ([name]) => name },
      { title: "Confirmed value", class: "value", show: (_, [, value]) => format.shortened(format.value(value), VALUE_CHARACTERS_MAX) },
    ],
  });
  const inspector = element("div", { class: "inspector", tabindex: 0, role: "region", "aria-label": "Selected node" }, facts, properties.element);
  const panes = element("div", { class: "panes" }, tree.element, inspector);
  let frame = null;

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
      try {
        for await (const event of api.events(code, closing.signal)) {
          world.apply(event);
          setText(problem, "");
          panes.classList.remove("stale");
          redraw();
        }
      } catch (error) {
        setText(problem, `The nodes are not being updated. ${error.message}`);
      }
      panes.classList.add("stale");
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  }

  follow();
  redraw();
  const nodes = card("Nodes", [size, searchBox("Filter by path", (text) => tree.setFilter(text))], panes);
  return {
    element: element("div", {}, element("div", { class: "heading" }, heading, tools), problem, nodes, players.element),
    update(cluster) {
      const room = cluster.room(code);
      const title = element("h1", {}, isolated(room?.name || (code === "default" ? "Default room" : `Room ${code}`)));
      const leader = room?.leader == null ? null : badge(`led by server ${room.leader}`, "accent");
      const subtitle = room?.name ? element("span", { class: "code muted" }, code) : null;
      setChildren(heading, [title, subtitle, leader, ...roomBadges(room ?? {})]);
      setChildren(tools, room ? roomButtons(cluster, code) : []);
      players.update(cluster);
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
