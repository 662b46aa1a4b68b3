//! Sorts the bound nodes by how often change detection has to read them.
//!
//! ```text
//! active --nothing to do--> recent --one second--> polled, notified, checked or unlisted
//!    ^--------- a read differs, the engine reports a movement, or the session changes the node
//! ```

mod flat_list;
mod resting;

use godot::obj::InstanceId;
use synced_protocol::{id::NodeId, time::Micros};
use synced_scene::{NodeMap, PropertyKey};

use self::resting::RestingNodes;
pub(crate) use self::resting::{RestingProperty, Source, TURNS};
use super::{scene::SceneNodes, scene_node::SceneNode};
use crate::engine::property::PropertyTarget;

/// A node is read in every frame for this long after a change.
const RECENT_TIME: Micros = Micros::from_secs(1);

/// The properties of all bound nodes.
#[derive(Debug, Default)]
pub(crate) struct WatchList {
    active: Vec<ActiveNode>,
    resting: RestingNodes,
    places: NodeMap<Place>,
    /// The turn of the next node that is listed.
    next_turn: u8,
    has_scanned: bool,
    stale: Vec<NodeId>,
}

#[derive(Debug, Clone, Copy)]
enum Place {
    Active(usize),
    Resting(InstanceId),
}

/// A node whose values are compared with the session's state.
#[derive(Debug)]
pub(crate) struct ActiveNode {
    pub id: NodeId,
    pub properties: Vec<WatchedProperty>,
    /// Less than [`TURNS`].
    pub turn: u8,
    /// The `SyncedNode`.
    instance: InstanceId,
    /// Until when the node counts as recently changed. `None` if it is changing now.
    pub recent_until: Option<Micros>,
}

#[derive(Debug)]
pub(crate) struct WatchedProperty {
    pub at: PropertyKey,
    pub target: PropertyTarget,
    /// Whether the property must be read in the next frame.
    pub is_read: bool,
    /// Whether the property is read in its node's turn. False while another player streams it,
    /// because the stream overwrites local writes anyway.
    pub has_turns: bool,
}

/// Holds the list while it is not in use.
#[derive(Debug)]
pub(crate) struct WatchListSlot(Option<Box<WatchList>>);

impl Default for WatchListSlot {
    fn default() -> Self {
        Self(Some(Box::default()))
    }
}

impl WatchListSlot {
    /// Returns `None` if called from a getter while the list is in use.
    pub(crate) const fn take(&mut self) -> Option<Box<WatchList>> {
        self.0.take()
    }

    pub(crate) fn put_back(&mut self, list: Box<WatchList>) {
        self.0 = Some(list);
    }
}

impl WatchList {
    /// Nodes that become active are appended.
    pub(crate) fn active(&mut self) -> &mut [ActiveNode] {
        &mut self.active
    }

    /// Returns the time of a poll, the costliest script and its share of that time, in the one
    /// frame in which polling turns out to be costly. Runs getters.
    pub(crate) fn costly_script(&self) -> Option<(Micros, String, f32)> {
        self.resting.costly_script()
    }

    /// Activates the nodes that have woken, and removes those that are no longer bound.
    pub(crate) fn update(&mut self, scene: &mut SceneNodes) {
        let mut stale = std::mem::take(&mut self.stale);
        if scene.take_stale(&mut stale) {
            let mut all = Vec::from_iter(scene.iter().map(|(id, _)| id));
            all.extend(self.places.keys().filter(|id| !scene.contains(**id)));
            all.sort_unstable();
            for id in all {
                // Other rights are no change of the node.
                let recent_until = self.remove(id).unwrap_or(Some(Micros::ZERO));
                self.list(id, scene.alive(id), recent_until);
            }
        }
        for id in stale.drain(..) {
            self.list(id, scene.alive(id), None);
        }
        self.stale = stale;
    }

    /// Stops comparing an active node. `properties` are those that scripts could change unnoticed.
    pub(crate) fn rest(&mut self, id: NodeId, properties: Vec<RestingProperty>, now: Micros) {
        if let Some(&Place::Active(index)) = self.places.get(&id) {
            let node = self.take_active(index);
            let recent_until = node.recent_until.unwrap_or(now + RECENT_TIME);
            self.resting
                .add(node.instance, id, properties, recent_until, node.turn);
            self.places.insert(id, Place::Resting(node.instance));
        }
    }

    /// Reads the resting nodes' variables in a frame at the local time `now`, and with `is_scan`
    /// their transforms. Lists those that have `changed`. The caller must watch for movements of
    /// the
    /// `calmed` ones. Runs getters.
    pub(crate) fn poll(
        &mut self,
        now: Micros,
        is_scan: bool,
        changed: &mut Vec<NodeId>,
        calmed: &mut Vec<NodeId>,
    ) {
        self.has_scanned |= is_scan;
        self.resting.poll(now, is_scan, changed, |id, is_read| {
            calmed.push(id);
            if !is_read {
                self.places.remove(&id);
            }
        });
    }

    /// The local time of the last [`Self::poll`].
    pub(crate) const fn polled_at(&self) -> Micros {
        self.resting.polled_at()
    }

    /// Returns whether a poll has been a scan since the last call.
    pub(crate) const fn take_scanned(&mut self) -> bool {
        std::mem::replace(&mut self.has_scanned, false)
    }

    /// Lists the resting nodes that this player has written, outside a poll. Runs getters.
    pub(crate) fn scan(&self, changed: &mut Vec<NodeId>) {
        self.resting.scan(changed);
    }

    fn list(&mut self, id: NodeId, node: Option<&SceneNode>, recent_until: Option<Micros>) {
        let binding = node.and_then(SceneNode::binding);
        let synced = binding.map_or(&[][..], |binding| binding.properties());
        let Some(node) = node.filter(|_| !synced.is_empty()) else {
            self.remove(id);
            return;
        };
        let index = if let Some(&Place::Active(index)) = self.places.get(&id) {
            index
        } else {
            self.remove(id);
            self.next_turn = (self.next_turn + 1) % TURNS;
            self.places.insert(id, Place::Active(self.active.len()));
            self.active.push(ActiveNode {
                id,
                properties: Vec::with_capacity(synced.len()),
                turn: self.next_turn,
                instance: node.handle().instance_id_unchecked(),
                recent_until,
            });
            self.active.len() - 1
        };
        let listed = &mut self.active[index];
        listed.instance = node.handle().instance_id_unchecked();
        listed.recent_until = recent_until;
        listed.properties.clear();
        let watched = PropertyKey::all_of(id).zip(synced);
        listed
            .properties
            .extend(watched.map(|(at, property)| WatchedProperty {
                at,
                target: property.target().clone(),
                is_read: true,
                has_turns: true,
            }));
    }

    /// Returns the node's [`ActiveNode::recent_until`], if it was listed.
    fn remove(&mut self, id: NodeId) -> Option<Option<Micros>> {
        Some(match self.places.remove(&id)? {
            Place::Active(index) => self.take_active(index).recent_until,
            Place::Resting(instance) => Some(self.resting.remove(id, instance)),
        })
    }

    fn take_active(&mut self, index: usize) -> ActiveNode {
        let node = self.active.swap_remove(index);
        if let Some(moved) = self.active.get(index) {
            self.places.insert(moved.id, Place::Active(index));
        }
        node
    }
}
