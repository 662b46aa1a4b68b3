//! The checks that the addon's `body.gd` needs in every frame. A script would take several times as
//! long for them.

use godot::prelude::*;

use super::{context, node::SyncedNode};
use crate::state::SessionState;

/// The least determinant of a visible avatar's global basis, as it is and with normalized axes.
const VOLUME_MIN: f32 = 1e-12;
const UNIT_VOLUME_MIN: f32 = 1e-3;

/// Watches the owners and the nodes of an avatar. Another player can have any of them freed.
#[derive(GodotClass)]
#[class(no_init, internal, base = RefCounted)]
pub(crate) struct SyncedAvatarMonitor {
    root: Part,
    /// The head and both hands.
    tracked: [Part; 3],
    /// `None` before the first poll.
    status: Option<Status>,
}

struct Part {
    node: Option<Gd<Node3D>>,
    synced: Option<Gd<SyncedNode>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Status {
    player_id: i64,
    owner_id: i64,
    /// Whether each tracked node is in the tree, or `None` if it has been freed.
    presence: [Option<bool>; 3],
    is_collapsed: bool,
}

#[godot_api]
impl SyncedAvatarMonitor {
    /// Returns whether a result of the other methods has changed, or a tracked node has been freed
    /// or has entered or left the tree.
    #[func]
    fn poll(&mut self) -> bool {
        let Some(root) = self.root.node().filter(|root| root.is_inside_tree()) else {
            return false;
        };
        let (player_id, owner_id) = self.owners(&context::state().borrow());
        let presence = |part: &Part| Some(part.node()?.is_inside_tree());
        let status = Status {
            player_id,
            owner_id,
            presence: self.tracked.each_ref().map(presence),
            is_collapsed: is_collapsed(root.get_global_transform().basis),
        };
        self.status.replace(status) != Some(status)
    }

    /// Returns the player whom the avatar shows, or 0.
    #[func]
    fn get_player_id(&self) -> i64 {
        self.status.unwrap_or_default().player_id
    }

    /// Differs from the player for a gift.
    #[func]
    fn get_owner_id(&self) -> i64 {
        self.status.unwrap_or_default().owner_id
    }

    /// Each synced transform can be inverted, but the product of nested ones may not be. The
    /// skeleton's modifiers would then print errors in every frame.
    #[func]
    fn is_collapsed(&self) -> bool {
        self.status.unwrap_or_default().is_collapsed
    }
}

impl SyncedAvatarMonitor {
    pub(super) fn new(root: Gd<Node3D>, tracked: &VarArray) -> Self {
        let node = |index| tracked.get(index)?.try_to().ok();
        Self {
            root: Part::new(Some(root)),
            tracked: [0, 1, 2].map(|index| Part::new(node(index))),
            status: None,
        }
    }

    /// The root and the head, if this player may move them.
    pub(super) fn movable(&self) -> Option<(Gd<Node3D>, Gd<Node3D>)> {
        let (root, head) = (self.root.node()?, self.tracked[0].node()?);
        let mut parts = self.tracked.iter().chain([&self.root]);
        let is_movable = parts.all(|part| part.node().is_some_and(|node| node.is_inside_tree()))
            && !root.is_queued_for_deletion()
            && self.root.synced()?.bind().is_ownership_accepted();
        is_movable.then(|| (root.clone(), head.clone()))
    }

    /// The `SyncedNode` of the root.
    pub(super) fn synced(&self) -> Option<Gd<SyncedNode>> {
        self.root.synced().cloned()
    }

    /// An avatar shows only a player who has asked for it, and only while no other player moves a
    /// part. Returns that player, and the owner.
    fn owners(&self, state: &SessionState) -> (i64, i64) {
        let Some(root) = self.root.synced().map(Gd::bind) else {
            return (0, 0);
        };
        let player = root.accepted_owner_id(state);
        let mut parts = self.tracked.iter().filter_map(Part::synced);
        let is_alone = parts.all(|part| [0, player].contains(&part.bind().owner_id(state)));
        (if is_alone { player } else { 0 }, root.owner_id(state))
    }
}

impl Part {
    fn new(node: Option<Gd<Node3D>>) -> Self {
        let synced = node
            .as_ref()
            .and_then(|node| node.try_get_node_as("SyncedNode"));
        Self { node, synced }
    }

    fn node(&self) -> Option<&Gd<Node3D>> {
        self.node.as_ref().filter(|node| node.is_instance_valid())
    }

    fn synced(&self) -> Option<&Gd<SyncedNode>> {
        self.synced.as_ref().filter(|node| node.is_instance_valid())
    }
}

fn is_collapsed(axes: Basis) -> bool {
    let volume = axes.determinant().abs();
    let lengths: f32 = axes.to_cols().map(Vector3::length).iter().product();
    !(volume > UNIT_VOLUME_MIN * lengths && volume > VOLUME_MIN && volume < VOLUME_MIN.recip())
}
