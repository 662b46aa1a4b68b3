//! Passes the operator's announcement of maintenance on to players.

use synced_protocol::{link::ConnectionId, message::ServerMessage};

use super::io::RoomIo;

/// Tells a client that has been welcomed.
pub(super) fn tell(id: ConnectionId, io: &mut RoomIo<'_>) {
    if let Some(maintenance) = io.directory.state().maintenance() {
        io.gateway
            .send_message(id, &ServerMessage::Maintenance(maintenance));
    }
}

/// Tells this server's players in a room.
pub(crate) fn tell_all(io: &mut RoomIo<'_>) {
    let joined = io
        .gateway
        .connections()
        .filter(|(_, state)| state.is_joined());
    for (id, _) in joined.collect::<Vec<_>>() {
        tell(id, io);
    }
}
