//! The running threads of a session: the client's, and the server's if this game hosts.

use std::time::Duration;

use synced_client::session_channel::{NetworkSession, SessionChannel};
use synced_protocol::time::Micros;
use synced_server_core::Server;
use synced_transport::{ServerAddress, TransportStats, clock};

/// How long the end of a game waits until its last message is sent.
const LEAVE_TIME_MAX: Micros = Micros::from_millis(300);

/// The threads of one session. Dropping it ends them without waiting.
#[derive(Debug)]
pub(crate) struct NetworkThreads {
    /// The queues between the client's thread and the game.
    channel: SessionChannel,
    client: synced_transport::DriverHandle<NetworkSession>,
    host: Option<HostedServer>,
    address: ServerAddress,
}

#[derive(Debug)]
struct HostedServer {
    server: synced_transport::DriverHandle<Server>,
    invite: ServerAddress,
}

impl NetworkThreads {
    /// The thread of a client that connects to `address`.
    pub(crate) const fn new(
        channel: SessionChannel,
        client: synced_transport::DriverHandle<NetworkSession>,
        address: ServerAddress,
    ) -> Self {
        Self {
            channel,
            client,
            host: None,
            address,
        }
    }

    /// Adds the thread of a hosted server, which other players reach at `invite`.
    pub(crate) fn with_server(
        self,
        server: synced_transport::DriverHandle<Server>,
        invite: ServerAddress,
    ) -> Self {
        Self {
            host: Some(HostedServer { server, invite }),
            ..self
        }
    }

    pub(crate) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    /// Whether the client's thread is gone and all of its events were read.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.channel.is_abandoned() && !self.channel.has_events()
    }

    pub(crate) const fn is_hosting(&self) -> bool {
        self.host.is_some()
    }

    /// The address for other players.
    pub(crate) fn invite(&self) -> &ServerAddress {
        self.host
            .as_ref()
            .map_or(&self.address, |host| &host.invite)
    }

    pub(crate) fn transport_stats(&self) -> std::sync::Arc<TransportStats> {
        self.client.stats()
    }

    /// Asks the threads to end.
    pub(crate) fn stop(&self) {
        self.client.stop();
        if let Some(host) = &self.host {
            host.server.stop();
        }
    }

    /// Whether the threads have ended.
    pub(crate) fn is_finished(&self) -> bool {
        self.client.is_finished()
            && self
                .host
                .as_ref()
                .is_none_or(|host| host.server.is_finished())
    }

    /// Leaves the session, ends the threads and waits for them: first the client's, then the server's. For the end of the game only.
    pub(crate) fn finish(mut self) {
        self.channel.leave();
        self.channel.flush();
        let begun = clock::now();
        while !self.client.is_finished() && clock::now() - begun < LEAVE_TIME_MAX {
            std::thread::sleep(Duration::from_millis(2));
        }
        let _ = self.client.join();
        if let Some(host) = self.host {
            let _ = host.server.join();
        }
    }
}
