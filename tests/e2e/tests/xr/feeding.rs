//! Tests the feeder against the real driver, because other tests use its poses as ground truth.

use std::{thread, time::Duration};

use synced_harness::{
    Failure, Outcome,
    clock::{self, Nanos},
    feeder::{Feeder, Motions},
};

use crate::fixture::XrFixture;

/// This many new poses show that the feeder works.
const MORE_POSES: usize = 50;
const WAIT_TIME_MAX: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(5);

#[test]
fn the_feeder_pauses_disconnects_and_resumes() -> Outcome {
    let fixture = XrFixture::begin("xr-feeding", Motions::circles(600.0))?;
    let feeder = &fixture.feeder;
    until_more(feeder)?;
    feeder.pause();
    until(|| is_still(feeder))?;
    assert!(feeder.is_connected());
    let last_sent = feeder.fed().last().map(|fed| fed.seconds);
    feeder.resume();
    until_more(feeder)?;
    assert!(
        feeder.fed().last().map(|fed| fed.seconds) > last_sent,
        "the motions' time must keep running during a pause"
    );
    feeder.disconnect();
    until(|| !feeder.is_connected())?;
    feeder.resume();
    until_more(feeder)
}

#[test]
fn a_runtime_that_was_restarted_is_fed_again() -> Outcome {
    let mut fixture = XrFixture::begin("xr-feeding-again", Motions::circles(600.0))?;
    until_more(&fixture.feeder)?;
    fixture.monado.kill()?;
    until(|| !fixture.feeder.is_connected())?;
    fixture.monado.restart()?;
    until_more(&fixture.feeder)
}

#[test]
fn the_pose_at_a_given_time_is_the_last_pose_sent_before_it() -> Outcome {
    let fixture = XrFixture::begin("xr-feeding-truth", Motions::circles(600.0))?;
    until_more(&fixture.feeder)?;
    let fed = fixture.feeder.fed();
    for pair in fed.windows(2) {
        let between = Nanos(pair[0].sent_at.0.midpoint(pair[1].sent_at.0));
        assert_eq!(fixture.feeder.fed_before(between), Some(pair[0]));
        assert!(pair[0].sent_at < pair[1].sent_at && pair[0].seconds < pair[1].seconds);
    }
    assert_eq!(fixture.feeder.fed_before(Nanos(fed[0].sent_at.0 - 1)), None);
    Ok(())
}

fn until_more(feeder: &Feeder) -> Outcome {
    let before = feeder.fed().len();
    until(|| feeder.fed().len() >= before + MORE_POSES)
}

/// Whether nothing is sent for several intervals.
fn is_still(feeder: &Feeder) -> bool {
    let before = feeder.fed().len();
    thread::sleep(10 * POLL);
    feeder.fed().len() == before
}

fn until(condition: impl Fn() -> bool) -> Outcome {
    let deadline = clock::now() + WAIT_TIME_MAX;
    while !condition() {
        if clock::now() > deadline {
            return Err(Failure::new("timed out waiting for the feeder"));
        }
        thread::sleep(POLL);
    }
    Ok(())
}
