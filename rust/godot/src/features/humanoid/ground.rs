//! How the play area moves over whatever the player stands on.

use glam::Quat;
use godot::prelude::*;

use crate::engine::math;

#[derive(Debug, Default)]
pub(crate) struct Ground {
    /// `None` is the world.
    node: Option<Gd<Node3D>>,
    /// Keeps the result continuous when the player steps from one node onto another.
    offset: Transform3D,
}

impl Ground {
    pub(crate) fn replace(&mut self, node: Option<Gd<Node3D>>, play_area: Transform3D) {
        let id = |node: &Option<Gd<Node3D>>| node.as_ref().map(Gd::instance_id_unchecked);
        if id(&node) == id(&self.node) {
            return;
        }
        let before = math::pose(self.locate(play_area));
        // A tilt that the old ground has acquired must not outlast it.
        let heading = Quat::from_rotation_y(2.0 * before.orientation.y.atan2(before.orientation.w));
        *self = Self {
            node,
            offset: Transform3D::IDENTITY,
        };
        let offset = math::transform(before.position, heading)
            * math::unscaled(self.locate(play_area)).affine_inverse();
        if offset.is_finite() {
            self.offset = offset;
        }
    }

    /// Converts the play area's global transform to a space in which the ground is at rest.
    pub(crate) fn locate(&mut self, play_area: Transform3D) -> Transform3D {
        match &mut self.node {
            Some(node) if node.is_instance_valid() && node.is_inside_tree() => {
                let ground = math::unscaled(node.get_global_transform_interpolated());
                self.offset * ground.affine_inverse() * play_area
            }
            _ => self.offset * play_area,
        }
    }
}
