//! The confirmed data of the players whom this game may read.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Lane, PropertySpec, Spawn},
    player_data::mirror_id,
    value::Value,
};

use crate::event::SessionEvent;

/// The mirrors in a session's view: the player's own, or all in a game that has every right.
#[derive(Debug, Default)]
pub struct Mirrors {
    nodes: BTreeMap<NodeId, Mirror>,
    newly_loaded: Vec<NodeId>,
}

/// The confirmed state of one section of one player.
#[derive(Debug)]
pub struct Mirror(Spawn);

impl Mirror {
    /// Whether the mirror has its player's values, and not just the defaults.
    #[must_use]
    pub fn is_loaded(&self) -> bool {
        self.0
            .properties
            .last()
            .is_some_and(|property| property.value != Value::Nil)
    }

    /// Returns the id and the value of the property at a path.
    #[must_use]
    pub fn property(&self, path: &str) -> Option<(PropertyId, &Value)> {
        let (id, property) = (0..)
            .zip(self.properties())
            .find(|(_, property)| property.path == path)?;
        Some((PropertyId(id), &property.value))
    }

    /// Returns what tells a guest's mirror in a hosted game from any other.
    pub(super) fn guest_stamp(&self) -> Option<&Value> {
        let loaded = self.0.properties.last().map(|property| &property.value);
        loaded.filter(|value| matches!(value, Value::Int(_)))
    }

    pub(super) fn value(&self, index: usize) -> Option<&Value> {
        self.0.properties.get(index).map(|property| &property.value)
    }

    pub(super) fn properties(&self) -> impl Iterator<Item = &PropertySpec> {
        self.0
            .properties
            .iter()
            .take_while(|property| property.lane != Lane::Spawn)
    }
}

impl Mirrors {
    /// Returns the mirror of a player's section.
    #[must_use]
    pub fn get(&self, player: PlayerId, section: &str) -> Option<&Mirror> {
        self.nodes
            .get(&mirror_id(player, section))
            .filter(|mirror| mirror.0.name == section)
    }

    /// Applies an event that concerns only a mirror, and returns any other.
    pub fn apply(&mut self, event: SessionEvent) -> Option<SessionEvent> {
        match event {
            SessionEvent::Spawned(new) | SessionEvent::Reshaped(new)
                if new.spawn.node.is_mirror() =>
            {
                let (node, mirror) = (new.spawn.node, Mirror(new.spawn));
                self.newly_loaded.extend(mirror.is_loaded().then_some(node));
                self.nodes.insert(node, mirror);
            }
            SessionEvent::PropertySet {
                node,
                property,
                value,
                ..
            } if node.is_mirror() => {
                let mirror = self.nodes.get_mut(&node)?;
                let was_loaded = mirror.is_loaded();
                mirror.0.properties.get_mut(usize::from(property.0))?.value = value;
                self.newly_loaded
                    .extend((!was_loaded && mirror.is_loaded()).then_some(node));
            }
            SessionEvent::Despawned { node } | SessionEvent::Left { node } if node.is_mirror() => {
                self.nodes.remove(&node);
            }
            SessionEvent::SceneEnded { ref nodes } => {
                self.nodes
                    .retain(|id, _| !nodes.contains(id) && !nodes.contains(&NodeId::ROOT));
                return Some(event);
            }
            event => return Some(event),
        }
        None
    }

    /// Returns the player and the section of the next mirror that has got its values.
    pub fn poll_loaded(&mut self) -> Option<(PlayerId, String)> {
        let mut ids = std::iter::from_fn(|| self.newly_loaded.pop());
        let Mirror(spawn) = ids.find_map(|id| self.nodes.get(&id))?;
        Some((spawn.owner, spawn.name.clone()))
    }
}
