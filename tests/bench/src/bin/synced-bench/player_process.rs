//! A child process that runs some of the players.

use std::{
    env,
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::PathBuf,
    process::{Child, Command, ExitStatus},
};

use serde::{Deserialize, Serialize};
use synced_bench::crowd::{CrowdResult, Progress};
use synced_harness::{Failure, Outcome};

use crate::temp_folder::TempFolder;

/// A message that a player process prints as one line of JSON.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProcessMessage {
    Progress(Progress),
    Result(Box<CrowdResult>),
}

impl ProcessMessage {
    /// Prints the message.
    ///
    /// # Errors
    /// Fails if standard output is closed.
    pub(crate) fn print(&self) -> Outcome {
        let line = serde_json::to_string(self).map_err(Failure::new)?;
        writeln!(io::stdout(), "{line}").map_err(Failure::new)
    }
}

/// A child process that is killed on drop. Its output goes to files, so that it never blocks.
pub(crate) struct PlayerProcess {
    process: Child,
    stdout: File,
    stderr_path: PathBuf,
    /// The beginning of a line that is not complete yet.
    rest: String,
    progress: Progress,
    result: Option<CrowdResult>,
}

impl PlayerProcess {
    /// Starts this program with these arguments.
    pub(crate) fn start(
        arguments: &[String],
        number: usize,
        temp_folder: &TempFolder,
    ) -> Outcome<Self> {
        let program = env::current_exe().map_err(Failure::new)?;
        let stdout_path = temp_folder.path().join(format!("players-{number}.json"));
        let stderr_path = temp_folder.path().join(format!("players-{number}.log"));
        let process = Command::new(program)
            .args(arguments)
            .stdout(File::create(&stdout_path).map_err(Failure::new)?)
            .stderr(File::create(&stderr_path).map_err(Failure::new)?)
            .spawn();
        Ok(Self {
            process: process.map_err(Failure::new)?,
            stdout: File::open(&stdout_path).map_err(Failure::new)?,
            stderr_path,
            rest: String::new(),
            progress: Progress::default(),
            result: None,
        })
    }

    pub(crate) const fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Reads new output, and returns whether the process still runs.
    ///
    /// # Errors
    /// Returns the process's error output if the process failed.
    pub(crate) fn poll(&mut self) -> Outcome<bool> {
        let ended = self.process.try_wait().map_err(Failure::new)?;
        self.read()?;
        match ended {
            None => Ok(true),
            Some(status) if status.success() => Ok(false),
            Some(status) => Err(Failure::new(self.error_message(status))),
        }
    }

    /// Returns the result that the process printed.
    ///
    /// # Errors
    /// Fails if the process printed no result.
    pub(crate) fn into_result(mut self) -> Outcome<CrowdResult> {
        let result = self.result.take();
        result.ok_or_else(|| Failure::new("a player process exited without a result"))
    }

    fn read(&mut self) -> Outcome {
        self.stdout
            .read_to_string(&mut self.rest)
            .map_err(Failure::new)?;
        while let Some((line, rest)) = self.rest.split_once('\n') {
            match serde_json::from_str(line).map_err(Failure::new)? {
                ProcessMessage::Progress(progress) => self.progress = progress,
                ProcessMessage::Result(result) => self.result = Some(*result),
            }
            self.rest = rest.to_owned();
        }
        Ok(())
    }

    fn error_message(&self, status: ExitStatus) -> String {
        let text = fs::read_to_string(&self.stderr_path).unwrap_or_default();
        let text = text.trim().trim_start_matches("synced-bench: ");
        if text.is_empty() {
            format!("a player process exited: {status}")
        } else {
            text.to_owned()
        }
    }
}

impl Drop for PlayerProcess {
    fn drop(&mut self) {
        // Fails if the process has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
