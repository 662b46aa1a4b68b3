//! The additions to messages since the baseline, and the serde adapters that leave them out.

use std::cell::Cell;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

/// A set of additions to messages, with one bit for each. A bit is never used for anything else.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Features(pub u64);

thread_local! {
    /// The features of the message that is being encoded or decoded. They are thread-local, because
    /// derived serializers take no context. Other encodings, such as JSON, have all features.
    static ACTIVE: Cell<Features> = const { Cell::new(Features::ALL) };
}

impl Features {
    /// The messages of the baseline.
    pub const NONE: Self = Self(0);
    /// Programs name their [`Release`](super::Release) to each other, and in snapshots.
    pub const RELEASES: Self = Self(1);
    /// All features that this program knows.
    pub const ALL: Self = Self::RELEASES;

    /// Whether this set has all of `other`.
    #[must_use]
    pub const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    /// Gives encoders and decoders these features, until the result is dropped.
    #[inline]
    pub(crate) fn enter(self) -> Scope {
        Scope {
            outer: ACTIVE.replace(self),
        }
    }
}

/// Restores the previous features when it is dropped.
#[must_use]
pub(crate) struct Scope {
    outer: Features,
}

impl Drop for Scope {
    #[inline]
    fn drop(&mut self) {
        ACTIVE.set(self.outer);
    }
}

fn is_active(feature: u64) -> bool {
    ACTIVE.get().contains(Features(feature))
}

/// Marks a field that a feature has added: `#[serde(with = "NewField::<{ Features::X.0 }>")]`.
/// Without the feature, the field takes no bytes, and is read as its default.
#[derive(Debug)]
pub struct NewField<const FEATURE: u64>;

impl<const FEATURE: u64> NewField<FEATURE> {
    /// Writes the field if the reader has the feature.
    ///
    /// # Errors
    /// Returns the serializer's errors.
    pub fn serialize<T: Serialize, S: Serializer>(field: &T, to: S) -> Result<S::Ok, S::Error> {
        if is_active(FEATURE) {
            field.serialize(to)
        } else {
            to.serialize_unit()
        }
    }

    /// Reads the field if the writer has the feature.
    ///
    /// # Errors
    /// Returns the deserializer's errors.
    pub fn deserialize<'de, T, D>(from: D) -> Result<T, D::Error>
    where
        T: Deserialize<'de> + Default,
        D: Deserializer<'de>,
    {
        if is_active(FEATURE) {
            T::deserialize(from)
        } else {
            Ok(T::default())
        }
    }
}

/// Marks the content of an enum's last variant, which a feature has added. Without the feature, a
/// message with that variant can be neither encoded nor decoded.
#[derive(Debug)]
pub struct NewKind<const FEATURE: u64>;

impl<const FEATURE: u64> NewKind<FEATURE> {
    /// Writes the variant's content.
    ///
    /// # Errors
    /// Fails if the reader lacks the feature.
    pub fn serialize<T: Serialize, S: Serializer>(content: &T, to: S) -> Result<S::Ok, S::Error> {
        if is_active(FEATURE) {
            content.serialize(to)
        } else {
            Err(ser::Error::custom("the reader lacks a feature"))
        }
    }

    /// Reads the variant's content.
    ///
    /// # Errors
    /// Fails if the writer lacks the feature.
    pub fn deserialize<'de, T, D>(from: D) -> Result<T, D::Error>
    where
        T: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        if is_active(FEATURE) {
            T::deserialize(from)
        } else {
            Err(de::Error::custom("the writer lacks a feature"))
        }
    }
}

/// Encodes a value without any feature, because its sender does not know the receiver's yet.
pub(crate) mod frozen {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Features;

    pub(crate) fn serialize<T: Serialize, S: Serializer>(
        value: &T,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        let _scope = Features::NONE.enter();
        value.serialize(to)
    }

    pub(crate) fn deserialize<'de, T, D>(from: D) -> Result<T, D::Error>
    where
        T: Deserialize<'de>,
        D: Deserializer<'de>,
    {
        let _scope = Features::NONE.enter();
        T::deserialize(from)
    }
}
