//! Presents a renewed certificate without a restart.

use std::path::PathBuf;

use synced_transport::{ServedCertificate, ServerIdentity, TransportError};

use super::watched_file::WatchedFile;
use crate::config::Certificate;

/// The files of a certificate that the operator has given, and where it is in use.
#[derive(Debug)]
pub(crate) struct CertificateFiles {
    chain: WatchedFile,
    key: WatchedFile,
    served: ServedCertificate,
}

impl CertificateFiles {
    /// `None` for a certificate that the server has made itself, which does not expire.
    pub(crate) fn of(certificate: &Certificate, served: ServedCertificate) -> Option<Self> {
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

    /// Whether there was a new certificate, which new connections get from now on.
    ///
    /// # Errors
    /// Why it cannot be used, once for each change of a file: the certificate may have been replaced before its key.
    pub(crate) fn take_new(&mut self) -> Result<bool, TransportError> {
        let has_changed = self.chain.has_changed() | self.key.has_changed();
        if has_changed {
            let identity = ServerIdentity::load(self.chain.path(), self.key.path())?;
            self.served.replace(&identity);
        }
        Ok(has_changed)
    }
}
