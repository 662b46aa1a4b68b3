//! The connections of a session: one active connection, and hot standbys in case its server fails.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use synced_protocol::{
    control::{FirstFrame, Prefaces, decode},
    edit::WrittenValues,
    error::DecodeError,
    id::ServerId,
    link::ConnectionId,
    message::ServerMessage,
    time::Micros,
};

use crate::limits::STRAY_HELLO_TIME_MAX;

/// All connections that were requested and are not closed.
#[derive(Debug)]
pub(crate) struct Connections {
    open: BTreeMap<ConnectionId, ServerConnection>,
    /// Closed by this client, but not yet reported as closed by the driver.
    closing: BTreeSet<ConnectionId>,
    last_id: ConnectionId,
    /// When a connection last ended with a hello unanswered.
    hello_abandoned_at: Option<Micros>,
    /// Whether the session was superseded, and has not been welcomed since.
    is_superseded: bool,
}

impl Default for Connections {
    fn default() -> Self {
        Self {
            open: BTreeMap::new(),
            closing: BTreeSet::new(),
            last_id: ConnectionId(0),
            hello_abandoned_at: None,
            is_superseded: false,
        }
    }
}

/// A connection that is up or being established.
#[derive(Debug, Default)]
pub(crate) struct ServerConnection {
    /// The server at its other end, if known.
    pub(crate) server: Option<ServerId>,
    pub(crate) is_up: bool,
    /// The number of hellos that await a welcome. A `Leader` message does not reduce the count,
    /// because it may be unprompted rather than a response to a hello.
    pub(crate) pending_hellos: u32,
    /// Whether the server's latest status said that it accepts players.
    pub(crate) serves: bool,
    /// The deadline for the server's response, or `None` to rely on the driver's timeout.
    pub(crate) deadline: Option<Micros>,
    prefaces: Prefaces,
    written: WrittenValues,
}

impl Connections {
    /// Adds a connection and returns its new id.
    pub(crate) fn open(
        &mut self,
        server: Option<ServerId>,
        deadline: Option<Micros>,
    ) -> ConnectionId {
        self.last_id.0 += 1;
        let entry = ServerConnection {
            server,
            deadline,
            ..ServerConnection::default()
        };
        self.open.insert(self.last_id, entry);
        self.last_id
    }

    pub(crate) fn get(&self, connection: ConnectionId) -> Option<&ServerConnection> {
        self.open.get(&connection)
    }

    pub(crate) fn get_mut(&mut self, connection: ConnectionId) -> Option<&mut ServerConnection> {
        self.open.get_mut(&connection)
    }

    /// Iterates over the connections in the order in which they were opened.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (ConnectionId, &ServerConnection)> {
        self.open.iter().map(|(id, entry)| (*id, entry))
    }

    /// Handles a welcome, and returns whether a hello was pending.
    pub(crate) fn welcomed(&mut self, connection: ConnectionId) -> bool {
        let entry = self.open.get_mut(&connection);
        let Some(entry) = entry.filter(|entry| entry.pending_hellos > 0) else {
            return false;
        };
        entry.pending_hellos -= 1;
        self.is_superseded = false;
        true
    }

    /// The connection to a server, if there is one.
    pub(crate) fn to(&self, server: ServerId) -> Option<ConnectionId> {
        let mut connections = self.iter();
        let found = connections.find(|(_, entry)| entry.server == Some(server));
        found.map(|(id, _)| id)
    }

    /// Removes a closed connection. Returns `None` if this client closed it.
    pub(crate) fn remove(
        &mut self,
        now: Micros,
        connection: ConnectionId,
    ) -> Option<ServerConnection> {
        self.closing.remove(&connection);
        let entry = self.open.remove(&connection)?;
        if entry.pending_hellos > 0 {
            self.hello_abandoned_at = Some(now);
        }
        Some(entry)
    }

    /// Marks a connection as closed by this client. Returns `false` if it was already marked.
    pub(crate) fn close(&mut self, now: Micros, connection: ConnectionId) -> bool {
        let is_new = !self.closing.contains(&connection);
        self.remove(now, connection);
        self.closing.insert(connection);
        is_new
    }

    /// Handles the close of a connection as superseded. Returns whether the cause may be a
    /// hello of this client, which a stalled server has handled late.
    pub(crate) fn superseded(&mut self, now: Micros) -> bool {
        self.is_superseded = true;
        self.hello_abandoned_at
            .is_some_and(|at| now < at + STRAY_HELLO_TIME_MAX)
    }

    pub(crate) const fn is_superseded(&self) -> bool {
        self.is_superseded
    }

    /// The earliest deadline.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.open.values().filter_map(|entry| entry.deadline).min()
    }

    /// A connection whose deadline has passed.
    pub(crate) fn expired(&self, now: Micros) -> Option<ConnectionId> {
        let mut connections = self.iter();
        let late =
            |entry: &ServerConnection| entry.deadline.is_some_and(|deadline| deadline <= now);
        connections.find(|(_, entry)| late(entry)).map(|(id, _)| id)
    }

    /// Returns a frame as its connection carries it: behind the preface if it is the first.
    pub(crate) fn outgoing(
        &mut self,
        connection: ConnectionId,
        frame: Bytes,
    ) -> Result<Bytes, DecodeError> {
        match self.open.get_mut(&connection) {
            Some(entry) => entry.prefaces.put(frame),
            None => Ok(frame),
        }
    }

    /// Returns the frame to send for a proposal. Edits refer only to earlier frames on the same
    /// connection, so a proposal can be resent to any server.
    pub(crate) fn shorten(&mut self, connection: ConnectionId, proposal: Bytes) -> Bytes {
        match self.open.get_mut(&connection) {
            Some(entry) => entry.written.shorten(proposal),
            None => proposal,
        }
    }

    /// Decodes a frame. The first frame of a connection begins with the preface.
    pub(crate) fn decode(
        &mut self,
        connection: ConnectionId,
        bytes: &[u8],
    ) -> Result<FirstFrame<ServerMessage>, DecodeError> {
        match self.open.get_mut(&connection) {
            Some(entry) => entry.prefaces.decode(bytes),
            None => decode(bytes).map(FirstFrame::Compatible),
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        control::{encode, encode_first},
        message::ClientMessage,
    };

    use super::*;

    #[test]
    fn only_the_first_frame_of_each_connection_has_the_preface() {
        let mut connections = Connections::default();
        let message = ClientMessage::Watch { room: None };
        for _ in 0..2 {
            let connection = connections.open(None, None);
            let frames = [(); 3].map(|()| {
                connections
                    .outgoing(connection, encode(&message).unwrap())
                    .unwrap()
            });
            assert_eq!(frames[0], encode_first(&message).unwrap());
            assert_eq!(frames[1], encode(&message).unwrap());
            assert_eq!(frames[2], frames[1]);
        }
    }

    #[test]
    fn a_connection_is_closed_once_and_its_id_never_reused() {
        let mut connections = Connections::default();
        let first = connections.open(Some(ServerId(3)), Some(Micros(7)));
        assert_eq!(connections.to(ServerId(3)), Some(first));
        assert_eq!(
            (
                connections.expired(Micros(6)),
                connections.expired(Micros(7))
            ),
            (None, Some(first))
        );
        assert!(connections.close(Micros::ZERO, first));
        assert!(!connections.close(Micros::ZERO, first));
        assert!(connections.remove(Micros::ZERO, first).is_none());
        assert_eq!(
            (connections.to(ServerId(3)), connections.poll_deadline()),
            (None, None)
        );
        assert_ne!(connections.open(None, None), first);
    }
}
