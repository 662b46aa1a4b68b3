//! The client's QUIC endpoint.

use std::{net::IpAddr, sync::Arc};

use synced_protocol::link::Logic;

use crate::{
    connection::group::NoPeers,
    driver::{
        event_loop::Driver,
        signals::{StopSignal, Waker},
        thread::{self, ClientThread, DriverHandle},
    },
    error::TransportError,
    players::{
        client::{ClientConnections, ClientSockets},
        client_config::ClientEndpointConfig,
        connect::Connector,
    },
    stats::TransportStats,
};

/// A client that has not been started. No packets are sent until its logic requests a connection.
#[derive(Debug)]
pub struct ClientEndpoint {
    connector: Connector,
    sockets: ClientSockets,
}

impl ClientEndpoint {
    /// Creates a client, and reads the root certificates if `config` names a file.
    ///
    /// # Errors
    /// Returns [`TransportError::File`] if the root certificates cannot be read or parsed.
    pub fn new(config: ClientEndpointConfig) -> Result<Self, TransportError> {
        Ok(Self {
            connector: Connector::new(config)?,
            sockets: ClientSockets::default(),
        })
    }

    /// The endpoint's counters.
    #[must_use]
    pub fn stats(&self) -> Arc<TransportStats> {
        self.connector.stats()
    }

    /// Returns the settings with which this client would connect to a server, for a load generator
    /// that drives QUIC itself.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if the system's root certificates cannot be used.
    pub fn quic_config(&self, server: IpAddr) -> Result<quinn::ClientConfig, TransportError> {
        let (config, _) = self.connector.quic_config(&server.to_string(), server)?;
        Ok(config)
    }

    /// Drives `logic` until it finishes or `stop` is signalled, then returns the logic. Must be
    /// called within a tokio runtime.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a timer or socket poller cannot be created.
    pub async fn run<L: Logic + Send>(
        self,
        logic: L,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(*self.into_driver(logic)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), but on a new thread with its own runtime.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a thread, runtime, timer or socket poller cannot be
    /// created.
    pub fn spawn<L: Logic + Send + 'static>(
        self,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        thread::spawn(
            "synced-client",
            self.stats(),
            Some(self.sockets.clone()),
            |stop| Ok(self.into_driver(logic)?.run(waker, stop)),
        )
    }

    /// Like [`run`](Self::run), but on a thread that many clients can share.
    ///
    /// # Errors
    /// Returns [`TransportError::System`] if a timer cannot be created.
    pub fn spawn_in<L: Logic + Send + 'static>(
        self,
        thread: &ClientThread,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        let (stop, stats) = (StopSignal::new(), self.stats());
        let driver = {
            let _within = thread.runtime().enter();
            self.into_driver(logic)?
        };
        Ok(thread.spawn(stop.clone(), stats, driver.run(waker, stop)))
    }

    fn into_driver<L: Logic + Send>(
        self,
        logic: L,
    ) -> Result<Driver<L, ClientConnections, NoPeers>, TransportError> {
        let players = ClientConnections::new(self.connector, self.sockets);
        Driver::new(logic, players, NoPeers)
    }
}
