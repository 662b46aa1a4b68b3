// A sortable table that is updated in place, so that the focus and selected text survive.

import { button, element, setChildren, setText } from "./dom.js";
import { count } from "./format.js";

const ROWS_MAX = 200;
const collator = new Intl.Collator("en", { numeric: true });

export class Table {
  #columns;
  #key;
  #empty;
  #items = [];
  #rows = new Map();
  #order = { column: null, sign: 1 };
  #body = element("tbody");
  #note = element("p", { class: "note" });

  /**
   * A column has a `title`, and a `value` of an item to sort by. `show(value, item)` returns the
   * cell's content if that is not the value itself. A kept cell keeps its listeners, so they may
   * only use what the item's `key` or the cell's text determines.
   */
  constructor({ id, key, empty, columns }) {
    [this.#columns, this.#key, this.#empty] = [columns, key, empty];
    const head = element("thead", {}, element("tr", {}, ...columns.map((column) => this.#header(column))));
    this.element = element("div", { id, class: "table" }, element("table", {}, head, this.#body), this.#note);
  }

  update(items) {
    this.#items = items;
    const shown = this.#sorted().slice(0, ROWS_MAX);
    const rows = new Map(shown.map((item) => [this.#key(item), this.#row(item)]));
    const focused = document.activeElement;
    for (const [key, row] of this.#rows) if (!rows.has(key)) row.remove();
    [...rows.values()].forEach((row, index) => {
      if (this.#body.children[index] !== row) this.#body.insertBefore(row, this.#body.children[index] ?? null);
    });
    if (focused !== document.activeElement) focused.focus({ preventScroll: true });
    this.#rows = rows;
    const cut = `Showing ${ROWS_MAX} of ${count(items.length)}. Sort or filter to see others.`;
    setText(this.#note, items.length === 0 ? this.#empty : items.length > ROWS_MAX ? cut : "");
  }

  #header(column) {
    const header = element("th", { scope: "col", class: column.class });
    const sort = () => {
      const first = column.class === "number" ? -1 : 1;
      this.#order = { column, sign: this.#order.column === column ? -this.#order.sign : first };
      for (const other of header.parentNode.children) other.removeAttribute("aria-sort");
      header.setAttribute("aria-sort", this.#order.sign > 0 ? "ascending" : "descending");
      this.update(this.#items);
    };
    header.append(column.value ? button(column.title, sort) : column.title);
    return header;
  }

  #sorted() {
    const { column, sign } = this.#order;
    if (!column) return this.#items;
    const compare = column.class === "number" ? (a, b) => (a ?? -1) - (b ?? -1) : collator.compare;
    return this.#items.toSorted((a, b) => sign * compare(column.value(a), column.value(b)));
  }

  #row(item) {
    const cell = (column) => element("td", { class: column.class });
    const row = this.#rows.get(this.#key(item)) ?? element("tr", {}, ...this.#columns.map(cell));
    this.#columns.forEach(({ value, show }, index) => {
      const content = show ? show(value?.(item), item) : (value(item) ?? "–");
      setChildren(row.cells[index], [content].flat());
    });
    return row;
  }
}
