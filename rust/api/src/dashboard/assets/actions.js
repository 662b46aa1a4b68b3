// The operator's actions. Each opens a dialog first.

import { request } from "./api.js";
import { checkField, choiceField, confirmAction, textField } from "./dialog.js";
import { minutes, plural } from "./format.js";

const BAN_SECONDS = [[3600, "1 hour"], [600, "10 minutes"], [86400, "1 day"], [604800, "7 days"], [31536000, "1 year"]];
const BAN_REACH = "The ban applies to the player's account. Without an account, it applies to everyone at the player's address.";
// The pattern refuses what the server would not even read. Unlike `maxlength`, it cuts nothing off.
const reasonField = () => textField("Reason, shown to the player", "reason", { pattern: ".{0,10000}", title: "Enter at most 1,000 characters." });
/** The marks keep a name's writing direction from reordering the sentence around it. */
const quoted = (name) => `“\u2068${name}\u2069”`;

export function createRoom() {
  // If the response is lost, another attempt with the same settings finds the same room.
  const keys = new Map();
  confirmAction({
    title: "Create a room",
    text: "Every field is optional.",
    fields: [
      textField("Name", "name"),
      textField("Code", "code", { placeholder: "Random" }),
      textField("Password", "password"),
      textField("Maximum number of players", "players_max", { type: "number", min: 1, placeholder: "The server's limit", title: "Enter a smaller number, or none for the server's limit." }),
      checkField("List the room for players, and offer it in quick match", "public"),
      checkField("Keep the room when it is empty", "persistent", true),
    ],
    verb: "Create",
    isDangerous: false,
    async run(form) {
      const [name, code, password] = [form.name, form.code.trim(), form.password].map((text) => text || undefined);
      const options = { public: "public" in form, persistent: "persistent" in form, players_max: Number(form.players_max) || undefined };
      const settings = JSON.stringify(form);
      if (!keys.has(settings)) keys.set(settings, crypto.getRandomValues(new BigUint64Array(2)).join("-"));
      const room = await request("POST", "rooms", { name, code, password, ...options }, { "Idempotency-Key": keys.get(settings) });
      return `Created room ${room.code}.`;
    },
  });
}

export function closeRoom({ code, players }) {
  confirmAction({
    title: `Close room ${code}?`,
    text: `This disconnects ${plural(players, "player")} and deletes the room's world. It cannot be undone.`,
    fields: [checkField("Force: close it even if its servers are down. This can lose or duplicate what is moving between rooms.", "force")],
    verb: "Close room",
    async run(form) {
      const { was_open } = await request("DELETE", `rooms/${code}?force=${"force" in form}`);
      location.hash = "#/rooms";
      return was_open ? `Closed room ${code}.` : `Room ${code} was already closed.`;
    },
  });
}

export function kick({ player, name, room }) {
  confirmAction({
    title: `Kick ${quoted(name)}?`,
    text: `Player ${player} is removed from room ${room}, but can join again.`,
    fields: [reasonField()],
    verb: "Kick",
    async run({ reason }) {
      await requestAll("POST", "kick", { who: { player }, room, reason });
      return `Kicked ${quoted(name)}.`;
    },
  });
}

/** Without a player, asks for an account or an address. */
export function ban(player) {
  const target = [
    choiceField("Ban by", "kind", [["account", "Account"], ["address", "IP address"]]),
    textField("Account or address", "who", { required: true, title: "Enter an IP address, such as 192.0.2.7." }),
  ];
  confirmAction({
    title: player ? `Ban ${quoted(player.name)}?` : "Ban an account or an address",
    text: player ? BAN_REACH : "Matching players are removed from all rooms.",
    fields: [...(player ? [] : target), choiceField("Duration", "seconds", BAN_SECONDS), reasonField()],
    verb: "Ban",
    async run({ kind, who, seconds, reason }) {
      const selection = player ? { who: { player: player.player }, room: player.room } : { who: { [kind]: who.trim() } };
      const outcome = await request("POST", "kick", { ...selection, ban_s: Number(seconds), reason });
      if (!outcome.banned) return unchanged(outcome.ban);
      const { length } = outcome.removed;
      const effect = length > 0 ? `${plural(length, "player")} had to leave.` : `No connected player has this ${outcome.ban.kind}.`;
      return `Banned ${quoted(outcome.ban.who)}. ${effect}`;
    },
  });
}

export function banReported({ id, reported }) {
  confirmAction({
    title: `Ban ${quoted(reported.name)}?`,
    text: `${BAN_REACH} The report is kept until you dismiss it.`,
    fields: [choiceField("Duration", "seconds", BAN_SECONDS), reasonField()],
    verb: "Ban",
    async run({ seconds, reason }) {
      const outcome = await request("POST", `reports/${id}/ban`, { ban_s: Number(seconds), reason });
      location.hash = "#/reports";
      return outcome.banned ? `Banned ${quoted(reported.name)}.` : unchanged(outcome.ban);
    },
  });
}

function unchanged(longer) {
  return `Nothing has changed: ${quoted(longer.who)} is already banned for ${minutes(longer.remaining_s / 60)}. To shorten that ban, lift it first.`;
}

export function dismissReport(id) {
  confirmAction({
    title: "Dismiss this report?",
    text: "This deletes the report and its evidence. A ban stays in force.",
    verb: "Dismiss",
    async run() {
      await request("DELETE", `reports/${id}`);
      location.hash = "#/reports";
      return "Dismissed the report.";
    },
  });
}

export function unban({ id, who, kind, room }) {
  confirmAction({
    title: `Unban ${quoted(who)}?`,
    text: `This lifts the ban of one ${kind} from ${room ? `room ${room}` : "all rooms"}. Other bans stay in force.`,
    verb: "Unban",
    isDangerous: false,
    async run() {
      await request("DELETE", `bans?${new URLSearchParams(room ? { who: id, room } : { who: id })}`);
      return `Lifted this ban of ${quoted(who)}.`;
    },
  });
}

export function drain(server) {
  confirmAction({
    title: `Drain server ${server}?`,
    text: "Its players and rooms move to other servers. It accepts no players until it is restarted.",
    verb: "Drain",
    async run() {
      await request("POST", `servers/${server}/drain`);
      return `Server ${server} is being drained.`;
    },
  });
}

export function transfer(cluster, code) {
  const { leader, servers } = cluster.room(code);
  const fit = cluster.servers.filter(({ id, isUp, isDrained }) => isUp && !isDrained && id !== leader && servers.includes(id));
  confirmAction({
    title: `Transfer the leadership of room ${code}?`,
    text: "Players stay connected. Commits pause briefly. The room stays with the new leader.",
    fields: [choiceField("New leader", "to", [["", "The most up-to-date server"], ...fit.map(({ id }) => [id, `Server ${id}`])])],
    verb: "Transfer",
    isDangerous: false,
    async run(form) {
      const { from, to } = await request("POST", `rooms/${code}/transfer`, { to: Number(form.to) || undefined });
      return `Server ${to} ${from === to ? "already" : "now"} leads room ${code}.`;
    },
  });
}

/** Sends a request that every server must carry out. */
async function requestAll(method, path, body) {
  const response = await request(method, path, body);
  const failures = response.failures.map(({ server, error }) => `server ${server} (${error})`);
  if (failures.length > 0) throw new Error(`This was done on all servers except ${failures.join(", ")}.`);
  return response;
}
