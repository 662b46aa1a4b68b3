//! Players whose project has Godot XR Tools, which is not part of this repository.

use std::{
    env,
    fs::File,
    path::{Path, PathBuf},
};

use crate::{
    Failure, Outcome, folder,
    godot::Godot,
    player::{Player, StartingPlayer},
};

/// The environment variable that holds the path of the addon's `addons/godot-xr-tools` folder.
pub const XR_TOOLS_VARIABLE: &str = "GODOT_XR_TOOLS";
/// The project, without the addon.
const PROJECT: &str = "tests/godot/xr_tools";
const ADDON: &str = "addons/godot-xr-tools";
/// The folder with the hands' collision shapes, which the addon's scripts need in order to load. A
/// copy of the addon without its models lacks this folder.
const HAND_SHAPES: &str = "hands/scenes/collision";

/// A project with XR Tools.
#[derive(Debug)]
pub struct XrToolsProject {
    project: PathBuf,
}

impl XrToolsProject {
    /// Adds XR Tools to a copy of the project.
    ///
    /// # Errors
    /// Fails if [`XR_TOOLS_VARIABLE`] is not set, or the files cannot be copied.
    pub fn find() -> Outcome<Self> {
        let named = env::var_os(XR_TOOLS_VARIABLE).filter(|folder| !folder.is_empty());
        let addon = named.map(PathBuf::from).ok_or_else(|| {
            Failure::new(format!(
                "set {XR_TOOLS_VARIABLE} to the folder {ADDON} of Godot XR Tools"
            ))
        })?;
        let project = folder::target()?.join("xr-tools");
        folder::make(&project)?;
        let failed = || Failure::of(format!("cannot create {}", project.display()));
        // Other tests make the same copy at the same time.
        let lock = File::create(project.with_extension("lock")).map_err(failed())?;
        lock.lock().map_err(failed())?;
        let ours = folder::repository().join(PROJECT);
        folder::copy_changed(&ours, &project).map_err(failed())?;
        folder::copy_changed(&addon, &project.join(ADDON))
            .map_err(Failure::of(format!("cannot copy {}", addon.display())))?;
        let hand_shapes = project.join(ADDON).join(HAND_SHAPES);
        if !hand_shapes.exists() {
            folder::copy_changed(&ours.join("hand_shapes"), &hand_shapes).map_err(failed())?;
        }
        Ok(Self { project })
    }

    /// Starts a player whose files are stored under `folder`.
    ///
    /// # Errors
    /// Fails if Godot cannot be started.
    pub fn start(&self, godot: &Godot, name: &str, folder: &Path) -> Outcome<StartingPlayer> {
        let command = godot.headless(&self.project, &folder.join(name))?;
        Player::start_by(command, name, folder)
    }
}
