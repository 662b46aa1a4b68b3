//! A synced property of a node in the scene.

use std::ops::RangeInclusive;

use synced_client::reconcile::OptimisticValue;
use synced_protocol::{
    id::{LogIndex, NodeId, PropertyId},
    mutation::Lane,
    time::Micros,
};

use super::live_property::LiveProperty;
use crate::engine::{property::PropertyTarget, raw::EngineValue};

/// Names a property in the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PropertyKey {
    pub node: NodeId,
    pub property: PropertyId,
}

impl PropertyKey {
    /// The keys of a node's properties, in order.
    pub(crate) fn all_of(node: NodeId) -> impl Iterator<Item = Self> {
        (0..)
            .map(PropertyId)
            .map(move |property| Self { node, property })
    }

    /// The range that has all keys of a node.
    pub(crate) fn range_of(node: NodeId) -> RangeInclusive<Self> {
        let key = |index| Self {
            node,
            property: PropertyId(index),
        };
        key(0)..=key(u8::MAX)
    }
}

#[derive(Debug)]
pub(crate) struct SyncedProperty {
    pub target: PropertyTarget,
    /// Whether it is the transform of a physics body.
    pub is_of_body: bool,
    pub state: PropertyState,
    /// What the property read after it was last set: a setter may clamp a value, an angle may come back rounded.
    pub read_back: Option<EngineValue>,
    /// Since when it has had a local value that this player may not write, in local time.
    pub diverged_at: Option<Micros>,
}

#[derive(Debug)]
pub(crate) enum PropertyState {
    Confirmed(OptimisticValue<EngineValue>),
    Live(Box<LiveProperty>),
}

impl SyncedProperty {
    pub(crate) fn new(
        target: PropertyTarget,
        lane: Lane,
        shown: EngineValue,
        version: LogIndex,
    ) -> Self {
        let state = match lane {
            Lane::Confirmed => PropertyState::Confirmed(OptimisticValue::new(shown, version)),
            Lane::Live | Lane::Body => {
                PropertyState::Live(Box::new(LiveProperty::new(shown, version)))
            }
        };
        Self {
            target,
            is_of_body: lane == Lane::Body,
            state,
            read_back: None,
            diverged_at: None,
        }
    }

    /// Whether every frame has to read it.
    pub(crate) const fn is_watched(&self, may_write: bool, is_held: bool) -> bool {
        match &self.state {
            PropertyState::Confirmed(_) => may_write,
            PropertyState::Live(live) => is_held || live.is_guarded(),
        }
    }

    /// Whether another player streams it, until it comes to rest. A body may be frozen by a script at any time.
    pub(crate) const fn is_moved_by_others(&self, is_held: bool) -> bool {
        match &self.state {
            PropertyState::Confirmed(_) => false,
            PropertyState::Live(live) => !self.is_of_body && !is_held && !live.is_at_rest(),
        }
    }

    /// Whether the game has written a confirmed property, which reads `value` now.
    pub(crate) fn is_written(&self, value: &EngineValue) -> bool {
        match &self.state {
            PropertyState::Confirmed(slot) => {
                slot.shown() != value && self.read_back.as_ref() != Some(value)
            }
            PropertyState::Live(_) => false,
        }
    }

    /// The log index of the last confirmed change.
    pub(crate) fn version(&self) -> LogIndex {
        match &self.state {
            PropertyState::Confirmed(value) => value.version(),
            PropertyState::Live(live) => live.version(),
        }
    }
}
