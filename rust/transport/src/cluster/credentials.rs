//! The credentials of a cluster's server or operator.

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

/// A verified certificate, with its private key and the authority that signed it.
#[derive(Debug, Clone)]
pub struct Credentials {
    identity: ServerIdentity,
    subject: Subject,
    cluster: ClusterId,
    authority: CertificateDer<'static>,
}

impl Credentials {
    /// Loads the credentials from the folder `dir`.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file cannot be read or parsed, or if the certificate
    /// has expired.
    pub fn load(dir: &Path, names: CertificateFiles) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(names.certificate), dir.join(names.key));
        Self::of(ServerIdentity::load(&certificate, &key)?)
            .map_err(|problem| TransportError::file(certificate, problem))
    }

    /// Returns the credentials for a newly issued certificate.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if the certificate is not valid at the current system
    /// time.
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
                "must contain two certificates: the holder's and the authority's".to_owned(),
            );
        };
        let (subject, cluster) = Subject::from_certificate(leaf)
            .ok_or("identifies neither a server nor an operator of a cluster")?;
        check_chain(
            leaf,
            intermediates,
            authority,
            CertificateUsage::Client,
            UnixTime::now(),
        )
        .map_err(|error| {
            format!("cannot be used: {error}; issue a new certificate with `synced cluster renew`")
        })?;
        Ok(Self {
            subject,
            cluster,
            authority: authority.clone(),
            identity,
        })
    }

    /// Returns the certificate and its key. A server also presents this certificate to players.
    #[must_use]
    pub fn identity(&self) -> &ServerIdentity {
        &self.identity
    }

    /// Returns the server or operator that the certificate identifies.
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
