//! A bone of a skeleton that has the names and axes of `SkeletonProfileHumanoid`.

use glam::{Quat, Vec3};
use godot::{classes::Skeleton3D, prelude::*};

use crate::engine::math::{self, quaternion};

/// The rotation of the skeleton, which faces +Z, in the play area, where the front is -Z.
pub(super) const FACING: Quat = Quat::from_xyzw(0.0, 1.0, 0.0, 0.0);
pub(super) const SIDES: [&str; 2] = ["Left", "Right"];
/// Not zero, which would leave the bone without a rotation.
const HIDDEN_SCALE: f32 = 0.001;

/// A bone and its global rest, turned to face -Z.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bone {
    pub index: i32,
    pub position: Vec3,
    pub rotation: Quat,
}

impl Bone {
    pub(super) fn find(skeleton: &Gd<Skeleton3D>, name: &str) -> Self {
        let index = skeleton.find_bone(name);
        let rest = math::pose(skeleton.get_bone_global_rest(index));
        Self {
            index,
            position: FACING * rest.position,
            rotation: FACING * rest.orientation,
        }
    }

    pub(super) fn pair(skeleton: &Gd<Skeleton3D>, name: &str) -> [Self; 2] {
        SIDES.map(|side| Self::find(skeleton, &format!("{side}{name}")))
    }

    /// Sets the global rotation, given that of the parent.
    pub(super) fn orient(&self, skeleton: &mut Gd<Skeleton3D>, parent: Quat, global: Quat) {
        let local = (parent.conjugate() * global).normalize();
        skeleton.set_bone_pose_rotation(self.index, quaternion(local));
    }

    /// Turns the bone from its global rest. Returns its global rotation.
    pub(super) fn turn(&self, skeleton: &mut Gd<Skeleton3D>, parent: Quat, by: Quat) -> Quat {
        let global = by * self.rotation;
        self.orient(skeleton, parent, global);
        global
    }

    /// Shrinks whatever the bone and its descendants move to a point.
    pub(super) fn hide(&self, skeleton: &mut Gd<Skeleton3D>) {
        skeleton.set_bone_pose_scale(self.index, Vector3::splat(HIDDEN_SCALE));
    }
}
