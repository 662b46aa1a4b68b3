//! The key that identifies a player without an account.
//!
//! The device keeps one random key, which never leaves it. A server receives a key that is derived
//! from that key, the player's profile and the server's own identity, so it cannot use what it
//! learns at another server.

use std::{
    env,
    fs::{self, File, TryLockError},
    io::{self, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
    sync::OnceLock,
};

use godot::prelude::*;
use ring::hmac;
use synced_client::config::DeviceKeySource;
use synced_protocol::{hexadecimal, message::DeviceKey};
use synced_transport::{FirstContact, ServerAddress, Trust};

use super::options::Options;
use crate::{engine::game_server, state::server_name};

/// Selects a profile if the game does not.
const PROFILE_VARIABLE: &str = "SYNCED_NODE_IDENTITY";
/// Replaces the folder with the player's data, so that tests leave the developer's own alone.
const DATA_VARIABLE: &str = "SYNCED_NODE_PLAYER_DATA";
/// The maximum number of instances of a game on one device that have an identity.
const SLOTS_MAX: u32 = 1_024;

/// This process's slot, and the locked file that reserves it until the process ends.
static SLOT: OnceLock<(u32, File)> = OnceLock::new();

/// Returns the key of the profile that the option `identity` selects. It must pass through
/// [`ServerKey`] before it is sent. If `folder` is unusable, warns and returns `None`.
///
/// # Errors
/// Returns a message if the option has the wrong type.
pub(crate) fn of_profile(options: &Options, folder: &Path) -> Result<Option<DeviceKey>, String> {
    let Some(name) = chosen_name(Some(options))? else {
        return Ok(None);
    };
    let key = load(folder, &name).inspect_err(|error| {
        godot_warn!(
            "SyncedSession: this player has no identity, because the device key in {} cannot be \
             used: {error}. Make that folder writable",
            folder.display()
        )
    });
    Ok(key.ok())
}

/// Returns the file with the blocks of the profile that the options select. It does not depend on
/// the device's key, and all players without a profile share one.
pub(crate) fn block_file(options: Option<&Options>, folder: &Path) -> PathBuf {
    let name = chosen_name(options).ok().flatten();
    let profile = name.and_then(|name| profile(folder, &name).ok());
    let hash = derive(b"blocks", &profile.unwrap_or_default());
    folder.join(format!("blocked_{}.txt", hexadecimal::encode(&hash.0[..8])))
}

/// Returns the folder with the player's data of the profile that the options select. A player
/// without an identity has this instance's own.
pub(crate) fn data_folder(options: Option<&Options>, folder: &Path) -> PathBuf {
    if let Some(folder) = env::var_os(DATA_VARIABLE) {
        return folder.into();
    }
    // A game server on the developer's machine must not take the slot of a player.
    if game_server::ticket().is_some() {
        return folder.join("game_server");
    }

    let name = chosen_name(options)
        .ok()
        .flatten()
        .or_else(|| chosen_name(None).ok()?);
    let hash = derive(
        b"player data",
        &profile(folder, &name.unwrap_or_default()).unwrap_or_default(),
    );
    folder.join(format!("player_{}", hexadecimal::encode(&hash.0[..8])))
}

/// Returns the name of the profile, which is empty for this instance's own.
fn chosen_name(options: Option<&Options>) -> Result<Option<String>, &'static str> {
    let given =
        options.and_then(|options| Some((options, options.value("identity")?.try_to::<bool>())));
    match given {
        Some((_, Ok(false))) => Ok(None),
        None | Some((_, Ok(true))) => Ok(Some(env::var(PROFILE_VARIABLE).unwrap_or_default())),
        Some((options, Err(_))) => options
            .text("identity", "")
            .map(Some)
            .map_err(|_| "option \"identity\" must be a bool or a String"),
    }
}

/// Derives the key for one server from that of a profile.
#[derive(Debug)]
pub(super) struct ServerKey {
    pub profile: DeviceKey,
    pub address: ServerAddress,
    pub trust: Trust,
    pub contact: FirstContact,
}

impl DeviceKeySource for ServerKey {
    fn key(&self) -> Option<DeviceKey> {
        let name = server_name(&self.address, &self.trust, &self.contact)?;
        Some(derive(&self.profile.0, &name))
    }
}

fn profile(folder: &Path, name: &str) -> io::Result<String> {
    fs::create_dir_all(folder)?;
    Ok(match (name, SLOT.get()) {
        ("", Some((slot, _))) => format!("slot {slot}"),
        ("", None) => {
            let slot = take_slot(folder)?;
            format!("slot {}", SLOT.get_or_init(|| slot).0)
        }
        (name, _) => format!("name {name}"),
    })
}

fn load(folder: &Path, name: &str) -> io::Result<DeviceKey> {
    let profile = profile(folder, name)?;
    Ok(derive(
        &read_or_create(&folder.join("device_key"))?,
        &profile,
    ))
}

/// Locks the lowest slot that no running instance holds, so that a game that has crashed gets its
/// slot back.
fn take_slot(folder: &Path) -> io::Result<(u32, File)> {
    for slot in 0..SLOTS_MAX {
        let file = open(&folder.join(format!("instance_{slot}.lock")))?;
        match file.try_lock() {
            Err(TryLockError::WouldBlock) => {}
            // Platforms without file locks run one instance of an application.
            Err(TryLockError::Error(error)) if error.kind() != io::ErrorKind::Unsupported => {
                return Err(error);
            }
            _ => return Ok((slot, file)),
        }
    }
    Err(io::Error::other(format!(
        "{SLOTS_MAX} instances are already running"
    )))
}

fn read_or_create(path: &Path) -> io::Result<[u8; 32]> {
    let mut file = open(path)?;
    // Instances that start together must agree on one key. Without locks there is one instance.
    let _ = file.lock();
    let mut key = [0; 32];
    match file.read_exact(&mut key) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
            getrandom::fill(&mut key).map_err(|error| io::Error::other(error.to_string()))?;
            file.rewind()?;
            file.write_all(&key)?;
        }
        result => result?,
    }
    Ok(key)
}

fn open(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
}

fn derive(key: &[u8], purpose: &str) -> DeviceKey {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), purpose.as_bytes());
    let mut derived = [0; 16];
    derived.copy_from_slice(&tag.as_ref()[..16]);
    DeviceKey(derived)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_cannot_obtain_the_key_for_another_server() {
        let key = |url: &str| {
            let source = ServerKey {
                profile: DeviceKey([7; 16]),
                address: url.parse().unwrap(),
                trust: Trust::default(),
                contact: FirstContact::default(),
            };
            source.key().unwrap()
        };
        let pinned = |hosts: &str, pin: &str| key(&format!("{hosts}#sha256={}", pin.repeat(64)));
        assert_eq!(key("a.example,b.example"), key("B.example:1,a.example"));
        assert_ne!(key("a.example"), key("a.example,evil.example"));
        assert_eq!(pinned("a.example", "1"), pinned("b.example", "1"));
        assert_ne!(pinned("a.example", "1"), pinned("a.example", "2"));
        assert_ne!(pinned("a.example", "1"), key("a.example"));
    }
}
