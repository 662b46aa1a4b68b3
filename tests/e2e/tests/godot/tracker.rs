//! Trackers: their owner samples them at 1 kHz, and other players play them back.

use synced_client::playout::{EXTRAPOLATION_MAX, SMOOTHING};
use synced_harness::{
    Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

/// Two seconds at 1 kHz. At one sample per frame, this would take half a minute.
const SAMPLES: u32 = 2_000;

#[test]
fn a_synthetic_hand_is_sampled_faster_than_frames_and_seen_by_others() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("synthetic-hand")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "hand", "Hand")?;
    let [before, after] = [0, SAMPLES].map(|more| captured(&mut ann, more));
    let ((samples_before, frames_before), (samples_after, frames_after)) = (before?, after?);
    let samples_per_frame =
        f64::from(samples_after - samples_before) / f64::from(frames_after - frames_before);
    assert!(
        samples_per_frame > 5.0,
        "{samples_per_frame} samples per frame at 60 fps"
    );

    ben.until("act(\"Watcher\").positions.size() > 60")?;
    let seen: Vec<(f64, f64, f64)> = ben.get("as_numbers(act(\"Watcher\").positions)")?;
    let is_on_the_way = |&&(x, y, z): &&(f64, f64, f64)| {
        (x - 0.25).abs() < shown_reach(0.15, 4.0)
            && (y - 1.2).abs() < shown_reach(0.2, 5.0)
            && (z + 0.4).abs() < shown_reach(0.1, 3.0)
    };
    let strays: Vec<_> = seen
        .iter()
        .skip(1)
        .filter(|point| !is_on_the_way(point))
        .collect();
    assert!(
        strays.is_empty(),
        "the hand was displayed off its path: {strays:?}"
    );
    ben.until("hand().synced.get_controls().trigger > 0.5")?;
    ben.until("hand().synced.get_controls().buttons == 1")?;

    let mut both = [ann, ben];
    wait_for_same_tree(&mut both)?;
    session.end(both)
}

#[test]
fn a_hand_trace_is_played_back_and_seen_by_others() -> Outcome {
    in_lockstep();
    let session = GameSession::begin("traced-hand")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
    spawn_hand(&mut ann, &mut ben, "traced_hand", "TracedHand")?;
    ben.until("act(\"Watcher\").positions.size() > 150")?;
    let seen: Vec<(f64, f64, f64)> = ben.get("as_numbers(act(\"Watcher\").positions)")?;
    let xs: Vec<_> = seen.iter().skip(1).map(|point| point.0).collect();
    let is_on_the_line = |&(x, y, z): &(f64, f64, f64)| {
        (-0.01..=1.01).contains(&x) && (y - 1.25).abs() < 1e-3 && (z + 0.5).abs() < 1e-3
    };
    assert!(seen.iter().skip(1).all(is_on_the_line), "{seen:?}");
    assert!(
        xs.iter().any(|x| *x > 0.8) && xs.iter().any(|x| *x < 0.2),
        "the hand did not cover the whole path: {xs:?}"
    );
    // Axes are quantized to 256 levels.
    ben.until(
        "absf(hand().synced.get_controls().trigger - 0.5) < 0.003 and \
         absf(hand().synced.get_controls().grip - 0.25) < 0.003",
    )?;
    ben.until("hand().synced.get_controls().buttons == 3")?;
    session.end([ann, ben])
}

/// Returns how far from its center a sine wave of `rate` radians per second is shown, in meters.
/// While samples are late, the playout follows the tangent, and smoothing prolongs that error.
fn shown_reach(amplitude: f64, rate: f64) -> f64 {
    const QUANTIZATION_M: f64 = 0.002;
    let extrapolated = EXTRAPOLATION_MAX.as_secs_f64() * 2.0 / 3.0;
    amplitude * (rate * (extrapolated + SMOOTHING.as_secs_f64())).hypot(1.0) + QUANTIZATION_M
}

/// One player spawns a hand, and another one watches it.
fn spawn_hand(owner: &mut Player, other: &mut Player, scene: &str, name: &str) -> Outcome {
    owner.run(&format!(
        "spawner().spawn(\"res://things/{scene}.tscn\", {{label = \"hand\"}})"
    ))?;
    other.until("labelled(\"hand\").size() == 1")?;
    assert!(other.get::<bool>(&format!("hand().name.begins_with({name:?})"))?);
    other.run("Watcher.begin(player, hand())")
}

/// Waits for this many more samples; returns the counts of samples and frames.
fn captured(player: &mut Player, more: u32) -> Outcome<(u32, u32)> {
    let count = "SyncedSession.debug.get_stats().client.capture.count";
    let now: u32 = player.get(count)?;
    player.until(&format!("{count} >= {}", now + more))?;
    player.get(&format!("[{count}, Engine.get_process_frames()]"))
}
