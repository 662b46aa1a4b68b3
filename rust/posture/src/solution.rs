//! The output of a frame.

use glam::{Quat, Vec3};

use crate::math::Pose;

/// The input of two-bone IK for an arm or a leg.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Limb {
    /// The wrist or the ankle. It is always within the limb's reach.
    pub target: Pose,
    /// The point toward which the elbow or the knee bends.
    pub pole: Vec3,
}

impl Limb {
    pub(crate) fn scaled(self, factor: f32) -> Self {
        Self {
            target: self.target.scaled(factor),
            pole: self.pole * factor,
        }
    }
}

/// A posture in the space of the play area, in game units. Every value is finite.
///
/// Rotations are global and relative to the rest pose: a bone's global rotation is the one here
/// times its global rest rotation. Only the hips have a position, so no bone can stretch.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Solution {
    /// Game units per unit of the model, from the player's height and the world scale.
    pub scale: f32,
    /// A further factor on the lengths of the upper and lower arms, from the player's reach.
    pub arm_scale: f32,
    /// The root of the skeleton.
    pub hips: Pose,
    /// Spine, chest and upper chest.
    pub spine: [Quat; 3],
    /// The neck.
    pub neck: Quat,
    /// The head.
    pub head: Quat,
    /// The collarbones.
    pub shoulders: [Quat; 2],
    /// The arms. Their targets' rotations are absolute, as in [`crate::Tracking::wrists`].
    pub arms: [Limb; 2],
    /// The legs.
    pub legs: [Limb; 2],
    /// The toes.
    pub toes: [Quat; 2],
}
