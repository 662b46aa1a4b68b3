//! Measures real Godot clients in a crowd of headless players: the latency from writing an
//! operation until it appears in another game's scene tree.
//!
//! Every player writes timestamped operations of 1 KB. All players share this machine's clock.

use std::{path::Path, process::Command, time::Duration};

use serde::Deserialize;
use synced_bench::{LatencyHistogram, crowd::CrowdResult};
use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION},
    godot::Godot,
    player::Player,
    process::Process,
    server,
    split::split_evenly,
};
use synced_protocol::time::Micros;

/// The size of an operation in bytes. Must match `crowd_player.gd`.
const OPERATION_BYTES: usize = 1_024;
/// The frame rate of every player.
const FRAMES_HZ: u32 = 90;
/// The time allowed in addition to the measurement itself.
const MARGIN: Duration = Duration::from_secs(150);
/// The number of values in a row from `crowd_player.gd`.
const NUMBERS_PER_ROW: usize = 3;

/// The players, servers and duration of a measurement.
#[derive(Debug, Clone, PartialEq)]
pub struct CrowdPlan {
    /// The number of players without an engine.
    pub headless: usize,
    /// The number of processes that run those players.
    pub processes: usize,
    /// The number of players in Godot.
    pub godots: usize,
    /// The number of servers.
    pub servers: u16,
    /// The duration of the measurement.
    pub span: Duration,
}

/// Latencies by kind of receiver.
#[derive(Debug, Clone)]
pub struct CrowdFigures {
    /// As measured by all Godot clients.
    pub godot: SceneLatencies,
    /// As measured by the players without an engine.
    pub headless: CrowdResult,
}

/// The latency from writing an operation until a script in another Godot client finds it in the
/// tree.
#[derive(Debug, Clone, Default)]
pub struct SceneLatencies {
    /// Confirmed operations from players without an engine.
    pub confirmed: LatencyHistogram,
    /// Confirmed operations from another Godot client.
    pub confirmed_of_godots: LatencyHistogram,
    /// Live operations from players without an engine.
    pub live: LatencyHistogram,
    /// Live operations from another Godot client.
    pub live_of_godots: LatencyHistogram,
}

impl CrowdPlan {
    /// A hundred players, two of them in Godot, and five servers.
    #[must_use]
    pub const fn new(span: Duration) -> Self {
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
pub fn measure(plan: &CrowdPlan) -> Outcome<CrowdFigures> {
    let folder = folder::fresh("crowd-godot")?;
    let options = ClusterOptions::new(GAME_NAME, GAME_VERSION).servers(plan.servers);
    let cluster = SyncedCluster::start(&folder, &options)?;
    let mut godots = godots(plan, &folder, cluster.url())?;
    let headless = headless(plan, &folder, cluster.url())?;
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
            "journal.leave_out_nodes(); Engine.max_fps = {FRAMES_HZ}; CrowdPlayer.begin(player, 1.0, 1.0, {share:?})"
        ))?;
        player.run("SyncedSession.playout_delay_max_msec = 0.0; SyncedSession.playout_delay_min_msec = 0.0")?;
        player.run(&format!("SyncedSession.connect_to_server({url:?})"))?;
        player.until("SyncedSession.is_joined()")?;
        player.run("act(\"CrowdPlayer\").join()")?;
        players.push(player);
    }
    Ok(players)
}

/// Runs all players without an engine, from joining until they have left.
fn headless(plan: &CrowdPlan, folder: &Path, url: &str) -> Outcome<CrowdResult> {
    let shares = split_evenly(plan.headless, plan.processes).enumerate();
    let parts = shares.map(|(part, players)| {
        let log = folder.join(format!("crowd-{part}.log"));
        Process::spawn(
            &format!("crowd {part}"),
            &mut crowd(plan, url, players.len())?,
            &log,
        )
    });
    let mut parts: Vec<_> = parts.collect::<Outcome<_>>()?;
    let mut all = CrowdResult::default();
    for part in &mut parts {
        let status = part.wait(MARGIN + plan.span)?;
        if !status.success() {
            return Err(part.failure(&format!("ended with {status}")));
        }
        all.merge(&result_in(&part.output()).map_err(|error| part.failure(&error))?);
    }
    Ok(all)
}

/// Parses the result from the last line of a crowd's output.
fn result_in(output: &str) -> Result<CrowdResult, String> {
    #[derive(Deserialize)]
    struct Last {
        result: CrowdResult,
    }
    let line = output.lines().next_back().unwrap_or_default();
    let last: Last = serde_json::from_str(line).map_err(|error| format!("no result: {error}"))?;
    Ok(last.result)
}

fn crowd(plan: &CrowdPlan, url: &str, players: usize) -> Outcome<Command> {
    let mut command = Command::new(server::bench_program()?);
    command.args(["--url", url]);
    command.args(["--game", GAME_NAME, "--game-version", GAME_VERSION]);
    for (flag, value) in [
        ("--players", players.to_string()),
        ("--total-players", plan.players().to_string()),
        ("--bytes", OPERATION_BYTES.to_string()),
        ("--frames-hz", FRAMES_HZ.to_string()),
        ("--seconds", plan.span.as_secs().max(1).to_string()),
    ] {
        command.args([flag, &value]);
    }
    Ok(command)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_within_the_measurement_are_counted_by_writer_and_lane() {
        let crowd = CrowdResult {
            counted_from_us: 1_000_000,
            span_s: 1.0,
            ..CrowdResult::default()
        };
        let rows = [
            [0.0, 999_999.0, 7_000.0],
            [0.0, 1_000_000.0, 8_000.0],
            [1.0, 1_500_000.0, 20_000.0],
            [2.0, 1_600_000.0, 9_000.0],
            [3.0, 1_700_000.0, 30_000.0],
            [0.0, 2_000_000.0, 7_000.0],
        ];
        let mut seen = SceneLatencies::default();
        add_rows(&mut seen, rows.as_flattened(), &crowd).unwrap();
        let all = [
            &seen.confirmed,
            &seen.live,
            &seen.confirmed_of_godots,
            &seen.live_of_godots,
        ];
        assert_eq!(all.map(LatencyHistogram::count), [1; 4]);
        assert_eq!(seen.confirmed.quantile_ms(1.0).round(), 8.0);
        assert!(add_rows(&mut seen, &[0.0], &crowd).is_err());
    }
}
