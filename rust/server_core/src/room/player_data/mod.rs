//! The leader's side of [players' own data](synced_protocol::player_data).
//!
//! In a player's room, the leader opens mirrors, keeps them current, and adds the writes to the
//! records to each intent. In a data room, it votes on these writes and answers the watches. Safety
//! rests on the vote alone: an outdated mirror can only make a transaction fail.

mod data_room;
mod digest;
pub(super) mod expiry;
pub(super) mod mirror;
pub(super) mod record;
pub(super) mod refresh;
pub(super) mod watchers;
pub(super) mod writes;

use std::collections::BTreeSet;

use synced_protocol::{
    id::NodeId,
    intent::Record,
    message::Change,
    mutation::{Mutation, Spawn},
    time::Micros,
};
use synced_world::{Effect, World};

use super::io::RoomIo;

/// The interval at which a room repeats a watch. It bounds the delay that a lost answer causes.
const WATCH_INTERVAL: Micros = Micros::from_secs(2);

/// Returns the mirrors and records that a change is about to unlock.
pub(super) fn unlocked_by(change: &Change, world: &World, io: &RoomIo<'_>) -> BTreeSet<NodeId> {
    if let Change::BetweenRooms(record) = change
        && let Record::Resolve { id, .. } = **record
        && let Some(intent) = world.intents().get(id)
    {
        let nodes = intent
            .part
            .transaction
            .steps
            .iter()
            .filter_map(|step| match *step {
                Mutation::SetProperties { node, .. } | Mutation::Spawn(Spawn { node, .. }) => {
                    Some(node)
                }
                _ => None,
            });
        return nodes.filter(|node| is_player_data(*node, io)).collect();
    }
    BTreeSet::new()
}

/// Adds the mirrors and records that a commit has changed.
pub(super) fn with_changed(
    mut nodes: BTreeSet<NodeId>,
    effects: &[Effect],
    io: &RoomIo<'_>,
) -> BTreeSet<NodeId> {
    for effect in effects {
        if let Effect::Spawned { node }
        | Effect::PropertySet { node, .. }
        | Effect::Despawned { node } = *effect
            && is_player_data(node, io)
        {
            nodes.insert(node);
        }
    }
    nodes
}

fn is_player_data(node: NodeId, io: &RoomIo<'_>) -> bool {
    node.is_mirror() || io.holds_player_data()
}
