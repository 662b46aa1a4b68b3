// What the API reports about the servers, rooms and players, and the history of their measurements.

import { request } from "./api.js";
import { History } from "./chart.js";

/** Latencies of a longer window, such as the first one after a pause, are not recent. */
const WINDOW_MAX_US = 15e6;

export class Cluster {
  servers = [];
  rooms = [];
  players = [];
  bans = [];
  health = null;
  /** The id of the server that serves this page. */
  ownServer = null;
  history = new History();
  commitRate = null;
  updatedAt = null;
  #refreshesUntilRooms = 0;

  /** Throws if the server does not answer, and then keeps the old values. */
  async refresh() {
    try {
      const [{ servers, health, answered_by }, { players }] = await Promise.all([request("GET", "servers"), request("GET", "players"), this.#listRooms()]);
      [this.health, this.ownServer] = [health, answered_by];
      this.#set(servers.map(describeServer), players);
    } catch (error) {
      for (const { history } of [this, ...this.players]) history.add({});
      throw error;
    }
  }

  room(code) {
    return this.rooms.find((room) => room.code === code);
  }

  /** Returns a sentence for each condition that needs the operator. */
  problems() {
    const problems = this.servers.flatMap(({ id, problems }) => problems.map((text) => `Server ${id}: ${text}.`));
    if (!this.servers.some((server) => server.role === "leader")) problems.unshift("The default room has no leader.");
    const { degraded, unavailable } = this.health ?? {};
    if (degraded?.count) problems.push(`Rooms that lack a copy: ${named(degraded)}.`);
    if (unavailable?.count) {
      const command = unavailable.rooms[0] === "directory" ? "synced cluster recover" : "synced rooms recover CODE";
      problems.unshift(`Rooms without a majority: ${named(unavailable)}. Restart their servers or, if their data is lost, run "${command}".`);
    }
    return problems;
  }

  /** A list of several pages is read less often, so that the rate of requests stays the same. */
  async #listRooms() {
    if (--this.#refreshesUntilRooms > 0) return;
    const pages = [await request("GET", "rooms")];
    while (pages.at(-1).next != null) pages.push(await request("GET", `rooms?from=${pages.at(-1).next}`));
    [this.rooms, this.#refreshesUntilRooms] = [pages.flatMap((page) => page.rooms), pages.length];
  }

  #set(servers, players) {
    const up = servers.filter((server) => server.isUp);
    const histories = new Map(this.players.map((player) => [player.key, player.history]));
    this.servers = servers;
    this.bans = [...new Map(up.flatMap((server) => server.bans).map((ban) => [`${ban.room}/${ban.id}`, ban])).values()];
    this.players = players.map((player) => {
      const key = `${player.room}/${player.player}`;
      const history = histories.get(key) ?? new History();
      history.add({ roundTrip: player.round_trip_us, loss: player.loss_percent, sent: player.sent_bytes_per_second, received: player.received_bytes_per_second });
      return { ...player, key, history };
    });
    this.commitRate = sum(sorted(up, (server) => server.commitRate));
    this.history.add(measure(up, players));
    this.updatedAt = new Date();
  }
}

function describeServer({ server: id, players_address: address, status, error }) {
  if (!status) return { id, isUp: false, problems: [error] };
  const { cluster, budget, served } = status.server;
  const recent = status.recent?.window_us <= WINDOW_MAX_US ? status.recent : null;
  const failure = status.server.failure ?? cluster?.failure;
  const failing = status.game_servers.filter((it) => it.state !== "running" && it.failures > 0);
  return {
    id,
    address,
    isUp: true,
    isStandalone: !cluster,
    isDrained: cluster?.drained,
    failure,
    role: cluster?.role ?? "leader",
    region: cluster?.region,
    version: status.version,
    players: served,
    load: budget.busy_percent,
    bans: [...status.bans, ...status.room_bans],
    commit: recent?.replication.count ? recent.replication : null,
    live: recent?.propagation.count ? recent.propagation : null,
    commitRate: recent && (recent.replication.count * 1e6) / recent.window_us,
    problems: [
      failure,
      cluster?.clock_trouble ?? status.server.time_warning,
      budget.overload_limit && "it is overloaded, and sends players less detail",
      ...failing.map((it) => `the game server of room ${it.room} has failed, and is ${it.state}`),
    ].filter(Boolean),
  };
}

/** Percentiles cannot be merged, so the server with the highest latency counts. */
function measure(servers, players) {
  const of = (field) => sorted(players, (player) => player[field]);
  const highest = (read) => sorted(servers, read).at(-1);
  const [roundTrips, losses, loads] = [of("round_trip_us"), of("loss_percent"), sorted(servers, (server) => server.load)];
  return {
    roundTrip: roundTrips[(roundTrips.length - 1) >> 1],
    roundTripMax: roundTrips.at(-1),
    loss: mean(losses),
    lossMax: losses.at(-1),
    sent: sum(of("sent_bytes_per_second")),
    received: sum(of("received_bytes_per_second")),
    commit: highest((server) => server.commit?.p50_us),
    commitTail: highest((server) => server.commit?.p99_us),
    live: highest((server) => server.live?.p50_us),
    liveTail: highest((server) => server.live?.p99_us),
    load: mean(loads),
    loadMax: loads.at(-1),
  };
}

const named = ({ count, rooms }) => rooms.join(", ") + (count > rooms.length ? ` and ${count - rooms.length} more` : "");
const sorted = (items, read) => items.map(read).filter((value) => value != null).sort((a, b) => a - b);
const sum = (values) => values.reduce((total, value) => total + value, 0);
const mean = (values) => (values.length ? sum(values) / values.length : null);
