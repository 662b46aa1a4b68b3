//! Loads the memory that the next confirmed values need into the CPU's caches.
//!
//! A game's nodes drop out of the caches between frames, and one value needs a chain of a dozen
//! loads that each depend on the last. Following the chains of many values one step at a time lets
//! their cache misses overlap.

use smallvec::SmallVec;
use synced_client::event::SessionEvent;

use crate::{
    engine::cache::{ObjectAddress, prefetch},
    state::{PropertyKey, SessionState, SyncedProperty},
};

/// The number of events that one call prepares. Their memory fits in the first-level cache.
pub(super) const EVENTS: usize = 32;

/// Prepares the confirmed values among the next [`EVENTS`] events. Changes no state.
pub(super) fn upcoming_values(state: &mut SessionState) {
    let mut keys = SmallVec::<_, EVENTS>::new();
    if let Some(channel) = state.connection.channel() {
        channel.peek(EVENTS, |event| {
            if let SessionEvent::PropertySet { node, property, .. } = *event {
                keys.push(PropertyKey { node, property });
            }
        });
    }
    let mut found = SmallVec::<_, EVENTS>::new();
    for at in keys {
        let nodes = state.scene.get(at.node).zip(state.replicated.get(at.node));
        found.extend(nodes.map(|nodes| (nodes, usize::from(at.property.0))));
    }
    let mut listed = SmallVec::<_, EVENTS>::new();
    for ((node, replicated), index) in found {
        replicated
            .spawn()
            .properties
            .get(index)
            .inspect(|property| prefetch(&property.value));
        replicated
            .versions()
            .get(index)
            .inspect(|version| prefetch(*version));
        ObjectAddress::of(node.handle()).prefetch();
        node.body().inspect(|body| prefetch(*body));
        let properties = node
            .binding()
            .map_or(&[][..], |binding| binding.properties());
        properties.iter().for_each(prefetch);
        listed.push((properties, index));
    }
    // A script's setter may write the node's other confirmed properties, so those are read too.
    for (properties, _) in &listed {
        let confirmed = properties.iter().filter(|property| !property.is_live());
        confirmed.for_each(|property| property.target().prefetch());
    }
    for (properties, index) in listed {
        if let Some(target) = properties.get(index).map(SyncedProperty::target) {
            target.prefetch_node();
        }
    }
}
