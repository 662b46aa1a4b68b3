//! The levels of the game.

use synced_protocol::id::NodeId;
use synced_world::Node;

/// Each level has a synced root. That of the first has a saved property.
pub(super) const LEVELS: [&str; 3] = ["Diner", "Yard", "Hall"];

/// Returns the level in which a spawned scene is now.
pub(super) fn place_of(scene: &Node) -> Option<&'static str> {
    let parent = scene.parent();
    LEVELS
        .into_iter()
        .find(|name| parent.path == *name || parent.anchor == NodeId::derived(NodeId::ROOT, name))
}
