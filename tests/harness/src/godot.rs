//! Starts Godot with a project.

use std::{
    collections::BTreeMap,
    env,
    path::{Path, PathBuf},
    process::Command,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use crate::{Failure, Outcome, folder, process::Process};

/// The environment variable that holds the path of the Godot executable.
pub const LAUNCHER_VARIABLE: &str = "GODOT4_BIN";
/// The path of the built extension in the repository.
pub const EXTENSION: &str = "addons/synced_node/bin/linux.x86_64/libsynced_node.so";
/// The timeout for importing a project. The first import also fills Godot's caches.
const IMPORT_TIME_MAX: Duration = Duration::from_secs(180);

/// A Godot executable.
#[derive(Debug, Clone)]
pub struct Godot {
    launcher: PathBuf,
}

impl Godot {
    /// Finds Godot through [`LAUNCHER_VARIABLE`].
    ///
    /// # Errors
    /// Fails if the variable is not set or the extension is not built.
    pub fn find() -> Outcome<Self> {
        let launcher = env::var_os(LAUNCHER_VARIABLE).ok_or_else(|| {
            Failure::new(format!(
                "{LAUNCHER_VARIABLE} is not set: run scripts/test, which finds or downloads Godot"
            ))
        })?;
        Self::at(launcher.into())
    }

    /// Uses the executable at `launcher`.
    ///
    /// # Errors
    /// Fails if the extension is not built.
    pub fn at(launcher: PathBuf) -> Outcome<Self> {
        let extension = folder::repository().join(EXTENSION);
        if !extension.is_file() {
            return Err(Failure::new(format!(
                "{EXTENSION} is missing: run scripts/build-extension"
            )));
        }
        Ok(Self { launcher })
    }

    /// Returns a command that runs a project without a display. Godot's user data is stored under
    /// `home`.
    ///
    /// # Errors
    /// Fails if the project cannot be imported or `home` cannot be created.
    pub fn headless(&self, project: &Path, home: &Path) -> Outcome<Command> {
        self.import(project)?;
        let mut command = Command::new(&self.launcher);
        command
            .args(["--headless", "--audio-driver", "Dummy", "--path"])
            .arg(project);
        Self::keep_below(&mut command, home)?;
        Ok(command)
    }

    /// Returns a command that runs and renders a project. If given, `wrapper` is a script that
    /// provides the display. Otherwise the machine's display is used.
    ///
    /// # Errors
    /// See [`headless`](Self::headless).
    pub fn drawing(&self, wrapper: Option<&Path>, project: &Path, home: &Path) -> Outcome<Command> {
        self.drawn(wrapper, "off", project, home)
    }

    /// Like [`drawing`](Self::drawing), but renders to the OpenXR runtime selected by the
    /// environment.
    ///
    /// # Errors
    /// See [`headless`](Self::headless).
    pub fn with_headset(
        &self,
        wrapper: Option<&Path>,
        project: &Path,
        home: &Path,
    ) -> Outcome<Command> {
        self.drawn(wrapper, "on", project, home)
    }

    fn drawn(
        &self,
        wrapper: Option<&Path>,
        xr_mode: &str,
        project: &Path,
        home: &Path,
    ) -> Outcome<Command> {
        self.import(project)?;
        let mut command = Command::new(wrapper.unwrap_or(&self.launcher));
        if wrapper.is_some() {
            command.arg(&self.launcher);
        }
        command
            .args([
                "--xr-mode",
                xr_mode,
                "--audio-driver",
                "Dummy",
                "--rendering-method",
                "mobile",
                "--path",
            ])
            .arg(project);
        Self::keep_below(&mut command, home)?;
        Ok(command)
    }

    /// The cache folder is not redirected, because a wrapper finds its display there.
    fn keep_below(command: &mut Command, home: &Path) -> Outcome {
        folder::make(home)?;
        command
            .env("XDG_DATA_HOME", home.join("data"))
            .env("XDG_CONFIG_HOME", home.join("config"))
            .env("RUST_BACKTRACE", "1");
        Ok(())
    }

    /// Imports a project, once for each test process.
    fn import(&self, project: &Path) -> Outcome {
        static IMPORTED: Mutex<BTreeMap<PathBuf, Outcome>> = Mutex::new(BTreeMap::new());
        let mut imported = IMPORTED.lock().unwrap_or_else(PoisonError::into_inner);
        imported
            .entry(project.to_path_buf())
            .or_insert_with(|| self.run_import(project))
            .clone()
    }

    fn run_import(&self, project: &Path) -> Outcome {
        let name = project
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        // The folder is not emptied, because another test process may be importing at the same
        // time.
        let folder = folder::target()?
            .join("runs")
            .join(format!("import-{name}"));
        folder::make(&folder)?;
        let log = folder.join("log");
        let mut command = Command::new(folder::repository().join("scripts/lib/import-project"));
        command.arg(project).env(LAUNCHER_VARIABLE, &self.launcher);
        let mut process = Process::spawn("scripts/lib/import-project", &mut command, &log)?;
        if process.wait(IMPORT_TIME_MAX)?.success() {
            Ok(())
        } else {
            Err(process.failure("failed"))
        }
    }
}
