//! Players whose project has Godot XR Tools, which is not part of this repository.

use std::{
    env,
    fs::{self, File},
    io,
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
/// The folders of the demo. Its other files have names that start with `demo_` or `icon`.
const DEMO_FOLDERS: [&str; 2] = ["assets", "scenes"];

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
        Self::create("xr-tools", |_, _| Ok(()))
    }

    /// Like [`find`](Self::find), with the scenes and settings of XR Tools' demo.
    ///
    /// # Errors
    /// Also fails if the addon is not in a checkout of its repository.
    pub fn demo() -> Outcome<Self> {
        Self::create("xr-tools-demo", add_demo)
    }

    /// `complete` receives the folder two levels above the addon, and the project.
    fn create(name: &str, complete: fn(&Path, &Path) -> io::Result<()>) -> Outcome<Self> {
        let named = env::var_os(XR_TOOLS_VARIABLE).filter(|folder| !folder.is_empty());
        let addon = named.map(PathBuf::from).ok_or_else(|| {
            Failure::new(format!(
                "set {XR_TOOLS_VARIABLE} to the folder {ADDON} of Godot XR Tools"
            ))
        })?;
        let project = folder::target()?.join(name);
        folder::make(&project)?;
        let failed = || Failure::of(format!("cannot create {}", project.display()));
        // Other tests make the same copy at the same time.
        let lock = File::create(project.with_extension("lock")).map_err(failed())?;
        lock.lock().map_err(failed())?;
        let ours = folder::repository().join(PROJECT);
        folder::copy_changed(&ours, &project).map_err(failed())?;
        copy_without_media(&addon, &project.join(ADDON))
            .map_err(Failure::of(format!("cannot copy {}", addon.display())))?;
        let hand_shapes = project.join(ADDON).join(HAND_SHAPES);
        if !hand_shapes.exists() {
            folder::copy_changed(&ours.join("hand_shapes"), &hand_shapes).map_err(failed())?;
        }
        let checkout = addon.join("../..");
        complete(&checkout, &project).map_err(Failure::of(format!(
            "cannot copy the demo from {}",
            checkout.display()
        )))?;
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

fn add_demo(checkout: &Path, project: &Path) -> io::Result<()> {
    for name in DEMO_FOLDERS {
        copy_without_media(&checkout.join(name), &project.join(name))?;
    }
    for entry in fs::read_dir(checkout)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if (name.starts_with("demo_") || name.starts_with("icon")) && !project.join(&name).exists()
        {
            fs::copy(checkout.join(&name), project.join(&name))?;
        }
    }
    let mut settings = fs::read(checkout.join("project.godot"))?;
    settings.extend(fs::read(project.join("demo.cfg"))?);
    // Any write causes another import, and the import rewrites the file.
    let file = project.join("project.godot");
    let written = |path: &Path| fs::metadata(path)?.modified();
    let is_current = fs::read_to_string(&file)?.contains("main_scene.pc")
        && written(&file)? >= written(&project.join("demo.cfg"))?;
    if !is_current {
        fs::write(file, settings)?;
    }
    Ok(())
}

/// Copies a folder with blank images and music, because the real ones take minutes to import.
fn copy_without_media(from: &Path, to: &Path) -> io::Result<()> {
    // The placeholders are newer than the originals, so the copy keeps them.
    add_placeholders(from, to)?;
    folder::copy_changed(from, to)
}

fn add_placeholders(from: &Path, to: &Path) -> io::Result<()> {
    let blank = folder::repository()
        .join(PROJECT)
        .join("placeholders/blank");
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if entry.path().is_dir() {
            add_placeholders(&entry.path(), &copy)?;
        } else if copy
            .extension()
            .is_some_and(|extension| extension == "import")
        {
            let medium = copy.with_extension("");
            let placeholder = blank.with_extension(medium.extension().unwrap_or_default());
            if placeholder.exists() && !medium.exists() {
                fs::copy(placeholder, medium)?;
            }
        }
    }
    Ok(())
}
