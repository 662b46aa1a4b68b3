//! The certificates of a cluster's certificate authority, servers and operator.
//!
//! The authority signs one certificate for each server and one for the operator. A server presents
//! the same certificate on both of its ports. Players who pin the authority's fingerprint trust
//! every server of the cluster, including servers that are added later.
//!
//! ```no_run
//! # use std::path::Path;
//! # use synced_protocol::id::ServerId;
//! use synced_transport::cluster::{
//!     CertificateAuthority, ClusterId, Credentials, OPERATOR_FILES, SERVER_FILES,
//! };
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
mod file_names;
mod names;
mod verifier;

pub use authority::{CertificateAuthority, IssuedCertificate};
pub use credentials::Credentials;
pub use file_names::{
    AUTHORITY_FILE, AUTHORITY_KEY_FILE, CertificateFiles, OPERATOR_FILES, SERVER_FILES,
};
pub use names::{ClusterId, InvalidClusterId, Subject};
pub(crate) use verifier::{ClusterVerifier, cluster_verifier};

#[cfg(test)]
mod tests;
