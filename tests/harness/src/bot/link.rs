//! A session that runs on a network thread.

use std::sync::Arc;

use synced_client::{NetworkSession, Session, SessionChannel, SessionConfig, session_channel};
use synced_protocol::message::JoinKey;
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ClientThread, DriverHandle, TransportCounters,
    TransportStats, Waker, clock,
};

use crate::{Failure, Outcome};

pub(super) struct Link {
    /// The channel is dropped before the driver stops, so that the session leaves.
    channel: SessionChannel,
    network: DriverHandle<NetworkSession>,
    stats: Arc<TransportStats>,
    is_leaving: bool,
}

impl Link {
    pub(super) fn open(
        endpoint: ClientEndpointConfig,
        thread: Option<&ClientThread>,
        config: SessionConfig,
    ) -> Outcome<Self> {
        let endpoint = ClientEndpoint::new(endpoint).map_err(Failure::new)?;
        let stats = endpoint.stats();
        let mut key = [0; 16];
        getrandom::fill(&mut key).map_err(Failure::new)?;
        let session = Session::new(config, JoinKey(key), clock::unix_now().0);
        let waker = Waker::new();
        let wake = waker.clone();
        let (channel, session) = session_channel(session, move || wake.wake());
        let network = match thread {
            Some(thread) => endpoint.spawn_in(thread, session, waker),
            None => endpoint.spawn(session, waker),
        };
        Ok(Self {
            channel,
            network: network.map_err(Failure::new)?,
            stats,
            is_leaving: false,
        })
    }

    pub(super) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    pub(super) fn counters(&self) -> TransportCounters {
        self.stats.counters()
    }

    pub(super) fn begin_leave(&mut self) {
        if !self.is_leaving {
            self.is_leaving = true;
            self.channel.leave();
            self.channel.flush();
        }
    }

    pub(super) fn is_finished(&self) -> bool {
        self.network.is_finished()
    }

    /// Blocks until the session has ended.
    pub(super) fn into_session(self) -> Outcome<NetworkSession> {
        self.network.join().map_err(Failure::new)
    }
}
