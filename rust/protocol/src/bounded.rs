//! Serde deserializers for strings and lists that do not trust the claimed length.
//!
//! Every `String` and `Vec` field of a message uses these deserializers. By default, serde and
//! bincode allocate up to 1 MiB for a list, and the full claimed length for a string, before they
//! read the content.

use std::{fmt, marker::PhantomData};

use serde::{
    Deserialize, Deserializer,
    de::{Error as _, SeqAccess, Visitor},
};

use crate::memory;

/// The initial capacity of a list, which is enough for most lists.
const EAGER_ITEMS: usize = 4;

/// Deserializes a string. Allocates only after checking that the input contains all of its bytes.
pub(crate) fn text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    <&str>::deserialize(deserializer).map(str::to_owned)
}

/// Like [`text`], for bytes.
pub(crate) mod bytes {
    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(crate) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Vec<u8>, D::Error> {
        <&serde_bytes::Bytes>::deserialize(d).map(|bytes| bytes.to_vec())
    }
}

/// Deserializes a list, allocating as items are read and charging them to the message's memory
/// budget.
pub(crate) fn list<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    deserializer.deserialize_seq(List(PhantomData))
}

struct List<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for List<T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Vec<T>, A::Error> {
        let claimed = access.size_hint().unwrap_or(0);
        let mut items = Vec::new();
        while let Some(item) = access.next_element()? {
            if items.len() == items.capacity() {
                let doubled = items.len().max(EAGER_ITEMS);
                let more = match claimed.saturating_sub(items.len()) {
                    0 => doubled,
                    missing => missing.min(doubled),
                };
                memory::charge_message(more * size_of::<T>()).map_err(A::Error::custom)?;
                items.reserve_exact(more);
            }
            items.push(item);
        }
        Ok(items)
    }
}
