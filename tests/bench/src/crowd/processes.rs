//! Runs a crowd in child processes, which print their progress and their result as lines of JSON.

use std::{
    io::{self, Write as _},
    path::Path,
    process::{Command, ExitStatus},
    thread,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use synced_harness::{Failure, Outcome, process::Process, split::split_evenly};
use tempfile::TempDir;

use super::{
    progress::{CrowdPhase, Progress},
    result::CrowdResult,
    run::Crowd,
};

/// Precedes this program's error messages. A parent removes it from those of its children.
pub(crate) const ERROR_PREFIX: &str = "synced-bench: ";
const POLL: Duration = Duration::from_millis(100);

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Progress(Progress),
    Result(Box<CrowdResult>),
}

/// Runs a part of a crowd in this process, for a parent that has [`PlayerProcesses`].
///
/// # Errors
/// Fails like [`Crowd::run`], or if standard output is closed.
pub(super) fn run_as_child(crowd: &Crowd) -> Outcome {
    let print = |message: Message| {
        let line = serde_json::to_string(&message).map_err(Failure::new)?;
        writeln!(io::stdout(), "{line}").map_err(Failure::of("standard output"))
    };
    let result = crowd.run(|progress| print(Message::Progress(*progress)))?;
    print(Message::Result(Box::new(result)))
}

/// The processes of a crowd, which are killed on drop.
pub(crate) struct PlayerProcesses {
    processes: Vec<Process>,
    _logs: TempDir,
}

impl PlayerProcesses {
    /// Spreads the crowd's players over at most `count` processes of the `synced-bench` `program`.
    ///
    /// # Errors
    /// Fails if a process or its log cannot be created.
    pub(crate) fn start(program: &Path, crowd: &Crowd, count: usize) -> Outcome<Self> {
        let logs = TempDir::with_prefix("synced-players-");
        let logs = logs.map_err(Failure::of("cannot create a temporary folder"))?;
        let shares = split_evenly(crowd.players, count).enumerate();
        let processes = shares.map(|(number, share)| {
            let mut command = Command::new(program);
            command.args(arguments(crowd, share.len()));
            let log = logs.path().join(format!("players-{number}.log"));
            Process::spawn_apart(&format!("player process {number}"), &mut command, &log)
        });
        Ok(Self {
            processes: processes.collect::<Outcome<_>>()?,
            _logs: logs,
        })
    }

    /// Calls `on_poll` regularly until all processes have exited, and returns their merged results.
    /// The processes limit their own waits.
    ///
    /// # Errors
    /// Fails as soon as a process or `on_poll` fails.
    pub(crate) fn finish(&mut self, mut on_poll: impl FnMut() -> Outcome) -> Outcome<CrowdResult> {
        while self.is_running()? {
            on_poll()?;
            thread::sleep(POLL);
        }
        on_poll()?;
        let mut all = CrowdResult::default();
        for process in &self.processes {
            let result = last_message(process, |message| match message {
                Message::Result(result) => Some(result),
                Message::Progress(_) => None,
            });
            all.merge(&*result.ok_or_else(|| process.failure("exited without a result"))?);
        }
        Ok(all)
    }

    /// Waits until the measured phase has begun, and returns the ids of the processes.
    pub(super) fn until_counted(&mut self) -> Outcome<Vec<u32>> {
        while self.is_running()?
            && matches!(
                self.progress().phase,
                CrowdPhase::Gather | CrowdPhase::WarmUp
            )
        {
            thread::sleep(POLL);
        }
        Ok(self.processes.iter().map(Process::id).collect())
    }

    /// Returns the combined progress that the processes have last reported.
    pub(super) fn progress(&self) -> Progress {
        let each = self.processes.iter().map(|process| {
            let progress = last_message(process, |message| match message {
                Message::Progress(progress) => Some(progress),
                Message::Result(_) => None,
            });
            progress.unwrap_or_default()
        });
        let all = each.reduce(|mut all, one| {
            all.merge(&one);
            all
        });
        all.unwrap_or_default()
    }

    fn is_running(&mut self) -> Outcome<bool> {
        let mut is_running = false;
        for process in &mut self.processes {
            match process.try_wait()? {
                None => is_running = true,
                Some(status) if status.success() => {}
                Some(status) => return Err(failure_of(process, status)),
            }
        }
        Ok(is_running)
    }
}

fn arguments(crowd: &Crowd, players: usize) -> [String; 10] {
    [
        format!("--url={}", crowd.server),
        format!("--game={}", crowd.game.name),
        format!("--game-version={}", crowd.game.version),
        format!("--players={players}"),
        format!("--total-players={}", crowd.expected),
        format!("--confirmed-hz={}", crowd.workload.confirmed_hz),
        format!("--live-hz={}", crowd.workload.live_hz),
        format!("--bytes={}", crowd.workload.bytes),
        format!("--frames-hz={}", crowd.frames_hz),
        format!("--seconds={}", crowd.span.as_secs()),
    ]
}

fn last_message<T>(process: &Process, select: impl Fn(Message) -> Option<T>) -> Option<T> {
    let stdout = process.stdout();
    let mut lines = stdout.lines().rev();
    lines.find_map(|line| select(serde_json::from_str(line).ok()?))
}

fn failure_of(process: &Process, status: ExitStatus) -> Failure {
    match process.output().trim().trim_start_matches(ERROR_PREFIX) {
        "" => Failure::new(format!("a player process exited: {status}")),
        message => Failure::new(message),
    }
}
