//! Exports the benchmark's project, and starts its games in Godot's release template.

use std::{
    env, fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use synced_harness::{
    Failure, Outcome, folder,
    godot::{EXTENSION, Godot},
    player::{Player, all_run},
    ports::free_udp_port,
    process::Process,
    setup,
    voice::SoundServer,
};

const PROJECT: &str = "tests/godot/frame";
/// Names a library to measure instead of the installed one, such as that of an earlier commit.
const LIBRARY_VARIABLE: &str = "SYNCED_BENCH_LIBRARY";
const EXPORT_TIME_MAX: Duration = Duration::from_secs(180);
/// A large level can take minutes to open at a few frames per second.
const LEVEL_TIME_MAX: Duration = Duration::from_secs(300);
/// The players whose frames are measured are the host and the first guest.
pub(super) const MEASURED: usize = 2;

/// The values are those of `Networking` in `scenes.gd`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Networking {
    None = 0,
    Synced = 1,
    BuiltIn = 2,
}

impl Networking {
    /// The names of the measured players in the report.
    pub(super) const fn subjects(self) -> &'static [&'static str] {
        match self {
            Self::None => &["control"],
            Self::Synced => &["host", "guest"],
            Self::BuiltIn => &["built-in host", "built-in guest"],
        }
    }

    /// The folder of the export. Only the addon's games have the extension.
    const fn export(self) -> &'static str {
        match self {
            Self::Synced => "addon",
            Self::None | Self::BuiltIn => "plain",
        }
    }
}

/// The exported project, with and without the addon.
#[derive(Debug)]
pub(super) struct Exports {
    folder: PathBuf,
    template: PathBuf,
}

/// The players of one game, beginning with its host.
#[derive(Debug)]
pub(super) struct Game {
    networking: Networking,
    port: u16,
    players: Vec<Player>,
}

impl Exports {
    pub(super) fn create(section: &str) -> Outcome<Self> {
        let folder = folder::fresh(&format!("measure-{section}"))?;
        let template = template_executable(&folder)?;
        let exports = Self { folder, template };
        let project = folder::repository().join(PROJECT);
        exports.export(Networking::None, &exports.link_without_addon(&project)?)?;
        let library = env::var_os(LIBRARY_VARIABLE).unwrap_or_else(|| EXTENSION.into());
        let library = folder::repository().join(library);
        let copy = exports
            .export(Networking::Synced, &project)?
            .join("libsynced_node.so");
        symlink(library, &copy).map_err(Failure::of(copy.display()))?;
        Ok(exports)
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// An export that merely excludes the addon would still list its global classes.
    fn link_without_addon(&self, project: &Path) -> Outcome<PathBuf> {
        let copy = self.folder.join("frame-plain");
        folder::make(&copy)?;
        for entry in fs::read_dir(project).map_err(Failure::of(PROJECT))? {
            let name = entry.map_err(Failure::of(PROJECT))?.file_name();
            if name != "addons" && name != ".godot" {
                symlink(project.join(&name), copy.join(&name)).map_err(Failure::of(PROJECT))?;
            }
        }
        Ok(copy)
    }

    /// Returns the folder of the export.
    fn export(&self, networking: Networking, project: &Path) -> Outcome<PathBuf> {
        let folder = self.folder.join(networking.export());
        let mut command = Godot::find()?.headless(project, &folder)?;
        command
            .args(["--export-pack", "Linux"])
            .arg(folder.join("game.pck"));
        let mut export = Process::spawn("export", &mut command, &folder.join("export.log"))?;
        if !export.wait(EXPORT_TIME_MAX)?.success() {
            return Err(export.failure("failed"));
        }
        fs::copy(&self.template, folder.join("game"))
            .map_err(Failure::of(self.template.display()))?;
        Ok(folder)
    }

    /// Starts the players of a game, who are not connected yet. The control has only one.
    pub(super) fn start(
        &self,
        networking: Networking,
        players: usize,
        sound: Option<&SoundServer>,
    ) -> Outcome<Game> {
        let start = |number: usize| {
            let name = format!("{networking:?}-{number}");
            let mut command = self.command(networking, &name);
            if let Some(sound) = sound.filter(|_| number < MEASURED) {
                sound.attach(&mut command);
            }
            let mut player = Player::start_by(command, &name, &self.folder)?.ready()?;
            let (networking, is_host) = (networking as u8, number == 0);
            player.run(&format!("game.begin({networking}, {is_host})"))?;
            Ok(player)
        };
        let count = match networking {
            Networking::None => 1,
            Networking::Synced | Networking::BuiltIn => players,
        };
        Ok(Game {
            networking,
            port: free_udp_port()?,
            players: (0..count).map(start).collect::<Outcome<_>>()?,
        })
    }

    fn command(&self, networking: Networking, name: &str) -> Command {
        let mut command = Command::new(self.folder.join(networking.export()).join("game"));
        command
            .arg("--headless")
            .env("XDG_DATA_HOME", self.folder.join(name));
        command
    }
}

impl Game {
    pub(super) fn host(&mut self) -> &mut Player {
        &mut self.players[0]
    }

    pub(super) fn measured(&mut self) -> &mut [Player] {
        let count = self.players.len().min(MEASURED);
        &mut self.players[..count]
    }

    pub(super) fn players(&mut self) -> &mut [Player] {
        &mut self.players
    }

    pub(super) fn connect(&mut self) -> Outcome {
        (0..self.players.len()).try_for_each(|player| self.connect_player(player))?;
        self.until(&format!("game.count_players() == {}", self.players.len()))
    }

    pub(super) fn connect_player(&mut self, player: usize) -> Outcome {
        self.players[player].run(&format!("game.connect_at({})", self.port))?;
        self.until_for(player, "game.is_connected_to_game()")
    }

    pub(super) fn until_for(&mut self, player: usize, condition: &str) -> Outcome {
        self.players[player].until_within(LEVEL_TIME_MAX, condition)
    }

    /// Runs a statement that adds `nodes` replicated nodes, and waits until the session has them.
    ///
    /// Godot's own multiplayer needs them in every guest before the host has them. With the addon,
    /// the host declares them, and the guests who are not measured do without them.
    pub(super) fn open(&mut self, statement: &str, nodes: usize) -> Outcome {
        if self.networking == Networking::BuiltIn {
            let mut guests_first = self.players.iter_mut().rev();
            return guests_first.try_for_each(|player| player.run(statement));
        }
        self.measured().iter_mut().try_for_each(|player| {
            player.run(statement)?;
            player.until_within(LEVEL_TIME_MAX, &format!("game.has_synced_nodes({nodes})"))
        })
    }

    /// Waits until a condition is true for the measured players.
    pub(super) fn until(&mut self, condition: &str) -> Outcome {
        let mut players = self.measured().iter_mut();
        players.try_for_each(|player| player.until_within(LEVEL_TIME_MAX, condition))
    }

    /// Returns the main thread's milliseconds per frame, and the frame rate, of each measured
    /// player. Fails if a player has lost its connection, which would make the frames cheaper.
    pub(super) fn watch(&mut self, span: Duration) -> Outcome<Vec<[f64; 2]>> {
        let frames = self.watch_idle(span)?;
        if self.host().get::<usize>("game.count_players()")? != self.players.len() {
            return Err(Failure::new(format!(
                "{:?}: a player has left",
                self.networking
            )));
        }
        Ok(frames)
    }

    /// Like [`Self::watch`], for players who need not be connected.
    pub(super) fn watch_idle(&mut self, span: Duration) -> Outcome<Vec<[f64; 2]>> {
        let watch = format!("await meter.watch({})", span.as_secs_f64());
        all_run(self.measured(), &watch)?;
        let players = self.measured().iter_mut();
        players
            .map(|player| player.get("[meter.frame_msec, meter.fps]"))
            .collect()
    }

    /// Fails if a player has printed an error.
    pub(super) fn end(self) -> Outcome {
        let end = match self.networking {
            // The release template prints an error for each synchronizer when it leaves a session.
            Networking::BuiltIn => Player::kill,
            Networking::None | Networking::Synced => Player::quit,
        };
        self.players.into_iter().rev().try_for_each(end)
    }
}

/// Returns the path of a release template that starts from any folder.
fn template_executable(folder: &Path) -> Outcome<PathBuf> {
    let mut command = Command::new(setup::path("template")?.join("executable"));
    let mut script =
        Process::spawn_apart("the template", &mut command, &folder.join("template.log"))?;
    if !script.wait(EXPORT_TIME_MAX)?.success() {
        return Err(script.failure("failed"));
    }
    Ok(script.stdout().trim_end().into())
}
