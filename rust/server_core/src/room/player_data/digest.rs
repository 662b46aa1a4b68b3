//! The digest by which a mirror and a record are compared.

use ring::digest::{SHA256, digest};
use synced_protocol::{player_data::SectionDigest, value::Value};

/// Hashes the stored value of each key of a section. The hash is cryptographic, because a player
/// chooses the values, and a collision would let it spend them twice.
pub(super) fn digest_of<'a>(values: impl Iterator<Item = Option<&'a Value>>) -> SectionDigest {
    let mut bytes = Vec::new();
    for value in values {
        bytes.push(value.is_some().into());
        value.unwrap_or(&Value::Nil).encode(&mut bytes);
    }
    let hash = digest(&SHA256, &bytes);
    SectionDigest(std::array::from_fn(|index| hash.as_ref()[index]))
}
