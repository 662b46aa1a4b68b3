//! An `XRToolsPickable` in the scene.

use std::rc::Rc;

use godot::prelude::*;
use synced_protocol::id::NodeId;

use super::{classes::ancestor, script};
use crate::{features::holding::travel::travelers::OwnHolder, state::NodeHandle};

/// A pickable in the scene. Its nodes may have been freed, and only an `Rc` can be cloned then.
#[derive(Debug, Clone)]
pub(super) struct Pickable {
    pub node: Rc<Gd<Node3D>>,
    /// The pickable's `SyncedNode`, or that of the lever whose handle it is.
    pub synced: Rc<NodeHandle>,
    pub is_handle: bool,
    pub stage: Stage,
    /// The snap zone in which it begins each round.
    pub initial_zone: Option<Rc<Gd<Node3D>>>,
    /// The holder that has brought it into this level or room, until the hold ends.
    pub brought_by: Option<OwnHolder>,
}

/// What this player is doing with a pickable.
#[derive(Debug, Clone)]
pub(super) enum Stage {
    /// It has entered the tree in this frame. Every game fills its snap zones then, so that is no
    /// act of this player, and counts only if this game has created the node.
    New { frame: u64, is_created: bool },
    /// Its holder follows the session.
    Mirrored,
    /// It is in this hand or worn snap zone.
    Held(OwnHolder),
    /// It was dropped in this frame. A snap zone can still take it at the end of the frame.
    Dropped(u64),
    /// The game has built it in place of a pickable that has traveled, so it is about to be freed.
    Duplicate,
}

impl OwnHolder {
    pub(super) fn new(held: NodeId, pickable: &Gd<Node3D>, holder: Gd<Node3D>) -> Self {
        Self {
            held,
            path: path_in_rig(&holder),
            node: holder.into(),
            kind: (
                pickable.get_scene_file_path(),
                pickable.get_script().map(|script| script.instance_id()),
            ),
        }
    }

    /// Whether a node is this holder, or has its place in another level's rig.
    pub(super) fn is_at(&self, node: &Gd<Node3D>) -> bool {
        self.node.instance_id_unchecked() == node.instance_id()
            || self.path.is_some() && self.path == path_in_rig(node)
    }
}

fn path_in_rig(holder: &Gd<Node3D>) -> Option<NodePath> {
    Some(
        ancestor(&holder.clone().upcast(), |above| {
            above.is_class("XROrigin3D")
        })?
        .get_path_to(holder),
    )
}

impl Pickable {
    pub(super) fn is_alive(&self) -> bool {
        self.node.is_instance_valid() && self.synced.is_instance_valid()
    }

    /// The id, while the pickable is in the tree.
    pub(super) fn id(&self) -> Option<NodeId> {
        self.is_alive().then(|| self.synced.class().id())?
    }

    /// The holder according to XR Tools.
    pub(super) fn holder(&self) -> Option<Gd<Node3D>> {
        script::call(&self.node, "get_picked_up_by", &[])
            .try_to()
            .ok()
    }
}
