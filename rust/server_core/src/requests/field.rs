//! Tells a field that is absent from one that is null.

use serde::{Deserialize, Deserializer};

/// Deserializes an optional field to `Some` whenever the field is present, even as null.
pub(super) fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}
