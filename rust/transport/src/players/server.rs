//! Connects a server's [`Logic`] to its players.

use std::{net::IpAddr, sync::Arc, task::Context};

use synced_protocol::{
    internal_error,
    link::{CloseCode, ConnectionId, Event, Logic, Output},
    time::Micros,
};

use super::event;
use crate::{
    carrier::socket::CarrierSocket,
    clock,
    connection::{
        event::{ConnectionEvent, Failure, HandshakeEvent, ServedEvent},
        group::{Activity, ConnectionGroup},
        http_endpoint::HttpHandler,
        listener::Listener,
        manager::ConnectionManager,
        policy::ConnectionPolicy,
        stream::Stream,
    },
    error::TransportError,
    http::handover::{self, HttpSender},
    stats::TransportStats,
    tunnel::server::{listener::TcpPort, registry::Tunnels},
};

/// Serves any client that supports datagrams, and numbers the connections from 1.
#[derive(Debug)]
pub(crate) struct ServerConnections {
    manager: ConnectionManager<ConnectionId>,
    last_id: ConnectionId,
    tunnels: Option<Arc<Tunnels>>,
    carrier: Option<Arc<CarrierSocket>>,
    shutdown_code: CloseCode,
}

impl ServerConnections {
    /// Starts to accept connections. Must be called within a runtime.
    pub(crate) fn start(
        listener: Listener,
        (tcp, carrier): (Option<TcpPort>, Option<Arc<CarrierSocket>>),
        http: Option<HttpSender>,
        policy: &'static ConnectionPolicy,
        connections_max: usize,
        shutdown_code: CloseCode,
        stats: Arc<TransportStats>,
    ) -> Result<Self, TransportError> {
        let tunnels = tcp.is_some().then(|| Tunnels::new(stats.clone()));
        let handler = Arc::new(PublicHttp {
            http,
            stats: stats.clone(),
        });
        Ok(Self {
            manager: listener.start(
                policy,
                connections_max,
                tcp.zip(tunnels.clone()),
                carrier.clone(),
                handler,
                stats,
            )?,
            last_id: ConnectionId(0),
            tunnels,
            carrier,
            shutdown_code,
        })
    }

    fn translate(&mut self, event: ConnectionEvent<ConnectionId>) -> Option<Event> {
        match event {
            ConnectionEvent::Served(id, event) => {
                if let (ServedEvent::Path(_), Some(tunnels)) = (&event, &self.tunnels) {
                    tunnels.keep_open(self.manager.quic(id)?.remote_address());
                }
                Some(event::served(id, event))
            }
            ConnectionEvent::Handshake(handle, HandshakeEvent::Secured) => {
                self.last_id.0 += 1;
                self.manager.serve(handle, self.last_id);
                Some(event::connected(self.last_id, self.manager.remote(handle)?))
            }
            ConnectionEvent::Handshake(_, HandshakeEvent::Failed(failure))
            | ConnectionEvent::Rejected(failure) => {
                record_failure(&failure, self.manager.stats());
                None
            }
            ConnectionEvent::Handshake(..) => None,
        }
    }
}

impl<L: Logic> ConnectionGroup<L> for ServerConnections {
    fn receive(&mut self, cx: &mut Context<'_>, now: Micros, logic: &mut L) {
        self.manager.receive(cx, now);
        while let Some(event) = self.manager.next_event() {
            if let Some(event) = self.translate(event) {
                logic.handle(clock::now(), event);
            }
        }
        while let Some(ip) = self.carrier.as_deref().and_then(CarrierSocket::take_lost) {
            while let Some(id) = self.manager.abort_one_to(ip) {
                logic.handle(clock::now(), event::closed(id, event::carrier_lost()));
            }
        }
    }

    fn perform_outputs(&mut self, logic: &mut L) -> bool {
        let mut has_any = false;
        while let Some(output) = logic.poll_output() {
            has_any = true;
            match output {
                Output::Connect { .. } => {
                    internal_error!("cannot connect: only a client can open connections")
                }
                Output::Frame { connection, bytes } => {
                    self.manager.send_frame(connection, Stream::Ordered, bytes)
                }
                Output::Datagram { connection, bytes } => {
                    self.manager.send_datagram(connection, bytes)
                }
                Output::Close { connection, code } => self.manager.close(connection, code),
            }
        }
        has_any
    }

    fn transmit(&mut self) -> Micros {
        self.manager.transmit()
    }

    fn begin_shutdown(&mut self, _: &mut L) {
        self.manager.begin_shutdown(self.shutdown_code);
    }

    fn finish_shutdown(&mut self) {
        self.manager.close_http(self.shutdown_code);
    }

    fn activity(&self) -> Activity {
        self.manager.activity()
    }
}

/// Hands over every client of HTTP/3.
#[derive(Debug)]
struct PublicHttp {
    http: Option<HttpSender>,
    stats: Arc<TransportStats>,
}

impl HttpHandler for PublicHttp {
    fn on_connected(&self, connection: quinn::Connection, client: IpAddr) {
        if let Some(http) = &self.http {
            handover::hand_over(http, connection, client, None);
        }
    }

    fn on_failed(&self, failure: &Failure) {
        record_failure(failure, &self.stats);
    }
}

fn record_failure(Failure { remote, end }: &Failure, stats: &TransportStats) {
    stats.count_refused();
    tracing::debug!(%remote, "refused: {}", event::close_reason(end.clone()));
}
