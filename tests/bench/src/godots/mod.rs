//! Measures real Godot clients in a crowd of headless players: the latency from writing an
//! operation until it appears in another game's scene tree.
//!
//! Every player writes timestamped operations of 1 KB. All players share this machine's clock.

mod section;
#[cfg(test)]
mod tests;

use std::{path::Path, time::Duration};

use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION},
    godot::Godot,
    player::Player,
    server,
};
use synced_protocol::{message::Game, time::Micros};

use crate::{
    crowd::{Crowd, CrowdResult, LoadPlan, PlayerProcesses},
    report::samples::LatencyHistogram,
};

pub(crate) use section::SECTION;

/// The size of an operation in bytes. Must match `crowd_player.gd`.
const OPERATION_BYTES: u32 = 1_024;
/// The frame rate of every player.
const FRAMES_HZ: u32 = 90;
/// The number of values in a row from `crowd_player.gd`.
const NUMBERS_PER_ROW: usize = 3;

/// The players, servers and duration of a measurement.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CrowdPlan {
    /// The number of players without an engine.
    pub(crate) headless: usize,
    /// The number of processes that run those players.
    pub(crate) processes: usize,
    /// The number of players in Godot.
    pub(crate) godots: usize,
    /// The number of servers.
    pub(crate) servers: u16,
    /// The duration of the measurement.
    pub(crate) span: Duration,
}

/// Latencies by kind of receiver.
#[derive(Debug, Clone)]
pub(crate) struct CrowdFigures {
    /// As measured by all Godot clients.
    pub(crate) godot: SceneLatencies,
    /// As measured by the players without an engine.
    pub(crate) headless: CrowdResult,
}

/// The latency from writing an operation until a script in another Godot client finds it in the
/// tree.
#[derive(Debug, Clone, Default)]
pub(crate) struct SceneLatencies {
    /// Confirmed operations from players without an engine.
    pub(crate) confirmed: LatencyHistogram,
    /// Confirmed operations from another Godot client.
    pub(crate) confirmed_of_godots: LatencyHistogram,
    /// Live operations from players without an engine.
    pub(crate) live: LatencyHistogram,
    /// Live operations from another Godot client.
    pub(crate) live_of_godots: LatencyHistogram,
}

impl CrowdPlan {
    /// A hundred players, two of them in Godot, and five servers.
    pub(crate) const fn new(span: Duration) -> Self {
        Self {
            headless: 98,
            processes: 4,
            godots: 2,
            servers: 5,
            span,
        }
    }

    const fn players(&self) -> usize {
        self.headless + self.godots
    }
}

/// Starts a cluster and runs the measurement.
///
/// # Errors
/// Fails if Godot is missing, a process does not start, or a player fails.
pub(crate) fn measure(plan: &CrowdPlan) -> Outcome<CrowdFigures> {
    let folder = folder::fresh("crowd-godot")?;
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION).servers(plan.servers);
    let mut cluster = SyncedCluster::start(&folder, &options)?;
    let mut godots = godots(plan, &folder, cluster.url())?;
    let headless = headless(plan, &mut cluster)?;
    let mut seen = SceneLatencies::default();
    for godot in &mut godots {
        let numbers: Vec<f64> = godot.get("act(\"CrowdPlayer\").stop()")?;
        add_rows(&mut seen, &numbers, &headless)?;
    }
    godots.into_iter().try_for_each(Player::quit)?;
    cluster.end()?;
    Ok(CrowdFigures {
        godot: seen,
        headless,
    })
}

/// Starts the Godot clients, and waits until they have joined.
fn godots(plan: &CrowdPlan, folder: &Path, url: &str) -> Outcome<Vec<Player>> {
    let godot = Godot::find()?;
    let starting: Vec<_> = (1..=plan.godots)
        .map(|number| Player::start(&godot, &format!("godot{number}"), folder))
        .collect::<Outcome<_>>()?;
    let mut players = Vec::new();
    for (number, starting) in starting.into_iter().enumerate() {
        let mut player = starting.ready()?;
        let share = number as f64 / plan.godots as f64;
        player.run(&format!(
            "journal.leave_out_nodes(); Engine.max_fps = {FRAMES_HZ}; \
             CrowdPlayer.begin(player, 1.0, 1.0, {share:?})"
        ))?;
        player.run(
            "SyncedSession.playout_delay_max_msec = 0.0; \
             SyncedSession.playout_delay_min_msec = 0.0",
        )?;
        player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
        player.until("SyncedSession.is_joined()")?;
        player.run("act(\"CrowdPlayer\").join()")?;
        players.push(player);
    }
    Ok(players)
}

/// Runs all players without an engine, from joining until they have left.
fn headless(plan: &CrowdPlan, cluster: &mut SyncedCluster) -> Outcome<CrowdResult> {
    let load = LoadPlan {
        bytes: OPERATION_BYTES,
        frames_hz: FRAMES_HZ,
        ..LoadPlan::DEFAULT
    };
    let game = Game {
        name: GAME_NAME.to_owned(),
        version: GAME_VERSION.to_owned(),
    };
    let crowd = Crowd {
        expected: plan.players(),
        span: plan.span,
        ..load.crowd(cluster.address()?, game, plan.headless)
    };
    PlayerProcesses::start(&server::bench_program()?, &crowd, plan.processes)?
        .finish(|| cluster.all_run())
}

/// Adds one Godot client's rows, counting only operations written during the measurement.
fn add_rows(seen: &mut SceneLatencies, numbers: &[f64], crowd: &CrowdResult) -> Outcome {
    let (rows, rest) = numbers.as_chunks::<NUMBERS_PER_ROW>();
    if !rest.is_empty() {
        return Err(Failure::new("the last row is incomplete"));
    }
    let from = crowd.counted_from_us as f64;
    let counted = from..from + crowd.span_s * 1e6;
    for [kind, made_us, later_us] in rows {
        if !counted.contains(made_us) {
            continue;
        }
        let times = match *kind as u32 {
            0 => &mut seen.confirmed,
            1 => &mut seen.live,
            2 => &mut seen.confirmed_of_godots,
            _ => &mut seen.live_of_godots,
        };
        times.record(Micros(later_us.max(0.0) as u64));
    }
    Ok(())
}
