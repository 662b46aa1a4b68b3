//! The joints of a hand and their hierarchy.

use crate::{input::Pose, time::Micros};

/// The number of joints in a hand. They follow the order of `XR_EXT_hand_tracking`: palm, wrist,
/// four thumb joints, then five joints for each other finger, from base to tip.
pub const JOINTS: usize = 26;

/// The joints of a hand at one point in time.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct HandJoints {
    /// The time at which the XR runtime measured the joints, in session time.
    pub sampled_at: Micros,
    /// The joints, in the space of the tracked node's parent.
    pub joints: [Joint; JOINTS],
}

/// A joint of a hand.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct Joint {
    /// Where the joint is and how it is turned.
    pub pose: Pose,
    /// The distance from the joint to the skin, in meters, up to 0.063.
    pub radius: f32,
}

/// The parent of each joint except the palm.
pub(super) const PARENT: [usize; JOINTS] = [
    0, 0, 1, 2, 3, 4, 1, 6, 7, 8, 9, 1, 11, 12, 13, 14, 1, 16, 17, 18, 19, 1, 21, 22, 23, 24,
];
