//! Tests the shown hand of another player against the true motion.

use synced_client::playout::{Trajectory, fit_velocity};
use synced_protocol::{input::Precision, time::Micros};
use synced_testbed::{
    NetworkConditions,
    motion::{Curve, START, THROW_RELEASE},
};

use crate::{
    common::{ms, network::EPOCH_OFFSET},
    measures::at_ms,
    tracked_hand::{ANN, BOB, TrackedHand, bursts_of_two, path},
};

#[test]
fn bursts_of_two_lost_datagrams_in_either_direction_lose_no_sample() {
    for up in [true, false] {
        let mut scene = TrackedHand::new(path(0, 0), 1, false);
        if up {
            scene.net.set_filter(bursts_of_two());
        } else {
            scene.net.set_filter_down(bursts_of_two());
        }
        scene.play(Curve::Orbit, Micros::from_secs(4));
        assert_eq!(scene.received(), 4_000);
    }
}

#[test]
fn a_thinned_trajectory_keeps_its_precision_with_bursts_of_two_losses() {
    // Thinning and quantization may each cause the maximum error.
    let max = Precision::Fine.position_error_m_max() * 2.2;
    let most_angle = Precision::Fine.orientation_error_rad_max() * 2.2;
    for motion in [Curve::Orbit, Curve::Throw, Curve::Drum] {
        for pace in [4, 10] {
            let mut scene = TrackedHand::new_at(path(0, 0), 1, true, ms(pace));
            scene.net.set_filter(bursts_of_two());
            scene.play(motion, Micros::from_secs(4));
            let (way, angle) = scene.screen.drawn;
            assert!(way < max, "{motion:?} every {pace} ms: {way}");
            assert!(angle < most_angle, "{motion:?} every {pace} ms: {angle}");
            let counters = &scene.net.client(ANN).game.stats.counters;
            assert!(counters.samples_thinned > 2_000, "{counters:?}");
        }
    }
}

/// Returns the 99th percentile of the errors, in millimeters and degrees, and the largest jump in
/// millimeters that the hand's own motion does not explain.
fn errors(motion: Curve, path: NetworkConditions) -> (f32, f32, f32) {
    let mut scene = TrackedHand::new(path, 7, true);
    scene.play(motion, Micros::from_secs(6));
    let (metres, radians) = scene.screen.p99();
    let leap = scene.screen.leap_max;
    (metres * 1e3, radians.to_degrees(), leap * 1e3)
}

#[test]
fn without_jitter_the_error_is_below_0_15_mm_at_any_loss() {
    for motion in [Curve::Orbit, Curve::Throw, Curve::Drum] {
        let (calm, calm_angle, _) = errors(motion, path(0, 0));
        assert!(calm < 0.15, "{motion:?}: {calm} mm");
        assert!(calm_angle < 0.05, "{motion:?}: {calm_angle} degrees");
        for loss_percent in [1, 5, 10] {
            let (lossy, angle, _) = errors(motion, path(loss_percent, 0));
            let ratio = (lossy / calm).max(angle / calm_angle);
            assert!(ratio < 2.0, "{motion:?} at {loss_percent} %: {ratio}");
        }
    }
}

#[test]
fn with_20_ms_of_jitter_the_error_is_below_the_distance_moved_in_1_ms() {
    for motion in [Curve::Orbit, Curve::Throw, Curve::Drum] {
        for loss_percent in [0, 5, 10] {
            let (millimetres, degrees, leap) = errors(motion, path(loss_percent, 20));
            let max = motion.speed_max();
            assert!(millimetres < max, "{motion:?}: {millimetres} mm");
            assert!(degrees < 0.5, "{motion:?}: {degrees} degrees");
            assert!(leap < 3.0, "{motion:?}: {leap} mm");
        }
    }
}

#[test]
fn with_5_percent_loss_in_each_direction_one_in_300_samples_is_missing() {
    let mut scene = TrackedHand::new(path(5, 0), 3, false);
    scene.play(Curve::Orbit, Micros::from_secs(6));
    assert!(scene.received() >= 5_980, "{}", scene.received());
    let stats = &scene.net.client(ANN).game.stats.live;
    assert!(stats.redundancy <= 3, "{stats:?}");
    assert!(stats.up_loss.abs_diff(500) < 250, "{stats:?}");
    assert!(stats.peers_loss.abs_diff(975) < 350, "{stats:?}");
    assert!(stats.bits_per_sample > 0, "{stats:?}");
}

#[test]
fn the_playout_delay_follows_the_jitter_of_the_network() {
    let delay_after = |scene: &mut TrackedHand, jitter_ms, span| {
        scene.net.client_conditions_mut().jitter = ms(jitter_ms);
        scene.play(Curve::Orbit, span);
        let stats = &scene.net.client(BOB).game.stats.live;
        Micros(stats.playout_delay_us_max)
    };
    let mut scene = TrackedHand::new(path(0, 0), 5, true);
    let calm = delay_after(&mut scene, 0, Micros::from_secs(3));
    // Two one-way delays of 10 ms, the batch interval of 4 ms and the sample interval of 1 ms.
    assert!((ms(25)..ms(28)).contains(&calm), "{calm:?}");
    let rough = delay_after(&mut scene, 20, Micros::from_secs(3));
    assert!((ms(45)..ms(70)).contains(&rough), "{rough:?}");
    let calm_again = delay_after(&mut scene, 0, Micros::from_secs(12));
    assert!((ms(25)..ms(30)).contains(&calm_again), "{calm_again:?}");
}

/// Plays a motion over two links with 5% loss each. Returns the end of the receiver's trajectory,
/// and a conversion from session time to motion time.
fn seen_by_another(motion: Curve, span: Micros) -> (Trajectory, impl Fn(Micros) -> Micros) {
    let mut scene = TrackedHand::new(path(5, 0), 11, true);
    let begun = scene.net.now();
    scene.play(motion, span);
    let mut trajectory = scene.screen.trajectory;
    for (_, frame) in scene.net.client_mut(BOB).game.arrivals.drain(..) {
        trajectory.insert(frame);
    }
    (trajectory, move |session: Micros| {
        START + (session - EPOCH_OFFSET).since(begun)
    })
}

#[test]
fn another_player_sees_the_velocity_of_a_throw_within_two_percent() {
    let (trajectory, in_motion) = seen_by_another(Curve::Throw, ms(2_400));
    let release = ms(2_000) + THROW_RELEASE;
    let mut all = trajectory.range(Micros::ZERO, Micros(u64::MAX));
    let newest = all
        .rfind(|frame| in_motion(frame.sampled_at) <= START + release)
        .unwrap();
    let truth = Curve::Throw.at(in_motion(newest.sampled_at));
    assert!(truth.linear_velocity.length() > 4.9);
    let window = ms(50);
    let before = trajectory.range(newest.sampled_at - window, newest.sampled_at);
    let fitted = fit_velocity(before, window).unwrap();
    let drawn = trajectory.sample_at(newest.sampled_at - ms(1)).unwrap();
    for velocity in [fitted.linear, drawn.linear_velocity] {
        let off = velocity.distance(truth.linear_velocity) / truth.linear_velocity.length();
        assert!(off < 0.02, "{off}");
    }
    let off = fitted.angular.distance(truth.angular_velocity) / truth.angular_velocity.length();
    assert!(off < 0.02, "{off}");
}

#[test]
fn another_player_sees_a_drum_hit_within_two_milliseconds() {
    let (trajectory, in_motion) = seen_by_another(Curve::Drum, ms(2_400));
    let newest = trajectory.newest().unwrap().sampled_at;
    let height = |at: Micros| trajectory.sample_at(at).unwrap().position.y;
    // The hits are 100 ms after each quarter of a second.
    for hit in [1_100, 1_350, 1_600, 1_850, 2_100] {
        let near = (0..80_000)
            .map(|step| newest - Micros(1_500_000) + Micros(step * 20))
            .filter(|at| in_motion(*at).offset_from(at_ms(hit)).abs() < 50_000)
            .min_by(|a, b| height(*a).total_cmp(&height(*b)))
            .unwrap();
        let off = in_motion(near).offset_from(at_ms(hit));
        assert!(off.abs() < 2_000, "{off} us");
    }
}
