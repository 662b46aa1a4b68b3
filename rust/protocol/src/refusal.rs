//! Reasons for which a server refuses a client.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::mix,
    room::{RoomCode, RoomRefusal},
};

/// Why a handshake failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    /// The two ends have no protocol version in common.
    ProtocolVersion {
        /// The newest protocol version that the server speaks.
        server: u16,
        /// The newest protocol version that the client has announced.
        client: u16,
    },
    /// The game names or versions differ.
    Game {
        /// The server's version.
        server: Game,
        /// The client's version.
        client: Game,
    },
    /// The session is full.
    Full {
        /// The maximum number of players.
        players_max: u32,
    },
    /// A name is too long.
    NameTooLong,
    /// The server requires a signed token, and the client's token is missing or was not accepted.
    Token(TokenFault),
    /// Too many players are connected from the same IP address.
    NetworkFull,
    /// The server's operator has kicked or banned the player, or another player has kicked it.
    Removed {
        /// The reason that was given, which may be empty.
        #[serde(deserialize_with = "crate::bounded::text")]
        reason: String,
        /// The number of minutes until the player may join again.
        minutes: u32,
    },
    /// The client cannot enter, create or list rooms.
    Room(RoomRefusal),
    /// The host or a moderator has banned the player from one room.
    Banned {
        /// The reason that was given, which may be empty.
        #[serde(deserialize_with = "crate::bounded::text")]
        reason: String,
        /// The number of minutes until the player may join again.
        minutes: u32,
        /// The room, or `None` for the default room.
        room: Option<RoomCode>,
    },
    /// The server cannot keep up with the players that it already has.
    Overloaded,
    /// The session cannot be resumed, because the player was absent for too long.
    Expired,
    /// The session cannot be resumed, because a newcomer has taken the absent player's place.
    Displaced,
}

/// The reason why a player's signed token was not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TokenFault {
    /// The client sent no token.
    Missing,
    /// The token has expired.
    Expired,
    /// The token is not valid yet.
    TooEarly,
    /// The token was issued for another session.
    OtherSession,
    /// The token was signed with a key that the server does not know.
    UnknownKey,
    /// The token is malformed, has an invalid signature or lacks a required claim.
    Invalid,
    /// A hosted game has opened its port, and the client lacks the key of the invitation.
    NotInvited,
}

impl fmt::Display for TokenFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Missing => {
                "this server requires a signed token: connect with the option \"token\""
            }
            Self::Expired => "the player's token has expired: request a new token",
            Self::TooEarly => {
                "the player's token is not valid yet: check the clocks of the server and the \
                 token issuer"
            }
            Self::NotInvited => {
                "this game admits players from the internet only by its invitation: ask the host \
                 for the whole invite URL"
            }
            Self::OtherSession => "the player's token is for another session",
            Self::UnknownKey => {
                "the player's token is signed with a key that this server does not know"
            }
            Self::Invalid => {
                "the player's token is invalid: its signature is wrong or a required claim is \
                 missing"
            }
        })
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ProtocolVersion { server, client } if client < server => write!(
                f,
                "this game is too old for the server or host (protocol {client}, not {server}): \
                 update the game"
            ),
            Self::ProtocolVersion { server, client } => write!(
                f,
                "the server or host is too old for this game (protocol {server}, not {client}): \
                 update the server, or the host's game"
            ),
            Self::Game { server, client } => write!(
                f,
                "the server or its room runs {server}, but this client runs {client}: both need \
                 the same build of the game"
            ),
            Self::Full { players_max } => {
                write!(f, "the session is full ({players_max} players)")
            }
            Self::NetworkFull => f.write_str("too many players are connected from this IP address"),
            Self::Overloaded => f.write_str("the server is overloaded: try again in a minute"),
            Self::Expired => f.write_str("this player was absent for too long"),
            Self::Displaced => f.write_str("another player has taken this absent player's place"),
            Self::NameTooLong => f.write_str("the player name or the game name is too long"),
            Self::Token(fault) => fault.fmt(f),
            Self::Room(refusal) => refusal.fmt(f),
            Self::Removed { reason, minutes }
            | Self::Banned {
                reason, minutes, ..
            } => {
                f.write_str("this player was kicked")?;
                match *minutes {
                    0 => {}
                    1 => f.write_str(" (banned for one more minute)")?,
                    2..120 => write!(f, " (banned for {minutes} more minutes)")?,
                    120..2_880 => write!(f, " (banned for {} more hours)", minutes.div_ceil(60))?,
                    _ => write!(f, " (banned for {} more days)", minutes.div_ceil(24 * 60))?,
                }
                match reason.as_str() {
                    "" => Ok(()),
                    // Another player wrote it, and games print it to terminals and logs.
                    reason => write!(f, ": {}", reason.replace(char::is_control, " ")),
                }
            }
        }
    }
}

/// A game and its version. Scenes and properties only match within one version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Game {
    /// The game's name, at most [`MAX_GAME_BYTES`](crate::limits::MAX_GAME_BYTES).
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// The game's version, which is an arbitrary string with the same length limit as the name.
    #[serde(deserialize_with = "bounded::text")]
    pub version: String,
}

impl Game {
    /// Returns the short form in which servers name this game and version to each other.
    #[must_use]
    pub fn id(&self) -> GameId {
        // No text contains the separator, because it is not valid UTF-8.
        let bytes = self.name.bytes().chain([0xff]).chain(self.version.bytes());
        GameId(bytes.fold(1, |hash, byte| mix(hash ^ u64::from(byte))))
    }
}

/// A hash of a [`Game`]. Only operators choose the hashed texts, so it need not resist attacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GameId(pub u64);

impl fmt::Display for Game {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} version {:?}", self.name, self.version)
    }
}
