//! The certificates of a cluster: those of its authority, its servers and its operator.
//!
//! The authority signs one certificate for each server and one for the operator. A server presents the same certificate on both of its
//! ports. Players who pin the authority's fingerprint trust every server of the cluster, including later ones.
//!
//! ```no_run
//! # use std::path::Path;
//! # use synced_protocol::id::ServerId;
//! use synced_transport::cluster::{CertificateAuthority, ClusterId, Credentials, OPERATOR_FILES, SERVER_FILES};
//! # fn example(folder: &Path) -> Result<(), synced_transport::TransportError> {
//! let authority = CertificateAuthority::create(folder, &ClusterId::random()?)?;
//! authority.operator()?.write(folder, OPERATOR_FILES)?;
//! let certificate = authority.server(ServerId(1), &["game.example.org".to_owned()])?;
//! certificate.write(&folder.join("server-1"), SERVER_FILES)?;
//! println!("players pin #sha256={}", authority.fingerprint());
//!
//! let credentials = Credentials::load(&folder.join("server-1"), SERVER_FILES)?;
//! # Ok(())
//! # }
//! ```

mod authority;
mod credentials;
mod keys;
mod names;
mod verifier;

pub use authority::{CertificateAuthority, IssuedCertificate};
pub use credentials::Credentials;
pub use names::{ClusterId, InvalidClusterId, Subject};
pub(crate) use verifier::{ClusterVerifier, cluster_verifier};

/// The authority's certificate in the cluster's folder.
pub const AUTHORITY_FILE: &str = "ca.pem";
/// The authority's private key in the cluster's folder. Whoever has it can add servers.
pub const AUTHORITY_KEY_FILE: &str = "ca-key.pem";
/// The certificate chain and private key of a server, in its own folder.
pub const SERVER_FILES: CertificateFiles = CertificateFiles {
    certificate: "certificate.pem",
    key: "key.pem",
};
/// The certificate chain and private key of the operator, in the cluster's folder.
pub const OPERATOR_FILES: CertificateFiles = CertificateFiles {
    certificate: "operator.pem",
    key: "operator-key.pem",
};

/// The names of a certificate's two files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate chain, the authority last.
    pub certificate: &'static str,
    /// The private key.
    pub key: &'static str,
}

#[cfg(test)]
mod tests;
