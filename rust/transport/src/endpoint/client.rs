//! The client's QUIC endpoint.

use std::sync::Arc;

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
        client_config::ClientEndpointConfig, connect::Connector, connections::PlayerConnections,
    },
    stats::TransportStats,
};

/// A client that does not run yet. It sends nothing before its logic asks to connect.
#[derive(Debug)]
pub struct ClientEndpoint {
    connector: Connector,
    stats: Arc<TransportStats>,
}

impl ClientEndpoint {
    /// Reads the files that `config` names.
    ///
    /// # Errors
    /// If a file with root certificates cannot be used.
    pub fn new(config: ClientEndpointConfig) -> Result<Self, TransportError> {
        Ok(Self {
            connector: Connector::new(config)?,
            stats: Arc::default(),
        })
    }

    /// The endpoint's counters.
    #[must_use]
    pub fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Drives `logic` until it is finished or `stop` is signalled, then returns it. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// If the system refuses a resource that the endpoint needs.
    pub async fn run<L: Logic + Send>(
        self,
        logic: L,
        waker: Waker,
        stop: StopSignal,
    ) -> Result<L, TransportError> {
        Ok(self.into_driver(logic)?.run(waker, stop).await)
    }

    /// Like [`run`](Self::run), in a thread and runtime of its own.
    ///
    /// # Errors
    /// If the system refuses a thread or a runtime.
    pub fn spawn<L: Logic + Send + 'static>(
        self,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        thread::spawn("synced-client", waker, || self.into_driver(logic))
    }

    /// Like [`run`](Self::run), in a thread that many clients may share.
    ///
    /// # Errors
    /// If the system refuses a resource that the endpoint needs.
    pub fn spawn_in<L: Logic + Send + 'static>(
        self,
        thread: &ClientThread,
        logic: L,
        waker: Waker,
    ) -> Result<DriverHandle<L>, TransportError> {
        let driver = {
            let _within = thread.runtime().enter();
            self.into_driver(logic)?
        };
        Ok(thread.spawn(driver, waker))
    }

    fn into_driver<L: Logic + Send>(self, logic: L) -> Result<Driver<L, NoPeers>, TransportError> {
        let players = PlayerConnections::client(self.connector, self.stats);
        Driver::new(logic, players, NoPeers)
    }
}
