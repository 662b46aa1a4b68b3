//! A server's TLS identity: certificate and private key.

use std::{fmt, fs, path::Path, sync::Arc};

use rcgen::{CertificateParams, KeyPair};
use ring::{digest, hmac};
use rustls::{
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    sign::CertifiedKey,
};

use super::{
    crypto::crypto_provider,
    files::{read, write_new},
    fingerprint::Fingerprint,
};
use crate::error::TransportError;

/// The certificate's file in the folder of [`ServerIdentity::load_or_create`].
pub const CERTIFICATE_FILE: &str = "cert.pem";
/// The private key's file in the folder of [`ServerIdentity::load_or_create`].
pub const KEY_FILE: &str = "key.pem";

const SUBJECT_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

/// A certificate chain with the private key that belongs to it.
#[derive(Debug, Clone)]
pub struct ServerIdentity {
    certified: Arc<CertifiedKey>,
    fingerprint: Fingerprint,
    /// Derives secrets that stay the same as long as the key does.
    key_derivation: KeyDerivation,
}

/// Derives the secrets of an endpoint that must survive its restart.
#[derive(Clone)]
pub(crate) struct KeyDerivation(hmac::Key);

impl KeyDerivation {
    fn of(key: &PrivateKeyDer<'_>) -> Self {
        let secret = digest::digest(&digest::SHA256, key.secret_der());
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret.as_ref()))
    }

    /// Returns a secret for one purpose, which reveals nothing about others.
    pub(crate) fn derive(&self, purpose: &str) -> [u8; 32] {
        let mut secret = [0; 32];
        secret.copy_from_slice(hmac::sign(&self.0, purpose.as_bytes()).as_ref());
        secret
    }
}

impl fmt::Debug for KeyDerivation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Seed(secret)")
    }
}

impl ServerIdentity {
    /// A new identity for the lifetime of this process.
    ///
    /// # Errors
    /// If the system has no randomness.
    pub fn self_signed() -> Result<Self, TransportError> {
        let key = KeyPair::generate().map_err(certificate_error)?;
        let certificate = certificate_for(&key).map_err(certificate_error)?;
        let key = PrivateKeyDer::try_from(key.serialize_der()).map_err(certificate_error)?;
        Self::certified(vec![certificate.der().clone()], key).map_err(certificate_error)
    }

    /// The identity in the folder `dir`, created by the first call.
    ///
    /// Only the owner can read the key's file. Existing files are never overwritten, and files are written atomically, so that
    /// neither a crash nor a concurrent process leaves a broken identity.
    ///
    /// # Errors
    /// If a file cannot be read, written or parsed; the error names it.
    pub fn load_or_create(dir: &Path) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(CERTIFICATE_FILE), dir.join(KEY_FILE));
        if !key.exists() {
            reject_missing_key(&certificate, &key)?;
            fs::create_dir_all(dir).map_err(|error| TransportError::file(dir, error))?;
            let fresh = KeyPair::generate().map_err(certificate_error)?;
            write_new(&key, &fresh.serialize_pem())?;
        }
        if !certificate.exists() {
            let kept = KeyPair::from_pem(&read(&key)?)
                .map_err(|error| TransportError::file(&key, error))?;
            let fresh = certificate_for(&kept).map_err(certificate_error)?;
            write_new(&certificate, &fresh.pem())?;
        }
        Self::load(&certificate, &key)
    }

    /// The identity in two PEM files: the certificate chain, the server's own certificate first, and the private key.
    ///
    /// # Errors
    /// If a file cannot be read or parsed; the error names it.
    pub fn load(certificates: &Path, key: &Path) -> Result<Self, TransportError> {
        let chain = read_certificates(certificates)?;
        let secret = PrivateKeyDer::from_pem_slice(read(key)?.as_bytes()).map_err(|error| {
            TransportError::file(key, format!("holds no private key in PEM form: {error}"))
        })?;
        Self::certified(chain, secret).map_err(|error| {
            let problem = format!(
                "does not fit the certificate in {}: {error}",
                certificates.display()
            );
            TransportError::file(key, problem)
        })
    }

    /// Like [`load`](Self::load), from the contents of the files.
    pub(crate) fn from_pem(certificates: &str, key: &str) -> Result<Self, TransportError> {
        let chain = CertificateDer::pem_slice_iter(certificates.as_bytes())
            .collect::<Result<_, _>>()
            .map_err(certificate_error)?;
        let secret = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(certificate_error)?;
        Self::certified(chain, secret).map_err(certificate_error)
    }

    /// The fingerprint that clients pin to trust only this server.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        self.fingerprint
    }

    pub(crate) fn certified_key(&self) -> Arc<CertifiedKey> {
        self.certified.clone()
    }

    pub(crate) fn key_derivation(&self) -> &KeyDerivation {
        &self.key_derivation
    }

    fn certified(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    ) -> Result<Self, rustls::Error> {
        let leaf = chain
            .first()
            .ok_or(rustls::Error::NoCertificatesPresented)?;
        let fingerprint = Fingerprint::of(leaf);
        let key_derivation = KeyDerivation::of(&key);
        let certified = CertifiedKey::from_der(chain, key, &crypto_provider())?;
        Ok(Self {
            certified: Arc::new(certified),
            fingerprint,
            key_derivation,
        })
    }
}

/// The certificates of a PEM file, at least one.
pub(crate) fn read_certificates(
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, TransportError> {
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(read(path)?.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| TransportError::file(path, format!("is not a PEM file: {error}")))?;
    if certificates.is_empty() {
        return Err(TransportError::file(
            path,
            "holds no certificate in PEM form",
        ));
    }
    Ok(certificates)
}

fn certificate_for(key: &KeyPair) -> Result<rcgen::Certificate, rcgen::Error> {
    let mut params = CertificateParams::new(SUBJECT_NAMES.map(str::to_owned))?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, "synced server");
    params.self_signed(key)
}

pub(crate) fn certificate_error(error: impl std::fmt::Display) -> TransportError {
    TransportError::system("a new certificate", error)
}

fn reject_missing_key(certificate: &Path, key: &Path) -> Result<(), TransportError> {
    if !certificate.exists() {
        return Ok(());
    }
    let problem = format!(
        "is missing, but {} is there; bring the key back or remove the certificate",
        certificate.display()
    );
    Err(TransportError::file(key, problem))
}

#[cfg(test)]
mod tests;
