//! Accepts connections from other servers and from operators, and refuses everyone else.

use std::{collections::BTreeSet, sync::Arc};

use quinn::{Connection, Incoming, VarInt, crypto::rustls::HandshakeData};
use rustls::pki_types::CertificateDer;
use synced_protocol::{id::ServerId, link::CloseCode};
use tokio::{
    sync::{mpsc, watch},
    time,
};

use super::{
    connection::{EstablishedPeer, PeerConnectionEvent},
    quic_config::OPERATOR_PROTOCOL,
    refusals::{PeerRefusal, RefusalLog, RefusalReason},
    streams::PeerStreams,
};
use crate::{
    cluster::{ClusterId, Subject},
    connection::{slots::ConnectionSlot, task},
    limits,
};

/// Completes handshakes at the port for peers, and decides by the certificate who may connect.
#[derive(Debug)]
pub(crate) struct PeerAcceptor {
    pub(crate) me: ServerId,
    pub(crate) cluster: ClusterId,
    /// The servers that the logic wants to be connected with.
    pub(crate) known: watch::Receiver<BTreeSet<ServerId>>,
    pub(crate) events: mpsc::Sender<PeerConnectionEvent>,
    pub(crate) refusal_log: RefusalLog,
}

impl PeerAcceptor {
    pub(crate) async fn accept(self: Arc<Self>, incoming: Incoming, slot: ConnectionSlot) {
        let remote = incoming.remote_address();
        let refused = match time::timeout(limits::PEER_HANDSHAKE_TIMEOUT, incoming).await {
            Ok(Ok(connection)) => match self.authorize(&connection) {
                Ok(subject) => self.admit(subject, &connection, slot).await.err(),
                Err(refused) => Some(refused),
            }
            .inspect(|refused| close_refused(&connection, refused)),
            Ok(Err(error)) => {
                RefusalReason::of(&error).map(|reason| PeerRefusal::unidentified(reason, &error))
            }
            Err(_) => Some(PeerRefusal::unidentified(
                RefusalReason::ProtocolViolation,
                &"the handshake took too long",
            )),
        };
        if let Some(refusal) = refused {
            self.refusal_log.record(remote, &refusal);
        }
    }

    fn authorize(&self, connection: &Connection) -> Result<Subject, PeerRefusal> {
        let unidentified = |reason, detail: &str| PeerRefusal::unidentified(reason, &detail);
        let certificate = leaf(connection)
            .ok_or_else(|| unidentified(RefusalReason::NoCertificate, "none was asked for"))?;
        let (subject, cluster) = Subject::from_certificate(&certificate).ok_or_else(|| {
            unidentified(RefusalReason::OtherCluster, "it names nobody of a cluster")
        })?;
        let refused = |reason, detail: &str| PeerRefusal {
            who: subject.to_string(),
            reason,
            detail: detail.to_owned(),
        };
        if cluster != self.cluster {
            let detail = format!("it is of the cluster {cluster}");
            return Err(refused(RefusalReason::OtherCluster, &detail));
        }
        let violation = |detail| Err(refused(RefusalReason::ProtocolViolation, detail));
        let as_operator = protocol(connection).is_some_and(|name| name == OPERATOR_PROTOCOL);
        match subject {
            Subject::Operator if as_operator => Ok(subject),
            Subject::Server(_) if as_operator => violation("it asks as an operator"),
            Subject::Operator => violation("it talks like a server"),
            Subject::Server(server) if server >= self.me => {
                violation("the server with the lower number connects to the other")
            }
            Subject::Server(server) if !self.known.borrow().contains(&server) => {
                Err(refused(RefusalReason::UnknownServer, "nobody has added it"))
            }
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
            Subject::Server(server) => server,
            Subject::Operator => {
                let operator = PeerConnectionEvent::Operator(connection.clone(), slot);
                // Fails only when the driver has ended.
                let _ = self.events.send(operator).await;
                return Ok(());
            }
        };
        let broken = |detail: String| PeerRefusal {
            who: subject.to_string(),
            reason: RefusalReason::ProtocolViolation,
            detail,
        };
        task::require_datagrams(connection).map_err(|error| broken(error.to_string()))?;
        let streams = match (
            PeerStreams::accept(connection).await,
            connection.close_reason(),
        ) {
            (Ok(streams), _) => streams,
            // The peer has another connection, or is no longer wanted.
            (Err(_), Some(end)) if RefusalReason::of(&end).is_none() => return Ok(()),
            (Err(error), _) => return Err(broken(error.0)),
        };
        let established = EstablishedPeer {
            server,
            connection: connection.clone(),
            streams,
            slot: Some(slot),
        };
        // Fails only when the driver has ended.
        let _ = self.events.send(PeerConnectionEvent::Up(established)).await;
        Ok(())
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

fn protocol(connection: &Connection) -> Option<Vec<u8>> {
    let data = connection.handshake_data()?.downcast::<HandshakeData>();
    data.ok()?.protocol
}
