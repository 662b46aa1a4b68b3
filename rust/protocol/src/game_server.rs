//! What `synced` and the game servers that it starts agree on.
//!
//! A game server is a headless game that is the host of one room without being a player.

use std::{fmt, str::FromStr};

use crate::{hexadecimal, message::ResumeToken, room::RoomCode, time::Micros};

/// The environment variable with the [`Ticket`]. It makes a game a game server.
pub const TICKET_VARIABLE: &str = "SYNCED_NODE_GAME_SERVER";
/// The environment variable with the URL of the room's server or cluster.
pub const URL_VARIABLE: &str = "SYNCED_NODE_SERVER_URL";
/// If this environment variable is set, a game server writes [`HEARTBEAT`]s to standard error, and
/// quits when its standard input closes.
pub const SUPERVISED_VARIABLE: &str = "SYNCED_NODE_SUPERVISED";
/// The line by which a game server shows that it is in its room, and that its frames run.
pub const HEARTBEAT: &str = "\u{6}synced-node heartbeat\n";
/// The time between two heartbeats.
pub const HEARTBEAT_INTERVAL: Micros = Micros::from_millis(250);
/// The exit code of a game server that has been replaced, or that its room no longer needs.
pub const EXIT_DISMISSED: i32 = 75;
/// The first bytes of a key. No resume token starts with them, because no player has the id 0.
const KEY_PREFIX: [u8; 8] = [0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff];

/// Whether a client that presents this token claims to be the game server.
#[must_use]
pub fn is_key(token: ResumeToken) -> bool {
    token.0.starts_with(&KEY_PREFIX)
}

/// The right to be the game server of one room. Its text is the room's code or `default`, a colon,
/// and 48 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ticket {
    /// `None` for the default room.
    pub room: Option<RoomCode>,
    /// The secret, which the client presents in place of a resume token.
    pub key: ResumeToken,
}

/// The error for text that is not a [`Ticket`]. It does not repeat the text, which may be secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{TICKET_VARIABLE} is not a ticket. Set it to the output of `synced rooms ticket CODE`")]
pub struct InvalidTicket;

impl Ticket {
    /// Returns the room's code, or `default`.
    #[must_use]
    pub fn room_name(&self) -> String {
        self.room
            .map_or_else(|| "default".to_owned(), |code| code.to_string())
    }
}

impl fmt::Display for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}:{}",
            self.room_name(),
            hexadecimal::encode(&self.key.0)
        )
    }
}

impl FromStr for Ticket {
    type Err = InvalidTicket;

    fn from_str(text: &str) -> Result<Self, InvalidTicket> {
        let (room, key) = text.trim().split_once(':').ok_or(InvalidTicket)?;
        let room = (room != "default").then(|| room.parse()).transpose();
        let key = hexadecimal::decode(key).and_then(|key| key.try_into().ok());
        Ok(Self {
            room: room.map_err(|_| InvalidTicket)?,
            key: key
                .map(ResumeToken)
                .filter(|key| is_key(*key))
                .ok_or(InvalidTicket)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_room_with_a_key_is_a_ticket() {
        let key = format!("00000000ffffffff{}", "5a".repeat(16));
        for text in [format!("default:{key}"), format!("KWDMXB:{key}")] {
            assert_eq!(text.parse::<Ticket>().unwrap().to_string(), text);
        }
        let token = "5a".repeat(24);
        for text in [
            format!("default:{token}"),
            format!("KWDMXB:{key}00"),
            format!("?:{key}"),
            key,
        ] {
            assert_eq!(text.parse::<Ticket>(), Err(InvalidTicket));
        }
    }
}
