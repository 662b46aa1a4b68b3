//! Displayed hands are nearer to the real ones than with `MultiplayerSynchronizer`. See
//! `scripts/bench --only hands`.

use std::time::Duration;

use synced_harness::{
    Failure, Outcome,
    hands::{HandsComparison, HandsSetup, Measurement},
};
use synced_protocol::time::Micros;
use synced_testbed::motion::Clip;
use synced_transport::NetworkConditions;

const SPAN: Duration = Duration::from_secs(12);
const OVERSHOOT_MM_MAX: f64 = 15.0;

#[test]
fn on_loopback_hands_are_within_millimeters_of_the_present() -> Outcome {
    let measured = compare("hands", NetworkConditions::default())?;
    let ours = measured.synced.errors.accuracy;
    assert!(ours.mean_mm <= 5.0 && ours.p99_mm <= 20.0, "{ours:?}");
    assert!(ours.overshoot_mm <= OVERSHOOT_MM_MAX, "{ours:?}");
    Ok(())
}

#[test]
fn with_latency_and_loss_the_error_is_below_half_of_multiplayer_synchronizers() -> Outcome {
    let link = NetworkConditions::losing(0.05).with_round_trip(Micros::from_millis(20));
    let Measurement {
        synced, built_in, ..
    } = compare("hands-lossy", link)?;
    for traffic in [synced.sender, synced.receiver, built_in.traffic] {
        assert!(traffic.up.lost + traffic.down.lost > 0, "{traffic:?}");
    }
    Ok(())
}

/// Measures both systems, and checks that `SyncedNode` has less than half of the error.
fn compare(name: &str, link: NetworkConditions) -> Outcome<Measurement> {
    let setup = HandsSetup::playing(&Clip::lively(), SPAN.as_secs_f64(), link, 1);
    let mut comparison = HandsComparison::begin(name, setup)?;
    let measured = comparison.measure(SPAN)?;
    comparison.end()?;
    println!("{measured:?}");
    if measured.is_disturbed() {
        let reason =
            "the machine stalled the players, lowered their frame rate or skewed their clocks";
        return Err(Failure::inconclusive(reason));
    }
    let [ours, theirs] =
        [measured.synced.errors, measured.built_in.errors].map(|errors| errors.accuracy);
    assert!(
        theirs.overshoot_mm < 1.0,
        "its hands do not follow the motion"
    );
    assert!(2.0 * ours.mean_mm < theirs.mean_mm && 2.0 * ours.p99_mm < theirs.p99_mm);
    Ok(measured)
}
