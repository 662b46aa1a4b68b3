//! The secret keys of a service, which a backup stores in a file of their own. They never change,
//! and whoever has them can pose as the service, so they need other care than the daily backups.

use std::{
    collections::BTreeMap,
    fmt, fs,
    path::{Path, PathBuf},
};

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use synced_protocol::hexadecimal;
use synced_server_core::{backup::key_id, requests::Service};
use synced_transport::cluster::{AUTHORITY_FILE, AUTHORITY_KEY_FILE, CertificateAuthority};

use crate::{
    auth::{random_secret::random_secret, resume_key},
    config::cluster::{ACCOUNTS_KEY_FILE, API_KEY_FILE, RESUME_KEY_FILE},
    exit::Failure,
    files::{cannot_write, replace_private},
};

/// The files in a cluster's folder or a standalone server's `data_dir`. Only the latter has the
/// last two.
const KEY_FILES: [&str; 4] = [
    AUTHORITY_KEY_FILE,
    AUTHORITY_FILE,
    API_KEY_FILE,
    ACCOUNTS_KEY_FILE,
];

/// It has no `Debug`, which keeps the keys out of logs.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Authority {
    /// Hashes passwords, accounts and addresses.
    secret: [u8; 32],
    /// The content of each key file by its name, in hexadecimal.
    files: BTreeMap<String, String>,
}

impl Authority {
    /// Returns a new secret without certificates.
    pub(super) fn random() -> Result<Self, Failure> {
        Ok(Self {
            secret: random_secret()?,
            files: BTreeMap::new(),
        })
    }

    /// Reads the key files that `folder` has.
    pub(super) fn gather(secret: [u8; 32], folder: &Path) -> Result<Self, Failure> {
        let mut files = BTreeMap::new();
        for name in KEY_FILES.iter().filter(|name| folder.join(name).exists()) {
            let path = folder.join(name);
            let bytes = fs::read(&path).map_err(|error| unusable(&path, &error))?;
            files.insert((*name).to_owned(), hexadecimal::encode(&bytes));
        }
        Ok(Self { secret, files })
    }

    /// Returns the given path, or else the default one for a backup.
    pub(super) fn path(given: Option<&Path>, backup: &Path, service: &Service) -> PathBuf {
        given.map_or_else(
            || backup.with_file_name(format!("{}.authority", service.key_id)),
            Path::to_owned,
        )
    }

    /// Reads an authority file, or the keys in a cluster's folder.
    ///
    /// # Errors
    /// Fails if the file is missing or damaged, or belongs to another service.
    pub(super) fn read(path: &Path, service: &Service) -> Result<Self, Failure> {
        let authority = if path.is_dir() {
            Self::read_cluster(path)?
        } else {
            Self::read_file(path)?
        };
        let (found, wanted) = (key_id(authority.secret), &service.key_id);
        if found != *wanted {
            return Err(unusable(
                path,
                &format_args!(
                    "has the key {found} of another service, but the backup needs {wanted}"
                ),
            ));
        }
        Ok(authority)
    }

    /// Whether a file is the intact authority of any service.
    pub(super) fn is_at(path: &Path) -> bool {
        Self::read_file(path).is_ok()
    }

    fn read_file(path: &Path) -> Result<Self, Failure> {
        let text = fs::read_to_string(path).map_err(|error| {
            unusable(
                path,
                &format_args!("{error}; pass the backup's authority file with --authority"),
            )
        })?;
        text.split_once('\n')
            .filter(|(json, sum)| checksum(json) == sum.trim())
            .and_then(|(json, _)| serde_json::from_str(json).ok())
            .ok_or_else(|| unusable(path, &"not an intact authority file; use another copy"))
    }

    /// An operator who keeps this folder outside the servers' network never gets an authority file.
    fn read_cluster(folder: &Path) -> Result<Self, Failure> {
        let lacks = || {
            unusable(
                folder,
                &"lacks a cluster's keys; pass the folder that `synced cluster init` created",
            )
        };
        let secret = resume_key::read(folder).map_err(|_| lacks())?;
        let authority = Self::gather(secret, folder)?;
        if !authority.has_certificate() {
            return Err(lacks());
        }
        // These files have no checksum.
        CertificateAuthority::load(folder)?;
        Ok(authority)
    }

    /// Writes the file, unless it has these keys already. Returns whether it did.
    ///
    /// # Errors
    /// Fails instead of replacing anything but an authority of the same service.
    pub(super) fn save(&self, path: &Path, service: &Service) -> Result<bool, Failure> {
        if path.exists() {
            let saved = Self::read(path, service)?;
            if saved == *self {
                return Ok(false);
            }
            if saved.files.get(AUTHORITY_FILE) != self.files.get(AUTHORITY_FILE) {
                return Err(unusable(
                    path,
                    &"has another certificate authority than the given folder; check --directory",
                ));
            }
        }
        let json = serde_json::to_string(self).map_err(Failure::internal)?;
        replace_private(path, format!("{json}\n{}\n", checksum(&json)).as_bytes())?;
        Ok(true)
    }

    pub(super) fn has_certificate(&self) -> bool {
        [AUTHORITY_FILE, AUTHORITY_KEY_FILE]
            .iter()
            .all(|name| self.files.contains_key(*name))
    }

    pub(super) fn install_secret(&self, folder: &Path) -> Result<(), Failure> {
        replace_private(&folder.join(RESUME_KEY_FILE), &self.secret)
    }

    /// Writes the key files that the authority has.
    ///
    /// # Errors
    /// Fails without writing anything if the folder has other keys.
    pub(super) fn install(&self, folder: &Path) -> Result<(), Failure> {
        let file = |name: &&str| {
            Some((
                folder.join(name),
                hexadecimal::decode(self.files.get(*name)?)?,
            ))
        };
        let files: Vec<_> = KEY_FILES.iter().filter_map(file).collect();
        if let Some((path, _)) = files
            .iter()
            .find(|(path, bytes)| fs::read(path).is_ok_and(|found| found != *bytes))
        {
            return Err(unusable(
                path,
                &"belongs to another server; choose another --data-dir",
            ));
        }
        files.iter().try_for_each(|(path, bytes)| {
            fs::create_dir_all(folder).map_err(|error| cannot_write(folder, error))?;
            replace_private(path, bytes)
        })
    }
}

fn checksum(text: &str) -> String {
    hexadecimal::encode(digest(&SHA256, text.as_bytes()).as_ref())
}

fn unusable(path: &Path, what: &dyn fmt::Display) -> Failure {
    Failure::storage(format_args!("{}: {what}", path.display()))
}
