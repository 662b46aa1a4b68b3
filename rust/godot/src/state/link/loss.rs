//! The scene that a lost session has left behind.

use godot::prelude::*;

/// The scenes that were open when the session was lost. They still show its last state, without
/// the spawned nodes, and their scripts could take that for a victory.
#[derive(Debug, Default)]
pub(crate) struct LostSession(Option<Vec<Gd<Node>>>);

impl LostSession {
    pub(crate) fn new(scenes: impl IntoIterator<Item = Gd<Node>>) -> Self {
        Self(Some(Vec::from_iter(scenes)))
    }

    /// Whether the game has not moved on to another level since.
    pub(crate) fn remains(&self) -> bool {
        let is_open = |scene: &Gd<Node>| {
            scene.is_instance_valid() && scene.is_inside_tree() && !scene.is_queued_for_deletion()
        };
        self.0
            .as_ref()
            .is_some_and(|scenes| scenes.iter().all(is_open))
    }
}
