//! Verifies server certificates for rustls, and records the reason for a rejection.

use std::{fmt::Debug, sync::OnceLock};

use rustls::{
    CertificateError, DigitallySignedStruct, Error, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime},
};

use super::crypto::crypto_provider;

/// Decides which certificates are accepted.
pub(crate) trait CertificatePolicy: Debug + Send + Sync {
    /// Checks the certificate `leaf` of the server `name`.
    ///
    /// # Errors
    /// Returns the reason if the certificate is rejected.
    fn check(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), String>;
}

/// Verifies the server of one connection attempt.
#[derive(Debug)]
pub(crate) struct ServerVerifier<P> {
    policy: P,
    algorithms: WebPkiSupportedAlgorithms,
    rejection: OnceLock<String>,
}

impl<P> ServerVerifier<P> {
    pub(crate) fn new(policy: P) -> Self {
        Self {
            policy,
            algorithms: crypto_provider().signature_verification_algorithms,
            rejection: OnceLock::new(),
        }
    }

    pub(crate) fn policy(&self) -> &P {
        &self.policy
    }

    #[cfg(test)]
    pub(crate) fn into_policy(self) -> P {
        self.policy
    }

    /// Returns a message for the game's developer if the certificate was rejected.
    pub(crate) fn rejection(&self) -> Option<&str> {
        self.rejection.get().map(String::as_str)
    }
}

impl<P: CertificatePolicy> ServerCertVerifier for ServerVerifier<P> {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let checked = self.policy.check(leaf, intermediates, name, now);
        checked.map_err(|why| {
            self.rejection.get_or_init(|| why);
            CertificateError::ApplicationVerificationFailure
        })?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("QUIC does not support TLS 1.2".to_owned()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
