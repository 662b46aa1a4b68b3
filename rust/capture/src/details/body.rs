//! The tracked joints of a body.

use std::array;

use glam::Vec3;
use synced_protocol::input::{Detail, Pose};

use super::numbers::{self, DEGREE};

const COUNT: usize = 35;
/// The joints of `XRBodyTracker` that are sent: all but the fingers, which travel with the hands.
pub const BODY_JOINTS: [i32; COUNT] = [
    0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 49, 76, 77,
    78, 79, 80, 81, 82, 83, 84, 85, 86,
];
/// The indices of the hips, the left foot and the right foot.
pub const HIPS_AND_FEET: [usize; 3] = [1, 16, 20];

const MASK_BITS: usize = 12;
const STRAPPED: usize = 3;
const START: (usize, usize) = (4, 1);
const HEADER: usize = 7;
const START_STEP_M: f32 = 16.0;
const STEP_M: f32 = 2e-3;
/// How far a received joint can be from the head.
const REACH_M: f32 = 3.0;

/// A body at one point in time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Body {
    /// The tracked ones of [`BODY_JOINTS`], in the space of the tracked node's parent.
    pub joints: [Option<Pose>; COUNT],
    /// Which of [`HIPS_AND_FEET`] are strapped-on trackers, whose axes are not those of a bone.
    pub is_strapped: [bool; 3],
}

impl Body {
    /// A body without tracked joints.
    pub const EMPTY: Self = Self {
        joints: [None; COUNT],
        is_strapped: [false; 3],
    };

    pub(super) fn numbers(&self) -> impl Iterator<Item = i32> {
        let mut out = [0; HEADER + 6 * COUNT];
        for (joint, pose) in self.joints.iter().enumerate() {
            out[joint / MASK_BITS] |= i32::from(pose.is_some()) << (joint % MASK_BITS);
        }
        out[STRAPPED] = (0..3)
            .map(|bit| i32::from(self.is_strapped[bit]) << bit)
            .sum();
        let poses = self.joints.iter().flatten();
        let count = poses.clone().count();
        let first = poses
            .clone()
            .next()
            .map_or(Vec3::ZERO, |pose| pose.position);
        let start = numbers::steps(first, START_STEP_M);
        numbers::put(&mut out, START, start);
        let mut position = start.as_vec3() * START_STEP_M;
        for (index, pose) in poses.enumerate() {
            let steps = numbers::steps(pose.position - position, STEP_M);
            position += steps.as_vec3() * STEP_M;
            numbers::put(&mut out, place(index), steps);
            let turn = numbers::rotation_steps(pose.orientation, DEGREE);
            numbers::put(&mut out, place(count + index), turn);
        }
        out.into_iter().take(HEADER + 6 * count)
    }

    pub(super) fn decode(detail: &Detail) -> Self {
        let is_set = |index, bit: usize| numbers::number(detail, index) >> bit & 1 == 1;
        let present = (0..COUNT).filter(|joint| is_set(joint / MASK_BITS, joint % MASK_BITS));
        let (count, mut joints) = (present.clone().count(), [None; COUNT]);
        let mut position = numbers::vector(detail, START).as_vec3() * START_STEP_M;
        for (index, joint) in present.enumerate() {
            position += numbers::vector(detail, place(index)).as_vec3() * STEP_M;
            let turn = numbers::vector(detail, place(count + index));
            joints[joint] = Some(Pose {
                position,
                orientation: numbers::rotation(turn, DEGREE),
            });
        }
        Self {
            joints,
            is_strapped: array::from_fn(|bit| is_set(STRAPPED, bit)),
        }
    }

    pub(super) fn blend(&self, to: &Self, weight: f32) -> Self {
        let joints = array::from_fn(|joint| {
            let from = self.joints[joint]?;
            Some(numbers::blend(
                from,
                to.joints[joint].unwrap_or(from),
                weight,
            ))
        });
        Self { joints, ..*self }
    }

    /// Keeps the joints within reach of the head, whose position the server has checked.
    pub(super) fn near(mut self, head: Vec3) -> Self {
        for pose in self.joints.iter_mut().flatten() {
            pose.position = head + (pose.position - head).clamp_length_max(REACH_M);
        }
        self
    }
}

const fn place(vector: usize) -> (usize, usize) {
    (HEADER + 3 * vector, 1)
}
