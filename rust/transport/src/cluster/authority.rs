//! The certificate authority of a cluster or a standalone server, which is its identity.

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
    names::{ClusterId, Subject},
};
use crate::{
    error::TransportError,
    tls::keys::KeySource,
    tls::{
        files,
        fingerprint::Fingerprint,
        identity::{self, LOOPBACK_NAMES, ServerIdentity, certificate_error},
    },
};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The Unix time that means "no expiration date" (RFC 5280 section 4.1.2.5).
const NEVER: Duration = Duration::from_secs(253_402_300_799);
/// The validity period of issued certificates. It is long because these certificates are rarely
/// renewed, and an expired certificate would stop the cluster.
const CERTIFICATE_VALIDITY: Duration = DAY.saturating_mul(10 * 365);

/// The certificate and private key that sign the certificates of one service. Released games pin
/// it, so it never expires.
#[derive(Debug)]
pub struct CertificateAuthority {
    cluster: ClusterId,
    certificate: CertificateDer<'static>,
    certificate_pem: String,
    key: KeyPair,
    /// Generates the authority's key and the keys of issued certificates.
    keys: KeySource,
}

impl CertificateAuthority {
    /// Creates an authority in the folder `dir`, which is created if necessary.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if the folder already contains an authority or a file
    /// cannot be written.
    pub fn create(dir: &Path, cluster: &ClusterId) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        for path in [&certificate, &key] {
            if path.exists() {
                let problem =
                    "already exists; this folder contains a cluster, so choose another folder";
                return Err(TransportError::file(path, problem));
            }
        }
        let authority = Self::new(cluster)?;
        std::fs::create_dir_all(dir).map_err(|error| TransportError::file(dir, error))?;
        files::write_new(&key, &authority.key.serialize_pem())?;
        files::write_new(&certificate, &authority.certificate_pem)?;
        Ok(authority)
    }

    /// Loads the authority from the folder `dir`, or creates one with a random id. Concurrent
    /// processes get the same authority.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file cannot be read, written or parsed.
    pub fn load_or_create(dir: &Path) -> Result<Self, TransportError> {
        let (certificate, key) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        identity::create_missing(dir, &certificate, &key, |key| {
            let params = authority_params(&ClusterId::random()?)?;
            params.self_signed(key).map_err(certificate_error)
        })?;
        Self::load(dir)
    }

    /// Loads the authority from the folder `dir`.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file cannot be read or parsed.
    pub fn load(dir: &Path) -> Result<Self, TransportError> {
        let (path, key_path) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        let key = KeyPair::from_pem(&files::read(&key_path)?)
            .map_err(|error| TransportError::file(&key_path, error))?;
        let mut found = identity::read_certificates(&path)?;
        let certificate = found.swap_remove(0);
        let cluster = cluster_of(&certificate).ok_or_else(|| {
            TransportError::file(&path, "is not a cluster's certificate authority")
        })?;
        if !holds_key(&certificate, &key) {
            let problem = format!("does not match the key in {}", key_path.display());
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

    /// Creates an authority in memory.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if key generation fails.
    pub fn new(cluster: &ClusterId) -> Result<Self, TransportError> {
        Self::with(cluster, KeySource::Random)
    }

    /// Creates an authority for simulations. All keys are derived from `seed`, so they are not
    /// secret.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if the certificate cannot be created, which indicates a
    /// bug.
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
    /// Returns [`TransportError::System`] if a host is neither a DNS name nor an IP address, or if
    /// key generation fails.
    pub fn server(
        &self,
        server: ServerId,
        hosts: &[String],
    ) -> Result<IssuedCertificate, TransportError> {
        self.issue(
            Subject::Server(server),
            hosts,
            SystemTime::now() + CERTIFICATE_VALIDITY,
        )
    }

    /// Issues the certificate of a standalone server, for `host` and the loopback addresses. It
    /// never expires, since that server has the authority's key anyway. No cluster accepts it from
    /// a peer.
    ///
    /// # Errors
    /// As for [`server`](Self::server).
    pub fn standalone(&self, host: Option<&str>) -> Result<ServerIdentity, TransportError> {
        let name = "synced server";
        let hosts = LOOPBACK_NAMES.into_iter().chain(host).map(str::to_owned);
        let mut params = params(hosts.collect(), name, SystemTime::UNIX_EPOCH + NEVER)?;
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        let issued = self.sign(name, params)?;
        let identity = ServerIdentity::from_pem(&issued.certificates_pem, &issued.key_pem)?;
        Ok(identity.with_secrets_of(&self.key))
    }

    /// Issues a certificate for the operator of the cluster.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if key generation fails.
    pub fn operator(&self) -> Result<IssuedCertificate, TransportError> {
        self.issue(
            Subject::Operator,
            &[],
            SystemTime::now() + CERTIFICATE_VALIDITY,
        )
    }

    /// Issues a certificate that never expires, for an authority that ends with its process. A
    /// period of validity would depend on a clock that may not be set yet.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if key generation fails.
    pub fn issue_without_expiry(
        &self,
        subject: Subject,
    ) -> Result<IssuedCertificate, TransportError> {
        self.issue(subject, &[], SystemTime::UNIX_EPOCH + NEVER)
    }

    /// Issues a certificate that expires at `until`.
    ///
    /// # Errors
    /// As for [`server`](Self::server).
    pub fn issue(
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
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if subject != Subject::Operator {
            params
                .extended_key_usages
                .push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        self.sign(&name, params)
    }

    fn sign(
        &self,
        name: &str,
        mut params: CertificateParams,
    ) -> Result<IssuedCertificate, TransportError> {
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        let authority = authority_params(&self.cluster)?;
        let (issuer, key) = (
            Issuer::from_params(&authority, &self.key),
            self.keys.pair(name).map_err(certificate_error)?,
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
    /// The subject's certificate, followed by the authority's certificate.
    pub(super) certificates_pem: String,
    pub(super) key_pem: String,
}

impl IssuedCertificate {
    /// Returns the certificate chain followed by the private key, in PEM format.
    #[must_use]
    pub fn to_pem(&self) -> String {
        format!("{}{}", self.certificates_pem, self.key_pem)
    }

    /// Returns the name and the content of each of the two files.
    #[must_use]
    pub fn files(&self, names: CertificateFiles) -> [(&'static str, &str); 2] {
        [
            (names.key, &self.key_pem),
            (names.certificate, &self.certificates_pem),
        ]
    }

    /// Writes the certificate and the key into the folder `dir`, which is created if necessary.
    /// Only the owner can read the files.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if a file already exists or cannot be written.
    pub fn write(&self, dir: &Path, names: CertificateFiles) -> Result<(), TransportError> {
        let (certificate, key) = (dir.join(names.certificate), dir.join(names.key));
        for path in [&certificate, &key] {
            if path.exists() {
                let problem = "already exists; remove it to issue a new certificate";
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
    let mut params = params(vec![name.clone()], &name, SystemTime::UNIX_EPOCH + NEVER)?;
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
    // A certificate that was issued under a wrong clock must be valid once the clock is corrected.
    params.not_before = SystemTime::UNIX_EPOCH.into();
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
