//! Sample thinning: leaves out samples that the receiver can interpolate.
//!
//! The samples are split recursively at the sample with the largest interpolation error, until all
//! errors are within bounds. This is the Ramer-Douglas-Peucker algorithm with a Hermite curve
//! instead of a line.

use synced_protocol::input::{Controls, InputFrame};

use super::noise::ErrorBounds;
use crate::playout::{Curve, angle_between};

/// The resolution on the wire: 1/255 for trigger and grip, 1/127 for the stick.
const AXIS_ERROR_MAX: f32 = 1.0 / 255.0;
const STICK_ERROR_MAX: f32 = 1.0 / 127.0;
/// The maximum size of the stack of ranges that remain to be split.
const DEPTH_MAX: usize = 64;

/// Marks the samples that must be sent so that the rest can be interpolated within the bounds. The
/// first and last samples are always marked, because they connect this call to the previous and
/// next calls.
pub(super) fn mark_kept(frames: &[InputFrame], bounds: ErrorBounds, kept: &mut Vec<bool>) {
    kept.clear();
    kept.resize(frames.len(), false);
    if let Some(last) = kept.len().checked_sub(1) {
        kept[0] = true;
        kept[last] = true;
        mark_between(frames, bounds, kept);
    }
}

/// Marks additional samples to send between the marked samples. The first and last samples must
/// already be marked.
pub(super) fn mark_between(frames: &[InputFrame], bounds: ErrorBounds, kept: &mut [bool]) {
    let mut from = 0;
    for to in 1..kept.len() {
        if kept[to] {
            split(frames, (from, to), bounds, kept);
            from = to;
        }
    }
}

fn split(frames: &[InputFrame], part: (usize, usize), bounds: ErrorBounds, kept: &mut [bool]) {
    let mut parts = [part; DEPTH_MAX];
    let mut waiting = 1;
    while waiting > 0 {
        waiting -= 1;
        let (from, to) = parts[waiting];
        let Some(worst) = worst_sample(&frames[from..=to], bounds) else {
            continue;
        };
        if waiting + 2 > DEPTH_MAX {
            kept[from..=to].fill(true);
            continue;
        }
        let middle = from + worst;
        kept[middle] = true;
        parts[waiting] = (from, middle);
        parts[waiting + 1] = (middle, to);
        waiting += 2;
    }
}

/// The index of the sample with the largest interpolation error, if any exceeds the bounds.
fn worst_sample(part: &[InputFrame], bounds: ErrorBounds) -> Option<usize> {
    let [from, between @ .., to] = part else {
        return None;
    };
    if between.is_empty() {
        return None;
    }
    let curve = Curve::between(from, to);
    if curve.is_jump() {
        // Receivers extrapolate until the jump, so they need the last sample before it.
        return Some(between.len());
    }
    let errors = between
        .iter()
        .map(|frame| relative_error(&curve.at(frame.sampled_at), frame, bounds));
    let mut worst = (0, 1.0);
    for (index, relative_error) in errors.enumerate() {
        if relative_error > worst.1 {
            worst = (index + 1, relative_error);
        }
    }
    (worst.0 > 0).then_some(worst.0)
}

/// The interpolation error relative to the bounds.
pub(super) fn relative_error(drawn: &InputFrame, frame: &InputFrame, bounds: ErrorBounds) -> f32 {
    if frame.is_jump || drawn.controls.buttons != frame.controls.buttons {
        return f32::INFINITY;
    }
    let position = drawn.position.distance(frame.position) / bounds.position_m;
    let angle = angle_between(drawn.orientation, frame.orientation) / bounds.angle_rad;
    position
        .max(angle)
        .max(axes_error(&drawn.controls, &frame.controls))
}

fn axes_error(drawn: &Controls, frame: &Controls) -> f32 {
    let off = |a: f32, b: f32, max: f32| (a - b).abs() / max;
    let pulled = off(drawn.trigger, frame.trigger, AXIS_ERROR_MAX);
    let gripped = off(drawn.grip, frame.grip, AXIS_ERROR_MAX);
    let [x, y] = [0, 1].map(|axis| off(drawn.stick[axis], frame.stick[axis], STICK_ERROR_MAX));
    pulled.max(gripped).max(x).max(y)
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec3};
    use proptest::prelude::*;
    use synced_protocol::{input::Precision, time::Micros};

    use super::*;

    const PRECISIONS: [Precision; 3] = [Precision::Exact, Precision::Fine, Precision::Coarse];

    /// A swinging hand, with optional noise and a hit.
    fn hand(count: usize, noise_m: f32, hit_at: Option<usize>) -> Vec<InputFrame> {
        let mut frames: Vec<_> = (0..count).map(swing).collect();
        for (index, frame) in frames.iter_mut().enumerate() {
            let wobble = (index as f32 * 2.4).sin();
            frame.position += Vec3::new(wobble, -wobble, wobble) * noise_m;
            if hit_at.is_some_and(|hit| index >= hit) {
                frame.position.y += (index - hit_at.unwrap()) as f32 * 3e-3;
                frame.linear_velocity.y += 3.0;
            }
        }
        frames
    }

    fn swing(index: usize) -> InputFrame {
        let t = index as f32 * 1e-3;
        InputFrame {
            sampled_at: Micros::from_millis(index as u64),
            position: Vec3::new((5.0 * t).sin(), 1.0, -t) * 0.4,
            orientation: Quat::from_rotation_y(2.0 * (4.0 * t).sin()),
            linear_velocity: Vec3::new(5.0 * (5.0 * t).cos(), 0.0, -1.0) * 0.4,
            angular_velocity: Vec3::Y * 8.0 * (4.0 * t).cos(),
            ..InputFrame::default()
        }
    }

    fn thinned(frames: &[InputFrame], precision: Precision) -> Vec<InputFrame> {
        let mut kept = Vec::new();
        mark_kept(frames, ErrorBounds::of(precision), &mut kept);
        let kept = frames.iter().zip(kept).filter(|(_, kept)| *kept);
        kept.map(|(frame, _)| *frame).collect()
    }

    /// The largest interpolation error of the samples that were left out, relative to the bounds.
    fn worst_error(frames: &[InputFrame], rest: &[InputFrame], precision: Precision) -> f32 {
        let drawn = |at: Micros| {
            let after = rest.partition_point(|frame| frame.sampled_at <= at);
            match rest.get(after) {
                Some(next) => Curve::between(&rest[after - 1], next).at(at),
                None => rest[after - 1],
            }
        };
        let errors = frames.iter().map(|frame| {
            relative_error(&drawn(frame.sampled_at), frame, ErrorBounds::of(precision))
        });
        errors.fold(0.0, f32::max)
    }

    proptest! {
        #[test]
        fn omitted_samples_can_be_interpolated_within_the_precision(
            count in 0..300_usize,
            noise_m in prop_oneof![Just(0.0_f32), 0.0_f32..1e-3],
            hit in prop::option::of(0..300_usize),
            precision in 0..3_usize,
        ) {
            let precision = PRECISIONS[precision];
            let frames = hand(count, noise_m, hit);
            let rest = thinned(&frames, precision);
            prop_assert!(rest.first() == frames.first() && rest.last() == frames.last());
            prop_assert!(worst_error(&frames, &rest, precision) <= 1.0);
        }
    }

    #[test]
    fn one_in_ten_samples_is_enough_for_a_smooth_swing() {
        let frames = hand(1_000, 0.0, None);
        let count = thinned(&frames, Precision::Fine).len();
        assert!(count <= 100, "{count}");
    }

    #[test]
    fn noise_above_the_precision_is_not_thinned() {
        let frames = hand(200, 5e-4, None);
        let count = thinned(&frames, Precision::Fine).len();
        assert!(count >= 180, "{count}");
    }

    #[test]
    fn the_samples_before_and_after_an_impact_are_sent() {
        let frames = hand(40, 0.0, Some(21));
        let rest = thinned(&frames, Precision::Fine);
        for index in [20, 21] {
            assert!(rest.contains(&frames[index]), "{index}");
        }
        assert!(rest.len() <= 8, "{}", rest.len());
    }

    #[test]
    fn samples_at_button_changes_and_around_jumps_are_always_sent() {
        let mut frames = hand(30, 0.0, None);
        frames[7..]
            .iter_mut()
            .for_each(|frame| frame.controls.buttons = 1);
        frames[15].is_jump = true;
        let rest = thinned(&frames, Precision::Fine);
        let indices = rest.iter().map(|frame| frame.sampled_at.0 / 1_000);
        assert!(
            indices.eq([0, 6, 7, 14, 15, 29]) || rest.len() <= 7,
            "{rest:?}"
        );
        for index in [7, 14, 15] {
            assert!(rest.contains(&frames[index]), "{index}");
        }
    }

    #[test]
    fn a_steadily_pulled_trigger_needs_no_intermediate_samples() {
        let mut frames = hand(5, 0.0, None);
        for (index, frame) in frames.iter_mut().enumerate() {
            frame.controls.trigger = 0.1 * index as f32;
        }
        assert_eq!(thinned(&frames, Precision::Fine).len(), 2);
        frames[2].controls.trigger = 0.9;
        assert_eq!(thinned(&frames, Precision::Fine).len(), 5);
    }
}
