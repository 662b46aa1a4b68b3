//! With packet loss, hands are ten times closer to the truth than by Godot's own means, at no more bytes (see `scripts/measure-hands`).

use std::time::Duration;

use synced_tests::{
    Failure, Outcome,
    hands::{HandsComparison, Measurement, Tuning, report},
    relay::Network,
};

const SECONDS: f64 = 200.0;
const SETTLING: Duration = Duration::from_secs(4);
const ROUNDS: u32 = 2;
/// The packet loss each way, per mille.
const LOST_PERMILLE: u16 = 50;
/// How many times smaller the 99th percentile of errors must be with packet loss.
const TIMES_CLOSER: f64 = 10.0;
/// On a busy machine Godot's own means send less, since they send once a frame.
const BYTES_SLACK: f64 = 1.1;
/// Twice its precision: once for rounding, once for omitted samples.
const GOOD_P99_MM_MAX: f64 = 2.0;
/// The least frame rate for a fair comparison.
const FRAMES_A_SECOND_MIN: f64 = 20.0;

#[test]
fn with_packet_loss_hands_are_ten_times_truer_than_by_godots_own_means() -> Outcome {
    let mut comparison = HandsComparison::begin("hands", &Tuning::THRIFTY, SECONDS, 1)?;
    let networks = [Network::default(), Network::losing(LOST_PERMILLE)];
    let [good, bad] = networks.map(|network| comparison.measure(network, SETTLING, ROUNDS));
    let (good, bad) = (good?, bad?);
    comparison.end()?;
    println!("{}", report::markdown(&Tuning::THRIFTY, &[good, bad]));
    if good.is_disturbed() || bad.is_disturbed() {
        let reason = "the machine stalled the players or lowered their frame rate";
        return Err(Failure::inconclusive(reason));
    }
    for measurement in [&good, &bad] {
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
    let [ours, theirs] = [bad.synced.errors, bad.built_in.errors];
    assert!(ours.p99_mm * TIMES_CLOSER <= theirs.p99_mm, "{bad:?}");
    assert!(ours.p99_deg * TIMES_CLOSER <= theirs.p99_deg, "{bad:?}");
    Ok(())
}

/// Checks that both pairs of hands moved, and that packets were lost on a bad network only.
fn assert_comparable(measurement: &Measurement) {
    let Measurement {
        synced, built_in, ..
    } = measurement;
    let frames_min = measurement.seconds * FRAMES_A_SECOND_MIN;
    for frames in [synced.frames, built_in.frames] {
        assert!(frames as f64 >= frames_min, "{frames} frames");
    }
    assert!(
        built_in.errors.mean_mm > 0.05,
        "did its hands move? {measurement:?}"
    );
    let is_lossy = measurement.network != Network::default();
    for traffic in [synced.sender, synced.receiver, built_in.traffic] {
        assert_eq!(
            traffic.up.lost + traffic.down.lost > 0,
            is_lossy,
            "{traffic:?}"
        );
    }
}
