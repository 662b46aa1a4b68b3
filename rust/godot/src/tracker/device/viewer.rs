//! The camera in front of which a device-driven hand moves.

use glam::{Quat, Vec3};
use godot::{classes::Node3D, prelude::*};
use synced_protocol::input::Pose;

use crate::engine::{math, pose, viewpoint};

/// The eye position of a standing person.
const STANDING: Transform3D = Transform3D::new(Basis::IDENTITY, Vector3::new(0.0, 1.6, 0.0));

/// The viewer's pose relative to the parent of the hand's root.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Viewer {
    pub position: Vec3,
    pub orientation: Quat,
}

impl Viewer {
    /// The pose at a `share` of the way to `other`, from 0 to 1.
    pub(super) fn toward(self, other: Self, share: f32) -> Self {
        Self {
            position: self.position.lerp(other.position, share),
            orientation: self.orientation.slerp(other.orientation, share),
        }
    }

    /// Uses the player's head, or a person standing at the origin if there is none.
    pub(crate) fn of(root: &Gd<Node3D>) -> Self {
        let camera = viewpoint::head(Some(&root.clone().upcast()));
        let transform = camera.map_or(STANDING, |camera| {
            pose::parent_transform(root).affine_inverse() * camera.get_global_transform()
        });
        let Pose {
            position,
            orientation,
        } = math::pose(transform);
        Self {
            position,
            orientation,
        }
    }
}
