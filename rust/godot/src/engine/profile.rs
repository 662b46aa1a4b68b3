//! The players of one device. Each has its own save, blocks and identity.
//!
//! The names of their files are part of the stored format.

use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
    sync::OnceLock,
};

use ring::hmac;
use synced_protocol::{hexadecimal, message::DeviceKey};

use super::{error_log, file, game_server};

/// Selects a profile by name if the game does not.
const NAME_VARIABLE: &str = "SYNCED_NODE_IDENTITY";
/// Selects a slot if the game does not.
const SLOT_VARIABLE: &str = "SYNCED_NODE_SLOT";
/// Replaces the folder with the player's data, so that tests leave the developer's own alone.
const DATA_VARIABLE: &str = "SYNCED_NODE_PLAYER_DATA";
/// The editor passes these to the games that it runs. The engine hides them from scripts.
const EDITOR_ARGUMENTS: [&str; 2] = ["--editor-pid", "--remote-debug"];
/// The number of profiles without a name.
pub(crate) const SLOTS_MAX: u32 = 1_024;

/// One player of this device.
#[derive(Debug, Clone)]
pub(crate) struct Profile {
    /// The folder with the files of all profiles.
    folder: PathBuf,
    name: Name,
}

#[derive(Debug, Clone)]
enum Name {
    Slot(u32),
    Given(String),
}

impl Profile {
    /// Returns the profile of this instance, unless its game chooses another.
    pub(crate) fn own(folder: PathBuf) -> Self {
        Self::named(folder, env::var(NAME_VARIABLE).unwrap_or_default())
    }

    /// An empty name stands for this instance's slot.
    pub(crate) fn named(folder: PathBuf, name: String) -> Self {
        if name.is_empty() {
            let slot = chosen_slot().unwrap_or_else(|| own_slot(&folder));
            return Self::in_slot(folder, slot);
        }
        let name = Name::Given(name);
        Self { folder, name }
    }

    pub(crate) const fn in_slot(folder: PathBuf, slot: u32) -> Self {
        let name = Name::Slot(slot);
        Self { folder, name }
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) const fn slot(&self) -> Option<u32> {
        match self.name {
            Name::Slot(slot) => Some(slot),
            Name::Given(_) => None,
        }
    }

    /// Returns the file with the blocks. It does not depend on the device's key.
    pub(crate) fn block_file(&self) -> PathBuf {
        let name = short_name(self.derive(b"blocks"));
        self.folder.join(format!("blocked_{name}.txt"))
    }

    /// Returns the folder with the player's data.
    pub(crate) fn data_folder(&self) -> PathBuf {
        if let Some(folder) = env::var_os(DATA_VARIABLE) {
            return folder.into();
        }
        // A game server on the developer's machine must not change the save of a player.
        if game_server::ticket().is_some() {
            return self.folder.join("game_server");
        }
        let name = short_name(self.derive(b"player data"));
        self.folder.join(format!("player_{name}"))
    }

    /// Returns a key that differs for each profile.
    pub(crate) fn derive(&self, key: &[u8]) -> DeviceKey {
        match &self.name {
            Name::Slot(slot) => derive(key, &format!("slot {slot}")),
            Name::Given(name) => derive(key, &format!("name {name}")),
        }
    }
}

pub(crate) fn derive(key: &[u8], purpose: &str) -> DeviceKey {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), purpose.as_bytes());
    let mut derived = [0; 16];
    derived.copy_from_slice(&tag.as_ref()[..16]);
    DeviceKey(derived)
}

/// Returns the part of a file's name that stands for a key.
pub(crate) fn short_name(key: DeviceKey) -> String {
    hexadecimal::encode(&key.0[..8])
}

fn chosen_slot() -> Option<u32> {
    let text = env::var(SLOT_VARIABLE).unwrap_or_default();
    let slot = text.trim().parse().ok().filter(|slot| *slot < SLOTS_MAX);
    if slot.is_none() && !text.is_empty() {
        let last = SLOTS_MAX - 1;
        let fault = format!("{SLOT_VARIABLE} is \"{text}\", and is ignored: choose 0 to {last}");
        error_log::error("SyncedSession", &fault);
    }
    slot
}

/// All instances share the first slot, except those that a developer runs as different players.
/// Each of these locks the lowest free one until it ends, so that it gets its slot back.
fn own_slot(folder: &Path) -> u32 {
    static SLOT: OnceLock<Option<(u32, File)>> = OnceLock::new();
    let is_of_editor =
        || env::args_os().any(|word| EDITOR_ARGUMENTS.iter().any(|own| word == *own));
    let taken = SLOT.get_or_init(|| {
        if !is_of_editor() || fs::create_dir_all(folder).is_err() {
            return None;
        }
        (0..SLOTS_MAX).find_map(|slot| {
            let lock = file::try_lock(&folder.join(format!("instance_{slot}.lock")));
            Some((slot, lock.ok()??))
        })
    });
    taken.as_ref().map_or(0, |(slot, _)| *slot)
}
