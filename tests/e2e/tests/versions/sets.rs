//! The sets of files in `tests/golden`, which `tests/README.md` describes.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use synced_harness::folder;

pub(crate) const WORLD: &str = "world";
pub(crate) const CLUSTER: &str = "cluster";
pub(crate) const BACKUP: &str = "service.backup";
pub(crate) const SAVED_WORLD: &str = "saved_world.json";
pub(crate) const HOSTED_WORLD: &str = "hosted_world.json";
pub(crate) const RECORDING: &str = "room.synrec";
pub(crate) const SCENE_RULES: &str = "scene_rules.json";
/// The members of the cluster.
pub(crate) const SERVERS: [u16; 3] = [1, 2, 3];
/// The subfolder of a format that holds the results of the whole [play](crate::play).
pub(crate) const FULL: &str = "full";
/// A copy of a store gets its own lock and keys.
const LEFT_OUT: [&str; 3] = ["lock", "resume.key", "keys.toml"];

/// Files of one format, with their dumps.
#[derive(Debug)]
pub(crate) struct Set {
    pub(crate) format: u8,
    pub(crate) path: PathBuf,
}

impl Set {
    pub(crate) fn has(&self, name: &str) -> bool {
        self.path.join(name).exists()
    }

    /// Returns a new folder with a copy of the set. Even reading a store creates a lock file.
    pub(crate) fn copy(&self, test: &str) -> PathBuf {
        let name = self.path.file_name().unwrap().display();
        let folder = folder::fresh(&format!("golden-{test}-{}-{name}", self.format)).unwrap();
        copy(&self.path, &folder);
        folder
    }

    /// The dump of what a file or a folder holds.
    pub(crate) fn stored_dump(&self, name: &str) -> PathBuf {
        self.path.join(format!("dumps/{name}.txt"))
    }

    /// The dump of a service that has started from a file or a folder.
    pub(crate) fn served_dump(&self, name: &str) -> PathBuf {
        self.path.join(format!("dumps/{name}.served.txt"))
    }
}

/// Returns the content of each file below a folder by its relative path, without keys and locks.
pub(crate) fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().flatten() {
        let (name, path) = (PathBuf::from(entry.file_name()), entry.path());
        if path.is_dir() {
            let inner = contents(&path).into_iter();
            files.extend(inner.map(|(file, bytes)| (name.join(file), bytes)));
        } else if !LEFT_OUT.iter().any(|other| name.ends_with(other)) {
            files.insert(name, fs::read(path).unwrap());
        }
    }
    files
}

/// Copies the [`contents`] of a folder.
pub(crate) fn copy(from: &Path, to: &Path) {
    for (file, bytes) in contents(from) {
        write(&to.join(file), bytes);
    }
}

/// Writes a file, and creates its folder.
pub(crate) fn write(file: &Path, bytes: impl AsRef<[u8]>) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, bytes).unwrap();
}

/// Returns the segment of a store's log that its server appends to.
pub(crate) fn last_segment(store: &Path) -> PathBuf {
    let number = |file: &PathBuf| {
        let name = file.file_name()?.to_str()?;
        name.strip_prefix("log-")?.parse::<u64>().ok()
    };
    store.join(contents(store).into_keys().max_by_key(number).unwrap())
}
