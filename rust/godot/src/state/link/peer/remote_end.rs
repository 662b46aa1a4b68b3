//! What this game knows about the other end of a link.

use synced_protocol::time::Micros;

use super::{Peer, SERVER_ID};

/// The other end of a link. What is unknown is empty or zero.
#[derive(Debug, Default)]
pub(crate) struct RemoteEnd {
    pub host: String,
    pub port: u16,
    pub round_trip: Micros,
}

impl Peer<'_> {
    /// Returns `None` without a link to that peer. As with ENet, a guest has peer 1 from the start.
    /// `to_server` is this game's own round-trip time.
    pub(crate) fn remote_end(&mut self, peer: i32, to_server: Micros) -> Option<RemoteEnd> {
        let mut end = RemoteEnd::default();
        if self.is_tied() && self.connection.is_joined_explicitly() {
            end.round_trip = to_server;
        }
        if peer == SERVER_ID && self.unique_id() != SERVER_ID {
            let threads = self.connection.threads().filter(|_| self.is_tied());
            if let Some(server) = threads.and_then(|threads| threads.invite().hosts().first()) {
                (end.host, end.port) = (server.host().to_owned(), server.port());
            }
            return Some(end);
        }
        let guest = self.linked_player(peer)?;
        let threads = self.connection.threads_mut();
        if let Some((address, round_trip)) =
            threads.and_then(|threads| threads.guests()?.get(guest))
        {
            end = RemoteEnd {
                host: address.ip().to_string(),
                port: address.port(),
                round_trip,
            };
        }
        Some(end)
    }
}
