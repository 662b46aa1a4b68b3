//! Under packet loss, hands are ten times more accurate than with `MultiplayerSynchronizer`, at no
//! more bandwidth. See `scripts/bench --only hands`.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome,
    distribution::Distribution,
    hands::{Errors, HandsComparison, Measurement, Tuning},
};
use synced_transport::NetworkConditions;

const SECONDS: f64 = 200.0;
const SETTLING: Duration = Duration::from_secs(4);
const ROUNDS: u32 = 2;
/// The lossy network is measured this many times, and the medians are compared. A single random
/// burst of losses can determine the 99th percentile of one measurement.
const MEASUREMENTS: usize = 3;
/// The packet loss in each direction, per mille.
const LOSS: f64 = 0.05;
/// How many times smaller the 99th percentile of errors must be with packet loss.
const TIMES_CLOSER: f64 = 10.0;
/// On a busy machine `MultiplayerSynchronizer` sends less, because it sends once per frame.
const BYTES_SLACK: f64 = 1.1;
/// Twice the tracker's precision: once for quantization, and once for omitted samples.
const GOOD_P99_MM_MAX: f64 = 2.0;
/// The minimum frame rate for a fair comparison.
const FRAMES_PER_SECOND_MIN: f64 = 20.0;

#[test]
fn with_loss_hands_are_ten_times_more_accurate_than_with_multiplayer_synchronizer() -> Outcome {
    let mut comparison = HandsComparison::begin("hands", &Tuning::THRIFTY, SECONDS, 1)?;
    let good = comparison.measure(NetworkConditions::default(), SETTLING, 1)?;
    let mut all = vec![good];
    for index in 0..MEASUREMENTS {
        let settling = if index == 0 { SETTLING } else { Duration::ZERO };
        all.push(comparison.measure(NetworkConditions::losing(LOSS), settling, ROUNDS)?);
    }
    comparison.end()?;
    all.iter().for_each(|it| println!("{it:?}"));
    if all.iter().any(Measurement::is_disturbed) {
        let reason =
            "the machine stalled the players, lowered their frame rate or skewed their clocks";
        return Err(Failure::inconclusive(reason));
    }
    for measurement in &all {
        assert_comparable(measurement);
        let [ours, theirs] = [
            measurement.synced_bandwidth(),
            measurement.built_in_bandwidth(),
        ];
        assert!(
            ours.bytes_per_second <= BYTES_SLACK * theirs.bytes_per_second,
            "{measurement:?}"
        );
    }
    assert!(good.synced.errors.p99_mm <= GOOD_P99_MM_MAX, "{good:?}");
    let bad = &all[1..];
    for p99 in [|it: Errors| it.p99_mm, |it: Errors| it.p99_deg] {
        let ours = Distribution::from_iter(bad.iter().map(|it| p99(it.synced.errors))).median();
        let theirs = Distribution::from_iter(bad.iter().map(|it| p99(it.built_in.errors))).median();
        assert!(ours * TIMES_CLOSER <= theirs, "{ours} against {theirs}");
    }
    Ok(())
}

/// Checks that both pairs of hands moved, and that packets were lost on a bad network only.
fn assert_comparable(measurement: &Measurement) {
    let Measurement {
        synced, built_in, ..
    } = measurement;
    let frames_min = measurement.seconds * FRAMES_PER_SECOND_MIN;
    for frames in [synced.frames, built_in.frames] {
        assert!(frames as f64 >= frames_min, "{frames} frames");
    }
    assert!(
        built_in.errors.mean_mm > 0.05,
        "did its hands move? {measurement:?}"
    );
    let is_lossy = measurement.network != NetworkConditions::default();
    for traffic in [synced.sender, synced.receiver, built_in.traffic] {
        assert_eq!(
            traffic.up.lost + traffic.down.lost > 0,
            is_lossy,
            "{traffic:?}"
        );
    }
}
