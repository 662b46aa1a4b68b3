//! Runs the Monado OpenXR runtime without a headset, and starts players that use it.

mod faulty_runtime;

use std::{
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use tempfile::TempDir;

use crate::{
    Failure, Outcome, display,
    feeder::{Feeder, Motions},
    folder,
    godot::Godot,
    player::{Player, StartingPlayer},
    ports::free_tcp_port,
    process::Process,
};

pub use faulty_runtime::{FaultyRuntime, RuntimeFault};

/// The Godot project for players with a headset.
pub const PROJECT: &str = "tests/godot/xr";
/// The timeout for Monado to start listening.
const START_TIME_MAX: Duration = Duration::from_secs(30);
/// The number of ports to try, because another process may take a port first.
const TRIES: u32 = 5;
/// The only failure after which another port is tried.
const PORT_TAKEN: &str = "could not listen at port";

/// An installed Monado.
#[derive(Debug, Clone)]
pub struct MonadoRuntime {
    folder: PathBuf,
}

/// A running Monado service. It is killed when dropped.
#[derive(Debug)]
pub struct Monado {
    runtime: MonadoRuntime,
    /// The folder for the service's logs.
    folder: PathBuf,
    port: u16,
    starts: u32,
    service: Process,
    /// The folder of the service's socket.
    home: TempDir,
    faults: Option<FaultyRuntime>,
}

impl MonadoRuntime {
    /// Downloads Monado if necessary.
    ///
    /// # Errors
    /// Fails if the download fails.
    pub fn find() -> Outcome<Self> {
        display::find().map(|folder| Self { folder })
    }

    /// Starts a service whose logs go to `folder`.
    ///
    /// # Errors
    /// Fails if the service does not start.
    pub fn start(&self, folder: &Path) -> Outcome<Monado> {
        let home = folder::for_sockets()?;
        let mut failure = Failure::new("no port");
        for _ in 0..TRIES {
            let port = free_tcp_port()?;
            match serve(home.path(), port, &folder.join("monado.log")) {
                Ok(service) => {
                    return Ok(Monado {
                        runtime: self.clone(),
                        folder: folder.to_path_buf(),
                        home,
                        port,
                        starts: 1,
                        faults: None,
                        service,
                    });
                }
                Err(error) if error.to_string().contains(PORT_TAKEN) => failure = error,
                Err(error) => return Err(error),
            }
        }
        Err(failure)
    }
}

impl Monado {
    /// Starts sending head and hand poses, `rate_hz` times per second.
    ///
    /// # Errors
    /// Fails if the service's remote driver cannot be reached.
    pub fn feed(&self, motions: Motions, rate_hz: u32) -> Outcome<Feeder> {
        Feeder::start(self.port, motions, rate_hz)
    }

    /// Puts a faulty runtime in front of this one, for the players that start afterward.
    ///
    /// # Errors
    /// Fails if it does not compile.
    pub fn add_faults(&mut self) -> Outcome<FaultyRuntime> {
        let monado = self.runtime.folder.join("libraries/libopenxr_monado.so");
        let runtime = FaultyRuntime::build(&self.folder, monado)?;
        Ok(self.faults.insert(runtime).clone())
    }

    /// Starts a player that uses this runtime's headset. The player's files are stored under
    /// `folder`.
    ///
    /// # Errors
    /// Fails if Godot cannot be started.
    pub fn player(&self, godot: &Godot, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        Player::start_by(self.command(godot, &folder.join(name))?, name, folder)
    }

    /// Returns the command that starts such a player. Godot's user data is stored under `home`.
    ///
    /// # Errors
    /// Fails if the project cannot be imported.
    pub fn command(&self, godot: &Godot, home: &Path) -> Outcome<Command> {
        let wrapper = folder::repository().join("scripts/with-display");
        let project = folder::repository().join(PROJECT);
        let mut command = godot.with_headset(Some(&wrapper), &project, home)?;
        command.env("XDG_RUNTIME_DIR", self.home.path()).env(
            "XR_RUNTIME_JSON",
            self.runtime.folder.join("openxr_runtime.json"),
        );
        self.faults
            .iter()
            .for_each(|faults| faults.attach(&mut command));
        Ok(command)
    }

    /// Kills the service, as a crash would.
    ///
    /// # Errors
    /// Fails if the signal cannot be sent.
    pub fn kill(&mut self) -> Outcome {
        self.service.kill()
    }

    /// Restarts the service with the same port and socket.
    ///
    /// # Errors
    /// Fails if the service does not start.
    pub fn restart(&mut self) -> Outcome {
        self.service.kill()?;
        self.starts += 1;
        let log = self.folder.join(format!("monado-{}.log", self.starts));
        self.service = serve(self.home.path(), self.port, &log)?;
        Ok(())
    }
}

/// Starts a headless player of the same project, without a headset.
///
/// # Errors
/// Fails if Godot cannot be started.
pub fn start_onlooker(godot: &Godot, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
    let mut command = godot.headless(&folder::repository().join(PROJECT), &folder.join(name))?;
    command.args(["--xr-mode", "off"]);
    Player::start_by(command, name, folder)
}

fn serve(home: &Path, port: u16, log: &Path) -> Outcome<Process> {
    let mut command = Command::new(folder::repository().join("scripts/lib/run-monado"));
    command.arg(home).arg(port.to_string());
    let mut service = Process::spawn("scripts/lib/run-monado", &mut command, log)?;
    let is_up = service.wait_for_line("it listened", START_TIME_MAX, |line| {
        let is_up = line.contains("Listening on port");
        (is_up || line.contains("Leaving thread")).then_some(is_up)
    })?;
    if is_up {
        Ok(service)
    } else {
        Err(service.failure(&format!("{PORT_TAKEN} {port}")))
    }
}
