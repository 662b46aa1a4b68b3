//! Tests the velocity of a throw, fitted to noisy samples.

use glam::Vec3;
use synced_client::playout::{Trajectory, fit_velocity};
use synced_protocol::{
    input::{InputFrame, Precision, decode_batch, encode_batch},
    time::Micros,
};
use synced_testbed::motion::{Curve, START, THROW_RELEASE, add_noise};

use crate::measures::at_ms;

const WINDOW: Micros = Micros::from_millis(50);

fn release() -> Micros {
    START + THROW_RELEASE
}

/// A throw at 1 kHz up to its release, with sensor noise and without velocities.
fn noisy_throw(seed: u64) -> Vec<InputFrame> {
    let mut frames = Curve::Throw.samples(START, release(), Micros::from_millis(1));
    add_noise(&mut frames, seed);
    for frame in &mut frames {
        frame.linear_velocity = Vec3::NAN;
        frame.angular_velocity = Vec3::NAN;
    }
    frames
}

/// The 99th percentile of an error over 500 throws.
fn p99(error: impl Fn(u64) -> f32) -> f32 {
    let mut errors: Vec<_> = (0..500).map(error).collect();
    errors.sort_by(f32::total_cmp);
    errors[errors.len() * 99 / 100]
}

#[test]
fn the_velocity_of_a_throw_is_fitted_within_two_percent_despite_noise() {
    let truth = Curve::Throw.at(release());
    let found = |seed| fit_velocity(&noisy_throw(seed), WINDOW).unwrap();
    let linear = p99(|seed| found(seed).linear.distance(truth.linear_velocity));
    let angular = p99(|seed| found(seed).angular.distance(truth.angular_velocity));
    let [linear, angular] = [
        linear / truth.linear_velocity.length(),
        angular / truth.angular_velocity.length(),
    ];
    assert!(linear < 0.02, "{linear}");
    assert!(angular < 0.04, "{angular}");
}

#[test]
fn without_noise_the_error_is_half_a_percent_at_any_sample_rate() {
    for interval in [1, 4, 8].map(Micros::from_millis) {
        let frames = Curve::Throw.samples(START, at_ms(600), interval);
        for end in (60_000 / interval.0) as usize..frames.len() {
            let found = fit_velocity(&frames[..=end], WINDOW).unwrap();
            let truth = frames[end];
            let error = found.linear.distance(truth.linear_velocity);
            assert!(error < 0.025, "{error} at {end} every {interval:?}");
            let error = found.angular.distance(truth.angular_velocity);
            assert!(error < 0.1, "{error} at {end} every {interval:?}");
        }
    }
}

#[test]
fn samples_before_the_window_or_before_a_jump_are_ignored() {
    let truth = Curve::Orbit.at(at_ms(200));
    let far = |frame: &mut InputFrame| frame.position += Vec3::X * 100.0;
    let mut frames = Curve::Orbit.samples(START, at_ms(200), Micros::from_millis(1));
    frames[..150].iter_mut().for_each(far);
    let found = fit_velocity(&frames, WINDOW).unwrap();
    assert!(found.linear.distance(truth.linear_velocity) < 0.01);
    frames[150..170].iter_mut().for_each(far);
    frames[170].is_jump = true;
    let found = fit_velocity(&frames, WINDOW).unwrap();
    assert!(found.linear.distance(truth.linear_velocity) < 0.01);
}

#[test]
fn the_fit_uses_a_lower_degree_for_few_samples_and_the_velocity_of_a_single_one() {
    let frames = Curve::Ballistic.samples(START, at_ms(40), Micros::from_millis(10));
    let truth = frames[4].linear_velocity;
    for count in 2..=5 {
        let found = fit_velocity(&frames[5 - count..], WINDOW).unwrap();
        assert!(found.linear.distance(truth) < 0.25, "{count}: {found:?}");
    }
    let found = fit_velocity(&frames[4..], WINDOW).unwrap();
    assert_eq!(found.linear, truth);
    assert_eq!(fit_velocity(&[], WINDOW), None);
}

#[test]
fn a_range_of_a_trajectory_can_be_fitted_directly() {
    let mut trajectory = Trajectory::new();
    for frame in noisy_throw(1) {
        trajectory.insert(frame);
    }
    let found = fit_velocity(trajectory.range(START, release()), WINDOW);
    assert_eq!(found, fit_velocity(&noisy_throw(1), WINDOW));
    assert!(found.is_some());
}

/// A motion's samples as another player receives them: one per batch, quantized.
fn quantised(motion: Curve, until: Micros, interval: Micros) -> Vec<InputFrame> {
    let all = motion.samples(until - Micros::from_millis(60), until, interval);
    let mut received = Vec::new();
    for frame in all {
        let mut batch = Vec::new();
        encode_batch(&[frame], Precision::Fine, until, &mut batch);
        decode_batch(&batch, until, |frame| received.push(frame)).unwrap();
    }
    received
}

#[test]
fn thinned_and_quantised_samples_give_the_velocity_within_two_percent() {
    for interval in [4, 10, 20].map(Micros::from_millis) {
        for ms in 100..1_000 {
            let truth = Curve::Throw.at(at_ms(ms));
            let frames = quantised(Curve::Throw, at_ms(ms), interval);
            let found = fit_velocity(&frames, WINDOW).unwrap();
            let off = found.linear.distance(truth.linear_velocity);
            assert!(off < 0.02 * 5.0, "{off} m/s every {interval:?}");
            let off = found.angular.distance(truth.angular_velocity);
            assert!(off < 0.02 * 7.5, "{off} rad/s every {interval:?}");
        }
    }
}
