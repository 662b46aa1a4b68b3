//! Synthetic hand motions with exact poses and velocities at any time.
//!
//! A motion models a hand on an arm that swings about an elbow (`Rig`). The angle is a piecewise
//! polynomial (`Swing`), so velocities are exact derivatives instead of finite differences.
//! A [`Curve`] is an endless motion from a formula, for the tests of the codec and the playout.
//! A [`Clip`] is a loop of recorded or similarly lively motion, for the benchmarks.
//!
//! ```
//! use synced_testbed::motion::{Motion, RIGHT_HOME};
//! let throw = Motion::throw(RIGHT_HOME);
//! let release = throw.releases()[0];
//! assert!(throw.at(release).linear_velocity.length() > 1.5);
//! ```

mod clip;
mod curve;
mod hand_state;
mod noise;
mod swing;
mod trace;

use glam::{DQuat, DVec3, EulerRot};

use hand_state::Rig;
use noise::Noise;
use swing::Swing;

pub use clip::{Clip, ClipPose};
pub use curve::{Curve, START, THROW_RELEASE};
pub use hand_state::HandState;
pub use noise::{NOISE_ANGLE_RAD, NOISE_POSITION_M, add_noise};
pub use trace::write_trace;

/// The largest speed of any motion of an arm, in m/s.
pub const SPEED_MAX: f64 = 2.0;
/// The largest angular speed of any motion of an arm, in rad/s.
pub const TURN_RATE_MAX: f64 = 10.0;
/// The start and end position of the right hand's motions, in meters.
pub const RIGHT_HOME: DVec3 = DVec3::new(0.25, 1.2, -0.4);
/// The start and end position of the head's motions, in meters.
pub const HEAD_HOME: DVec3 = DVec3::new(0.0, 1.7, 0.0);
/// The start and end position of the left hand's motions, in meters.
pub const LEFT_HOME: DVec3 = DVec3::new(-0.25, 1.2, -0.4);

/// The forward movement of the arm during a throw, in meters per radian.
const THROW_LUNGE: f64 = 0.03;
const THROW_ARM_M: f64 = 0.3;
/// The angular speed at the release, in radians per second.
const THROW_RATE: f64 = 6.0;
/// Not a whole number of milliseconds, so that hits fall at varying offsets between samples.
const DRUM_PAUSE_SEC: f64 = 0.0837;
const DRUM_ARM_M: f64 = 0.25;

/// A hand's movement from zero seconds to its end. Unless it plays a clip, it begins and ends at
/// rest in its home position.
#[derive(Debug, Clone)]
pub struct Motion {
    /// Consecutive parts. Never empty.
    parts: Vec<MotionPart>,
}

#[derive(Debug, Clone)]
struct MotionPart {
    begins_at: f64,
    seconds: f64,
    source: Source,
    noise: Option<Noise>,
}

#[derive(Debug, Clone)]
enum Source {
    Arm(Box<Rig>, Swing),
    Clip { clip: Clip, home: DVec3, from: f64 },
}

impl Motion {
    /// Circles at up to [`SPEED_MAX`] and [`TURN_RATE_MAX`]: half a second of acceleration,
    /// `seconds` at full speed, and half a second of deceleration.
    #[must_use]
    pub fn circles(home: DVec3, seconds: f64) -> Self {
        let rig = Rig::new(
            home,
            DVec3::new(SPEED_MAX / TURN_RATE_MAX, 0.0, 0.0),
            DVec3::Y,
        )
        .gripping(held());
        let swing = Swing::new()
            .reach_rate(TURN_RATE_MAX, 0.5)
            .go_on(seconds)
            .reach_rate(0.0, 0.5)
            .close_turn();
        Self::of(rig, swing)
    }

    /// A throw forwards: the hand draws back, accelerates, releases ([`releases`](Self::releases)),
    /// and returns home.
    #[must_use]
    pub fn throw(home: DVec3) -> Self {
        let rig = Rig::new(home, DVec3::Y * THROW_ARM_M, DVec3::NEG_X)
            .gripping(held())
            .lunging(DVec3::NEG_Z * THROW_LUNGE);
        let swing = Swing::new()
            .ease_to(-0.7, 0.45)
            .wait(0.0613)
            .reach_rate(THROW_RATE, 0.22)
            .release()
            .reach_rate(0.0, 0.18)
            .ease_to(0.0, 0.5)
            .wait(0.1);
        Self::of(rig, swing)
    }

    /// Drum strokes: the hand accelerates downwards to [`SPEED_MAX`] and stops instantly
    /// ([`hits`](Self::hits)).
    #[must_use]
    pub fn drumming(home: DVec3, strokes: u32) -> Self {
        let rig = Rig::new(home, DVec3::NEG_Z * DRUM_ARM_M, DVec3::X).gripping(held());
        let stroke = |swing: Swing| {
            swing
                .ease_to(0.5, 0.21)
                .strike_to(0.0, 0.125)
                .wait(DRUM_PAUSE_SEC)
        };
        Self::of(
            rig,
            (0..strokes).fold(Swing::new(), |swing, _| stroke(swing)),
        )
    }

    /// A head that turns from side to side, for at least `seconds`.
    #[must_use]
    pub fn sway(home: DVec3, seconds: f64) -> Self {
        let rig = Rig::new(home, DVec3::new(0.0, 0.1, -0.1), DVec3::Y);
        let mut swing = Swing::new();
        while swing.length() < seconds {
            swing = swing.ease_to(0.4, 0.9).ease_to(-0.4, 1.3).ease_to(0.0, 0.9);
        }
        Self::of(rig, swing)
    }

    /// At rest for `seconds`, with sensor noise determined by `seed`. See
    /// [`sensed_at`](Self::sensed_at).
    #[must_use]
    pub fn rest(home: DVec3, seconds: f64, seed: u64) -> Self {
        let rig = Rig::new(home, DVec3::NEG_Z, DVec3::X).gripping(held());
        let mut motion = Self::of(rig, Swing::new().wait(seconds));
        motion.parts[0].noise = Some(Noise::new(seed));
        motion
    }

    /// All motions in sequence, repeated for at least `seconds`.
    #[must_use]
    pub fn programme(home: DVec3, seconds: f64, seed: u64) -> Self {
        let mut whole = Self::rest(home, 0.5, seed);
        for round in 1.. {
            whole = whole
                .then(Self::circles(home, 1.0))
                .then(Self::throw(home))
                .then(Self::drumming(home, 4))
                .then(Self::rest(home, 1.0, seed.wrapping_add(round)));
            if whole.length() >= seconds {
                break;
            }
        }
        whole
    }

    /// Plays `seconds` of a clip around `home`, beginning `from` seconds into it.
    #[must_use]
    pub fn playing(clip: Clip, home: DVec3, from: f64, seconds: f64) -> Self {
        Self::lasting(seconds, Source::Clip { clip, home, from })
    }

    /// This motion, followed by another.
    #[must_use]
    pub fn then(mut self, other: Self) -> Self {
        let begins_at = self.length();
        self.parts
            .extend(other.parts.into_iter().map(|part| MotionPart {
                begins_at: begins_at + part.begins_at,
                ..part
            }));
        self
    }

    /// Returns the duration in seconds.
    #[must_use]
    pub fn length(&self) -> f64 {
        self.parts
            .last()
            .map_or(0.0, |last| last.begins_at + last.seconds)
    }

    /// Returns the exact state at `seconds`. Before the start and after the end, an arm rests at
    /// its home position.
    #[must_use]
    pub fn at(&self, seconds: f64) -> HandState {
        let part = self.part(seconds);
        let elapsed = seconds - part.begins_at;
        match &part.source {
            Source::Arm(rig, swing) => {
                let (angle, rate) = swing.at(elapsed);
                rig.at(angle, rate)
            }
            Source::Clip { clip, home, from } => clip.at(*home, from + elapsed),
        }
    }

    /// Returns the state at `seconds`, including the motion's sensor noise, if any.
    #[must_use]
    pub fn sensed_at(&self, seconds: f64) -> HandState {
        let truth = self.at(seconds);
        let noise = self.part(seconds).noise;
        noise.map_or(truth, |noise| noise.added_to(truth, seconds))
    }

    /// Returns the times of the drum hits, in seconds. The hand stops from its top speed at each
    /// hit.
    #[must_use]
    pub fn hits(&self) -> Vec<f64> {
        self.marks(Swing::hits)
    }

    /// The times of the releases, in seconds.
    #[must_use]
    pub fn releases(&self) -> Vec<f64> {
        self.marks(Swing::releases)
    }

    fn of(rig: Rig, swing: Swing) -> Self {
        Self::lasting(swing.length(), Source::Arm(Box::new(rig), swing))
    }

    fn lasting(seconds: f64, source: Source) -> Self {
        Self {
            parts: vec![MotionPart {
                begins_at: 0.0,
                seconds,
                source,
                noise: None,
            }],
        }
    }

    fn part(&self, seconds: f64) -> &MotionPart {
        let after = self.parts.partition_point(|part| part.begins_at <= seconds);
        &self.parts[after.saturating_sub(1)]
    }

    fn marks(&self, of: impl Fn(&Swing) -> &[f64]) -> Vec<f64> {
        let of_part = |part: &MotionPart| match &part.source {
            Source::Arm(_, swing) => of(swing).iter().map(|at| part.begins_at + at).collect(),
            Source::Clip { .. } => Vec::new(),
        };
        self.parts.iter().flat_map(of_part).collect()
    }
}

/// The rotation of a controller at rest. It is not about a single axis, so swapped axes are
/// detected.
fn held() -> DQuat {
    DQuat::from_euler(EulerRot::YXZ, 0.2, -0.6, 0.3)
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP: f64 = 1e-5;

    fn all() -> [Motion; 5] {
        [
            Motion::sway(HEAD_HOME, 4.0),
            Motion::circles(RIGHT_HOME, 1.3),
            Motion::throw(LEFT_HOME),
            Motion::drumming(RIGHT_HOME, 3),
            Motion::programme(LEFT_HOME, 20.0, 7),
        ]
    }

    /// Times throughout a motion, except near hits, where the velocity is not continuous.
    fn times(motion: &Motion) -> impl Iterator<Item = f64> {
        let (hits, length) = (motion.hits(), motion.length());
        let all = (0..)
            .map(|step| f64::from(step) * 0.000_77)
            .take_while(move |t| *t < length);
        all.filter(move |t| hits.iter().all(|hit| (hit - t).abs() > 2.0 * STEP))
    }

    #[test]
    fn the_linear_velocity_is_the_derivative_of_the_position() {
        for motion in all() {
            for t in times(&motion) {
                let slope =
                    (motion.at(t + STEP).position - motion.at(t - STEP).position) / (2.0 * STEP);
                let velocity = motion.at(t).linear_velocity;
                assert!(
                    slope.distance(velocity) < 5e-3,
                    "at {t}: {slope} {velocity}"
                );
            }
        }
    }

    #[test]
    fn the_angular_velocity_is_the_derivative_of_the_orientation() {
        for motion in all() {
            for t in times(&motion) {
                let turn =
                    motion.at(t + STEP).orientation * motion.at(t - STEP).orientation.inverse();
                let slope = turn.to_scaled_axis() / (2.0 * STEP);
                let velocity = motion.at(t).angular_velocity;
                assert!(
                    slope.distance(velocity) < 1e-2,
                    "at {t}: {slope} {velocity}"
                );
            }
        }
    }

    #[test]
    fn the_speeds_reach_their_limits_and_do_not_pass_them() {
        let [_, circles, _, drumming, programme] = all();
        for motion in [circles, drumming, programme] {
            let fastest = |of: fn(&HandState) -> DVec3| {
                times(&motion)
                    .map(|t| of(&motion.at(t)).length())
                    .fold(0.0, f64::max)
            };
            let speed = fastest(|state| state.linear_velocity);
            assert!(
                (0.99 * SPEED_MAX..SPEED_MAX + 1e-9).contains(&speed),
                "{speed} m/s"
            );
            assert!(fastest(|state| state.angular_velocity) < TURN_RATE_MAX + 1e-9);
        }
    }

    #[test]
    fn a_motion_begins_and_ends_at_rest_in_the_home_position() {
        for (motion, home) in all()
            .iter()
            .zip([HEAD_HOME, RIGHT_HOME, LEFT_HOME, RIGHT_HOME, LEFT_HOME])
        {
            for t in [-1.0, 0.0, motion.length(), motion.length() + 1.0] {
                let state = motion.at(t);
                assert!(
                    state.position.distance(home) < 1e-9,
                    "at {t}: {}",
                    state.position
                );
                assert!(state.orientation.is_normalized());
                assert!(state.linear_velocity.length() + state.angular_velocity.length() < 1e-9);
            }
        }
    }

    #[test]
    fn a_throw_releases_forwards_at_top_speed() {
        let throw = Motion::throw(RIGHT_HOME);
        let [release] = throw.releases()[..] else {
            panic!("{:?}", throw.releases())
        };
        let speed = |t| throw.at(t).linear_velocity.length();
        assert!(throw.at(release).linear_velocity.z < -1.7);
        assert!(times(&throw).all(|t| speed(t) <= speed(release) + 1e-6));
    }

    #[test]
    fn a_hit_stops_the_hand_instantly() {
        let drumming = Motion::drumming(RIGHT_HOME, 3);
        assert_eq!(drumming.hits().len(), 3);
        for hit in drumming.hits() {
            let [before, after] = [-1e-6, 1e-6].map(|step| drumming.at(hit + step).linear_velocity);
            assert!(
                (before.y + SPEED_MAX).abs() < 1e-3 && after == DVec3::ZERO,
                "{before} {after}"
            );
        }
    }

    #[test]
    fn a_programme_reports_its_hits_and_releases() {
        let programme = Motion::programme(RIGHT_HOME, 20.0, 1);
        assert!(
            programme.length() >= 20.0
                && programme.releases().len() >= 3
                && programme.hits().len() >= 12
        );
        for hit in programme.hits() {
            assert_eq!(programme.at(hit + 1e-6).linear_velocity, DVec3::ZERO);
            assert!(programme.at(hit - 1e-4).linear_velocity.length() > 1.9);
        }
    }

    #[test]
    fn sensor_noise_is_added_only_at_rest() {
        let programme = Motion::programme(RIGHT_HOME, 5.0, 1);
        let is_noisy = |t| programme.sensed_at(t) != programme.at(t);
        assert!(is_noisy(0.25) && is_noisy(programme.length() - 0.5));
        assert!(!is_noisy(1.5) && !is_noisy(programme.releases()[0]));
    }
}
