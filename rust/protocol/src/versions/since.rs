//! The serde adapters that leave out what an earlier format lacks.

use std::cell::Cell;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Format;

thread_local! {
    /// The format of the message that is being encoded or decoded. It is thread-local, because
    /// derived serializers take no context. Other encodings, such as JSON, have all fields.
    static ACTIVE: Cell<Format> = const { Cell::new(Format::NEWEST) };
}

/// Gives encoders and decoders a format, until the result is dropped.
#[inline]
pub(crate) fn enter(format: Format) -> Scope {
    Scope {
        outer: ACTIVE.replace(format),
    }
}

/// Restores the previous format when it is dropped.
#[must_use]
pub(crate) struct Scope {
    outer: Format,
}

impl Drop for Scope {
    #[inline]
    fn drop(&mut self) {
        ACTIVE.set(self.outer);
    }
}

/// Returns the format of the message that is being decoded, for a field that takes no bytes.
pub(crate) fn own_format() -> Format {
    ACTIVE.get()
}

/// Marks a field that a format has added: `#[serde(with = "Since::<24>")]`. In an earlier format,
/// the field takes no bytes, and is read as its default. `ALSO` names an earlier format with it.
#[derive(Debug)]
pub struct Since<const FORMAT: u8, const ALSO: u8 = FORMAT>;

impl<const FORMAT: u8, const ALSO: u8> Since<FORMAT, ALSO> {
    /// Writes the field if the format has it.
    ///
    /// # Errors
    /// Returns the serializer's errors.
    pub fn serialize<T: Serialize, S: Serializer>(field: &T, to: S) -> Result<S::Ok, S::Error> {
        if Self::is_present() {
            field.serialize(to)
        } else {
            to.serialize_unit()
        }
    }

    /// Reads the field if the format has it.
    ///
    /// # Errors
    /// Returns the deserializer's errors.
    pub fn deserialize<'de, T, D>(from: D) -> Result<T, D::Error>
    where
        T: Deserialize<'de> + Default,
        D: Deserializer<'de>,
    {
        if Self::is_present() {
            T::deserialize(from)
        } else {
            Ok(T::default())
        }
    }

    /// Like [`Self::deserialize`], for a flag whose absence has meant `true`.
    pub(crate) fn or_true<'de, D: Deserializer<'de>>(from: D) -> Result<bool, D::Error> {
        Ok(Self::deserialize::<bool, D>(from)? || !Self::is_present())
    }

    /// Like [`Self::deserialize`], for a list whose memory is bounded.
    pub(crate) fn list<'de, T, D>(from: D) -> Result<Vec<T>, D::Error>
    where
        T: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        if Self::is_present() {
            crate::bounded::list(from)
        } else {
            Ok(Vec::new())
        }
    }

    #[inline]
    fn is_present() -> bool {
        let active = ACTIVE.get().number();
        active >= FORMAT || active == ALSO
    }
}
