//! Another player can find events between two frames in the samples: the release of a throw, and a
//! drum hit.

use std::{
    thread,
    time::{Duration, SystemTime},
};

use glam::DVec3;
use synced_harness::{
    Failure, Outcome,
    hands::{GroundTruth, HANDS, HandsComparison, HandsSetup},
    player::Player,
};
use synced_transport::NetworkConditions;

const SECONDS: f64 = 40.0;
/// The packet loss each way, per mille.
const LOSS: f64 = 0.05;
const SETTLING: Duration = Duration::from_secs(3);
/// How long after an event its samples are read. Players keep samples for two seconds.
const LOOKED_AFTER_USEC: f64 = 700_000.0;
/// The search window on each side of a hit.
const AROUND_HIT_USEC: f64 = 60_000.0;
const RELEASES: usize = 4;
const HITS: usize = 12;
/// The maximum relative error of a velocity.
const VELOCITY_ERROR_MAX: f64 = 0.02;
/// The maximum error of a hit's time.
const HIT_ERROR_USEC_MAX: f64 = 2_000.0;
/// One in this many events may be inexact, because all copies of its samples can be lost.
const EVENTS_PER_INEXACT: usize = 4;
/// The largest difference between session time and the wall clock at which times can be compared.
const CLOCK_OFFSET_USEC_MAX: f64 = 500.0;
/// The minimum speed of a drummer's hand just before a hit, in m/s.
const STRIKING_MPS: f64 = 1.0;

/// A release or hit: its time on this machine's clock, and the hand.
#[derive(Debug, Clone, Copy)]
struct Mark {
    at_usec: f64,
    hand: usize,
}

#[test]
fn releases_and_hits_are_seen_exactly_despite_packet_loss() -> Outcome {
    let mut comparison =
        HandsComparison::begin("hands-marks", HandsSetup::within_reach(SECONDS, 7))?;
    comparison.set_network(NetworkConditions::losing(LOSS));
    thread::sleep(SETTLING);
    let truths = comparison.receiver().1.clone();
    let releases = marks(&truths, |truth| truth.motion().releases());
    let hits = marks(&truths, |truth| truth.motion().hits());
    let (mut found, mut inexact) = ((0, 0), (0, 0));
    let mut upcoming: Vec<_> = releases
        .iter()
        .map(|mark| (*mark, true))
        .chain(hits.iter().map(|mark| (*mark, false)))
        .collect();
    upcoming.sort_by(|a, b| a.0.at_usec.total_cmp(&b.0.at_usec));
    for (mark, is_release) in upcoming {
        if found.0 >= RELEASES && found.1 >= HITS {
            break;
        }
        wait_until(mark.at_usec + LOOKED_AFTER_USEC);
        let offset_usec = comparison.clock_offset_usec()?;
        if offset_usec.abs() > CLOCK_OFFSET_USEC_MAX {
            comparison.end()?;
            let reason = format!("session time is {offset_usec:.0} us off the machine's clock");
            return Err(Failure::inconclusive(reason));
        }
        let (ben, _) = comparison.receiver();
        if is_release {
            inexact.0 += usize::from(!is_velocity_exact(ben, mark, &truths[mark.hand])?);
            found.0 += 1;
        } else {
            inexact.1 += usize::from(!is_hit_exact(ben, mark)?);
            found.1 += 1;
        }
    }
    assert!(found.0 >= RELEASES && found.1 >= HITS, "{found:?}");
    assert!(
        inexact.0 * EVENTS_PER_INEXACT <= found.0 && inexact.1 * EVENTS_PER_INEXACT <= found.1,
        "{inexact:?} of {found:?} releases and hits are inexact"
    );
    comparison.end()
}

/// The future events of both hands.
fn marks(truths: &[GroundTruth; 2], of: impl Fn(&GroundTruth) -> Vec<f64>) -> Vec<Mark> {
    let of_hand = |hand: usize| {
        let times = of(&truths[hand]).into_iter();
        times
            .map(|seconds| Mark {
                at_usec: truths[hand].time_of(seconds),
                hand,
            })
            .collect::<Vec<_>>()
    };
    let now = now_usec();
    let all = [0, 1].into_iter().flat_map(of_hand);
    all.filter(|mark| mark.at_usec > now).collect()
}

fn is_velocity_exact(player: &mut Player, mark: Mark, truth: &GroundTruth) -> Outcome<bool> {
    let truth = truth.at(mark.at_usec).linear_velocity;
    let ask = format!(
        "world.velocity_at({:?}, {:.0})",
        HANDS[mark.hand], mark.at_usec
    );
    let seen: [f64; 3] = player.get(&ask)?;
    let off = DVec3::from_array(seen).distance(truth) / truth.length();
    println!(
        "a release at {truth:.3} m/s is seen off by {:.2} %",
        off * 100.0
    );
    Ok(off <= VELOCITY_ERROR_MAX)
}

/// Also checks that an inexact hit lies in a gap between two samples.
fn is_hit_exact(player: &mut Player, mark: Mark) -> Outcome<bool> {
    let (from, to) = (
        mark.at_usec - AROUND_HIT_USEC,
        mark.at_usec + AROUND_HIT_USEC,
    );
    let ask = format!("world.speeds({:?}, {from:.0}, {to:.0})", HANDS[mark.hand]);
    let (times, speeds): (Vec<f64>, Vec<f64>) = player.get(&ask)?;
    let last = times
        .iter()
        .zip(&speeds)
        .rfind(|(_, speed)| **speed > STRIKING_MPS);
    let Some((last, _)) = last else {
        let text = format!("no stroke in {} samples", times.len());
        return Err(Failure::new(text));
    };
    let stands = times.iter().find(|time| *time > last).unwrap_or(last);
    let seen = f64::midpoint(*last, *stands);
    let off = seen - mark.at_usec;
    println!(
        "a hit is seen off by {:.2} ms, between samples {:.2} ms apart",
        off / 1e3,
        (stands - last) / 1e3
    );
    let gap = stands - last;
    assert!(off.abs() <= HIT_ERROR_USEC_MAX + gap / 2.0, "{off} us");
    Ok(off.abs() <= HIT_ERROR_USEC_MAX)
}

fn wait_until(usec: f64) {
    let left = usec - now_usec();
    if left > 0.0 {
        thread::sleep(Duration::from_secs_f64(left / 1e6));
    }
}

fn now_usec() -> f64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    since.unwrap_or_default().as_secs_f64() * 1e6
}
