//! The credentials of a server or an operator of a cluster.

use std::path::Path;

use rustls::pki_types::{CertificateDer, UnixTime};

use super::{
    authority::IssuedCertificate,
    file_names::CertificateFiles,
    names::{ClusterId, Subject},
};
use crate::{
    error::TransportError,
    tls::{
        chain::{CertificateUsage, check_chain},
        fingerprint::Fingerprint,
        identity::ServerIdentity,
    },
};

/// A certificate with its private key and the authority that signed it. They have been verified to belong together.
#[derive(Debug, Clone)]
pub struct Credentials {
    identity: ServerIdentity,
    subject: Subject,
    cluster: ClusterId,
    authority: CertificateDer<'static>,
}

impl Credentials {
    /// The credentials in the folder `dir`.
    ///
    /// # Errors
    /// If a file cannot be read or parsed, or the certificate has expired; the error names the file.
    pub fn load(dir: &Path, names: CertificateFiles) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(names.certificate), dir.join(names.key));
        Self::of(ServerIdentity::load(&certificate, &key)?)
            .map_err(|problem| TransportError::file(certificate, problem))
    }

    /// The credentials of a new certificate.
    ///
    /// # Errors
    /// Only if the system's clock is wrong by years.
    pub fn issued(issued: &IssuedCertificate) -> Result<Self, TransportError> {
        Self::of(ServerIdentity::from_pem(
            &issued.certificates_pem,
            &issued.key_pem,
        )?)
        .map_err(|problem| TransportError::system("a certificate", problem))
    }

    fn of(identity: ServerIdentity) -> Result<Self, String> {
        let chain = identity.certified_key();
        let [leaf, intermediates @ .., authority] = &chain.cert[..] else {
            return Err(
                "does not hold two certificates, the holder's and the authority's".to_owned(),
            );
        };
        let (subject, cluster) = Subject::from_certificate(leaf)
            .ok_or("holds the certificate of neither a server nor an operator of a cluster")?;
        check_chain(
            leaf,
            intermediates,
            authority,
            CertificateUsage::Client,
            UnixTime::now(),
        )
        .map_err(|error| {
            format!("cannot be used: {error}; have the cluster's authority make another")
        })?;
        Ok(Self {
            subject,
            cluster,
            authority: authority.clone(),
            identity,
        })
    }

    /// The certificate with its key, which a server presents to players too.
    #[must_use]
    pub fn identity(&self) -> &ServerIdentity {
        &self.identity
    }

    /// Whose credentials they are.
    #[must_use]
    pub fn subject(&self) -> Subject {
        self.subject
    }

    /// The cluster's id.
    #[must_use]
    pub fn cluster(&self) -> &ClusterId {
        &self.cluster
    }

    /// The fingerprint that players pin to trust every server of the cluster.
    #[must_use]
    pub fn authority_fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&self.authority)
    }

    pub(crate) fn authority(&self) -> &CertificateDer<'static> {
        &self.authority
    }
}
