//! Hides a node that stays in the tree while its state is unknown.

use godot::{
    classes::{CanvasItem, Node, Node3D},
    prelude::*,
};

use super::rigid_body::RigidBody;

/// What is needed to show a hidden node again.
#[derive(Debug, Default)]
pub(crate) struct Concealment {
    /// `None` if the root belongs to another `SyncedNode`.
    root: Option<Gd<Node>>,
    /// `None` if the node has no `visible` property.
    was_visible: Option<bool>,
}

impl Concealment {
    /// Records the node's present state.
    pub(crate) fn of(root: &Gd<Node>) -> Self {
        let spatial = root
            .clone()
            .try_cast::<Node3D>()
            .map(|node| node.is_visible());
        let flat = |root: Gd<Node>| root.try_cast::<CanvasItem>().map(|item| item.is_visible());
        Self {
            root: Some(root.clone()),
            was_visible: spatial.or_else(flat).ok(),
        }
    }

    pub(crate) const fn was_visible(&self) -> Option<bool> {
        self.was_visible
    }

    /// Hides the node, and takes a rigid body out of the simulation. May run scripts.
    pub(crate) fn hide(root: &Gd<Node>) {
        let shown = Self::of(root).was_visible;
        if let Some(mut body) = RigidBody::of(root) {
            body.set_suspended(true);
        }
        if shown.is_some() {
            set_visible(root, false);
        }
    }

    /// Undoes [`Self::hide`], unless the node was freed. May run scripts.
    pub(crate) fn undo(self) {
        let Some(root) = self.root.filter(Gd::is_instance_valid) else {
            return;
        };
        if let Some(mut body) = RigidBody::of(&root) {
            body.set_suspended(false);
        }
        if let Some(was_visible) = self.was_visible {
            set_visible(&root, was_visible);
        }
    }
}

fn set_visible(root: &Gd<Node>, is_visible: bool) {
    root.clone().set("visible", &is_visible.to_variant());
}
