// The table of bans.

import { unban } from "./actions.js";
import { actionButton, isolated } from "./dom.js";
import * as format from "./format.js";
import { roomLink } from "./rooms.js";
import { Table } from "./table.js";

/**
 * @typedef {object} Ban
 * @property {string} id Unique among the bans of its `room`.
 * @property {string | null} room Null for a ban from all rooms.
 * @property {string} who
 * @property {string} kind
 * @property {string} reason
 * @property {number} remaining_s
 */

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {string} [class]
 * @property {(ban: Ban) => string | number | null} [value]
 * @property {(value: never, ban: Ban) => string | Node} [show]
 */

/** @type {Column[]} */
const COLUMNS = [
  { title: "Name", class: "text", value: (ban) => ban.who, show: isolated },
  { title: "Applies to", value: (ban) => ban.kind },
  { title: "Room", value: (ban) => ban.room, show: (room) => (room ? roomLink(room) : "All") },
  { title: "ID", class: "code", value: (ban) => ban.id },
  { title: "Reason", class: "text", value: (ban) => ban.reason, show: isolated },
  { title: "Time left", class: "number", value: (ban) => ban.remaining_s / 60, show: format.minutes },
  { title: "Actions", class: "actions", show: (_, ban) => unbanButton(ban) },
];

/**
 * @param {string} empty The text for a table without rows.
 * @returns {Table}
 */
export function banTable(empty) {
  /** @type {(ban: Ban) => string} */
  const key = (ban) => `${ban.room}/${ban.id}`;
  return new Table({ id: "bans", key, empty, columns: COLUMNS });
}

/**
 * @param {Ban} ban
 * @returns {HTMLElement}
 */
function unbanButton(ban) {
  return actionButton("Unban", () => unban(ban), { "aria-label": `Unban ${ban.who}` });
}
