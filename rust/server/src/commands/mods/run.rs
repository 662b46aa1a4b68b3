//! `synced mod run`: a server for trying out a mod, which is compiled again whenever its source changes.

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

/// How often the source is looked at.
const LOOK_INTERVAL: Duration = Duration::from_millis(300);

/// Compiles a mod, and runs a server with it until a signal asks to stop.
///
/// # Errors
/// When the mod cannot be compiled at first, or as `synced serve`.
pub(super) fn run(source: PathBuf, mut flags: Serve) -> Result<(), Failure> {
    let mut watched = WatchedFile::new(source.clone());
    watched.has_changed();
    flags.settings.mods.push(FilePath(build(&source, None)?));
    // It ends with the process. The server notices a new file by itself.
    thread::spawn(move || rebuild_forever(&source, watched));
    serve::run(&flags)
}

fn rebuild_forever(source: &Path, mut watched: WatchedFile) {
    loop {
        thread::sleep(LOOK_INTERVAL);
        if watched.has_changed()
            && let Err(failure) = build(source, None)
        {
            tracing::warn!("{failure}; the former mod stays");
        }
    }
}
