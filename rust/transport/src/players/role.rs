//! The differences between a client's and a server's endpoint.

use std::sync::Arc;

use synced_protocol::link::{CloseCode, ConnectionId, Target};
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time,
};

use super::connect::Connector;
use crate::{
    connection::{
        accept::{self, Acceptor},
        task::{self, ConnectionEvent},
    },
    limits,
    stats::TransportStats,
};

/// Whether an endpoint connects or accepts.
#[derive(Debug)]
pub(crate) enum EndpointRole {
    Client(Arc<Connector>),
    /// With the code for connections that it closes when it stops.
    Server(Acceptor, CloseCode),
}

impl EndpointRole {
    /// Starts to accept connections, on a server.
    pub(crate) fn start_accepting(
        &self,
        events: &mpsc::Sender<ConnectionEvent>,
        setup_tasks: &mut JoinSet<()>,
        stats: &Arc<TransportStats>,
    ) {
        if let Self::Server(acceptor, _) = self {
            let (events, stats) = (events.clone(), stats.clone());
            setup_tasks.spawn(acceptor.clone().run(move |incoming, slot| {
                accept::accept_player(incoming, slot, events.clone(), stats.clone())
            }));
        }
    }

    /// Starts to connect, on a client. The handle aborts the attempt.
    pub(crate) fn connect(
        &self,
        connection: ConnectionId,
        to: Target,
        events: &mpsc::Sender<ConnectionEvent>,
        setup_tasks: &mut JoinSet<()>,
    ) -> Option<AbortHandle> {
        match self {
            Self::Client(connector) => {
                let (connector, events) = (connector.clone(), events.clone());
                Some(setup_tasks.spawn(async move {
                    let event = match connector.connect(to).await {
                        Ok(established) => {
                            ConnectionEvent::Established(Some(connection), established)
                        }
                        Err(reason) => ConnectionEvent::ConnectFailed(connection, reason),
                    };
                    // Fails only when the driver has ended.
                    let _ = events.send(event).await;
                }))
            }
            Self::Server(..) => {
                tracing::error!("the logic of a server asked to connect, which only a client can");
                None
            }
        }
    }

    /// The code with which this side closes its connections when it stops.
    pub(crate) fn close_code(&self) -> CloseCode {
        match self {
            Self::Client(_) => CloseCode::Done,
            Self::Server(_, code) => *code,
        }
    }

    /// Prevents new connections.
    pub(crate) fn stop_accepting(&self, setup_tasks: &mut JoinSet<()>) {
        match self {
            Self::Client(_) => setup_tasks.abort_all(),
            Self::Server(acceptor, _) => acceptor.stop_accepting(),
        }
    }

    /// Closes the endpoint after its connections, and waits for the last packets to be sent.
    pub(crate) async fn close_endpoint(&self) {
        if let Self::Server(acceptor, _) = self {
            task::close_endpoint(acceptor.endpoint(), self.close_code());
            let _ = time::timeout(limits::DRAIN_TIMEOUT, acceptor.endpoint().wait_idle()).await;
        }
    }
}
