//! A client's trust in server certificates.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use rustls::{
    RootCertStore,
    client::{WebPkiServerVerifier, danger::ServerCertVerifier},
    pki_types::{CertificateDer, ServerName, UnixTime},
};
use rustls_native_certs::CertificateResult;

use super::{
    chain::{CertificateUsage, check_chain, service_fingerprint},
    crypto::crypto_provider,
    fingerprint::Fingerprint,
    identity,
    server_verifier::{CertificatePolicy, ServerVerifier},
};
use crate::{
    address::{scope::Scope, server_address::ServerAddress},
    error::TransportError,
};

/// The server certificates that a client accepts. A fingerprint in the server address takes
/// precedence.
///
/// In every mode, the server must prove during the handshake that it holds the certificate's
/// private key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Trust {
    /// Accepts the certificate with this fingerprint, regardless of its names and dates. Also
    /// accepts server certificates signed by that certificate, regardless of their names. Pinning a
    /// cluster's authority therefore trusts all servers of the cluster.
    Fingerprint(Fingerprint),
    /// Accepts certificates that match the server's name and chain to a root in this PEM file.
    Roots(PathBuf),
    /// Accepts certificates that match the server's name and chain to one of the system's trusted
    /// roots.
    SystemRoots,
    /// Accepts any certificate from a loopback address or `localhost`, so that local development
    /// needs no configuration. Other servers are verified as with
    /// [`SystemRoots`](Self::SystemRoots).
    #[default]
    LoopbackOrSystem,
    /// Accepts any certificate at the [first contact](crate::FirstContact), and then only that
    /// server or its cluster. The server is not verified, so it must receive no secret that is of
    /// use elsewhere.
    FirstUse {
        /// Whether this applies to a public IP address, which otherwise needs the system's roots.
        allows_public: bool,
    },
}

impl Trust {
    /// The trust for an address that comes with no other means of verification: first use on a
    /// local network, or everywhere with `allows_public`, and otherwise the default.
    #[must_use]
    pub fn for_address(address: &ServerAddress, allows_public: bool) -> Self {
        let scopes = address
            .hosts()
            .iter()
            .map(|server| Scope::of_host(server.host()));
        match scopes.max().filter(|_| address.fingerprint().is_none()) {
            Some(Scope::LocalNetwork) => Self::FirstUse { allows_public },
            Some(Scope::Internet) if allows_public => Self::FirstUse { allows_public },
            _ => Self::default(),
        }
    }

    /// Whether a server that is accepted has been verified.
    #[must_use]
    pub const fn verifies(&self) -> bool {
        !matches!(self, Self::FirstUse { .. })
    }

    /// Gives up trust on first use, for a connection that carries a secret.
    pub fn require_verification(&mut self) {
        if !self.verifies() {
            *self = Self::default();
        }
    }
}

/// A [`Trust`] whose files have been loaded.
#[derive(Debug, Clone)]
pub(crate) enum TrustPolicy {
    Pinned(Fingerprint),
    Roots(Arc<RootCertStore>),
    System,
    LoopbackOrSystem,
    /// Any certificate passes the handshake within this scope.
    FirstUse(Scope),
}

impl TrustPolicy {
    pub(crate) fn new(trust: &Trust, pinned: Option<Fingerprint>) -> Result<Self, TransportError> {
        Ok(match (pinned, trust) {
            (Some(pin), _) => Self::Pinned(pin),
            (None, Trust::Fingerprint(pin)) => Self::Pinned(*pin),
            (None, Trust::Roots(path)) => Self::Roots(read_roots(path)?),
            (None, Trust::SystemRoots) => Self::System,
            (None, Trust::LoopbackOrSystem) => Self::LoopbackOrSystem,
            (None, Trust::FirstUse { allows_public }) if *allows_public => {
                Self::FirstUse(Scope::Internet)
            }
            (None, Trust::FirstUse { .. }) => Self::FirstUse(Scope::LocalNetwork),
        })
    }

    /// Returns the policy for the name or address `host`. A forged DNS answer must not pass a
    /// program on this machine off as a remote server.
    pub(crate) fn for_host(&self, host: &str) -> &Self {
        match self {
            Self::LoopbackOrSystem if Scope::of_host(host) > Scope::Machine => &Self::System,
            policy => policy,
        }
    }

    /// Returns the verifier for a server at `ip`. May block while reading the system's root
    /// certificates.
    pub(crate) fn verifier(&self, ip: IpAddr) -> Result<Arc<TrustVerifier>, TransportError> {
        let accepts = match self {
            Self::Pinned(pin) => AcceptedCertificates::Only(*pin),
            Self::LoopbackOrSystem if ip.to_canonical().is_loopback() => AcceptedCertificates::Any,
            Self::FirstUse(scope) if Scope::of_ip(ip) <= *scope => AcceptedCertificates::Any,
            Self::Roots(roots) => AcceptedCertificates::chains_to(roots.clone())?,
            Self::System | Self::LoopbackOrSystem | Self::FirstUse(_) => {
                AcceptedCertificates::chains_to(system_roots())?
            }
        };
        Ok(Arc::new(ServerVerifier::new(accepts)))
    }
}

fn read_roots(path: &PathBuf) -> Result<Arc<RootCertStore>, TransportError> {
    let mut roots = RootCertStore::empty();
    for certificate in identity::read_certificates(path)? {
        roots.add(certificate).map_err(|error| {
            TransportError::file(
                path,
                format!("contains an invalid root certificate: {error}"),
            )
        })?;
    }
    Ok(Arc::new(roots))
}

fn system_roots() -> Arc<RootCertStore> {
    static ROOTS: OnceLock<Arc<RootCertStore>> = OnceLock::new();
    ROOTS.get_or_init(|| Arc::new(read_system_roots())).clone()
}

/// Android's root certificate folders, with the updatable folder first. rustls-native-certs does
/// not search these folders.
const ANDROID_ROOTS: [&str; 2] = [
    "/apex/com.android.conscrypt/cacerts",
    "/system/etc/security/cacerts",
];

fn read_system_roots() -> RootCertStore {
    let mut found = rustls_native_certs::load_native_certs();
    if cfg!(target_os = "android") && found.certs.is_empty() {
        found = read_first_folder(&ANDROID_ROOTS);
    }
    for error in &found.errors {
        tracing::warn!("some of the system's root certificates could not be read: {error}");
    }
    let mut roots = RootCertStore::empty();
    let (usable, unusable) = roots.add_parsable_certificates(found.certs);
    tracing::debug!(usable, unusable, "read the system's root certificates");
    // Windows downloads a root only when its own verifier needs it, so a new system lacks most. A
    // user who names the roots gets no others.
    #[cfg(windows)]
    if ["SSL_CERT_FILE", "SSL_CERT_DIR"].map(std::env::var_os) == [None, None] {
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    roots
}

fn read_first_folder(folders: &[&str]) -> CertificateResult {
    let folder = folders.iter().map(Path::new).find(|path| path.is_dir());
    rustls_native_certs::load_certs_from_paths(None, folder)
}

/// The certificates that are accepted from one server.
#[derive(Debug)]
pub(crate) enum AcceptedCertificates {
    Any,
    Only(Fingerprint),
    Chains(Arc<WebPkiServerVerifier>),
    /// There are no root certificates.
    Nothing,
}

impl AcceptedCertificates {
    /// Whether the server is known by its fingerprint, and not by a name that a root vouches for.
    pub(crate) const fn is_by_fingerprint(&self) -> bool {
        matches!(self, Self::Any | Self::Only(_))
    }

    fn chains_to(roots: Arc<RootCertStore>) -> Result<Self, TransportError> {
        if roots.is_empty() {
            return Ok(Self::Nothing);
        }
        WebPkiServerVerifier::builder_with_provider(roots, crypto_provider())
            .build()
            .map(Self::Chains)
            .map_err(|error| TransportError::system("a certificate verifier", error))
    }
}

/// Verifies a server's certificate by a [`TrustPolicy`].
pub(crate) type TrustVerifier = ServerVerifier<AcceptedCertificates>;

impl CertificatePolicy for AcceptedCertificates {
    fn check(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), String> {
        let presented = || service_fingerprint(leaf, intermediates);
        match self {
            Self::Any => Ok(()),
            Self::Only(pin) if *pin == Fingerprint::of(leaf) => Ok(()),
            Self::Only(pin) => {
                let mut authorities = intermediates.iter();
                let authority = authorities.find(|cert| Fingerprint::of(cert) == *pin);
                let authority = authority.ok_or_else(|| {
                    let presented = presented();
                    format!(
                        "the server's certificate has the SHA-256 fingerprint {presented}, but \
                         {pin} is expected; if the server was given a new certificate, use the \
                         fingerprint that it prints at startup"
                    )
                })?;
                // Names are not checked, because the pin covers all servers that the authority has
                // signed.
                let usage = CertificateUsage::Server;
                check_chain(leaf, intermediates, authority, usage, now).map_err(|error| {
                    format!(
                        "the server's certificate is not a valid server certificate from the \
                         pinned authority: {error}"
                    )
                })
            }
            Self::Nothing => Err(advice(presented(), "this system has no root certificates")),
            Self::Chains(chains) => chains
                .verify_server_cert(leaf, intermediates, name, &[], now)
                .map(drop)
                .map_err(|error| advice(presented(), &error.to_string())),
        }
    }
}

fn advice(presented: Fingerprint, why: &str) -> String {
    format!(
        "{why}; the server's certificate has the SHA-256 fingerprint {presented}. If your server \
         prints the same fingerprint at startup, add \"#sha256={presented}\" to the server \
         address; otherwise, do not connect. A plain address is enough only on a local network, \
         and without a token or a password"
    )
}

/// Verifies the chain of a server on this machine.
#[cfg(test)]
pub(crate) fn verify_chain(
    policy: &TrustPolicy,
    chain: &[CertificateDer<'_>],
    name: &'static str,
) -> Result<(), String> {
    let verifier = policy.verifier(std::net::Ipv4Addr::LOCALHOST.into());
    let (verifier, name) = (
        verifier.map_err(|e| e.to_string())?,
        ServerName::try_from(name),
    );
    let (name, now) = (name.map_err(|e| e.to_string())?, UnixTime::now());
    let result = verifier.verify_server_cert(&chain[0], &chain[1..], &name, &[], now);
    assert_eq!(result.is_err(), verifier.rejection().is_some());
    result
        .map(drop)
        .map_err(|_| verifier.rejection().unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests;
