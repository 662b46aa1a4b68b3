//! Reads and writes the records in a data room.
//!
//! A record is a node that is named after an identity. Its values are in one dictionary. A write
//! keeps the keys that it does not name, so no version of a game drops the data of another.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    intent::Rights,
    limits::MAX_RECORD,
    mutation::{
        Guard, Lane, Mutation, Origin, ParentRef, Policy, PropertySpec, Rejection, Spawn,
        Transaction,
    },
    player_data::{RECORD_DATA, SectionRef, SectionWrite, is_within_limits, record_id},
    room_part::RoomFault,
    time::Micros,
    value::Value,
};
use synced_world::World;

use super::{digest::digest_of, mirror::TOO_LARGE};

pub(super) const DATA_PATH: &str = "data";
pub(super) const USED_UNTIL_PATH: &str = "used_until";

pub(super) fn id_of(identity: PlayerIdentity) -> NodeId {
    record_id(&identity.to_string())
}

fn entries(world: &World, identity: PlayerIdentity) -> &[(Value, Value)] {
    // Two identities can share an id, though hardly ever. The second then cannot store anything.
    let record = world
        .node(id_of(identity))
        .filter(|node| node.name() == identity.to_string());
    match record
        .and_then(|node| node.property(RECORD_DATA))
        .map(|property| property.value())
    {
        Some(Value::Dictionary(entries)) => entries,
        _ => &[],
    }
}

fn position(entries: &[(Value, Value)], key: &str) -> Option<usize> {
    entries
        .iter()
        .position(|(own, _)| matches!(own, Value::String(own) if own == key))
}

/// Returns the stored value of each key of a section.
pub(super) fn read<'a>(world: &'a World, section: &SectionRef) -> Vec<Option<&'a Value>> {
    let entries = entries(world, section.identity);
    section
        .keys
        .iter()
        .map(|key| Some(&entries[position(entries, key)?].1))
        .collect()
}

/// Appends the steps for `writes` to a transaction, whose intent must be the next entry. A new
/// record counts as used until the session time `used_until`.
///
/// # Errors
/// Returns the [`Rejection`] if a record has changed or would be too large. The transaction then
/// has a guard for that record, so that the caller can wait if it is locked.
pub(in crate::room) fn add_writes(
    world: &World,
    rights: &Rights,
    writes: &[SectionWrite],
    used_until: Micros,
    transaction: &mut Transaction,
) -> Result<(), Rejection> {
    let mut refuse = |identity, reason| {
        transaction.guards.push(Guard::Exists {
            node: id_of(identity),
        });
        Err(reason)
    };
    let mut records = BTreeMap::new();
    for SectionWrite { section, values } in writes {
        if section.known != Some(digest_of(read(world, section).into_iter())) {
            return refuse(section.identity, Rejection::Room(RoomFault::Conflict));
        }
        let record = records
            .entry(section.identity)
            .or_insert_with(|| entries(world, section.identity).to_vec());
        for (key, value) in section.keys.iter().zip(values) {
            match (position(record, key), value.clone()) {
                (Some(index), Some(value)) => record[index].1 = value,
                (None, Some(value)) => record.push((Value::String(key.clone()), value)),
                (_, None) => {}
            }
        }
    }
    for (identity, entries) in records {
        let value = Value::Dictionary(entries);
        if !is_within_limits(&value)
            || !rights.acts_as_server && takes_reserve(world, identity, &value)
        {
            return refuse(identity, TOO_LARGE);
        }
        transaction
            .steps
            .push(store(world, identity, value, used_until));
    }
    Ok(())
}

/// Whether a record grows into its last quarter, which is kept for the game's rules. A player with
/// a full record could otherwise make every transaction fail that rewards or fines it.
fn takes_reserve(world: &World, identity: PlayerIdentity, record: &Value) -> bool {
    let before = world
        .node(id_of(identity))
        .and_then(|node| node.property(RECORD_DATA))
        .map_or(&Value::Nil, |property| property.value());
    record.encoded_len() > before.encoded_len().max(MAX_RECORD.bytes / 4 * 3)
        || record.memory_bytes() > before.memory_bytes().max(MAX_RECORD.memory_bytes / 4 * 3)
}

fn store(world: &World, identity: PlayerIdentity, value: Value, used_until: Micros) -> Mutation {
    let (node, name) = (id_of(identity), identity.to_string());
    if world.node(node).is_some_and(|record| record.name() == name) {
        return Mutation::SetProperties {
            node,
            properties: vec![(RECORD_DATA, value)],
        };
    }
    let property = |path: &str, value| PropertySpec {
        path: path.to_owned(),
        lane: Lane::Confirmed,
        value,
    };
    Mutation::Spawn(Spawn {
        node,
        origin: Origin::Authored,
        parent: ParentRef::at(NodeId::ROOT),
        name,
        policy: Policy::PRIVATE,
        owner: PlayerId::SERVER,
        properties: vec![
            property(DATA_PATH, value),
            property(USED_UNTIL_PATH, Value::Int(used_until.0.cast_signed())),
        ],
    })
}
