//! Serde deserializers for strings and lists that do not trust the claimed length.
//!
//! Every `String` and `Vec` field of a message uses these deserializers. By default, serde and
//! bincode allocate up to 1 MiB for a list, and the full claimed length for a string, before they
//! read the content.

use std::{fmt, marker::PhantomData, ops::Deref};

use serde::{
    Deserialize, Deserializer,
    de::{Error as _, SeqAccess, Visitor},
};
use smallvec::SmallVec;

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
pub(crate) fn list<'de, D, L>(deserializer: D) -> Result<L, D::Error>
where
    D: Deserializer<'de>,
    L: Growable<Item: Deserialize<'de>>,
{
    deserializer.deserialize_seq(List(PhantomData))
}

/// A list that [`list`] can fill.
pub(crate) trait Growable: Default + Deref<Target = [Self::Item]> {
    type Item;

    fn capacity(&self) -> usize;
    fn reserve_exact(&mut self, more: usize);
    fn push(&mut self, item: Self::Item);
}

impl<T> Growable for Vec<T> {
    type Item = T;

    fn capacity(&self) -> usize {
        self.capacity()
    }

    fn reserve_exact(&mut self, more: usize) {
        self.reserve_exact(more);
    }

    fn push(&mut self, item: T) {
        self.push(item);
    }
}

impl<T> Growable for SmallVec<T, 1> {
    type Item = T;

    fn capacity(&self) -> usize {
        self.capacity()
    }

    fn reserve_exact(&mut self, more: usize) {
        self.reserve_exact(more);
    }

    fn push(&mut self, item: T) {
        self.push(item);
    }
}

struct List<L>(PhantomData<L>);

impl<'de, L: Growable<Item: Deserialize<'de>>> Visitor<'de> for List<L> {
    type Value = L;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<L, A::Error> {
        let claimed = access.size_hint().unwrap_or(0);
        let mut items = L::default();
        while let Some(item) = access.next_element()? {
            if items.len() == items.capacity() {
                let doubled = items.len().max(EAGER_ITEMS);
                let more = match claimed.saturating_sub(items.len()) {
                    0 => doubled,
                    missing => missing.min(doubled),
                };
                memory::charge_message(more * size_of::<L::Item>()).map_err(A::Error::custom)?;
                items.reserve_exact(more);
            }
            items.push(item);
        }
        Ok(items)
    }
}
