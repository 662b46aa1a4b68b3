//! Decides whether a low body squats, sits or kneels.

use glam::{Quat, Vec3};

use crate::{
    lying::Lying,
    math::{flat, ramp},
    motion::Motion,
};

/// The head of a seated player is at least this far below its standing height. Getting up takes a
/// smaller drop, which prevents flicker.
const SEATED_DROP_MIN: f32 = 0.15;
const RISEN_DROP: f32 = 0.11;
/// The drops of the head when kneeling upright, where a squat is the most tiring.
const KNEELING_DROPS: [f32; 2] = [0.34, 0.52];
/// An upright head that has dropped farther is too low even for sitting on the heels.
const HEELS_DROP_MAX: f32 = 0.74;
/// Hardly anybody holds a squat for this long, or holds it still at the height of kneeling.
const SQUAT_SECONDS_MAX: f32 = 8.0;
const HALF_SQUAT_SECONDS_MAX: f32 = 0.7;
/// The time in which a head that moves back reveals a seat, or hands on the floor reveal knees.
const EVIDENT_SECONDS: f32 = 0.27;
/// A head that moves this far back on its way down is above a seat.
const SEAT_DISTANCE: f32 = 0.09;
/// A head that looks down and has moved this far belongs to a player who bends over.
const BOW_DISTANCE: f32 = 0.25;
/// A faster player is on their feet, in m/s.
const SPEED_MAX: f32 = 0.7;
/// The cosine of the largest tilt of an upright head.
const UPRIGHT_COSINE: f32 = 0.8;
/// How far the head must rise above the height of kneeling to end it.
const KNEELING_HYSTERESIS: f32 = 0.06;
/// A head that falls onto a seat sinks and moves back this fast, with this sine of a backward tilt.
const FALL_SPEED: f32 = 0.3;
const FALL_BACK_SPEED: f32 = 0.5;
const FALL_TILT: f32 = 0.3;
/// The skull's height below which nobody sits, and that below which it is not tracked.
const SEATED_HEIGHT_MIN: f32 = 0.58;
const TRACKED_HEIGHT_MIN: f32 = -0.05;
/// A faster head does not rest at the height of kneeling, or of sitting on the floor.
const KNEELING_SPEED_MAX: f32 = 0.25;
const FLOOR_SEAT_SPEED_MAX: f32 = 0.1;
/// How much lower the head can be on the floor than on the heels.
const FLOOR_SEAT_DEPTH: f32 = 0.12;
/// A player comes onto all fours between these heights of the hands, drops of the head, upward
/// components of the gaze, and distances of the hands behind the head.
const CRAWL_HAND_HEIGHTS: [f32; 2] = [0.3, 0.15];
const CRAWL_DROPS: [f32; 2] = [0.75, 0.87];
const CRAWL_GAZES: [f32; 2] = [0.1, -0.1];
const CRAWL_HANDS_BEHIND: [f32; 2] = [0.35, 0.2];

/// What carries a body that does not lie.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Support {
    Feet(Squat),
    Seat,
    Knees,
}

/// What has happened since the player last stood or walked.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Squat {
    /// The horizontal movement of the head.
    path: Vec3,
    /// The evidence for the other supports, of which 1 is enough.
    seat: f32,
    knees: f32,
}

impl Support {
    /// `yaw` is the heading of the trunk.
    pub(crate) fn next(self, motion: &Motion, lying: &Lying, yaw: f32) -> Self {
        let is_upright = (motion.skull.rotation * Vec3::Y).y > UPRIGHT_COSINE;
        let crawls = on_hands(motion) > 0.5;
        let drop_min = match self {
            Self::Feet(_) => SEATED_DROP_MIN,
            Self::Seat => RISEN_DROP,
            Self::Knees => KNEELING_DROPS[0] - KNEELING_HYSTERESIS,
        };
        let back = Quat::from_rotation_y(yaw) * Vec3::Z;
        let falls_back = motion.drop > KNEELING_DROPS[0]
            && motion.sway.y < -FALL_SPEED
            && motion.drift.dot(back) > FALL_BACK_SPEED
            && (motion.skull.rotation * Vec3::Y).dot(back) > FALL_TILT;
        // A player who sits on the floor also puts their hands on it, and looks down.
        let leaves_seat =
            motion.excursion.dot(back) < -BOW_DISTANCE || motion.height < SEATED_HEIGHT_MIN;
        let walks = motion.drift.length() > SPEED_MAX && motion.drop < HEELS_DROP_MAX;
        match self {
            // A head on the floor itself is not tracked yet.
            _ if motion.height < TRACKED_HEIGHT_MIN => self,
            _ if falls_back => Self::Seat,
            _ if motion.drop < drop_min || walks => Self::Feet(Squat::default()),
            _ if lying.share() > 0.5 && motion.drop > HEELS_DROP_MAX => {
                if lying.proneness(yaw) > 0.5 {
                    Self::Knees
                } else {
                    Self::Seat
                }
            }
            Self::Feet(squat) => squat.next(motion, back, is_upright, crawls),
            Self::Seat if crawls && leaves_seat => Self::Knees,
            Self::Knees if is_upright && !crawls && sits_on_floor(motion) => Self::Seat,
            _ => self,
        }
    }
}

impl Squat {
    /// A squat keeps the head above the feet. Sitting down takes it backward, and kneeling does
    /// not.
    fn next(mut self, motion: &Motion, back: Vec3, is_upright: bool, crawls: bool) -> Support {
        self.path += flat(motion.sway) * motion.delta;
        let moves_back = motion.excursion.dot(back) > SEAT_DISTANCE;
        let may_kneel = !moves_back
            && self.path.dot(back) < SEAT_DISTANCE
            && (KNEELING_DROPS[0]..HEELS_DROP_MAX).contains(&motion.drop);
        if crawls && !moves_back {
            self.knees += motion.delta / EVIDENT_SECONDS;
        } else if !may_kneel || motion.sway.length() > KNEELING_SPEED_MAX {
            self.knees = 0.0;
        } else if motion.drop > KNEELING_DROPS[1] {
            self.knees += motion.delta / SQUAT_SECONDS_MAX;
        } else if is_upright || self.path.length() < BOW_DISTANCE {
            self.knees += motion.delta / HALF_SQUAT_SECONDS_MAX;
        }
        if is_upright {
            self.seat += motion.delta
                / if moves_back {
                    EVIDENT_SECONDS
                } else {
                    SQUAT_SECONDS_MAX
                };
        }
        if self.knees > 1.0 || (self.seat > 1.0 && may_kneel) {
            Support::Knees
        } else if self.seat > 1.0 {
            Support::Seat
        } else {
            Support::Feet(self)
        }
    }
}

/// Whether the head rests at that height, instead of passing it on the way to or from the belly.
fn sits_on_floor(motion: &Motion) -> bool {
    (HEELS_DROP_MAX..HEELS_DROP_MAX + FLOOR_SEAT_DEPTH).contains(&motion.drop)
        && motion.sway.length() < FLOOR_SEAT_SPEED_MAX
}

/// From 0 to 1 with both hands on the floor below a head that faces it, as on all fours.
pub(crate) fn on_hands(motion: &Motion) -> f32 {
    motion.hands.map_or(0.0, |[left, right]| {
        let height = motion.skull.position.y + left.y.midpoint(right.y);
        let gaze = motion.skull.rotation * Vec3::NEG_Z;
        let behind = -flat(left.midpoint(right)).dot(gaze);
        ramp(height, CRAWL_HAND_HEIGHTS)
            * ramp(motion.drop, CRAWL_DROPS)
            * ramp(gaze.y, CRAWL_GAZES)
            * ramp(behind, CRAWL_HANDS_BEHIND)
    })
}
