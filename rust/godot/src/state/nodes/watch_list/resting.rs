//! Polls the nodes at rest, whose values are only compared with a copy.

use std::{collections::BTreeMap, ops::Bound};

use godot::obj::InstanceId;
use synced_protocol::{id::NodeId, time::Micros};
use synced_scene::visits;
use synced_transport::clock;

use crate::engine::{
    cache,
    property::{PropertyReader, PropertyTarget},
    raw::EngineValue,
};

/// The number of frames between two reads of a property that this player may not write, while its
/// node is active or has changed recently. The reads detect scripts that write it anyway.
pub(crate) const TURNS: u8 = 16;
/// Up to this many nodes are read in every frame, however long that takes.
pub(crate) const SMALL_LEVEL_NODES: usize = 300;
/// More nodes are read once within this time. With the frame that ends it, that is under 250 ms.
const CYCLE: Micros = Micros::from_millis(220);
/// The time that a frame may spend on them.
const POLLING_TIME_MAX: Micros = Micros::from_millis(1);
/// The time that a frame may spend on looking for writes without permission.
const FOREIGN_TIME_MAX: Micros = Micros(100);
/// How many nodes ahead the objects are prefetched. Their properties are as far ahead again.
const PREFETCH_DISTANCE: usize = 2;

/// What may have changed a property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// This player, whose write is proposed.
    Confirmed,
    /// This player, whose value is streamed.
    Live,
    /// A script without permission.
    Foreign,
}

#[derive(Debug)]
pub(crate) struct RestingProperty {
    reader: PropertyReader,
    value: EngineValue,
    source: Source,
    /// Whether the property changes without a notification.
    is_variable: bool,
}

impl RestingProperty {
    /// No script may be able to change `value`.
    pub(crate) fn new(target: &PropertyTarget, value: EngineValue, source: Source) -> Self {
        Self {
            is_variable: target.notifier().is_none(),
            reader: target.reader(),
            value,
            source,
        }
    }

    fn is_own(&self) -> bool {
        self.source != Source::Foreign
    }

    /// Whether a write must be found before an operation, or before the rights to it are given up.
    fn is_scanned(&self) -> bool {
        self.source == Source::Confirmed || (self.is_own() && self.is_variable)
    }
}

/// When a resting node is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Tier {
    /// In every frame.
    Recent,
    /// In turns, because this player may write one of its variables.
    Polled,
    /// In slower turns, because this player may write none of its variables.
    Foreign,
    /// Only before an operation, because the notification of a confirmed transform comes too late.
    Notified,
}

#[derive(Debug)]
struct RestingNode {
    id: NodeId,
    properties: Vec<RestingProperty>,
    recent_until: Micros,
    turn: u8,
}

impl RestingNode {
    fn has_changed(&self, is_read: impl Fn(&RestingProperty) -> bool) -> bool {
        let mut read = self.properties.iter().filter(|property| is_read(property));
        read.any(|property| {
            let value = property.reader.read();
            value.is_some_and(|value| !value.is_same(&property.value))
        })
    }

    /// Returns `None` if the engine reports every change of the node in time.
    fn tier(&self) -> Option<Tier> {
        let properties = || self.properties.iter();
        let has_variables = properties().any(|property| property.is_variable);
        match (has_variables, properties().any(RestingProperty::is_scanned)) {
            (true, true) => Some(Tier::Polled),
            (true, false) => Some(Tier::Foreign),
            (false, true) => Some(Tier::Notified),
            (false, false) => None,
        }
    }
}

/// The nodes of one tier. The order of their instance ids is close to that of their memory.
#[derive(Debug, Default)]
struct TierNodes {
    nodes: BTreeMap<InstanceId, RestingNode>,
    /// The node that had the last turn.
    last: Option<InstanceId>,
}

impl TierNodes {
    /// Reads the next `count` nodes, or as many as `time_max` allows. Returns the last one.
    fn read(
        &self,
        count: usize,
        time_max: Option<Micros>,
        is_read: impl Fn(&RestingProperty) -> bool,
        changed: &mut Vec<NodeId>,
    ) -> Option<InstanceId> {
        let start = self.last.map_or(Bound::Unbounded, Bound::Excluded);
        let later = self.nodes.range((start, Bound::Unbounded));
        let due = later.chain(&self.nodes).take(count.min(self.nodes.len()));
        let ahead = |distance| due.clone().skip(distance).map(|(_, node)| &node.properties);
        let (mut near, mut far) = (ahead(PREFETCH_DISTANCE), ahead(2 * PREFETCH_DISTANCE));
        let deadline = time_max.map(|time| clock::now() + time);
        let mut last = self.last;
        for (instance, node) in due {
            far.next()
                .inspect(|properties| cache::prefetch(&properties[..]));
            if let Some(property) = near.next().and_then(|properties| properties.first()) {
                property.reader.prefetch_node();
            }
            visits::add(1);
            changed.extend(node.has_changed(&is_read).then_some(node.id));
            last = Some(*instance);
            if deadline.is_some_and(|deadline| clock::now() > deadline) {
                break;
            }
        }
        last
    }

    fn scan(&self, changed: &mut Vec<NodeId>) {
        self.read(usize::MAX, None, RestingProperty::is_scanned, changed);
    }

    fn take_turns(&mut self, count: usize, time_max: Option<Micros>, changed: &mut Vec<NodeId>) {
        if !self.nodes.is_empty() {
            self.last = self.read(count, time_max, |property| property.is_variable, changed);
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct RestingNodes {
    tiers: [TierNodes; 4],
    /// The local time of the last poll.
    polled_at: Micros,
    turn: u8,
}

impl RestingNodes {
    /// Adds a recent node, whose `SyncedNode` is `instance`.
    pub(super) fn add(
        &mut self,
        instance: InstanceId,
        id: NodeId,
        properties: Vec<RestingProperty>,
        recent_until: Micros,
        turn: u8,
    ) {
        let node = RestingNode {
            id,
            properties,
            recent_until,
            turn,
        };
        self.tiers[Tier::Recent as usize]
            .nodes
            .insert(instance, node);
    }

    /// Returns until when the node counts as recently changed.
    pub(super) fn remove(&mut self, tier: Tier, instance: InstanceId) -> Option<Micros> {
        let node = self.tiers[tier as usize].nodes.remove(&instance)?;
        Some(node.recent_until)
    }

    pub(super) const fn polled_at(&self) -> Micros {
        self.polled_at
    }

    pub(super) fn excess(&self) -> Option<NodeId> {
        let polled = &self.tiers[Tier::Polled as usize].nodes;
        let (_, first) = polled.first_key_value()?;
        (polled.len() > SMALL_LEVEL_NODES).then_some(first.id)
    }

    /// Reads the nodes that are due, or with `is_scan` all that this player may have written.
    /// `calmed` gets the new place of each node that is no longer recent.
    pub(super) fn poll(
        &mut self,
        now: Micros,
        is_scan: bool,
        changed: &mut Vec<NodeId>,
        mut calmed: impl FnMut(NodeId, Option<(Tier, InstanceId)>),
    ) {
        let elapsed = now.since(std::mem::replace(&mut self.polled_at, now));
        let [recent, polled, foreign, notified] = &mut self.tiers;
        if is_scan {
            polled.scan(changed);
            notified.scan(changed);
        } else {
            let count = polled.nodes.len();
            let share = (count as u64 * elapsed.min(CYCLE).0).div_ceil(CYCLE.0) as usize;
            let time_max = (count > SMALL_LEVEL_NODES).then_some(POLLING_TIME_MAX);
            polled.take_turns(share.max(SMALL_LEVEL_NODES), time_max, changed);
        }
        let share = foreign
            .nodes
            .len()
            .min(SMALL_LEVEL_NODES)
            .div_ceil(TURNS.into());
        foreign.take_turns(share, Some(FOREIGN_TIME_MAX), changed);

        self.turn = (self.turn + 1) % TURNS;
        visits::add(recent.nodes.len());
        let expired = recent.nodes.extract_if(.., |_, node| {
            let is_over = now >= node.recent_until;
            let reads_all = is_over || node.turn == self.turn;
            let has_changed = node.has_changed(|property| reads_all || property.is_own());
            changed.extend(has_changed.then_some(node.id));
            is_over && !has_changed
        });
        for (instance, node) in expired {
            let tier = node.tier();
            calmed(node.id, tier.map(|tier| (tier, instance)));
            match tier {
                Some(Tier::Polled) => polled.nodes.insert(instance, node),
                Some(Tier::Foreign) => foreign.nodes.insert(instance, node),
                Some(Tier::Notified) => notified.nodes.insert(instance, node),
                Some(Tier::Recent) | None => None,
            };
        }
    }

    pub(super) fn scan(&self, changed: &mut Vec<NodeId>) {
        for tier in [Tier::Recent, Tier::Polled, Tier::Notified] {
            self.tiers[tier as usize].scan(changed);
        }
    }
}
