//! Measures the main-thread time that Godot spends applying other players' changes.
//!
//! Headless clients write properties of nodes in the scene of a headless Godot process. Each load
//! is sent at once, so it arrives within one frame. The addon's counters report the duration of
//! that frame, including change detection.
//!
//! | Part | Role |
//! |---|---|
//! | [`ApplyLoad`] | the number, rate and commit size of the writes |
//! | `writers` | the clients that write them |
//! | [`frame_times`] | the statistics of the measured frames |

pub mod frame_times;
mod load;
mod writers;

use std::{thread, time::Duration};

use serde::Deserialize;
use synced_protocol::mutation::Lane;

use crate::{
    Failure, Outcome,
    game_session::GameSession,
    meter::{Surroundings, Watch},
    player::Player,
};
use frame_times::{CountedFrames, FrameTimes, GaugeFrames};
pub use load::ApplyLoad;
use load::written_property;
use writers::Writers;

/// The time that buffers get to reach their final size before frames are measured.
const WARM_UP: Duration = Duration::from_secs(2);
/// The timeout for every player to receive all nodes.
const GATHER_TIME_MAX: Duration = Duration::from_secs(60);

/// The result of a measurement.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ApplyFigures {
    /// The measured load.
    pub load: ApplyLoad,
    /// The durations of the frames that applied a whole load or, with a small budget, any part of a
    /// load.
    pub times: FrameTimes,
    /// The mean and maximum number of frames needed to apply a load.
    pub frames_per_load: (f64, usize),
    /// The number of frames in which the budget ran out before all changes were applied.
    pub frames_over_budget: u64,
    /// The extension's mean number of main-thread heap allocations per frame, over all frames.
    pub allocations_per_frame: f64,
    /// The baseline: the time that a script needs to set the same number of properties each frame.
    pub by_script: FrameTimes,
    /// How busy the machine was during a measurement.
    pub surroundings: Surroundings,
}

#[derive(Debug, Deserialize)]
struct FrameCounters {
    allocations: u64,
    frames: u64,
    frames_over_budget: u64,
}

/// Starts a server and measures one load for the duration `span`.
///
/// # Errors
/// Fails if Godot is missing, a process does not start, a write is rejected, or no frame applied a
/// whole load.
pub fn measure(load: &ApplyLoad, span: Duration) -> Outcome<ApplyFigures> {
    let session = GameSession::begin(&format!("apply-{:?}-{}", load.lane, load.updates))?;
    let mut godot = onlooker(&session, load)?;
    let writers = Writers::join(&session.server().url(), load)?;
    let events_per_load = load.event_count(writers.count());
    godot.until_within(
        GATHER_TIME_MAX,
        "synced_nodes().all(func(node): return node.get_owner_id() != 0)",
    )?;
    let writers = writers.begin();
    thread::sleep(WARM_UP);
    let watch = Watch::begin();
    let before = counters(&mut godot)?;
    godot.run("Gauge.begin(player)")?;
    thread::sleep(span);
    let numbers: Vec<f64> = godot.get("act(\"Gauge\").stop()")?;
    let after = counters(&mut godot)?;
    let surroundings = watch.end();
    writers.end()?;
    let by_script = by_script(&mut godot, load, span / 3)?;
    session.end([godot])?;

    let rows = GaugeFrames::new(&numbers, events_per_load, load.counted())?;
    Ok(ApplyFigures {
        load: *load,
        times: rows.times()?,
        frames_per_load: rows.frames_per_load(),
        frames_over_budget: after.frames_over_budget - before.frames_over_budget,
        allocations_per_frame: (after.allocations - before.allocations) as f64
            / (after.frames - before.frames).max(1) as f64,
        by_script,
        surroundings,
    })
}

/// Measures the main-thread time per frame for sending `nodes` locally owned nodes that a script
/// moves.
///
/// # Errors
/// Fails if Godot is missing or a process does not start.
pub fn measure_own(nodes: u32, span: Duration) -> Outcome<FrameTimes> {
    let session = GameSession::begin(&format!("apply-own-{nodes}"))?;
    let mut godot = onlooker(&session, &ApplyLoad::live(nodes))?;
    godot.run("for node in synced_nodes(): node.request_ownership()")?;
    godot.until_within(
        GATHER_TIME_MAX,
        "synced_nodes().all(func(node): return node.is_owner())",
    )?;
    let moving = GATHER_TIME_MAX + WARM_UP + span;
    godot.run(&format!(
        "Mover.begin(player, things(), {})",
        moving.as_secs()
    ))?;
    thread::sleep(WARM_UP);
    godot.run("Gauge.begin(player)")?;
    thread::sleep(span);
    let numbers: Vec<f64> = godot.get("act(\"Gauge\").stop()")?;
    session.end([godot])?;
    GaugeFrames::new(&numbers, 0, CountedFrames::All)?.times()
}

/// Measures the baseline outside the session, which would revert the changes.
fn by_script(godot: &mut Player, load: &ApplyLoad, span: Duration) -> Outcome<FrameTimes> {
    let property = written_property(load.lane);
    let values = match load.lane {
        Lane::Confirmed | Lane::Spawn => "[Color.RED, Color.BLUE]",
        Lane::Live | Lane::Body => {
            "[Transform3D.IDENTITY, Transform3D(Basis(Vector3.UP, 1.0), Vector3.UP)]"
        }
    };
    godot.run("SyncedSession.leave()")?;
    godot.until("not SyncedSession.is_joined()")?;
    godot.run(&format!(
        "Setter.begin(player, things(), &\"{property}\", {values})"
    ))?;
    thread::sleep(span);
    let took_us: Vec<u64> = godot.get("act(\"Setter\").stop()")?;
    FrameTimes::of(took_us).ok_or_else(|| Failure::new("the baseline script measured no frames"))
}

/// Starts a Godot process with as many nodes as the load writes. Its scripts connect no signals,
/// because the handlers would be measured too.
fn onlooker(session: &GameSession, load: &ApplyLoad) -> Outcome<Player> {
    let mut godot = Player::start(session.godot(), "onlooker", session.folder())?.ready()?;
    godot.run(&format!(
        "journal.leave_out_nodes(); Crowd.count = {}; Crowd.live_properties = [\"{}\"]; \
         Engine.max_fps = {}; \
         ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', {})",
        load.updates,
        written_property(Lane::Live),
        load.frames_hz,
        load.budget.as_micros()
    ))?;
    godot.run("open(\"crowd\")")?;
    session.connect(&mut godot)?;
    // Within a small budget, no proposal is pending between two declarations.
    let is_declared = format!(
        "SyncedSession.debug.get_stats().client.world.nodes >= {} and is_settled()",
        load.updates
    );
    godot.until_within(GATHER_TIME_MAX, &is_declared)?;
    Ok(godot)
}

fn counters(player: &mut Player) -> Outcome<FrameCounters> {
    player.get("SyncedSession.debug.get_stats().frame")
}
