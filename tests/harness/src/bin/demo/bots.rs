//! The demo's players, each a Godot process.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use synced_harness::{Failure, Outcome, godot_log, process::Process};

use crate::report::Report;

/// The command line of a player.
#[derive(Debug)]
pub(crate) struct BotOptions {
    pub(crate) name: String,
    /// The player's position among the players, from 1.
    pub(crate) number: u32,
    pub(crate) url: String,
    /// What the player types into the lobby. Without it, the player creates a room.
    pub(crate) room: Option<String>,
    pub(crate) seed: u32,
    pub(crate) seconds: u32,
    /// The number of players who throw balls. All of them must have joined before any player stops.
    pub(crate) players: u32,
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
    /// The code of the player's room, which is empty for the default room.
    code: String,
    is_joined: bool,
}

/// A player that has exited without errors.
#[derive(Debug)]
pub(crate) struct BotResult {
    pub(crate) name: String,
    pub(crate) report: Report,
}

impl Bot {
    /// `command` starts Godot with the demo project.
    pub(crate) fn start(mut command: Command, folder: &Path, options: BotOptions) -> Outcome<Self> {
        let report = folder.join(format!("{}.json", options.name));
        command.args(["--", "--server", &options.url, "--name", &options.name]);
        for (option, number) in [
            ("--bot", options.seconds),
            ("--number", options.number),
            ("--players", options.players),
            ("--seed", options.seed),
        ] {
            command.arg(option).arg(number.to_string());
        }
        command.arg("--report").arg(&report);
        if let Some(room) = &options.room {
            command.args(["--join", room]);
        }
        // All players share one microphone.
        if options.number > 1 {
            command.arg("--muted");
        }
        if options.leaves {
            command.arg("--leaves");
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
            code: String::new(),
            is_joined: false,
        })
    }

    /// Prints the player's new output and checks whether the process has exited.
    ///
    /// # Errors
    /// Fails if the process has exited with an error.
    pub(crate) fn poll(&mut self) -> Outcome {
        let status = self.process.try_wait()?;
        self.print_new_output();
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

    pub(crate) const fn is_joined(&self) -> bool {
        self.is_joined
    }

    pub(crate) fn code(&self) -> &str {
        &self.code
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
        Ok(BotResult {
            name: self.name,
            report,
        })
    }

    fn print_new_output(&mut self) {
        let output = self.process.output();
        let prefix = format!("{}: ", self.name);
        for line in output.lines().skip(self.lines_shown) {
            self.lines_shown += 1;
            let Some(said) = line.strip_prefix(&prefix) else {
                continue;
            };
            if let Some(code) = said.strip_prefix("is in the room") {
                code.trim().clone_into(&mut self.code);
                self.is_joined = true;
            }
            println!("  {line}");
        }
    }
}
