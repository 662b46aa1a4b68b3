//! Classifies and logs refused peer connections.

use std::{
    fmt,
    net::SocketAddr,
    sync::{Arc, Mutex, PoisonError},
};

use quinn::{ConnectionError, TransportErrorCode};
use synced_protocol::log_throttle::LogThrottle;

use crate::{
    clock,
    connection::{
        event::ConnectionEnd,
        quic::{self, NO_APPLICATION_PROTOCOL},
    },
    sanitize::sanitize,
    stats::TransportStats,
};

/// TLS alerts (RFC 8446 section 6) as QUIC error codes (RFC 9001 section 4.8).
const BAD_CERTIFICATE: u64 = 0x100 + 42;
const CERTIFICATE_EXPIRED: u64 = 0x100 + 45;
const UNKNOWN_CA: u64 = 0x100 + 48;
/// `CONNECTION_REFUSED` of RFC 9000 section 20.1.
const CONNECTION_REFUSED: u64 = 0x02;
/// `APPLICATION_ERROR` of RFC 9000 section 20.1: the application closed the connection during the
/// handshake.
const APPLICATION_ERROR: u64 = 0x0c;
/// Sent if the certificate's issuer has the expected name but a different key.
const DECRYPT_ERROR: u64 = 0x100 + 51;
const CERTIFICATE_REQUIRED: u64 = 0x100 + 116;

/// The reason why an incoming connection is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RefusalReason {
    NoCertificate,
    OtherCluster,
    OtherVersion,
    UnknownServer,
    ProtocolViolation,
}

const REFUSAL_REASONS: usize = RefusalReason::ProtocolViolation as usize + 1;

impl fmt::Display for RefusalReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoCertificate => "no certificate was presented",
            Self::OtherCluster => "the certificate is from another cluster or has expired",
            Self::OtherVersion => "no common peer protocol version; upgrade one version at a time",
            Self::UnknownServer => "not a member of the cluster",
            Self::ProtocolViolation => "peer protocol violation",
        })
    }
}

impl RefusalReason {
    /// Classifies a failed handshake. Returns `None` if the handshake was aborted or timed out,
    /// which is not a violation.
    pub(crate) fn of(error: &ConnectionError) -> Option<Self> {
        match code(error).map(u64::from) {
            _ if is_stray_packet(error) => None,
            None | Some(APPLICATION_ERROR) => None,
            Some(CERTIFICATE_REQUIRED) => Some(Self::NoCertificate),
            Some(UNKNOWN_CA | BAD_CERTIFICATE | CERTIFICATE_EXPIRED | DECRYPT_ERROR) => {
                Some(Self::OtherCluster)
            }
            Some(NO_APPLICATION_PROTOCOL) => Some(Self::OtherVersion),
            _ => Some(Self::ProtocolViolation),
        }
    }
}

/// Whether the first packet of a connection could not be decrypted. A late packet of a handshake
/// that was abandoned, as around a restart, looks like that. quinn has no code for this case.
fn is_stray_packet(error: &ConnectionError) -> bool {
    matches!(
        error,
        ConnectionError::TransportError(cause) if cause.reason == "authentication failed"
    )
}

fn code(error: &ConnectionError) -> Option<TransportErrorCode> {
    match error {
        ConnectionError::TransportError(error) => Some(error.code),
        ConnectionError::ConnectionClosed(close) => Some(close.error_code),
        _ => None,
    }
}

/// Describes why a connection with another server failed or ended.
pub(crate) fn describe(error: &ConnectionError) -> String {
    if let ConnectionError::ApplicationClosed(close) = error {
        return sanitize(String::from_utf8_lossy(&close.reason));
    }
    match code(error).map(u64::from) {
        Some(CERTIFICATE_REQUIRED | UNKNOWN_CA | BAD_CERTIFICATE | DECRYPT_ERROR) => {
            "the server rejected the local certificate; check that both belong to the same cluster"
                .to_owned()
        }
        Some(CERTIFICATE_EXPIRED) => {
            "the local certificate has expired; run `synced cluster renew`".to_owned()
        }
        Some(CONNECTION_REFUSED) => {
            "connection refused; the server may be full or stopping".to_owned()
        }
        Some(NO_APPLICATION_PROTOCOL) => "no common protocol version".to_owned(),
        _ => sanitize(error),
    }
}

/// Describes why a connection with another server has ended.
pub(crate) fn describe_end(end: &ConnectionEnd) -> String {
    match end {
        ConnectionEnd::Local(code) => format!("closed locally: {code}"),
        ConnectionEnd::Violation(text) => format!("the peer {text}"),
        ConnectionEnd::Lost(ConnectionError::TimedOut) => "the connection timed out".to_owned(),
        ConnectionEnd::Lost(ConnectionError::Reset) => "the peer was restarted".to_owned(),
        ConnectionEnd::Lost(error) => describe(error),
    }
}

/// A refused connection, for the log.
pub(crate) struct PeerRefusal {
    pub(crate) who: String,
    pub(crate) reason: RefusalReason,
    pub(crate) detail: String,
}

/// Counts refusals and logs each reason at most once a minute.
#[derive(Debug)]
pub(crate) struct RefusalLog {
    stats: Arc<TransportStats>,
    throttle: Mutex<LogThrottle<RefusalReason>>,
}

impl RefusalLog {
    pub(crate) fn new(stats: Arc<TransportStats>) -> Self {
        Self {
            stats,
            throttle: Mutex::new(LogThrottle::new(REFUSAL_REASONS)),
        }
    }

    pub(crate) fn record(&self, remote: SocketAddr, refusal: &PeerRefusal) {
        self.stats.count_refused();
        let PeerRefusal {
            who,
            reason,
            detail,
        } = refusal;
        let throttle = self.throttle.lock();
        let mut throttle = throttle.unwrap_or_else(PoisonError::into_inner);
        let Some(suppressed) = throttle.check(clock::now(), *reason) else {
            return;
        };
        drop(throttle);
        let remote = quic::canonical(remote);
        tracing::warn!(%remote, suppressed, "refused {who}: {reason} ({detail})");
    }
}
