//! The input of a frame.

use glam::{Quat, Vec4};

use crate::math::Pose;

/// The range of `world_scale` that Godot's `XRServer` accepts.
const WORLD_SCALES: [f32; 2] = [0.01, 1000.0];
/// A position beyond this has no useful precision, and its square could overflow.
const DISTANCE_MAX: f32 = 1e7;
/// A head within this distance of the origin's vertical is a desktop camera.
const CAMERA_OFFSET_MAX: f32 = 0.001;

/// What is known about a player. All poses except `origin` are in the space of the play area, in
/// game units, with the floor at Y = 0. A pose that is not finite counts as lost.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tracking {
    /// The play area, relative to the ground or platform that the player stands on. The body walks
    /// when it moves, and is carried along when it jumps, as in a teleport or a snap turn.
    pub origin: Pose,
    /// Game units per real meter.
    pub world_scale: f32,
    /// The point between the eyes, looking along -Z.
    pub head: Pose,
    /// +Y points to the fingers, and +Z out of the palm. An arm without a wrist hangs and swings.
    pub wrists: [Option<Pose>; 2],
    /// The hips joint, not rotated while the player stands and faces -Z. A tracker with other axes
    /// is calibrated when the player first stands still.
    pub hips: Option<Pose>,
    /// The ankles, with rotations as for `hips`.
    pub feet: [Option<Pose>; 2],
}

impl Tracking {
    /// Whether the head is a desktop camera, which tilts without a neck. Only a camera stays
    /// exactly above the origin. A headset that passes there is not affected at its usual height.
    pub(crate) fn is_camera(&self) -> bool {
        self.head.position.with_y(0.0).length() < CAMERA_OFFSET_MAX
    }

    /// A player of whom only the head is known, in a play area at the origin.
    #[must_use]
    pub const fn of_head(head: Pose) -> Self {
        Self {
            origin: Pose::IDENTITY,
            world_scale: 1.0,
            head,
            wrists: [None; 2],
            hips: None,
            feet: [None; 2],
        }
    }

    /// Drops invalid values, and takes the required ones from `previous` instead.
    pub(crate) fn validated(&self, previous: &Self) -> Self {
        Self {
            origin: valid(self.origin).unwrap_or(previous.origin),
            world_scale: if self.world_scale > 0.0 {
                self.world_scale.clamp(WORLD_SCALES[0], WORLD_SCALES[1])
            } else {
                previous.world_scale
            },
            head: valid(self.head).unwrap_or(previous.head),
            wrists: self.wrists.map(|wrist| wrist.and_then(valid)),
            hips: self.hips.and_then(valid),
            feet: self.feet.map(|foot| foot.and_then(valid)),
        }
    }

    /// Converts the poses of the body to another unit.
    pub(crate) fn scaled(&self, factor: f32) -> Self {
        let scale = |pose: Option<Pose>| pose.map(|pose| pose.scaled(factor));
        Self {
            head: self.head.scaled(factor),
            wrists: self.wrists.map(scale),
            hips: scale(self.hips),
            feet: self.feet.map(scale),
            ..*self
        }
    }
}

fn valid(pose: Pose) -> Option<Pose> {
    let rotation = Quat::from_vec4(Vec4::from(pose.rotation).try_normalize()?);
    let is_valid = pose.position.length() < DISTANCE_MAX && rotation.is_normalized();
    is_valid.then_some(Pose::new(pose.position, rotation))
}
