//! Short strings that are stored inline, so that types containing them can be `Copy`.

use std::fmt;

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, Visitor},
};

use crate::limits::{MAX_REASON_BYTES, MAX_ROLE_BYTES};

/// Why a game's rules reject a transaction.
pub type Reason = ShortText<MAX_REASON_BYTES>;
/// A role that the game's author assigns to players, such as "referee".
pub type Role = ShortText<MAX_ROLE_BYTES>;

/// A string of at most `MAX` bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ShortText<const MAX: usize> {
    length: u8,
    /// The text, padded with zeros.
    bytes: [u8; MAX],
}

impl<const MAX: usize> ShortText<MAX> {
    const FITS: () = assert!(MAX <= u8::MAX as usize);

    /// Returns `None` if `text` is too long.
    #[must_use]
    pub fn whole(text: &str) -> Option<Self> {
        (text.len() <= MAX).then(|| Self::new(text))
    }

    /// Truncates `text` at a character boundary if it is too long.
    #[must_use]
    #[expect(clippy::cast_possible_truncation, reason = "MAX fits in a u8")]
    pub fn new(text: &str) -> Self {
        const { Self::FITS };
        let text = &text[..text.floor_char_boundary(MAX)];
        let mut bytes = [0; MAX];
        bytes[..text.len()].copy_from_slice(text.as_bytes());
        Self {
            length: text.len() as u8,
            bytes,
        }
    }

    /// Borrows the text, without the unused part of its buffer.
    #[must_use]
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[..usize::from(self.length)]).unwrap_or_default()
    }
}

impl<const MAX: usize> Default for ShortText<MAX> {
    fn default() -> Self {
        Self::new("")
    }
}

impl<const MAX: usize> fmt::Display for ShortText<MAX> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl<const MAX: usize> fmt::Debug for ShortText<MAX> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl<const MAX: usize> Serialize for ShortText<MAX> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de, const MAX: usize> Deserialize<'de> for ShortText<MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(ShortTextVisitor)
    }
}

/// Also accepts strings that cannot be borrowed from the input, such as strings with escape
/// sequences.
struct ShortTextVisitor<const MAX: usize>;

impl<const MAX: usize> Visitor<'_> for ShortTextVisitor<MAX> {
    type Value = ShortText<MAX>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a string of at most {MAX} bytes")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        ShortText::whole(text).ok_or_else(|| E::invalid_length(text.len(), &self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_truncated_at_a_character_boundary() {
        let long = "ü".repeat(MAX_REASON_BYTES);
        assert_eq!(
            Reason::new(&long).as_str(),
            "ü".repeat(MAX_REASON_BYTES / 2)
        );
        assert_eq!(Reason::new("Not now.").to_string(), "Not now.");
    }

    #[test]
    fn a_role_is_never_truncated() {
        let longest = "r".repeat(MAX_ROLE_BYTES);
        assert_eq!(Role::whole(&longest).unwrap().as_str(), longest);
        assert_eq!(Role::whole(&(longest + "s")), None);
    }
}
