//! How hands pull the bodies of a mechanism, such as a door, a drawer or a wheel.
//!
//! Each hand is a point mass, which the engine pins to the body. Its velocity is set in each tick.
//! The engine's own solver thus finds the motion that the joints allow, and the mass limits the
//! force. Positions are global, in meters.

use glam::Vec3;
use synced_protocol::{curve::rotation, input::Pose};

use crate::{
    engine::Velocities,
    thresholds::{
        ARM_ACCELERATION_MAX_M_S2, ARM_FORCE_MAX_N, ARM_MASS_KG, PULL_GAIN, PULL_LEAD_TICKS,
        PULL_MAX_M_S, PULL_SLACK_SHARE, PULL_STRAIN_M_MAX, WRIST_LEVER_M, WRIST_TORQUE_NM_KG,
    },
};

/// The strength of a hand on one body.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Arm {
    /// The mass of the point that is pinned to the body.
    pub mass_kg: f32,
    /// Whether the mechanism is fixed to something. The hand's position then outweighs its turn.
    is_anchored: bool,
}

impl Arm {
    /// Chooses a mass that moves the whole mechanism quickly. It is not far above that of the held
    /// body, because a solver stretches the joints of a light body between two heavy ones.
    #[must_use]
    pub fn new(held_kg: f32, mechanism_kg: f32, is_anchored: bool) -> Self {
        let [lightest, heaviest] = ARM_MASS_KG;
        Self {
            mass_kg: (2.0 * mechanism_kg)
                .min(10.0 * held_kg)
                .clamp(lightest, heaviest),
            is_anchored,
        }
    }

    /// Whether the mechanism is fixed to something.
    #[must_use]
    pub const fn is_anchored(self) -> bool {
        self.is_anchored
    }

    /// Returns the angular impulse in N m s for a change of spin in rad/s, in a tick of `seconds`.
    /// Both are along the body's principal axes, about which it has the `inertia` in kg m².
    #[must_use]
    pub fn twist(self, inertia: Vec3, change: Vec3, seconds: f32) -> Vec3 {
        let [anchored, loose] = WRIST_TORQUE_NM_KG;
        let (inertia, torque) = if self.is_anchored {
            let wrist = self.mass_kg * WRIST_LEVER_M * WRIST_LEVER_M;
            (inertia.min(Vec3::splat(wrist)), anchored)
        } else {
            (inertia, loose)
        };
        (inertia * change).clamp_length_max(torque * self.mass_kg * seconds)
    }

    /// The largest change of the point's velocity in a tick.
    fn step_max_m_s(self, seconds: f32) -> f32 {
        (ARM_FORCE_MAX_N / self.mass_kg).min(ARM_ACCELERATION_MAX_M_S2) * seconds
    }
}

/// A hand's poses in the last frames.
#[derive(Debug, Clone, Copy)]
pub struct HandTrack {
    /// The newest comes first, each with the length of its frame in seconds.
    frames: [(Pose, f32); 3],
    ticks_since: u8,
    /// How far the hand has moved lately. Another player cannot have followed that yet.
    lead_m: f32,
}

impl HandTrack {
    /// Begins with a hand that stands still.
    #[must_use]
    pub const fn new(pose: Pose) -> Self {
        Self {
            frames: [(pose, 0.0); 3],
            ticks_since: 0,
            lead_m: 0.0,
        }
    }

    /// Adds the pose at the end of a frame of `seconds`. This game shows the other hands on the
    /// mechanism `delay_s` late. Returns the hand's global movement if that is a jump.
    pub fn record(&mut self, pose: Pose, seconds: f32, delay_s: f32) -> Option<Pose> {
        let step_m = pose.position.distance(self.frames[0].0.position);
        if step_m > PULL_STRAIN_M_MAX {
            let before = std::mem::replace(self, Self::new(pose)).frames[0].0;
            return Some(pose * before.inverse());
        }
        self.lead_m = step_m + self.lead_m * (-seconds / (2.0 * delay_s).max(seconds)).exp();
        self.frames.rotate_right(1);
        (self.frames[0], self.ticks_since) = ((pose, seconds), 0);
        None
    }

    /// Returns the hand's pose and velocities for the next tick of `seconds`. The pose is ahead,
    /// because a node shows the result of a step only from the tick after it.
    pub fn next_tick(&mut self, seconds: f32) -> (Pose, Velocities) {
        let [(newest, last_s), (_, earlier_s), (oldest, _)] = self.frames;
        let span_s = (last_s + earlier_s).max(f32::EPSILON);
        let velocities = Velocities {
            linear: (newest.position - oldest.position) / span_s,
            angular: turn_between(oldest, newest) / span_s,
        };
        let lead_s = (f32::from(self.ticks_since) + PULL_LEAD_TICKS) * seconds;
        self.ticks_since = self.ticks_since.saturating_add(1);
        let pose = Pose {
            position: newest.position + velocities.linear * lead_s,
            orientation: rotation::exp(velocities.angular * lead_s) * newest.orientation,
        };
        (pose, velocities)
    }

    /// The distance in meters by which another player's hand may trail this one without pulling.
    #[must_use]
    pub fn slack_m(&self) -> f32 {
        PULL_SLACK_SHARE * self.lead_m
    }
}

/// One hand on a mechanism, in one tick.
#[derive(Debug, Clone, Copy)]
pub struct Pull {
    /// The hand's strength.
    pub arm: Arm,
    /// The pose and the velocities of the hand.
    pub hand: (Pose, Velocities),
    /// Those of the place on the body at which the hand has taken it.
    pub grip: (Pose, Velocities),
    /// The hand pulls only beyond this distance from its grip. It is zero for this player's hands,
    /// and for all hands at rest, so every game finds the same balance.
    pub slack_m: f32,
}

impl Pull {
    /// Returns the change of the grip's velocities that each hand on one mechanism asks for, in a
    /// tick of `seconds`. The limits scale all hands alike, which keeps their balance.
    pub fn solve(hands: &[Self], seconds: f32) -> impl Iterator<Item = Velocities> {
        let strains = hands
            .iter()
            .map(|pull| pull.strain().length() * pull.share());
        let rate = (PULL_GAIN / seconds).min(PULL_MAX_M_S / strains.fold(0.0, f32::max));
        let change = move |pull: &Self| {
            pull.share() * (pull.hand.1.linear - pull.grip.1.linear + rate * pull.strain())
        };
        let limit = |pull: &Self| pull.arm.step_max_m_s(seconds) / change(pull).length();
        let scale = hands.iter().map(limit).fold(1.0, f32::min);
        hands.iter().map(move |pull| {
            let turn = turn_between(pull.grip.0, pull.hand.0) * PULL_GAIN / seconds;
            let changes = Velocities {
                linear: change(pull) * scale,
                angular: pull.share() * (pull.hand.1.angular - pull.grip.1.angular + turn),
            };
            let is_finite = changes.linear.is_finite() && changes.angular.is_finite();
            if is_finite {
                changes
            } else {
                Velocities::default()
            }
        })
    }

    fn strain(&self) -> Vec3 {
        self.hand.0.position - self.grip.0.position
    }

    /// The part of the strain that is beyond the slack.
    fn share(&self) -> f32 {
        (1.0 - self.slack_m / self.strain().length().max(0.001)).max(0.0)
    }
}

/// The shortest turn from one pose to another, as an axis times radians.
fn turn_between(from: Pose, to: Pose) -> Vec3 {
    let turn = (to.orientation * from.orientation.conjugate()).normalize();
    if turn.w < 0.0 { -turn } else { turn }.to_scaled_axis()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TICK_S: f32 = 1.0 / 60.0;
    const DRAWER_KG: f32 = 5.0;

    fn at(x: f32) -> Pose {
        Pose {
            position: Vec3::X * x,
            ..Pose::default()
        }
    }

    /// Plays a drawer on the screen of the first hand, which sees the second 180 ms late. Returns
    /// its position and speed after each tick.
    fn play(hands: [fn(f32) -> f32; 2]) -> Vec<(f32, f32)> {
        let (arm, delay_s) = (Arm::new(DRAWER_KG, DRAWER_KG, true), 0.18);
        let (mut tracks, mut x, mut speed) = ([HandTrack::new(at(0.0)); 2], 0.0, 0.0);
        let step = |tick: u16| {
            let time = f32::from(tick) * TICK_S;
            tracks[0].record(at(hands[0](time)), TICK_S, delay_s);
            tracks[1].record(at(hands[1]((time - delay_s).max(0.0))), TICK_S, delay_s);
            let velocities = Velocities {
                linear: Vec3::X * speed,
                ..Velocities::default()
            };
            let pulls = [(0, 0.0), (1, tracks[0].slack_m())].map(|(index, slack_m)| Pull {
                arm,
                hand: tracks[index].next_tick(TICK_S),
                grip: (at(x), velocities),
                slack_m,
            });
            let changes: f32 = Pull::solve(&pulls, TICK_S)
                .map(|change| change.linear.x)
                .sum();
            speed += arm.mass_kg * changes / (2.0 * arm.mass_kg + DRAWER_KG);
            x += speed * TICK_S;
            (x, speed)
        };
        (0..300).map(step).collect()
    }

    #[test]
    fn a_late_hand_that_agrees_does_not_hold_the_own_one_back() {
        let hand = |time: f32| 0.4 * (1.0 - (2.0 * time).cos());
        for (tick, (x, _)) in (2_u16..).zip(play([hand; 2])) {
            assert!((x - hand(f32::from(tick) * TICK_S)).abs() < 0.02, "{tick}");
        }
    }

    #[test]
    fn both_games_find_the_same_balance_between_hands_that_disagree() {
        let [one, other]: [fn(f32) -> f32; 2] = [|time| time.min(0.3), |time| -time.min(0.1)];
        for hands in [[one, other], [other, one]] {
            assert!((play(hands)[299].0 - 0.1).abs() < 0.001);
        }
    }

    #[test]
    fn a_hand_that_jumps_or_is_invalid_has_a_bounded_force() {
        for rival in [(|time| 1e4 * time) as fn(f32) -> f32, |_| f32::NAN] {
            let speeds = play([|_| 0.0, rival]);
            let step_max = 2.0 * ARM_FORCE_MAX_N / DRAWER_KG * TICK_S;
            let is_bounded = |pair: &[(f32, f32)]| (pair[1].1 - pair[0].1).abs() <= step_max;
            assert!(speeds.windows(2).all(is_bounded));
        }
    }
}
