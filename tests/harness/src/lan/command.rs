//! Runs the system tools that configure the network.

use std::process::Command;

use crate::{Failure, Outcome};

pub(super) fn run(command: &mut Command) -> Outcome {
    output(command).map(drop)
}

pub(super) fn output(command: &mut Command) -> Outcome<String> {
    let output = command
        .output()
        .map_err(Failure::of(format!("cannot run {command:?}")))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    Err(Failure::new(format!("{command:?} ended with {}", output.status)).with("output", &stderr))
}
