//! The demo's players, each a Godot process.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use synced_tests::{Failure, Outcome, godot::Godot, godot_log, process::Process};

use crate::report::Report;

/// The command line of a player.
#[derive(Debug)]
pub(crate) struct BotOptions {
    pub(crate) name: String,
    pub(crate) url: String,
    pub(crate) seed: u32,
    pub(crate) seconds: u32,
    /// The number of players who throw balls. All of them must have joined before any player stops.
    pub(crate) players: u32,
    /// Whether the player's hands are synthetic trackers, sampled at 1 kHz.
    pub(crate) is_synthetic: bool,
    /// Whether the player leaves after throwing the last ball.
    pub(crate) leaves: bool,
}

/// A running player.
#[derive(Debug)]
pub(crate) struct Bot {
    process: Process,
    name: String,
    report: PathBuf,
    lines_shown: usize,
    has_ended: bool,
    joined_at: Option<Instant>,
    reported_at: Option<Instant>,
}

/// A player that has exited without errors.
#[derive(Debug)]
pub(crate) struct BotResult {
    pub(crate) name: String,
    pub(crate) report: Report,
    /// The time from joining to writing the report.
    pub(crate) played: Duration,
}

impl Bot {
    pub(crate) fn start(
        godot: &Godot,
        project: &Path,
        folder: &Path,
        options: BotOptions,
    ) -> Outcome<Self> {
        let home = folder.join(&options.name);
        let report = folder.join(format!("{}.json", options.name));
        let mut command = godot.headless(project, &home)?;
        command.args([
            "--",
            "--connect",
            &options.url,
            "--name",
            &options.name,
            "--bot",
            &options.seconds.to_string(),
        ]);
        command.args([
            "--seed",
            &options.seed.to_string(),
            "--players",
            &options.players.to_string(),
        ]);
        command.arg("--report").arg(&report);
        let recording = folder.join(format!("{}.recording", options.name));
        command.arg("--record").arg(recording);
        if options.leaves {
            command.arg("--leaves");
        }
        if options.is_synthetic {
            command.arg("--synthetic");
        }
        let process = Process::spawn(
            &options.name,
            &mut command,
            &folder.join(format!("{}.log", options.name)),
        )?;
        Ok(Self {
            process,
            name: options.name,
            report,
            lines_shown: 0,
            has_ended: false,
            joined_at: None,
            reported_at: None,
        })
    }

    /// Prints the player's new output and checks whether the process has exited.
    ///
    /// # Errors
    /// Fails if the process has exited with an error.
    pub(crate) fn poll(&mut self, shows_progress: bool) -> Outcome {
        let status = self.process.try_wait()?;
        self.print_new_output(shows_progress);
        self.has_ended = status.is_some();
        match status {
            Some(status) if !status.success() => {
                Err(self.process.failure(&format!("ended with {status}")))
            }
            _ => Ok(()),
        }
    }

    pub(crate) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub(crate) fn is_joined(&self) -> bool {
        self.joined_at.is_some()
    }

    /// Returns the error for a player that has timed out.
    pub(crate) fn late(&self) -> Failure {
        self.process.failure("did not finish in time")
    }

    /// Fails if the log of an exited player contains errors.
    pub(crate) fn check_log(&self) -> Outcome {
        let faults = godot_log::faults(&self.process.output(), &[]);
        if faults.is_empty() {
            return Ok(());
        }
        let failure = self.process.failure("its log contains errors");
        Err(failure.with("errors", &faults.join("\n")))
    }

    /// Reads the report of an exited player.
    pub(crate) fn end(self) -> Outcome<BotResult> {
        self.check_log()?;
        let report = Report::read(&self.report)?;
        let played = self
            .joined_at
            .zip(self.reported_at)
            .map_or(Duration::ZERO, |(joined, reported)| reported - joined);
        Ok(BotResult {
            name: self.name,
            report,
            played,
        })
    }

    fn print_new_output(&mut self, shows_progress: bool) {
        let output = self.process.output();
        for line in output.lines().skip(self.lines_shown) {
            self.lines_shown += 1;
            if line.starts_with("joined as player") {
                self.joined_at = Some(Instant::now());
                println!("  {}: {line}", self.name);
            } else if line.starts_with(&format!("{}: ", self.name)) {
                let is_progress = line.contains(" s  grabs ");
                if line.contains("reports digest") {
                    self.reported_at = Some(Instant::now());
                }
                if !is_progress || shows_progress {
                    println!("  {line}");
                }
            }
        }
    }
}
