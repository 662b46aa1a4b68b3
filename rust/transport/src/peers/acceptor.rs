//! Accepts connections from peers and operators, and refuses all others.

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use quinn::{Connection, VarInt};
use rustls::pki_types::CertificateDer;
use synced_protocol::{id::ServerId, link::CloseCode};
use tokio::sync::watch;

use super::refusals::{PeerRefusal, RefusalLog, RefusalReason};
use crate::{
    cluster::{ClusterId, Subject},
    connection::{
        event::{ConnectionEnd, Failure},
        http_endpoint::HttpHandler,
        members::MemberAddresses,
        quic,
    },
    http::handover::{self, HttpSender},
    sanitize::sanitize,
    stats::TransportStats,
};

/// Authorizes each connection at the peer port by its certificate.
#[derive(Debug)]
pub(super) struct PeerAcceptor {
    me: ServerId,
    cluster: ClusterId,
    /// The servers in the logic's peer list.
    known: watch::Receiver<BTreeSet<ServerId>>,
    members: Arc<MemberAddresses>,
    http: Option<HttpSender>,
    refusal_log: RefusalLog,
}

impl PeerAcceptor {
    pub(super) fn new(
        me: ServerId,
        cluster: ClusterId,
        known: watch::Receiver<BTreeSet<ServerId>>,
        members: Arc<MemberAddresses>,
        http: Option<HttpSender>,
        stats: Arc<TransportStats>,
    ) -> Arc<Self> {
        let refusal_log = RefusalLog::new(stats);
        Arc::new(Self {
            me,
            cluster,
            known,
            members,
            http,
            refusal_log,
        })
    }

    /// Returns who has connected, or the reason to send with the refusal.
    pub(super) fn admit(
        &self,
        remote: SocketAddr,
        chain: &[CertificateDer<'static>],
        is_http: bool,
    ) -> Result<Subject, String> {
        let subject = self.authorize(chain, is_http).map_err(|refusal| {
            self.refusal_log.record(remote, &refusal);
            format!("refused: {}: {}", refusal.reason, refusal.detail)
        })?;
        self.members.set_proven(subject, remote.ip());
        Ok(subject)
    }

    fn authorize(
        &self,
        chain: &[CertificateDer<'static>],
        is_http: bool,
    ) -> Result<Subject, PeerRefusal> {
        let unidentified = |reason, detail: &str| unidentified_refusal(reason, &detail);
        let certificate = chain.first().ok_or_else(|| {
            unidentified(
                RefusalReason::NoCertificate,
                "the handshake did not include one",
            )
        })?;
        let (subject, cluster) = Subject::from_certificate(certificate).ok_or_else(|| {
            unidentified(RefusalReason::OtherCluster, "not a cluster certificate")
        })?;
        let refused = |reason, detail: &str| PeerRefusal {
            who: subject.to_string(),
            reason,
            detail: detail.to_owned(),
        };
        if cluster != self.cluster {
            let detail = format!("issued for cluster {cluster}");
            return Err(refused(RefusalReason::OtherCluster, &detail));
        }
        let violation = |detail| Err(refused(RefusalReason::ProtocolViolation, detail));

        match subject {
            Subject::Operator if is_http => Ok(subject),
            Subject::Operator => violation("an operator used the peer protocol"),
            Subject::Server(server) if server >= self.me && !is_http => {
                violation("only the server with the lower id may connect")
            }
            Subject::Server(server) if !self.known.borrow().contains(&server) => Err(refused(
                RefusalReason::UnknownServer,
                "not in the peer list",
            )),
            Subject::Server(_) => Ok(subject),
        }
    }
}

impl HttpHandler for PeerAcceptor {
    fn on_connected(&self, connection: Connection, client: IpAddr) {
        let chain = quic::certificates(connection.peer_identity());
        match (
            self.admit(connection.remote_address(), &chain, true),
            &self.http,
        ) {
            (Ok(subject), Some(http)) => {
                if handover::hand_over(http, connection.clone(), client, Some(subject))
                    && let Subject::Server(server) = subject
                {
                    tokio::spawn(close_on_removal(connection, server, self.known.clone()));
                }
            }
            (Ok(_), None) => {}
            (Err(reason), _) => connection.close(
                VarInt::from_u32(CloseCode::Refused.code()),
                reason.as_bytes(),
            ),
        }
    }

    fn on_failed(&self, failure: &Failure) {
        let refusal = match &failure.end {
            ConnectionEnd::Local(_) => None,
            ConnectionEnd::Violation(text) => {
                Some(unidentified_refusal(RefusalReason::ProtocolViolation, text))
            }
            ConnectionEnd::Lost(error) => {
                RefusalReason::of(error).map(|reason| unidentified_refusal(reason, error))
            }
        };
        if let Some(refusal) = refusal {
            self.refusal_log.record(failure.remote, &refusal);
        }
    }
}

/// A certificate is checked only in the handshake, but its rights must end with the membership.
async fn close_on_removal(
    connection: Connection,
    server: ServerId,
    mut known: watch::Receiver<BTreeSet<ServerId>>,
) {
    tokio::select! {
        biased;
        _ = connection.closed() => {}
        Ok(_) = known.wait_for(|known| !known.contains(&server)) => {
            let reason = format!("refused: {}", RefusalReason::UnknownServer);
            connection.close(VarInt::from_u32(CloseCode::Refused.code()), reason.as_bytes());
        }
    }
}

/// Returns the refusal for a connection whose certificate identifies no known server or operator.
fn unidentified_refusal(reason: RefusalReason, detail: &dyn fmt::Display) -> PeerRefusal {
    PeerRefusal {
        who: "a connection".to_owned(),
        reason,
        detail: sanitize(detail),
    }
}
