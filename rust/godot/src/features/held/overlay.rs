//! Displays a node away from its replicated pose, until that is needed again.

use godot::{
    classes::{CollisionObject3D, Node3D},
    prelude::*,
};

/// A node that was moved for display, and its exact local pose before.
#[derive(Debug)]
pub(super) struct Overlay {
    root: Gd<Node3D>,
    shown: Transform3D,
    transform: Transform3D,
    rotation: Vector3,
    scale: Vector3,
}

impl Overlay {
    /// Moves a node to a global transform. May run scripts, and returns `None` if they free it.
    pub(super) fn show(mut root: Gd<Node3D>, global: Transform3D) -> Option<Self> {
        let (transform, rotation, scale) =
            (root.get_transform(), root.get_rotation(), root.get_scale());
        without_physics(&mut root, |root| root.set_global_transform(global));
        let shown = root.is_instance_valid().then(|| root.get_transform())?;
        Some(Self {
            root,
            shown,
            transform,
            rotation,
            scale,
        })
    }

    /// Moves the node back, unless physics or a script has moved it since. May run scripts. Returns
    /// the node, which may have been freed.
    pub(super) fn restore(mut self) -> Gd<Node3D> {
        if self.root.is_instance_valid() && self.root.get_transform() == self.shown {
            without_physics(&mut self.root, |root| {
                root.set_transform(self.transform);
                // The engine derives these with rounding, which would count as a script's write.
                if root.is_instance_valid() && root.get_scale() != self.scale {
                    root.set_scale(self.scale);
                }
                if root.is_instance_valid() && root.get_rotation() != self.rotation {
                    root.set_rotation(self.rotation);
                }
            });
        }
        self.root
    }
}

/// Moves a node. If it is a body or an area, it stays where it is in the physics server.
fn without_physics(root: &mut Gd<Node3D>, change: impl FnOnce(&mut Gd<Node3D>)) {
    if !root.is_inside_tree() || root.clone().try_cast::<CollisionObject3D>().is_err() {
        return change(root);
    }
    // A pending notification would deliver the changed transform.
    root.force_update_transform();
    if !root.is_instance_valid() {
        return;
    }
    let global = root.is_transform_notification_enabled();
    let local = root.is_local_transform_notification_enabled();
    root.set_notify_transform(false);
    root.set_notify_local_transform(false);
    change(root);
    root.set_notify_transform(global);
    root.set_notify_local_transform(local);
}
