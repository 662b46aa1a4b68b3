//! How a saved world recognizes the game's scene files after an update.

use serde::{Deserialize, Serialize};

use crate::{bounded, id::PathHash};

/// The identity of a scene file. The default stands for an unknown file.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SceneFile {
    /// The number of the file's resource UID, or 0 if it has none.
    pub uid: u64,
    /// The hash of the file's path.
    pub path: PathHash,
}

impl SceneFile {
    /// The file of a scene from a format before 24, or of one that a script has built.
    pub const UNKNOWN: Self = Self {
        uid: 0,
        path: PathHash(0),
    };

    /// Returns the identity of the file with this UID and this path.
    #[must_use]
    pub fn new(uid: u64, path: &str) -> Self {
        let path = PathHash::of_file(path);
        Self { uid, path }
    }

    /// Whether both files have a UID, and the same one.
    #[must_use]
    pub const fn has_uid_of(self, other: Self) -> bool {
        self.uid != 0 && self.uid == other.uid
    }

    /// Returns the position of a spawned scene in its spawner's list: that of its UID, or else of
    /// its path. `index` is its position at the spawn, which is all there is for an unknown file.
    #[must_use]
    pub fn find(self, index: u16, listed: &[Self]) -> Option<u16> {
        let at_index = listed.get(usize::from(index));
        if self == Self::UNKNOWN || at_index == Some(&self) {
            return at_index.map(|_| index);
        }
        let by_uid = listed.iter().position(|file| self.has_uid_of(*file));
        let found = by_uid.or_else(|| listed.iter().position(|file| self.path == file.path));
        u16::try_from(found?).ok()
    }

    /// Returns what a spawned scene records once it was [found](Self::find) in the file `listed`. A
    /// scene with spawners keeps its first path, from which their ids derive.
    #[must_use]
    pub fn updated(self, listed: Self, has_spawners: bool) -> Self {
        let keeps_path = has_spawners && self != Self::UNKNOWN;
        Self {
            uid: if listed.uid == 0 {
                self.uid
            } else {
                listed.uid
            },
            path: if keeps_path { self.path } else { listed.path },
        }
    }
}

/// The name under which a world keeps a level. The ids of the level's nodes derive from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LevelName {
    /// The name of the level's root, which a `~` and the name of a file may follow.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// The level's file when it was last opened.
    pub file: SceneFile,
}

impl LevelName {
    /// Returns the part of a level's name that does not depend on its file.
    #[must_use]
    pub fn root_of(name: &str) -> &str {
        name.split_once('~').map_or(name, |(root, _)| root)
    }

    /// An upper bound on the encoded size of these names, in bytes.
    #[must_use]
    pub fn bytes(names: &[Self]) -> usize {
        names.iter().map(|level| level.name.len() + 21).sum()
    }

    /// Returns the name of a level in a world that has the names `saved`. `self` has the name that
    /// a new world would give it. `name_of` returns that name for the game's file with a UID.
    #[must_use]
    pub fn in_world(&self, saved: &[Self], name_of: impl Fn(u64) -> Option<String>) -> String {
        let root = Self::root_of(&self.name);
        let namesakes = || {
            saved
                .iter()
                .filter(|level| Self::root_of(&level.name) == root)
        };
        // Files with the same name in a new world share a level on purpose.
        let is_of_other_file = |level: &&Self| {
            level.file.uid != 0 && name_of(level.file.uid).is_some_and(|name| name != self.name)
        };
        let is_renamed = |level: &&Self| level.name != self.name;
        let by_uid = namesakes().filter(|level| level.file.has_uid_of(self.file));
        let by_path = namesakes()
            .filter(|level| level.file.path == self.file.path && !is_of_other_file(level));
        let found = by_uid.min_by_key(is_renamed);
        if let Some(level) = found.or_else(|| by_path.min_by_key(is_renamed)) {
            return level.name.clone();
        }
        if namesakes().any(|level| !is_renamed(&level) && is_of_other_file(&level)) {
            return format!("{root}~{:016x}", self.file.uid ^ self.file.path.0);
        }
        self.name.clone()
    }
}

/// What a joining game must know about the scene files of a world.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorldFiles {
    /// The names of the levels.
    #[serde(deserialize_with = "bounded::list")]
    pub levels: Vec<LevelName>,
    /// Whether the host cannot update the files of spawned scenes: the server has scene rules, or
    /// its format has no files.
    pub has_fixed_scenes: bool,
    /// Whether the server knows the spawners, and enforces their limits.
    pub limits_spawns: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scene_is_found_by_its_uid_then_by_its_path_and_never_by_a_stale_index() {
        let listed = [(1, "a"), (2, "b"), (0, "c")].map(|(uid, path)| SceneFile::new(uid, path));
        for (uid, path, found) in [
            (2, "b", Some(1)),
            (2, "a", Some(1)),
            (9, "b", Some(1)),
            (0, "c", Some(2)),
            (3, "c", Some(2)),
            (0, "gone", None),
        ] {
            assert_eq!(SceneFile::new(uid, path).find(0, &listed), found);
        }
        assert_eq!(SceneFile::UNKNOWN.find(2, &listed), Some(2));
        assert_eq!(SceneFile::UNKNOWN.find(3, &listed), None);
    }

    #[test]
    fn a_level_keeps_its_name_and_leaves_that_of_another_file_alone() {
        let level = |name: &str, uid, path| LevelName {
            name: name.to_owned(),
            file: SceneFile::new(uid, path),
        };
        let saved = [level("Level~cave", 1, "cave"), level("Map", 0, "map")];
        let name = |level: LevelName| level.in_world(&saved, |_| None);
        assert_eq!(name(level("Level~den", 1, "den")), "Level~cave");
        assert_eq!(name(level("Level", 7, "cave")), "Level~cave");
        assert_eq!(name(level("Map~a_map", 0, "map")), "Map");
        assert_eq!(name(level("Level~sea", 2, "sea")), "Level~sea");
        assert_eq!(name(level("Second~cave", 1, "cave")), "Second~cave");

        let successor = level("Level~cave", 2, "cave");
        let beside = |name: &str| successor.in_world(&saved, |_| Some(name.to_owned()));
        assert_ne!(beside("Level~den"), "Level~cave");
        assert_eq!(beside("Level~cave"), "Level~cave");
    }
}
