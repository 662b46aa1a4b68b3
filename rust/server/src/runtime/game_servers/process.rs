//! A game server as a child process, and its output.

use std::{
    env,
    io::{self, BufRead, BufReader, Read as _},
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

#[cfg(unix)]
use rustix::process::{Pid, Signal, kill_process_group};
use synced_protocol::{
    game_server::{HEARTBEAT, SUPERVISED_VARIABLE, TICKET_VARIABLE, Ticket, URL_VARIABLE},
    rate_limit::{RateLimit, TokenBucket},
};
use synced_transport::clock;

use crate::{
    config::game_server::GameServerCommand,
    runtime::{logging::GAME_OUTPUT, signals::use_own_process_group},
};

/// Longer lines of output are split.
const LINE_BYTES_MAX: usize = 4_096;
/// The lines that one process may log. Players can make a game print.
const LINES: RateLimit = RateLimit::new(100, 1_000);

/// A running game server. It is killed when dropped, on Unix with the processes that it started.
#[derive(Debug)]
pub(super) struct Process {
    child: Child,
    has_heartbeat: Arc<AtomicBool>,
}

impl Process {
    /// Starts the command as it was configured. The environment gets only values that a server has
    /// chosen, because other users of the machine can read a command line.
    pub(super) fn start(
        configured: &GameServerCommand,
        ticket: Ticket,
        url: &str,
    ) -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        let mut command = Command::new(&configured.program);
        command
            .args(&configured.arguments)
            .env(TICKET_VARIABLE, ticket.to_string())
            .env(URL_VARIABLE, url)
            .env(SUPERVISED_VARIABLE, "1")
            // The URL may hold a password, and gives access to the data of all rooms.
            .env_remove("SYNCED_EXPORT_REDIS")
            // The input also closes if this process is killed, so no game server is left behind.
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer);
        // Keeps a Ctrl-C in the terminal from looking like a crash.
        use_own_process_group(&mut command);
        let process = Self {
            child: command.spawn()?,
            has_heartbeat: Arc::default(),
        };
        let has_heartbeat = process.has_heartbeat.clone();
        let log = move || log_output(BufReader::new(reader), &ticket.room_name(), &has_heartbeat);
        thread::Builder::new()
            .name("synced-output".to_owned())
            .spawn(log)?;
        Ok(process)
    }

    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Whether a heartbeat has arrived since the last call.
    pub(super) fn take_heartbeat(&self) -> bool {
        self.has_heartbeat.swap(false, Ordering::Relaxed)
    }

    pub(super) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    pub(super) fn ask_to_stop(&mut self) {
        drop(self.child.stdin.take());
    }

    pub(super) fn kill(&mut self) {
        // The command may be a script, and a hung game below it would keep running.
        #[cfg(unix)]
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        // Fails if the process has already exited.
        let _ = self.child.kill();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        let _ = self.child.wait();
    }
}

/// Whether [`Command`] finds a program under this name or path.
pub(super) fn is_program(program: &str) -> bool {
    let program = Path::new(program);
    if program.components().count() > 1 {
        return is_executable(program);
    }
    // Windows also searches the folder of the running program.
    let own = env::current_exe().ok().filter(|_| cfg!(windows));
    let own_folder = own.and_then(|own| Some(own.parent()?.to_owned()));
    let path = env::var_os("PATH").unwrap_or_default();
    let mut folders = env::split_paths(&path).chain(own_folder);
    folders.any(|folder| is_executable(&folder.join(program)))
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;
    let file = path.metadata();
    file.is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0)
}

#[cfg(not(unix))]
fn is_executable(path: &Path) -> bool {
    path.is_file() || crate::files::with_suffix(path, ".exe").is_file()
}

fn log_output(mut output: impl BufRead, room: &str, has_heartbeat: &AtomicBool) {
    let (mut line, mut lines, mut dropped) =
        (Vec::new(), TokenBucket::new(LINES, clock::now()), 0_u64);
    loop {
        let space = (LINE_BYTES_MAX - line.len()) as u64;
        let is_open = matches!(
            output.by_ref().take(space).read_until(b'\n', &mut line),
            Ok(1..)
        );
        // Standard output is buffered, so a heartbeat can interrupt one of its lines.
        if line.ends_with(HEARTBEAT.as_bytes()) {
            line.truncate(line.len() - HEARTBEAT.len());
            has_heartbeat.store(true, Ordering::Relaxed);
            continue;
        }
        match String::from_utf8_lossy(&line).trim_end() {
            "" => {}
            _ if !lines.take(clock::now(), 1) => dropped += 1,
            text => {
                let dropped_before = Some(std::mem::take(&mut dropped)).filter(|lines| *lines > 0);
                tracing::info!(target: GAME_OUTPUT, dropped_before, "room {room}: {text}");
            }
        }
        line.clear();
        if !is_open {
            return;
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;

    use synced_protocol::message::ResumeToken;

    use super::*;

    #[test]
    fn the_children_of_a_script_end_with_it() {
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        assert!(
            Command::new("mkfifo")
                .arg(&pipe)
                .status()
                .unwrap()
                .success()
        );
        let script = format!(
            r#"sh -c '(sleep 60; echo alive) > "$0" & wait' '{}'"#,
            pipe.display()
        );
        let ticket = Ticket {
            room: None,
            key: ResumeToken([0; 24]),
        };
        let process = Process::start(&script.parse().unwrap(), ticket, "").unwrap();
        // Opening waits for the child.
        let output = fs::File::open(&pipe).unwrap();
        drop(process);
        assert_eq!(io::read_to_string(output).unwrap(), "");
    }
}
