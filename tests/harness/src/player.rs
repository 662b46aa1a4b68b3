//! A Godot player that runs the GDScript that a test sends.

use std::{io, net::Ipv4Addr, path::Path, process::Command, thread, time::Duration};

use serde::de::DeserializeOwned;
use serde_json::Value;
use synced_transport::{
    NetworkConditions,
    lockstep::{Pace, Seat},
};

use crate::{
    Failure, Outcome,
    conditions::Conditions,
    control::{ControlConnection, ControlListener, ScriptRequest},
    folder,
    godot::Godot,
    godot_log,
    lan::{HERE, Lan},
    lockstep,
    process::Process,
};

/// The project that players run.
pub const PROJECT: &str = "tests/godot/e2e";
/// The frame rate of that project.
const PROJECT_FPS: u16 = 60;
/// The timeout for a player to connect. Allows for a busy machine.
const START_TIME_MAX: Duration = Duration::from_secs(60);
/// The default timeout for a condition. Allows for a busy machine.
const UNTIL_TIME_MAX: Duration = Duration::from_secs(60);
/// The timeout for a player to leave and exit.
const QUIT_TIME_MAX: Duration = Duration::from_secs(30);

/// A player whose process has started.
#[derive(Debug)]
pub struct StartingPlayer {
    process: Process,
    listener: ControlListener,
}

/// A connected player. Its scripts can use the functions of `tests/godot/e2e/player/words.gd`.
#[derive(Debug)]
pub struct Player {
    process: Process,
    control: ControlConnection,
    /// Whether [`quit_expecting`](Self::quit_expecting) has taken over checking the log.
    is_log_checked: bool,
}

impl Player {
    /// Starts Godot with the players' project, without joining a session. The player's files are
    /// stored under `folder`.
    ///
    /// # Errors
    /// Fails if Godot cannot be started.
    pub fn start(godot: &Godot, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        let command = godot.headless(&folder::repository().join(PROJECT), &folder.join(name))?;
        Self::start_by(command, name, folder)
    }

    /// Like [`start`](Self::start), on a host of an emulated network.
    ///
    /// # Errors
    /// Fails if Godot cannot be started.
    pub fn start_on(lan: &Lan, host: u8, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        let project = folder::repository().join(PROJECT);
        let command = Godot::find()?.headless(&project, &folder.join(name))?;
        Self::spawn(lan.on(host, &command), lan.address(HERE), name, folder)
    }

    /// Starts Godot under the current [`Conditions`], with a command that selects the project and
    /// the display.
    ///
    /// # Errors
    /// Fails if Godot cannot be started.
    pub fn start_by(command: Command, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        Self::spawn(command, Ipv4Addr::LOCALHOST, name, folder)
    }

    /// `control` is the address at which the player reaches this process.
    fn spawn(
        mut command: Command,
        control: Ipv4Addr,
        name: &str,
        folder: &Path,
    ) -> Outcome<StartingPlayer> {
        let listener = ControlListener::bind(control)?;
        let conditions = Conditions::current()?;
        conditions.configure(&mut command);
        let pace = Pace {
            fixed_fps: conditions.fps.unwrap_or(PROJECT_FPS),
            has_hitches: conditions.has_hitches,
            has_sleeps: false,
        };
        lockstep::coordinator(|_| command.args(["--fixed-fps", &pace.fixed_fps.to_string()]));
        command
            .args(["--verbose", "--", "--name", name, "--control"])
            .arg(listener.address()?.to_string());
        let log = folder.join(format!("{name}.log"));
        let process = Process::spawn_paced(name, &mut command, &log, pace)?;
        Ok(StartingPlayer { process, listener })
    }

    /// Runs GDScript statements.
    ///
    /// # Errors
    /// Fails if the script does not compile. Runtime errors go to the player's log, which
    /// [`quit`](Self::quit) checks.
    pub fn run(&mut self, statements: &str) -> Outcome {
        self.send(ScriptRequest::Run, statements)?;
        self.receive(statements).map(drop)
    }

    /// Gives the player a round trip of 80 ms, unless its game runs the server.
    ///
    /// # Errors
    /// Fails if the player has exited.
    pub fn add_latency(&mut self) -> Outcome {
        self.run("SyncedSession.debug.set_network_conditions({round_trip_msec = 80})")
    }

    /// Puts a bad network between this player and all other processes.
    ///
    /// # Errors
    /// Fails in real time, where a [`Relay`](crate::relay::Relay) does that.
    pub fn set_network(&self, network: NetworkConditions) -> Outcome {
        let set = |seat| lockstep::coordinator(|run| run.set_conditions(seat, network));
        (self.seat().and_then(set)).ok_or_else(|| Failure::new("this needs in_lockstep()"))
    }

    /// Returns the value of a GDScript expression.
    ///
    /// # Errors
    /// Fails if the script does not compile or the value has a different type.
    pub fn get<T: DeserializeOwned>(&mut self, expression: &str) -> Outcome<T> {
        self.send(ScriptRequest::Get, expression)?;
        let value = self.receive(expression)?;
        serde_json::from_value(value)
            .map_err(|error| self.process.failure(&format!("{expression}: {error}")))
    }

    /// Waits until a GDScript expression is true.
    ///
    /// # Errors
    /// Fails on timeout or if the script does not compile.
    pub fn until(&mut self, condition: &str) -> Outcome {
        self.until_within(UNTIL_TIME_MAX, condition)
    }

    /// Like [`until`](Self::until), with a custom timeout.
    ///
    /// # Errors
    /// See [`until`](Self::until).
    pub fn until_within(&mut self, time_max: Duration, condition: &str) -> Outcome {
        self.send(ScriptRequest::Until { time_max }, condition)?;
        self.receive(condition).map(drop)
    }

    /// Leaves the session, if any, exits and checks the log.
    ///
    /// # Errors
    /// Fails if the player does not exit cleanly, if the log has an error or leak that contains
    /// none of the `expected` strings, or if an expected error is missing.
    pub fn quit_expecting(mut self, expected: &[&str]) -> Outcome {
        self.is_log_checked = true;
        self.run("await quit()")?;
        let status = self.process.wait(QUIT_TIME_MAX)?;
        let faults = godot_log::faults(&self.process.output(), expected);
        if status.success() && faults.is_empty() {
            return Ok(());
        }
        let failure = self.process.failure(&format!("ended with {status}"));
        Err(failure.with("errors and leaks in its log", &faults.join("\n")))
    }

    /// Like [`quit_expecting`](Self::quit_expecting), with no expected errors.
    ///
    /// # Errors
    /// See [`quit_expecting`](Self::quit_expecting).
    pub fn quit(self) -> Outcome {
        self.quit_expecting(&[])
    }

    /// Returns how often `text` occurs in the player's log so far.
    #[must_use]
    pub fn count_in_log(&self, text: &str) -> usize {
        self.process.output().matches(text).count()
    }

    /// Waits until a line of the log contains `text`.
    ///
    /// # Errors
    /// Fails if the process exits or the wait times out.
    pub fn wait_for_log(&mut self, text: &str) -> Outcome {
        self.process.wait_for_line(text, UNTIL_TIME_MAX, |line| {
            line.contains(text).then_some(())
        })
    }

    /// Returns the player's place in the test's lockstep.
    #[must_use]
    pub const fn seat(&self) -> Option<Seat> {
        self.process.seat()
    }

    /// Returns the process id.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.process.id()
    }

    /// Kills the player (SIGKILL).
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn kill(mut self) -> Outcome {
        self.process.kill()
    }

    /// Freezes the player's process, as if its machine were suspended.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn freeze(&mut self) -> Outcome {
        self.process.freeze()
    }

    /// Resumes a frozen player.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn unfreeze(&mut self) -> Outcome {
        self.process.unfreeze()
    }

    fn send(&mut self, request: ScriptRequest, script: &str) -> Outcome {
        self.control
            .send(request, script)
            .map_err(|error| lost(&self.process, script, &error))
    }

    fn receive(&mut self, script: &str) -> Outcome<Value> {
        let answer = self
            .control
            .receive()
            .map_err(|error| lost(&self.process, script, &error))?;
        answer.map_err(|error| self.process.failure(&format!("{script}\n  {error}")))
    }
}

/// Fails the test if a player that was killed or never quit logged a script error or a panic.
impl Drop for Player {
    fn drop(&mut self) {
        if self.is_log_checked || thread::panicking() {
            return;
        }
        let mut faults = godot_log::faults(&self.process.output(), &[]);
        faults.retain(|line| line.contains("SCRIPT ERROR:") || line.contains("panicked at"));
        assert!(
            faults.is_empty(),
            "{}",
            self.process.failure(&faults.join("\n"))
        );
    }
}

impl StartingPlayer {
    /// Waits until the player has connected.
    ///
    /// # Errors
    /// Fails on timeout, if the player exits first, or if it does not run under the current
    /// [`Conditions`].
    pub fn ready(mut self) -> Outcome<Player> {
        let control = match self.process.seat() {
            Some(seat) => ControlConnection::by_mail(seat),
            None => self.listener.accept(&mut self.process, START_TIME_MAX)?,
        };
        let mut player = Player {
            process: self.process,
            control,
            is_log_checked: false,
        };
        for check in Conditions::current()?.checks() {
            if !player.get::<bool>(&check)? {
                return Err(player.process.failure(&format!(
                    "{check} is false: copy the physics overrides of {PROJECT}/project.godot"
                )));
            }
        }
        Ok(player)
    }
}

/// Runs the same statements in all players at nearly the same time.
///
/// # Errors
/// See [`Player::run`].
pub fn all_run(players: &mut [Player], statements: &str) -> Outcome {
    for player in &mut *players {
        player.send(ScriptRequest::Run, statements)?;
    }
    players
        .iter_mut()
        .try_for_each(|player| player.receive(statements).map(drop))
}

fn lost(process: &Process, script: &str, error: &io::Error) -> Failure {
    process.failure(&format!("{script}\n  no answer: {error}"))
}
