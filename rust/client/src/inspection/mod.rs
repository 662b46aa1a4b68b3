//! Collects what a debugger shows: the bytes of each node, recent changes, and each player's link.
//!
//! Nothing is collected unless the game [asks](crate::SessionChannel::set_inspecting). Each
//! [`Inspection`] covers one [`STATS_INTERVAL`](crate::session::STATS_INTERVAL), and has a bounded
//! size whatever the traffic is.

mod timeline;
mod traffic;

use synced_protocol::{
    control::decode,
    id::{NodeId, PlayerId, PropertyId},
    latency::LatencyHistogram,
    live::Loss,
    message::ClientMessage,
    messaging::{Channel, Service},
    mutation::{Mutation, Spawn},
    services::UnreliableCall,
    time::Micros,
    update::{Cause, Update, ViewChange},
    value::Value,
};
use synced_world::World;

use self::{timeline::Timeline, traffic::Traffic};
pub use self::{
    timeline::{ENTRIES_MAX, EntryKind, TimelineEntry},
    traffic::{Flow, NodeTraffic, REPORTED_NODES_MAX},
};

/// What has happened in one interval.
#[derive(Debug, Default)]
pub struct Inspection {
    /// The length of the interval.
    pub span: Micros,
    /// The nodes with the most bytes, in descending order. [`NodeId::ROOT`] stands for the changes
    /// and messages that belong to no node.
    pub nodes: Vec<NodeTraffic>,
    /// The number of nodes with traffic, including those that are not listed.
    pub active_nodes: usize,
    /// The changes and calls, oldest first.
    pub timeline: Vec<TimelineEntry>,
    /// The number of changes and calls that did not fit into the timeline.
    pub omitted: u64,
    /// The other players from whom live data has arrived.
    pub players: Vec<PlayerLink>,
    /// The mean `capture`, `propagation`, `relay` and `confirm`
    /// [latencies](crate::stats::ClientStats) in milliseconds, if any were measured.
    pub stages: [Option<f64>; 4],
}

/// The way of another player's live data to this player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PlayerLink {
    /// The player whose live data takes this way.
    pub player: PlayerId,
    /// The loss on the whole way. It is known only for trackers at full detail, because servers
    /// pack all other live data into datagrams of their own.
    pub loss: Option<Loss>,
    /// The playout delay of the player's values, once it is measured.
    pub delay: Option<Micros>,
    /// The range within which the lateness usually varies.
    pub jitter: Micros,
    /// The waits of the player's trackers, once they move.
    pub waits: Option<Waits>,
}

/// The mean waits of a tracker's samples. The rest of the playout delay is the jitter buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Waits {
    /// The time between two updates.
    pub interval: Micros,
    /// From the sender to the server.
    pub uplink: Micros,
    /// In the server, for a bundle or for the budget.
    pub server: Micros,
    /// From the server to this player.
    pub downlink: Micros,
    /// Whether a shortage has lowered the rate.
    pub is_reduced: bool,
}

/// Turns a growing histogram into the means of consecutive intervals.
#[derive(Debug, Default, Clone)]
pub struct IntervalMean {
    /// The count and the sum at the last call.
    before: Option<(u64, f64)>,
}

impl IntervalMean {
    /// Returns the mean of the values that were recorded since the last call, in milliseconds.
    pub fn next(&mut self, histogram: &LatencyHistogram) -> Option<f64> {
        let count = histogram.count();
        let sum = histogram.mean_ms() * count as f64;
        let (count_before, sum_before) = self.before.replace((count, sum))?;
        (count > count_before).then(|| (sum - sum_before) / (count - count_before) as f64)
    }
}

/// Collects the next [`Inspection`].
#[derive(Debug, Default, Clone)]
pub(crate) struct Inspector {
    since: Micros,
    traffic: Traffic,
    timeline: Timeline,
    stages: [IntervalMean; 4],
}

impl Inspector {
    pub(crate) fn new(now: Micros) -> Self {
        Self {
            since: now,
            ..Self::default()
        }
    }

    /// Records a frame of an update, before it is applied to `world`.
    pub(crate) fn update(&mut self, now: Micros, update: &Update, bytes: usize, world: &World) {
        for change in &update.changes {
            let known = match change {
                ViewChange::Set { value, .. } => value.encoded_len(),
                ViewChange::Edit { edit, .. } => edit.encoded_len(),
                ViewChange::Call { arguments, .. } => values_len(arguments),
                ViewChange::Enter(entry) => spawn_len(&entry.spawn),
                _ => 0,
            };
            self.traffic.add_part(change.node(), known);
            let author = match update.cause {
                Cause::Proposal { player, .. } => player,
                Cause::Entry | Cause::Range => PlayerId::SERVER,
            };
            self.timeline.add_change(now, author, change, world);
        }
        self.traffic.share(Flow::ConfirmedReceived, bytes);
    }

    /// Records the frame of a proposal, which has `bytes` once its edits are applied.
    pub(crate) fn proposal(&mut self, frame: &[u8], bytes: usize) {
        if let Ok(ClientMessage::Propose { transaction, .. }) = decode(frame) {
            for (node, known) in transaction.steps.iter().map(step_part) {
                self.traffic.add_part(node, known);
            }
        }
        self.traffic.share(Flow::ConfirmedSent, bytes);
    }

    /// Records that the values or blocks that were added have arrived in one datagram.
    pub(crate) fn live_received(&mut self, bytes: usize) {
        self.traffic.share(Flow::LiveReceived, bytes);
    }

    /// Records a live value of the next datagram. Numbers are sent as differences, whose sizes are
    /// similar.
    pub(crate) fn add_value(&mut self, node: NodeId, value: &Value) {
        let known = value.has_variable_size().then(|| value.encoded_len());
        self.traffic.add_part(Some(node), known.unwrap_or(0));
    }

    /// Records a tracker's block of the next datagram, with its size or 0 if that is unknown.
    pub(crate) fn add_block(&mut self, node: NodeId, bytes: usize) {
        self.traffic.add_part(Some(node), bytes);
    }

    /// Records that the values or blocks that were added have been sent in one datagram.
    pub(crate) fn live_sent(&mut self, bytes: usize) {
        self.traffic.share(Flow::LiveSent, bytes);
    }

    /// Records that a live value of this `player` cannot be sent.
    pub(crate) fn dropped(
        &mut self,
        now: Micros,
        player: PlayerId,
        key: (NodeId, PropertyId),
        world: &World,
    ) {
        self.timeline.add_dropped(now, player, key, world);
    }

    /// Records a message, which may be an unreliable call.
    pub(crate) fn message(
        &mut self,
        now: Micros,
        world: &World,
        flow: Flow,
        sender: PlayerId,
        channel: Channel,
        bytes: &[u8],
    ) {
        let call = (channel.service == Service::Call).then(|| decode::<UnreliableCall>(bytes).ok());
        let call = call
            .flatten()
            .filter(|call| world.node(call.node).is_some());
        self.traffic
            .add_part(call.as_ref().map(|call| call.node), 0);
        self.traffic.share(flow, bytes.len());
        if let Some(call) = call {
            self.timeline.add_unreliable(now, sender, &call, world);
        }
    }

    /// Ends the interval. `stages` are the histograms of [`Inspection::stages`].
    pub(crate) fn finish(
        &mut self,
        now: Micros,
        stages: [&LatencyHistogram; 4],
        players: Vec<PlayerLink>,
    ) -> Inspection {
        let (nodes, active_nodes) = self.traffic.take_busiest();
        let (timeline, omitted) = self.timeline.take();
        Inspection {
            span: now.since(std::mem::replace(&mut self.since, now)),
            nodes,
            active_nodes,
            timeline,
            omitted,
            players,
            stages: std::array::from_fn(|index| self.stages[index].next(stages[index])),
        }
    }
}

/// Returns the node of a step, and the size of its values.
fn step_part(step: &Mutation) -> (Option<NodeId>, usize) {
    match step {
        Mutation::Spawn(spawn) => (Some(spawn.node), spawn_len(spawn)),
        Mutation::Add(addition) => (Some(addition.node), addition.amount.encoded_len()),
        Mutation::SetProperties { node, properties } => {
            let values = properties.iter().map(|(_, value)| value);
            (Some(*node), values_len(values))
        }
        Mutation::Call {
            node, arguments, ..
        } => (Some(*node), values_len(arguments)),
        Mutation::Despawn { node }
        | Mutation::Reparent { node, .. }
        | Mutation::TransferOwnership { node, .. }
        | Mutation::Attach { node, .. }
        | Mutation::Detach { node, .. }
        | Mutation::SetVisibility { node, .. } => (Some(*node), 0),
        _ => (None, 0),
    }
}

fn spawn_len(spawn: &Spawn) -> usize {
    values_len(spawn.properties.iter().map(|spec| &spec.value))
}

fn values_len<'a>(values: impl IntoIterator<Item = &'a Value>) -> usize {
    values.into_iter().map(Value::encoded_len).sum()
}
