//! Receives other players' live datagrams.

mod bundles;
mod continuity;
mod heap_budget;
mod loss_meter;
mod remote_player;
mod sample_dedup;
mod sequence_window;
mod tracker_parents;
mod tracker_streams;
mod value_link;

use std::collections::{BTreeMap, btree_map::Entry};

use bytes::Bytes;
use synced_protocol::{
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_PROPERTIES,
    live::{BlockKind, LiveDatagram, Loss},
    message::{LiveEntry, LivePose},
    mutation::Lane,
    push::{Ack, ValueCheck, ValueName, ValueUpdate, ValuesDatagram},
    time::Micros,
    value::Value,
};
use synced_world::{Effect, Node, World};

use self::{
    heap_budget::HeapBudget,
    remote_player::RemotePlayer,
    tracker_parents::TrackerParents,
    tracker_streams::{SampleBatch, TrackerStreams},
    value_link::ValueLink,
};
use crate::{
    config::PlayoutConfig,
    event::SessionEvent,
    inspection::{PlayerLink, Waits},
    limits::{BATCH_INTERVAL_MAX, REMOTE_PLAYERS_MAX},
    playout::{INTERPOLATION_SPAN_MAX, is_spatial},
    server_discovery::Interruption,
    stats::{Counters, SessionMeter},
};

/// A body is streamed from the moment of a touch, which precedes its commit by up to this time.
const TOUCH_LEAD_MAX: Micros = Micros::from_millis(250);
/// The playout delay covers the gap of a lost value except for one part in this many.
const UNCOVERED_ONE_IN: u64 = 8;

type Key = (NodeId, PropertyId);

/// A longer gap between the batches of a tracker is a pause, not a delay.
const TRACKER_PAUSE: Micros = Micros(3 * BATCH_INTERVAL_MAX.0);

/// Turns live datagrams into events.
///
/// Values, aims and details are dropped if they are older than the previous ones from the same
/// owner. Each sample is emitted once, in arrival order. Data from a player who does not own the
/// node in the local replica is dropped, because the server may have relayed it before an ownership
/// change was committed.
#[derive(Debug, Default)]
pub(crate) struct Downstream {
    config: PlayoutConfig,
    values: BTreeMap<Key, Micros>,
    heap: HeapBudget,
    link: ValueLink,
    /// One entry for each player with moving values in the current datagram.
    latenesses: Vec<ValuesLateness>,
    trackers: TrackerStreams,
    tracker_parents: TrackerParents,
    remotes: BTreeMap<PlayerId, RemotePlayer>,
}

/// A live datagram of another player.
pub(crate) struct ReceivedDatagram<'a> {
    pub(crate) player: PlayerId,
    pub(crate) live: LiveDatagram<'a>,
    /// The session time at which the datagram has reached the sender's server.
    pub(crate) relayed_at: Micros,
    /// The arrival time, in session time.
    pub(crate) at: Micros,
}

/// A datagram of other players' values.
pub(crate) struct ReceivedValues<'a> {
    pub(crate) datagram: &'a ValuesDatagram<'a>,
    /// The player who has received the datagram.
    pub(crate) own: PlayerId,
    /// The arrival time, in local time and in session time.
    pub(crate) now: Micros,
    pub(crate) at: Micros,
}

/// The send and arrival times of a datagram in session time, and whether earlier datagrams are
/// missing.
#[derive(Debug, Clone, Copy)]
struct DatagramArrival {
    sent_at: Micros,
    at: Micros,
    after_gap: bool,
}

/// The greatest lateness of a player's values, and whether any of them is tied to its trackers.
#[derive(Debug, Clone, Copy)]
struct ValuesLateness {
    player: PlayerId,
    lateness: Micros,
    is_tied: bool,
}

/// Information collected from the blocks of a datagram.
#[derive(Debug, Default)]
struct DatagramSummary {
    /// Whether all batches are contiguous with the previous samples, or `None` if there are no
    /// batches.
    connected: Option<bool>,
    /// The time from a moving stream's previous timestamp to the arrival of this datagram. If
    /// several streams move, this is the maximum.
    lateness: Option<Micros>,
    /// The time by which such a stream has advanced.
    interval: Micros,
}

impl Downstream {
    pub(crate) fn new(config: PlayoutConfig) -> Self {
        Self {
            config,
            ..Self::default()
        }
    }

    /// Emits events for the new data in a datagram.
    ///
    /// # Errors
    /// Returns a `DecodeError` if a block is malformed. Earlier blocks have already been emitted.
    pub(crate) fn receive(
        &mut self,
        received: ReceivedDatagram<'_>,
        world: &World,
        counters: &mut Counters,
        mut emit: impl FnMut(SessionEvent),
    ) -> Result<(), DecodeError> {
        let ReceivedDatagram {
            player,
            live,
            relayed_at,
            at,
        } = received;
        if world.player(player).is_none() {
            counters.live_foreign += 1;
            return Ok(());
        }
        let remote = remote(&mut self.remotes, player, self.config);
        let after_gap = remote.count(at, live.sequence, counters);

        let arrival = DatagramArrival {
            sent_at: live.sent_at,
            at,
            after_gap,
        };
        let mut summary = DatagramSummary::default();
        for block in live.blocks() {
            let block = block?;
            let node = world.node(block.node);
            if let Some(node) = node.filter(|node| world.may_track(player, node)) {
                self.receive_block(
                    node.id(),
                    block.kind,
                    arrival,
                    counters,
                    &mut summary,
                    &mut emit,
                )?;
            } else {
                counters.live_foreign += 1;
            }
        }
        let Some(remote) = self.remotes.get_mut(&player) else {
            return Ok(());
        };
        if after_gap && summary.connected == Some(true) {
            remote.heal(counters);
        }
        let delay = summary.lateness.and_then(|lateness| {
            // These datagrams repeat lost samples, which a short wait is worth.
            remote.measure(Waits {
                interval: summary.interval,
                uplink: relayed_at.since(live.sent_at),
                downlink: at.since(relayed_at),
                ..Waits::default()
            });
            remote.arrived(at, lateness)
        });
        if let Some(delay) = delay {
            emit(SessionEvent::PlayoutDelay { player, delay });
        }
        Ok(())
    }

    /// Emits events for the new values in a datagram. `emit` returns `false` if it drops the event.
    ///
    /// A datagram can overtake the frame that makes its node known or its sender the owner. It is
    /// then not acknowledged, so the server sends its values again.
    ///
    /// # Errors
    /// Returns a `DecodeError` if an entry is malformed. Earlier values have already been emitted.
    pub(crate) fn receive_values(
        &mut self,
        received: ReceivedValues<'_>,
        world: &World,
        meter: &mut SessionMeter,
        mut emit: impl FnMut(SessionEvent) -> bool,
    ) -> Result<(), DecodeError> {
        let ReceivedValues {
            datagram,
            own,
            now,
            at,
        } = received;
        let (is_first, after_gap) = self.link.count(at, datagram.sequence, &mut meter.counters);
        self.tracker_parents
            .update(at, self.trackers.nodes(), world);
        let mut newest = None;
        let accept = |ValueUpdate {
                          name,
                          stamp,
                          is_thinned,
                          ..
                      }: ValueUpdate<'_>,
                      value: Value| {
            let ValueName {
                node,
                property,
                player,
            } = name;
            let may_stream =
                |node: &&Node| player != own && world.may_stream_value(player, node, property);
            let Some(streamed) = world.node(node).filter(may_stream) else {
                meter.counters.live_foreign += 1;
                return false;
            };
            let key = (node, property);
            // A host or server may relay values that it should have rejected.
            if !world.accepts_live(node, property, &value) || !self.heap.admits(key, &value) {
                return true;
            }
            if let Some(before) = advance(&mut self.values, key, stamp) {
                // The playout does not wait for all of a lost value. A buffer that is rarely empty
                // for a few milliseconds costs less than that much delay in every frame.
                let uncovered = if after_gap {
                    stamp.since(before).0 / UNCOVERED_ONE_IN
                } else {
                    0
                };
                let lateness = lateness(&value, before + Micros(uncovered), stamp, at);
                // The first datagram of a connection is late because of the interruption.
                if let Some(lateness) = lateness.filter(|_| !is_thinned && !is_first) {
                    let is_tied = self.tracker_parents.is_tied(streamed, player);
                    keep_greatest(&mut self.latenesses, player, lateness, is_tied);
                }
                newest = newest.max((!is_thinned).then_some(stamp));
                if !emit(live_value(key, stamp, value)) {
                    // The next refresh then finds the value missing.
                    self.values.insert(key, before);
                }
            }
            true
        };
        let result = self.link.receiver_mut().receive(now, datagram, accept);
        if let Some(newest) = newest {
            meter.propagation.record(datagram.sent_at.since(newest));
            meter.relay.record(at.since(datagram.sent_at));
        }
        self.adapt_delays(at, emit);
        result
    }

    /// Adapts each sender's playout delay to the greatest lateness of its values in a datagram.
    fn adapt_delays(&mut self, at: Micros, mut emit: impl FnMut(SessionEvent) -> bool) {
        for ValuesLateness {
            player,
            lateness,
            is_tied,
        } in self.latenesses.drain(..)
        {
            let remote = remote(&mut self.remotes, player, self.config);
            if let Some(delay) = remote.value_arrived(at, lateness, is_tied) {
                emit(SessionEvent::PlayoutDelay { player, delay });
            }
        }
    }

    /// Answers the server's refresh at the local time `now`.
    pub(crate) fn on_check(
        &mut self,
        now: Micros,
        check: &ValueCheck<'_>,
        send: impl FnMut(Bytes),
    ) {
        // A later timestamp is that of a commit. The server has then withdrawn the value, or must
        // send it again.
        let holds =
            |name: ValueName, stamp| self.values.get(&(name.node, name.property)) == Some(&stamp);
        self.link.on_check(now, check, holds, send);
    }

    /// The local time at which the next acknowledgement of values is due.
    pub(crate) const fn ack_at(&self) -> Option<Micros> {
        self.link.receiver().ack_at()
    }

    /// Returns the acknowledgement of values, if it is due.
    pub(crate) fn poll_ack(&mut self, now: Micros) -> Option<Ack> {
        self.link.receiver_mut().poll_ack(now)
    }

    /// Returns the event for a live value from a snapshot, if the value is new.
    pub(crate) fn receive_entry(
        &mut self,
        entry: LiveEntry,
        world: &World,
    ) -> Option<SessionEvent> {
        let LiveEntry {
            node,
            property,
            stamp,
            value,
        } = entry;
        let key = (node, property);
        let newer = world.accepts_live(node, property, &value)
            && self.heap.admits(key, &value)
            && advance(&mut self.values, key, stamp).is_some();
        newer.then(|| live_value(key, stamp, value))
    }

    /// Emits the events for a live value of a recording, which reached its server at `at`.
    pub(crate) fn receive_recorded(
        &mut self,
        entry: LiveEntry,
        at: Micros,
        world: &World,
        mut emit: impl FnMut(SessionEvent),
    ) {
        let before = self.values.get(&(entry.node, entry.property));
        let lateness = before.and_then(|before| lateness(&entry.value, *before, entry.stamp, at));
        let sender = world.node(entry.node).and_then(|node| {
            let mut players =
                [node.owner(), node.simulator().player, world.stand_in(node)].into_iter();
            players.find(|player| world.may_stream_value(*player, node, entry.property))
        });
        let Some(player) = sender else { return };
        let Some(event) = self.receive_entry(entry, world) else {
            return;
        };
        emit(event);
        let remote = remote(&mut self.remotes, player, self.config);
        // Nobody reacts to a recording, so its hands gain nothing from being ahead of the objects.
        if let Some(delay) = lateness.and_then(|lateness| remote.value_arrived(at, lateness, true))
        {
            emit(SessionEvent::PlayoutDelay { player, delay });
        }
    }

    /// Emits the samples of a snapshot.
    ///
    /// # Errors
    /// Returns a `DecodeError` if the batch is malformed. Earlier samples have already been
    /// emitted.
    pub(crate) fn receive_pose(
        &mut self,
        pose: &LivePose,
        world: &World,
        counters: &mut Counters,
        mut emit: impl FnMut(SessionEvent),
    ) -> Result<(), DecodeError> {
        if world.node(pose.node).is_none() {
            return Ok(());
        }
        let batch = SampleBatch {
            node: pose.node,
            bytes: &pose.batch,
            sent_at: pose.sent_at,
            after_gap: false,
        };
        let received = self.trackers.receive_batch(batch, counters, &mut emit);
        received.map(|_| ())
    }

    /// Returns the recent loss rate from the server to this player. This is the minimum over all
    /// senders, because each sender's loss includes its own uplink.
    pub(crate) fn loss(&mut self, now: Micros) -> Option<Loss> {
        let losses = self.remotes.values_mut();
        losses
            .filter_map(|remote| remote.loss(now))
            .chain(self.link.loss(now))
            .min()
    }

    /// The measurements for each player, at a session time.
    pub(crate) fn links(&mut self, now: Micros) -> Vec<PlayerLink> {
        let link = |(player, remote): (&PlayerId, &mut RemotePlayer)| PlayerLink {
            player: *player,
            loss: remote.loss(now),
            delay: remote.delay(),
            jitter: remote.jitter(),
            waits: remote.waits(),
        };
        self.remotes.iter_mut().map(link).collect()
    }

    /// The longest playout delay of any player.
    pub(crate) fn delay_max(&self) -> Micros {
        let delays = self.remotes.values().filter_map(RemotePlayer::delay);
        delays.max().unwrap_or_default()
    }

    /// The largest jitter of any player.
    pub(crate) fn jitter_max(&self) -> Micros {
        let jitters = self.remotes.values().map(RemotePlayer::jitter);
        jitters.max().unwrap_or_default()
    }

    /// Applies a commit's effects.
    pub(crate) fn committed(&mut self, hlc: HlcTimestamp, effects: &[Effect], world: &World) {
        for effect in effects {
            match *effect {
                Effect::PropertySet { node, property } if is_live(world, (node, property)) => {
                    advance(&mut self.values, (node, property), hlc.physical());
                }
                Effect::OwnerChanged { node, from, .. } if !simulates(world, from, node) => {
                    self.sender_changed(node, hlc.physical(), world);
                }
                Effect::SimulatorChanged { node, to }
                    if !was_released(effects, node, to.player) =>
                {
                    self.sender_changed(node, hlc.physical(), world);
                }
                Effect::Despawned { node } | Effect::Reshaped { node } => self.forget(node),
                Effect::PlayerReturned { player } => {
                    self.remotes.remove(&player);
                    self.senders_changed(world, hlc, |node| node.owner() == player);
                }
                Effect::HostChanged { to } => {
                    let is_taken_over = |node: &Node| {
                        node.owner() != to
                            && !node.is_body()
                            && world.owns(to, node)
                            && world.stand_in(node) == to
                    };
                    self.senders_changed(world, hlc, is_taken_over);
                }
                Effect::LevelChanged {
                    level,
                    is_handed_over: true,
                } => {
                    self.senders_changed(world, hlc, |node| node.follows(level) && !node.is_body());
                }
                Effect::PlayerLeft { player } => {
                    self.remotes.remove(&player);
                }
                _ => {}
            }
        }
    }

    /// Handles a new connection. Datagrams missed while disconnected do not count as lost. After a
    /// short interruption, each player's statistics are kept so that the playout delay does not
    /// change.
    pub(crate) fn connected(&mut self, after: Interruption) {
        self.link = ValueLink::default();
        match after {
            Interruption::Short => self
                .remotes
                .values_mut()
                .for_each(RemotePlayer::interrupted),
            Interruption::Long => self.remotes.clear(),
        }
    }

    /// Drops the state of nodes that are missing from a replacement world.
    pub(crate) fn replaced(&mut self, world: &World) {
        self.values.retain(|key, _| is_live(world, *key));
        self.heap.release(.., |key| !is_live(world, key));
        self.trackers.retain(world);
    }

    /// Emits events for the new data in a block.
    fn receive_block(
        &mut self,
        node: NodeId,
        block: BlockKind<'_>,
        arrival: DatagramArrival,
        counters: &mut Counters,
        summary: &mut DatagramSummary,
        emit: &mut impl FnMut(SessionEvent),
    ) -> Result<(), DecodeError> {
        let at = arrival.at;
        match block {
            BlockKind::Input { batch: bytes } => {
                let batch = SampleBatch {
                    node,
                    bytes,
                    sent_at: arrival.sent_at,
                    after_gap: arrival.after_gap,
                };
                let received = self.trackers.receive_batch(batch, counters, emit)?;
                summary.connected = Some(summary.connected.unwrap_or(true) && received.connects);
                summary.observe_motion(received.newest_before, received.newest, TRACKER_PAUSE, at);
            }
            BlockKind::Aim { stamp, aim } => self.trackers.receive_aim(node, stamp, aim, emit),
            BlockKind::Detail { stamp, packed } => {
                self.trackers.receive_detail(node, stamp, packed, emit)?;
            }
        }
        Ok(())
    }

    /// Resets the node's newest timestamps to the time at which its owner or simulator changed. The
    /// new sender's clock may be slightly behind the previous sender's.
    fn sender_changed(&mut self, node: NodeId, at: Micros, world: &World) {
        self.trackers.forget(node);
        for ((_, property), stamp) in self.values.range_mut(keys_of(node)) {
            let property = world.node(node).and_then(|node| node.property(*property));
            *stamp = if property.is_some_and(|property| property.lane() == Lane::Body) {
                at - TOUCH_LEAD_MAX
            } else {
                at
            };
        }
    }

    fn senders_changed(
        &mut self,
        world: &World,
        hlc: HlcTimestamp,
        has_new_sender: impl Fn(&Node) -> bool,
    ) {
        for node in world.nodes().filter(|node| has_new_sender(node)) {
            self.sender_changed(node.id(), hlc.physical(), world);
        }
    }

    fn forget(&mut self, node: NodeId) {
        self.trackers.forget(node);
        self.heap.release(keys_of(node), |_| true);
        while let Some((key, _)) = self.values.range(keys_of(node)).next() {
            let key = *key;
            self.values.remove(&key);
        }
    }
}

impl DatagramSummary {
    /// Measures the lateness of a stream whose timestamp advanced to `newest`. The stream counts
    /// only if it is moving, that is, if the timestamp advanced by at most `span`.
    fn observe_motion(
        &mut self,
        before: Option<Micros>,
        newest: Option<Micros>,
        span: Micros,
        at: Micros,
    ) {
        let Some((before, newest)) = before.zip(newest) else {
            return;
        };
        if newest > before && newest.since(before) <= span {
            self.lateness = self.lateness.max(Some(at.since(before)));
            self.interval = self.interval.max(newest.since(before));
        }
    }
}

fn remote(
    remotes: &mut BTreeMap<PlayerId, RemotePlayer>,
    player: PlayerId,
    config: PlayoutConfig,
) -> &mut RemotePlayer {
    if remotes.len() >= REMOTE_PLAYERS_MAX && !remotes.contains_key(&player) {
        remotes.pop_last();
    }
    remotes
        .entry(player)
        .or_insert_with(|| RemotePlayer::new(config))
}

/// Updates the newest timestamp of a property. Returns the previous one, which is zero for a new
/// property, or `None` if `stamp` is not newer.
fn advance(stamps: &mut BTreeMap<Key, Micros>, key: Key, stamp: Micros) -> Option<Micros> {
    match stamps.entry(key) {
        Entry::Occupied(mut newest) => (stamp > *newest.get()).then(|| newest.insert(stamp)),
        Entry::Vacant(first) => {
            first.insert(stamp);
            Some(Micros::ZERO)
        }
    }
}

fn keep_greatest(
    latenesses: &mut Vec<ValuesLateness>,
    player: PlayerId,
    lateness: Micros,
    is_tied: bool,
) {
    match latenesses.iter_mut().rfind(|kept| kept.player == player) {
        Some(kept) => {
            kept.lateness = kept.lateness.max(lateness);
            kept.is_tied |= is_tied;
        }
        None => latenesses.push(ValuesLateness {
            player,
            lateness,
            is_tied,
        }),
    }
}

/// Returns how long the playout had to wait for a value, if the value belongs to a moving stream.
fn lateness(value: &Value, before: Micros, stamp: Micros, at: Micros) -> Option<Micros> {
    match value {
        // The physics engine bridges the time between two states.
        _ if value.is_body_state() => Some(at.since(stamp)),
        _ => is_spatial(value).then(|| at.since(before)),
    }
    .filter(|_| stamp.since(before) <= INTERPOLATION_SPAN_MAX)
}

fn simulates(world: &World, player: PlayerId, node: NodeId) -> bool {
    let node = world.node(node);
    player != PlayerId::SERVER && node.is_some_and(|node| node.simulator().player == player)
}

/// Whether the owner released the body and continues to simulate it, so that the sender is
/// unchanged.
fn was_released(effects: &[Effect], node: NodeId, by: PlayerId) -> bool {
    let is_release = |effect: &Effect| {
        matches!(
            *effect,
            Effect::OwnerChanged { node: other, from, .. } if (other, from) == (node, by)
        )
    };
    effects.iter().any(is_release)
}

const fn live_value((node, property): Key, stamp: Micros, value: Value) -> SessionEvent {
    SessionEvent::LiveValue {
        node,
        property,
        stamp,
        value,
    }
}

fn is_live(world: &World, (node, property): Key) -> bool {
    let property = world.node(node).and_then(|node| node.property(property));
    property.is_some_and(|property| property.lane().is_live())
}

const fn keys_of(node: NodeId) -> std::ops::RangeInclusive<Key> {
    (node, PropertyId(0))..=(node, PropertyId((MAX_PROPERTIES - 1) as u8))
}

#[cfg(test)]
mod tests;
