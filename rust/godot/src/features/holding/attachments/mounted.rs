//! What this game has done to the instances of attached nodes.

use std::{collections::BTreeMap, rc::Rc};

use godot::prelude::*;
use synced_physics::{Blend, Role};
use synced_protocol::{attachment::Mount, id::NodeId};
use synced_scene::MountedNode;

use crate::{
    engine::{joints::Dragged, sleepers::Sleepers, transform_listener::TransformListener},
    features::holding::travel::travelers::HolderKey,
};

/// A mount, with its holder in this game.
#[derive(Debug, Clone)]
pub(crate) struct Holder {
    pub mount: Mount,
    /// Whether this player has made the mount.
    pub is_own: bool,
    /// Whether the holder is a socket whose filter has refused the node in this game.
    pub is_filtered: bool,
    /// `None` if this game lacks the holder. The node may have been freed, and only an `Rc` can be
    /// cloned then.
    pub node: Option<Rc<Gd<Node3D>>>,
    /// The mount's second hand, likewise.
    pub second_hand: Option<Rc<Gd<Node3D>>>,
}

impl Holder {
    /// The holder, while it is in the tree.
    pub(crate) fn frame(&self) -> Option<&Gd<Node3D>> {
        self.node.as_deref().filter(is_in_tree)
    }

    /// The second hand, while it is in the tree.
    pub(crate) fn second_frame(&self) -> Option<&Gd<Node3D>> {
        self.second_hand.as_deref().filter(is_in_tree)
    }

    /// Whether the two differ at most in their offsets.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let key = |holder: &Self| {
            (
                holder.mount.kind,
                (holder.mount.is_hand() && !holder.is_own).then_some(holder.mount.player),
                [&holder.node, &holder.second_hand]
                    .map(|node| node.as_deref().map(Gd::instance_id_unchecked)),
            )
        };
        key(self) == key(other)
    }
}

/// The instance of an attached node.
#[derive(Debug)]
pub(crate) struct Mounted {
    pub root: Gd<Node3D>,
    pub role: Role,
    /// Whether a toolkit has dropped the node, which may still get another holder in this frame.
    pub is_dropped: bool,
    /// The local transform in the last physics tick, if the node is in a socket.
    pub in_last_tick: Option<Transform3D>,
    /// The holder and the partner. Empty while the node returns to its confirmed pose.
    pub holders: Vec<Holder>,
    pub blend: Blend,
    /// The global scale when the node was attached.
    pub scale: Vector3,
    /// Whether the node turns with its holder. It does not if its rotation is not synced.
    pub turns: bool,
    /// The bodies that carry the node, and therefore do not collide with it.
    pub ignored: Vec<Rid>,
    pub dragged: Dragged,
    pub sleepers: Sleepers,
    /// The number of frames since the node has last been moved or changed.
    pub still_frames: u8,
    /// Reports a movement of the holder while the node rests.
    pub listener: Option<TransformListener>,
    /// Whether the node belongs at its confirmed pose when the attachment ends.
    pub has_final_pose: bool,
    /// Finds this player's holder again after a journey.
    pub key: Option<HolderKey>,
}

impl MountedNode for Mounted {
    fn anchor(&self) -> Option<NodeId> {
        Some(self.holders.first()?.mount.holder.anchor)
    }

    fn wake(mounted: &mut Self) {
        mounted.still_frames = 0;
    }

    fn reattach(mounted: &mut Self) {
        mounted.has_final_pose = false;
    }
}

/// A change of holders that the game has yet to be told of.
#[derive(Debug)]
pub(crate) struct HolderChange {
    pub id: NodeId,
    /// The node may have been freed.
    pub root: Gd<Node3D>,
    pub before: Vec<Holder>,
    pub now: Vec<Holder>,
    /// Whether this player has asked for the change.
    pub is_requested: bool,
}

impl HolderChange {
    fn is_parked(&self) -> bool {
        let is_away = |node: &Gd<Node3D>| node.is_instance_valid() && !node.is_inside_tree();
        is_away(&self.root)
            && self.before.iter().all(|holder| {
                !holder.mount.is_hand() && holder.node.as_deref().is_some_and(is_away)
            })
    }

    pub(crate) fn added(&self) -> impl Iterator<Item = &Holder> {
        self.now
            .iter()
            .filter(|holder| !self.before.iter().any(|old| old.is_same(holder)))
    }

    pub(crate) fn removed(&self) -> impl Iterator<Item = &Holder> {
        self.before
            .iter()
            .filter(|holder| !self.now.iter().any(|new| new.is_same(holder)))
    }
}

/// The changes that the game has yet to be told of.
#[derive(Debug, Default)]
pub(crate) struct HolderChanges {
    changes: BTreeMap<(NodeId, InstanceId), HolderChange>,
}

impl HolderChanges {
    pub(crate) fn rename(&mut self, former: NodeId, id: NodeId) {
        let changes = Vec::from_iter(self.changes.extract_if(.., |key, _| key.0 == former));
        for ((_, root), change) in changes {
            self.changes
                .insert((id, root), HolderChange { id, ..change });
        }
    }

    /// Queues the net change of an instance, unless only offsets differ.
    pub(crate) fn announce(&mut self, mut change: HolderChange) {
        let key = (change.id, change.root.instance_id_unchecked());
        if let Some(earlier) = self.changes.remove(&key) {
            change.before = earlier.before;
            change.is_requested |= earlier.is_requested;
        }
        if change.added().chain(change.removed()).next().is_some() {
            self.changes.insert(key, change);
        }
    }

    /// Returns the changes to announce. One of a parked node waits, and its return may undo it.
    pub(crate) fn take_changes(&mut self) -> Vec<HolderChange> {
        self.changes
            .extract_if(.., |_, change| !change.is_parked())
            .map(|(_, change)| change)
            .collect()
    }
}

fn is_in_tree(node: &&Gd<Node3D>) -> bool {
    node.is_instance_valid() && node.is_inside_tree()
}
