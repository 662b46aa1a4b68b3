//! The rooms that hold the records of [players' data](synced_protocol::player_data).
//!
//! A game's identities are spread over a fixed number of rooms. Each is created on first use, and
//! is found by the key of that request, so the directory has no entry for an identity.

use ring::digest::{SHA256, digest};
use synced_protocol::{identity::PlayerIdentity, message::JoinKeyHash};

/// The number of data rooms per game. It is a part of the stored format. With more rooms, a player
/// keeps fewer records of others in memory, but the directory grows.
const DATA_ROOMS: u16 = 1_024;

/// Returns the number of the room with an identity's record.
pub(crate) const fn number_of(PlayerIdentity(bytes): PlayerIdentity) -> u16 {
    u16::from_le_bytes([bytes[0], bytes[1]]) % DATA_ROOMS
}

/// Returns the key of the request that creates a data room. It is the same in all versions of the
/// game. A player cannot take it, because the key of a player's request is a one-way hash.
pub(crate) fn request_key(game: &str, number: u16) -> JoinKeyHash {
    let hash = digest(
        &SHA256,
        format!("player data {number} of {game}").as_bytes(),
    );
    JoinKeyHash(std::array::from_fn(|index| hash.as_ref()[index]))
}
