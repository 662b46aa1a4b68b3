//! A player's own data, which follows the player's identity into every room.
//!
//! The data consists of named *sections*. A service keeps all sections of an identity in one
//! *record*, which is a node in a room that no player can join. The player's room has a *mirror* of
//! each section: a private node that rules read and write like any other. Each write to a mirror
//! is a [transaction between rooms](crate::intent), which commits only if the record still has the
//! mirror's values. A hosting game has no records, and takes the values from the players' devices.

use std::hash::Hasher;

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use crate::{
    bounded,
    id::{NodeId, PlayerId, PropertyId},
    identity::PlayerIdentity,
    limits::{MAX_PROPERTIES, MAX_RECORD, MAX_VALUE_DEPTH},
    value::Value,
};

/// The maximum number of sections that a player has open in a room.
pub const MAX_SECTIONS: usize = 8;
/// The maximum length of a section's name, in bytes.
pub const MAX_SECTION_NAME_BYTES: usize = 32;
/// The maximum number of properties in a section. A mirror has two more.
pub const MAX_SECTION_PROPERTIES: usize = MAX_PROPERTIES - 2;
/// The path of a mirror's last property but one. It holds an array of the default values.
pub const DEFAULTS_PATH: &str = "@defaults";
/// The path of a mirror's last property. It is null until the values are loaded, and then holds the
/// [`SectionDigest`] with which they were loaded. In a hosted game, it is `true` for the host.
/// For a guest, it is the time of the opening, by which a returning device recognizes the mirror.
pub const LOADED_PATH: &str = "@loaded";
/// The property of a record that holds the dictionary of its values.
pub const RECORD_DATA: PropertyId = PropertyId(0);
/// The property of a record that holds a session time, in microseconds, after which its player has
/// not played.
pub const RECORD_USED_UNTIL: PropertyId = PropertyId(1);

/// Whether a name has 1 to [`MAX_SECTION_NAME_BYTES`] lowercase letters, digits and underscores.
/// Such a name is also a distinct file name on every platform.
#[must_use]
pub fn is_section_name(name: &str) -> bool {
    let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
    (1..=MAX_SECTION_NAME_BYTES).contains(&name.len()) && name.bytes().all(is_allowed)
}

/// Whether a record with these keys and values is within the limits of one [`Value`].
pub fn fits_record<'a>(entries: impl Iterator<Item = (String, &'a Value)>) -> bool {
    let entries = entries.map(|(key, value)| (Value::String(key), value.clone()));
    is_within_limits(&Value::Dictionary(entries.collect()))
}

/// Whether the dictionary of a record is small and shallow enough to be stored.
#[must_use]
pub fn is_within_limits(record: &Value) -> bool {
    MAX_RECORD.holds(record.encoded_len(), record.memory_bytes())
        && record.depth() <= MAX_VALUE_DEPTH
}

/// Returns the key of a property in the dictionary of a record.
#[must_use]
pub fn record_key(section: &str, property: &str) -> String {
    format!("{section}:{property}")
}

/// Returns the id of the record whose name is this identity, in hexadecimal digits.
#[must_use]
pub fn record_id(identity: &str) -> NodeId {
    // No path of a scene has a colon.
    NodeId::derived(NodeId::ROOT, &format!(":{identity}"))
}

/// Returns the id of the mirror of a player's section.
#[must_use]
pub fn mirror_id(player: PlayerId, section: &str) -> NodeId {
    let hash = NodeId::derived(NodeId::ROOT, section).counter();
    NodeId::spawned(player, NodeId::FIRST_MIRROR_COUNTER | hash >> 2)
}

/// Returns the hash for [`Guard::ValueIs`](crate::mutation::Guard::ValueIs): SipHash-1-3 of the
/// encoded value, with a key of zeros. A forged collision harms only the guard's author.
#[must_use]
pub fn value_hash(value: &Value) -> u64 {
    let (mut bytes, mut hasher) = (Vec::new(), SipHasher13::new());
    value.encode(&mut bytes);
    hasher.write(&bytes);
    hasher.finish()
}

/// The SHA-256 hash of what a record stores under the keys of a section.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionDigest(pub [u8; 32]);

/// The entries of a record that a mirror shows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionRef {
    /// The mirror, in the player's room.
    pub mirror: NodeId,
    /// The player to whom the record belongs.
    pub identity: PlayerIdentity,
    /// The [key](record_key) of each property of the mirror.
    #[serde(deserialize_with = "bounded::list")]
    pub keys: Vec<String>,
    /// The state of the entries that the mirror shows, or `None` if it is not loaded.
    pub known: Option<SectionDigest>,
}

/// A compare-and-set of a section in its record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SectionWrite {
    /// The entries, which must have the known digest.
    pub section: SectionRef,
    /// For each key, the new value, or `None` to keep the stored one.
    #[serde(deserialize_with = "bounded::list")]
    pub values: Vec<Option<Value>>,
}

/// The stored values of a section whose mirror is outdated.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SectionValues {
    /// The request. The values apply only to a mirror that is still in this state.
    pub section: SectionRef,
    /// For each key, the stored value, if there is one.
    #[serde(deserialize_with = "bounded::list")]
    pub values: Vec<Option<Value>>,
}
