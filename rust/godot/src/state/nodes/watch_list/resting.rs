//! Polls the nodes at rest, whose values are only compared with a copy.

use std::collections::BTreeMap;

use godot::obj::InstanceId;
use synced_protocol::{id::NodeId, time::Micros};
use synced_scene::visits;
use synced_transport::clock;

use super::flat_list::{Entry, FlatList};
use crate::engine::{property::PropertyTarget, raw::EngineValue};

/// The number of frames between two reads of a property whose changes are not sent. The reads
/// detect scripts that write it anyway.
pub(crate) const TURNS: u8 = 16;
/// The most properties that a frame reads for that purpose.
const CHECKED_PER_FRAME_MAX: usize = 48;
/// Polling is worth a hint once it has taken this long in each of so many frames.
const COSTLY_TIME: Micros = Micros::from_millis(2);
const COSTLY_FRAMES: u32 = 100;

/// What may have changed a property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// This player, whose write is proposed.
    Confirmed,
    /// This player, whose value is streamed.
    Live,
    /// A script that should not: it has no permission, or must call `mark_changed()`.
    Stray,
}

#[derive(Debug)]
pub(crate) struct RestingProperty {
    entry: Entry,
    source: Source,
    /// Whether the property changes without a notification.
    is_variable: bool,
}

impl RestingProperty {
    /// No script may be able to change `value`.
    pub(crate) fn new(
        node: NodeId,
        target: &PropertyTarget,
        value: EngineValue,
        source: Source,
    ) -> Self {
        let reader = target.reader();
        Self {
            is_variable: target.notifier().is_none(),
            entry: Entry {
                reader,
                value,
                node,
            },
            source,
        }
    }

    /// Whether a write must be found before an operation, or before the rights to it are given up.
    fn is_scanned(&self) -> bool {
        self.source == Source::Confirmed || self.source == Source::Live && self.is_variable
    }
}

/// A node that has changed lately. The engine does not report its movements yet.
#[derive(Debug)]
struct RecentNode {
    id: NodeId,
    properties: Vec<RestingProperty>,
    until: Micros,
    turn: u8,
}

impl RecentNode {
    fn has_changed(&self, is_read: impl Fn(&RestingProperty) -> bool) -> bool {
        let mut read = self.properties.iter().filter(|property| is_read(property));
        read.any(|property| property.entry.has_changed())
    }
}

#[derive(Debug, Default)]
pub(super) struct RestingNodes {
    /// The order of their instance ids is close to that of their memory.
    recent: BTreeMap<InstanceId, RecentNode>,
    /// The variables that this player may write, which are read in every frame.
    polled: FlatList,
    /// The confirmed transforms. Their notification comes too late for an operation.
    notified: FlatList,
    /// The variables that should not change, which are read in turns.
    checked: FlatList,
    /// The local time of the last poll.
    polled_at: Micros,
    turn: u8,
    /// The number of consecutive frames in which polling was costly, and its last time.
    costly: (u32, Micros),
}

impl RestingNodes {
    /// Adds a recent node, whose `SyncedNode` is `instance`.
    pub(super) fn add(
        &mut self,
        instance: InstanceId,
        id: NodeId,
        properties: Vec<RestingProperty>,
        until: Micros,
        turn: u8,
    ) {
        let node = RecentNode {
            id,
            properties,
            until,
            turn,
        };
        self.recent.insert(instance, node);
    }

    /// Returns until when the node counts as recently changed.
    pub(super) fn remove(&mut self, id: NodeId, instance: InstanceId) -> Micros {
        if let Some(node) = self.recent.remove(&instance) {
            return node.until;
        }
        for list in [&mut self.polled, &mut self.notified, &mut self.checked] {
            list.remove(id);
        }
        Micros::ZERO
    }

    pub(super) const fn polled_at(&self) -> Micros {
        self.polled_at
    }

    /// Returns the time of a poll, the costliest script and its share, once polling has become
    /// costly. Runs getters.
    pub(super) fn costly_script(&self) -> Option<(Micros, String, f32)> {
        let (frames, time) = self.costly;
        let (script, share) =
            (frames == COSTLY_FRAMES).then(|| self.polled.costliest_script())??;
        Some((time, script, share))
    }

    /// Reads all variables that this player may have written, and with `is_scan` the transforms
    /// too. `calmed` gets each node that is no longer recent, and whether it is still read.
    pub(super) fn poll(
        &mut self,
        now: Micros,
        is_scan: bool,
        changed: &mut Vec<NodeId>,
        mut calmed: impl FnMut(NodeId, bool),
    ) {
        self.polled_at = now;
        let start = clock::now();
        self.polled.read_all(changed);
        let time = clock::now().since(start);
        let frames = (time >= COSTLY_TIME).then_some(self.costly.0.saturating_add(1));
        self.costly = (frames.unwrap_or(0), time);
        if is_scan {
            self.notified.read_all(changed);
        }
        (self.checked).read_turn(TURNS.into(), CHECKED_PER_FRAME_MAX, changed);

        self.turn = (self.turn + 1) % TURNS;
        visits::add(self.recent.len());
        let expired = self.recent.extract_if(.., |_, node| {
            let is_over = now >= node.until;
            let reads_all = is_over || node.turn == self.turn;
            let has_changed =
                node.has_changed(|property| reads_all || property.source != Source::Stray);
            changed.extend(has_changed.then_some(node.id));
            is_over && !has_changed
        });
        for (_, node) in expired {
            let mut is_read = false;
            for property in node.properties {
                let list = match (property.is_variable, property.source) {
                    (true, Source::Confirmed | Source::Live) => &mut self.polled,
                    (true, Source::Stray) => &mut self.checked,
                    (false, Source::Confirmed) => &mut self.notified,
                    (false, Source::Live | Source::Stray) => continue,
                };
                list.push(property.entry);
                is_read = true;
            }
            calmed(node.id, is_read);
        }
    }

    pub(super) fn scan(&self, changed: &mut Vec<NodeId>) {
        visits::add(self.recent.len());
        let recent = self.recent.values();
        let written = recent.filter(|node| node.has_changed(RestingProperty::is_scanned));
        changed.extend(written.map(|node| node.id));
        self.polled.read_all(changed);
        self.notified.read_all(changed);
    }
}
