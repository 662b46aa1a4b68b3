//! A `synced serve` process.

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use synced_server_core::StatsReport;
use synced_transport::{TransportCounters, lockstep::Pace};

use crate::{Failure, Outcome, folder, process::Process};

/// The timeout for the server to start listening.
const START_TIME_MAX: Duration = Duration::from_secs(30);
/// The timeout for an expected log line.
const LOG_TIME_MAX: Duration = Duration::from_secs(30);
/// The timeout for the server to stop.
pub(crate) const STOP_TIME_MAX: Duration = Duration::from_secs(20);

/// The content of a server's statistics file.
pub type Stats = StatsReport<TransportCounters>;

/// The options of `synced serve`.
#[derive(Debug, Clone)]
pub struct ServerOptions {
    program: Option<PathBuf>,
    game: (String, String),
    listen: String,
    flags: Vec<String>,
    settings: Vec<(String, String)>,
}

impl ServerOptions {
    /// A server for this game and version, on any free local port. Its world is temporary unless
    /// `world_dir` is set, so that tests and measurements do not depend on the disk.
    #[must_use]
    pub fn new(game: &str, version: &str) -> Self {
        Self {
            program: None,
            game: (game.to_owned(), version.to_owned()),
            listen: "127.0.0.1:0".to_owned(),
            flags: Vec::new(),
            settings: Vec::new(),
        }
    }

    /// Listens at this address.
    #[must_use]
    pub fn at(mut self, listen: SocketAddr) -> Self {
        self.listen = listen.to_string();
        self
    }

    /// Runs this `synced` instead of the workspace's.
    #[must_use]
    pub fn program(mut self, program: PathBuf) -> Self {
        self.program = Some(program);
        self
    }

    /// Adds a command-line flag.
    #[must_use]
    pub fn flag(mut self, flag: &str) -> Self {
        self.flags.push(flag.to_owned());
        self
    }

    /// Sets a configuration key.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl ToString) -> Self {
        self.settings.push((key.to_owned(), value.to_string()));
        self
    }
}

/// A running server. It is killed when dropped.
#[derive(Debug)]
pub struct SyncedServer {
    process: Process,
    address: SocketAddr,
    fingerprint: String,
    invitation: String,
    /// `None` if the caller has chosen the command line.
    stats: Option<PathBuf>,
}

impl SyncedServer {
    /// Starts the server and waits until it listens. Its files go to `folder`.
    ///
    /// # Errors
    /// Fails if `synced` is not built or does not start.
    pub fn start(folder: &Path, options: &ServerOptions) -> Outcome<Self> {
        let stats = folder.join("server-stats.json");
        let mut command = Command::new(options.program.clone().map_or_else(program, Ok)?);
        command.args([
            "serve",
            "--listen",
            &options.listen,
            "--game",
            &options.game.0,
            "--game-version",
            &options.game.1,
        ]);
        command
            .arg("--data-dir")
            .arg(folder.join("server"))
            .arg("--stats-file")
            .arg(&stats)
            .args(&options.flags);
        if !options.settings.iter().any(|(key, _)| key == "world_dir") {
            command.env("SYNCED_TEMPORARY_WORLD", "true");
        }
        configure(&mut command, &options.settings);
        let log = folder.join("server.log");
        let process = Process::spawn_paced("synced serve", &mut command, &log, Pace::default())?;
        Ok(Self {
            stats: Some(stats),
            ..Self::of(process)?
        })
    }

    /// Waits until a `synced serve` process listens. This serves tests of the command line itself.
    ///
    /// # Errors
    /// Fails on timeout or if the server exits first.
    pub fn of(mut process: Process) -> Outcome<Self> {
        let (address, fingerprint) = await_listening(&mut process)?;
        Ok(Self {
            invitation: process.printed("invite ")?,
            process,
            address,
            fingerprint,
            stats: None,
        })
    }

    /// Returns the process id.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.process.id()
    }

    /// Returns the address that the server listens on.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the SHA-256 of the server's certificate, in hexadecimal.
    #[must_use]
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Returns the URL that the server has printed for its players.
    #[must_use]
    pub fn invitation(&self) -> &str {
        &self.invitation
    }

    /// The URL for a player.
    #[must_use]
    pub fn url(&self) -> String {
        self.url_by(self.address)
    }

    /// Returns the URL for players who reach the server through another address.
    #[must_use]
    pub fn url_by(&self, address: SocketAddr) -> String {
        format!("synced://{address}#sha256={}", self.fingerprint)
    }

    /// Waits for a log line that contains `text`.
    ///
    /// # Errors
    /// Fails on timeout or if the server exits first.
    pub fn wait_for_log(&mut self, text: &str) -> Outcome {
        self.process
            .wait_for_line(text, LOG_TIME_MAX, |line| line.contains(text).then_some(()))
    }

    /// Returns the server's process.
    pub const fn process(&mut self) -> &mut Process {
        &mut self.process
    }

    /// Freezes the server until [`unfreeze`](Self::unfreeze) is called.
    ///
    /// # Errors
    /// See [`Process::freeze`].
    pub fn freeze(&mut self) -> Outcome {
        self.process.freeze()
    }

    /// Resumes a frozen server.
    ///
    /// # Errors
    /// See [`Process::unfreeze`].
    pub fn unfreeze(&mut self) -> Outcome {
        self.process.unfreeze()
    }

    /// Returns the server's statistics, which are at most one second old.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn stats(&self) -> Outcome<Stats> {
        let file = self.stats.as_deref();
        read_stats(file.ok_or_else(|| self.process.failure("has no statistics file"))?)
    }

    /// Stops the server (SIGTERM).
    ///
    /// # Errors
    /// Fails on timeout or on a nonzero exit code.
    pub fn stop(mut self) -> Outcome {
        self.process.stop(STOP_TIME_MAX)
    }

    /// Like [`stop`](Self::stop), and returns the final statistics.
    ///
    /// # Errors
    /// Fails like [`stop`](Self::stop), or if the server wrote no statistics.
    pub fn stop_with_stats(mut self) -> Outcome<Stats> {
        self.process.stop(STOP_TIME_MAX)?;
        self.stats()
    }
}

/// Returns the path of `synced`, built with the same profile as the running program.
///
/// # Errors
/// Fails if the program has not been built.
pub fn program() -> Outcome<PathBuf> {
    built("synced", "synced-server")
}

/// The `synced-bench` program, built with the same profile as the running program.
///
/// # Errors
/// Fails if the program has not been built.
pub fn bench_program() -> Outcome<PathBuf> {
    built("synced-bench", "synced-bench")
}

/// The `simulator` program, built with the same profile as the running program.
///
/// # Errors
/// Fails if the program has not been built.
pub fn simulator_program() -> Outcome<PathBuf> {
    built("simulator", "simulator")
}

fn built(name: &str, package: &str) -> Outcome<PathBuf> {
    let program = folder::profile()?.join(name);
    if program.is_file() {
        return Ok(program);
    }
    Err(Failure::new(format!(
        "{} is missing: run cargo build --package {package}, with the same profile",
        program.display()
    )))
}

/// Passes configuration keys to a server as environment variables.
pub(crate) fn configure(command: &mut Command, settings: &[(String, String)]) {
    // Most tests check what players without the server's rights can do.
    command.env("SYNCED_HOST_RIGHTS", "false");
    for (key, value) in settings {
        command.env(format!("SYNCED_{}", key.to_uppercase()), value);
    }
}

/// Waits until a server listens, and returns its address and its fingerprint.
pub(crate) fn await_listening(process: &mut Process) -> Outcome<(SocketAddr, String)> {
    process.wait_until("it listened", START_TIME_MAX, |process| {
        process.stdout().lines().find_map(listening)
    })
}

fn listening(line: &str) -> Option<(SocketAddr, String)> {
    let (address, fingerprint) = line
        .strip_prefix("listening on ")?
        .split_once(" fingerprint sha256=")?;
    Some((address.parse().ok()?, fingerprint.trim().to_owned()))
}

pub(crate) fn read_stats(path: &Path) -> Outcome<Stats> {
    let text =
        fs::read_to_string(path).map_err(Failure::of(format!("cannot read {}", path.display())))?;
    serde_json::from_str(&text)
        .map_err(|error| Failure::new(format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listening_line_is_parsed() {
        let parsed = listening("listening on 127.0.0.1:4870 fingerprint sha256=0a1b");
        assert_eq!(
            parsed,
            Some(("127.0.0.1:4870".parse().unwrap(), "0a1b".to_owned()))
        );
        assert_eq!(listening("invite synced://127.0.0.1:4870"), None);
    }
}
