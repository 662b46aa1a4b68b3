//! A session for one player, whose server and client run on the main thread without sockets.

use std::{
    fmt,
    net::{Ipv4Addr, SocketAddr},
};

use synced_client::{NetworkSession, Session, SessionChannel, session_channel};
use synced_protocol::{
    link::{CloseReason, ConnectionId, Event, Logic, Output},
    time::Micros,
};
use synced_server_core::Server;
use synced_transport::clock;

use super::world_saves::HostedWorld;

/// The most exchanges between the client and the server in one step. A proposal needs two.
const ROUNDS_MAX: usize = 16;

/// The logic of a hosting game, with direct calls in place of the transport.
pub(crate) struct LocalSession {
    channel: SessionChannel,
    client: NetworkSession,
    server: Server,
    world: HostedWorld,
    now: Micros,
}

impl LocalSession {
    pub(crate) fn new(client: Session, server: Server, world: HostedWorld) -> Self {
        let (channel, client) = session_channel(client, || {});
        Self {
            channel,
            client,
            server,
            world,
            now: Micros::ZERO,
        }
    }

    pub(in crate::state) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    pub(in crate::state) const fn world(&self) -> &HostedWorld {
        &self.world
    }

    /// Completes the handshake at once, by skipping the pauses between the parts of the snapshot.
    pub(crate) fn join(&mut self) {
        for _ in 0..ROUNDS_MAX {
            self.step();
            if self.client.session().world().is_some() {
                return;
            }
            self.now = self
                .now
                .max(self.server.poll_deadline().unwrap_or(self.now));
        }
    }

    /// Decides the game's proposals, and queues the resulting events.
    pub(in crate::state) fn step(&mut self) {
        self.now = self.now.max(clock::now());
        let now = self.now;
        self.client.handle(now, Event::Woken);
        for _ in 0..ROUNDS_MAX {
            let has_sent = deliver(&mut self.client, &mut self.server, now);
            if self.server.poll_deadline().is_some_and(|due| due <= now) {
                self.server.handle(now, Event::Woken);
            }
            if !deliver(&mut self.server, &mut self.client, now) && !has_sent {
                return;
            }
        }
    }
}

/// Performs the outputs of one end of the connection. Returns whether there were any.
fn deliver(from: &mut impl Logic, to: &mut impl Logic, now: Micros) -> bool {
    let connected = |connection: ConnectionId| Event::Connected {
        connection,
        remote: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
    };
    let mut has_delivered = false;
    while let Some(output) = from.poll_output() {
        has_delivered = true;
        let event = match output {
            Output::Frame { connection, bytes } => Event::Frame { connection, bytes },
            Output::Datagram { connection, bytes } => Event::Datagram { connection, bytes },
            Output::Connect { connection, .. } => {
                from.handle(now, connected(connection));
                connected(connection)
            }
            Output::Close { connection, code } => {
                let reason = CloseReason::ByUs(code);
                from.handle(now, Event::Closed { connection, reason });
                let reason = CloseReason::ByPeer(code);
                Event::Closed { connection, reason }
            }
        };
        to.handle(now, event);
    }
    has_delivered
}

impl fmt::Debug for LocalSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalSession").finish_non_exhaustive()
    }
}
