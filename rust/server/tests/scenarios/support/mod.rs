//! Runs the real program in a temporary folder.

#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(unreachable_pub)]

pub mod api;
pub mod joining;
pub mod openapi;

use std::{
    fs,
    io::{BufRead as _, BufReader},
    path::{Path, PathBuf},
    process::{Child, ChildStdout, Command, Output, Stdio},
};

use rustix::process::{Pid, Signal, kill_process};

/// An empty folder for this test.
pub fn folder(test: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    folder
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

/// A running server, on loopback by default.
pub struct Server {
    child: Child,
    stdout: BufReader<ChildStdout>,
    pub address: String,
    pub fingerprint: String,
    pub invitation: String,
}

impl Server {
    pub fn start(folder: &Path, arguments: &[&str]) -> Self {
        let basic = ["serve", "--game", "cups", "--listen", "127.0.0.1:0"];
        let all: Vec<&str> = basic.iter().chain(arguments).copied().collect();
        Self::listening(synced(folder, &all))
    }

    /// Starts the server and reads its two startup lines.
    pub fn listening(mut command: Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut stdout = BufReader::new(child.stdout.take().unwrap());
        let listening = line(&mut stdout);
        let words: Vec<&str> = listening.split(' ').collect();
        let ["listening", "on", address, "fingerprint", fingerprint] = words[..] else {
            panic!("{listening:?}");
        };
        let invitation = line(&mut stdout);
        Self {
            address: address.to_owned(),
            fingerprint: fingerprint.strip_prefix("sha256=").unwrap().to_owned(),
            invitation: invitation.strip_prefix("invite ").unwrap().to_owned(),
            child,
            stdout,
        }
    }

    /// Reads the next line of the output, and returns what follows its first word.
    pub fn announced(&mut self, word: &str) -> String {
        let line = line(&mut self.stdout);
        let rest = line
            .strip_prefix(word)
            .unwrap_or_else(|| panic!("{line:?}"));
        rest.trim_start().to_owned()
    }

    pub fn pid(&self) -> Pid {
        Pid::from_child(&self.child)
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal).unwrap();
    }

    /// Waits for the server to exit, and returns the exit code and the remaining output.
    pub fn wait(mut self) -> (Option<i32>, String) {
        let mut rest = String::new();
        while let Ok(1..) = self.stdout.read_line(&mut rest) {}
        (self.child.wait().unwrap().code(), rest)
    }

    pub fn stop(self) {
        self.signal(Signal::TERM);
        assert_eq!(self.wait(), (Some(0), String::new()));
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn line(stdout: &mut BufReader<ChildStdout>) -> String {
    let mut line = String::new();
    stdout.read_line(&mut line).unwrap();
    line.trim_end().to_owned()
}
