//! The rooms of a server or cluster, as the directory lists them.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::admin_client::{AdminClient, Call};
use crate::exit::Failure;

/// A room's entry in the directory.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ListedRoom {
    pub(crate) code: String,
    pub(crate) name: String,
    pub(crate) game: String,
    pub(crate) game_version: String,
    pub(crate) public: bool,
    pub(crate) has_password: bool,
    pub(crate) persistent: bool,
    pub(crate) players: u32,
    pub(crate) players_max: u32,
    pub(crate) region: String,
    pub(crate) replicas: u8,
    /// The servers that hold the room.
    pub(crate) servers: Vec<u16>,
    /// The servers that should hold the room.
    pub(crate) target: Vec<u16>,
    /// The servers whose copy is unusable.
    pub(crate) damaged: Vec<u16>,
    pub(crate) properties: Map<String, Value>,
}

#[derive(Deserialize)]
struct Page {
    rooms: Vec<ListedRoom>,
    next: Option<u64>,
}

/// Returns all rooms but the default room.
///
/// # Errors
/// Fails if no server responds.
pub(crate) fn all_rooms(client: &AdminClient) -> Result<Vec<ListedRoom>, Failure> {
    let (mut rooms, mut next) = (Vec::new(), Some(0));
    while let Some(from) = next {
        let answer = client.ask(&Call::get(format!("/v1/rooms?from={from}")))?;
        let page: Page = serde_json::from_value(answer).map_err(Failure::internal)?;
        rooms.extend(page.rooms.into_iter().filter(|room| room.code != "default"));
        next = page.next;
    }
    Ok(rooms)
}
