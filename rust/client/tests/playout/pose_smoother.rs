//! Tests pose smoothing with lost and late samples.

use glam::Vec3;
use proptest::prelude::*;
use synced_client::playout::{
    PREDICTION_MAX, PoseSmoother, SMOOTHING, SPEED_M_S_MAX, Trajectory, predicted_time,
};
use synced_protocol::{id::mix, input::InputFrame, time::Micros};
use synced_testbed::motion::{Curve, START};

use crate::measures::{angle_between, at_ms};

/// Returns the arrivals of a motion's samples. Batches of four are sent every 4 ms, with up to
/// `jitter_ms` of jitter, and some are lost.
fn arrivals(motion: Curve, jitter_ms: u64, loss_percent: u64, seed: u64) -> Vec<(u64, InputFrame)> {
    let random = |index: u64| mix(seed.wrapping_mul(1_000_003).wrapping_add(index));
    let mut arrivals = Vec::new();
    for batch in 0..250_u64 {
        if random(batch) % 100 < loss_percent {
            continue;
        }
        let sent_us = (batch * 4 + 4) * 1_000;
        let arrives_us = sent_us + 2_000 + random(batch + 10_000) % (jitter_ms * 1_000 + 1);
        for ms in batch * 4 + 1..=batch * 4 + 4 {
            arrivals.push((arrives_us, motion.at(at_ms(ms))));
        }
    }
    arrivals.sort_by_key(|(at, _)| *at);
    arrivals
}

/// Shows a motion frame by frame; returns each pair of consecutive frames.
fn shown(
    motion: Curve,
    path: (u64, u64, u64),
    frame_us: u64,
    delay_us: u64,
) -> Vec<[InputFrame; 2]> {
    let (jitter_ms, loss_percent, seed) = path;
    let mut arrivals = arrivals(motion, jitter_ms, loss_percent, seed)
        .into_iter()
        .peekable();
    let mut trajectory = Trajectory::new();
    let mut smoother = PoseSmoother::new();
    let mut all = Vec::new();
    for now_us in (100_000..990_000).step_by(frame_us as usize) {
        while let Some((_, frame)) = arrivals.next_if(|(at, _)| *at <= now_us) {
            trajectory.insert(frame);
        }
        all.push(
            smoother
                .show(&trajectory, START + Micros(now_us - delay_us))
                .unwrap(),
        );
    }
    all.windows(2).map(|pair| [pair[0], pair[1]]).collect()
}

proptest! {
    #[test]
    fn the_shown_speed_barely_exceeds_the_true_speed_under_loss_and_jitter(
        motion in 0..4_usize, jitter_ms in 0..30_u64, loss_percent in 0..40_u64, seed: u64,
        frame_us in 1_000..20_000_u64, delay_us in 0..30_000_u64,
    ) {
        let motion = Curve::LIVELY[motion];
        for [before, after] in shown(motion, (jitter_ms, loss_percent, seed), frame_us, delay_us) {
            let seconds = frame_us as f32 * 1e-6;
            // The extrapolation error is at most 35 ms of motion at full speed. Each frame corrects
            // a fraction of it.
            let share = 1.0 - (-seconds / SMOOTHING.as_secs_f64() as f32).exp();
            let max = motion.speed_max() * (1.6 * seconds + 0.05 * share) + 1e-5;
            let leap = before.position.distance(after.position);
            prop_assert!(leap <= max, "{leap} m in {frame_us} us, {max} at most");
        }
    }
}

#[test]
fn samples_that_arrive_in_time_are_shown_unchanged() {
    for [_, frame] in shown(Curve::Orbit, (0, 0, 1), 11_111, 12_000) {
        let truth = Curve::Orbit.at(frame.sampled_at);
        assert!(frame.position.distance(truth.position) < 1e-6);
        assert!(angle_between(frame.orientation, truth.orientation) < 1e-5);
    }
}

/// A moving hand whose samples are missing for 40 ms while it reverses direction.
struct StalledHand {
    trajectory: Trajectory,
    smoother: PoseSmoother,
}

impl StalledHand {
    fn new() -> Self {
        let mut trajectory = Trajectory::new();
        for frame in Curve::Orbit.samples(START, at_ms(100), Micros::from_millis(1)) {
            trajectory.insert(frame);
        }
        let mut smoother = PoseSmoother::new();
        for ms in 90..=140 {
            let _ = smoother.show(&trajectory, at_ms(ms));
        }
        Self {
            trajectory,
            smoother,
        }
    }

    fn show(&mut self, ms: u64) -> InputFrame {
        self.smoother.show(&self.trajectory, at_ms(ms)).unwrap()
    }
}

fn elsewhere(ms: u64, metres: f32, is_jump: bool) -> InputFrame {
    let truth = Curve::Orbit.at(at_ms(ms));
    InputFrame {
        position: truth.position + Vec3::Y * metres,
        is_jump,
        ..truth
    }
}

#[test]
fn a_wrong_extrapolation_is_corrected_within_100_ms_without_a_jump() {
    let mut stall = StalledHand::new();
    let guess = stall.show(140);
    for ms in 101..=400 {
        stall.trajectory.insert(elsewhere(ms, 0.05, false));
    }
    let first = stall.show(141);
    assert!(first.position.distance(guess.position) < 8e-3);
    let left = |stall: &mut StalledHand, ms| {
        let truth = elsewhere(ms, 0.05, false);
        let shown = stall.show(ms);
        (
            shown.position.distance(truth.position),
            angle_between(shown.orientation, truth.orientation),
        )
    };
    let (way, _) = left(&mut stall, 142);
    assert!(way > 0.03, "{way}");
    let (way, angle) = left(&mut stall, 241);
    assert!(way < 1e-3 && angle < 2e-3, "{way} {angle}");
}

#[test]
fn a_jump_is_shown_at_once_even_if_its_sample_is_late() {
    for received_ms in [120, 160] {
        let mut stall = StalledHand::new();
        stall.trajectory.insert(elsewhere(received_ms, 0.4, true));
        for ms in received_ms + 1..=200 {
            stall.trajectory.insert(elsewhere(ms, 0.4, false));
        }
        let _ = stall.show(received_ms.max(141) - 1);
        let shown = stall.show(received_ms.max(141));
        let truth = elsewhere(received_ms.max(141), 0.4, false);
        assert!(
            shown.position.distance(truth.position) < 1e-6,
            "{received_ms}"
        );
    }
}

#[test]
fn forged_velocities_and_times_move_a_hand_no_faster_than_the_limit() {
    let mut stall = StalledHand::new();
    let mut before = stall.show(140).position;
    for ms in (150..2_000).step_by(10) {
        stall.trajectory.insert(InputFrame {
            linear_velocity: Vec3::X * (mix(ms) % 1_000) as f32,
            ..elsewhere(
                ms - 60 + mix(ms + 1) % 120,
                (mix(ms + 2) % 20) as f32,
                false,
            )
        });
        let shown = stall
            .smoother
            .predict(&stall.trajectory, at_ms(ms), at_ms(ms + 30));
        let position = shown.unwrap().position;
        assert!(position.distance(before) <= SPEED_M_S_MAX * 0.0101, "{ms}");
        before = position;
    }
}

#[test]
fn prediction_removes_most_of_the_distance_from_the_present_pose() {
    let errors = |limit| {
        let (mut trajectory, mut smoother) = (Trajectory::new(), PoseSmoother::new());
        let (mut way, mut angle) = (0.0, 0.0);
        for ms in (100..1_000).step_by(10) {
            trajectory.insert(Curve::Orbit.at(at_ms(ms - 15)));
            let (shown_at, truth) = (at_ms(ms - 25), Curve::Orbit.at(at_ms(ms)));
            let predicted_at = predicted_time(shown_at, at_ms(ms), limit);
            let shown = smoother
                .predict(&trajectory, shown_at, predicted_at)
                .unwrap();
            way += shown.position.distance(truth.position);
            angle += angle_between(shown.orientation, truth.orientation);
        }
        (way, angle)
    };
    let (late, predicted) = (errors(Micros::ZERO), errors(PREDICTION_MAX));
    assert!(
        predicted.0 < late.0 / 5.0 && predicted.1 < late.1 / 5.0,
        "{predicted:?}, {late:?}"
    );
    assert_eq!(
        predicted_time(at_ms(0), at_ms(90), Micros::from_secs(1)),
        at_ms(30)
    );
}

#[test]
fn prediction_does_not_cross_a_jump() {
    let mut stall = StalledHand::new();
    stall.smoother.clear();
    for ms in 101..=300 {
        stall
            .trajectory
            .insert(elsewhere(ms, if ms < 200 { 0.0 } else { 3.0 }, ms == 200));
    }
    for ms in 150..250 {
        let shown = stall
            .smoother
            .predict(&stall.trajectory, at_ms(ms), at_ms(ms + 30));
        let truth = elsewhere(ms + 30, if ms < 200 { 0.0 } else { 3.0 }, false);
        assert!(
            shown.unwrap().position.distance(truth.position) < 0.03,
            "{ms}"
        );
    }
}

#[test]
fn after_a_reset_the_trajectory_is_shown_unsmoothed() {
    let mut stall = StalledHand::new();
    for ms in 101..=200 {
        stall.trajectory.insert(elsewhere(ms, 0.05, false));
    }
    stall.smoother.clear();
    let shown = stall.show(150);
    assert_eq!(shown.position, elsewhere(150, 0.05, false).position);
}
