//! Converts OpenXR's structures to the project's own types.

use std::ops::Range;

use glam::{Quat, Vec3};
use openxr_sys as xr;
use synced_protocol::input::Pose;

pub(super) const IDENTITY: xr::Posef = xr::Posef {
    orientation: xr::Quaternionf {
        x: 0.0,
        y: 0.0,
        z: 0.0,
        w: 1.0,
    },
    position: xr::Vector3f {
        x: 0.0,
        y: 0.0,
        z: 0.0,
    },
};

/// The pose and velocities of a space, where the runtime reports them.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct Located {
    pub pose: Option<Pose>,
    /// In meters per second.
    pub linear_velocity: Option<Vec3>,
    /// In radians per second.
    pub angular_velocity: Option<Vec3>,
}

impl Located {
    /// Implausible values count as unknown.
    pub(super) fn new(
        location: xr::SpaceLocationFlags,
        pose: xr::Posef,
        motion: xr::SpaceVelocityFlags,
        linear: xr::Vector3f,
        angular: xr::Vector3f,
    ) -> Self {
        let mut pose = self::pose(pose);
        let is_sound = is_plausible_position(pose.position)
            && SQUARED_LENGTHS.contains(&pose.orientation.length_squared());
        pose.orientation /= pose.orientation.length();
        let velocity = |flag, vector| {
            let velocity = vec3(vector);
            (motion.contains(flag) && velocity.is_finite()).then_some(velocity)
        };
        Self {
            pose: (is_known(location) && is_sound).then_some(pose),
            linear_velocity: velocity(xr::SpaceVelocityFlags::LINEAR_VALID, linear),
            angular_velocity: velocity(xr::SpaceVelocityFlags::ANGULAR_VALID, angular),
        }
    }
}

/// The squared lengths of the orientations that are normalized. Others have no direction left.
const SQUARED_LENGTHS: Range<f32> = 0.1..10.0;
/// The maximum distance of a device from the origin of its tracking space, in meters.
const DISTANCE_MAX_M: f32 = 10_000.0;

/// Whether a device can be at this position, in meters. Some runtimes report NaN or a huge number
/// for an inactive controller.
pub fn is_plausible_position(position: Vec3) -> bool {
    position.length() <= DISTANCE_MAX_M
}

/// Whether position and orientation are valid. They may be inferred while a device is out of sight,
/// and Godot uses them in that case too.
pub(super) fn is_known(location: xr::SpaceLocationFlags) -> bool {
    location.contains(
        xr::SpaceLocationFlags::POSITION_VALID | xr::SpaceLocationFlags::ORIENTATION_VALID,
    )
}

pub(super) fn pose(pose: xr::Posef) -> Pose {
    let xr::Quaternionf { x, y, z, w } = pose.orientation;
    Pose {
        position: vec3(pose.position),
        orientation: Quat::from_xyzw(x, y, z, w),
    }
}

const fn vec3(vector: xr::Vector3f) -> Vec3 {
    Vec3::new(vector.x, vector.y, vector.z)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: fn() -> (xr::SpaceLocationFlags, xr::SpaceVelocityFlags) = || {
        (
            xr::SpaceLocationFlags::POSITION_VALID | xr::SpaceLocationFlags::ORIENTATION_VALID,
            xr::SpaceVelocityFlags::LINEAR_VALID | xr::SpaceVelocityFlags::ANGULAR_VALID,
        )
    };

    fn along_x(x: f32) -> xr::Vector3f {
        xr::Vector3f { x, y: 0.0, z: 0.0 }
    }

    #[test]
    fn values_without_their_valid_flag_are_unknown() {
        let (location, motion) = ALL();
        let located = |location, motion| {
            let found = Located::new(location, IDENTITY, motion, along_x(1.0), along_x(2.0));
            (
                found.pose.is_some(),
                found.linear_velocity.is_some(),
                found.angular_velocity.is_some(),
            )
        };
        assert_eq!(located(location, motion), (true, true, true));
        let orientation = xr::SpaceLocationFlags::ORIENTATION_VALID;
        let linear = xr::SpaceVelocityFlags::LINEAR_VALID;
        assert_eq!(located(orientation, linear), (false, true, false));
    }

    #[test]
    fn invalid_numbers_and_orientations_are_unknown() {
        let (location, motion) = ALL();
        let mut nowhere = IDENTITY;
        nowhere.position = along_x(f32::NAN);
        let mut shapeless = IDENTITY;
        shapeless.orientation.w = 0.0;
        let mut remote = IDENTITY;
        remote.position = along_x(1e7);
        for pose in [nowhere, shapeless, remote] {
            let found = Located::new(location, pose, motion, along_x(f32::INFINITY), along_x(0.0));
            assert_eq!(found.pose, None);
            assert_eq!(found.linear_velocity, None);
            assert_eq!(found.angular_velocity, Some(Vec3::ZERO));
        }
    }
}
