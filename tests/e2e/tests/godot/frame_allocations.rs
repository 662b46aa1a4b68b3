//! Frames allocate nothing while a hundred live nodes move.

use std::fmt;

use serde::Deserialize;
use synced_harness::{Outcome, game_session::GameSession, player::Player, print_uncaptured};

const NODES: u32 = 100;
/// The warm-up time, during which buffers grow to their final size.
const WARM_UP_SEC: u32 = 3;
const STEADY_SEC: u32 = 1;
/// The number of measured windows. Only the median is checked: an allocation on the steady path
/// appears in every window, whereas a machine stall makes buffers grow once.
const WINDOWS: u32 = 9;

#[derive(Debug, Deserialize)]
struct Frames {
    allocations: u64,
    frames: u64,
    time: Time,
}

/// The extension's time per frame since the player joined.
#[derive(Debug, Deserialize)]
struct Time {
    p50_us: u64,
    p99_us: u64,
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [p50, p99] = [self.p50_us, self.p99_us].map(|us| us as f64 / 1e3);
        write!(f, "p50 {p50:.3} ms, p99 {p99:.3} ms")
    }
}

#[test]
fn receiving_a_hundred_moving_nodes_allocates_nothing() -> Outcome {
    let session = GameSession::begin("steady")?;
    let [mut ann, mut ben] = session.join_all(["ann", "ben"], "crowd")?;
    for player in [&mut ann, &mut ben] {
        player.run("Engine.max_fps = 90")?;
        player.until(&format!("synced_nodes().size() == {NODES}"))?;
    }
    ann.run("for node in synced_nodes(): node.request_ownership()")?;
    ann.until("synced_nodes().all(func(node): return node.is_owner())")?;
    ann.run(&format!(
        "Mover.begin(player, things(), {})",
        4 * (WARM_UP_SEC + WINDOWS * STEADY_SEC)
    ))?;
    ben.until("things().all(func(thing): return thing.position.x > 0.0)")?;

    ben.run(&format!("await seconds({WARM_UP_SEC})"))?;
    let windows = (0..WINDOWS).map(|_| allocations_per_frame(&mut ben, &mut ann));
    let mut allocations = windows.collect::<Outcome<Vec<_>>>()?;
    allocations.sort_by(f64::total_cmp);
    let moved: bool = ben.get("things().all(func(thing): return thing.position.x > 1.0)")?;
    assert!(moved, "some nodes stood still");
    assert!(
        allocations[allocations.len() / 2] == 0.0,
        "{allocations:?} allocations in a frame"
    );
    session.end([ann, ben])
}

/// Measures the receiver's allocations for one window.
fn allocations_per_frame(receiver: &mut Player, sender: &mut Player) -> Outcome<f64> {
    let (before, sent) = (frames(receiver)?, frames(sender)?);
    receiver.run(&format!("await seconds({STEADY_SEC})"))?;
    let (after, sent_after) = (frames(receiver)?, frames(sender)?);
    let received =
        (after.allocations - before.allocations) as f64 / (after.frames - before.frames) as f64;
    let sending = (sent_after.allocations - sent.allocations) as f64
        / (sent_after.frames - sent.frames) as f64;
    print_uncaptured(&format!(
        "steady path, {NODES} live nodes, {} frames in {STEADY_SEC} s: {} and {received:.2} \
         allocations per frame when receiving, {} and {sending:.2} when sending",
        after.frames - before.frames,
        after.time,
        sent_after.time,
    ))?;
    Ok(received)
}

fn frames(player: &mut Player) -> Outcome<Frames> {
    player.get("SyncedSession.debug.get_stats().frame")
}
