//! The rooms of a server or cluster, as the directory lists them.

use synced_server_core::requests::{DEFAULT_ROOM, ListRooms, Room};

use super::admin_client::AdminClient;
use crate::exit::Failure;

/// Returns all rooms but the default room.
///
/// # Errors
/// Fails if no server responds.
pub(crate) fn all_rooms(client: &AdminClient) -> Result<Vec<Room>, Failure> {
    let (mut rooms, mut next) = (Vec::new(), Some(0));
    while let Some(from) = next {
        let page = client.ask(&ListRooms { from })?;
        let listed = page
            .rooms
            .into_iter()
            .filter(|room| room.code != DEFAULT_ROOM);
        rooms.extend(listed.map(Room::without_activity));
        next = page.next;
    }
    Ok(rooms)
}
