//! An `XRToolsPickable` in the scene, and whether this player has it.

use godot::{classes::Node3D, prelude::*};

use crate::classes::node::SyncedNode;

/// A pickable in the scene.
#[derive(Debug, Clone)]
pub(super) struct Pickable {
    pub node: Gd<Node3D>,
    /// Who owns it has the pickable.
    pub synced: Gd<SyncedNode>,
    pub claim: Claim,
    /// Whether nothing held it in the last frame.
    pub was_loose: bool,
    /// Where it was last relative to its snap zone, and in which physics frame.
    pub place: Option<(u64, Transform3D)>,
    /// What the game has set `enabled` to, while another player has the pickable.
    pub enabled_before: Option<bool>,
}

impl Pickable {
    pub(super) const fn new(node: Gd<Node3D>, synced: Gd<SyncedNode>) -> Self {
        Self {
            node,
            synced,
            claim: Claim::None,
            was_loose: false,
            place: None,
            enabled_before: None,
        }
    }

    pub(super) fn is_alive(&self) -> bool {
        self.node.is_instance_valid() && self.synced.is_instance_valid()
    }
}

/// How far this player has come with the ownership of a pickable.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Claim {
    #[default]
    None,
    Requested,
    Granted,
}
