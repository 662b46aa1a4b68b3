//! Verifies certificate chains.

use std::time::{Duration, SystemTime};

use rustls::pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage, anchor_from_trusted_cert};

use super::{crypto::crypto_provider, fingerprint::Fingerprint};

/// `serverAuth` of RFC 5280 section 4.2.1.12, as DER without tag and length.
const SERVER_AUTHENTICATION: &[u8] = &[43, 6, 1, 5, 5, 7, 3, 1];
/// `clientAuth` of RFC 5280 section 4.2.1.12.
const CLIENT_AUTHENTICATION: &[u8] = &[43, 6, 1, 5, 5, 7, 3, 2];

/// The extended key usage that a certificate must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CertificateUsage {
    Server,
    Client,
}

/// Verifies that `authority` signed `leaf`, directly or through `intermediates`, and that `leaf` is
/// currently valid for `usage`. Names are not checked.
///
/// # Errors
/// Returns a description of the problem if verification fails.
pub(crate) fn check_chain(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    authority: &CertificateDer<'_>,
    usage: CertificateUsage,
    now: UnixTime,
) -> Result<(), String> {
    let usage = KeyUsage::required(match usage {
        CertificateUsage::Server => SERVER_AUTHENTICATION,
        CertificateUsage::Client => CLIENT_AUTHENTICATION,
    });
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    let verify = |leaf: EndEntityCert<'_>| {
        let authorities = [anchor_from_trusted_cert(authority)?];
        leaf.verify_for_usage(
            algorithms,
            &authorities,
            intermediates,
            now,
            usage,
            None,
            None,
        )
        .map(drop)
    };
    EndEntityCert::try_from(leaf)
        .and_then(verify)
        .map_err(describe)
}

/// Returns the fingerprint that the invite URL of a server with this chain has.
pub(crate) fn service_fingerprint(
    leaf: &CertificateDer<'_>,
    issuers: &[CertificateDer<'_>],
) -> Fingerprint {
    match issuers {
        [authority] if is_own_authority(leaf, authority) => Fingerprint::of(authority),
        _ => Fingerprint::of(leaf),
    }
}

/// Whether `authority` is a root that has signed `leaf` itself, as that of a service does. A public
/// authority signs through intermediates, and must not stand for one of its customers.
fn is_own_authority(leaf: &CertificateDer<'_>, authority: &CertificateDer<'_>) -> bool {
    let usage = CertificateUsage::Server;
    EndEntityCert::try_from(authority)
        .is_ok_and(|certificate| certificate.subject() == certificate.issuer())
        && check_chain(leaf, &[], authority, usage, UnixTime::now()).is_ok()
}

/// Returns the end of a certificate's validity. webpki reveals it only by rejecting a later time.
pub(crate) fn expiry(certificate: &CertificateDer<'_>) -> Option<SystemTime> {
    let certificate = EndEntityCert::try_from(certificate).ok()?;
    let (later, usage) = (
        UnixTime::since_unix_epoch(Duration::MAX),
        KeyUsage::server_auth(),
    );
    match certificate.verify_for_usage(&[], &[], &[], later, usage, None, None) {
        Err(Error::CertExpired { not_after, .. }) => {
            SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(not_after.as_secs()))
        }
        _ => None,
    }
}

fn describe(error: Error) -> String {
    match error {
        Error::CertExpired { .. } => "the certificate has expired".to_owned(),
        Error::CertNotValidYet { .. } => {
            "the certificate is not valid yet; check this machine's clock".to_owned()
        }
        Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => {
            "the authority did not sign it".to_owned()
        }
        Error::RequiredEkuNotFoundContext(_) => {
            "the certificate is not valid for this usage".to_owned()
        }
        other => other.to_string(),
    }
}
