//! Identities, which outlive a player's session, and the numbering of a player who returns.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{bounded, hexadecimal, id::ClientSeq};

/// When a player returns, the numbers of its resume tokens continue after a multiple of this.
pub const TOKEN_NUMBER_STEP: u32 = 1 << 16;
/// When a player returns, the numbers of its proposals continue after a multiple of this.
pub const PROPOSAL_NUMBER_STEP: u64 = 1 << 24;

/// A one-way hash of a player's account, or else of its device key. All players can read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PlayerIdentity(pub [u8; 16]);

impl PlayerIdentity {
    /// The identity of every [game server](crate::game_server). No account or key is known to have
    /// this hash.
    pub const GAME_SERVER: Self = Self([0xff; 16]);
    /// Stands for a player without an identity, who cannot return.
    pub const NOBODY: Self = Self([0; 16]);
}

/// Writes 32 hexadecimal digits.
impl fmt::Display for PlayerIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hexadecimal::encode(&self.0))
    }
}

/// The numbers after which a returning player's client starts to count. They are so far ahead that
/// the tokens and proposals of the previous client are void, including those still in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Numbering {
    /// The number before that of the first resume token.
    pub token_used: u32,
    /// The number before that of the first proposal.
    pub last_seq: ClientSeq,
}

impl Numbering {
    /// Returns the numbering that follows a client's last known numbers, or `None` if the numbers
    /// are used up.
    #[must_use]
    pub fn after(token_used: u32, last_seq: ClientSeq) -> Option<Self> {
        let token_used = token_used.checked_add(TOKEN_NUMBER_STEP / 2)?;
        let last_seq = last_seq.0.checked_add(PROPOSAL_NUMBER_STEP / 2)?;
        Some(Self {
            token_used: token_used.checked_next_multiple_of(TOKEN_NUMBER_STEP)?,
            last_seq: ClientSeq(last_seq.checked_next_multiple_of(PROPOSAL_NUMBER_STEP)?),
        })
    }
}

/// Returns the token number at which the client that holds token `number` started.
#[must_use]
pub const fn token_base(number: u32) -> u32 {
    number - number % TOKEN_NUMBER_STEP
}

/// Whether a player's last sequence number shows that its current client has proposed nothing.
#[must_use]
pub const fn is_seq_base(last_seq: ClientSeq) -> bool {
    last_seq.0.is_multiple_of(PROPOSAL_NUMBER_STEP)
}

/// A signed JSON Web Token (RFC 7519) of at most
/// [`MAX_TOKEN_BYTES`](crate::limits::MAX_TOKEN_BYTES), or an empty string if the player has no
/// token.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedToken(#[serde(deserialize_with = "bounded::text")] pub String);

impl fmt::Debug for SignedToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SignedToken(secret)")
    }
}
