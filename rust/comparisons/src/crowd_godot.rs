//! Real Godots among a crowd of players without an engine: latency from writing an operation until it is in a game's scene tree.
//!
//! Everybody writes operations of 1 KB, stamped with the time. All clocks are that of this machine.

use std::{path::Path, process::Command, time::Duration};

use serde::Deserialize;
use synced_bench::{LatencyHistogram, crowd::CrowdResult, split_evenly};
use synced_protocol::time::Micros;

use synced_tests::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    game_session::{GAME_NAME, GAME_VERSION},
    godot::Godot,
    player::Player,
    process::Process,
    server,
};

/// The bytes of an operation, as `crowd_player.gd` makes them too.
const OPERATION_BYTES: usize = 1_024;
/// Frames of every player's game, a second.
const FRAMES_HZ: u32 = 90;
/// How much longer than the measurement it may take.
const MARGIN: Duration = Duration::from_secs(150);
/// The numbers of a row of `crowd_player.gd`.
const NUMBERS_PER_ROW: usize = 3;

/// Who plays, and for how long.
#[derive(Debug, Clone, PartialEq)]
pub struct CrowdPlan {
    /// Players without an engine.
    pub headless: usize,
    /// In how many processes these are.
    pub processes: usize,
    /// Players in Godot.
    pub godots: usize,
    /// How many servers there are.
    pub servers: u16,
    /// How long is measured.
    pub span: Duration,
}

/// Latencies by who sees.
#[derive(Debug, Clone)]
pub struct CrowdFigures {
    /// Of all Godots.
    pub godot: SceneLatencies,
    /// Of the players without an engine.
    pub headless: CrowdResult,
}

/// From writing an operation until a script of another Godot finds it in the tree.
#[derive(Debug, Clone, Default)]
pub struct SceneLatencies {
    /// Confirmed operations of players without an engine.
    pub confirmed: LatencyHistogram,
    /// Confirmed operations of another Godot.
    pub confirmed_of_godots: LatencyHistogram,
    /// Live operations of players without an engine.
    pub live: LatencyHistogram,
    /// Live operations of another Godot.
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

/// Measures with servers of its own.
///
/// # Errors
/// When there is no Godot, something does not start, or a player fails.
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

/// Starts the Godots, and waits until they have joined.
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

/// Plays with all players without an engine, from their join until they have left.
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

/// The result is the last line that a crowd writes.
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

/// Adds the rows of one Godot, of operations that were written during the measurement.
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
    fn operations_count_by_writer_and_lane_if_written_during_the_measurement() {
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
