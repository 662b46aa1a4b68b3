//! A Godot player that runs the GDScript that a test sends.

use std::{io, path::Path, process::Command, thread, time::Duration};

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{
    Failure, Outcome,
    conditions::Conditions,
    control::{ControlConnection, ControlListener, ScriptRequest},
    folder,
    godot::Godot,
    godot_log,
    process::Process,
};

/// The project that players run.
const PROJECT: &str = "tests/godot/e2e";
/// Timeout until a player connects. A busy machine needs some of it.
const START_TIME_MAX: Duration = Duration::from_secs(60);
/// Default timeout of a condition. A busy machine needs some of it.
const UNTIL_TIME_MAX: Duration = Duration::from_secs(60);
/// Timeout until a player has left and ended.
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
    /// Starts a Godot whose files go below `folder`. It runs the players' project, in no session yet.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start(godot: &Godot, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        let command = godot.headless(&folder::repository().join(PROJECT), &folder.join(name))?;
        Self::start_by(command, name, folder)
    }

    /// Starts a Godot by a command that sets the project and the display, under the current
    /// [`Conditions`].
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn start_by(mut command: Command, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        let listener = ControlListener::bind()?;
        Conditions::current()?.configure(&mut command);
        command
            .args(["--verbose", "--", "--name", name, "--control"])
            .arg(listener.port()?.to_string());
        let process = Process::spawn(name, &mut command, &folder.join(format!("{name}.log")))?;
        Ok(StartingPlayer { process, listener })
    }

    /// Runs GDScript statements.
    ///
    /// # Errors
    /// When the script cannot be compiled. What goes wrong while it runs stands in the player's log, and [`quit`](Self::quit) finds it.
    pub fn run(&mut self, statements: &str) -> Outcome {
        self.send(ScriptRequest::Run, statements)?;
        self.receive(statements).map(drop)
    }

    /// Returns the value of a GDScript expression.
    ///
    /// # Errors
    /// When the script cannot be compiled, or its value is of another type.
    pub fn get<T: DeserializeOwned>(&mut self, expression: &str) -> Outcome<T> {
        self.send(ScriptRequest::Get, expression)?;
        let value = self.receive(expression)?;
        serde_json::from_value(value)
            .map_err(|error| self.process.failure(&format!("{expression}: {error}")))
    }

    /// Waits until a GDScript expression is true.
    ///
    /// # Errors
    /// When it is not in time, or the script cannot be compiled.
    pub fn until(&mut self, condition: &str) -> Outcome {
        self.until_within(UNTIL_TIME_MAX, condition)
    }

    /// As [`until`](Self::until), with another timeout.
    ///
    /// # Errors
    /// As [`until`](Self::until).
    pub fn until_within(&mut self, time_max: Duration, condition: &str) -> Outcome {
        self.send(ScriptRequest::Until { time_max }, condition)?;
        self.receive(condition).map(drop)
    }

    /// Leaves the session if there is one, ends, and looks through the log.
    ///
    /// # Errors
    /// When the player does not end well, or its log tells of an error or a leak that is not `expected` (a part of the
    /// error's line), or not of one that is.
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

    /// As [`quit_expecting`](Self::quit_expecting) without any error.
    ///
    /// # Errors
    /// As there.
    pub fn quit(self) -> Outcome {
        self.quit_expecting(&[])
    }

    /// How often a text is in its log so far.
    #[must_use]
    pub fn count_in_log(&self, text: &str) -> usize {
        self.process.output().matches(text).count()
    }

    /// Its process id.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.process.id()
    }

    /// Kills the player (SIGKILL).
    ///
    /// # Errors
    /// When the system refuses.
    pub fn kill(mut self) -> Outcome {
        self.process.kill()
    }

    /// Freezes the player's process, as on a machine that sleeps.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn freeze(&mut self) -> Outcome {
        self.process.freeze()
    }

    /// Continues a frozen player.
    ///
    /// # Errors
    /// When the system refuses.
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

/// Fails the test for a script error or a panic in a player that is killed or never quits.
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
    /// When it ends before, takes too long, or does not run under the current [`Conditions`].
    pub fn ready(mut self) -> Outcome<Player> {
        let control = self.listener.accept(&mut self.process, START_TIME_MAX)?;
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
/// As [`Player::run`].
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
