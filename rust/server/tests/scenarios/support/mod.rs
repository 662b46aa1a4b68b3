//! Runs the real program in a temporary folder.

#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(unreachable_pub)]

pub mod api;
pub mod joining;
pub mod openapi;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
    time::Duration,
};

use synced_harness::{process::Process, server::SyncedServer};

pub const STOP_TIME_MAX: Duration = Duration::from_secs(60);

/// An empty folder for this test.
pub fn folder(test: &str) -> PathBuf {
    synced_harness::folder::fresh(&format!("server/{test}")).unwrap()
}

/// Returns everything below a folder, with the content of each file.
pub fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        if path.is_dir() {
            found.extend(files(&path));
        }
        found.insert(path.clone(), fs::read(path).unwrap_or_default());
    }
    found
}

/// Returns a command for `synced` with these arguments, and without `SYNCED_` variables.
pub fn synced(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_synced"));
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("SYNCED_") {
            command.env_remove(name);
        }
    }
    command.args(arguments).current_dir(folder);
    command
}

/// Returns a command that runs `wrapper` with the program and arguments of `command` appended.
pub fn wrapped(wrapper: &[&str], command: &Command) -> Command {
    let mut outer = Command::new(wrapper[0]);
    outer.args(&wrapper[1..]).arg(command.get_program());
    outer.args(command.get_args());
    outer.current_dir(command.get_current_dir().unwrap());
    for (removed, _) in command.get_envs() {
        outer.env_remove(removed);
    }
    outer
}

/// Runs the command to completion.
pub fn run(command: &mut Command) -> Output {
    command.output().unwrap()
}

pub fn error_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Starts a server on loopback, with these further arguments.
pub fn serve(folder: &Path, arguments: &[&str]) -> SyncedServer {
    let basic = ["serve", "--game", "cups", "--listen", "127.0.0.1:0"];
    serve_by(synced(folder, &basic).args(arguments))
}

/// Starts a server with a command from [`synced`].
pub fn serve_by(command: &mut Command) -> SyncedServer {
    let log = log_file(command.get_current_dir().unwrap());
    SyncedServer::of(Process::spawn_apart("synced serve", command, &log).unwrap()).unwrap()
}

/// Returns the standard error of the last server in this folder.
pub fn log(folder: &Path) -> String {
    fs::read_to_string(log_file(folder)).unwrap()
}

/// The log is beside the folder, so that the folder holds only what the server has written.
fn log_file(folder: &Path) -> PathBuf {
    folder.with_extension("log")
}

/// Stops a server, which must exit cleanly and must have printed only its two startup lines.
pub fn stop(mut server: SyncedServer) {
    server.process().stop(STOP_TIME_MAX).unwrap();
    assert_eq!(announcements(&mut server), ["listening", "invite"]);
}

/// Returns the first word of each line of the server's standard output.
pub fn announcements(server: &mut SyncedServer) -> Vec<String> {
    let first_word = |line: &str| line.split(' ').next().unwrap().to_owned();
    server.process().stdout().lines().map(first_word).collect()
}
