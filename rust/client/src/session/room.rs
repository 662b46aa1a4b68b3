//! Entering a room: keeping to the servers' choice, and starting over if that room is gone.

use synced_protocol::{
    link::ConnectionId,
    message::Welcome,
    room::{RoomCode, RoomInfo},
};

use super::{Phase, Session};
use crate::{
    cluster_view::ClusterView, event::SessionEvent, limits::ROOM_RESTART_DELAY,
    server_discovery::ServerDiscovery,
};

impl Session {
    /// The room as of the latest welcome. `None` before the first welcome, and in the default room.
    #[must_use]
    pub const fn room(&self) -> Option<&RoomInfo> {
        self.room.info()
    }

    /// Keeps to the room that the server at `connection` names.
    pub(super) fn pin_room(&mut self, connection: ConnectionId, room: Option<RoomCode>) {
        if self.room.pin(room) {
            // The other servers that were asked may choose other rooms.
            self.close_all_but(Some(connection));
        }
    }

    /// Handles the room in a welcome. Returns `false` if it is not this session's room.
    pub(super) fn enter_room(&mut self, connection: ConnectionId, welcome: &Welcome) -> bool {
        let code = welcome.room.as_ref().map(|info| info.code);
        self.pin_room(connection, code);
        if !self.room.is(code) {
            return false;
        }
        if let Some(info) = &welcome.room
            && self.room.describe(info)
        {
            self.emit(SessionEvent::Room(info.clone()));
        }
        true
    }

    /// Sends the original request again, after the room that a server chose has refused the player.
    pub(super) fn ask_for_another_room(&mut self) {
        self.close_all_but(None);
        // With the same key, a server would return the room that the first request created.
        self.key.0 = u128::from_le_bytes(self.key.0)
            .wrapping_add(1)
            .to_le_bytes();
        self.identity = None;
        self.cluster = ClusterView::default();
        self.discovery = ServerDiscovery::default();
        self.phase = Phase::Waiting {
            until: self.now + ROOM_RESTART_DELAY,
        };
    }
}
