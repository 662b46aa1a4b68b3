//! Accepts connections from peers and operators, and refuses all others.

use std::{collections::BTreeSet, fmt, sync::Arc};

use quinn::{Connection, Incoming, VarInt};
use rustls::pki_types::CertificateDer;
use synced_protocol::{id::ServerId, link::CloseCode};
use tokio::{
    sync::{mpsc, watch},
    time,
};

use super::{
    event::PeerConnectionEvent,
    refusals::{PeerRefusal, RefusalLog, RefusalReason},
    streams,
};
use crate::{
    cluster::{ClusterId, Subject},
    connection::{
        event::{ConnectionEvent, EstablishedConnection},
        quic,
        slots::ConnectionSlot,
    },
    http::handover::{self, HttpSender},
    limits,
    sanitize::sanitize,
    stats::TransportStats,
};

/// Completes handshakes at the peer port, and authorizes each connection by its certificate.
#[derive(Debug)]
pub(super) struct PeerAcceptor {
    me: ServerId,
    cluster: ClusterId,
    /// The servers in the logic's peer list.
    known: watch::Receiver<BTreeSet<ServerId>>,
    events: mpsc::Sender<PeerConnectionEvent>,
    http: Option<HttpSender>,
    refusal_log: RefusalLog,
}

impl PeerAcceptor {
    pub(super) fn new(
        me: ServerId,
        cluster: ClusterId,
        known: watch::Receiver<BTreeSet<ServerId>>,
        events: mpsc::Sender<PeerConnectionEvent>,
        http: Option<HttpSender>,
        stats: Arc<TransportStats>,
    ) -> Arc<Self> {
        let refusal_log = RefusalLog::new(stats);
        Arc::new(Self {
            me,
            cluster,
            known,
            events,
            http,
            refusal_log,
        })
    }

    pub(super) async fn accept(self: Arc<Self>, incoming: Incoming, slot: ConnectionSlot) {
        let remote = incoming.remote_address();
        let refused = match time::timeout(limits::PEER_HANDSHAKE_TIMEOUT, incoming).await {
            Ok(Ok(connection)) => match self.authorize(&connection) {
                Ok(subject) => self.admit(subject, &connection, slot).await.err(),
                Err(refused) => Some(refused),
            }
            .inspect(|refused| close_refused(&connection, refused)),
            Ok(Err(error)) => {
                RefusalReason::of(&error).map(|reason| unidentified_refusal(reason, &error))
            }
            Err(_) => Some(unidentified_refusal(
                RefusalReason::ProtocolViolation,
                &"handshake timed out",
            )),
        };
        if let Some(refusal) = refused {
            self.refusal_log.record(remote, &refusal);
        }
    }

    fn authorize(&self, connection: &Connection) -> Result<Subject, PeerRefusal> {
        let unidentified = |reason, detail: &str| unidentified_refusal(reason, &detail);
        let certificate = leaf(connection).ok_or_else(|| {
            unidentified(
                RefusalReason::NoCertificate,
                "the handshake did not include one",
            )
        })?;
        let (subject, cluster) = Subject::from_certificate(&certificate).ok_or_else(|| {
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
        let is_http = handover::is_http(connection);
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

    async fn admit(
        &self,
        subject: Subject,
        connection: &Connection,
        slot: ConnectionSlot,
    ) -> Result<(), PeerRefusal> {
        let server = match subject {
            Subject::Server(server) if !handover::is_http(connection) => server,
            _ => {
                if let Some(http) = &self.http {
                    handover::hand_over(http, connection.clone(), slot.client(), Some(subject));
                }
                return Ok(());
            }
        };
        let broken = |detail: String| PeerRefusal {
            who: subject.to_string(),
            reason: RefusalReason::ProtocolViolation,
            detail,
        };
        quic::require_datagrams(connection).map_err(|error| broken(error.to_string()))?;
        let streams = match (streams::open(connection).await, connection.close_reason()) {
            (Ok(streams), _) => streams,
            // The peer closed this connection, because it has a newer connection or has removed
            // this server from its list.
            (Err(_), Some(end)) if RefusalReason::of(&end).is_none() => return Ok(()),
            (Err(error), _) => return Err(broken(error)),
        };
        let established = Box::new(EstablishedConnection {
            connection: connection.clone(),
            streams: Some(streams),
            endpoint: None,
            slot: Some(slot),
            is_tunneled: None,
        });
        let _ = self
            .events
            .send(ConnectionEvent::Established(server, established))
            .await;
        Ok(())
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

/// Closes the connection with the reason for the refusal.
fn close_refused(connection: &Connection, refused: &PeerRefusal) {
    let code = VarInt::from_u32(CloseCode::Refused.code());
    let reason = format!("refused: {}: {}", refused.reason, refused.detail);
    connection.close(code, reason.as_bytes());
}

fn leaf(connection: &Connection) -> Option<CertificateDer<'static>> {
    let shown = connection
        .peer_identity()?
        .downcast::<Vec<CertificateDer<'static>>>();
    shown.ok()?.first().cloned()
}
