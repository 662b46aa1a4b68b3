//! Runs the shell commands of the documentation.

use std::{
    env,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
};

use crate::{Failure, Outcome, folder, godot::LAUNCHER_VARIABLE, server};

/// Returns a command that runs `text` in a shell in `folder`, with `synced` and Godot on the
/// `PATH`.
///
/// # Errors
/// Fails if the server is not built.
pub fn shell(folder: &Path, text: &str) -> Outcome<Command> {
    let programs = folder.join("programs");
    folder::make(&programs)?;
    if let Ok(launcher) = env::var(LAUNCHER_VARIABLE) {
        let godot = programs.join("godot");
        // Use a script instead of a symbolic link, because the launcher may look for files next to
        // itself.
        let script = format!("#!/bin/sh\nexec '{launcher}' \"$@\"\n");
        fs::write(&godot, script)
            .and_then(|()| fs::set_permissions(&godot, Permissions::from_mode(0o755)))
            .map_err(Failure::of(godot.display()))?;
    }
    let program = server::program()?;
    let own = [Some(programs.as_path()), program.parent()];
    let others = env::var_os("PATH").unwrap_or_default();
    let own = own.into_iter().flatten().map(Path::to_owned);
    let path = env::join_paths(own.chain(env::split_paths(&others)))
        .map_err(|error| Failure::new(error.to_string()))?;
    let mut shell = Command::new("sh");
    shell
        .args(["-c", text])
        .current_dir(folder)
        .env("PATH", path);
    Ok(shell)
}
