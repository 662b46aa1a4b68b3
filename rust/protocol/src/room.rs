//! Rooms: their codes and options, and the requests with which a client selects a room.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

use crate::{
    bounded,
    id::mix,
    limits::{MAX_REGION_BYTES, MAX_ROOM_NAME_BYTES, MAX_ROOM_PROPERTIES, MAX_ROOM_PROPERTY_BYTES},
    network::Resource,
    time::Micros,
};

/// Consonants that read as a slur, an obscenity or a symbol of hate, mostly in English. A `V` can
/// stand for a `U`, and an `X` for any vowel.
const OFFENSIVE_GROUPS: &str = "BCH BDSM BJ BTCH CCK CHNK CNT CVM CVN CXCK CXN DCK DLD DMN DXCK \
    FCK FCN FDP FFS FGG FGS FGT FK FML FQ FVC FVK FXC FXG FXK GTF HDP HH HTLR JZM JZZ KKK KMS KNT \
    KRW KVN KZ LSD MLF NGG NGR NGZ NSDP NTM NXG NZ PHC PHK PNS PQP PRN PTN RPST RTRD SCK SHT SHXT \
    SLT SLVT SPC SS STF SX TRNN TTS TWT VGN VSF WHR WNK WTF XXX";

/// The invitation to a room: six consonants, such as `KWDMXB`.
///
/// The alphabet is that of RFC 8628, section 6.1. It has no vowels, so a code spells no word, and
/// no digits, so a headset's keyboard needs only one layout.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub struct RoomCode(u32);

impl RoomCode {
    /// The letters that a code consists of.
    pub const ALPHABET: &str = "BCDFGHJKLMNPQRSTVWXZ";
    /// The number of letters in a code.
    pub const LENGTH: usize = 6;
    const BASE: u32 = Self::ALPHABET.len() as u32;
    const COUNT: u32 = Self::BASE.pow(Self::LENGTH as u32);

    /// Derives a code without offensive letter groups from a random number.
    #[must_use]
    pub fn generate(mut seed: u64) -> Self {
        loop {
            let code = Self((mix(seed) % u64::from(Self::COUNT)) as u32);
            let text = code.to_string();
            if !OFFENSIVE_GROUPS
                .split(' ')
                .any(|group| text.contains(group))
            {
                return code;
            }
            seed = seed.wrapping_add(1);
        }
    }

    /// Reads text that can only be meant as a code, and so ignores all punctuation too.
    ///
    /// # Errors
    /// Fails if the letters of the text are no code.
    pub fn from_pasted(text: &str) -> Result<Self, InvalidRoomCode> {
        crate::typed::letters(text).parse()
    }
}

/// Reduces any number to a code.
impl From<u32> for RoomCode {
    fn from(number: u32) -> Self {
        Self(number % Self::COUNT)
    }
}

impl From<RoomCode> for u32 {
    fn from(code: RoomCode) -> Self {
        code.0
    }
}

impl fmt::Display for RoomCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |place| {
            let digit = self.0 / Self::BASE.pow(place) % Self::BASE;
            char::from(Self::ALPHABET.as_bytes()[digit as usize])
        };
        f.pad(
            &(0..Self::LENGTH as u32)
                .rev()
                .map(letter)
                .collect::<String>(),
        )
    }
}

impl fmt::Debug for RoomCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RoomCode({self})")
    }
}

/// The error for text that is not a room code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "a room code has {} of the letters {}",
    RoomCode::LENGTH,
    RoomCode::ALPHABET
)]
pub struct InvalidRoomCode;

/// Ignores case, spaces and hyphens.
impl FromStr for RoomCode {
    type Err = InvalidRoomCode;

    fn from_str(text: &str) -> Result<Self, InvalidRoomCode> {
        let mut letters = text
            .chars()
            .filter(|letter| !letter.is_whitespace() && *letter != '-');
        let mut number = 0;
        for _ in 0..Self::LENGTH {
            let letter = letters.next().ok_or(InvalidRoomCode)?.to_ascii_uppercase();
            let digit = Self::ALPHABET.find(letter).ok_or(InvalidRoomCode)?;
            number = number * Self::BASE + digit as u32;
        }
        letters
            .next()
            .map_or(Ok(Self(number)), |_| Err(InvalidRoomCode))
    }
}

/// The room that a client asks to join.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub enum RoomRequest {
    /// The server's default room, which has no code and never closes.
    #[default]
    Default,
    /// The room with this code.
    Code {
        /// The code by which players find the room.
        code: RoomCode,
        /// The room's password, if it has one.
        password: Password,
    },
    /// A new room. A hello that is repeated with the same join key finds the same room.
    Create(Box<RoomOptions>),
    /// The room with the name in the options, which is created if it does not exist. A private
    /// room is found only if it was created by this kind of request, or by an operator.
    JoinOrCreate(Box<RoomOptions>),
    /// The public room with players from the most addresses that matches, has a free player slot,
    /// has no password, and has the size in `options` if that is set.
    QuickMatch {
        /// The rooms to choose from.
        filter: Box<RoomFilter>,
        /// The room to create if none matches. It is public, has no password, and also gets the
        /// filter's region and properties.
        options: Box<RoomOptions>,
    },
}

impl RoomRequest {
    /// Returns the password that the request presents, which may be empty.
    #[must_use]
    pub fn password(&self) -> &str {
        match self {
            Self::Default | Self::QuickMatch { .. } => "",
            Self::Code { password, .. } => &password.0,
            Self::Create(options) | Self::JoinOrCreate(options) => &options.password.0,
        }
    }
}

/// A room's password of at most [`MAX_ROOM_NAME_BYTES`], or an empty string for none.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Password(#[serde(deserialize_with = "bounded::text")] pub String);

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(secret)")
    }
}

/// The settings of a new room.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoomOptions {
    /// The name, of at most [`MAX_ROOM_NAME_BYTES`]. It may be empty.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// Whether the room is listed, and offered by quick match.
    pub is_public: bool,
    /// The password that players need.
    pub password: Password,
    /// The maximum number of players, or 0 for the server's maximum.
    pub players_max: u32,
    /// Whether the room is saved when it is empty, instead of being closed.
    pub is_persistent: bool,
    /// The preferred region, or an empty string for that of the server that takes the request.
    #[serde(deserialize_with = "bounded::text")]
    pub region: String,
    /// The number of servers that hold the room: 1, 3 or 5, or 0 for the server's default.
    pub replicas: u8,
    /// How long the room keeps the place of an absent player, or `None` for the server's default.
    /// It is cut to [`RESUME_GRACE_MAX`](crate::presence::RESUME_GRACE_MAX).
    pub resume_grace: Option<Micros>,
    /// The game's own data about the room, such as its map.
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<RoomProperty>,
}

impl RoomOptions {
    /// Checks the options against the protocol's limits.
    ///
    /// # Errors
    /// Returns the first option that is invalid.
    pub fn check(&self) -> Result<(), InvalidOption> {
        if self.password.0.len() > MAX_ROOM_NAME_BYTES {
            Err(InvalidOption::Password)
        } else if ![0, 1, 3, 5].contains(&self.replicas) {
            Err(InvalidOption::Replicas)
        } else {
            check_description(&self.name, &self.region, &self.properties)
        }
    }
}

fn check_description(
    name: &str,
    region: &str,
    properties: &[RoomProperty],
) -> Result<(), InvalidOption> {
    let bytes: usize = properties.iter().map(RoomProperty::bytes).sum();
    let is_not_finite = |property: &RoomProperty| match property.value {
        RoomValue::Float(number) => !number.is_finite(),
        _ => false,
    };
    if name.len() > MAX_ROOM_NAME_BYTES {
        Err(InvalidOption::Name)
    } else if region.len() > MAX_REGION_BYTES {
        Err(InvalidOption::Region)
    } else if properties.len() > MAX_ROOM_PROPERTIES
        || bytes > MAX_ROOM_PROPERTY_BYTES
        || properties.iter().any(is_not_finite)
    {
        Err(InvalidOption::Properties)
    } else {
        Ok(())
    }
}

/// An option of a room or a filter that is out of range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum InvalidOption {
    /// The name is too long, or join-or-create has no name.
    #[error("a room's name must have 1 to {MAX_ROOM_NAME_BYTES} bytes")]
    Name,
    /// The password is too long.
    #[error("a room's password can have at most {MAX_ROOM_NAME_BYTES} bytes")]
    Password,
    /// The region is too long.
    #[error("a region's name can have at most {MAX_REGION_BYTES} bytes")]
    Region,
    /// The number of replicas is not offered.
    #[error("a room can have 1, 3 or 5 replicas")]
    Replicas,
    /// The properties are too many or too large, or one is infinite or NaN.
    #[error(
        "a room can have at most {MAX_ROOM_PROPERTIES} properties, with \
         {MAX_ROOM_PROPERTY_BYTES} bytes in total, and its floats must be finite"
    )]
    Properties,
}

/// A custom property of a room.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RoomProperty {
    /// The name by which queries select the property.
    #[serde(deserialize_with = "bounded::text")]
    pub key: String,
    /// What the room's creator has stored under the name.
    pub value: RoomValue,
}

impl RoomProperty {
    /// Returns the size that counts against [`MAX_ROOM_PROPERTY_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        match &self.value {
            RoomValue::Text(text) => self.key.len() + text.len(),
            _ => self.key.len() + size_of::<i64>(),
        }
    }
}

/// The value of a room's custom property. Values of different types are never equal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum RoomValue {
    /// A `bool` in GDScript.
    Bool(bool),
    /// An `int` in GDScript.
    Int(i64),
    /// A floating-point number.
    Float(f64),
    /// A `String` in GDScript.
    Text(#[serde(deserialize_with = "bounded::text")] String),
}

/// Selects public rooms. The default selects all.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct RoomFilter {
    /// Text that the room's name must contain.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// The room's region, or an empty string for any.
    #[serde(deserialize_with = "bounded::text")]
    pub region: String,
    /// Properties that the room must have, with these values.
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<RoomProperty>,
    /// Whether full rooms are left out.
    pub has_space: bool,
    /// Rooms that are left out, because they have banned the player.
    pub except: [Option<RoomCode>; 3],
}

impl RoomFilter {
    /// Checks the filter against the protocol's limits.
    ///
    /// # Errors
    /// Returns the first field that is invalid.
    pub fn check(&self) -> Result<(), InvalidOption> {
        check_description(&self.name, &self.region, &self.properties)
    }

    /// Returns whether the filter selects a room.
    #[must_use]
    pub fn matches(&self, room: &RoomInfo) -> bool {
        (!self.has_space || room.players < room.players_max)
            && (self.region.is_empty() || self.region == room.region)
            && !self.except.contains(&Some(room.code))
            && room.name.contains(&self.name)
            && self
                .properties
                .iter()
                .all(|property| room.properties.contains(property))
    }
}

/// A room as players see it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RoomInfo {
    /// The code by which players find the room.
    pub code: RoomCode,
    /// The name, which may be empty.
    #[serde(deserialize_with = "bounded::text")]
    pub name: String,
    /// Whether the room is listed.
    pub is_public: bool,
    /// Whether players need a password.
    pub has_password: bool,
    /// The number of players, as the room last reported it.
    pub players: u32,
    /// The maximum number of players.
    pub players_max: u32,
    /// Whether the room is saved when it is empty.
    pub is_persistent: bool,
    /// The region, which may be empty.
    #[serde(deserialize_with = "bounded::text")]
    pub region: String,
    /// The game's own data about the room.
    #[serde(deserialize_with = "bounded::list")]
    pub properties: Vec<RoomProperty>,
}

/// Why a client cannot enter, create or list rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum RoomRefusal {
    /// No room of the client's game has the code.
    #[error("no room has this code: check the code for typing errors")]
    UnknownCode,
    /// The room was closed, because it was empty or by an operator.
    #[error("the room has been closed")]
    Closed,
    /// The password is wrong or missing, or the room has none.
    #[error("the password is wrong or missing, or the room has none and is open to anyone")]
    WrongPassword,
    /// The client's address or account has guessed, listed or created too often.
    #[error("too many requests for rooms came from this address or account: try again in a minute")]
    TooManyAttempts,
    /// The server, or the client's address or account, has its maximum number of rooms.
    #[error("no more rooms can be created: join an existing room, or try again later")]
    TooManyRooms,
    /// The player's token does not name the room, or does not grant the right to create rooms.
    /// Without a token, a player may create no persistent room by default.
    #[error(
        "the player needs a token that allows joining or creating this room; without tokens, a \
         persistent room needs rooms.anonymous_persistent on the server"
    )]
    NotAllowed,
    /// The server has only its default room.
    #[error(
        "this server has no rooms: connect to a server that runs `synced serve` with rooms enabled"
    )]
    Disabled,
    /// The cluster did not decide on the request in time.
    #[error("the cluster cannot look up or create rooms at the moment: try again")]
    Unavailable,
    /// An option is out of range.
    #[error("{0}")]
    Invalid(InvalidOption),
    /// The request needs more of a resource than the server has left for it.
    #[error("{0}")]
    Exhausted(Resource),
    /// Several rooms have names that differ from the given one only in case, spaces or form.
    #[error("several rooms have names like this one: type the exact name, or use the room's code")]
    AmbiguousName,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_survives_typing_in_any_case_and_grouping() {
        for number in [0, 1, 19, 20, 12_345_678, RoomCode::COUNT - 1] {
            let code = RoomCode::from(number);
            let text = code.to_string().to_lowercase();
            assert_eq!(format!(" {}-{} ", &text[..3], &text[3..]).parse(), Ok(code));
        }
    }

    #[test]
    fn text_with_another_length_or_letter_is_no_code() {
        for text in ["", "BCDFG", "BCDFGHJ", "BCDFGA", "BCDFG1", "BCDFGß"] {
            assert_eq!(text.parse::<RoomCode>(), Err(InvalidRoomCode), "{text}");
        }
    }
}
