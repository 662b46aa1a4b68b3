//! The tracked points from which a humanoid is posed.

use std::f32::consts::{FRAC_PI_2, PI};

use glam::Quat;
use godot::prelude::*;
use synced_capture::{
    TrackerTarget,
    details::{Details, HIPS_AND_FEET, WRIST, grip_to_wrist},
};

use crate::engine::math;

/// What a tracker knows besides its root's pose, in the game's units.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TrackedPoints {
    /// Relative to a hand's root, with the axes of a humanoid's hand bone.
    pub wrist: Option<Transform3D>,
    /// Relative to the parent of a head's root, like `feet`. The rotation is the identity for an
    /// upright player who faces -Z, apart from the unknown one of a strapped-on tracker.
    pub hips: Option<Transform3D>,
    pub feet: [Option<Transform3D>; 2],
    /// Relative to a head's root.
    pub gaze: Option<Quaternion>,
}

impl TrackedPoints {
    pub(super) fn of(target: TrackerTarget, details: &Details) -> Self {
        if target != TrackerTarget::Head {
            let wrist = match &details.hand {
                Some(hand) => hand.joints[WRIST],
                None => grip_to_wrist(target == TrackerTarget::LeftHand),
            };
            let wrist = math::transform(wrist.position * details.scale, wrist.orientation);
            return Self {
                wrist: Some(wrist),
                ..Self::default()
            };
        }
        let point = |index: usize| {
            let body = details.body.as_ref()?;
            let pose = body.joints[HIPS_AND_FEET[index]]?;
            // A humanoid's hips face +Z, and its feet point along +Y with +Z up.
            let turn = match index {
                _ if body.is_strapped[index] => Quat::IDENTITY,
                0 => Quat::from_rotation_y(PI),
                _ => Quat::from_rotation_x(FRAC_PI_2),
            };
            Some(math::transform(
                pose.position * details.scale,
                pose.orientation * turn,
            ))
        };
        Self {
            wrist: None,
            hips: point(0),
            feet: [point(1), point(2)],
            gaze: details.gaze.map(math::quaternion),
        }
    }
}
