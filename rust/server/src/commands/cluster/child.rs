//! A server of the cluster as a child process.

use std::{
    env,
    fs::File,
    io::{self, BufRead, BufReader, Seek, SeekFrom},
    path::PathBuf,
    process::{Child, Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};

use synced_protocol::id::ServerId;

use super::folder::ClusterFolder;
use crate::{
    config::layers::{self, variable_of},
    exit::{Exit, Failure},
    files::cannot_write,
    runtime::signals::use_own_process_group,
};

/// The delay before the first restart. It doubles with each further restart.
const RESTART_WAIT_MIN: Duration = Duration::from_millis(500);
/// The maximum restart delay.
const RESTART_WAIT_MAX: Duration = Duration::from_secs(15);
/// The restart delay is reset after a server has run for this long.
const RECOVERED_AFTER: Duration = Duration::from_secs(60);
#[derive(Debug)]
pub(crate) struct ServerChild {
    server: ServerId,
    config: PathBuf,
    log: PathBuf,
    /// The position in the log at which the output of the current process begins.
    log_start: u64,
    has_local_api: bool,
    process: Option<Child>,
    started_at: Instant,
    restart_wait: Duration,
    restart_at: Option<Instant>,
}

#[derive(Debug)]
pub(crate) enum ChildEvent {
    /// The process exited unexpectedly.
    Ended(ExitStatus),
    /// The process was restarted.
    Restarted,
}

impl ServerChild {
    /// Starts a server. With `has_local_api`, it serves the HTTP API on a free loopback port.
    ///
    /// # Errors
    /// Fails if the program cannot be started or its log file cannot be opened.
    pub(crate) fn start(
        folder: &ClusterFolder,
        server: ServerId,
        has_local_api: bool,
    ) -> Result<Self, Failure> {
        let mut child = Self {
            server,
            config: folder.server_config(server),
            log: folder.server(server).join("log"),
            log_start: 0,
            has_local_api,
            process: None,
            started_at: Instant::now(),
            restart_wait: RESTART_WAIT_MIN,
            restart_at: None,
        };
        child.spawn()?;
        Ok(child)
    }

    /// Checks whether the process has exited, and restarts it when the delay has passed.
    ///
    /// # Errors
    /// Fails like [`start`](Self::start).
    pub(crate) fn poll(&mut self, restarts: bool) -> Result<Option<ChildEvent>, Failure> {
        if let Some(status) = self.ended() {
            self.process = None;
            if self.started_at.elapsed() > RECOVERED_AFTER {
                self.restart_wait = RESTART_WAIT_MIN;
            }
            self.restart_at = restarts.then(|| Instant::now() + self.restart_wait);
            return Ok(Some(ChildEvent::Ended(status)));
        }
        if self.restart_at.is_none_or(|at| Instant::now() < at) {
            return Ok(None);
        }
        self.restart_wait = (self.restart_wait * 2).min(RESTART_WAIT_MAX);
        self.spawn()?;
        Ok(Some(ChildEvent::Restarted))
    }

    pub(crate) const fn server(&self) -> ServerId {
        self.server
    }

    pub(crate) const fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// Returns whether a restart is scheduled.
    pub(crate) const fn will_restart(&self) -> bool {
        self.restart_at.is_some()
    }

    /// Returns the command that starts this server manually.
    pub(crate) fn command_line(&self) -> String {
        format!("synced serve --config {}", self.config.display())
    }

    pub(crate) fn log(&self) -> String {
        self.log.display().to_string()
    }

    /// Returns the URL of the HTTP API, once the process has printed it.
    pub(crate) fn api_url(&self) -> Option<String> {
        let mut log = File::open(&self.log).ok()?;
        log.seek(SeekFrom::Start(self.log_start)).ok()?;
        let mut lines = BufReader::new(log).lines().map_while(Result::ok);
        lines.find_map(|line| line.strip_prefix("api ").map(str::to_owned))
    }

    /// Requests a graceful stop by closing the server's standard input.
    pub(crate) fn ask_to_stop(&mut self) {
        self.restart_at = None;
        if let Some(process) = &mut self.process {
            drop(process.stdin.take());
        }
    }

    /// Waits for the process to exit. Kills it and returns false after `time_max`.
    pub(crate) fn wait(&mut self, time_max: Duration) -> bool {
        const POLL: Duration = Duration::from_millis(5);
        let deadline = Instant::now() + time_max;
        while self.is_running() && self.ended().is_none() {
            if Instant::now() > deadline {
                self.kill();
                return false;
            }
            std::thread::sleep(POLL);
        }
        self.process = None;
        true
    }

    fn ended(&mut self) -> Option<ExitStatus> {
        self.process.as_mut()?.try_wait().ok().flatten()
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // Fails if the process has already exited.
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    fn spawn(&mut self) -> Result<(), Failure> {
        let (log, same) = self
            .open_log()
            .map_err(|error| cannot_write(&self.log, error))?;
        let program = env::current_exe().map_err(cannot_start)?;
        let mut command = Command::new(program);
        for variable in own_variables() {
            command.env_remove(variable);
        }
        if self.has_local_api {
            // `serve --dashboard` would write the token to the log.
            command.env(variable_of("api.listen"), "127.0.0.1:0");
        }
        self.log_start = log.metadata().map_or(0, |log| log.len());
        command
            .args(["serve", "--until-input-ends", "--config"])
            .arg(&self.config)
            .stdin(Stdio::piped())
            .stdout(log)
            .stderr(same);
        // Keeps a Ctrl-C in the terminal from stopping all servers at once.
        use_own_process_group(&mut command);
        self.process = Some(command.spawn().map_err(cannot_start)?);
        self.started_at = Instant::now();
        self.restart_at = None;
        Ok(())
    }

    fn open_log(&self) -> io::Result<(File, File)> {
        let log = crate::files::private()
            .create(true)
            .append(true)
            .open(&self.log)?;
        let same = log.try_clone()?;
        Ok((log, same))
    }
}

impl Drop for ServerChild {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the variables that children do not inherit, since each server needs its own values.
fn own_variables() -> impl Iterator<Item = String> {
    const OWN_SETTINGS: [&str; 8] = [
        "listen",
        "public_host",
        "data_dir",
        "stats_file",
        "certificate_file",
        "key_file",
        "game",
        "game_version",
    ];
    let own = OWN_SETTINGS.map(variable_of);
    layers::variables().into_iter().filter(move |variable| {
        own.contains(variable) || variable.starts_with(&variable_of("cluster."))
    })
}

fn cannot_start(error: io::Error) -> Failure {
    Failure::new(
        Exit::Internal,
        format_args!("cannot start a server: {error}"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_files_are_passed_to_each_child_server() {
        let files = own_variables().filter(|name| name.ends_with("_FILE"));
        let mut files: Vec<_> = files.collect();
        files.sort_unstable();
        assert_eq!(
            files,
            [
                "SYNCED_CERTIFICATE_FILE",
                "SYNCED_KEY_FILE",
                "SYNCED_STATS_FILE"
            ]
        );
    }
}
