//! How a request names its room.

use std::fmt;

use serde::{Deserialize, Serialize};
use synced_protocol::room::RoomCode;

/// Stands for the default room in place of a code.
pub const DEFAULT_ROOM: &str = "default";

/// A room's code as an operator has written it, which may be invalid. Both `default` and an absent
/// field name the default room.
#[derive(Debug, Default, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RoomRef(Option<String>);

/// A request for one room. In the HTTP API, the path names the room, and `body` is the body.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InRoom<T> {
    /// The room that the request concerns.
    pub room: RoomRef,
    /// The other fields of the request.
    #[serde(flatten)]
    pub body: T,
}

impl<T> InRoom<T> {
    /// Takes a code, its text, or `None` for the default room.
    pub fn new(room: impl Into<RoomRef>, body: T) -> Self {
        let room = room.into();
        Self { room, body }
    }
}

impl RoomRef {
    /// Returns `None` for the default room.
    pub(crate) fn code(&self) -> Option<&str> {
        self.0.as_deref().filter(|code| *code != DEFAULT_ROOM)
    }
}

impl From<String> for RoomRef {
    fn from(text: String) -> Self {
        Self(Some(text))
    }
}

impl From<RoomCode> for RoomRef {
    fn from(code: RoomCode) -> Self {
        code.to_string().into()
    }
}

impl From<Option<RoomCode>> for RoomRef {
    fn from(code: Option<RoomCode>) -> Self {
        code.map(Self::from).unwrap_or_default()
    }
}

impl fmt::Display for RoomRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code().unwrap_or(DEFAULT_ROOM))
    }
}
