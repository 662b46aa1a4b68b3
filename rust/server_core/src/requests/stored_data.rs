//! Requests that set a saved value, and that find or delete what is stored under an identity.

use std::{fmt, num::NonZeroU64, str::FromStr};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::room_ref::RoomRef;

/// Sets a value, and succeeds when it is repeated after the commit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetValue {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// A random number. Requests with the same key take effect once.
    pub key: NonZeroU64,
    /// The value and its place.
    pub assignment: Assignment,
}

/// A new value for a property, or for an element of it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Assignment {
    /// The node's path or id, as the room's state shows it.
    pub node: String,
    /// The property's name, as the room's state shows it.
    pub property: String,
    /// The dictionary keys and array indexes that lead to an existing element, the outermost first.
    #[serde(default)]
    pub keys: Vec<String>,
    /// The value, in the JSON form of the present value's type.
    pub value: Value,
}

/// A value is committed.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Assigned {
    /// The log entry that has set the value, which is the property's new version.
    pub log_index: u64,
}

/// A player's identity as games see it: 32 hexadecimal digits in lower case.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct IdentityText(String);

impl IdentityText {
    /// Whether a text contains the identity.
    #[must_use]
    pub fn is_in(&self, text: &str) -> bool {
        text.contains(&self.0)
    }
}

impl FromStr for IdentityText {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // A shorter text would match the data of other players.
        if text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Ok(Self(text.to_ascii_lowercase()));
        }
        Err(format!(
            "{text:?} is not an identity: use the 32 digits of get_player_identity()"
        ))
    }
}

impl TryFrom<String> for IdentityText {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl fmt::Display for IdentityText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns what one room stores about an identity.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FindIdentity {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// The identity to search for.
    pub identity: IdentityText,
}

/// Deletes the [entries](IdentityData::entries) of an identity in one room, and succeeds when it is
/// repeated after the committed world has none left.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EraseIdentity {
    /// The room, which need not be loaded.
    pub room: RoomRef,
    /// A random number, which is the same in each repetition.
    pub key: NonZeroU64,
    /// The identity whose entries are deleted.
    pub identity: IdentityText,
}

/// Has every server remove the history of all rooms from its disk, and succeeds when it is repeated
/// after the commit.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EraseHistory {
    /// A random number, which is the same in each repetition.
    pub key: NonZeroU64,
}

/// Asks for the identity of an account.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct GetIdentity {
    /// The `sub` of the account's tokens.
    pub account: String,
}

/// The identity of an account.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AccountIdentity {
    /// 32 hexadecimal digits.
    pub identity: String,
}

/// What one room stores about an identity.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IdentityData {
    /// The room's code, or `default`.
    pub room: String,
    /// The player's name, if the player is in the room now.
    pub player_name: Option<String>,
    /// Whether the room's name or one of its properties contains the identity.
    pub in_settings: bool,
    /// The dictionary entries whose key contains the identity. A deletion removes these.
    pub entries: Vec<FoundValue>,
    /// The other texts that contain the identity. A deletion keeps these.
    pub mentions: Vec<FoundValue>,
    /// Whether the lists were cut at 4 MiB. A deletion still removes all entries.
    pub truncated: bool,
}

impl IdentityData {
    /// Whether the room has no trace of the identity.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.player_name.is_none()
            && !self.in_settings
            && self.entries.is_empty()
            && self.mentions.is_empty()
    }
}

/// A saved value and its place.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FoundValue {
    /// The node's id.
    pub node: String,
    /// The node's path.
    pub path: String,
    /// The property's name. Null if the value is a name in the node's path.
    pub property: Option<String>,
    /// The dictionary keys and array indexes that lead to the value, the outermost first.
    pub keys: Vec<String>,
    /// The value, as the room's state shows it.
    pub value: Value,
}
