//! `synced mod run`: runs a server with a mod, and recompiles the mod when its source changes.

use std::{
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use super::build::build;
use crate::{
    cli::Serve, commands::serve, config::values::FilePath, exit::Failure,
    runtime::watched_file::WatchedFile,
};

/// The interval between checks of the source file.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Compiles a mod, and runs a server with it until a signal arrives.
///
/// # Errors
/// Fails if the first compilation fails, or for the same reasons as `synced serve`.
pub(super) fn run(source: PathBuf, mut flags: Serve) -> Result<(), Failure> {
    let mut watched = WatchedFile::new(source.clone());
    watched.has_changed();
    flags.settings.mods.push(FilePath(build(&source, None)?));
    // The thread runs until the process exits. The server detects the rebuilt file.
    thread::spawn(move || rebuild_forever(&source, watched));
    serve::run(&flags)
}

fn rebuild_forever(source: &Path, mut watched: WatchedFile) {
    loop {
        thread::sleep(POLL_INTERVAL);
        if watched.has_changed()
            && let Err(failure) = build(source, None)
        {
            tracing::warn!("{failure}; keeping the previous mod");
        }
    }
}
