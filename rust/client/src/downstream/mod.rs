//! Receives other players' live datagrams.

mod continuity;
mod heap_budget;
mod loss_meter;
mod remote_player;
mod sample_dedup;
mod sequence_window;
mod tracker_streams;

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_PROPERTIES,
    live::{BlockKind, LiveDatagram, Loss},
    message::{LiveEntry, LivePose},
    time::Micros,
    value::Value,
};
use synced_world::{Effect, Node, World};

use self::{
    heap_budget::HeapBudget,
    remote_player::RemotePlayer,
    tracker_streams::{SampleBatch, TrackerStreams},
};
use crate::{
    config::PlayoutConfig,
    event::SessionEvent,
    limits::REMOTE_PLAYERS_MAX,
    playout::{HERMITE_SPAN_MAX, INTERPOLATION_SPAN_MAX, is_spatial},
    server_discovery::Interruption,
    stats::Counters,
};

type Key = (NodeId, PropertyId);

/// Turns live datagrams into events.
///
/// Values, aims and joints are dropped if they are older than the previous ones from the same
/// owner. Each sample is emitted once, in arrival order. Data from a player who does not own the
/// node in the local replica is dropped, because the server may have relayed it before an ownership
/// change was committed.
#[derive(Debug, Default)]
pub(crate) struct Downstream {
    config: PlayoutConfig,
    values: BTreeMap<Key, Micros>,
    heap: HeapBudget,
    trackers: TrackerStreams,
    remotes: BTreeMap<PlayerId, RemotePlayer>,
}

/// A live datagram of another player.
pub(crate) struct ReceivedDatagram<'a> {
    pub(crate) player: PlayerId,
    pub(crate) live: LiveDatagram<'a>,
    /// The arrival time, in session time.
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

/// Information collected from the blocks of a datagram.
#[derive(Debug, Default)]
struct DatagramSummary {
    /// Whether all batches are contiguous with the previous samples, or `None` if there are no
    /// batches.
    connected: Option<bool>,
    /// The time from a moving stream's previous timestamp to the arrival of this datagram. If
    /// several streams move, this is the maximum.
    lateness: Option<Micros>,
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
        let ReceivedDatagram { player, live, at } = received;
        if world.player(player).is_none() {
            counters.live_foreign += 1;
            return Ok(());
        }
        if self.remotes.len() >= REMOTE_PLAYERS_MAX && !self.remotes.contains_key(&player) {
            self.remotes.pop_last();
        }
        let config = self.config;
        let remote = self.remotes.entry(player);
        let remote = remote.or_insert_with(|| RemotePlayer::new(config));
        let after_gap = remote.count(at, live.sequence, counters);
        let arrival = DatagramArrival {
            sent_at: live.sent_at,
            at,
            after_gap,
        };
        let mut summary = DatagramSummary::default();
        for block in live.blocks() {
            let block = block?;
            let only = |ids| world.only_node_in(ids);
            let node = block.node.resolve(player, only);
            let node = node.and_then(|node| world.node(node));
            if let Some(node) = node.filter(|node| may_stream(world, player, node, &block.kind)) {
                let block = (node.id(), block.kind);
                self.receive_block(block, arrival, world, counters, &mut summary, &mut emit)?;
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
        let delay = summary
            .lateness
            .and_then(|lateness| remote.arrived(at, lateness));
        if let Some(delay) = delay {
            emit(SessionEvent::PlayoutDelay { player, delay });
        }
        Ok(())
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
            && self.advance(key, stamp);
        newer.then(|| live_value(key, stamp, value))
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
    pub(crate) fn loss(&mut self, now: Micros) -> Loss {
        let losses = self.remotes.values_mut();
        losses
            .filter_map(|remote| remote.loss(now))
            .min()
            .unwrap_or_default()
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
                    self.advance((node, property), hlc.physical());
                }
                Effect::OwnerChanged { node, from, .. } if !simulates(world, from, node) => {
                    self.sender_changed(node, hlc.physical());
                }
                Effect::SimulatorChanged { node, to }
                    if !was_released(effects, node, to.player) =>
                {
                    self.sender_changed(node, hlc.physical());
                }
                Effect::Despawned { node } | Effect::Reshaped { node } => self.forget(node),
                Effect::PlayerReturned { player } => {
                    self.remotes.remove(&player);
                    self.senders_changed(world, hlc, |node| node.owner() == player);
                }
                Effect::HostChanged { to } => {
                    let is_taken_over =
                        |node: &Node| node.owner() != to && !node.is_body() && world.owns(to, node);
                    self.senders_changed(world, hlc, is_taken_over);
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
        (node, block): (NodeId, BlockKind<'_>),
        arrival: DatagramArrival,
        world: &World,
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
                summary.observe_motion(
                    received.newest_before,
                    received.newest,
                    HERMITE_SPAN_MAX,
                    at,
                );
            }
            BlockKind::Value {
                property,
                stamp,
                value,
            } => {
                let key = (node, property);
                let before = self.values.get(&key).copied();
                // A host or server may relay values that it should have rejected.
                if world.accepts_live(node, property, &value)
                    && self.heap.admits(key, &value)
                    && self.advance(key, stamp)
                {
                    if is_spatial(&value) {
                        summary.observe_motion(before, Some(stamp), INTERPOLATION_SPAN_MAX, at);
                    }
                    emit(live_value(key, stamp, value));
                }
            }
            BlockKind::Aim { stamp, aim } => self.trackers.receive_aim(node, stamp, aim, emit),
            BlockKind::Joints { stamp, packed } => {
                self.trackers.receive_joints(node, stamp, packed, emit)?;
            }
        }
        Ok(())
    }

    /// Updates the newest timestamp. Returns `false` if `stamp` is not newer.
    fn advance(&mut self, key: Key, stamp: Micros) -> bool {
        match self.values.get_mut(&key) {
            Some(newest) if *newest >= stamp => false,
            Some(newest) => {
                *newest = stamp;
                true
            }
            None => {
                self.values.insert(key, stamp);
                true
            }
        }
    }

    /// Resets the node's newest timestamps to the time at which its owner or simulator changed. The
    /// new sender's clock may be slightly behind the previous sender's.
    fn sender_changed(&mut self, node: NodeId, at: Micros) {
        self.trackers.forget(node);
        for (_, stamp) in self.values.range_mut(keys_of(node)) {
            *stamp = at;
        }
    }

    fn senders_changed(
        &mut self,
        world: &World,
        hlc: HlcTimestamp,
        has_new_sender: impl Fn(&Node) -> bool,
    ) {
        for node in world.nodes().filter(|node| has_new_sender(node)) {
            self.sender_changed(node.id(), hlc.physical());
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
        }
    }
}

fn simulates(world: &World, player: PlayerId, node: NodeId) -> bool {
    let node = world.node(node);
    player != PlayerId::SERVER && node.is_some_and(|node| node.simulator().player == player)
}

/// Whether the owner released the body and continues to simulate it, so that the sender is
/// unchanged.
fn was_released(effects: &[Effect], node: NodeId, by: PlayerId) -> bool {
    let is_release = |effect: &Effect| matches!(*effect, Effect::OwnerChanged { node: other, from, .. } if (other, from) == (node, by));
    effects.iter().any(is_release)
}

fn may_stream(world: &World, player: PlayerId, node: &Node, block: &BlockKind<'_>) -> bool {
    match *block {
        BlockKind::Value { property, .. } => world.may_stream_value(player, node, property),
        _ => world.may_stream(player, node),
    }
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
