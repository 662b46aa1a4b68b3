//! The samples of a hand: poses, times, buttons and joints.

use std::time::Duration;

use glam::DVec3;
use serde::Deserialize;
use synced_harness::{
    Failure, Outcome,
    clock::Nanos,
    feeder::{FedPose, Feeder, Hand, HandControls, Motions},
    player::Player,
    print_uncaptured,
};

use crate::{
    fixture::XrFixture,
    pace::{keep_pace, require_idle_machine},
};

const RIGHT: &str = "synced(\"Origin/Right\")";
/// Twice the sampling rate, so that the runtime always has a new pose.
const FEED_HZ: u32 = 2_000;
/// The number of seconds measured, most of which must pass.
const SECONDS: u32 = 5;
const SAMPLES_MIN: usize = 100;
/// The minimum share of samples that differ from the previous sample. It is low, because the feeder
/// can be late too.
const DISTINCT_SHARE_MIN: f64 = 0.5;
/// The position tolerance. Poses pass through the runtime unchanged, but in single precision.
const SAME_M: f64 = 2e-5;
/// The share of samples that may match no pose that was fed. About one sample in 20,000 lies
/// slightly off the path, presumably because Monado's remote driver overwrites a pose while it is
/// being read.
const UNMATCHED_SHARE_MAX: f64 = 0.01;
/// The largest median age of a sample's pose, in seconds.
const AGE_SEC_MAX: f64 = 2e-3;
/// How much newer a pose may be than its sample's timestamp. The clocks agree to about 10 µs, and
/// the runtime is queried shortly after the timestamp is taken.
const EARLY_SEC_MAX: f64 = 0.5e-3;
/// How long a stalled runtime may keep an old pose.
const HELD_SEC_MAX: f64 = 0.5;

/// The right hand's samples of the last second, in session time.
#[derive(Debug, Deserialize)]
struct HandSamples {
    times_usec: Vec<u64>,
    positions: Vec<(f64, f64, f64)>,
}

/// The quality of the samples of one second.
#[derive(Debug)]
struct SampleQuality {
    samples: usize,
    /// The share of samples that differ from the one before.
    distinct_share: f64,
    /// The median age of a pose at its sample's time.
    age_sec: f64,
}

#[test]
fn samples_are_fresh_and_carry_the_time_of_their_pose() -> Outcome {
    let fixture = XrFixture::begin_at("xr-samples", Motions::circles(600.0), FEED_HZ)?;
    let mut ann = fixture.host("ann")?;
    ann.run("await seconds(2)")?;
    let (mut good, mut idle_rate_hz) = (0, 0.0);
    for _ in 0..SECONDS {
        idle_rate_hz += keep_pace(Duration::from_secs(1)) / f64::from(SECONDS);
        let quality = SampleQuality::at(&samples(&mut ann)?, &fixture.feeder)?;
        print_uncaptured(&format!("samples in one second: {quality:?}"))?;
        good += u32::from(is_good(&quality));
    }
    if good <= SECONDS / 2 {
        require_idle_machine(idle_rate_hz)?;
    }
    assert!(good > SECONDS / 2, "{good} of {SECONDS} seconds were good");
    ann.quit()
}

#[test]
fn buttons_and_finger_joints_are_seen_by_others() -> Outcome {
    let fixture = XrFixture::begin("xr-controls", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    let mut ben = fixture.start_onlooker("ben", &mut ann)?;
    let pressed = HandControls {
        trigger: 0.75,
        squeeze: 0.5,
        stick: [0.5, -1.0],
        is_a_pressed: true,
        ..HandControls::default()
    };
    ben.until(&format!(
        "{RIGHT}.get_controls().trigger == 0.0 and {RIGHT}.get_controls().buttons == 0"
    ))?;
    ben.until(&format!("{RIGHT}.get_hand_joints().size() == 26"))?;
    let open = reach(&mut ben)?;
    fixture.feeder.set_controls(Hand::Right, pressed);
    // Axes are quantized to 256 levels.
    ben.until(&format!(
        "absf({RIGHT}.get_controls().trigger - 0.75) < 0.003 and \
         absf({RIGHT}.get_controls().grip - 0.5) < 0.003"
    ))?;
    ben.until(&format!(
        "{RIGHT}.get_controls().stick.distance_to(Vector2(0.5, -1)) < 0.02 and \
         {RIGHT}.get_controls().buttons != 0"
    ))?;
    fixture.feeder.set_controls(
        Hand::Right,
        HandControls {
            curl: [1.0; 5],
            ..pressed
        },
    );
    ben.until(&format!("{REACH} < {}", 0.8 * open))?;
    let fingers = |name: &str| {
        format!(
            "range(26).map(func(it): return (XRServer.get_tracker({name}).\
             get_hand_joint_transform(1).inverse() * XRServer.get_tracker({name}).\
             get_hand_joint_transform(it)).basis.get_rotation_quaternion())"
        )
    };
    let own = fingers("\"/user/hand_tracker/right\"");
    let own: String = ann.get(&format!("var_to_str({own})"))?;
    let seen = fingers(&format!(
        "\"/synced/%d/right_hand\" % {RIGHT}.get_owner_id()"
    ));
    ben.until(&format!(
        "range(26).all(func(joint): return {seen}[joint].angle_to(str_to_var({own:?})[joint]) < \
         deg_to_rad(2))"
    ))?;
    ben.quit()?;
    ann.quit()
}

#[test]
fn a_controller_gives_no_samples_while_it_is_not_tracked() -> Outcome {
    let fixture = XrFixture::begin("xr-tracking", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    let controllers = "SyncedSession.debug.get_stats().capture.trackers";
    // A tracked hand would stand in for the controller.
    let held = HandControls {
        is_hand_tracked: false,
        ..HandControls::default()
    };
    fixture.feeder.set_controls(Hand::Right, held);
    ann.until(&format!("{RIGHT}.get_hand_joints().is_empty()"))?;
    let lost = HandControls {
        is_active: false,
        ..held
    };
    fixture.feeder.set_controls(Hand::Right, lost);
    ann.until(&format!("{controllers}.right_hand.losses == 1"))?;
    let missing: i64 = ann.get(&format!("{controllers}.right_hand.samples"))?;
    let left: i64 = ann.get(&format!("{controllers}.left_hand.samples"))?;
    ann.until(&format!("{controllers}.left_hand.samples > {}", left + 500))?;
    assert_eq!(
        ann.get::<i64>(&format!("{controllers}.right_hand.samples"))?,
        missing
    );
    fixture.feeder.set_controls(Hand::Right, held);
    ann.until(&format!(
        "{controllers}.right_hand.samples > {}",
        missing + 500
    ))?;
    assert_eq!(
        ann.get::<i64>(&format!("{controllers}.right_hand.losses"))?,
        1
    );
    ann.quit()
}

#[test]
fn a_bare_hand_stands_in_for_its_controller_until_that_returns() -> Outcome {
    let fixture = XrFixture::begin("xr-bare-hand", Motions::circles(600.0))?;
    let mut ann = fixture.host("ann")?;
    let samples =
        |side| format!("SyncedSession.debug.get_stats().capture.trackers.{side}_hand.samples");
    let (left, right) = (samples("left"), samples("right"));
    for is_active in [false, true] {
        let controls = HandControls {
            is_active,
            ..HandControls::default()
        };
        fixture.feeder.set_controls(Hand::Right, controls);
        ann.until(&format!(
            "XRServer.get_tracker(\"right_hand\").get_pose(\"grip\").has_tracking_data == \
             {is_active}"
        ))?;
        ann.run("for frame in 5:\n\tawait player.get_tree().process_frame")?;
        let counts = format!("[{left}, {right}, Engine.get_process_frames()]");
        let before: [i64; 3] = ann.get(&counts)?;
        ann.until(&format!("Engine.get_process_frames() > {}", before[2] + 20))?;
        let after: [i64; 3] = ann.get(&counts)?;
        let [ticks, taken, frames] = [0, 1, 2].map(|index| after[index] - before[index]);
        let expected = if is_active { ticks } else { frames };
        assert!(
            (taken - expected).abs() <= 2 + expected / 10,
            "{before:?} {after:?}"
        );
    }
    ann.quit()
}

/// The distance from the palm to the tip of the middle finger, in meters.
const REACH: &str = "(synced(\"Origin/Right\").get_hand_joints()[0].origin.distance_to(synced(\
    \"Origin/Right\").get_hand_joints()[15].origin))";

fn reach(player: &mut Player) -> Outcome<f64> {
    player.get(REACH)
}

fn samples(player: &mut Player) -> Outcome<HandSamples> {
    player.get(&format!(
        "(func():
	var now := SyncedSession.get_session_time_usec()
	var last := {RIGHT}.get_trajectory(now - 1_000_000, now)
	return {{times_usec = Array(last.times_usec), positions = as_numbers(last.positions)}}).call()"
    ))
}

fn is_good(quality: &SampleQuality) -> bool {
    quality.samples >= SAMPLES_MIN
        && quality.distinct_share >= DISTINCT_SHARE_MIN
        && (-EARLY_SEC_MAX..=AGE_SEC_MAX).contains(&quality.age_sec)
}

impl SampleQuality {
    /// Fails if more than [`UNMATCHED_SHARE_MAX`] of the poses were never fed.
    fn at(samples: &HandSamples, feeder: &Feeder) -> Outcome<Self> {
        let poses = samples.times_usec.iter().zip(&samples.positions);
        let ages = poses.map(|(usec, position)| {
            age(
                Nanos::from_unix_micros(*usec),
                DVec3::from(*position),
                feeder,
            )
        });
        let (ages, unmatched): (Vec<_>, Vec<_>) = ages.partition(Result::is_ok);
        if unmatched.len() as f64 > UNMATCHED_SHARE_MAX * samples.positions.len() as f64 {
            unmatched.into_iter().collect::<Outcome<Vec<_>>>()?;
        }
        let mut ages: Vec<_> = ages.into_iter().flatten().collect();
        ages.sort_by(f64::total_cmp);
        let pairs = samples.positions.windows(2);
        let distinct = pairs.clone().filter(|pair| pair[0] != pair[1]).count();
        Ok(Self {
            samples: samples.positions.len(),
            distinct_share: distinct as f64 / pairs.len() as f64,
            age_sec: ages.get(ages.len() / 2).copied().unwrap_or(f64::NAN),
        })
    }
}

fn age(sampled_at: Nanos, position: DVec3, feeder: &Feeder) -> Outcome<f64> {
    let seconds = feeder.seconds_at(sampled_at);
    let lately = feeder.fed_between(seconds - HELD_SEC_MAX, seconds + HELD_SEC_MAX);
    let was_here = |fed: &&FedPose| {
        feeder
            .motions()
            .right
            .sensed_at(fed.seconds)
            .position
            .distance(position)
            < SAME_M
    };
    let fed = lately.iter().rev().find(was_here);
    fed.map(|fed| seconds - fed.seconds)
        .ok_or_else(|| Failure::new(format!("at {seconds} s the hand was not at {position}")))
}
