//! Derives a controller's buttons and pointing ray from the joints of a bare hand.

use glam::{Quat, Vec3};
use synced_protocol::{
    input::{Controls, Pose},
    time::Micros,
};

use crate::{
    buttons::{GRIP_CLICK, MENU_BUTTON, TRIGGER_CLICK},
    details::{HAND_JOINTS, WRIST},
};

/// A hand's joints in meters, in the order of `XRHandTracker`. Unknown joints are `None`.
pub type Joints = [Option<Pose>; HAND_JOINTS];

/// The first of the index finger's five joints. Those of the other three fingers follow.
const INDEX: usize = 6;
const THUMB_TIP: usize = 5;
/// The mean bend of the last three fingers that closes a fist, and that opens it, in degrees. A
/// finger's bend is the sum over its three joints.
const FIST_CLOSED: f32 = 130.0;
const FIST_OPEN: f32 = 95.0;
/// The distance between the tips of thumb and index finger that begins a pinch, and that ends it.
const PINCH_CLOSED_M: f32 = 0.02;
const PINCH_OPEN_M: f32 = 0.035;
/// An index finger with more bend is part of a fist, on which the thumb only rests.
const PINCH_BEND_MAX: f32 = 170.0;
/// The palm faces the head if their directions differ by less than this, in degrees.
const FACING_MAX: f32 = 35.0;
/// The fingers of a hand that has just been found again are often wrong.
const SETTLING: Micros = Micros::from_millis(150);
/// The right shoulder, relative to the eyes of a player who looks ahead.
const SHOULDER_M: Vec3 = Vec3::new(0.15, -0.15, 0.1);

/// The gestures of one bare hand.
#[derive(Debug, Default)]
pub struct Gestures {
    is_left: bool,
    is_fist: bool,
    /// The button that the present pinch holds down, or 0.
    pinched: u16,
    is_lost: bool,
    settled_at: Micros,
}

impl Gestures {
    /// Starts with an open hand.
    pub fn new(is_left: bool) -> Self {
        Self {
            is_left,
            ..Self::default()
        }
    }

    /// Notes that the hand is not tracked. Its gestures last until shortly after it is found again.
    pub const fn lose(&mut self) {
        self.is_lost = self.is_fist || self.pinched != 0;
    }

    /// Returns the controls for this frame's joints: a fist is the grip, and a pinch is the
    /// trigger. A pinch of the left hand whose palm faces the head is the menu button instead.
    /// Axes are 0 or 1. `head` is in the joints' space.
    pub fn update(&mut self, now: Micros, joints: &Joints, head: Option<Pose>) -> Controls {
        if std::mem::take(&mut self.is_lost) {
            self.settled_at = now + SETTLING;
        }
        if now >= self.settled_at {
            self.is_fist = self.fist(joints).unwrap_or(self.is_fist);
            self.pinched = self.pinch(joints, head).unwrap_or(self.pinched);
        }
        self.controls()
    }

    /// Returns the result of the last update.
    pub fn controls(&self) -> Controls {
        Controls {
            buttons: self.pinched | if self.is_fist { GRIP_CLICK } else { 0 },
            trigger: f32::from(self.pinched == TRIGGER_CLICK),
            grip: f32::from(self.is_fist),
            ..Controls::default()
        }
    }

    /// Returns the pose whose -Z axis is the pointing ray, in the joints' space. The ray goes from
    /// the shoulder through the knuckle of the index finger, which a pinch does not move.
    pub fn aim(&self, joints: &Joints, head: Option<Pose>) -> Option<Pose> {
        let (position, wrist) = (joints[INDEX + 1]?.position, joints[WRIST]?.position);
        let from = head.map_or(wrist, |head| {
            let right = (head.orientation * Vec3::X)
                .with_y(0.0)
                .normalize_or(Vec3::X);
            let side = if self.is_left { -right } else { right };
            let shoulder = side * SHOULDER_M.x + right.cross(Vec3::Y) * SHOULDER_M.z;
            head.position + shoulder.with_y(SHOULDER_M.y)
        });
        let ray = (position - from).try_normalize()?;
        Some(Pose {
            position,
            orientation: Quat::from_rotation_y((-ray.x).atan2(-ray.z))
                * Quat::from_rotation_x(ray.y.clamp(-1.0, 1.0).asin()),
        })
    }

    fn fist(&self, joints: &Joints) -> Option<bool> {
        let bends = (1..4).map(|finger| bend(joints, INDEX + 5 * finger));
        let threshold = if self.is_fist { FIST_OPEN } else { FIST_CLOSED };
        Some(bends.sum::<Option<f32>>()? / 3.0 >= threshold)
    }

    fn pinch(&self, joints: &Joints, head: Option<Pose>) -> Option<u16> {
        let gap = (joints[THUMB_TIP]?.position).distance(joints[INDEX + 4]?.position);
        if self.pinched != 0 {
            return Some(if gap < PINCH_OPEN_M { self.pinched } else { 0 });
        }
        if gap >= PINCH_CLOSED_M || bend(joints, INDEX)? > PINCH_BEND_MAX {
            return Some(0);
        }
        let wrist = joints[WRIST]?;
        let is_facing = head.is_some_and(|head| {
            let palm = wrist.orientation * Vec3::Z;
            palm.angle_between(head.position - wrist.position) < FACING_MAX.to_radians()
        });
        Some(if self.is_left && is_facing && !self.is_fist {
            MENU_BUTTON
        } else {
            TRIGGER_CLICK
        })
    }
}

/// The sum of the angles between a finger's four bones, in degrees.
fn bend(joints: &Joints, first: usize) -> Option<f32> {
    let bone = |from: usize| (joints[from + 1]?.position - joints[from]?.position).try_normalize();
    let angle = |from| Some(bone(from)?.angle_between(bone(from + 1)?).to_degrees());
    (first..first + 3).map(angle).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::details::Hand;

    /// A hand whose fingers are curled from 0 to 1. The thumb's tip is `gap` from the index tip.
    fn hand(curl: f32, index_curl: f32, gap: f32) -> Joints {
        let mut joints = Hand::holding(true, curl, index_curl).joints;
        joints[THUMB_TIP].position = joints[INDEX + 4].position + Vec3::X * gap;
        joints.map(Some)
    }

    fn update(gestures: &mut Gestures, ms: u64, joints: &Joints) -> Controls {
        gestures.update(Micros::from_millis(ms), joints, None)
    }

    #[test]
    fn a_fist_and_a_pinch_end_later_than_they_begin() {
        let mut gestures = Gestures::new(true);
        let grips = [0.0, 0.45, 0.6, 0.45, 0.6, 0.4, 0.2, 0.45]
            .map(|curl| update(&mut gestures, 0, &hand(curl, 0.0, 0.1)).grip);
        assert_eq!(grips, [0.0, 0.0, 1.0, 1.0, 1.0, 1.0, 0.0, 0.0]);
        let triggers = [0.1, 0.03, 0.01, 0.03, 0.04, 0.03]
            .map(|gap| update(&mut gestures, 0, &hand(0.0, 0.4, gap)).trigger);
        assert_eq!(triggers, [0.0, 0.0, 1.0, 1.0, 0.0, 0.0]);
    }

    #[test]
    fn a_thumb_that_rests_on_a_fist_is_no_pinch() {
        let controls = update(&mut Gestures::new(true), 0, &hand(1.0, 1.0, 0.01));
        assert_eq!((controls.buttons, controls.trigger), (GRIP_CLICK, 0.0));
    }

    #[test]
    fn a_fist_outlasts_unknown_fingers_and_the_first_frames_after_a_loss() {
        let (mut gestures, open) = (Gestures::new(true), hand(0.0, 0.0, 0.1));
        update(&mut gestures, 0, &hand(1.0, 1.0, 0.1));
        let mut partial = open;
        partial[INDEX + 7] = None;
        assert_eq!(update(&mut gestures, 10, &partial).grip, 1.0);
        gestures.lose();
        let grips = [900, 1_000, 1_050].map(|ms| update(&mut gestures, ms, &open).grip);
        assert_eq!(grips, [1.0, 1.0, 0.0]);
    }

    #[test]
    fn only_a_left_pinch_that_faces_the_head_is_the_menu_button() {
        let joints = hand(0.0, 0.4, 0.01);
        let wrist = joints[WRIST].unwrap();
        let buttons = [(true, 0.4), (true, -0.4), (false, 0.4)].map(|(is_left, ahead)| {
            let head = Pose {
                position: wrist.position + wrist.orientation * Vec3::Z * ahead,
                ..Pose::default()
            };
            let controls = Gestures::new(is_left).update(Micros::ZERO, &joints, Some(head));
            controls.buttons
        });
        assert_eq!(buttons, [MENU_BUTTON, TRIGGER_CLICK, TRIGGER_CLICK]);
    }

    #[test]
    fn the_ray_leaves_the_shoulder_and_ignores_a_pinch() {
        let knuckle = hand(0.0, 0.0, 0.1)[INDEX + 1].unwrap().position;
        let orientation = Quat::from_rotation_y(1.0);
        let to_head = -SHOULDER_M * Vec3::new(-1.0, 1.0, 1.0) + Vec3::Z * 0.5;
        let head = Some(Pose {
            position: knuckle + orientation * to_head,
            orientation,
        });
        for joints in [hand(0.0, 0.0, 0.1), hand(0.0, 0.4, 0.0)] {
            let aim = Gestures::new(true).aim(&joints, head).unwrap();
            assert!(aim.position.distance(knuckle) < 1e-6);
            assert!(aim.orientation.angle_between(orientation) < 1e-3);
        }
    }
}
