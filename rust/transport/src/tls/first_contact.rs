//! The server that a client has met first.

use std::sync::{Arc, OnceLock};

use rustls::pki_types::CertificateDer;

use super::{chain::service_fingerprint, fingerprint::Fingerprint};

/// The server of a client's first complete handshake. With
/// [`Trust::FirstUse`](crate::Trust::FirstUse), no other server is accepted afterwards. Clones
/// share their state.
#[derive(Debug, Clone, Default)]
pub struct FirstContact(Arc<Contact>);

#[derive(Debug, Default)]
struct Contact {
    fingerprint: OnceLock<Fingerprint>,
    code: OnceLock<String>,
}

impl FirstContact {
    /// A contact with a server that is known before any handshake.
    #[must_use]
    pub fn known(fingerprint: Fingerprint) -> Self {
        Self(Arc::new(Contact {
            fingerprint: fingerprint.into(),
            code: OnceLock::new(),
        }))
    }

    /// The fingerprint that an invite URL of the server would have, or `None` before a handshake.
    #[must_use]
    pub fn fingerprint(&self) -> Option<Fingerprint> {
        self.0.fingerprint.get().copied()
    }

    /// The server's [verification code](Fingerprint::verification_code), which is computed once.
    #[must_use]
    pub fn verification_code(&self) -> Option<&str> {
        let fingerprint = self.fingerprint()?;
        Some(self.0.code.get_or_init(|| fingerprint.verification_code()))
    }

    /// Returns whether `chain` belongs to the first server or to its cluster. The handshake must
    /// be complete, because anyone can present a certificate without holding its key.
    pub(crate) fn meet(&self, chain: &[CertificateDer<'_>]) -> bool {
        let [leaf, issuers @ ..] = chain else {
            return false;
        };
        let met = service_fingerprint(leaf, issuers);
        *self.0.fingerprint.get_or_init(|| met) == met
    }
}
