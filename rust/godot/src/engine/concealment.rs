//! Hides a node that stays in the tree while its state is unknown.

use godot::{
    classes::{CanvasItem, Node, Node3D},
    prelude::*,
};

use super::rigid_body::RigidBody;

/// What is needed to show a hidden node again.
#[derive(Debug)]
pub(crate) struct Concealment {
    root: Gd<Node>,
    /// `None` if the node has no `visible` property.
    was_visible: Option<bool>,
}

impl Concealment {
    /// Records the node's present state.
    pub(crate) fn of(root: &Gd<Node>) -> Self {
        let spatial = root.clone().try_cast::<Node3D>().map(|it| it.is_visible());
        let flat = |root: Gd<Node>| root.try_cast::<CanvasItem>().map(|it| it.is_visible());
        Self {
            root: root.clone(),
            was_visible: spatial.or_else(flat).ok(),
        }
    }

    pub(crate) const fn was_visible(&self) -> Option<bool> {
        self.was_visible
    }

    /// Hides the node, and takes a rigid body out of the simulation. May run scripts.
    pub(crate) fn hide(root: &Gd<Node>) {
        let shown = Self::of(root).was_visible;
        set(root, shown.map(|_| false), true);
    }

    /// Undoes [`Self::hide`], unless the node was freed. May run scripts.
    pub(crate) fn undo(self) {
        if self.root.is_instance_valid() {
            set(&self.root, self.was_visible, false);
        }
    }
}

fn set(root: &Gd<Node>, is_visible: Option<bool>, is_suspended: bool) {
    if let Some(mut body) = RigidBody::of(root) {
        body.set_suspended(is_suspended);
    }
    if let Some(is_visible) = is_visible {
        root.clone().set("visible", &is_visible.to_variant());
    }
}
