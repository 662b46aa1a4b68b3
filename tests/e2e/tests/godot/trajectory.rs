//! The trajectory of a tracker, as games read it for their own player and for others.

use serde::{Deserialize, de::DeserializeOwned};
use synced_harness::{
    Outcome, distribution::Distribution, game_session::GameSession, lockstep::in_lockstep,
    player::Player,
};
use synced_protocol::time::Micros;
use synced_transport::NetworkConditions;

type Vector = [f64; 3];

/// A frame from a `Recorder`: the display time in microseconds, the hand's position and the playout
/// delay in seconds.
#[derive(Debug, Deserialize)]
struct Shown(i64, Vector, f64);

/// One sample: its time in microseconds, position, rotation, linear and angular velocity.
#[derive(Debug, Deserialize)]
struct Sample(i64, Vector, [f64; 4], Vector, Vector);

/// The synthetic right hand follows a closed curve around a center. Rates are in radians per
/// second.
const CENTRE: Vector = [0.25, 1.2, -0.4];
const REACH: Vector = [0.15, 0.2, 0.1];
const RATES: Vector = [4.0, 5.0, 3.0];
/// The maximum speed along an axis, in meters per second.
const SPEED_M_S_MAX: f64 = 1.3;
/// The largest difference between two players' estimates of session time.
const CLOCKS_APART_SEC_MAX: f64 = 2e-3;
/// The jitter of the bad network.
const JITTER_MSEC: u64 = 150;
/// The largest correction in one frame after an extrapolation: about half of the longest
/// extrapolation.
const CORRECTION_M_MAX: f64 = 0.03;
/// The codec's default quantization error for positions and velocities.
const CODEC_M: f64 = 1e-4;
const VELOCITY_M_S: f64 = 1e-2;

#[test]
fn all_players_can_read_samples_and_see_each_at_its_timestamp() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("trajectory")?;
    let (mut ann, mut ben) = (
        session.join("ann", "things")?,
        session.open("ben", "things")?,
    );
    ben.run("SyncedSession.max_prediction_msec = 0")?;
    session.connect(&mut ben)?;
    spawn_hand(&mut ann, &mut ben, "hand")?;
    record(&mut [&mut ann, &mut ben], 3_000)?;
    let [own, theirs] = [samples(&mut ann)?, samples(&mut ben)?];

    assert!(own.len() > 1_000, "{} samples", own.len());
    assert!(
        theirs.len() > own.len() / 20,
        "{} of {} arrived",
        theirs.len(),
        own.len()
    );
    for (whose, samples, noise) in [("own", &own, 1e-5), ("another's", &theirs, CODEC_M)] {
        let is_in_order = samples.windows(2).all(|pair| pair[0].0 < pair[1].0);
        assert!(is_in_order, "{whose} samples are not in order");
        for sample in samples {
            check_derivatives(sample, noise);
        }
    }
    let truth = Truth(&own);
    let tolerance = CODEC_M + SPEED_M_S_MAX * CLOCKS_APART_SEC_MAX;
    let errors = theirs
        .iter()
        .filter_map(|Sample(at, position, ..)| Some(distance(truth.at(*at)?, *position)));
    let worst = errors.fold(0.0, f64::max);
    assert!(worst < tolerance, "a sample is {worst} m off");

    let shown: Vec<Shown> = ben.get("act(\"Recorder\").shown")?;
    let mut off: Vec<_> = shown
        .iter()
        .filter_map(|Shown(at, position, _)| Some(distance(truth.at(*at)?, *position)))
        .collect();
    off.sort_by(f64::total_cmp);
    assert!(off.len() > 60, "{} frames", off.len());
    let median = off[off.len() / 2];
    assert!(
        median < tolerance,
        "half of the frames are more than {median} m off"
    );
    session.end([ann, ben])
}

#[test]
fn playout_time_never_goes_back_and_the_delay_stays_within_bounds() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("playout-delay")?;
    let mut players = [("ann", 10, 200), ("ben", 10, 200), ("cat", 120, 150)]
        .map(|(name, least, most)| -> Outcome<Player> {
            let mut player = session.open(name, "things")?;
            player.run(&format!(
                "SyncedSession.playout_delay_min_msec = {least}; \
                 SyncedSession.playout_delay_max_msec = {most}"
            ))?;
            session.connect(&mut player)?;
            Ok(player)
        })
        .into_iter()
        .collect::<Outcome<Vec<_>>>()?;
    let [ann, ben, cat] = &mut *players else {
        unreachable!("three players")
    };
    spawn_hand(ann, ben, "hand")?;
    cat.until("labelled(\"hand\").size() == 1")?;
    // The monitor is zero until the stream has been measured, and then starts from the initial
    // delay, which is 50 ms within the player's bounds.
    let delay = "Performance.get_custom_monitor(\"synced_node/playout_delay\")";
    for player in [&mut *ben, &mut *cat] {
        player.until(&format!("{delay} > 0.0 and absf({delay} - 0.05) > 0.005"))?;
    }
    record(&mut [ben, cat], 500)?;
    for (player, least, most) in [(ben, 0.010, 0.200), (cat, 0.120, 0.150)] {
        let shown: Vec<Shown> = player.get("act(\"Recorder\").shown")?;
        let goes_back = shown.windows(2).find(|pair| pair[1].0 < pair[0].0);
        assert!(goes_back.is_none(), "{goes_back:?}");
        assert!(shown.last().map(|last| last.0) > shown.first().map(|first| first.0));
        let stray = shown
            .iter()
            .find(|Shown(_, _, delay)| !(least..=most).contains(delay));
        assert!(stray.is_none(), "not from {least} to {most} s: {stray:?}");
    }
    session.end(players)
}

#[test]
fn the_playout_delay_follows_jitter_up_and_down_without_jumps() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("jitter")?;
    let mut ann = session.join("ann", "things")?;
    let mut ben = session.open("ben", "things")?;
    session.connect(&mut ben)?;
    spawn_hand(&mut ann, &mut ben, "hand")?;
    ben.until("SyncedSession.debug.get_stats().client.live.playout_delay_us_max > 0")?;
    ben.run("await seconds(1.0)")?;
    let delay = "Performance.get_custom_monitor(\"synced_node/playout_delay\")";
    let calm: f64 = ben.get(delay)?;

    record(&mut [&mut ben], 0)?;
    ben.set_network(NetworkConditions::losing(0.05).with_jitter(Micros::from_millis(JITTER_MSEC)))?;
    ben.until(&format!("{delay} > {calm} + 0.015"))?;
    ben.run("await seconds(5.0)")?;
    let rough: f64 = ben.get(delay)?;
    ben.set_network(NetworkConditions::default())?;
    ben.until(&format!("{delay} < {rough} - 0.01"))?;

    let shown: Vec<Shown> = recorded(&mut ben, "shown")?;
    let leap = shown.windows(2).find(|pair| {
        let seconds = (pair[1].0 - pair[0].0) as f64 * 1e-6;
        distance(pair[0].1, pair[1].1) > SPEED_M_S_MAX * seconds + CORRECTION_M_MAX
    });
    assert!(leap.is_none(), "it leapt: {leap:?}");
    session.end([ann, ben])
}

#[test]
fn a_fitted_velocity_is_accurate_for_the_owner_and_for_others() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("fitted-velocity")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "hand")?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "SyncedSession.get_session_time_usec() - hand().synced.get_trajectory(0, 1 << \
             60).times_usec[0] > 1_000_000",
        )?;
        // The fitted and the sampled velocity both refer to the newest sample.
        let fits: Vec<(Vector, Vector, Vector, Vector)> = player.get("Array(fits(hand()))")?;
        assert!(fits.len() > 5, "{fits:?}");
        // Use the median, because the machine may have stalled before some of the fits.
        let off = Distribution::from_iter(fits.iter().map(|fit| distance(fit.0, fit.1))).median();
        let off_turn =
            Distribution::from_iter(fits.iter().map(|fit| distance(fit.2, fit.3))).median();
        assert!(off < 0.05 && off_turn < 0.1, "{off} {off_turn} {fits:?}");
    }
    session.end([ann, ben])
}

#[test]
fn times_without_samples_give_empty_results() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("unknown-time")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "hand")?;
    for player in [&mut ann, &mut ben] {
        player.until(
            "not hand().synced.sample_at(SyncedSession.get_session_time_usec()).is_empty()",
        )?;
        for nothing in [
            "hand().synced.sample_at(SyncedSession.get_session_time_usec() - 10_000_000)",
            "hand().synced.sample_at(-1)",
            "synced(\"Cup1\").sample_at(SyncedSession.get_session_time_usec())",
            "synced(\"Cup1\").get_trajectory(0, \
             SyncedSession.get_session_time_usec()).fit_velocity(50.0)",
            "synced(\"Cup1\").get_hand_joints()",
            "hand().synced.get_trajectory(0, -5).get_sample(0)",
        ] {
            assert!(
                player.get::<bool>(&format!("{nothing}.is_empty()"))?,
                "{nothing}"
            );
        }
        assert_eq!(
            player.get::<i64>("synced(\"Cup1\").get_trajectory(0, 1 << 60).size()")?,
            0
        );
        assert!(player.get::<bool>("synced(\"Cup1\").get_aim() == Transform3D.IDENTITY")?);
    }
    ann.run("SyncedSession.leave()")?;
    ann.until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
    // Without a session, the display time is the current time.
    let age = "SyncedSession.get_session_time_usec() - synced(\"Cup1\").get_shown_time_usec()";
    assert!((0..5_000_000).contains(&ann.get::<i64>(age)?));
    session.end([ann, ben])
}

#[test]
fn a_teleport_is_not_interpolated_and_is_signalled() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("teleport")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "teleporting_hand")?;
    record(&mut [&mut ann, &mut ben], 2_500)?;
    for player in [&mut ann, &mut ben] {
        player.until("act(\"Recorder\").jumps >= 2")?;
        let shown: Vec<Shown> = player.get("act(\"Recorder\").shown")?;
        let is_at = |x: f64| move |shown: &&Shown| (shown.1[0] - x).abs() < 1e-3;
        let [near, far] = [0.0, 3.0].map(|x| shown.iter().filter(is_at(x)).count());
        assert!(near > 10 && far > 10, "{near} frames here and {far} there");
        let between = shown
            .iter()
            .find(|shown| !is_at(0.0)(shown) && !is_at(3.0)(shown));
        assert!(
            between.is_none(),
            "the teleport was interpolated: {between:?}"
        );
    }
    session.end([ann, ben])
}

#[test]
fn a_stream_is_sent_only_to_subscribed_players() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("unwanted")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "hand")?;
    let received = "SyncedSession.debug.get_stats().client.counters.live_received";
    ben.until(&format!("{received} > 0"))?;
    ben.run("hand().synced.receive_live = false; await seconds(2.5)")?;
    let before: (u64, Vector) =
        ben.get(&format!("[{received}, as_numbers([hand().position])[0]]"))?;
    ben.run("await seconds(2.5)")?;
    let after = ben.get(&format!("[{received}, as_numbers([hand().position])[0]]"))?;
    assert_eq!(before, after, "the stream is still being received");
    ben.run("hand().synced.receive_live = true")?;
    ben.until(&format!("{received} > {}", before.0))?;
    let [x, y, z] = before.1;
    ben.until(&format!(
        "hand().position.distance_to(Vector3({x}, {y}, {z})) > 0.01"
    ))?;
    session.end([ann, ben])
}

/// One player spawns a hand, and waits until both have samples of it.
fn spawn_hand(owner: &mut Player, other: &mut Player, scene: &str) -> Outcome {
    owner.run(&format!(
        "spawner().spawn(\"res://things/{scene}.tscn\", {{label = \"hand\"}})"
    ))?;
    for player in [owner, other] {
        player.until(
            "labelled(\"hand\").size() == 1 and not \
             hand().synced.sample_at(SyncedSession.get_session_time_usec()).is_empty()",
        )?;
    }
    Ok(())
}

/// Records in all players simultaneously for `msec` milliseconds.
fn record(players: &mut [&mut Player], msec: u32) -> Outcome {
    let [first, ..] = players else { return Ok(()) };
    let begin: i64 = first.get("SyncedSession.get_session_time_usec()")?;
    for player in &mut *players {
        player.run(&format!("Recorder.begin(player, hand(), {begin})"))?;
    }
    for player in players {
        player.until(&format!(
            "SyncedSession.get_session_time_usec() > {begin} + {msec}_000"
        ))?;
    }
    Ok(())
}

fn samples(player: &mut Player) -> Outcome<Vec<Sample>> {
    recorded(player, "samples")
}

fn recorded<T: DeserializeOwned>(player: &mut Player, what: &str) -> Outcome<T> {
    player.get(&format!("act(\"Recorder\").{what}"))
}

/// Each coordinate is a sine and its velocity a cosine, so their squares add up to one.
fn check_derivatives(Sample(at, position, rotation, linear, angular): &Sample, noise_m: f64) {
    for axis in 0..3 {
        let sine = (position[axis] - CENTRE[axis]) / REACH[axis];
        let cosine = linear[axis] / (REACH[axis] * RATES[axis]);
        let off = (sine * sine + cosine * cosine - 1.0).abs();
        let most = 1e-3 + 2.0 * (noise_m + VELOCITY_M_S / RATES[axis]) / REACH[axis];
        assert!(off < most, "axis {axis} at {at}: {sine}, {cosine}");
    }
    let sine = (position[0] - CENTRE[0]) / REACH[0];
    let angle = 2.0 * rotation[1].atan2(rotation[3]);
    assert!(
        (angle - 0.5 * sine).abs() < 5e-3,
        "turned by {angle} at {at}, not {}",
        0.5 * sine
    );
    let rate = 0.5 * linear[0] / REACH[0];
    assert!(
        (angular[1] - rate).abs() < 0.05,
        "turns at {} at {at}, not {rate}",
        angular[1]
    );
}

/// Interpolates the owner's samples, which are 1 ms apart. The result is accurate to a micrometer.
struct Truth<'a>(&'a [Sample]);

impl Truth<'_> {
    fn at(&self, time: i64) -> Option<Vector> {
        const APART_USEC_MAX: i64 = 20_000;
        let after = self.0.partition_point(|sample| sample.0 <= time);
        let (a, b) = (self.0.get(after.checked_sub(1)?)?, self.0.get(after)?);
        let span = (b.0 - a.0 <= APART_USEC_MAX).then_some((b.0 - a.0) as f64)?;
        let t = (time - a.0) as f64 / span;
        Some(std::array::from_fn(|axis| {
            a.1[axis] + (b.1[axis] - a.1[axis]) * t
        }))
    }
}

fn distance(a: Vector, b: Vector) -> f64 {
    let squares = (0..3).map(|axis| (a[axis] - b[axis]).powi(2));
    squares.sum::<f64>().sqrt()
}
