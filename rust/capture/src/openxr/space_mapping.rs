//! Maps poses from the capture space to Godot's tracker space, which is the local space of the
//! tracked node's parent.

use glam::{Quat, Vec3};
use synced_protocol::input::{InputFrame, Pose};

/// Smaller changes are the runtime's rounding errors, and are ignored.
const NOISE_M: f32 = 5e-5;
const NOISE_RAD: f32 = 1e-4;
/// Larger changes are jumps rather than drift corrections: the player recentered, or the play space
/// or world scale changed.
const JUMP_M: f32 = 5e-3;
const JUMP_RAD: f32 = 1e-2;

/// A rotation, a translation and a scale.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct SpaceMapping {
    rotation: Quat,
    translation: Vec3,
    scale: f32,
}

/// How a mapping differs from another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MappingChange {
    None,
    Drift,
    Jump,
}

impl Default for SpaceMapping {
    fn default() -> Self {
        Self {
            rotation: Quat::IDENTITY,
            translation: Vec3::ZERO,
            scale: 1.0,
        }
    }
}

impl SpaceMapping {
    /// Builds the mapping from the capture space's pose in Godot's play space, the world scale and
    /// Godot's reference frame. As with Godot's `XRPose`, a pose is first scaled and then
    /// transformed by the reference frame.
    pub(crate) fn new(in_play_space: Pose, world_scale: f32, reference_frame: Pose) -> Self {
        let scaled = in_play_space.position * world_scale;
        Self {
            rotation: (reference_frame.orientation * in_play_space.orientation).normalize(),
            translation: reference_frame.orientation * scaled + reference_frame.position,
            scale: world_scale,
        }
    }

    pub(crate) fn change_from(&self, before: &Self) -> MappingChange {
        let moved = self.translation.distance(before.translation);
        let turned = angle_between(self.rotation, before.rotation);
        // Measure a change of scale by how far it moves a point three meters away.
        let scaled = 3.0 * (self.scale - before.scale).abs();
        if moved > JUMP_M || turned > JUMP_RAD || scaled > JUMP_M {
            MappingChange::Jump
        } else if moved > NOISE_M || turned > NOISE_RAD || scaled > NOISE_M {
            MappingChange::Drift
        } else {
            MappingChange::None
        }
    }

    pub(crate) fn pose(&self, pose: Pose) -> Pose {
        Pose {
            position: self.rotation * (pose.position * self.scale) + self.translation,
            orientation: (self.rotation * pose.orientation).normalize(),
        }
    }

    /// Maps a sample's pose and velocities.
    pub(crate) fn sample(&self, frame: &InputFrame) -> InputFrame {
        let Pose {
            position,
            orientation,
        } = self.pose(Pose {
            position: frame.position,
            orientation: frame.orientation,
        });
        InputFrame {
            position,
            orientation,
            linear_velocity: self.rotation * (frame.linear_velocity * self.scale),
            angular_velocity: self.rotation * frame.angular_velocity,
            ..*frame
        }
    }

    /// Maps a pose that is relative to another mapped pose.
    pub(crate) fn relative(&self, pose: Pose) -> Pose {
        Pose {
            position: pose.position * self.scale,
            ..pose
        }
    }
}

/// Uses `atan2`, because `acos` is imprecise for small angles.
pub(crate) fn angle_between(a: Quat, b: Quat) -> f32 {
    let between = a.inverse() * b;
    2.0 * between.xyz().length().atan2(between.w.abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: Pose = Pose {
        position: Vec3::new(1.0, 2.0, 3.0),
        orientation: Quat::IDENTITY,
    };

    fn turned(degrees: f32, x: f32, y: f32, z: f32) -> Pose {
        Pose {
            position: Vec3::new(x, y, z),
            orientation: Quat::from_rotation_y(degrees.to_radians()),
        }
    }

    #[test]
    fn mapping_applies_play_space_then_scale_then_reference_frame() {
        let (play, frame) = (turned(90.0, 0.5, 0.0, 0.0), turned(180.0, 0.0, -1.0, 0.0));
        let found = SpaceMapping::new(play, 2.0, frame).pose(HERE);
        let in_play = play.position + play.orientation * HERE.position;
        let expected = frame.position + frame.orientation * (in_play * 2.0);
        assert!(found.position.distance(expected) < 1e-5, "{found:?}");
        assert!(angle_between(found.orientation, frame.orientation * play.orientation) < 1e-4);
    }

    #[test]
    fn velocities_rotate_and_scale_with_the_pose() {
        let mapping = SpaceMapping::new(
            turned(30.0, 1.0, 2.0, 3.0),
            2.0,
            turned(40.0, 0.0, 0.1, 0.0),
        );
        let velocity = Vec3::new(0.3, -0.2, 0.1);
        let at = |seconds: f32| InputFrame {
            position: HERE.position + velocity * seconds,
            linear_velocity: velocity,
            angular_velocity: Vec3::X,
            ..InputFrame::default()
        };
        let (before, after) = (mapping.sample(&at(0.0)), mapping.sample(&at(1.0)));
        let moved = after.position - before.position;
        assert!(moved.distance(after.linear_velocity) < 1e-5);
        let axis = Quat::from_rotation_y(70.0_f32.to_radians()) * Vec3::X;
        assert!(after.angular_velocity.distance(axis) < 1e-5);
    }

    #[test]
    fn recentering_is_a_jump_and_rounding_is_ignored() {
        let here = SpaceMapping::new(HERE, 1.0, Pose::default());
        let moved = |meters: f32, radians: f32| {
            let pose = Pose {
                position: HERE.position + Vec3::X * meters,
                orientation: Quat::from_rotation_y(radians),
            };
            SpaceMapping::new(pose, 1.0, Pose::default()).change_from(&here)
        };
        assert_eq!(moved(0.0, 0.0), MappingChange::None);
        assert_eq!(moved(1e-5, 1e-5), MappingChange::None);
        assert_eq!(moved(1e-3, 0.0), MappingChange::Drift);
        assert_eq!(moved(0.0, 1e-3), MappingChange::Drift);
        assert_eq!(moved(0.1, 0.0), MappingChange::Jump);
        assert_eq!(moved(0.0, 0.1), MappingChange::Jump);
        assert_eq!(
            SpaceMapping::new(HERE, 1.5, Pose::default()).change_from(&here),
            MappingChange::Jump
        );
    }

    #[test]
    fn opposite_quaternions_are_the_same_rotation() {
        let pose = turned(50.0, 1.0, 0.0, 0.0);
        let opposite = Pose {
            orientation: -pose.orientation,
            ..pose
        };
        let [a, b] = [pose, opposite].map(|pose| SpaceMapping::new(pose, 1.0, Pose::default()));
        assert_eq!(a.change_from(&b), MappingChange::None);
    }
}
