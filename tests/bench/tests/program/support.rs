//! Runs the program and reads its JSON.

use std::{
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde::Deserialize;

/// One line of the output of `--json`.
#[derive(Debug, Deserialize)]
pub(crate) struct Printout {
    pub(crate) figures: Vec<Figure>,
    pub(crate) failure: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Figure {
    pub(crate) subject: String,
    pub(crate) figure: String,
    pub(crate) value: f64,
}

impl Printout {
    /// Runs a measurement that must succeed.
    pub(crate) fn of(command: &mut Command) -> Self {
        serde_json::from_str(&succeeds(command.arg("--json"))).unwrap()
    }

    pub(crate) fn find(&self, subject: &str, figure: &str) -> Option<f64> {
        let mut all = self.figures.iter();
        let found = all.find(|sample| sample.subject == subject && sample.figure == figure);
        found.map(|sample| sample.value)
    }

    pub(crate) fn value(&self, subject: &str, figure: &str) -> f64 {
        self.find(subject, figure)
            .unwrap_or_else(|| panic!("no {figure} of {subject} in {self:?}"))
    }
}

pub(crate) fn folder(test: &str) -> PathBuf {
    synced_harness::folder::fresh(&format!("bench-{test}")).unwrap()
}

/// Returns a command for `synced-bench`, whose temporary files go to `folder`.
pub(crate) fn synced_bench(folder: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synced-bench"));
    command.env("TMPDIR", folder);
    command
}

/// Runs a command that must succeed, and returns its output.
pub(crate) fn succeeds(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", error_text(&output));
    String::from_utf8(output.stdout).unwrap()
}

pub(crate) fn error_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}
