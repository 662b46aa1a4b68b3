//! The names of a cluster's certificate and key files.

/// The authority's certificate in the cluster's folder.
pub const AUTHORITY_FILE: &str = "ca.pem";
/// The authority's private key in the cluster's folder. Anyone with this key can add servers.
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
    /// The certificate chain, which ends with the authority's certificate.
    pub certificate: &'static str,
    /// The private key.
    pub key: &'static str,
}
