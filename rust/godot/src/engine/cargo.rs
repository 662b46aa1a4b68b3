//! Moves a carried node out of its carrier (the node that it was reparented to) before the carrier
//! is freed.

use godot::{classes::object::ConnectFlags, prelude::*};

use super::{hierarchy::self_and_ancestors, pose::GlobalPose};

/// A node that the session has reparented and that is leaving the tree with its carrier. It must
/// not be freed along with the carrier.
#[derive(Debug, Clone)]
pub(crate) struct Cargo {
    root: Gd<Node>,
    pose: Option<GlobalPose>,
}

impl Cargo {
    /// Records the pose of a root that is leaving the tree.
    pub(crate) fn new(root: Gd<Node>) -> Self {
        let pose = GlobalPose::of(&root);
        Self { root, pose }
    }

    /// If the root is leaving the tree because an ancestor is queued for deletion, moves the root
    /// out just before that ancestor frees its children. `home` is the root's original parent in
    /// its scene.
    pub(crate) fn unload_before_deletion(
        &self,
        home: InstanceId,
        is_offline: bool,
        unloaded: impl Fn() + 'static,
    ) {
        let queued = self_and_ancestors(&self.root).filter(|node| node.is_queued_for_deletion());
        let mut queued: Vec<_> = queued.collect();
        let Some(topmost) = queued.last().filter(|_| queued[0] != self.root) else {
            return;
        };
        // If the root's original scene is being freed too, let the root be freed with it.
        let home = Gd::<Node>::try_from_instance_id(home).ok();
        let Some(home) = home.filter(|home| self_and_ancestors(home).all(|node| node != *topmost))
        else {
            return;
        };
        // Without a session, the node's id is derived from its path, so move it back to its
        // original parent.

        let parent = topmost.get_parent().filter(|_| !is_offline).unwrap_or(home);
        let mut carrier = queued.swap_remove(0);
        let cargo = self.clone();
        let unload = Callable::from_fn("unload", move |_| {
            if cargo.unload(&parent) {
                unloaded();
            }
        });
        carrier.connect_flags("tree_exited", &unload, ConnectFlags::ONE_SHOT);
    }

    /// Adds the root, which must be outside the tree, to `parent` at its former global transform.
    /// Returns whether it was added.
    pub(crate) fn unload(&self, parent: &Gd<Node>) -> bool {
        let is_possible = self.root.is_instance_valid()
            && !self.root.is_inside_tree()
            && parent.is_instance_valid()
            && parent.is_inside_tree();
        if is_possible {
            if let Some(mut holder) = self.root.get_parent() {
                holder.remove_child(&self.root);
            }
            parent.clone().add_child(&self.root);
            if let Some(pose) = self.pose {
                pose.apply(&self.root);
            }
        }
        is_possible
    }
}
