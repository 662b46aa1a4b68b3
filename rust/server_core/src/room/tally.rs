//! Counts what a room holds of the server's memory and disk, and reserves what a change will add.
//!
//! A node counts against the site that has spawned it. The room's creator pays for the rest. In
//! a data room, the server pays for the space, and each site for its records.

use std::cmp::Reverse;

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    intent::{Intent, LocalPart},
    memory::VALUE_BYTES,
    message::NetworkHash,
    mutation::{Mutation, Origin, Rejection, Transaction},
    network::Resource,
    time::Micros,
    view::Sight,
};
use synced_world::{Amount, Node, World};

use super::{
    context::LeaderContext,
    io::RoomIo,
    live::LiveLane,
    publish::{join_snapshot::JoinSnapshots, publisher::Publisher},
};
use crate::{
    config::TALLY_INTERVAL,
    gateway::{
        attempts::Requester,
        ledger::{Holding, Payer, RecordGrowth},
    },
};

/// The memory of an id in the world's indexes, in bytes. It is all that a tombstone costs.
const ID_BYTES: usize = 32;
/// The memory of a player's place, in bytes: its entry, its report, its session and its record.
const PLACE_BYTES: usize = 8 * 1024;
/// A room is counted early once its snapshots have retained this many bytes more.
const RETAINED_STEP_BYTES: u64 = 4 << 20;
/// The number of sites whose part of a saved room the directory lists.
const SAVED_SITES_MAX: usize = 4;
/// The same for a data room. A site that is not listed has at most a 17th of the room.
const RECORD_SITES_MAX: usize = 16;
/// The directory lists the records of a site in steps of this many bytes.
const RECORD_STEP_BYTES: u64 = 256;

/// Decides when a room is counted.
#[derive(Debug, Default)]
pub(super) struct Tally {
    next_at: Micros,
    /// The state of the world at the last count.
    log_index: LogIndex,
    retained_bytes: u64,
    /// The limit that Raft has been given for the log.
    log_bytes_max: Option<usize>,
}

impl Tally {
    /// Only commits need a deadline. Everything else that counts belongs to a connection, whose
    /// events wake the room anyway.
    pub(super) fn deadline(&self, world: &World) -> Option<Micros> {
        (world.log_index() != self.log_index).then_some(self.next_at)
    }

    pub(super) fn is_due(&self, now: Micros, world: &World) -> bool {
        self.next_at <= now
            || self.log_index == LogIndex::ZERO && world.log_index() != self.log_index
            || world.effort().retained_bytes > self.retained_bytes + RETAINED_STEP_BYTES
    }

    /// Replaces the room's entries in the ledger, and fits its history into its share.
    pub(super) fn count(
        &mut self,
        world: &World,
        live: &LiveLane,
        snapshots: &JoinSnapshots,
        publisher: &mut Publisher,
        io: &mut RoomIo<'_>,
    ) {
        let (now, room, creator) = (io.now, io.cluster.id(), io.creator());
        self.next_at = now + TALLY_INTERVAL;
        (self.log_index, self.retained_bytes) = (world.log_index(), world.effort().retained_bytes);
        let holds_records = io.holds_player_data();
        let (ledger, has_players) = (io.gateway.ledger(), world.players().len() > 0);
        ledger.release(room);
        let mut rest = Holding {
            rooms: has_players.into(),
            ..holding(world.amount()).plus(Holding::ROOM)
        };
        for (site, amount) in world.amounts_by_site() {
            let part = if holds_records {
                records(amount)
            } else {
                holding(amount)
            };
            ledger.hold(now, room, Requester::site_of(site), part);
            rest = rest.minus(part);
        }
        let departures = Holding::of_memory(world.moderation().memory_bytes());
        ledger.hold(now, room, creator, rest.plus(departures));
        // A connection's limits do not bound the places of absent players.
        for (_, player) in world.players().filter(|(_, player)| player.is_absent()) {
            let payer = Requester::site_of(player.network());
            ledger.hold(now, room, payer, Holding::of_memory(PLACE_BYTES));
        }
        if !io.cluster.is_in_memory() {
            // Raft keeps a snapshot, and a log of the same size.
            ledger.hold(now, room, None, Holding::of_memory(2 * world.bytes()));
        }
        for (site, bytes) in live
            .bytes_by_site()
            .chain(live.history().bytes_by_network())
        {
            ledger.hold(
                now,
                room,
                Requester::site_of(site),
                Holding::of_memory(bytes),
            );
        }
        if io.settings.is_some() {
            let bytes = ledger.history_bytes(creator, has_players);
            publisher.limit_buffer(bytes.min(io.config.limits.resume_bytes_max));
            // Raft has a total of its own, which suffices for the rooms of the operator.
            if creator.is_some() && self.log_bytes_max.replace(bytes) != Some(bytes) {
                io.cluster.consensus_mut().limit_log(room, bytes);
            }
        }
        live.tally_streams(world, io);
        for (id, bytes) in snapshots.kept_views() {
            let payer = Requester::site_of(io.gateway.network(id));
            io.gateway
                .ledger()
                .hold(now, room, payer, Holding::of_queues(bytes));
        }
        io.gateway.tally_queues(now, room, self.retained_bytes);
    }
}

/// Returns who holds how much of a world, for the time in which its room is not loaded. Sizes are
/// rounded, so that most changes need no entry in the directory.
pub(crate) fn saved_holdings(world: &World, io: &RoomIo<'_>) -> Vec<(Payer, Holding)> {
    let (part_of, sites_max): (fn(_) -> _, _) = if io.holds_player_data() {
        (records, RECORD_SITES_MAX)
    } else {
        (holding, SAVED_SITES_MAX)
    };
    let mut parts: Vec<_> = world
        .amounts_by_site()
        .map(|(site, amount)| (Requester::site_of(site), part_of(amount)))
        .collect();
    parts.sort_by_key(|(_, part)| Reverse(part.memory + part.records));
    parts.truncate(sites_max);
    let rest = parts
        .iter()
        .fold(holding(world.amount()), |rest, (_, part)| rest.minus(*part));
    parts.push((io.creator(), rest));
    parts.retain_mut(|(_, part)| {
        part.memory -= part.memory % Holding::ROOM.memory;
        part.disk -= part.disk % Holding::ROOM.disk;
        part.records = part.records.next_multiple_of(RECORD_STEP_BYTES);
        *part != Holding::NONE
    });
    parts
}

const fn holding(amount: Amount) -> Holding {
    Holding {
        disk: amount.bytes as u64,
        ..Holding::of_memory(amount.memory_bytes + amount.nodes * ID_BYTES)
    }
}

const fn records(amount: Amount) -> Holding {
    Holding::of_records(holding(amount).memory)
}

/// Reserves the place of a new player from a network, until the next count.
pub(super) fn reserve_place(network: NetworkHash, io: &mut RoomIo<'_>) -> Result<(), Resource> {
    let (payer, place) = (Requester::site_of(network), Holding::of_memory(PLACE_BYTES));
    io.gateway
        .ledger()
        .reserve(io.now, io.cluster.id(), payer, place)
}

/// Like [`reserve_part`], for the part of a data room. A record that does not grow needs nothing.
pub(super) fn reserve_records(
    LocalPart {
        rights,
        transaction,
    }: &LocalPart,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Rejection> {
    let (world, io) = (context.log.latest_world(context.world), &mut *context.io);
    let (room, new_per_day) = (io.cluster.id(), io.config.rooms.new_records_per_day);
    for (index, step) in transaction.steps.iter().enumerate() {
        let (creator, bytes) = record_growth(step, world);
        if bytes > 0 {
            let payer = Requester::site_of(creator.unwrap_or(rights.network));
            let growth = RecordGrowth {
                bytes: bytes as u64,
                is_new: creator.is_none(),
                is_by_rules: rights.acts_as_server,
            };
            io.gateway
                .ledger()
                .reserve_record(io.now, room, payer, growth, new_per_day)
                .inspect_err(|_| {
                    let count = count_new_records(&transaction.steps[..index]);
                    refund_records(rights.network, count, io);
                })
                .map_err(Rejection::Exhausted)?;
        }
    }
    Ok(())
}

pub(super) fn count_new_records(steps: &[Mutation]) -> usize {
    let is_new = |step: &&Mutation| matches!(step, Mutation::Spawn(_));
    steps.iter().filter(is_new).count()
}

/// Takes back new records that were reserved and are not stored. Their space is free again at the
/// next count.
pub(super) fn refund_records(network: NetworkHash, count: usize, io: &mut RoomIo<'_>) {
    let payer = Requester::site_of(network);
    io.gateway.ledger().refund_new_records(payer, count);
}

/// Adds to the count of a data room what its undecided writes have reserved. `latest` is the world
/// with the uncommitted entries.
pub(super) fn count_undecided_records(committed: &World, latest: &World, io: &mut RoomIo<'_>) {
    let is_uncommitted = |intent: &&Intent| committed.intents().get(intent.id).is_none();
    let appended = latest.intents().open().filter(is_uncommitted);
    for Intent { part, .. } in committed.intents().open().chain(appended) {
        for step in &part.transaction.steps {
            let (creator, bytes) = record_growth(step, committed);
            let payer = Requester::site_of(creator.unwrap_or(part.rights.network));
            let more = Holding::of_records(bytes as u64);
            io.gateway
                .ledger()
                .hold(io.now, io.cluster.id(), payer, more);
        }
    }
}

/// Like [`growth`], for a step of a data room, in which nothing has to stay hidden.
fn record_growth(step: &Mutation, world: &World) -> (Option<NetworkHash>, usize) {
    let Mutation::SetProperties { node, properties } = step else {
        return growth(step, PlayerId::SERVER, world);
    };
    let record = world.node(*node);
    let growths = properties.iter().filter_map(|(id, value)| {
        value
            .memory_bytes()
            .checked_sub(record?.property(*id)?.value().memory_bytes())
    });
    (record.map(Node::creator), growths.sum())
}

/// Like [`reserve_growth`], for a room's part of a transaction between rooms.
pub(super) fn reserve_part(
    part: &LocalPart,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Rejection> {
    reserve_growth(
        part.rights.player,
        part.rights.network,
        &part.transaction,
        context,
    )
}

/// Reserves the space that a player's transaction may add to the world, until the next count. The
/// log cannot decide this, because each server holds different rooms.
pub(super) fn reserve_growth(
    player: PlayerId,
    network: NetworkHash,
    transaction: &Transaction,
    context: &mut LeaderContext<'_, '_>,
) -> Result<(), Rejection> {
    let (world, io) = (context.log.latest_world(context.world), &mut *context.io);
    for step in &transaction.steps {
        let (spawner, bytes) = growth(step, player, world);
        if bytes > 0 {
            let payer = Requester::site_of(spawner.unwrap_or(network)).or(io.creator());
            // Nothing is larger on the disk than in memory.
            let more = Holding {
                disk: bytes as u64,
                ..Holding::of_memory(bytes)
            };
            io.gateway
                .ledger()
                .reserve(io.now, io.cluster.id(), payer, more)
                .map_err(Rejection::Exhausted)?;
        }
    }
    Ok(())
}

/// Returns the network that has spawned a step's node, and the bytes of memory that the step adds.
fn growth(step: &Mutation, player: PlayerId, world: &World) -> (Option<NetworkHash>, usize) {
    // The answer must not depend on the size of a hidden value.
    let visible = |id: NodeId| {
        world
            .node(id)
            .filter(|_| world.sight(player, id) != Sight::Hidden)
    };
    let (node, bytes) = match step {
        // Every game declares the nodes of its scene, and expects to hear that they exist.
        Mutation::Spawn(spawn)
            if spawn.origin == Origin::Authored && world.node(spawn.node).is_some() =>
        {
            (None, 0)
        }
        Mutation::Spawn(spawn) => (None, spawn.memory_bytes() + ID_BYTES),
        Mutation::SetProperties { node, properties }
            if properties
                .iter()
                .any(|(_, value)| value.memory_bytes() > VALUE_BYTES) =>
        {
            let node = visible(*node);
            let growths = properties.iter().map(|(id, value)| {
                let is_shown = |node: &&Node| {
                    world.own_sight(player, node) == Sight::Full
                        || !node.visibility().is_owner_only(*id)
                };
                let before = node.filter(is_shown).and_then(|node| node.property(*id));
                value.memory_bytes().saturating_sub(
                    before.map_or(VALUE_BYTES, |property| property.value().memory_bytes()),
                )
            });
            (node, growths.sum())
        }
        Mutation::Reparent { node, parent } => {
            let node = visible(*node);
            (
                node,
                parent
                    .path
                    .len()
                    .saturating_sub(node.map_or(0, |node| node.parent().path.len())),
            )
        }
        Mutation::Reshape(reshape) => (visible(reshape.node), reshape.memory_bytes()),
        _ => (None, 0),
    };
    (node.map(Node::creator), bytes)
}
