//! The DNS names in certificates, which identify a cluster and one of its servers or its operator.

use std::{fmt, str::FromStr};

use crate::random::random_bytes;
use synced_protocol::id::ServerId;

use crate::error::TransportError;

/// The top-level domain of these names. It is not in the public DNS and is never resolved.
const DOMAIN: &str = "synced";
const LENGTH_MAX: usize = 32;

/// The id of a cluster: 1 to 32 lower-case letters and digits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(String);

impl ClusterId {
    /// Generates a random id of 32 hexadecimal digits.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if the system's random number generator fails.
    pub fn random() -> Result<Self, TransportError> {
        let bytes = random_bytes::<{ LENGTH_MAX / 2 }>()?;
        Ok(Self(
            bytes.iter().map(|byte| format!("{byte:02x}")).collect(),
        ))
    }

    /// Returns the id as a string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for ClusterId {
    type Err = InvalidClusterId;

    fn from_str(text: &str) -> Result<Self, InvalidClusterId> {
        let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        if (1..=LENGTH_MAX).contains(&text.len()) && text.bytes().all(allowed) {
            Ok(Self(text.to_owned()))
        } else {
            Err(InvalidClusterId)
        }
    }
}

/// The text is not a valid cluster id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a cluster id must consist of 1 to {LENGTH_MAX} lowercase letters (a to z) and digits")]
pub struct InvalidClusterId;

/// The subject of a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    /// A server of the cluster.
    Server(ServerId),
    /// The operator of the cluster.
    Operator,
}

impl Subject {
    /// The DNS name of this subject in a certificate.
    pub(crate) fn dns_name(self, cluster: &ClusterId) -> String {
        match self {
            Self::Server(server) => format!("server-{}.{cluster}.{DOMAIN}", server.0),
            Self::Operator => format!("operator.{cluster}.{DOMAIN}"),
        }
    }

    /// Returns the subject and the cluster of a certificate, or `None` unless the certificate names
    /// exactly one subject.
    pub(crate) fn from_certificate(certificate_der: &[u8]) -> Option<(Self, ClusterId)> {
        let der = certificate_der.into();
        let certificate = webpki::EndEntityCert::try_from(&der).ok()?;
        let mut subjects = certificate.valid_dns_names().filter_map(parse);
        let subject = subjects.next()?;
        subjects.next().is_none().then_some(subject)
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(server) => server.fmt(f),
            Self::Operator => f.write_str("the operator"),
        }
    }
}

fn parse(name: &str) -> Option<(Subject, ClusterId)> {
    let mut labels = name.split('.');
    let (subject, cluster) = (labels.next()?, labels.next()?.parse().ok()?);
    if labels.next() != Some(DOMAIN) || labels.next().is_some() {
        return None;
    }
    Some((parse_holder(subject)?, cluster))
}

fn parse_holder(label: &str) -> Option<Subject> {
    if label == "operator" {
        return Some(Subject::Operator);
    }
    let server = ServerId(label.strip_prefix("server-")?.parse().ok()?);
    // Each server has exactly one name, and server ids start at 1.
    let canonical = server.0 > 0 && label == format!("server-{}", server.0);
    canonical.then_some(Subject::Server(server))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_survives_formatting_and_parsing() {
        let cluster: ClusterId = "cups5".parse().unwrap();
        for subject in [
            Subject::Operator,
            Subject::Server(ServerId(1)),
            Subject::Server(ServerId(u16::MAX)),
        ] {
            let name = subject.dns_name(&cluster);
            assert_eq!(parse(&name), Some((subject, cluster.clone())), "{name}");
        }
    }

    #[test]
    fn invalid_names_are_not_parsed_as_subjects() {
        for name in [
            "",
            "operator",
            "operator.cups",
            "operator.cups.synced.org",
            "operator.cups.example",
            "operators.cups.synced",
            "a.operator.cups.synced",
            "operator..synced",
            "operator.CUPS.synced",
            "server.cups.synced",
            "server-.cups.synced",
            "server-0.cups.synced",
            "server-01.cups.synced",
            "server-+1.cups.synced",
            "server-65536.cups.synced",
            "localhost",
        ] {
            assert_eq!(parse(name), None, "{name}");
        }
    }

    #[test]
    fn a_cluster_id_fits_into_a_dns_label() {
        assert!("a1".parse::<ClusterId>().is_ok());
        assert!("x".repeat(LENGTH_MAX).parse::<ClusterId>().is_ok());
        let long = "x".repeat(LENGTH_MAX + 1);
        for wrong in ["", "A", "a-b", "a.b", "ä", "a b", &long] {
            assert_eq!(wrong.parse::<ClusterId>(), Err(InvalidClusterId), "{wrong}");
        }
    }

    #[test]
    fn random_ids_are_valid_and_unique() {
        let [a, b] = [(); 2].map(|()| ClusterId::random().unwrap());
        assert_ne!(a, b);
        assert_eq!(a.as_str().parse(), Ok(a));
    }
}
