//! Runs the players in several processes.

use std::{thread, time::Duration};

use synced_bench::crowd::{Crowd, CrowdResult, Progress, Workload};
use synced_harness::{Failure, Outcome, split::split_evenly};
use synced_transport::ServerAddress;

use crate::{
    options::Options,
    player_process::{PlayerProcess, ProcessMessage},
    temp_folder::TempFolder,
};

/// How long players write before the measurement.
const WARM_UP: Duration = Duration::from_secs(2);
/// How often the processes are polled.
const POLL: Duration = Duration::from_millis(100);

/// Runs players in this process, and prints their progress and results as JSON.
pub(crate) fn run_players(options: &Options, expected: usize) -> Outcome {
    let url = options.url.clone();
    let crowd = Crowd {
        server: url.ok_or_else(|| Failure::new("--url is required"))?,
        game: options.game(),
        players: options
            .players
            .first()
            .map_or(0, |players| *players as usize),
        expected,
        workload: Workload {
            confirmed_hz: options.confirmed_hz,
            live_hz: options.live_hz,
            bytes: options.bytes as usize,
        },
        frames_hz: options.frames_hz.into(),
        warm_up: WARM_UP,
        span: options.span(),
    };
    let result = crowd.run(|progress| ProcessMessage::Progress(*progress).print())?;
    ProcessMessage::Result(Box::new(result)).print()
}

/// The player processes, which are killed on drop.
pub(crate) struct PlayerProcesses(Vec<PlayerProcess>);

impl PlayerProcesses {
    /// Starts `players` players in total.
    pub(crate) fn start(
        options: &Options,
        url: &ServerAddress,
        players: usize,
        temp_folder: &TempFolder,
    ) -> Outcome<Self> {
        let shares = split_evenly(players, options.processes as usize).enumerate();
        let processes = shares.map(|(number, share)| {
            let arguments = arguments(options, url, share.len(), players);
            PlayerProcess::start(&arguments, number, temp_folder)
        });
        processes.collect::<Result<_, _>>().map(Self)
    }

    /// Waits until all processes have exited, and calls `on_poll` regularly.
    ///
    /// # Errors
    /// Fails as soon as a process or `on_poll` fails.
    pub(crate) fn play(&mut self, mut on_poll: impl FnMut(&Self) -> Outcome) -> Outcome {
        loop {
            let mut is_running = false;
            for part in &mut self.0 {
                is_running |= part.poll()?;
            }
            on_poll(self)?;
            if !is_running {
                return Ok(());
            }
            thread::sleep(POLL);
        }
    }

    /// The combined progress of all processes.
    pub(crate) fn progress(&self) -> Progress {
        let mut each = self.0.iter().map(PlayerProcess::progress);
        let mut all = each.next().copied().unwrap_or_default();
        each.for_each(|one| all.merge(one));
        all
    }

    /// The merged results.
    ///
    /// # Errors
    /// Fails if a process printed no result.
    pub(crate) fn into_result(self) -> Outcome<CrowdResult> {
        let mut all = CrowdResult::default();
        for part in self.0 {
            all.merge(&part.into_result()?);
        }
        Ok(all)
    }
}

fn arguments(
    options: &Options,
    url: &ServerAddress,
    players: usize,
    expected: usize,
) -> Vec<String> {
    let flags = [
        ("--url", url.to_string()),
        ("--game", options.game.clone()),
        ("--game-version", options.game_version.clone()),
        ("--players", players.to_string()),
        ("--total-players", expected.to_string()),
        ("--confirmed-hz", options.confirmed_hz.to_string()),
        ("--live-hz", options.live_hz.to_string()),
        ("--bytes", options.bytes.to_string()),
        ("--frames-hz", options.frames_hz.to_string()),
        ("--seconds", options.seconds.to_string()),
    ];
    flags.map(|(flag, value)| format!("{flag}={value}")).into()
}
