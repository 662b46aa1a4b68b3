//! Sends a large confirmed value as its difference from a value that the receiver already has.
//!
//! Edits exist only between a client and its server. The receiver restores the whole value at once,
//! so the log, the rules and the game never see one.

mod difference;
#[cfg(test)]
mod tests;
mod written;

use serde::{Deserialize, Serialize};

pub use self::written::WrittenValues;
use crate::{
    bounded,
    bytes_io::Reader,
    error::DecodeError,
    limits::{MAX_VALUE_BYTES, MIN_EDITED_VALUE_BYTES},
    value::Value,
};

/// Builds an encoded value from new bytes and from ranges of another encoded value, its *base*.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit(#[serde(with = "bounded::bytes")] Vec<u8>);

impl Edit {
    /// Returns the edit that turns `base` into `value`. Returns `None` if one of them is shorter
    /// than [`MIN_EDITED_VALUE_BYTES`], or if the edit would not save half of the bytes.
    #[must_use]
    pub fn between(base: &Value, value: &Value) -> Option<Self> {
        let value = editable_bytes(value)?;
        difference::find(&editable_bytes(base)?, &value).map(Self)
    }

    /// Returns the edited value.
    ///
    /// # Errors
    /// Fails if the edit is malformed, if it does not fit `base`, or if the result is not a valid
    /// value of [`MIN_EDITED_VALUE_BYTES`] to [`MAX_VALUE_BYTES`].
    pub fn apply(&self, base: &Value) -> Result<Value, DecodeError> {
        Value::from_bytes(&self.expand(&editable_bytes(base).ok_or(NO_BASE)?)?)
    }

    /// The size of the edit, in bytes.
    #[must_use]
    pub const fn encoded_len(&self) -> usize {
        self.0.len()
    }

    fn expand(&self, base: &[u8]) -> Result<Vec<u8>, DecodeError> {
        let mut reader = Reader::new(&self.0);
        let mut bytes = Vec::with_capacity(MAX_VALUE_BYTES.min(base.len() + self.0.len()));
        while !reader.rest().is_empty() {
            let header = reader.varint("edit", 2 * MAX_VALUE_BYTES + 1)?;
            let piece = if header % 2 == 0 {
                reader.take(header / 2)?
            } else {
                let start = reader.varint("edit", MAX_VALUE_BYTES)?;
                base.get(start..start + header / 2).ok_or(NO_BASE)?
            };
            if bytes.len() + piece.len() > MAX_VALUE_BYTES {
                return Err(BAD_SIZE);
            }
            bytes.extend_from_slice(piece);
        }
        if bytes.len() < MIN_EDITED_VALUE_BYTES {
            return Err(BAD_SIZE);
        }
        Ok(bytes)
    }
}

const NO_BASE: DecodeError = DecodeError::OutOfRange {
    what: "the base of an edit",
};
const BAD_SIZE: DecodeError = DecodeError::OutOfRange {
    what: "the size of an edited value",
};

/// Returns the encoded value if it is large enough to be an edit's base or result.
fn editable_bytes(value: &Value) -> Option<Vec<u8>> {
    let len = value.encoded_len();
    (len >= MIN_EDITED_VALUE_BYTES).then(|| {
        let mut bytes = Vec::with_capacity(len);
        value.encode(&mut bytes);
        bytes
    })
}
