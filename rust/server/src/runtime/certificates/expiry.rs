//! Decides when to warn of a certificate's expiry.

use std::time::{Duration, SystemTime};

use crate::output;

pub(super) const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// `deploy/prometheus/alerts.yml` has the same two periods.
const NOTICE: Duration = DAY.saturating_mul(30);
/// Tools renew a public certificate two to four weeks before it expires.
const PUBLIC_NOTICE: Duration = DAY.saturating_mul(7);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CertificateKind {
    /// A server's certificate from the cluster's authority.
    Server,
    Operator,
    /// The setting `certificate_file`.
    Public,
}

impl CertificateKind {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Server => "server",
            Self::Operator => "operator",
            Self::Public => "public",
        }
    }

    /// Returns a warning with advice if the certificate expires soon or has expired.
    pub(crate) fn warning(self, expiry: SystemTime, now: SystemTime) -> Option<String> {
        let (notice, advice) = match self {
            Self::Server | Self::Operator => (NOTICE, "run `synced cluster renew`"),
            Self::Public => (PUBLIC_NOTICE, "replace certificate_file and key_file"),
        };
        let verb = if expiry < now { "expired" } else { "expires" };
        let (name, date) = (self.name(), output::date(expiry));
        (expiry < now + notice)
            .then(|| format!("the {name} certificate {verb} at {date}; {advice}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_starts_with_the_notice_and_outlasts_the_expiry() {
        let expiry = SystemTime::UNIX_EPOCH + 100 * DAY;
        for (kind, days) in [(CertificateKind::Server, 30), (CertificateKind::Public, 7)] {
            let at = |now| kind.warning(expiry, now);
            assert_eq!(at(expiry - days * DAY), None);
            assert!(
                at(expiry - (days - 1) * DAY)
                    .unwrap()
                    .contains("expires at 1970-04-11")
            );
            assert!(at(expiry + DAY).unwrap().contains("expired"));
        }
    }
}
