//! Verifies the signed tokens of players before they use any resources of the room.

use std::{collections::BTreeMap, fmt};

use synced_protocol::{
    identity::PlayerIdentity,
    limits::MAX_TOKEN_BYTES,
    link::ConnectionId,
    message::{self, AccountHash, Hello, TokenFault},
    room::RoomInfo,
    short_text::Role,
};

/// Verifies the signed tokens of players.
pub trait TokenVerifier: fmt::Debug + Send {
    /// Verifies a non-empty token. Must not block.
    fn verify(&mut self, token: &str) -> TokenVerdict;

    /// Returns the hash that identifies an account in an [`Admission`](message::Admission).
    fn account(&self, subject: &str) -> AccountHash;
}

/// The result of a [`TokenVerifier`].
#[derive(Debug)]
pub enum TokenVerdict {
    /// The player may join.
    Valid(Box<Grant>),
    /// The player is refused.
    Refused {
        /// The reason that is sent to the player.
        fault: TokenFault,
        /// Further information for the server's log.
        detail: String,
    },
    /// The verifier is still loading keys. The server retries later.
    Undecided,
}

/// The claims of a valid token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Grant {
    /// The account's name, for the server's log.
    pub subject: String,
    /// The display name. If this is `None`, the name that the client sent is used.
    pub name: Option<String>,
    /// The player's roles, at most [`MAX_ROLES`](synced_protocol::limits::MAX_ROLES).
    pub roles: Vec<Role>,
    /// The account and its resume deadline, which are replicated to all servers.
    pub admission: Option<message::Admission>,
    /// The rooms that the player may join, by code, by name or as `default`. `None` allows all.
    pub rooms: Option<Vec<String>>,
    /// Whether the player may create rooms, and join those.
    pub may_create_rooms: bool,
    /// The account's identity. The room sets it, because only the directory has the key.
    pub identity: Option<PlayerIdentity>,
}

/// The rights of a player without a token.
impl Default for Grant {
    fn default() -> Self {
        Self {
            subject: String::new(),
            name: None,
            roles: Vec::new(),
            admission: None,
            rooms: None,
            may_create_rooms: true,
            identity: None,
        }
    }
}

impl Grant {
    /// Whether the token allows joining a room, or the default room for `None`. `is_its_name` tells
    /// whether a text is a form of the room's name.
    pub(crate) fn allows(
        &self,
        room: Option<&RoomInfo>,
        is_its_name: impl Fn(&str) -> bool,
    ) -> bool {
        let names = |text: &String| {
            room.map_or(text == "default", |room| {
                !text.is_empty() && (*text == room.name || is_its_name(text))
                    || text.parse() == Ok(room.code)
            })
        };
        self.rooms
            .as_ref()
            .is_none_or(|rooms| rooms.iter().any(names))
    }
}

/// The token verifier, if tokens are required, and the hellos that wait for it to load its keys,
/// or for the debt of their address to be paid.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    verifier: Option<Box<dyn TokenVerifier>>,
    deferred: BTreeMap<ConnectionId, Hello>,
}

impl Admission {
    pub(crate) fn set_verifier(&mut self, verifier: Box<dyn TokenVerifier>) {
        self.verifier = Some(verifier);
    }

    /// Returns the hash of an account, or a message for the operator if there are no accounts.
    pub(crate) fn account(&self, subject: &str) -> Result<AccountHash, String> {
        let verifier = self.verifier.as_ref();
        let verifier = verifier
            .ok_or("who: this server requires no tokens, so name a player or an address")?;
        Ok(verifier.account(subject))
    }

    /// Verifies a token. If the client's earlier session has ended, `expiry` gives the reason, and
    /// the client is refused regardless of its token.
    pub(crate) fn verify(&mut self, token: &str, expiry: Option<&str>) -> TokenVerdict {
        let Some(verifier) = &mut self.verifier else {
            return TokenVerdict::Valid(Box::default());
        };
        let (fault, detail) = match expiry {
            Some(reason) => (TokenFault::Expired, reason),
            None if token.is_empty() => (TokenFault::Missing, ""),
            None if token.len() > MAX_TOKEN_BYTES => (TokenFault::Invalid, "the token is too long"),
            None => return verifier.verify(token),
        };
        TokenVerdict::Refused {
            fault,
            detail: detail.to_owned(),
        }
    }

    /// Returns `false` if the hello replaces one that was waiting.
    pub(super) fn defer(&mut self, id: ConnectionId, hello: Hello) -> bool {
        self.deferred.insert(id, hello).is_none()
    }

    pub(super) fn take_deferred(&mut self, id: ConnectionId) -> Option<Hello> {
        self.deferred.remove(&id)
    }
}
