//! The folders of the repository, the build and each test's files.

use std::{
    env, fs, io,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
};

use tempfile::TempDir;

use crate::{Failure, Outcome};

/// Returns the root of the repository.
#[must_use]
pub fn repository() -> PathBuf {
    let harness = Path::new(env!("CARGO_MANIFEST_DIR"));
    harness.ancestors().nth(2).unwrap_or(harness).to_path_buf()
}

/// Cargo's target folder.
///
/// # Errors
/// See [`profile`].
pub fn target() -> Outcome<PathBuf> {
    let mut folder = profile()?;
    folder.pop();
    Ok(folder)
}

/// Returns `TARGET/PROFILE`, the build folder that contains the running program.
///
/// # Errors
/// Fails if the program is not in such a folder.
pub fn profile() -> Outcome<PathBuf> {
    let program = env::current_exe().map_err(Failure::of("the running program"))?;
    let profile = program.ancestors().skip(1).find(|folder| {
        ["debug", "release"]
            .iter()
            .any(|name| folder.ends_with(name))
    });
    profile.map(Path::to_path_buf).ok_or_else(|| {
        Failure::new(format!(
            "{} is not in cargo's target folder",
            program.display()
        ))
    })
}

/// Creates an empty folder for one test. The folder is kept until the test's next run, so that a
/// failure can be examined.
///
/// # Errors
/// Fails if the folder cannot be emptied or created.
pub fn fresh(name: &str) -> Outcome<PathBuf> {
    let folder = target()?.join("runs").join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder)
            .map_err(Failure::of(format!("cannot empty {}", folder.display())))?;
    }
    make(&folder)?;
    Ok(folder)
}

/// Creates a folder for Unix sockets, which only this user can enter. Its path is short, because
/// socket paths have a length limit. The folder is removed when dropped.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn for_sockets() -> Outcome<TempDir> {
    tempfile::Builder::new()
        .prefix("synced-")
        .permissions(fs::Permissions::from_mode(0o700))
        .tempdir()
        .map_err(Failure::of("cannot create a temporary folder"))
}

/// Creates a folder and its parents.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn make(folder: &Path) -> Outcome {
    fs::create_dir_all(folder).map_err(Failure::of(format!("cannot create {}", folder.display())))
}

/// Copies the files in `from` that are missing or older in `to`. Symbolic links to folders are
/// recreated with their current targets, because the repository may have been moved or copied.
///
/// # Errors
/// Returns the first I/O error.
pub fn copy_changed(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (source, copy) = (entry.path(), to.join(entry.file_name()));
        if !source.is_dir() {
            let written = |path: &Path| fs::metadata(path).and_then(|file| file.modified());
            if written(&copy).ok() < written(&source).ok() {
                fs::copy(&source, &copy)?;
            }
        } else if !entry.file_type()?.is_symlink() {
            copy_changed(&source, &copy)?;
        } else if copy.canonicalize().ok() != Some(source.canonicalize()?) {
            match fs::remove_file(&copy) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => symlink(source.canonicalize()?, copy)?,
            }
        }
    }
    Ok(())
}

/// Replaces a file at once, and always gives it the same modification time. A second replacement of
/// the same size is as invisible to a watcher as the end of a read error.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn replace_with_fixed_time(path: &Path, content: &[u8]) -> Outcome {
    let draft = path.with_extension("draft");
    fs::write(&draft, content)
        .and_then(|()| fs::File::options().write(true).open(&draft))
        .and_then(|file| file.set_modified(std::time::UNIX_EPOCH))
        .and_then(|()| fs::rename(&draft, path))
        .map_err(Failure::of(path.display()))
}
