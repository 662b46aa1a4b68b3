//! The joints of a hand. Each has +Y along its bone and +Z out of the palm, and curls about +X.

use std::{array, sync::LazyLock};

use glam::{Mat3, Quat, Vec3};
use synced_protocol::input::{Detail, Pose};

use super::numbers::{self, DEGREE, compose, relative};

/// The number of joints: the palm, the wrist, four of the thumb, and five of each other finger.
pub const HAND_JOINTS: usize = 26;
/// The index of the palm.
pub const PALM: usize = 0;
/// The index of the wrist.
pub const WRIST: usize = 1;
const THUMB: usize = 2;
const INDEX: usize = 6;

const WRIST_STEP_M: f32 = 1e-3;
const BONE_STEP_M: f32 = 5e-4;
/// How far a received wrist, and any other joint, can be from its place in the standard hand.
const WRIST_SHIFT_MAX_M: f32 = 2.0;
const BONE_SHIFT_MAX_M: f32 = 0.1;
const RADIUS_M: f32 = 0.01;
const RADIUS_MAX_M: f32 = 0.06;
const WRIST_POSITION: (usize, usize) = (60, 1);
const FINGER_NUMBERS: usize = 81;

/// For each finger of the standard right hand: its offset toward the thumb, and its bones' lengths.
const FINGERS_M: [(f32, [f32; 4]); 4] = [
    (0.023, [0.066, 0.039, 0.024, 0.022]),
    (0.002, [0.065, 0.043, 0.028, 0.024]),
    (-0.017, [0.059, 0.039, 0.027, 0.023]),
    (-0.034, [0.050, 0.031, 0.020, 0.021]),
];
/// The bend of a finger's joints after the metacarpal when relaxed and when closed, in degrees.
const FINGER_BENDS: [(f32, f32); 4] = [(10.0, 75.0), (15.0, 90.0), (8.0, 55.0), (0.0, 0.0)];
const THUMB_M: [f32; 3] = [0.035, 0.033, 0.025];
const THUMB_BENDS: [(f32, f32); 3] = [(8.0, 35.0), (8.0, 45.0), (0.0, 0.0)];

/// The joints of the relaxed right and left standard hand, relative to their parents.
static RELAXED: LazyLock<[[Pose; HAND_JOINTS]; 2]> =
    LazyLock::new(|| [false, true].map(|is_left| standard(is_left, 0.0, 0.0)));

/// A hand at one point in time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Hand {
    /// The joints relative to the tracked node, in the order of `XRHandTracker`.
    pub joints: [Pose; HAND_JOINTS],
    /// The distance from each joint to the skin, in meters.
    pub radii: [f32; HAND_JOINTS],
}

/// Returns the wrist of a hand that holds a controller, relative to the grip pose, in meters.
pub fn grip_to_wrist(is_left: bool) -> Pose {
    RELAXED[usize::from(is_left)][WRIST]
}

impl Hand {
    /// Poses a hand at a controller's grip pose. `trigger` curls the index finger and `grip` the
    /// others, each from 0 to 1.
    pub fn holding(is_left: bool, grip: f32, trigger: f32) -> Self {
        let [grip, trigger] = [grip, trigger].map(|pressure| {
            if pressure > 0.0 {
                pressure.min(1.0)
            } else {
                0.0
            }
        });
        Self::chained(standard(is_left, grip, trigger), [RADIUS_M; HAND_JOINTS])
    }

    /// Completes measured joints with those of a relaxed hand. Returns `None` without a wrist.
    pub fn measured(
        is_left: bool,
        known: &[Option<Pose>; HAND_JOINTS],
        radii: [f32; HAND_JOINTS],
    ) -> Option<Self> {
        let mut joints = RELAXED[usize::from(is_left)];
        joints[WRIST] = known[WRIST]?;
        for (joint, parent) in below_wrist() {
            joints[joint] = known[joint].unwrap_or_else(|| compose(joints[parent], joints[joint]));
        }
        Some(Self { joints, radii })
    }

    /// Returns the joints' transforms in the space that `root` is in: the three rows of each basis,
    /// and then the origin.
    pub fn transforms(&self, root: Pose) -> [[[f32; 3]; 4]; HAND_JOINTS] {
        self.joints.map(|joint| {
            let pose = compose(root, joint);
            let [x, y, z] = Mat3::from_quat(pose.orientation.conjugate()).to_cols_array_2d();
            [x, y, z, pose.position.to_array()]
        })
    }

    fn chained(mut joints: [Pose; HAND_JOINTS], radii: [f32; HAND_JOINTS]) -> Self {
        for (joint, parent) in below_wrist() {
            joints[joint] = compose(joints[parent], joints[joint]);
        }
        Self { joints, radii }
    }

    pub(super) fn bone_numbers(&self, is_left: bool) -> [i32; 4 * HAND_JOINTS] {
        let (relaxed, mut out) = (&RELAXED[usize::from(is_left)], [0; 4 * HAND_JOINTS]);
        for (joint, parent) in below_wrist() {
            let offset = relative(self.joints[parent], self.joints[joint]).position;
            let steps = numbers::steps(offset - relaxed[joint].position, BONE_STEP_M);
            numbers::put(&mut out, (joint, HAND_JOINTS), steps);
        }
        for (number, radius) in out[3 * HAND_JOINTS..].iter_mut().zip(self.radii) {
            *number = ((radius - RADIUS_M) / BONE_STEP_M).round() as i32;
        }
        out
    }

    /// Each rotation is relative to the parent as receivers decode it, so errors do not add up.
    pub(super) fn finger_numbers(&self, is_left: bool) -> [i32; FINGER_NUMBERS] {
        let (relaxed, mut out) = (&RELAXED[usize::from(is_left)], [0; FINGER_NUMBERS]);
        let shift = self.joints[WRIST].position - relaxed[WRIST].position;
        numbers::put(
            &mut out,
            WRIST_POSITION,
            numbers::steps(shift, WRIST_STEP_M),
        );
        let mut decoded = [Quat::IDENTITY; HAND_JOINTS];
        for (joint, parent) in [(WRIST, WRIST)].into_iter().chain(below_wrist()) {
            let rest = decoded[parent] * relaxed[joint].orientation;
            let turn = rest.inverse() * self.joints[joint].orientation;
            let steps = numbers::rotation_steps(turn, DEGREE);
            numbers::put(&mut out, rotation_place(joint), steps);
            decoded[joint] = rest * numbers::rotation(steps, DEGREE);
        }
        out
    }

    pub(super) fn decode(is_left: bool, bones: &Detail, fingers: &Detail) -> Self {
        let mut joints = RELAXED[usize::from(is_left)];
        for (joint, pose) in joints.iter_mut().enumerate() {
            let (steps, step, limit) = match joint {
                WRIST => (
                    numbers::vector(fingers, WRIST_POSITION),
                    WRIST_STEP_M,
                    WRIST_SHIFT_MAX_M,
                ),
                _ => (
                    numbers::vector(bones, (joint, HAND_JOINTS)),
                    BONE_STEP_M,
                    BONE_SHIFT_MAX_M,
                ),
            };
            pose.position += (steps.as_vec3() * step).clamp_length_max(limit);
            let turn = numbers::vector(fingers, rotation_place(joint));
            pose.orientation *= numbers::rotation(turn, DEGREE);
        }
        let radii = array::from_fn(|joint| {
            let steps = numbers::number(bones, 3 * HAND_JOINTS + joint);
            (RADIUS_M + steps as f32 * BONE_STEP_M).clamp(0.0, RADIUS_MAX_M)
        });
        Self::chained(joints, radii)
    }

    pub(super) fn blend(&self, to: &Self, weight: f32) -> Self {
        let joints =
            array::from_fn(|joint| numbers::blend(self.joints[joint], to.joints[joint], weight));
        Self { joints, ..*to }
    }
}

/// Each joint except the wrist with its parent, parents first.
pub(super) fn below_wrist() -> impl Iterator<Item = (usize, usize)> {
    (0..HAND_JOINTS).filter_map(|joint| match joint {
        WRIST => None,
        PALM | INDEX | 11 | 16 | 21 => Some((joint, WRIST)),
        _ => Some((joint, joint - 1)),
    })
}

/// The four fingers' numbers for one joint and axis are adjacent, because they need similar widths.
const fn rotation_place(joint: usize) -> (usize, usize) {
    match joint {
        PALM => (FINGER_NUMBERS - 3, 1),
        WRIST..INDEX => (WRIST_POSITION.0 + 3 * joint, 1),
        _ => ((joint - INDEX) % 5 * 12 + (joint - INDEX) / 5, 4),
    }
}

/// Returns the joints of an average adult's hand, relative to their parents.
fn standard(is_left: bool, grip: f32, trigger: f32) -> [Pose; HAND_JOINTS] {
    let pointing = |position, along: Vec3, inward: Vec3| {
        let (x, y) = (along.cross(inward).normalize(), along.normalize());
        Pose {
            position,
            orientation: Quat::from_mat3(&Mat3::from_cols(x, y, x.cross(y))),
        }
    };
    let bone = |length: f32, (relaxed, closed): (f32, f32), curl: f32| Pose {
        position: Vec3::Y * length,
        orientation: Quat::from_rotation_x((relaxed + (closed - relaxed) * curl) * DEGREE),
    };
    let mut joints = [Pose::default(); HAND_JOINTS];
    // A handle lies 30 degrees oblique in the fist.
    let along = Vec3::new(0.0, -0.866, -0.5);
    joints[WRIST] = pointing(Vec3::new(0.03, 0.065, 0.0375), along, Vec3::NEG_X);
    joints[PALM].position = Vec3::Y * 0.06;
    let along = Vec3::new(0.6, 0.75, 0.3).lerp(Vec3::new(0.35, 0.7, 0.6), grip);
    joints[THUMB] = pointing(
        Vec3::new(0.025, 0.03, 0.01),
        along,
        Vec3::new(-1.0, 0.3, 0.4),
    );
    for (index, length) in THUMB_M.into_iter().enumerate() {
        joints[THUMB + 1 + index] = bone(length, THUMB_BENDS[index], grip);
    }
    for (first, (across, lengths)) in (INDEX..).step_by(5).zip(FINGERS_M) {
        let curl = if first == INDEX { trigger } else { grip };
        joints[first].position = Vec3::new(across, 0.028, 0.0);
        for (index, length) in lengths.into_iter().enumerate() {
            joints[first + 1 + index] = bone(length, FINGER_BENDS[index], curl);
        }
    }
    for joint in joints.iter_mut().filter(|_| is_left) {
        let [x, y, z, w] = joint.orientation.to_array();
        joint.position.x = -joint.position.x;
        joint.orientation = Quat::from_xyzw(x, -y, -z, w);
    }
    joints
}
