//! Tests trajectories whose samples arrive in any order.

use glam::{Quat, Vec3};
use proptest::prelude::*;
use synced_client::playout::{
    EXTRAPOLATION_MAX, HERMITE_SPAN_MAX, HISTORY, TRAJECTORY_SAMPLES_MAX, Trajectory,
};
use synced_protocol::{
    input::{Controls, InputFrame},
    time::Micros,
};
use synced_testbed::motion::{Curve, START};

use crate::measures::{angle_between, at_ms};

fn thrown(ms: u64) -> InputFrame {
    InputFrame {
        controls: Controls {
            buttons: ms as u16,
            trigger: ms as f32 / 1e4,
            ..Controls::default()
        },
        ..Curve::Ballistic.at(at_ms(ms))
    }
}

fn filled(times_ms: impl IntoIterator<Item = u64>) -> Trajectory {
    let mut trajectory = Trajectory::new();
    for ms in times_ms {
        assert!(trajectory.insert(thrown(ms)));
    }
    trajectory
}

fn times(trajectory: &Trajectory) -> Vec<u64> {
    let all = trajectory.range(Micros::ZERO, Micros(u64::MAX));
    all.map(|frame| frame.sampled_at.since(START).0 / 1_000)
        .collect()
}

#[test]
fn a_throw_is_interpolated_to_a_tenth_of_a_millimetre_over_90_ms() {
    let trajectory = filled((0..=900).step_by(90));
    for ms in 0..=900 {
        let shown = trajectory.sample_at(at_ms(ms)).unwrap();
        let truth = thrown(ms);
        assert!(shown.position.distance(truth.position) < 1e-4, "{ms} ms");
        assert!(
            shown.linear_velocity.distance(truth.linear_velocity) < 1e-3,
            "{ms} ms"
        );
        assert!(
            angle_between(shown.orientation, truth.orientation) < 1e-4,
            "{ms} ms"
        );
        assert_eq!(shown.sampled_at, at_ms(ms));
    }
}

#[test]
fn a_drum_hit_is_interpolated_to_a_centimetre_at_100_hz_and_0_4_mm_at_1_khz() {
    let worst = |interval| {
        let mut trajectory = Trajectory::new();
        for frame in Curve::Drum.samples(START, at_ms(500), interval) {
            trajectory.insert(frame);
        }
        let errors = (0..5_000).map(|index| {
            let at = START + Micros(index * 100);
            let shown = trajectory.sample_at(at).unwrap();
            shown.position.distance(Curve::Drum.at(at).position)
        });
        errors.fold(0.0, f32::max)
    };
    let (coarse, fine) = (
        worst(Micros::from_millis(10)),
        worst(Micros::from_millis(1)),
    );
    assert!(coarse < 1e-2, "{coarse}");
    assert!(fine < 4e-4, "{fine}");
}

#[test]
fn a_trajectory_is_constant_before_its_start_and_extrapolated_after_its_end() {
    assert_eq!(Trajectory::new().sample_at(START), None);
    let trajectory = filled([5, 6]);
    assert_eq!(trajectory.sample_at(START), Some(thrown(5)));
    let last = thrown(6);
    let carried = trajectory.sample_at(at_ms(16)).unwrap();
    let way = carried.position - last.position;
    assert!(way.distance(last.linear_velocity * 0.01) < 0.02 * way.length());
    let held = trajectory.sample_at(at_ms(6) + EXTRAPOLATION_MAX);
    assert_eq!(trajectory.sample_at(at_ms(5_000)), held);
}

#[test]
fn a_button_changes_exactly_at_its_sample() {
    let trajectory = filled([1, 2]);
    let buttons = |at| trajectory.sample_at(at).unwrap().controls.buttons;
    assert_eq!([buttons(at_ms(2) - Micros(1)), buttons(at_ms(2))], [1, 2]);
}

#[test]
fn a_long_gap_is_interpolated_linearly() {
    let gap = HERMITE_SPAN_MAX + Micros(1);
    let mut trajectory = filled([0]);
    let end = InputFrame {
        sampled_at: START + gap,
        linear_velocity: Vec3::X * 100.0,
        ..thrown(100)
    };
    trajectory.insert(end);
    let middle = trajectory.sample_at(START + Micros(gap.0 / 2)).unwrap();
    let straight = thrown(0).position.lerp(end.position, 0.5);
    assert!(middle.position.distance(straight) < 1e-4);
    let even = (end.position - thrown(0).position) / gap.as_secs_f64() as f32;
    assert!(middle.linear_velocity.distance(even) < 1e-3);
}

#[test]
fn a_trajectory_keeps_two_seconds_and_rejects_older_samples() {
    let mut trajectory = filled((0..=3_000).step_by(100));
    assert_eq!(times(&trajectory).first(), Some(&1_000));
    assert!(!trajectory.insert(thrown(999)));
    assert!(trajectory.insert(thrown(1_001)));
    assert_eq!(
        trajectory.oldest().unwrap().sampled_at,
        at_ms(3_000) - HISTORY
    );
}

#[test]
fn a_full_trajectory_drops_its_oldest_sample_only_for_a_newer_sample() {
    let mut trajectory = Trajectory::new();
    let sample = |index: u64| InputFrame {
        sampled_at: START + Micros(index * 100),
        ..InputFrame::default()
    };
    for index in (0..=2 * TRAJECTORY_SAMPLES_MAX as u64).step_by(2) {
        trajectory.insert(sample(index));
    }
    assert_eq!(times(&trajectory).len(), TRAJECTORY_SAMPLES_MAX);
    assert_eq!(trajectory.oldest(), Some(&sample(2)));
    assert!(!trajectory.insert(sample(1)), "older than all others");
    assert!(trajectory.insert(sample(5)));
    assert_eq!(trajectory.oldest(), Some(&sample(4)));
}

#[test]
fn a_range_includes_both_ends() {
    let trajectory = filled([1, 2, 3, 4]);
    let range = |from, to| {
        let range = trajectory.range(at_ms(from), at_ms(to));
        range
            .map(|frame| frame.controls.buttons)
            .collect::<Vec<_>>()
    };
    assert_eq!(range(2, 3), [2, 3]);
    assert_eq!(range(0, 9), [1, 2, 3, 4]);
    assert!(range(5, 9).is_empty() && range(3, 2).is_empty());
}

#[test]
fn a_jump_is_detected_at_the_time_of_its_sample() {
    let mut trajectory = filled([1, 2, 3, 5]);
    trajectory.insert(InputFrame {
        is_jump: true,
        ..thrown(4)
    });
    let jumped = |after, until| trajectory.jumped(at_ms(after), at_ms(until));
    assert!(jumped(3, 4) && jumped(1, 9));
    assert!(!jumped(1, 3) && !jumped(4, 9));
}

proptest! {
    #[test]
    fn the_order_and_repetition_of_samples_do_not_matter(
        order in Just((0..200_u64).collect::<Vec<_>>()).prop_shuffle(),
        again in prop::collection::vec(0..200_u64, 50),
    ) {
        let mut trajectory = Trajectory::new();
        for index in &order {
            prop_assert!(trajectory.insert(thrown(*index)));
        }
        for index in again {
            prop_assert!(!trajectory.insert(thrown(index)));
        }
        prop_assert_eq!(times(&trajectory), (0..200).collect::<Vec<_>>());
    }

    #[test]
    fn a_trajectory_passes_through_its_samples_and_is_always_a_valid_pose(
        gaps in prop::collection::vec(
            (1..200_000_u64, prop::array::uniform12(-40.0_f32..40.0)),
            1..20,
        ),
        looks in prop::collection::vec(0..50_000_u64, 1..100),
    ) {
        let mut at = START;
        let mut trajectory = Trajectory::new();
        let mut frames = Vec::new();
        for (gap, raw) in gaps {
            at = at + Micros(gap);
            let three = |from: usize| Vec3::from_slice(&raw[from..]);
            frames.push(InputFrame {
                sampled_at: at,
                position: three(0),
                orientation: Quat::from_scaled_axis(three(3)),
                linear_velocity: three(6),
                angular_velocity: three(9),
                ..InputFrame::default()
            });
        }
        frames.retain(|frame| at.since(frame.sampled_at) <= HISTORY);
        frames.iter().rev().for_each(|frame| { trajectory.insert(*frame); });
        for frame in &frames {
            prop_assert_eq!(trajectory.sample_at(frame.sampled_at), Some(*frame));
        }
        let mut at = START;
        for look in looks {
            at = at + Micros(look);
            let shown = trajectory.sample_at(at).unwrap();
            prop_assert!(shown.orientation.is_normalized());
            prop_assert!(shown.position.is_finite() && shown.linear_velocity.is_finite());
            prop_assert!(shown.angular_velocity.is_finite());
        }
    }

    #[test]
    fn a_trajectory_is_continuous_between_samples(
        motion in 0..4_usize,
        interval_ms in 1..40_u64,
        from_ms in 0..500_u64,
    ) {
        let motion = Curve::LIVELY[motion];
        let mut trajectory = Trajectory::new();
        for frame in motion.samples(START, at_ms(700), Micros::from_millis(interval_ms)) {
            trajectory.insert(frame);
        }
        // A cubic across a drum hit is up to 50% faster than at its ends.
        let max = 1.6 * motion.speed_max() * 1e-4 + 1e-6;
        for step in 0..1_000 {
            let [a, b] = [step, step + 1].map(|step| {
                trajectory.sample_at(at_ms(from_ms) + Micros(step * 100)).unwrap().position
            });
            prop_assert!(a.distance(b) <= max, "{} m in 0.1 ms", a.distance(b));
        }
    }
}
