//! The certificate authority of a cluster.

use std::{
    path::Path,
    time::{Duration, SystemTime},
};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData,
};
use rustls::pki_types::CertificateDer;
use synced_protocol::id::ServerId;

use super::{
    file_names::{AUTHORITY_FILE, AUTHORITY_KEY_FILE, CertificateFiles},
    keys::KeySource,
    names::{ClusterId, Subject},
};
use crate::{
    error::TransportError,
    tls::{
        files,
        fingerprint::Fingerprint,
        identity::{self, certificate_error},
    },
};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The validity of an authority's certificate.
const AUTHORITY_TIME: Duration = DAY.saturating_mul(20 * 365);
/// The validity of issued certificates. Nobody renews those of a game's servers, and an expired one would only stop the cluster.
const CERTIFICATE_TIME: Duration = DAY.saturating_mul(10 * 365);
/// How far the clocks of servers may be behind the clock of the machine that issues their certificates.
const CLOCK_SLACK: Duration = DAY;

/// The certificate and private key that sign the certificates of one cluster.
#[derive(Debug)]
pub struct CertificateAuthority {
    cluster: ClusterId,
    certificate: CertificateDer<'static>,
    certificate_pem: String,
    key: KeyPair,
    /// The source of its key, and of the keys of issued certificates.
    keys: KeySource,
}

impl CertificateAuthority {
    /// Creates an authority in the folder `dir`, which is created if necessary.
    ///
    /// # Errors
    /// If the folder has one already, or the files cannot be written; the error names the file.
    pub fn create(dir: &Path, cluster: &ClusterId) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        for path in [&certificate, &key] {
            if path.exists() {
                let problem = "is there already: this folder has a cluster; take another folder";
                return Err(TransportError::file(path, problem));
            }
        }
        let authority = Self::new(cluster)?;
        std::fs::create_dir_all(dir).map_err(|error| TransportError::file(dir, error))?;
        files::write_new(&key, &authority.key.serialize_pem())?;
        files::write_new(&certificate, &authority.certificate_pem)?;
        Ok(authority)
    }

    /// The authority in the folder `dir`.
    ///
    /// # Errors
    /// If a file cannot be read or parsed; the error names it.
    pub fn load(dir: &Path) -> Result<Self, TransportError> {
        let (path, key_path) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        let key = KeyPair::from_pem(&files::read(&key_path)?)
            .map_err(|error| TransportError::file(&key_path, error))?;
        let mut found = identity::read_certificates(&path)?;
        let certificate = found.swap_remove(0);
        let cluster = cluster_of(&certificate)
            .ok_or_else(|| TransportError::file(&path, "is not the authority of a cluster"))?;
        if !holds_key(&certificate, &key) {
            let problem = format!("does not fit the key in {}", key_path.display());
            return Err(TransportError::file(&path, problem));
        }
        Ok(Self {
            cluster,
            certificate,
            certificate_pem: files::read(&path)?,
            key,
            keys: KeySource::Random,
        })
    }

    /// An authority that is not saved.
    ///
    /// # Errors
    /// If the system has no randomness.
    pub fn new(cluster: &ClusterId) -> Result<Self, TransportError> {
        Self::with(cluster, KeySource::Random)
    }

    /// An authority for simulations, whose key and the keys of all certificates that it issues are derived from `seed`: whoever
    /// knows the seed has them.
    ///
    /// # Errors
    /// Only by a defect.
    pub fn seeded(cluster: &ClusterId, seed: u64) -> Result<Self, TransportError> {
        Self::with(cluster, KeySource::Seeded(seed))
    }

    fn with(cluster: &ClusterId, keys: KeySource) -> Result<Self, TransportError> {
        let key = keys
            .pair(&authority_name(cluster))
            .map_err(certificate_error)?;
        let params = authority_params(cluster)?;
        let certificate = params.self_signed(&key).map_err(certificate_error)?;
        Ok(Self {
            cluster: cluster.clone(),
            certificate: certificate.der().clone(),
            certificate_pem: certificate.pem(),
            key,
            keys,
        })
    }

    /// The cluster's id.
    #[must_use]
    pub fn cluster(&self) -> &ClusterId {
        &self.cluster
    }

    /// The fingerprint that players pin to trust every server of the cluster.
    #[must_use]
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&self.certificate)
    }

    /// Issues a certificate for a server, with the host names and IP addresses that players use.
    ///
    /// # Errors
    /// If a host is neither a name nor an address, or the system has no randomness.
    pub fn server(
        &self,
        server: ServerId,
        hosts: &[String],
    ) -> Result<IssuedCertificate, TransportError> {
        self.issue(
            Subject::Server(server),
            hosts,
            SystemTime::now() + CERTIFICATE_TIME,
        )
    }

    /// Issues a certificate for the operator of the cluster.
    ///
    /// # Errors
    /// If the system has no randomness.
    pub fn operator(&self) -> Result<IssuedCertificate, TransportError> {
        self.issue(Subject::Operator, &[], SystemTime::now() + CERTIFICATE_TIME)
    }

    /// Issues a certificate that expires at `until`.
    pub(crate) fn issue(
        &self,
        subject: Subject,
        hosts: &[String],
        until: SystemTime,
    ) -> Result<IssuedCertificate, TransportError> {
        let name = subject.dns_name(&self.cluster);
        let names: Vec<_> = [name.clone()]
            .into_iter()
            .chain(hosts.iter().cloned())
            .collect();
        let mut params = params(names, &name, until)?;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if subject != Subject::Operator {
            params
                .extended_key_usages
                .push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        let authority = authority_params(&self.cluster)?;
        let (issuer, key) = (
            Issuer::from_params(&authority, &self.key),
            self.keys.pair(&name).map_err(certificate_error)?,
        );
        let certificate = params.signed_by(&key, &issuer).map_err(certificate_error)?;
        Ok(IssuedCertificate {
            certificates_pem: certificate.pem() + &self.certificate_pem,
            key_pem: key.serialize_pem(),
        })
    }
}

/// A new certificate with its private key.
#[derive(Debug)]
pub struct IssuedCertificate {
    /// The subject's certificate, then the authority's.
    pub(crate) certificates_pem: String,
    pub(crate) key_pem: String,
}

impl IssuedCertificate {
    /// Returns the certificate chain followed by the private key, in PEM format.
    #[must_use]
    pub fn to_pem(&self) -> String {
        format!("{}{}", self.certificates_pem, self.key_pem)
    }

    /// Writes both into the folder `dir`, which is created if necessary, readable by the owner only.
    ///
    /// # Errors
    /// If a file exists already or cannot be written; the error names it.
    pub fn write(&self, dir: &Path, names: CertificateFiles) -> Result<(), TransportError> {
        let (certificate, key) = (dir.join(names.certificate), dir.join(names.key));
        for path in [&certificate, &key] {
            if path.exists() {
                let problem = "is there already; remove it to have another";
                return Err(TransportError::file(path, problem));
            }
        }
        std::fs::create_dir_all(dir).map_err(|error| TransportError::file(dir, error))?;
        files::write_new(&key, &self.key_pem)?;
        files::write_new(&certificate, &self.certificates_pem)
    }
}

fn authority_params(cluster: &ClusterId) -> Result<CertificateParams, TransportError> {
    let name = authority_name(cluster);
    let mut params = params(
        vec![name.clone()],
        &name,
        SystemTime::now() + AUTHORITY_TIME,
    )?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    Ok(params)
}

fn params(
    names: Vec<String>,
    common_name: &str,
    until: SystemTime,
) -> Result<CertificateParams, TransportError> {
    let mut params = CertificateParams::new(names).map_err(certificate_error)?;
    params.not_before = (SystemTime::now() - CLOCK_SLACK).into();
    params.not_after = until.into();
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    Ok(params)
}

fn authority_name(cluster: &ClusterId) -> String {
    format!("authority.{cluster}.synced")
}

fn cluster_of(authority: &CertificateDer<'_>) -> Option<ClusterId> {
    let certificate = webpki::EndEntityCert::try_from(authority).ok()?;
    certificate.valid_dns_names().find_map(|name| {
        let cluster = name.strip_prefix("authority.")?.strip_suffix(".synced")?;
        cluster.parse().ok()
    })
}

fn holds_key(certificate: &CertificateDer<'_>, key: &KeyPair) -> bool {
    webpki::EndEntityCert::try_from(certificate).is_ok_and(|found| {
        found.subject_public_key_info().as_ref() == key.subject_public_key_info()
    })
}
