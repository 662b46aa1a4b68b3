//! Runs `scripts/setup`, which downloads the tests' prerequisites.
//!
//! A test fails if a prerequisite is missing. `scripts/lib/suites.sh` lists the tests of each
//! prerequisite, so that `scripts/test` can skip them on such a machine and report that.

use std::{
    fs,
    path::PathBuf,
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

use crate::{Failure, Outcome, folder, process::Process};

/// The timeout for the script, which may have to download the prerequisite.
const TIME_MAX: Duration = Duration::from_secs(900);
/// How often this process has run the script.
static RUNS: AtomicU32 = AtomicU32::new(0);

/// Installs a prerequisite that `scripts/setup --help` lists, and returns its path.
///
/// # Errors
/// Fails if the script fails, for example because this machine cannot provide the prerequisite.
pub fn path(name: &str) -> Outcome<PathBuf> {
    // Several threads and processes may run the script at once.
    let number = RUNS.fetch_add(1, Ordering::Relaxed);
    let logs = folder::fresh(&format!("setup-{name}-{}-{number}", process::id()))?;
    let mut command = Command::new(folder::repository().join("scripts/setup"));
    let title = format!("scripts/setup {name}");
    let mut process = Process::spawn(&title, command.arg(name), &logs.join("log"))?;
    let status = process.wait(TIME_MAX)?;
    match process.output().lines().last() {
        Some(path) if status.success() => {
            fs::remove_dir_all(&logs).map_err(Failure::of(logs.display()))?;
            Ok(PathBuf::from(path))
        }
        _ => Err(process.failure(&format!("ended with {status}"))),
    }
}
