// A room's nodes as a tree. Only the rows in view exist as elements.

import { element, setChildren } from "./dom.js";
import * as format from "./format.js";

/** Must equal the height of `.tree .row`. */
const ROW_PX = 28;
const INDENT_PX = 18;
const PREVIEW_PROPERTIES_MAX = 6;
const PREVIEW_CHARACTERS_MAX = 48;

export class Tree {
  #world;
  #onChange;
  #filter = "";
  #collapsed = new Set();
  #selected = null;
  /** The nodes that are not hidden, with their depth, and the world's shape that they are from. */
  #rows = [];
  #shape = null;
  #window = element("div", { role: "none" });

  /** `onChange` must lead to a call of `draw`. */
  constructor(world, onChange) {
    [this.#world, this.#onChange] = [world, onChange];
    const listeners = { scroll: onChange, keydown: (event) => this.#onKey(event), mousedown: (event) => this.#onClick(event) };
    this.element = element("div", { class: "tree", role: "tree", "aria-label": "Nodes", tabindex: 0, ...listeners }, this.#window);
  }

  get selected() {
    return this.#world.node(this.#selected);
  }

  /** Shows the nodes whose path contains `text` as a flat list. */
  setFilter(text) {
    [this.#filter, this.#shape, this.element.scrollTop] = [text, null, 0];
    this.#onChange();
  }

  draw() {
    const rows = this.#currentRows();
    const { scrollTop, clientHeight } = this.element;
    const first = Math.min(Math.floor(scrollTop / ROW_PX), rows.length);
    const shown = rows.slice(first, first + Math.ceil(clientHeight / ROW_PX) + 1);
    this.#window.style.height = `${rows.length * ROW_PX}px`;
    this.#window.style.paddingTop = `${first * ROW_PX}px`;
    const empty = element("p", { class: "note" }, this.#filter ? "No node matches." : "No nodes.");
    setChildren(this.#window, rows.length ? shown.map((row) => this.#draw(row)) : [empty]);
    this.element.setAttribute("aria-activedescendant", this.selected ? `node-${this.#selected}` : "");
  }

  #currentRows() {
    if (this.#shape === this.#world.shape) return this.#rows;
    [this.#rows, this.#shape] = [[], this.#world.shape];
    const visit = (parent, depth) => {
      const children = this.#world.children(parent);
      children.forEach((node, index) => {
        if (!this.#filter) this.#rows.push({ node, depth, index, siblings: children.length });
        else if (this.#world.path(node).toLowerCase().includes(this.#filter)) this.#rows.push({ node, depth: 0 });
        if (this.#filter || !this.#collapsed.has(node.id)) visit(node.id, depth + 1);
      });
    };
    visit(null, 0);
    return this.#rows;
  }

  #isBranch(node) {
    return !this.#filter && this.#world.children(node.id).length > 0;
  }

  #draw({ node, depth, index, siblings }) {
    const attributes = {
      id: `node-${node.id}`,
      class: "row",
      role: "treeitem",
      "aria-level": depth + 1,
      "aria-posinset": siblings && index + 1,
      "aria-setsize": siblings,
      "aria-selected": String(node.id === this.#selected),
      "aria-expanded": this.#isBranch(node) && String(!this.#collapsed.has(node.id)),
    };
    const preview = Object.entries(node.properties).slice(0, PREVIEW_PROPERTIES_MAX).map(([name, value]) =>
      element("span", {}, `${name} `, element("bdi", {}, format.shortened(format.value(value), PREVIEW_CHARACTERS_MAX))));
    const label = element("bdi", { class: "label" }, this.#filter ? this.#world.path(node) : node.label);
    const row = element("div", attributes, element("span", { class: "arrow" }), label, element("span", { class: "preview" }, ...preview));
    row.style.paddingLeft = `${depth * INDENT_PX}px`;
    return row;
  }

  /** Listens for the press, because a row may be replaced before the button is released. */
  #onClick({ target }) {
    const row = target.closest(".row");
    if (!row) return;
    this.#selected = row.id.slice("node-".length);
    if (target.matches(".arrow")) this.#setCollapsed(!this.#collapsed.has(this.#selected));
    this.#onChange();
  }

  #setCollapsed(isCollapsed) {
    if (isCollapsed) this.#collapsed.add(this.#selected);
    else this.#collapsed.delete(this.#selected);
    this.#shape = null;
  }

  /** The keys are those of the tree pattern of WAI-ARIA. */
  #onKey(event) {
    const rows = this.#currentRows();
    const find = (id) => rows.findIndex((row) => row.node.id === id);
    const [at, page] = [find(this.#selected), Math.floor(this.element.clientHeight / ROW_PX)];
    const node = rows[at]?.node;
    const isBranch = node && this.#isBranch(node);
    const isOpen = isBranch && !this.#collapsed.has(node.id);
    const moves = { ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + page, PageUp: at - page, Home: 0, End: rows.length };
    let to = moves[event.key];
    if (event.key === "ArrowRight") {
      to = isOpen ? at + 1 : at;
      if (isBranch) this.#setCollapsed(false);
    } else if (event.key === "ArrowLeft") {
      to = isOpen || find(node?.parent) < 0 ? at : find(node.parent);
      if (isOpen) this.#setCollapsed(true);
    }
    if (to === undefined || event.altKey || rows.length === 0) return;
    event.preventDefault();
    to = Math.max(0, Math.min(to, rows.length - 1));
    this.#selected = rows[to].node.id;
    const { scrollTop, clientHeight } = this.element;
    this.element.scrollTop = Math.max((to + 1) * ROW_PX - clientHeight, Math.min(scrollTop, to * ROW_PX));
    this.#onChange();
  }
}
