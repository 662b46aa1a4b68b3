//! A server's TLS identity: certificate and private key.

use std::{
    fmt, fs,
    path::Path,
    sync::{Arc, PoisonError, RwLock},
    time::SystemTime,
};

use rcgen::{CertificateParams, KeyPair};
use ring::{digest, hmac};
use rustls::{
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};

use super::{
    chain::{expiry, service_fingerprint},
    crypto::crypto_provider,
    files::{read, write_new},
    fingerprint::Fingerprint,
    keys::KeySource,
};
use crate::error::TransportError;

/// The name of the certificate file that [`ServerIdentity::load_or_create`] uses.
pub const CERTIFICATE_FILE: &str = "cert.pem";
/// The name of the private key file that [`ServerIdentity::load_or_create`] uses.
pub const KEY_FILE: &str = "key.pem";

pub(crate) const LOOPBACK_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

/// A certificate chain and its private key. Clones share a [replacement](Self::replace).
#[derive(Debug, Clone)]
pub struct ServerIdentity {
    certified: Arc<RwLock<Arc<CertifiedKey>>>,
    key_derivation: KeyDerivation,
}

/// Derives secrets from the private key, so that they survive a restart.
#[derive(Clone)]
pub(crate) struct KeyDerivation(hmac::Key);

impl KeyDerivation {
    fn of(key_der: &[u8]) -> Self {
        let secret = digest::digest(&digest::SHA256, key_der);
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret.as_ref()))
    }

    /// Returns the secret for `purpose`. Secrets for different purposes are independent.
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
    /// Generates a self-signed identity in memory.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if key generation fails.
    pub fn self_signed() -> Result<Self, TransportError> {
        let key = KeySource::Random.pair("").map_err(certificate_error)?;
        let certificate = certificate_for(&key).map_err(certificate_error)?;
        let key = PrivateKeyDer::try_from(key.serialize_der()).map_err(certificate_error)?;
        Self::certified(vec![certificate.der().clone()], key).map_err(certificate_error)
    }

    /// Loads the identity from the folder `dir`, and creates the identity if it does not exist.
    ///
    /// Only the owner can read the key file. Files are written atomically and never overwritten, so
    /// neither a crash nor a concurrent process can corrupt the identity.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file cannot be read, written or parsed.
    pub fn load_or_create(dir: &Path) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(CERTIFICATE_FILE), dir.join(KEY_FILE));
        create_missing(dir, &certificate, &key, |key| {
            certificate_for(key).map_err(certificate_error)
        })?;
        Self::load(&certificate, &key)
    }

    /// Loads an identity from two PEM files: the certificate chain, starting with the server's
    /// certificate, and the private key.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file cannot be read or parsed.
    pub fn load(certificates: &Path, key: &Path) -> Result<Self, TransportError> {
        let chain = read_certificates(certificates)?;
        let secret = PrivateKeyDer::from_pem_slice(read(key)?.as_bytes()).map_err(|error| {
            TransportError::file(
                key,
                format!("contains no private key in PEM format: {error}"),
            )
        })?;
        Self::certified(chain, secret).map_err(|error| {
            let problem = format!(
                "does not match the certificate in {}: {error}",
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

    /// Derives the secrets from another key, for an identity whose own key lasts only for one run.
    pub(crate) fn with_secrets_of(mut self, key: &KeyPair) -> Self {
        self.key_derivation = KeyDerivation::of(key.serialized_der());
        self
    }

    /// The fingerprint that clients pin: that of the service's authority, or else the
    /// certificate's own.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        let chain = &self.certified_key().cert;
        service_fingerprint(&chain[0], &chain[1..])
    }

    /// The end of the certificate's validity, or `None` if its dates are malformed.
    #[must_use]
    pub fn expiry(&self) -> Option<SystemTime> {
        expiry(&self.certified_key().cert[0])
    }

    /// Presents the certificate of `renewed` from now on. Existing connections are not affected.
    pub fn replace(&self, renewed: &Self) {
        let renewed = renewed.certified_key();
        *self
            .certified
            .write()
            .unwrap_or_else(PoisonError::into_inner) = renewed;
    }

    /// The chain is never empty.
    pub(crate) fn certified_key(&self) -> Arc<CertifiedKey> {
        let current = self.certified.read();
        current.unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn key_derivation(&self) -> &KeyDerivation {
        &self.key_derivation
    }

    fn certified(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    ) -> Result<Self, rustls::Error> {
        if chain.is_empty() {
            return Err(rustls::Error::NoCertificatesPresented);
        }
        let key_derivation = KeyDerivation::of(key.secret_der());
        let certified = CertifiedKey::from_der(chain, key, &crypto_provider())?;
        Ok(Self {
            certified: Arc::new(RwLock::new(Arc::new(certified))),
            key_derivation,
        })
    }
}

impl ResolvesServerCert for ServerIdentity {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.certified_key())
    }
}

/// Reads the certificates of a PEM file. Fails if the file contains no certificate.
pub(crate) fn read_certificates(
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, TransportError> {
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(read(path)?.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| TransportError::file(path, format!("is not a PEM file: {error}")))?;
    if certificates.is_empty() {
        return Err(TransportError::file(
            path,
            "contains no certificate in PEM format",
        ));
    }
    Ok(certificates)
}

fn certificate_for(key: &KeyPair) -> Result<rcgen::Certificate, rcgen::Error> {
    let mut params = CertificateParams::new(LOOPBACK_NAMES.map(str::to_owned))?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, "synced server");
    params.self_signed(key)
}

pub(crate) fn certificate_error(error: impl std::fmt::Display) -> TransportError {
    TransportError::system("a new certificate", error)
}

/// Creates a key and a certificate for it in the folder `dir`, unless they exist.
pub(crate) fn create_missing(
    dir: &Path,
    certificate: &Path,
    key: &Path,
    sign: impl FnOnce(&KeyPair) -> Result<rcgen::Certificate, TransportError>,
) -> Result<(), TransportError> {
    if !key.exists() {
        reject_missing_key(certificate, key)?;
        fs::create_dir_all(dir).map_err(|error| TransportError::file(dir, error))?;
        let fresh = KeySource::Random.pair("").map_err(certificate_error)?;
        write_new(key, &fresh.serialize_pem())?;
    }
    if !certificate.exists() {
        let kept =
            KeyPair::from_pem(&read(key)?).map_err(|error| TransportError::file(key, error))?;
        write_new(certificate, &sign(&kept)?.pem())?;
    }
    Ok(())
}

fn reject_missing_key(certificate: &Path, key: &Path) -> Result<(), TransportError> {
    if !certificate.exists() {
        return Ok(());
    }
    let problem = format!(
        "is missing, but {} exists; restore the key or remove the certificate",
        certificate.display()
    );
    Err(TransportError::file(key, problem))
}

#[cfg(test)]
mod tests;
