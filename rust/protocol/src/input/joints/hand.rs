//! Converts a hand's joints to and from quantized units, without rounding.

use glam::{DQuat, Vec3};

use super::skeleton::{HandJoints, JOINTS, Joint};
use crate::{
    input::{
        Pose,
        quaternion::QuaternionGrid,
        rotation::{normalized, valid_or_identity},
    },
    time::Micros,
};

const STEP_M: f64 = 1e-3;
/// The maximum coordinate, which corresponds to 100 km.
const STEPS_MAX: f64 = 1e8;
/// The largest radius, in quantized units.
pub(super) const RADIUS_MAX: i32 = 63;
pub(super) const RADIUS_BITS: u32 = 6;
pub(super) const ORIENTATIONS: QuaternionGrid = QuaternionGrid { steps: 200 };

/// All joints of a hand.
pub(super) struct HandInSteps(pub(super) [JointInSteps; JOINTS]);

/// The pose and radius of a joint.
#[derive(Debug, Clone, Copy)]
pub(super) struct JointInSteps {
    pub(super) position: [f64; 3],
    /// A unit quaternion.
    pub(super) orientation: [f64; 4],
    /// The radius, rounded and clamped to [`RADIUS_MAX`].
    pub(super) radius: i32,
}

impl JointInSteps {
    pub(super) const NONE: Self = Self {
        position: [0.0; 3],
        orientation: [0.0, 0.0, 0.0, 1.0],
        radius: 0,
    };
}

impl HandInSteps {
    pub(super) fn of(hand: &HandJoints) -> Self {
        Self(hand.joints.map(|joint| JointInSteps {
            position: joint.pose.position.to_array().map(to_steps),
            orientation: normalized(valid_or_identity(joint.pose.orientation)),
            radius: (to_steps(joint.radius).round() as i32).clamp(0, RADIUS_MAX),
        }))
    }

    pub(super) fn joints(&self, sampled_at: Micros) -> HandJoints {
        HandJoints {
            sampled_at,
            joints: self.0.map(|joint| Joint {
                pose: Pose {
                    position: Vec3::from_array(joint.position.map(to_metres)),
                    orientation: DQuat::from_array(joint.orientation).as_quat(),
                },
                radius: to_metres(f64::from(joint.radius)),
            }),
        }
    }
}

/// Converts meters to quantized units. NaN becomes zero.
fn to_steps(metres: f32) -> f64 {
    let steps = f64::from(metres) / STEP_M;
    if steps.is_nan() {
        0.0
    } else {
        steps.clamp(-STEPS_MAX, STEPS_MAX)
    }
}

fn to_metres(steps: f64) -> f32 {
    (steps * STEP_M) as f32
}
