//! Turns the writes to mirrors into the parts for the rooms with their records.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId},
    intent::{Intent, LocalPart, RemotePart, Rights, RoomRole},
    mutation::{Guard, Mutation, Rejection, Transaction},
    player_data::{SectionWrite, fits_record, value_hash},
    room_part::RoomFault,
    value::Value,
    view::Sight,
};
use synced_world::{Player, World};

use super::{
    data_room,
    digest::digest_of,
    mirror::{Mirror, TOO_LARGE, is_on_devices},
};
use crate::{gateway::ledger::price, room::io::RoomIo};

const UNAVAILABLE: Rejection = Rejection::Room(RoomFault::Unavailable);

/// Checks that the mirrors of a player's transaction are its own to see, are loaded, and have the
/// expected values. Removes the guards on these values.
pub(in crate::room) fn check_request(
    world: &World,
    player: PlayerId,
    transaction: &mut Transaction,
) -> Result<(), Rejection> {
    let mut mirrors = BTreeMap::new();
    for id in transaction
        .steps
        .iter()
        .filter_map(Mutation::written_mirror)
    {
        let node = world
            .node(id)
            .filter(|_| world.sight(player, id) == Sight::Full);
        let node = node.ok_or(Rejection::NodeMissing(id))?;
        if !node.is_loaded_mirror() {
            return Err(UNAVAILABLE);
        }
        mirrors.insert(id, node);
    }
    let mut checked = BTreeSet::new();
    for guard in &transaction.guards {
        if let Guard::ValueIs {
            node,
            property,
            hash,
        } = *guard
        {
            let present = mirrors
                .get(&node)
                .and_then(|mirror| mirror.property(property));
            // Repeated guards would make a small proposal hash a large value many times.
            if !checked.insert((node, property))
                || present.is_none_or(|property| value_hash(property.value()) != hash)
            {
                return Err(Rejection::Room(RoomFault::Conflict));
            }
        }
    }
    transaction
        .guards
        .retain(|guard| !matches!(guard, Guard::ValueIs { .. }));
    Ok(())
}

/// Returns one part for each room with a record that the transaction changes. The rules must have
/// decided on the values, and the intent must be the next entry after `world`.
pub(in crate::room) fn parts_for(
    world: &World,
    proposer: PlayerId,
    transaction: &Transaction,
    io: &mut RoomIo<'_>,
) -> Result<Vec<RemotePart>, Rejection> {
    let mirrors: BTreeSet<_> = transaction
        .steps
        .iter()
        .filter_map(Mutation::written_mirror)
        .collect();
    let mut parts = BTreeMap::new();
    for id in mirrors {
        let mirror = Mirror::find(world, id).ok_or(Rejection::NodeMissing(id))?;
        let (values, network) = (
            values_after(id, mirror, transaction)?,
            mirror.player().network(),
        );
        let bytes: usize = values.iter().map(|value| value.memory_bytes()).sum();
        io.gateway
            .ledger()
            .charge(io.now, network, price::copy(bytes as u64));
        if !fits_record(mirror.keys().zip(values.iter().copied())) {
            return Err(TOO_LARGE);
        }
        if is_on_devices(io) {
            continue;
        }
        let section = mirror
            .section()
            .filter(|section| section.known.is_some())
            .ok_or(UNAVAILABLE)?;
        let room = data_room::find(section.identity, io)
            .filter(|room| room.has_quorum(|server| io.cluster.is_up(server)));
        let room = room.ok_or(UNAVAILABLE)?.id;
        let is_all_stored = section.known == Some(digest_of(mirror.values().map(Some)));
        let values = values
            .into_iter()
            .zip(mirror.values())
            .map(|(new, old)| (!is_all_stored || !std::ptr::eq(new, old)).then(|| new.clone()));
        let part = parts.entry(room).or_insert_with(|| RemotePart {
            room,
            game: io.game().id(),
            index: u8::MAX,
            // The home has checked the proposer's rights. The player pays for its record.
            rights: Rights {
                network,
                acts_as_server: world.player(proposer).is_none_or(Player::hosts),
                ..server_rights()
            },
            identity: None,
            is_destination: false,
            operations: Vec::new(),
            scenes: Vec::new(),
            sections: Vec::new(),
        });
        // A part names one network, which matters only for a record that does not exist yet.
        if !is_all_stored {
            part.rights.network = network;
        }
        part.sections.push(SectionWrite {
            section,
            values: values.collect(),
        });
    }
    Ok(parts.into_values().collect())
}

/// Returns the intent for a transaction of the game's rules that writes mirrors.
pub(in crate::room) fn intent_of_rules(
    world: &World,
    transaction: Transaction,
    io: &mut RoomIo<'_>,
) -> Result<Intent, Rejection> {
    let parts = parts_for(world, PlayerId::SERVER, &transaction, io)?;
    Ok(Intent {
        id: io.cluster.new_transaction_id(io.now),
        part: LocalPart {
            rights: server_rights(),
            transaction,
        },
        role: RoomRole::Home {
            seq: ClientSeq::default(),
            parts,
        },
    })
}

fn server_rights() -> Rights {
    Rights {
        player: PlayerId::SERVER,
        acts_as_server: true,
        ..Rights::default()
    }
}

/// Returns the values of a mirror after a transaction. An unwritten one is the mirror's own.
fn values_after<'a>(
    node: NodeId,
    mirror: Mirror<'a>,
    transaction: &'a Transaction,
) -> Result<Vec<&'a Value>, Rejection> {
    let mut values: Vec<_> = mirror.values().collect();
    for step in &transaction.steps {
        if let Mutation::SetProperties {
            node: written,
            properties,
        } = step
            && *written == node
        {
            for &(property, ref value) in properties {
                let slot = values.get_mut(usize::from(property.0));
                *slot.ok_or(Rejection::PropertyMissing { node, property })? = value;
            }
        }
    }
    Ok(values)
}
