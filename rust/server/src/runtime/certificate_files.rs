//! Reloads a renewed certificate without a restart.

use std::path::PathBuf;

use synced_transport::{ServerIdentity, TransportError};

use super::watched_file::WatchedFile;
use crate::config::Certificate;

/// Watches the operator's certificate files, and updates the certificate that the endpoint serves.
#[derive(Debug)]
pub(crate) struct CertificateFiles {
    chain: WatchedFile,
    key: WatchedFile,
    served: ServerIdentity,
}

impl CertificateFiles {
    /// Returns `None` for a generated certificate, which needs no renewal.
    pub(crate) fn of(certificate: &Certificate, served: ServerIdentity) -> Option<Self> {
        let Certificate::Given(chain, key) = certificate else {
            return None;
        };
        let watch = |file: &PathBuf| {
            let mut file = WatchedFile::new(file.clone());
            file.has_changed();
            file
        };
        Some(Self {
            chain: watch(chain),
            key: watch(key),
            served,
        })
    }

    /// Reloads the certificate for new connections if a file has changed. Returns whether it was
    /// reloaded.
    ///
    /// # Errors
    /// Fails once per file change if the files are unusable, for example when the certificate was
    /// replaced before its key.
    pub(crate) fn reload(&mut self) -> Result<bool, TransportError> {
        let has_changed = self.chain.has_changed() | self.key.has_changed();
        if has_changed {
            let identity = ServerIdentity::load(self.chain.path(), self.key.path())?;
            self.served.replace(&identity);
        }
        Ok(has_changed)
    }
}
