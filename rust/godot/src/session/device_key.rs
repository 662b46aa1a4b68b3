//! The key that identifies a player without an account.
//!
//! The device keeps one random key, which never leaves it. A server receives a key that is derived
//! from that key, the player's profile and the server's own identity, so it cannot use what it
//! learns at another server.
//!
//! The network thread reads the key, and flushes a new one before any server learns of it.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read as _, Seek as _, Write as _},
    path::Path,
    sync::{Arc, Mutex, OnceLock, PoisonError, Weak},
};

use synced_client::config::DeviceKeySource;
use synced_protocol::message::DeviceKey;
use synced_transport::{FirstContact, ServerAddress, Trust};

use super::server_log;
use crate::{
    engine::{
        file,
        profile::{self, Profile, SLOTS_MAX},
    },
    state::{Route, server_name},
};

const KEY_BYTES: usize = 32;

/// The slot that this process has last had at each server, in place of the slot of a profile. A
/// change of rooms must keep the identity, and may begin before the last session is gone.
static CLAIMS: Mutex<BTreeMap<(String, u32), Claim>> = Mutex::new(BTreeMap::new());

#[derive(Debug)]
struct Claim {
    slot: u32,
    lock: Weak<File>,
}

/// Derives the key for one server from that of the device.
#[derive(Debug)]
pub(super) struct ServerKey {
    profile: Profile,
    address: ServerAddress,
    trust: Trust,
    contact: FirstContact,
    /// The profile's key, or `None` if the device's is unusable.
    loaded: OnceLock<Option<DeviceKey>>,
    /// Keeps other instances from taking this player's place while the session lasts.
    lock: OnceLock<Arc<File>>,
}

impl ServerKey {
    /// Returns `None` for a player without an identity.
    pub(super) fn of(route: &Route) -> Option<Self> {
        Some(Self {
            profile: route.profile.clone()?,
            address: route.address.clone(),
            trust: route.trust.clone(),
            contact: route.contact.clone(),
            loaded: OnceLock::new(),
            lock: OnceLock::new(),
        })
    }

    fn load(&self, server: &str) -> Option<DeviceKey> {
        let folder = self.profile.folder();
        let key = read_or_create(folder).inspect_err(|error| {
            server_log::warn(format!(
                "this player has no identity, because the device key in {} cannot be used: \
                 {error}",
                folder.display()
            ));
        });
        let key = key.ok()?;
        let own = self.profile.slot();
        // Without a lock, being this player matters more than a rare second instance.
        let Some((slot, lock)) = own.and_then(|slot| claim(folder, &key, server, slot)) else {
            return Some(self.profile.derive(&key));
        };
        self.lock.get_or_init(|| lock);
        Some(Profile::in_slot(folder.to_owned(), slot).derive(&key))
    }
}

impl DeviceKeySource for ServerKey {
    fn key(&self) -> Option<DeviceKey> {
        let name = server_name(&self.address, &self.trust, &self.contact)?;
        let key = self.loaded.get_or_init(|| self.load(&name)).as_ref()?;
        Some(profile::derive(&key.0, &name))
    }
}

impl Drop for ServerKey {
    fn drop(&mut self) {
        // The next session must find the lock either shared or closed.
        let _claims = CLAIMS.lock();
        self.lock.take();
    }
}

/// Locks the slot `own` at a server, or else the lowest that no other instance has there. The
/// operating system releases the lock, so a game that has crashed gets its slot back.
fn claim(folder: &Path, key: &[u8], server: &str, own: u32) -> Option<(u32, Arc<File>)> {
    let mut claims = CLAIMS.lock().unwrap_or_else(PoisonError::into_inner);
    let place = profile::short_name(profile::derive(key, &format!("lock {server}")));
    let last = claims.get(&(place.clone(), own));
    if let Some(held) = last.and_then(|last| Some((last.slot, last.lock.upgrade()?))) {
        return Some(held);
    }
    let (first, locks) = (last.map_or(own, |last| last.slot), folder.join("locks"));
    fs::create_dir_all(&locks).ok()?;
    for slot in std::iter::once(first).chain(0..SLOTS_MAX) {
        if let Some(file) = file::try_lock(&locks.join(format!("{place}_{slot}"))).ok()? {
            let file = Arc::new(file);
            let lock = Arc::downgrade(&file);
            claims.insert((place, own), Claim { slot, lock });
            return Some((slot, file));
        }
    }
    None
}

fn read_or_create(folder: &Path) -> io::Result<[u8; KEY_BYTES]> {
    let unwritable = |error| io::Error::other(format!("{error}. Make that folder writable"));
    // Instances that start together must agree on one key.
    let locked = fs::create_dir_all(folder).and_then(|()| file::lock(&folder.join("device_key")));
    let (mut file, mut bytes) = (locked.map_err(unwritable)?, Vec::new());
    file.read_to_end(&mut bytes)?;
    // A power cut before the first flush can leave zeros, which many devices would share.
    if bytes.is_empty() || bytes == [0; KEY_BYTES] {
        return create(&mut file, folder).map_err(|error| {
            _ = file.set_len(0);
            unwritable(error)
        });
    }
    // Its creator may have been killed before the flush. This fails on a read-only disk.
    _ = file.sync_all().and_then(|()| file::flush_folder(folder));
    bytes.try_into().map_err(|_| {
        io::Error::other(
            "it is damaged, or from a newer version of the game. Restore the file device_key, or \
             delete it to get a new identity",
        )
    })
}

fn create(file: &mut File, folder: &Path) -> io::Result<[u8; KEY_BYTES]> {
    let key = synced_transport::random_bytes().map_err(io::Error::other)?;
    file.rewind()?;
    file.write_all(&key)?;
    file.sync_all()?;
    file::flush_folder(folder)?;
    file::flush_ancestors(folder);
    Ok(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(folder: &Path, url: &str) -> ServerKey {
        ServerKey {
            profile: Profile::in_slot(folder.to_owned(), 0),
            address: url.parse().unwrap(),
            trust: Trust::default(),
            contact: FirstContact::default(),
            loaded: OnceLock::new(),
            lock: OnceLock::new(),
        }
    }

    #[test]
    fn a_server_cannot_obtain_the_key_for_another_server() {
        let folder = tempfile::tempdir().unwrap();
        let key = |url: &str| source(folder.path(), url).key().unwrap();
        let pinned = |hosts: &str, pin: &str| key(&format!("{hosts}#sha256={}", pin.repeat(64)));
        assert_eq!(key("a.example,b.example"), key("B.example:1,a.example"));
        assert_ne!(key("a.example"), key("a.example,evil.example"));
        assert_eq!(pinned("a.example", "1"), pinned("b.example", "1"));
        assert_ne!(pinned("a.example", "1"), pinned("a.example", "2"));
        assert_ne!(pinned("a.example", "1"), key("a.example"));
    }

    #[test]
    fn devices_whose_keys_never_reached_the_disk_get_different_ones() {
        let keys = [(); 2].map(|()| {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("device_key"), [0; KEY_BYTES]).unwrap();
            let key = source(folder.path(), "a.example").key().unwrap();
            assert_eq!(source(folder.path(), "a.example").key(), Some(key));
            key
        });
        assert_ne!(keys[0], keys[1]);
    }

    #[test]
    fn a_damaged_key_gives_no_identity_and_is_left_unchanged() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("device_key");
        for length in [KEY_BYTES - 1, KEY_BYTES + 1] {
            fs::write(&path, vec![7; length]).unwrap();
            assert_eq!(source(folder.path(), "a.example").key(), None);
            assert_eq!(fs::read(&path).unwrap(), vec![7; length]);
        }
    }
}
