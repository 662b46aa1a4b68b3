//! A child process with a log file. Every wait has a timeout.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    thread,
    time::{Duration, Instant},
};

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process};
use synced_protocol::internal_error;
use synced_transport::lockstep::{Pace, Seat};

use crate::{Failure, Outcome, lockstep};

/// The polling interval.
const POLL: Duration = Duration::from_millis(20);
/// The timeout for a line that a program prints when it starts. Allows for a busy machine.
const PRINT_TIME_MAX: Duration = Duration::from_secs(60);
/// The number of log lines included in an error.
const TAIL_LINES: usize = 40;

/// A running program whose output goes to a file. It is killed when dropped.
///
/// # Panics
/// Dropping it panics if the program has logged an [internal error](mod@internal_error), however
/// the program has ended.
#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
    log: PathBuf,
    /// The file with standard output, which is `log` unless the two are kept apart.
    stdout: PathBuf,
    /// Its place in the test's lockstep. Waiting for it then takes virtual time.
    seat: Option<Seat>,
}

impl Process {
    /// Starts a program with no input. Standard output and standard error go to the new file `log`.
    ///
    /// # Errors
    /// Fails if the file cannot be created or the program cannot be started.
    pub fn spawn(name: &str, command: &mut Command, log: &Path) -> Outcome<Self> {
        Self::start(name, command.stdin(Stdio::null()), log, log)
    }

    /// Like [`spawn`](Self::spawn), but standard output goes to a file of its own, beside `log`.
    ///
    /// # Errors
    /// See [`spawn`](Self::spawn).
    pub fn spawn_apart(name: &str, command: &mut Command, log: &Path) -> Outcome<Self> {
        let stdout = log.with_extension("stdout");
        Self::start(name, command.stdin(Stdio::null()), log, &stdout)
    }

    /// Like [`spawn`](Self::spawn), with an input that ends when this process does. A program that
    /// watches its input then exits even if this process is killed.
    ///
    /// # Errors
    /// See [`spawn`](Self::spawn).
    pub fn spawn_tethered(name: &str, command: &mut Command, log: &Path) -> Outcome<Self> {
        Self::start(name, command.stdin(Stdio::piped()), log, log)
    }

    /// Like [`spawn`](Self::spawn), for a game or a server, which takes part in the test's
    /// [lockstep] if there is one.
    ///
    /// # Errors
    /// See [`spawn`](Self::spawn).
    pub fn spawn_paced(name: &str, command: &mut Command, log: &Path, pace: Pace) -> Outcome<Self> {
        let seat = lockstep::invite(command, pace)?;
        let mut process = Self::spawn(name, command, log)?;
        lockstep::started(name, process.id());
        process.seat = seat;
        Ok(process)
    }

    /// Returns the program's place in the test's lockstep.
    #[must_use]
    pub const fn seat(&self) -> Option<Seat> {
        self.seat
    }

    fn start(name: &str, command: &mut Command, log: &Path, stdout: &Path) -> Outcome<Self> {
        let cannot_create = |path: &Path| Failure::of(format!("cannot create {}", path.display()));
        let log_file = File::create(log).map_err(cannot_create(log))?;
        let stdout_file = if stdout == log {
            log_file.try_clone()
        } else {
            File::create(stdout)
        };
        command
            .stdout(stdout_file.map_err(cannot_create(stdout))?)
            .stderr(log_file);
        let program = command.get_program().to_string_lossy().into_owned();
        let child = command
            .spawn()
            .map_err(Failure::of(format!("cannot start {name}: {program}")))?;
        Ok(Self {
            name: name.to_owned(),
            child,
            log: log.to_path_buf(),
            stdout: stdout.to_path_buf(),
            seat: None,
        })
    }

    /// Returns the name used in error messages.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The program's log so far. After [`spawn_apart`](Self::spawn_apart), it holds only standard
    /// error.
    #[must_use]
    pub fn output(&self) -> String {
        read(&self.log)
    }

    /// The program's standard output so far. It differs from [`output`](Self::output) only after
    /// [`spawn_apart`](Self::spawn_apart).
    #[must_use]
    pub fn stdout(&self) -> String {
        read(&self.stdout)
    }

    /// Creates an error about this program that includes the end of its output.
    #[must_use]
    pub fn failure(&self, text: &str) -> Failure {
        let heading = format!("the end of {}", self.log.display());
        Failure::new(format!("{}: {text}", self.name)).with(&heading, &tail(&self.output()))
    }

    /// Waits for the first output line for which `find` returns a value.
    ///
    /// # Errors
    /// Fails on timeout or if the program exits first.
    pub fn wait_for_line<T>(
        &mut self,
        what: &str,
        time_max: Duration,
        find: impl Fn(&str) -> Option<T>,
    ) -> Outcome<T> {
        self.wait_until(what, time_max, |process| {
            process.output().lines().find_map(&find)
        })
    }

    /// Polls the program until `find` returns a value.
    ///
    /// # Errors
    /// Fails on timeout or if the program exits first.
    pub fn wait_until<T>(
        &mut self,
        what: &str,
        time_max: Duration,
        find: impl Fn(&Self) -> Option<T>,
    ) -> Outcome<T> {
        let late = format!("not after {} s: {what}", time_max.as_secs());
        self.poll(time_max, &late, |process, ended| {
            match (find(process), ended) {
                (None, Some(status)) => {
                    Err(process.failure(&format!("ended ({status}) before {what}")))
                }
                (found, _) => Ok(found),
            }
        })
    }

    /// `look` also gets the exit status. That is read first, so that no last line is missed.
    fn poll<T>(
        &mut self,
        time_max: Duration,
        late: &str,
        look: impl Fn(&Self, Option<ExitStatus>) -> Outcome<Option<T>>,
    ) -> Outcome<T> {
        let has_left = |seat| lockstep::coordinator(|run| run.has_left(seat)) != Some(false);
        let mut left = time_max;
        // A program that is starting writes its first lines in real time.
        self.seat
            .map(|_| lockstep::pass(Duration::ZERO))
            .transpose()?;
        loop {
            let began_at = Instant::now();
            let ended = self.try_wait()?;
            if let Some(found) = look(self, ended)? {
                return Ok(found);
            }
            if left.is_zero() {
                return Err(self.failure(late));
            }
            if self.seat.is_none_or(has_left) {
                thread::sleep(POLL);
                left = left.saturating_sub(began_at.elapsed());
            } else {
                lockstep::pass(POLL)?;
                left = left.saturating_sub(POLL);
            }
        }
    }

    /// Waits for a line of standard output that starts with `prefix`, and returns the rest of it.
    ///
    /// # Errors
    /// See [`wait_for_line`](Self::wait_for_line).
    pub fn printed(&mut self, prefix: &str) -> Outcome<String> {
        let rest = |line: &str| line.strip_prefix(prefix).map(str::to_owned);
        self.wait_until(prefix, PRINT_TIME_MAX, |process| {
            process.stdout().lines().find_map(rest)
        })
    }

    /// Waits for the program to exit.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn wait(&mut self, time_max: Duration) -> Outcome<ExitStatus> {
        let late = format!("is still running after {} s", time_max.as_secs());
        self.poll(time_max, &late, |_, ended| Ok(ended))
    }

    /// Returns the exit status if the program has exited.
    ///
    /// # Errors
    /// Fails if the status cannot be queried.
    pub fn try_wait(&mut self) -> Outcome<Option<ExitStatus>> {
        self.child
            .try_wait()
            .map_err(Failure::of(format!("cannot watch {}", self.name)))
    }

    /// Asks the program to exit (SIGTERM).
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn terminate(&mut self) -> Outcome {
        self.signal(Signal::TERM)
    }

    /// Sends SIGTERM and waits for the program to exit.
    ///
    /// # Errors
    /// Fails on timeout, on a nonzero exit code, or if the program panicked.
    pub fn stop(&mut self, time_max: Duration) -> Outcome {
        self.terminate()?;
        let status = self.wait(time_max)?;
        if !status.success() || self.output().contains("panicked at") {
            return Err(self.failure(&format!("ended with {status}")));
        }
        Ok(())
    }

    /// Kills the program (SIGKILL) and waits for it to exit.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn kill(&mut self) -> Outcome {
        self.signal(Signal::KILL)?;
        self.wait(Duration::from_secs(10)).map(drop)
    }

    /// Freezes the program (SIGSTOP), until [`unfreeze`](Self::unfreeze).
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn freeze(&mut self) -> Outcome {
        self.signal(Signal::STOP)
    }

    /// Resumes a frozen program (SIGCONT).
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn unfreeze(&mut self) -> Outcome {
        self.signal(Signal::CONT)
    }

    /// Sends a signal, unless the program has exited.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn signal(&mut self, signal: Signal) -> Outcome {
        if let Some(seat) = self.seat {
            // A signal would arrive at a moment that no seed decides.
            lockstep::coordinator(|run| match signal {
                Signal::STOP | Signal::CONT => run.set_frozen(seat, signal == Signal::STOP),
                Signal::KILL => run.remove(seat),
                _ => run.send_mail(seat, "SIGTERM".to_owned()),
            });
            if signal != Signal::KILL {
                return Ok(());
            }
        }
        // A child that has not been reaped keeps its process id, so no other program is hit.
        if self.try_wait()?.is_some() {
            return Ok(());
        }
        let sent = kill_process(Pid::from_child(&self.child), signal);
        sent.map_err(|error| Failure::new(format!("cannot signal {}: {error}", self.name)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        self.seat
            .map(|seat| lockstep::coordinator(|run| run.remove(seat)));
        let _ = self.child.wait();
        if !thread::panicking() {
            let log = self.output();
            let error = log
                .lines()
                .find(|line| line.contains(internal_error::MARKER));
            assert!(
                error.is_none(),
                "{}",
                self.failure(error.unwrap_or_default())
            );
        }
    }
}

fn read(file: &Path) -> String {
    let bytes = fs::read(file).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The last lines of a text.
#[must_use]
pub fn tail(text: &str) -> String {
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder;

    const SOON: Duration = Duration::from_secs(10);

    fn shell(name: &str, script: &str) -> Process {
        let log = folder::fresh(name).unwrap().join("log");
        Process::spawn("shell", Command::new("sh").args(["-c", script]), &log).unwrap()
    }

    #[test]
    fn a_line_is_found_in_either_output() {
        let mut process = shell("process-lines", "echo one; echo port=7 >&2; sleep 60");
        let port = process.wait_for_line("its port", SOON, |line| {
            line.strip_prefix("port=").map(str::to_owned)
        });
        assert_eq!(port, Ok("7".to_owned()));
    }

    #[test]
    #[should_panic(expected = "the sword is in both rooms")]
    fn an_internal_error_fails_the_test_although_the_program_succeeds() {
        let marker = internal_error::MARKER;
        let script = format!("echo 'ERROR {marker}: the sword is in both rooms' >&2");
        _ = shell("process-internal", &script).wait(SOON);
    }

    #[test]
    fn standard_output_can_be_kept_apart_from_the_log() {
        let log = folder::fresh("process-apart").unwrap().join("log");
        let script = ["-c", "echo port=7 >&2; echo port=8"];
        let mut process =
            Process::spawn_apart("shell", Command::new("sh").args(script), &log).unwrap();
        assert_eq!(process.printed("port="), Ok("8".to_owned()));
        assert_eq!(process.output(), "port=7\n");
    }

    #[test]
    fn an_early_exit_fails_with_the_end_of_the_output() {
        let mut process = shell("process-early", "echo goodbye; exit 3");
        let failure = process
            .wait_for_line("its port", SOON, |line| {
                line.strip_prefix("port=").map(drop)
            })
            .unwrap_err();
        let text = failure.to_string();
        assert!(
            text.contains("exit status: 3") && text.contains("goodbye"),
            "{text}"
        );
    }

    #[test]
    fn a_program_can_be_terminated_and_killed() {
        let mut terminated = shell(
            "process-asked",
            "trap 'exit 5' TERM; echo up; while :; do sleep 0.01; done",
        );
        terminated
            .wait_for_line("up", SOON, |line| (line == "up").then_some(()))
            .unwrap();
        terminated.terminate().unwrap();
        assert_eq!(terminated.wait(SOON).unwrap().code(), Some(5));
        let mut killed = shell("process-made", "trap '' TERM; while :; do sleep 0.01; done");
        killed.kill().unwrap();
        assert_eq!(
            killed.try_wait().unwrap().and_then(|status| status.code()),
            None
        );
    }
}
