//! Where a standalone server keeps its world.

use std::{
    fs,
    path::{Path, PathBuf},
};

use ring::digest::{SHA256, digest};
use synced_protocol::hexadecimal;

use super::{cluster::RESUME_KEY_FILE, settings::Settings};
use crate::exit::Failure;

/// The file in a world's folder that says which keys the world belongs to.
pub(crate) const KEYS_FILE: &str = "keys.toml";
/// The folder in `data_dir` that has a world for each game.
const WORLDS_DIR: &str = "worlds";
const READABLE_CHARS_MAX: usize = 32;
const HASH_BYTES: usize = 4;

/// Returns the folder of the server's world, or `None` for a temporary world.
///
/// # Errors
/// Fails if the settings contradict each other, or would leave a saved world unused.
pub(crate) fn folder(settings: &Settings) -> Result<Option<PathBuf>, Failure> {
    match (&settings.world_dir, settings.temporary_world) {
        (Some(_), true) => Err(Failure::configuration(
            "world_dir and temporary_world are both set; remove temporary_world to keep the \
             world, or world_dir to forget it when the server stops",
        )),
        (Some(folder), false) => Ok(Some(folder.0.clone())),
        (None, true) => Ok(None),
        (None, false) => in_data_dir(settings).map(Some),
    }
}

/// Whether the server's rooms are in its data folder.
pub(super) const fn is_in_data_dir(settings: &Settings) -> bool {
    settings.world_dir.is_none() && !settings.temporary_world
}

/// The rooms of further games are in the first game's world, so the order of the games matters.
fn in_data_dir(settings: &Settings) -> Result<PathBuf, Failure> {
    let data_dir = &settings.data_dir.0;
    let own = default_folder(data_dir, &settings.game()?.name);
    if is_at(&own) {
        return Ok(own);
    }
    if data_dir.join("replica-0").is_dir() {
        return Err(Failure::configuration(format_args!(
            "data_dir: {} has a world that this server would not use; name it as world_dir",
            data_dir.display()
        )));
    }
    for game in settings.games()? {
        let folder = default_folder(data_dir, &game.name.0);
        if is_at(&folder) {
            return Err(Failure::configuration(format_args!(
                "games: {:?} has a world in {}, which this server would not use; make that game \
                 the value of `game`, or move the folder away to start without its rooms",
                game.name.0,
                folder.display()
            )));
        }
    }
    Ok(own)
}

/// Returns the folder of a game's world in a data folder.
///
/// The name is valid on every file system. The hash tells apart the games whose names differ only
/// in case or in the characters that are left out. Saved worlds are found by this name, so it must
/// never change.
pub(crate) fn default_folder(data_dir: &Path, game: &str) -> PathBuf {
    let words = game.split(|letter: char| !letter.is_ascii_alphanumeric());
    let mut name: String = words
        .filter(|word| !word.is_empty())
        .flat_map(|word| word.chars().chain(['-']))
        .take(READABLE_CHARS_MAX)
        .collect();
    name.make_ascii_lowercase();
    let hash = digest(&SHA256, game.as_bytes());
    name += &hexadecimal::encode(&hash.as_ref()[..HASH_BYTES]);
    data_dir.join(WORLDS_DIR).join(name)
}

/// Returns the worlds in a data folder, sorted by name.
pub(crate) fn saved_in(data_dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(data_dir.join(WORLDS_DIR)).into_iter();
    let mut worlds: Vec<_> = (entries.flatten().flatten())
        .map(|entry| entry.path())
        // The draft of a restore has an extension.
        .filter(|folder| folder.extension().is_none() && is_at(folder))
        .collect();
    worlds.sort();
    worlds
}

/// Whether a server or a restore has made `folder` a world.
pub(crate) fn is_at(folder: &Path) -> bool {
    folder.join(RESUME_KEY_FILE).exists()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn name(game: &str) -> String {
        let folder = default_folder(Path::new("data"), game);
        let name = folder.strip_prefix("data/worlds").unwrap();
        name.to_str().unwrap().to_owned()
    }

    #[test]
    fn the_name_of_a_games_folder_never_changes() {
        assert_eq!(name("My Game"), "my-game-7554106c");
    }

    #[test]
    fn every_game_gets_a_portable_name_of_its_own() {
        let long = "a".repeat(64);
        let games = [
            "cups",
            "Cups",
            "cups ",
            "../cups",
            "/cups",
            "c:\\cups",
            ".",
            "..",
            "NUL",
            "-x",
            "杯",
            "皿",
            &long,
            &long[1..],
        ];
        let names = BTreeSet::from(games.map(name));
        assert_eq!(names.len(), games.len());
        for name in names {
            let is_safe = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
            assert!(
                name.bytes().all(is_safe) && !name.starts_with('-'),
                "{name}"
            );
            assert!((8..=40).contains(&name.len()), "{name}");
        }
    }
}
